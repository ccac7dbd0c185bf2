use trial_node::Offset;
use trial_workloads::{AssignedPartition, ConsumerView};

use super::*;

fn meter(groups: &[&str]) -> Meter {
    let topics = vec![TopicPartition::new("orders", 0).topic];
    let groups = groups.iter().map(|group| (*group).to_owned()).collect();
    let mut meter = Meter::new(&[LoadNames { name: "orders".to_owned(), topics, groups }]);
    for consumer in 0..meter.loads[0].groups.len() {
        meter.consumers(consumer as u32, 1, 0, consumer);
    }
    meter
}

fn acked(base: i64, records: u32, first: u64, last: u64) -> Measure {
    Measure::Acked {
        producer: 0,
        tp: TopicPartition::new("orders", 0),
        base_offset: Offset(base),
        intended: vec![Intended { records, first: Time(first), last: Time(last) }],
        sent: Time(last),
        payload: 100 * u64::from(records),
        size: 61 + 110 * records,
    }
}

fn read(consumer: u32, base: i64, records: u32) -> Measure {
    let tp = TopicPartition::new("orders", 0);
    Measure::Read { consumer, tp, base_offset: Offset(base), records, size: 500 }
}

fn ended(meter: &mut Meter, groups: usize) -> LoadResult {
    meter.end(&[LoadStatus { lags: vec![0; groups], ..LoadStatus::default() }]).remove(0)
}

#[test]
fn latency_counts_from_the_intended_time_to_the_last_group() {
    let mut meter = meter(&["billing", "audit"]);
    meter.begin();
    meter.measure(Time(3_000_000), &acked(0, 2, 1_000_000, 2_000_000));
    meter.measure(Time(4_000_000), &read(0, 0, 2));
    meter.measure(Time(9_000_000), &read(1, 0, 2));
    let result = ended(&mut meter, 2);
    assert_eq!((result.acked_records, result.acked_bytes, result.batches), (2, 200, 1));
    let near = |ns: Option<u64>| ns.map(|ns| (ns + 50_000) / 100_000);
    assert_eq!((near(result.produce.percentile(500_000)), near(result.produce.max())), (Some(10), Some(20)));
    assert_eq!(near(result.waiting.max()), Some(10));
    let [billing, audit] = &result.groups[..] else { panic!("there are two groups") };
    assert_eq!((near(billing.end_to_end.max()), near(audit.end_to_end.max())), (Some(30), Some(80)));
    assert!(meter.loads[0].partitions[0][0].acked.is_empty(), "nobody has still to read it");
}

#[test]
fn a_read_before_the_ack_keeps_its_own_time() {
    let mut meter = meter(&[""]);
    meter.begin();
    meter.measure(Time(2_000_000), &read(0, 0, 1));
    meter.measure(Time(5_000_000), &acked(0, 1, 1_000_000, 1_000_000));
    let result = ended(&mut meter, 1);
    let end_to_end = &result.groups[0].end_to_end;
    assert_eq!((end_to_end.count(), end_to_end.max().map(|ns| ns / 100_000)), (1, Some(10)));
    assert!(meter.loads[0].partitions[0][0].acked.is_empty());
}

#[test]
fn a_large_batch_is_recorded_in_parts_that_hardly_differ() {
    let mut whole = Histogram::default();
    let run = Intended { records: 10_000, first: Time(0), last: Time(5_000_000) };
    record(&mut whole, Time(25_000_000), &[run], FINEST_PART);
    assert_eq!(whole.count(), 10_000);
    let mut each = Histogram::default();
    for n in 0..10_000 {
        each.record(25_000_000 - run.nth(n).0);
    }
    for ppm in [10_000, 500_000, 990_000] {
        let a = whole.percentile(ppm).expect("enough");
        let b = each.percentile(ppm).expect("enough");
        assert!(a.abs_diff(b) <= 50_000, "{ppm}: {a} {b}");
    }
}

