//! The `[machine]` table of a scenario.
//!
//! `disk_size` needs no `type`. As in Kafka, a broker exits if a full directory has the metadata log, or was its last.
//! `--real` refuses `disk_size`. A run on someone else's cluster and `trial bench` say that they ignore it.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use trial_node::Span;
use trial_text::quantity;
use trial_world::{Allowance, CpuProfile, Credits, DiskProfile, FileSystem, Hardware, Logs, MachineProfile};

use crate::machines::{Fleet, MachineCatalog, MachineError, MachineType, Volume};
use crate::text::explain;

/// The keys that work without a `type`.
const PLAIN_KEYS: [&str; 6] = ["fsync", "disk", "disk_size", "nic", "page_cache", "cpu_per_message"];
/// The default `volume_size`.
const VOLUME_BYTES: u64 = 1 << 40;

/// The brokers' machines. With a `type`, the other keys change single resources of that type. Without one, a
/// broker has one thread, and omitted costs are zero.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, deny_unknown_fields)]
pub struct Machine {
    /// A machine type, such as `m6i.2xlarge`.
    #[serde(rename = "type")]
    pub kind: Option<String>,
    /// A CSV file with more types, relative to the scenario file.
    pub machines: Option<PathBuf>,
    /// A volume type, such as `gp3`.
    pub volume: Option<String>,
    /// The size of each broker's volume, which decides only its speed. Defaults to `"1TiB"`.
    #[serde(with = "quantity::OptionalBytesText")]
    pub volume_size: Option<u64>,
    /// Hardware threads.
    pub cores: Option<u32>,
    /// CPU time for the same work, in percent of an m6i's.
    pub cpu_percent: Option<u32>,
    /// Main memory.
    #[serde(with = "quantity::OptionalBytesText")]
    pub memory: Option<u64>,
    /// The size of the page cache.
    #[serde(with = "quantity::OptionalBytesText")]
    pub cache: Option<u64>,
    /// Fixed latency of each fsync, regardless of size.
    #[serde(with = "quantity::OptionalSpanText")]
    pub fsync: Option<Span>,
    /// Device bandwidth in bytes per second. An fsync waits until its data is written.
    #[serde(with = "quantity::OptionalBandwidthText")]
    pub disk: Option<u64>,
    /// The room in each log directory of a broker. A write beyond it fails with ENOSPC. By default there is no limit.
    #[serde(with = "quantity::OptionalBytesText")]
    pub disk_size: Option<u64>,
    /// Device operations per second.
    pub iops: Option<u32>,
    /// The file system of the logs: `xfs` or `ext4`. Defaults to `"xfs"`.
    pub filesystem: Option<String>,
    /// NIC bandwidth in bytes per second, in each direction.
    #[serde(with = "quantity::OptionalBandwidthText")]
    pub nic: Option<u64>,
    /// Burst credits at the start: `spent` or `full`. Defaults to `"spent"`.
    pub credits: Option<String>,
    /// The state of the logs at the start: `full`, or `empty` for a page cache that absorbs the first writes.
    /// Defaults to `"full"`.
    pub logs: Option<String>,
    /// True if all connections cost what TLS costs. Defaults to `false`.
    pub tls: Option<bool>,
    /// The extra one-way latency between racks. Only with a type. Defaults to `"550us"`.
    #[serde(with = "quantity::OptionalSpanText")]
    pub zone_latency: Option<Span>,
    /// The type of each client's machine. By default it is like a broker's, with an m6i's CPU speed and 25 Gbit/s.
    pub clients: Option<String>,
    /// Page cache write bandwidth in bytes per second. Only without a type.
    #[serde(with = "quantity::OptionalBandwidthText")]
    pub page_cache: Option<u64>,
    /// CPU time for each message a broker sends or receives. Only without a type.
    #[serde(with = "quantity::OptionalSpanText")]
    pub cpu_per_message: Option<Span>,
    /// The machines that a scenario's `type` stands for.
    #[serde(skip)]
    pub fleet: Option<Fleet>,
    /// See [`MachineCatalog::notes`].
    #[serde(skip)]
    pub notes: Vec<String>,
}

impl Machine {
    /// Returns true if all costs are zero.
    pub fn is_free(&self) -> bool {
        self.kind.is_none() && self.profile() == MachineProfile::default()
    }

    /// The name in reports.
    pub fn label(&self) -> &str {
        let unnamed = if self.is_free() { "zero-cost" } else { "scenario" };
        self.fleet.as_ref().map_or(unnamed, |fleet| &fleet.name)
    }

