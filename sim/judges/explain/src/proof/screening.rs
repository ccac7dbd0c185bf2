//! Takes each suspect away in the run's own draw, to find the few that are worth a test against luck.
//!
//! Most suspects change nothing. The report names events and linked suspects even then, so those are tried at full
//! size. The others are tried in a [light](super::light) run first, if there is one, and for a short answer all are. But a
//! setting may act only on many records, so if nothing else explains or fixes the harm, they are all tried again at full size.
//!
//! Making several changes in one run would save little: together they mostly shift the harm, and then each needs its
//! own run after all.

use trial_run_record::{CutShort, RunEdit, RunRecord};

use super::causes::{Investigation, Tested};
use super::harm::{Harm, Relief};
use super::lab::{Draw, Lab, Outcome};
use super::light::LightRun;
use super::suspect::{Change, Standing, Suspect};

/// The most events that are tested one by one.
const EVENTS_MAX: usize = 16;

/// The result of one change in the run's own draw.
pub(super) struct Screening {
    pub(super) change: Change,
    pub(super) effect: Relief,
    pub(super) outcome: Outcome,
}

impl Investigation<'_> {
    /// Tries the changes of each suspect that is due and still untried, until one takes the harm away.
    pub(super) fn screen(
        &mut self,
        lab: &mut Lab<'_>,
        is_due: &dyn Fn(&Suspect) -> bool,
    ) -> Result<(), CutShort> {
        let due = (0..self.tested.len()).filter(|index| {
            let Tested { suspect, was_screened, .. } = &self.tested[*index];
            self.is_in_play(*index) && !was_screened && is_due(suspect)
        });
        let due = Vec::from_iter(due);
        due.iter().for_each(|index| self.tested[*index].was_screened = true);

        // Most of the repetitions that are left are needed for the test against luck.
        let reserve = lab.left() - lab.left() * 2 / 5;
        for round in 0.. {
            let mut open = self.still_open(&due, round);
            open.truncate(lab.left().saturating_sub(reserve));
            if open.is_empty() {
                break;
            }

            for (index, screening) in self.screen_round(lab, open, round)? {
                let best = &mut self.tested[index].screening;
                if best.as_ref().is_none_or(|best| screening.effect > best.effect) {
                    *best = Some(screening);
                }
            }
        }
        Ok(())
    }

    /// Makes the suspects due again that light runs may have dismissed, and screens at full size from now on.
    pub(super) fn distrust_light_runs(&mut self) {
        if !std::mem::take(&mut self.screens_lightly) {
            return;
        }
        for tested in &mut self.tested {
            if std::mem::take(&mut tested.failed_lightly) {
                tested.was_doubted = false;
            } else if may_be_dismissed(self.harm, &tested.suspect) && !tested.was_doubted {
                tested.was_screened = false;
            }
        }
    }

    /// Lists those of the suspects that have a change for this round, and need it.
    fn still_open(&self, suspects: &[usize], round: usize) -> Vec<usize> {
        let mut events = 0;
        let open = suspects.iter().copied().filter(|index| {
            let Tested { suspect, screening, .. } = &self.tested[*index];
            let is_open = round < suspect.changes.len()
                && screening.as_ref().is_none_or(|best| best.effect < Relief::Gone);
            events += usize::from(is_open && suspect.kind.is_event());
            is_open && (!suspect.kind.is_event() || events <= EVENTS_MAX)
        });
        open.collect()
    }

    /// Tries one change of each suspect.
    fn screen_round(
        &self,
        lab: &mut Lab<'_>,
        suspects: Vec<usize>,
        round: usize,
    ) -> Result<Vec<(usize, Screening)>, CutShort> {
        let Some(baseline) = &self.baseline else { return Ok(Vec::new()) };
        let changes = suspects.into_iter().map(|index| (index, &self.tested[index].suspect.changes[round]));
        let mut changes = Vec::from_iter(changes);

        let mut screenings = Vec::new();
        if let Some(LightRun { lightening, baseline, .. }) =
            self.light.as_ref().filter(|_| self.screens_lightly)
        {
            let mut lightly = changes.clone();
            lightly.retain(|(index, change)| {
                may_be_dismissed(self.harm, &self.tested[*index].suspect)
                    && !lightening.collides_with(&change.edit)
            });
            screenings = self.try_changes(lab, &lightly, &lightening.edit.and(&self.base), baseline)?;
            screenings.retain(|(_, screening)| screening.effect == Relief::Stays);
            changes.retain(|(index, _)| screenings.iter().all(|(dismissed, _)| dismissed != index));
        }

        screenings.extend(self.try_changes(lab, &changes, &self.base, baseline)?);
        Ok(screenings)
    }

    /// Makes each change on top of `base`, which alone gives `baseline`.
    fn try_changes(
        &self,
        lab: &mut Lab<'_>,
        changes: &[(usize, &Change)],
        base: &RunEdit,
        baseline: &RunRecord,
    ) -> Result<Vec<(usize, Screening)>, CutShort> {
        let runs = Vec::from_iter(changes.iter().map(|(_, change)| (Draw::Own, base.and(&change.edit))));
        let outcomes = lab.ask(&runs, self.harm.stays(baseline).as_ref())?;
        let screenings = changes.iter().zip(outcomes).map(|((index, change), outcome)| {
            let effect = self.harm.effect(baseline, outcome.as_deref());
            (*index, Screening { change: (*change).clone(), effect, outcome })
        });
        Ok(screenings.collect())
    }
}

/// Returns true if a light run is enough to dismiss a suspect. A full report says of some that they changed nothing.
fn may_be_dismissed(harm: &Harm<'_>, suspect: &Suspect) -> bool {
    let is_reported = suspect.kind.is_event() || suspect.standing == Standing::Linked;
    harm.trusts_light_runs || !is_reported
}
