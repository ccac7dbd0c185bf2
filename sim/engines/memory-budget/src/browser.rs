//! Takes the place of `process` in a browser, where the module's memory is all that there is.

use crate::MemoryBudget;
use crate::usage::Usage;

const PAGE_BYTES: u64 = 64 << 10;

/// The size of the module's memory, which never shrinks.
#[derive(Debug)]
pub(crate) struct Gauge;

impl Gauge {
    pub fn open() -> Option<Gauge> {
        Some(Gauge)
    }

    pub fn read(&self) -> Option<Usage> {
        Some(Usage {
            resident: std::arch::wasm32::memory_size::<0>() as u64 * PAGE_BYTES,
            ..Usage::default()
        })
    }

    /// Returns `None`, because a page is not told what the machine has left.
    pub fn available(&self) -> Option<MemoryBudget> {
        None
    }
}

pub(crate) fn resource_limits() -> impl Iterator<Item = MemoryBudget> {
    std::iter::empty()
}
