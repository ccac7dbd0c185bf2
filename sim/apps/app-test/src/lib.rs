//! Puts a user's own application on trial.
//!
//! A [`Subject`] describes the application, and makes the [`TestPlan`].
//! [`test`] runs it without faults, to learn its requests and its results (`baseline`). From those it chooses the
//! tries (`tries`), and makes each on a `rig` of its own: a `script` feeds the input and does the harm, `catch_up`
//! waits for the results, `trial_promises` judges them, and `diagnosis` looks for the mistake. A try with several faults
//! is a `chain`; the search of `--for` makes up more of those.
//!
//! Architecture invariant: a slow machine makes a test slower, never red. Harm is read from committed records, and
//! a deadline counts only the real time in which the application could have worked.
//!
//! A *try*, which users know as a test case, is one run of the application on a new cluster, a *sweep* is all tries of one test, and a *rig* is
//! the cluster, ports and processes of a try. Tries run side by side, unless they disturb each other, as
//! through a fixed port.
//!
//! The application *takes turns* under the seeded scheduler where it can, so that a try repeats (`sweep::schedule`, `rig::turns`).
//! Otherwise it runs freely, on a clock that skips while it is idle. One that waits for another service looks idle too. So if it has a TCP connection to anything but
//! the cluster and the proxies, or its tries share a database without a proxy, its clock runs at most 10 times as fast. If its waits do not
//! follow the skips, the test starts again on the real clock. `real_time` keeps a database's or a service's own clock from making a try red.
//!
//! A test may have several *apps*, each with its instances. A try is aimed at one of them, its *target*. A *stream* is
//! a topic that Trial feeds during a try, a *table* one that it fills before, and a *link* leads from one app to another.

#![allow(clippy::disallowed_types, reason = "the application runs in real time")]

mod account;
mod attempt;
mod baseline;
mod catch_up;
mod chain;
mod client_bugs;
mod conduct;
mod contrast;
mod diagnosis;
mod encoding;
mod evidence;
mod feed;
mod http;
mod input;
mod mistake;
mod obstacle;
mod outside;
mod plan;
mod pool;
mod printed;
mod reading;
mod real_time;
mod resumption;
mod rig;
mod script;
mod secrets;
mod share_group;
mod stall_limit;
mod start;
mod subject;
mod sweep;
#[cfg(test)]
mod timeline;
mod transcript;
mod tries;
mod verdict;
mod warnings;
mod words;

use std::sync::atomic::AtomicBool;

pub use http::HttpTarget;
pub use obstacle::Obstacle;
pub use outside::Outside;
pub use plan::{App, Input, InputRecord, InputSource, Route, Selection, Sink, Template, TestPlan, Timing};
pub use rig::{BOOTSTRAP_VARIABLES, DEFAULT_CLUSTER, with_brokers};
pub use secrets::{Secrets, is_plain_header};
pub use subject::values::wrong_values;
pub use subject::{ReadText, Subject};
pub use sweep::Schedule;
pub use trial_process::{Keeper, keep};
pub use trial_promises::{Comparison, IdSource, Promise};
use trial_reports::app::{PlannedTry, TestRecord, TryRecord};
pub use tries::skip_warnings;

/// The default of [`TestPlan::speed`].
pub const SPEED: u32 = 100;
/// The limit of [`TestPlan::speed`].
pub const SPEED_MAX: u32 = trial_process::SharedClock::SPEED_MAX;
/// The default number of generated inputs.
pub const RECORDS: usize = 120;
/// The most inputs, since every try sends and records all of them.
pub const RECORDS_MAX: usize = trial_scenarios::AppEntry::RECORDS_MAX;

/// News from a running test.
#[derive(Debug)]
pub enum Progress<'a> {
    /// Something that the user should know at once. It may have several lines.
    Note(&'a str),
    /// A try has ended.
    Tried(&'a TryRecord),
    /// Comes several times a second. The total is known after the runs without faults.
    Counts {
        /// The number of tries that have ended.
        done: usize,
        /// The number of all tries.
        total: Option<usize>,
    },
    /// A try of the search has ended.
    Searching {
        /// The number of its tries so far.
        tries: u64,
        /// The time that it has left.
        left: std::time::Duration,
    },
    /// A failure is being repeated, to see whether it comes out the same.
    Repeating,
    /// A failure is being tried with fewer inputs.
    ShrinkingInput {
        /// Their number in this try.
        records: usize,
    },
    /// A failed chain of faults is being shortened.
    Shrinking {
        /// Its length so far.
        steps: usize,
    },
}

/// Makes all tries. Once `stop` is set, it returns what they have shown so far, which is never green. The caller
/// fills in the record's `app`, `commit`, `report` and all `repeat` commands.
///
/// # Errors
/// [`Obstacle`] if the input is bad, or the application does not start.
pub fn test(
    plan: &TestPlan,
    stop: &AtomicBool,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<TestRecord, Obstacle> {
    let began = std::time::Instant::now();
    let record = sweep::run(plan, stop, progress)?;
    Ok(TestRecord { wall_ns: began.elapsed().as_nanos() as u64, ..record })
}

/// Checks that the inputs have ids and fit their schemas. It starts nothing.
///
/// # Errors
/// [`Obstacle`].
pub fn check_inputs(plan: &TestPlan) -> Result<(), Obstacle> {
    input::prepare(plan, rig::wall_clock_ms()).map(drop)
}

/// Runs the application once without faults, and lists the tries that a test would make.
///
/// # Errors
/// [`Obstacle`].
pub fn list(
    plan: &TestPlan,
    stop: &AtomicBool,
    progress: &mut dyn FnMut(Progress<'_>),
) -> Result<Vec<PlannedTry>, Obstacle> {
    sweep::list(plan, stop, progress)
}
