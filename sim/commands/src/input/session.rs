//! The way to the sessions that `trial serve` records.

use std::path::Path;

use anyhow::Result;
use trial_runner::session::InputRef;
use trial_runner::{Finished, PreparedRun, RunSpec};
use trial_slot::Slot;

/// The reader of sessions.
pub static SESSIONS: Slot<Sessions> = Slot::new("recorded sessions");

/// Reads and replays the session in a file.
pub struct Sessions {
    /// Describes the recorded run.
    pub spec: fn(&Path) -> Result<RunSpec>,
    /// Lists the inputs.
    pub inputs: fn(&Path) -> Result<Vec<InputRef>>,
    /// Carries out a run with the session's inputs.
    pub replay: fn(&RunSpec, &Path, PreparedRun) -> Result<Finished>,
}
