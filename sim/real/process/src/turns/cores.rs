//! Keeps Trial and the processes that take turns on one core.
//!
//! Mostly only one of their threads can run, and Linux would wake each next one on an idle core. That costs more than many
//! of them compute, above all in a virtual machine. The choice of the core never changes a run.

use std::cell::Cell;
use std::fs;

use super::Turns;

/// The number of turns after which Linux chooses the core anew, so that two Trials do not stay on the same one.
const CHOOSE_EVERY: u64 = 2000;
/// The number of turns that it has for this.
const CHOOSING: u64 = 4;
/// A JVM's first turns are long, so JVMs that start together are quicker on cores of their own.
const STARTING: u64 = 100;

thread_local! {
    /// Several clusters and applications may take turns with one thread.
    static CHOICE: Choice = Choice::default();
}

#[derive(Default)]
struct Choice {
    allowed: system::Allowed,
    core: Cell<Option<usize>>,
    turns: Cell<u64>,
}

/// The core of the thread that gives turns. Dropping it frees that thread.
#[derive(Default)]
#[non_exhaustive]
pub struct SharedCore;

impl Choice {
    fn for_next_turn(&self) -> Option<usize> {
        match self.turns.replace(self.turns.get() + 1) % CHOOSE_EVERY {
            0 => self.allowed.restore(),
            CHOOSING => self.core.set(system::stay()),
            _ => {}
        }
        self.core.get()
    }
}

impl SharedCore {
    /// Brings a process to the caller's core, before a turn.
    pub fn admit(&mut self, turns: &mut Turns) {
        if turns.count < STARTING {
            return;
        }
        let Some(core) = CHOICE.with(Choice::for_next_turn).filter(|core| turns.core != Some(*core)) else {
            return;
        };
        turns.core = Some(core);
        let threads = turns.holder().and_then(|thread| fs::read_dir(format!("/proc/{thread}/task")));
        for thread in threads.into_iter().flatten().flatten() {
            if let Ok(id) = thread.file_name().to_string_lossy().parse() {
                system::bind(id, core);
            }
        }
    }

    /// Frees the caller until the next choice. A process that it starts would otherwise inherit its core.
    pub fn release(&self) {
        CHOICE.with(|choice| choice.allowed.restore());
    }
}

impl Drop for SharedCore {
    fn drop(&mut self) {
        self.release();
    }
}

/// A container may forbid these calls, which only makes the run slower.
#[cfg(target_os = "linux")]
mod system {
    use rustix::thread::{CpuSet, Pid, sched_getaffinity, sched_getcpu, sched_setaffinity};

    const CALLER: i32 = 0;

    pub struct Allowed(Option<CpuSet>);

    impl Default for Allowed {
        fn default() -> Allowed {
            Allowed(sched_getaffinity(None).ok())
        }
    }

    impl Allowed {
        pub fn restore(&self) {
            if let Allowed(Some(cores)) = self {
                sched_setaffinity(None, cores).ok();
            }
        }
    }

    pub fn stay() -> Option<usize> {
        Some(sched_getcpu()).filter(|core| *core < CpuSet::MAX_CPU).inspect(|core| bind(CALLER, *core))
    }

    pub fn bind(thread: i32, core: usize) {
        let mut cores = CpuSet::new();
        cores.set(core);
        sched_setaffinity(Pid::from_raw(thread), &cores).ok();
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    #[derive(Default)]
    pub struct Allowed;

    impl Allowed {
        pub fn restore(&self) {}
    }

    pub fn stay() -> Option<usize> {
        None
    }

    pub fn bind(_thread: i32, _core: usize) {}
}
