//! Finds the changes that prevent a harm in the whole run and in every seed that is tried.
//!
//! A fix removes the first harm in the run's own seed and in those after it. Five are enough if all of them have the
//! harm and the change works in each. Otherwise luck plays a part, and there are 19; a large run gets as few as 7.
//! If no bound fails, halving a wait is enough. A change that does less work is no fix. If a seed
//! still has the harm, the safeguards that it needs are added.
//!
//! The cost is what got worse in the worst seed, or for a typical write in the median one. A fix that trades
//! safety for availability comes last.

use std::rc::Rc;

use trial_run_record::layout::sentences;
use trial_run_record::{
    CauseRole, CutShort, ExpectationId, Fix, ReservationKind, RunEdit, RunRecord, Subject, SuspectKind,
};
use trial_sorted::Sort;

use super::causes::Investigation;
use super::cost::costs;
use super::harm::{Harm, Relief, new_violations};
use super::lab::{Draw, Lab, Outcome};
use super::light::Lightening;
use super::luck::{BATCH, Family, Sample, chance};
use super::moved::MovedFaults;
use super::question::was_stopped;
use super::suspect::{Change, Standing};
use super::work::{puts_off_failures, shirks};
use super::{FixesWanted, ProofScope};

const FIXES_MAX: usize = 3;
const REMEDY_RANK: u8 = 2;
/// The number of runs in which a fix is tried if luck plays a part and the limit allows.
const RUNS: usize = 20;
/// The fewest that are worth reporting then.
const RUNS_MIN: usize = 8;
/// The highest chance with which a change that undoes no proved cause may pass by luck. It is laxer than that for
/// causes, because a fix claims only what its runs showed.
const CHANCE_MAX: f64 = 0.03;
/// The most times that a change is extended because some seed has the harm for another reason.
const EXTENSIONS_MAX: usize = 2;

/// A change that may be a fix.
struct Candidate {
    change: Change,
    /// Bolder changes of the same thing, for when this one is not enough.
    bolder: Vec<Change>,
    /// True if it is known not to work by luck, as when it undoes a proved cause.
    is_proved: bool,
    /// True if it is only offered when nothing better works.
    is_last_resort: bool,
    /// Lower is better.
    rank: u8,
}

/// A draw with its unchanged run.
type Unchanged = (Draw, Rc<RunRecord>);

/// The other draws in which changes are tried.
#[derive(Clone)]
struct OtherDraws {
    runs: Vec<Unchanged>,
    /// Set if the runs are light ones.
    light: Option<Lightening>,
    /// True while these are only the first few, which all have the harm.
    are_few: bool,
}

impl OtherDraws {
    fn full(runs: Vec<Unchanged>) -> OtherDraws {
        OtherDraws { runs, light: None, are_few: true }
    }
}

/// The result of trying a change in several draws.
enum Trial {
    /// It works in all of them, with these runs.
    Works(Vec<Rc<RunRecord>>),
    /// The first draw in which it does not.
    FailsIn(Unchanged),
}

/// Adds fixes to `fixes`. Those that it has found stay valid if it is cut short.
pub(super) fn find(
    investigation: &mut Investigation<'_>,
    lab: &mut Lab<'_>,
    scope: ProofScope,
    moved: &[MovedFaults],
    fixes: &mut Vec<Fix>,
) -> Result<(), CutShort> {
    let original = lab.run_one(Draw::Own, &RunEdit::default())?.ok_or(CutShort::NotRepeatable)?;
    let family = if scope.has_other_seeds { Family::Seeds } else { Family::Retimings };

    // A fix for all troubles of this kind turns the run green, so one for this trouble alone is the second choice.
    for harm in
        [Some(investigation.harm.at_any_time()), investigation.harm.in_own_places()].into_iter().flatten()
    {
        if fixes.is_empty() {
            let original = original.clone();
            let wanted = scope.fixes;
            Search {
                investigation,
                harm,
                family,
                original,
                wanted,
                others: None,
                hard: Vec::new(),
                moved,
                fixes,
            }
            .run(lab)?;
        }
    }
    Ok(())
}

struct Search<'s, 'a> {
    investigation: &'s mut Investigation<'a>,
    harm: Harm<'a>,
    family: Family,
    /// The unchanged run in its own draw.
    original: Rc<RunRecord>,
    wanted: FixesWanted,
    others: Option<OtherDraws>,
    /// The draws in which a change has failed that worked in the run's own. With any, a few draws show too little.
    hard: Vec<Unchanged>,
    moved: &'s [MovedFaults],
    fixes: &'s mut Vec<Fix>,
}

