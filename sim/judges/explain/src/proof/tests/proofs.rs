//! Whole proofs, from the suspects of a scenario to its fixes.

use trial_run_record::{AimedFault, CauseRecord, ReservationKind};
use trial_sorted::SortedSet;

use super::made_up::*;
use super::*;

const UNCLEAN: &str = "unclean.leader.election.enable";

impl Table {
    fn prove(&mut self, title: &str, mut system: MadeUp<'_>) {
        let why = system.prove();
        let chain = &why.chains[0];
        let proof = chain.proof.clone().unwrap_or_default();
        self.case(title);
        self.words(format!("{}\n  short: {}", chain.headline, chain.cause));

        for cause in &proof.causes {
            assert!(
                system.made.iter().any(|run| run.edit == cause.undone_by),
                "{title}: {cause:?} was not run"
            );
            self.fact(format!(
                "cause {:?} {} {:?}, undone by {}",
                cause.kind,
                cause.name,
                cause.role,
                text(&cause.undone_by)
            ));
            self.words(format!("  evidence: {}", cause.evidence));
        }
        for fix in why.fixes.iter().flatten() {
            assert!(system.made.iter().any(|run| run.edit == fix.edit), "{title}: {fix:?} was not run");
            let risk = if fix.trades_safety { ", unsafe" } else { "" };
            self.fact(format!("fix {} in {} runs{risk}", text(&fix.edit), fix.runs));
            self.words(format!("  fix: {}", fix.what));
        }
        proof.guesses.iter().for_each(|guess| self.words(format!("  {guess}")));
        self.words(format!(
            "  without each fault: {:?}",
            Vec::from_iter(why.faults.iter().flat_map(|fault| &fault.without))
        ));

        let mattered = Vec::from_iter(why.faults.iter().map(|fault| fault.mattered));
        let Chain { faults, settings, .. } = chain;
        self.fact(format!("named {faults:?} {settings:?}, mattered {mattered:?}, ruled out {:?}, left out {:?}, guesses {}", proof.ruled_out, proof.left_out, proof.guesses.len()).replace('"', ""));

        let effort = why.effort.unwrap();
        let made = &system.made;
        assert!(effort.reruns as usize == made.len() && effort.reruns <= effort.reruns_max, "{title}");
        let light = made.iter().filter(|run| is_light(run)).count();
        let seeds = SortedSet::from_iter(made.iter().map(|run| run.seed)).len();
        let forks: usize = made.iter().map(|run| run.forks.len()).sum();
        self.fact(format!(
            "runs {} (light {light}, stopped {}, seeds {seeds}, forks {forks}), announced {}, cut short {:?}, fixes sought {}",
            made.len(),
            system.stopped,
            system.announced,
            effort.cut_short,
            why.fixes.is_some()
        ));
    }
}

fn is_weak(run: &Repetition) -> bool {
    !sets(run, "acks=all")
}

fn lingers(run: &Repetition) -> bool {
    !sets(run, "linger.ms=unset")
}

fn with_step(system: &mut MadeUp<'_>) {
    system.scenario += "admin = [{ at = '22s', add_partitions = { orders = 2 } }]";
}

fn has_step(run: &Repetition) -> bool {
    !sets(run, "admin.1.enabled=false")
}

