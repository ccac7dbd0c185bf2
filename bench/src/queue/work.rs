//! The jobs of a comparison. A job's time and failures follow from its number, whoever works on it.

use std::fmt;
use std::str::FromStr;

use trial_node::{Rng, Span, Time};
use trial_workloads::{Pace, PaceStep, Rate, Timetable};

/// The most attempts at a job: the default of `group.share.delivery.count.limit`. More would need a group config,
/// which outlives its group.
pub const ATTEMPTS_MAX: u8 = 5;
const MILLION: u32 = 1_000_000;
/// The least time that workers get for the backlog once the last job is sent.
const DRAIN_MIN: Span = Span::from_secs(10);

/// A probability, in millionths. It is written as a percentage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Chance(pub u32);

impl Chance {
    fn draw(self, rng: &mut Rng) -> bool {
        rng.chance(self.0.into(), MILLION.into())
    }

    fn fraction(self) -> f64 {
        f64::from(self.0) / f64::from(MILLION)
    }
}

impl FromStr for Chance {
    type Err = String;

    fn from_str(text: &str) -> Result<Chance, String> {
        match text.trim().trim_end_matches('%').trim_end().parse::<f64>() {
            Ok(percent) if (0.0..=100.0).contains(&percent) => Ok(Chance((percent * 1e4).round() as u32)),
            _ => Err("expected a percentage from 0 to 100, such as 2 or 0.5%".to_owned()),
        }
    }
}

impl fmt::Display for Chance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} %", f64::from(self.0) / 1e4)
    }
}

/// The jobs, and the workers that each contender has for them.
#[derive(Clone, Copy, Debug)]
pub struct Work {
    /// The workers. Each does one job at a time.
    pub workers: u32,
    /// The jobs that a worker takes at once.
    pub prefetch: u16,
    /// The rate at which jobs are sent.
    pub rate: Rate,
    /// The time for which they are sent.
    pub duration: Span,
    /// The mean time of an attempt at a usual job. The times spread evenly from half of it to one and a half.
    pub job_time: Span,
    /// The jobs that are slow.
    pub slow_jobs: Chance,
    /// The time of an attempt at a slow job.
    pub slow_time: Span,
    /// The attempts that fail by chance.
    pub failures: Chance,
    /// The jobs on which every attempt fails.
    pub poison: Chance,
    /// The attempts after which a job is given up, 1 to [`ATTEMPTS_MAX`].
    pub attempts: u8,
    /// Decides which jobs are slow and which fail.
    pub seed: u64,
}

/// The end of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The job is done.
    Finished,
    /// The attempt failed, and the job gets another.
    Failed,
    /// The job's last attempt failed.
    GivenUp,
}

impl Work {
    /// Returns the time and the outcome of a job's attempt with this number, from 1.
    pub fn attempt(&self, job: u64, attempt: u32) -> (Span, Outcome) {
        let mut rng = Rng::named(self.seed.rotate_left(32) ^ job, "job");
        let usual = Span(self.job_time.0 / 2 + rng.between(0, self.job_time.0));
        let time = if self.slow_jobs.draw(&mut rng) { self.slow_time } else { usual };

        let is_poison = self.poison.draw(&mut rng);
        let fails_by_chance = (0..attempt).fold(false, |_, _| self.failures.draw(&mut rng));
        let outcome = match is_poison || fails_by_chance {
            false => Outcome::Finished,
            true if attempt < u32::from(self.attempts) => Outcome::Failed,
            true => Outcome::GivenUp,
        };
        (time, outcome)
    }

    /// Returns the jobs per second that the workers can do if they never wait.
    pub fn capacity_per_s(&self) -> f64 {
        let slow = self.slow_jobs.fraction();
        let attempt_ns = (1.0 - slow) * self.job_time.0 as f64 + slow * self.slow_time.0 as f64;

        let poison = self.poison.fraction();
        let by_chance: f64 = (0..self.attempts).map(|n| self.failures.fraction().powi(n.into())).sum();
        let attempts = (1.0 - poison) * by_chance + poison * f64::from(self.attempts);
        f64::from(self.workers) * 1e9 / (attempt_ns * attempts)
    }

    /// Returns the pace of the jobs, which ends after the last.
    pub fn pace(&self) -> Pace {
        let pause = PaceStep::steady(Rate::per_second(0), Span::from_secs(1));
        Pace::Stages(vec![PaceStep::steady(self.rate, self.duration), pause])
    }

    /// Returns the send times of the jobs, if the first is sent at `start`.
    pub fn timetable(&self, start: Time) -> Timetable {
        Timetable::new(&self.pace(), start, 0, 1).expect("the pace has a rate")
    }

    /// Returns the number of jobs.
    pub fn jobs(&self) -> u64 {
        self.timetable(Time::ZERO).first_from(Time::ZERO + self.duration)
    }

    /// Returns the time after the start at which jobs that have not ended are left. Even the last job has the time
    /// for all its attempts.
    pub fn length_max(&self) -> Span {
        let slow_time = if self.slow_jobs.0 > 0 { self.slow_time } else { Span::ZERO };
        let longest = slow_time.max(self.job_time.times(2)).times(self.attempts.into());
        self.duration + self.duration.max(DRAIN_MIN) + longest
    }
}

#[cfg(test)]
impl Work {
    /// Ten seconds of 100 jobs a second, none of which is slow or fails.
    pub(super) fn sample() -> Work {
        Work {
            workers: 4,
            prefetch: 1,
            rate: Rate::per_second(100),
            duration: Span::from_secs(10),
            job_time: Span::from_millis(20),
            slow_jobs: Chance(0),
            slow_time: Span::from_secs(1),
            failures: Chance(0),
            poison: Chance(0),
            attempts: 3,
            seed: 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_drawn_jobs_take_as_long_as_the_capacity_says() {
        let [slow_jobs, failures, poison] = ["5", "30%", "10 %"].map(|text| text.parse().unwrap());
        let work = Work { slow_jobs, failures, poison, ..Work::sample() };

        let jobs = 20_000;
        let mut busy = Span::ZERO;
        let mut given_up = 0;
        for job in 0..jobs {
            for attempt in 1.. {
                let (time, outcome) = work.attempt(job, attempt);
                busy += time;
                given_up += u64::from(outcome == Outcome::GivenUp);
                if outcome != Outcome::Failed {
                    break;
                }
            }
        }

        let drawn_per_s = 4.0 * 1e9 * jobs as f64 / busy.0 as f64;
        assert!((0.93..1.07).contains(&(drawn_per_s / work.capacity_per_s())), "{drawn_per_s}");
        // A tenth is poison, and 2.7 % of the rest fail three times.
        assert!((2_300..2_700).contains(&given_up), "{given_up}");
    }

    #[test]
    fn the_pace_ends_after_the_last_job() {
        let work = Work::sample();
        let timetable = work.timetable(Time(5));
        assert_eq!(work.jobs(), 1_000);
        assert_eq!(timetable.intended(999), Time(5) + Span::from_millis(9_990));
        assert_eq!(timetable.intended(1_000), Time::MAX);
    }

    #[test]
    fn a_chance_is_a_percentage() {
        assert_eq!("0.5%".parse::<Chance>().map(|chance| chance.to_string()), Ok("0.5 %".to_owned()));
        for wrong in ["", "-1", "100.1", "NaN", "half"] {
            assert!(wrong.parse::<Chance>().is_err(), "{wrong}");
        }
    }
}
