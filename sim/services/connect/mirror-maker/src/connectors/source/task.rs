//! `MirrorSourceTask`: reads partitions of the source, and hands their records to Connect.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use serde_json::json;
use trial_client::consumer::Consumer;
use trial_client::timeout;
use trial_connect_api::{
    Acknowledged, ConnectError, Data, Header, Machine, MetricSink, Record, SourceOffset, SourceOffsets,
    SourcePartition, SourceRecord, SourceTask,
};
use trial_node::{ConnId, Input, Io, Now, Offset, Time, TopicPartition};
use trial_sorted::{Sort, SortedMap};
use trial_wire::{RecordRef, TopicName};
use trial_workloads::conn_of;

use super::ASSIGNED_PARTITIONS;
use super::syncs::{Offsets, SyncWriter};
use crate::connectors::statistic::Statistic;
use crate::connectors::{Class, Clients, close, topic_name};
use crate::{FlowSettings, Side};

/// Records share buffers of this size, which saves an allocation for each key, value and header.
const BUFFER_BYTES: usize = 16 << 10;

const AGE: [&str; 4] = ["record-age-ms", "record-age-ms-min", "record-age-ms-max", "record-age-ms-avg"];
const LATENCY: [&str; 4] = [
    "replication-latency-ms",
    "replication-latency-ms-min",
    "replication-latency-ms-max",
    "replication-latency-ms-avg",
];

#[derive(Clone)]
pub(crate) struct CopyTask {
    settings: Arc<FlowSettings>,
    consumer: Consumer,
    /// By the consumer's indexes.
    partitions: Vec<Copied>,
    indexes: SortedMap<SourcePartition, usize>,
    syncs: Option<SyncWriter>,
    buffer: BytesMut,
}

#[derive(Clone, Debug)]
struct Copied {
    source: TopicPartition,
    origin: SourcePartition,
    remote_topic: TopicName,
    records: u64,
    bytes: u64,
    age: Statistic,
    latency: Statistic,
}

impl CopyTask {
    pub(in crate::connectors) fn new(
        clients: &Clients<'_>,
        stored: &SourceOffsets,
    ) -> Result<CopyTask, ConnectError> {
        let settings = Arc::clone(&clients.settings);
        let parse = |name: &String| {
            let (topic, partition) = name.rsplit_once('-')?;
            Some(TopicPartition::new(topic.to_owned(), partition.parse().ok()?))
        };
        let mut assigned = Vec::from_iter(clients.list(ASSIGNED_PARTITIONS).iter().filter_map(parse));
        assigned.stable_sort();
        assigned.dedup();
        let partitions = Vec::from_iter(assigned.iter().map(|source| Copied::new(&settings, source)));

        let mut consumer = clients.consumer(Side::Source, "replication-consumer")?;
        for Copied { source, origin, .. } in &partitions {
            let topic = consumer.topic(&source.topic);
            let index = consumer.assign(topic, source.partition);
            if let Some(last @ 0..) = stored.get(origin).and_then(|offset| offset.number("offset")) {
                consumer.seek(index, Offset(last.saturating_add(1)));
            }
        }

        let writer = |side: Side| {
            let producer = clients.producer(side, &format!("offset-syncs-{}-producer", side.name()))?;
            let topic = topic_name(settings.offset_syncs_topic());
            Ok::<_, ConnectError>(SyncWriter::new(producer, &topic, &assigned, settings.offset_lag_max))
        };
        let syncs = settings.offset_syncs_on.map(writer).transpose()?;
        let indexes = partitions.iter().map(|partition| partition.origin.clone()).zip(0..).collect();
        Ok(CopyTask { settings, consumer, partitions, indexes, syncs, buffer: BytesMut::new() })
    }

    /// Lists the source's partitions that it reads, each with its position if it has one.
    pub fn positions(&self) -> impl Iterator<Item = (&TopicPartition, Option<Offset>)> {
        self.partitions.iter().enumerate().map(|(index, it)| (&it.source, self.consumer.position(index)))
    }
}

impl Copied {
    fn new(settings: &FlowSettings, source: &TopicPartition) -> Copied {
        let topic = source.topic.as_str();
        let origin = json!({ "cluster": settings.source, "partition": source.partition, "topic": topic });
        Copied {
            source: source.clone(),
            origin: SourcePartition::new(&origin),
            remote_topic: topic_name(settings.remote_topic(topic)),
            records: 0,
            bytes: 0,
            age: Statistic::default(),
            latency: Statistic::default(),
        }
    }

