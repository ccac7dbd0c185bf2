//! Violations and expectations that no loss or duplicate explains, and clusters that did not recover.

use trial_node::ServiceProperty;
use trial_run_record::{CauseRecord, Note, PoisonRecords};

use super::*;

const SCHEMA_IDS: Property = Property::Service(&ServiceProperty {
    name: "schema-ids",
    harm: "two schemas got one id",
    rank: 0,
    caused_like: Property::Duplicate,
});

fn known(run: BuiltRun, cause: CauseKind) -> BuiltRun {
    let record = |name: &str| CauseRecord {
        name: name.to_owned(),
        kafka_fault: None,
        title: format!("The title of {name}."),
        at_ns: ns(15_000),
        evidence: vec![format!("the evidence of {name}")],
        count: 1,
        violations: 1,
        allowed: false,
    };
    run.caused_by(cause).with(|run| run.record.causes = vec![record("other"), record(cause.name())])
}

#[test]
fn violations() {
    let mut table = Table::default();
    let bug = KafkaFault::RestartDuplicates;
    let violate = |run: BuiltRun, partition| run.violate(50_000, Property::ServedChecksum, partition, None);
    let eventful = || {
        let faults = run()
            .pause(B3, 1_000, 19_999)
            .kill(B2, 10_000, 20_000)
            .slow(B1, 40_000, 41_000)
            .slow(B1, 50_001, 52_000);
        faults
            .isr(12_000, &[B1, B3])
            .at(45_000, B1, Fact::Traced(Some(ORDERS), note("isr-shrunk", "noise")))
            .on(OFFSETS)
            .isr(46_000, &[B1])
            .on(ORDERS)
    };

    table.explain("in a partition", violate(eventful(), Some(ORDERS)));
    table.explain("anywhere", violate(eventful(), None));
    table.explain(
        "a damaged file",
        known(
            violate(eventful().damage(B1, 14_000).damage(B1, 51_000), Some(ORDERS)),
            CauseKind::DamagedFile,
        ),
    );
    table.explain("a flaw of the protocol", known(violate(eventful(), None), CauseKind::LateEndTxn));
    table.explain("a cause that depends on settings", known(violate(run(), None), CauseKind::PowerLoss));
    let strikes = run()
        .on(INVOICES)
        .strike(9_000, B2, bug)
        .on(ORDERS)
        .strike(9_500, B1, KafkaFault::SixthBatch)
        .strike(10_000, B1, bug);
    table.explain("a bug in two partitions", violate(strikes, Some(ORDERS)).caused_by(CauseKind::Kafka(bug)));

    let caused =
        |run: BuiltRun, property| run.violate(30_000, property, None, None).caused_by(CauseKind::Kafka(bug));
    let related = || {
        [Property::ProducerSequence, SCHEMA_IDS, Property::Liveness]
            .into_iter()
            .fold(run().strike(10_000, B1, bug), caused)
    };
    let expected = related()
        .violate(31_000, Property::AbortedRead, None, None)
        .last_violation(|violation| violation.expected = true);
    table.explain("known, unknown and expected ones", violate(expected, None).missing(Subject::Other));
    for name in ["2", "producer_sequence", "4"] {
        table.ask(name, related(), WhyQuestion::Violation(name.to_owned()));
    }

    let subjects = [Subject::Lost, Subject::Missed, Subject::Acked, Subject::Harm, Subject::Promise];
    table.explain("expectations without a trace", subjects.into_iter().fold(run(), BuiltRun::missing));
    let notes = |run: &mut BuiltRun| {
        let note = |count, unread, what: &str| Note { count, unread, what: what.to_owned() };
        run.record.notes = vec![note(3, true, "retention deleted them"), note(5, false, "noise")];
    };
    let green = run()
        .with(notes)
        .strike(9_000, B2, KafkaFault::SixthBatch)
        .strike(9_500, B2, KafkaFault::SixthBatch)
        .strike(10_000, B1, KafkaFault::ClockBehind);
    let green = green.attempt((9_999, 10_002), 1, RequestOutcome::Disconnected, -1).fail(
        (9_000, 10_003),
        1,
        "UNKNOWN",
        true,
    );
    table.explain("a green run", green.clone().pause(APP, 8_000, 8_500));
    table.ask("unread records", green, WhyQuestion::Unread);
    table.explain("a flawless run", run());
    table.check("violations");
}

