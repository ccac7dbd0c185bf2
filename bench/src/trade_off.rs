//! Picks the setting of a sweep to recommend: the cheapest one that meets the goal.
//!
//! The cost is [`BenchRun::cost_ns_per_mb`]. It is a sum over the whole run, so a stall hardly moves it. A p99 only rules
//! settings out, and one that misses the goal by a single stall or within its range is neither in nor out.
//!
//! Some flags, such as the rate, describe the load and are not the user's to choose. Each load gets its own choice.
//! So does each level of a guarantee or of the work, such as `acks` or `consumers`, since less of it always costs less.
//!
//! Such levels are those of `acks`, `min.insync.replicas`, `enable.idempotence`, `retries`, `transactions`,
//! `isolation.level`, `flush.*`, unclean elections, retention, TLS, `zones`, `consumers`, `groups` and the replication
//! factor, which fewer than three `brokers` lower too. The heaviest load and the strongest level that hold come first.
//!
//! Costs within 5 % tie, unless one setting's median latency is clearly lower. Machines are not priced: if `brokers`,
//! `machine` or a `machine:` key varies, the setting with the fewest cores or else the least CPU time is named, and no
//! change is advised. Without a rate, a setting must reach 90 % of the highest throughput, and a codec on a real
//! cluster 80 % of the fastest codec's.

use trial_node::Span;
use trial_reports::{BenchInterval, BenchRun, RunState, Windows};
use trial_sorted::Sort;
use trial_text::format::precise_span;

use crate::answer::{bytes_per_1000_s, merged, was_reached};
use crate::verdict::telling_pauses;

/// The flags that describe the load.
const OF_LOAD: [&str; 6] = ["rate", "size", "payload", "random", "keys", "topics"];
/// The flags and configs that change a guarantee, the replicas or the work, where a higher value means more.
const OF_GUARANTEE: [&str; 13] = [
    "acks",
    "check.crcs",
    "cleanup.policy",
    "consumers",
    "enable.idempotence",
    "groups",
    "isolation.level",
    "retries",
    "security.protocol",
    "tls",
    "transactional.id",
    "transactions",
    "zones",
];
/// The same for families of names, by a part that they share.
const OF_GUARANTEE_PARTS: [&str; 5] =
    ["min.insync.replicas", "min.isr", "replication-factor", "replication.factor", "retention"];
/// The same where a lower value means more.
const OF_LOOSENESS_PARTS: [&str; 3] = ["flush.", "unclean.leader.", "auto.commit"];
/// Without a rate, a setting must reach this share of the highest throughput.
const FAST_ENOUGH: f64 = 0.9;
/// The same for a codec, among those that compress.
const FAST_ENOUGH_CODEC: f64 = 0.8;
/// Costs within this factor are the same.
const SAME_COST: f64 = 1.05;
/// Medians within this factor are the same.
const SAME_LATENCY: f64 = 1.2;

/// The conditions that a setting must meet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Goal {
    /// The most that 99 % of the records may take to be acknowledged.
    pub p99: Option<Span>,
    /// True if no rate was given, so that the setting must be nearly the fastest.
    pub seeks_throughput: bool,
}

impl Goal {
    /// Returns true if `run` is the result of a search for the highest rate.
    pub(crate) fn is_searched_by(self, run: &BenchRun) -> bool {
        self.seeks_throughput && run.offered_per_s().is_some()
    }

    /// Words the limit of p99 as the end of a sentence; empty without one.
    pub(crate) fn within(self) -> String {
        self.p99.map_or(String::new(), |p99| format!(" with a p99 of at most {}", precise_span(p99.0)))
    }
}

/// The outcome for one load and level of guarantees. All numbers are indexes of runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Choice {
    /// The settings of this load.
    pub runs: Vec<usize>,
    /// Those that meet the goal, or may.
    pub fit: Vec<usize>,
    /// The one to recommend, then those that are as good. Empty if none fits.
    pub leaders: Vec<usize>,
    /// Those whose p99 may be on either side of the goal, if they lead or would.
    pub doubtful: Vec<usize>,
}

