//! The `trial` binary: parses arguments, runs the subcommand and sets the exit code.

#![allow(
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "only the binary prints output and measures wall time"
)]

mod args;
mod bench;
mod campaign;
mod compare;
mod explain;
mod guest;
mod import;
mod input;
mod junit;
mod list;
mod log;
mod manual;
mod memory;
mod monitoring;
mod out;
mod remote;
mod repeat;
mod replay;
mod run;
mod seeds;
mod serve;
mod session;
mod shrink;
mod size;
mod sql;
mod stale;
mod summary;
mod verify;
mod worker;

use std::process::ExitCode;

use mimalloc::MiMalloc;
use out::complain;

/// A run allocates several times per simulated message and keeps much of that memory until it ends. With
/// mimalloc, `leader-crash` uses 8% less CPU time than with glibc, mostly because it requests memory from the
/// OS in larger chunks.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

/// All invariants and expectations held.
const HOLDS: u8 = 0;
/// An invariant or an expectation failed.
const FAILS: u8 = 1;
/// A scenario, flag or file is invalid, or too large for the memory budget.
const BAD_INPUT: u8 = 2;

fn main() -> ExitCode {
    let arguments = args::Arguments::from_command_line().unwrap_or_else(|error| refuse(&error));
    if writes_results(&arguments.command) {
        out::outlive_readers();
    }

    let is_worker = matches!(arguments.command, args::Command::Worker);
    let code = match memory::watch(arguments.max_memory, is_worker).and_then(|()| execute(arguments.command))
    {
        Ok(true) => HOLDS,
        Ok(false) => FAILS,
        Err(error) => {
            complain!("error: {error:#}");
            BAD_INPUT
        }
    };
    ExitCode::from(out::failure().unwrap_or(code))
}

/// Runs a subcommand. Returns true if all that it checked held.
fn execute(command: args::Command) -> anyhow::Result<bool> {
    match command {
        args::Command::Run(run) => run::run(&run),
        args::Command::Campaign(campaign) => campaign::campaign(&campaign),
        args::Command::Shrink(shrink) => shrink::shrink(&shrink),
        args::Command::Worker => worker::work(),
        args::Command::Bench(bench) => bench::bench(&bench),
        args::Command::Size(size) => size::size(&size),
        args::Command::Serve(serve) => serve::serve(&serve),
        args::Command::Sql(sql) => sql::sql(&sql),
        args::Command::Replay(replay) => replay::replay(&replay),
        args::Command::Why(why) => explain::why(&why),
        args::Command::Inspect(inspect) => explain::inspect(&inspect),
        args::Command::Debug(debug) => explain::debug(&debug),
        args::Command::Compare(compare) => compare::compare(&compare),
        args::Command::Calibrate(calibrate) => bench::calibrate(&calibrate),
        args::Command::Import(import) => import::import(&import),
        args::Command::List(list) => list::list(&list),
        args::Command::Log(args::Log::Dump(dump)) => log::dump(&dump),
        args::Command::Manual(part) => manual::manual(&part),
        args::Command::Verify(verify) => verify::verify(&verify),
    }
}

/// Returns true for a command that writes files, which must not depend on anybody reading its output.
fn writes_results(command: &args::Command) -> bool {
    use args::Command::{Bench, Calibrate, Campaign, Compare, Import, Replay, Run, Serve, Shrink, Size, Why};
    matches!(
        command,
        Bench(_)
            | Calibrate(_)
            | Campaign(_)
            | Compare(_)
            | Import(_)
            | Replay(_)
            | Run(_)
            | Serve(_)
            | Shrink(_)
            | Size(_)
            | Why(_)
    )
}

/// Prints the help, or the error in the command line, and exits.
fn refuse(error: &clap::Error) -> ! {
    if error.use_stderr() {
        let message = error.to_string();
        stale::report_bad_flags(&Vec::from_iter(std::env::args_os()), &message);
        if !out::is_harmless(&message) {
            complain!("{}", message.trim_end());
            std::process::exit(BAD_INPUT.into());
        }
    }
    error.exit()
}
