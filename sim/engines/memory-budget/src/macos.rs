//! Takes the place of `process` on macOS, which has no `/proc`. It is portable, so its tests also run on Linux.

use std::sync::Mutex;

use sysinfo::{Pid, ProcessRefreshKind, ProcessesToUpdate, System};

use crate::usage::Usage;
use crate::{BudgetSource, MemoryBudget};

/// The system's account of this process.
#[derive(Debug)]
pub(crate) struct Gauge(Mutex<System>);

impl Gauge {
    pub fn open() -> Option<Gauge> {
        Some(Gauge(Mutex::new(System::new().ok()?))).filter(|gauge| gauge.read().is_some())
    }

    pub fn read(&self) -> Option<Usage> {
        let pid = Pid::from_u32(std::process::id());
        let only_memory = ProcessRefreshKind::nothing().without_tasks().with_memory();

        let mut system = self.0.lock().ok()?;
        system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), false, only_memory);
        Some(Usage { resident: system.process(pid)?.memory(), ..Usage::default() })
    }

    /// Returns the memory that the machine has left.
    pub fn available(&self) -> Option<MemoryBudget> {
        let mut system = self.0.lock().ok()?;
        system.refresh_memory();

        // What macOS calls available includes other programs' pages. A run would never reach that figure, because
        // its own pages would be compressed first, and those are not resident.
        let bytes = system.total_memory().saturating_sub(system.used_memory());
        (bytes > 0).then_some(MemoryBudget { bytes, source: BudgetSource::Machine })
    }
}

/// Lists no limits: a process starts with hundreds of gigabytes of address space, so `ulimit -v` is no budget.
#[cfg(target_os = "macos")]
pub(crate) fn resource_limits() -> impl Iterator<Item = MemoryBudget> {
    std::iter::empty()
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;

    use super::*;

    #[test]
    fn the_gauge_counts_touched_memory_and_not_reserved_memory() {
        let gauge = Gauge::open().unwrap();
        let before = gauge.read().unwrap().resident;

        let _reserved = black_box(Vec::<u8>::with_capacity(512 << 20));
        let _touched = black_box(vec![1_u8; 64 << 20]);

        let grown_mib = (gauge.read().unwrap().resident - before) >> 20;
        assert!((56..96).contains(&grown_mib), "{grown_mib} MiB");
    }

    #[test]
    fn the_budget_is_a_part_of_the_machine() {
        let gauge = Gauge::open().unwrap();
        let budget = gauge.available().unwrap();

        let total = gauge.0.lock().unwrap().total_memory();
        assert!((32 << 20..total).contains(&budget.bytes), "{budget:?} of {total}");
    }
}
