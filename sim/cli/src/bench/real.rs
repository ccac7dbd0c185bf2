//! Sets up and cleans up benchmarks on a real cluster or a `trial serve` child process.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};
use trial_bench::load::{Load, Properties};
use trial_bench::scenario::Cluster;
use trial_bench::simulated::Setup;
use trial_metadata::config::{ConfigError, ConfigScope};
use trial_net::engine::Driver;
use trial_node::{Behavior, Endpoint, Span};
use trial_remote::{ClientProperties, ClusterAdmin, LogDir, Needs, NewTopic, Remote, Security, bootstrap};
use trial_reports::words;
use trial_runner::Member;
use trial_scenarios::machines::Fleet;
use trial_world::WorldConfig;

use super::args::Bench;
use crate::input;
use crate::out::complain;

/// Throughput assumed when estimating disk space for a load without a fixed rate. The cluster's limit is not
/// known in advance, and most runs are slower.
const ASSUMED_BYTES_PER_S: u64 = 60_000_000;

/// A connection to the cluster under test. Deletes the benchmark's topics and groups on drop.
pub struct RemoteCluster {
    admin: ClusterAdmin,
    /// The bootstrap servers.
    pub bootstrap: Vec<Endpoint>,
    security: Security,
    /// The remaining producer and consumer configs from the properties file.
    pub properties: Properties,
    /// The topic settings that the cluster refused.
    pub notes: Vec<String>,
    topics: Vec<String>,
    groups: Vec<String>,
}

/// Returns a unique prefix for topic and group names.
pub fn prefix() -> String {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    format!("trial-bench-{:x}-{:x}", since.as_millis(), std::process::id())
}

impl RemoteCluster {
    /// Connects to the cluster and fetches its metadata.
    pub fn connect(command_config: Option<&Path>, at: Option<&str>) -> Result<RemoteCluster> {
        let file = command_config.map(ClientProperties::read).transpose()?.unwrap_or_default();
        let bootstrap = match at {
            Some(list) => bootstrap(list).map_err(|what| anyhow::anyhow!("--bootstrap: {what}"))?,
            None => file
                .bootstrap
                .clone()
                .context("no cluster address; pass --bootstrap or set bootstrap.servers")?,
        };
        let admin = ClusterAdmin::connect(&bootstrap, &file.security)?;
        Ok(RemoteCluster {
            admin,
            bootstrap,
            security: file.security,
            properties: file.rest.into_iter().map(|(name, property)| (name, property.value)).collect(),
            notes: Vec::new(),
            topics: Vec::new(),
            groups: Vec::new(),
        })
    }

    /// Describes the cluster for the report.
    pub fn name(&self) -> String {
        let look = self.admin.info();
        let at: Vec<String> =
            self.bootstrap.iter().map(|at| format!("{}:{}", at.host.as_str(), at.port)).collect();
        format!("{} at {}, {}", look.software, at.join(","), counted(look.brokers.len()))
    }

    /// The number of brokers.
    pub fn brokers(&self) -> u32 {
        self.admin.info().brokers.len() as u32
    }

    /// The clients' authentication configs.
    pub fn login(&self) -> Properties {
        self.security.client_configs()
    }

