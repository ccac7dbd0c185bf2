//! Records the stops that a roll or a probe brings about.
//!
//! Outages are put down to them as to faults. But they follow from the scenario, so they have no number, and no
//! place in the plan that repeats a run.

use trial_explain::rollout::RestartEvent;
use trial_faults::{Fault, FaultEntry, Hosts};
use trial_node::{Span, Time};
use trial_run_record::FaultSpan;
use trial_world::HostId;

use super::AnyRun;

impl AnyRun {
    /// Begins a span on the timeline, and returns its index. `what` is a clause in the past tense.
    pub(super) fn begin_intervention(
        &mut self,
        host: HostId,
        stop: fn(Hosts) -> Fault<Hosts>,
        event: RestartEvent,
        what: String,
    ) -> usize {
        let now = self.world.now();
        let name = self.world.name(host).to_owned();
        let fault = stop(Hosts::new(vec![name.clone()]));
        let span = self.spans.len();

        for recorder in self.watch.recorders() {
            recorder.intervened(now, span, &fault, &what);
        }
        let cluster = self.watch.hosts[host].cluster;
        self.watch.of_mut(cluster).timeline.note(now, &name, event.kind(), what.clone());
        self.spans.push(FaultSpan {
            had_no_effect: false,
            from_ns: now.0,
            to_ns: Time::MAX.0,
            hosts: vec![name],
            what,
        });
        self.interventions.insert(span, FaultEntry::once(Span(now.0), fault, None));
        span
    }

    pub(super) fn end_intervention(&mut self, span: usize) {
        let now = self.world.now();
        self.spans[span].to_ns = now.0;
        for recorder in self.watch.recorders() {
            recorder.healed(now, span);
        }
    }

    /// Sends SIGKILL to a server.
    pub(super) fn kill_for(&mut self, host: HostId, event: RestartEvent, what: String) {
        let span = self.begin_intervention(host, Fault::Kill, event, what);
        self.world.kill(host, &mut self.watch);
        self.end_intervention(span);
    }

    /// Puts the interventions among the faults that had an effect, in the order of the timeline.
    pub(super) fn with_interventions(&self, mut faults: Vec<FaultEntry<Hosts>>) -> Vec<FaultEntry<Hosts>> {
        for (span, entry) in &self.interventions {
            let place = self.spans[..*span].iter().filter(|it| !it.had_no_effect).count();
            faults.insert(place.min(faults.len()), entry.clone());
        }
        faults
    }
}
