//! Generates small systems with planted causes. A proof must name exactly those, in any order of the suspects.
//!
//! Beside its causes, a system has suspects that do nothing, a later fault that does the same harm, and suspects whose
//! change removes the harm only by luck. Some seeds may lack the harm.

use std::hash::{DefaultHasher, Hash, Hasher};

use trial_run_record::{CauseRole, Fix, Proof};
use trial_sorted::SortedSet;

use super::made_up::{MadeUp, SCOPE, has, is_own_draw, own_run};
use super::*;
use crate::proof::suspect::Change;

const SYSTEMS: u64 = 150;
const ORDERS: u64 = 3;
const LATE_FAULT: usize = 9;

struct Dice(u64);

impl Dice {
    fn roll(&mut self, sides: usize) -> usize {
        let mut hasher = DefaultHasher::new();
        self.0.hash(&mut hasher);
        self.0 = hasher.finish();
        (self.0 % sides as u64) as usize
    }

    fn shuffle<T>(&mut self, items: &mut [T]) {
        for index in 1..items.len() {
            items.swap(index, self.roll(index + 1));
        }
    }
}

/// Suspects of which the harm needs all, or any one.
#[derive(Debug)]
struct Planted {
    suspects: Vec<Suspect>,
    role: CauseRole,
}

#[derive(Debug)]
struct System {
    faults: Planted,
    settings: Planted,
    lucky: Vec<Suspect>,
    idle: Vec<Suspect>,
    /// The seeds that are multiples of this lack the harm.
    spared_seeds: u64,
}

fn fault_suspect(number: usize, standing: Standing) -> Suspect {
    let edit = RunEdit { without_faults: vec![number], ..RunEdit::default() };
    let change = Change::without(edit, format!("fault {number}"));
    let at_s = if number == LATE_FAULT { 30 } else { 10 + number as u64 };
    Suspect {
        at_ns: Some(at_s * SECOND),
        ..Suspect::new(SuspectKind::Fault, number, format!("f{number}"), standing, vec![change])
    }
}

fn setting_suspect(number: usize, standing: Standing) -> Suspect {
    let change = Change::setting(&format!("s{number}"), "off");
    Suspect::setting(format!("s{number}=on"), format!("s{number}"), standing, vec![change])
}

fn is_present(suspect: &Suspect, run: &Repetition) -> bool {
    !run.edit.includes(&suspect.changes[0].edit)
}

impl Planted {
    fn take(dice: &mut Dice, pool: &mut Vec<Suspect>) -> Planted {
        dice.shuffle(pool);
        let suspects = pool.split_off(pool.len() - dice.roll(4));
        let role =
            if suspects.len() > 1 && dice.roll(2) == 0 { CauseRole::Enough } else { CauseRole::Needed };
        Planted { suspects, role }
    }

    fn holds_in(&self, run: &Repetition) -> bool {
        match self.role {
            CauseRole::Enough => self.suspects.iter().any(|suspect| is_present(suspect, run)),
            _ => self.suspects.iter().all(|suspect| is_present(suspect, run)),
        }
    }
}

impl System {
    fn generate(dice: &mut Dice) -> System {
        let mut standing = || [Standing::Linked, Standing::Noted][dice.roll(2)];
        let mut all_faults = Vec::from_iter((1..=5).map(|number| fault_suspect(number, standing())));
        let mut all_settings = Vec::from_iter((1..=6).map(|number| setting_suspect(number, standing())));

        let faults = Planted::take(dice, &mut all_faults);
        let mut settings = Planted::take(dice, &mut all_settings);
        // Settings that hide each other are only sought among those that the chain leads to.
        if settings.role == CauseRole::Enough {
            settings.suspects.iter_mut().for_each(|suspect| suspect.standing = Standing::Linked);
        }

        let mut idle = [all_faults, all_settings].concat();
        dice.shuffle(&mut idle);
        let lucky = idle.split_off(idle.len() - dice.roll(3));
        idle.extend([setting_suspect(7, Standing::Present), setting_suspect(8, Standing::Remedy)]);
        idle.push(fault_suspect(LATE_FAULT, Standing::Linked));
        System { faults, settings, lucky, idle, spared_seeds: [u64::MAX, 4, 2][dice.roll(3)] }
    }

