//! Loses Produce responses, and keeps what is written again out of the log.
//!
//! The lost response becomes REQUEST_TIMED_OUT. That tells the producer the same as a closed connection, and fails no other request.
//! A record that is kept out gets a success, and the producer's later sequence numbers are lowered to close the gap.

use bytes::Bytes;
use trial_node::{ConnId, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::produce_response::PartitionProduceResponse;
use trial_wire::messages::{EndTxnRequest, ProduceRequest, ProduceResponse};
use trial_wire::{Batch, BatchBuilder, ErrorCode, Header, Record, refusal};

use super::story::{Story, Write};
use super::{is_same, records_of};
use crate::names::TopicNames;

/// The time for which a producer may take to retry. After that, the same record is a new one.
const RETRY_TIME: Span = Span::from_secs(10);

/// Says whether a record of this producer id is a provoked duplicate.
pub(super) type IsRepeat<'a> = &'a mut dyn FnMut(&Write, i64) -> bool;

/// The Produce requests of all connections.
#[derive(Default)]
pub(super) struct Writes {
    pub resent: Vec<Resent>,
    unanswered: SortedMap<(ConnId, i32), Exchange>,
    unconfirmed: Vec<Sent>,
    /// The number of records that were taken out of each sequence.
    gaps: SortedMap<Sequence, i32>,
    /// For each producer id with an open transaction, whether any of its records has reached the log.
    transactions: SortedMap<i64, bool>,
    ends: SortedMap<TopicPartition, i64>,
}

/// A retry that would have been written twice.
pub(super) struct Resent {
    /// The index of its first record in the story.
    pub index: usize,
    pub client_id: String,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Sequence {
    producer_id: i64,
    epoch: i16,
    partition: TopicPartition,
}

/// A request that waits for its response.
#[derive(Default)]
struct Exchange {
    loses_response: bool,
    sent: Vec<Sent>,
    /// The offset to give for each batch that the broker does not get whole.
    offsets: SortedMap<TopicPartition, i64>,
    /// The answers for the batches that it does not get at all.
    forged: ProduceResponse,
}

/// A batch that has gone to the broker.
struct Sent {
    at: Time,
    client_id: String,
    partition: TopicPartition,
    /// The records that have not come again.
    records: Vec<Record>,
    /// The offset of the first of those, once it is known.
    offset: i64,
    /// The indexes of its records in the story.
    indexes: Vec<usize>,
}

/// The sender of a request.
pub(super) struct Sender<'a> {
    pub at: Time,
    pub conn: ConnId,
    pub correlation_id: i32,
    pub client_id: &'a str,
    pub loses_response: bool,
}

impl Writes {
    /// Returns true while a producer has yet to retry.
    pub fn awaits_retry(&self) -> bool {
        !self.unconfirmed.is_empty() || self.unanswered.values().any(|it| it.loses_response)
    }

    /// Lists the clients that have not retried a response that this test has lost.
    pub fn without_retry(&self) -> Vec<String> {
        self.unconfirmed.iter().filter(|it| !it.indexes.is_empty()).map(|it| it.client_id.clone()).collect()
    }

    /// Forgets the indexes of a story that has ended.
    pub fn forget_story(&mut self) {
        let in_flight = self.unanswered.values_mut().flat_map(|it| &mut it.sent);
        in_flight.chain(&mut self.unconfirmed).for_each(|sent| sent.indexes.clear());
        self.resent.clear();
    }

    pub fn request(
        &mut self,
        sender: &Sender<'_>,
        produce: &mut ProduceRequest,
        is_repeat: IsRepeat<'_>,
        names: &TopicNames,
        story: &mut Story,
    ) {
        self.unconfirmed.retain(|sent| sender.at.since(sent.at) < RETRY_TIME);
        let mut exchange = Exchange { loses_response: sender.loses_response, ..Exchange::default() };

        let mut emptied = produce.topic_data.clone();
        for (topic, gone) in produce.topic_data.iter_mut().zip(&mut emptied) {
            let mut kept = SortedSet::new();
            for data in &mut topic.partition_data {
                let partition = names.partition(&topic.name, topic.topic_id, data.index);
                let Ok(batch) = Batch::parse(data.records.clone().unwrap_or_default()) else {
                    kept.insert(data.index);
                    continue;
                };
                data.records = self.batch(sender, partition, &batch, is_repeat, story, &mut exchange);
                kept.extend(data.records.as_ref().map(|_| data.index));
            }
            topic.partition_data.retain(|data| kept.contains(&data.index));
            gone.partition_data.retain(|data| !kept.contains(&data.index));
        }
        produce.topic_data.retain(|topic| !topic.partition_data.is_empty());
        emptied.retain(|topic| !topic.partition_data.is_empty());

        exchange.forged = refusal::produce(&emptied, ErrorCode::RequestTimedOut);
        if produce.acks != 0 {
            self.unanswered.insert((sender.conn, sender.correlation_id), exchange);
        }
    }

    pub fn response(
        &mut self,
        key: (ConnId, i32),
        response: &mut ProduceResponse,
        names: &TopicNames,
        story: &mut Story,
    ) {
        let Some(mut exchange) = self.unanswered.remove(&key) else { return };
        for mut topic in std::mem::take(&mut exchange.forged.responses) {
            topic.partition_responses.iter_mut().for_each(|answer| answer.error_code = 0);
            match response
                .responses
                .iter_mut()
                .find(|it| (&it.name, it.topic_id) == (&topic.name, topic.topic_id))
            {
                Some(known) => known.partition_responses.extend(topic.partition_responses),
                None => response.responses.push(topic),
            }
        }

        for topic in &mut response.responses {
            for answer in topic.partition_responses.iter_mut().filter(|it| it.error_code == 0) {
                let partition = names.partition(&topic.name, topic.topic_id, answer.index);
                if let Some(sent) = exchange.sent.extract_if(.., |it| it.partition == partition).next() {
                    self.written(sent, answer, exchange.loses_response, story);
                }
                answer.base_offset = exchange.offsets.get(&partition).copied().unwrap_or(answer.base_offset);
            }
        }
    }

    /// A coordinator refuses to commit a transaction without records, so that one is aborted.
    pub fn ending_transaction(&mut self, end: &mut EndTxnRequest) {
        end.committed &= self.transactions.remove(&end.producer_id.0) != Some(false);
    }

    /// Notes that a transaction has more than records, so that it must commit.
    pub fn sent_offsets(&mut self, producer: i64) {
        self.transactions.insert(producer, true);
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.unanswered.retain(|(own, _), _| *own != conn);
    }

    /// Returns the part of a batch that goes to the broker.
    fn batch(
        &mut self,
        sender: &Sender<'_>,
        partition: TopicPartition,
        batch: &Batch,
        is_repeat: IsRepeat<'_>,
        story: &mut Story,
        exchange: &mut Exchange,
    ) -> Option<Bytes> {
        let header = *batch.header();
        let producer = Sequence {
            producer_id: header.producer_id,
            epoch: header.producer_epoch,
            partition: partition.clone(),
        };
        let sequence = header.base_sequence.wrapping_sub(self.gaps.get(&producer).copied().unwrap_or(0));
        let mut records = records_of(batch);
        let count = records.len();
        self.take_retry(sender, &partition, &mut records, exchange);

        let write = |record: &Record| Write {
            at: sender.at,
            conn: sender.conn,
            partition: partition.clone(),
            offset: None,
            record: record.clone(),
        };
        records.retain(|record| !is_repeat(&write(record), header.producer_id));
        if records.is_empty() && count > 0 {
            let end = self.ends.get(&partition).copied().unwrap_or(0);
            exchange.offsets.entry(partition.clone()).or_insert(end);
        }
        if header.producer_id >= 0 && records.len() < count {
            *self.gaps.entry(producer).or_default() += (count - records.len()) as i32;
        }
        if header.is_transactional() {
            *self.transactions.entry(header.producer_id).or_default() |= !records.is_empty();
        }

        let bytes = match records.len() {
            kept if kept == count => with_sequence(batch, sequence),
            0 => return None,
            _ => rebuilt(&header, sequence, &records),
        };
        let indexes = records.iter().filter_map(|record| story.wrote(write(record))).collect();
        let client_id = sender.client_id.to_owned();
        exchange.sent.push(Sent { at: sender.at, client_id, partition, records, offset: 0, indexes });
        Some(bytes)
    }

    /// Takes out the records that are in the log already.
    fn take_retry(
        &mut self,
        sender: &Sender<'_>,
        partition: &TopicPartition,
        records: &mut Vec<Record>,
        exchange: &mut Exchange,
    ) {
        let is_own = |sent: &Sent| sent.partition == *partition && sent.client_id == sender.client_id;

        // A client may join a retry with newer records, or split it.
        for sent in self.unconfirmed.iter_mut().filter(|sent| is_own(sent)) {
            let repeated =
                sent.records.iter().zip(&*records).take_while(|(own, again)| is_same(own, again)).count();
            if repeated == 0 {
                continue;
            }
            exchange.offsets.entry(partition.clone()).or_insert(sent.offset);
            let client_id = sent.client_id.clone();
            self.resent.extend(sent.indexes.first().map(|&index| Resent { index, client_id }));

            records.drain(..repeated);
            sent.records.drain(..repeated);
            sent.offset += repeated as i64;
            sent.indexes.clear();
        }
        self.unconfirmed.retain(|sent| !sent.records.is_empty());
    }

    fn written(
        &mut self,
        sent: Sent,
        answer: &mut PartitionProduceResponse,
        is_lost: bool,
        story: &mut Story,
    ) {
        let offset = answer.base_offset;
        self.ends.insert(sent.partition.clone(), offset + sent.records.len() as i64);
        for (own, index) in (offset..).zip(&sent.indexes) {
            story.writes[*index].offset = Some(own);
        }

        if is_lost {
            (answer.error_code, answer.base_offset) = (ErrorCode::RequestTimedOut.code(), -1);
            self.unconfirmed.push(Sent { offset, ..sent });
        }
    }
}

fn with_sequence(batch: &Batch, sequence: i32) -> Bytes {
    let Header { producer_id, producer_epoch, base_sequence, .. } = *batch.header();
    if sequence == base_sequence {
        return batch.bytes().clone();
    }
    batch.renumbered(producer_id, producer_epoch, sequence).bytes().clone()
}

fn rebuilt(header: &Header, sequence: i32, records: &[Record]) -> Bytes {
    let mut builder = BatchBuilder::new(header.compression());
    builder.producer(header.producer_id, header.producer_epoch, sequence);
    if header.is_transactional() {
        builder.transactional();
    }

    for record in records {
        let headers =
            record.headers.iter().map(|(name, value)| (&name[..], value.as_deref().unwrap_or_default()));
        builder.push(
            record.timestamp,
            record.key.as_deref(),
            record.value.as_deref(),
            &Vec::from_iter(headers),
        );
    }
    builder.build().bytes().clone()
}