impl Search<'_, '_> {
    fn run(&mut self, lab: &mut Lab<'_>) -> Result<(), CutShort> {
        let mut candidates = self.of_causes();
        candidates.retain(|it| !it.is_last_resort);
        let known = Vec::from_iter(candidates.iter().map(|it| it.change.clone()));

        // Remedies take runs of their own, which are wasted if better fixes fill the list.
        let (first, mut candidates): (Vec<_>, Vec<_>) =
            candidates.into_iter().partition(|it| it.rank < REMEDY_RANK && !it.change.trades_safety);
        self.try_each(lab, first)?;
        if self.wants_more() {
            candidates.extend(self.of_remedies(lab)?);
        }
        let (mut later, best): (Vec<_>, Vec<_>) =
            candidates.into_iter().partition(|it| it.change.trades_safety);
        self.try_each(lab, best)?;

        if self.fixes.is_empty() {
            self.investigation.screen_rest(lab)?;
            let is_new = |it: &Candidate| known.iter().all(|change| *change != it.change);
            later.extend(self.of_causes().into_iter().filter(is_new));
        }
        self.try_each(lab, later)
    }

    fn wants_more(&self) -> bool {
        // A fix of several changes may yet give way to one of its parts.
        let is_final = |fix: &Fix| fix.edit.set.len() + fix.edit.fix_bugs.len() == 1;
        let has_best = self.wanted == FixesWanted::Best && self.fixes.first().is_some_and(is_final);
        self.fixes.len() < FIXES_MAX && !has_best
    }

    fn try_each(&mut self, lab: &mut Lab<'_>, mut candidates: Vec<Candidate>) -> Result<(), CutShort> {
        candidates.stable_sort_by_key(|it| (it.change.trades_safety, it.rank));
        for candidate in candidates {
            let is_known = self.fixes.iter().any(|fix| touches_all_of(&candidate.change.edit, &fix.edit));
            let is_needless = candidate.is_last_resort && !self.fixes.is_empty();
            if self.wants_more() && !is_known && !is_needless {
                self.try_candidate(lab, candidate)?;
            }
        }
        Ok(())
    }

    /// Lists the changes that did something in the search for causes. A fault is nothing that one can decide against.
    fn of_causes(&self) -> Vec<Candidate> {
        let mut candidates = Vec::new();
        for (index, tested) in self.investigation.tested.iter().enumerate() {
            let suspect = &tested.suspect;
            let finding = self.investigation.finding_of(index);

            // A harm may be too rare to prove its cause, but a safeguard that the chain leads to is no lucky change.
            let is_sure = suspect.standing == Standing::Linked && super::is_safeguard(suspect);
            let promising = tested
                .screening
                .as_ref()
                .filter(|it| it.effect == Relief::Gone && (is_sure || !tested.was_doubted));
            let Some(change) = finding.map(|it| &it.change).or(promising.map(|it| &it.change)) else {
                continue;
            };

            // To switch off a client that no proof accuses only hides a harm.
            let rank = match (suspect.kind, finding) {
                _ if !change.edit.without_faults.is_empty() => continue,
                (SuspectKind::Client, None) if suspect.standing == Standing::Present => continue,
                (_, Some(finding)) if finding.role == CauseRole::Worsened => 3,
                (_, Some(_)) if change.is_palliative => 3,
                (SuspectKind::Setting, Some(_)) => 0,
                (SuspectKind::Kafka, _) => 4,
                (_, Some(_)) => 1,
                (_, None) => 3,
            };
            let is_last_resort =
                finding.is_none() && suspect.standing != Standing::Linked && !super::is_safeguard(suspect);
            let rank = if is_last_resort { 5 } else { rank };
            candidates.push(Candidate {
                change: change.clone(),
                bolder: suspect.changes.iter().skip_while(|it| *it != change).skip(1).cloned().collect(),
                is_proved: finding.is_some() || is_sure,
                is_last_resort,
                rank,
            });
        }
        candidates
    }

