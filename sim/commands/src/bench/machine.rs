//! The flags that describe simulated machines.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use trial_reports::{Reservation, ReservationKind};
use trial_scenarios::Machine;
use trial_scenarios::machines::{self, Fleet};

use super::args::name_and_value;
use crate::out::complain;

/// The flags that correspond to a scenario's `[machine]`.
#[derive(Clone, Debug, Args)]
pub struct MachineFlags {
    /// The brokers' machine type. An unknown name lists the known ones. [default: m6i.2xlarge]
    #[arg(long, value_name = "NAME", help_heading = "Machines")]
    pub machine: Option<String>,
    /// A CSV file with your own machine types.
    #[arg(long, value_name = "FILE", help_heading = "Machines")]
    pub machines: Option<PathBuf>,
    /// Change one resource, as in disk=500MB/s. Keys: volume, volume_size, cores, cpu_percent, memory, cache,
    /// nic, disk, iops, fsync, filesystem, credits, logs, tls, zone_latency, clients. Can be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = name_and_value, help_heading = "Machines")]
    pub machine_config: Vec<(String, String)>,
}

impl MachineFlags {
    /// Applies the flags on top of `table`, and returns the machines that it then describes.
    pub fn apply(&self, table: &mut Machine) -> Result<Fleet> {
        table.kind =
            self.machine.clone().or(table.kind.take()).or_else(|| Some(machines::DEFAULT.to_owned()));
        table.machines = self.machines.clone().or(table.machines.take());
        for (key, value) in &self.machine_config {
            table.set(key, value).context("--machine-config")?;
        }
        if table.disk_size.take().is_some() {
            complain!("note: disk_size is ignored, because a benchmark's disks never fill; use `trial run`");
        }
        let catalog = table.catalog().context("--machines")?;
        // A scenario has already shown the notes on its own file.
        if self.machines.is_some() {
            for note in catalog.notes() {
                complain!("note: {note}");
            }
        }
        self.machine.iter().try_for_each(|name| catalog.machine(name).map(drop)).context("--machine")?;
        Ok(table.resolve(&catalog).context("--machine-config")?.expect("the type is set"))
    }
}

/// Returns a reservation if the brokers' machine type comes from a calibration that failed its check.
pub fn failed_check(table: &Machine, fleet: &Fleet) -> Result<Option<Reservation>> {
    let name = &fleet.name;
    let failure = table.catalog()?.machine(name)?.failed_check.clone();
    Ok(failure.map(|failure| {
        ReservationKind::MachineUnfit
            .because(format!("Do not rely on these figures. The fit of {name:?} failed its check: {failure}"))
    }))
}
