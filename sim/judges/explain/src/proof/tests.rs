//! Proofs in made-up systems, whose true causes are known.

use std::cell::RefCell;
use std::hash::{DefaultHasher, Hash, Hasher};

use trial_node::{DecisionEffect, Pending, Property, Symptom};
use trial_run_record::{
    Blame, CauseRole, DecidedSetting, Expectation, ExpectationId, FaultSpan, FaultWeight, GroupLag, LagBound,
    LagSample, Outage, OutageKind, Proof, RunEdit, Subject, Timeline, Trouble, ViolationFacts,
    ViolationRecord,
};
use trial_sorted::SortedSet;

use super::*;

const SECOND: u64 = 1_000_000_000;
const NOTHING_LOST: &str = "no record is lost";
const SCENARIO: &str = r#"
duration = "40s"
cluster = { nodes = 3 }
topic = [{ name = "orders", partitions = 1, replication_factor = 3 }]
workload = [{ kind = "produce", topic = "orders", rate = "10/s", config = { acks = 1, "linger.ms" = 20 } }]
fault = [{ at = "10s", kill = "broker-1" }, { at = "20s", kill = "broker-2" }, { at = "30s", kill = "broker-3" }]
"#;

/// A system in which a function decides how many records are harmed.
struct MadeUp<'a> {
    trouble: Trouble,
    harmed: &'a dyn Fn(&Repetition) -> u64,
    /// The records per second of its load.
    rate: u32,
    wanted: CuresWanted,
    made: usize,
    /// The number of runs after which the user presses Ctrl-C.
    patience: usize,
}

impl MadeUp<'_> {
    fn record(&self, run: &Repetition) -> RunRecord {
        let harmed = (self.harmed)(run);
        let (lost_records, failed_records) =
            if self.trouble == Trouble::Failed { (0, harmed) } else { (harmed, 0) };
        let bound = Expectation {
            id: ExpectationId::key("lost_max"),
            what: NOTHING_LOST.to_owned(),
            met: harmed == 0,
            found: String::new(),
            subject: Subject::Lost,
        };

        RunRecord {
            seed: run.seed,
            lost_records,
            failed_records,
            events: if is_light(run) { 100 } else { 1_000 },
            expectations: Vec::from_iter(matches!(self.trouble, Trouble::Unmet { .. }).then_some(bound)),
            ..RunRecord::default()
        }
    }

    /// Proves a chain whose harm began at 25 s, and that suspects `setting` and faults 1 and 2.
    fn prove(&mut self, setting: &str, decided: Vec<DecidedSetting>, reruns_max: u32) -> Explanation {
        let chain = Chain {
            harm: "It went wrong".to_owned(),
            trouble: Some(self.trouble.clone()),
            expectations: vec![ExpectationId::key("lost_max")],
            began_ns: Some(25 * SECOND),
            settings: vec![setting.to_owned()],
            blames: vec![Blame {
                suspect: Some(setting.to_owned()),
                clause: format!("{setting} allowed it"),
            }],
            faults: vec![1, 2],
            decided,
            ..Chain::default()
        };
        let weight = |number| FaultWeight {
            number,
            spans: vec![number - 1],
            what: format!("broker-{number} died"),
            ..Default::default()
        };
        let span = |number: u64| FaultSpan {
            from_ns: number * 10 * SECOND,
            to_ns: 0,
            hosts: Vec::new(),
            what: String::new(),
            had_no_effect: false,
        };

        let mut record = self.record(&Repetition { seed: 1, ..Repetition::default() });
        record.timeline = Timeline { faults: [1, 2, 3].map(span).to_vec(), ..Timeline::default() };
        record.why = Some(Explanation {
            chains: vec![chain],
            faults: [1, 2, 3].map(weight).to_vec(),
            ..Default::default()
        });

        let scope = ProofScope {
            reruns_max,
            chains: 1,
            cures: self.wanted,
            has_other_seeds: true,
            has_all_figures: false,
        };
        let text = SCENARIO.replace("10/s", &format!("{}/s", self.rate));
        prove(&mut record, &trial_scenarios::Services::default().read("s.toml", &text).unwrap(), scope, self);
        record.why.unwrap()
    }
}

