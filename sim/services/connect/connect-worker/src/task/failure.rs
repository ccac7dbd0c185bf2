//! Errors of a task, with the stage at which they happened.

use std::fmt;

use trial_client::errors;
use trial_connect_api::ConnectError;
use trial_node::{Now, Offset, Time, TopicPartition};
use trial_wire::ErrorCode;

/// A stage of a record's way through a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The task's start, before any record.
    Start,
    /// A source's `poll`.
    TaskPoll,
    /// A sink's `put`.
    TaskPut,
    /// A transform.
    Transformation,
    /// The key converter.
    KeyConverter,
    /// The value converter.
    ValueConverter,
    /// The header converter.
    HeaderConverter,
    /// A source's producer.
    KafkaProduce,
    /// A sink's consumer.
    KafkaConsume,
}

/// Prints the name that a dead letter's header has.
impl fmt::Display for Stage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Stage::Start => "TASK_START",
            Stage::TaskPoll => "TASK_POLL",
            Stage::TaskPut => "TASK_PUT",
            Stage::Transformation => "TRANSFORMATION",
            Stage::KeyConverter => "KEY_CONVERTER",
            Stage::ValueConverter => "VALUE_CONVERTER",
            Stage::HeaderConverter => "HEADER_CONVERTER",
            Stage::KafkaProduce => "KAFKA_PRODUCE",
            Stage::KafkaConsume => "KAFKA_CONSUME",
        })
    }
}

/// An error that ended a task or made it skip a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The stage.
    pub stage: Stage,
    /// The class of the converter or transform; otherwise empty.
    pub class: &'static str,
    /// The cause.
    pub error: ConnectError,
    /// The record that a sink had read, if one is to blame.
    pub record: Option<(TopicPartition, Offset)>,
    /// True if `errors.tolerance=all` skips the record.
    pub tolerable: bool,
    /// The time.
    pub at: Time,
}

impl Failure {
    pub(super) fn new(stage: Stage, error: ConnectError, now: Now) -> Failure {
        Failure { stage, class: "", error, record: None, tolerable: false, at: now.mono }
    }

    /// Describes it as Java's stack trace does, without the frames.
    pub fn trace(&self) -> String {
        let outer = match self.stage {
            Stage::KafkaProduce if self.tolerable => "Unrecoverable exception from producer send callback",
            Stage::TaskPut => "Exiting WorkerSinkTask due to unrecoverable exception.",
            _ if self.tolerable => "Tolerance exceeded in error handler",
            _ => return self.error.to_string(),
        };
        format!("{}\nCaused by: {}", ConnectError::fatal(outer), self.error)
    }
}

/// Describes the error that Kafka gave a client while it tried to do `what`.
pub(super) fn kafka_error(what: impl fmt::Display, error: ErrorCode) -> ConnectError {
    let class = match error {
        ErrorCode::MessageTooLarge => "org.apache.kafka.common.errors.RecordTooLargeException",
        ErrorCode::RequestTimedOut => "org.apache.kafka.common.errors.TimeoutException",
        ErrorCode::ProducerFenced => "org.apache.kafka.common.errors.ProducerFencedException",
        ErrorCode::InvalidProducerEpoch => "org.apache.kafka.common.errors.InvalidProducerEpochException",
        ErrorCode::TopicAuthorizationFailed => "org.apache.kafka.common.errors.TopicAuthorizationException",
        ErrorCode::GroupAuthorizationFailed => "org.apache.kafka.common.errors.GroupAuthorizationException",
        _ => "org.apache.kafka.common.KafkaException",
    };
    ConnectError::of_class(class, format!("cannot {what}: {}", errors::name(error)))
}
