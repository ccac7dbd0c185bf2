//! A producer with a transactional id.
//!
//! It is often wrong, but never so that Kafka itself would leave a transaction hanging. So it keeps to one transaction
//! version, and writes a future epoch only where the coordinator is asked first.

use trial_node::{Rng, Span, Time};
use trial_wire::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use trial_wire::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use trial_wire::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest, GroupId,
    InitProducerIdRequest, TransactionalId, TxnOffsetCommitRequest,
};
use trial_wire::{ErrorCode, ResponseKind, StrBytes, TopicName};

use super::partitions::{Sent, Sequences, any_partition, marker, produce};
use super::{FIRST_LANE, Producer, Purpose, ask, mostly, version};
use crate::probe::walk::{Address, Ask, Turn};

/// Far above the ids that a run hands out.
pub(super) const NOBODY: i64 = 1 << 40;

#[derive(Clone, Debug)]
pub(super) struct Transactional {
    pub id: TransactionalId,
    pub producer: Option<Producer>,
    /// The producer before the last change, for retries.
    previous: Option<Producer>,
    /// The producer that InitProducerId has just given, until one of its batches is accepted.
    unused: Option<Producer>,
    /// True if the last answer ended a transaction.
    has_ended: bool,
    /// True if it uses transaction version 2.
    bumps_epoch: bool,
    /// True if the coordinator has refused the producer that seemed right.
    is_lost: bool,
    /// True if a transaction seems to be open.
    is_open: bool,
    sequences: Sequences,
    silent_until: Time,
}

impl Transactional {
    pub fn new(number: usize, turn: &mut Turn<'_>) -> Transactional {
        // A probe that was restarted must use the same version for the same id.
        let bumps_epoch = turn.transaction_version >= 2 && number > 0;
        let id = format!("{}-{number}-v{}", turn.topic.name.as_str(), 1 + u8::from(bumps_epoch));
        Transactional {
            id: TransactionalId(id.into()),
            producer: None,
            previous: None,
            unused: None,
            has_ended: false,
            bumps_epoch,
            is_lost: false,
            is_open: false,
            sequences: Sequences::default(),
            silent_until: Time::ZERO,
        }
    }

    pub fn is_awake(&self, now: Time) -> bool {
        self.silent_until <= now
    }

    /// Sometimes stays away until the transaction has timed out, or the id has expired.
    pub fn maybe_fall_silent(&mut self, turn: &mut Turn<'_>) {
        if turn.rng.chance(1, 8) {
            self.silent_until = turn.now.mono + Span::from_millis(turn.rng.between(1_000, 10_000));
        }
    }

    /// Draws first writes and stale markers for one partition, so that markers overtake verifications.
    ///
    /// A marker from before InitProducerId can end no transaction. Most writes leave a gap, so none begins.
    pub fn race(&mut self, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        let Some(own) =
            self.unused.filter(|own| own.epoch > 0 && !self.is_lost && self.producer == Some(*own))
        else {
            self.is_lost = false;
            return self.init(None, turn);
        };
        if !self.is_open && !self.bumps_epoch {
            return self.add_partitions(own, turn);
        }
        if turn.rng.chance(1, 3) {
            return marker(Producer { epoch: own.epoch - 1, ..own }, 0, 0, turn);
        }

        let producer = Producer { epoch: own.epoch + *turn.rng.pick(&[0, 0, 0, 0, -1, 1]), ..own };
        let first_sequence = turn.rng.below(8) as i32;
        let sent = Sent { partition: 0, producer, first_sequence, count: 1, is_transactional: true };
        produce(vec![sent], Some(self.id.clone()), self.produce_version(turn.rng), turn)
    }

    pub fn draw(&mut self, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        let Some(own) = self.producer else { return self.init(None, turn) };
        if std::mem::take(&mut self.is_lost) {
            return match turn.rng.below(4) {
                0 => self.init(None, turn),
                1 => self.init(Some(own), turn),
                _ => self.describe(turn),
            };
        }
        if let Some(asked) = self.sequences.catch_up(turn) {
            return asked;
        }

        let claim = self.claim(own, turn.rng);
        if std::mem::take(&mut self.has_ended) && turn.rng.chance(1, 3) {
            return self.end(*turn.rng.pick(&[own, self.previous.unwrap_or(own), claim]), turn);
        }

        let must_add = !self.is_open && !self.bumps_epoch;
        match turn.rng.below(100) {
            0..3 => self.init(None, turn),
            3..9 => self.init(Some(claim), turn),
            9..12 => self.describe(turn),
            12..20 => self.add_partitions(claim, turn),
            20..25 => self.add_offsets(claim, turn),
            25..35 => self.commit_offset(claim, turn),
            35..45 => self.end(claim, turn),
            45..50 => self.end(self.previous.unwrap_or(own), turn),
            50..62 if self.is_open => self.end(claim, turn),
            50..85 if must_add => self.add_partitions(claim, turn),
            _ => self.write(own, claim, turn),
        }
    }

