//! Finds the acknowledged records of external clients that the cluster has lost.
//!
//! These records have no ids. But a leader writes each offset once per epoch, so a record is still there if the present
//! leader has a batch of that epoch at its offset. As for Trial's own clients, a record counts from when its
//! acknowledgement reaches the client, from its send with `acks=0`, and from its commit in a transaction.

use bytes::{Buf, BufMut, BytesMut};
use trial_log::{FixedSize, PagedList};
use trial_node::view::BatchView;
use trial_node::{
    ConnId, LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, Span, Swap, Time, TopicPartition,
};
use trial_sorted::{Sort, SortedMap};
use trial_wire::messages::{ProduceRequest, ProduceResponse};
use trial_wire::{Batch, RequestKind, ResponseKind};

use crate::Checkers;
use crate::client::History;
use crate::model::{Change, ClusterModel, Replica, Slot};

/// Adjoining batches share an entry for this long, which is how exactly a loss is dated.
const ENTRY_SPAN: Span = Span::from_secs(1);
/// While a session lasts, a batch with `acks=0` counts as lost if no leader has appended it after this time.
const OVERDUE: Span = Span::from_secs(30);
/// After this time only the count of such a batch is kept, so that a client whose writes all fail does not fill the memory.
const GIVEN_UP: Span = Span::from_secs(900);

/// Acknowledged records of external clients that are missing from one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutsideLoss {
    /// The partition.
    pub tp: TopicPartition,
    /// The offset of the first record. It is unknown if no leader appended them.
    pub offset: Offset,
    /// The number of records.
    pub count: u64,
    /// The broker that they were sent to.
    pub broker: NodeId,
    /// The producer's `acks`.
    pub acks: i16,
    /// The time of the first acknowledgement.
    pub from: Time,
    /// The time of the last acknowledgement.
    pub to: Time,
}

/// Records at consecutive offsets that one leader has acknowledged.
#[derive(Clone, Copy, Debug)]
struct Acked {
    start: Offset,
    end: Offset,
    epoch: LeaderEpoch,
    broker: NodeId,
    acks: i16,
    from: Time,
    to: Time,
}

/// A batch that was sent with `acks=0`, and that no leader has appended yet.
#[derive(Clone, Copy, Debug)]
struct Sent {
    at: Time,
    broker: NodeId,
    records: u64,
}

/// The partition and the checksum of a [`Sent`] batch, and a number that tells equal batches apart.
type SentKey = (Slot, u32, u64);

#[derive(Clone, Copy, Debug)]
struct Connection {
    broker: NodeId,
    /// That of its last Produce request. A producer never changes it.
    acks: i16,
    /// The producer whose commit awaits its answer.
    committing: Option<(ProducerId, ProducerEpoch)>,
}

#[derive(Clone, Debug, Default)]
struct Ledger {
    acked: PagedList<Acked>,
    /// The entry that may still grow.
    last: Option<Acked>,
    /// The number of lost records at the last look.
    lost: u64,
    /// The leader's epoch at that look, unless something has happened since that may have lost more.
    counted_in: Option<LeaderEpoch>,
}

/// The acknowledgements that external clients have got.
#[derive(Clone, Debug, Default)]
pub(crate) struct OutsideAcks {
    connections: SortedMap<ConnId, Connection>,
    ledgers: SortedMap<Slot, Ledger>,
    /// The records of each open transaction.
    uncommitted: SortedMap<(ProducerId, ProducerEpoch), Vec<(Slot, Acked)>>,
    sent: SortedMap<SentKey, Sent>,
    sends: u64,
    /// The checksums in the last request with `acks=0` that each broker got. A broker that recompresses or stamps a
    /// batch changes its checksum.
    received: SortedMap<NodeId, Vec<(Slot, u32)>>,
    given_up: Vec<OutsideLoss>,
    next_sweep: Time,
    swap: Option<Swap>,
}

impl OutsideAcks {
    fn request(&mut self, at: Time, model: &ClusterModel, conn: ConnId, request: &RequestKind) {
        let Some(connection) = self.connections.get_mut(&conn) else { return };

        match request {
            RequestKind::Produce(produce) => {
                connection.acks = produce.acks;
                if produce.acks == 0 {
                    let broker = connection.broker;
                    self.sent_without_acks(at, model, broker, produce);
                }
            }
            RequestKind::EndTxn(end) => {
                let producer = (ProducerId(end.producer_id.0), ProducerEpoch(end.producer_epoch));
                connection.committing = end.committed.then_some(producer);
                if !end.committed {
                    self.uncommitted.remove(&producer);
                }
            }
            _ => {}
        }
    }

