//! The rules for what a fetch gets from one partition.

use trial_node::{Disk, NodeId, Offset, TopicIdPartition};
use trial_wire::messages::fetch_response::PartitionData;
use trial_wire::{Batch, ErrorCode, Header, StrBytes};

use super::replicas::Replica;
use super::scene::{Scene, Stored, fencing};
use super::sessions::Wanted;

/// The first version that a follower serves (KIP-392).
const FOLLOWER_READ_VERSION: i16 = 11;
pub(super) const TOPIC_ID_VERSION: i16 = 13;
/// A read may stop after this many bytes, whatever the limits.
const PLENTY: usize = 256 << 10;

/// The client of a fetch.
#[derive(Clone, Debug, Default)]
pub(super) struct Reader {
    pub version: i16,
    /// The id of a follower.
    pub replica: Option<NodeId>,
    pub broker_epoch: i64,
    pub read_committed: bool,
    /// Set for a consumer that may be sent to a follower.
    pub rack: Option<StrBytes>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Refused(ErrorCode),
    Elsewhere(NodeId),
    /// The last epoch that both logs have, and its end.
    Diverged(i32, Offset),
    Data,
}

/// The room for one partition's records in a response (KIP-74).
#[derive(Clone, Copy, Debug)]
pub(super) struct Room {
    pub bytes: usize,
    /// True if no records came before, so that one batch of any size goes.
    pub is_first: bool,
}

impl Outcome {
    pub fn of(data: &PartitionData) -> Outcome {
        let diverging = &data.diverging_epoch;
        match ErrorCode::try_from_code(data.error_code) {
            Some(error) => Outcome::Refused(error),
            None if data.preferred_read_replica.0 >= 0 => {
                Outcome::Elsewhere(NodeId(data.preferred_read_replica.0))
            }
            None if diverging.epoch >= 0 => Outcome::Diverged(diverging.epoch, Offset(diverging.end_offset)),
            None => Outcome::Data,
        }
    }
}

impl Reader {
    /// The offset up to which the client may read.
    pub fn bound(&self, replica: &Replica) -> Offset {
        match self.replica {
            Some(_) => replica.end,
            None if self.read_committed => replica.last_stable_offset,
            None => replica.high_watermark,
        }
    }

    /// Returns the replica, or the error that follows from its role alone.
    pub fn admitted<'a>(
        &self,
        scene: &Scene<'a>,
        tp: TopicIdPartition,
        wanted: &Wanted,
    ) -> Result<&'a Replica, ErrorCode> {
        let is_unknown_id = || self.version >= TOPIC_ID_VERSION && scene.image.topic(tp.topic_id).is_none();
        let replica = scene
            .hosted(tp)
            .map_err(|error| if is_unknown_id() { ErrorCode::UnknownTopicId } else { error })?;
        fencing(
            replica,
            wanted.leader_epoch,
            self.replica.is_some() || self.version < FOLLOWER_READ_VERSION,
        )?;
        Ok(replica)
    }

    /// Returns what is due from a replica that has admitted the fetch. A follower's broker epoch counts only on arrival.
    pub fn outcome(&self, scene: &Scene<'_>, replica: &Replica, wanted: &Wanted, arrives: bool) -> Outcome {
        if let Some(other) = self.nearer_replica(scene, replica, wanted.offset) {
            return Outcome::Elsewhere(other);
        }
        if self.replica.is_some_and(|id| replica.follower(id).is_none()) {
            let knows_epoch = wanted.leader_epoch >= 0;
            return Outcome::Refused(if knows_epoch {
                ErrorCode::UnknownLeaderEpoch
            } else {
                ErrorCode::NotLeaderOrFollower
            });
        }

        let epoch_end =
            (wanted.last_fetched_epoch >= 0).then(|| scene.end_of_epoch(replica, wanted.last_fetched_epoch));
        let registered =
            self.replica.filter(|_| arrives && self.broker_epoch != -1).and_then(|id| scene.image.broker(id));
        match position(replica, wanted, epoch_end) {
            // KIP-903.
            Outcome::Data if registered.is_some_and(|it| it.broker_epoch > self.broker_epoch) => {
                Outcome::Refused(ErrorCode::NotLeaderOrFollower)
            }
            outcome => outcome,
        }
    }

    /// The leader names the follower in the consumer's rack that is in sync and has the most (KIP-392).
    fn nearer_replica(&self, scene: &Scene<'_>, replica: &Replica, offset: Offset) -> Option<NodeId> {
        let rack = self.rack.as_ref()?;
        let is_near =
            |id| scene.image.broker(id).is_some_and(|it| !it.fenced && it.rack.as_ref() == Some(rack));
        let able = replica.followers.iter().filter(|it| {
            replica.isr.contains(&it.id) && (it.start..=it.end).contains(&offset) && is_near(it.id)
        });
        able.max_by_key(|it| (it.end, it.caught_up, it.id)).map(|it| it.id).filter(|_| !is_near(scene.me))
    }

    /// Describes what is wrong with the offsets, the records and the aborted transactions in an answer without an error.
    pub fn mistake_in(
        &self,
        (scene, disk): (&Scene<'_>, &mut dyn Disk),
        [before, now]: [&Replica; 2],
        (wanted, room): (&Wanted, Option<Room>),
        data: &PartitionData,
    ) -> Option<String> {
        let told = [data.log_start_offset, data.high_watermark, data.last_stable_offset];
        let [old, new] = [before, now].map(|it| [it.start.0, it.high_watermark.0, it.last_stable_offset.0]);
        if (0..3).any(|at| told[at] < old[at].min(new[at]) || told[at] > old[at].max(new[at])) {
            return Some(format!(
                "the log start, high watermark and last stable offset {told:?}; due: {new:?}"
            ));
        }

        let headers = headers(data.records.as_deref().unwrap_or_default());
        if Outcome::of(data) != Outcome::Data {
            return (!headers.is_empty()).then(|| "records, although it is to read elsewhere".to_owned());
        }
        let bounds = match self.replica {
            Some(_) => [before.end.min(now.end), now.end],
            None if self.read_committed => [Offset(data.last_stable_offset); 2],
            None => [Offset(data.high_watermark); 2],
        };
        let of_records = room.and_then(|room| {
            mistake_in_records((scene, disk), now.tp, (wanted.offset, bounds, room), &headers)
        });
        of_records.or_else(|| self.mistake_in_aborts(scene, now.tp, (wanted.offset, headers.last()), data))
    }

    fn mistake_in_aborts(
        &self,
        scene: &Scene<'_>,
        tp: TopicIdPartition,
        (from, last): (Offset, Option<&Header>),
        data: &PartitionData,
    ) -> Option<String> {
        let mut due = Vec::new();
        if let Some(last) = last.filter(|_| self.read_committed && self.replica.is_none()) {
            let aborts = scene.log(tp)?.indexed_aborts();
            let overlapping =
                aborts.filter(|it| it.last_offset >= from && it.first_offset.0 < last.next_offset());
            due.extend(overlapping.map(|it| (it.producer_id.0, it.first_offset.0)));
        }

        let due = self.read_committed.then_some(due);
        let listed = data.aborted_transactions.as_ref();
        let listed =
            listed.map(|list| Vec::from_iter(list.iter().map(|it| (it.producer_id.0, it.first_offset))));
        (listed != due && !scene.damaged)
            .then(|| format!("the aborted transactions {listed:?}; due: {due:?}"))
    }
}

