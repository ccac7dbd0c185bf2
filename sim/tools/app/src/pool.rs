//! Makes tries side by side, and passes their news to one thread.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use trial_reports::app::OutputLine;

use crate::rig::{Brakes, Oddity, Oversight};

const HEARTBEAT: Duration = Duration::from_millis(200);

/// Something that happened in the pool.
pub(crate) enum News<T> {
    /// The job with this index has ended.
    Done(usize, T),
    Oddity(Oddity, Vec<OutputLine>),
    /// Some time has passed.
    Heartbeat,
}

/// Runs jobs `0..count` on up to `threads` threads, and calls `hear` on this one. No job begins once the `brakes` are on.
pub(crate) fn run<T: Send>(
    count: usize,
    threads: usize,
    brakes: Brakes<'_>,
    job: &(dyn Fn(usize, Oversight<'_>) -> T + Sync),
    hear: &mut dyn FnMut(News<T>),
) {
    let next = AtomicUsize::new(0);
    let (sender, news) = mpsc::channel();

    std::thread::scope(|scope| {
        for _ in 0..threads.min(count) {
            let sender = sender.clone();
            let next = &next;
            // The receiver lives until all senders are gone, so no send can fail.
            scope.spawn(move || {
                let notice =
                    |oddity, lines: &[OutputLine]| drop(sender.send(News::Oddity(oddity, lines.to_vec())));
                let indexes = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
                for index in indexes.take_while(|index| *index < count && !brakes.are_on()) {
                    drop(sender.send(News::Done(index, job(index, Oversight { brakes, notice: &notice }))));
                }
            });
        }
        drop(sender);

        loop {
            match news.recv_timeout(HEARTBEAT) {
                Ok(news) => hear(news),
                Err(RecvTimeoutError::Timeout) => hear(News::Heartbeat),
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    });
}