    fn sent_without_acks(
        &mut self,
        at: Time,
        model: &ClusterModel,
        broker: NodeId,
        produce: &ProduceRequest,
    ) {
        for (slot, crc, records) in batches(model, produce) {
            self.sends += 1;
            self.sent.insert((slot, crc, self.sends), Sent { at, broker, records });
        }

        if at >= self.next_sweep {
            self.next_sweep = at + GIVEN_UP;
            let old = self.never_appended(model, |sent| sent.at + GIVEN_UP <= at);
            self.given_up.extend(old);
            self.sent.retain(|_, sent| at < sent.at + GIVEN_UP);
        }
    }

    /// Takes note of a request that reaches a broker, from any client.
    #[inline]
    pub(crate) fn received(&mut self, model: &ClusterModel, broker: NodeId, request: &RequestKind) {
        let RequestKind::Produce(produce) = request else { return };

        if produce.acks == 0 && !self.sent.is_empty() {
            self.received.insert(broker, batches(model, produce).map(|(slot, crc, _)| (slot, crc)).collect());
        } else {
            self.received.remove(&broker);
        }
    }

    fn response(&mut self, at: Time, model: &ClusterModel, conn: ConnId, response: &ResponseKind) {
        let Some(connection) = self.connections.get(&conn).copied() else { return };

        match response {
            ResponseKind::Produce(produce) => self.acknowledged(at, model, connection, produce),
            ResponseKind::EndTxn(end) if end.error_code == 0 => {
                let committed = connection.committing.and_then(|producer| self.uncommitted.remove(&producer));
                for (slot, acked) in committed.unwrap_or_default() {
                    self.add(slot, acked);
                }
            }
            _ => {}
        }
    }

    fn acknowledged(
        &mut self,
        at: Time,
        model: &ClusterModel,
        connection: Connection,
        response: &ProduceResponse,
    ) {
        let Connection { broker, acks, .. } = connection;

        for topic in &response.responses {
            for answer in topic.partition_responses.iter().filter(|answer| answer.error_code == 0) {
                let Some(slot) = model.addressed(&topic.name, topic.topic_id, answer.index) else { continue };
                let Some(replica) = model.replicas(slot).get(broker) else { continue };
                let offset = Offset(answer.base_offset);
                let Some(batch) = replica.batches.from(offset).next().filter(|it| it.base_offset == offset)
                else {
                    continue;
                };

                if self.swap.is_none() {
                    self.swap = replica.batches.swap().cloned();
                }
                let acked = Acked::of(&batch, broker, acks, at);
                if batch.transactional {
                    self.hold_until_commit(&batch, slot, acked);
                } else {
                    self.add(slot, acked);
                }
            }
        }
    }

    fn hold_until_commit(&mut self, batch: &BatchView, slot: Slot, acked: Acked) {
        let producer = (batch.producer_id, batch.producer_epoch);
        if !self.uncommitted.contains_key(&producer) {
            // A new epoch has ended what the earlier ones left open.
            self.uncommitted
                .retain(|(id, epoch), _| *id != batch.producer_id || *epoch > batch.producer_epoch);
        }

        let held = self.uncommitted.entry(producer).or_default();
        if !held.last_mut().is_some_and(|(last_slot, last)| *last_slot == slot && last.absorb(&acked)) {
            held.push((slot, acked));
        }
    }

    /// Follows a replica's change, in which a leader may have appended batches that were sent with `acks=0`.
    #[inline]
    pub(crate) fn replica_changed(&mut self, change: &Change<'_>) {
        let head = &change.now.head;
        if !head.leader {
            return;
        }

        if change.truncated_to.is_some()
            && let Some(ledger) = self.ledgers.get_mut(&change.slot)
        {
            ledger.counted_in = None;
        }

        if self.sent.is_empty() {
            return;
        }
        if self.swap.is_none() {
            self.swap = change.now.batches.swap().cloned();
        }
        for batch in change.appended.iter().filter(|batch| batch.leader_epoch == head.leader_epoch) {
            if let Some(sent) = self.take_sent(change.slot, change.broker, &batch) {
                self.add(change.slot, Acked::of(&batch, change.broker, 0, sent.at));
            }
        }
    }

    fn take_sent(&mut self, slot: Slot, broker: NodeId, batch: &BatchView) -> Option<Sent> {
        let received = self.received.get_mut(&broker).and_then(|received| {
            let place = received.iter().position(|(to, _)| *to == slot)?;
            Some(received.swap_remove(place))
        });
        let checksums = [Some(batch.crc), received.map(|(_, crc)| crc)];

        let key = checksums.into_iter().flatten().find_map(|crc| {
            let mut equal = self.sent.range((slot, crc, 0)..=(slot, crc, u64::MAX));
            equal.find(|(_, sent)| sent.broker == broker).map(|(key, _)| *key)
        })?;
        self.sent.remove(&key)
    }

