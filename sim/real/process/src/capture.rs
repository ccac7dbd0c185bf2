//! Runs a short command to its end and returns what it printed.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use crate::kept::Kept;
use crate::output::Stop;
use crate::protocol::Input;
use crate::{Exit, Keeper, Launch, StartError};

const OUTPUT_MEGABYTES_MAX: usize = 64;

/// The result of a command that ran to its end.
#[derive(Clone, Debug)]
pub struct Captured {
    /// A code other than 0 is for the caller to judge.
    pub exit: Exit,
    /// All of stdout.
    pub stdout: Vec<u8>,
    /// All of stderr, with invalid UTF-8 replaced.
    pub stderr: String,
}

/// The reason why a command did not run to its end.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum RunError {
    #[error(transparent)]
    Start(#[from] StartError),
    #[error("`{program}` did not end within {limit:?}; use a command that ends by itself")]
    TimeLimit { program: String, limit: Duration },
    #[error("`{program}` printed more than {OUTPUT_MEGABYTES_MAX} MB; make it print only what Trial needs")]
    TooMuchOutput { program: String },
}

/// Runs a command with an empty stdin and the real clock. No process of its tree is left afterwards.
pub fn run_to_end(keeper: &Keeper, launch: &Launch, limit: Duration) -> Result<Captured, RunError> {
    let (mut kept, pipes) = Kept::start(keeper, launch, Input::Empty)?;

    let mut stdout = Vec::new();
    let mut stderr = Vec::new();
    let stop = pipes.pump(Instant::now().checked_add(limit), |is_error, bytes| {
        if stdout.len() + stderr.len() + bytes.len() > OUTPUT_MEGABYTES_MAX * 1_000_000 {
            return ControlFlow::Break(());
        }
        if is_error { &mut stderr } else { &mut stdout }.extend_from_slice(bytes);
        ControlFlow::Continue(())
    });
    let exit = kept.kill();

    let program = launch.program.to_string_lossy().into_owned();
    match stop {
        Stop::Ended => Ok(Captured { exit, stdout, stderr: String::from_utf8_lossy(&stderr).into_owned() }),
        Stop::Deadline => Err(RunError::TimeLimit { program, limit }),
        Stop::Refused => Err(RunError::TooMuchOutput { program }),
    }
}
