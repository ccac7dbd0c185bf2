//! Answers the questions from [`crate::question`] that also apply to RabbitMQ.

use trial_client::{Pace, Rate};
use trial_node::Span;
use trial_reports::words::{bytes_rate, rate, span};
use trial_reports::{BenchRun, Histogram, RunState};

use super::error::RabbitError;
use super::session::Session;
use crate::question::{Answer, Question};
use crate::search::Search;
use crate::session::{Audience, Stage};

/// A question that Trial cannot answer for RabbitMQ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnsupportedQuestion {
    /// RabbitMQ does not compress messages.
    #[error(
        "RabbitMQ has no codecs to compare; ask for the highest rate (--max) or the latency at a rate (--rate)"
    )]
    Codecs,
    /// Sweeps vary Kafka client configs.
    #[error(
        "sweeps only vary Kafka client configs; for RabbitMQ, run once per value and set it in the address, e.g. ?prefetch=100, then ?prefetch=1000"
    )]
    Sweep,
    /// Backlog draining is only measured on Kafka.
    #[error("backlog draining can only be measured on Kafka; ask for the latency at a rate (--rate)")]
    Backlog,
}

/// Checks that the question is supported on RabbitMQ.
///
/// # Errors
/// [`UnsupportedQuestion`].
pub fn check(question: &Question) -> Result<(), UnsupportedQuestion> {
    match question {
        Question::Latency | Question::HighestRate { .. } => Ok(()),
        Question::Sweep { .. } => Err(UnsupportedQuestion::Sweep),
        Question::Codecs => Err(UnsupportedQuestion::Codecs),
        Question::Backlog { .. } => Err(UnsupportedQuestion::Backlog),
    }
}

/// Runs the stages needed to answer `question`.
///
/// # Errors
/// [`RabbitError`].
pub async fn ask(
    session: &mut Session<'_>,
    question: &Question,
    audience: &mut dyn Audience,
) -> Result<Answer, RabbitError> {
    check(question)?;
    let paces = session.loads().iter().map(|load| load.pace.clone()).collect();
    let base_stage = Stage { paces, consumes: true, ..Stage::default() };
    if let Question::HighestRate { p99 } = question {
        return highest_rate(session, &base_stage, *p99, audience).await;
    }
    let run = session.run(&base_stage, audience).await?;
    let came = rate(per_s(&run, records(&run)));
    let answer = match run.state {
        RunState::Overloaded => {
            format!("The load is too high: throughput reached {came} and the backlog grew.")
        }
        _ => format!("At {came}, {}.", latencies(&run)),
    };
    Ok(Answer { question: "message latency".to_owned(), answer, runs: vec![run], best: Some(0) })
}

async fn highest_rate(
    session: &mut Session<'_>,
    base_stage: &Stage,
    p99: Option<Span>,
    audience: &mut dyn Audience,
) -> Result<Answer, RabbitError> {
    let question = match p99 {
        None => "the highest sustained rate".to_owned(),
        Some(p99) => format!("the highest sustained rate with a p99 of at most {}", span(p99.0)),
    };
    let unlimited = vec![Pace::Unlimited; base_stage.paces.len()];
    let ceiling = Stage { name: "as fast as it goes".to_owned(), paces: unlimited, ..base_stage.clone() };
    let mut runs = vec![session.run(&ceiling, audience).await?];
    // Each load keeps its share of the unthrottled throughput.
    let shares: Vec<u64> = runs[0].loads.iter().map(|load| load.acked_records).collect();
    let total: u64 = shares.iter().sum();
    let at = |per_1000_s: u64| {
        let pace = |share: &u64| {
            let records = u128::from(per_1000_s) * u128::from(*share) / u128::from(total.max(1));
            Pace::Steady(Rate { records: records.max(1) as u64, per: Span::from_secs(1_000) })
        };
        Stage { name: name(per_1000_s), paces: shares.iter().map(pace).collect(), ..base_stage.clone() }
    };
    let mut search = Search::below((per_s(&runs[0], total) * 1e3) as u64);
    let mut best = None;
    while let Some(rate) = search.next().filter(|_| !audience.is_interrupted()) {
        let run = session.run(&at(rate), audience).await?;
        let within = |limit: Span| produce(&run).percentile(990_000).is_none_or(|ns| ns <= limit.0);
        let held = run.state == RunState::Sustained && p99.is_none_or(within);
        search.tried(rate, held);
        if held && search.found() == Some(rate) {
            best = Some(runs.len());
        }
        runs.push(run);
    }
    let Some((found, place)) = search.found().zip(best) else {
        let answer = if audience.is_interrupted() {
            "Interrupted before a sustainable rate was found.".to_owned()
        } else {
            format!("No rate was sustained: even {} was too high.", name(search.fails()))
        };
        return Ok(Answer { question, answer, runs, best: None });
    };
    let bytes = runs[place].loads.iter().map(|load| load.acked_bytes).sum();
    let bytes = bytes_rate(per_s(&runs[place], bytes));
    let mut answer = format!("RabbitMQ sustains {} ({bytes})", name(found));
    if !audience.is_interrupted() {
        let half = session.run(&at(found / 2), audience).await?;
        answer += &format!("; at half that rate, {}", latencies(&half));
        runs.push(half);
    }
    Ok(Answer { question, answer: answer + ".", runs, best: Some(place) })
}

fn name(per_1000_s: u64) -> String {
    rate(per_1000_s as f64 / 1e3)
}

fn records(run: &BenchRun) -> u64 {
    run.loads.iter().map(|load| load.acked_records).sum()
}

fn per_s(run: &BenchRun, count: u64) -> f64 {
    count as f64 * 1e9 / run.measured_ns.max(1) as f64
}

fn produce(run: &BenchRun) -> Histogram {
    let mut all = Histogram::default();
    run.loads.iter().for_each(|load| all.merge(&load.produce));
    all
}

/// "99 % of all messages are confirmed within ..., and read within ...".
fn latencies(run: &BenchRun) -> String {
    let (confirmed, mut read) = (produce(run), Histogram::default());
    run.loads.iter().flat_map(|load| &load.groups).for_each(|group| read.merge(&group.end_to_end));
    let of = |ppm| confirmed.percentile(ppm).map(|ns| (ns, read.percentile(ppm)));
    let (share, found) = match of(990_000) {
        Some(found) => ("99 %", Some(found)),
        None => ("half", of(500_000)),
    };
    let Some((confirmed, read)) = found else { return "nothing was confirmed".to_owned() };
    let read = read.map_or(String::new(), |ns| format!(" and read within {}", span(ns)));
    format!("{share} of all messages are confirmed within {}{read}", span(confirmed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kafka_only_questions_suggest_an_alternative() {
        assert_eq!(check(&Question::Latency), Ok(()));
        assert_eq!(check(&Question::HighestRate { p99: None }), Ok(()));
        for refused in [Question::Codecs, Question::Backlog { after: Span::from_secs(1) }] {
            assert!(check(&refused).unwrap_err().to_string().contains("--rate"), "{refused:?}");
        }
    }
}
