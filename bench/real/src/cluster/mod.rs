//! Puts a benchmark's loads on a real cluster: their needs, their disk space and their topics.

#![allow(clippy::disallowed_types, reason = "names on a real cluster need the wall clock")]

mod calibration;
mod caveats;
mod disk_guard;
mod pauses;
mod probe;

use std::hash::{BuildHasher, RandomState};
use std::time::{SystemTime, UNIX_EPOCH};

use trial_bench::load::{Load, Properties};
use trial_bench::question::{self, BenchAnswer, BenchQuestion};
use trial_bench::session::{BenchSession, LoadPart, ProgressListener, SessionError, Timing};
use trial_event_loops as _;
use trial_metadata::config::{ConfigError, ConfigScope};
use trial_node::{Behavior, Span};
use trial_remote_cluster::{
    CLEANUP_PATIENCE, ClusterAddress, ClusterError, ConnectError, Leftover, Needs, Remote, RemoteCluster,
    TopicSpec,
};
use trial_reports::{BenchTarget, TargetKind};
use trial_runner::Member;
use trial_sockets::engine::Driver;
use trial_text::format::{bytes, counted};

pub use caveats::client_notes;
pub use disk_guard::DiskGuard;
pub use probe::probed;

pub(crate) type Result<T, E = BenchClusterError> = std::result::Result<T, E>;

/// A session whose clients talk to a real cluster.
pub type Session = BenchSession<Driver<Member, Remote>>;

/// Throughput assumed when estimating disk space for a load without a fixed rate. The cluster's limit is not
/// known in advance, and most runs are slower.
pub const ASSUMED_BYTES_PER_S: u64 = 60_000_000;

/// The cluster under test. It warns of the topics and groups that it cannot delete on drop.
pub struct BenchCluster {
    /// The connection.
    pub remote: RemoteCluster,
    /// The topic settings that the cluster refused.
    pub notes: Vec<String>,
    note: fn(&str),
    warn_of: fn(&[Leftover]),
}

/// The way in which a benchmark uses the cluster.
pub struct Usage<'a> {
    /// An existing topic, in place of the load's own.
    pub topic: Option<&'a str>,
    /// True if it needs share groups.
    pub share_groups: bool,
    /// True if other machines run other parts of the load, without a leader.
    pub is_split: bool,
}

