//! A source that makes up records, with the settings of Confluent's Datagen connector.
//!
//! It follows the source code of Datagen 0.7.1, and has its 38 quickstarts. `schema.filename` names a quickstart's
//! file, or a file below the folder of `--connect-files`. `trial import` copies such a file into `schema.string`. If
//! the file is out of reach, records are only numbered, and transforms do not run.
//!
//! After `iterations` records a task stays idle, where Datagen's fails. A generator in a `[[connector]]` stops with the
//! scenario's load, and one that a client creates goes on. The generator supports exactly-once, starts at most 100
//! tasks, and writes none of Datagen's headers.

mod quickstarts;
mod task;
mod values;

use std::sync::Arc;

use trial_connect_api::{
    ConnectError, Connector, ConnectorType, Context, FixedTasks, Plugin, Properties, Settings, SourceOffsets,
    SourceTask, Validation,
};
use trial_node::{Endpoint, Span, Time};
use trial_schema_formats::{Field, Shape};
use trial_service_api::ScenarioView;
use trial_sorted::SortedMap;
use trial_text::nearest;
use trial_wire::{StrBytes, TopicName};

use self::quickstarts::Quickstart;
use self::task::GeneratorTask;
use self::values::Values;
use crate::Connectors;
use crate::files::{self, File};

/// The release of Datagen whose source code this follows.
const DATAGEN_RELEASE: &str = "0.7.1";
/// The most tasks of one generator.
const TASKS_MAX: usize = 100;
const QUICKSTART: &str = "quickstart";
const SCHEMA_STRING: &str = "schema.string";
const SCHEMA_FILE: &str = "schema.filename";
const KEY_FIELD: &str = "schema.keyfield";

/// The generator's class.
#[derive(Clone, Debug, Default)]
pub struct Generator {
    /// The time at which each of the scenario's own connectors stops. Those that clients create go on.
    ends: SortedMap<String, Time>,
    /// The way to schema files, if the server has a folder for them.
    relay: Option<Endpoint>,
}

#[derive(Clone, Debug)]
struct GeneratorSettings {
    topic: TopicName,
    max_interval: Span,
    /// The number of records of each task, if there is an end.
    iterations: Option<i64>,
    content: Content,
    key_field: Option<String>,
}

/// The origin of the records' values.
#[derive(Clone, Debug)]
enum Content {
    /// Each holds its task's number and its own.
    Numbered,
    /// The same, in place of a schema file that is out of reach.
    Unknown,
    Schema(Arc<Values>),
    /// A schema that the task has yet to read.
    File(File),
}

impl Generator {
    /// Returns true for a connector that is to make up no records.
    pub(crate) fn is_silent(&self, config: &Properties) -> bool {
        config.get("name").and_then(|name| self.ends.get(name)) == Some(&Time::ZERO)
    }

    /// Makes the class for the workers of a scenario.
    pub fn of(scenario: &dyn ScenarioView) -> Generator {
        let connectors = Connectors::of(scenario);
        let ends = connectors.declared().iter().filter_map(|it| Some((it.name.clone(), it.generates_until?)));
        Generator { ends: ends.collect(), relay: files::relay(scenario) }
    }

    fn read(&self, settings: &mut Settings<'_>) -> GeneratorSettings {
        let topic = TopicName(StrBytes::from_string(settings.required("kafka.topic").to_owned()));
        // The original does not wait at all for 0, which would stop simulated time.
        let max_interval = Span::from_millis(settings.number("max.interval", 500, 0..=86_400_000).max(1));
        let iterations = Some(settings.number("iterations", -1, i64::MIN..=i64::MAX)).filter(|n| *n > 0);

        let quickstart = read_quickstart(settings);
        let content = self.read_content(settings, quickstart.as_ref());
        let key_field = settings.optional(KEY_FIELD).or(quickstart.map(|it| it.key)).map(str::to_owned);
        let shape = match &content {
            Content::Numbered => Some(Arc::new(numbered())),
            Content::Schema(values) => Some(values.shape.clone()),
            Content::Unknown | Content::File(_) => None,
        };
        if key_field.as_ref().zip(shape).is_some_and(|(name, shape)| field_of(&shape, name).is_none()) {
            settings.invalid(KEY_FIELD, "the schema has no such field");
        }
        GeneratorSettings { topic, max_interval, iterations, content, key_field }
    }

