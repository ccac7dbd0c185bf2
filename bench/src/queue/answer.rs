//! Says in words what a comparison of queues has shown, and what it has not.

use trial_node::Span;
use trial_reports::layout::capitalized;
use trial_reports::{Reservation, ReservationKind, TargetKind, rate};
use trial_text::format::{count, counted, listed, precise_span};

use super::record::{Contender, ContenderKind};
use super::work::Work;

/// A client that uses this much of a core, in thousandths, may have held its contender back.
const CPU_SATURATED: u64 = 900;
/// The default of `share.record.lock.duration.ms`.
const DEFAULT_LOCK: Span = Span::from_secs(30);
/// The percentiles that an answer may give, in millionths and in words.
const PERCENTILES: [(u32, &str); 3] = [(990_000, "99 %"), (900_000, "90 %"), (500_000, "half")];

impl Work {
    /// Describes the jobs and the workers.
    pub fn in_words(&self) -> String {
        let mut kinds = vec![format!("a job takes about {}", self.job_time.in_words())];
        if self.slow_jobs.0 > 0 {
            kinds.push(format!("{} take {}", self.slow_jobs, self.slow_time.in_words()));
        }
        if self.failures.0 > 0 {
            kinds.push(format!("{} of the attempts fail", self.failures));
        }
        if self.poison.0 > 0 {
            kinds.push(format!("{} of the jobs always fail", self.poison));
        }

        format!(
            "{} at {} for {}, which could do {}; {}",
            counted(self.jobs(), "job"),
            rate(self.rate.records_per_s()),
            counted(self.workers.into(), "worker"),
            rate(self.capacity_per_s()),
            listed(&kinds, kinds.len())
        )
    }
}

/// Sums up the figures. A real time never stands beside a simulated one.
pub fn answer(work: &Work, contenders: &[Contender]) -> String {
    if contenders.is_empty() {
        return "Nothing was measured.".to_owned();
    }

    let is_simulated = |it: &Contender| it.target.kind == TargetKind::Simulated;
    let any_simulated = contenders.iter().any(is_simulated);
    let compared = contenders.iter().filter(|it| is_simulated(it) == any_simulated);
    let (kept_up, others): (Vec<&Contender>, Vec<&Contender>) = compared.partition(|it| it.figures.kept_up());

    let mut sentences = Vec::from_iter(of_latencies(work, &kept_up));
    for Contender { kind, figures, .. } in others {
        if !figures.fell_behind() {
            sentences.push(format!(
                "The run was too short to tell whether {} keeps up: its backlog grew, but a few slow jobs can do that. \
                 Raise --duration.",
                kind.in_words()
            ));
            continue;
        }

        let left = match figures.unfinished {
            0 => String::new(),
            jobs => format!(", and left {} undone", counted(jobs, "job")),
        };
        sentences.push(format!(
            "{} fell behind: it finished {} of the {} sent, with {} of {} idle{left}.",
            capitalized(kind.in_words()),
            figures.rate_in_words(),
            rate(work.rate.records_per_s()),
            figures.idle_in_words(),
            counted(work.workers.into(), "worker")
        ));
    }

    if any_simulated && !contenders.iter().all(is_simulated) {
        sentences.push("RabbitMQ's times are real and Kafka's simulated, so they do not compare.".to_owned());
    }
    sentences.join(" ")
}

/// Gives the contenders' p99, or a lower percentile if the jobs are too few for that.
fn of_latencies(work: &Work, kept_up: &[&Contender]) -> Option<String> {
    let names = Vec::from_iter(kept_up.iter().map(|it| it.kind.in_words().to_owned()));
    let opening =
        format!("{} kept up with {}", capitalized(&listed(&names, 3)), rate(work.rate.records_per_s()));

    let at = |(ppm, part): (u32, &str)| {
        let within = |it: &&Contender| {
            let whose = if kept_up.len() > 1 { format!(" in {}", it.kind.in_words()) } else { String::new() };
            Some(precise_span(it.figures.latency.percentile(ppm)?) + &whose)
        };
        let times: Vec<String> = kept_up.iter().map(within).collect::<Option<_>>()?;
        Some(format!("; from send to finish, {part} of the jobs took at most {}", listed(&times, 3)))
    };
    let latencies = PERCENTILES.into_iter().find_map(at).unwrap_or_default();
    (!kept_up.is_empty()).then(|| format!("{opening}{latencies}."))
}