/// Adds a bug of Kafka that struck at a time, and that the chain blames.
fn with_bug(system: MadeUp<'_>, at_s: u64) -> MadeUp<'_> {
    let bug = move || CauseRecord {
        name: "clock-behind".to_owned(),
        kafka_fault: None,
        title: String::new(),
        at_ns: at_s * SECOND,
        evidence: Vec::new(),
        count: 1,
        violations: 1,
        allowed: false,
    };
    system
        .and(move |_, record| record.causes.push(bug()))
        .with(|system| blame(&mut system.chain, "clock-behind"))
}

#[test]
fn causes() {
    let mut table = Table::default();

    table.prove("a fault and a setting", MadeUp::losing(|run| has(run, 2) && is_weak(run)));
    table.prove("either fault", MadeUp::losing(|run| (has(run, 1) || has(run, 2)) && is_weak(run)));
    table.prove("both faults", MadeUp::losing(|run| has(run, 1) && has(run, 2) && is_weak(run)));
    table.prove(
        "two faults and a step",
        MadeUp::losing(|run| has(run, 1) && has(run, 2) && has_step(run) && is_weak(run)).with(with_step),
    );
    table.prove("a later fault brings it to light", MadeUp::losing(|run| has(run, 3) && is_weak(run)));
    table.prove("a weak setting hides a fault", MadeUp::losing(|run| has(run, 2) || is_weak(run)));
    table.prove("a setting of the file", MadeUp::losing(lingers));
    table.prove(
        "a setting of the file beside a linked one",
        MadeUp::losing(|run| lingers(run) && is_weak(run)),
    );
    let halved =
        |run: &Repetition, record: &mut RunRecord| record.lost_records /= if has(run, 1) { 1 } else { 2 };
    table.prove("a fault doubles it", MadeUp::losing(is_weak).and(halved));
    table.prove(
        "a fault without a link doubles it",
        MadeUp::losing(is_weak).and(halved).with(|system| system.chain.faults = vec![2]),
    );

    let blocks = |run: &Repetition| !sets(run, "max.block.ms=240000");
    let decided = |system: &mut MadeUp<'_>, effect| {
        decide(&mut system.chain, "max.block.ms=60000", "240000", effect, &["produce-0"])
    };
    table.prove(
        "only a timeout",
        MadeUp::losing(blocks).with(|system| decided(system, DecisionEffect::GaveUp)),
    );
    table.prove(
        "a fault and a timeout",
        MadeUp::losing(|run| has(run, 2) && blocks(run))
            .with(|system| decided(system, DecisionEffect::GaveUp)),
    );
    table.prove(
        "a timeout hides no cause",
        MadeUp::losing(|run| has(run, 2) && blocks(run) && lingers(run))
            .with(|system| decided(system, DecisionEffect::GaveUp)),
    );
    let backoff = |system: &mut MadeUp<'_>| {
        decide(&mut system.chain, "retry.backoff.ms=100", "25", DecisionEffect::Waited, &["produce-0"])
    };
    table.prove(
        "a fault and a mere default",
        MadeUp::losing(|run| has(run, 2) && !sets(run, "retry.backoff.ms=25")).with(backoff),
    );

    let is_small = |run: &Repetition| {
        !run.edit.set.iter().any(|set| {
            set.key.ends_with("batch.size") && set.value.parse().is_ok_and(|size: u64| size > 16_384)
        })
    };
    let is_spared = |run: &Repetition| sets(run, "cluster.config.replica.fetch.max.bytes=33554432");
    let is_warier = |run: &Repetition| sets(run, "cluster.config.replica.lag.time.max.ms=7500");
    table.prove("a default that left no note", MadeUp::losing(is_small));
    let missed = move |run: &Repetition, record: &mut RunRecord| {
        if !is_small(run) {
            record.reservations.push(ReservationKind::FaultMissed.because("kill".to_owned()));
        }
    };
    table.prove("a default whose change dodges a fault", MadeUp::losing(is_small).and(missed));
    table.prove("a default of the brokers", MadeUp::losing(|run| !is_spared(run)));
    table.prove(
        "a default of the brokers beside a fault",
        MadeUp::losing(|run| has(run, 2) && !is_spared(run)),
    );
    table.prove("a timer that never ran out", MadeUp::failing(|run| has(run, 2) && !is_warier(run)));
    table.prove("the same timer against a loss", MadeUp::losing(|run| has(run, 2) && !is_warier(run)));

    let has_bug = |run: &Repetition| run.edit.fix_bugs.is_empty();
    table.prove(
        "a bug that struck just before",
        with_bug(MadeUp::losing(|run| has_bug(run) && is_weak(run)), 15),
    );
    table.prove("a bug that struck long before", with_bug(MadeUp::losing(has_bug), 14));
    table.prove(
        "a bug that may be luck",
        with_bug(MadeUp::losing(|run| is_weak(run) && (has_bug(run) || !is_own_draw(run))), 14),
    );
    table.prove("a bug that does not matter", with_bug(MadeUp::losing(is_weak), 15));
    table.prove(
        "a damaged file",
        MadeUp::losing(|run| has(run, 2) && is_weak(run))
            .with(|system| blame(&mut system.chain, "damaged-file")),
    );
    table.check("causes");
}

