//! Ctrl-C and SIGTERM. They set a flag, which the session looks at between records.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result};
use trial_commands::exit;
use trial_commands::out;

const TICK: Duration = Duration::from_millis(10);
/// The ticks that a session gets to notice the flag. On a real cluster it has something to clean up.
const SIMULATED_TICKS: u32 = 100;
const REAL_TICKS: u32 = 500;

/// Installs the handler. If one record keeps the session too busy to notice the flag, the handler ends the process:
/// in a script at once, and at a prompt on the next signal.
pub fn install(flag: Arc<AtomicBool>, has_prompt: bool, is_simulated: bool) -> Result<()> {
    let ticks = if is_simulated { SIMULATED_TICKS } else { REAL_TICKS };
    let handler = move || {
        let was_pending = flag.swap(true, Ordering::Relaxed);
        if is_noticed(&flag, ticks) {
            return;
        }
        if has_prompt && !was_pending {
            return out::try_complaint(
                "The statement is busy with one record. Press Ctrl-C again to end the session.",
            );
        }

        exit::exit_interrupted();
    };
    ctrlc::set_handler(handler).context("cannot install the signal handler")
}

#[allow(clippy::disallowed_methods, reason = "the handler has a thread of its own")]
fn is_noticed(flag: &AtomicBool, ticks: u32) -> bool {
    (0..ticks).any(|_| {
        std::thread::sleep(TICK);
        !flag.load(Ordering::Relaxed)
    })
}
