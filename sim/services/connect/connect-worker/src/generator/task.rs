//! The generator's task.

use std::sync::Arc;

use serde_json::json;
use trial_connect_api::{
    ConnectError, Context, Data, Machine, Record, SourceOffset, SourceOffsets, SourcePartition, SourceRecord,
    SourceTask,
};
use trial_node::{ConnId, Input, Io, Now, Rng, Span, Time};
use trial_schema_formats::{Datum, Shape};

use super::values::Values;
use super::{Content, GeneratorSettings, KEY_FIELD, field_of, numbered};
use crate::READ_MAX;
use crate::files::FileClient;

/// The field of an offset: the number of records so far.
const POSITION: &str = "position";
const SCHEMA_BYTES_MAX: usize = 4 << 20;
/// The wait after a read that got no answer.
const BACKOFF: Span = Span::from_secs(1);

#[derive(Clone)]
pub(super) struct GeneratorTask {
    settings: GeneratorSettings,
    /// The reader of the schema file and its bytes so far, until the task has all of them.
    reading: Option<(FileClient, Vec<u8>)>,
    failure: Option<ConnectError>,
    shape: Arc<Shape>,
    key_shape: Option<Arc<Shape>>,
    name: String,
    task: u32,
    partition: SourcePartition,
    position: i64,
    next_at: Time,
    until: Option<Time>,
}

impl GeneratorTask {
    pub fn new(
        settings: GeneratorSettings,
        context: &Context,
        offsets: &SourceOffsets,
        until: Option<Time>,
    ) -> Result<GeneratorTask, ConnectError> {
        let number = context.task.unwrap_or_default();
        let partition = SourcePartition::new(&json!({ "task.id": number }));
        let content = settings.content.clone();

        let mut task = GeneratorTask {
            settings,
            reading: None,
            failure: None,
            shape: Arc::new(numbered()),
            key_shape: None,
            name: format!("{}-{number}", context.connector),
            task: number,
            position: offsets.get(&partition).and_then(|offset| offset.number(POSITION)).unwrap_or(0),
            partition,
            next_at: Time::ZERO,
            until,
        };
        task.prepare(content)?;
        Ok(task)
    }

    fn prepare(&mut self, content: Content) -> Result<(), ConnectError> {
        match &content {
            Content::File(file) => {
                self.reading = Some((FileClient { file: file.clone(), exchange: None }, Vec::new()));
                return Ok(());
            }
            Content::Schema(values) => self.shape = values.shape.clone(),
            Content::Unknown => self.settings.key_field = None,
            Content::Numbered => {}
        }
        self.settings.content = content;

        let Some(name) = &self.settings.key_field else { return Ok(()) };
        let missing = || ConnectError::config(format!("{KEY_FIELD}: the schema has no field {name:.200}"));
        self.key_shape = Some(Arc::new(field_of(&self.shape, name).ok_or_else(missing)?.shape.clone()));
        Ok(())
    }

    /// Takes the next bytes of the schema file.
    fn take_in(&mut self, more: &[u8]) -> Result<(), ConnectError> {
        let Some((client, bytes)) = &mut self.reading else { return Ok(()) };
        bytes.extend_from_slice(more);

        let refusal =
            |why: &str| ConnectError::config(format!("the schema file {}: {why}", client.file.name));
        let values = match bytes.len() {
            0 => return Err(refusal("it is missing or empty")),
            SCHEMA_BYTES_MAX.. => return Err(refusal("it is too large")),
            _ if more.len() == READ_MAX => return Ok(()),
            _ => Values::parse(&String::from_utf8_lossy(bytes)).map_err(|why| refusal(&why.to_string()))?,
        };
        self.reading = None;
        self.prepare(Content::Schema(Arc::new(values)))
    }

    fn next_record(&mut self, now: Now) -> Result<SourceRecord, ConnectError> {
        // A record depends only on its position, so one that is sent again is the same.
        let mut rng = Rng::named(self.position as u64, &self.name);
        self.next_at = now.mono + Span(rng.between(1, self.settings.max_interval.0));
        let value = match &self.settings.content {
            Content::Schema(values) => values.make(self.position, &mut rng).map_err(ConnectError::data)?,
            _ => Datum::Record(vec![
                ("task".into(), Datum::Int(self.task.into())),
                ("sequence".into(), Datum::Int(self.position)),
            ]),
        };

        let key = self.settings.key_field.as_ref().and_then(|name| value.field(name));
        let key = key.map_or(Data::Null, |key| Data::new(self.key_shape.clone(), key.clone()));
        let record = Record::new(self.settings.topic.clone(), key, Data::Typed(self.shape.clone(), value));
        self.position = self.position.saturating_add(1);

        // A stand-in may have to define its transactions.
        let offset = SourceOffset::Number(POSITION, self.position);
        Ok(SourceRecord {
            ends_transaction: true,
            ..SourceRecord::new(self.partition.clone(), offset, record)
        })
    }
}

impl Machine for GeneratorTask {
    fn owns(&self, conn: ConnId) -> bool {
        self.reading.iter().flat_map(|(client, _)| &client.exchange).any(|exchange| exchange.conn == conn)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match self.reading.as_mut().and_then(|(client, _)| client.handle(now, input, io)) {
            Some(Ok(Some(bytes))) => self.failure = self.take_in(&bytes).err(),
            Some(Ok(None)) => self.next_at = now.mono + BACKOFF,
            Some(Err(failure)) => self.failure = Some(failure),
            None => {}
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        let (client, _) = self.reading.as_ref()?;
        client.exchange.as_ref().map(|exchange| exchange.deadline)
    }

    fn stop(&mut self, _: Now, io: &mut Io<'_>) {
        if let Some((client, _)) = &mut self.reading {
            client.stop(io);
        }
    }
}

impl SourceTask for GeneratorTask {
    fn take(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        self.failure.take().map_or(Ok(()), Err)?;
        if self.next_take().is_none_or(|at| at > now.mono) {
            return Ok(());
        }

        if self.until.is_some_and(|until| now.mono >= until) {
            self.settings.iterations = Some(self.position);
        } else if let Some((client, bytes)) = &mut self.reading {
            client.send(Some(bytes.len() as u64), &[], now, io);
        } else {
            records.push(self.next_record(now)?);
        }
        Ok(())
    }

    fn next_take(&self) -> Option<Time> {
        let has_more = self.settings.iterations.is_none_or(|end| self.position < end);
        (has_more && self.poll_timeout().is_none()).then_some(self.next_at)
    }
}