/// Lists the caveats of the figures, most important first.
pub fn notes(work: &Work, contenders: &[Contender]) -> Vec<Reservation> {
    let mut notes = Vec::new();
    if work.rate.records_per_s() >= work.capacity_per_s() {
        let text = "No queue can keep up, because the workers cannot; lower --rate or add --workers.";
        notes.push(ReservationKind::Workers.because(text.to_owned()));
    }
    for contender in contenders {
        notes.extend(of_contender(work, contender));
    }

    let is_simulated = contenders.iter().any(|it| it.target.kind == TargetKind::Simulated);
    let has_rabbitmq = contenders.iter().any(|it| it.kind == ContenderKind::Rabbitmq);
    if is_simulated {
        let text = "Kafka's figures come from a model, whose costs of share groups are not fitted to a real \
                    cluster; --bootstrap measures one.";
        notes.push(ReservationKind::ModelError.because(text.to_owned()));
    }
    if contenders.iter().any(|it| it.target.kind == TargetKind::Real) {
        let text = "There is no warm-up. Brokers that are new to share groups serve them slowly at first; on \
                    those, repeat the run until the figures settle.";
        notes.push(ReservationKind::Measurement.because(text.to_owned()));
    }
    let text = if has_rabbitmq {
        "RabbitMQ's quorum queue syncs each job to disk before it delivers it; by default, Kafka only replicates it."
    } else {
        "RabbitMQ was not measured; a whole run with --rabbitmq adds it."
    };
    notes.push(ReservationKind::Measurement.because(text.to_owned()));
    notes
}

fn of_contender(work: &Work, contender: &Contender) -> Vec<Reservation> {
    let Contender { kind, partitions, throttled, client_cpu_permille, figures, .. } = contender;
    let name = kind.in_words();
    let mut notes = Vec::new();

    if let Some(throttled) = throttled {
        notes.push(ReservationKind::Quota.because(format!("The clients of {name} met {throttled}.")));
    }
    if client_cpu_permille.is_some_and(|used| used >= CPU_SATURATED) {
        let text = format!("The clients of {name} used a whole core, and may have been the bottleneck.");
        notes.push(ReservationKind::BusyWorkers.because(text));
    }
    if figures.duplicates > 0 {
        notes.push(ReservationKind::JobsRepeated.because(format!(
            "In {name}, {} went to jobs that had already ended, as when a job outlasts its lock or its worker's \
             membership.",
            counted(figures.duplicates, "attempt")
        )));
    }

    // A run ends when each job has ended once, so it may never see the repeat.
    let longest =
        Span(work.job_time.0 / 2 * 3).max(if work.slow_jobs.0 > 0 { work.slow_time } else { Span::ZERO });
    if *kind == ContenderKind::ShareGroup && longest > DEFAULT_LOCK {
        notes.push(ReservationKind::JobsRepeated.because(format!(
            "Jobs of {} outlast a share group's default lock of {}. They are delivered again, which these figures \
             may not show.",
            longest.in_words(),
            DEFAULT_LOCK.in_words()
        )));
    }

    match (kind, *partitions) {
        (ContenderKind::ConsumerGroup, Some(partitions)) if partitions < work.workers => {
            let text = format!(
                "A consumer group needs a partition for each worker, so {} of its {} had nothing to do.",
                count((work.workers - partitions).into()),
                counted(work.workers.into(), "worker")
            );
            notes.push(ReservationKind::Workers.because(text));
        }
        (ContenderKind::ShareGroup, Some(partitions)) if partitions >= work.workers && partitions > 1 => {
            let text = "A share group spreads its workers over the partitions. With this many, a worker has its \
                        partitions to itself, and a slow job holds them up.";
            notes.push(ReservationKind::Workers.because(text.to_owned()));
        }
        _ => {}
    }
    notes
}

#[cfg(test)]
mod tests {
    use trial_node::Time;
    use trial_reports::BenchTarget;

    use super::*;
    use crate::queue::{Attempt, Outcome, Tally};

    /// A contender that has finished this many of the sample's 1,000 jobs, each in `ms`.
    fn contender(kind: ContenderKind, on: TargetKind, jobs: u64, ms: u64) -> Contender {
        let mut tally = Tally::new(Work::sample(), Time::ZERO);
        for job in 0..jobs {
            let from = Time::ZERO + Span::from_millis(job * 10);
            let until = from + Span::from_millis(ms);
            tally.record(Attempt { job, is_delivery: true, from, until, outcome: Outcome::Finished });
        }

        let target = BenchTarget { kind: on, name: String::new(), brokers: 1, profile: None, bands: None };
        let figures = tally.figures();
        Contender { kind, target, partitions: None, throttled: None, client_cpu_permille: None, figures }
    }

    #[test]
    fn rabbitmq_is_compared_only_with_a_real_cluster() {
        let on = |kafka| {
            let contenders = [
                contender(ContenderKind::ShareGroup, kafka, 1_000, 20),
                contender(ContenderKind::ConsumerGroup, kafka, 500, 20),
                contender(ContenderKind::Rabbitmq, TargetKind::Rabbitmq, 1_000, 30),
            ];
            answer(&Work::sample(), &contenders)
        };
        let behind = "The consumer group fell behind: it finished 50.0/s of the 100/s sent, with 3.0 of 4 workers \
                      idle, and left 500 jobs undone.";

        assert_eq!(
            on(TargetKind::Real),
            format!(
                "The share group and RabbitMQ kept up with 100/s; from send to finish, 99 % of the jobs took at \
                 most 20.0 ms in the share group and 30.0 ms in RabbitMQ. {behind}"
            )
        );
        assert_eq!(
            on(TargetKind::Simulated),
            format!(
                "The share group kept up with 100/s; from send to finish, 99 % of the jobs took at most 20.0 ms. \
                 {behind} RabbitMQ's times are real and Kafka's simulated, so they do not compare."
            )
        );
    }
}
