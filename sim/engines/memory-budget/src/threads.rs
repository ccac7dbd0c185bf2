//! Runs jobs side by side within this process.

use std::sync::atomic::{AtomicUsize, Ordering};

/// Calls `work` with each of `0..count`, on up to `threads` threads including this one. Jobs begin in order.
pub fn for_each_index(count: usize, threads: usize, work: &(dyn Fn(usize) + Sync)) {
    let next = AtomicUsize::new(0);
    let worker = || {
        let claimed = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        claimed.take_while(|index| *index < count).for_each(work);
    };
    std::thread::scope(|scope| {
        for _ in 1..threads.min(count) {
            scope.spawn(worker);
        }
        worker();
    });
}
