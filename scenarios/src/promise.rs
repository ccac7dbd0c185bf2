//! The consequences of a promise for a scenario: its defaults, the servers that may fail, and the parts to attack.

use std::ops::RangeInclusive;

use trial_client::producer::ProducerConfig;
use trial_node::config::{Value, properties};
use trial_node::{Promise, Span};
use trial_run_record::promise::{Survive, Terms};
use trial_run_record::{Reservation, ReservationKind, SettingEdit};
use trial_service_api::{Actor, Safeguard, SafeguardKind, ScenarioView};
use trial_text::format::counted;
use trial_wire::ApiKey;
use trial_workloads::Workload;

use crate::Scenario;
use crate::check::Problems;
use crate::tables::cluster::number;

/// The time in which a new client joins its group, which waits 3 s for more members, and finds its position.
const JOINING: Span = Span::from_secs(7);
/// The load before the first fault, so that there is something to lose.
const HEAD_START: Span = Span::from_secs(2);
/// The zones of a cluster without racks, as in `trial size`.
const ZONES: u32 = 3;
/// The longest wait for a part to store its first position.
const STARTUP_MAX: Span = Span::from_secs(600);
/// The default of `longest_outage`: about the time in which someone on call can act.
const LONGEST_OUTAGE: Span = Span::from_secs(15 * 60);
/// The values of `longest_outage`. Random faults alone last longer than the least.
const LONGEST_OUTAGES: RangeInclusive<Span> = Span::from_secs(10)..=Span::from_secs(7 * 24 * 3_600);

impl Scenario {
    /// The time by which writes must go on without a dead broker: Kafka's default session, and two default request
    /// timeouts. If it followed the scenario's timeouts, raising one would pass for a fix.
    pub const FAILOVER_MAX: Span = Span::from_secs(69);

    /// Returns the failure within which random faults must stay, if there is such a limit.
    pub fn must_survive(&self) -> Option<Survive> {
        match self.has_promise {
            true => self.survive.or(Some(Survive::BROKER)),
            false => self.survive.filter(|_| self.app().is_some()),
        }
    }

    /// Returns the longest time for which a campaign keeps a host away.
    pub fn longest_outage(&self) -> Span {
        self.longest_outage.unwrap_or(LONGEST_OUTAGE)
    }

    /// Returns the number of brokers in a zone if the cluster has no racks. Kafka then cannot know which they are.
    pub fn unknown_zone_size(&self) -> Option<u32> {
        self.cluster.racks.is_empty().then(|| self.cluster.nodes.div_ceil(ZONES))
    }

    /// Lists the promises of the file and of its parts.
    pub fn promises(&self) -> Vec<Terms> {
        self.actors().iter().filter_map(|actor| actor.promise).chain(self.promise).collect()
    }

    /// Lists the servers that fail together with this one, by their indexes, as far as `failure` allows.
    pub fn failing_with(&self, server: u32, failure: Survive) -> Vec<u32> {
        let cluster = &self.cluster;
        let zone = |server: u32| cluster.rack(server).ok_or(server % ZONES);
        match failure {
            Survive::Zone => (0..cluster.servers()).filter(|other| zone(*other) == zone(server)).collect(),
            Survive::Brokers(count) => {
                (0..count.min(cluster.nodes)).map(|next| (server + next) % cluster.nodes).collect()
            }
        }
    }

    /// Returns true if these servers, by their indexes, are no more than `failure`.
    pub fn is_within(&self, failed: &[u32], failure: Survive) -> bool {
        match (failure, failed.first()) {
            (_, None) => true,
            (Survive::Zone, Some(first)) => {
                let zone = self.failing_with(*first, failure);
                failed.iter().all(|it| zone.contains(it)) || self.may_share_unknown_zone(failed)
            }
            (Survive::Brokers(count), _) => {
                // Nobody who speaks of brokers means two of three dedicated controllers.
                let controllers = failed.iter().filter(|it| **it >= self.cluster.nodes).count() as u32;
                failed.len() as u32 <= count
                    && controllers <= (self.cluster.controllers.saturating_sub(1) / 2).max(1)
            }
        }
    }

