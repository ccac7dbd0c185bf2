//! The aimed faults with which a campaign begins if its scenario has a promise.
//!
//! Random faults rarely hit the instant before a commit, and never last long enough to show that a design needs a
//! broker. Each aim strikes all clients or all clusters at once, so their number does not grow with the scenario.

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_faults::{Fault, FaultEntry, FaultPlan, Links, Point, RequestFault, Target, Trigger};
use trial_node::{Span, TopicPartition};
use trial_reports::promise::Survive;
use trial_scenarios::write::render;
use trial_scenarios::{Scenario, Topic};
use trial_service_api::Actor;
use trial_sorted::Sort;
use trial_wire::{ApiKey, ErrorCode};

/// The time until a supervisor has restarted a process.
const RESTART: Span = Span::from_secs(1);
/// The time until a machine has booted. It is longer than a broker's default session.
const REBOOT: Span = Span::from_secs(12);
/// Longer than a consumer's session and a transaction's timeout, by default.
const FREEZE: Span = Span::from_secs(75);
/// The load after a fault.
const AFTERMATH: Span = Span::from_secs(5);
/// The longest wait for a commit, or for a check of retention.
const WAIT_MAX: Span = Span::from_secs(600);
/// The most hosts of one actor, and the most sets of servers of one kind, that are struck.
const VICTIMS_MAX: usize = 3;

/// The faults of one aimed run. The journal keeps them whole, since a later build may aim otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Aim {
    /// A phrase for people.
    pub name: String,
    pub at: AimedAt,
    /// The `[[fault]]` tables.
    faults: String,
    /// The earliest end of the load.
    until: Span,
}

/// The kinds of [`Aim`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum AimedAt {
    Nothing,
    Processes,
    Retries,
    Servers,
}

/// Servers that fail together.
struct Victims {
    name: String,
    on: Target,
    /// The servers that they replicate to.
    peers: Option<Target>,
}

impl Aim {
    fn new(name: String, at: AimedAt, entries: Vec<FaultEntry>, wait: Span) -> Option<Aim> {
        let until = entries.iter().map(|entry| entry.at).max()? + wait + AFTERMATH;
        Some(Aim { name, at, faults: FaultPlan { entries }.to_toml(), until })
    }

    /// Writes the scenario's `file` with these faults in place of its own.
    pub fn text(&self, scenario: &Scenario, mut file: Table) -> String {
        scenario.clear_faults(&mut file);
        scenario.prolong(&mut file, self.until);
        // A roll would take one more server.
        if let (AimedAt::Servers, Some(Value::Array(steps))) = (self.at, file.get_mut("admin")) {
            steps.retain(|step| step.get("roll").is_none());
        }
        format!("{}\n{}", render(&file, &FaultPlan::default()), self.faults)
    }
}

/// Lists the aims for a scenario. It has none without a promise, or if a campaign keeps its written faults.
pub(super) fn of(scenario: &Scenario) -> Vec<Aim> {
    let Some(survive) = scenario.must_survive().filter(|_| scenario.nemesis.is_some()) else {
        return Vec::new();
    };
    let calm =
        Aim { name: "no fault".to_owned(), at: AimedAt::Nothing, faults: String::new(), until: Span::ZERO };
    let clients = Clients { actors: scenario.actors(), from: scenario.faults_from(), scenario };

    let all = [
        vec![Some(calm)],
        clients.at_commits(),
        clients.at_retries(),
        at_servers(scenario, survive),
        clients.at_any_time(),
    ];
    all.into_iter().flatten().flatten().collect()
}

struct Clients<'a> {
    scenario: &'a Scenario,
    actors: Vec<Actor>,
    from: Span,
}

