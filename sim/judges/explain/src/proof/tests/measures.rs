//! The size of each kind of harm, and the judgement of a changed run.

use trial_run_record::{
    GroupFigures, Lane, Leaderless, Mishandled, Mishandling, Note, PipelineRecord, Reason, ReasonKind,
};

use super::harm::Relief::{self, Gone, Shrinks, Stays, Unclear};
use super::made_up::{MadeUp, SCOPE};
use super::*;

/// Returns a run that has every kind of damage. Each is in proportion to `size`, which is 20 in the original.
fn damaged(size: u64) -> RunRecord {
    let mishandled = |how, by: &str, count| Mishandled {
        how,
        by: by.to_owned(),
        count,
        first_ns: 0,
        example: None,
        fatal_error: None,
        input: None,
        settings: Vec::new(),
        interrupted: None,
    };
    let stalled = |name: &str, length| GroupFigures {
        name: name.to_owned(),
        stalls: vec![(25 * SECOND, (25 + length) * SECOND)],
        ..GroupFigures::default()
    };
    let pipeline = |group: &str, lost| PipelineRecord {
        group: group.to_owned(),
        lost,
        duplicated: 2 * lost,
        ..PipelineRecord::default()
    };

    let mut run = RunRecord {
        simulated_ns: 90 * SECOND,
        lost_records: size,
        duplicated_records: 3 * size,
        out_of_order_records: 4 * size,
        read_again_records: 5 * size,
        failed_records: 6 * size,
        missed_records: 7 * size,
        notes: vec![Note { count: 8 * size, unread: true, what: String::new() }],
        mishandled: vec![
            mishandled(Mishandling::Late, "query", 9 * size),
            mishandled(Mishandling::Late, "other", 1),
            mishandled(Mishandling::Failed, "query", 1),
        ],
        pipelines: vec![pipeline("audit", 0), pipeline("billing", 2 * size)],
        outages: vec![outage(25, 25 + size)],
        unavailability: vec![unavailable(25, 25 + size)],
        leaderless: Some(Leaderless { partition: String::new(), total_ns: size * SECOND, ongoing: false }),
        groups: vec![stalled("group audit", 60), stalled("group billing", size)],
        lags: vec![lag("audit", 9_000), lag("billing", 50 * size)],
        ..RunRecord::default()
    };
    run.latency_ns.produce.p99 = size * SECOND;
    run.series.interval_ns = 10 * SECOND;
    run.series.produce_max = vec![0, 0, 0, 0, 0, 0, 0, size * SECOND];
    run
}

fn describe(table: &mut Table, title: &str, chain: &Chain, run: &dyn Fn(u64) -> RunRecord) {
    let original = run(20);
    let harm = Harm::of(chain, &original).unwrap();
    let traits = [
        ("wait", harm.is_wait()),
        ("loss", harm.is_loss()),
        ("availability", harm.is_about_availability()),
        ("verdict", harm.is_verdict()),
        ("adds-up", harm.adds_up()),
        ("whole-load", harm.needs_whole_load()),
        ("over-early", harm.is_over_before_recovery()),
        ("light", harm.in_light_runs().is_some()),
    ];
    let traits = Vec::from_iter(traits.iter().filter(|(_, holds)| *holds).map(|(name, _)| *name));
    table.case(title);
    table.fact(format!(
        "{}; waiting {:?}, length {:?}",
        traits.join(" "),
        harm.waiting(),
        harm.length(&original)
    ));

    let judge = |size| {
        let after = run(size);
        let marks = [(harm.shows_in(&after), " shows"), (harm.keeps_red(&after), " red")];
        let marks = String::from_iter(marks.iter().filter(|(holds, _)| *holds).map(|(_, mark)| *mark));
        format!("{size}: {} {:?}{marks}", harm.size(&after), harm.effect(&original, Some(&after)))
    };
    table.fact([20, 11, 10, 3, 2, 0].map(judge).join(" | "));

    let size = harm.size(&original);
    let no_better = harm.is_no_better(size, [&original, &run(16)].into_iter());
    for (name, question) in [
        ("stays", harm.stays(&original)),
        ("no better", no_better),
        ("untouched", harm.is_untouched(&original)),
    ] {
        if let Some(question) = question {
            let RerunQuestion { ask_at_ns, ask_until_ns, above, at_most, spoiled_above, .. } = &question;
            let deciding = Vec::from_iter(
                [2, 10, 11, 16, 17, 20, 21].into_iter().filter(|size| question.is_decided_by(&run(*size))),
            );
            let line = format!(
                "{name}: ask {ask_at_ns}..{ask_until_ns} for {above}..{at_most}, spoiled {spoiled_above:?}, decided by {deciding:?}"
            );
            table.fact(line.replace(&u64::MAX.to_string(), ""));
        }
    }
    table.words(format!("{} | {} | {:?}", harm.presence(), harm.absence(), harm.amount(size)));
}