    fn is_harmed(&self, run: &Repetition) -> bool {
        let has_luck = is_own_draw(run) && self.lucky.iter().any(|suspect| !is_present(suspect, run));
        let is_struck = self.faults.holds_in(run) || has(run, LATE_FAULT);
        is_struck && self.settings.holds_in(run) && !has_luck && !run.seed.is_multiple_of(self.spared_seeds)
    }

    fn causes(&self) -> SortedSet<String> {
        let named = |planted: &Planted| {
            Vec::from_iter(
                planted.suspects.iter().map(|suspect| format!("{} {:?}", suspect.name, planted.role)),
            )
        };
        [named(&self.faults), named(&self.settings)].concat().into_iter().collect()
    }

    /// Each setting that is needed has a fix of its own. Those that are each enough have one together.
    fn fixes(&self) -> SortedSet<SortedSet<String>> {
        let edits = self.settings.suspects.iter().map(|suspect| text(&suspect.changes[0].edit));
        match self.settings.role {
            CauseRole::Enough => [edits.collect()].into(),
            _ => edits.map(|edit| [edit].into()).collect(),
        }
    }
}

/// Proves a loss with these suspects, and seeks its fixes.
fn prove_loss(
    scenario: &Scenario,
    suspects: &[Suspect],
    is_lost: impl Fn(&Repetition) -> bool,
) -> (Proof, Vec<Fix>) {
    let mut made_up = MadeUp::losing(is_lost);
    let record = made_up.record(&own_run());
    let chain = chain(Trouble::Lost);
    let harm = Harm::of(&chain, &record).unwrap();

    let mut lab = Lab::new(scenario, &record, SCOPE, &mut made_up);
    lab.limit = 1_000;
    let mut investigation = Investigation::new(&harm, suspects.to_vec(), chain.began_ns, true);
    investigation.run(&mut lab, Vec::new()).unwrap();
    let proof = investigation.conclude(&chain).proof.unwrap();

    let mut fixes = Vec::new();
    fixes::find(&mut investigation, &mut lab, SCOPE, &[], &mut fixes).unwrap();
    (proof, fixes)
}

#[test]
fn a_proof_names_exactly_the_planted_causes_and_their_fixes() {
    let scenario = read(SCENARIO);
    let mut shapes = SortedSet::new();

    for seed in 0..SYSTEMS {
        let dice = &mut Dice(seed);
        let system = System::generate(dice);
        let mut suspects =
            [&system.faults.suspects[..], &system.settings.suspects, &system.lucky, &system.idle].concat();
        shapes.insert([&system.faults, &system.settings].map(|planted| planted.role == CauseRole::Enough));

        for _ in 0..ORDERS {
            dice.shuffle(&mut suspects);
            let (proof, fixes) = prove_loss(&scenario, &suspects, |run| system.is_harmed(run));

            let causes = SortedSet::from_iter(
                proof.causes.iter().map(|cause| format!("{} {:?}", cause.name, cause.role)),
            );
            let fixes = SortedSet::from_iter(fixes.iter().map(|fix| SortedSet::from_iter(parts(&fix.edit))));
            assert_eq!((causes, fixes), (system.causes(), system.fixes()), "system {seed}: {system:#?}");
        }
    }
    assert_eq!(shapes.len(), 4);
}

#[test]
fn a_harm_that_comes_by_chance_has_no_cause_and_no_fix() {
    let scenario = read(SCENARIO);
    let suspects = [
        fault_suspect(1, Standing::Linked),
        fault_suspect(2, Standing::Linked),
        setting_suspect(1, Standing::Linked),
        setting_suspect(2, Standing::Present),
    ];

    let mut doubted = 0;
    for dice in 0..20 {
        let (proof, fixes) = prove_loss(&scenario, &suspects, |run| {
            let mut hasher = DefaultHasher::new();
            (dice, run.seed, parts(&run.edit)).hash(&mut hasher);
            (run.seed == 1 && run.edit == RunEdit::default()) || hasher.finish() % 5 < 2
        });

        assert_eq!((proof.causes, fixes), (Vec::new(), Vec::new()), "dice {dice}");
        doubted += proof.guesses.len();
    }
    assert!(doubted > 20, "a single run would often have been taken for proof: {doubted}");
}
