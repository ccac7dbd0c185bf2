//! Turns the attempts of one contender's workers into its figures.

use trial_node::{Span, Time};
use trial_reports::{Histogram, RunState};
use trial_text::format::counted;
use trial_workloads::Timetable;

use super::record::{ContenderKind, Figures};
use super::work::{Outcome, Work};

/// The backlog is known at the end of each of this many parts of the time in which jobs are sent.
const SLICES: usize = 60;
/// A backlog that grows by no more than one in this many of the jobs sent meanwhile counts as steady.
const GROWTH_PART: u64 = 50;

/// A worker's attempt at a job.
#[derive(Clone, Copy, Debug)]
pub struct Attempt {
    /// The job's number.
    pub job: u64,
    /// True if the broker delivered the job for this attempt, and false if the worker had kept it.
    pub is_delivery: bool,
    /// The start.
    pub from: Time,
    /// The end.
    pub until: Time,
    /// The result.
    pub outcome: Outcome,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JobState {
    Untouched,
    Tried,
    Ended,
}

/// Counts attempts, in any order.
#[derive(Debug)]
pub struct Tally {
    work: Work,
    start: Time,
    timetable: Timetable,
    states: Vec<JobState>,
    /// The jobs that ended in each slice.
    ended: [u64; SLICES],
    /// The workers' time on jobs while jobs were sent.
    busy: Span,
    finished_in_time: u64,
    given_up: u64,
    retries: u64,
    redeliveries: u64,
    duplicates: u64,
    latency: Histogram,
}

impl Tally {
    /// Creates a tally for jobs that are sent from `start`.
    pub fn new(work: Work, start: Time) -> Tally {
        Tally {
            work,
            start,
            timetable: work.timetable(start),
            states: vec![JobState::Untouched; work.jobs() as usize],
            ended: [0; SLICES],
            busy: Span::ZERO,
            finished_in_time: 0,
            given_up: 0,
            retries: 0,
            redeliveries: 0,
            duplicates: 0,
            latency: Histogram::default(),
        }
    }

    /// Counts an attempt, unless its job is none of this comparison's.
    pub fn record(&mut self, Attempt { job, is_delivery, from, until, outcome }: Attempt) {
        let Some(state) = self.states.get_mut(job as usize) else { return };
        let end = self.start + self.work.duration;
        self.busy += until.min(end).since(from);
        self.redeliveries += u64::from(is_delivery && *state != JobState::Untouched);

        match *state {
            JobState::Untouched => {}
            JobState::Tried => self.retries += 1,
            JobState::Ended => {
                self.duplicates += 1;
                return;
            }
        }
        if outcome == Outcome::Failed {
            *state = JobState::Tried;
            return;
        }

        *state = JobState::Ended;
        if until < end {
            let part = u128::from(until.since(self.start).0) * SLICES as u128;
            self.ended[(part / u128::from(self.work.duration.0)) as usize] += 1;
        }
        if outcome == Outcome::GivenUp {
            self.given_up += 1;
        } else {
            self.finished_in_time += u64::from(until < end);
            self.latency.record(until.since(self.timetable.intended(job)).0);
        }
    }

    /// Describes the progress in a few words.
    pub fn status(&self, kind: ContenderKind) -> String {
        format!("{}: {} to go", kind.name(), counted(self.left(), "job"))
    }

    /// Returns the number of jobs that have not ended, whether or not they are due.
    fn left(&self) -> u64 {
        self.states.len() as u64 - self.latency.count() - self.given_up
    }

    /// Returns true once every job has ended, or the time for that is up.
    pub fn is_over(&self, now: Time) -> bool {
        self.left() == 0 || now >= self.start + self.work.length_max()
    }

    /// Returns the figures.
    pub fn figures(self) -> Figures {
        let backlogs = self.backlogs();
        let unfinished = self.left();
        let state = if unfinished > 0 { RunState::Overloaded } else { self.trend(&backlogs) };

        let duration_ns = u128::from(self.work.duration.0);
        let busy_hundredths = (u128::from(self.busy.0) * 100 / duration_ns) as u64;
        Figures {
            state,
            finished: self.latency.count(),
            given_up: self.given_up,
            unfinished,
            finished_per_1000_s: (u128::from(self.finished_in_time) * 1_000_000_000_000 / duration_ns) as u64,
            backlog: backlogs[SLICES - 1],
            idle_hundredths: (u64::from(self.work.workers) * 100).saturating_sub(busy_hundredths),
            retries: self.retries,
            redeliveries: self.redeliveries,
            duplicates: self.duplicates,
            latency: self.latency,
        }
    }

