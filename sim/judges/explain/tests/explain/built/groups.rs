//! Records that a group read twice or dropped, and groups that stalled or fell behind.

use trial_run_record::{GroupLag, LagBound, LagSample, LoadChange};

use super::*;

/// The group billing reads offsets 2 to 5 at 10 s, and 4 to 7 at 17 s. Another group reads them once.
fn read_twice(second: HostIndex) -> BuiltRun {
    let first =
        run().group(1_000, "billing", 2, false).read(5_000, CONSUMER, 0, 2).read(6_000, AUDITOR, 0, 8);
    first
        .commit(7_000, "billing", 2)
        .commit(8_000, "audit", 8)
        .read(10_000, CONSUMER, 2, 6)
        .read(17_000, second, 4, 8)
}

fn copy(run: BuiltRun, at: u64, host: HostIndex, (first, end): (i64, i64), output: i64) -> BuiltRun {
    run.at(at, host, Fact::Copied(ORDERS, offsets(first, end), INVOICES, Offset(output)))
}

fn pipeline(run: BuiltRun, semantics: &str) -> BuiltRun {
    run.setting(CONSUMER, "semantics", semantics).setting(OTHER_CONSUMER, "semantics", semantics)
}

#[test]
fn second_reads() {
    let mut table = Table::default();
    let mut again = |title, run| table.ask(title, run, WhyQuestion::ReadAgain);
    let moved = || read_twice(OTHER_CONSUMER);
    let killed =
        || moved().kill(CONSUMER, 8_000, 9_000).kill(AUDITOR, 10_500, 12_000).kill(CONSUMER, 11_000, 16_000);
    let changed = |change, partition| moved().at(12_000, CONSUMER, Fact::Ownership(change, vec![partition]));

    again(
        "nothing is read twice",
        run().read(5_000, CONSUMER, 0, 2).read(6_000, CONSUMER, 2, 4).group(1_000, "sink", 1, false),
    );
    again("a member dies", killed().kill(CONSUMER, 18_000, 19_000));
    again("it commits automatically", killed().setting(CONSUMER, "enable.auto.commit", "true"));
    again("it comes back itself", read_twice(CONSUMER).kill(CONSUMER, 11_000, 16_000));
    again("it goes back by itself", read_twice(CONSUMER));
    again(
        "it is cut off from its coordinator",
        changed(Ownership::Lost, ORDERS).cut_off(CONSUMER, B3, 10_500, 13_000).pause(B1, 10_500, 13_000),
    );
    again("it gives up the partition", changed(Ownership::Revoked, ORDERS));
    again("it gives up another partition", changed(Ownership::Revoked, ORDERS_1));
    again("it gains the partition", changed(Ownership::Assigned, ORDERS));
    let joins =
        |at| changed(Ownership::Revoked, ORDERS).with(|run| run.host(OTHER_CONSUMER).start = Some(ms(at)));
    again("another member has started", joins(11_000));
    again("another member started long ago", joins(1_000));
    again("its workload stops", moved().with(|run| run.host(CONSUMER).stop = Some(ms(11_000))));
    again("its workload stops later", moved().with(|run| run.host(CONSUMER).stop = Some(ms(18_000))));
    let busy = |to| {
        let periods = vec![
            period("consume-1", 10_000, 20_000),
            period("consume-0", 5_000, 9_000),
            period("consume-0", 10_000, to),
        ];
        let other = moved().figures("audit", |group| group.busy = vec![period("consume-0", 10_000, 16_000)]);
        other
            .setting(CONSUMER, "max.poll.interval.ms", "3000")
            .figures("billing", |group| group.busy = periods)
    };
    again("it polls too late", busy(13_000));
    again("it polls in time", busy(12_999));

    let committed = || moved().commit(11_000, "billing", 6);
    let gone = || committed().at(15_000, B3, Fact::OffsetGone(ORDERS, "billing".to_owned()));
    let retention = "offsets.retention.minutes=1";
    let empty = || {
        committed()
            .group(12_000, "billing", 0, false)
            .group(13_000, "audit", 1, false)
            .commit(15_000, "billing", 4)
    };
    again(
        "the offset was committed",
        committed().at(15_000, B3, Fact::OffsetGone(ORDERS, "audit".to_owned())),
    );
    again("the commit ends just before the record", moved().commit(11_000, "billing", 4));
    again("the offset expired", gone().decide(14_000, B3, retention, DecisionEffect::Removed));
    again(
        "the offset was lost",
        gone()
            .decide(14_000, B2, retention, DecisionEffect::Removed)
            .decide(14_000, B3, "retention.ms=1", DecisionEffect::Removed)
            .kill(B3, 12_000, 14_000),
    );
    again("the offset was reset", empty().at(14_950, B2, Fact::Leads(OFFSETS, LeaderEpoch(0), Offset(0))));
    again(
        "a new coordinator has a lower offset",
        empty().at(14_950, B3, Fact::Leads(OFFSETS, LeaderEpoch(0), Offset(0))),
    );
    again("the offset of a live group went back", committed().commit(15_000, "billing", 4));

    let copied = |semantics| {
        copy(
            copy(pipeline(killed(), semantics), 10_500, CONSUMER, (2, 6), 2),
            17_500,
            OTHER_CONSUMER,
            (4, 8),
            6,
        )
    };
    again("an at-least-once pipeline", copied("at-least-once"));
    again("an exactly-once pipeline", copied("exactly-once"));
    again("an exactly-once pipeline with one output", pipeline(killed(), "exactly-once"));

    let written =
        copied("at-least-once").append(4_000, 1, 4).on(INVOICES).append(10_400, 2, 4).append(17_400, 3, 6);
    table.follow("the input and its outputs", written, &["orders-0@5", "invoices-0@5", "invoices-0@7"]);
    let duplicated =
        PipelineRecord { group: "billing".to_owned(), duplicated: 2, ..PipelineRecord::default() };
    let counted = copied("at-least-once").with(|run| run.record.pipelines.push(duplicated));
    table.explain(
        "three bounds",
        counted
            .missing(Subject::Duplicated)
            .missing(Subject::ReadAgain)
            .missing(Subject::PipelineDuplicated { group: "billing".to_owned() }),
    );
    table.explain(
        "the check of exactly-once",
        copied("exactly-once").violate(30_000, Property::ExactlyOnce, Some(ORDERS), Some(4)),
    );
    table.check("second-reads");
}