impl Clients<'_> {
    fn at_commits(&self) -> Vec<Option<Aim>> {
        let mut aims = Vec::new();
        for api in [ApiKey::OffsetCommit, ApiKey::EndTxn, ApiKey::Produce] {
            let commits = |actor: &Actor| actor.commit == Some(api);
            let wait = self
                .actors
                .iter()
                .filter(|it| commits(it))
                .map(|it| it.commit_interval)
                .max()
                .unwrap_or_default();
            for (point, word) in [(Point::Before, "before"), (Point::After, "after")] {
                if (point, api) == (Point::Before, ApiKey::Produce) {
                    continue;
                }
                let kills =
                    self.strike(&commits, VICTIMS_MAX, Some((point, api)), &Fault::Kill, Some(RESTART));
                aims.push(Aim::new(
                    format!("a kill {word} {api:?}"),
                    AimedAt::Processes,
                    kills,
                    wait.min(WAIT_MAX),
                ));
            }
        }
        aims
    }

    fn at_retries(&self) -> Vec<Option<Aim>> {
        let writes = |actor: &Actor| actor.writes;
        let mishap = |point, what| {
            self.strike(
                &writes,
                VICTIMS_MAX,
                Some((point, ApiKey::Produce)),
                &|on| Fault::Request { on, what },
                None,
            )
        };
        let lost = mishap(Point::After, RequestFault::CloseConnection);

        // On a slow link, later batches are under way when one is refused.
        let slow = |on| Fault::LinkDelay { on: Links::Around(on), add: RESTART, jitter: Span::ZERO };
        let mut overtaken = self.strike(&writes, VICTIMS_MAX, None, &slow, Some(AFTERMATH));
        for refusal in mishap(Point::Before, RequestFault::AnswerError(ErrorCode::NotEnoughReplicas)) {
            let of = |nth| FaultEntry {
                when: refusal.when.clone().map(|when| Trigger { nth, ..when }),
                ..refusal.clone()
            };
            overtaken.extend([1, 5, 9].map(of));
        }
        let is_ordered = self.scenario.promises().iter().any(|terms| terms.ordered);

        vec![
            Aim::new("a lost answer to Produce".to_owned(), AimedAt::Retries, lost, Span::ZERO),
            Aim::new("a refused Produce on a slow link".to_owned(), AimedAt::Retries, overtaken, Span::ZERO)
                .filter(|_| is_ordered),
        ]
    }

    fn at_any_time(&self) -> Vec<Option<Aim>> {
        let reads = |actor: &Actor| actor.commit.is_some() || !actor.writes;
        let pauses = self.strike(&reads, 1, None, &Fault::Pause, Some(FREEZE));
        let kills = self.strike(&reads, usize::MAX, None, &Fault::Kill, Some(REBOOT));
        let restarts = self.strike(&reads, usize::MAX, None, &Fault::Restart, Some(REBOOT));
        let only_reads = |actor: &Actor| actor.commit.is_none() && !actor.writes;
        let deaf = self.strike(
            &only_reads,
            VICTIMS_MAX,
            None,
            &|on| Fault::Partition(Links::Into(on)),
            Some(REBOOT),
        );
        let external = self.scenario.external_hosts().into_iter();
        let blips =
            external.map(|host| FaultEntry::once(self.from, Fault::Kill(Target::Host(host)), Some(RESTART)));

        vec![
            Aim::new(
                format!("a pause of {} in one instance of each reader", FREEZE.in_words()),
                AimedAt::Processes,
                pauses,
                REBOOT,
            ),
            self.at_retention(self.strike(&reads, usize::MAX, None, &Fault::Pause, Some(FREEZE))),
            Aim::new("lost answers to readers without offsets".to_owned(), AimedAt::Processes, deaf, REBOOT),
            Aim::new("a kill of all readers".to_owned(), AimedAt::Processes, kills, REBOOT),
            Aim::new("a restart of all readers".to_owned(), AimedAt::Processes, restarts, REBOOT),
            Aim::new(
                "a short restart of each database".to_owned(),
                AimedAt::Processes,
                blips.collect(),
                Span::ZERO,
            ),
        ]
    }

    /// Moves `pauses` to a time at which brokers delete old segments, if records can expire during them.
    fn at_retention(&self, mut pauses: Vec<FaultEntry>) -> Option<Aim> {
        let cluster = self.scenario.each_cluster().find(|cluster| keeps_briefly(cluster))?;
        let check_ms = cluster.limit("log.retention.check.interval.ms");
        let start_ms = check_ms.min(WAIT_MAX.as_millis()).saturating_sub((FREEZE - AFTERMATH).as_millis());

        pauses.iter_mut().for_each(|pause| pause.at = pause.at.max(Span::from_millis(start_ms)));
        Aim::new(
            "a pause of all readers while retention deletes records".to_owned(),
            AimedAt::Processes,
            pauses,
            FREEZE,
        )
    }

    /// Writes a fault for the first hosts of each chosen actor, once all that runs there has started properly.
    fn strike(
        &self,
        is_chosen: &dyn Fn(&Actor) -> bool,
        hosts_max: usize,
        request: Option<(Point, ApiKey)>,
        fault: &dyn Fn(Target) -> Fault,
        lasts: Option<Span>,
    ) -> Vec<FaultEntry> {
        let hosts =
            self.actors.iter().filter(|it| is_chosen(it)).flat_map(|it| it.hosts.iter().take(hosts_max));
        let entry = |host: &String| {
            let ready =
                self.actors.iter().filter(|it| it.hosts.contains(host)).map(|it| self.scenario.ready_at(it));
            let when = request
                .map(|(point, api)| Trigger { client: Some(host.clone()), ..Trigger::next(point, api) });
            let on = if when.is_some() { Target::Sender } else { Target::Host(host.clone()) };
            FaultEntry { when, ..FaultEntry::once(ready.fold(self.from, Span::max), fault(on), lasts) }
        };
        trial_sorted::SortedSet::from_iter(hosts).into_iter().map(entry).collect()
    }
}

