//! `cluster.supervisor`: systemd, Docker or Kubernetes, which start a server again that has exited.

use serde::Deserialize;
use trial_faults::{Fault, FaultEntry, Target};
use trial_node::Span;
use trial_text::quantity::{self, format_span};

use super::Cluster;

/// A JVM takes longer than this to start, and a shorter delay would only make a crash loop costly to simulate.
const RESTART_AFTER_MIN: Span = Span::from_millis(100);
const RESTART_AFTER_MAX: Span = Span::from_secs(3_600);

/// The restart policy of the brokers and controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Supervisor {
    /// The time from an exit to the next start, from 100 ms to 1 h.
    #[serde(with = "quantity::SpanText")]
    pub restart_after: Span,
    /// Doubles the delay with each exit, up to this. By default the delay stays the same.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub restart_after_max: Option<Span>,
    /// Kills a broker that accepts no clients this long after its start. By default it equals `liveness_probe`.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub startup_probe: Option<Span>,
    /// Kills a server that has been paused for this long. By default nothing is killed.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub liveness_probe: Option<Span>,
}

impl Supervisor {
    /// The kubelet's back-off for a container that keeps exiting.
    pub const KUBERNETES: Supervisor = Supervisor::new(Span::from_secs(10), Some(Span::from_secs(300)));
    /// Docker's back-off for a container with a restart policy.
    pub const DOCKER: Supervisor = Supervisor::new(Span::from_millis(100), Some(Span::from_secs(60)));
    /// The time for which a process must run before the delay starts over, as in Kubernetes.
    pub const STABLE_AFTER: Span = Span::from_secs(600);

    /// Makes a supervisor whose delay stays the same, as near to `delay` as is allowed.
    pub fn steady(delay: Span) -> Supervisor {
        Supervisor::new(delay.clamp(RESTART_AFTER_MIN, RESTART_AFTER_MAX), None)
    }

    const fn new(restart_after: Span, restart_after_max: Option<Span>) -> Supervisor {
        Supervisor { restart_after, restart_after_max, startup_probe: None, liveness_probe: None }
    }

    /// The time that a broker has to start. As in Kubernetes, only a startup probe holds off the liveness probe.
    pub fn start_limit(&self) -> Option<Span> {
        self.startup_probe.or(self.liveness_probe)
    }

    /// Returns the delay that follows the `previous` one.
    pub fn delay_after(&self, previous: Option<Span>) -> Span {
        let doubled = previous.zip(self.restart_after_max).map(|(delay, max)| delay.times(2).min(max));
        doubled.unwrap_or(self.restart_after)
    }

    /// Returns the key that is out of range, with an error message.
    pub(super) fn wrong_delay(&self) -> Option<(&'static str, String)> {
        let outside = |key: &'static str, delay: Span, least: Span| {
            let [given, from, to] = [delay, least, RESTART_AFTER_MAX].map(format_span);
            let what = format!("supervisor: {key} = {given}: must be from {from} to {to}");
            (!(least..=RESTART_AFTER_MAX).contains(&delay)).then_some((key, what))
        };
        let too_short = |key: &'static str, limit: Option<Span>| {
            let given = format_span(limit.filter(|limit| *limit < Span::from_secs(1))?);
            Some((key, format!("supervisor: {key} = {given}: must be at least 1s")))
        };
        outside("restart_after", self.restart_after, RESTART_AFTER_MIN)
            .or_else(|| outside("restart_after_max", self.restart_after_max?, self.restart_after))
            .or_else(|| too_short("startup_probe", self.startup_probe))
            .or_else(|| too_short("liveness_probe", self.liveness_probe))
    }
}

impl Cluster {
    /// Returns the fault as it acts under the supervisor, which ends a `kill` of servers that has no `for`.
    pub(crate) fn supervise(&self, entry: &FaultEntry) -> FaultEntry {
        let kills_servers = matches!(&entry.fault, Fault::Kill(target) if self.has_only_servers(target));
        let delay = self.supervisor.filter(|_| kills_servers).map(|supervisor| supervisor.restart_after);
        FaultEntry { lasts: entry.lasts.or(delay), ..entry.clone() }
    }

    fn has_only_servers(&self, target: &Target) -> bool {
        match target {
            Target::Host(name) => {
                let servers =
                    self.nodes.min(super::NODES_MAX) + self.controllers.min(Cluster::CONTROLLERS_MAX);
                (0..servers).any(|server| self.host_name(server) == *name)
            }
            Target::Many(targets) => targets.iter().all(|target| self.has_only_servers(target)),
            Target::InstanceOf(_) | Target::AllClients | Target::Sender => false,
            // No supervisor brings back a whole region or cluster.
            Target::Region(_) | Target::Cluster(_) => false,
            Target::LeaderOf(_)
            | Target::FollowersOf(_)
            | Target::GroupCoordinatorOf(_)
            | Target::TransactionCoordinatorOf(_)
            | Target::ShareCoordinatorOf(..)
            | Target::Controller
            | Target::Broker(_)
            | Target::AllBrokers
            | Target::AllControllers
            | Target::Rack(_) => true,
        }
    }
}