    /// Lists the mildest change of each remedy that works in the run's own draw.
    fn of_remedies(&self, lab: &mut Lab<'_>) -> Result<Vec<Candidate>, CutShort> {
        let remedies = self
            .investigation
            .tested
            .iter()
            .map(|it| &it.suspect)
            .filter(|it| it.standing == Standing::Remedy);
        let is_offered = |change: &&Change| !change.trades_safety || self.harm.is_about_availability();
        let mut open = Vec::from_iter(remedies.map(|it| it.changes.iter().filter(is_offered)));
        open.truncate(lab.left() / 4);

        let mut candidates = Vec::new();
        while !open.is_empty() {
            let mut next = Vec::new();
            for mut rest in std::mem::take(&mut open) {
                let Some(change) = rest.next() else { continue };
                if self.is_idle_in_light_run(lab, change)? {
                    open.push(rest)
                } else {
                    next.push((change, rest))
                }
            }
            let runs = Vec::from_iter(next.iter().map(|(it, _)| (Draw::Own, it.edit.clone())));
            let outcomes = lab.ask(&runs, self.harm.question(self.size_max()).as_ref())?;
            for ((change, rest), outcome) in next.into_iter().zip(outcomes) {
                match self.works(change, &self.original, &outcome) {
                    true => candidates.push(Candidate {
                        change: change.clone(),
                        bolder: rest.cloned().collect(),
                        is_proved: false,
                        is_last_resort: false,
                        rank: REMEDY_RANK,
                    }),
                    false => open.push(rest),
                }
            }
        }
        Ok(candidates)
    }

    /// Returns true if a light run dismisses a remedy. It may do so only once there is a fix.
    fn is_idle_in_light_run(&self, lab: &mut Lab<'_>, remedy: &Change) -> Result<bool, CutShort> {
        let Investigation { light: Some(light), screens_lightly: true, .. } = &*self.investigation else {
            return Ok(false);
        };
        if self.fixes.is_empty() || light.lightening.collides_with(&remedy.edit) {
            return Ok(false);
        }
        let run = lab.ask_one(
            &light.lightening.edit.and(&remedy.edit),
            self.harm.question(self.size_max()).as_ref(),
        )?;
        Ok(run.is_some_and(|run| was_stopped(&run) || self.harm.size(&run) > self.size_max()))
    }

    /// Returns the other draws, which are chosen for the first candidate.
    fn others(&mut self, lab: &mut Lab<'_>) -> Result<OtherDraws, CutShort> {
        let others = match self.others.take() {
            Some(others) if others.are_few && !self.hard.is_empty() => self.many_draws(lab)?,
            Some(others) => others,
            None => {
                self.first_draws(lab, self.investigation.light.as_ref().map(|it| it.lightening.clone()))?
            }
        };
        Ok(self.others.insert(others).clone())
    }

    /// Returns the first few draws if they all have the harm, and otherwise many.
    fn first_draws(&self, lab: &mut Lab<'_>, light: Option<Lightening>) -> Result<OtherDraws, CutShort> {
        let edit = light.as_ref().map(|light| light.edit.clone()).unwrap_or_default();
        let lightly = self.harm.in_light_runs().filter(|_| light.is_some());
        let sample = Sample::begin(lab, lightly.as_ref().unwrap_or(&self.harm), edit, self.family)?;
        match sample.is_uniform() {
            true => Ok(OtherDraws { runs: sample.runs, light, are_few: true }),
            false => self.many_draws(lab),
        }
    }

    fn many_draws(&self, lab: &mut Lab<'_>) -> Result<OtherDraws, CutShort> {
        let count = (lab.left() / (FIXES_MAX + 1)).clamp(RUNS_MIN, RUNS);
        let draws = Vec::from_iter((1..count as u32).map(|number| self.family.draw(number)));
        let outcomes = lab.run_in(&draws, &RunEdit::default())?;
        let runs = draws.into_iter().zip(outcomes).filter_map(|(draw, run)| Some((draw, run?)));
        Ok(OtherDraws { runs: runs.collect(), light: None, are_few: false })
    }

