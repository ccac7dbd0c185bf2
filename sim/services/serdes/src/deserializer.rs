//! Decodes a consumer's records with their writers' schemas, which it fetches by id.

use std::any::Any;
use std::task::Poll;

use trial_node::{ConnId, Input, Io, Now, Offset, RecordId, RunMark, Span, Time, TopicPartition};
use trial_registry_client::{RegistryClient, RegistryConfig, subject_of};
use trial_schema_formats::{
    Codec, Frame, KEY_SCHEMA_HEADER, RecordError, Schema, SchemaId, VALUE_SCHEMA_HEADER,
};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::RecordRef;
use trial_workloads::{Deserializer, KeyAndValue, ReaderSchemas, RegistryUser, UserSchema};

use crate::{AwaitedSchema, ParsedSchema, RecordPlace, SchemaEvent, SchemaLog, Unreadable};

/// The pause before it asks again for a schema that it did not get.
const RETRY: Span = Span::from_secs(1);
/// The most records that it keeps for one id. Later ones are only counted.
const HELD_MAX: usize = 10_000;

/// Like an application's deserializer, it holds up the consumer until the registry answers. If the answer is that
/// there is no such id, it sets those records aside and keeps asking, since a follower may only be behind.
#[derive(Clone, Debug)]
pub(crate) struct RegistryDeserializer {
    client: RegistryClient,
    log: SchemaLog,
    decodes: KeyAndValue<bool>,
    own: KeyAndValue<Option<(UserSchema, Codec)>>,
    mark: RunMark,
    writers: SortedMap<SchemaId, Schema>,
    held: SortedMap<SchemaId, Held>,
    /// The producers and ids that the log has as resolved.
    resolved: SortedSet<(Option<u32>, SchemaId)>,
    /// The ids that the log has as unreadable. `None` stands for records without one.
    reported: SortedSet<Option<SchemaId>>,
}

/// The records that wait for one schema.
#[derive(Clone, Debug)]
struct Held {
    first: RecordPlace,
    records: Vec<Vec<RecordPart<Vec<u8>>>>,
    /// `None` while the question is under way.
    ask_at: Option<Time>,
}

/// A key or a value.
#[derive(Clone, Debug)]
struct RecordPart<B> {
    place: RecordPlace,
    bytes: B,
    /// The header that newer serializers put the id into.
    header: Option<B>,
}

impl<B: AsRef<[u8]>> RecordPart<B> {
    fn frame(&self) -> Result<Frame<'_>, RecordError> {
        Frame::read(self.bytes.as_ref(), self.header.as_ref().map(AsRef::as_ref))
    }

    fn copied(&self) -> RecordPart<Vec<u8>> {
        let copy = |bytes: &B| bytes.as_ref().to_vec();
        RecordPart {
            place: self.place.clone(),
            bytes: copy(&self.bytes),
            header: self.header.as_ref().map(copy),
        }
    }
}

impl RegistryDeserializer {
    pub fn new(schemas: &ReaderSchemas, mark: RunMark, started: Time) -> RegistryDeserializer {
        let with_codec = |own: &Option<UserSchema>| own.as_ref().map(|own| (own.clone(), own.codec(0)));
        RegistryDeserializer {
            client: RegistryClient::new(RegistryConfig::new(schemas.registry.clone())),
            log: SchemaLog { started, ..SchemaLog::default() },
            decodes: schemas.decodes,
            own: KeyAndValue { key: with_codec(&schemas.own.key), value: with_codec(&schemas.own.value) },
            mark,
            writers: SortedMap::new(),
            held: SortedMap::new(),
            resolved: SortedSet::new(),
            reported: SortedSet::new(),
        }
    }

    fn read(&mut self, parts: &[RecordPart<impl AsRef<[u8]>>]) {
        let mut ids = parts.iter().filter_map(|part| Some((part.frame().ok()?.id, &part.place)));
        if let Some((id, place)) = ids.find(|(id, _)| !self.writers.contains_key(id)) {
            let first = place.clone();
            let held = self.held.entry(id).or_insert(Held { first, records: Vec::new(), ask_at: None });
            if held.records.len() < HELD_MAX {
                held.records.push(parts.iter().map(RecordPart::copied).collect());
            }
            self.log.awaited.entry(id).or_insert(AwaitedSchema { denied_at: None, error: None });
            self.log.undecoded += 1;
        } else if parts.iter().all(|part| self.decode(part)) {
            self.log.decoded += 1;
        } else {
            self.log.unreadable += 1;
        }
    }

