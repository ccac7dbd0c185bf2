//! Records that services and share groups mishandled.

use trial_run_record::{Account, ChainStep, Mishandled, ShareGroupRecord, SuspectInput, SuspectSetting};

use super::*;

fn mishandled(run: BuiltRun, by: &str, how: Mishandling, edit: impl FnOnce(&mut Mishandled)) -> BuiltRun {
    let mut entry = Mishandled {
        how,
        by: by.to_owned(),
        count: 3,
        first_ns: ns(70_000),
        example: None,
        fatal_error: None,
        input: None,
        settings: Vec::new(),
        interrupted: None,
    };
    edit(&mut entry);
    run.with(|run| run.record.mishandled.push(entry))
}

fn setting() -> Vec<SuspectSetting> {
    vec![SuspectSetting { setting: "grace=0".to_owned(), effect: "allowed it".to_owned() }]
}

#[test]
fn services() {
    use Mishandling::{Dropped, Failed, Late, Repeated, Surplus};

    let mut table = Table::default();
    let faults = || run().pause(B2, 1_000, 9_999).pause(B3, 20_000, 21_000);
    let all = || {
        [Late, Dropped, Surplus, Failed, Repeated]
            .into_iter()
            .fold(faults(), |run, how| mishandled(run, "query", how, |_| ()))
    };
    table.explain("every way", all());
    for how in [Late, Dropped, Surplus, Failed, Repeated] {
        table.ask(&format!("{how:?}"), all(), WhyQuestion::Mishandled(how));
        table.ask(&format!("not {how:?}"), run(), WhyQuestion::Mishandled(how));
    }

    let input = |entry: &mut Mishandled| {
        let [partition, marks, effect] = ["orders-0", "dated 2099", "moved the time"].map(str::to_owned);
        entry.input = Some(SuspectInput { partition, offset: 3, marks, effect });
    };
    let written = || run().write(5_000, 1, 0).write(10_000, 2, 2).append(80_000, 3, 2);
    table.explain("a workload's record", mishandled(written(), "query", Late, input));
    table.explain("another client's record", mishandled(run().append(10_000, 2, 2), "query", Late, input));
    let only =
        Fact::Acked(ORDERS, RecordRange { producer: 0, first: 0, count: 1, intended: ms(9_000) }, Offset(3));
    let single = run()
        .append(10_000, 2, 2)
        .attempt((9_999, 10_004), 2, RequestOutcome::Answered, 2)
        .at(10_004, PRODUCER, only);
    table.explain(
        "a workload's only record",
        mishandled(single.by(OTHER_PRODUCER).write(20_000, 5, 4), "query", Late, input),
    );
    let fatal = |entry: &mut Mishandled| {
        entry.fatal_error = Some("no such topic".to_owned());
        entry.example = Some("it had thrown".to_owned());
        entry.settings = setting();
    };
    let pending = Pending::new(Symptom::ServiceFailed, "the query gave up").because("no such topic");
    let down = mishandled(mishandled(run(), "other", Late, |_| ()), "query", Failed, fatal).violate(
        END,
        Property::Liveness,
        None,
        None,
    );
    table.explain("a fatal error", down.last_violation(|violation| violation.facts.pending = Some(pending)));

    let interrupted = |run| {
        mishandled(run, "query", Surplus, |entry| entry.interrupted = Some(period("app-0", 10_000, 30_000)))
    };
    table.explain(
        "its process dies",
        interrupted(
            run()
                .kill(APP, 5_000, 6_000)
                .kill(OTHER_APP, 11_000, 12_000)
                .kill(APP, 15_000, 16_000)
                .kill(APP, 20_000, 21_000),
        ),
    );
    let lost = Fact::Tasks(None, note("tasks-lost", "lost its tasks"));
    table.explain(
        "it loses its tasks",
        interrupted(run().pause(B2, 11_000, 15_000).at(15_000, APP, lost).kill(APP, 20_000, 21_000)),
    );

    let service = |parts: &str| Subject::Service { parts: vec![parts.to_owned()], ways: vec![Dropped] };
    table.explain("a bound on the query", all().missing(service("query")));
    let account = |run: BuiltRun, property: &str, at, step: &str| {
        let account = Account {
            property: property.to_owned(),
            expectation: run.record.expectations.first().map(|expectation| expectation.id.clone()),
            at_ns: ns(at),
            steps: vec![ChainStep { at_ns: ns(12_000), what: step.to_owned() }],
            settings: setting(),
            hindered: vec![period("app-0", 10_000, 20_000)],
        };
        run.with(|run| run.record.accounts.push(account))
    };
    let hindered = || {
        run()
            .pause(APP, 1_000, 2_000)
            .pause(APP, 11_000, 12_000)
            .cut_off(B1, APP, 13_000, 14_000)
            .pause(OTHER_APP, 11_000, 12_000)
    };
    let others = account(account(hindered(), "other", 30_000, "noise"), "served-checksum", 29_000, "noise");
    table.explain(
        "its own account of a violation",
        account(others.clone(), "served-checksum", 30_000, "it copied").violate(
            30_000,
            Property::ServedChecksum,
            None,
            None,
        ),
    );
    table.explain(
        "its own account of a bound",
        account(others.missing(service("mirror")), "", 0, "it copied"),
    );
    table.check("services");
}

