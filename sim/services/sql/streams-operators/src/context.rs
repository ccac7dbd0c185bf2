//! The clock and the log of failures that a plan's functions can reach.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64};
use std::sync::{Arc, OnceLock};

/// A handle on the task or query that is processing a record, like Kafka's `ProcessorContext`.
///
/// It is no part of a record's content, so all contexts are equal. The default has a clock of 0 and logs nothing.
#[derive(Clone, Debug, Default)]
pub struct Context(Option<Arc<Shared>>);

/// One thread uses this at a time. The atomics only keep records `Send`.
#[derive(Debug, Default)]
struct Shared {
    wall_ms: AtomicI64,
    was_clock_read: AtomicBool,
    failures: AtomicU64,
    first_failure: OnceLock<String>,
}

impl Context {
    /// Creates a context whose clock shows these milliseconds since the epoch.
    pub fn at(wall_ms: i64) -> Context {
        Context(Some(Arc::new(Shared { wall_ms: wall_ms.into(), ..Shared::default() })))
    }

    /// Reads the clock, in milliseconds since the epoch.
    pub fn wall_ms(&self) -> i64 {
        let Some(shared) = &self.0 else { return 0 };
        shared.was_clock_read.store(true, Relaxed);
        shared.wall_ms.load(Relaxed)
    }

    /// Logs that a function could not compute its result. Only the first failure is described.
    pub fn fail(&self, describe: impl FnOnce() -> String) {
        if let Some(shared) = &self.0 {
            shared.failures.fetch_add(1, Relaxed);
            shared.first_failure.get_or_init(describe);
        }
    }

    /// Counts the failures.
    pub fn failures(&self) -> u64 {
        self.0.as_ref().map_or(0, |shared| shared.failures.load(Relaxed))
    }

    /// Returns the description of the first failure.
    pub fn first_failure(&self) -> Option<&str> {
        self.0.as_ref()?.first_failure.get().map(String::as_str)
    }
}

impl PartialEq for Context {
    fn eq(&self, _: &Context) -> bool {
        true
    }
}

impl Eq for Context {}

/// The context of one task. A copy of the task gets its own.
#[derive(Debug, Default)]
pub(crate) struct TaskContext(Arc<Shared>);

impl TaskContext {
    pub fn handle(&self) -> Context {
        Context(Some(self.0.clone()))
    }

    pub fn set_clock(&self, wall_ms: i64) {
        self.0.wall_ms.store(wall_ms, Relaxed);
    }

    pub fn was_clock_read(&self) -> bool {
        self.0.was_clock_read.load(Relaxed)
    }

    pub fn failures(&self) -> u64 {
        self.0.failures.load(Relaxed)
    }

    pub fn first_failure(&self) -> Option<&str> {
        self.0.first_failure.get().map(String::as_str)
    }
}

impl Clone for TaskContext {
    fn clone(&self) -> TaskContext {
        TaskContext(Arc::new(Shared {
            wall_ms: self.0.wall_ms.load(Relaxed).into(),
            was_clock_read: self.was_clock_read().into(),
            failures: self.failures().into(),
            first_failure: self.0.first_failure.clone(),
        }))
    }
}
