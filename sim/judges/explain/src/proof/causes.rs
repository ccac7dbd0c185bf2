//! Finds out which suspects are causes of one harm.
//!
//! 1. Events after the harm began are taken out, so that none of them can be blamed, or hide a result.
//! 2. The suspects are [screened](super::screening) in the run's own draw. Unlikely ones wait until they are needed.
//! 3. The others must pass the test against [luck](super::luck).
//! 4. Suspects that change nothing alone are taken away together, to find causes that are each enough.
//! 5. If the setup is still not explained, a [sweep](super::sweep) tries all other settings.
//!
//! A later fault that prolongs an outage is reported as prolonging it. A config that the scenario merely sets
//! is named only if no other setting, step or fault of Kafka explains the harm.
//!
//! A safeguard is never called a cause: `unclean.leader.election.enable=false` does keep a partition offline,
//! but that is its job. The exception is one that leaves no room, such as a `min.insync.replicas` as high as
//! the replication factor. A broker's timer that merely outlasts one fault is named only if nothing else is.

use std::rc::Rc;

use trial_run_record::{CauseRole, CutShort, RunEdit, RunRecord, SuspectKind};
use trial_sorted::Sort;

use super::harm::{Harm, Relief};
use super::lab::{Draw, Lab, Outcome};
use super::light::LightRun;
use super::luck::{Answer, Confirmation, Family, Sample};
use super::screening::Screening;
use super::shares::{Share, rest_max};
use super::suspect::{Change, Standing, Suspect, keep_usable};
use super::sweep::Sweep;

/// The most causes that are named in the setup, and the most that can each be enough.
const NAMED_MAX: usize = 4;
/// Among so few events, it is no accident if one matters.
const FEW_EVENTS: usize = 2;
/// The longest time from an event to a wait that it may have lengthened unseen, in ns.
const NEAR_NS: u64 = 10_000_000_000;

/// A suspect and what has been learned about it.
pub(super) struct Tested {
    pub(super) suspect: Suspect,
    /// True for an event that came after the harm had begun.
    pub(super) is_late: bool,
    /// True once its turn to be screened has come, even if no repetition was left for it.
    pub(super) was_screened: bool,
    /// The best of its changes in the run's own draw.
    pub(super) screening: Option<Screening>,
    /// True if it went through the test against luck, whatever came of it.
    pub(super) was_doubted: bool,
    /// True if it failed that test in light runs, and had none at full size.
    pub(super) failed_lightly: bool,
}

/// One proved cause, or several that are each enough.
pub(super) struct Proved {
    /// Indexes into [`Investigation::tested`].
    pub(super) suspects: Vec<usize>,
    pub(super) role: CauseRole,
    pub(super) change: Change,
    /// The part of that change which only lays bare what the suspects did.
    pub(super) backdrop: Option<Change>,
    /// The size of the harm in the run's own draw, with the change.
    pub(super) size: u64,
    /// `None` for a change that leaves the run as it is until the harm is done.
    pub(super) confirmation: Option<Confirmation>,
}

/// The suspects among which causes are sought that hide each other.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Among {
    Events,
    Setup,
    /// An event may do the harm whatever the setup is. A weak setup then hides it, but is no cause.
    Both,
}

/// The search for the causes of one harm. Whatever it has found stays valid if it is cut short.
pub(super) struct Investigation<'a> {
    pub(super) harm: &'a Harm<'a>,
    pub(super) tested: Vec<Tested>,
    pub(super) findings: Vec<Proved>,
    pub(super) shares: Vec<Share>,
    /// The change that takes out later events; all others are made on top of it.
    pub(super) base: RunEdit,
    pub(super) baseline: Outcome,
    pub(super) light: Option<LightRun>,
    /// True while a light run can dismiss a suspect.
    pub(super) screens_lightly: bool,
    began_ns: Option<u64>,
    has_other_seeds: bool,
    seeds: Option<Sample>,
    retimings: Option<Sample>,
}

