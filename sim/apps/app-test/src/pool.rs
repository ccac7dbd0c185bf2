//! Makes tries side by side, and passes their news to one thread.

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
    let (sender, news) = mpsc::channel();
    // The receiver lives until the sender is gone, so no send can fail.
    let work = move |index| {
        let notice = |oddity, lines: &[OutputLine]| drop(sender.send(News::Oddity(oddity, lines.to_vec())));
        if !brakes.are_on() {
            drop(sender.send(News::Done(index, job(index, Oversight { brakes, notice: &notice }))));
        }
    };

    std::thread::scope(|scope| {
        scope.spawn(move || trial_memory_budget::for_each_index(count, threads, &work));

        loop {
            match news.recv_timeout(HEARTBEAT) {
                Ok(news) => hear(news),
                Err(RecvTimeoutError::Timeout) => hear(News::Heartbeat),
                Err(RecvTimeoutError::Disconnected) => return,
            }
        }
    });
}
