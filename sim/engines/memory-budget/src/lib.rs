//! The memory budget of a process, and the watch on it.
//!
//! The binary calls [`watch`] once. From then on a thread compares the operating system's figures with the
//! budget, so that code which drives an engine only has to read a flag: [`is_spent`]. Nodes never see it.
//!
//! - [`admit`] refuses a load before it starts.
//! - [`is_spent`] and [`spent`] tell a run to stop while there is still room for its report.
//! - [`share`] and [`parallel_max`] divide the budget among child processes and threads, and [`for_each_index`] runs
//!   those threads.
//!
//! Without [`watch`] or [`limit_page`], as in unit tests, memory is unlimited.
//!
//! Each command has its own way to end at the budget:
//!
//! - `run`, `replay`: Writes its report, marked `INCONCLUSIVE`. The checks at the end are not made, and `--history` is
//!   empty.
//! - `serve`: Disconnects its clients, and writes such a report and the whole recording. Replay it with more memory for
//!   a verdict.
//! - `campaign`, `shrink`, `run --seeds`: Workers get equal parts. If one needs more, half as many start over. A run
//!   that does not fit alone ends the command and is not counted as failed. A campaign can be continued from there.
//! - `bench`: Reports what it has measured.
//! - `size`: Reports its answer so far, if a cluster has run.
//! - `sql`: Marks the printed rows as incomplete, or says how far the scenario ran.
//! - `why`, `inspect`, `debug`, `verify`: Ends with a message.
//!
//! The exit code is then 2, or 1 if a violation had been found before. If memory keeps growing outside a run, Trial
//! starts its `heal` commands, cleans up a real cluster, and exits with code 2 and no report. If one huge allocation
//! fails under `ulimit`, it exits so at once.

mod budget;
#[cfg(all(test, target_os = "linux"))]
mod macos;
#[cfg_attr(target_os = "macos", path = "macos.rs")]
#[cfg_attr(target_family = "wasm", path = "browser.rs")]
mod process;
#[cfg(not(any(target_family = "wasm", target_os = "macos")))]
mod system;
mod threads;
mod usage;
mod watch;

pub use budget::{BudgetSource, MemoryBudget, OutOfMemory, TooLarge};
pub use threads::for_each_index;
pub use watch::{
    WatchError, admit, budget, is_spent, limit_page, limits_address_space, parallel_max, poll, push, share,
    spent, uses_less_than_part, watch,
};
