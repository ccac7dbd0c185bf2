//! Keeps a producer's sequence numbers, and builds its batches and markers.

use trial_node::Rng;
use trial_sorted::SortedMap;
use trial_wire::messages::describe_producers_request::TopicRequest;
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use trial_wire::messages::{
    DescribeProducersRequest, ProduceRequest, TransactionalId, WriteTxnMarkersRequest,
};
use trial_wire::{BatchBuilder, Compression, ErrorCode, ResponseKind};

use super::{Producer, Purpose, ask, mostly};
use crate::probe::walk::{Address, Ask, Turn};

/// More than a broker remembers.
const BATCHES_KEPT: usize = 7;

#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub partition: i32,
    pub producer: Producer,
    pub first_sequence: i32,
    pub count: i32,
    pub is_transactional: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Sequences {
    /// The latest accepted batches of each partition, oldest first.
    accepted: SortedMap<i32, Vec<Sent>>,
    /// A partition that has refused the sequence that seemed right.
    lost: Option<i32>,
}

impl Sent {
    fn next_sequence(&self) -> i32 {
        self.first_sequence.wrapping_add(self.count) & i32::MAX
    }
}

impl Sequences {
    /// Draws a batch. About two in three are the one that comes next.
    pub fn draw(&self, partition: i32, producer: Producer, is_transactional: bool, rng: &mut Rng) -> Sent {
        let earlier = self.accepted.get(&partition).map_or(&[][..], Vec::as_slice);
        let count = rng.between(1, 3) as i32;
        let first_sequence = self.expected(partition, producer);
        let next = Sent { partition, producer, first_sequence, count, is_transactional };

        match rng.below(20) {
            0..3 if !earlier.is_empty() => *rng.pick(earlier),
            3 if !earlier.is_empty() => Sent { count, ..*rng.pick(earlier) },
            4 if !earlier.is_empty() => {
                let first_sequence = rng.pick(earlier).next_sequence().wrapping_sub(count) & i32::MAX;
                Sent { first_sequence, ..next }
            }
            5 | 6 => Sent { first_sequence: next.next_sequence(), ..next },
            // A partition that does not know the producer takes any sequence, so this reaches the wrap.
            7..11 if earlier.is_empty() => Sent { first_sequence: i32::MAX - rng.below(4) as i32, ..next },
            _ => next,
        }
    }

    /// Asks a leader for the right sequence, if that has been lost.
    pub fn catch_up(&mut self, turn: &Turn<'_>) -> Option<(Ask, Purpose)> {
        let partition = self.lost.take()?;
        let topic = TopicRequest::default()
            .with_name(turn.topic.name.clone())
            .with_partition_indexes(vec![partition]);
        let request = DescribeProducersRequest::default().with_topics(vec![topic]);
        Some((ask(Address::Leader(partition), 0, request), Purpose::CatchUp(partition)))
    }

    /// Returns the producer's latest epoch, if the answer tells it.
    pub fn answered(&mut self, own: Producer, purpose: &Purpose, answer: &ResponseKind) -> Option<i16> {
        match (purpose, answer) {
            (Purpose::Write(batches), ResponseKind::Produce(answer)) => {
                let answers = answer.responses.iter().flat_map(|topic| &topic.partition_responses);
                for (sent, answer) in batches.iter().zip(answers).filter(|(sent, _)| sent.producer == own) {
                    self.written(*sent, answer.error_code);
                }
                None
            }
            (&Purpose::CatchUp(partition), ResponseKind::DescribeProducers(answer)) => {
                let active = &answer.topics.first()?.partitions.first()?.active_producers;
                let state = active.iter().find(|state| state.producer_id.0 == own.id)?;
                let producer = Producer { epoch: i16::try_from(state.producer_epoch).ok()?, ..own };
                let last = Sent {
                    partition,
                    producer,
                    first_sequence: state.last_sequence,
                    count: 1,
                    is_transactional: false,
                };
                self.accepted.insert(partition, Vec::from_iter((state.last_sequence >= 0).then_some(last)));
                Some(producer.epoch)
            }
            _ => None,
        }
    }

    fn written(&mut self, sent: Sent, code: i16) {
        let is_next = sent.first_sequence == self.expected(sent.partition, sent.producer);
        let accepted = self.accepted.entry(sent.partition).or_default();
        match ErrorCode::try_from_code(code) {
            None if is_next || accepted.is_empty() => {
                accepted.push(sent);
                accepted.drain(..accepted.len().saturating_sub(BATCHES_KEPT));
            }
            Some(ErrorCode::OutOfOrderSequenceNumber | ErrorCode::InvalidProducerEpoch) if is_next => {
                self.lost = Some(sent.partition);
            }
            _ => {}
        }
    }

    fn expected(&self, partition: i32, producer: Producer) -> i32 {
        let last = self.accepted.get(&partition).and_then(|batches| batches.last());
        last.filter(|last| last.producer == producer).map_or(0, Sent::next_sequence)
    }
}

pub(super) fn any_partition(turn: &mut Turn<'_>) -> i32 {
    turn.rng.below(turn.topic.partitions.len() as u64) as i32
}

/// Sends the batches to the leader of the first.
pub(super) fn produce(
    batches: Vec<Sent>,
    id: Option<TransactionalId>,
    version: i16,
    turn: &mut Turn<'_>,
) -> (Ask, Purpose) {
    let data = batches.iter().map(|sent| {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.producer(sent.producer.id, sent.producer.epoch, sent.first_sequence);
        if sent.is_transactional {
            batch.transactional();
        }
        (0..sent.count).for_each(|_| batch.push(turn.now.wall_ms, Some(b"k"), Some(b"v"), &[]));
        PartitionProduceData::default()
            .with_index(sent.partition)
            .with_records(Some(batch.build().bytes().clone()))
    });
    let topic = TopicProduceData::default().with_partition_data(data.collect());
    let topic = match version {
        13.. => topic.with_topic_id(turn.topic.id),
        _ => topic.with_name(turn.topic.name.clone()),
    };

    let request = ProduceRequest::default()
        .with_transactional_id(id)
        .with_acks(*turn.rng.pick(&[-1, -1, 1]))
        .with_timeout_ms(800)
        .with_topic_data(vec![topic]);
    let to = mostly(Address::Leader(batches[0].partition), turn.rng);
    (ask(to, version, request), Purpose::Write(batches))
}

/// Writes a marker by hand, as an operator does. It may name a second partition, which need not exist.
pub(super) fn marker(
    producer: Producer,
    coordinator_epoch: i32,
    partition: i32,
    turn: &mut Turn<'_>,
) -> (Ask, Purpose) {
    let mut partitions = vec![partition];
    partitions
        .extend(Some(turn.rng.below(4) as i32).filter(|other| *other != partition && turn.rng.chance(1, 2)));
    let topic = WritableTxnMarkerTopic::default()
        .with_name(turn.topic.name.clone())
        .with_partition_indexes(partitions);
    let marker = WritableTxnMarker::default()
        .with_producer_id(producer.id.into())
        .with_producer_epoch(producer.epoch)
        .with_coordinator_epoch(coordinator_epoch)
        .with_transaction_result(turn.rng.chance(1, 2))
        .with_topics(vec![topic]);

    let request = WriteTxnMarkersRequest::default().with_markers(vec![marker]);
    (ask(mostly(Address::Leader(partition), turn.rng), 1, request), Purpose::Ignore)
}