    /// Creates the loads' topics, unless `--topic` names an existing one.
    pub fn prepare(&mut self, bench: &Bench, loads: &mut [Load], longest: Span) -> Result<()> {
        let needs = needs(loads);
        self.admin.check_services(&needs)?;

        if let Some(topic) = &bench.topic {
            let known = &self.admin.info().topics;
            let Some(found) = known.iter().find(|known| known.name == *topic) else {
                let near = trial_text::nearest(topic, known.iter().map(|known| known.name.as_str()));
                let near = near.map_or(String::new(), |near| format!("; did you mean {near}?"));
                bail!(
                    "--topic {topic}: the cluster has no such topic, or you are not authorized to see it{near}"
                );
            };
            let [load] = loads else {
                bail!("--topic {topic}: cannot be used with a file that defines several loads")
            };
            let [described] = &mut load.topics[..] else {
                bail!("--topic {topic}: cannot be used with a file that defines several topics")
            };
            (described.partitions, described.replication_factor) = (found.partitions, found.replicas);
            described.config.clear();
            // Skip records that predate the benchmark.
            for group in &mut load.groups {
                group.config.entry("auto.offset.reset".to_owned()).or_insert_with(|| "latest".to_owned());
            }
        } else {
            self.check_disk_space(loads, longest)?;
            self.create_topics(loads)?;
        }
        self.admin.check_topics(&needs)?;

        // The parts of a split load share their groups, so the first to finish must not delete them.
        if bench.share.is_none() {
            let groups = loads.iter().flat_map(|load| &load.groups);
            self.groups = groups.filter_map(|group| group.id.clone()).collect();
        }
        Ok(())
    }

    /// Creates the loads' topics, which [`RemoteCluster::clean`] deletes again. Settings that the cluster
    /// refuses are left to it, and the loads then describe the topics as they are.
    pub fn create_topics(&mut self, loads: &mut [Load]) -> Result<()> {
        let mut topics: Vec<NewTopic> = loads
            .iter()
            .flat_map(|load| &load.topics)
            .map(|topic| NewTopic {
                name: topic.name.clone(),
                partitions: topic.partitions as i32,
                replication_factor: topic.replication_factor as i16,
                configs: topic.config.clone(),
            })
            .collect();
        let created = self.admin.create_topics_as_allowed(&mut topics);
        self.topics = self.admin.created_topics().to_vec();

        let notes = created?;

        for (topic, created) in loads.iter_mut().flat_map(|load| &mut load.topics).zip(topics) {
            // A misspelt config is the user's to correct, not the cluster's to fill in.
            for (name, value) in topic.config.iter().filter(|(name, _)| !created.configs.contains_key(*name))
            {
                match ConfigScope::Topic.check(name, value, Behavior::default()) {
                    Ok(_) | Err(ConfigError::Unsupported { .. }) => {}
                    Err(error) => return Err(error).context("the cluster refuses a topic config"),
                }
            }
            topic.replication_factor = created.replication_factor.unsigned_abs().into();
            topic.config = created.configs;
        }
        for note in notes {
            complain!("note: {note}");
            self.notes.push(format!("For {note}."));
        }
        Ok(())
    }

    /// Names a sign that someone else uses the cluster.
    pub fn other_users(&mut self) -> Option<String> {
        if let Some(topic) = self.admin.info().topics.iter().find(|topic| !topic.internal) {
            return Some(format!("topic {:?}", topic.name));
        }
        match (self.admin.groups(), self.admin.log_dirs()) {
            (Ok(groups), Ok(_)) => groups.first().map(|group| format!("group {group:?}")),
            _ => Some("this login may not describe the cluster".to_owned()),
        }
    }

    /// A simulated cluster of the same shape, on the machines of `fleet`.
    pub fn simulation(&self, fleet: &Fleet) -> Setup {
        let racks: BTreeSet<_> = self.admin.info().brokers.iter().map(|broker| &broker.rack).collect();
        let cluster = Cluster::new(self.brokers(), Properties::new());
        Setup {
            zones: racks.len().min(9) as u32,
            tls: self.security.tls().is_some(),
            ..Setup::on(cluster, fleet)
        }
    }

    /// The bytes that `replicas` replicas can write. `None` if we may not ask, or the brokers are too old.
    pub fn room(&mut self, replicas: u64) -> Option<u64> {
        room(&self.admin.log_dirs().ok()?, replicas)
    }

