//! Without arguments, a keeper. With a command, a stand-in for Trial: it runs the command, pauses it after its first
//! line, passes that line on, and waits to be killed.

#![allow(clippy::disallowed_methods, reason = "it waits for a real process")]

use std::error::Error;
use std::io::{self, Write};
use std::time::Duration;
use std::{env, thread};

use trial_process::{Keeper, Launch, Process};

fn main() -> Result<(), Box<dyn Error>> {
    let mut args = env::args_os().skip(1);
    let Some(program) = args.next() else {
        return Ok(trial_process::keep(Vec::new())?);
    };

    let keeper = Keeper::new(env::current_exe()?, Vec::new());
    let mut process =
        Process::start(&keeper, &Launch { program, args: args.collect(), ..Launch::default() }, None)?;
    while process.exit().is_none() {
        if let Some(line) = process.take_lines().first() {
            process.pause();
            writeln!(io::stdout(), "{}", line.text)?;
        }
        thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}
