//! Measures what each factor added to a wait, against the run as it was.
//!
//! The search for causes leaves later events out where it can, and asks what halves the harm. Neither shows what merely
//! made it worse. Lengths are taken whatever their bound, so a share does not depend on where the user has put that.

use trial_run_record::{CutShort, RunEdit, RunRecord};

use super::causes::{Investigation, Tested};
use super::harm::Relief;
use super::lab::{Draw, Lab};
use super::light::Lightening;
use super::luck::{BATCH, FIRST_DRAWS, Family};
use super::question::was_stopped;
use super::suspect::{Change, Standing, Suspect};

/// A share is at least one part in this many of the wait.
const PART_MIN: u64 = 5;

/// A shorter one may be no more than the phase of a heartbeat, in ns.
const ADDED_NS_MIN: u64 = 3_000_000_000;

/// The most suspects that are measured.
const SUSPECTS_MAX: usize = 8;

/// The part of a wait that one suspect added.
pub(super) struct Share {
    /// An index into [`Investigation::tested`].
    pub(super) suspect: usize,
    pub(super) whole_ns: u64,
    /// The wait with the change.
    pub(super) rest_ns: u64,
    /// The number of other draws that all showed it too, or 0.
    pub(super) witnesses: usize,
    pub(super) is_confirmed: bool,
    pub(super) change: Change,
}

/// Returns the longest rest of a wait that makes a share.
pub(super) fn rest_max(whole_ns: u64) -> u64 {
    whole_ns.saturating_sub((whole_ns / PART_MIN).max(ADDED_NS_MIN))
}

impl Investigation<'_> {
    pub(super) fn measure_shares(&mut self, lab: &mut Lab<'_>, family: Family) -> Result<(), CutShort> {
        let Some(length) = self.baseline.as_ref().and_then(|run| self.harm.length(run)) else {
            return Ok(());
        };
        let unchanged = RunEdit::default();
        let late =
            Change::all(self.tested.iter().filter(|it| it.is_late).map(|it| &it.suspect.changes[0])).edit;
        let was_prolonged =
            late != unchanged && !self.shortened(lab, &[Draw::Own], &unchanged, &late)?.is_empty();

        let open = (0..self.tested.len())
            .filter_map(|index| Some((index, self.may_have_share(index, length, was_prolonged)?.clone())));
        for (suspect, change) in Vec::from_iter(open.take(SUSPECTS_MAX)) {
            let [[whole_ns, rest_ns]] = self.shortened(lab, &[Draw::Own], &unchanged, &change.edit)?[..]
            else {
                continue;
            };
            let is_proved = self.finding_of(suspect).is_some();
            let witnesses = if is_proved { 0 } else { self.witnesses(lab, family, &change.edit)? };
            if witnesses > 0 {
                lab.announce(&self.tested[suspect].suspect.clause);
            }

            // Any change shifts the phase of some timer, which is not even worth a guess.
            let Tested { suspect: Suspect { standing, .. }, is_late, .. } = self.tested[suspect];
            let is_confirmed = is_proved || witnesses > 0;
            if is_confirmed || is_late || standing == Standing::Linked {
                self.shares.push(Share { suspect, whole_ns, rest_ns, witnesses, is_confirmed, change });
            }
        }
        Ok(())
    }

    /// Returns the change with which to measure a suspect, if that is worth it. `length` is the wait in the baseline.
    fn may_have_share(&self, index: usize, length: u64, was_prolonged: bool) -> Option<&Change> {
        let Tested { suspect, is_late, screening, .. } = &self.tested[index];
        if *is_late {
            return was_prolonged.then(|| &suspect.changes[0]);
        }
        if let Some(finding) = self.finding_of(index) {
            return self.leaves_most(finding.size).then_some(&finding.change);
        }
        if suspect.standing > Standing::Noted || !self.is_worth_naming(suspect, Relief::Shrinks) {
            return None;
        }

        let is_shorter =
            |run: &RunRecord| !was_stopped(run) && self.harm.length(run) <= Some(rest_max(length));
        match screening
            .as_ref()
            .filter(|it| it.effect != Relief::Unclear && it.outcome.as_deref().is_some_and(is_shorter))
        {
            Some(screening) => Some(&screening.change),
            // A setting may act only through the later events, which the screening has left out.
            None => (was_prolonged && suspect.standing == Standing::Linked && !suspect.kind.is_event())
                .then(|| &suspect.changes[0]),
        }
    }

    /// Returns the lightening with which a change is tried in other draws.
    pub(super) fn lightening_of_share(&self, change: &RunEdit) -> Option<&Lightening> {
        self.light.as_ref().map(|it| &it.lightening).filter(|it| !it.collides_with(change))
    }

    /// Returns the number of other draws in which the change shortens the wait, if that is beyond luck, and otherwise 0.
    fn witnesses(&self, lab: &mut Lab<'_>, family: Family, change: &RunEdit) -> Result<usize, CutShort> {
        let base = self.lightening_of_share(change).map(|it| it.edit.clone()).unwrap_or_default();
        let draws = Vec::from_iter((1..=BATCH as u32).map(|number| family.draw(number)));

        // A change without effect makes the five shortest of ten waits 1 time in 252, and shortens all of eight 1 time in 256.
        for count in [2, FIRST_DRAWS, BATCH] {
            let waits = self.shortened(lab, &draws[..count], &base, change)?;
            if waits.len() < count {
                return Ok(0);
            }
            if count == FIRST_DRAWS
                && waits.iter().all(|[_, rest]| waits.iter().all(|[whole, _]| rest < whole))
            {
                return Ok(count);
            }
        }
        Ok(BATCH)
    }

    /// Lists the wait without and with a change, for the draws in which it gets clearly shorter.
    fn shortened(
        &self,
        lab: &mut Lab<'_>,
        draws: &[Draw],
        base: &RunEdit,
        edit: &RunEdit,
    ) -> Result<Vec<[u64; 2]>, CutShort> {
        let pairs = lab.run_in(draws, base)?.into_iter().zip(lab.run_in(draws, &base.and(edit))?);
        let lengths = pairs.filter_map(|(before, after)| {
            let (before, after) =
                before.zip(after).filter(|(before, after)| !self.harm.breaks_otherwise(before, after))?;
            Some([self.harm.length(&before)?, self.harm.length(&after)?])
        });
        Ok(lengths.filter(|[whole, rest]| *whole >= ADDED_NS_MIN && *rest <= rest_max(*whole)).collect())
    }

    pub(super) fn share_of(&self, suspect: usize) -> Option<&Share> {
        self.shares.iter().find(|share| share.suspect == suspect)
    }
}
