//! Takes records through transforms and converters, and retries what may pass.

use std::task::{Poll, ready};

use bytes::Bytes;
use trial_connect_api::{ConnectError, Converter, Data, Header, Record, Transforms};
use trial_node::{Io, Now, Offset, Span, Time, TopicPartition};
use trial_registry_client::{RegistryClient, RegistryConfig};
use trial_wire::RecordRef;

use super::config::{ErrorPolicy, Setup};
use super::{Failure, Stage, TaskFigures};

/// The wait before the first retry. It then doubles.
const RETRY_DELAY_MIN: Span = Span::from_millis(300);

/// A record as a sink has read it.
#[derive(Clone, Debug)]
pub(super) struct Consumed {
    pub origin: TopicPartition,
    /// The partition's index in the consumer.
    pub index: usize,
    pub offset: Offset,
    pub timestamp: Option<i64>,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(Bytes, Option<Bytes>)>,
}

impl Consumed {
    pub fn new(origin: TopicPartition, index: usize, record: &RecordRef<'_>) -> Consumed {
        let copy = Bytes::copy_from_slice;
        Consumed {
            origin,
            index,
            offset: Offset(record.offset),
            timestamp: Some(record.timestamp).filter(|timestamp| *timestamp >= 0),
            key: record.key.map(copy),
            value: record.value.map(copy),
            headers: record.headers.map(|(name, value)| (copy(name), value.map(copy))).collect(),
        }
    }
}

/// The next thing to do to a source's record. Each is done in place, and only once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Outbound {
    #[default]
    Transform,
    Key,
    Value,
    /// Key, value and headers are [`Data::Bytes`] or [`Data::Null`].
    Encoded,
}

/// The outcome for one record, once it needs no answer from the registry and no retry.
pub(super) type Outcome<T> = Poll<Result<T, Box<Failure>>>;

/// The attempts at the record that is first in line.
#[derive(Clone, Copy, Debug)]
struct Retry {
    attempts: u32,
    since: Time,
    /// The end of the wait; `None` during an attempt.
    at: Option<Time>,
}

/// The converters and transforms of one task.
#[derive(Clone, Debug)]
pub(super) struct Pipeline {
    pub registry: RegistryClient,
    pub errors: ErrorPolicy,
    key: Converter,
    value: Converter,
    header: Converter,
    transforms: Transforms,
    retry: Option<Retry>,
}

impl Pipeline {
    pub fn new(setup: &Setup) -> Pipeline {
        let [key, value, header] = setup.common.converters.clone();
        Pipeline {
            registry: RegistryClient::new(RegistryConfig::new(setup.context.environment.registry.clone())),
            errors: setup.common.errors,
            key,
            value,
            header,
            transforms: setup.common.transforms.clone(),
            retry: None,
        }
    }

    /// Returns when the record that waits is tried again.
    pub fn retry_at(&self) -> Option<Time> {
        self.retry?.at
    }

    /// Transforms and encodes a source's record, from `next` on. Returns false if a transform drops it.
    pub fn outbound(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        figures: &mut TaskFigures,
        (record, next): (&mut Record, &mut Outbound),
    ) -> Outcome<bool> {
        self.with_retries(now, io, figures, |pipeline| pipeline.encode(now, record, next))
    }

    /// Decodes and transforms a sink's record. Returns `None` if a transform drops it.
    pub fn inbound(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        figures: &mut TaskFigures,
        consumed: &Consumed,
    ) -> Outcome<Option<Record>> {
        self.with_retries(now, io, figures, |pipeline| pipeline.decode(now, consumed))
    }

