//! Finds the few among hundreds of suspects whose change ends a harm, by testing them in groups.
//!
//! One run makes the boldest valid change of each member. If the harm stays, the whole group is ruled out. Otherwise
//! each half is tested, down to single suspects. A member that does the same harm in a new way can hide another, so a
//! run ends early only if its harm is just as it was.
//!
//! A sweep takes at most a third of the runs that remain.

use trial_run_record::{CutShort, Reservation, RunEdit, RunRecord};
use trial_scenarios::Scenario;

use super::harm::{Harm, Relief};
use super::lab::{Draw, Lab};
use super::question::was_stopped;
use super::space::other_reservations;
use super::suspect::{Change, Suspect, edited_file, keep_usable};

/// The number of groups that are run at once. It does not depend on the machine, so neither does any answer.
const GROUPS_AT_ONCE: usize = 4;

pub(super) struct Sweep<'a> {
    scenario: &'a Scenario,
    /// The groups that are still open, the likeliest first.
    groups: Vec<Vec<Suspect>>,
    /// The number of runs that it may still make.
    allowance: usize,
}

impl<'a> Sweep<'a> {
    pub(super) fn new(scenario: &'a Scenario, groups: Vec<Vec<Suspect>>, allowance: usize) -> Sweep<'a> {
        Sweep { scenario, groups, allowance }
    }

    /// Returns the next suspect that ends the harm in the run's own draw, when changed on top of `base`.
    pub(super) fn next(
        &mut self,
        lab: &mut Lab<'_>,
        harm: &Harm<'_>,
        (base, baseline): (&RunEdit, &RunRecord),
    ) -> Result<Option<Suspect>, CutShort> {
        while self.allowance >= GROUPS_AT_ONCE && self.validate_first() {
            // The lab remembers the outcomes of the groups whose turn has not come.
            let first = self.groups.iter().take(GROUPS_AT_ONCE);
            let runs = Vec::from_iter(first.map(|group| (Draw::Own, base.and(&boldest(group)))));
            let question = harm.is_untouched(baseline);
            if !lab.knows(&runs[0].1) {
                let left = lab.left();
                lab.ask(&runs, question.as_ref())?;
                self.allowance -= left - lab.left();
            }

            let outcome = lab.ask_one(&runs[0].1, question.as_ref())?;
            let mut group = self.groups.remove(0);
            if outcome.as_deref().is_some_and(was_stopped) {
                continue;
            }

            let reservations = |run: &RunRecord| other_reservations(self.scenario, run);
            let is_judged = outcome
                .as_ref()
                .is_some_and(|run| !has_new_reservation(&reservations(baseline), &reservations(run)));
            let is_broken = outcome.as_ref().is_none_or(|run| harm.breaks_otherwise(baseline, run));
            match harm.effect(baseline, outcome.as_deref()) {
                Relief::Gone if group.len() == 1 && is_judged => return Ok(group.pop()),
                effect
                    if group.len() > 1 && (is_broken || matches!(effect, Relief::Gone | Relief::Unclear)) =>
                {
                    self.insert_halves(0, group)
                }
                _ => {}
            }
        }
        Ok(None)
    }

    /// Drops or sets apart what the scenario refuses in the first groups. Returns false if no group is left.
    ///
    /// Each check reads the whole scenario, so suspects are checked one by one only where their group fails.
    fn validate_first(&mut self) -> bool {
        let is_valid = |scenario, group: &[Suspect]| edited_file(scenario, &boldest(group)).is_some();
        let mut index = 0;
        while index < self.groups.len().min(GROUPS_AT_ONCE) {
            if !is_valid(self.scenario, &self.groups[index]) {
                let mut group = self.groups.remove(index);
                keep_usable(self.scenario, &mut group);
                match group.len() {
                    _ if is_valid(self.scenario, &group) => self.groups.insert(index, group),
                    0 | 1 => {}
                    _ => self.insert_halves(index, group),
                }
                continue;
            }
            index += 1;
        }
        !self.groups.is_empty()
    }

    fn insert_halves(&mut self, index: usize, mut group: Vec<Suspect>) {
        let second = group.split_off(group.len() / 2);
        self.groups.splice(index..index, [group, second]);
    }
}

fn boldest(group: &[Suspect]) -> RunEdit {
    Change::all(group.iter().filter_map(|suspect| suspect.changes.last())).edit
}

/// A new reservation means that a fault no longer struck, or that something went unjudged.
fn has_new_reservation(before: &[Reservation], after: &[Reservation]) -> bool {
    // Without a concern, one that has changed may be about anything, and so counts as new.
    let is_same = |one: &Reservation, other: &Reservation| {
        one.is_like(other) && (one.concern.is_some() || one == other)
    };
    let count =
        |all: &[Reservation], one: &Reservation| all.iter().filter(|other| is_same(one, other)).count();
    after.iter().any(|reservation| count(after, reservation) > count(before, reservation))
}

#[cfg(test)]
mod tests {
    use trial_run_record::Concern;
    use trial_run_record::ReservationKind::{FaultMissed, NotJudged};

    use super::*;

    #[test]
    fn a_reservation_is_new_by_its_concern_and_not_by_its_words() {
        let fault = |entry, span| Concern::Fault { entry, span };
        for (before, after, is_new) in [
            (fault(0, 0), fault(0, 3), false),
            (fault(0, 0), fault(1, 0), true),
            (Concern::Workload(1), Concern::Workload(1), false),
            (Concern::Workload(1), Concern::Workload(2), true),
        ] {
            let old = FaultMissed.because("some words".to_owned()).about(before);
            let new = FaultMissed.because("other words".to_owned()).about(after.clone());
            assert_eq!(has_new_reservation(&[old], &[new]), is_new, "{after:?}");
        }
    }

    #[test]
    fn a_new_reservation_cannot_hide_behind_one_that_went_away() {
        let missed =
            |entry| FaultMissed.because("a fault".to_owned()).about(Concern::Fault { entry, span: 0 });
        let unjudged = || NotJudged.because("lag".to_owned());
        let before = [missed(0), unjudged()];

        for (after, is_new) in [
            (vec![], false),
            (vec![unjudged(), missed(0)], false),
            (vec![missed(1), unjudged()], true),
            (vec![missed(1)], true),
            (vec![unjudged(), unjudged()], true),
            (vec![NotJudged.because("a query".to_owned())], true),
            (vec![FaultMissed.because("lag".to_owned())], true),
        ] {
            assert_eq!(has_new_reservation(&before, &after), is_new, "{after:?}");
        }
    }
}