    fn try_candidate(&mut self, lab: &mut Lab<'_>, candidate: Candidate) -> Result<(), CutShort> {
        if !candidate.is_proved && self.may_be_luck(lab)? {
            return Ok(());
        }

        let mut change = candidate.change;
        // A run in which a fault no longer strikes says nothing about that fault.
        let changed = lab.run_one(Draw::Own, &change.edit)?;
        let missed = |run: &RunRecord| {
            let reservations = super::space::other_reservations(lab.scenario, run);
            reservations.iter().filter(|it| it.kind == ReservationKind::FaultMissed).count()
        };
        if !candidate.is_proved && changed.is_some_and(|run| missed(&run) > missed(&self.original)) {
            return Ok(());
        }

        for bolder in candidate.bolder {
            if let Trial::Works(_) = self.try_everywhere(lab, &change)? {
                break;
            }
            if self.works(&bolder, &self.original, &lab.run_one(Draw::Own, &bolder.edit)?) {
                change = bolder;
            }
        }

        for _ in 0..=EXTENSIONS_MAX {
            let failing = match self.try_everywhere(lab, &change)? {
                // The draws may be other ones by now.
                Trial::Works(_) if !candidate.is_proved && self.may_be_luck(lab)? => break,
                Trial::Works(runs) => {
                    debug_assert!(lab.knows(&change.edit), "a fix was run in the run's own draw");
                    let others = self.others(lab)?;
                    self.fixes.retain(|larger| !larger.edit.includes(&change.edit));
                    let limits = self.limits(lab, &change, others.light.as_ref())?;
                    let fix = self.describe(change, &others, &runs);
                    self.fixes.push(Fix { what: fix.what + &limits, ..fix });
                    break;
                }
                Trial::FailsIn(failing) => failing,
            };

            let extended = self.extend(lab, &change, &failing)?;
            match extended.filter(|it| self.fixes.iter().all(|fix| !it.edit.includes(&fix.edit))) {
                Some(extended) => change = extended,
                None => break,
            }
        }
        Ok(())
    }

    /// Returns true if so few of the other draws have the harm that any change might seem to work in them.
    fn may_be_luck(&mut self, lab: &mut Lab<'_>) -> Result<bool, CutShort> {
        let OtherDraws { runs, are_few, .. } = self.others(lab)?;
        let witnesses = runs.iter().filter(|(_, run)| self.harm.shows_in(run)).count();
        Ok(!are_few && chance(runs.len(), witnesses, 0) > CHANCE_MAX)
    }

    /// Tries a change in the run's own draw, whose run comes first, and then in the others.
    fn try_everywhere(&mut self, lab: &mut Lab<'_>, change: &Change) -> Result<Trial, CutShort> {
        let own = lab.run_one(Draw::Own, &change.edit)?;
        if !self.works(change, &self.original, &own) {
            return Ok(Trial::FailsIn((Draw::Own, self.original.clone())));
        }

        // Many draws are only made for a change that can still pass.
        if let failed @ Trial::FailsIn(_) = self.try_in(lab, &OtherDraws::full(self.hard.clone()), change)? {
            return Ok(failed);
        }

        let mut others = self.others(lab)?;
        if others.light.as_ref().is_some_and(|light| light.collides_with(&change.edit)) {
            others = self.first_draws(lab, None)?;
        }

        // A failure in a light run may come from its being light, so that seed is tried at full size.
        let mut trial = self.try_in(lab, &others, change)?;
        if let (Trial::FailsIn((draw, _)), Some(_)) = (&trial, &others.light) {
            let before = lab.run_one(*draw, &RunEdit::default())?;
            let runs = Vec::from_iter(before.map(|before| (*draw, before)));
            trial = self.try_in(lab, &OtherDraws::full(runs), change)?;
            if let Trial::Works(_) = trial {
                others = self.first_draws(lab, None)?;
                trial = self.try_in(lab, &others, change)?;
            }
        }
        if let Trial::FailsIn(failing) = &trial {
            self.hard.push(failing.clone());
        }
        self.others = Some(others);

        if let Trial::Works(runs) = &mut trial {
            runs.splice(..0, own);
        }
        Ok(trial)
    }

    fn try_in(&self, lab: &mut Lab<'_>, draws: &OtherDraws, change: &Change) -> Result<Trial, CutShort> {
        let edit =
            draws.light.as_ref().map_or_else(|| change.edit.clone(), |light| light.edit.and(&change.edit));
        let mut runs = Vec::new();
        for batch in draws.runs.chunks(BATCH) {
            let changed = Vec::from_iter(batch.iter().map(|(draw, _)| (*draw, edit.clone())));
            let outcomes = lab.ask(&changed, self.harm.question(self.size_max()).as_ref())?;
            for (unchanged @ (_, before), outcome) in batch.iter().zip(outcomes) {
                if !self.works(change, before, &outcome) {
                    return Ok(Trial::FailsIn(unchanged.clone()));
                }
                runs.extend(outcome);
            }
        }
        Ok(Trial::Works(runs))
    }