impl Repeater for MadeUp<'_> {
    fn repeat(&mut self, runs: &[Repetition]) -> Option<Vec<Option<RunRecord>>> {
        self.made += runs.len();
        (self.made <= self.patience).then(|| runs.iter().map(|run| Some(self.record(run))).collect())
    }
}

fn losing(harmed: &dyn Fn(&Repetition) -> u64) -> MadeUp<'_> {
    MadeUp {
        trouble: Trouble::Lost,
        harmed,
        rate: 10,
        wanted: CuresWanted::Several,
        made: 0,
        patience: usize::MAX,
    }
}

fn explain_loss(is_lost: impl Fn(&Repetition) -> bool) -> Explanation {
    losing(&|run| 100 * u64::from(is_lost(run))).prove("acks=1", Vec::new(), 400)
}

fn has(run: &Repetition, fault: usize) -> bool {
    !run.edit.without_faults.contains(&fault)
}

fn texts(edit: &RunEdit) -> Vec<String> {
    edit.set.iter().map(ToString::to_string).collect()
}

fn sets(run: &Repetition, setting: &str) -> bool {
    run.edit.set.iter().any(|it| it.to_string() == setting)
}

fn is_light(run: &Repetition) -> bool {
    run.edit.sets("workload.1.rate")
}

fn proof(why: &Explanation) -> &Proof {
    why.chains[0].proof.as_ref().unwrap()
}

fn causes(why: &Explanation) -> Vec<(&str, CauseRole)> {
    proof(why).causes.iter().map(|cause| (&*cause.name, cause.role)).collect()
}

fn cures(why: &Explanation) -> Vec<String> {
    why.cures.iter().flatten().map(|cure| texts(&cure.edit).join(" ")).collect()
}

#[test]
fn only_what_the_harm_needs_is_a_cause() {
    let why = explain_loss(|run| has(run, 2) && !sets(run, "acks=all"));

    assert_eq!(
        why.chains[0].headline,
        "It went wrong because acks=1 allowed it, after broker-2 died (fault 2)."
    );
    assert_eq!(proof(&why).ruled_out, ["fault 1"]);
    assert_eq!(
        Vec::from_iter(why.faults.iter().map(|it| it.mattered)),
        [Some(false), Some(true), Some(false)]
    );
    assert_eq!(
        why.cures.unwrap()[0].what,
        "Set acks=all. With that, no record is lost in 6 of 6 seeds. Trial measured no large side effect."
    );
}

#[test]
fn a_harm_that_comes_by_chance_has_no_cause_and_no_cure() {
    let mut named = 0;
    let mut doubted = 0;
    for dice in 0..40 {
        let why = explain_loss(|run| {
            let mut hasher = DefaultHasher::new();
            (dice, run.seed, texts(&run.edit), &run.edit.without_faults).hash(&mut hasher);
            let is_untouched = run.seed == 1 && run.edit.set.is_empty() && has(run, 1) && has(run, 2);
            is_untouched || hasher.finish() % 5 < 2
        });
        named += causes(&why).len() + cures(&why).len();
        doubted += proof(&why).guesses.len();
    }

    assert!(doubted > 40, "a single run would often have been taken for proof: {doubted}");
    assert_eq!(named, 0);
}

#[test]
fn causes_are_told_as_each_enough_or_only_together() {
    let either = explain_loss(|run| has(run, 1) || has(run, 2));
    assert_eq!(causes(&either), [("1", CauseRole::Enough), ("2", CauseRole::Enough)]);
    assert!(either.headline().unwrap().ends_with("Each of fault 1 and fault 2 was enough."));

    let both = explain_loss(|run| has(run, 1) && has(run, 2));
    assert!(both.headline().unwrap().ends_with("It took fault 1 and fault 2 together."));
}

#[test]
fn a_later_fault_neither_is_a_cause_nor_hides_one() {
    let why = explain_loss(|run| has(run, 1) || has(run, 3));
    assert_eq!(causes(&why), [("1", CauseRole::Needed)]);
}

#[test]
fn a_weak_setting_does_not_hide_a_fault_that_no_setting_survives() {
    let why = explain_loss(|run| has(run, 2) || !sets(run, "acks=all"));
    assert_eq!(causes(&why), [("2", CauseRole::Enough)]);
    assert!(why.no_safe_cure().unwrap().starts_with("No change that was tried prevents it"));
}

