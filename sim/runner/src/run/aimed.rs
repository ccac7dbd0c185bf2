//! Arms the faults that wait for a request, injects them when the engine fires them, and heals them.
//!
//! Each such fault says whether it fired: in the summary, in the report, under `aimed` in the JSON, and in `GET /state`
//! of `trial serve`. One that still waits at the end of the load is disarmed.

use std::convert::Infallible;

use trial_faults::{Fault, FaultAction, FaultPlan, Hosts, Moment, RequestFault, Trigger};
use trial_node::{Reason, Span, Time};
use trial_run_record::{AimedFault, GivenError};
use trial_world::{Aim, ClusterId, Firing, Role};

use super::faults::without_effect;
use super::{AnyRun, RunError};

/// The course of a plan entry that has a trigger.
#[derive(Clone)]
pub(crate) struct Aimed {
    /// The time at which it was armed.
    pub(crate) armed: Time,
    /// True until it fires or is disarmed.
    pub(crate) is_waiting: bool,
    /// The time of its first firing.
    pub(crate) fired: Option<Time>,
    /// The time at which it is due to heal.
    pub(crate) heals: Option<Time>,
    /// The time at which it ended, or will end.
    ends: Time,
    /// Its index in [`Run::injected`].
    injected: Option<usize>,
}

impl AnyRun {
    /// Returns the time at which the aimed fault with this id first fired.
    pub fn fired(&self, id: u64) -> Option<Time> {
        self.aimed.get(&usize::try_from(id).ok()?)?.fired
    }

    /// Returns true if the plan, the nemesis or an operator may aim at a request. Other runs do not pay for taps.
    pub(super) fn may_aim(&self) -> bool {
        let drawn =
            self.scenario.nemesis.iter().flat_map(|nemesis| &nemesis.kinds).any(|kind| kind.is_aimed());
        drawn || !self.outside.is_empty() || self.plan.entries.iter().any(|entry| entry.when.is_some())
    }

    /// Lets triggers see the requests of all clients. With an application, the host `outside` is Trial's own.
    pub(super) fn tap_clients(&mut self) {
        for (host, row) in self.watch.hosts.all() {
            let is_client = match row.role {
                Role::Workload(_) | Role::Service(_) | Role::App(_) => true,
                Role::Outside => self.scenario.app().is_none(),
                Role::Server(_) | Role::Operator | Role::Auditor => false,
            };
            if is_client {
                self.world.tap(host);
            }
        }
    }

    pub(super) fn arm(&mut self, id: usize, when: Trigger) {
        let entry = &self.plan.entries[id];
        let fault = if let Fault::Request { what, .. } = entry.fault { Some(what) } else { None };
        let is_narrowed = when.client.is_none() && self.scenario.has_several_clusters();
        let hosts = is_narrowed.then(|| self.cluster_of(entry).hosts().map(|(host, _)| host).collect());
        self.world.arm(id, Aim { when, hosts, fault, persists: fault.is_some() && entry.lasts.is_some() });

        let armed = self.world.now();
        let aimed =
            Aimed { armed, is_waiting: true, fired: None, heals: None, ends: Time::ZERO, injected: None };
        self.aimed.insert(id, aimed);
    }

    /// Ends the trigger of a plan entry, if it has one. One that somebody asked for and that never fired is noted
    /// on the timeline.
    pub(crate) fn disarm(&mut self, id: usize) {
        let Some(aimed) = self.aimed.get_mut(&id) else { return };
        self.world.disarm(id);
        if aimed.heals.take().is_some() {
            aimed.ends = self.world.now();
        }

        if std::mem::take(&mut aimed.is_waiting) && !self.is_drawn(id) {
            let what = format!("{} (never fired: no such request came)", self.plan.entries[id].in_words());
            self.add_span(id, without_effect(self.world.now(), what));
        }
    }

    /// Injects the faults whose triggers have fired, and lets their messages go on.
    pub(crate) fn serve_firings(&mut self) {
        // A cue must not stop the engine in the middle of a fault.
        let cues = std::mem::take(&mut self.watch.cues);
        let mut held = Vec::new();
        loop {
            if let Some(firing) = self.world.take_firing() {
                self.fire(firing);
                held.push(firing.host);
            } else if let Some(host) = held.pop() {
                self.world.release(host, &mut self.watch);
            } else {
                break;
            }
        }
        self.watch.cues = cues;
    }