#[test]
fn luck_and_limits() {
    let mut table = Table::default();
    let usual = || MadeUp::losing(|run| has(run, 2) && is_weak(run));

    table.prove("only this seed has it", MadeUp::losing(|run| run.seed == 1 && has(run, 2) && is_weak(run)));
    table
        .prove("only this run has it", MadeUp::losing(|run| is_own_draw(run) && has(run, 2) && is_weak(run)));
    table.prove("every third seed has it", MadeUp::losing(|run| run.seed % 3 == 1 && is_weak(run)));
    let elsewhere = || MadeUp::losing(|run| is_weak(run) && (run.seed != 1 || has(run, 2)));
    table.prove("other seeds need no fault", elsewhere());
    table.prove("the same, without a link", elsewhere().with(|system| system.chain.faults.clear()));
    table.prove(
        "the same, among three events",
        elsewhere().with(|system| system.chain.faults.clear()).with(with_step),
    );
    table.prove("a session", usual().with(|system| system.scope.has_other_seeds = false));
    table.prove(
        "the record stands for its own rerun",
        usual().with(|system| system.scope.has_all_figures = true),
    );
    table.prove("no fix is wanted", usual().with(|system| system.scope.fixes = FixesWanted::None));
    table.prove("it does not repeat", MadeUp::losing(|run| run.forks.is_empty()));

    let reason = |system: &mut MadeUp<'_>| {
        system.chain.blames.push(Blame { suspect: None, clause: "it was slow".to_owned() })
    };
    table.prove(
        "no verdict without a fault",
        MadeUp::losing(|_| true).and(|run, record| record.events *= u64::from(has(run, 1))).with(reason),
    );
    let stuck = |run: &Repetition, record: &mut RunRecord| {
        if !is_weak(run) {
            record.violations.push(violation(Property::Liveness, None));
        }
    };
    table.prove("a safeguard only turns clients away", usual().and(stuck).with(reason));

    table.prove("Ctrl-C", usual().with(|system| system.patience = 17));
    for limit in [0, 5, 20, 30] {
        table.prove(&format!("{limit} runs"), usual().with(|system| system.scope.reruns_max = limit));
    }

    table.prove("a light load", MadeUp::heavy(|run| has(run, 2) && is_weak(run)));
    table.prove("a change helps only a light load", MadeUp::heavy(|run| is_weak(run) || !is_light(run)));
    table.prove("a change helps only the full load", MadeUp::heavy(|run| is_weak(run) || is_light(run)));
    table.prove("the harm needs the full load", MadeUp::heavy(|run| is_weak(run) && !is_light(run)));
    table.prove("one light seed keeps the harm", MadeUp::heavy(|run| is_weak(run) || run.seed == 4));
    table.prove("a setting acts only on many records", MadeUp::heavy(|run| is_light(run) || lingers(run)));
    let is_unlucky = |run: &Repetition| run.seed == 1 && run.edit.set.iter().all(|set| set.key == "acks");
    table.prove("the harm is rare at full size", MadeUp::heavy(|run| is_light(run) || is_unlucky(run)));
    for events in [500, 750, 751] {
        let costly = move |run: &Repetition, record: &mut RunRecord| {
            record.events = if is_light(run) { events } else { 1_000 }
        };
        table.prove(&format!("a light run has {events} of 1,000 events"), MadeUp::heavy(is_weak).and(costly));
    }
    table.check("luck-and-limits");
}

