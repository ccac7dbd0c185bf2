//! Tests the benchmark producer and consumer.

mod same;

use trial_node::{Intended, Measure};
use trial_sorted::Sort;

use super::*;

fn stream(pace: Pace, config: &[(&str, &str)]) -> StreamWorkload {
    StreamWorkload {
        topic: topic_name("orders"),
        share: Share::whole(0, 1),
        pace,
        start_at: seconds(1),
        stop_at: None,
        records: None,
        keys: Keys::None,
        corpus: Corpus::new(vec![Bytes::from_static(&[7; 100]), Bytes::from_static(&[8; 50])]),
        config: properties(config),
        transaction: None,
        headers: Vec::new(),
        reuse: Reuse::Never,
    }
}

fn drain(group: Option<&'static str>, decode: bool) -> Arc<dyn WorkloadConfig> {
    // The scripted group has one member.
    let consumers = if group.is_some() { 1 } else { 2 };
    Arc::new(DrainWorkload {
        topic: topic_name("orders"),
        share: Share::whole(0, consumers),
        group: group.map(StrBytes::from_static_str),
        start_at: seconds(2),
        stop_at: None,
        decode,
        processing_time: Span::ZERO,
        config: properties(&[("group.protocol", "consumer")]),
    })
}

/// Returns the intended time of every acknowledged record.
fn acked(measures: &[Measure]) -> Vec<Time> {
    let mut times = Vec::new();
    for measure in measures {
        match measure {
            Measure::Acked { intended, sent, .. } => {
                let told = intended.iter().flat_map(|told| (0..told.records).map(|n| told.nth(n)));
                times.extend(told.inspect(|at| assert!(at <= sent)));
            }
            Measure::Failed { .. } => panic!("{measure:?}"),
            Measure::Read { .. } => {}
        }
    }
    times.stable_sort();
    times
}

#[test]
fn stream_reports_intended_send_times() {
    let step = |rate, seconds| PaceStep::steady(Rate::per_second(rate), Span::from_secs(seconds));
    let plan = StreamWorkload {
        share: Share::whole(0, 3),
        keys: Keys::Skewed { keys: 20, percent: 80 },
        stop_at: Some(seconds(1) + Span::from_millis(1_500)),
        ..stream(Pace::Stages(vec![step(100, 1), step(1_000, 1)]), &[])
    };
    let mut bench = bench(serving(), vec![Arc::new(plan)]);
    bench.run_until(seconds(5));
    let slow = (0..100).map(|n| seconds(1) + Span::from_millis(10 * n));
    let fast = (0..500).map(|n| seconds(2) + Span::from_millis(n));
    assert_eq!(acked(&bench.world.measures), slow.chain(fast).collect::<Vec<_>>());
    assert!(bench.machine.is_done());
    let history = bench.history();
    assert_eq!(history, [ClientEvent::ClientStarted { consumers: false, first: 0, count: 3 }]);
}

#[test]
fn batch_is_measured_with_its_size() {
    let config = [("linger.ms", "9"), ("enable.idempotence", "false")];
    let plan = StreamWorkload {
        stop_at: Some(seconds(1) + Span::from_millis(10)),
        ..stream(Pace::Steady(Rate::per_second(1_000)), &config)
    };
    let mut bench = bench(serving(), vec![Arc::new(plan)]);
    bench.run_until(seconds(5));
    let [Measure::Acked { producer, tp, base_offset, intended, sent, payload, size }] =
        &bench.world.measures[..]
    else {
        panic!("{:?}", bench.world.measures)
    };
    let millis = |n| seconds(1) + Span::from_millis(n);
    assert_eq!((*producer, *base_offset, *sent), (0, Offset::ZERO, millis(9)));
    assert_eq!(*intended, [Intended { records: 10, first: millis(0), last: millis(9) }]);
    // Record overhead is 7 bytes, or 9 for values over 63 bytes, where both length varints grow.
    assert_eq!((*payload, *size), (750, 61 + 5 * (100 + 9) + 5 * (50 + 7)));
    let log_end = |partition: i32| bench.world.cluster.topics[&tp.topic].1[partition as usize].log_end_offset;
    assert_eq!(log_end(tp.partition), 10);
}

