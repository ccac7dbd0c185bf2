//! Runs the load phase under a nemesis, whose faults join the plan as they are drawn.
//!
//! - `--nemesis` and campaigns keep `acked_min` and a pipeline's `outputs_min`. A killed producer sends fewer records.
//!   So half of the seeds leave the producers alone and check these bounds, and the other half hit the producers and
//!   skip the check. Bounds that depend on `bank`, `lists` or an at-most-once pipeline are dropped, since any outage
//!   lowers those counts. A dropped bound makes the result inconclusive.
//! - A run that acknowledges no record, or commits none of its transactions, fails because it has shown nothing. It
//!   need not commit if the random faults keep one of the transactions' topics unavailable for three quarters of
//!   `duration`. That exception does not apply when you run its saved `scenario.toml`.

use std::collections::VecDeque;

use trial_faults::{Fault, FaultAction, FaultEntry, FaultPlan, Moment, Nemesis, Target, aim_ends};
use trial_node::{Span, Time};

use crate::promise::Limits;
use crate::run::{AnyRun, RunError};

/// Half of `initial.broker.registration.timeout.ms`, after which a broker that cannot register exits.
const STARTUP_MAX: Span = Span::from_secs(30);

/// The downtime of a straggler, which ends with the load.
const STRAGGLER_DOWN: Span = Span::from_millis(1);

/// A nemesis at work.
pub(crate) struct Drawing {
    nemesis: Nemesis,
    limits: Option<Limits>,
    /// The times from which it draws anew, with their seeds.
    branches: VecDeque<(Time, u32)>,
}

impl Drawing {
    /// The time of its next decision, or `None` once it has drawn its last fault.
    fn due(&self) -> Option<Time> {
        let due = self.nemesis.poll_timeout()?;
        Some(self.branches.front().map_or(due, |(at, _)| due.min(*at)))
    }
}

impl AnyRun {
    pub(crate) fn start_nemesis(&mut self) {
        let Some(mut config) = self.scenario.nemesis_config() else { return };
        config.attacks.retain(|attack| self.abilities.aims || !attack.is_aimed());
        let nemesis =
            Nemesis::new(config, self.seed, |fault| self.world.refuses(&fault.untargeted()).is_none());
        self.drawing = Some(Box::new(Drawing {
            nemesis,
            limits: Limits::of(&self.scenario, self.seed),
            branches: self.redraws().collect(),
        }));
    }

    /// Lists the times from which the scenario has its nemesis draw anew, with their seeds.
    fn redraws(&self) -> impl Iterator<Item = (Time, u32)> {
        let branches = self.scenario.nemesis.iter().flat_map(|entry| &entry.branches);
        branches.map(|branch| (Time::ZERO + branch.at, branch.seed))
    }

    /// The time at which the nemesis next acts, unless a cue comes first.
    pub(crate) fn next_draw(&self) -> Option<Time> {
        Some(self.drawing.as_ref()?.due().unwrap_or(self.stragglers_due()))
    }

    /// Runs until the nemesis, if any, has done its work, but not beyond `until`. The faults that it draws do not
    /// depend on how a run is cut into such calls.
    pub(crate) fn run_nemesis(
        &mut self,
        until: Time,
        progress: &mut dyn FnMut(Time),
    ) -> Result<(), RunError> {
        while self.draw_next(until, progress)? {}

        let is_done = self.drawing.as_ref().is_some_and(|drawing| drawing.due().is_none());
        if is_done && self.stragglers_due() <= until {
            self.drawing = None;
            return self.restart_stragglers(progress);
        }
        Ok(())
    }

    /// Runs up to the next fault or decision of the nemesis, and acts on it. Returns false if there is none
    /// until `until`.
    fn draw_next(&mut self, until: Time, progress: &mut dyn FnMut(Time)) -> Result<bool, RunError> {
        let Some(mut drawing) = self.drawing.take() else { return Ok(false) };
        let has_acted = self.act_next(&mut drawing, until, progress)?;
        self.drawing = Some(drawing);
        Ok(has_acted)
    }

