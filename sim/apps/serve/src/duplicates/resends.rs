//! Names the records that a producer without idempotence wrote twice, because it never learned that they were written.
//!
//! It decodes nothing until a Produce has failed or gone unanswered.

use bytes::Bytes;
use trial_node::view::LogRecordView;
use trial_node::{ConnId, Offset, Request, Response, TopicPartition};
use trial_runner::Run;
use trial_sorted::SortedMap;
use trial_text::format::counted;
use trial_wire::{Batch, Record, RequestKind, ResponseKind, StrBytes};

use super::{is_same, records_of};
use crate::names::TopicNames;

/// The most batches in doubt. The oldest gives way, since a retry comes soon or never.
const DOUBTS_MAX: usize = 100;
/// The number of a client's later batches in which a retry is looked for, each of which must be decoded.
const LOOKS_MAX: u32 = 1_000;
/// The most batches of a connection that wait for an answer. A fault may have dropped the oldest.
const UNANSWERED_MAX: usize = 1_000;
/// The most clients that are told apart.
const CLIENTS_MAX: usize = 20;

/// The batches without a producer id, from their request until they are known to be written once or twice.
#[derive(Default)]
pub(crate) struct Resends {
    names: TopicNames,
    unanswered: SortedMap<ConnId, Vec<Sent>>,
    doubts: Vec<Doubt>,
    /// The end of the last acknowledged batch in each partition.
    ends: SortedMap<TopicPartition, i64>,
    /// By client id.
    found: SortedMap<String, Found>,
}

struct Sent {
    correlation_id: i32,
    client_id: StrBytes,
    partition: TopicPartition,
    batch: Bytes,
    /// The offset before which it cannot lie.
    floor: i64,
}

/// Records that may be in the log.
struct Doubt {
    client_id: String,
    partition: TopicPartition,
    records: Vec<Record>,
    floor: i64,
    looks: u32,
}

/// The duplicates of one client.
struct Found {
    count: u64,
    /// The first duplicate, and its original.
    example: (String, Offset),
}

impl Resends {
    pub fn request(&mut self, conn: ConnId, request: &Request) {
        let RequestKind::Produce(produce) = &*request.body else { return };
        if produce.acks == 0 {
            return;
        }

        for topic in &produce.topic_data {
            for data in &topic.partition_data {
                let Some(batch) = &data.records else { continue };
                if !Batch::peek(batch).is_ok_and(|header| header.producer_id < 0) {
                    continue;
                }

                let partition = self.names.partition(&topic.name, topic.topic_id, data.index);
                let floor = self.ends.get(&partition).copied().unwrap_or(0);
                let Request { correlation_id, client_id, .. } = request;
                let waiting = self.unanswered.entry(conn).or_default();
                waiting.drain(..waiting.len().saturating_sub(UNANSWERED_MAX));
                waiting.push(Sent {
                    correlation_id: *correlation_id,
                    client_id: client_id.clone(),
                    partition,
                    batch: batch.clone(),
                    floor,
                });
            }
        }
    }

    pub fn response(&mut self, conn: ConnId, response: &Response, run: &mut Run) {
        self.names.learn(&response.body);
        let ResponseKind::Produce(produce) = &*response.body else { return };

        for topic in &produce.responses {
            for answer in &topic.partition_responses {
                let Some(waiting) = self.unanswered.get_mut(&conn) else { return };
                let partition = self.names.partition(&topic.name, topic.topic_id, answer.index);
                let is_answered = |sent: &Sent| {
                    sent.correlation_id == response.correlation_id && sent.partition == partition
                };
                let Some(sent) = waiting.iter().position(is_answered).map(|index| waiting.remove(index))
                else {
                    continue;
                };

                if answer.error_code == 0 {
                    self.acknowledged(sent, answer.base_offset, run);
                } else {
                    self.doubt(sent);
                }
            }
        }
    }

    pub fn closed(&mut self, conn: ConnId) {
        for sent in self.unanswered.remove(&conn).unwrap_or_default() {
            self.doubt(sent);
        }
    }

    /// Describes the duplicates, in one line for each client.
    pub fn in_words(&self) -> impl Iterator<Item = String> {
        self.found.iter().map(|(client, Found { count, example: (copy, original) })| {
            format!(
                "client `{client}` wrote {} twice, because it retried without idempotence: {copy} is a copy of offset {}. Set \
                 enable.idempotence=true",
                counted(*count, "record"),
                original.0
            )
        })
    }

    fn doubt(&mut self, Sent { client_id, partition, batch, floor, .. }: Sent) {
        let Ok(batch) = Batch::parse(batch) else { return };
        self.doubts.drain(..self.doubts.len().saturating_sub(DOUBTS_MAX));
        self.doubts.push(Doubt {
            client_id: client_id.to_string(),
            partition,
            records: records_of(&batch),
            floor,
            looks: 0,
        });
    }

    fn acknowledged(&mut self, sent: Sent, base_offset: i64, run: &mut Run) {
        let count = Batch::peek(&sent.batch).map_or(0, |header| header.record_count);
        self.ends.insert(sent.partition.clone(), base_offset + i64::from(count));

        let is_own =
            |doubt: &Doubt| doubt.partition == sent.partition && doubt.client_id == sent.client_id.as_str();
        self.doubts.retain_mut(|doubt| {
            doubt.looks += u32::from(is_own(doubt));
            doubt.looks <= LOOKS_MAX
        });
        if !self.doubts.iter().any(is_own) {
            return;
        }

        let records = Batch::parse(sent.batch.clone()).map(|batch| records_of(&batch)).unwrap_or_default();
        let place = |doubt: &Doubt| {
            records.iter().position(|it| doubt.records.first().is_some_and(|own| is_same(it, own)))
        };
        let retried =
            Vec::from_iter(self.doubts.extract_if(.., |doubt| is_own(doubt) && place(doubt).is_some()));

        // After several failed attempts, each copy in the log belongs to one of them.
        let mut from = 0;
        for doubt in retried {
            let (first, index) = (&doubt.records[0], place(&doubt).unwrap_or(0));
            let is_original = |it: &LogRecordView<'_>| {
                it.offset.0 < base_offset
                    && (it.timestamp, it.key, it.value)
                        == (first.timestamp, first.key.as_deref(), first.value.as_deref())
            };
            let Some(original) =
                run.find_record(&doubt.partition, Offset(doubt.floor.max(from)), &is_original)
            else {
                continue;
            };
            from = original.0 + 1;

            let repeated = doubt
                .records
                .iter()
                .zip(&records[index..])
                .take_while(|(own, again)| is_same(own, again))
                .count();
            let client = if self.found.len() < CLIENTS_MAX {
                doubt.client_id.escape_debug().to_string()
            } else {
                "others".to_owned()
            };
            let example = (format!("{}@{}", doubt.partition, base_offset + index as i64), original);
            self.found.entry(client).or_insert(Found { count: 0, example }).count += repeated as u64;
        }
    }
}
