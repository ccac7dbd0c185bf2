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