/// Returns true if records of the cluster can expire within one [`FREEZE`].
fn keeps_briefly(cluster: &Scenario) -> bool {
    let mut topics = Vec::from_iter(cluster.topics.iter().map(|topic| topic.get_ref().name.as_str()));
    // Other topics are made during the run, and have the brokers' retention.
    if topics.is_empty() || !cluster.services.is_empty() {
        topics.push("undeclared");
    }

    let mut limits = topics.into_iter().flat_map(|topic| cluster.topic_values(topic, "retention.ms"));
    limits.any(|ms| ms.parse().is_ok_and(|ms: u64| ms < FREEZE.as_millis()))
}

fn at_servers(scenario: &Scenario, survive: Survive) -> Vec<Option<Aim>> {
    let actors = scenario.actors();
    let from = actors
        .iter()
        .filter(|it| it.writes)
        .map(|it| scenario.ready_at(it))
        .fold(scenario.faults_from(), Span::max);
    let bounds = scenario.promises().into_iter().filter_map(|terms| terms.recovery_max);
    // A partition may miss a follower only once its session has ended.
    let outage = bounds.fold(Scenario::FAILOVER_MAX, Span::max) + REBOOT + AFTERMATH;
    let clusters =
        Vec::from_iter(scenario.each_cluster().map(|cluster| (cluster, victims(cluster, survive))));

    let (mut cuts, mut outages) = (Vec::new(), Vec::new());
    for turn in 0..clusters.iter().map(|(_, victims)| victims.len()).max().unwrap_or(0) {
        let (mut names, mut cut, mut long) = (Vec::new(), Vec::new(), Vec::new());
        for (cluster, Victims { name, on, peers }) in
            clusters.iter().filter_map(|(it, all)| Some((it, all.get(turn)?)))
        {
            let entry = |at, fault, lasts| FaultEntry {
                cluster: cluster.cluster.name.clone(),
                ..FaultEntry::once(at, fault, Some(lasts))
            };
            // The victims take writes alone, but too briefly to lose their roles.
            let timers = ["broker.session.timeout.ms", "replica.lag.time.max.ms"]
                .map(|it| Span::from_millis(cluster.limit(it) / 3));
            let alone = timers.into_iter().fold(AFTERMATH, Span::min);

            names.push(name.as_str());
            cut.extend(peers.clone().map(|peers| {
                entry(from, Fault::Partition(Links::Between(vec![on.clone(), peers])), alone + RESTART)
            }));
            cut.push(entry(from + alone, Fault::PowerOff(on.clone()), REBOOT));
            long.push(entry(from, Fault::Kill(on.clone()), outage));
        }

        let names = names.join(" and ");
        cuts.push(Aim::new(
            format!("a cut link, then a power cut, for {names}"),
            AimedAt::Servers,
            cut,
            Span::ZERO,
        ));
        // One broker's outage hurts only through a topic, and the weakest comes first.
        if turn == 0 || (survive != Survive::BROKER && turn < VICTIMS_MAX) {
            outages.push(Aim::new(
                format!("{} without {names}", outage.in_words()),
                AimedAt::Servers,
                long,
                outage,
            ));
        }
    }
    [cuts, outages].concat()
}

