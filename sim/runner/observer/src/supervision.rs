//! Follows the servers' processes for a supervisor, and schedules their probes and restarts.

use trial_explain::rollout::RestartEvent;
use trial_node::{HaltReason, Span, Time};
use trial_run_record::Restarts;
use trial_scenarios::Supervisor;
use trial_sorted::SortedMap;
use trial_text::format::{counted, span};
use trial_world::{HostId, HostTable, Lifecycle};

/// The number of exits in a row that make a crash loop.
const LOOP_EXITS: u64 = 3;

/// The state of one cluster's supervisor.
#[derive(Clone)]
pub struct Supervision {
    /// Its settings.
    pub policy: Supervisor,
    servers: SortedMap<HostId, Server>,
}

/// A server that must be killed.
pub struct FailedProbe {
    /// Its host.
    pub host: HostId,
    /// The probe that it failed.
    pub kind: RestartEvent,
    /// Its state, as in `still paused after 30 s`.
    pub state: String,
}

#[derive(Clone, Default)]
struct Server {
    /// The start time of the running process.
    started_at: Option<Time>,
    /// The time of the next restart.
    due: Option<Time>,
    /// The delay after the last exit, unless the process has been stable since.
    delay: Option<Span>,
    /// The time by which the process must have finished starting.
    start_deadline: Option<Time>,
    /// The time by which the paused process must have resumed.
    pause_deadline: Option<Time>,
    /// The reason for the kill that a probe is about to send.
    failed_probe: Option<String>,
    exits_in_a_row: u64,
    last_exit_at: Time,
    /// The time for which the last process that failed had run.
    last_uptime: Span,
    last_reason: String,
    restarts: u64,
}

impl Server {
    /// Returns true if it kept exiting and is up, but not yet for twice as long as the last time.
    fn may_exit_again(&self, now: Time) -> bool {
        let is_young = |started| now.since(started) < self.last_uptime + self.last_uptime;
        self.exits_in_a_row >= LOOP_EXITS && self.started_at.is_some_and(is_young)
    }
}

impl Supervision {
    pub(crate) fn new(policy: Supervisor) -> Supervision {
        Supervision { policy, servers: SortedMap::new() }
    }

    /// Follows a server's process, and schedules a restart if it has failed.
    pub(crate) fn lifecycle(&mut self, at: Time, host: HostId, event: &Lifecycle) {
        let server = self.servers.entry(host).or_default();
        server.pause_deadline =
            self.policy.liveness_probe.filter(|_| *event == Lifecycle::Paused).map(|limit| at + limit);
        if !matches!(event, Lifecycle::Paused | Lifecycle::Resumed) {
            server.start_deadline =
                self.policy.start_limit().filter(|_| *event == Lifecycle::Started).map(|limit| at + limit);
        }

        server.last_reason = match event {
            Lifecycle::Killed if server.failed_probe.is_some() => {
                server.failed_probe.take().unwrap_or_default()
            }
            Lifecycle::Halted(reason @ HaltReason::Fatal(_)) => reason.to_string(),
            Lifecycle::OpenFailed(_) => event.to_string(),
            Lifecycle::Paused | Lifecycle::Resumed => return,
            Lifecycle::Started
            | Lifecycle::Killed
            | Lifecycle::PoweredOff
            | Lifecycle::Halted(HaltReason::Shutdown) => {
                server.started_at = (*event == Lifecycle::Started).then_some(at);
                server.due = None;
                return;
            }
        };

        server.last_uptime = server.started_at.take().map_or(Span::ZERO, |started| at.since(started));
        if server.last_uptime >= Supervisor::STABLE_AFTER {
            server.delay = None;
            server.exits_in_a_row = 0;
        }
        let delay = self.policy.delay_after(server.delay);
        server.delay = Some(delay);
        server.due = Some(at + delay);
        server.exits_in_a_row += 1;
        server.last_exit_at = at;
    }