    fn encode(&mut self, now: Now, record: &mut Record, next: &mut Outbound) -> Outcome<bool> {
        if *next == Outbound::Transform {
            if !self.transform(now, record, None)? {
                return Poll::Ready(Ok(false));
            }
            for header in &mut record.headers {
                let bytes = ready!(self.header.encode(&record.topic, &header.value, &mut self.registry));
                header.value =
                    Data::bytes(bytes.map_err(blame(Stage::HeaderConverter, &self.header, now))?);
            }
            *next = Outbound::Key;
        }

        if *next == Outbound::Key {
            let bytes = ready!(self.key.encode(&record.topic, &record.key, &mut self.registry));
            record.key = Data::bytes(bytes.map_err(blame(Stage::KeyConverter, &self.key, now))?);
            *next = Outbound::Value;
        }

        if *next == Outbound::Value {
            let bytes = ready!(self.value.encode(&record.topic, &record.value, &mut self.registry));
            record.value = Data::bytes(bytes.map_err(blame(Stage::ValueConverter, &self.value, now))?);
            *next = Outbound::Encoded;
        }
        Poll::Ready(Ok(true))
    }

    fn decode(&mut self, now: Now, consumed: &Consumed) -> Outcome<Option<Record>> {
        let topic = &consumed.origin.topic;
        let key = ready!(self.key.decode(topic, consumed.key.as_ref(), &mut self.registry));
        let key = key.map_err(blame(Stage::KeyConverter, &self.key, now))?;
        let value = ready!(self.value.decode(topic, consumed.value.as_ref(), &mut self.registry));
        let value = value.map_err(blame(Stage::ValueConverter, &self.value, now))?;

        let mut record = Record::new(topic.clone(), key, value);
        record.partition = Some(consumed.origin.partition);
        record.timestamp = consumed.timestamp;
        for (name, bytes) in &consumed.headers {
            let value = ready!(self.header.decode(topic, bytes.as_ref(), &mut self.registry));
            let value = value.map_err(blame(Stage::HeaderConverter, &self.header, now))?;
            record.headers.push(Header { name: name.clone(), value });
        }

        let is_kept = self.transform(now, &mut record, Some(consumed.offset))?;
        Poll::Ready(Ok(is_kept.then_some(record)))
    }

    fn transform(
        &mut self,
        now: Now,
        record: &mut Record,
        offset: Option<Offset>,
    ) -> Result<bool, Box<Failure>> {
        self.transforms.apply(record, offset).map_err(|(class, error)| {
            Box::new(Failure { class, ..Failure::new(Stage::Transformation, error, now) })
        })
    }

    /// Makes an attempt unless one has just failed, and turns a retriable error into a wait while time is left.
    fn with_retries<T>(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        figures: &mut TaskFigures,
        attempt: impl FnOnce(&mut Pipeline) -> Outcome<T>,
    ) -> Outcome<T> {
        if self.retry_at().is_some_and(|at| at > now.mono) {
            return Poll::Pending;
        }
        let before = self.retry.take().unwrap_or(Retry { attempts: 0, since: now.mono, at: None });

        let outcome = attempt(self);
        let deadline = self.errors.retry_timeout.map_or(Time::MAX, |timeout| before.since + timeout);
        match &outcome {
            Poll::Pending => self.retry = Some(Retry { at: None, ..before }),
            Poll::Ready(Err(failure)) if failure.error.retry_after.is_some() && now.mono < deadline => {
                figures.record_failures += 1;
                figures.retries += 1;
                let at = deadline.min(now.mono + self.retry_delay(before.attempts, io));
                self.retry = Some(Retry { attempts: before.attempts + 1, at: Some(at), ..before });
            }
            Poll::Ready(_) => return outcome,
        }
        Poll::Pending
    }

    fn retry_delay(&self, attempts: u32, io: &mut Io<'_>) -> Span {
        let doubled = RETRY_DELAY_MIN.times(1 << attempts.min(24));
        if doubled <= self.errors.retry_delay_max {
            return doubled;
        }
        Span::from_millis(1 + io.rng.below(self.errors.retry_delay_max.as_millis().max(1)))
    }
}

fn blame(stage: Stage, converter: &Converter, now: Now) -> impl FnOnce(ConnectError) -> Box<Failure> {
    move |error| Box::new(Failure { class: converter.class(), ..Failure::new(stage, error, now) })
}