    /// Returns the jobs that were due and had not ended, at the end of each slice.
    fn backlogs(&self) -> [u64; SLICES] {
        let mut ended = 0;
        std::array::from_fn(|slice| {
            let after = u128::from(self.work.duration.0) * (slice as u128 + 1) / SLICES as u128;
            ended += self.ended[slice];
            self.timetable.first_from(self.start + Span(after as u64)).saturating_sub(ended)
        })
    }

    /// Compares the last third with the one before, since the first starts from an empty queue. It takes the lowest
    /// backlog of each, because slow jobs make it swell for a while even if the workers keep up.
    fn trend(&self, backlogs: &[u64; SLICES]) -> RunState {
        let lowest = |third: usize| {
            let slices = &backlogs[third * SLICES / 3..][..SLICES / 3];
            slices.iter().copied().min().unwrap_or(0)
        };
        let allowed = (self.states.len() as u64 / 3 / GROWTH_PART).max(self.work.workers.into());

        match lowest(2).saturating_sub(lowest(1) + allowed) {
            0 => RunState::Sustained,
            growth if growth <= self.swell_of_slow_jobs() => RunState::Unsteady,
            _ => RunState::Overloaded,
        }
    }

    /// Returns the jobs that pile up if every worker meets one slow job. In a short run, a few of those fill a whole
    /// third. The figure does not grow with the run, so a longer one shows an overload all the same.
    fn swell_of_slow_jobs(&self) -> u64 {
        let Work { rate, slow_jobs, slow_time, .. } = self.work;
        let may_keep_up = rate.records_per_s() < self.work.capacity_per_s();
        if slow_jobs.0 > 0 && may_keep_up {
            (rate.records_per_s() * slow_time.0 as f64 / 1e9) as u64
        } else {
            0
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Time {
        Time::ZERO + Span::from_millis(ms)
    }

    /// Finishes each of the 1,000 jobs of the sample in 10 ms, from the time that `begin` gives for it.
    fn finished(begin: fn(u64) -> u64) -> Figures {
        finished_of(Work::sample(), begin)
    }

    fn finished_of(work: Work, begin: fn(u64) -> u64) -> Figures {
        let mut tally = Tally::new(work, Time::ZERO);
        for job in 0..1_000 {
            let from = at(begin(job));
            let until = from + Span::from_millis(10);
            tally.record(Attempt { job, is_delivery: true, from, until, outcome: Outcome::Finished });
        }
        assert!(tally.is_over(Time::ZERO));
        tally.figures()
    }

    #[test]
    fn only_a_backlog_that_keeps_growing_is_an_overload() {
        let prompt = finished(|job| job * 10);
        assert_eq!((prompt.state, prompt.backlog, prompt.idle_hundredths), (RunState::Sustained, 1, 300));

        let stalled = finished(|job| if job < 850 { job * 10 } else { 10_500 });
        assert_eq!((stalled.state, stalled.backlog), (RunState::Sustained, 150));

        let slow = finished(|job| job * 20);
        assert_eq!((slow.state, slow.backlog, slow.finished), (RunState::Overloaded, 500, 1_000));
        assert_eq!((slow.finished_per_1000_s, slow.idle_hundredths), (50_000, 350));
    }

    #[test]
    fn a_growth_that_slow_jobs_could_explain_decides_nothing() {
        let with_slow_jobs = Work { slow_jobs: crate::queue::Chance(5_000), ..Work::sample() };
        let held_up = |job| job * 10 + if job < 500 { 0 } else { 800 };

        assert_eq!(finished(held_up).state, RunState::Overloaded);
        assert_eq!(finished_of(with_slow_jobs, held_up).state, RunState::Unsteady);
        assert_eq!(finished_of(with_slow_jobs, |job| job * 20).state, RunState::Overloaded);
    }

    #[test]
    fn a_job_ends_once() {
        let mut tally = Tally::new(Work::sample(), Time::ZERO);
        for (job, is_delivery, outcome) in [
            (0, true, Outcome::Failed),
            (0, false, Outcome::GivenUp),
            (1, true, Outcome::Failed),
            (1, true, Outcome::Finished),
            (1, true, Outcome::Finished),
            (u64::MAX, true, Outcome::Finished),
        ] {
            tally.record(Attempt { job, is_delivery, from: at(20), until: at(30), outcome });
        }
        assert!(!tally.is_over(at(20_000)) && tally.is_over(at(21_000)));

        let Figures { state, finished, given_up, unfinished, retries, redeliveries, duplicates, .. } =
            tally.figures();
        assert_eq!((state, finished, given_up, unfinished), (RunState::Overloaded, 1, 1, 998));
        assert_eq!((retries, redeliveries, duplicates), (2, 2, 1));
    }
}