#[test]
fn dropped_and_aborted_inputs() {
    let mut table = Table::default();
    let dropping = |semantics, committed| {
        let read = pipeline(run(), semantics).read(5_000, CONSUMER, 0, 2).read(10_000, CONSUMER, 2, 6);
        let copied = copy(copy(read, 5_100, CONSUMER, (0, 2), 0), 10_100, CONSUMER, (2, 4), 2);
        let lost = PipelineRecord { group: "billing".to_owned(), lost: 2, ..PipelineRecord::default() };
        copied.commit(10_200, "billing", committed).with(|run| run.record.pipelines.push(lost))
    };
    let mut dropped = |title, run| table.ask(title, run, WhyQuestion::Mishandled(Mishandling::Dropped));

    let fails =
        |run: BuiltRun, at| run.by(CONSUMER).on(INVOICES).fail((10_050, at), 4, "INVALID_RECORD", true);
    dropped(
        "a member dies after its commit",
        fails(dropping("at-most-once", 6).kill(CONSUMER, 11_000, 12_000), 13_000),
    );
    dropped("it had not committed the record", dropping("at-most-once", 4).kill(CONSUMER, 11_000, 12_000));
    dropped("its output fails", fails(dropping("at-least-once", 6), 10_150));
    table.explain(
        "the pipeline's bound",
        dropping("at-most-once", 6).missing(Subject::PipelineLost { group: "billing".to_owned() }),
    );

    let dirty = |level, end| {
        let open = run().setting(CONSUMER, "isolation.level", level).transaction(9_000, "pay", 7, "Ongoing");
        let written = open
            .with(|run| (run.next.kind, run.next.producer_id) = (BatchKind::Transactional, 7))
            .write(10_000, 1, 0);
        let read = written
            .read(10_500, CONSUMER, 0, 2)
            .transaction(11_000, "other", 8, "PrepareAbort")
            .transaction(12_000, "pay", 7, end);
        read.violate(30_000, Property::ExactlyOnce, Some(ORDERS), Some(1))
    };
    table.explain("an aborted record is read", dirty("read_uncommitted", "PrepareAbort"));
    table.explain(
        "its producer had died",
        dirty("read_uncommitted", "PrepareAbort").kill(PRODUCER, 11_000, 20_000),
    );
    table.explain("the transaction commits", dirty("read_uncommitted", "PrepareCommit"));
    table.explain("the reader hides aborted records", dirty("read_committed", "PrepareAbort"));
    table.check("dropped-inputs");
}

