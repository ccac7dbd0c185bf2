//! Writes one coordinator's records to its partition.
//!
//! Records are replayed at once, but non-transactional ones may linger in a batch before they are appended.

use trial_coordinator::{Coordinator, CoordinatorRecord, LogRecord};
use trial_node::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Span, Time, TopicIdPartition};
use trial_wire::batch::HEADER_LEN;
use trial_wire::{BatchBuilder, Compression, ErrorCode};

use super::RuntimeContext;

/// The coordinator of one partition.
#[derive(Clone, Debug)]
pub(super) struct Shard<C> {
    pub coordinator: C,
    pub tp: TopicIdPartition,
    pub leader_epoch: LeaderEpoch,
    pub loading: bool,
    /// All records below this offset have been replayed, including those that linger.
    pub applied: Offset,
    /// This shard's entry in `Runtime::deadlines`.
    pub due: Option<Time>,
    /// True if replayed records could not be appended, so that the coordinator must be loaded again.
    pub diverged: bool,
    /// The lingering records, and the time to append them.
    lingering: Option<(BatchBuilder, Time)>,
}

impl<C: Coordinator> Shard<C> {
    /// Creates a shard that has yet to load its log from `start`.
    pub fn new(coordinator: C, tp: TopicIdPartition, leader_epoch: LeaderEpoch, start: Offset) -> Shard<C> {
        Shard {
            coordinator,
            tp,
            leader_epoch,
            loading: true,
            applied: start,
            due: None,
            diverged: false,
            lingering: None,
        }
    }

    /// The time at which the lingering records are due, if there are any.
    pub fn flush_at(&self) -> Option<Time> {
        self.lingering.as_ref().map(|(_, at)| *at)
    }

    /// Writes records atomically and replays them on the coordinator. Returns the offset after the last.
    pub fn write(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        records: &[CoordinatorRecord],
        transaction: Option<(ProducerId, ProducerEpoch)>,
        linger: Span,
    ) -> Result<Offset, ErrorCode> {
        let lingers = transaction.is_none() && linger > Span::ZERO && self.make_room(context, records)?;
        let timestamp = context.now.wall_ms;
        if lingers {
            let empty = || (BatchBuilder::new(Compression::None), context.now.mono + linger);
            push(&mut self.lingering.get_or_insert_with(empty).0, timestamp, records);
        } else {
            self.flush(context)?;
            let mut batch = BatchBuilder::new(Compression::None);
            if let Some((producer_id, producer_epoch)) = transaction {
                batch.producer(producer_id.0, producer_epoch.0, -1).transactional();
            }
            push(&mut batch, timestamp, records);
            let info = context.replicate(|replicas, ctx| {
                replicas.append_own(ctx, self.tp, &batch.build(), self.leader_epoch)
            })?;
            self.applied = info.first_offset;
        }

        for CoordinatorRecord { key, value } in records {
            let record = LogRecord { offset: self.applied, transaction, key, value: value.as_deref() };
            self.coordinator.replay(record).expect("a coordinator can replay its own records");
            self.applied += 1;
        }
        Ok(self.applied)
    }

    /// Appends the lingering records.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER if the shard has diverged from its log.
    pub fn flush(&mut self, context: &mut RuntimeContext<'_, '_>) -> Result<(), ErrorCode> {
        if let Some((batch, _)) = self.lingering.take() {
            let appended = context.replicate(|replicas, ctx| {
                replicas.append_admitted(ctx, self.tp, &batch.build(), self.leader_epoch)
            });
            self.diverged |= appended.map(|info| info.last_offset + 1) != Ok(self.applied);
        }
        if self.diverged { Err(ErrorCode::NotLeaderOrFollower) } else { Ok(()) }
    }

    /// Flushes if `records` do not fit into the lingering batch. Returns false if the log might reject them:
    /// a replay cannot be undone, so they must be appended first.
    fn make_room(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        records: &[CoordinatorRecord],
    ) -> Result<bool, ErrorCode> {
        let Some(size_max) = context.replicas.admits_own(self.tp) else { return Ok(false) };
        let bound = |CoordinatorRecord { key, value }: &CoordinatorRecord| {
            BatchBuilder::record_size_bound(Some(key), value.as_deref(), &[])
        };
        let size: usize = records.iter().map(bound).sum();
        if self.lingering.as_ref().is_some_and(|(batch, _)| batch.uncompressed_size() + size > size_max) {
            self.flush(context)?;
        }
        Ok(!self.diverged && HEADER_LEN + size <= size_max)
    }
}

fn push(batch: &mut BatchBuilder, timestamp: i64, records: &[CoordinatorRecord]) {
    for CoordinatorRecord { key, value } in records {
        batch.push(timestamp, Some(key), value.as_deref(), &[]);
    }
}
