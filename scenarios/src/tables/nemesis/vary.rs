//! Varies a scenario's cluster with the seed, and writes down what a run drew as a scenario of its own.
//!
//! Variations edit the scenario's TOML and parse it again. They are therefore validated like any file, and
//! can be saved as one.
//!
//! The aspects of `vary` are drawn in this order:
//!
//! - `"topology"`, a default: Up to two more brokers; may move a partition.
//! - `"latency"`, a default: Network and fsync times.
//! - `"settings"`, a default: Timeouts, flushing, snapshot intervals and more.
//! - `"quorum"`: Dedicated controllers.
//! - `"logs"`: Another log directory, frequent rolling and cleaning, and compaction or expiry of keyed topics.
//! - `"clients"`: Batching, timeouts and fetch sizes; in half of the seeds, the producers of `bank` and `lists` give up
//!   without a retry.
//! - `"operations"`: Deletions of records, and changes of preferred leaders.
//! - `"records"`: Tombstones, record sizes, compression and `LogAppendTime`.
//! - `"groups"`: Static members, assignors, the coordinator's delays, and members that join and leave.
//! - `"readers"`: One more consumer, which starts at the beginning, at the end or by time; racks and fetching from
//!   followers.
//! - `"quotas"`: Byte quotas for clients, and throttled replication.
//! - `"topics"`: A topic `scratch` with its own clients, which is reassigned, grown, deleted and created again.
//! - `"expiry"`: Short lives for producer ids, transactional ids and tombstones, and `retention.bytes`. One seed in 12
//!   idles for 70 s after `duration`, so that offsets expire, and then has 8 s more load.

mod bounds;
mod clients;
mod expiry;
mod operator;
mod optional;

use toml::{Table, Value};
use trial_faults::FaultPlan;
use trial_node::{Rng, Span};
use trial_sorted::Sort;
use trial_text::quantity::format_span;

use super::Aspect;
use crate::Allowances;
use crate::Scenario;
use crate::plan::broker_names;
use crate::write::{section, tables, tables_mut};

/// Broker configs that belong together, with the percentage of seeds that set them and their ranges. They
/// make a short run reach states that take hours with Kafka's defaults.
const SETTINGS: &[(u64, &[ConfigRange])] = &[
    (50, &[("metadata.log.max.record.bytes.between.snapshots", 500, 20_000)]),
    (95, &[("offsets.topic.num.partitions", 1, 4), ("transaction.state.log.num.partitions", 1, 4)]),
    (33, &[("log.flush.interval.messages", 1, 1)]),
    (33, &[("log.roll.ms", 1_000, 8_000), ("log.cleaner.backoff.ms", 500, 5_000)]),
    (33, &[("log.flush.offset.checkpoint.interval.ms", 500, 5_000)]),
    (25, &[("replica.fetch.max.bytes", 1_000, 20_000)]),
    (25, &[("max.incremental.fetch.session.cache.slots", 0, 4)]),
    (33, &[("leader.imbalance.check.interval.seconds", 1, 10)]),
    (50, &[("transaction.abort.timed.out.transaction.cleanup.interval.ms", 300, 3_000)]),
];

/// Like [`SETTINGS`], for short timeouts. A cluster on a slow network could never meet them.
const TIMEOUTS: &[(u64, &[ConfigRange])] = &[
    (75, &[("broker.session.timeout.ms", 1_500, 4_000), ("broker.heartbeat.interval.ms", 300, 500)]),
    (75, &[("replica.lag.time.max.ms", 1_000, 5_000)]),
    (
        50,
        &[
            ("controller.quorum.fetch.timeout.ms", 700, 2_000),
            ("controller.quorum.election.timeout.ms", 300, 1_000),
        ],
    ),
];
const SLOW_NETWORK: Span = Span::from_millis(25);

/// The settings and admin steps that a seed may draw, and with which a reader can miss records.
const PERMITS_UNREAD: [&str; 7] = [
    "auto.offset.reset",
    "cleanup.policy",
    "delete_records",
    "log.cleaner.delete.retention.ms",
    "offsets.retention.minutes",
    "retention.bytes",
    "retention.ms",
];

/// The time for random faults that a promise gets, however long its parts take to start.
const FAULT_TIME_MIN: Span = Span::from_secs(15);