#[test]
fn a_setting_needs_no_rule() {
    let decided = DecidedSetting {
        name: "max.block.ms".to_owned(),
        value: "60000".to_owned(),
        other: "240000".to_owned(),
        effect: DecisionEffect::GaveUp,
        clients: vec!["produce-0".to_owned()],
    };
    let why = losing(&|run| u64::from(!sets(run, "max.block.ms=240000"))).prove("acks=1", vec![decided], 400);
    assert_eq!(why.headline(), Some("It went wrong because max.block.ms=60000 (the default) was too short."));

    let written = explain_loss(|run| !sets(run, "linger.ms=unset"));
    assert_eq!(written.headline(), Some("It went wrong because linger.ms=20 differed from the default."));
}

#[test]
fn a_default_that_left_no_note_is_found_in_few_runs() {
    let is_larger = |run: &Repetition| {
        [65_536, 524_288].iter().any(|it| sets(run, &format!("workload.1.producer.batch.size={it}")))
    };
    let why = explain_loss(|run| !is_larger(run));

    assert_eq!(why.headline(), Some("It went wrong because batch.size=16384 of produce-0 was too low."));
    assert_eq!(cures(&why), ["workload.1.producer.batch.size=65536"]);
    assert!(why.effort.unwrap().reruns < 100);
}

#[test]
fn a_default_of_the_brokers_is_a_cause_only_if_nothing_else_is() {
    let is_spared = |run: &Repetition| sets(run, "cluster.config.replica.fetch.max.bytes=33554432");
    assert_eq!(
        causes(&explain_loss(|run| !is_spared(run))),
        [("replica.fetch.max.bytes=1048576", CauseRole::Needed)]
    );
    assert_eq!(causes(&explain_loss(|run| has(run, 2) && !is_spared(run))), [("2", CauseRole::Needed)]);
}

#[test]
fn a_timer_that_never_ran_out_is_a_cause_beside_the_fault_unless_records_are_lost() {
    let is_warier = |run: &Repetition| sets(run, "cluster.config.replica.lag.time.max.ms=7500");
    let harmed = |run: &Repetition| u64::from(has(run, 2) && !is_warier(run));

    let failed = MadeUp { trouble: Trouble::Failed, ..losing(&harmed) }.prove("acks=1", Vec::new(), 400);
    assert_eq!(
        causes(&failed),
        [("2", CauseRole::Needed), ("replica.lag.time.max.ms=30000", CauseRole::Needed)]
    );
    assert_eq!(causes(&losing(&harmed).prove("acks=1", Vec::new(), 400)), [("2", CauseRole::Needed)]);
}

#[test]
fn a_timeout_that_ran_out_hides_no_cause_and_comes_last() {
    let timeout = "delivery.timeout.ms=120000";
    let fails = |run: &Repetition| has(run, 2) && !sets(run, "delivery.timeout.ms=480000");
    let explain = |fails: &dyn Fn(&Repetition) -> bool| {
        losing(&|run| fails(run).into()).prove(timeout, Vec::new(), 400)
    };

    let why = explain(&|run| fails(run) && !sets(run, "linger.ms=unset"));
    assert!(why.headline().unwrap().ends_with(&format!("(fault 2). Along the way, {timeout} ran out.")));
    assert_eq!(cures(&why), ["linger.ms=unset", "delivery.timeout.ms=480000"]);
    assert!(
        explain(&fails)
            .headline()
            .unwrap()
            .contains(&format!("because broker-2 died (fault 2), and {timeout}"))
    );
}

#[test]
fn a_cure_must_work_in_every_seed() {
    let needs_more =
        explain_loss(|run| !sets(run, "acks=all") || (run.seed == 4 && !sets(run, "min.insync.replicas=2")));
    assert_eq!(cures(&needs_more), ["acks=all min.insync.replicas=2"]);
    assert_eq!(needs_more.cures.unwrap()[0].runs, 20, "one seed was different, so others may be too");

    let hopeless = explain_loss(|run| !sets(run, "acks=all") || run.seed == 4);
    assert_eq!((causes(&hopeless), cures(&hopeless)), (vec![("acks=1", CauseRole::Needed)], vec![]));
}

#[test]
fn a_harm_that_some_seed_lacks_gets_all_seeds() {
    let why = explain_loss(|run| run.seed != 3 && (!sets(run, "acks=all") || run.seed == 17));
    assert_eq!((causes(&why), cures(&why)), (vec![("acks=1", CauseRole::Needed)], vec![]));
}

