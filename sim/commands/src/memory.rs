//! Puts the process under its memory budget, and turns a run that reached it into the exit code.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result};
use trial_memory_budget::OutOfMemory;
use trial_runner::{Finished, RunError};

use crate::out::try_complaint;

/// The smallest budget, in which the smallest run just fits.
const BUDGET_MIN: u64 = 32_000_000;

/// Keeps the allocators from reserving address space ahead of need: 1 GiB at a time in mimalloc, and 64 MiB for each
/// thread in glibc. `ulimit` counts that as used, so the watch could not tell how much is left.
const FRUGAL: [(&str, &str); 2] = [("MIMALLOC_ARENA_RESERVE", "0"), ("MALLOC_ARENA_MAX", "1")];

/// Parses `--max-memory`.
pub fn parse(text: &str) -> Result<u64, String> {
    let bytes = trial_text::quantity::parse_bytes(text);
    bytes.ok().filter(|bytes| *bytes >= BUDGET_MIN).ok_or_else(|| {
        "expected a size of at least 32MB with its unit, such as 500MB, 4GB or 4GiB".to_owned()
    })
}

/// Starts the watch. A worker tells its pool by the exit code that it gave up.
pub fn watch(max_bytes: Option<u64>, is_worker: bool) -> Result<()> {
    if trial_memory_budget::limits_address_space() {
        restart_frugally();
        exit_if_allocation_fails(if is_worker {
            trial_campaign::OUT_OF_MEMORY
        } else {
            crate::exit::BAD_INPUT.into()
        })?;
    }
    Ok(trial_memory_budget::watch(max_bytes, if is_worker { give_up_job } else { give_up })?)
}

/// Fails if the budget has cut the run short, for callers that have no use for part of one.
pub fn whole(finished: Finished) -> Result<Finished, RunError> {
    trial_memory_budget::spent()
        .filter(|_| finished.record.stopped.is_some())
        .map_or(Ok(finished), |why| Err(why.into()))
}

/// Fails if the budget has cut a measurement short. Call it after the partial results are written.
pub fn lasted() -> Result<()> {
    trial_memory_budget::spent().map_or(Ok(()), Err).context("the results are partial")
}

/// Replaces the process by one with the [`FRUGAL`] settings, which the allocators read before `main`.
fn restart_frugally() {
    let is_frugal = FRUGAL.iter().all(|(name, _)| std::env::var_os(name).is_some());
    let (false, Ok(program)) = (is_frugal, std::env::current_exe()) else { return };

    let mut arguments = std::env::args_os();
    let name = arguments.next().unwrap_or_default();
    // This returns only if it fails. The budget is then reached early, but still kept.
    let _error = Command::new(program).arg0(name).args(arguments).envs(FRUGAL).exec();
}

/// One huge allocation can fail before the watch sees anything. Rust then says so and aborts; this makes that an
/// exit with `code`. A panic still aborts.
fn exit_if_allocation_fails(code: i32) -> Result<()> {
    let is_armed = Arc::new(AtomicBool::new(true));
    signal_hook::flag::register_conditional_shutdown(signal_hook::consts::SIGABRT, code, is_armed.clone())
        .context("cannot install the signal handler")?;

    let tell = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |about| {
        is_armed.store(false, Ordering::SeqCst);
        tell(about);
    }));
    Ok(())
}

fn give_up(reason: OutOfMemory) -> ! {
    try_complaint(&format!("error: {reason}"));
    crate::exit::give_up()
}

fn give_up_job(_: OutOfMemory) -> ! {
    std::process::exit(trial_campaign::OUT_OF_MEMORY)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn a_budget_needs_its_unit() {
        assert_eq!((parse("200MB"), parse("4 GiB")), (Ok(200_000_000), Ok(4 << 30)));
        for wrong in ["200", "0", "1MB", "-1GB", "much"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
