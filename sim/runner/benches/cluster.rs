//! Benchmarks a whole cluster with all checkers on, under load (`leader-crash`) and without (`idle`).
//!
//! Criterion's elements are simulated RPCs for `leader-crash` and simulated seconds for `idle`.
//! `scripts/measure/speed` prints both rates for both scenarios, using CPU time instead of wall time.

use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use trial_runner::{Finished, ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

fn run(scenario: &Scenario) -> Finished {
    let options = RunOptions { seed: 1, ..RunOptions::default() };
    let run = Run::new(scenario.clone(), options).expect("the built-in corpus is valid");
    run.finish(&mut |_| ()).expect("the scenario runs")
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

criterion_group!(benches, cluster);
criterion_main!(benches);