/// A config's name, and its lowest and highest value.
type ConfigRange = (&'static str, u64, u64);

impl Scenario {
    /// Replaces the scenario's faults with random ones, and drops the expectations that depended on them. Bounds
    /// on correctness stay, and so do lower bounds on the work done.
    #[must_use]
    pub fn under_nemesis(self) -> Scenario {
        self.edited(|file| _ = self.replace_faults(file))
    }

    /// Does the same to the scenario's `file`, and names all that it took out.
    pub fn replace_faults(&self, file: &mut Table) -> Vec<String> {
        let faults = file.remove("fault").map(|_| "fault".to_owned());
        let keys = faults.into_iter().chain(bounds::fit_to_random_faults(self, file));
        let mut dropped = Vec::from_iter(keys.map(|key| format!("`{key}`")));

        for service in self.each_cluster().flat_map(|cluster| &cluster.services) {
            dropped.extend(service.deployment.fit_to_random_faults(file));
        }
        dropped
    }

    /// Clears the scenario's `file` of all faults, and of the expectations that would not hold under any others.
    pub fn clear_faults(&self, file: &mut Table) {
        self.replace_faults(file);
        bounds::drop_and_attack_producers(file);
        file.remove("nemesis");
    }

    /// Makes the load in the scenario's `file` last at least `until`. Producers keep their end if a bound counts on
    /// their very records.
    pub fn prolong(&self, file: &mut Table, until: Span) {
        if until <= self.duration {
            return;
        }
        file.insert("duration".to_owned(), format_span(until).into());

        let counts_records =
            |it: &Table| ["outputs_max", "rows", "rows_include"].iter().any(|key| it.contains_key(*key));
        if tables(file, "expect").flat_map(|expect| tables(expect, "queries")).any(counts_records) {
            for producer in tables_mut(file, "workload").filter(|it| it.contains_key("rate")) {
                producer.entry("stop").or_insert(format_span(self.duration).into());
            }
        }
    }

    /// Draws the aspects in `nemesis.vary`. Configs and latencies that the file sets are kept. Disks only get a
    /// latency if the engine `models_costs`.
    #[must_use]
    pub fn varied(mut self, seed: u64, models_costs: bool) -> Scenario {
        let mut aspects = self.nemesis.as_ref().map(|nemesis| nemesis.vary.clone()).unwrap_or_default();
        if self.must_survive().is_some() && aspects == super::usual_aspects() {
            aspects.clear();
        }
        if self.has_promise && self.nemesis.is_some() {
            let until = self.faults_from() + FAULT_TIME_MIN;
            if until > self.duration {
                self = self.edited(|file| self.prolong(file, until));
            }
        }

        let spares_producers = self.nemesis.as_ref().is_some_and(|nemesis| nemesis.spare_producers);
        let drops_bounds = spares_producers && Rng::named(seed, "bounds").chance(1, 2);
        let first = if drops_bounds { self.edited(bounds::drop_and_attack_producers) } else { self };

        aspects.into_iter().fold(first, |scenario, aspect| {
            // The clusters draw from one stream, one after the other.
            let rng = &mut Rng::named(seed, &format!("vary {aspect:?}"));
            (0..scenario.each_cluster().count()).fold(scenario, |scenario, index| {
                let cluster = &scenario.split()[index];
                scenario.edited(|file| {
                    let permits = count_permits(file);
                    cluster.edit_own_part(file, |part| cluster.vary(aspect, part, models_costs, rng));

                    // The user's design is not to blame for a setting that the seed has drawn.
                    if count_permits(file) > permits {
                        let allow = Allowances { unread_records: true, ..scenario.expect.allow.clone() };
                        section(file, "expect").insert("allow".to_owned(), allow.names().into());
                    }
                })
            })
        })
    }

    /// Draws one aspect of this cluster into a `file` that has no other.
    fn vary(&self, aspect: Aspect, file: &mut Table, models_costs: bool, rng: &mut Rng) {
        match aspect {
            Aspect::Topology => vary_topology(self, file, rng),
            Aspect::Latency => vary_latency(file, models_costs, rng),
            Aspect::Settings => vary_settings(self, section(file, "cluster"), rng),
            Aspect::Quorum => optional::vary_quorum(section(file, "cluster"), rng),
            Aspect::Logs => optional::vary_logs(file, rng),
            Aspect::Clients => optional::vary_clients(file, rng),
            Aspect::Operations => optional::vary_operations(self, file, rng),
            Aspect::Records => clients::vary_records(file, rng),
            Aspect::Groups => clients::vary_groups(self, file, rng),
            Aspect::Readers => clients::vary_readers(self, file, rng),
            Aspect::Quotas => operator::vary_quotas(self, file, rng),
            Aspect::Topics => operator::vary_topics(self, file, rng),
            Aspect::Expiry => expiry::vary_expiry(self, file, rng),
        }
    }

    /// Writes a scenario without a nemesis that injects `plan`. Unlike a seed, it keeps its meaning when Trial
    /// changes.
    pub fn with_plan(&self, plan: &FaultPlan) -> String {
        let mut file = self.masked_file(&self.mask());
        file.remove("nemesis");
        file.remove("observed");
        file.remove("fault");
        format!("{file}\n{}", plan.to_toml())
    }

    /// Applies `edit`, unless the result contradicts something that the file sets.
    fn edited(&self, edit: impl FnOnce(&mut Table)) -> Scenario {
        let mut file = self.file();
        edit(&mut file);
        if self.machine.kind.is_some() {
            // A named machine stays as it is.
            *section(&mut file, "machine") = self.machine.given();
        }

        // Many draws leave an aspect as it is, and reading costs more than some runs.
        let text = crate::write::document(&file);
        if text == self.source {
            return self.clone();
        }
        match self.read_edited(&text) {
            Ok(edited) => Scenario { variant: self.variant, ..edited },
            Err(_) => self.clone(),
        }
    }
}

/// Counts the keys of [`PERMITS_UNREAD`], at any depth.
fn count_permits(table: &Table) -> usize {
    let own = table.keys().filter(|key| PERMITS_UNREAD.contains(&key.as_str())).count();
    let inner = table.keys().flat_map(|key| tables(table, key));
    own + inner.map(count_permits).sum::<usize>()
}

/// Adds up to two brokers, and moves a partition during the run.
fn vary_topology(scenario: &Scenario, file: &mut Table, rng: &mut Rng) {
    let mut grown = scenario.clone();
    grown.cluster.nodes += rng.pick(&[0, 0, 1, 2]);
    let cluster = section(file, "cluster");
    cluster.insert("nodes".to_owned(), grown.cluster.nodes.into());
    if let Some(racks) = cluster.get_mut("racks") {
        let in_turn = scenario.cluster.racks.iter().cycle().take(grown.cluster.nodes as usize);
        *racks = in_turn.cloned().collect::<Vec<_>>().into();
    }
    if !scenario.admin.is_empty() || scenario.topics.is_empty() || rng.chance(1, 2) {
        return;
    }
    file.insert("admin".to_owned(), vec![reassignment(&grown, rng)].into());
}

/// Draws an admin step that moves a partition.
fn reassignment(scenario: &Scenario, rng: &mut Rng) -> Table {
    let topic = rng.pick(&scenario.topics).get_ref();
    let partition = format!("{}-{}", topic.name, rng.below(topic.partitions.into()));
    let replicas = some_brokers(scenario, topic.replication_factor.into(), rng);
    step(scenario, "reassign", [(partition, replicas)], rng)
}

fn some_brokers(scenario: &Scenario, count: u64, rng: &mut Rng) -> Value {
    let mut brokers = broker_names(scenario);
    let drawn = (0..count).map(|_| brokers.swap_remove(rng.below(brokers.len() as u64) as usize));
    Vec::from_iter(drawn).into()
}

/// Draws `N` times during the load, in order.
fn moments<const N: usize>(scenario: &Scenario, rng: &mut Rng) -> [String; N] {
    let mut times =
        [(); N].map(|()| rng.between(scenario.warmup.as_millis(), scenario.duration.as_millis() - 1));
    times.stable_sort();
    times.map(|at| format!("{at}ms"))
}

/// Adds an entry to a list of tables.
fn append(file: &mut Table, list: &str, entry: Table) {
    if let Value::Array(entries) = file.entry(list).or_insert(Value::Array(Vec::new())) {
        entries.push(entry.into());
    }
}

/// Writes an admin step for a random time during the load.
fn step(
    scenario: &Scenario,
    operation: &str,
    targets: impl IntoIterator<Item = (String, Value)>,
    rng: &mut Rng,
) -> Table {
    let at = rng.between(scenario.warmup.as_millis(), scenario.duration.as_millis());
    let mut step = Table::from_iter([("at".to_owned(), format!("{at}ms").into())]);
    section(&mut step, operation).extend(targets);
    step
}

fn vary_latency(file: &mut Table, models_costs: bool, rng: &mut Rng) {
    let network = section(file, "network");
    network.entry("latency").or_insert((*rng.pick(&["100us", "500us", "2ms", "10ms"])).into());
    network.entry("jitter").or_insert((*rng.pick(&["0s", "200us", "2ms", "10ms"])).into());
    if models_costs && rng.chance(1, 3) {
        section(file, "machine").entry("fsync").or_insert((*rng.pick(&["50us", "200us", "1ms"])).into());
    }
}

fn vary_settings(scenario: &Scenario, cluster: &mut Table, rng: &mut Rng) {
    let config = section(cluster, "config");
    let is_quick = scenario.latency_within_cluster() < SLOW_NETWORK;
    draw_configs(config, TIMEOUTS.iter().filter(|_| is_quick).chain(SETTINGS), rng);
    if rng.chance(1, 4) {
        section(cluster, "features").entry("eligible.leader.replicas.version").or_insert(0.into());
    }
}

/// Sets some of the `groups` of configs, except those that `config` has already.
fn draw_configs(
    config: &mut Table,
    groups: impl IntoIterator<Item = &'static (u64, &'static [ConfigRange])>,
    rng: &mut Rng,
) {
    for (percent, group) in groups {
        if rng.chance(*percent, 100) && !group.iter().any(|(name, ..)| config.contains_key(*name)) {
            let drawn = group
                .iter()
                .map(|(name, low, high)| ((*name).to_owned(), Value::from(rng.between(*low, *high) as i64)));
            config.extend(drawn);
        }
    }
}
