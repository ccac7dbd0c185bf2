//! Follows up on what a load's file asks for: its rate and its length.
//!
//! If the `producerRate` of an OpenMessaging workload is 0, or more than twice what the cluster can take, the benchmark
//! searches for the highest rate.

use trial_node::Span;
use trial_reports::words::rate;
use trial_reports::{BenchRun, RunState};
use trial_text::format::precise_span;
use trial_text::quantity::format_span;

use super::BenchPlan;
use crate::question::{BenchAnswer, BenchQuestion};

/// The parts of a file that a benchmark may depart from.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wishes {
    /// The warm-up time.
    pub warmup: Option<Span>,
    /// The measurement time.
    pub measured: Option<Span>,
    /// True if the rate only holds producers back, as an OpenMessaging file's does.
    pub rate_is_ceiling: bool,
}

impl Wishes {
    /// Returns a note if the run was shorter than the file asks for.
    pub fn shortfall(&self, answer: &BenchAnswer) -> Option<String> {
        let run = answer.best.map_or(answer.runs.last(), |best| answer.runs.get(best))?;
        let measured = self.measured.filter(|asked| run.measured_ns < asked.0).map(|asked| {
            let took = precise_span(run.measured_ns);
            format!(
                "The run measured {took}, but the file asks for {}; --duration sets it.",
                format_span(asked)
            )
        });
        let warmup = self.warmup.filter(|asked| run.warmup_ns < asked.0).map(|asked| {
            format!(
                "The warm-up took {}, but the file asks for {}.",
                precise_span(run.warmup_ns),
                format_span(asked)
            )
        });
        measured.into_iter().chain(warmup).reduce(|first, second| format!("{first} {second}"))
    }
}

impl BenchPlan {
    /// Answers the plan's question. If its rate is a ceiling far out of reach, that means "as fast as possible".
    ///
    /// # Errors
    /// Those of `ask`.
    pub fn answer<E>(
        &self,
        mut ask: impl FnMut(&BenchQuestion) -> Result<BenchAnswer, E>,
    ) -> Result<BenchAnswer, E> {
        let first = ask(&self.question)?;

        // Without acknowledgements nothing shows when the cluster is full.
        let has_acks = self.loads.iter().all(|load| load.producer.get("acks").is_none_or(|acks| acks != "0"));
        let may_search = self.wishes.rate_is_ceiling && self.question == BenchQuestion::Latency && has_acks;
        let Some(offered) = first.runs.first().and_then(unreachable_rate).filter(|_| may_search) else {
            return Ok(first);
        };

        let highest = ask(&BenchQuestion::HighestRate { p99: None })?;
        let answer = format!("The file's {} is out of reach. {}", rate(offered), highest.answer);
        Ok(BenchAnswer { answer, ..highest })
    }
}

/// Returns the offered records per second, if less than half got through. A nearer miss is a failed goal.
fn unreachable_rate(run: &BenchRun) -> Option<f64> {
    let offered = run.loads.iter().filter_map(|load| load.offered_per_1000_s).sum::<u64>() as f64 / 1e3;
    let acked = run.loads.iter().map(|load| load.acked_records).sum::<u64>() as f64;
    let reached = acked * 1e9 / run.measured_ns.max(1) as f64;
    (run.state == RunState::Overloaded && reached * 2.0 < offered).then_some(offered)
}