    fn add(&mut self, slot: Slot, acked: Acked) {
        let ledger = self.ledgers.entry(slot).or_default();
        // A deposed leader may go on acknowledging.
        ledger.counted_in.take_if(|epoch| acked.epoch < *epoch);

        if !ledger.last.as_mut().is_some_and(|last| last.absorb(&acked)) {
            ledger.acked.swap_to(self.swap.as_ref());
            ledger.acked.extend(ledger.last.replace(acked));
        }
    }

    /// Lists the batches with `acks=0` that no leader has appended, as far as they are chosen.
    fn never_appended(&self, model: &ClusterModel, is_chosen: impl Fn(&Sent) -> bool) -> Vec<OutsideLoss> {
        let mut chosen = Vec::from_iter(self.sent.iter().filter(|(_, sent)| is_chosen(sent)));
        chosen.stable_sort_by_key(|((slot, _, number), _)| (*slot, *number));

        let mut losses = Vec::new();
        for (&(slot, ..), &Sent { at, broker, records }) in chosen {
            if model.exists(slot) {
                let tp = model.committed(slot).0.clone();
                let loss = OutsideLoss {
                    tp,
                    offset: Offset::UNKNOWN,
                    count: records,
                    broker,
                    acks: 0,
                    from: at,
                    to: at,
                };
                loss.add_to(&mut losses);
            }
        }
        losses
    }

    fn unwritten(&self, model: &ClusterModel, history: &History, sent_by: Time) -> Vec<OutsideLoss> {
        let mut losses =
            [self.given_up.clone(), self.never_appended(model, |sent| sent.at <= sent_by)].concat();
        losses.retain(|loss| !history.is_deleted(&loss.tp.topic));
        losses
    }
}

impl Ledger {
    /// Compares the acknowledgements with the leader's log. Returns `None` while there is no leader.
    fn losses(&self, model: &ClusterModel, history: &History, slot: Slot) -> Option<Vec<OutsideLoss>> {
        let leader = model.leader(slot)?;
        let (tp, _) = model.committed(slot);
        let removable = history.slot(tp).map(|slot| &history.partition(slot).1.removable);
        // The local log says nothing about records that are only in the object store.
        let remote = leader.head.earliest_offset..leader.head.log_start_offset;
        let is_excused = |offset| remote.contains(&offset) || removable.is_some_and(|it| it.has(offset));
        let removed_below = removable.map_or(Offset::ZERO, |it| it.below);

        let mut losses = Vec::new();
        for acked in self.acked.iter().chain(self.last).filter(|acked| acked.end > removed_below) {
            let Acked { broker, acks, from, to, .. } = acked;
            let mut missing = acked.missing_from(leader).filter(|offset| !is_excused(*offset));
            if let Some(offset) = missing.next() {
                let count = 1 + missing.count() as u64;
                OutsideLoss { tp: tp.clone(), offset, count, broker, acks, from, to }.add_to(&mut losses);
            }
        }
        Some(losses)
    }
}

impl OutsideLoss {
    fn add_to(self, losses: &mut Vec<OutsideLoss>) {
        let continues = |last: &OutsideLoss| {
            let adjoins = match self.offset {
                Offset::UNKNOWN => last.offset == Offset::UNKNOWN && self.from <= last.to + OVERDUE,
                offset => last.offset + last.count as i64 == offset,
            };
            adjoins && (&last.tp, last.broker, last.acks) == (&self.tp, self.broker, self.acks)
        };

        match losses.last_mut() {
            Some(last) if continues(last) => {
                last.count += self.count;
                last.to = last.to.max(self.to);
            }
            _ => losses.push(self),
        }
    }
}

impl Acked {
    fn of(batch: &BatchView, broker: NodeId, acks: i16, at: Time) -> Acked {
        let (start, end) = (batch.base_offset, batch.last_offset + 1);
        Acked { start, end, epoch: batch.leader_epoch, broker, acks, from: at, to: at }
    }

    /// Takes in `next` if it follows directly. Returns true if it did.
    fn absorb(&mut self, next: &Acked) -> bool {
        let follows = (self.end, self.epoch, self.broker, self.acks)
            == (next.start, next.epoch, next.broker, next.acks)
            && next.to <= self.from + ENTRY_SPAN;
        if follows {
            self.end = next.end;
            self.to = self.to.max(next.to);
        }
        follows
    }