    /// Any brokers may share a zone of which Kafka is not told. Whoever runs them has still spread the voters.
    fn may_share_unknown_zone(&self, servers: &[u32]) -> bool {
        let brokers = servers.iter().filter(|it| **it < self.cluster.nodes).count() as u32;
        let voters = self.cluster.voters().filter(|it| servers.contains(it)).count() as u32;
        self.unknown_zone_size().is_some_and(|size| brokers <= size)
            && voters <= (self.cluster.voters().count() as u32).div_ceil(ZONES)
    }

    /// The time from which an actor may crash, because it has started properly.
    pub fn ready_at(&self, actor: &Actor) -> Span {
        (actor.start + JOINING + actor.startup.min(STARTUP_MAX)).max(self.warmup + HEAD_START)
    }

    /// The time at which all actors are ready that start with the load.
    pub fn faults_from(&self) -> Span {
        let early = self.actors().into_iter().filter(|actor| actor.start <= self.warmup);
        early.map(|actor| self.ready_at(&actor)).fold(self.warmup, Span::max)
    }

    /// Lists the hosts that stand for systems beyond Kafka, in all clusters.
    pub fn external_hosts(&self) -> Vec<String> {
        let external = self.each_cluster().flat_map(Scenario::inventories).filter(|it| it.is_external);
        external.flat_map(|it| &it.hosts).map(|host| host.name.clone()).collect()
    }

    /// Lists the parts that move records, in all clusters.
    pub fn actors(&self) -> Vec<Actor> {
        let mut actors = Vec::new();
        for cluster in self.split() {
            let workloads = cluster.hosted_workloads().into_iter().zip(cluster.workload_numbers());
            for ((workload, hosts), number) in workloads.filter(|((it, _), _)| it.is_enabled()) {
                actors.push(actor_of(workload, number, hosts));
            }
            actors.extend(cluster.inventories().flat_map(|it| it.actors.clone()));
        }
        actors
    }

    /// Gives the workloads Kafka's `auto.offset.reset` and `isolation.level`.
    ///
    /// A pipeline that is there before its input is taken to have run before, and so to have offsets. The default
    /// could reach it only through new partitions.
    pub(crate) fn adopt_promise(&mut self) {
        self.has_promise = true;
        let growing =
            trial_sorted::SortedSet::from_iter(self.growing_topics().into_keys().map(str::to_owned));
        for workload in self.workloads.iter_mut().map(|it| it.get_mut()) {
            if let Workload::Pipeline(entry) = workload
                && entry.semantics == Promise::ExactlyOnce
            {
                let level = Value::Text("read_uncommitted".to_owned());
                entry.consumer.entry("isolation.level".to_owned()).or_insert(level);
            }

            let config = match workload {
                Workload::Consume(entry) => &mut entry.config,
                Workload::Pipeline(entry)
                    if entry.clients.start.is_some() || growing.contains(&entry.from) =>
                {
                    &mut entry.consumer
                }
                _ => continue,
            };
            config.entry("auto.offset.reset".to_owned()).or_insert(Value::Text("latest".to_owned()));
        }
    }

    pub(crate) fn check_survive(&self, problems: &mut Problems) {
        if !LONGEST_OUTAGES.contains(&self.longest_outage()) {
            problems
                .add("longest_outage", "longest_outage: must be from 10s to 7d, as in \"15m\"".to_owned());
        }

        let brokers = self.each_cluster().map(|it| it.cluster.nodes).max().unwrap_or(0);
        if let Some(Survive::Brokers(count)) = self.survive
            && count > brokers
        {
            let brokers = counted(brokers.into(), "broker");
            problems.add(
                "survive",
                format!("survive: {count} cannot fail in a cluster of {brokers}; lower it, or raise `nodes`"),
            );
        }
    }

