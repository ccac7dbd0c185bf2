//! Answers the questions from [`trial_bench::question`] that also apply to RabbitMQ.

use trial_bench::answer::{Terms, latencies};
use trial_bench::highest_rate::HighestRate;
use trial_bench::question::{BenchAnswer, BenchQuestion};
use trial_bench::session::{BenchStage, ProgressListener};

use super::error::RabbitError;
use super::session::RabbitSession;

/// A question that Trial cannot answer for RabbitMQ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnsupportedQuestion {
    /// Records are counted only on Kafka.
    #[error("only a benchmark of Kafka can count records; ask for the latency at a rate (--rate)")]
    Count,
    /// Sweeps vary Kafka client configs.
    #[error(
        "--sweep, --codecs and --repeat are only for Kafka; for RabbitMQ, run once per value and set it in the address, e.g. ?prefetch=100, then ?prefetch=1000"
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
pub fn check(question: &BenchQuestion) -> Result<(), UnsupportedQuestion> {
    match question {
        BenchQuestion::Latency | BenchQuestion::HighestRate { .. } => Ok(()),
        BenchQuestion::Sweep { .. } => Err(UnsupportedQuestion::Sweep),
        BenchQuestion::Count(_) => Err(UnsupportedQuestion::Count),
        BenchQuestion::Backlog { .. } => Err(UnsupportedQuestion::Backlog),
    }
}

/// Runs the stages needed to answer `question`.
///
/// # Errors
/// [`RabbitError`].
pub async fn ask(
    session: &mut RabbitSession<'_>,
    question: &BenchQuestion,
    progress: &mut dyn ProgressListener,
) -> Result<BenchAnswer, RabbitError> {
    check(question)?;
    let paces = session.loads().iter().map(|load| load.pace.clone()).collect();
    let base_stage = BenchStage { paces, consumes: true, ..BenchStage::default() };
    if let BenchQuestion::HighestRate { p99 } = question {
        let unthrottled = session.run(&HighestRate::unthrottled(&base_stage), progress).await?;
        let mut search = HighestRate::new(base_stage, *p99, unthrottled);
        while let Some(stage) = search.next_stage() {
            search.record(session.run(&stage, progress).await?);
        }
        return Ok(search.answer(Terms::RABBITMQ, progress.is_interrupted()));
    }
    let run = session.run(&base_stage, progress).await?;
    let answer = latencies(&run, Terms::RABBITMQ);
    Ok(BenchAnswer { question: "message latency".to_owned(), answer, runs: vec![run], best: Some(0) })
}

#[cfg(test)]
mod tests {
    use trial_node::Span;

    use super::*;

    #[test]
    fn kafka_only_questions_suggest_an_alternative() {
        assert_eq!(check(&BenchQuestion::Latency), Ok(()));
        assert_eq!(check(&BenchQuestion::HighestRate { p99: None }), Ok(()));
        let count =
            trial_bench::question::Count { records: Some(1), reads: false, patience: Span::ZERO, most: None };
        for refused in [BenchQuestion::Count(count), BenchQuestion::Backlog { after: Span::from_secs(1) }] {
            assert!(check(&refused).unwrap_err().to_string().contains("--rate"), "{refused:?}");
        }
    }
}
