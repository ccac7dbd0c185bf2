//! Encodes records for sinks and changelogs.

use bytes::{Bytes, BytesMut};

use super::step::Step;
use super::{State, check_timestamp, foreign_key};
use crate::plan::operator::{NodeId, SinkMode};
use crate::record::Partitioner;
use crate::serdes::{self, Blob, KeyFormat};
use crate::{Emitted, KnownSchemas, Produced, Record, RecordError, Serde, TopicId, TopicKind, Value};

const ARENA_BYTES: usize = 4096;

impl Step<'_> {
    pub fn sink(
        &mut self,
        node: NodeId,
        topic: TopicId,
        produced: &Produced,
        mode: SinkMode,
        record: &Record,
    ) {
        if self.skips(mode == SinkMode::OnlyWithKey && record.key.is_null()) {
            return;
        }
        let is_external = self.plan.topic(topic).kind == TopicKind::External;
        match self.state.encode(topic, is_external, &self.plan.node(node).key, produced, record) {
            Ok(mut emitted) => {
                if mode == SinkMode::ToSubscriber {
                    emitted.partitioner =
                        Partitioner::Fixed(foreign_key::subscriber_partition(&record.value));
                }
                self.out.push(emitted);
            }
            Err(cause) => self.unencodable(&self.plan.topic(topic).name, cause),
        }
    }

    /// Encodes a record's key and window in a node's format. A null key has no bytes, and a failure is reported.
    pub fn key_bytes(&mut self, node: NodeId, record: &Record) -> Option<Blob> {
        if record.key.is_null() {
            return None;
        }
        self.state.scratch.clear();
        if let Err(cause) = self.plan.node(node).key.encode(record, None, &mut self.state.scratch) {
            self.unencodable(&self.plan.0.node_names[node], cause);
            return None;
        }
        Some(Blob::from(self.state.scratch.as_slice()))
    }

    /// Writes to a node's store and its changelog. Null deletes the key.
    pub fn write(&mut self, owner: NodeId, key: &[u8], value: &Value, timestamp: i64) {
        self.write_with_header(owner, key, &[], value, timestamp);
    }

    /// Like [`write`](Self::write), with `header` in front of the encoded value.
    pub fn write_with_header(
        &mut self,
        owner: NodeId,
        key: &[u8],
        header: &[u8],
        value: &Value,
        timestamp: i64,
    ) {
        let store = self.store_id(owner);
        let State { stores, scratch, arena, .. } = &mut *self.state;
        scratch.clear();
        scratch.extend_from_slice(header);
        value.encode(scratch);
        let value = (!value.is_null()).then_some(scratch.as_slice());
        stores[store.0].store.apply(key, value, timestamp);

        self.out.push(Emitted {
            topic: self.plan.store(store).changelog,
            key: Some(share(arena, key)),
            value: value.map(|value| share(arena, value)),
            timestamp,
            headers: None,
            partitioner: Partitioner::Task,
        });
    }

    fn unencodable(&mut self, destination: &str, cause: String) {
        self.state.counts.unencodable += 1;
        self.error.get_or_insert_with(|| RecordError::Unencodable { destination: destination.into(), cause });
    }
}

impl State {
    /// Returns a value's bytes as a store would hold them.
    pub(super) fn native_bytes(&mut self, value: &Value) -> &[u8] {
        self.scratch.clear();
        value.encode(&mut self.scratch);
        &self.scratch
    }

    fn encode(
        &mut self,
        topic: TopicId,
        is_external: bool,
        key: &KeyFormat,
        produced: &Produced,
        record: &Record,
    ) -> Result<Emitted, String> {
        let timestamp =
            produced.timestamp.as_ref().and_then(|choose| choose(record)).unwrap_or(record.timestamp);
        check_timestamp(timestamp)?;
        let projected =
            produced.projection.as_ref().filter(|_| !record.value.is_null()).map(|project| project(record));
        let value = projected.as_ref().unwrap_or(&record.value);
        Ok(Emitted {
            topic,
            key: self.unless_null(&key.serde, &record.key, |schemas, out| {
                key.encode(record, is_external.then_some(schemas), out)
            })?,
            value: self.unless_null(&produced.value, value, |schemas, out| {
                serdes::encode(&produced.value, value, is_external.then_some(schemas), out)
            })?,
            timestamp,
            headers: self.headers.clone(),
            partitioner: Partitioner::Key { window_bytes: key.window_bytes() },
        })
    }

    fn unless_null(
        &mut self,
        serde: &Serde,
        value: &Value,
        encode: impl FnOnce(&KnownSchemas, &mut Vec<u8>) -> Result<(), String>,
    ) -> Result<Option<Bytes>, String> {
        if value.is_null() || serde.writes_null(value) {
            return Ok(None);
        }
        self.scratch.clear();
        encode(&self.schemas, &mut self.scratch)?;
        Ok(Some(share(&mut self.arena, &self.scratch)))
    }
}

fn share(arena: &mut BytesMut, bytes: &[u8]) -> Bytes {
    if arena.capacity() < bytes.len() {
        arena.reserve(bytes.len().max(ARENA_BYTES));
    }
    arena.extend_from_slice(bytes);
    arena.split().freeze()
}