impl Choice {
    /// Returns the run to recommend.
    pub fn best(&self) -> Option<usize> {
        self.leaders.first().copied()
    }
}

/// Chooses for each load among pooled `runs`. The strongest guarantees that hold come first, at their heaviest load.
pub fn choices(runs: &[BenchRun], goal: Goal) -> Vec<Choice> {
    let mut loads: Vec<Vec<usize>> = Vec::new();
    for (number, run) in runs.iter().enumerate() {
        match loads.iter_mut().find(|alike| load_name(&runs[alike[0]]) == load_name(run)) {
            Some(alike) => alike.push(number),
            None => loads.push(vec![number]),
        }
    }
    let mut choices = Vec::from_iter(loads.into_iter().map(|alike| choose(runs, alike, goal)));

    let level = |choice: &Choice| choice.best().map(|best| strength(&runs[best]));
    let strongest = choices.iter().map(level).max().flatten();
    let carried = |choice: &Choice| match choice.best() {
        Some(best) if level(choice) == strongest => per_s(&runs[best]),
        _ => 0.0,
    };
    let most = choices.iter().map(carried).fold(0.0, f64::max);
    if let Some(heaviest) = choices.iter().position(|choice| carried(choice) >= most * FAST_ENOUGH) {
        choices[..=heaviest].rotate_right(1);
    }
    choices
}

/// Finds a setting that may have missed the goal only because the load generator was paused. Its cost cannot rule it out,
/// since a pause changes the batches.
pub(crate) fn lost_by_pause(runs: &[BenchRun], goal: Goal) -> Option<&BenchRun> {
    if runs.len() < 2 {
        return None;
    }

    // Without a goal for latency, a pause must have cost the run its rate.
    let is_explained = |run: &BenchRun| {
        telling_pauses(run).is_some_and(|pauses| {
            let running_share = 1.0 - pauses.total_ns as f64 / run.measured_ns.max(1) as f64;
            goal.p99.is_some() || run.state == RunState::Overloaded || running_share < FAST_ENOUGH
        })
    };
    choices(runs, goal).into_iter().find_map(|choice| {
        let has_lost = |number: &&usize| {
            let is_sure = choice.fit.contains(number) && !choice.doubtful.contains(number);
            !is_sure && !choice.leaders.contains(number)
        };

        let mut losers = choice.runs.iter().filter(has_lost).map(|number| &runs[*number]);
        losers.find(|run| !is_unranked(run) && is_explained(run))
    })
}

/// Names the load and the guarantees of a run, as `rate=10k/s`; empty unless the sweep varies them.
pub fn load_name(run: &BenchRun) -> String {
    let of_load = run.varied.iter().filter(|(name, _)| is_of_load(name));
    let named = of_load.map(|(name, value)| format!("{name}={value}"));
    let implied = implied_replicas(run).map(|replicas| format!("replication-factor={replicas}"));
    Vec::from_iter(named.chain(implied)).join(", ")
}

/// Returns true for a flag or config that Trial does not choose: one of the load, or of a guarantee.
pub fn is_of_load(name: &str) -> bool {
    OF_LOAD.contains(&name) || is_of_guarantee(name)
}

fn is_of_guarantee(name: &str) -> bool {
    let name = bare(name);
    let mut parts = OF_GUARANTEE_PARTS.iter().chain(&OF_LOOSENESS_PARTS);
    OF_GUARANTEE.contains(&name.as_str()) || parts.any(|part| name.contains(part))
}

/// Drops the owner from a name such as `producer:acks`.
fn bare(name: &str) -> String {
    name.rsplit(':').next().unwrap_or(name).to_lowercase()
}