/// An error that prevents a measurement. Print it with its sources.
#[derive(Debug, thiserror::Error)]
pub enum BenchClusterError {
    /// The cluster cannot be used.
    #[error(transparent)]
    Cluster(#[from] ClusterError),
    /// The load does not fit the cluster.
    #[error("{0}")]
    Unfit(String),
    /// A topic config is misspelt or invalid.
    #[error("the cluster refuses a topic config")]
    TopicConfig(#[from] ConfigError),
    /// The parts of a split load cannot work together.
    #[error(transparent)]
    Split(#[from] crate::split::SplitError),
    /// The clients could not continue.
    #[error(transparent)]
    Session(SessionError),
    /// The same, after a connection had failed, which is the likely cause.
    #[error("{0}")]
    Connection(Box<ConnectError>, #[source] SessionError),
}

/// The beginning of the names of all topics and groups.
pub const STEM: &str = "trial-bench";

/// Returns a unique prefix for topic and group names.
pub fn prefix(stem: &str) -> String {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    format!("{stem}-{:x}-{:x}", since.as_millis(), std::process::id())
}

impl BenchCluster {
    /// Takes over a connection. `note` tells the user of a refused setting, and `warn_of` of what stays behind.
    pub fn new(remote: RemoteCluster, note: fn(&str), warn_of: fn(&[Leftover])) -> BenchCluster {
        BenchCluster { remote, notes: Vec::new(), note, warn_of }
    }

    /// Describes the cluster for the report.
    pub fn name(&self) -> String {
        let at: Vec<String> = self.remote.address().bootstrap.iter().map(ToString::to_string).collect();
        format!(
            "{} at {}, {}",
            self.remote.info().software,
            at.join(","),
            counted(self.brokers().into(), "broker")
        )
    }

    /// Describes the cluster as a benchmark's target.
    pub fn target(&self, kind: TargetKind) -> BenchTarget {
        let name = match kind {
            TargetKind::Served => format!("Trial's own brokers over TCP, {} on this machine", self.brokers()),
            _ => self.name(),
        };
        BenchTarget { kind, name, brokers: self.brokers(), profile: None, bands: None }
    }

    /// The number of brokers.
    pub fn brokers(&self) -> u32 {
        self.remote.brokers()
    }

    /// The clients' authentication configs.
    pub fn login(&self) -> Properties {
        self.remote.address().security.client_configs()
    }

    /// Creates the loads' topics, unless `usage` names an existing one.
    pub fn prepare(&mut self, usage: &Usage<'_>, loads: &mut [Load], longest: Span) -> Result<()> {
        let needs = Needs { share_groups: usage.share_groups, ..needs(loads) };
        self.remote.admin().check_services(&needs)?;

        if let Some(topic) = usage.topic {
            self.adopt_topic(topic, loads)?;
        } else {
            self.check_disk_space(loads, longest)?;
            self.create_topics(loads)?;
        }
        self.remote.admin().check_topics(&needs)?;

        // The parts of a split load share their groups, so the first to finish must not delete them.
        if !usage.is_split {
            let groups = loads.iter().flat_map(|load| &load.groups);
            self.remote.add_temporary_groups(groups.filter_map(|group| group.id.clone()));
        }
        Ok(())
    }

    /// Deletes the topics and groups of a killed process. No other benchmark may use `stem` for its [`prefix`].
    pub fn clean_up_after(&mut self, stem: &str) {
        let is_left = |name: &String| name.starts_with(&format!("{stem}-"));
        let topics =
            Vec::from_iter(self.remote.info().topics.iter().map(|topic| topic.name.clone()).filter(is_left));
        let groups = self.remote.admin().groups().unwrap_or_default();

        self.remote.add_temporary_topics(topics);
        self.remote.add_temporary_groups(groups.into_iter().filter(is_left));
        self.clean();
    }

    /// Makes the only load describe an existing topic.
    pub fn adopt_topic(&self, topic: &str, loads: &mut [Load]) -> Result<()> {
        let unfit = |why: &str| Err(BenchClusterError::Unfit(format!("--topic {topic}: {why}")));
        let known = &self.remote.info().topics;
        let Some(found) = known.iter().find(|known| known.name == *topic) else {
            let near = trial_text::nearest(topic, known.iter().map(|known| known.name.as_str()));
            let near = near.map_or(String::new(), |near| format!("; did you mean {near}?"));
            return unfit(&format!(
                "the cluster has no such topic, or you are not authorized to see it{near}"
            ));
        };
        let [load] = loads else {
            return unfit("cannot be used with a file that defines several loads");
        };
        let [described] = &mut load.topics[..] else {
            return unfit("cannot be used with a file that defines several topics");
        };

        described.partitions = found.partitions;
        described.replication_factor = found.replicas;
        described.config.clear();
        // Skip records that predate the benchmark.
        for group in &mut load.groups {
            group.config.entry("auto.offset.reset".to_owned()).or_insert_with(|| "latest".to_owned());
        }
        Ok(())
    }

    /// Creates the loads' topics, which [`BenchCluster::clean`] deletes again. Settings that the cluster
    /// refuses are left to it, and the loads then describe the topics as they are.
    fn create_topics(&mut self, loads: &mut [Load]) -> Result<()> {
        let mut topics: Vec<TopicSpec> = loads
            .iter()
            .flat_map(|load| &load.topics)
            .map(|topic| TopicSpec {
                name: topic.name.clone(),
                partitions: topic.partitions as i32,
                replication_factor: topic.replication_factor as i16,
                configs: topic.config.clone(),
            })
            .collect();
        let notes = self.remote.create_temporary_topics(&mut topics)?;

        for (topic, created) in loads.iter_mut().flat_map(|load| &mut load.topics).zip(topics) {
            // A misspelt config is the user's to correct, not the cluster's to fill in.
            for (name, value) in topic.config.iter().filter(|(name, _)| !created.configs.contains_key(*name))
            {
                match ConfigScope::Topic.check(name, value, Behavior::default()) {
                    Ok(_) | Err(ConfigError::Unsupported { .. }) => {}
                    Err(error) => return Err(error.into()),
                }
            }
            topic.replication_factor = created.replication_factor.unsigned_abs().into();
            topic.config = created.configs;
        }

        for note in notes {
            (self.note)(&note);
            self.notes.push(format!("For {note}."));
        }
        Ok(())
    }

    /// Asks for the bytes that the loads can write before a disk is full.
    pub fn room(&mut self, loads: &[Load]) -> Option<u64> {
        let replicas = loads.iter().flat_map(|load| &load.topics);
        let replicas: u64 =
            replicas.map(|topic| u64::from(topic.partitions) * u64::from(topic.replication_factor)).sum();
        self.remote.free_space().room(replicas)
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

        match self.room(loads) {
            Some(room) if needed >= room => Err(BenchClusterError::Unfit(format!(
                "the load may write {} in total, but the brokers only have room for {}; reduce --duration, \
                 --rate or --size",
                bytes(needed),
                bytes(room)
            ))),
            _ => Ok(()),
        }
    }

    /// Connects the clients of `loads`, and lets `work` drive them.
    pub fn measure<T>(
        &self,
        loads: &[Load],
        timing: Timing,
        part: LoadPart,
        work: impl FnOnce(&mut Session) -> Result<T, SessionError>,
    ) -> Result<T> {
        drive(self.remote.address(), loads, timing, part, work)
    }

    /// Deletes the benchmark's topics and groups, and warns about any left behind.
    fn clean(&mut self) {
        (self.warn_of)(&self.remote.clean_up(CLEANUP_PATIENCE));
    }
}

pub(crate) fn drive<T>(
    address: &ClusterAddress,
    loads: &[Load],
    timing: Timing,
    part: LoadPart,
    work: impl FnOnce(&mut Session) -> Result<T, SessionError>,
) -> Result<T> {
    // Use a random seed: SASL needs unpredictable nonces and group members need unique ids.
    let (engine, _) = address.engine(RandomState::new().hash_one(prefix(STEM)))?;
    let mut session = BenchSession::new(engine, address.bootstrap.clone(), loads.to_vec(), timing, part);

    work(&mut session).map_err(|error| match session.engine.fabric().take_errors().pop() {
        Some(cause) => BenchClusterError::Connection(Box::new(cause), error),
        None => BenchClusterError::Session(error),
    })
}

/// Runs the stages needed to answer `question` on a real cluster, then stops the clients.
///
/// # Errors
/// [`SessionError`].
pub fn ask(
    session: &mut Session,
    question: &BenchQuestion,
    reuse: bool,
    progress: &mut dyn ProgressListener,
) -> Result<BenchAnswer, SessionError> {
    session.heed_pushback();
    let answer = question::ask(session, question, reuse, progress);
    // A group can only be deleted once its members have left, so they stop after an error too.
    let stopped = session.end();
    answer.and_then(|answer| stopped.map(|()| answer))
}

/// Lists what the loads' clients use.
fn needs(loads: &[Load]) -> Needs {
    let mut needs = Needs::default();
    for load in loads {
        let topics = load.topics.iter().map(|topic| topic.name.clone());
        if load.producers > 0 {
            needs.written.extend(topics.clone());
        }
        needs.read.extend(topics.filter(|_| !load.groups.is_empty()));

        // Producers append their number to the id.
        needs.transactional_ids.extend(load.producer.get("transactional.id").map(|id| format!("{id}-0")));
        for group in &load.groups {
            needs.consumer_protocol |= group.has_consumer_protocol();
            needs.groups.extend(group.id.clone());
        }
    }
    needs
}

impl Drop for BenchCluster {
    fn drop(&mut self) {
        self.clean();
    }
}
