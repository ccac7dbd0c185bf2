//! Benchmarks the load generator's producer against a mock cluster, whose time is included.

use std::sync::Arc;

use bytes::Bytes;
use criterion::{Criterion, Throughput, criterion_group, criterion_main};
use trial_client::testing::{Bench, Cluster, Machine, properties, topic_name};
use trial_node::{Behavior, Input, Io, Node, Now, Rng, RunMark, Span, Time};
use trial_workloads::{ClientConfig, ClientNode, Corpus, Keys, Pace, Reuse, Share, StreamWorkload};

const VALUE_BYTES: usize = 1_024;
const RECORDS: u64 = 100_000;

struct Generator(ClientNode);

impl Machine for Generator {
    fn input(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.0.handle(now, input, io);
    }

    fn act(&mut self, now: Now, io: &mut Io<'_>) {
        self.0.handle(now, Input::Timeout, io);
    }

    fn timeout(&self) -> Option<Time> {
        self.0.poll_timeout()
    }
}

fn send(workload: &StreamWorkload) {
    let cluster = Cluster { serve: true, ..Cluster::new(3, "orders", 6) };
    let config = ClientConfig {
        behavior: Behavior::default(),
        client_id: "generator".into(),
        bootstrap: cluster.bootstrap(),
        workloads: vec![Arc::new(workload.clone())],
        stop_at: None,
        mark: RunMark::default(),
    };

    let mut bench =
        Bench::new(cluster, |now, io| Generator(ClientNode::open(config, io, now).expect("valid configs")));
    bench.run_until(Time::ZERO + Span::from_secs(20));
    assert!(bench.machine.0.is_done());
}

/// Returns values that compress to about a half.
fn corpus() -> Corpus {
    let mut rng = Rng::named(1, "values");
    let value = |_| {
        let mut value = vec![0; VALUE_BYTES];
        rng.fill(&mut value[..VALUE_BYTES / 2]);
        Bytes::from(value)
    };
    Corpus::new((0..4_000).map(value).collect())
}

fn generator(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("generator");
    group.sample_size(10).throughput(Throughput::Bytes(RECORDS * VALUE_BYTES as u64));
    let corpus = corpus();

    for (codec, batch_bytes) in [("none", "16384"), ("none", "1000000"), ("lz4", "16384"), ("lz4", "1000000")]
    {
        for reuse in [Reuse::Never, Reuse::Most] {
            let workload = StreamWorkload {
                topic: topic_name("orders"),
                share: Share::whole(0, 1),
                pace: Pace::Unlimited,
                start_at: Time::ZERO,
                stop_at: None,
                records: Some(RECORDS),
                keys: Keys::None,
                corpus: corpus.clone(),
                config: properties(&[("compression.type", codec), ("batch.size", batch_bytes)]),
                transaction: None,
                headers: Vec::new(),
                reuse,
            };
            group.bench_function(format!("{codec}/{batch_bytes}/{reuse:?}"), |bencher| {
                bencher.iter(|| send(&workload))
            });
        }
    }
    group.finish();
}

criterion_group!(benches, generator);
criterion_main!(benches);