    /// Adds the fewest safeguards and repairs with which the change also works in one more draw.
    fn extend(
        &self,
        lab: &mut Lab<'_>,
        change: &Change,
        (draw, before): &Unchanged,
    ) -> Result<Option<Change>, CutShort> {
        let suspects = self
            .investigation
            .tested
            .iter()
            .map(|it| &it.suspect)
            .filter(|it| super::is_safeguard(it) || it.changes[0].is_repair);
        let safeguards = suspects.map(|it| &it.changes[0]);
        let mut added =
            Vec::from_iter(safeguards.filter(|it| !it.trades_safety && !change.edit.includes(&it.edit)));

        let with = |added: &[&Change]| Change::all([change].into_iter().chain(added.iter().copied()));
        let mut works = |added: &[&Change]| {
            let extended = with(added);
            Ok(self.works(&extended, before, &lab.run_one(*draw, &extended.edit)?))
        };
        // A safeguard that this cluster cannot afford must not spoil the repairs.
        if !added.is_empty() && !works(&added)? {
            added.retain(|it| it.is_repair);
        }
        if added.is_empty() || !works(&added)? {
            return Ok(None);
        }

        for index in (0..added.len()).rev() {
            let fewer = [&added[..index], &added[index + 1..]].concat();
            if !fewer.is_empty() && works(&fewer)? {
                added = fewer;
            }
        }
        Ok(Some(with(&added)))
    }

    /// Says with which moved faults a fix does not hold.
    fn limits(
        &self,
        lab: &mut Lab<'_>,
        fix: &Change,
        light: Option<&Lightening>,
    ) -> Result<String, CutShort> {
        if lab.left() < 2 * self.moved.len() {
            return Ok(" No reruns were left to try it with moved faults.".to_owned());
        }

        let fails = |run: &Rc<RunRecord>| {
            self.harm.size(run) > self.size_max()
                || (!fix.trades_safety && new_violations(&self.original, run).next().is_some())
        };
        let mut clauses = Vec::new();
        for moved in self.moved {
            if let Some(light) = light
                && moved.run(lab, &light.edit.and(&fix.edit))?.is_some_and(|run| !fails(&run))
            {
                continue;
            }
            if let Some(run) = moved.run(lab, &fix.edit)?.filter(fails) {
                let size = self.harm.size(&run);
                let amount = self
                    .harm
                    .amount(size)
                    .filter(|_| size > 0)
                    .map(|amount| format!(" ({amount} in such a run)"));
                clauses.push(format!("{}{}", moved.clause, amount.unwrap_or_default()));
            }
        }
        Ok(if clauses.is_empty() {
            String::new()
        } else {
            format!(" It works unless {}.", clauses.join(", or "))
        })
    }

    fn size_max(&self) -> u64 {
        let may_remain = self.harm.is_wait() && !self.harm.is_verdict();
        if may_remain { self.harm.size(&self.original) / 2 } else { 0 }
    }

    /// Returns true if the harm is gone, or if a wait that fails no run is at most half as long as it was.
    fn works(&self, change: &Change, before: &RunRecord, after: &Outcome) -> bool {
        let Some(after) = after.as_ref().filter(|run| !was_stopped(run)) else { return false };

        // Lost records are the known price of a trade, and are reported as its cost.
        let is_price = change.trades_safety
            && !shirks(before, after)
            && after.violations.iter().all(|it| it.cause.is_some());
        let is_sound = !self.harm.breaks_otherwise(before, after)
            && new_violations(before, after).next().is_none()
            && !puts_off_failures(before, after)
            && !breaks_promise(before, after);
        self.harm.size(after) <= self.size_max() && !self.harm.keeps_red(after) && (is_price || is_sound)
    }

