//! The figures that each system reports about a process.

use crate::BudgetSource;

/// The memory of this process, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    pub resident: u64,
    pub address_space: u64,
    pub data_segment: u64,
}

impl Usage {
    /// Returns the figure to which a limit from `source` applies.
    pub fn against(self, source: BudgetSource) -> u64 {
        match source {
            BudgetSource::Flag | BudgetSource::Machine | BudgetSource::Container | BudgetSource::Browser => {
                self.resident
            }
            BudgetSource::AddressSpace => self.address_space,
            BudgetSource::DataSegment => self.data_segment,
        }
    }
}
