//! Benchmarks a whole cluster with all checkers on, under load (`leader-crash`) and without (`idle`).
//!
//! Criterion's elements are simulated RPCs for `leader-crash` and simulated seconds for `idle`.
//! `scripts/measure/speed` prints both rates for both scenarios, using CPU time instead of wall time.
//! The group `growth` sets up many topics, and runs many partitions. `rerun` has a late fault, with and without a copy of the start.
//! `start` forms a cold and a warm cluster, and `proof` explains a loss for a short answer and for a full one.

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use trial_explain::{FixesWanted, ProofScope, Repeater, Repetition};
use trial_node::{Span, Time};
use trial_run_record::RunRecord;
use trial_runner::{Detail, Finished, ReadScenario, Run, RunCopies, RunOptions, SharedStart};
use trial_scenarios::{Scenario, Setting};

fn fresh(scenario: &Scenario) -> Run {
    let options = RunOptions { seed: 1, ..RunOptions::default() };
    Run::new(scenario.clone(), options).expect("the built-in corpus is valid")
}

fn run(scenario: &Scenario) -> Finished {
    fresh(scenario).finish(&mut |_| ()).expect("the scenario runs")
}

fn cluster(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("cluster");
    group.sample_size(10);

    let leader_crash =
        Scenario::from_catalog("leader-crash").expect("built-in scenario").expect("valid scenario");
    group.throughput(Throughput::Elements(run(&leader_crash).record.rpcs));
    group.bench_function("leader_crash", |bencher| bencher.iter(|| run(&leader_crash)));

    let idle = Scenario::from_toml("idle.toml", include_str!("../../../scenarios/idle.toml"));
    let idle = idle.expect("valid scenario");
    group.throughput(Throughput::Elements(idle.duration.0 / 1_000_000_000));
    group.bench_function("idle", |bencher| bencher.iter(|| run(&idle)));
    group.finish();
}

fn rerun(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("rerun");
    group.sample_size(10);
    let scenario = read(
        "duration = '40s'\ncluster.nodes = 3\ntopic = [{ name = 't', partitions = 3, replication_factor = 3 }]\n\
         workload = [{ kind = 'produce', topic = 't', rate = '200/s' }, { kind = 'consume', topic = 't' }]\n\
         fault = [{ at = '30s', kill = 'broker-2', for = '2s' }]",
    );
    group.bench_function("whole", |bencher| bencher.iter(|| run(&scenario)));

    let mut copies = RunCopies::default();
    let start = SharedStart { key: 1, forks: &[Time::ZERO + Span::from_secs(30)] };
    let mut branch = || copies.finish(fresh(&scenario), start, &mut |_| ()).expect("the scenario runs");
    branch();
    group.bench_function("branched", |bencher| bencher.iter(&mut branch));
    group.finish();
}

fn start(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("start");
    group.sample_size(10);
    for is_warm in [false, true] {
        let scenario = read(&format!(
            "duration = '6s'\ntopic = [{{ name = 't', partitions = 1, replication_factor = 3 }}]\n\
             cluster = {{ nodes = 3, warm = {is_warm} }}"
        ));
        group.bench_function(format!("warm/{is_warm}"), |bencher| bencher.iter(|| run(&scenario)));
    }
    group.finish();
}

/// Repeats a scenario in this thread.
struct InTurn<'a>(&'a Scenario);

impl Repeater for InTurn<'_> {
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>> {
        let repeat = |Repetition { seed, edit, needs, .. }: &Repetition| {
            let settings: Vec<Setting> =
                edit.set.iter().map(|it| it.try_into().ok()).collect::<Option<_>>()?;
            let scenario = self.0.with_settings(&settings).ok()?.without_faults(&edit.without_faults).ok()?;
            let options = RunOptions { seed: *seed, rerun: Some(needs.clone()), ..RunOptions::default() };
            Some(Run::new(scenario, options).ok()?.finish(&mut |_| ()).ok()?.record)
        };
        Some(runs.iter().map(repeat).collect())
    }
}

fn proof(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("proof");
    group.sample_size(10);
    let scenario = read(
        "promise = 'at-least-once'\nduration = '30s'\ncluster.nodes = 3\n\
         topic = [{ name = 't', partitions = 1, replication_factor = 3 }]\n\
         workload = [{ kind = 'produce', topic = 't', rate = '500/s', config = { acks = '1' } }]\n\
         fault = [{ at = '10s', partition = { between = [{ leader_of = 't-0' }, { followers_of = 't-0' }] }, for = '15s' }]",
    );
    let options = RunOptions { seed: 1, detail: Detail::Full, ..RunOptions::default() };
    let recorded = Run::new(scenario.clone(), options).expect("the scenario fits");
    let record = recorded.finish(&mut |_| ()).expect("the scenario runs").record;
    assert!(record.lost_records > 0);

    for fixes in [FixesWanted::Best, FixesWanted::Several] {
        let scope =
            ProofScope { reruns_max: 400, chains: 1, fixes, has_other_seeds: true, has_all_figures: true };
        group.bench_function(format!("{fixes:?}"), |bencher| {
            bencher
                .iter(|| trial_explain::prove(&mut record.clone(), &scenario, scope, &mut InTurn(&scenario)))
        });
    }
    group.finish();
}

/// Each size is ten times the one before, so equal rates mean that the cost grows with the work.
fn growth(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("growth");
    group.sample_size(10);

    for topics in [100, 1_000] {
        let text = file(topics, 1);
        group.throughput(Throughput::Elements(topics.into()));
        group.bench_function(format!("set_up_topics/{topics}"), |bencher| {
            bencher.iter(|| Run::new(read(&text), RunOptions::default()).expect("the scenario fits"))
        });
    }
    for partitions in [1_000, 10_000] {
        let scenario = read(&file(1, partitions));
        group.throughput(Throughput::Elements(partitions.into()));
        group.bench_function(format!("run_partitions/{partitions}"), |bencher| {
            bencher.iter(|| run(&scenario))
        });
    }
    group.finish();
}

/// Writes a scenario in which each topic has a producer and a group, and a broker loses power.
fn file(topics: u32, partitions: u32) -> String {
    let head =
        "duration = '20s'\ncluster.nodes = 9\nfault = [{ at = '8s', power_off = 'broker-5', for = '10s' }]\n";
    let topic = |number| {
        format!(
            "[[topic]]\nname = 't{number}'\npartitions = {partitions}\nreplication_factor = 3\n\
             [[workload]]\nkind = 'produce'\ntopic = 't{number}'\nrate = '10/s'\n\
             [[workload]]\nkind = 'consume'\ntopic = 't{number}'\ngroup = 'g{number}'\n"
        )
    };
    head.to_owned() + &String::from_iter((0..topics).map(topic))
}

fn read(text: &str) -> Scenario {
    Scenario::from_toml("growth.toml", text).expect("valid scenario")
}

criterion_group!(benches, cluster, rerun, start, proof, growth);
criterion_main!(benches);
