//! Tells when a process has started.
//!
//! It is *up* once it has sent a request to Kafka, or has opened the port on which it should listen. One that reads no
//! topic may connect only when it has work, so it is also up once it rests.

use std::time::{Duration, Instant};

use super::instances::{Instance, READ_INTERVAL, Running};
use super::{Patience, Rig};
use crate::Schedule;
use crate::plan::Drive;

/// The idle time after which a process rests.
const REST: Duration = Duration::from_millis(300);

impl Rig<'_> {
    pub fn is_up(&self, instance: u32) -> bool {
        self.running(instance).is_some_and(|running| running.follows_clock.is_some())
    }

    /// Returns true if it is up, and listens if it should.
    pub fn is_ready(&self, instance: u32) -> bool {
        self.is_up(instance)
            && self.running(instance).is_some_and(|it| it.is_listening || !self.app_of(instance).listens)
    }

    /// Returns true while some process may still be starting, so that its silence means nothing.
    pub fn is_starting(&self) -> bool {
        (0..self.instances.len() as u32).any(|instance| {
            let allowed =
                if self.is_ready(instance) { self.usual_start() * 2 } else { self.start_patience().fair };
            self.running(instance).is_some_and(|running| self.pace.fair - running.started.fair < allowed)
        })
    }

    /// The user's limit for a start.
    pub fn start_patience(&self) -> Patience {
        Patience::of(0, 0, self.plan.timing.start_timeout.as_millis())
    }

    /// The idle time that the start took without faults.
    pub fn usual_start(&self) -> Duration {
        self.baseline.map_or(self.seen.start_took, |baseline| baseline.start_took)
    }

    pub(super) fn ready_for_requests(&self) -> Vec<u32> {
        let serves = |instance: &u32| {
            self.app_of(*instance).takes_requests
                && self.is_ready(*instance)
                && self.running(*instance).is_some_and(|it| !it.is_paused && it.terminated.is_none())
        };
        (0..self.instances.len() as u32).filter(serves).collect()
    }

    /// Looks for the signs that do not reach the cluster.
    pub(super) fn look_if_up(&mut self, instance: u32) {
        let app = self.app_of(instance);
        let may_rest =
            !app.listens && app.reads.is_empty() && (self.plan.drive() != Drive::Itself || app.is_mock);
        let slot = &mut self.instances[instance as usize];
        let Some(running) = slot.running.as_ref().filter(|running| !running.is_paused) else { return };

        let is_due = slot.guest.is_some() || running.port_tried.elapsed() >= READ_INTERVAL;
        let is_open = (app.listens && !running.is_listening && is_due).then(|| slot.connect().is_ok());
        let Some(running) = &mut slot.running else { return };
        if let Some(is_open) = is_open {
            running.port_tried = Instant::now();
            running.is_listening = is_open;
        }

        if running.is_listening || (may_rest && self.pace.fair - running.started.fair > REST) {
            self.note_up(instance);
        }
    }

    /// Notes a request of an instance, which has yet to be answered. So its connection is still open.
    pub(super) fn note_request(&mut self, instance: u32) {
        if self.is_up(instance) {
            return;
        }
        self.note_up(instance);

        let Some(running) = &mut self.instances[instance as usize].running else { return };
        let is_outside = self.plan.shows_connections()
            && match self.baseline {
                Some(baseline) => !baseline.has_own_connection,
                None => !self.seen.has_own_connection && !running.process.is_connected_to(&self.ports),
            };

        // The command would look idle while the real process works, and skipped time would then pass for a loss.
        if is_outside {
            running.follows_clock = Some(false);
            self.seen.come_up.insert(instance, false);
            self.seen.why_real_clock = Some("the process that talks to Kafka is no child of the command");
        }
    }

    pub(super) fn note_up(&mut self, instance: u32) {
        let Instance { running: Some(running), port, .. } = &mut self.instances[instance as usize] else {
            return;
        };
        if running.follows_clock.is_none() {
            if self.baseline.is_none() && matches!(self.plan.schedule, Schedule::Wanted) {
                let ports = [&self.ports[..], &[*port]].concat();
                let found = running.process.service(&ports, self.scratch.path());
                self.seen.services.entry(self.cluster.apps[instance as usize]).or_insert(found);
            }

            let follows =
                self.plan.takes_turns() || (self.pace.shared.is_some() && running.process.follows_clock());
            running.follows_clock = Some(follows);
            self.seen.has_go |= self.baseline.is_none() && running.process.has_go();
            if !follows {
                self.seen.why_real_clock = running.process.why_real_clock();
            }
            self.seen.come_up.insert(instance, follows);
        }
    }

    fn running(&self, instance: u32) -> Option<&Running> {
        self.instances[instance as usize].running.as_ref()
    }
}