/// Lists the varied names that change a guarantee, the replicas or the work.
pub(crate) fn unranked_names(runs: &[BenchRun]) -> Vec<String> {
    let names = runs.iter().take(1).flat_map(|run| run.varied.keys());
    let mut names = Vec::from_iter(names.filter(|name| is_of_guarantee(name)).cloned());

    let replicas = || runs.iter().filter_map(implied_replicas);
    names.extend((replicas().min() != replicas().max()).then(|| "the replication factor".to_owned()));
    names
}

/// Returns true if the runs differ in hardware, whose price the cost leaves out.
pub(crate) fn compares_hardware(runs: &[BenchRun]) -> bool {
    let is_of_hardware = |name: &String| {
        name == "brokers"
            || (name.to_lowercase().trim_start_matches('-').split(':').next() == Some("machine")
                && !is_of_guarantee(name))
    };
    runs.iter().flat_map(|run| run.varied.keys()).any(is_of_hardware)
}

/// Returns the replicas of each record if they follow from `brokers`, since a small cluster has fewer.
fn implied_replicas(run: &BenchRun) -> Option<u64> {
    if !run.varied.contains_key("brokers") || run.varied.contains_key("replication-factor") {
        return None;
    }
    let sent: u64 = run.loads.iter().map(|load| load.batch_bytes).sum();
    (run.cost?.stored_bytes + sent / 2).checked_div(sent)
}

/// Orders the guarantees and the work of a run: a greater result means more of them.
fn strength(run: &BenchRun) -> Vec<i64> {
    let of_one = |(name, value): (&String, &String)| {
        let level = match value.to_lowercase().as_str() {
            "all" | "-1" => i64::MAX,
            "true" | "read_committed" => 1,
            other => other.parse::<i64>().unwrap_or(0),
        };
        let is_looser = OF_LOOSENESS_PARTS.iter().any(|part| bare(name).contains(part));
        if is_looser { level.saturating_neg() } else { level }
    };
    let replicas = implied_replicas(run).and_then(|replicas| i64::try_from(replicas).ok());
    replicas
        .into_iter()
        .chain(run.varied.iter().filter(|(name, _)| is_of_guarantee(name)).map(of_one))
        .collect()
}

/// With acks=0 nobody knows what arrived, so that run would always win.
pub fn is_unranked(run: &BenchRun) -> bool {
    run.varied.iter().any(|(name, value)| bare(name) == "acks" && value == "0")
}

/// Returns true if the runs differ in their codecs or levels.
pub fn compares_codecs(runs: &[BenchRun]) -> bool {
    runs.iter().flat_map(|run| run.varied.keys()).any(|name| is_of_codec(name))
}

/// Returns true for a flag or config that chooses a codec or its level.
pub fn is_of_codec(name: &str) -> bool {
    name == "codec" || name.contains("compression.")
}

/// Returns the share of the highest throughput that a setting must reach without a rate.
pub fn fast_enough(runs: &[BenchRun]) -> f64 {
    if compares_codecs(runs) { FAST_ENOUGH_CODEC } else { FAST_ENOUGH }
}

fn choose(runs: &[BenchRun], alike: Vec<usize>, goal: Goal) -> Choice {
    let is_ranked = |run: &BenchRun| {
        !is_unranked(run) && run.state != RunState::Interrupted && run.cost_ns_per_mb().is_some()
    };
    let mut fit = alike.clone();
    fit.retain(|run| is_ranked(&runs[*run]) && meets(&runs[*run], goal) != Some(false));
    if goal.seeks_throughput {
        // On a fast network no codec keeps up with `none`, so those that shrink the data set the bar.
        let shrinks =
            |run: &BenchRun| compares_codecs(runs) && run.compression().is_some_and(|ratio| ratio > 1.03);
        let any_shrinks = fit.iter().any(|run| shrinks(&runs[*run]));
        let rivals = fit.iter().map(|run| &runs[*run]).filter(|run| shrinks(run) || !any_shrinks);
        let bar = rivals.map(per_s).fold(0.0, f64::max) * fast_enough(runs);
        fit.retain(|run| per_s(&runs[*run]) >= bar);
    }

    let (sure, unsure): (Vec<usize>, Vec<usize>) =
        fit.iter().partition(|run| meets(&runs[**run], goal).is_some());
    let leaders = cheapest(runs, if sure.is_empty() { &unsure } else { &sure }, goal);
    let rank = |run: usize| (cores(&runs[run]), cost(&runs[run]));
    let would_lead = |run: &usize| leaders.first().is_some_and(|best| rank(*run) <= rank(*best));
    let doubtful = unsure.iter().copied().filter(would_lead).collect();
    Choice { runs: alike, fit, leaders, doubtful }
}

