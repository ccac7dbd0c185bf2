//! Tells the run's trace which jobs a worker has, for `trial inspect` and the evidence of violations.

use trial_node::{Io, TraceEvent};

use super::{Herder, HerderEvent};
use crate::store::State;

/// The most jobs that one line names.
const JOBS_MAX: usize = 12;

impl Herder {
    pub(super) fn trace(&mut self, io: &mut Io<'_>) {
        if self.events.iter().any(|event| matches!(event, HerderEvent::LostCoordinator)) {
            let what = format!("{}: it cannot reach the coordinator", self.config.settings.group);
            io.trace(TraceEvent::TasksLost { what });
            self.traced.clear();
        }
        if self.events.iter().all(|event| matches!(event, HerderEvent::Moved(..))) {
            return;
        }

        let what = self.describe_jobs();
        if what != self.traced {
            self.traced.clone_from(&what);
            io.trace(TraceEvent::TasksAssigned { what });
        }
    }

    fn describe_jobs(&self) -> String {
        let named = self.jobs().take(JOBS_MAX);
        let mut jobs: Vec<String> =
            named.map(|(job, state)| format!("{job} {}", state.map_or("starting", State::name))).collect();
        let unnamed = self.connectors.len() + self.tasks.len() - jobs.len();
        jobs.extend((unnamed > 0).then(|| format!("{unnamed} more")));

        let role = if self.is_leader() { "leader" } else { "worker" };
        format!("{role} of {} with [{}]", self.config.settings.group, jobs.join(", "))
    }
}