    /// Lists the offsets at which a log has no batch of this epoch.
    fn missing_from(self, log: &Replica) -> impl Iterator<Item = Offset> {
        let kept =
            log.batches.range(self.start, self.end).filter(move |batch| batch.leader_epoch == self.epoch);
        let kept = kept.map(|batch| (batch.base_offset, batch.last_offset + 1)).chain([(self.end, self.end)]);

        let mut from = self.start;
        kept.flat_map(move |(start, end)| (std::mem::replace(&mut from, end).0..start.0).map(Offset))
    }
}

impl FixedSize for Acked {
    const SIZE: usize = 42;

    fn encode(&self, out: &mut BytesMut) {
        out.put_i64(self.start.0);
        out.put_i64(self.end.0);
        out.put_i32(self.epoch.0);
        out.put_i32(self.broker.0);
        out.put_i16(self.acks);
        out.put_u64(self.from.0);
        out.put_u64(self.to.0);
    }

    fn decode(mut bytes: &[u8]) -> Option<Acked> {
        Some(Acked {
            start: Offset(bytes.get_i64()),
            end: Offset(bytes.get_i64()),
            epoch: LeaderEpoch(bytes.get_i32()),
            broker: NodeId(bytes.get_i32()),
            acks: bytes.get_i16(),
            from: Time(bytes.get_u64()),
            to: Time(bytes.get_u64()),
        })
    }
}

/// Lists the partition, the checksum and the number of records of each batch that is for an existing partition.
fn batches(model: &ClusterModel, produce: &ProduceRequest) -> impl Iterator<Item = (Slot, u32, u64)> {
    produce.topic_data.iter().flat_map(move |topic| {
        topic.partition_data.iter().filter_map(move |partition| {
            let slot = model.addressed(&topic.name, topic.topic_id, partition.index)?;
            let header = Batch::peek(partition.records.as_ref()?).ok()?;
            Some((slot, header.crc, u64::try_from(header.record_count).ok().filter(|count| *count > 0)?))
        })
    })
}

impl Checkers {
    /// Starts to follow the acknowledgements on an external client's connection to a broker.
    pub fn outside_connected(&mut self, conn: ConnId, broker: NodeId) {
        let connection = Connection { broker, acks: -1, committing: None };
        self.outside_acks.get_or_insert_default().connections.insert(conn, connection);
    }

    /// Takes note of a request on such a connection.
    pub fn outside_requested(&mut self, at: Time, conn: ConnId, request: &RequestKind) {
        if let Some(acks) = &mut self.outside_acks {
            acks.request(at, &self.model, conn, request);
        }
    }

    /// Takes note of a response that reaches an external client.
    pub fn outside_answered(&mut self, at: Time, conn: ConnId, response: &ResponseKind) {
        if let Some(acks) = &mut self.outside_acks {
            acks.response(at, &self.model, conn, response);
        }
    }

    /// Forgets an external client's connection.
    pub fn outside_closed(&mut self, conn: ConnId) {
        if let Some(acks) = &mut self.outside_acks {
            acks.connections.remove(&conn);
        }
    }

    /// Lists the acknowledged records of external clients that are missing from fully audited partitions.
    pub fn outside_losses(&self) -> Vec<OutsideLoss> {
        let Some(acks) = &self.outside_acks else { return Vec::new() };

        let existing = acks.ledgers.iter().filter(|(slot, _)| self.model.exists(**slot));
        let dropped = existing.filter_map(|(slot, ledger)| ledger.losses(&self.model, &self.history, *slot));
        let mut losses = Vec::from_iter(dropped.flatten());
        losses.extend(acks.unwritten(&self.model, &self.history, Time::MAX));

        losses.retain(|loss| self.history.is_audited(&loss.tp));
        losses.stable_sort_by_key(|loss| loss.from);
        losses
    }

    /// Counts those that are missing now, before any audit. A partition without a leader keeps its last count.
    pub fn outside_lost_so_far(&mut self, now: Time) -> u64 {
        let Some(acks) = &mut self.outside_acks else { return 0 };
        let total = |losses: &[OutsideLoss]| losses.iter().map(|loss| loss.count).sum::<u64>();

        let mut lost =
            total(&acks.unwritten(&self.model, &self.history, Time(now.0.saturating_sub(OVERDUE.0))));
        for (slot, ledger) in acks.ledgers.iter_mut().filter(|(slot, _)| self.model.exists(**slot)) {
            let epoch = self.model.leader(*slot).map(|leader| leader.head.leader_epoch);
            if ledger.counted_in != epoch
                && let Some(losses) = ledger.losses(&self.model, &self.history, *slot)
            {
                ledger.lost = total(&losses);
                ledger.counted_in = epoch;
            }
            lost += ledger.lost;
        }
        lost
    }
}