/// Returns whether a run kept up within the goal's p99; `None` if another run could say otherwise.
pub(crate) fn meets(run: &BenchRun, goal: Goal) -> Option<bool> {
    let is_unthrottled = goal.seeks_throughput && run.offered_per_s().is_none();
    let has_failed = run.loads.iter().any(|load| !load.failed.is_empty() || load.unread > 0);
    if has_failed || !(is_unthrottled || was_reached(run)) {
        return Some(false);
    }
    let Some(most) = goal.p99 else { return Some(true) };

    // A search stops just below the goal, so its range always reaches across.
    match Windows::of_produce(&run.loads).spread(990_000) {
        Some(range) if range.low_ns > most.0 => (!is_slow_only_once(run, most)).then_some(false),
        Some(range) => (range.high_ns <= most.0 || goal.seeks_throughput).then_some(true),
        None => merged(run).max().filter(|slowest| *slowest <= most.0).map(|_| true),
    }
}

/// Returns true if a single stall made a run miss its p99. Only more time shows whether such stalls recur.
fn is_slow_only_once(run: &BenchRun, most: Span) -> bool {
    run.loads.iter().all(|load| {
        let measured = load.series.iter().filter(|at| at.measured);
        let p99 = |at: &BenchInterval| at.produce.as_ref().map_or(0, |it| it.unpack().at_quantile(0.99));
        let is_slow = Vec::from_iter(measured.map(|at| p99(at) > most.0));

        let spells = is_slow.chunk_by(|one, next| one == next).filter(|spell| spell[0]);
        let lengths = Vec::from_iter(spells.map(<[bool]>::len));
        lengths.len() <= 1 && lengths.iter().all(|length| length * 4 <= is_slow.len())
    })
}

/// Returns the cheapest of the `candidates`, then those that tie with it. Fewer cores come before all else.
fn cheapest(runs: &[BenchRun], candidates: &[usize], goal: Goal) -> Vec<usize> {
    let fewest = candidates.iter().map(|run| cores(&runs[*run])).min();
    let mut leaders =
        Vec::from_iter(candidates.iter().copied().filter(|run| Some(cores(&runs[*run])) == fewest));
    leaders.stable_sort_by(|one, other| cost(&runs[*one]).total_cmp(&cost(&runs[*other])));
    let Some(least) = leaders.first().map(|run| &runs[*run]) else { return leaders };

    let bar = cost(least) * SAME_COST;
    leaders.retain(|run| cost(&runs[*run]) - noise(&runs[*run]).hypot(noise(least)) <= bar);

    // At the same cost, nobody wants to wait longer.
    if !goal.seeks_throughput {
        let median = |run: &usize| merged(&runs[*run]).at_quantile(0.5) as f64;
        let quickest = leaders.iter().map(median).fold(f64::INFINITY, f64::min);
        leaders.retain(|run| median(run) <= quickest * SAME_LATENCY);
    }
    leaders
}