#[test]
fn waits() {
    let mut table = Table::default();
    let seconds = |condition: bool, seconds: u64| u64::from(condition) * seconds;

    table.prove("a fault and a setting", MadeUp::waiting(|run| seconds(has(run, 2) && is_weak(run), 20)));
    table.prove(
        "a setting halves it",
        MadeUp::waiting(|run| seconds(has(run, 2), 10 + seconds(is_weak(run), 10))),
    );
    table.prove(
        "a fault and a setting add to it",
        MadeUp::waiting(|run| seconds(has(run, 2), 12 + seconds(has(run, 1), 4) + seconds(is_weak(run), 4))),
    );
    table.prove(
        "a setting adds too little",
        MadeUp::waiting(|run| seconds(has(run, 2) && lingers(run), 17 + seconds(is_weak(run), 3))),
    );
    table.prove(
        "a setting adds to this seed only",
        MadeUp::waiting(|run| {
            seconds(has(run, 2) && lingers(run), 14 + seconds(is_weak(run) || run.seed == 3, 6))
        }),
    );
    table.prove(
        "seeds differ more than a share",
        MadeUp::waiting(|run| {
            seconds(has(run, 2) && lingers(run), 8 + 2 * run.seed + seconds(is_weak(run), 8))
        }),
    );
    table.prove(
        "a later fault adds to it",
        MadeUp::waiting(|run| seconds(has(run, 2) && lingers(run), 15 + seconds(has(run, 3), 5))),
    );
    table.prove(
        "a setting acts through the later fault",
        MadeUp::waiting(|run| {
            seconds(has(run, 2) && lingers(run), 15 + seconds(has(run, 3) && is_weak(run), 5))
        }),
    );
    table.prove(
        "a later fault makes most of it",
        MadeUp::waiting(|run| seconds(has(run, 2) && is_weak(run), 5 + seconds(has(run, 3), 15))),
    );
    let unlinked = |system: &mut MadeUp<'_>| system.chain.faults.clear();
    table.prove(
        "an early fault without a link doubles it",
        MadeUp::waiting(|run| seconds(is_weak(run), 10 + seconds(has(run, 1), 10))).with(unlinked),
    );
    table.prove(
        "a near fault without a link doubles it",
        MadeUp::waiting(|run| seconds(is_weak(run), 10 + seconds(has(run, 2), 10))).with(unlinked),
    );
    let moves = |run: &Repetition, record: &mut RunRecord| {
        if !is_weak(run) {
            record.unavailability.push(unavailable(50, 70));
        }
    };
    table.prove(
        "a setting only moves it",
        MadeUp::waiting(|run| seconds(is_weak(run) && lingers(run), 20)).and(moves),
    );

    let bounded = |length: fn(&Repetition) -> u64| {
        MadeUp::new(unmet(15 * SECOND), move |run, record| {
            record.outages.push(outage(25, 25 + length(run)));
            record.expectations.push(bound(Subject::LongestOutage, 15 * SECOND, length(run) <= 15));
        })
    };
    table.prove(
        "a setting takes it just over its bound",
        bounded(|run| {
            if !has(run, 2) {
                0
            } else if is_weak(run) {
                20
            } else {
                14
            }
        }),
    );
    table.prove(
        "a setting halves it, but not to its bound",
        bounded(|run| {
            if !lingers(run) {
                0
            } else if is_weak(run) {
                40
            } else {
                18
            }
        }),
    );
    table.check("waits");
}

