//! The choices that an import leaves to the user.

use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;

use trial_node::Promise;
use trial_sorted::SortedMap;

use crate::observed::Observed;

/// The default limit on partitions, which keeps a run within seconds.
pub const PARTITIONS_DEFAULT: u32 = 2_000;

/// Settings of an import.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// The cluster to take if the files describe several. Defaults to the first.
    pub cluster: Option<String>,
    /// Replaces the number of brokers.
    pub brokers: Option<u32>,
    /// The number of zones to assume for nodes without a rack.
    pub zones: Option<u32>,
    /// Patterns of the topics to take, in which `*` matches anything. Empty for all topics.
    pub topics: Vec<String>,
    /// The limit on all topics' partitions together. Defaults to [`PARTITIONS_DEFAULT`].
    pub partitions_max: Option<u32>,
    /// The start of the part of an incident to replay, as the user wrote it.
    pub from: Option<String>,
    /// Its end.
    pub until: Option<String>,
    /// The fault to add.
    pub failure: Option<FailingPart>,
    /// Leaves out the producers and consumers if true.
    pub no_load: bool,
    /// Leaves out the other services of a compose file that is not served, if true. So it does with MirrorMaker and
    /// Connect, if the files have an operator's `Kafka` resource.
    pub prefers_plain_cluster: bool,
    /// Set if real clients are to use the scenario in place of a Compose project.
    pub serve: Option<ServeOptions>,
    /// The active profiles of compose files. Defaults to `COMPOSE_PROFILES`.
    pub profiles: Vec<String>,
    /// The active profiles or environments of applications. Defaults to those that each takes by itself.
    pub app_profiles: Vec<String>,
    /// Leaves out the brokers that a repository describes, and assumes a sound cluster, if true.
    pub clients_only: bool,
    /// The brokers that may fail at once, which an assumed cluster must have room for. One if `None`.
    pub failing_brokers: Option<u32>,
    /// Set for a campaign.
    pub question: Option<Question>,
    /// The application's clients, if its tests have just run.
    pub observed: Option<Vec<Observed>>,
    /// The shell's variables, for `${NAME}` in compose files and for Terraform's `TF_VAR_name`.
    pub variables: SortedMap<String, String>,
    /// The files that replace a Compose project's `.env`. Defaults to `COMPOSE_ENV_FILES`.
    pub env_files: Vec<PathBuf>,
    /// The folder in which `docker compose` would run, if the user named one in place of its files.
    pub working_folder: Option<PathBuf>,
}

/// The question that a campaign asks of a repository.
#[derive(Clone, Copy, Debug)]
pub struct Question {
    /// The guarantee, if there is one.
    pub promise: Option<Promise>,
    /// True if the user gives the consumers an `auto.offset.reset`.
    pub chooses_reset: bool,
}

impl Question {
    pub(crate) fn forbids_loss(self) -> bool {
        matches!(self.promise, Some(Promise::AtLeastOnce | Promise::ExactlyOnce))
    }
}

impl ImportOptions {
    /// Takes the first folder among `paths` as the working folder, unless there is one.
    #[must_use]
    pub fn for_paths(&self, paths: &[PathBuf]) -> ImportOptions {
        let folder = self.working_folder.as_ref().or_else(|| paths.iter().find(|path| path.is_dir()));
        ImportOptions { working_folder: folder.cloned(), ..self.clone() }
    }
}

/// The user's changes to a Compose project that is served.
#[derive(Clone, Debug)]
pub struct ServeOptions {
    /// The address at which published ports open. Defaults to 127.0.0.1.
    pub bind: Option<IpAddr>,
    /// The host that all listeners advertise, with the ports that they listen on.
    pub advertised_host: Option<String>,
    /// Leaves out the brokers' listeners and their security if false.
    pub has_listeners: bool,
    /// Leaves out the ids of the nodes and of the cluster if false.
    pub has_ids: bool,
    /// Set if Trial runs among the project's other containers.
    pub containers: Option<ContainerOptions>,
}

/// The choices for Trial's image in a Compose project.
#[derive(Clone, Debug, Default)]
pub struct ContainerOptions {
    /// Keeps the real registry and REST proxy if true.
    pub brokers_only: bool,
    /// The [signature](crate::Replacement::signature) of the override that started this process.
    pub signature: Option<String>,
}

impl Default for ServeOptions {
    fn default() -> ServeOptions {
        ServeOptions {
            bind: None,
            advertised_host: None,
            has_listeners: true,
            has_ids: true,
            containers: None,
        }
    }
}

/// The part of the cluster that loses power.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FailingPart {
    /// The named zone, or else the one with the most controllers and brokers.
    Zone(Option<String>),
    /// The leader of the first topic's first partition.
    Broker,
    /// The active controller.
    Controller,
    /// The mirrored cluster with this alias, or else the source of the first flow. It never comes back.
    Region(Option<String>),
}

impl FromStr for FailingPart {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<FailingPart, Self::Err> {
        let (kind, name) =
            text.split_once(['=', ':']).map_or((text, None), |(kind, name)| (kind, Some(name)));
        match (kind.to_ascii_lowercase().as_str(), name) {
            ("zone" | "rack" | "az", name) => Ok(FailingPart::Zone(name.map(str::to_owned))),
            ("region" | "cluster" | "site" | "dc", name) => Ok(FailingPart::Region(name.map(str::to_owned))),
            ("broker", None) => Ok(FailingPart::Broker),
            ("controller", None) => Ok(FailingPart::Controller),
            _ => Err("expected zone, zone=NAME, broker, controller, region or region=ALIAS"),
        }
    }
}