#[test]
fn each_kind_of_harm_has_its_measure() {
    let mut table = Table::default();
    let slow = |from_s: u64, to_s: u64| Trouble::SlowWrite {
        partition: "orders-0".to_owned(),
        from_ns: from_s * SECOND,
        to_ns: to_s * SECOND,
    };
    let billing = || "billing".to_owned();
    let troubles = [
        ("lost", Trouble::Lost),
        ("duplicated", Trouble::Duplicated),
        ("out of order", Trouble::OutOfOrder),
        ("unread", Trouble::Unread),
        ("read again", Trouble::ReadAgain),
        ("failed", Trouble::Failed),
        ("late", Trouble::Mishandled { how: Mishandling::Late, by: "query".to_owned() }),
        ("outage", outage_trouble(25, 45)),
        (
            "stall",
            Trouble::Stall { group: "group billing".to_owned(), from_ns: 25 * SECOND, to_ns: 45 * SECOND },
        ),
        ("lag", Trouble::Lag { group: billing() }),
        ("slow write", slow(60, 80)),
        ("slow write, mostly in an outage", slow(34, 54)),
        ("slow write, half in an outage", slow(35, 55)),
    ];
    for (title, trouble) in troubles {
        describe(&mut table, title, &chain(trouble), &damaged);
    }

    let bounds = [
        (Subject::Lost, 0),
        (Subject::Missed, 0),
        (Subject::Duplicated, 6),
        (Subject::OutOfOrder, 0),
        (Subject::ReadAgain, 0),
        (Subject::Failed, 12),
        (Subject::Acked, 0),
        (Subject::Other, 5),
        (Subject::PipelineLost { group: billing() }, 0),
        (Subject::PipelineDuplicated { group: billing() }, 0),
        (Subject::ProduceLatency, 2 * SECOND),
        (Subject::LongestOutage, 2 * SECOND),
        (Subject::WriteOutage, 2 * SECOND),
        (Subject::Leaderless, 2 * SECOND),
    ];
    for (subject, limit) in bounds {
        let run = |size| {
            edited(damaged(size), |run| run.expectations.push(bound(subject.clone(), limit, size <= 2)))
        };
        describe(&mut table, &format!("a bound on {subject:?}"), &unmet(limit), &run);
    }

    let apart = edited(unmet(3 * SECOND), |chain| chain.apart_from.places.push("logs".to_owned()));
    let beside = |size| {
        edited(damaged(size), |run| {
            run.outages.push(Outage { name: "logs".to_owned(), ..outage(50, 89) });
            run.expectations.push(bound(Subject::LongestOutage, 3 * SECOND, false));
        })
    };
    describe(&mut table, "a bound that another trouble breaks too", &apart, &beside);

    for property in [Property::LostWrite, Property::OneLeader, Property::Liveness] {
        let run = |size| {
            let mut run = damaged(size);
            if size > 2 {
                run.violations.push(violation(property, None));
            }
            run
        };
        describe(&mut table, property.name(), &violated(property), &run);
    }
    table.check("harms");
}