/// Places a fetch offset in the log. `epoch_end` is the end of the last epoch that the client fetched, if it named one
/// (KIP-595).
pub(super) fn position(
    replica: &Replica,
    wanted: &Wanted,
    epoch_end: Option<Option<(i32, Offset)>>,
) -> Outcome {
    let out_of_range = Outcome::Refused(ErrorCode::OffsetOutOfRange);
    match epoch_end {
        _ if wanted.offset < replica.start => out_of_range,
        Some(None) => out_of_range,
        Some(Some((epoch, end))) if epoch < wanted.last_fetched_epoch || end < wanted.offset => {
            Outcome::Diverged(epoch, end)
        }
        _ if wanted.offset > replica.end => out_of_range,
        _ => Outcome::Data,
    }
}

/// The headers of the whole batches in `records`.
pub(super) fn headers(mut records: &[u8]) -> Vec<Header> {
    let mut headers = Vec::new();
    while let Some(header) = Batch::peek(records).ok().filter(|header| header.size <= records.len()) {
        records = &records[header.size..];
        headers.push(header);
    }
    headers
}

/// Returns the batches that a read gets: those of the first segment that fit.
pub(super) fn fitting(stored: &[Stored], room: Room) -> impl Iterator<Item = Header> {
    let mut sum = 0;
    let taken = stored.iter().enumerate().take_while(move |(place, batch)| {
        sum += batch.header.size;
        batch.segment == stored[0].segment && (sum <= room.bytes || (*place == 0 && room.is_first))
    });
    taken.map(|(_, batch)| batch.header)
}

/// Compares the batches served from `from` with the log, whose readable end was between two `bounds`.
pub(super) fn mistake_in_records(
    (scene, disk): (&Scene<'_>, &mut dyn Disk),
    tp: TopicIdPartition,
    (from, bounds, room): (Offset, [Offset; 2], Room),
    served: &[Header],
) -> Option<String> {
    let bytes: usize = served.iter().map(|header| header.size).sum();
    // Most fetches get all there is, and other checkers compare that with the log.
    let is_everything = match served {
        [] => from >= bounds[0],
        [first, ..] => {
            (first.base_offset..first.next_offset()).contains(&from.0)
                && served.last().is_some_and(|last| last.next_offset() == bounds[1].0)
                && bytes <= room.bytes
        }
    };
    if is_everything {
        return None;
    }

    let stored = scene.stored(disk, tp, (from, bounds[1]), room.bytes)?;
    let most = Vec::from_iter(fitting(&stored, room));
    let least = most.iter().filter(|header| header.next_offset() <= bounds[0].0).count();
    let is_right = most.starts_with(served) && (served.len() >= least || bytes >= PLENTY);
    let spans = |headers: &[Header]| Vec::from_iter(headers.iter().map(|it| (it.base_offset, it.size)));
    (!is_right).then(|| {
        format!("the batches (offset, size) {:?} for {room:?}; due: {:?}", spans(served), spans(&most))
    })
}

/// Returns the least and the most that a partition may count toward `fetch.min.bytes`.
pub(super) fn available(
    (scene, disk): (&Scene<'_>, &mut dyn Disk),
    tp: TopicIdPartition,
    wanted: &Wanted,
    bound: Offset,
) -> (usize, usize) {
    if wanted.offset >= bound {
        return (0, 0);
    }
    let Some(stored) = scene.stored(disk, tp, (wanted.offset, bound), wanted.max_bytes) else {
        return (0, usize::MAX);
    };
    let (Some(first), Some(last)) = (stored.first(), stored.last()) else { return (0, wanted.max_bytes) };

    let bytes: usize = stored.iter().map(|batch| batch.header.size).sum();
    let is_one_read =
        first.segment == last.segment && last.header.next_offset() == bound.0 && bytes <= wanted.max_bytes;
    let most = if is_one_read { bytes } else { wanted.max_bytes.max(first.header.size) };
    (bytes.min(wanted.max_bytes), most)
}
