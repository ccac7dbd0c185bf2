//! The ways in which the process ends: its exit codes, Ctrl-C, and the work that is owed first.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};

use anyhow::{Context, Result};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

/// All invariants and expectations held.
pub const HOLDS: u8 = 0;
/// An invariant or an expectation failed.
pub const FAILS: u8 = 1;
/// Nothing failed, but Trial could not test all that was asked. The output tells this from bad input.
pub const INCONCLUSIVE: u8 = 2;
/// A scenario, flag or file is invalid, or too large for the memory budget.
pub const BAD_INPUT: u8 = 2;
/// The core's binary needs the whole one, and `scripts/trial` has not started it. Only tests meet this.
pub const NEEDS_MORE: u8 = 3;
/// The exit code a shell reports for a process killed by SIGINT.
pub const INTERRUPTED: i32 = 128 + 2;

static INTERRUPT: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);
static DUTIES: OnceLock<Duties> = OnceLock::new();

/// The work that is owed to a real cluster if the process has to end at once.
pub struct Duties {
    /// Does what takes no time, for a user who will wait no longer.
    pub hasty: fn(),
    /// Does all of it, while the command's own thread is busy elsewhere.
    pub thorough: fn(),
}

/// Notes the duties. They are the same for the whole process.
pub fn owe(duties: Duties) {
    DUTIES.get_or_init(|| duties);
}

/// Exits for a user who will wait no longer.
pub fn exit_interrupted() -> ! {
    if let Some(duties) = DUTIES.get() {
        (duties.hasty)();
    }
    std::process::exit(INTERRUPTED)
}

/// Exits because the command cannot go on.
pub(crate) fn give_up() -> ! {
    if let Some(duties) = DUTIES.get() {
        (duties.thorough)();
    }
    std::process::exit(BAD_INPUT.into())
}

/// Returns the flag that a handler of Ctrl-C sets. It ends the waits for a cluster's quota.
pub fn interrupt() -> Arc<AtomicBool> {
    INTERRUPT.clone()
}

/// The effect of SIGHUP.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Hangup {
    /// It counts as Ctrl-C.
    Interrupts,
    /// The command goes on without its terminal.
    Ignored,
}

/// Has the first Ctrl-C or SIGTERM set the [`interrupt`] flag, which it returns. Once that is set, they exit at once.
pub fn catch_interrupt(hangup: Hangup) -> Result<Arc<AtomicBool>> {
    let listen = |mut signals: Signals| {
        std::thread::Builder::new().spawn(move || {
            for _ in signals.forever().filter(|signal| *signal != SIGHUP || hangup == Hangup::Interrupts) {
                if INTERRUPT.swap(true, Ordering::Relaxed) {
                    exit_interrupted();
                }
            }
        })
    };
    Signals::new([SIGINT, SIGTERM, SIGHUP]).and_then(listen).context("cannot install the signal handler")?;
    Ok(interrupt())
}