    /// Returns true if disk operations take time.
    pub fn has_disk(&self) -> bool {
        self.kind.is_some() || self.profile().disk != DiskProfile::default()
    }

    /// The profile of a broker without a type.
    pub fn profile(&self) -> MachineProfile {
        let nic = self.nic.unwrap_or(0);
        let cpu = self.cpu_per_message.unwrap_or(Span::ZERO);
        MachineProfile {
            nic_in_bytes_per_s: nic,
            nic_out_bytes_per_s: nic,
            disk: DiskProfile {
                write_bytes_per_s: self.page_cache.unwrap_or(0),
                sync_latency: self.fsync.unwrap_or(Span::ZERO),
                device_bytes_per_s: self.disk.unwrap_or(0),
                ..DiskProfile::default()
            },
            cpu: CpuProfile { per_message_in: cpu, per_message_out: cpu, ..CpuProfile::default() },
            model: None,
        }
    }

    /// The keys that are set, with their values.
    pub fn given(&self) -> toml::Table {
        toml::Table::try_from(self).unwrap_or_default()
    }

    /// Sets a key from the command line, where text needs no quotes.
    ///
    /// # Errors
    /// [`MachineError::Key`] if the key is unknown or the value is of the wrong kind.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), MachineError> {
        let typed = value.parse::<i64>().map(toml::Value::from).ok();
        let typed = typed.or_else(|| value.to_lowercase().parse::<bool>().ok().map(toml::Value::from));
        let mut table = self.given();
        table.insert(key.to_lowercase().replace('-', "_"), typed.unwrap_or_else(|| value.into()));
        *self = Machine::deserialize(table).map_err(|error| invalid(key, explain(error.message())))?;
        Ok(())
    }

    /// The built-in catalog, with the `machines` file added.
    ///
    /// # Errors
    /// [`MachineError`] if the file cannot be read or is invalid.
    pub fn catalog(&self) -> Result<MachineCatalog, MachineError> {
        let mut catalog = MachineCatalog::built_in();
        self.machines.iter().try_for_each(|path| catalog.add_file(path))?;
        Ok(catalog)
    }

    /// Looks up the names and applies the other keys. Returns `None` without a `type`.
    ///
    /// # Errors
    /// [`MachineError`] if a name is unknown or a key is invalid.
    pub fn resolve(&self, catalog: &MachineCatalog) -> Result<Option<Fleet>, MachineError> {
        let Some(name) = &self.kind else { return Ok(None) };
        self.check()?;
        let machine = catalog.machine(name)?;
        let brokers = self.change(machine.hardware(self.attach(machine, catalog)?.as_ref()))?;
        let clients = match &self.clients {
            Some(name) => Hardware { credits: brokers.credits, ..catalog.machine(name)?.hardware(None) },
            None => Fleet::default_clients(brokers),
        };
        let tls = self.tls == Some(true);
        let zone_latency = self.zone_latency.unwrap_or(Fleet::ZONE_LATENCY);
        Ok(Some(Fleet { name: machine.name.clone(), brokers, clients, tls, zone_latency, stand_in: None }))
    }

    /// Checks the table of the scenario in `file`, and sets [`Machine::fleet`].
    pub(crate) fn load(&mut self, file: &str) -> Result<(), MachineError> {
        if self.disk_size.is_some_and(|bytes| bytes < 100_000) {
            return Err(invalid("disk_size", "must be at least 100kB"));
        }
        if self.kind.is_none() {
            let stray = self.given().into_iter().find(|(key, _)| !PLAIN_KEYS.contains(&key.as_str()));
            return stray
                .map_or(Ok(()), |(key, _)| Err(invalid(&key, "needs a type, as in type = \"m6i.2xlarge\"")));
        }
        if let Some(path) = &self.machines {
            crate::sealed::admit(path).map_err(|refusal| invalid("machines", refusal.to_string()))?;
        }
        if let (Some(path), Some(folder)) = (&mut self.machines, Path::new(file).parent()) {
            // Absolute, because drawn and shrunk scenarios are saved in other folders.
            let found = folder.join(&path);
            *path = found.canonicalize().unwrap_or(found);
        }
        let catalog = self.catalog()?;
        self.fleet = self.resolve(&catalog)?;
        self.notes = catalog.notes().to_vec();

        if let (Some(kind), Some(volume)) = (&self.kind, &self.volume) {
            let machine = catalog.machine(kind)?;
            if !machine.provider.is_empty() && !machine.takes(catalog.volume(volume)?) {
                self.notes
                    .push(format!("{kind} takes no {volume} volumes, so this cluster cannot be ordered"));
            }
        }
        Ok(())
    }

    fn check(&self) -> Result<(), MachineError> {
        let slow = |span: Option<Span>| span.is_some_and(|span| span > Span::from_secs(60));
        let crawls = |per_s: Option<u64>| per_s.is_some_and(|per_s| per_s < 1_000);
        let outside = |count: Option<u32>| count.is_some_and(|count| !(1..=10_000).contains(&count));
        let problems = [
            ("page_cache", self.page_cache.is_some(), "does not go with a type; use cache for its size"),
            ("cpu_per_message", self.cpu_per_message.is_some(), "does not go with a type; use cpu_percent"),
            (
                "volume_size",
                self.volume_size.is_some() && self.volume.is_none(),
                "needs a volume, such as gp3",
            ),
            ("cores", outside(self.cores), "must be from 1 to 10000"),
            ("cpu_percent", outside(self.cpu_percent), "must be from 1 to 10000"),
            ("iops", self.iops == Some(0), "must be at least 1"),
            ("memory", self.memory.is_some_and(|bytes| bytes < 256_000_000), "must be at least 256MB"),
            ("disk", crawls(self.disk), "must be at least 1kB/s"),
            ("nic", crawls(self.nic), "must be at least 1kB/s"),
            ("fsync", slow(self.fsync), "must be at most 1m"),
            ("zone_latency", slow(self.zone_latency), "must be at most 1m"),
        ];
        problems.iter().find(|(_, wrong, _)| *wrong).map_or(Ok(()), |(key, _, what)| Err(invalid(key, *what)))
    }

    fn attach(
        &self,
        machine: &MachineType,
        catalog: &MachineCatalog,
    ) -> Result<Option<Volume>, MachineError> {
        let Some(name) = &self.volume else { return Ok(None) };
        if machine.local.is_some() {
            let what = format!("{} has local disks; remove the volume or choose another type", machine.name);
            return Err(invalid("volume", what));
        }
        let bytes = self.volume_size.unwrap_or(VOLUME_BYTES);
        let bytes_per_s = self.disk.or(machine.measured_bytes_per_s()).unwrap_or(0);
        Ok(Some(catalog.volume(name)?.provision(bytes, bytes_per_s, 0)))
    }

    fn change(&self, mut hardware: Hardware) -> Result<Hardware, MachineError> {
        let disk = &mut hardware.disk;
        if let Some(per_s) = self.disk {
            // A different share of a drive keeps the drive's peak, but a volume loses its credits.
            let is_share = disk.bytes.burst_for == Span::ZERO && disk.bytes.burst_per_s > disk.bytes.per_s;
            disk.bytes = if is_share { Allowance { per_s, ..disk.bytes } } else { Allowance::steady(per_s) };
        }
        disk.operations = self.iops.map_or(disk.operations, |iops| Allowance::steady(iops.into()));
        disk.latency = self.fsync.unwrap_or(disk.latency);
        Ok(Hardware {
            cores: self.cores.unwrap_or(hardware.cores),
            cpu_percent: self.cpu_percent.unwrap_or(hardware.cpu_percent),
            memory_bytes: self.memory.unwrap_or(hardware.memory_bytes),
            cache_bytes: self.cache,
            network: self.nic.map_or(hardware.network, Allowance::steady),
            file_system: either(
                "filesystem",
                self.filesystem.as_deref(),
                [("xfs", FileSystem::Xfs), ("ext4", FileSystem::Ext4)],
            )?,
            credits: either(
                "credits",
                self.credits.as_deref(),
                [("spent", Credits::Spent), ("full", Credits::Full)],
            )?,
            logs: either("logs", self.logs.as_deref(), [("full", Logs::Full), ("empty", Logs::Empty)])?,
            ..hardware
        })
    }
}

/// Picks the choice that `word` names, or the first.
fn either<T: Copy>(key: &str, word: Option<&str>, choices: [(&str, T); 2]) -> Result<T, MachineError> {
    let found =
        choices.iter().find(|(name, _)| word.is_none_or(|word| word.trim().eq_ignore_ascii_case(name)));
    let wrong = || invalid(key, format!("must be {:?} or {:?}", choices[0].0, choices[1].0));
    found.map(|(_, choice)| *choice).ok_or_else(wrong)
}

fn invalid(key: &str, what: impl Into<String>) -> MachineError {
    MachineError::Key { key: key.to_owned(), what: what.into() }
}