pub fn share(run: BuiltRun, at: u64, host: HostIndex, (first, end): (i64, i64), deed: ShareDeed) -> BuiltRun {
    let records = SharedRecords { group: "workers".to_owned(), offsets: offsets(first, end), deed };
    run.at(at, host, Fact::Shared(ORDERS, Box::new(records)))
}

#[test]
fn share_groups() {
    use Acknowledgement::{Accept, Reject, Release};
    use ShareDeed::{Acknowledged, DeadLetter, DeadLetterLost, Delivered, Exhausted, Expired, Skipped};

    let mut table = Table::default();
    let answered = |answer, sent| Acknowledged(answer, ms(sent), RequestOutcome::Answered);
    let delivered = || {
        share(
            run().replicate(5_000, 1, 0, &BROKERS).replicate(6_000, 2, 2, &BROKERS),
            10_000,
            APP,
            (0, 4),
            Delivered(1),
        )
    };
    let ended = |deeds: Vec<ShareDeed>| {
        deeds.into_iter().fold(delivered(), |run, deed| share(run, 11_000, APP, (0, 1), deed))
    };

    table.follow("accepted", ended(vec![answered(Accept, 10_500), Skipped]), &["orders-0@0", "orders-0@1"]);
    table.follow(
        "not confirmed",
        ended(vec![Acknowledged(Reject, ms(10_500), RequestOutcome::Disconnected)]),
        &["orders-0@0"],
    );
    table.follow("a dead letter", ended(vec![DeadLetter("dlq".to_owned()), Exhausted]), &["orders-0@0"]);
    table.follow("no dead letter", ended(vec![DeadLetterLost("no queue".to_owned())]), &["orders-0@0"]);
    let skipped = share(run().append(5_000, 1, 0), 11_000, B1, (0, 2), Skipped);
    table.follow("skipped", skipped.clone(), &["orders-0@0"]);
    table.ask(
        "skipped records are unread",
        share(skipped, 10_000, APP, (2, 4), Delivered(1)),
        WhyQuestion::Unread,
    );
    let often = (2..20).fold(delivered(), |run, count| {
        share(run, 10_000 + 100 * count as u64, OTHER_APP, (0, 1), Delivered(count))
    });
    table.follow("delivered very often", often, &["orders-0@0"]);

    let counted = |run: BuiltRun, how, dead_letters| {
        let figures = |group: &str| ShareGroupRecord {
            group: group.to_owned(),
            redelivered: 3,
            exhausted: 2,
            rejected: 3,
            dead_letters,
            ..ShareGroupRecord::default()
        };
        let run = run.with(|run| run.record.share_groups = vec![figures("others"), figures("workers")]);
        mishandled(run, "share group workers", how, |_| ())
    };
    let lock = |run: BuiltRun, host, setting| run.decide(12_000, host, setting, DecisionEffect::GaveUp);
    let troubled = || {
        let locks = lock(lock(delivered(), B2, "group.share.record.lock.duration.ms=1"), B1, "linger.ms=2");
        let expired =
            share(lock(locks, B1, "group.share.record.lock.duration.ms=2000"), 12_000, B1, (1, 4), Expired);
        let released =
            share(expired.setting(APP, "fail_percent", "5"), 11_000, APP, (0, 1), answered(Release, 10_500));
        let again = share(released, 13_000, OTHER_APP, (0, 3), Delivered(2));
        share(
            share(again, 13_100, OTHER_APP, (0, 1), answered(Release, 13_000)),
            13_000,
            B1,
            (0, 1),
            Exhausted,
        )
    };
    table.explain("delivered again", counted(troubled(), Mishandling::Repeated, 0));
    for letters in [0, 4, 5] {
        table.explain("given up", counted(troubled(), Mishandling::Dropped, letters));
    }

    let waiting = |kind| {
        let written = counted(delivered(), Mishandling::Repeated, 0)
            .group(1_000, "workers", 1, false)
            .with(|run| run.next.kind = kind)
            .append(20_000, 3, 4);
        share(
            share(written.log(20_000, &[B1], 6, 6), 22_000, APP, (2, 4), Delivered(2)),
            30_000,
            APP,
            (4, 6),
            Delivered(1),
        )
    };
    let outage = |to| {
        waiting(BatchKind::Plain).group_outage("share group workers", 20_000, to).group_outage(
            "group audit",
            10_000,
            60_000,
        )
    };
    let mut stall =
        |title, run| table.ask(title, run, WhyQuestion::Stall(Some("share group workers".to_owned())));
    stall("new records wait", waiting(BatchKind::Plain));
    stall("records of a transaction wait", waiting(BatchKind::Transactional));
    stall("an outage covers half of the wait", outage(25_000));
    stall("an outage covers more", outage(25_001));
    table.check("share-groups");
}