#[test]
fn warm_up_is_not_counted() {
    let mut meter = meter(&[]);
    meter.measure(Time(3), &acked(0, 5, 1, 2));
    let interval = meter.interval((Time(0), Time(10)), &[LoadStatus { backlog: 7, ..LoadStatus::default() }]);
    assert_eq!((interval[0].acked_records, interval[0].measured, interval[0].backlog), (5, false, 7));
    meter.begin();
    meter.measure(Time(13), &acked(5, 1, 11, 11));
    assert_eq!(ended(&mut meter, 0).acked_records, 1);
}

#[test]
fn a_group_that_does_not_read_falls_behind() {
    let mut meter = meter(&["billing", "audit"]);
    // The topic already had 100 records.
    meter.measure(Time(3), &acked(100, 5, 1, 2));
    assert_eq!(meter.lags(0), [5, 5]);
    meter.measure(Time(4), &read(0, 100, 5));
    meter.measure(Time(5), &acked(105, 2, 4, 4));
    assert_eq!(meter.lags(0), [2, 7]);
}

#[test]
fn a_part_has_no_lag_on_a_partition_that_its_group_gave_to_another() {
    let mut meter = meter(&["billing"]);
    meter.measure(Time(3), &acked(100, 5, 1, 2));
    let mut lag = |epoch, owns: bool| {
        let partition =
            AssignedPartition { tp: TopicPartition::new("orders", 0), position: None, end_offset: None };
        meter.leave_to_other_parts(&[ConsumerView {
            number: 0,
            partitions: Vec::from_iter(owns.then_some(partition)),
            awaited: None,
            unprocessed: Vec::new(),
            group: Some("billing".into()),
            epoch,
            revoking: false,
            uncommitted: false,
            holdup: Default::default(),
        }]);
        (meter.lags(0)[0], meter.loads[0].partitions[0][0].acked.len())
    };

    assert_eq!(lag(None, false), (5, 1), "the group has not formed");
    assert_eq!(lag(Some(1), true), (5, 1));
    assert_eq!(lag(Some(1), false), (5, 1), "the group is rebalancing");
    assert_eq!(lag(Some(2), false), (0, 0));
}

#[test]
fn a_leader_counts_lag_from_the_first_record_of_any_part() {
    let [mut leader, mut writer, mut reader] = [(); 3].map(|()| meter(&["billing"]));
    writer.measure(Time(3), &acked(100, 5, 1, 2));
    writer.leave_to_other_parts(&[]);
    reader.measure(Time(4), &acked(105, 2, 1, 2));

    leader.absorb_offsets(&reader.offsets());
    leader.absorb_offsets(&writer.offsets());
    assert_eq!(leader.lags(0), [7]);

    reader.measure(Time(5), &read(0, 100, 5));
    leader.absorb_offsets(&reader.offsets());
    leader.absorb_offsets(&writer.offsets());
    assert_eq!(leader.lags(0), [2]);
}

#[test]
fn each_partition_has_its_own_latencies_and_lag_which_parts_add_up() {
    let mut part = meter(&["billing"]);
    part.begin();
    let mut on_second = acked(0, 4, 1_000, 3_000);
    if let Measure::Acked { tp, .. } = &mut on_second {
        tp.partition = 1;
    }
    part.measure(Time(4_000), &acked(0, 2, 1_000, 2_000));
    part.measure(Time(6_000), &read(0, 0, 2));
    part.measure(Time(9_000), &on_second);
    let results = part.end(&[LoadStatus { lags: part.lags(0), ..LoadStatus::default() }]);

    let told = |result: &LoadResult| {
        let means = |it: PartitionFigures| [it.produce, it.answer, it.end_to_end].map(|sum| sum.mean_ns());
        let figures = result.partitions.iter().map(|it| it.figures);
        Vec::from_iter(figures.map(|it| (it.produce.records, it.produce.max_ns, means(it), it.lag)))
    };
    let means = [[Some(2_500), Some(2_000), Some(4_500)], [Some(7_000), Some(6_000), None]];
    assert_eq!(told(&results[0]), [(2, 3_000, means[0], 0), (4, 8_000, means[1], 4)]);

    let mut whole = meter(&["billing"]);
    whole.absorb(&results);
    whole.begin();
    whole.absorb(&results);
    whole.absorb(&results);
    assert_eq!(told(&ended(&mut whole, 1)), [(4, 3_000, means[0], 0), (8, 8_000, means[1], 0)]);
}