/// Lists the failures within `survive` that are likeliest to hurt a cluster.
fn victims(cluster: &Scenario, survive: Survive) -> Vec<Victims> {
    let spare_replicas = |topic: &&Topic| {
        let own = topic.config.get("min.insync.replicas").and_then(|it| it.text().parse().ok());
        u64::from(topic.replication_factor)
            .saturating_sub(own.unwrap_or(cluster.limit("min.insync.replicas")))
    };
    let mut topics = Vec::from_iter(cluster.topics.iter().map(|topic| topic.get_ref()));
    topics.stable_sort_by_key(spare_replicas);

    let of_topics = topics.into_iter().filter_map(|topic| {
        let tp = TopicPartition::new(topic.name.clone(), 0);
        let (leader, followers) = (
            Target::LeaderOf(tp.clone()),
            (topic.replication_factor > 1).then(|| Target::FollowersOf(tp.clone())),
        );
        match survive {
            Survive::BROKER => {
                Some(Victims { name: format!("the leader of {tp}"), on: leader, peers: followers })
            }
            Survive::Brokers(count) if count >= topic.replication_factor => {
                let on = Target::Many([leader].into_iter().chain(followers).collect());
                Some(Victims { name: format!("all replicas of {tp}"), on, peers: None })
            }
            Survive::Brokers(count) if count + 1 == topic.replication_factor => {
                Some(Victims { name: format!("the followers of {tp}"), on: followers?, peers: None })
            }
            _ => None,
        }
    });

    let mut sets = Vec::new();
    for server in 0..cluster.cluster.nodes {
        let mut set = cluster.failing_with(server, survive);
        set.stable_sort();
        if !set.is_empty() && !sets.contains(&set) {
            sets.push(set);
        }
    }
    // In a small cluster, single brokers can cover every role.
    let (of_topics_max, sets_max) = match survive {
        Survive::BROKER if sets.len() <= 2 * VICTIMS_MAX => (1, sets.len()),
        Survive::BROKER => (VICTIMS_MAX, VICTIMS_MAX),
        _ => (1, VICTIMS_MAX),
    };
    let by_name = sets.iter().take(sets_max).map(|set| {
        let names = |is_victim| {
            (0..cluster.cluster.servers())
                .filter(move |it| set.contains(it) == is_victim)
                .map(|it| cluster.cluster.host_name(it))
        };
        let hosts = |is_victim| Target::Many(names(is_victim).map(Target::Host).collect());
        // A proof may move servers to other racks, and the fault must then stay with its zone.
        let rack = cluster.cluster.rack(set[0]).filter(|_| survive == Survive::Zone).cloned();
        Victims {
            name: Vec::from_iter(names(true)).join(", "),
            on: rack.map_or_else(|| hosts(true), Target::Rack),
            peers: names(false).next().map(|_| hosts(false)),
        }
    });

    of_topics.take(of_topics_max).chain(lone_coordinators(cluster, survive)).chain(by_name).collect()
}

/// Finds a coordinator of each kind whose topic has only one replica.
fn lone_coordinators(cluster: &Scenario, survive: Survive) -> Vec<Victims> {
    let roles = cluster
        .nemesis_config()
        .filter(|_| survive != Survive::Brokers(0))
        .map(|it| it.roles)
        .unwrap_or_default();
    let kinds = [
        (
            "offsets.topic.replication.factor",
            roles.iter().find(|it| matches!(it, Target::GroupCoordinatorOf(_))),
        ),
        (
            "transaction.state.log.replication.factor",
            roles.iter().find(|it| matches!(it, Target::TransactionCoordinatorOf(_))),
        ),
    ];
    let lone = kinds.into_iter().filter_map(|(replicas, role)| role.filter(|_| cluster.limit(replicas) == 1));
    lone.map(|role| Victims { name: role.to_string(), on: role.clone(), peers: None }).collect()
}

#[cfg(test)]
mod tests {
    use trial_runner::ReadScenario;

    use super::*;

    #[test]
    fn retention_is_aimed_at_under_any_of_its_names() {
        // The cluster's keys, the topic's config, further tables, and whether records expire during a pause.
        let table = [
            ("", "", "", false),
            ("", "retention.ms = 20000", "", true),
            ("", "retention.ms = '20s'", "", true),
            ("config.log.retention.ms = 20000", "", "", true),
            ("config.log.retention.minutes = 1", "", "", true),
            ("config.log.retention.minutes = 2", "", "", false),
            ("config.log.retention.minutes = -1", "", "", false),
            ("config.log.retention.hours = 0", "", "", true),
            ("config = { log.retention.minutes = 1, log.retention.ms = 600000 }", "", "", false),
            ("config.log.retention.ms = 20000", "retention.ms = -1", "", false),
            ("node_config.broker-2.log.retention.minutes = 1", "", "", true),
            ("", "", "admin = [{ at = '8s', topic_config.in.retention.ms = 20000 }]", true),
            ("", "", "admin = [{ at = '8s', broker_config.log.retention.ms = 20000 }]", true),
        ];
        for (cluster, topic, more, wanted) in table {
            let text = format!(
                "promise = 'at-least-once'
                duration = '20s'
                topic = [{{ name = 'in', partitions = 1, replication_factor = 3, config = {{ {topic} }} }}]
                workload = [{{ kind = 'produce', topic = 'in', rate = '5/s' }}, {{ kind = 'consume', topic = 'in', group = 'g' }}]
                {more}
                [nemesis]
                [cluster]
                nodes = 3
                {cluster}"
            );
            let aims = of(&Scenario::from_toml("s.toml", &text).unwrap());
            assert_eq!(aims.iter().any(|aim| aim.name.contains("retention")), wanted, "{text}");
        }
    }
}
