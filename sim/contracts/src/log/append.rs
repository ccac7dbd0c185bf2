//! The rules for an append: when a segment rolls, which batches are indexed, and when the log is flushed.

use trial_log::{LogConfig, SegmentView};
use trial_wire::Header;

use super::{Head, Verdict};

const OFFSET_ENTRY_BYTES: u32 = 8;
const TIME_ENTRY_BYTES: u32 = 12;

/// The facts about an active segment that decide on its next batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Active {
    pub base: i64,
    pub size: u64,
    first_timestamp: Option<i64>,
    max_timestamp: Option<i64>,
    offset_entries: u32,
    last_indexed_position: u64,
    time_entries: u32,
    last_indexed_timestamp: Option<i64>,
}

impl Active {
    pub fn empty(base: i64) -> Active {
        Active { base, ..Active::default() }
    }

    pub fn of(view: SegmentView<'_>) -> Active {
        Active {
            base: view.base_offset().0,
            size: view.size().into(),
            first_timestamp: view.first_timestamp(),
            max_timestamp: view.max_timestamp().map(|(timestamp, _)| timestamp),
            offset_entries: view.offset_index().len() as u32,
            last_indexed_position: view.offset_index().next_back().map_or(0, |(_, position)| position.into()),
            time_entries: view.time_index().len() as u32,
            last_indexed_timestamp: view.time_index().next_back().map(|(timestamp, _)| timestamp),
        }
    }

    pub fn has_offset_index_of(&self, other: &Active) -> bool {
        (self.offset_entries, self.last_indexed_position)
            == (other.offset_entries, other.last_indexed_position)
    }

    /// Judges whether a new segment was started for the batch.
    pub fn check_roll(&self, config: &LogConfig, batch: &Header, rolled: bool) -> Verdict {
        let lag_ms = if config.compact { config.max_compaction_lag_ms } else { i64::MAX };
        let span_ms = config.segment_ms.min(lag_ms);
        let age_ms = self.first_timestamp.map(|first| batch.max_timestamp.saturating_sub(first));
        // The time index keeps its last slot for the entry that closes the segment.
        let is_full = self.offset_entries >= config.segment_index_bytes / OFFSET_ENTRY_BYTES
            || self.time_entries + 1 >= config.segment_index_bytes / TIME_ENTRY_BYTES;
        let limits = [
            (self.size + batch.size as u64 > config.segment_bytes.into(), "segment.bytes"),
            (age_ms.is_some_and(|age| age > span_ms), "segment.ms or max.compaction.lag.ms"),
            (is_full, "segment.index.bytes"),
            (batch.last_offset() - self.base > i32::MAX.into(), "the range of an index entry"),
        ];
        let exceeded = limits.iter().find(|(is_exceeded, _)| *is_exceeded && self.size > 0);

        let (base, offset) = (self.base, batch.base_offset);
        if let Some((_, limit)) = exceeded {
            require!(
                rolled,
                "offset {offset} went into segment {base}, which had to roll because of {limit}"
            );
        } else if rolled {
            let earliest_ms = span_ms - config.segment_jitter_ms.min(span_ms);
            let may_be_old = self.size > 0 && age_ms.is_none_or(|age| age > earliest_ms);
            require!(
                may_be_old,
                "segment {base} rolled before offset {offset}, although no limit was reached"
            );
        }
        Ok(())
    }

    pub fn push(&mut self, batch: &Header, index_interval_bytes: u32) {
        if self.size == 0 {
            self.first_timestamp = Some(batch.max_timestamp).filter(|at| *at >= 0);
        }
        self.max_timestamp = self.max_timestamp.max(Some(batch.max_timestamp));

        if self.size - self.last_indexed_position > index_interval_bytes.into() {
            self.offset_entries += 1;
            self.last_indexed_position = self.size;
            self.time_entries += u32::from(self.max_timestamp > self.last_indexed_timestamp);
            self.last_indexed_timestamp = self.max_timestamp;
        }
        self.size += batch.size as u64;
    }
}

/// Judges `flush.messages` after a step that only appended.
pub(super) fn check_flush(flush_messages: i64, before: &Head, after: &Head) -> Verdict {
    let unflushed = after.end - after.recovery_point;
    require!(
        unflushed < flush_messages,
        "{unflushed} records are not flushed after an append, with flush.messages={flush_messages}"
    );

    let written = after.end - before.recovery_point;
    require!(
        unflushed > 0 || written >= flush_messages,
        "it was flushed after {written} records, with flush.messages={flush_messages}"
    );
    Ok(())
}