    /// Returns the coordinator's error, if any.
    pub fn answered(&mut self, purpose: &Purpose, answer: &ResponseKind) -> Option<ErrorCode> {
        let Purpose::Call(claim) = purpose else {
            self.written(purpose, answer);
            return None;
        };
        let given = |id: i64, epoch| (id >= 0).then_some(Producer { id, epoch });
        let (code, given, is_open) = match answer {
            ResponseKind::InitProducerId(it) => {
                (it.error_code, given(it.producer_id.0, it.producer_epoch), false)
            }
            ResponseKind::EndTxn(it) => (it.error_code, given(it.producer_id.0, it.producer_epoch), false),
            ResponseKind::AddOffsetsToTxn(it) => (it.error_code, None, true),
            ResponseKind::AddPartitionsToTxn(it) => {
                let mut results =
                    it.results_by_topic_v3_and_below.iter().flat_map(|it| &it.results_by_partition);
                (results.next().map_or(0, |result| result.partition_error_code), None, true)
            }
            ResponseKind::DescribeTransactions(it) => {
                let it = it.transaction_states.first()?;
                (
                    it.error_code,
                    given(it.producer_id.0, it.producer_epoch),
                    it.transaction_state.as_str() == "Ongoing",
                )
            }
            _ => return None,
        };

        let error = ErrorCode::try_from_code(code);
        match error {
            None => {
                self.is_open = is_open;
                self.has_ended = matches!(answer, ResponseKind::EndTxn(_));
                if matches!(answer, ResponseKind::InitProducerId(_)) {
                    self.unused = given;
                }
                if given.is_some() && given != self.producer {
                    self.previous = std::mem::replace(&mut self.producer, given);
                }
            }
            Some(ErrorCode::TransactionalIdNotFound) => self.producer = None,
            Some(
                ErrorCode::ProducerFenced
                | ErrorCode::InvalidProducerEpoch
                | ErrorCode::InvalidProducerIdMapping,
            ) => {
                self.is_lost |= *claim == self.producer;
            }
            Some(_) => {}
        }
        error
    }

    fn written(&mut self, purpose: &Purpose, answer: &ResponseKind) {
        let Some(own) = self.producer else { return };
        self.sequences.answered(own, purpose, answer);
        if let ResponseKind::Produce(answer) = answer {
            let mut partitions = answer.responses.iter().flat_map(|topic| &topic.partition_responses);
            if partitions.any(|partition| partition.error_code == 0) {
                self.is_open |= self.bumps_epoch;
                self.unused = None;
            }
        }
    }

    /// Draws the producer that a request names. Three in four are the right one.
    pub fn claim(&self, own: Producer, rng: &mut Rng) -> Producer {
        match rng.below(24) {
            0 | 1 => self.previous.unwrap_or(own),
            2 => Producer { epoch: (own.epoch - rng.between(1, 2) as i16).max(0), ..own },
            3 => Producer { epoch: own.epoch.saturating_add(1), ..own },
            4 => {
                Producer { id: NOBODY, epoch: *rng.pick(&[own.epoch, (own.epoch - 1).max(0), i16::MAX - 1]) }
            }
            5 => Producer { epoch: i16::MAX - rng.below(3) as i16, ..own },
            _ => own,
        }
    }

    /// Now and then, names an id that is empty or unknown.
    pub fn name(&self, rng: &mut Rng) -> TransactionalId {
        match rng.below(30) {
            0 => TransactionalId::default(),
            1 => TransactionalId(StrBytes::from_static_str("nobody")),
            _ => self.id.clone(),
        }
    }

    fn group(turn: &Turn<'_>) -> GroupId {
        GroupId(format!("{}-offsets", turn.topic.name.as_str()).into())
    }

    pub fn init(&self, claim: Option<Producer>, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        // A first request on an older connection would be reported as the fault `late-init`.
        let claim = claim.or(self.producer.filter(|_| turn.lane != FIRST_LANE));
        if claim.is_none() && turn.lane != FIRST_LANE {
            return self.describe(turn);
        }

        let timeout_ms = turn.rng.between(1, 8) * turn.rng.between(1, 400);
        let request = init(self.id.clone(), claim, timeout_ms as i32);
        let version = version(turn.rng, if claim.is_some() { 3 } else { 0 }, 5);
        (ask(coordinator(&self.id, turn.rng), version, request), Purpose::Call(claim))
    }

    fn describe(&self, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        let request = DescribeTransactionsRequest::default().with_transactional_ids(vec![self.id.clone()]);
        (ask(coordinator(&self.id, turn.rng), 0, request), Purpose::Call(None))
    }

    fn add_partitions(&self, claim: Producer, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        let id = self.name(turn.rng);
        let to = coordinator(&id, turn.rng);
        let request = AddPartitionsToTxnRequest::default()
            .with_v3_and_below_transactional_id(id)
            .with_v3_and_below_producer_id(claim.id.into())
            .with_v3_and_below_producer_epoch(claim.epoch)
            .with_v3_and_below_topics(topics(true, turn));
        (ask(to, version(turn.rng, 0, 3), request), Purpose::Call(Some(claim)))
    }