#[test]
fn unlimited_stream_keeps_its_buffer_full() {
    let millis = |n| seconds(1) + Span::from_millis(n);
    let config = [("buffer.memory", "65536"), ("batch.size", "16384")];
    let plan = StreamWorkload { stop_at: Some(millis(50)), ..stream(Pace::Unlimited, &config) };
    let mut bench = bench(serving(), vec![Arc::new(plan)]);
    bench.run_until(millis(25));
    let view = bench.machine.view().producers[0];
    assert!(view.outstanding > 3 * 16_384 / 100 && view.behind == 1, "{view:?}");
    assert!(view.behind_since.is_some_and(|since| since > millis(24)), "{view:?}");
    bench.run_until(seconds(3));
    assert!(bench.machine.is_done());
    // Four batches of about 200 records every 200 µs.
    let records = acked(&bench.world.measures).len();
    assert!(records > 100_000, "{records}");
}

#[test]
fn streams_send_exactly_their_number_of_records_at_any_pace() {
    for pace in [Pace::Unlimited, Pace::Steady(Rate::per_second(5_000))] {
        let plan = StreamWorkload { records: Some(1_001), share: Share::whole(0, 3), ..stream(pace, &[]) };
        let mut bench = bench(serving(), vec![Arc::new(plan)]);
        bench.run_until(seconds(3));
        assert!(bench.machine.is_done());
        assert_eq!(acked(&bench.world.measures).len(), 1_001);
    }
}

#[test]
fn stalled_stream_falls_behind_its_pace() {
    let config = [("buffer.memory", "16384"), ("max.block.ms", "5000"), ("batch.size", "1000")];
    let mut cluster = serving();
    cluster.serve = false;
    let plan = stream(Pace::Steady(Rate::per_second(1_000)), &config);
    let mut bench = bench(cluster, vec![Arc::new(plan)]);
    bench.run_until(seconds(2) + Span::from_millis(999));
    let view = bench.machine.view().producers[0];
    assert!(view.outstanding > 0 && view.outstanding < 200, "{view:?}");
    assert_eq!(view.behind_since, Some(seconds(1) + Span::from_millis(view.outstanding)));
    // Stopping discards the backlog.
    bench.run_until(seconds(3));
    let view = bench.machine.view().producers[0];
    assert_eq!((view.stopped, view.behind, view.behind_since), (true, 0, None));
}

#[test]
fn rejected_records_are_reported_together() {
    let config = [("max.request.size", "100")];
    let plan = stream(Pace::Unlimited, &config);
    let mut bench = bench(serving(), vec![Arc::new(plan)]);
    bench.run_until(seconds(2));
    let failed = |measure: &Measure| {
        let Measure::Failed { tp: None, error: "MESSAGE_TOO_LARGE", intended, .. } = measure else {
            panic!("{measure:?}")
        };
        intended.iter().map(|told| told.records).sum::<u32>()
    };
    // The stream pauses instead of retrying in a tight loop.
    assert_eq!(bench.world.measures.iter().map(failed).collect::<Vec<_>>(), [1, 1]);
}

#[test]
fn transactions_are_committed_periodically() {
    let plan = StreamWorkload {
        transaction: Some(Span::from_millis(100)),
        ..stream(Pace::Steady(Rate::per_second(1_000)), &[])
    };
    let mut bench = bench(serving(), vec![Arc::new(plan)]);
    bench.run_until(seconds(5));
    assert!(bench.machine.is_done());
    assert_eq!(acked(&bench.world.measures).len(), 2_000);
    let commits = bench.world.sent.iter().filter(
        |(_, _, request)| matches!(&*request.body, trial_wire::RequestKind::EndTxn(end) if end.committed),
    );
    let commits = commits.count();
    assert!((18..=20).contains(&commits), "{commits}");
}

#[test]
fn drain_reads_every_batch_once() {
    for (group, decode) in [(None, true), (None, false), (Some("readers"), true)] {
        let plan = stream(Pace::Steady(Rate::per_second(1_000)), &[]);
        let mut cluster = serving();
        cluster.group.epoch = 1;
        cluster.group.assignment = vec![(cluster.topics[&topic_name("orders")].0, (0..6).collect())];
        let mut bench = bench(cluster, vec![Arc::new(plan), drain(group, decode)]);
        bench.run_until(seconds(5));
        let mut next: SortedMap<TopicPartition, Offset> = SortedMap::new();
        let mut read = 0;
        let mut sizes = [0, 0];
        for measure in &bench.world.measures {
            match measure {
                Measure::Read { tp, base_offset, records, size, .. } => {
                    let next = next.entry(tp.clone()).or_default();
                    assert_eq!(next, base_offset);
                    *next += i64::from(*records);
                    read += records;
                    sizes[0] += size;
                }
                Measure::Acked { size, .. } => sizes[1] += size,
                Measure::Failed { .. } => panic!("{measure:?}"),
            }
        }
        assert_eq!((read, sizes[0]), (2_000, sizes[1]));
        let view = bench.machine.view();
        let backlog: Option<u64> = view.consumers.iter().map(ConsumerView::backlog).sum();
        assert_eq!(backlog, Some(0));
    }
}

