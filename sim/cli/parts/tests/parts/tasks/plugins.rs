//! A source that counts and a sink that collects. Their configs make them misbehave.

use std::sync::Arc;
use std::task::Poll;

use trial_connect_api::{
    Acknowledged, ConnectError, Connector, ConnectorType, Context, Data, Errant, FixedTasks, Machine, Plugin,
    Properties, PutResult, Record, Settings, SinkOffsets, SinkRecord, SinkTask, SourceOffset, SourceOffsets,
    SourcePartition, SourceRecord, SourceTask, Validation,
};
use trial_node::{Input, Io, Now, Span, Time};
use trial_schema_formats::{Datum, Field, Shape};
use trial_wire::TopicName;

#[derive(Debug)]
pub struct Scripted(pub ConnectorType);

impl Plugin for Scripted {
    fn class(&self) -> &'static str {
        self.0.name()
    }

    fn task_class(&self) -> &'static str {
        "ScriptedTask"
    }

    fn connector_type(&self) -> ConnectorType {
        self.0
    }

    fn validate(&self, _: &Properties) -> Validation {
        Validation::default()
    }

    fn connector(&self, _: &Context, _: &Properties) -> Result<Box<dyn Connector>, ConnectError> {
        Ok(FixedTasks::boxed(Vec::new()))
    }

    fn source_task(
        &self,
        _: &Context,
        config: &Properties,
        offsets: &SourceOffsets,
    ) -> Result<Box<dyn SourceTask>, ConnectError> {
        let mut settings = Settings::new(config);
        let mut number = |name, default| settings.number(name, default, -1..=i64::MAX);
        Ok(Box::new(Counter {
            next: offsets.get(&partition()).and_then(|offset| offset.number("n")).map_or(0, |last| last + 1),
            count: number("count", 20),
            poison: number("poison", -1),
            huge: number("huge", -1),
            topic: TopicName(settings.text("topic", "orders").into()),
            next_at: Time::ZERO,
            acknowledged: Vec::new(),
            committed: Vec::new(),
        }))
    }

    fn sink_task(&self, _: &Context, config: &Properties) -> Result<Box<dyn SinkTask>, ConnectError> {
        let mut settings = Settings::new(config);
        let busy = settings.millis("busy.ms", 0);
        let mut number = |name, default| settings.number(name, default, -1..=i64::MAX);
        Ok(Box::new(Collector {
            busy,
            refusals: number("refusals", 0),
            fatal: number("fatal", -1),
            errant: number("errant", -1),
            commit_max: number("commit.max", i64::MAX),
            ..Collector::default()
        }))
    }
}

pub fn partition() -> SourcePartition {
    SourcePartition::new(&[("table", "numbers")].into_iter().collect())
}

/// Gives a struct with the next number every 100 ms.
#[derive(Clone, Debug)]
pub struct Counter {
    topic: TopicName,
    next: i64,
    count: i64,
    /// The number that becomes a string.
    poison: i64,
    /// The number whose record is too large.
    huge: i64,
    next_at: Time,
    /// Each number with its offset in Kafka.
    pub acknowledged: Vec<(i64, Option<i64>)>,
    pub committed: Vec<i64>,
}

impl Machine for Counter {}

impl SourceTask for Counter {
    fn take(
        &mut self,
        now: Now,
        _: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        if self.next_take().is_none_or(|at| at > now.mono) {
            return Ok(());
        }

        let shape = Shape::Record { name: "Count".to_owned(), fields: vec![Field::new("n", Shape::Int64)] };
        let value = match self.next {
            n if n == self.poison => Data::text("oops"),
            n if n == self.huge => Data::text("x".repeat(1_100_000)),
            n => Data::Typed(Arc::new(shape), Datum::Record(vec![("n".into(), Datum::Int(n))])),
        };
        let record = Record::new(self.topic.clone(), Data::Null, value);
        let record = SourceRecord::new(partition(), SourceOffset::Number("n", self.next), record);
        records.push(SourceRecord { ends_transaction: self.next % 8 == 7, ..record });

        self.next += 1;
        self.next_at = now.mono + Span::from_millis(100);
        Ok(())
    }

    fn next_take(&self) -> Option<Time> {
        (self.next < self.count).then_some(self.next_at)
    }

    fn commit_record(&mut self, _: Now, record: &Acknowledged, _: &mut Io<'_>) {
        let offset = record.written.as_ref().map(|(_, offset)| offset.0);
        self.acknowledged.push((record.source_offset.number("n").unwrap(), offset));
    }

    fn commit(&mut self, _: Now, committed: &SourceOffsets, _: &mut Io<'_>) {
        self.committed.extend(committed.values().filter_map(|offset| offset.number("n")));
    }
}

/// Keeps all that it is given.
#[derive(Clone, Debug, Default)]
pub struct Collector {
    /// The time of the first put.
    busy: Span,
    /// The number of puts that fail retriably.
    refusals: i64,
    /// The offsets at which it fails for good, and which it reports.
    fatal: i64,
    errant: i64,
    commit_max: i64,
    busy_until: Option<Time>,
    result: Option<PutResult>,
    pub records: Vec<SinkRecord>,
}

impl Machine for Collector {
    fn handle(&mut self, _: Now, _: Input, _: &mut Io<'_>) {
        self.busy_until = None;
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.busy_until
    }
}

impl SinkTask for Collector {
    fn put(&mut self, now: Now, records: &[SinkRecord], _: &mut Io<'_>) {
        let position = |offset| records.iter().position(|record| record.offset.0 == offset);
        self.busy_until = Some(now.mono + std::mem::take(&mut self.busy)).filter(|until| *until > now.mono);
        self.refusals -= 1;

        self.result = Some(if self.refusals >= 0 {
            Err(ConnectError::retriable("not now", Span::from_millis(700)))
        } else if position(self.fatal).is_some() {
            Err(ConnectError::fatal("never"))
        } else {
            self.records.extend(records.iter().filter(|record| record.offset.0 != self.errant).cloned());
            Ok(Vec::from_iter(
                position(self.errant).map(|index| Errant { index, error: ConnectError::data("odd") }),
            ))
        });
    }

    fn put_result(&mut self) -> Poll<PutResult> {
        self.result.take_if(|_| self.busy_until.is_none()).map_or(Poll::Pending, Poll::Ready)
    }

    fn pre_commit(&mut self, _: Now, mut current: SinkOffsets) -> SinkOffsets {
        current.values_mut().for_each(|offset| offset.0 = offset.0.min(self.commit_max));
        current
    }
}
