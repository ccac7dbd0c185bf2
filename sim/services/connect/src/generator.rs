//! A source that makes up records, with the settings of Confluent's Datagen connector.

use std::sync::Arc;

use serde_json::json;
use trial_connector::{
    ConnectError, Connector, ConnectorType, Context, Data, FixedTasks, Machine, Plugin, Properties, Record,
    Settings, SourceOffset, SourceOffsets, SourcePartition, SourceRecord, SourceTask, Validation,
};
use trial_formats::{Codec, Datum, Field, Schema, SchemaType, Shape};
use trial_node::{Io, Now, Rng, Span, Time};
use trial_service::ScenarioView;
use trial_wire::{StrBytes, TopicName};

use crate::Connectors;

/// The most tasks of one generator.
const TASKS_MAX: usize = 100;
/// The field of an offset: the number of records so far.
const POSITION: &str = "position";

/// The generator's class.
#[derive(Clone, Debug, Default)]
pub struct Generator {
    /// The scenario's own connectors, which are part of its load. Those that clients create go on.
    declared: Vec<String>,
    load_ends: Time,
}

impl Generator {
    /// Makes the class for the workers of a scenario.
    pub fn of(scenario: &dyn ScenarioView) -> Generator {
        let declared = Connectors::of(scenario).declared().iter().map(|it| it.name.clone()).collect();
        Generator { declared, load_ends: Time::ZERO + scenario.duration() }
    }
}

#[derive(Clone, Debug)]
struct GeneratorSettings {
    topic: TopicName,
    max_interval: Span,
    /// The number of records of each task, if there is an end.
    iterations: Option<i64>,
    shape: Arc<Shape>,
    /// `None` for records that hold their task's number and their own.
    codec: Option<Codec>,
    key_field: Option<Field>,
}

impl GeneratorSettings {
    fn read(settings: &mut Settings<'_>) -> GeneratorSettings {
        let topic = TopicName(StrBytes::from_string(settings.required("kafka.topic").to_owned()));
        let max_interval = Span::from_millis(settings.number("max.interval", 500, 1..=86_400_000));
        let iterations = Some(settings.number("iterations", -1, i64::MIN..=i64::MAX)).filter(|n| *n > 0);

        for name in ["quickstart", "schema.filename"] {
            if settings.optional(name).is_some() {
                settings.invalid(
                    name,
                    "this generator has no schemas of its own and reads no file; use schema.string",
                );
            }
        }
        let schema = settings.optional("schema.string").map(parse_schema).transpose();
        let schema = schema.unwrap_or_else(|why| {
            settings.invalid("schema.string", why);
            None
        });
        let (codec, shape) = schema.map_or_else(|| (None, numbered()), |(codec, shape)| (Some(codec), shape));

        let key_field = settings.optional("schema.keyfield").and_then(|name| {
            let fields = if let Shape::Record { fields, .. } = &shape { &fields[..] } else { &[] };
            let field = fields.iter().find(|field| &*field.name == name).cloned();
            if field.is_none() {
                settings.invalid("schema.keyfield", "the schema has no such field");
            }
            field
        });
        GeneratorSettings { topic, max_interval, iterations, shape: Arc::new(shape), codec, key_field }
    }
}

fn parse_schema(text: &str) -> Result<(Codec, Shape), trial_formats::SchemaError> {
    let codec = Codec::new(&Schema::parse(SchemaType::Avro, text, &[])?, 0, None)?;
    let shape = codec.shape()?;
    Ok((codec, shape))
}

fn numbered() -> Shape {
    let fields = vec![Field::new("task", Shape::Int32), Field::new("sequence", Shape::Int64)];
    Shape::Record { name: "Generated".to_owned(), fields }
}

impl Plugin for Generator {
    fn class(&self) -> &'static str {
        "trial.connect.GeneratorConnector"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["io.confluent.kafka.connect.datagen.DatagenConnector"]
    }

    fn task_class(&self) -> &'static str {
        "trial.connect.GeneratorTask"
    }

    fn connector_type(&self) -> ConnectorType {
        ConnectorType::Source
    }

    fn validate(&self, config: &Properties) -> Validation {
        Settings::validate(config, GeneratorSettings::read)
    }

    fn supports_exactly_once(&self, _: &Properties) -> bool {
        true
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
        let settings = Settings::parse(config, GeneratorSettings::read)?;
        let task = context.task.unwrap_or_default();
        let partition = SourcePartition::new(&json!({ "task.id": task }));
        let position = offsets.get(&partition).and_then(|offset| offset.number(POSITION)).unwrap_or(0);

        Ok(Box::new(GeneratorTask {
            key_shape: settings.key_field.as_ref().map(|field| Arc::new(field.shape.clone())),
            settings,
            name: format!("{}-{task}", context.connector),
            task,
            partition,
            position,
            next_at: Time::ZERO,
            until: self.declared.contains(&context.connector).then_some(self.load_ends),
        }))
    }
}

#[derive(Clone)]
struct GeneratorTask {
    settings: GeneratorSettings,
    key_shape: Option<Arc<Shape>>,
    name: String,
    task: u32,
    partition: SourcePartition,
    position: i64,
    next_at: Time,
    until: Option<Time>,
}

impl Machine for GeneratorTask {}

impl SourceTask for GeneratorTask {
    fn take(
        &mut self,
        now: Now,
        _: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        if self.next_take().is_none_or(|at| at > now.mono) {
            return Ok(());
        }

        if self.until.is_some_and(|until| now.mono >= until) {
            self.settings.iterations = Some(self.position);
            return Ok(());
        }

        // A record depends only on its position, so one that is sent again is the same.
        let mut rng = Rng::named(self.position as u64, &self.name);
        self.next_at = now.mono + Span(rng.between(1, self.settings.max_interval.0));
        let value = match &self.settings.codec {
            Some(codec) => codec.random(&mut || rng.next_u64()).map_err(ConnectError::data)?,
            None => Datum::Record(vec![
                ("task".into(), Datum::Int(self.task.into())),
                ("sequence".into(), Datum::Int(self.position)),
            ]),
        };

        let key = self.settings.key_field.as_ref().and_then(|field| value.field(&field.name));
        let key = key.map_or(Data::Null, |key| Data::new(self.key_shape.clone(), key.clone()));
        let record =
            Record::new(self.settings.topic.clone(), key, Data::Typed(self.settings.shape.clone(), value));
        self.position = self.position.saturating_add(1);
        records.push(SourceRecord::new(
            self.partition.clone(),
            SourceOffset::Number(POSITION, self.position),
            record,
        ));
        Ok(())
    }

    fn next_take(&self) -> Option<Time> {
        self.settings.iterations.is_none_or(|end| self.position < end).then_some(self.next_at)
    }
}
