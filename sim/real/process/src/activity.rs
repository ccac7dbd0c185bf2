//! Tells whether any thread of a tree has work to do, cheaply enough to ask every millisecond.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use trial_sorted::SortedMap;

use crate::clock::{Phase, Waits};
use crate::tree::{HAS_PROCFS, Tree, procfs};

/// The number of resting threads that one call looks at.
const RESTING_PER_CALL: usize = 16;
/// A thread counts as resting if it was not seen at work during this many calls.
const CALLS_UNTIL_RESTING: u64 = 200;

/// The list of threads is renewed after the machine has started a process or thread, within these bounds.
const LIST_AGE_MIN: Duration = Duration::from_millis(10);
const LIST_AGE_MAX: Duration = Duration::from_millis(200);

/// Open files make a look several times cheaper, but all trees together must stay far below `ulimit -n`.
const OPEN_FILES_MAX: usize = 256;
static OPEN_FILES: AtomicUsize = AtomicUsize::new(0);

#[derive(Default)]
pub(crate) struct Activity {
    threads: SortedMap<i32, Thread>,
    calls: u64,
    /// The resting thread that was looked at last.
    cursor: i32,
    listed_at: Option<Instant>,
    load_file: Option<File>,
    newest_pid: Option<i32>,
}

impl Activity {
    pub(crate) fn is_busy(&mut self, tree: &mut Tree, waits: Option<&mut Waits>) -> bool {
        if !HAS_PROCFS {
            return tree.recent_rows().iter().any(|status| b"RU".contains(&status.state));
        }

        self.calls += 1;
        self.renew_list(tree);

        for (id, phase) in waits.into_iter().flat_map(Waits::read) {
            let thread = self.threads.get_mut(&id);
            match (phase, thread) {
                (Phase::Due, _) => return true,
                (Phase::Late, Some(thread)) => thread.worked_in = self.calls,
                (Phase::BetweenSlices, Some(thread)) => thread.excused_in = self.calls,
                _ => {}
            }
        }
        self.is_recent_thread_busy() || self.is_resting_thread_busy()
    }

    fn is_recent_thread_busy(&mut self) -> bool {
        let call = self.calls;
        self.threads.values_mut().any(|thread| !thread.is_resting(call) && thread.is_busy(call))
    }

    fn is_resting_thread_busy(&mut self) -> bool {
        let call = self.calls;
        let in_turn = self.threads.range(self.cursor + 1..).chain(self.threads.range(..=self.cursor));
        let resting = in_turn.filter(|(_, thread)| thread.is_resting(call));
        let ids: Vec<i32> = resting.map(|(&id, _)| id).take(RESTING_PER_CALL).collect();

        for id in ids {
            self.cursor = id;
            if self.threads.get_mut(&id).is_some_and(|thread| thread.is_busy(call)) {
                return true;
            }
        }
        false
    }

    fn renew_list(&mut self, tree: &mut Tree) {
        let age = self.listed_at.map_or(Duration::MAX, |at| at.elapsed());
        if age < LIST_AGE_MIN {
            return;
        }
        let newest_pid = self.read_newest_pid();
        if age < LIST_AGE_MAX && newest_pid.is_some() && newest_pid == self.newest_pid {
            return;
        }

        let mut known = std::mem::take(&mut self.threads);
        for pid in tree.members() {
            for id in procfs::threads(pid) {
                self.threads
                    .insert(id, known.remove(&id).unwrap_or_else(|| Thread::new(pid, id, self.calls)));
            }
        }
        self.newest_pid = newest_pid;
        self.listed_at = Some(Instant::now());
    }

    fn read_newest_pid(&mut self) -> Option<i32> {
        if self.load_file.is_none() {
            self.load_file = File::open("/proc/loadavg").ok();
        }

        let mut buffer = [0; 128];
        let length = self.load_file.as_ref()?.read_at(&mut buffer, 0).ok()?;
        str::from_utf8(&buffer[..length]).ok()?.trim_end().rsplit(' ').next()?.parse().ok()
    }
}

struct Thread {
    pid: i32,
    id: i32,
    stat: Option<File>,
    /// The last call in which it was new, late or seen at work.
    worked_in: u64,
    /// The last call in which it was waking only to look at the clock, which is no work.
    excused_in: u64,
}

impl Thread {
    fn new(pid: i32, id: i32, call: u64) -> Thread {
        let has_room = OPEN_FILES.load(Ordering::Relaxed) < OPEN_FILES_MAX;
        let stat = if has_room { procfs::open_thread(pid, id) } else { None };
        OPEN_FILES.fetch_add(usize::from(stat.is_some()), Ordering::Relaxed);
        Thread { pid, id, stat, worked_in: call, excused_in: 0 }
    }

    fn is_resting(&self, call: u64) -> bool {
        call - self.worked_in > CALLS_UNTIL_RESTING
    }

    fn is_busy(&mut self, call: u64) -> bool {
        if self.excused_in == call {
            return false;
        }

        let state = match &self.stat {
            Some(file) => procfs::read_state(file),
            None => procfs::open_thread(self.pid, self.id).and_then(|file| procfs::read_state(&file)),
        };
        let is_busy = matches!(state, Some(b'R' | b'D'));
        if is_busy {
            self.worked_in = call;
        }
        is_busy
    }
}

impl Drop for Thread {
    fn drop(&mut self) {
        OPEN_FILES.fetch_sub(usize::from(self.stat.is_some()), Ordering::Relaxed);
    }
}
