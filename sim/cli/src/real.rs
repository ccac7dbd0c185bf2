//! Starts real brokers, and makes one run on them. `run`, `test`, `upgrade` and `confirm` share both.

use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result};
use trial_commands::flags::brokers::{BrokerArgs, FoundKafka, KafkaBuilds};
use trial_commands::input::files;
use trial_commands::out::complain;
use trial_commands::out::status::Status;
use trial_commands::verify::Trails;
use trial_commands::version::BUILD;
use trial_real_broker_run::{
    Chain, Experiment, Fitting, Kafka, KafkaChoice, Launcher, OtherBroker, Parts, Progress, RealError,
    Software, Trail,
};
use trial_runner::{Finished, RunOptions};
use trial_scenarios::Scenario;
use trial_user_files::OutputFolder;

/// The part of the core's commands that looks at Kafka's jars.
pub const KAFKA_BUILDS: KafkaBuilds = KafkaBuilds {
    release_in: |home| Ok(Kafka::of_installation(home, Parts::Broker)?.release().to_owned()),
    find: |choice, scenario| {
        let kafka = find(choice, scenario)?;
        Ok(FoundKafka { release: kafka.release().to_owned(), checksum: kafka.checksum() })
    },
};

/// The part of `trial verify --real` that reads trails.
pub const TRAILS: Trails = Trails {
    trace_hash: |report| Some(Trail::read(report)?.trace_hash),
    parting: |first, second| {
        let (first, second) = Trail::read(first).zip(Trail::read(second)).context("a trail has vanished")?;
        Ok(first.parting(&second).map(|parting| format!("{parting}; {}", second.changes_since(&first))))
    },
};

/// Finds or downloads the brokers for a scenario. Their logs go into the `report` folder.
pub fn chosen_launcher(
    flags: &BrokerArgs,
    scenario: Option<&Scenario>,
    report: Option<&Path>,
) -> Result<Launcher> {
    let software = match &flags.broker {
        Some(file) => Software::Other(OtherBroker::parse(
            file,
            &files::any_text(file).with_context(|| format!("--broker {}", file.display()))?,
        )?),
        None => Software::Kafka(find(&flags.kafka(), scenario)?),
    };
    Ok(Launcher { has_real_clock: flags.real_clock, ..launcher(software, report)? })
}

/// Finds a build, and tells of any download.
pub fn find(choice: &KafkaChoice, scenario: Option<&Scenario>) -> Result<Kafka> {
    Ok(trial_real_broker_run::find_kafka(choice, scenario, &mut |line| complain!("{line}"))?)
}

pub fn launcher(software: Software, report: Option<&Path>) -> Result<Launcher> {
    Ok(Launcher {
        report: report.map(OutputFolder::at),
        earlier: report.and_then(Trail::read),
        ..Launcher::new(software, crate::keeper::keeper()?, BUILD.to_string())
    })
}

/// Runs the simulations that real brokers are compared with.
pub fn experiment(
    scenario: Scenario,
    options: RunOptions,
    fitting: Fitting,
) -> Result<Experiment, RealError> {
    let mut status = Status::new();
    status.show(format!("{}: simulating it first", scenario.name));
    let experiment = Experiment::new(scenario, options, fitting);
    status.clear();
    experiment
}

/// Runs an experiment on real brokers, and shows its progress.
pub fn run(experiment: &Experiment, launcher: &Launcher, chain: &mut Chain) -> Result<Finished> {
    let began = Instant::now();
    let name = format!("{} on {}", experiment.scenario.name, launcher.software.name());
    let mut status = Status::new();
    let finished = experiment.run(launcher, chain, &mut |progress| {
        status.show(match progress {
            Progress::Starting => format!("{name}: starting the brokers"),
            Progress::Running(now, planned) if now <= planned => {
                format!("{name}: {} of {}", now.in_words(), planned.in_words())
            }
            Progress::Running(now, _) => {
                format!("{name}: {}, waiting for recovery and checking", now.in_words())
            }
        })
    });
    status.clear();

    let mut finished = finished?;
    BUILD.stamp(&mut finished.record, began.elapsed());
    Ok(finished)
}