    /// Rejects a load that would fill the brokers' disks.
    fn check_disk_space(&mut self, loads: &[Load], longest: Span) -> Result<()> {
        let seconds = longest.0 / 1_000_000_000;
        let bytes_of = |load: &Load| {
            let mean = load.mean_value_bytes();
            let per_s = match &load.pace {
                trial_workloads::Pace::Steady(rate) => {
                    let records = u128::from(rate.records) * 1_000_000_000 / u128::from(rate.per.0.max(1));
                    u64::try_from(records).unwrap_or(u64::MAX).saturating_mul(mean)
                }
                _ => ASSUMED_BYTES_PER_S,
            };
            let replicas = load.topics.first().map_or(1, |topic| u64::from(topic.replication_factor));
            per_s.saturating_mul(seconds).saturating_mul(replicas)
        };
        let needed: u64 = loads.iter().map(bytes_of).sum();
        let replicas = loads.iter().flat_map(|load| &load.topics);
        let replicas: u64 =
            replicas.map(|topic| u64::from(topic.partitions) * u64::from(topic.replication_factor)).sum();
        let room = self.room(replicas);
        ensure!(
            room.is_none_or(|room| needed < room),
            "the load may write {} in total, but the brokers only have room for {}; reduce --duration, \
             --rate or --size",
            bytes(needed),
            bytes(room.unwrap_or(0))
        );
        Ok(())
    }

    /// Creates the engine that connects clients to the cluster.
    pub fn engine(&self) -> Result<Driver<Member, Remote>> {
        let remote = Remote::new(&self.security).context("cannot set up sockets")?;
        // Use a random seed: SASL needs unpredictable nonces and group members need unique ids.
        let mut config = WorldConfig::new(RandomState::new().hash_one(prefix()));
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        config.wall_start_ms = i64::try_from(now.as_millis()).context("the system clock is out of range")?;
        Ok(Driver::new(&config, remote))
    }

    /// Deletes the benchmark's topics and groups, and warns about any left behind.
    #[allow(clippy::disallowed_methods, reason = "the cluster and the clock are real")]
    pub fn clean(&mut self) {
        let (topics, groups) = (std::mem::take(&mut self.topics), std::mem::take(&mut self.groups));
        // A saturated broker may need a moment before it accepts connections again.
        for _ in 0..10 {
            if topics.is_empty() && groups.is_empty() || self.admin.log_dirs().is_ok() {
                break;
            }
            std::thread::sleep(Duration::from_secs(1));
            if let Ok(admin) = ClusterAdmin::connect(&self.bootstrap, &self.security) {
                self.admin = admin;
                break;
            }
        }
        if !topics.is_empty()
            && let Err(error) = self.admin.delete_topics(&topics)
        {
            complain!("warning: topics left behind: {}: {error}", topics.join(", "));
        }
        if !groups.is_empty()
            && let Err(error) = self.admin.delete_groups(&groups)
        {
            complain!("warning: groups left behind: {}: {error}", groups.join(", "));
        }
    }
}

/// Lists what the loads' clients use.
fn needs(loads: &[Load]) -> Needs {
    let mut needs = Needs::default();
    for load in loads {
        let topics = load.topics.iter().map(|topic| topic.name.clone());
        needs.written.extend(topics.clone());
        needs.read.extend(topics.filter(|_| !load.groups.is_empty()));

        // Producers append their number to the id.
        needs.transactional_ids.extend(load.producer.get("transactional.id").map(|id| format!("{id}-0")));
        for group in &load.groups {
            let protocol = group.config.get("group.protocol");
            needs.consumer_protocol |= protocol.is_some_and(|name| name.eq_ignore_ascii_case("consumer"));
            needs.groups.extend(group.id.clone());
        }
    }
    needs
}

/// Returns the bytes that `replicas` replicas can write before a disk fills, or `None` if brokers do not
/// report free space.
fn room(dirs: &[LogDir], replicas: u64) -> Option<u64> {
    let mut brokers: BTreeMap<i32, BTreeSet<(u64, u64)>> = BTreeMap::new();
    for dir in dirs {
        // Assume that directories with the same total and free space share a volume.
        brokers.entry(dir.broker).or_default().insert((dir.total?, dir.usable?));
    }
    let free = |volumes: &BTreeSet<(u64, u64)>| volumes.iter().map(|(_, usable)| usable).sum::<u64>();
    let least = brokers.values().map(free).min()?;
    let all = brokers.values().flatten().copied().collect::<BTreeSet<_>>();
    // The fullest broker fills first.
    Some(free(&all).min(least.saturating_mul(replicas.min(brokers.len() as u64))))
}

