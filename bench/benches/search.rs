//! Benchmarks the search for the highest rate of one small simulated broker, with the meter of each partition.

use criterion::{Criterion, criterion_group, criterion_main};
use trial_bench::load::{BenchTopic, Load, Properties};
use trial_bench::question::BenchQuestion;
use trial_bench::session::{Timing, Unattended};
use trial_bench::simulated::{self, Setup};
use trial_node::Span;
use trial_scenarios::corpus::Contents;
use trial_scenarios::machines::MachineCatalog;
use trial_scenarios::write::ClusterSpec;
use trial_workloads::{Keys, Pace};

fn search(criterion: &mut Criterion) {
    let topic = BenchTopic {
        name: "load".to_owned(),
        partitions: 6,
        replication_factor: 1,
        config: Properties::new(),
    };
    let loads = [Load {
        name: "load".to_owned(),
        topics: vec![topic],
        producers: 1,
        pace: Pace::Unlimited,
        keys: Keys::None,
        values: Contents::built_in(1_024).corpus,
        producer: Properties::new(),
        transaction: None,
        headers: Vec::new(),
        stands_for: None,
        groups: Vec::new(),
    }];
    let hardware = MachineCatalog::built_in().machine("m5.large").expect("a built-in machine").hardware(None);
    let setup = Setup { miniature: true, ..Setup::new(ClusterSpec::new(1, Properties::new()), hardware) };
    let timing = Timing {
        interval: Span::from_millis(250),
        warmup_max: Span::from_secs(5),
        measured: Span::from_secs(2),
    };

    let mut group = criterion.benchmark_group("search");
    group.sample_size(10).bench_function("highest_rate", |bencher| {
        bencher.iter(|| {
            let mut session = simulated::form(&setup, &loads, timing, 1).expect("the cluster forms");
            let question = BenchQuestion::HighestRate { p99: None };
            session.ask(&question, true, &mut Unattended).expect("the search ends")
        })
    });
    group.finish();
}

criterion_group!(benches, search);
criterion_main!(benches);
