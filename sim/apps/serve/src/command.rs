//! Commands an operator can send to a running cluster.
//!
//! To add a control route, add a `ControlCommand` here, its path in `control.rs`, its encoding in `session/entry.rs`,
//! and its effect in `sim/runner/src/by_hand.rs`.

/// Identifies a manual or scheduled fault, as listed by [`crate::ServedCluster::state`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultId(pub u64);

/// An operator command, executed immediately.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ControlCommand {
    /// Inject a fault: JSON in the form of a scenario's `[[fault]]`, without `at`.
    Fault(String),
    /// Heal one active fault.
    Heal(FaultId),
    /// Heal all active faults.
    HealAll,
    /// Heal all manually injected faults and cancel their repeats. Sent when the session ends, since no
    /// operator is left to heal them.
    CancelManualFaults,
    /// Note that the process of the application's instance with this number has ended by itself.
    AppExited(u32),
    /// Start that instance again, unless a fault keeps it down.
    RestartApp(u32),
    /// Note that the clients have left for good, and end the scenario's load as early as possible.
    EndSession,
}
