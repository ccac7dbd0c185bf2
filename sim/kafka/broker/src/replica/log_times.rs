//! The time that a broker needs to load and close its logs (`LogManager.loadLogs` and `shutdown`).
//!
//! Each directory has its own pool of threads, and each log is one job.

use trial_log::log_dir;
use trial_node::{Disk, DiskError, Offset, Span};

use super::ReplicaManager;
use super::directories::Directory;

/// The work in one log directory, as the time that one thread needs for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogTimes {
    /// Loading after a clean stop.
    pub clean: Span,
    /// Loading after an unclean stop.
    pub unclean: Span,
    /// The bytes per second at which it also verifies unflushed segments after an unclean stop.
    pub rate: Option<u64>,
    /// Closing.
    pub shutdown: Span,
    /// `num.recovery.threads.per.data.dir`.
    pub threads: u64,
}

impl LogTimes {
    /// Spreads work evenly over the threads.
    pub(crate) fn shared(&self, work: Span) -> Span {
        Span(work.0 / self.threads.max(1))
    }

    /// Returns the time to verify logs of these sizes. Each goes to the first thread that is free.
    fn verifying(&self, sizes: &[u64], rate: u64) -> Span {
        let mut threads = vec![0; self.threads.min(sizes.len() as u64) as usize];
        for size in sizes {
            if let Some(free) = threads.iter_mut().min() {
                *free += size;
            }
        }
        let most: u64 = threads.into_iter().max().unwrap_or(0);
        Span::from_millis(1).times(most.saturating_mul(1_000) / rate.max(1))
    }
}

impl ReplicaManager {
    /// Returns the time that the slowest directory needs to load, and whether it was left unclean.
    pub(crate) fn loading_time(&self, disk: &mut dyn Disk, times: &LogTimes) -> (Span, bool) {
        let filled = self.directories.iter().filter(|it| it.online && !it.checkpoints.folders.is_empty());
        let each = filled.map(|directory| {
            if directory.checkpoints.clean_shutdown {
                return (times.shared(times.clean), false);
            }
            // Opening the logs meets a broken disk again, and deals with it.
            let verifying =
                times.rate.and_then(|rate| Some(times.verifying(&unflushed(disk, directory).ok()?, rate)));
            (times.shared(times.unclean) + verifying.unwrap_or(Span::ZERO), true)
        });
        each.max().unwrap_or((Span::ZERO, false))
    }
}

/// Returns the bytes of each log from the segment with its recovery point on.
fn unflushed(disk: &mut dyn Disk, directory: &Directory) -> Result<Vec<u64>, DiskError> {
    let points = directory.checkpoints.recovery_points.iter();
    let points =
        trial_sorted::SortedMap::from_iter(points.map(|((topic, index), point)| {
            (log_dir::partition_folder(&directory.path, topic, *index), *point)
        }));

    let mut sizes = Vec::new();
    for folder in directory.checkpoints.folders.keys() {
        let point = points.get(folder).copied().unwrap_or(Offset::ZERO);
        let names = disk.list(folder)?;
        let base = |name: &String| name.strip_suffix(".log")?.parse().ok().map(Offset);
        let first = names.iter().filter_map(base).filter(|base| *base <= point).max().unwrap_or(Offset::ZERO);

        let mut size = 0;
        for name in names.iter().filter(|name| base(name) >= Some(first)) {
            let file = disk.open(&format!("{folder}/{name}"), false)?;
            size += disk.len(file);
            disk.close(file);
        }
        sizes.push(size);
    }
    Ok(sizes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_share_logs_but_never_one_log() {
        let takes = |threads| {
            let times = LogTimes {
                clean: Span::ZERO,
                unclean: Span::ZERO,
                rate: None,
                shutdown: Span::ZERO,
                threads,
            };
            times.verifying(&[300, 200, 200], 100)
        };
        assert_eq!([1, 2, 3, 64].map(takes), [7, 4, 3, 3].map(Span::from_secs));
    }
}
