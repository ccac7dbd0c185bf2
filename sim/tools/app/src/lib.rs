//! Puts a user's own application on trial.

mod plan;

use std::sync::atomic::AtomicBool;

pub use plan::{App, InputRecord, InputSource, Selection, Sink, TestPlan};
pub use trial_delivery::{Comparison, IdSource, Promise};
pub use trial_process::{Keeper, keep};
use trial_reports::app::{TestRecord, TryRecord};

/// The default of [`TestPlan::speed`].
pub const SPEED: u32 = 100;
/// The limit of [`TestPlan::speed`].
pub const SPEED_MAX: u32 = trial_process::SharedClock::SPEED_MAX;
/// The default number of generated inputs.
pub const RECORDS: usize = 120;
/// The most inputs, since every try sends and records all of them.
pub const RECORDS_MAX: usize = 20_000;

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
}

/// Something that keeps Trial from judging. The message names the cause and the fix, and ends with the
/// application's last lines.
#[derive(Debug, thiserror::Error)]
#[error("not built yet")]
pub struct Obstacle;

/// Makes all tries. Once `stop` is set, it returns what they have shown so far, which is never green. The caller
/// fills in the record's `app`, `commit`, `report` and all `repeat` commands.
///
/// # Errors
/// [`Obstacle`].
pub fn test(
    _: &TestPlan,
    _stop: &AtomicBool,
    _: &mut dyn FnMut(Progress<'_>),
) -> Result<TestRecord, Obstacle> {
    Err(Obstacle)
}
