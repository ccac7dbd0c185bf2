//! Schedules the send time of each message in a stage.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use tokio::sync::Notify;
use trial_node::{Span, Time};
use trial_workloads::{Pace, Timetable};

/// Minimum time between producer wake-ups. A message due in between waits for the next one.
const SLEEP_MIN: Span = Span::from_micros(100);
/// Maximum sleep, even if the pace has a longer pause.
const SLEEP_MAX: Span = Span::from_secs(1);

/// A monotonic clock that starts with the session.
#[derive(Clone, Copy, Debug)]
pub struct Clock(Instant);

impl Clock {
    pub fn start() -> Clock {
        Clock(Instant::now())
    }

    pub fn now(self) -> Time {
        Time(u64::try_from(self.0.elapsed().as_nanos()).unwrap_or(u64::MAX))
    }
}

/// The send schedule of a load. Message `n` belongs to producer `n % producers`. A stalled producer does not
/// shift the schedule.
#[derive(Debug)]
pub struct Schedule {
    clock: Clock,
    /// None if the pace is unlimited.
    timetable: Option<Timetable>,
    /// Number of messages due so far.
    due: AtomicU64,
    /// Number of messages that producers have taken.
    taken: AtomicU64,
    stopped: AtomicBool,
    producers: Vec<Notify>,
}

impl Schedule {
    /// Creates a schedule that starts now.
    pub fn new(clock: Clock, pace: &Pace, producers: u32) -> Schedule {
        Schedule::starting(clock, clock.now(), pace, producers)
    }

    pub fn starting(clock: Clock, start: Time, pace: &Pace, producers: u32) -> Schedule {
        Schedule {
            clock,
            timetable: Timetable::new(pace, start, 0, 1),
            due: AtomicU64::new(0),
            taken: AtomicU64::new(0),
            stopped: AtomicBool::new(false),
            producers: (0..producers).map(|_| Notify::new()).collect(),
        }
    }

    pub fn producers(&self) -> u64 {
        self.producers.len() as u64
    }

    /// Takes message `n` if it is due and returns its intended send time. With an unlimited pace, that time
    /// is now.
    pub fn take(&self, n: u64) -> Option<Time> {
        if self.is_stopped() {
            return None;
        }
        let intended = match &self.timetable {
            None => self.clock.now(),
            Some(timetable) if n < self.due.load(Ordering::Acquire) => timetable.intended(n),
            Some(_) => return None,
        };
        self.taken.fetch_add(1, Ordering::Relaxed);
        Some(intended)
    }

    /// Returns the number of messages that should have been sent by now.
    pub fn intended(&self) -> u64 {
        self.due.load(Ordering::Acquire).max(self.taken.load(Ordering::Relaxed))
    }

    /// Waits until producer `index` may have something to do.
    pub async fn wait(&self, index: u64) {
        self.producers[index as usize].notified().await;
    }

    /// Advances the schedule until the sender of `stop` is dropped. Blocks the thread, because async timers
    /// only have millisecond resolution.
    pub fn run(&self, stop: &Receiver<()>) {
        let Some(timetable) = &self.timetable else { return };
        loop {
            let now = self.clock.now();
            self.advance(timetable.first_from(now + Span(1)));
            let next = timetable.intended(self.due.load(Ordering::Relaxed));
            let wait = next.since(now).clamp(SLEEP_MIN, SLEEP_MAX);
            if stop.recv_timeout(Duration::from_nanos(wait.0)) != Err(RecvTimeoutError::Timeout) {
                return;
            }
        }
    }

    /// Marks all messages below `due` as due and wakes their producers.
    fn advance(&self, due: u64) {
        let before = self.due.swap(due, Ordering::AcqRel);
        for n in before..due.min(before + self.producers()) {
            self.producers[(n % self.producers()) as usize].notify_one();
        }
    }

    /// Stops handing out messages.
    pub fn stop(&self) {
        self.stopped.store(true, Ordering::Release);
        self.producers.iter().for_each(Notify::notify_one);
    }

    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use trial_workloads::Rate;

    use super::*;

    #[test]
    fn a_message_is_taken_once_it_is_due_and_counts_from_then() {
        let pace = Pace::Steady(Rate::per_second(1_000));
        let schedule = Schedule::new(Clock::start(), &pace, 2);
        assert_eq!(schedule.take(0), None);
        schedule.advance(2);
        let first = schedule.take(0).unwrap();
        let second = schedule.take(1).unwrap();
        assert_eq!(second.since(first), Span::from_millis(1));
        assert_eq!((schedule.take(2), schedule.intended()), (None, 2));
        schedule.advance(5);
        assert_eq!(schedule.intended(), 5, "nobody has taken them yet");
        schedule.stop();
        assert_eq!(schedule.take(2), None);
    }

    #[test]
    fn without_a_rate_a_message_is_due_whenever_there_is_room() {
        let schedule = Schedule::new(Clock::start(), &Pace::Unlimited, 1);
        let first = schedule.take(0).unwrap();
        let second = schedule.take(1).unwrap();
        assert!(first <= second);
        assert_eq!(schedule.intended(), 2);
    }

    #[test]
    fn time_makes_messages_due() {
        let schedule = Schedule::new(Clock::start(), &Pace::Steady(Rate::per_second(1_000_000)), 3);
        let (stop, stopped) = std::sync::mpsc::channel();
        std::thread::scope(|scope| {
            let schedule = &schedule;
            scope.spawn(move || schedule.run(&stopped));
            while schedule.take(1_000).is_none() {
                std::thread::yield_now();
            }
            drop(stop);
        });
        assert!(schedule.intended() > 1_000);
    }
}