    fn convert(&self, read: &RecordRef<'_>, buffer: &mut BytesMut) -> SourceRecord {
        let header = |(name, value): (&[u8], Option<&[u8]>)| Header {
            name: share(buffer, name),
            value: Data::bytes(value.map(|value| share(buffer, value))),
        };
        let record = Record {
            topic: self.remote_topic.clone(),
            partition: Some(self.source.partition),
            timestamp: (read.timestamp >= 0).then_some(read.timestamp),
            headers: read.headers.map(header).collect(),
            key: Data::bytes(read.key.map(|key| share(buffer, key))),
            value: Data::bytes(read.value.map(|value| share(buffer, value))),
        };
        SourceRecord::new(self.origin.clone(), SourceOffset::Number("offset", read.offset), record)
    }
}

fn share(buffer: &mut BytesMut, bytes: &[u8]) -> Bytes {
    if buffer.capacity() < bytes.len() {
        buffer.reserve(bytes.len().max(BUFFER_BYTES));
    }
    buffer.extend_from_slice(bytes);
    buffer.split().freeze()
}

impl Machine for CopyTask {
    fn owns(&self, conn: ConnId) -> bool {
        self.consumer.owns(conn) || self.syncs.as_ref().is_some_and(|syncs| syncs.producer.owns(conn))
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match (conn_of(&input), &mut self.syncs) {
            (Some(conn), _) if self.consumer.owns(conn) => self.consumer.handle(now, input, io),
            (Some(_), Some(syncs)) => {
                syncs.producer.handle(now, input, io);
                syncs.poll(now, io);
            }
            _ => self.consumer.wake(now, io),
        }
    }

    fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        // MirrorMaker only logs a consumer's errors and resets. That is how it can skip records in silence.
        self.consumer.events();
        self.consumer.poll(now, io);

        if let Some(syncs) = &mut self.syncs
            && (syncs.has_unsent() || syncs.producer.poll_timeout().is_some_and(|at| at <= now.mono))
        {
            syncs.poll(now, io);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        timeout::first([
            self.consumer.poll_timeout(),
            self.syncs.as_ref().and_then(|it| it.producer.poll_timeout()),
        ])
    }

    fn metrics(&self, now: Now, out: &mut MetricSink<'_>) {
        for copied in &self.partitions {
            let partition = copied.source.partition.to_string();
            let tags = [
                ("source", self.settings.source.as_str()),
                ("target", &self.settings.target),
                ("topic", &copied.remote_topic),
                ("partition", &partition),
            ];
            let mut out = |attribute, value| out(Class::Source.simple_name(), &tags, attribute, value);
            out("record-count", copied.records as f64);
            out("byte-count", copied.bytes as f64);
            copied.age.report(now.mono, AGE, &mut out);
            copied.latency.report(now.mono, LATENCY, &mut out);
        }
    }

    fn stop(&mut self, now: Now, io: &mut Io<'_>) {
        close(&mut self.consumer, now, io);
        if let Some(syncs) = &mut self.syncs {
            syncs.producer.close(trial_wire::ErrorCode::NetworkException, io);
        }
    }
}

impl SourceTask for CopyTask {
    fn take(
        &mut self,
        now: Now,
        _: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        self.consumer.take(now, &mut |index, read| {
            let copied = &mut self.partitions[index];
            copied.bytes += read.value.map_or(0, <[u8]>::len) as u64;
            copied.age.record(now.mono, now.wall_ms.saturating_sub(read.timestamp));
            records.push(copied.convert(read, &mut self.buffer));
        });
        Ok(())
    }

    fn commit_record(&mut self, now: Now, record: &Acknowledged, _: &mut Io<'_>) {
        // With acks=0, the offset is unknown.
        let Some((_, downstream @ Offset(0..))) = record.written else { return };
        let Some(&index) = self.indexes.get(&record.source_partition) else { return };

        let copied = &mut self.partitions[index];
        copied.records += 1;
        copied.latency.record(now.mono, record.timestamp.map_or(0, |sent| now.wall_ms.saturating_sub(sent)));
        if let Some((syncs, upstream)) = self.syncs.as_mut().zip(record.source_offset.number("offset")) {
            syncs.copied(index, Offsets { upstream: Offset(upstream), downstream });
        }
    }

    fn commit(&mut self, _: Now, _: &SourceOffsets, _: &mut Io<'_>) {
        if let Some(syncs) = &mut self.syncs {
            syncs.commit();
        }
    }

    fn finish(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        self.syncs.as_mut().is_none_or(|syncs| {
            syncs.poll(now, io);
            !syncs.has_outstanding()
        })
    }
}