#[test]
fn recoveries() {
    let mut table = Table::default();
    let stuck = |run: BuiltRun, partition, group: Option<&str>| {
        run.violate(END, Property::Liveness, partition, None).last_violation(|violation| {
            violation.facts.pending = Some(Pending::new(Symptom::ConsumerBehind, "it is behind"));
            violation.facts.group = group.map(str::to_owned);
            violation.facts.topic = partition.map(|_| "orders".to_owned());
        })
    };
    let anywhere = |run| stuck(run, None, None);
    let in_group = |run| stuck(run, None, Some("billing"));

    table.explain("no reason", anywhere(run().pause(B1, 10_000, 11_000).pause(B2, 20_000, 30_000)));
    table.explain(
        "a roll came last",
        anywhere(run().pause(B1, 10_000, 11_000).last_fault(|fault| fault.number = None)),
    );
    table.explain("a fault never heals", anywhere(run().slow(APP, 10_000, NEVER).slow(B1, 10_000, 11_000)));
    let shrunk = |run: BuiltRun| run.kill(B2, 80_000, 89_000).fence(82_000, B2).isr(82_000, &[B1, B3]);
    let failed =
        |run: BuiltRun| run.at(20_000, APP, Fact::Process(ProcessState::Failed("no space".to_owned())));
    table.explain("a replica is missing", anywhere(shrunk(run())));
    table.explain("a process has failed too", anywhere(failed(shrunk(run()))));
    table.explain("the check names the partition", stuck(failed(shrunk(run())), Some(ORDERS), None));
    table.explain(
        "it has no leader",
        anywhere(run().kill(B1, 80_000, NEVER).assign(82_000, None, &BROKERS, &[])),
    );
    table.explain(
        "there is no controller",
        anywhere(failed(run().kill(CONTROLLER, 80_000, NEVER).at(80_000, CONTROLLER, Fact::Controls(None)))),
    );
    table.explain("a stale address", anywhere(run().stale_address("consume-0", "broker-1", 10_000, 85_000)));
    table.explain(
        "an address that was found again",
        anywhere(run().stale_address("consume-0", "broker-1", 10_000, 84_999)),
    );

    let poisoned = |run: &mut BuiltRun| {
        let poison = |group: &str, topic, met| PoisonRecords {
            group: group.to_owned(),
            met,
            skipped: 2,
            dead_lettered: 3,
            first_partition: format!("{topic}-0"),
            first_offset: 7,
            first_at_ns: ns(20_000),
            ..PoisonRecords::default()
        };
        run.record.poison_records = vec![
            poison("billing", "invoices", 6),
            poison("audit", "orders", 6),
            poison("search", "orders", 5),
        ];
    };
    table.explain("poison in the group", in_group(run().with(poisoned)));
    table.explain("poison in the topic", stuck(run().with(poisoned), Some(ORDERS), None));
    let polls = |run: BuiltRun, name, poll_timeouts, lag| {
        run.figures(name, |group| (group.poll_timeouts, group.lag) = (poll_timeouts, vec![(ns(80_000), lag)]))
    };
    let late =
        || polls(polls(polls(polls(run(), "billing", 1, 5), "audit", 1, 5), "search", 0, 5), "sink", 1, 0);
    table.explain("late polls in the group", in_group(late()));
    table.explain("late polls anywhere", anywhere(late()));
    let lasting = |from, to| {
        let reasons = vec![
            reason(ReasonKind::Slow, 10_000, 14_000),
            reason(ReasonKind::Queued, 20_000, 23_000),
            reason(ReasonKind::Unknown, 30_000, 50_000),
        ];
        anywhere(run().outage(from, to).last_outage(|outage| outage.reasons = reasons))
    };
    table.explain("an outage without an end", lasting(80_000, NEVER));
    table.explain("an outage for most of the run", lasting(10_000, 55_001));
    table.explain("an outage for half of the run", lasting(10_000, 55_000));

    let lag = |run: BuiltRun, at, last| {
        run.figures("billing", |group| group.lag = vec![(ns(at - 1_000), 9), (ns(at), last)])
    };
    table.explain("a group still catches up", in_group(lag(run(), 85_000, 8)));
    table.explain("it stopped catching up", in_group(lag(run(), 84_999, 8)));
    table.explain("its lag stays", in_group(lag(run(), 85_000, 9)));
    table.explain("settle ends before it has", in_group(lag(run().scenario("settle", "10s"), 69_000, 8)));
    table.explain("settle is shorter than a session", in_group(shrunk(run().scenario("settle", "1999ms"))));
    table.explain(
        "settle is as long as a session",
        in_group(lag(shrunk(run().scenario("settle", "2s")), 89_000, 8)),
    );

    let error = |to, group: Option<&str>, topic: Option<&str>| {
        let place = (group.map(str::to_owned), topic.map(str::to_owned));
        stuck(
            run().error("REFUSED", (10_000, to), |error| (error.group, error.topic) = place),
            Some(ORDERS),
            Some("billing"),
        )
    };
    table.explain("an error in the group", error(80_000, Some("billing"), None));
    table.explain("an error in the topic", error(80_000, None, Some("orders")));
    table.explain("an error that has stopped", error(79_999, Some("billing"), None));
    table.explain("an error in another group", error(80_000, Some("audit"), Some("orders")));
    table.explain("an error in another topic", error(80_000, Some("billing"), Some("invoices")));
    table.explain(
        "an error without a place",
        anywhere(run().error("REFUSED", (10_000, END), |error| error.topic = None)),
    );
    let long_ago = |pending: Pending| {
        error(20_000, None, None).last_violation(|violation| violation.facts.pending = Some(pending))
    };
    let waiting = || Pending::new(Symptom::ProducerWaiting, "a producer waits");
    table.explain("an error that the check names", long_ago(waiting().with_error(Some("REFUSED"))));
    table.explain(
        "an error that is only in the check's words",
        long_ago(waiting().because("it was not REFUSED")),
    );
    table.explain(
        "an error with which a process failed",
        long_ago(Pending::new(Symptom::ClientDown, "a client is down").because("it got REFUSED")),
    );
    table.explain("one stuck partition holds up a group", in_group(stuck(shrunk(run()), Some(ORDERS), None)));

    let service = |symptom| {
        anywhere(run()).last_violation(|violation| {
            violation.facts.pending =
                Some(Pending::new(symptom, "the registry gave up").because("no such topic"))
        })
    };
    table.explain("a service has failed", service(Symptom::ServiceFailed));
    table.explain("a service is only behind", service(Symptom::ServiceBehind));
    table.check("recoveries");
}

