//! The remote segments of one partition, and which of them belong to a replica's log.
//!
//! Segments overlap after a leader change, and after lost records some are of another history. Two logs that have
//! the same leader epoch at an offset agree up to there, so the epochs tell how much of a segment a log can use.

use trial_log::UnifiedLog;
use trial_node::{LeaderEpoch, Offset};
use trial_sorted::{Entry, SortedMap};
use trial_wire::Uuid;

use super::record::{RemoteSegment, SegmentState};

/// The result of replaying a partition's records in `__remote_log_metadata`.
#[derive(Clone, Debug, Default)]
pub(super) struct RemoteSegments {
    by_end: SortedMap<(Offset, Uuid), RemoteSegment>,
    ends: SortedMap<Uuid, Offset>,
    /// The last of the finished segments that a leader has begun to delete.
    last_deleted: Option<RemoteSegment>,
}

impl RemoteSegment {
    /// The end of the records that it shares with `log`, if it shares any.
    fn shared_end(&self, log: &UnifiedLog) -> Option<Offset> {
        let mut end = self.end;
        for &(epoch, start) in self.epochs.iter().rev() {
            let shared = log.end_offset_for_epoch(epoch).map(|(_, in_log)| in_log.min(end));
            if shared.is_some_and(|shared| start < shared && log.epoch_for_offset(shared + -1) == Some(epoch))
            {
                return shared;
            }
            end = start;
        }
        None
    }
}

impl RemoteSegments {
    pub const EMPTY: &RemoteSegments =
        &RemoteSegments { by_end: SortedMap::new(), ends: SortedMap::new(), last_deleted: None };

    pub fn add(&mut self, segment: RemoteSegment) {
        // 0.3.0 used ids again after a restart. The end of the new upload must not finish one that was cut short.
        if let Some(&end) = self.ends.get(&segment.id)
            && self.by_end[&(end, segment.id)].state == SegmentState::CopyStarted
        {
            self.update(segment.id, SegmentState::DeleteFinished);
        }

        // A write that was retried may arrive twice.
        if let Entry::Vacant(end) = self.ends.entry(segment.id) {
            end.insert(segment.end);
            self.by_end.insert((segment.end, segment.id), segment);
        }
    }

    /// Moves a segment on to `state`. States never go back.
    pub fn update(&mut self, id: Uuid, state: SegmentState) {
        let Some(&end) = self.ends.get(&id) else { return };
        let Some(segment) = self.by_end.get_mut(&(end, id)).filter(|it| it.state < state) else { return };

        let before = std::mem::replace(&mut segment.state, state);
        if before == SegmentState::CopyFinished && self.last_deleted.as_ref().is_none_or(|it| it.end <= end) {
            self.last_deleted = Some(segment.clone());
        }
        if state == SegmentState::DeleteFinished {
            self.ends.remove(&id);
            self.by_end.remove(&(end, id));
        }
    }

    /// Lists the segments in any state, by their ends.
    pub fn all(&self) -> impl ExactSizeIterator<Item = &RemoteSegment> {
        self.by_end.values()
    }

    /// Finds the segment from which `log` can read `offset`, and the offset up to which it can.
    pub fn holding(&self, log: &UnifiedLog, offset: Offset) -> Option<(&RemoteSegment, Offset)> {
        let usable =
            |segment| Some((segment, RemoteSegment::shared_end(segment, log).filter(|end| offset < *end)?));
        self.finished_after(offset).filter(|segment| segment.start <= offset).find_map(usable)
    }

    /// Finds the segment whose record at `offset` is of `epoch`.
    pub fn holding_in_epoch(&self, offset: Offset, epoch: LeaderEpoch) -> Option<&RemoteSegment> {
        self.finished_after(offset).find(|segment| {
            segment
                .epochs
                .iter()
                .rfind(|(_, start)| *start <= offset)
                .is_some_and(|(found, _)| *found == epoch)
        })
    }

    /// The offset up to which the store has all of the log's local records.
    pub fn uploaded_to(&self, log: &UnifiedLog) -> Offset {
        let mut offset = log.log_start_offset();
        while let Some((_, end)) = self.holding(log, offset) {
            offset = end;
        }
        offset
    }

    /// Returns the offset at which `log` must start, if another leader has deleted its first records (KAFKA-15351).
    pub fn start_after_deletions(&self, log: &UnifiedLog) -> Option<Offset> {
        let earliest = log.earliest_offset();
        let deleted_to = self.last_deleted.as_ref()?.shared_end(log)?.min(log.log_start_offset());
        if deleted_to <= earliest || self.holding(log, earliest).is_some() {
            return None;
        }
        let kept = self.finished_after(earliest).find(|segment| segment.shared_end(log).is_some());
        Some(kept.map_or(deleted_to, |segment| segment.start.min(deleted_to)))
    }

    /// Returns the earliest offset that `retention.bytes` and `retention.ms` leave, if any segment has expired.
    pub fn retention_start(&self, log: &UnifiedLog, now_ms: i64) -> Option<Offset> {
        let earliest = log.earliest_offset();
        let mut start = self.start_by_size(log).unwrap_or(earliest);

        let limit_ms = log.config().retention_ms;
        let is_old =
            |segment: &RemoteSegment| (0..now_ms.saturating_sub(segment.max_timestamp)).contains(&limit_ms);
        while let Some((_, end)) = self.holding(log, start).filter(|(segment, _)| is_old(segment)) {
            start = end;
        }
        (start > earliest).then_some(start)
    }

    /// Counts from the log's end until `retention.bytes` are reached. No byte counts twice, so a segment that
    /// overlaps a later one is left out, as are failed uploads (KAFKA-17062, KAFKA-20732).
    fn start_by_size(&self, log: &UnifiedLog) -> Option<Offset> {
        let limit = u64::try_from(log.config().retention_bytes).ok()?;
        let mut counted_from = self.uploaded_to(log);
        let mut kept = log.size_from(counted_from);

        for segment in self.finished_after(log.earliest_offset()).rev() {
            if segment.end > counted_from || segment.shared_end(log) != Some(segment.end) {
                continue;
            }
            if kept >= limit {
                return Some(segment.end);
            }
            kept += u64::from(segment.size);
            counted_from = segment.start;
        }
        None
    }

    fn finished_after(&self, offset: Offset) -> impl DoubleEndedIterator<Item = &RemoteSegment> {
        let later = self.by_end.range((offset + 1, Uuid::nil())..).map(|(_, segment)| segment);
        later.filter(|segment| segment.state == SegmentState::CopyFinished)
    }
}
