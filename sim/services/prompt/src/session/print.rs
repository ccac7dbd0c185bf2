//! PRINT: a topic's records, whatever their format.

use trial_sql::{Catalog, Print, Source};
use trial_streams::{Framing, KnownSchemas, PartitionError, RowColumn, Type, Value};

use super::SqlSession;
use super::scan::{RecordSink, Scan};
use crate::PromptError;
use crate::console::Fetched;
use crate::output::ResultWriter;

const COLUMNS: [(&str, Type); 5] = [
    ("ROWTIME", Type::Timestamp),
    ("PARTITION", Type::Int),
    ("OFFSET", Type::BigInt),
    ("KEY", Type::String),
    ("VALUE", Type::String),
];

impl SqlSession {
    pub(super) fn print(&mut self, print: &Print) -> Result<(), PromptError> {
        let Print { topic, from_beginning, interval, limit } = print.clone();
        let partitions =
            *self.link.topics.get(&topic).ok_or(PartitionError::MissingTopic { topic: topic.clone() })?;
        let source = source_on(&self.catalog, &topic).cloned();
        self.output.begin(COLUMNS.map(|(name, ty)| RowColumn::new(name, ty)).into());
        let scan =
            Scan { topics: vec![(topic, partitions)], from_start: from_beginning, follows: true, limit };
        let framing = if self.link.cluster.has_schemas() {
            trial_sql::text_framing(source.as_ref())
        } else {
            Framing::default()
        };
        self.scan(
            &scan,
            &mut Printer { source, framing, schemas: KnownSchemas::default(), interval, seen: 0 },
        )?;
        self.output.end();
        Ok(())
    }
}

/// Finds the stream or table that knows most about a topic's keys.
pub fn source_on<'a>(catalog: &'a Catalog, topic: &str) -> Option<&'a Source> {
    let sources = catalog.sources().filter(|source| source.topic == topic);
    sources.max_by_key(|source| (source.window.is_some(), source.schema.key.len()))
}

struct Printer {
    /// A stream or table on the topic, which knows the types of binary keys and values.
    source: Option<Source>,
    framing: Framing,
    schemas: KnownSchemas,
    interval: u64,
    seen: u64,
}

impl RecordSink for Printer {
    fn framing(&self, _topic: &str) -> Framing {
        self.framing
    }

    fn set_schemas(&mut self, schemas: &KnownSchemas) {
        self.schemas = schemas.clone();
    }

    fn accept(
        &mut self,
        record: &Fetched,
        _wall_ms: i64,
        output: &mut ResultWriter,
    ) -> Result<(), PromptError> {
        if self.seen.is_multiple_of(self.interval) {
            let source = self.source.as_ref();
            output.row(&[
                Value::Timestamp(record.timestamp),
                record.tp.partition.into(),
                record.offset.into(),
                record
                    .key
                    .as_deref()
                    .map(|key| {
                        trial_sql::key_text(
                            source,
                            key,
                            &record.headers,
                            self.schemas.of(&record.tp.topic, true),
                        )
                    })
                    .into(),
                record
                    .value
                    .as_deref()
                    .map(|value| {
                        trial_sql::value_text(
                            source,
                            value,
                            &record.headers,
                            self.schemas.of(&record.tp.topic, false),
                        )
                    })
                    .into(),
            ]);
        }
        self.seen += 1;
        Ok(())
    }
}