/// Returns the standard error of a real run's cost, from the clients' CPU time in its intervals.
fn noise(run: &BenchRun) -> f64 {
    let Some(load) = run.loads.first() else { return 0.0 };
    let used_ns = |at: &BenchInterval| Some(at.client_cpu_permille? as f64 * at.length_ns as f64 / 1e3);
    let each = Vec::from_iter(load.series.iter().filter(|at| at.measured).filter_map(used_ns));

    let count = each.len() as f64;
    let mean = each.iter().sum::<f64>() / count.max(1.0);
    let squares: f64 = each.iter().map(|ns| (ns - mean).powi(2)).sum();
    run.per_mb((squares * count / (count - 1.0).max(1.0)).sqrt()).unwrap_or(0.0)
}

pub(crate) fn cost(run: &BenchRun) -> f64 {
    run.cost_ns_per_mb().unwrap_or(f64::INFINITY)
}

pub(crate) fn cores(run: &BenchRun) -> u64 {
    run.cost.map_or(0, |cost| cost.broker_cores)
}

/// The bytes of keys and values that were acknowledged each second.
pub(crate) fn per_s(run: &BenchRun) -> f64 {
    bytes_per_1000_s(run, run.loads.iter().map(|load| load.acked_bytes).sum()) as f64 / 1e3
}

#[cfg(test)]
pub(crate) mod tests {
    use trial_reports::{Histogram, LoadResult, RunCost};

    use super::*;

    const MS: u64 = 1_000_000;

    /// Ten seconds at `mb` a second, with this CPU time per MB and this size in percent. Records take `wait_ms`.
    pub(crate) fn run(name: &str, mb: u64, (cpu_ms, percent): (u64, u64), wait_ms: u64) -> BenchRun {
        let mut produce = Histogram::default();
        produce.record_n(wait_ms * MS, 1_000);
        let mut load = LoadResult {
            offered_per_1000_s: Some(1_000_000),
            acked_records: 10_000,
            ..LoadResult::default()
        };
        load.acked_bytes = mb * 10_000_000;
        load.batch_bytes = load.acked_bytes * percent / 100;
        for _ in 0..10 {
            load.produce.merge(&produce);
            load.series.push(BenchInterval {
                measured: true,
                produce: Some((&produce).into()),
                ..Default::default()
            });
        }

        let cost = RunCost {
            clients_cpu_ns: cpu_ms * MS * mb * 10,
            stored_bytes: 3 * load.batch_bytes,
            ..RunCost::default()
        };
        let varied: crate::load::Properties = name
            .split(", ")
            .filter_map(|one| one.split_once('='))
            .map(|(name, value)| (name.into(), value.into()))
            .collect();
        let run = serde_json::json!({
            "name": name, "state": "sustained", "warmup_ns": 0, "measured_ns": 10_000 * MS, "loads": [load],
            "cost": cost, "varied": varied,
        });
        serde_json::from_value(run).unwrap()
    }

    /// Makes 3 % of the records take 200 ms, all in one interval.
    pub(crate) fn stalled(mut run: BenchRun) -> BenchRun {
        let load = &mut run.loads[0];
        let mut slow = Histogram::default();
        slow.record_n(200 * MS, 300);
        load.produce.merge(&slow);
        slow.merge(&load.series[4].produce.as_ref().unwrap().unpack());
        load.series[4].produce = Some((&slow).into());
        run
    }

    fn within(ms: u64) -> Goal {
        Goal { p99: Some(Span::from_millis(ms)), ..Goal::default() }
    }

    #[test]
    fn a_tenth_fewer_bytes_is_not_worth_ten_times_the_cpu() {
        let runs = [
            run("codec=none", 1, (5, 100), 5),
            run("codec=zstd:19", 1, (90, 18), 5),
            run("codec=zstd", 1, (9, 20), 5),
        ];
        assert_eq!(choices(&runs, Goal::default())[0].leaders, [2]);
    }

