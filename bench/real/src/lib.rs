//! Puts a benchmark's loads on a real cluster: their needs, their disk space and their topics.

use std::hash::{BuildHasher, RandomState};
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};
use trial_bench::load::{Load, Properties};
use trial_metadata::config::{ConfigError, ConfigScope};
use trial_net::engine::Driver;
use trial_node::{Behavior, Endpoint, Span};
use trial_remote::{CLEANUP_PATIENCE, Needs, Remote, RemoteCluster, TopicSpec};
use trial_reports::{BenchTarget, TargetKind};
use trial_runner::Member;
use trial_text::format::{bytes, counted};

use super::args::Bench;
use crate::out::complain;
use crate::remote::{self, RemoteArgs};

/// Throughput assumed when estimating disk space for a load without a fixed rate. The cluster's limit is not
/// known in advance, and most runs are slower.
const ASSUMED_BYTES_PER_S: u64 = 60_000_000;

/// The cluster under test. It warns of the topics and groups that it cannot delete on drop.
pub struct BenchCluster {
    /// The connection.
    pub remote: RemoteCluster,
    /// The topic settings that the cluster refused.
    pub notes: Vec<String>,
}

/// Returns a unique prefix for topic and group names.
pub fn prefix() -> String {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    format!("trial-bench-{:x}-{:x}", since.as_millis(), std::process::id())
}

impl BenchCluster {
    /// Connects to the cluster and fetches its metadata.
    pub fn connect(args: &RemoteArgs) -> Result<BenchCluster> {
        Ok(BenchCluster { remote: args.connect()?, notes: Vec::new() })
    }

    /// Describes the cluster for the report.
    pub fn name(&self) -> String {
        let at: Vec<String> = self.bootstrap().iter().map(ToString::to_string).collect();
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

    /// The bootstrap servers.
    pub fn bootstrap(&self) -> Vec<Endpoint> {
        self.remote.address().bootstrap.clone()
    }

    /// The number of brokers.
    pub fn brokers(&self) -> u32 {
        self.remote.brokers()
    }

    /// The clients' authentication configs.
    pub fn login(&self) -> Properties {
        self.remote.address().security.client_configs()
    }

    /// Creates the loads' topics, unless `--topic` names an existing one.
    pub fn prepare(&mut self, bench: &Bench, loads: &mut [Load], longest: Span) -> Result<()> {
        let needs = Needs { share_groups: bench.jobs.queue, ..needs(loads) };
        self.remote.admin().check_services(&needs)?;

        if let Some(topic) = &bench.topic {
            let known = &self.remote.info().topics;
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

            described.partitions = found.partitions;
            described.replication_factor = found.replicas;
            described.config.clear();
            // Skip records that predate the benchmark.
            for group in &mut load.groups {
                group.config.entry("auto.offset.reset".to_owned()).or_insert_with(|| "latest".to_owned());
            }
        } else {
            self.check_disk_space(loads, longest)?;
            self.create_topics(loads)?;
        }
        self.remote.admin().check_topics(&needs)?;

        // The parts of a split load share their groups, so the first to finish must not delete them.
        if bench.share.is_none() {
            let groups = loads.iter().flat_map(|load| &load.groups);
            self.remote.add_temporary_groups(groups.filter_map(|group| group.id.clone()));
        }
        Ok(())
    }

    /// Creates the loads' topics, which [`BenchCluster::clean`] deletes again. Settings that the cluster
    /// refuses are left to it, and the loads then describe the topics as they are.
    pub fn create_topics(&mut self, loads: &mut [Load]) -> Result<()> {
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
        let room = self.remote.free_space().room(replicas);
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
        // Use a random seed: SASL needs unpredictable nonces and group members need unique ids.
        let (engine, _) = self.remote.engine(RandomState::new().hash_one(prefix()))?;
        Ok(engine)
    }

    /// Deletes the benchmark's topics and groups, and warns about any left behind.
    pub fn clean(&mut self) {
        remote::warn_of(&self.remote.clean_up(CLEANUP_PATIENCE));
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

impl Drop for BenchCluster {
    fn drop(&mut self) {
        self.clean();
    }
}