#[test]
fn a_clear_case_takes_five_other_seeds_and_leaves_unlikely_suspects_untried() {
    let runs = RefCell::new(Vec::new());
    let why = explain_loss(|run| {
        runs.borrow_mut().push(run.clone());
        !sets(run, "acks=all")
    });

    assert!(proof(&why).causes[0].evidence.contains("in 5 of 5 other seeds too, and in none of them"));
    assert_eq!(runs.borrow().iter().map(|run| run.seed).max(), Some(6));
    assert!(!runs.borrow().iter().any(|run| sets(run, "linger.ms=unset")));
}

#[test]
fn an_unlikely_suspect_is_tried_as_a_cure_if_no_other_works() {
    let why = explain_loss(|run| !sets(run, "linger.ms=unset") && (!sets(run, "acks=all") || run.seed == 4));
    assert_eq!(
        (causes(&why), cures(&why)),
        (vec![("acks=1", CauseRole::Needed)], vec!["linger.ms=unset".to_owned()])
    );
}

/// Proves a broken `lost_max` under a load of 1,000 records a second. Returns the runs at that load too.
fn explain_heavy_loss(is_lost: impl Fn(&Repetition) -> bool) -> (Explanation, Vec<Repetition>) {
    let runs = RefCell::new(Vec::new());
    let harmed = |run: &Repetition| {
        runs.borrow_mut().extend((!is_light(run)).then(|| run.clone()));
        u64::from(is_lost(run))
    };
    let trouble = Trouble::Unmet { what: NOTHING_LOST.to_owned() };
    let why = MadeUp { trouble, rate: 1_000, ..losing(&harmed) }.prove("acks=1", Vec::new(), 400);
    (why, runs.into_inner())
}

#[test]
fn other_seeds_get_a_light_load_and_the_own_seed_the_full_one() {
    let (why, full) = explain_heavy_loss(|run| has(run, 2) && !sets(run, "acks=all"));

    assert_eq!(causes(&why), [("2", CauseRole::Needed), ("acks=1", CauseRole::Needed)]);
    assert!(proof(&why).causes[1].evidence.ends_with("all those runs were made with 1/50 of the load."));
    assert!(why.cures.unwrap()[0].what.contains("in 6 of 6 seeds (5 of them with 1/50 of the load)"));
    assert!(full.iter().all(|run| run.seed == 1) && full.iter().any(|run| sets(run, "acks=all")));
}

#[test]
fn a_light_load_neither_makes_nor_hides_a_cause() {
    let (only_lightly, _) = explain_heavy_loss(|run| !(sets(run, "acks=all") && is_light(run)));
    assert_eq!((causes(&only_lightly), cures(&only_lightly)), (vec![], vec![]));

    let (only_in_full, _) = explain_heavy_loss(|run| !sets(run, "acks=all") || is_light(run));
    assert_eq!(causes(&only_in_full), [("acks=1", CauseRole::Needed)]);
    assert!(only_in_full.cures.unwrap()[0].what.contains("in 6 of 6 seeds."));

    let (needs_load, _) = explain_heavy_loss(|run| !sets(run, "acks=all") && !is_light(run));
    assert!(proof(&needs_load).causes[0].evidence.ends_with("and in none of them with this change."));
}

#[test]
fn a_cause_that_fails_in_one_light_seed_is_confirmed_in_more_of_those() {
    let (why, full) = explain_heavy_loss(|run| has(run, 2) || run.seed == 4);
    assert_eq!(causes(&why), [("2", CauseRole::Needed)]);
    assert!(proof(&why).causes[0].evidence.contains("in 8 of 8 other seeds too, and in 1 of them"));
    assert!(full.iter().all(|run| run.seed == 1));
}

#[test]
fn a_cure_that_fails_in_one_seed_is_tried_at_full_size_only_in_that() {
    let (why, full) = explain_heavy_loss(|run| !sets(run, "acks=all") || run.seed == 4);
    assert_eq!(cures(&why), [""; 0]);
    assert_eq!(SortedSet::from_iter(full.iter().map(|run| run.seed)), SortedSet::from([1, 4]));
}