#[test]
fn stalls() {
    let mut table = Table::default();
    let stalled = |edit: fn(&mut GroupFigures)| {
        let other = run().read(5_000, CONSUMER, 0, 2).on(INVOICES).read(5_000, AUDITOR, 0, 2).on(ORDERS);
        other.figures("audit", |group| group.stalls = vec![(ns(40_000), ns(45_000))]).figures(
            "billing",
            |group| {
                group.stalls =
                    vec![(ns(2_000), ns(4_000)), (ns(10_000), ns(18_000)), (ns(50_000), ns(51_000))];
                edit(group);
            },
        )
    };
    let plain = || stalled(|_| ());
    let mut stall = |title, run| table.ask(title, run, WhyQuestion::Stall(None));

    stall("none", run());
    stall(
        "no reason",
        plain()
            .group(11_000, "audit", 0, false)
            .group(12_000, "billing", 1, true)
            .pause(AUDITOR, 9_000, 18_000),
    );
    stall("a member is paused", plain().pause(CONSUMER, 9_000, 18_000));
    let killed = || plain().kill(B1, 9_000, 15_000);
    stall("its topic is out", killed().outage(9_000, 14_001));
    stall("its topic is out for half of it", killed().outage(9_000, 14_000));
    stall(
        "another group's topic is out",
        plain()
            .on(INVOICES)
            .outage(9_000, 18_000)
            .group_outage("group audit", 9_000, 18_000)
            .last_outage(|outage| outage.reasons = vec![reason(ReasonKind::Rebalance, 9_000, 18_000)]),
    );
    let busy = |group: &mut GroupFigures| {
        group.busy = vec![
            period("consume-0", 9_000, 17_000),
            period("consume-1", 9_500, 12_001),
            period("consume-1", 10_001, 18_000),
        ];
        group.rebalances = vec![(ns(11_000), ns(12_000)), (ns(12_500), ns(17_000))];
    };
    let limited = || {
        stalled(busy).setting(CONSUMER, "max.poll.interval.ms", "30000").setting(
            OTHER_CONSUMER,
            "max.poll.interval.ms",
            "40000",
        )
    };
    stall("members are busy", limited());
    stall(
        "a member is busy for a quarter of it",
        stalled(|group| group.busy = vec![period("consume-0", 9_000, 12_000)]),
    );
    let rebalancing = limited()
        .group(7_000, "billing", 2, false)
        .group(8_000, "billing", 2, true)
        .group(8_500, "audit", 1, false)
        .group(9_000, "billing", 3, true);
    let struck = rebalancing.strike(10_000, AUDITOR, KafkaFault::SixthBatch).strike(
        10_000,
        CONSUMER,
        KafkaFault::ClockBehind,
    );
    stall(
        "a rebalance waits for them",
        struck
            .group_outage("group billing", 10_000, 18_000)
            .last_outage(|outage| outage.reasons = vec![reason(ReasonKind::BusyMember, 10_000, 18_000)]),
    );
    let scheduled = |stop, start: Option<u64>| {
        plain().with(|run| {
            (run.host(CONSUMER).stop, run.host(OTHER_CONSUMER).start) = (Some(ms(stop)), start.map(ms))
        })
    };
    stall("no member is scheduled", scheduled(10_100, Some(17_000)));
    stall("a member has stopped", scheduled(9_000, None));
    stall("a member has just started", scheduled(9_000, Some(10_000)));
    stall("a member stops later", scheduled(10_101, Some(17_000)));
    let of_group = |group: &'static str| move |error: &mut GivenError| error.group = Some(group.to_owned());
    stall("an error for most of it", plain().error("REFUSED", (13_999, 19_000), of_group("billing")));
    stall(
        "errors for half of it, and of others",
        plain().error("REFUSED", (14_000, 19_000), of_group("billing")).error(
            "REFUSED",
            (9_000, 19_000),
            of_group("audit"),
        ),
    );
    for name in ["audit", "group audit", "biling"] {
        table.ask(name, plain(), WhyQuestion::Stall(Some(name.to_owned())));
    }

    // The record follows no reads of the group sink, so only its commits show a wait.
    let sink = |kind, committed_at| {
        let started = run()
            .group(1_000, "sink", 1, false)
            .append(2_000, 1, 0)
            .log(2_001, &[B1], 2, 2)
            .commit(3_000, "sink", 2);
        let waiting = started.with(|run| run.next.kind = kind).append(9_000, 2, 2).log(10_000, &[B1], 4, 4);
        waiting.commit(committed_at, "sink", 4)
    };
    let mut stall = |title, run| table.ask(title, run, WhyQuestion::Stall(None));
    let session = |run: BuiltRun, host, setting, effect| run.decide(12_950, host, setting, effect);
    let noisy = session(
        session(sink(BatchKind::Plain, 15_000), B2, "session.timeout.ms=1", DecisionEffect::GaveUp),
        B3,
        "session.timeout.ms=2",
        DecisionEffect::Waited,
    );
    let expired = session(noisy, B3, "session.timeout.ms=3000", DecisionEffect::GaveUp)
        .group(13_000, "sink", 0, false)
        .group(14_000, "audit", 0, false);
    stall("a group commits late", expired.pause(APP, 7_000, 8_000).kill(APP, 9_500, 14_000));
    stall("it commits after a second", sink(BatchKind::Plain, 11_000));
    stall("records of a transaction wait", sink(BatchKind::Transactional, 15_000));
    stall("only a marker waits", sink(BatchKind::Marker, 15_000));
    stall("it never catches up", sink(BatchKind::Plain, 12_000).commit(20_000, "sink", 3));
    stall(
        "the topic is deleted",
        sink(BatchKind::Plain, 15_000).at(13_000, HostIndex::NONE, Fact::Deleted(ORDERS)),
    );
    for to in [24_999, 25_000] {
        stall(
            "a consumer stalls too",
            sink(BatchKind::Plain, 15_000)
                .figures("billing", |group| group.stalls = vec![(ns(20_000), ns(to))]),
        );
    }
    for name in ["sink", "billing"] {
        table.ask(
            name,
            sink(BatchKind::Plain, 15_000).figures("billing", |_| ()),
            WhyQuestion::Stall(Some(name.to_owned())),
        );
    }
    table.check("stalls");
}