#[test]
fn a_symptom_that_gets_shorter_while_clients_wait_as_long_is_only_renamed() {
    use trial_run_record::{ComparedSymptom, IncidentSymptom, Reproduction, SymptomKind};

    let id = ExpectationId::of_symptom(0, SECOND);
    let run = |symptom_s: u64, outage_s: u64| {
        let symptom = IncidentSymptom {
            kind: SymptomKind::Offline,
            place: Some("orders".to_owned()),
            partition: None,
            error: None,
            request: None,
            reason: None,
            event: None,
            times: None,
            lasted_ns: None,
            max_ns: Some(SECOND),
        };
        let compared = ComparedSymptom {
            symptom,
            run_ns: None,
            worst_ns: Some(symptom_s * SECOND),
            difference: None,
            lacks_place: false,
        };
        RunRecord {
            reproduction: Some(Reproduction { reproduced: true, symptoms: vec![compared] }),
            expectations: vec![Expectation {
                id: id.clone(),
                ..bound(Subject::Leaderless, 0, symptom_s <= 1)
            }],
            outages: vec![outage(25, 25 + outage_s), Outage { name: "logs".to_owned(), ..outage(10, 80) }],
            ..RunRecord::default()
        }
    };
    let chain = Chain { expectations: vec![id.clone()], ..unmet(0) };
    let judge = |(before, after)| {
        Harm::of(&chain, &run(21, before)).unwrap().effect(&run(21, before), Some(&run(1, after)))
    };

    assert_eq!([(20, 15), (20, 16), (10, 10), (11, 11)].map(judge), [Gone, Unclear, Gone, Unclear]);
}

fn stuck(symptom: Symptom) -> RunRecord {
    RunRecord { violations: vec![violation(Property::Liveness, Some(symptom))], ..RunRecord::default() }
}

#[test]
fn a_failure_to_recover_stays_only_as_its_own_kind() {
    use Symptom::{ConsumerBehind, NoLeader, NoQuorumLeader, ServiceBehind};

    let chain = violated(Property::Liveness);
    let unread =
        RunRecord { violations: vec![violation(Property::UnseenAfterHeal, None)], ..RunRecord::default() };
    let stays = |before, after: &RunRecord| {
        let before = stuck(before);
        let harm = Harm::of(&chain, &before).unwrap();
        [harm.shows_in(after), harm.at_any_time().shows_in(after), harm.keeps_red(after)]
    };

    assert_eq!(stays(ConsumerBehind, &unread), [true; 3]);
    assert_eq!(stays(NoQuorumLeader, &unread), [false, false, true]);
    assert_eq!(stays(NoQuorumLeader, &stuck(NoLeader)), [true; 3]);
    assert_eq!(stays(NoQuorumLeader, &stuck(ServiceBehind)), [false, true, true]);
    assert_eq!(stays(ServiceBehind, &stuck(ServiceBehind)), [true; 3]);

    let other = RunRecord { violations: vec![violation(Property::Duplicate, None)], ..RunRecord::default() };
    assert_eq!(stays(ConsumerBehind, &other), [false; 3]);
}