#[test]
fn the_best_cure_is_the_first_of_several_and_takes_fewer_runs() {
    let harmed = |run: &Repetition| u64::from(!sets(run, "acks=all") && !sets(run, "flush.messages=1"));
    let [(best, fewer), (several, more)] = [CuresWanted::Best, CuresWanted::Several].map(|wanted| {
        let mut system = MadeUp { wanted, ..losing(&harmed) };
        (cures(&system.prove("acks=1", Vec::new(), 400)), system.made)
    });
    assert_eq!((&best[..], several.len()), (&several[..1], 2));
    assert!(fewer < more);
}

#[test]
fn a_setting_that_acts_only_on_many_records_is_found() {
    let (why, _) = explain_heavy_loss(|run| is_light(run) || !sets(run, "min.insync.replicas=2"));
    assert_eq!(cures(&why), ["min.insync.replicas=2"]);

    let (why, _) = explain_heavy_loss(|run| is_light(run) || !sets(run, "linger.ms=unset"));
    assert_eq!(causes(&why), [("linger.ms=20", CauseRole::Needed)]);
}

#[test]
fn light_runs_do_not_vouch_for_a_harm_that_is_rare_at_full_size() {
    // The safeguard that the chain leads to is trusted even for a rare harm, so here it must not help.
    let is_unlucky = |run: &Repetition| run.seed == 1 && run.edit.set.iter().all(|it| it.key == "acks");
    let (why, _) = explain_heavy_loss(|run| is_light(run) || is_unlucky(run));
    assert_eq!(cures(&why), [""; 0]);
}

#[test]
fn a_safeguard_is_no_cause_and_giving_it_up_comes_last() {
    let unclean = "unclean.leader.election.enable";
    let explain = |is_safe_cure: &dyn Fn(&Repetition) -> bool| {
        let fails = |run: &Repetition| {
            u64::from(has(run, 1) && !sets(run, &format!("{unclean}=true")) && !is_safe_cure(run))
        };
        MadeUp { trouble: Trouble::Failed, ..losing(&fails) }.prove(
            &format!("{unclean}=false"),
            Vec::new(),
            400,
        )
    };

    let why = explain(&|run| sets(run, "linger.ms=unset"));
    assert_eq!(cures(&why), ["linger.ms=unset".to_owned(), format!("{unclean}=true")]);
    let unsafe_fix = &why.cure_lines()[1];
    assert!(unsafe_fix.starts_with("!  ") && unsafe_fix.contains("trades safety for availability"));

    let why = explain(&|_| false);
    assert_eq!(causes(&why), [("1", CauseRole::Needed)]);
    assert_eq!(why.cure_lines()[0], "No safe change that was tried prevents it.");
}

#[test]
fn a_proof_that_is_cut_short_keeps_what_it_has() {
    let harmed = |run: &Repetition| u64::from(has(run, 2) && !sets(run, "acks=all"));
    let mut interrupted = MadeUp { patience: 17, ..losing(&harmed) };
    let why = interrupted.prove("acks=1", Vec::new(), 400);
    assert_eq!(causes(&why), [("2", CauseRole::Needed)]);
    assert!(proof(&why).guesses[0].contains("acks=1"));
    assert_eq!((why.effort.unwrap().cut_short, why.cures), (Some(CutShort::Interrupted), None));

    for limit in [0, 1, 5, 20, 26] {
        let mut system = losing(&harmed);
        let effort = system.prove("acks=1", Vec::new(), limit).effort.unwrap();
        assert!(system.made <= limit as usize, "{} of {limit}", system.made);
        assert_eq!((effort.reruns as usize, effort.cut_short), (system.made, Some(CutShort::Limit)));
    }
}

fn violating(property: Property, symptom: Option<Symptom>) -> RunRecord {
    let violation = ViolationRecord {
        property: property.to_string(),
        at_ns: 0,
        evidence: Vec::new(),
        trace: Vec::new(),
        expected: false,
        cause: None,
        facts: ViolationFacts::new(property, symptom.map(|it| Pending::new(it, "it is stuck"))),
    };
    RunRecord { violations: vec![violation], ..RunRecord::default() }
}

fn stuck(symptom: Symptom) -> RunRecord {
    violating(Property::Liveness, Some(symptom))
}

