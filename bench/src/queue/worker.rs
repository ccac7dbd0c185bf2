//! A worker on Kafka. It does the same in both kinds of group, except after a failure.
//!
//! A share group's worker releases the job, and any worker may get it next. A consumer group has no way to hand one
//! record back, so its worker tries again at once.

use std::collections::VecDeque;
use std::sync::mpsc;

use trial_client::consumer::{Consumer, ConsumerConfig, ConsumerEvent};
use trial_client::share::{AcknowledgeType, Delivery, ShareConsumer, ShareConsumerConfig};
use trial_client::{errors, timeout};
use trial_node::{ConnId, HaltReason, Input, Io, Now, OpenError, Span, Time};
use trial_wire::{ErrorCode, RecordRef, StrBytes, TopicName};
use trial_workloads::{App, ClientConfig, ClientView, WorkerView, WorkloadConfig};

use super::tally::Attempt;
use super::work::{Outcome, Work};
use crate::load::Properties;

/// A worker's message to its session.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Report {
    /// A probe has arrived from this partition.
    Probe(i32),
    Attempt(Attempt),
}

#[derive(Clone, Debug)]
pub(crate) struct WorkerConfig {
    pub work: Work,
    pub topic: TopicName,
    /// True in a share group, and false in a consumer group.
    pub is_shared: bool,
    /// The consumer's configs, with the `group.id`.
    pub config: Properties,
    pub reports: mpsc::Sender<Report>,
}

impl WorkloadConfig for WorkerConfig {
    fn check(&self) -> Result<(), OpenError> {
        if self.is_shared {
            ShareConsumerConfig::from_properties(&self.config).map(drop)
        } else {
            ConsumerConfig::from_properties(&self.config).map(drop)
        }
    }

    fn open(
        &self,
        process: &ClientConfig,
        _client: (u32, u32),
        _from: Time,
        io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        let client_id = process.client_id.clone();
        let bootstrap = process.bootstrap.clone();
        let topics = std::slice::from_ref(&self.topic);

        let member = if self.is_shared {
            let mut config = ShareConsumerConfig::from_properties(&self.config)?;
            config.network.behavior = process.behavior;
            Member::Share(Box::new(ShareConsumer::new(config, client_id, bootstrap, topics, io.rng)?))
        } else {
            let mut config = ConsumerConfig::from_properties(&self.config)?;
            config.network.behavior = process.behavior;
            let mut consumer = Box::new(Consumer::new(config, client_id, bootstrap)?);
            consumer.subscribe(topics);
            Member::Consumer { consumer, is_revoking: false }
        };
        Ok(Box::new(Worker {
            plan: self.clone(),
            member,
            held: VecDeque::new(),
            busy: None,
            is_stopping: false,
        }))
    }
}

#[derive(Clone, Debug)]
enum Member {
    Share(Box<ShareConsumer>),
    Consumer {
        consumer: Box<Consumer>,
        /// The group waits for the worker to finish the jobs that it holds.
        is_revoking: bool,
    },
}

#[derive(Clone, Debug)]
struct Worker {
    plan: WorkerConfig,
    member: Member,
    /// The records of the last poll that it is not done with.
    held: VecDeque<Held>,
    /// The attempt at the first of them.
    busy: Option<Busy>,
    is_stopping: bool,
}

#[derive(Clone, Copy, Debug)]
struct Held {
    /// The job's number; `None` for a probe.
    job: Option<u64>,
    partition: i32,
    /// The number of the next attempt, from 1.
    attempt: u32,
    /// Set in a share group.
    delivery: Option<Delivery>,
}

#[derive(Clone, Copy, Debug)]
struct Busy {
    from: Time,
    until: Time,
    outcome: Outcome,
}