#[test]
fn fixes() {
    let mut table = Table::default();
    let alone = |run: &Repetition| !sets(run, "min.insync.replicas=2");
    let unflushed = |run: &Repetition| !sets(run, "flush.messages=1");
    let when_fixed = |edit: fn(&mut RunRecord)| {
        MadeUp::losing(is_weak).and(move |run, record| {
            if !is_weak(run) {
                edit(record);
            }
        })
    };

    table.prove(
        "one seed needs a second safeguard",
        MadeUp::losing(|run| is_weak(run) || (run.seed == 4 && alone(run))),
    );
    table.prove("nothing helps one seed", MadeUp::losing(|run| is_weak(run) || run.seed == 4));
    table.prove(
        "a late seed keeps it",
        MadeUp::losing(|run| run.seed != 3 && (is_weak(run) || run.seed == 17)),
    );
    table.prove(
        "an unlikely suspect is the last resort",
        MadeUp::losing(|run| lingers(run) && (is_weak(run) || run.seed == 4)),
    );
    let several = || MadeUp::losing(|run| is_weak(run) && unflushed(run) && alone(run) && lingers(run));
    table.prove("several fixes", several());
    table.prove("the best fix", several().with(|system| system.scope.fixes = FixesWanted::Best));
    let bolder = |run: &Repetition| {
        !sets(run, "buffer.memory=32000") && (run.seed == 4 || !sets(run, "buffer.memory=4000"))
    };
    table.prove(
        "one seed needs a bolder change",
        MadeUp::losing(bolder).with(|system| blame(&mut system.chain, "buffer.memory=1000")),
    );

    let is_safe = |run: &Repetition| has(run, 1) && !sets(run, &format!("{UNCLEAN}=true"));
    let guarded = |system: &mut MadeUp<'_>| blame(&mut system.chain, &format!("{UNCLEAN}=false"));
    table.prove(
        "giving up a safeguard comes last",
        MadeUp::failing(|run| is_safe(run) && lingers(run)).with(guarded),
    );
    let loses = |run: &Repetition, record: &mut RunRecord| {
        record.lost_records = if sets(run, &format!("{UNCLEAN}=true")) { 7 } else { 0 }
    };
    table.prove("only an unsafe change helps", MadeUp::failing(is_safe).with(guarded).and(loses));
    table.prove("a remedy against failures", MadeUp::failing(|run| !sets(run, "cluster.controllers=5")));

    table.prove(
        "it has costs",
        when_fixed(|record| {
            (record.failed_records, record.duplicated_records, record.read_again_records) = (1, 2, 3)
        }),
    );
    table.prove(
        "it breaks a check",
        when_fixed(|record| record.violations.push(violation(Property::Duplicate, None))),
    );
    table.prove(
        "it breaks a bound",
        when_fixed(|record| record.expectations.push(bound(Subject::Failed, 0, false))),
    );
    table.prove(
        "a bound stays broken",
        MadeUp::losing(is_weak).and(|_, record| record.expectations.push(bound(Subject::Failed, 0, false))),
    );
    table.prove(
        "a check stays broken",
        MadeUp::losing(is_weak).and(|_, record| record.violations.push(violation(Property::OneLeader, None))),
    );
    for subject in [Subject::Duplicated, Subject::WriteOutage] {
        let promise = move |run: &Repetition, record: &mut RunRecord| {
            let subject = if is_weak(run) { Subject::Promise } else { subject.clone() };
            record.expectations.push(Expectation {
                id: trial_run_record::Demand::Delivers.id(),
                ..bound(subject, 0, is_weak(run))
            });
        };
        table.prove("it breaks the guarantee", MadeUp::losing(is_weak).and(promise));
    }
    let aimed = |run: &Repetition, record: &mut RunRecord| {
        record.aimed.push(AimedFault { what: String::new(), fired: u64::from(is_weak(run)), first_ns: None })
    };
    table.prove("a fault no longer fires", MadeUp::losing(is_weak).and(aimed));
    let is_moved = |run: &Repetition| run.edit.sets("fault.1.at");
    table.prove("it fails with later faults", MadeUp::losing(|run| is_weak(run) || is_moved(run)));
    table.prove("the same under a light load", MadeUp::heavy(|run| is_weak(run) || is_moved(run)));
    table.check("fixes");
}

#[test]
fn a_short_answer_names_the_same_in_fewer_full_runs() {
    let answer = |mut system: MadeUp<'_>, fixes| {
        system.scope.fixes = fixes;
        let why = system.prove();
        let causes = why.chains[0].proof.iter().flat_map(|proof| &proof.causes);
        let causes = Vec::from_iter(
            causes.inspect(|it| assert!(system.made.iter().any(|run| run.edit == it.undone_by))),
        );
        let named =
            (Vec::from_iter(causes.iter().map(|it| it.name.clone())), text(&why.fixes.unwrap()[0].edit));
        (named, system.made.iter().filter(|run| !is_light(run)).count())
    };
    let both = |system: fn() -> MadeUp<'static>| {
        [FixesWanted::Best, FixesWanted::Several].map(|fixes| answer(system(), fixes))
    };
    fn counted(is_lost: fn(&Repetition) -> bool) -> MadeUp<'static> {
        MadeUp::losing(is_lost).with(|it| it.scenario = SCENARIO.replace("10/s", "1000/s"))
    }

    // Without fault 1 the loss stays, and without lingering it goes only in the run's own seed.
    let [short, full] =
        both(|| counted(|run| has(run, 2) && is_weak(run) && (lingers(run) || run.seed != 1)));
    assert_eq!(short.0, full.0);
    assert!(short.1 <= 5 && full.1 >= 15, "{short:?} {full:?}");

    // The light runs mislead about the only setting, in the run's own seed or in the others. Or they lose too few records.
    let scarce = |run: &Repetition, record: &mut RunRecord| {
        if is_light(run) {
            record.lost_records = 9 * u64::from(is_weak(run));
        }
    };
    let few = [FixesWanted::Best, FixesWanted::Several];
    for [short, full] in [
        few.map(|fixes| answer(counted(|run| has(run, 2) && is_weak(run)).and(scarce), fixes)),
        both(|| counted(|run| is_weak(run) || is_light(run))),
        both(|| counted(|run| is_weak(run) || (is_light(run) && run.seed != 1))),
    ] {
        assert_eq!(short.0, full.0);
        assert_eq!(short.0.1, "acks=all");
    }
}