    fn add_offsets(&self, claim: Producer, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        let id = self.name(turn.rng);
        let to = coordinator(&id, turn.rng);
        let request = AddOffsetsToTxnRequest::default()
            .with_transactional_id(id)
            .with_producer_id(claim.id.into())
            .with_producer_epoch(claim.epoch)
            .with_group_id(Self::group(turn));
        (ask(to, version(turn.rng, 0, 4), request), Purpose::Call(Some(claim)))
    }

    fn commit_offset(&self, claim: Producer, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        let offset =
            TxnOffsetCommitRequestPartition::default().with_committed_offset(turn.rng.below(9).cast_signed());
        let topic = TxnOffsetCommitRequestTopic::default()
            .with_name(turn.topic.name.clone())
            .with_partitions(vec![offset]);
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(self.id.clone())
            .with_group_id(Self::group(turn))
            .with_producer_id(claim.id.into())
            .with_producer_epoch(claim.epoch)
            .with_topics(vec![topic]);
        let version = version(turn.rng, 0, if self.bumps_epoch { 5 } else { 4 });
        (ask(Address::GroupCoordinator(Self::group(turn).0), version, request), Purpose::Ignore)
    }

    fn end(&self, claim: Producer, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        let id = self.name(turn.rng);
        let to = coordinator(&id, turn.rng);
        let request = EndTxnRequest::default()
            .with_transactional_id(id)
            .with_producer_id(claim.id.into())
            .with_producer_epoch(claim.epoch)
            .with_committed(turn.rng.chance(1, 2));
        let version = match self.bumps_epoch {
            true => 5,
            false => version(turn.rng, 0, if turn.transaction_version == 1 { 5 } else { 4 }),
        };

        // An old epoch is fenced in either transaction version, so it can try both without ending anything.
        let is_stale = self.producer.is_some_and(|own| own.id == claim.id && own.epoch > claim.epoch);
        let version = if is_stale && version == 4 && turn.transaction_version == 2 { 5 } else { version };
        (ask(to, version, request), Purpose::Call(Some(claim)))
    }

    fn write(&self, own: Producer, claim: Producer, turn: &mut Turn<'_>) -> (Ask, Purpose) {
        // An attempt in a far epoch would keep the partition from ordering the next ones.
        let claim = if claim.epoch > own.epoch.saturating_add(1) { own } else { claim };
        let partition = any_partition(turn);
        let mut batches = vec![self.sequences.draw(partition, claim, true, turn.rng)];
        let other = (partition + 1) % turn.topic.partitions.len() as i32;
        match turn.rng.below(20) {
            0..4 if other != partition => batches.push(self.sequences.draw(other, claim, true, turn.rng)),
            4 if other != partition => batches.push(self.sequences.draw(other, own, false, turn.rng)),
            5 | 6 => batches[0] = self.sequences.draw(partition, own, false, turn.rng),
            _ => {}
        }

        produce(batches, Some(self.name(turn.rng)), self.produce_version(turn.rng), turn)
    }

    fn produce_version(&self, rng: &mut Rng) -> i16 {
        if self.bumps_epoch && rng.chance(7, 8) { version(rng, 12, 13) } else { version(rng, 9, 11) }
    }
}

pub(super) fn init(id: TransactionalId, claim: Option<Producer>, timeout_ms: i32) -> InitProducerIdRequest {
    let Producer { id: producer_id, epoch } = claim.unwrap_or(Producer { id: -1, epoch: -1 });
    InitProducerIdRequest::default()
        .with_transactional_id(Some(id))
        .with_transaction_timeout_ms(timeout_ms)
        .with_producer_id(producer_id.into())
        .with_producer_epoch(epoch)
}

pub(super) fn coordinator(id: &TransactionalId, rng: &mut Rng) -> Address {
    mostly(Address::TransactionCoordinator(id.0.clone()), rng)
}

/// Draws partitions to add. Only a client may name an internal topic here, because a client is refused.
pub(super) fn topics(is_client: bool, turn: &mut Turn<'_>) -> Vec<AddPartitionsToTxnTopic> {
    let count = turn.topic.partitions.len() as i32;
    let topic =
        |name, partitions| AddPartitionsToTxnTopic::default().with_name(name).with_partitions(partitions);
    let named = |name| topic(TopicName(StrBytes::from_static_str(name)), vec![0]);
    let own = |partitions| topic(turn.topic.name.clone(), partitions);
    match turn.rng.below(24) {
        0 => Vec::new(),
        1 => vec![own(vec![0, count])],
        2 => vec![own(vec![0]), named("no-such-topic")],
        3 if is_client => vec![own(vec![0]), named("__consumer_offsets")],
        4..12 => vec![own(vec![turn.rng.below(count as u64) as i32])],
        _ => vec![own((0..count).collect())],
    }
}
