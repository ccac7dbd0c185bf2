//! A limit on memory, and the errors that name it.

use std::fmt;

use trial_text::format::bytes;

/// A limit on the memory of a command, with all its processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemoryBudget {
    /// The limit.
    pub bytes: u64,
    /// The origin of the limit.
    pub source: BudgetSource,
}

/// The origin of a [`MemoryBudget`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BudgetSource {
    /// `--max-memory`.
    Flag,
    /// The memory that the machine had available at the start.
    Machine,
    /// The memory that the process's control groups had left at the start.
    Container,
    /// `RLIMIT_AS`.
    AddressSpace,
    /// `RLIMIT_DATA`.
    DataSegment,
    /// The limit of the web page.
    Browser,
}

impl BudgetSource {
    pub(crate) const ALL: [BudgetSource; 6] = [
        BudgetSource::Flag,
        BudgetSource::Machine,
        BudgetSource::Container,
        BudgetSource::AddressSpace,
        BudgetSource::DataSegment,
        BudgetSource::Browser,
    ];

    fn name(self) -> &'static str {
        match self {
            BudgetSource::Flag => "--max-memory",
            BudgetSource::Machine => "available on this machine",
            BudgetSource::Container => "available in this container",
            BudgetSource::AddressSpace => "ulimit -v",
            BudgetSource::DataSegment => "ulimit -d",
            BudgetSource::Browser => "in a browser",
        }
    }

    /// Names the way to a larger budget.
    pub fn remedy(self) -> &'static str {
        match self {
            BudgetSource::Flag => "raise --max-memory",
            BudgetSource::Machine => "use a larger machine (--max-memory overrides the budget)",
            BudgetSource::Container => "give the container more memory (--max-memory overrides the budget)",
            BudgetSource::AddressSpace => "raise ulimit -v",
            BudgetSource::DataSegment => "raise ulimit -d",
            BudgetSource::Browser => "run it on your machine",
        }
    }
}

impl fmt::Display for MemoryBudget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the memory budget of {} ({})", bytes(self.bytes), self.source.name())
    }
}

/// The process has used up its budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("Trial reached {0}; lower or shorten the load, or {remedy}", remedy = .0.source.remedy())]
pub struct OutOfMemory(pub MemoryBudget);

/// Something is known not to fit before it starts.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{subject} needs at least {needed} of memory, which exceeds {budget}; {way_out}; or {remedy}",
    needed = bytes(*.needed_bytes),
    remedy = .budget.source.remedy()
)]
pub struct TooLarge {
    /// The thing that does not fit, such as "this load".
    pub subject: String,
    /// The estimate.
    pub needed_bytes: u64,
    /// The limit that it exceeds.
    pub budget: MemoryBudget,
    /// A way to need less.
    pub way_out: &'static str,
}
