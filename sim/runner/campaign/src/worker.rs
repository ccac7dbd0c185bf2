//! The worker's end of a pool: jobs come on standard input and replies leave on standard output, one per line.

use std::io::{self, Write};
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{panic, process, thread};

use trial_runner::spec::Build;

use crate::cache::WorkerCache;
use crate::execute::{execute, execute_real};
use crate::job::{Breakdown, Job, Reply};
use crate::real::REAL_JOBS;

/// The shortest time between two reports of progress.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// Executes jobs as `build`. The process exits as soon as its pool is gone, even in the middle of a run.
///
/// # Errors
/// If a thread cannot be started or a line is not a job.
pub fn work(build: &Build) -> io::Result<()> {
    panic::set_hook(Box::new(|about| {
        let location = about.location().map(ToString::to_string).unwrap_or_default();
        let message = about.payload_as_str().unwrap_or_default().to_owned();
        send(&Reply::Broke(Breakdown::Panicked { location, message }));
        // Unlike an abort, this leaves no core dump for every seed.
        process::exit(1);
    }));

    trial_slot::when_missing(|part| {
        send(&Reply::Missing(part.to_owned()));
        process::exit(1)
    });

    let (sender, lines) = mpsc::channel();
    thread::Builder::new().spawn(move || {
        io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.send(line)).ok();
        process::exit(0)
    })?;

    let mut cache = WorkerCache::default();
    let mut real_worker = None;
    for line in lines {
        let mut reported = Instant::now();
        let mut progress = || {
            if reported.elapsed() >= PROGRESS_INTERVAL {
                send(&Reply::Progress);
                reported = Instant::now();
            }
        };
        let unexplained = |output| send(&Reply::Unexplained(output));

        let job: Job = serde_json::from_str(&line)?;
        let result = match &job.real {
            Some(real) => {
                let new = || REAL_JOBS.get()(|choices| send(&Reply::Trying(choices)));
                execute_real((&job, real), &mut **real_worker.get_or_insert_with(new), build, &mut progress)
            }
            None => execute(&job, &mut cache, build, &mut progress, &unexplained),
        };
        send(&match result {
            Ok(output) => Reply::Done(output),
            Err(breakdown) => Reply::Broke(breakdown),
        });
    }
    Ok(())
}

fn send(reply: &Reply) {
    let line = serde_json::to_string(reply).expect("a reply is plain data");
    if writeln!(io::stdout(), "{line}").is_err() {
        process::exit(0);
    }
}