    /// Names a part of the question that nothing will answer. That is no error, because flags may change it.
    pub(crate) fn unanswered(&self) -> Option<Reservation> {
        let what = if self.survive.is_some() && self.must_survive().is_none() {
            "survive has no effect without a guarantee; add one, as in promise = \"at-least-once\""
        } else if self.app().is_some() && self.has_promise && !self.actors().is_empty() {
            "the guarantee is judged for the application, but not for the workloads and services beside it"
        } else {
            return None;
        };
        Some(ReservationKind::SettingIgnored.because(what.to_owned()))
    }
}

fn actor_of(workload: &Workload, position: usize, hosts: Vec<String>) -> Actor {
    let (commit, commit_interval) = match workload {
        Workload::Pipeline(it) if it.semantics == Promise::ExactlyOnce => {
            (Some(ApiKey::EndTxn), it.commit_interval)
        }
        Workload::Pipeline(it) => (Some(ApiKey::OffsetCommit), it.commit_interval),
        Workload::Consume(it) if it.group.is_some() => (
            Some(ApiKey::OffsetCommit),
            Span::from_millis(number(&it.config, "auto.commit.interval.ms").unwrap_or(5_000)),
        ),
        other => (other.transacts().then_some(ApiKey::EndTxn), Span::ZERO),
    };

    Actor {
        hosts,
        promise: workload.promise(),
        start: workload.lifetime().start.unwrap_or_default(),
        writes: workload.producer().is_some(),
        commit,
        commit_interval,
        safeguards: safeguards_of(workload, &format!("workload.{position}.")),
        ..Actor::default()
    }
}

fn safeguards_of(workload: &Workload, prefix: &str) -> Vec<Safeguard> {
    let Some(producer) = workload.producer() else { return Vec::new() };
    let safeguard = |kind, removal: &[(&str, &str)]| Safeguard {
        kind,
        removal: removal
            .iter()
            .map(|(key, value)| SettingEdit::new(format!("{prefix}{key}"), value))
            .collect(),
    };

    if producer.transactional_id.is_some() {
        let plain = [("semantics", "at-least-once"), ("producer", "{}")];
        return Vec::from_iter(workload.pipeline().map(|_| safeguard(SafeguardKind::Transaction, &plain)));
    }

    let Ok(config) = ProducerConfig::from_properties(&properties(producer.config)) else { return Vec::new() };
    let no_idempotence = ("producer.enable.idempotence", "false");
    let acks = (config.acks == -1)
        .then(|| safeguard(SafeguardKind::Acks, &[no_idempotence, ("producer.acks", "1")]));
    acks.into_iter()
        .chain(config.idempotence.then(|| safeguard(SafeguardKind::Idempotence, &[no_idempotence])))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn servers_count_by_their_number_or_their_zone() {
        let text = "duration = '9s'\ncluster = { nodes = 4, controllers = 3, racks = ['a', 'a', 'b', 'c'] }\n\
            topic = [{ name = 't', partitions = 1, replication_factor = 3 }]";
        let scenario = Scenario::from_toml("s", text).unwrap();
        let within = |failed: &[u32]| {
            [Survive::BROKER, Survive::Brokers(2), Survive::Zone].map(|it| scenario.is_within(failed, it))
        };

        assert_eq!(within(&[4]), [true, true, true]);
        assert_eq!(within(&[1, 2]), [false, true, false]);
        assert_eq!(within(&[0, 1, 4]), [false, false, true]);
        assert_eq!(within(&[4, 5]), [false, false, false]);
    }

    #[test]
    fn without_racks_a_zone_is_any_third_of_the_brokers_and_of_the_voters() {
        let text = "duration = '9s'\ncluster = { nodes = 6, controllers = 3 }\n\
            topic = [{ name = 't', partitions = 1, replication_factor = 3 }]";
        let scenario = Scenario::from_toml("s", text).unwrap();
        let within = |failed: &[u32]| scenario.is_within(failed, Survive::Zone);

        assert!(within(&[0, 1]) && within(&[2, 4, 8]));
        assert!(!within(&[0, 1, 2]) && !within(&[0, 6, 7]));
    }
}
