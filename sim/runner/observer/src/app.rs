//! The changes to an application's hosts that its processes must follow.

use trial_node::Time;
use trial_world::Lifecycle;

/// Something that happened to an instance's host, and must happen to its process too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppOrder {
    /// The simulated time.
    pub at: Time,
    /// The instance's number.
    pub instance: u32,
    /// The change.
    pub action: ProcessAction,
}

/// A change to a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessAction {
    /// Start it.
    Start,
    /// SIGKILL.
    Kill,
    /// SIGTERM.
    Terminate,
    /// SIGSTOP.
    Pause,
    /// SIGCONT.
    Resume,
}

impl ProcessAction {
    pub(crate) fn of(event: &Lifecycle) -> Option<ProcessAction> {
        match event {
            Lifecycle::Started => Some(ProcessAction::Start),
            Lifecycle::Killed | Lifecycle::PoweredOff => Some(ProcessAction::Kill),
            Lifecycle::Paused => Some(ProcessAction::Pause),
            Lifecycle::Resumed => Some(ProcessAction::Resume),
            Lifecycle::Halted(_) | Lifecycle::OpenFailed(_) => None,
        }
    }
}