#[test]
fn an_outage_stays_if_it_only_moves_or_if_its_like_remains() {
    use ReasonKind::{NoLeader, Slow};

    // Each outage has its start and end in s, the indexes of its faults, and its reason.
    type Outages<'a> = &'a [(u64, u64, &'a [usize], ReasonKind)];
    let run = |outages: Outages<'_>| {
        let mut run = RunRecord::default();
        run.timeline.faults = vec![fault(10, 50, &["broker-1"]), fault(60, 100, &["broker-2"])];
        for (from, to, faults, kind) in outages {
            let reason = |kind, to_s| Reason {
                kind,
                what: String::new(),
                from_ns: from * SECOND,
                to_ns: to_s * SECOND,
            };
            let reasons = vec![reason(*kind, *to), reason(ReasonKind::Unknown, from + 1)];
            run.outages.push(Outage { faults: faults.to_vec(), reasons, ..outage(*from, *to) });
        }
        run
    };

    let own = (40, 50, &[0][..], NoLeader);
    let cases: [(Outages<'_>, Outages<'_>, u64); 14] = [
        (&[own], &[(20, 30, &[0], NoLeader)], 10),
        (&[own], &[(20, 26, &[], NoLeader)], 6),
        (&[own], &[(20, 25, &[0], NoLeader)], 0),
        (&[own], &[(37, 39, &[1], NoLeader)], 2),
        (&[own], &[(51, 54, &[1], NoLeader), (56, 60, &[1], NoLeader)], 3),
        (&[own], &[(40, 43, &[0], NoLeader), (43, 45, &[0], NoLeader)], 5),
        (&[own], &[(70, 80, &[1], NoLeader)], 0),
        (&[own], &[(70, 80, &[0, 1], NoLeader)], 10),
        (&[(20, 30, &[0], NoLeader), own], &[(20, 30, &[0], NoLeader)], 10),
        (&[(20, 30, &[0], Slow), own], &[(20, 35, &[0], Slow)], 0),
        (&[(20, 30, &[0], Slow), own], &[(20, 36, &[0], Slow)], 16),
        (&[(20, 30, &[], NoLeader), own], &[(20, 30, &[], NoLeader)], 0),
        (&[(20, 25, &[0], NoLeader), own], &[(20, 30, &[0], NoLeader)], 0),
        (&[own, (70, 80, &[1], NoLeader)], &[(70, 80, &[], NoLeader)], 0),
    ];
    let chain = chain(outage_trouble(40, 50));
    let sizes =
        cases.map(|(before, after, _)| Harm::of(&chain, &run(before)).unwrap().size(&run(after)) / SECOND);
    assert_eq!(sizes, cases.map(|(.., size)| size));

    let original = run(&[own]);
    let elsewhere: [fn(&mut Outage); 3] = [
        |outage| outage.name = "logs".to_owned(),
        |outage| outage.kind = OutageKind::Group,
        |outage| outage.partitions = vec!["orders-1".to_owned()],
    ];
    for edit in elsewhere {
        assert_eq!(
            Harm::of(&chain, &original).unwrap().size(&edited(run(&[own]), |run| edit(&mut run.outages[0]))),
            0
        );
    }
}

#[test]
fn a_change_that_does_less_work_or_other_harm_shows_nothing() {
    let busy = || {
        let mut run = RunRecord {
            scheduled_records: 1_000,
            sent_records: 1_000,
            acked_records: 1_000,
            read_records: 900,
            ..RunRecord::default()
        };
        run.series.interval_ns = SECOND;
        run.series.acked = vec![0, 1];
        run
    };
    let judge = |trouble: Trouble, harm: fn(&mut RunRecord), change: fn(&mut RunRecord)| {
        let (chain, before) = (chain(trouble), edited(busy(), harm));
        Harm::of(&chain, &before).unwrap().effect(&before, Some(&edited(busy(), change)))
    };
    fn unread(run: &mut RunRecord) {
        run.notes.push(Note { count: 1, unread: true, what: String::new() });
    }

    fn elect(run: &mut RunRecord, terms: usize) {
        run.timeline.lanes.push(Lane { controller: vec![(0, 0); terms], ..Lane::default() });
    }

    type Changes<'a> = &'a [(fn(&mut RunRecord), Relief)];
    let check = |trouble: Trouble, harm, changes: Changes<'_>| {
        let found = Vec::from_iter(changes.iter().map(|(change, _)| judge(trouble.clone(), harm, *change)));
        assert_eq!(found, Vec::from_iter(changes.iter().map(|(_, relief)| *relief)), "{trouble:?}");
    };
    check(
        Trouble::Duplicated,
        |run| run.duplicated_records = 200,
        &[
            (|_| (), Gone),
            (|run| run.duplicated_records = 100, Shrinks),
            (|run| run.stopped = Some(String::new()), Stays),
            (|run| run.lost_records = 1, Unclear),
            (|run| run.violations.push(violation(Property::Liveness, None)), Unclear),
            (
                |run| {
                    run.violations
                        .push(ViolationRecord { expected: true, ..violation(Property::Liveness, None) })
                },
                Gone,
            ),
            (|run| elect(run, 10), Gone),
            (|run| elect(run, 11), Unclear),
            (|run| run.acked_records = 400, Gone),
            (|run| run.acked_records = 399, Unclear),
            (|run| (run.scheduled_records, run.acked_records) = (600, 200), Gone),
            (|run| (run.scheduled_records, run.acked_records) = (600, 199), Unclear),
            (|run| run.series.acked = vec![0, 0, 0, 0, 1], Gone),
            (|run| run.series.acked = vec![0, 0, 0, 0, 0, 1], Unclear),
            (unread, Gone),
        ],
    );
    check(
        Trouble::Lost,
        |run| run.lost_records = 900,
        &[(|run| run.acked_records = 250, Gone), (|run| run.acked_records = 249, Unclear)],
    );
    check(
        outage_trouble(25, 45),
        |run| run.outages.push(outage(25, 45)),
        &[
            (|run| run.unavailability.push(unavailable(50, 60)), Gone),
            (|run| run.unavailability.push(unavailable(50, 61)), Unclear),
            (|run| run.outages.push(Outage { kind: OutageKind::Group, ..outage(50, 60) }), Gone),
            (|run| run.outages.push(Outage { kind: OutageKind::Group, ..outage(50, 61) }), Unclear),
            (unread, Unclear),
            (|run| *run = edited(RunRecord { read_records: 901, ..run.clone() }, unread), Gone),
        ],
    );
    fn fed(run: &mut RunRecord, written: u64) {
        run.lags.push(edited(lag("billing", 0), |lag| lag.samples[4].written = written));
    }
    check(
        Trouble::Lag { group: "billing".to_owned() },
        |run| run.lags.push(lag("billing", 500)),
        &[
            (|run| fed(run, 1_900), Gone),
            (|run| fed(run, 1_899), Unclear),
            (
                |run| {
                    *run = edited(RunRecord { scheduled_records: 999, ..run.clone() }, |run| fed(run, 1_500))
                },
                Gone,
            ),
            (|_| (), Stays),
        ],
    );

    let sends = |acked_records, failed_records| RunRecord { acked_records, failed_records, ..busy() };
    let put_off = [(900, 0), (901, 0), (900, 100), (800, 100)]
        .map(|(acked, failed)| work::puts_off_failures(&sends(900, 100), &sends(acked, failed)));
    assert_eq!(put_off, [true, false, false, false]);
    let waiting = RunRecord { sent_records: 1_010, ..sends(900, 100) };
    assert_eq!(Harm::of(&chain(Trouble::Failed), &waiting).unwrap().size(&sends(900, 20)), 90);
}

