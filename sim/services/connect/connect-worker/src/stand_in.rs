//! The source and the sink that run in place of a class that Trial does not model.
//!
//! They keep Connect's part: groups, tasks, commits, retries and dead letters. The other system does not exist, so the
//! sink takes each batch at once, and the source makes up numbered records.
//!
//! A class is a sink if its name has `Sink`, a source if it has `Source`, and otherwise a sink if the config has
//! `topics` or `topics.regex`. A source writes to the first of `kafka.topic`, `topic`, `topic.name`,
//! `kafka.status.topic`, `topic.prefix` and `name` that is a legal topic name. A stand-in's status has the `version`
//! `stand-in`.
//!
//! A name within two letters of a class that Trial has is refused as a misspelling, and so is such a class in the wrong
//! package of its vendor. An unknown class in `org.apache.kafka.connect.transforms` is refused too.

use std::sync::Arc;
use std::task::Poll;

use trial_connect_api::{
    ConnectError, Connector, ConnectorType, Context, Machine, Plugin, Properties, PutResult, Settings,
    SinkRecord, SinkTask, SourceOffsets, SourceTask, Validation,
};
use trial_node::{Io, Now};

use crate::Generator;

/// The settings by which sources usually name their topic, or the start of their topics.
const TOPIC_SETTINGS: [&str; 5] =
    ["kafka.topic", "topic", "topic.name", "kafka.status.topic", "topic.prefix"];

/// Returns both stand-ins. The source ends with the load, as `generator` does.
pub fn stand_ins(generator: &Generator) -> [Arc<dyn Plugin>; 2] {
    [ConnectorType::Sink, ConnectorType::Source]
        .map(|direction| Arc::new(StandIn { direction, generator: generator.clone() }) as _)
}

#[derive(Debug)]
struct StandIn {
    direction: ConnectorType,
    generator: Generator,
}

/// Picks the source's topic. Without a setting that names one, it has the connector's name.
///
/// Any other value, such as the address of a queue, may hold a password. It stays unread, so it is not stored.
pub(crate) fn topic(settings: &mut Settings<'_>, config: &Properties) -> String {
    let is_legal = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
    let is_topic = |name: &&str| config.get(*name).is_some_and(|it| it.trim().chars().all(is_legal));
    let named = TOPIC_SETTINGS.into_iter().filter(is_topic).find_map(|name| settings.optional(name));
    let topic = named.or_else(|| settings.optional("name")).unwrap_or("stand-in");
    topic.chars().take(200).map(|letter| if is_legal(letter) { letter } else { '_' }).collect()
}

impl Plugin for StandIn {
    fn class(&self) -> &'static str {
        match self.direction {
            ConnectorType::Source => "trial.connect.StandInSourceConnector",
            ConnectorType::Sink => "trial.connect.StandInSinkConnector",
        }
    }

    fn task_class(&self) -> &'static str {
        match self.direction {
            ConnectorType::Source => "trial.connect.StandInSourceTask",
            ConnectorType::Sink => "trial.connect.StandInSinkTask",
        }
    }

    fn version(&self) -> Option<&'static str> {
        Some("stand-in")
    }

    fn connector_type(&self) -> ConnectorType {
        self.direction
    }

    fn validate(&self, config: &Properties) -> Validation {
        Settings::validate(config, |settings| {
            let class = settings.required("connector.class");
            let amount = if self.generator.is_silent(config) { "no" } else { "numbered" };
            let (instead, unjudged) = match self.direction {
                ConnectorType::Sink => {
                    ("takes each record at once".to_owned(), "buffers and errors, and what it stores")
                }
                ConnectorType::Source => (
                    format!("writes {amount} records to {}", topic(settings, config)),
                    "its transforms, and whether it misses or repeats data",
                ),
            };
            settings.gap(format!(
                "Trial has no model of {class}, so a stand-in {instead}; the real connector's settings, {unjudged} \
                 were not judged"
            ));
        })
    }

    fn supports_exactly_once(&self, _: &Properties) -> bool {
        true
    }

    fn defines_transactions(&self, _: &Properties) -> bool {
        true
    }

    fn has_unknown_records(&self, _: &Properties) -> bool {
        self.direction == ConnectorType::Source
    }

    fn connector(&self, context: &Context, config: &Properties) -> Result<Box<dyn Connector>, ConnectError> {
        self.generator.connector(context, config)
    }

    fn source_task(
        &self,
        context: &Context,
        config: &Properties,
        offsets: &SourceOffsets,
    ) -> Result<Box<dyn SourceTask>, ConnectError> {
        let own = Properties::from([("kafka.topic".to_owned(), topic(&mut Settings::new(config), config))]);
        self.generator.source_task(context, &own, offsets)
    }

    fn sink_task(&self, _: &Context, _: &Properties) -> Result<Box<dyn SinkTask>, ConnectError> {
        Ok(Box::new(Discard))
    }
}

#[derive(Clone)]
struct Discard;

impl Machine for Discard {}

impl SinkTask for Discard {
    fn put(&mut self, _: Now, _: &[SinkRecord], _: &mut Io<'_>) {}

    fn put_result(&mut self) -> Poll<PutResult> {
        Poll::Ready(Ok(Vec::new()))
    }
}