impl App for Worker {
    fn owns(&self, conn: ConnId) -> bool {
        match &self.member {
            Member::Share(consumer) => consumer.owns(conn),
            Member::Consumer { consumer, .. } => consumer.owns(conn),
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        let of_member = match &self.member {
            Member::Share(consumer) => consumer.poll_timeout(),
            Member::Consumer { consumer, .. } => consumer.poll_timeout(),
        };
        timeout::first([of_member, self.busy.map(|busy| busy.until)])
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        match (&mut self.member, input) {
            (Member::Share(consumer), Some(input)) => consumer.handle(now, input, io),
            (Member::Share(_), None) => {}
            (Member::Consumer { consumer, .. }, Some(input)) => consumer.handle(now, input, io),
            (Member::Consumer { consumer, .. }, None) => consumer.wake(now, io),
        }

        while self.busy.is_none_or(|busy| busy.until <= now.mono) {
            self.end_attempt(now.mono);
            if self.held.is_empty() && !self.is_stopping {
                self.take(now);
            }
            let Some(next) = self.held.front() else { break };
            let (time, outcome) = next
                .job
                .map_or((Span::ZERO, Outcome::Finished), |job| self.plan.work.attempt(job, next.attempt));
            self.busy = Some(Busy { from: now.mono, until: now.mono + time, outcome });
        }

        if let Some(error) = self.member.poll(now, self.held.is_empty(), io) {
            let hint = match error {
                ErrorCode::GroupMaxSizeReached => {
                    "; use fewer --workers, or raise the brokers' limit on a group's size"
                }
                _ => "",
            };
            io.halt(HaltReason::Fatal(format!(
                "group {}: {}{hint}",
                self.plan.config["group.id"],
                errors::name(error)
            )));
        }
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        true
    }

    fn stop(&mut self, now: Now) {
        self.is_stopping = true;
        self.held.clear();
        self.busy = None;
        match &mut self.member {
            Member::Share(consumer) => consumer.close(now),
            Member::Consumer { consumer, .. } => consumer.close(now),
        }
    }

    fn is_stopped(&self) -> bool {
        match &self.member {
            Member::Share(consumer) => consumer.is_closed(),
            Member::Consumer { consumer, .. } => consumer.is_closed(),
        }
    }

    fn show(&self, view: &mut ClientView) {
        let (is_member, partitions, holdup) = match &self.member {
            Member::Share(consumer) => (consumer.is_member(), consumer.assignment().len(), consumer.holdup()),
            Member::Consumer { consumer, .. } => {
                let is_member = consumer.group_metadata().is_some_and(|it| it.generation >= 0);
                (is_member, consumer.owned().count(), consumer.holdup())
            }
        };
        let group = StrBytes::from_string(self.plan.config["group.id"].clone());
        let topic = self.plan.topic.clone();
        view.workers.push(WorkerView {
            number: 0,
            group,
            topic,
            is_member,
            partitions,
            held: self.held.len(),
            holdup,
        });
    }
}

impl Worker {
    /// Polls once.
    fn take(&mut self, now: Now) {
        let job_of = |record: &RecordRef<'_>| Some(u64::from_be_bytes(record.key?.try_into().ok()?));
        let held = &mut self.held;
        match &mut self.member {
            Member::Share(consumer) => {
                let taken = consumer.take(now, &mut |delivery, record| {
                    let attempt = delivery.delivery_count.max(1).unsigned_abs().into();
                    let partition = delivery.partition.partition;
                    held.push_back(Held {
                        job: job_of(record),
                        partition,
                        attempt,
                        delivery: Some(delivery),
                    });
                });
                taken.expect("every record is acknowledged before the next poll");
            }
            Member::Consumer { consumer, .. } => {
                consumer.take(now, &mut |index, record| {
                    held.push_back(Held {
                        job: job_of(record),
                        partition: index as i32,
                        attempt: 1,
                        delivery: None,
                    });
                });
                // The consumer names a partition by its own index, and can be asked only after the call.
                for record in held {
                    (_, record.partition) = consumer.partition(record.partition as usize);
                }
            }
        }
    }

    /// Reports the attempt under way, if there is one, and acknowledges its record or keeps it for another.
    fn end_attempt(&mut self, now: Time) {
        let Some(Busy { from, outcome, .. }) = self.busy.take() else { return };
        let Some(held) = self.held.pop_front() else { return };

        let is_delivery = held.delivery.is_some() || held.attempt == 1;
        let attempt = |job| Report::Attempt(Attempt { job, is_delivery, from, until: now, outcome });
        // The session stops listening before it stops its workers.
        self.plan.reports.send(held.job.map_or(Report::Probe(held.partition), attempt)).ok();

        match (&mut self.member, held.delivery) {
            (Member::Share(consumer), Some(delivery)) => {
                let kind = match outcome {
                    Outcome::Finished => AcknowledgeType::Accept,
                    Outcome::Failed => AcknowledgeType::Release,
                    Outcome::GivenUp => AcknowledgeType::Reject,
                };
                consumer.acknowledge(&delivery, kind);
            }
            _ if outcome == Outcome::Failed => {
                self.held.push_front(Held { attempt: held.attempt + 1, ..held })
            }
            _ => {}
        }
    }
}

impl Member {
    /// Sends the requests that are due, and returns an error that ends the worker.
    fn poll(&mut self, now: Now, is_idle: bool, io: &mut Io<'_>) -> Option<ErrorCode> {
        match self {
            Member::Share(consumer) => {
                consumer.poll(now, io);
                // A job whose acknowledgement is refused comes again, and the tally counts that.
                consumer.commit_results();
                consumer.failure()
            }
            Member::Consumer { consumer, is_revoking } => loop {
                if is_idle && std::mem::take(is_revoking) {
                    consumer.revoked(now);
                }
                consumer.poll(now, io);

                for event in consumer.events() {
                    match event {
                        ConsumerEvent::Revoking { .. } => *is_revoking = true,
                        ConsumerEvent::GroupFailed { error } | ConsumerEvent::Refused { error, .. } => {
                            return Some(error);
                        }
                        _ => {}
                    }
                }
                if !(is_idle && *is_revoking) {
                    return None;
                }
            },
        }
    }
}