#[test]
fn a_light_run_drops_load_and_time_that_the_harm_does_not_need() {
    let lighten = |replacements: &[(&str, &str)],
                   edit: fn(&mut RunRecord),
                   keeps_harm: fn(&Repetition) -> bool| {
        let text = replacements.iter().fold(SCENARIO.to_owned(), |text, (old, new)| text.replace(old, new));
        let scenario = read(&text);
        let mut system = MadeUp::heavy(keeps_harm).and(|run, record| {
            record.events = if run.edit.set.is_empty() { 1_000 } else { 100 };
            record.simulated_ns = scenario.planned_end().0;
            record.timeline.faults.iter_mut().for_each(|fault| fault.to_ns = u64::MAX);
            edit(record);
        });
        let (chain, record) = (system.chain.clone(), system.record(&made_up::own_run()));

        let mut lab = Lab::new(&scenario, &record, SCOPE, &mut system);
        lab.limit = 100;
        let harm = Harm::of(&chain, &record).unwrap();
        let light =
            light::LightRun::find(&mut lab, &harm, (&RunEdit::default(), &record), chain.began_ns).unwrap();
        light.map(|light| super::text(&light.lightening.edit)).unwrap_or_default()
    };

    let heavy = [("10/s", "1000/s")];
    let long = [("\"40s\"", "\"200s\"")];
    let found = [
        lighten(&[], |_| (), |_| true),
        lighten(&heavy, |_| (), |_| true),
        lighten(&heavy, |_| (), |run| !made_up::sets(run, "workload.1.rate=20/s") || run.seed != 6),
        lighten(
            &[(
                "rate = \"10/s\"",
                "rate = '1/s' }, { kind = 'produce', topic = 'orders', rate = '2/s' }, { kind = 'produce', topic = 'orders', rate = '100/s'",
            )],
            |_| (),
            |_| true,
        ),
        lighten(&long, |_| (), |_| true),
        lighten(&long, |run| run.timeline.faults[0].to_ns = 50 * SECOND, |_| true),
        lighten(&long, |run| run.outages.push(outage(25, 140)), |_| true),
        lighten(&long, |run| run.outages.push(outage(25, 141)), |_| true),
        lighten(&[long[0], ("at = \"30s\"", "when = { before = 'Produce' }")], |_| (), |_| true),
        lighten(&[], |run| run.simulated_ns += 60 * SECOND, |_| true),
        lighten(&[], |run| run.simulated_ns += 61 * SECOND, |_| true),
    ];
    let expected = [
        "",
        "workload.1.rate=20/s",
        "workload.1.rate=100/s",
        "workload.2.rate=1/s workload.3.rate=20/s",
        "duration=40s",
        "duration=1m",
        "duration=150s",
        "",
        "",
        "",
        "settle=30s",
    ];
    assert_eq!(found, expected);
}