    /// Returns true if the server has exited and is yet to be started again.
    pub fn awaits_restart(&self, host: HostId) -> bool {
        self.servers.get(&host).is_some_and(|server| server.due.is_some())
    }

    /// Describes a server's crash loop, if it has kept exiting and last did so after `since`.
    pub fn crash_loop(&self, host: HostId, since: Time) -> Option<String> {
        let server = self.servers.get(&host)?;
        (server.exits_in_a_row >= LOOP_EXITS && server.last_exit_at >= since).then(|| {
            let restarts = counted(server.restarts, "restart");
            format!("it is still in a crash loop after {restarts}; its last exit: {}", server.last_reason)
        })
    }

    /// Lists the servers that kept exiting and are up, but not yet for long enough.
    pub fn unproven(&self, now: Time) -> Vec<HostId> {
        self.servers.iter().filter(|(_, server)| server.may_exit_again(now)).map(|(host, _)| *host).collect()
    }

    /// The time of the next restart or probe that is scheduled.
    pub fn next_deadline(&self) -> Option<Time> {
        self.servers.values().flat_map(|it| [it.due, it.start_deadline, it.pause_deadline]).flatten().min()
    }

    /// Lists the servers that have not started or resumed in time.
    pub fn probe(&mut self, now: Time, is_starting: &dyn Fn(HostId) -> bool) -> Vec<FailedProbe> {
        let is_over = |deadline: &mut Option<Time>| deadline.take_if(|at| *at <= now).is_some();
        let mut failed = Vec::new();
        for (&host, server) in self.servers.iter_mut() {
            let (kind, state, limit) = if is_over(&mut server.start_deadline) && is_starting(host) {
                (RestartEvent::SlowStart, "still starting", self.policy.start_limit())
            } else if is_over(&mut server.pause_deadline) && !is_starting(host) {
                (RestartEvent::Frozen, "still paused", self.policy.liveness_probe)
            } else {
                continue;
            };

            let state = format!("{state} after {}", limit.unwrap_or_default().in_words());
            server.failed_probe = Some(format!("the probe killed it, {state}"));
            failed.push(FailedProbe { host, kind, state });
        }
        failed
    }

    /// Takes a server whose delay is over.
    pub fn take_due(&mut self, now: Time) -> Option<HostId> {
        self.servers
            .iter_mut()
            .find_map(|(host, server)| server.due.take_if(|due| *due <= now).map(|_| *host))
    }

    /// Counts a server's restart, and describes it.
    pub fn count_restart(&mut self, host: HostId, now: Time) -> Option<String> {
        let server = self.servers.get_mut(&host)?;
        server.restarts += 1;
        let waited = span(now.since(server.last_exit_at).0);
        Some(format!("restart {} by the supervisor, {waited} after the exit", server.restarts))
    }

    /// Lists the servers that were restarted.
    pub fn restarts(&self, hosts: &HostTable) -> Vec<Restarts> {
        let restarted = self.servers.iter().filter(|(_, server)| server.restarts > 0);
        let restarts = restarted.map(|(host, server)| Restarts {
            host: hosts[*host].name.clone(),
            count: server.restarts,
            reason: server.last_reason.clone(),
        });
        restarts.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crash_loop_is_over_only_once_a_process_has_outlived_the_last_by_far() {
        let second = |n| Time::ZERO + Span::from_secs(n);
        let policy = Supervisor::steady(Span::from_secs(1));
        let mut supervision = Supervision::new(policy);
        for start in [0, 11, 22] {
            supervision.lifecycle(second(start), HostId(0), &Lifecycle::Started);
            let exit = Lifecycle::Halted(HaltReason::Fatal("no disk".into()));
            supervision.lifecycle(second(start + 10), HostId(0), &exit);
        }
        supervision.lifecycle(second(33), HostId(0), &Lifecycle::Started);

        assert_eq!(supervision.unproven(second(52)), [HostId(0)]);
        assert_eq!(supervision.unproven(second(53)), []);
    }
}
