//! Partitions that took no writes, and the troubles into which one broken bound splits.

use trial_run_record::{
    Anomaly, AnomalyKind, ComparedSymptom, IncidentSymptom, Leaderless, Reproduction, SymptomKind,
    Unavailability,
};

use super::*;

const MIN_ISR: &str = "min.insync.replicas";

/// Orders-0 takes no writes from 10 s to 20 s. A fault on a consumer is no cause of that.
fn out() -> BuiltRun {
    run().replicate(5_000, 1, 0, &BROKERS).pause(AUDITOR, 9_000, 21_000).outage(10_000, 20_000)
}

/// A broker dies, and leaves the ISR when it is fenced 2 s later.
fn dies(run: BuiltRun, broker: HostIndex, (from, to): (u64, u64), isr: &[HostIndex]) -> BuiltRun {
    run.kill(broker, from, to).fence(from + 2_000, broker).assign(
        from + 2_000,
        isr.first().copied(),
        isr,
        &[],
    )
}

#[test]
fn outages() {
    let mut table = Table::default();
    let mut outage = |title, run| table.ask(title, run, WhyQuestion::Outage { partition: None, at: None });
    let minimum = |value| out().config(1, Some("orders"), MIN_ISR, value);

    outage("none", run());
    outage("no reason", out().isr(19_700, &[B1]).fence(15_000, B3));
    outage(
        "the leader is dead",
        out().kill(B1, 10_000, 30_000).fence(20_000, B1).elect(20_000, &[B2, B3], 2),
    );
    outage("the leader was fenced before", out().fence(9_000, B1).pause(B1, 10_000, 30_000));
    outage("a follower is paused", out().pause(B2, 10_000, 30_000).fence(20_000, B2).isr(20_000, &[B1, B3]));
    outage(
        "nothing was written yet",
        run().outage(10_000, 20_000).pause(B2, 10_000, 30_000).append(20_001, 1, 0),
    );
    let waiting = |run: BuiltRun| {
        run.attempt((10_000, 19_000), 2, RequestOutcome::Abandoned, -1)
            .by(OTHER_PRODUCER)
            .attempt((12_000, 13_000), 3, RequestOutcome::Disconnected, -1)
            .attempt((1_000, 9_999), 4, RequestOutcome::Disconnected, -1)
    };
    outage(
        "a follower is paused, with acks=1",
        waiting(out().setting(PRODUCER, "acks", "1").pause(B2, 10_000, 30_000)),
    );
    outage(
        "the producer is cut off",
        waiting(out().cut_off(PRODUCER, B1, 10_000, 20_000).cut_off(OTHER_PRODUCER, B1, 10_000, 20_000)),
    );
    outage(
        "a bug strikes the partition",
        out().on(INVOICES).strike(10_000, B2, KafkaFault::SixthBatch).on(ORDERS).strike(
            10_000,
            B1,
            KafkaFault::ClockBehind,
        ),
    );
    outage("a bug strikes later", out().strike(10_001, B1, KafkaFault::ClockBehind));

    outage("every replica must be in sync", dies(minimum("3"), B2, (8_000, 20_000), &[B1, B3]));
    outage("enough replicas are in sync", dies(minimum("2"), B2, (8_000, 20_000), &[B1, B3]));
    let two_gone =
        |second| dies(dies(minimum("2"), B2, (5_500, 30_000), &[B1, B3]), B3, (second, 20_000), &[B1]);
    outage("two replicas are away", two_gone(8_000));
    outage("the second leaves later", two_gone(12_000));
    outage(
        "a reassignment",
        minimum("2")
            .replicas(&[B1, B2])
            .isr(10_000, &[B1])
            .replicas(&[B1, B3])
            .isr(10_001, &[B1])
            .pause(B3, 9_000, 20_000),
    );
    outage(
        "a follower lags",
        minimum("3").cut_off(B2, B1, 3_000, 3_999).cut_off(B2, B1, 4_000, 4_001).isr(10_000, &[B1, B3]),
    );

    let fenced = |run: BuiltRun| run.fence(10_000, B2).isr(10_000, &[B1, B3]);
    outage(
        "a broker restarts within its session",
        fenced(
            minimum("3")
                .kill(B2, 2_000, 3_000)
                .unfence(4_000, B2)
                .kill(B2, 7_000, 7_500)
                .kill(B3, 6_000, 6_500),
        ),
    );
    outage(
        "its heartbeats do not arrive",
        fenced(minimum("3").cut_off(B2, CONTROLLER, 7_000, 7_999).cut_off(B2, CONTROLLER, 8_000, 12_000)),
    );
    let elected = |at| {
        fenced(minimum("3").at(1, B3, Fact::Controls(Some(LeaderEpoch(2)))).kill(B3, at - 1_000, at).at(
            at,
            CONTROLLER,
            Fact::Controls(Some(LeaderEpoch(3))),
        ))
    };
    outage("it never reached the new controller", elected(6_000));
    outage("the controller changed long before", elected(5_999));

    let alone = || dies(out().replicas(&[B1, B2]).isr(1, &[B1, B2]), B2, (5_500, 9_000), &[B1]);
    let leaderless = |run| dies(run, B1, (8_000, 20_000), &[]);
    outage("the only replica is dead", leaderless(out().replicas(&[B1]).isr(1, &[B1])));
    outage("the other replica is stale", leaderless(alone().unfence(9_500, B2)));
    outage("the other replica is still fenced", leaderless(alone()));
    outage(
        "the other replica is eligible",
        leaderless(alone().unfence(9_500, B2)).assign(10_000, None, &[], &[B2]),
    );
    let headless = |run: BuiltRun| run.at(9_000, CONTROLLER, Fact::Controls(None));
    outage(
        "there is no controller",
        headless(
            out()
                .kill(CONTROLLER, 3_000, 4_000)
                .kill(CONTROLLER, 9_000, 20_000)
                .fault((9_000, 20_000), FaultEffect::Disturbs, CONTROLLER, "had a wrong clock")
                .kill(B1, 10_000, 30_000),
        ),
    );
    let failed = Fact::Process(ProcessState::Failed("no space".to_owned()));
    outage(
        "the controller has failed",
        headless(
            out().damage(CONTROLLER, 8_000).at(9_000, CONTROLLER, failed.clone()).pause(B1, 10_000, 30_000),
        ),
    );
    outage("the leader has failed", out().damage(B1, 8_000).damage(B2, 8_000).at(9_000, B1, failed.clone()));
    outage(
        "the leader failed, and started again",
        out().at(8_000, B1, failed).at(9_000, B1, Fact::Process(ProcessState::Started)),
    );
    outage(
        "a log directory fails during the outage",
        out().at(11_000, B1, Fact::Traced(None, note("log-dir-offline", ""))),
    );

    let returned = |partition, copied| {
        let gone =
            dies(out().on(partition).isr(1, &BROKERS), B2, (5_500, 9_000), &[B1, B3]).unfence(9_500, B2);
        gone.log(10_000, &[B1, B3], 6, 4).log(10_000, &[B2], copied, 2)
    };
    outage("a follower catches up", returned(ORDERS, 4).scenario("network.bandwidth", "1MB/s"));
    outage("it has caught up", returned(ORDERS, 5));
    outage("another follower is behind too", returned(ORDERS, 4).log(14_000, &[B3], 4, 4));
    outage("it catches up in another partition", returned(ORDERS_1, 4));
    outage("it catches up in another topic", returned(INVOICES, 4).config(1, Some("invoices"), MIN_ISR, "1"));

    let loading =
        |run: BuiltRun, at, host| run.at(at, host, Fact::Traced(None, note("recovering-logs", "needed 9 s")));
    let probe = |run: BuiltRun, at| {
        loading(
            run.fault((at, at), FaultEffect::Stops, B1, "was killed by its probe")
                .last_fault(|fault| fault.number = None),
            at + 1,
            B1,
        )
    };
    let slow_start =
        loading(loading(loading(out().kill(B1, 10_000, 16_000), 9_000, B1), 16_000, B1), 16_000, B2);
    let looping = [17_000, 18_000, 19_000, 19_500].into_iter().fold(slow_start.clone(), probe);
    outage("a slow start", loading(slow_start.kill(B1, 18_000, 19_000).unfence(20_000, B1), 21_000, B1));
    outage("a crash loop", looping);

    let blamed = |outage: &mut Outage| {
        outage.reasons = vec![Reason {
            what: "it had no leader".to_owned(),
            ..reason(ReasonKind::NoLeader, 10_000, 20_000)
        }];
        outage.faults = vec![1, 2];
        outage.to_ns = None;
    };
    outage(
        "the record names the faults",
        out().slow(APP, 9_000, NEVER).slow(OTHER_APP, 12_000, 13_000).last_outage(blamed),
    );

    let several = || {
        out()
            .outage(30_000, 45_000)
            .last_outage(|outage| outage.unnoticed = true)
            .on(INVOICES)
            .outage(15_000, 27_000)
            .group_outage("group billing", 14_000, 28_000)
    };
    for (partition, at) in [
        (None, None),
        (Some("orders-0"), None),
        (None, Some(16_000)),
        (None, Some(40_000)),
        (Some("orders-0"), Some(25_000)),
        (Some("order-0"), None),
    ] {
        let question = WhyQuestion::Outage { partition: partition.map(str::to_owned), at: at.map(ms) };
        table.ask(&format!("the outage of {partition:?} at {at:?}"), several(), question);
    }
    table.check("outages");
}