#[test]
fn safeguards_have_grades_and_changes_have_prices() {
    let scenario = read(SCENARIO);
    let mut table = Table::default();
    let changes = [
        ("acks", "-1", "1"),
        ("acks", "1", "unset"),
        ("isolation.level", "read_committed", "unset"),
        ("min.insync.replicas", "1", "1"),
        ("min.insync.replicas", "2", "3"),
        ("min.insync.replicas", "3", "2"),
        ("min.insync.replicas", "3", "1"),
        ("transaction.state.log.min.isr", "1", "2"),
        ("transaction.state.log.min.isr", "2", "1"),
        ("transaction.state.log.min.isr", "3", "2"),
        ("other.min.isr", "3", "2"),
        ("other.min.isr", "4", "2"),
        ("offsets.topic.replication.factor", "3", "4"),
        ("offsets.topic.replication.factor", "4", "3"),
        ("replica.fetch.replication.bytes", "1", "2"),
        ("flush.messages", "100", "1"),
        ("flush.messages", "100", "100"),
        ("flush.max.retries", "100", "200"),
        ("log.flush.interval.ms", "100", "unset"),
        ("message.timestamp.after.max.ms", "1", "2"),
        ("retention.ms", "1", "2"),
        ("log.retention.hours", "2", "1"),
        ("buffer.memory", "1", "2"),
        ("buffer.memory", "2", "1"),
        ("session.timeout.ms", "1", "2"),
        ("session.timeout.ms", "2", "1"),
        ("max.block.ms", "2s", "1"),
    ];
    for (name, from, to) in changes {
        let traits = [
            ("graded", safety::is_graded(name)),
            ("timeout", safety::is_timeout(name)),
            ("weakens", safety::weakens(name, from, to)),
            ("unattainable", safety::is_unattainable(&scenario, name, from)),
            ("restores-margin", safety::restores_margin(&scenario, name, from, to)),
        ];
        let traits =
            Vec::from_iter(traits.iter().filter(|(_, holds)| *holds).map(|(name, _)| *name)).join(" ");
        let (grades, safest) =
            (safety::other_grades(name, from), [2, 5].map(|brokers| safety::safest(name, brokers)));
        table.fact(
            format!(
                "{name} {from} to {to}: {traits}; grades {grades:?}, safest {safest:?}, ms {:?}",
                safety::millis(name, from)
            )
            .replace('"', ""),
        );
        if let Some(price) = safety::price(name, from, to) {
            table.words(format!("{name} {from} to {to}: {price}"));
        }
    }
    table.check("safeguards");
}