#[test]
fn a_consumer_has_not_caught_up_while_records_stay_unread() {
    let [behind, leaderless] = [Symptom::ConsumerBehind, Symptom::NoQuorumLeader].map(stuck);
    let unread = violating(Property::UnseenAfterHeal, None);
    let chain =
        Chain { trouble: Some(Trouble::Violation { property: "liveness".to_owned() }), ..Chain::default() };

    assert!(harm::Harm::of(&chain, &behind).unwrap().shows_in(&unread));
    assert!(!harm::Harm::of(&chain, &leaderless).unwrap().shows_in(&unread));
}

#[test]
fn a_service_that_lags_is_not_the_harm_of_a_cluster_without_a_leader() {
    let [leaderless, lagging] = [Symptom::NoQuorumLeader, Symptom::ServiceBehind].map(stuck);
    let chain =
        Chain { trouble: Some(Trouble::Violation { property: "liveness".to_owned() }), ..Chain::default() };

    let harm = harm::Harm::of(&chain, &leaderless).unwrap();
    assert!(!harm.shows_in(&lagging) && harm.shows_in(&stuck(Symptom::NoLeader)));
    assert!(harm.at_any_time().shows_in(&lagging));
    assert!(harm::Harm::of(&chain, &lagging).unwrap().shows_in(&lagging));
}

/// A run with faults at 10 s and 60 s, and with outages of 5 s, each given by its start in s and the index of its fault.
fn with_outages(outages: &[(u64, usize)]) -> RunRecord {
    let fault = |at: u64| FaultSpan {
        from_ns: at * SECOND,
        to_ns: (at + 40) * SECOND,
        hosts: Vec::new(),
        what: String::new(),
        had_no_effect: false,
    };
    let outages = outages.iter().map(|&(at, fault)| Outage {
        kind: OutageKind::Topic,
        name: "orders".to_owned(),
        partitions: vec!["orders-0".to_owned()],
        from_ns: at * SECOND,
        to_ns: Some((at + 5) * SECOND),
        reasons: Vec::new(),
        faults: vec![fault],
        unnoticed: false,
    });

    let timeline = Timeline { faults: [10, 60].map(fault).to_vec(), ..Timeline::default() };
    RunRecord { outages: outages.collect(), timeline, ..RunRecord::default() }
}

#[test]
fn an_outage_stays_if_it_only_moves_or_if_its_like_remains() {
    let trouble = Trouble::Outage {
        kind: OutageKind::Topic,
        name: "orders".to_owned(),
        partition: Some("orders-0".to_owned()),
        from_ns: 40 * SECOND,
        to_ns: 45 * SECOND,
    };
    let chain = Chain { trouble: Some(trouble), ..Chain::default() };
    let stays = |before: &[(u64, usize)], after: &[(u64, usize)]| {
        Harm::of(&chain, &with_outages(before)).unwrap().shows_in(&with_outages(after))
    };

    assert!(stays(&[(40, 0)], &[(20, 0)]));
    assert!(stays(&[(20, 0), (40, 0)], &[(20, 0)]));
    assert!(!stays(&[(40, 0), (70, 1)], &[(70, 1)]), "that is the other fault's outage");
    assert!(!stays(&[(40, 0), (70, 1)], &[(90, 1)]));
}

fn read(text: &str) -> Scenario {
    trial_scenarios::Services::default().read("s.toml", text).unwrap()
}

#[test]
fn a_fix_for_a_full_disk_raises_nothing_and_names_what_it_sets() {
    let scenario = read(
        r#"duration = "10s"
cluster = { nodes = 1, config = { "log.retention.bytes" = 2500000, "log.segment.bytes" = 100000, "log.segment.delete.delay.ms" = 600 } }
machine.disk_size = "5MB"
topic = [{ name = "t", partitions = 3, replication_factor = 1 }]"#,
    );
    let record =
        RunRecord { failed_records: 1, full_disks: vec!["broker-1".to_owned()], ..RunRecord::default() };
    let chain = Chain { trouble: Some(Trouble::Failed), ..Chain::default() };
    let retention = space::suspects(&scenario, &record, &Harm::of(&chain, &record).unwrap()).remove(0);

    assert!(retention.clause.contains("for each partition, so a broker with 3 partitions may keep 7.50 MB"));
    let [mild, bold] = &retention.changes[..] else { panic!("{retention:?}") };
    assert_eq!(mild.as_order(), "Set retention.bytes=416666 and log.retention.check.interval.ms=1000");
    assert!(bold.as_order().contains("segment.bytes=52083"));
}