    fn act_next(
        &mut self,
        drawing: &mut Drawing,
        until: Time,
        progress: &mut dyn FnMut(Time),
    ) -> Result<bool, RunError> {
        let Some(due) = drawing.due() else { return Ok(false) };
        let Drawing { nemesis, branches, limits } = drawing;
        let next = self.moments.front().map_or(due, |moment| moment.at.min(due));
        self.watch.cues = nemesis.cues().to_vec();
        self.advance(next.min(until), progress)?;
        self.watch.cues.clear();
        for (host, api) in self.world.take_request_kinds() {
            nemesis.note_request(self.world.name(host), api);
        }

        if let Some(host) = self.watch.cued.take() {
            self.add_attack(nemesis.handle_cue(self.world.now(), self.world.name(host)), limits.as_mut());
        } else if next > until {
            return Ok(false);
        } else if let Some(moment) = self.moments.pop_front_if(|moment| moment.at <= due) {
            self.pass(moment, progress)?;
        } else if let Some((at, seed)) = branches.pop_front_if(|(at, _)| *at <= due) {
            nemesis.branch(at, seed.into());
        } else {
            self.add_attack(nemesis.handle_timeout(due), limits.as_mut());
        }
        Ok(true)
    }

    /// Returns true if the nemesis drew this plan entry.
    pub(crate) fn is_drawn(&self, entry: usize) -> bool {
        entry >= self.planned && !self.manual.contains(&entry)
    }

    /// Returns true if the nemesis has drawn a fault that has not just waited for a request in vain.
    pub(crate) fn has_attacked(&self) -> bool {
        let mut drawn = (self.planned..self.plan.entries.len()).filter(|entry| self.is_drawn(*entry));
        drawn.any(|entry| self.plan.entries[entry].when.is_none() || self.fired(entry as u64).is_some())
    }

    fn stragglers_due(&self) -> Time {
        Time(self.scenario.duration.0.saturating_sub(STRAGGLER_DOWN.0))
    }

    /// Restarts the brokers that faults have long kept from joining, as a supervisor would once they give up.
    fn restart_stragglers(&mut self, progress: &mut dyn FnMut(Time)) -> Result<(), RunError> {
        let at = self.stragglers_due();
        while let Some(moment) = self.moments.pop_front_if(|moment| moment.at < at) {
            self.pass(moment, progress)?;
        }
        self.advance(at, progress)?;

        let starting = self.watch.clusters.iter().flat_map(|cluster| &cluster.starting);
        let stragglers = starting.filter(|(_, since)| at.since(**since) > STARTUP_MAX);
        let kills = stragglers.map(|(host, _)| Fault::Kill(Target::Host(self.world.name(*host).to_owned())));
        self.add_attack(
            kills.map(|kill| FaultEntry::once(Span(at.0), kill, Some(STRAGGLER_DOWN))).collect(),
            None,
        );
        Ok(())
    }

    /// Schedules an attack, unless the engine lacks one of its faults or no host has its victim's role. The
    /// role is resolved now, so that a restart hits the host that needs it.
    fn add_attack(&mut self, entries: Vec<FaultEntry>, limits: Option<&mut Limits>) {
        let resolve = |entry: FaultEntry| {
            let roles = self.cluster_of(&entry);
            let fault = entry
                .fault
                .resolve(&roles)
                .ok()
                .filter(|fault| self.world.refuses(&fault.untargeted()).is_none())?;
            Some(FaultEntry { when: entry.when, ..FaultEntry::once(entry.at, fault, entry.lasts) })
        };
        let Some(mut entries) = entries.into_iter().map(resolve).collect() else { return };
        if let Some(limits) = limits {
            entries = self.within(limits, entries);
        }
        let attack = FaultPlan::<Target>::from(FaultPlan::<trial_faults::Hosts> { entries });

        let load_ends = Time::ZERO + self.scenario.duration;
        let aimed = attack.entries.iter().enumerate().filter(|(_, entry)| entry.when.is_some());
        let ends = aimed.map(|(entry, aimed)| Moment {
            at: aim_ends(aimed).min(load_ends),
            entry,
            repetition: 0,
            what: FaultAction::Heal,
        });
        for moment in attack.schedule().into_iter().chain(ends) {
            let place =
                self.moments.partition_point(|other| (other.at, other.what) <= (moment.at, moment.what));
            self.moments.insert(place, Moment { entry: self.plan.entries.len() + moment.entry, ..moment });
        }
        self.plan.entries.extend(attack.entries);
    }
}
