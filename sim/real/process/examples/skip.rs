//! Runs a command while skipping its idle time, and reports the speed and the cost.
//!
//! Usage: `cargo run -p trial-process --example skip -- STEP_MS SECONDS COMMAND...`
//!
//! Skipping starts with the command's first line of output, and lasts `SECONDS` of real time or until the exit.

#![allow(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "it measures real time"
)]

use std::error::Error;
use std::time::{Duration, Instant};
use std::{env, thread};

use trial_process::{Keeper, Launch, Process, SharedClock};

const TICK: Duration = Duration::from_millis(1);

fn main() -> Result<(), Box<dyn Error>> {
    let args: Vec<String> = env::args().skip(1).collect();
    if args == ["keeper"] {
        return Ok(trial_process::keep(Vec::new())?);
    }
    let [step, seconds, program, args @ ..] = &args[..] else {
        return Err("usage: skip STEP_MS SECONDS COMMAND...".into());
    };
    let step = Duration::from_millis(step.parse()?);
    let limit = Duration::from_secs(seconds.parse()?);

    let keeper = Keeper::new(env::current_exe()?, vec!["keeper".into()]);
    let launch =
        Launch { program: program.into(), args: args.iter().map(Into::into).collect(), ..Launch::default() };
    let mut clock = SharedClock::create(&env::temp_dir())?.ok_or("this system has no shared clock")?;
    let mut process = Process::start(&keeper, &launch, Some(&clock))?;
    while process.output_bytes() == 0 && process.exit().is_none() {
        thread::sleep(TICK);
    }
    println!("follows the clock: {}", process.follows_clock());

    let start = Instant::now();
    let cpu_before = process.cpu_time();
    let mut ticks = 0;
    let mut skips = 0;
    let mut asking = Duration::ZERO;
    while start.elapsed() < limit && process.exit().is_none() {
        thread::sleep(TICK);
        let asked = Instant::now();
        let is_busy = process.is_busy();
        asking += asked.elapsed();

        ticks += 1;
        if !is_busy {
            clock.skip(step);
            skips += 1;
        }
    }
    let elapsed = start.elapsed();
    let cpu = process.cpu_time() - cpu_before;

    process.kill();
    for line in process.take_lines() {
        println!("| {}", line.text);
    }
    println!(
        "{:.0}x for {elapsed:.1?}; idle in {skips} of {ticks} ticks; {:.0}% of a core; is_busy takes {:.0?}",
        (elapsed + step * skips).div_duration_f64(elapsed),
        cpu.div_duration_f64(elapsed) * 100.0,
        asking / ticks.max(1),
    );
    Ok(())
}