#[test]
fn a_throttle_is_only_tried_in_the_direction_that_its_clause_tells() {
    let scenario = read(
        r#"duration = "10s"
cluster = { nodes = 2, config = { "leader.replication.throttled.rate" = 2000 } }
machine.nic = "1MB/s"
topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
admin = [{ at = "5s", reassign = { "t-0" = ["broker-2"] } }]"#,
    );
    let held = DecidedSetting {
        name: "leader.replication.throttled.rate".to_owned(),
        value: "2000".to_owned(),
        other: "8000".to_owned(),
        effect: DecisionEffect::Refused,
        clients: Vec::new(),
    };

    assert_eq!(throttle::too_high(&scenario).unwrap().changes, []);
    let too_low = throttle::too_low(&scenario, &Chain { decided: vec![held], ..Chain::default() }).unwrap();
    assert_eq!(
        texts(&too_low.changes[0].edit),
        ["leader", "follower"].map(|side| format!("{side}.replication.throttled.rate=8000"))
    );
}

#[test]
fn the_costs_of_a_busy_machine_are_linked_suspects() {
    let scenario =
        read(&format!("{SCENARIO}machine = {{ type = 'm6i.2xlarge', filesystem = 'ext4', cores = 2 }}"));
    let busy = Blame { suspect: Some(BUSY_MACHINE.to_owned()), clause: String::new() };
    let mut suspects = machine::suspects(&scenario, &Chain { blames: vec![busy], ..Chain::default() });
    suspect::keep_usable(&scenario, &mut suspects);

    let linked = suspects.iter().filter(|it| it.standing == Standing::Linked);
    let tried = Vec::from_iter(linked.flat_map(|it| texts(&it.changes[0].edit)));
    assert_eq!(tried, ["machine.filesystem=xfs", "machine.cores=20"]);
    assert_eq!(suspects.len(), 4, "the CPUs and the disks of the type can be tried too");
}

#[test]
fn a_single_cause_is_not_told_as_one_of_several() {
    let why = explain_loss(|run| has(run, 2) || !sets(run, "acks=all"));
    assert_eq!(why.headline(), Some("It went wrong because broker-2 died (fault 2)."));
}

#[test]
fn more_servers_and_static_members_are_tried_against_failed_sends() {
    let scenario = read(
        r#"duration = "10s"
cluster = { nodes = 1, config = { "offsets.topic.replication.factor" = 1 } }
topic = [{ name = "t", partitions = 1, replication_factor = 1 }]
workload = [{ kind = "consume", topic = "t", group = "g" }]"#,
    );
    let record = RunRecord { failed_records: 1, ..RunRecord::default() };
    let chain = Chain { trouble: Some(Trouble::Failed), ..Chain::default() };

    let suspects = remedies::suspects(&scenario, &record, &chain, &Harm::of(&chain, &record).unwrap());
    let tried =
        Vec::from_iter(suspects.iter().flat_map(|it| &it.changes).map(|it| texts(&it.edit).join(" ")));
    for remedy in ["cluster.controllers=3", "cluster.nodes=3", "group.instance.id=member"] {
        assert!(tried.iter().any(|it| it == remedy), "{remedy} is not in {tried:?}");
    }
}

#[test]
fn only_the_lag_of_its_own_group_ends_a_repetition_early() {
    let question = RerunQuestion {
        ask_at_ns: 0,
        ask_until_ns: SECOND,
        measure: question::Measure::Lag("billing".to_owned()),
        others: Default::default(),
        above: 100,
        at_most: u64::MAX,
        spoiled_above: None,
    };
    let is_decided = |group: &str| {
        let lag = GroupLag {
            group: group.to_owned(),
            name: format!("group {group}"),
            topics: Vec::new(),
            bound: LagBound::Records(100),
            expected: false,
            samples: vec![LagSample { records: 500, ..LagSample::default() }],
            partitions: Vec::new(),
            changes: Vec::new(),
        };
        question.is_decided_by(&RunRecord { lags: vec![lag], ..RunRecord::default() })
    };
    assert_eq!(["billing", "audit"].map(is_decided), [true, false]);
}