    fn fire(&mut self, Firing { id, host }: Firing) {
        let now = self.world.now();
        let moment = Moment { at: now, entry: id, repetition: 0, what: FaultAction::Inject };
        let sender = self.world.name(host).to_owned();
        let entry = self.plan.entries[id].clone();
        let Some(when) = entry.when else { return };
        let when = Trigger { client: Some(sender.clone()), ..when };

        let Ok(fault) = entry.fault.map(|target| Ok::<_, Infallible>(target.with_sender(&sender)));
        let span = self.spans.len();
        let injected = self.injected.entries.len();
        // The plan's names have been checked, and a request that is under way has nobody to report an error to.
        if let Err(error) = self.resolve_and_strike(moment, &fault) {
            self.add_span(id, without_effect(now, format!("{} (no effect: {error})", fault.in_words())));
        }
        self.spans[span].what.push_str(&format!(", {when}"));

        let is_active = self.active.iter().any(|active| active.moment.entry == id);
        let heals_at_once = matches!(fault, Fault::Restart(_)).then_some(Span::ZERO);
        let heals = entry.lasts.or(heals_at_once).filter(|_| is_active).map(|lasts| now + lasts);
        let injected = (injected < self.injected.entries.len()).then_some(injected);
        if let Some(aimed) = self.aimed.get_mut(&id) {
            let ends = heals.unwrap_or(now);
            *aimed = Aimed { armed: aimed.armed, is_waiting: false, fired: Some(now), heals, ends, injected };
        }
        if heals == Some(now) {
            self.heal(moment).expect("the hosts that a fault has struck still exist");
        }
    }

    /// The time at which the next aimed fault heals.
    pub(crate) fn next_aimed_heal(&self) -> Option<Time> {
        self.active.iter().filter_map(|active| self.aimed.get(&active.moment.entry)?.heals).min()
    }

    /// Heals the aimed faults whose time is over.
    pub(super) fn heal_aimed(&mut self) -> Result<(), RunError> {
        let now = Some(self.world.now());
        let cues = std::mem::take(&mut self.watch.cues);
        while let Some(index) = self.active.iter().position(|active| {
            self.aimed
                .get(&active.moment.entry)
                .is_some_and(|aimed| aimed.heals.is_some() && aimed.heals <= now)
        }) {
            self.heal_active(index)?;
        }
        self.watch.cues = cues;
        Ok(())
    }

    /// Disarms the triggers that still wait, so that nothing strikes while the cluster recovers.
    pub(super) fn stop_aiming(&mut self) {
        let unhealed = self.aimed.iter().filter(|(_, aimed)| aimed.heals.is_none());
        for id in Vec::from_iter(unhealed.map(|(id, _)| *id)) {
            self.disarm(id);
        }
    }

    /// The time of the last injection or healing, as far as it is known.
    pub(crate) fn last_heal(&self) -> Time {
        self.aimed
            .values()
            .map(|aimed| aimed.ends)
            .fold(self.plan.last_heal().max(self.rolls_end()), Time::max)
    }

    /// Says of each aimed fault whether it fired. The nemesis's misses are of no interest.
    pub(crate) fn aimed_faults(&self) -> Vec<AimedFault> {
        let told = self.aimed.iter().filter(|(id, aimed)| aimed.fired.is_some() || !self.is_drawn(**id));
        let describe = |(id, aimed): (&usize, &Aimed)| AimedFault {
            what: self.plan.entries[*id].in_words(),
            fired: self.world.hits(*id),
            first_ns: aimed.fired.map(|at| at.0),
        };
        told.map(describe).collect()
    }

    /// Lists the errors that aimed faults have put into the responses of a cluster.
    pub(crate) fn injected_errors(&self, cluster: ClusterId) -> Vec<GivenError> {
        let mut errors = Vec::new();
        for (id, aimed) in &self.aimed {
            let entry = &self.plan.entries[*id];
            let Fault::Request { what: RequestFault::AnswerError(error), .. } = entry.fault else { continue };
            let (Some(fired), Some(when)) = (aimed.fired, &entry.when) else { continue };
            if self.cluster_of(entry).watch.id != cluster {
                continue;
            }

            errors.push(GivenError {
                error: error.protocol_name(),
                request: Some(when.api.name().to_owned()),
                reason: Reason::Injected {}.id().to_owned(),
                text: Reason::Injected {}.to_string(),
                group: when.group.clone(),
                topic: when.topic.clone(),
                count: self.world.hits(*id),
                first_ns: fired.0,
                last_ns: aimed.ends.0.max(fired.0),
                ..GivenError::default()
            });
        }
        errors
    }

    /// Returns the faults so far as a plan that repeats them. No time can name the point between two messages of
    /// one instant, so an aimed fault keeps its trigger.
    pub(crate) fn plan_so_far(&self) -> FaultPlan<Hosts> {
        let mut plan = self.injected.clone();
        for (id, aimed) in &self.aimed {
            if let Some(index) = aimed.injected {
                plan.entries[index].at = Span(aimed.armed.0);
                plan.entries[index].cluster.clone_from(&self.plan.entries[*id].cluster);
                plan.entries[index].when.clone_from(&self.plan.entries[*id].when);
            }
        }
        plan
    }
}
