//! The description of a cluster to start.

use trial_metadata::StaticConfig;
use trial_node::{Endpoint, NodeId, Span};
use trial_process::{CAN_PRELOAD, Keeper};
use trial_sorted::SortedMap;
use trial_user_files::OutputFolder;
use trial_world::ServerRole;

use crate::{Kafka, OtherBroker, Placement, ProgramPlan, Trail};

/// The program that the servers run.
#[derive(Clone, Debug)]
pub enum Software {
    /// A release of Apache Kafka.
    Kafka(Kafka),
    /// Any other broker that speaks Kafka's protocol.
    Other(OtherBroker),
}

/// The user's choice of how to run real brokers.
#[derive(Clone, Debug)]
pub struct Launcher {
    /// The program.
    pub software: Software,
    /// The release that a server runs after its first clean shutdown. Once all do, the features are upgraded.
    pub upgrade: Option<Kafka>,
    /// Does without the seeded scheduler if true.
    pub has_real_clock: bool,
    /// The time between the cluster's forming and time zero. It decides where its heartbeats fall.
    pub lead: Span,
    /// The time by which the wall clock is ahead of its usual date, under the seeded scheduler.
    pub clock_shift: Span,
    /// Ends the processes when Trial ends.
    pub keeper: Keeper,
    /// The report that gets the servers' output and configs, if they are to be kept.
    pub report: Option<OutputFolder>,
    /// The trail of the run whose report is being replaced.
    pub earlier: Option<Trail>,
    /// Trial's version and commit, for the trail.
    pub build: String,
}

/// The servers of a cluster and their settings.
#[derive(Clone, Debug, Default)]
pub struct ClusterPlan {
    /// Its place among the clusters of its run.
    pub index: usize,
    /// The brokers and controllers.
    pub servers: Vec<ServerPlan>,
    /// Broker configs. `log.dirs` names folders of each server's own disk.
    pub config: SortedMap<String, String>,
    /// The same, parsed for the checkers.
    pub static_config: StaticConfig,
    /// The feature levels that differ from the release's defaults.
    pub features: SortedMap<String, i16>,
    /// The voter that gets a head start in the first election.
    pub first_controller: Option<NodeId>,
    /// The replicas of the topics that brokers create themselves.
    pub placement: Placement,
    /// The programs that run in place of services.
    pub programs: Vec<ProgramPlan>,
    /// All that those can connect to.
    pub endpoints: Vec<Endpoint>,
    /// Decides the order of threads, and which files and bytes the disk faults strike.
    pub seed: u64,
}

/// One broker or controller.
#[derive(Clone, Debug, PartialEq)]
pub struct ServerPlan {
    /// The name of its host in the world.
    pub host: String,
    /// Its id and roles.
    pub role: ServerRole,
    /// Its `broker.rack`.
    pub rack: Option<String>,
    /// True if the cluster is to form without it.
    pub starts_late: bool,
}

impl Software {
    /// Its name and release, for people.
    pub fn name(&self) -> String {
        match self {
            Software::Kafka(kafka) if kafka.patches.is_empty() => format!("Apache Kafka {}", kafka.release()),
            Software::Kafka(kafka) => {
                format!("Apache Kafka {} with {}", kafka.release(), kafka.patches.join(", "))
            }
            Software::Other(other) => other.name.clone(),
        }
    }

    /// Returns true for Apache Kafka.
    pub fn is_kafka(&self) -> bool {
        matches!(self, Software::Kafka(_))
    }
}

impl Launcher {
    /// Runs the servers in the usual way, and keeps no report.
    pub fn new(software: Software, keeper: Keeper, build: String) -> Launcher {
        Launcher {
            software,
            keeper,
            build,
            upgrade: None,
            has_real_clock: false,
            lead: Span::ZERO,
            clock_shift: Span::ZERO,
            report: None,
            earlier: None,
        }
    }

    /// Returns true if the servers are to run under the seeded scheduler.
    pub fn is_seeded(&self) -> bool {
        self.preloads() && !self.has_real_clock
    }

    pub(crate) fn preloads(&self) -> bool {
        CAN_PRELOAD && self.software.is_kafka()
    }
}
