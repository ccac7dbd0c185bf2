//! Converts the records that a sink has read, and puts them until it takes them.

use std::task::Poll;

use trial_connect_api::{Errant, SinkRecord};
use trial_node::{Io, Now, Offset, Span, Time};

use super::SinkRun;
use crate::task::pipeline::Consumed;
use crate::task::status::Status;
use crate::task::{Failure, Stage};

/// The state of the batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Put {
    /// It is empty, or still grows.
    Idle,
    Running,
    /// The sink has failed retriably, and gets it again.
    Backoff {
        until: Time,
    },
}

impl SinkRun {
    /// Goes on with the records that were read. Returns true if the consumer may be polled.
    pub(super) fn deliver(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) -> bool {
        self.convert(now, io, status);

        let is_due = match self.put {
            Put::Idle => self.unconverted.is_empty(),
            Put::Running => false,
            Put::Backoff { until } => until <= now.mono,
        };
        if is_due && !status.is_ending() {
            if self.batch.is_empty() {
                self.end_batch(true);
            } else {
                self.task.put(now, &self.batch, io);
                self.put = Put::Running;
            }
        }
        self.take_put_result(now, status);

        if status.is_ending() && !matches!(self.put, Put::Running) {
            self.unconverted.clear();
            self.end_batch(false);
        }
        if let Some(letters) = &mut self.dead_letters {
            letters.advance(now, io, &mut self.topics, &mut status.figures);
        }
        !self.is_blocked()
    }

    fn convert(&mut self, now: Now, io: &mut Io<'_>, status: &mut Status) {
        while !status.is_ending()
            && let Some(next) = self.unconverted.front()
            && let Poll::Ready(outcome) = self.pipeline.inbound(now, io, &mut status.figures, next)
        {
            let consumed = self.unconverted.pop_front().expect("it was just converted");
            if let Some(partition) = self.partitions.get_mut(&consumed.index)
                && partition.read.replace(Offset(consumed.offset.0 + 1)).is_none()
            {
                status.use_topic(&consumed.origin.topic);
            }

            match outcome {
                Ok(Some(record)) => {
                    self.batch.push(SinkRecord {
                        origin: consumed.origin.clone(),
                        offset: consumed.offset,
                        record,
                    });
                    self.originals.push(consumed);
                }
                Ok(None) => {}
                Err(failure) => self.report(consumed, *failure, status),
            }
        }
    }

    /// Skips a record or fails the task. As in Kafka, the dead letter queue gets the record either way.
    fn report(&mut self, consumed: Consumed, failure: Failure, status: &mut Status) {
        let failure = Failure { record: Some((consumed.origin.clone(), consumed.offset)), ..failure };
        if let Some(letters) = &mut self.dead_letters {
            letters.report(consumed, &failure, &mut status.figures);
        }
        let errors = self.pipeline.errors;
        status.record_failed(failure, errors.is_tolerant, errors.is_logged);
    }

    fn take_put_result(&mut self, now: Now, status: &mut Status) {
        if !matches!(self.put, Put::Running) {
            return;
        }
        let Poll::Ready(result) = self.task.put_result() else { return };

        match result {
            Ok(errant) => {
                for Errant { index, error } in errant {
                    let failure =
                        Failure { class: self.task_class, ..Failure::new(Stage::TaskPut, error, now) };
                    if status.failure.is_none() {
                        self.report(self.originals[index].clone(), failure, status);
                    }
                }
                status.figures.count_put(self.batch.len());
                self.end_batch(status.failure.is_none());
            }
            Err(error) => match error.retry_after {
                Some(backoff) => {
                    self.put = Put::Backoff { until: now.mono + backoff.max(Span::from_millis(1)) }
                }
                None => {
                    status.fail(Failure::new(Stage::TaskPut, error, now));
                    self.end_batch(false);
                }
            },
        }
    }

    /// Forgets the batch. Its offsets can be committed only if it `was_put`.
    fn end_batch(&mut self, was_put: bool) {
        for partition in self.partitions.values_mut() {
            if let Some(read) = partition.read.take().filter(|_| was_put) {
                partition.put = Some(read);
            }
        }
        self.batch.clear();
        self.originals.clear();
        self.put = Put::Idle;
    }
}
