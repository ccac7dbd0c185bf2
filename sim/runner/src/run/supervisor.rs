//! Starts servers again that have exited by themselves, as systemd or Kubernetes would, and kills those that fail a probe.
//!
//! - If a server exits by itself, or cannot start, the supervisor starts it after the delay, as often as it takes.
//! - If a server gets a `kill` without `for`, the supervisor starts it after `restart_after`, as after `kill -9`. The
//!   report shows a fault of that length.
//! - If a server gets a `kill` or `restart` with `for`, or a fault by hand, the supervisor waits until the fault ends.
//! - If a server is slow to start, or paused, the supervisor kills it, if it has a probe.
//! - If a server loses power, the supervisor can do nothing; use `power_off` for a server that never returns.
//! - If a server runs on with one log directory offline, the supervisor does nothing.
//!
//! Clients and services are not supervised, so a `kill` that also names one of them is permanent. Each restart after an
//! exit is a `supervisor-restart` on the timeline, and the summary counts them. A server that still keeps exiting when
//! `settle` is over fails `liveness` as a crash loop, even if the fault behind that never ends.

use trial_node::{Pending, Symptom, Time};
use trial_observer::{FailedProbe, Supervision};
use trial_world::{ClusterId, HostId};

use super::AnyRun;

impl AnyRun {
    fn supervisions(&self) -> impl Iterator<Item = &Supervision> {
        self.watch.clusters.iter().filter_map(|cluster| cluster.supervision.as_ref())
    }

    /// The time of the next restart or probe that is scheduled.
    pub(crate) fn next_restart(&self) -> Option<Time> {
        self.supervisions().filter_map(Supervision::next_deadline).min()
    }

    /// The time up to which the engine can run without missing a restart, even that of a server that exits now.
    pub(super) fn restart_horizon(&self) -> Option<Time> {
        if !self.is_supervised {
            return None;
        }

        let delays = self.supervisions().flat_map(|it| {
            [Some(it.policy.restart_after), it.policy.startup_probe, it.policy.liveness_probe]
        });
        let soonest = delays.flatten().map(|delay| self.world.now() + delay);
        soonest.chain(self.next_restart()).min()
    }

    /// Kills the servers that have not started or resumed in time.
    pub(super) fn probe_servers(&mut self) {
        let now = self.world.now();
        let mut failed = Vec::new();
        let is_starting =
            |host| self.world.node(host).and_then(|it| it.broker()).is_some_and(|it| it.is_starting());
        for supervision in self.watch.clusters.iter_mut().filter_map(|it| it.supervision.as_mut()) {
            failed.extend(supervision.probe(now, &is_starting));
        }

        for FailedProbe { host, kind, state } in failed {
            let what = format!("the probe killed {} ({state})", self.world.name(host));
            self.kill_for(host, kind, what);
        }
    }

    /// Starts the servers whose delay is over. One that a fault keeps down starts when the fault ends.
    pub(super) fn restart_due(&mut self) {
        let now = self.world.now();
        while let Some((cluster, host)) = self.take_due(now) {
            if self.world.core(host).is_held_down() {
                continue;
            }

            let name = self.world.name(host).to_owned();
            let watch = self.watch.of_mut(cluster);
            let Some(what) = watch.supervision.as_mut().and_then(|it| it.count_restart(host, now)) else {
                continue;
            };
            watch.timeline.note(now, &name, "supervisor-restart", what);

            self.world.start(host, &mut self.watch);
        }
    }

    fn take_due(&mut self, now: Time) -> Option<(ClusterId, HostId)> {
        self.watch
            .clusters
            .iter_mut()
            .find_map(|cluster| Some((cluster.id, cluster.supervision.as_mut()?.take_due(now)?)))
    }

    /// Returns true if it is too early to tell whether a crash loop is over.
    pub(super) fn may_be_in_crash_loop(&self) -> bool {
        self.supervisions().any(|it| !it.unproven(self.world.now()).is_empty())
    }

    /// Lists the servers of a cluster that happen to be up, but have kept exiting until after `since`.
    pub(super) fn running_in_crash_loop(&self, cluster: ClusterId, since: Time) -> Vec<Pending> {
        let Some(supervision) = &self.watch.of(cluster).supervision else { return Vec::new() };
        let looping = supervision.unproven(self.world.now()).into_iter().filter_map(|host| {
            let summary = format!("{} does not stay up", self.world.name(host));
            Some(Pending::new(Symptom::BrokerDown, summary).because(supervision.crash_loop(host, since)?))
        });
        looping.collect()
    }
}
