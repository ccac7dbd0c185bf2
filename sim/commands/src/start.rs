//! The life of the process: parses the arguments, runs the command and sets the exit code.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::error::ErrorKind;
use trial_reports::Verdict;

use crate::args::{Arguments, Command};
use crate::exit::{BAD_INPUT, FAILS, HOLDS, INCONCLUSIVE};
use crate::flags::app::SEPARATOR_ADVICE;
use crate::out::status::Status;
use crate::out::{self, complain};
use crate::{handover, memory, verbose};

/// Carries out the process's command line.
pub fn main() -> ExitCode {
    handover::receive();
    let arguments = Arguments::from_command_line().unwrap_or_else(|error| refuse(&error));
    if arguments.command.writes_results() {
        out::outlive_readers();
    }
    out::choose_length(arguments.details);

    if arguments.verbose {
        verbose::start();
    }

    let _status = arguments.command.work().map(Status::logged);
    let is_worker = matches!(arguments.command, Command::Worker);
    let code = match memory::watch(arguments.max_memory, is_worker).and_then(|()| arguments.execute()) {
        Ok(Verdict::Pass) => HOLDS,
        Ok(Verdict::Fail) => FAILS,
        Ok(Verdict::Inconclusive) => INCONCLUSIVE,
        Err(error) => {
            complain!("error: {error:#}");
            BAD_INPUT
        }
    };
    ExitCode::from(out::failure().unwrap_or(code))
}

/// Prints the help, or the error in the command line, and exits.
fn refuse(error: &clap::Error) -> ! {
    if error.use_stderr() {
        let message = error.to_string();
        let words = Vec::from_iter(std::env::args_os());
        out::junit::report_bad_flags(&words, &message);
        if error.kind() == ErrorKind::UnknownArgument && lacks_separator(&words) {
            complain!("{message}note: {}", SEPARATOR_ADVICE);
            std::process::exit(BAD_INPUT.into());
        }
        if !out::is_harmless(&message) {
            complain!("{}", message.trim_end());
            std::process::exit(BAD_INPUT.into());
        }
    }
    error.exit()
}

/// Returns true for a command line of `trial test` that lacks `--`.
fn lacks_separator(words: &[OsString]) -> bool {
    words.iter().skip(1).find(|word| *word != "--verbose").is_some_and(|word| word == "test")
        && words.iter().all(|word| word != "--")
}
