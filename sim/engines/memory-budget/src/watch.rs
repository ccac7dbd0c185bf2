//! Compares the memory of this process with its limits.

use std::process::Command;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{io, thread};

use crate::process::{Gauge, resource_limits};
use crate::usage::Usage;
use crate::{BudgetSource, MemoryBudget, OutOfMemory, TooLarge};

/// Tells a child process its part of the budget: its bytes, the budget's bytes and the budget's source.
const SHARE: &str = "TRIAL_MEMORY_SHARE";
/// One part in this many of a limit is kept for stopping and for the report.
const RESERVE_PART: u64 = 8;
/// The smallest reserve of resident memory.
const RESERVE_MIN: u64 = 12 << 20;
/// The smallest reserve of address space. The allocator maps 32 MiB at a time, and twice that to align them.
const ADDRESS_RESERVE_MIN: u64 = 64 << 20;
/// The fastest that a process is assumed to grow. The watch sleeps until it could have reached a limit.
const GROWTH_BYTES_PER_US: u64 = 4_000;
/// The fewest items by which [`push`] grows a list.
const GROWTH_MIN: usize = 1_024;
const SLEEP_MIN: Duration = Duration::from_millis(1);
const SLEEP_MAX: Duration = Duration::from_millis(250);

static WATCH: OnceLock<Watch> = OnceLock::new();
/// The limit that was reached first. It stays set, because the allocator does not return freed memory at once.
static SPENT: OnceLock<MemoryBudget> = OnceLock::new();
/// True once [`SPENT`] is set.
static IS_SPENT: AtomicBool = AtomicBool::new(false);

/// The reason why memory cannot be watched.
#[derive(Debug, thiserror::Error)]
pub enum WatchError {
    /// The system does not tell a process its size.
    #[error("--max-memory needs macOS, or Linux and its /proc; remove the flag")]
    Unsupported,
    /// The thread cannot be started.
    #[error("cannot start a thread: {0}; raise ulimit -v or ulimit -u")]
    Thread(#[from] io::Error),
}

#[derive(Debug)]
struct Watch {
    gauge: Gauge,
    limits: Vec<Limit>,
}

/// A budget, as it applies to this process.
#[derive(Clone, Copy, Debug)]
struct Limit {
    budget: MemoryBudget,
    /// This process's part of the budget.
    bytes: u64,
}

impl Limit {
    fn whole(budget: MemoryBudget) -> Limit {
        Limit { budget, bytes: budget.bytes }
    }

    fn is_on_address_space(self) -> bool {
        matches!(self.budget.source, BudgetSource::AddressSpace | BudgetSource::DataSegment)
    }

    /// The usage at which runs stop.
    fn stop(self) -> u64 {
        let least = if self.is_on_address_space() { ADDRESS_RESERVE_MIN } else { RESERVE_MIN };
        self.bytes.saturating_sub((self.bytes / RESERVE_PART).max(least))
    }

    /// The usage at which the process gives up.
    fn end(self) -> u64 {
        match self.budget.source {
            // Nobody kills the process at this limit, and a report is worth passing it for a moment.
            BudgetSource::Flag => self.bytes.saturating_add(self.bytes / 4),
            BudgetSource::Machine | BudgetSource::Container => self.bytes - self.bytes / 50,
            // The kernel or the browser enforces these.
            BudgetSource::Browser | BudgetSource::AddressSpace | BudgetSource::DataSegment => u64::MAX,
        }
    }

    /// The resident memory at which runs stop. Address space also holds code that is never loaded.
    fn resident_max(self, usage: Usage) -> u64 {
        self.stop().saturating_sub(usage.against(self.budget.source).saturating_sub(usage.resident))
    }
}

/// Starts watching this process. `flag` is the value of `--max-memory`. If memory keeps growing after runs were
/// told to stop, the watch calls `give_up`, which must end the process before the kernel does.
///
/// # Errors
/// [`WatchError`].
pub fn watch(flag: Option<u64>, give_up: fn(OutOfMemory) -> !) -> Result<(), WatchError> {
    let Some(gauge) = Gauge::open() else {
        return if flag.is_some() { Err(WatchError::Unsupported) } else { Ok(()) };
    };

    let available = gauge.available();
    let given =
        flag.map(|bytes| Limit::whole(MemoryBudget { bytes, source: BudgetSource::Flag })).or_else(inherited);
    // A larger budget than the system shows is the user's decision: there may be swap space.
    let available = available.filter(|available| given.is_none_or(|given| given.bytes <= available.bytes));
    let of_system = available.into_iter().chain(resource_limits()).map(Limit::whole);

    let watch = WATCH.get_or_init(|| Watch { gauge, limits: given.into_iter().chain(of_system).collect() });
    thread::Builder::new()
        .name("memory".to_owned())
        .stack_size(256 << 10)
        .spawn(move || watch.run(give_up))?;
    Ok(())
}

/// Sets the budget of a web page. It has no threads, so whoever drives a run must [`poll`].
pub fn limit_page(bytes: u64) {
    let limits = vec![Limit::whole(MemoryBudget { bytes, source: BudgetSource::Browser })];
    if let Some(gauge) = Gauge::open() {
        WATCH.get_or_init(|| Watch { gauge, limits });
    }
}

/// Compares the memory in use with the budget, and tells runs to stop if that is spent.
pub fn poll() {
    claim(0);
}

/// Returns true under `ulimit -v` or `ulimit -d`, which count memory that is only reserved.
pub fn limits_address_space() -> bool {
    resource_limits().next().is_some()
}

/// Reads the part of the budget that the parent process has given to this one.
fn inherited() -> Option<Limit> {
    let text = std::env::var_os(SHARE)?.into_string().ok()?;
    let numbers: Vec<u64> = text.split(' ').map_while(|number| number.parse().ok()).collect();
    let [bytes, whole, source] = numbers[..] else { return None };

    let source = BudgetSource::ALL.into_iter().find(|known| *known as u64 == source)?;
    Some(Limit { bytes, budget: MemoryBudget { bytes: whole, source } })
}

impl Watch {
    #[allow(clippy::disallowed_methods, reason = "the watch is outside every run")]
    fn run(&self, give_up: fn(OutOfMemory) -> !) {
        loop {
            let usage = self.usage();
            let mut room = u64::MAX;
            for limit in &self.limits {
                let used = usage.against(limit.budget.source);
                if used >= limit.end() {
                    give_up(OutOfMemory(limit.budget));
                }
                if used >= limit.stop() {
                    spend(limit.budget);
                }
                room = room.min(limit.stop().saturating_sub(used));
            }

            thread::sleep(Duration::from_micros(room / GROWTH_BYTES_PER_US).clamp(SLEEP_MIN, SLEEP_MAX));
        }
    }