    #[test]
    fn the_goal_rules_out_what_is_cheaper_but_slow() {
        let runs = [
            run("linger.ms=0", 1, (90, 100), 1),
            run("linger.ms=5", 1, (30, 100), 6),
            run("linger.ms=50", 1, (10, 100), 51),
        ];
        let best = |goal| choices(&runs, goal)[0].best();
        assert_eq!([Goal::default(), within(20), within(2)].map(best), [Some(2), Some(1), Some(0)]);
        assert_eq!(best(Goal { p99: Some(Span(1)), ..Goal::default() }), None);
    }

    #[test]
    fn a_stall_neither_picks_the_winner_nor_rules_a_setting_out() {
        let runs = [run("linger.ms=0", 1, (90, 100), 1), stalled(run("linger.ms=5", 1, (30, 100), 6))];
        assert_eq!(choices(&runs, Goal::default())[0].leaders, [1]);

        let Choice { leaders, doubtful, .. } = choices(&runs, within(20)).remove(0);
        assert_eq!((leaders, doubtful), (vec![0], vec![1]));
    }

    #[test]
    fn at_the_same_cost_the_shorter_wait_wins_or_ties() {
        let leaders = |wait_ms| {
            choices(&[run("a=1", 1, (30, 100), wait_ms), run("a=2", 1, (31, 100), 10)], Goal::default())
        };
        assert_eq!(leaders(500)[0].leaders, [1]);
        assert_eq!(leaders(11)[0].leaders, [0, 1]);
    }

    #[test]
    fn without_a_rate_a_setting_must_be_nearly_the_fastest() {
        let goal = Goal { seeks_throughput: true, ..Goal::default() };
        let best =
            |mb| choices(&[run("a=1", mb, (5, 100), 5), run("a=2", 100, (50, 100), 5)], goal)[0].best();
        assert_eq!([best(89), best(91)], [Some(1), Some(0)]);
    }

    #[test]
    fn each_load_has_its_own_choice_and_the_heaviest_that_holds_comes_first() {
        let behind = |run| BenchRun { state: RunState::Overloaded, ..run };
        let runs = [
            run("rate=1, a=1", 1, (9, 100), 5),
            run("rate=1, a=2", 1, (50, 100), 5),
            behind(run("rate=5, a=1", 4, (9, 100), 5)),
            run("rate=5, a=2", 5, (50, 100), 5),
            behind(run("rate=9, a=2", 7, (50, 100), 5)),
        ];
        assert_eq!(
            Vec::from_iter(choices(&runs, Goal::default()).iter().map(Choice::best)),
            [Some(3), Some(0), None]
        );
    }

    #[test]
    fn a_weaker_guarantee_or_less_work_never_wins_by_being_cheaper() {
        for (weak, strong) in [
            ("producer:acks=0", "producer:acks=1"),
            ("Producer:ACKS=1", "Producer:ACKS=all"),
            ("acks=1", "acks=-1"),
            ("topic:min.insync.replicas=1", "topic:min.insync.replicas=2"),
            ("replication-factor=1", "replication-factor=3"),
            ("enable.idempotence=false", "enable.idempotence=true"),
            ("consumers=0", "consumers=4"),
            ("zones=1", "zones=3"),
            ("flush.messages=1000", "flush.messages=1"),
        ] {
            let runs = [run(weak, 2, (5, 100), 5), run(strong, 1, (50, 100), 5)];
            let first = choices(&runs, Goal::default()).remove(0);
            assert_eq!((first.runs, first.leaders), (vec![1], vec![1]), "{weak}");
        }
    }

    #[test]
    fn brokers_compete_only_at_the_same_number_of_replicas() {
        let mut lone = run("brokers=1", 1, (5, 100), 5);
        lone.cost.as_mut().unwrap().stored_bytes /= 3;
        let runs = [lone, run("brokers=3", 1, (9, 100), 5), run("brokers=6", 1, (50, 100), 5)];
        let groups = Vec::from_iter(choices(&runs, Goal::default()).into_iter().map(|choice| choice.runs));
        assert_eq!(groups, [vec![1, 2], vec![0]]);
    }
}