impl Drop for RemoteCluster {
    fn drop(&mut self) {
        self.clean();
    }
}

fn counted(brokers: usize) -> String {
    format!("{brokers} broker{}", if brokers == 1 { "" } else { "s" })
}

fn bytes(n: u64) -> String {
    words::bytes_rate(n as f64).trim_end_matches("/s").to_owned()
}

/// A `trial serve` child process, killed on drop.
pub struct Served {
    process: Child,
    /// Held open because the child exits on a broken pipe.
    _out: BufReader<ChildStdout>,
    _folder: tempfile::TempDir,
    /// The bootstrap servers.
    pub bootstrap: String,
}

impl Served {
    /// Starts the process and waits until it is listening.
    pub fn start(cluster: &Cluster) -> Result<Served> {
        let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
        let file = folder.path().join("serve.toml");
        input::write("--serve", &file, &serve_scenario(cluster)?)?;
        let program = std::env::current_exe().context("cannot locate the trial binary")?;
        let mut command = Command::new(program);
        trial_memory::share(&mut command, 1);
        let mut process = command
            .args(["serve", "--listen", "127.0.0.1:0", "--report"])
            .args([folder.path(), &file])
            .stdout(Stdio::piped())
            .stdin(Stdio::null())
            // Shield the brokers from Ctrl-C: the benchmark needs them to shut down cleanly.
            .process_group(0)
            .spawn()
            .context("cannot start `trial serve`")?;
        let mut out = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let mut first = String::new();
        out.read_line(&mut first).context("trial serve")?;
        let bootstrap = first.trim().strip_prefix("bootstrap.servers=").unwrap_or_default().to_owned();
        let served = Served { process, _out: out, _folder: folder, bootstrap };
        ensure!(!served.bootstrap.is_empty(), "`trial serve` exited during startup");
        Ok(served)
    }
}

/// The default scenario of `trial serve`, with the benchmark's broker count and configs.
fn serve_scenario(cluster: &Cluster) -> Result<String> {
    let mut scenario: toml::Table = trial_scenarios::BARE.parse()?;
    scenario["cluster"].as_table_mut().expect("serve.toml has a cluster").extend(cluster.servers());
    let config = scenario["cluster"]["config"].as_table_mut().expect("serve.toml sets broker configs");
    for name in [
        "default.replication.factor",
        "offsets.topic.replication.factor",
        "transaction.state.log.replication.factor",
    ] {
        config.insert(name.to_owned(), cluster.nodes.min(3).into());
    }
    config.extend(cluster.config.iter().map(|(name, value)| (name.clone(), value.clone().into())));
    Ok(scenario.to_string())
}

impl Drop for Served {
    fn drop(&mut self) {
        // The child's report is not needed.
        self.process.kill().ok();
        self.process.wait().ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fullest_broker_fills_first() {
        let dir = |broker, total, usable| LogDir {
            broker,
            path: String::new(),
            total: Some(total),
            usable: Some(usable),
            used: 0,
        };
        let three = [dir(1, 100, 50), dir(2, 200, 90), dir(3, 300, 10)];
        assert_eq!(room(&three, 1), Some(10));
        assert_eq!(room(&three, 12), Some(30));
        let one_volume = [dir(1, 100, 50), dir(2, 100, 50), dir(2, 100, 50)];
        assert_eq!(room(&one_volume, 12), Some(50));
        assert_eq!(room(&[LogDir { usable: None, ..dir(1, 1, 1) }], 1), None, "an older broker does not say");
    }
}