#[test]
fn the_nearest_decisions_come_first_and_far_timers_of_brokers_are_left_out() {
    use DecisionEffect::{GaveUp, Refused, Waited};

    let run = run()
        .outage(30_000, 40_000)
        .outage(60_000, 61_000)
        .decide(1_000, B1, "message.max.bytes=1", Refused)
        .decide(2_000, PRODUCER, "linger.ms=5", Waited)
        .decide(19_999, B1, "replica.lag.time.max.ms=1", GaveUp)
        .decide(20_000, B1, "broker.session.timeout.ms=1", GaveUp)
        .decide(35_000, PRODUCER, "request.timeout.ms=1", GaveUp)
        .decide(36_000, OTHER_PRODUCER, "request.timeout.ms=1", GaveUp)
        .decide(37_000, PRODUCER, "request.timeout.ms=1", GaveUp)
        .decide(41_000, B1, "request.timeout.ms=1", GaveUp)
        .decide(42_000, PRODUCER, "request.timeout.ms=2", GaveUp)
        .decide(43_000, PRODUCER, "request.timeout.ms=1", Waited)
        .decide(50_001, B1, "replica.fetch.wait.max.ms=1", Waited);

    let chain = explain(&run.recording, &run.record).chains.remove(0);
    let found =
        chain.decided.iter().map(|it| (format!("{}={}", it.name, it.value), it.effect, it.clients.join(" ")));
    let expected = [
        ("request.timeout.ms=1", GaveUp, "produce-0 produce-1"),
        ("request.timeout.ms=1", GaveUp, ""),
        ("request.timeout.ms=2", GaveUp, "produce-0"),
        ("request.timeout.ms=1", Waited, "produce-0"),
        ("broker.session.timeout.ms=1", GaveUp, ""),
        ("linger.ms=5", Waited, "produce-0"),
        ("message.max.bytes=1", Refused, ""),
    ];
    assert_eq!(
        Vec::from_iter(found),
        expected.map(|(name, effect, clients)| (name.to_owned(), effect, clients.to_owned()))
    );
}

#[test]
fn a_guess_says_how_far_it_goes() {
    let violate = |run: BuiltRun| run.violate(30_000, Property::ServedChecksum, None, None);
    let outage = || run().outage(10_000, 20_000);
    let runs = [
        outage().kill(B1, 10_000, 20_000),
        outage().kill(B1, 10_000, 20_000).at(9_000, CONTROLLER, Fact::Controls(None)),
        outage().config(1, Some("orders"), "min.insync.replicas", "3").isr(10_000, &[B1, B2]),
        violate(run().kill(B1, 10_000, 20_000)),
        violate(run()),
        run().error("REFUSED", (9_000, 9_500), |_| ()).fail((9_000, 10_000), 1, "REFUSED", true),
    ];

    let mut table = Table::default();
    for run in runs {
        let why = explain(&run.recording, &run.record);
        table.remark(&why.chains[0].cause);
        table.fact(&format!(
            "{:?}",
            Vec::from_iter(why.faults.iter().map(|fault| (fault.number, fault.in_chain)))
        ));
    }
    table.check("guesses");
}