    fn describe(&self, change: Change, others: &OtherDraws, runs: &[Rc<RunRecord>]) -> Fix {
        let original = &*self.original;
        let worst = runs.iter().map(|run| self.harm.size(run)).max().unwrap_or(0);
        let result = match self.harm.amount(worst).zip(self.harm.amount(self.harm.size(original))) {
            Some((now, then)) if worst > 0 => format!("the wait is at most {now}, not {then},"),
            _ => self.harm.absence(),
        };
        let draws = if self.family == Family::Seeds { "seeds" } else { "runs with other timing" };

        let before = Vec::from_iter([original].into_iter().chain(others.runs.iter().map(|(_, run)| &**run)));
        let after = Vec::from_iter(runs.iter().map(|run| &**run));
        // Light runs would outvote the only one that has the full load.
        let alike = if others.light.is_some() { 1 } else { runs.len() };
        let mut costs = costs((&before[..alike], &after[..alike]), (&before[alike..], &after[alike..]));
        costs.extend(change.prices.iter().map(|price| (*price).to_owned()));
        if dodges_fault(original, &runs[0]) {
            costs.push(
                "one of the faults no longer fires then, so confirm this fix with `trial campaign`"
                    .to_owned(),
            );
        }
        costs.dedup();
        let cost = match (costs.is_empty(), change.trades_safety) {
            (true, true) => "The risk did not show in these runs.".to_owned(),
            (true, false) => "Trial measured no large side effect.".to_owned(),
            (false, _) => sentences(&costs),
        };

        let warning = if change.trades_safety { ", which trades safety for availability" } else { "" };
        let count = runs.len();
        let harmed = before.iter().filter(|run| self.harm.shows_in(run)).count();
        let remark = match &others.light {
            Some(light) => format!(" ({} of them {})", count - 1, light.phrase),
            None if harmed < count => format!(" (without the change, {harmed} of them went wrong)"),
            None => String::new(),
        };
        let what = format!(
            "{}{warning}. With that, {result} in {count} of {count} {draws}{remark}. {cost}{}",
            change.as_order(),
            still_red(original, &runs[0])
        );
        Fix {
            what,
            edit: change.edit,
            runs: count as u32,
            trades_safety: change.trades_safety,
            command: None,
        }
    }
}

/// Returns true if records are harmed in a way that the promise forbids, and were not before. Skipping every record
/// that stops a connector is no fix.
fn breaks_promise(before: &RunRecord, after: &RunRecord) -> bool {
    let was_kept = |claim: &ExpectationId| {
        before.expectations.iter().any(|it| it.met && it.subject == Subject::Promise && it.id == *claim)
    };

    // A longer wait is reported as the cost of a fix.
    let mut broken = after
        .expectations
        .iter()
        .filter(|it| !it.met && !matches!(it.subject, Subject::LongestOutage | Subject::WriteOutage));
    broken.any(|it| was_kept(&it.id))
}

/// Returns true if a fault's request no longer comes.
fn dodges_fault(before: &RunRecord, after: &RunRecord) -> bool {
    let fired = |run: &RunRecord| run.aimed.iter().filter(|it| it.fired > 0).count();
    fired(after) < fired(before)
}

/// Returns true if `edit` changes all that `other` changes, to whatever value.
fn touches_all_of(edit: &RunEdit, other: &RunEdit) -> bool {
    other.set.iter().all(|known| edit.sets(&known.key))
        && other.fix_bugs.iter().all(|it| edit.fix_bugs.contains(it))
}

/// Warns that the command of a fix ends red for another reason, if it does.
fn still_red(original: &RunRecord, fixed: &RunRecord) -> String {
    let violated = fixed.violations.iter().find(|it| !it.expected).map(|it| &it.facts.harm);
    let unmet = fixed.expectations.iter().find(|it| !it.met);
    match (violated, unmet) {
        (Some(harm), _) => format!(" The run then fails for another reason: {harm}."),
        (None, Some(_)) if fixed.lacks_only_expected_harm() => {
            " The run then fails only because the scenario expects the failure that is gone.".to_owned()
        }
        // Its `what` is Trial's name for a part of the guarantee, and not something that the user wrote.
        (None, Some(unmet)) if unmet.id.demand().is_of_guarantee() => {
            format!(" The run still fails, for another reason: {}.", unmet.found)
        }
        (None, Some(unmet)) if original.expectations.iter().any(|it| !it.met && it.id == unmet.id) => {
            format!(" The run still fails its expectation \"{}\".", unmet.what)
        }
        (None, Some(unmet)) => format!(" The run then fails its expectation \"{}\".", unmet.what),
        (None, None) => String::new(),
    }
}
