//! Takes each suspect away in the run's own world, to find the few that are worth a test against luck.
//!
//! Most suspects change nothing. The report names events and linked suspects even then, so each of those gets a run
//! at full size. The others are tried in a [light](super::light) run first, if there is one.
//!
//! Making several changes in one run would save little: together they mostly shift the harm, and then each needs its
//! own run after all.

use trial_records::{CutShort, RunEdit, RunRecord};

use super::causes::{Investigation, Tested};
use super::harm::Effect;
use super::lab::{Lab, Outcome, World};
use super::suspect::{Change, Standing, Suspect};

/// The most events that are tested one by one.
const EVENTS_MAX: usize = 16;

/// The result of one change in the run's own world.
pub(super) struct Screening {
    pub(super) change: Change,
    pub(super) effect: Effect,
    pub(super) outcome: Outcome,
}

/// A form of the run, and its result without a further change.
#[derive(Clone, Copy)]
struct Stage<'r> {
    edit: &'r RunEdit,
    baseline: &'r RunRecord,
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

        // Most of the repetitions are needed for the test against luck.
        let mut allowance = lab.left() * 2 / 5;
        for round in 0.. {
            let mut open = self.still_open(&due, round);
            open.truncate(allowance);
            allowance -= open.len();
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

    /// Lists those of the suspects that have a change for this round, and need it.
    fn still_open(&self, suspects: &[usize], round: usize) -> Vec<usize> {
        let mut events = 0;
        let open = suspects.iter().copied().filter(|index| {
            let Tested { suspect, screening, .. } = &self.tested[*index];
            let is_open = round < suspect.changes.len()
                && screening.as_ref().is_none_or(|best| best.effect < Effect::Gone);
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
        let full = Stage { edit: &self.base, baseline };

        // A change may help only after the short wait of a light run, unless the harm is done before.
        let light =
            self.light.as_ref().filter(|it| !it.lightening.shortens_settle || self.harm.is_done_at_once());
        let light_edit = light.map(|light| light.lightening.edit.and(&self.base));
        let light =
            light.zip(light_edit.as_ref()).map(|(light, edit)| Stage { edit, baseline: &light.baseline });

        let changes = suspects.into_iter().map(|index| (index, &self.tested[index].suspect.changes[round]));
        let (mut named, mut others): (Vec<_>, Vec<_>) = changes.partition(|(index, _)| {
            let suspect = &self.tested[*index].suspect;
            suspect.kind.is_event() || suspect.standing == Standing::Linked
        });

        let mut screenings = Vec::new();
        if let Some(light) = light {
            screenings = self.try_changes(lab, &others, light)?;
            screenings.retain(|(_, screening)| screening.effect == Effect::Stays);
        }

        others.retain(|(index, _)| screenings.iter().all(|(ruled_out, _)| ruled_out != index));
        named.append(&mut others);
        screenings.extend(self.try_changes(lab, &named, full)?);
        Ok(screenings)
    }

    fn try_changes(
        &self,
        lab: &mut Lab<'_>,
        changes: &[(usize, &Change)],
        stage: Stage<'_>,
    ) -> Result<Vec<(usize, Screening)>, CutShort> {
        let runs =
            Vec::from_iter(changes.iter().map(|(_, change)| (World::Own, stage.edit.and(&change.edit))));
        let screenings = changes.iter().zip(lab.run(&runs)?).map(|((index, change), outcome)| {
            let effect = self.harm.effect(stage.baseline, outcome.as_deref());
            (*index, Screening { change: (*change).clone(), effect, outcome })
        });
        Ok(screenings.collect())
    }
}
