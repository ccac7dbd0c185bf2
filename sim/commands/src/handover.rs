//! Hands a command over from the core's binary to the whole one.
//!
//! The core finds out that it lacks a part only as it reads the input. It then replaces itself by `scripts/trial`,
//! which builds the whole binary and replaces itself by that. The command starts again there, in the same process.
//! Two things cannot be done twice, so they travel along: reading a pipe, and printing a line.

use std::ffi::OsString;
use std::io::{self, Seek, Write};
use std::os::fd::AsRawFd;
use std::os::unix::process::CommandExt;
use std::process::{self, Command};
use std::{env, fs};

use bytes::Bytes;
use rustix::io::{FdFlags, fcntl_setfd};
use serde::{Deserialize, Serialize};
use trial_campaign::command::launcher;

use crate::exit::{BAD_INPUT, NEEDS_MORE};
use crate::input::files;
use crate::out::{transcript, try_complaint};

/// Tells `scripts/trial` to start the whole binary, and why.
const NEEDS: &str = "TRIAL_NEEDS";
/// Holds `PID:DESCRIPTOR` of the [`Baggage`]. Child processes inherit the variable, and the id tells them to ignore it.
const BAGGAGE: &str = "TRIAL_HANDOVER";

/// The work of the core's binary that the whole one must not repeat.
#[derive(Serialize, Deserialize)]
struct Baggage {
    /// The paths of the pipes, and the lengths of their contents. Those follow the line that has this.
    pipes: Vec<(OsString, usize)>,
    printed: Vec<transcript::Line>,
}

/// Makes an empty slot hand the command over. A worker leaves that to its pool.
pub fn enable() {
    if env::args_os().nth(1).is_none_or(|command| command != "worker") {
        transcript::begin();
        trial_slot::when_missing(hand_over);
    }
}

/// Takes over the baggage, if this process was the core's binary before.
pub(crate) fn receive() {
    let Some(variable) = env::var_os(BAGGAGE) else { return };
    let variable = variable.to_string_lossy();
    let Some(descriptor) = variable.strip_prefix(&format!("{}:", process::id())) else { return };

    let bytes = Bytes::from(fs::read(format!("/dev/fd/{descriptor}")).unwrap_or_default());
    let line = bytes.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let Ok(Baggage { pipes, printed }) = serde_json::from_slice(line) else {
        try_complaint("error: the input was lost while Trial was built; run the command again");
        process::exit(BAD_INPUT.into())
    };

    let mut contents = bytes.slice(line.len() + 1..);
    for (path, length) in pipes {
        files::hold(path.as_ref(), contents.split_to(length));
    }
    transcript::skip(printed);
}

fn hand_over(part: &'static str) -> ! {
    let Some(launcher) = launcher() else {
        try_complaint(&format!(
            "error: this needs {part}, and this binary is only Trial's core; use scripts/trial"
        ));
        process::exit(NEEDS_MORE.into())
    };

    let error = match pack() {
        Ok(baggage) => Command::new(launcher)
            .args(env::args_os().skip(1))
            .env(NEEDS, part)
            .env(BAGGAGE, format!("{}:{}", process::id(), baggage.as_raw_fd()))
            .exec(),
        Err(error) => error,
    };
    try_complaint(&format!("error: this needs {part}, and the rest of Trial cannot be started: {error}"));
    process::exit(BAD_INPUT.into())
}

/// Writes the baggage to a file that outlives `exec`. It has no name, since a piped scenario may have secrets.
fn pack() -> io::Result<fs::File> {
    let piped = files::all_piped();
    let pipes = piped.iter().map(|(path, bytes)| (path.into(), bytes.len())).collect();
    let baggage = Baggage { pipes, printed: transcript::printed() };

    let mut file = tempfile::tempfile()?;
    writeln!(file, "{}", serde_json::to_string(&baggage)?)?;
    for bytes in piped.values() {
        file.write_all(bytes)?;
    }

    file.rewind()?;
    fcntl_setfd(&file, FdFlags::empty())?;
    Ok(file)
}