impl<'a> Investigation<'a> {
    pub(super) fn new(
        harm: &'a Harm<'a>,
        suspects: Vec<Suspect>,
        began_ns: Option<u64>,
        has_other_seeds: bool,
    ) -> Investigation<'a> {
        let tested = suspects.into_iter().map(|suspect| {
            let is_late =
                suspect.kind.is_event() && began_ns.is_some_and(|began| suspect.at_ns > Some(began));
            Tested {
                suspect,
                is_late,
                was_screened: false,
                screening: None,
                was_doubted: false,
                failed_lightly: false,
            }
        });
        let mut tested = Vec::from_iter(tested);
        tested.stable_sort_by_key(|it| (it.suspect.standing, !it.suspect.kind.is_event()));

        let base = RunEdit::default();
        Investigation {
            harm,
            tested,
            findings: Vec::new(),
            shares: Vec::new(),
            base,
            baseline: None,
            light: None,
            screens_lightly: false,
            began_ns,
            has_other_seeds,
            seeds: None,
            retimings: None,
        }
    }

    pub(super) fn run(&mut self, lab: &mut Lab<'_>, groups: Vec<Vec<Suspect>>) -> Result<(), CutShort> {
        let baseline = self.find_baseline(lab)?;
        if self.has_other_seeds {
            self.light = LightRun::find(lab, self.harm, (&self.base, &baseline), self.began_ns)?;
            // A suspect that passes is run again at full size, so this pays only if light runs are much cheaper.
            self.screens_lightly = self.light.as_ref().is_some_and(|it| it.is_much_lighter);
        }

        self.test_likely(lab)?;
        if !self.blames_setting() {
            self.distrust_light_runs();
            self.test_likely(lab)?;
        }
        self.find_enough(lab, &baseline, Among::Events)?;

        // A client's conduct may be harmless with the default configs.
        if self.root_causes().all(|kind| matches!(kind, SuspectKind::Fault | SuspectKind::Client)) {
            self.test_all(lab, Standing::Present)?;
        }
        if !self.explains_setup() {
            self.find_enough(lab, &baseline, Among::Setup)?;
        }
        if !self.explains_setup() {
            self.find_enough(lab, &baseline, Among::Both)?;
        }
        if !self.blames_setting() {
            self.sweep(lab, &baseline, groups)?;
        }
        if self.findings.is_empty() {
            self.test_all(lab, Standing::Incidental)?;
        }
        self.measure_shares(lab, if self.has_other_seeds { Family::Seeds } else { Family::Retimings })
    }

    /// Screens at full size all suspects that the search for causes has not.
    pub(super) fn screen_rest(&mut self, lab: &mut Lab<'_>) -> Result<(), CutShort> {
        self.distrust_light_runs();
        self.screen(lab, &|_| true)
    }

    /// Returns the finding that has the suspect at `index`.
    pub(super) fn finding_of(&self, index: usize) -> Option<&Proved> {
        self.findings.iter().find(|finding| finding.suspects.contains(&index))
    }

    /// Takes out the late events, unless the harm needs them to last or to come to light.
    fn find_baseline(&mut self, lab: &mut Lab<'_>) -> Result<Rc<RunRecord>, CutShort> {
        let late = self.tested.iter().filter(|it| it.is_late).map(|it| &it.suspect.changes[0]);
        for base in [Change::all(late).edit, RunEdit::default()] {
            lab.add_trunk(&base);
            let Some(run) = lab.run_one(Draw::Own, &base)?.filter(|run| self.harm.shows_in(run)) else {
                continue;
            };
            self.base = base;
            self.baseline = Some(run.clone());
            return Ok(run);
        }
        Err(CutShort::NotRepeatable)
    }

    fn test_likely(&mut self, lab: &mut Lab<'_>) -> Result<(), CutShort> {
        // A safeguard can be a fix, or hide a cause, whatever its standing.
        self.screen(lab, &|it| {
            it.standing <= Standing::Noted || it.kind.is_event() || super::is_safeguard(it)
        })?;
        self.confirm_each(lab, Standing::Linked)?;
        self.confirm_each(lab, Standing::Noted)
    }

    fn test_all(&mut self, lab: &mut Lab<'_>, standing: Standing) -> Result<(), CutShort> {
        self.screen(lab, &|it| it.standing == standing)?;
        self.confirm_each(lab, standing)
    }

    /// Tests the suspects that a sweep finds, until one is proved.
    fn sweep(
        &mut self,
        lab: &mut Lab<'_>,
        baseline: &RunRecord,
        groups: Vec<Vec<Suspect>>,
    ) -> Result<(), CutShort> {
        self.test_all(lab, Standing::Read)?;

        let mut sweep = Sweep::new(lab.scenario, groups, lab.left() / 3);
        while !self.blames_setting()
            && let Some(found) = sweep.next(lab, self.harm, (&self.base, baseline))?
        {
            let mut found = vec![found];
            keep_usable(lab.scenario, &mut found);
            for suspect in found {
                let screening = self.mildest_fix(lab, baseline, &suspect)?;
                self.tested.push(Tested {
                    suspect,
                    is_late: false,
                    was_screened: true,
                    screening,
                    was_doubted: false,
                    failed_lightly: false,
                });
            }
            self.confirm_each(lab, Standing::Read)?;
        }
        Ok(())
    }

    fn mildest_fix(
        &self,
        lab: &mut Lab<'_>,
        baseline: &RunRecord,
        suspect: &Suspect,
    ) -> Result<Option<Screening>, CutShort> {
        for change in &suspect.changes {
            let outcome = lab.ask_one(&self.base.and(&change.edit), self.harm.stays(baseline).as_ref())?;
            if self.harm.effect(baseline, outcome.as_deref()) == Relief::Gone {
                return Ok(Some(Screening { change: change.clone(), effect: Relief::Gone, outcome }));
            }
        }
        Ok(None)
    }

    pub(super) fn is_in_play(&self, index: usize) -> bool {
        let Tested { suspect, is_late, .. } = &self.tested[index];
        suspect.standing != Standing::Remedy && (!is_late || self.base == RunEdit::default())
    }

    /// Puts the suspects of one standing that passed the screening to the test against luck.
    fn confirm_each(&mut self, lab: &mut Lab<'_>, standing: Standing) -> Result<(), CutShort> {
        for wanted in [Relief::Gone, Relief::Shrinks] {
            for index in 0..self.tested.len() {
                let Tested { suspect, screening: Some(screening), is_late, was_doubted: false, .. } =
                    &self.tested[index]
                else {
                    continue;
                };
                if suspect.standing != standing
                    || screening.effect != wanted
                    || !self.is_worth_naming(suspect, wanted)
                {
                    continue;
                }

                let size = screening.outcome.as_ref().map_or(0, |run| self.harm.rest(run));
                let role = match wanted {
                    _ if *is_late && self.harm.adds_up() => CauseRole::Prolonged,
                    Relief::Gone if !self.leaves_most(size) => CauseRole::Needed,
                    _ => CauseRole::Worsened,
                };
                let change = screening.change.clone();
                if let Some(clause) = &change.clause {
                    self.tested[index].suspect.clause.clone_from(clause);
                }
                self.confirm(
                    lab,
                    Proved { suspects: vec![index], role, change, backdrop: None, size, confirmation: None },
                )?;
            }
        }
        Ok(())
    }

    /// Returns true if this is more than half of a long wait. What leaves so much has only a share, even if the rest is
    /// within the bound.
    pub(super) fn leaves_most(&self, rest_ns: u64) -> bool {
        self.baseline
            .as_ref()
            .and_then(|run| self.harm.length(run))
            .is_some_and(|whole| rest_max(whole) > 0 && rest_ns * 2 > whole)
    }

    /// Many timers scale a harm a little, and so does any event that shifts their phase in every seed alike. Without
    /// a link to the harm, such an event is never named, and such a timer only if nothing else explains the records.
    pub(super) fn is_worth_naming(&self, suspect: &Suspect, effect: Relief) -> bool {
        let only_scales = effect == Relief::Shrinks && suspect.standing != Standing::Linked;
        if suspect.kind.is_event() {
            return !only_scales || self.harm.is_wait() && self.is_near(suspect);
        }

        let is_named = self.of_setup().any(|known| self.tested[known.suspects[0]].suspect.is_same(suspect));
        let is_neighbour = suspect.kind == SuspectKind::Client && suspect.standing == Standing::Present;
        let distracts = (only_scales && suspect.standing == Standing::Read)
            || (only_scales && !self.harm.is_wait() && self.explains_setup())
            || (is_neighbour && self.of_setup().count() > 0);
        self.of_setup().count() < NAMED_MAX && !is_named && !distracts
    }

    /// Returns true if an event came during the harm or just before it.
    fn is_near(&self, event: &Suspect) -> bool {
        self.began_ns.zip(event.at_ns).is_some_and(|(began, at)| began <= at.saturating_add(NEAR_NS))
    }

    /// Keeps the finding if it is not luck.
    fn confirm(&mut self, lab: &mut Lab<'_>, mut finding: Proved) -> Result<(), CutShort> {
        let suspects = Vec::from_iter(finding.suspects.iter().map(|index| &self.tested[*index].suspect));
        let is_linked = suspects.iter().all(|it| it.standing == Standing::Linked);
        let is_event = suspects[0].kind.is_event();

        // A fixed Kafka acts the same until the fault would strike. If that is just before the harm, nothing is left
        // to luck.
        let is_branch =
            !finding.change.edit.fix_bugs.is_empty() && suspects.iter().all(|it| self.is_near(it));
        if is_linked && finding.role == CauseRole::Needed && is_branch {
            self.keep(lab, finding);
            return Ok(());
        }

        // Retimed draws differ less than a change may, so only a suspect with a known link can rest on them.
        let events = (0..self.tested.len())
            .filter(|it| self.tested[*it].suspect.kind.is_event() && self.is_in_play(*it));
        let is_plausible = if is_event {
            is_linked || events.count() <= FEW_EVENTS
        } else {
            suspects.iter().all(|it| it.standing <= Standing::Read)
        };

        let is_trigger = is_event && (is_linked || is_plausible && self.is_near(suspects[0]));

        let change = &finding.change.edit;
        let may_fail_lightly = self.harm.trusts_light_runs && self.screens_lightly && !is_trigger;
        let by_seeds = match self.test_lightly(lab, change)? {
            Answer::Failed if may_fail_lightly => {
                finding.suspects.iter().for_each(|index| self.tested[*index].failed_lightly = true);
                Answer::Failed
            }
            Answer::Passed(confirmation) => Answer::Passed(Confirmation { is_light: true, ..confirmation }),
            _ if self.has_other_seeds => self.test(lab, Family::Seeds, change)?,
            _ => Answer::TooRare,
        };
        let answer = match by_seeds {
            // In other seeds an event hits other replicas, and other events do its harm. A setting has no such excuse.
            Answer::Failed if is_trigger => self.test(lab, Family::Retimings, change)?,
            Answer::TooRare if is_plausible => self.test(lab, Family::Retimings, change)?,
            answer => answer,
        };
        if let Answer::Passed(confirmation) = answer {
            finding.confirmation = Some(confirmation);
        }

        finding.suspects.iter().for_each(|index| self.tested[*index].was_doubted = true);
        if finding.confirmation.is_some() {
            self.keep(lab, finding);
        }
        Ok(())
    }

    fn keep(&mut self, lab: &mut Lab<'_>, finding: Proved) {
        debug_assert!(lab.knows(&self.base.and(&finding.change.edit)), "a cause was taken away in a run");
        debug_assert!(
            self.base == RunEdit::default()
                || finding.suspects.iter().all(|index| !self.tested[*index].is_late),
            "a later event is no cause of a harm that comes without it"
        );

        finding.suspects.iter().for_each(|index| lab.announce(&self.tested[*index].suspect.clause));
        self.findings.push(finding);
    }

    fn test(&mut self, lab: &mut Lab<'_>, family: Family, change: &RunEdit) -> Result<Answer, CutShort> {
        let known = if family == Family::Seeds { &mut self.seeds } else { &mut self.retimings };
        let sample = match known {
            Some(sample) => sample,
            None => known.insert(Sample::begin(lab, self.harm, self.base.clone(), family)?),
        };
        sample.test(lab, self.harm, change)
    }

    /// Tests a change in light runs. Their sample grows only if they are much cheaper than full ones.
    fn test_lightly(&self, lab: &mut Lab<'_>, change: &RunEdit) -> Result<Answer, CutShort> {
        let light = self.light.as_ref().filter(|light| !light.lightening.collides_with(change));
        let Some((light, harm)) = light.zip(self.harm.in_light_runs()) else { return Ok(Answer::TooRare) };

        let mut sample = Sample::begin(lab, &harm, light.lightening.edit.and(&self.base), Family::Seeds)?;
        match light.is_much_lighter {
            true => sample.test(lab, &harm, change),
            false => Ok(sample.test_first(lab, &harm, change)?.unwrap_or(Answer::TooRare)),
        }
    }

    /// Takes away all suspects that did not matter alone. If the harm then goes, it puts back each one that is
    /// harmless. Those that are left are each enough.
    fn find_enough(&mut self, lab: &mut Lab<'_>, baseline: &RunRecord, among: Among) -> Result<(), CutShort> {
        let mut taken = Vec::from_iter((0..self.tested.len()).filter(|index| {
            let Tested { suspect, screening, is_late, .. } = &self.tested[*index];
            let stays = screening.as_ref().is_none_or(|it| it.effect == Relief::Stays);
            let is_linked = suspect.standing == Standing::Linked;
            let is_among = match suspect.kind.is_event() {
                true => among == Among::Events || (among == Among::Both && is_linked),
                false => among != Among::Events && (is_linked || super::is_safeguard(suspect)),
            };
            // A remedy against loss, such as flushing, is not screened, but its absence can hide an event.
            let is_in_play = self.is_in_play(*index) || among == Among::Both;
            stays && !is_late && is_in_play && is_among && self.finding_of(*index).is_none()
        }));
        let without =
            |taken: &[usize]| Change::all(taken.iter().map(|index| &self.tested[*index].suspect.changes[0]));
        let mut effect = |taken: &[usize]| {
            let outcome =
                lab.ask_one(&self.base.and(&without(taken).edit), self.harm.stays(baseline).as_ref())?;
            Ok(self.harm.effect(baseline, outcome.as_deref()))
        };
        if taken.len() < 2 || effect(&taken)? != Relief::Gone {
            return Ok(());
        }

        let but =
            |taken: &[usize], index| Vec::from_iter(taken.iter().copied().filter(|other| *other != index));
        for index in taken.clone().into_iter().rev() {
            if taken.len() > 1 && effect(&but(&taken, index))? == Relief::Gone {
                taken = but(&taken, index);
            }
        }
        if !(2..=NAMED_MAX).contains(&taken.len()) {
            return Ok(());
        }

        // Each must bring the whole harm back by itself.
        for index in &taken {
            if effect(&but(&taken, *index))? != Relief::Stays {
                return Ok(());
            }
        }

        let change = without(&taken);
        let is_named = |index: &usize| among != Among::Both || self.tested[*index].suspect.kind.is_event();
        let (taken, hiding): (Vec<usize>, Vec<usize>) = taken.into_iter().partition(is_named);
        let backdrop = (!hiding.is_empty()).then(|| without(&hiding));
        if taken.is_empty() {
            return Ok(());
        }
        self.confirm(
            lab,
            Proved {
                suspects: taken,
                role: CauseRole::Enough,
                change,
                backdrop,
                size: 0,
                confirmation: None,
            },
        )
    }

    fn of_setup(&self) -> impl Iterator<Item = &Proved> {
        self.findings.iter().filter(|it| !self.tested[it.suspects[0]].suspect.kind.is_event())
    }

    /// Returns true once it is known what in the setup let the harm happen. An operator's step is such a thing.
    fn explains_setup(&self) -> bool {
        self.root_causes().any(|kind| kind != SuspectKind::Fault)
    }

    /// Like [`Investigation::explains_setup`], but a step does not count: it may be harmless with other settings.
    fn blames_setting(&self) -> bool {
        self.root_causes().any(|kind| !kind.is_event())
    }

    /// Lists the kinds of the causes without which there is no harm. A timeout that ran out is only their result.
    fn root_causes(&self) -> impl Iterator<Item = SuspectKind> {
        let is_root = |it: &&Proved| {
            matches!(it.role, CauseRole::Needed | CauseRole::Enough) && !it.change.is_palliative
        };
        self.findings.iter().filter(is_root).map(|it| self.tested[it.suspects[0]].suspect.kind)
    }
}