#[test]
fn separate_troubles() {
    let mut table = Table::default();
    let bounded =
        |run: BuiltRun, subject| run.missing_as(ExpectationId::key("max").bounded(ns(3_000)), subject);
    let outage = |run: BuiltRun, partition, (from, to), faults: &[usize]| {
        run.on(partition).outage(from, to).last_outage(|outage| outage.faults = faults.to_vec())
    };
    let faults = || run().slow(APP, 9_000, 20_000).slow(OTHER_APP, 29_000, 40_000);
    let first = || outage(faults(), ORDERS, (10_000, 20_000), &[0]);
    let mut split = |title, run| table.explain(title, bounded(run, Subject::LongestOutage));

    split("two faults in one topic", outage(first(), ORDERS, (30_000, 35_000), &[1]));
    split("two faults in two topics", outage(first(), INVOICES, (30_000, 35_000), &[1]));
    split("the second is within the bound", outage(first(), INVOICES, (30_000, 33_000), &[1]));
    split("one fault twice", outage(first(), INVOICES, (30_000, 35_000), &[0, 1]));
    split("at the same time, without a fault", outage(first(), INVOICES, (15_000, 22_000), &[]));
    split("at another time, without a fault", outage(first(), INVOICES, (30_000, 35_000), &[]));
    split(
        "neither has a fault",
        outage(outage(run(), ORDERS, (10_000, 20_000), &[]), INVOICES, (30_000, 35_000), &[]),
    );
    split(
        "two faults at once in one topic",
        outage(outage(faults(), ORDERS, (28_000, 40_000), &[0]), ORDERS_1, (30_000, 35_000), &[1]),
    );
    for end in [8_500, 8_499] {
        table.explain(
            "a longer outage that nobody noticed",
            run()
                .outage(1_000, end)
                .outage(15_000, 25_000)
                .last_outage(|outage| outage.unnoticed = true)
                .missing(Subject::LongestOutage),
        );
    }

    let unavailable = |partition: &str, from, to| Unavailability {
        partition: partition.to_owned(),
        fault: String::new(),
        reason: String::new(),
        from_ns: ns(from),
        to_ns: Some(ns(to)),
    };
    let both = || {
        let periods =
            vec![unavailable("orders-0", 10_000, 20_000), unavailable("invoices-0", 30_000, 35_000)];
        outage(first(), INVOICES, (30_000, 35_000), &[1]).with(|run| run.record.unavailability = periods)
    };
    table.explain("writes stop twice", bounded(both(), Subject::WriteOutage));
    table.explain("a bound that is not a key's", both().missing(Subject::WriteOutage));
    let leaderless = Leaderless { partition: "invoices-0".to_owned(), total_ns: 1, ongoing: false };
    table.explain(
        "no leader",
        both().with(|run| run.record.leaderless = Some(leaderless)).missing(Subject::Leaderless),
    );

    for (place, subject) in
        [("invoices", Subject::Leaderless), ("billing", Subject::Leaderless), ("invoices", Subject::Other)]
    {
        let symptom = IncidentSymptom {
            kind: SymptomKind::Offline,
            place: Some(place.to_owned()),
            partition: Some(0),
            error: None,
            request: None,
            reason: None,
            event: None,
            times: None,
            lasted_ns: Some(9),
            max_ns: Some(1),
        };
        let compared =
            ComparedSymptom { symptom, run_ns: None, worst_ns: None, difference: None, lacks_place: false };
        let reproduction = Reproduction { reproduced: true, symptoms: vec![compared] };
        let run = both()
            .group_outage("group billing", 50_000, 52_000)
            .with(|run| run.record.reproduction = Some(reproduction));
        table.explain(
            &format!("a symptom in {place}"),
            run.missing_as(ExpectationId::of_symptom(0, 1), subject),
        );
    }

    let losses = || {
        let anomaly = |partition: &str, count, at| Anomaly {
            kind: AnomalyKind::Lost,
            partition: partition.to_owned(),
            count,
            from_ns: ns(at),
            to_ns: ns(at + 10),
            faults: Vec::new(),
            by_broker: Default::default(),
        };
        let orders = run().acks(1).write(10_000, 1, 0).kill(B1, 10_010, 11_000).elect(12_000, &[B2], 0);
        let invoices = orders
            .on(INVOICES)
            .isr(13_000, &[B2, B3])
            .write(30_000, 2, 0)
            .kill(B2, 30_010, 31_000)
            .elect(32_000, &[B3], 0);
        invoices.with(|run| {
            run.record.anomalies = vec![anomaly("orders-0", 2, 10_000), anomaly("invoices-0", 3, 30_000)]
        })
    };
    table.explain("two losses", losses().missing(Subject::Lost));
    table.explain(
        "the guarantee of one topic",
        losses().missing_as(ExpectationId::key("promise").of("topic orders"), Subject::Lost),
    );
    let violate = |run: BuiltRun, partition, topic: &str| {
        run.violate(40_000, Property::LostWrite, Some(partition), Some(0))
            .last_violation(|violation| violation.facts.topic = Some(topic.to_owned()))
    };
    let violations = || violate(violate(losses(), ORDERS, "orders"), INVOICES, "invoices");
    table.explain("two violations", violations());
    table.explain(
        "the second is expected",
        violations().last_violation(|violation| violation.expected = true),
    );

    let failures = |second_error| {
        let failed = run().fail((9_000, 10_000), 1, "INVALID_RECORD", true).on(INVOICES).fail(
            (19_000, 20_000),
            1,
            second_error,
            true,
        );
        let counts = [("orders".to_owned(), 2), ("invoices".to_owned(), 1)];
        failed.with(|run| run.record.failed_by_topic = counts.into()).missing(Subject::Failed)
    };
    table.explain("sends fail in two topics", failures("UNKNOWN"));
    table.explain("they fail alike", failures("INVALID_RECORD"));
    table.explain(
        "they fail alike, after different faults",
        failures("INVALID_RECORD").isr(1, &BROKERS).kill(B1, 9_000, 11_000).kill(B1, 19_000, 21_000),
    );
    let reads = |run: BuiltRun, host, group, at| {
        let twice = run.read(at, host, 0, 2).kill(host, at + 1_000, at + 2_000).read(at + 3_000, host, 0, 2);
        twice.figures(group, |figures| figures.read_again_records = 2)
    };
    table.explain(
        "two groups read again",
        reads(reads(run(), CONSUMER, "billing", 10_000), AUDITOR, "audit", 20_000)
            .missing(Subject::ReadAgain),
    );
    table.check("separate-troubles");
}
