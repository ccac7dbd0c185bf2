//! Reads the size of this process, and the limits on it.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::process::{Resource, getrlimit};

use crate::usage::Usage;
use crate::{BudgetSource, MemoryBudget};

/// Linux's account of this process. It stays open, so that a reading needs neither memory nor a descriptor.
#[derive(Debug)]
pub(crate) struct Gauge(File);

impl Gauge {
    pub fn open() -> Option<Gauge> {
        File::open("/proc/self/statm").ok().map(Gauge)
    }

    pub fn read(&self) -> Option<Usage> {
        let mut buffer = [0; 160];
        let len = self.0.read_at(&mut buffer, 0).ok()?;
        let text = std::str::from_utf8(&buffer[..len]).ok()?;

        let field = |index| {
            let pages: u64 = text.split(' ').nth(index)?.parse().ok()?;
            Some(pages * rustix::param::page_size() as u64)
        };
        Some(Usage { address_space: field(0)?, resident: field(1)?, data_segment: field(5)? })
    }

    /// Returns the memory that the machine or the container has left.
    pub fn available(&self) -> Option<MemoryBudget> {
        crate::system::available(Path::new("/"))
    }
}

/// Lists the limits that `ulimit` has set.
pub(crate) fn resource_limits() -> impl Iterator<Item = MemoryBudget> {
    let limits = [(Resource::As, BudgetSource::AddressSpace), (Resource::Data, BudgetSource::DataSegment)];
    limits
        .into_iter()
        .filter_map(|(limit, source)| Some(MemoryBudget { bytes: getrlimit(limit).current?, source }))
}