    fn usage(&self) -> Usage {
        self.gauge.read().unwrap_or_default()
    }

    /// Returns the limit that allows the least resident memory, and that amount.
    fn tightest(&self) -> Option<(MemoryBudget, u64)> {
        let usage = self.usage();
        self.limits.iter().map(|limit| (limit.budget, limit.resident_max(usage))).min_by_key(|(_, max)| *max)
    }
}

fn spend(budget: MemoryBudget) {
    SPENT.get_or_init(|| budget);
    IS_SPENT.store(true, Ordering::Release);
}

/// Returns true once runs must stop. It is cheap enough to ask after every step.
#[inline]
pub fn is_spent() -> bool {
    IS_SPENT.load(Ordering::Acquire)
}

/// Returns the limit that was reached, once runs must stop.
pub fn spent() -> Option<OutOfMemory> {
    is_spent().then(|| SPENT.get().copied().map(OutOfMemory)).flatten()
}

/// Returns the tightest limit on this process.
pub fn budget() -> Option<MemoryBudget> {
    Some(WATCH.get()?.tightest()?.0)
}

/// Checks an estimate of the process's peak memory.
///
/// # Errors
/// [`TooLarge`], with `subject` and `way_out`.
pub fn admit(subject: &str, needed_bytes: u64, way_out: &'static str) -> Result<(), TooLarge> {
    match WATCH.get().and_then(Watch::tightest) {
        Some((budget, max)) if needed_bytes > max => {
            Err(TooLarge { subject: subject.to_owned(), needed_bytes, budget, way_out })
        }
        _ => Ok(()),
    }
}

/// Appends to a list that may come to hold much of the budget. Such a list is moved whole when it grows, which could
/// use up the reserve before the watch notices. If there is no room for that, the item is dropped and the budget
/// counts as spent.
#[inline]
pub fn push<T>(list: &mut Vec<T>, item: T) {
    if list.len() == list.capacity() {
        let more = list.len() / 2 + GROWTH_MIN;
        if !claim(((list.len() + more) * size_of::<T>()) as u64) {
            return;
        }
        list.reserve_exact(more);
    }
    list.push(item);
}

/// Returns true if `bytes` more fit, and otherwise spends the budget.
#[cold]
fn claim(bytes: u64) -> bool {
    if let Some(watch) = WATCH.get() {
        let usage = watch.usage();
        let passed =
            |limit: &&Limit| usage.against(limit.budget.source).saturating_add(bytes) >= limit.stop();
        for limit in watch.limits.iter().filter(passed) {
            spend(limit.budget);
        }
    }

    !is_spent()
}

/// Returns true if the process uses less than one of so many `parts` of its budget, and so can afford a cache.
pub fn uses_less_than_part(parts: u64) -> bool {
    let Some(watch) = WATCH.get() else { return true };
    watch.tightest().is_none_or(|(_, max)| watch.usage().resident < max / parts)
}

/// Returns the number of runs that fit at once if each needs `bytes`, but at least 1.
pub fn parallel_max(bytes: u64) -> usize {
    let max = WATCH.get().and_then(Watch::tightest).map_or(u64::MAX, |(_, max)| max);
    usize::try_from(max / bytes.max(1)).unwrap_or(usize::MAX).max(1)
}

/// Gives the process that `command` starts one of `parts` equal parts of what this process leaves. `ulimit` needs
/// no dividing, because it applies to each process.
pub fn share(command: &mut Command, parts: usize) {
    let Some(watch) = WATCH.get() else { return };
    let shared = watch.limits.iter().filter(|limit| !limit.is_on_address_space());
    let Some(Limit { budget, bytes }) = shared.min_by_key(|limit| limit.bytes) else { return };

    let part = bytes.saturating_sub(watch.usage().resident) / parts.max(1) as u64;
    command.env(SHARE, format!("{part} {} {}", budget.bytes, budget.source as u64));
}