/// Runs a stream to its end, and returns the batches that it sent.
fn batches(plan: StreamWorkload) -> Vec<trial_wire::Batch> {
    let mut bench = bench(serving(), vec![Arc::new(plan)]);
    bench.run_until(seconds(20));
    assert!(bench.machine.is_done());

    let mut batches = Vec::new();
    for (_, _, request) in &bench.world.sent {
        if let trial_wire::RequestKind::Produce(produce) = &*request.body {
            let partitions = produce.topic_data.iter().flat_map(|topic| &topic.partition_data);
            batches.extend(
                partitions
                    .flat_map(|data| trial_wire::Batches::new(data.records.clone().unwrap()))
                    .map(Result::unwrap),
            );
        }
    }
    batches
}

#[test]
fn every_record_has_the_headers() {
    let headers = vec![("trace".to_owned(), "a b".to_owned()), ("empty".to_owned(), String::new())];
    let plan =
        StreamWorkload { headers, records: Some(50), reuse: Reuse::Most, ..stream(Pace::Unlimited, &[]) };
    let records = Vec::from_iter(batches(plan).iter().flat_map(|batch| batch.records(usize::MAX).unwrap()));

    let expected = [("trace".into(), Some("a b".into())), ("empty".into(), Some(Bytes::new()))];
    assert_eq!(records.len(), 50);
    assert!(records.iter().all(|record| record.key.is_none() && record.headers == expected), "{records:?}");
}

#[test]
fn numbered_keys_are_digits_that_come_in_turn_or_from_their_seed() {
    let keys = |seed| {
        let plan = stream(Pace::Steady(Rate::per_second(10)), &[]);
        let plan = StreamWorkload { keys: Keys::Digits { keys: 11, seed }, records: Some(13), ..plan };
        let records = batches(plan).into_iter().flat_map(|batch| batch.records(usize::MAX).unwrap());
        Vec::from_iter(records.map(|record| String::from_utf8(record.key.unwrap().to_vec()).unwrap()))
            .join(" ")
    };
    assert_eq!(keys(None), "0 1 2 3 4 5 6 7 8 9 10 0 1");
    assert_eq!(keys(Some(1)), keys(Some(1)));
    assert_ne!(keys(Some(1)), keys(Some(2)));
}

#[test]
fn the_fullest_reuse_compresses_few_batches_of_the_usual_size() {
    let mut rng = trial_node::Rng::named(1, "values");
    let value = |_| {
        let mut value = vec![0; 1_000];
        rng.fill(&mut value[..400]);
        Bytes::from(value)
    };
    let corpus = Corpus::new((0..1_009).map(value).collect());
    let config = [("compression.type", "lz4"), ("batch.size", "200000"), ("buffer.memory", "2000000")];

    let [usual, fullest] = [Reuse::LikeKafka, Reuse::Most].map(|reuse| {
        let plan = stream(Pace::Unlimited, &config);
        let sent = batches(StreamWorkload { corpus: corpus.clone(), records: Some(90_000), reuse, ..plan });
        let bodies = sent.iter().map(|batch| crc32c::crc32c(&batch.bytes()[trial_wire::batch::HEADER_LEN..]));
        let late_bytes: usize = sent.iter().rev().skip(20).take(50).map(|batch| batch.header().size).sum();
        (trial_sorted::SortedSet::from_iter(bodies).len(), late_bytes / 50)
    });
    assert!(fullest.0 * 5 < usual.0, "{fullest:?} {usual:?}");
    assert!(fullest.1.abs_diff(usual.1) < usual.1 / 20, "{fullest:?} {usual:?}");
}

#[test]
fn rare_large_values_keep_their_share_under_reuse() {
    let value = |n| Bytes::from(vec![7; if n % 1_000 == 400 { 500_000 } else { 100 }]);
    let corpus = Corpus::new((0..20_000).map(value).collect());
    let plan =
        StreamWorkload { corpus, records: Some(100_000), reuse: Reuse::Most, ..stream(Pace::Unlimited, &[]) };

    assert_eq!(batches(plan).iter().filter(|batch| batch.header().size > 500_000).count(), 100);
}
