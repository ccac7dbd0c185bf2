//! MirrorMaker's three connector classes.

mod checkpoint;
mod clients;
mod heartbeat;
mod scheduler;
mod source;
mod statistic;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use trial_client::consumer::Consumer;
use trial_connect_api::{
    ConnectError, Connector, ConnectorType, Context, Data, Plugin, Properties, Record, Settings,
    SourceOffset, SourceOffsets, SourcePartition, SourceRecord, SourceTask, Validation,
};
use trial_node::{Io, Now, Time};
use trial_wire::{StrBytes, TopicName};

use self::clients::Clients;
pub use self::clients::client_properties;
pub(crate) use self::clients::reads_committed;
pub(crate) use self::source::CopyTask;
use crate::FlowSettings;

/// Returns the three classes, for a worker that is not MirrorMaker's own.
pub fn plugins() -> Vec<Arc<dyn Plugin>> {
    plugins_from(Time::ZERO)
}

/// Returns the classes with connectors that do nothing before `start`.
pub(crate) fn plugins_from(start: Time) -> Vec<Arc<dyn Plugin>> {
    Class::ALL.map(|class| Arc::new(MirrorPlugin { class, start }) as Arc<dyn Plugin>).into()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Class {
    Source,
    Heartbeat,
    Checkpoint,
}

impl Class {
    pub const ALL: [Class; 3] = [Class::Source, Class::Heartbeat, Class::Checkpoint];

    pub fn full_name(self) -> &'static str {
        match self {
            Class::Source => "org.apache.kafka.connect.mirror.MirrorSourceConnector",
            Class::Heartbeat => "org.apache.kafka.connect.mirror.MirrorHeartbeatConnector",
            Class::Checkpoint => "org.apache.kafka.connect.mirror.MirrorCheckpointConnector",
        }
    }

    /// Returns the name of its connector in MirrorMaker, and of its metrics.
    pub fn simple_name(self) -> &'static str {
        self.full_name().trim_start_matches("org.apache.kafka.connect.mirror.")
    }
}

#[derive(Debug)]
struct MirrorPlugin {
    class: Class,
    start: Time,
}

impl Plugin for MirrorPlugin {
    fn class(&self) -> &'static str {
        self.class.full_name()
    }

    fn task_class(&self) -> &'static str {
        match self.class {
            Class::Source => "org.apache.kafka.connect.mirror.MirrorSourceTask",
            Class::Heartbeat => "org.apache.kafka.connect.mirror.MirrorHeartbeatTask",
            Class::Checkpoint => "org.apache.kafka.connect.mirror.MirrorCheckpointTask",
        }
    }

    fn connector_type(&self) -> ConnectorType {
        ConnectorType::Source
    }

    fn validate(&self, config: &Properties) -> Validation {
        Settings::validate(config, |given| {
            let settings = FlowSettings::read(given);
            clients::validate(given);
            if self.class == Class::Checkpoint
                && settings.offset_syncs_on.is_none()
                && settings.emit_checkpoints.is_some()
            {
                let why = "checkpoints need offset syncs; also set emit.checkpoints.enabled=false";
                given.invalid("emit.offset-syncs.enabled", why);
            }
        })
    }

    fn supports_exactly_once(&self, config: &Properties) -> bool {
        self.class == Class::Source && reads_committed(config)
    }

    fn connector(&self, context: &Context, config: &Properties) -> Result<Box<dyn Connector>, ConnectError> {
        let clients = Clients::new(context, config)?;
        match self.class {
            Class::Source => source::connector(&clients, self.start),
            Class::Heartbeat => heartbeat::connector(&clients, self.start),
            Class::Checkpoint => checkpoint::connector(&clients, self.start),
        }
    }

    fn source_task(
        &self,
        context: &Context,
        config: &Properties,
        offsets: &SourceOffsets,
    ) -> Result<Box<dyn SourceTask>, ConnectError> {
        let clients = Clients::new(context, config)?;
        Ok(match self.class {
            Class::Source => Box::new(CopyTask::new(&clients, offsets)?),
            Class::Heartbeat => Box::new(heartbeat::HeartbeatTask::new(&clients.settings)),
            Class::Checkpoint => Box::new(checkpoint::CheckpointTask::new(&clients)?),
        })
    }
}

fn topic_name(name: impl Into<String>) -> TopicName {
    TopicName(StrBytes::from_string(name.into()))
}

/// Closes a consumer that has no group, which takes no time.
fn close(consumer: &mut Consumer, now: Now, io: &mut Io<'_>) {
    consumer.close(now);
    consumer.poll(now, io);
}

/// Builds a checkpoint or a heartbeat. Its task never reads its stored offset, which is always 0.
fn own_record(
    origin: SourcePartition,
    topic: &TopicName,
    [key, value]: [Vec<u8>; 2],
    timestamp_ms: i64,
) -> SourceRecord {
    let content = Record::new(topic.clone(), Data::Bytes(key.into()), Data::Bytes(value.into()));
    let record = Record { partition: Some(0), timestamp: Some(timestamp_ms), ..content };
    SourceRecord::new(origin, SourceOffset::Number("offset", 0), record)
}
