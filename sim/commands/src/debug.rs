//! `trial debug`: steps through a run, forwards and backwards.

use std::io::{BufRead, BufReader, IsTerminal, Write};

use anyhow::{Context, Result};
use clap::Args;
use trial_explain::Debugger;
use trial_text::{decode_text, utf8_stream};

use crate::flags::PastRunArgs;
use crate::out::{complain, say};
use crate::past_run::PastRun;

/// `trial debug`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial debug leader-crash                         then type `help`
  echo 'next fault; next orders-0 leader; show; back broker-1' | trial debug leader-crash

Commands come from standard input, separated by line breaks or semicolons. In a terminal, an empty line repeats the
last one. In a script, a wrong command ends the session with exit code 2.")]
pub struct DebugArgs {
    #[command(flatten)]
    pub source: PastRunArgs,
    /// Start at this time.
    #[arg(long, value_name = "TIME")]
    pub at: Option<String>,
}

/// Steps through a run with commands from standard input.
pub fn debug(args: &DebugArgs) -> Result<bool> {
    let run = PastRun::find(&args.source)?;
    run.note_cluster(&args.source)?;
    let (recording, whole) = run.load()?;
    let record = whole.clusters.get(run.cluster).map_or(&whole, |cluster| &cluster.record);
    let mut debugger = Debugger::new(&recording, record);
    if let Some(at) = &args.at {
        debugger.goto(at).context("--at")?;
    }

    let mut stdin = std::io::stdin().lock();
    let is_typed = stdin.is_terminal();
    if is_typed {
        say!(
            "{}, seed {}, ends at {}. Type `help` for the commands.",
            record.scenario,
            record.seed,
            recording.roster.end
        );
    }

    // The search for a byte order mark waits for three bytes, and a first command such as `n` has only two.
    let is_plain = is_typed || stdin.fill_buf().context("standard input")?.is_ascii();
    let mut input: Box<dyn BufRead> =
        if is_plain { Box::new(stdin) } else { Box::new(BufReader::new(utf8_stream(stdin))) };

    let mut last = String::new();
    loop {
        if is_typed {
            write!(std::io::stderr(), "{}> ", debugger.now())?;
        }
        let mut bytes = Vec::new();
        if input.read_until(b'\n', &mut bytes).context("standard input")? == 0 {
            return Ok(true);
        }

        let line = decode_text(&bytes);
        if !(is_typed && line.trim().is_empty()) {
            last = line;
        }

        let commands = last.split('#').next().unwrap_or_default().split(';');
        for command in commands.map(str::trim).filter(|command| !command.is_empty()) {
            match debugger.execute(command) {
                Ok(Some(output)) => say!("{output}"),
                Ok(None) => return Ok(true),
                Err(error) if is_typed => complain!("error: {error}"),
                Err(error) => return Err(error.into()),
            }
        }
    }
}
