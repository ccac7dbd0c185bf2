//! Runs real commands under a real keeper.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "real processes run in real time")]

#[cfg(target_os = "linux")]
mod clock;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod go;
mod output;
#[cfg(target_os = "linux")]
mod server;
mod start;
#[cfg(target_os = "linux")]
mod tree;
#[cfg(target_os = "linux")]
mod turns;

use std::thread;
use std::time::{Duration, Instant};

use trial_process::{Exit, Keeper, Launch, Process};

const KEEPER: &str = env!("CARGO_BIN_EXE_test-keeper");

/// Ends a test that would otherwise hang.
const PATIENCE: Duration = Duration::from_secs(60);

fn keeper() -> Keeper {
    Keeper::new(KEEPER.into(), Vec::new())
}

fn shell(script: &str) -> Launch {
    Launch { program: "sh".into(), args: vec!["-c".into(), script.into()], ..Launch::default() }
}

fn start(script: &str) -> Process {
    Process::start(&keeper(), &shell(script), None).unwrap()
}

#[track_caller]
fn wait_for<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(found) = attempt() {
            return found;
        }
        assert!(start.elapsed() < PATIENCE, "it never happened");
        thread::sleep(Duration::from_millis(1));
    }
}

#[track_caller]
#[cfg(target_os = "linux")]
fn wait_until(mut is_done: impl FnMut() -> bool) {
    wait_for(|| is_done().then_some(()));
}

#[track_caller]
#[cfg(target_os = "linux")]
fn first_line(process: &mut Process) -> String {
    wait_for(|| process.take_lines().into_iter().next()).text
}

#[track_caller]
fn run_out(process: &mut Process) -> (Exit, Vec<String>) {
    let exit = wait_for(|| process.exit());
    (exit, process.take_lines().into_iter().map(|line| line.text).collect())
}