#[test]
fn lags() {
    let mut table = Table::default();
    let lagging = |edit: fn(&mut GroupLag)| {
        let sample =
            |(at, records, written)| LagSample { at_ns: ns(at), records, wait_ns: ns(records * 10), written };
        let samples = [
            (5_000, 2, 50),
            (10_000, 10, 100),
            (13_000, 60, 200),
            (16_000, 130, 300),
            (20_000, 400, 600),
            (25_000, 100, 700),
            (30_000, 0, 800),
        ];
        let mut lag = GroupLag {
            group: "billing".to_owned(),
            name: "group billing".to_owned(),
            topics: vec!["orders".to_owned()],
            bound: LagBound::Records(100),
            expected: false,
            samples: samples.map(sample).to_vec(),
            partitions: vec![("orders-0".to_owned(), 300), ("orders-1".to_owned(), 100)],
            changes: Vec::new(),
        };
        edit(&mut lag);
        run().with(|run| run.record.lags.push(lag)).missing(Subject::Lag { group: "billing".to_owned() })
    };
    let plain = || lagging(|_| ());

    table.explain(
        "too slow",
        plain().pause(B2, 1_000, 9_000).figures("audit", |group| group.poll_timeouts = 1),
    );
    table.explain("within its bound", lagging(|lag| lag.bound = LagBound::Records(400)));
    table.explain("as expected", plain().with(|run| run.record.expectations[0].met = true));
    table.explain("a bound on the wait", lagging(|lag| lag.bound = LagBound::WaitNs(ns(1_000))));
    table.explain(
        "no progress, and no end",
        lagging(|lag| (lag.samples[3].records, lag.samples[6].records) = (210, 101)),
    );
    table.explain("one hot partition", lagging(|lag| lag.partitions[1].1 = 99));
    let surges = |lag: &mut GroupLag| {
        let change =
            |at| LoadChange { at_ns: ns(at), key: format!("surge.{at}"), what: "the load rose".to_owned() };
        lag.changes = vec![change(16_000), change(16_001)];
    };
    table.explain("surges", lagging(surges));
    table.explain("a fault", plain().pause(CONSUMER, 11_000, 15_000));
    let held = |run: BuiltRun| {
        run.last_outage(|outage| outage.reasons = vec![reason(ReasonKind::Slow, 11_000, 13_000)])
    };
    table.explain("an outage of the group", held(plain().group_outage("group billing", 11_000, 13_001)));
    table.explain("an outage of its topic", held(plain().outage(11_000, 13_001)));
    table.explain(
        "a short outage, and those of others",
        held(
            held(held(plain().outage(11_000, 13_000)).group_outage("group audit", 9_000, 17_000))
                .on(INVOICES)
                .outage(9_000, 17_000),
        ),
    );
    table.explain("late polls", plain().figures("billing", |group| group.poll_timeouts = 2));
    for end in [13_000, 13_001] {
        table.explain(
            "the first join",
            plain().figures("billing", |group| group.rebalances = vec![(ns(1_000), ns(end))]),
        );
        let rebalances = vec![(0, ns(1_000)), (ns(9_000), ns(11_000)), (ns(12_000), ns(end))];
        table.explain("rebalances", plain().figures("billing", |group| group.rebalances = rebalances));
    }
    table.check("lags");
}