    fn read_content(&self, settings: &mut Settings<'_>, quickstart: Option<&Quickstart>) -> Content {
        let given = [QUICKSTART, SCHEMA_STRING, SCHEMA_FILE].map(|name| settings.optional(name));
        if given.iter().flatten().count() > 1 {
            settings.error(
                QUICKSTART,
                format!("set only one of {QUICKSTART}, {SCHEMA_STRING} and {SCHEMA_FILE}"),
            );
        }

        let [_, text, file] = given;
        let built_in = quickstart.or(file.and_then(Quickstart::in_file).as_ref()).map(Quickstart::schema);
        match (built_in.as_deref().or(text), file, &self.relay) {
            (Some(text), ..) => read_schema(settings, text),
            (None, Some(name), Some(relay)) => {
                settings.gap(uncompared());
                Content::File(File { name: name.to_owned(), relay: relay.clone() })
            }
            (None, Some(name), None) => {
                settings.gap(format!(
                    "{SCHEMA_FILE} {name:.200} is out of reach, so its records are only numbered and its transforms \
                     were not judged; use {SCHEMA_STRING}, import the config beside that file, or serve with \
                     --connect-files"
                ));
                Content::Unknown
            }
            (None, None, _) => Content::Numbered,
        }
    }
}

/// Returns true if a config asks for other records than numbered ones.
pub(crate) fn has_schema(config: &Properties) -> bool {
    [QUICKSTART, SCHEMA_STRING, SCHEMA_FILE].iter().any(|name| config.contains_key(*name))
}

fn read_quickstart(settings: &mut Settings<'_>) -> Option<Quickstart> {
    let name = settings.optional(QUICKSTART)?.to_ascii_lowercase();
    let found = Quickstart::all().find(|it| it.name == name);
    if found.is_none() {
        let names = Vec::from_iter(Quickstart::all().map(|it| it.name));
        let near = nearest(&name[..name.floor_char_boundary(200)], names.iter().copied());
        let hint = near
            .map_or_else(|| format!("use one of {}", names.join(", ")), |it| format!("did you mean {it}?"));
        settings.invalid(QUICKSTART, hint);
    }
    found
}

fn read_schema(settings: &mut Settings<'_>, text: &str) -> Content {
    let values = match Values::parse(text) {
        Ok(values) => values,
        Err(why) => {
            settings.invalid(SCHEMA_STRING, why);
            return Content::Unknown;
        }
    };

    if values.has_rules() {
        settings.gap(uncompared());
    }
    if !values.ignored.is_empty() {
        settings.caveat(
            SCHEMA_STRING,
            format!("has arg.properties without effect: {}", values.ignored.join(", ")),
        );
    }
    Content::Schema(Arc::new(values))
}

fn uncompared() -> String {
    format!(
        "its values are Trial's own; the generator follows the source code of Datagen {DATAGEN_RELEASE}, and was not \
         compared with a running one"
    )
}

fn numbered() -> Shape {
    let fields = vec![Field::new("task", Shape::Int32), Field::new("sequence", Shape::Int64)];
    Shape::Record { name: "Generated".to_owned(), fields }
}

fn field_of<'a>(shape: &'a Shape, name: &str) -> Option<&'a Field> {
    let Shape::Record { fields, .. } = shape else { return None };
    fields.iter().find(|field| &*field.name == name)
}

impl Plugin for Generator {
    fn class(&self) -> &'static str {
        "trial.connect.GeneratorConnector"
    }

    fn aliases(&self) -> &'static [&'static str] {
        // The second is its name in Confluent Cloud.
        &["io.confluent.kafka.connect.datagen.DatagenConnector", "DatagenSource"]
    }

    fn task_class(&self) -> &'static str {
        "trial.connect.GeneratorTask"
    }

    fn connector_type(&self) -> ConnectorType {
        ConnectorType::Source
    }

    fn validate(&self, config: &Properties) -> Validation {
        Settings::validate(config, |settings| self.read(settings))
    }

    fn supports_exactly_once(&self, _: &Properties) -> bool {
        true
    }

    fn has_unknown_records(&self, config: &Properties) -> bool {
        let file = Settings::new(config).optional(SCHEMA_FILE);
        self.relay.is_none() && file.is_some_and(|name| Quickstart::in_file(name).is_none())
    }

    fn connector(&self, _: &Context, config: &Properties) -> Result<Box<dyn Connector>, ConnectError> {
        let tasks = Settings::parse(config, |settings| settings.number("tasks.max", 1, 1..=usize::MAX))?;
        let task = |number: usize| Properties::from([("task.id".to_owned(), number.to_string())]);
        Ok(FixedTasks::boxed((0..tasks.min(TASKS_MAX)).map(task).collect()))
    }

    fn source_task(
        &self,
        context: &Context,
        config: &Properties,
        offsets: &SourceOffsets,
    ) -> Result<Box<dyn SourceTask>, ConnectError> {
        let settings = Settings::parse(config, |settings| self.read(settings))?;
        let until = self.ends.get(&context.connector).copied();
        Ok(Box::new(GeneratorTask::new(settings, context, offsets, until)?))
    }
}