    /// Returns true if the part can be read. Its writer's schema must be known.
    fn decode(&mut self, part: &RecordPart<impl AsRef<[u8]>>) -> bool {
        let place = &part.place;
        let own = if place.is_key { &self.own.key } else { &self.own.value };
        let frame = part.frame();
        let writer = frame.as_ref().ok().map(|frame| (frame.id, &self.writers[&frame.id]));

        if let Some((id, schema)) = writer.filter(|(id, _)| self.resolved.insert((place.producer, *id))) {
            self.log.events.push(SchemaEvent::Resolved { place: place.clone(), id, schema: schema.clone() });
        }
        let decoded = frame.and_then(|frame| match own {
            Some((_, codec)) => frame.decode_as(&self.writers[&frame.id], codec),
            None => frame.decode(&self.writers[&frame.id]),
        });
        let Err(error) = decoded else { return true };

        if self.reported.insert(writer.map(|(id, _)| id)) {
            self.log.events.push(SchemaEvent::Unreadable(Unreadable {
                place: place.clone(),
                writer: writer.map(|(id, schema)| (id, schema.clone())),
                reader: own.as_ref().map(|(schema, _)| schema.clone()),
                reason: error.to_string(),
            }));
        }
        false
    }

    fn next_answered(&mut self, now: Time) -> Option<Held> {
        for (&id, held) in self.held.iter_mut().filter(|(_, held)| held.ask_at.is_none_or(|at| at <= now)) {
            held.ask_at = None;
            let error = match self.client.by_id(id, &subject_of(&held.first.tp.topic, held.first.is_key)) {
                Poll::Pending => continue,
                Poll::Ready(Err(error)) => error,
                Poll::Ready(Ok(schema)) => {
                    self.writers.insert(id, schema);
                    self.log.awaited.remove(&id);
                    return self.held.remove(&id);
                }
            };

            self.client.refresh();
            held.ask_at = Some(now + RETRY);
            let awaited = self.log.awaited.get_mut(&id).expect("held records await their schema");
            awaited.error = Some(error.to_string());
            if awaited.denied_at.is_none() && !error.is_transient() {
                awaited.denied_at = Some(now);
                self.log.events.push(SchemaEvent::Denied {
                    place: held.first.clone(),
                    id,
                    reason: error.to_string(),
                });
            }
        }
        None
    }
}

impl Deserializer for RegistryDeserializer {
    fn is_blocked(&self) -> bool {
        self.log.awaited.values().any(|awaited| awaited.denied_at.is_none())
    }

    fn close(&mut self) {
        self.held.clear();
        self.log.awaited.clear();
    }

    fn take(&mut self, tp: &TopicPartition, record: &RecordRef<'_>) {
        let header = |name: &str| record.headers.find(name.as_bytes()).flatten();
        let producer = header(RecordId::HEADER)
            .and_then(|id| RecordId::from_header(id, self.mark))
            .map(|id| id.producer);

        let parts = [
            (true, record.key.filter(|_| self.decodes.key), KEY_SCHEMA_HEADER),
            (false, record.value.filter(|_| self.decodes.value), VALUE_SCHEMA_HEADER),
        ];
        let parts = parts.into_iter().filter_map(|(is_key, bytes, name)| {
            let place = RecordPlace { tp: tp.clone(), offset: Offset(record.offset), is_key, producer };
            Some(RecordPart { place, bytes: bytes?, header: header(name) })
        });

        let parts = Vec::from_iter(parts);
        if !parts.is_empty() {
            self.read(&parts);
        }
    }

    fn fetch(&mut self, now: Time) {
        while let Some(held) = self.next_answered(now) {
            // A record's key may have its schema now, and its value wait for another.
            for parts in held.records {
                self.log.undecoded -= 1;
                self.read(&parts);
            }
        }
    }
}

impl RegistryUser for RegistryDeserializer {
    fn owns(&self, conn: ConnId) -> bool {
        self.client.owns(conn)
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.held.values().filter_map(|held| held.ask_at).chain(self.client.poll_timeout()).min()
    }

    fn offer(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Option<Input> {
        self.client.offer(now, input, io)
    }

    fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        self.client.poll(now, io);
    }

    fn log(&self) -> &dyn Any {
        &self.log
    }
}
