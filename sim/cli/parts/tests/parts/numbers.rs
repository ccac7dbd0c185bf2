//! Two small connector classes for the tests of Connect's workers.

use std::sync::Arc;
use std::task::Poll;

use serde_json::json;
use trial_connect_api::{
    ConnectError, Connector, ConnectorType, Context, Data, FixedTasks, Machine, Plugin, Plugins, Properties,
    PutResult, Record, SinkOffsets, SinkRecord, SinkTask, SourceOffset, SourceOffsets, SourcePartition,
    SourceRecord, SourceTask, Validation,
};
use trial_node::{Io, Now, Span, Time, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName};

/// The number of records that each task of `Numbers` writes, two per second.
const COUNT: i64 = 40;

/// Returns `Numbers`, a source that counts into the topic `numbers`, and `Discard`, a sink that takes anything.
/// With `audit = at-least-once` or `exactly-once`, the sink fails unless the topic keeps that promise.
pub fn plugins() -> Plugins {
    Plugins::default().with(Arc::new(Class(ConnectorType::Source))).with(Arc::new(Class(ConnectorType::Sink)))
}

#[derive(Debug)]
struct Class(ConnectorType);

impl Plugin for Class {
    fn class(&self) -> &'static str {
        if self.0 == ConnectorType::Source { "test.Numbers" } else { "test.Discard" }
    }

    fn task_class(&self) -> &'static str {
        "test.Task"
    }

    fn connector_type(&self) -> ConnectorType {
        self.0
    }

    fn validate(&self, _: &Properties) -> Validation {
        Validation::default()
    }

    fn connector(&self, _: &Context, config: &Properties) -> Result<Box<dyn Connector>, ConnectError> {
        let tasks = config.get("tasks.max").map_or(1, |count| count.parse().unwrap());
        Ok(FixedTasks::boxed(vec![Properties::new(); tasks]))
    }

    fn source_task(
        &self,
        context: &Context,
        _: &Properties,
        offsets: &SourceOffsets,
    ) -> Result<Box<dyn SourceTask>, ConnectError> {
        let partition = SourcePartition::new(&json!({ "task": context.task }));
        let written = offsets.get(&partition).and_then(|offset| offset.number("written")).unwrap_or(0);
        Ok(Box::new(Numbers { task: context.task.unwrap(), partition, written, next_at: Time::ZERO }))
    }

    fn sink_task(&self, _: &Context, config: &Properties) -> Result<Box<dyn SinkTask>, ConnectError> {
        let Some(promise) = config.get("audit") else { return Ok(Box::new(Discard)) };
        Ok(Box::new(Audit { allows_repeats: promise == "at-least-once", ..Audit::default() }))
    }
}

#[derive(Clone, Debug)]
struct Numbers {
    task: u32,
    partition: SourcePartition,
    written: i64,
    next_at: Time,
}

impl Machine for Numbers {}

impl SourceTask for Numbers {
    fn take(
        &mut self,
        now: Now,
        _: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        if self.next_take().is_some_and(|at| at <= now.mono) {
            self.written += 1;
            self.next_at = now.mono + Span::from_millis(500);

            let topic = TopicName(StrBytes::from_static_str("numbers"));
            let record =
                Record::new(topic, Data::Null, Data::text(format!("task{}: {}", self.task, self.written)));
            records.push(SourceRecord::new(
                self.partition.clone(),
                SourceOffset::Number("written", self.written),
                record,
            ));
        }
        Ok(())
    }

    fn next_take(&self) -> Option<Time> {
        (self.written < COUNT).then_some(self.next_at)
    }
}

#[derive(Clone, Debug)]
struct Discard;

impl Machine for Discard {}

impl SinkTask for Discard {
    fn put(&mut self, _: Now, _: &[SinkRecord], _: &mut Io<'_>) {}

    fn put_result(&mut self) -> Poll<PutResult> {
        Poll::Ready(Ok(Vec::new()))
    }
}

/// Never commits, so that each of its tasks reads the whole topic.
#[derive(Clone, Debug, Default)]
struct Audit {
    allows_repeats: bool,
    /// The highest number of each source task.
    highest: SortedMap<String, i64>,
    breach: Option<String>,
}

impl Machine for Audit {}

impl SinkTask for Audit {
    fn open(&mut self, _: &[TopicPartition]) {
        self.highest.clear();
    }

    fn put(&mut self, _: Now, records: &[SinkRecord], _: &mut Io<'_>) {
        for record in records {
            let text = record.record.value.to_string();
            let (task, number) = text.split_once(": ").unwrap();
            let number: i64 = number.parse().unwrap();

            let highest = self.highest.entry(task.to_owned()).or_default();
            if number > *highest + 1 || (number <= *highest && !self.allows_repeats) {
                self.breach.get_or_insert(format!("{text} follows {highest}"));
            }
            *highest = number.max(*highest);
        }
    }

    fn put_result(&mut self) -> Poll<PutResult> {
        Poll::Ready(self.breach.take().map_or(Ok(Vec::new()), |breach| Err(ConnectError::fatal(breach))))
    }

    fn pre_commit(&mut self, _: Now, _: SinkOffsets) -> SinkOffsets {
        SinkOffsets::new()
    }
}
