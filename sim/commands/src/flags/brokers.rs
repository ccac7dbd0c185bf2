//! The flags that choose real brokers, which `run`, `campaign`, `test`, `upgrade` and `confirm` share.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::{ArgMatches, Args, Command, FromArgMatches};
use trial_campaign::command::absolute;
use trial_node::KafkaVersion;
use trial_runner::real::KafkaChoice;
use trial_runner::real::{Fitting, insight, simulated_version};
use trial_scenarios::Scenario;
use trial_slot::Slot;

/// The way to Kafka's jars.
pub static KAFKA_BUILDS: Slot<KafkaBuilds> = Slot::new("real brokers");

/// Looks at builds of Apache Kafka.
pub struct KafkaBuilds {
    /// Returns the release that is installed in a folder.
    pub release_in: fn(&Path) -> Result<String>,
    /// Finds or downloads the build for a scenario.
    pub find: fn(&KafkaChoice, Option<&Scenario>) -> Result<FoundKafka>,
}

/// A build of Kafka on this machine.
pub struct FoundKafka {
    /// Its release, such as 4.1.2.
    pub release: String,
    /// The checksum of its jars.
    pub checksum: u32,
}

/// The heading of these flags in the help.
pub const HEADING: &str = "Real brokers";

/// The choice of real brokers.
#[derive(Clone, Debug, Default, Args)]
pub struct BrokerArgs {
    /// Run the Kafka that is installed or built in this folder, and download nothing.
    #[arg(long, value_name = "DIR", help_heading = HEADING)]
    kafka_home: Option<PathBuf>,
    /// Put this jar, or those in this folder, first on Kafka's class path. Can be repeated.
    #[arg(long, value_name = "JAR", help_heading = HEADING, conflicts_with = "broker")]
    patch: Vec<PathBuf>,
    /// Run another broker that speaks Kafka's protocol. This TOML file has the commands that start a node.
    #[arg(long, value_name = "FILE", help_heading = HEADING, conflicts_with = "kafka_home")]
    pub broker: Option<PathBuf>,
    /// Keep the brokers on the real clock. By default, the seed orders their threads and idle time is skipped, so a run repeats.
    #[arg(long, help_heading = HEADING)]
    pub real_clock: bool,
    #[command(flatten)]
    typed: TypedVersions,
}

/// `--real`, with the choice of brokers.
#[derive(Clone, Debug, Default, Args)]
#[command(mut_args = |flag| match flag.get_id().as_str() {
    "kafka_home" | "patch" | "broker" | "real_clock" => flag.requires("real"),
    _ => flag,
})]
pub struct RealArgs {
    /// Start real brokers of Apache Kafka on this machine, and inject the same faults there. Needs Java 17 or later, and downloads
    /// Kafka once. With this flag, --kafka also takes an exact release from 3.6 on, such as 4.1.2.
    #[arg(id = "real", long = "real", help_heading = HEADING)]
    pub is_wanted: bool,
    /// The brokers.
    #[command(flatten)]
    pub brokers: BrokerArgs,
}

/// The values of the flags that take a version, as they were typed. The simulator ignores their third number.
#[derive(Clone, Debug, Default)]
pub struct TypedVersions {
    kafka: Option<String>,
    /// That of `--from`.
    pub from: Option<String>,
    /// That of `--to`.
    pub to: Option<String>,
}

impl Args for TypedVersions {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}

impl FromArgMatches for TypedVersions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let typed = |id| Some(matches.try_get_raw(id).ok()??.next()?.to_str()?.to_owned());
        Ok(TypedVersions { kafka: typed("kafka"), from: typed("from"), to: typed("to") })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|read| *self = read)
    }
}

impl RealArgs {
    /// The part of a default folder's name that keeps real results apart from simulated ones.
    pub fn suffix(&self) -> &str {
        if self.is_wanted { "-real" } else { "" }
    }
}

impl BrokerArgs {
    /// Says what these brokers let the checkers see.
    pub fn fitting(&self) -> Fitting {
        Fitting { insight: insight(self.broker.is_none(), self.real_clock), may_trim: false }
    }

    /// Makes the simulator and the clients follow the version of `--kafka-home`.
    pub fn adopt_version(&self, version: &mut Option<KafkaVersion>) -> Result<()> {
        let Some(home) = &self.kafka_home else { return Ok(()) };
        let release = (KAFKA_BUILDS.get().release_in)(home)?;
        let installed = simulated_version(&release)
            .with_context(|| format!("--kafka-home has Kafka {release}, and Trial needs 3.6 or later"))?;
        ensure!(
            *version.get_or_insert(installed) == installed,
            "--kafka-home has Kafka {release}; remove --kafka"
        );
        Ok(())
    }

    /// Describes the build of Kafka.
    pub fn kafka(&self) -> KafkaChoice {
        KafkaChoice {
            release: self.typed.kafka.clone(),
            home: self.kafka_home.as_deref().map(absolute),
            patches: self.patch.iter().map(|it| absolute(it)).collect(),
        }
    }

    /// Returns the flags as a command has them. They include `--kafka`.
    pub fn words(&self) -> Vec<String> {
        let broker =
            self.broker.iter().flat_map(|it| ["--broker".to_owned(), absolute(it).display().to_string()]);
        let words = self.kafka().words().into_iter().chain(broker);
        ["--real".to_owned()]
            .into_iter()
            .chain(words)
            .chain(self.real_clock.then(|| "--real-clock".to_owned()))
            .collect()
    }

    /// Returns true if runs on these brokers are meant to repeat.
    pub fn are_seeded(&self) -> bool {
        self.broker.is_none() && !self.real_clock
    }

    /// Returns true if [`BrokerArgs::words`] decide the version of Kafka.
    pub fn has_version(&self) -> bool {
        self.typed.kafka.is_some() || self.kafka_home.is_some()
    }
}
