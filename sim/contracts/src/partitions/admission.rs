//! Decides whether a leader must take a client's batch, and in which form it stores it.

use bytes::Bytes;
use trial_metadata::config::TopicConfig;
use trial_wire::batch::RECORDS_MAX;
use trial_wire::{Batch, BatchError, Compression, ErrorCode, Header};

/// The first version of Produce that may carry zstd (KIP-110).
const ZSTD_VERSION: i16 = 7;

/// The verdict on a batch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Admission {
    /// The errors that apply. The answer may name any of them.
    pub errors: Vec<ErrorCode>,
    /// The places of the records that are invalid (KIP-467).
    pub invalid_records: Vec<i32>,
    /// The header in the log, apart from the offset and the leader epoch.
    pub stored: Option<Header>,
}

/// Parses the records of one partition, which must be exactly one intact batch.
pub(super) fn only_batch(records: Option<&Bytes>) -> Result<Batch, ErrorCode> {
    let records = records.cloned().unwrap_or_default();
    match Batch::parse(records.clone()) {
        Ok(batch) if batch.header().size == records.len() => Ok(batch),
        Err(BatchError::Crc { .. } | BatchError::Length { .. }) => Err(ErrorCode::CorruptMessage),
        _ => Err(ErrorCode::InvalidRecord),
    }
}

/// Judges a batch that came in a request of `version`, at the leader's wall-clock time.
pub(super) fn judge(batch: &Batch, version: i16, config: &TopicConfig, now_ms: i64) -> Admission {
    let header = batch.header();
    let mut admission = Admission::default();
    if header.compression() == Compression::Zstd && version < ZSTD_VERSION {
        admission.errors.push(ErrorCode::UnsupportedCompressionType);
    }
    if header.base_offset != 0 || header.is_well_formed_produce().is_err() {
        admission.errors.push(ErrorCode::InvalidRecord);
    }
    judge_records(batch, config, now_ms, &mut admission);

    let Some(mut stored) = recompressed(batch, config) else {
        admission.errors.push(ErrorCode::InvalidRecord);
        return admission;
    };
    let segment_bytes =
        Some(config.internal_segment_bytes).filter(|it| *it > 0).unwrap_or(config.segment_bytes);
    if header.size.max(stored.size) > config.max_message_bytes as usize {
        admission.errors.push(ErrorCode::MessageTooLarge);
    }
    if stored.size > segment_bytes as usize {
        admission.errors.push(ErrorCode::RecordListTooLarge);
    }

    if stamps(config) {
        stored.max_timestamp = now_ms;
    }
    admission.stored = Some(stored);
    admission
}

/// Returns true if the leader replaces the records' timestamps (KIP-32).
pub(super) fn stamps(config: &TopicConfig) -> bool {
    config.message_timestamp_type == "LogAppendTime"
}

pub(super) fn has_policy(config: &TopicConfig, policy: &str) -> bool {
    config.cleanup_policy.iter().any(|it| it == policy)
}

/// A compacted topic needs keys, and a timestamp must be near the leader's clock (KIP-937).
fn judge_records(batch: &Batch, config: &TopicConfig, now_ms: i64, admission: &mut Admission) {
    let needs_keys = has_policy(config, "compact");
    let earliest = now_ms.saturating_sub(config.message_timestamp_before_max_ms);
    let latest = now_ms.saturating_add(config.message_timestamp_after_max_ms);
    let is_timely = |timestamp| stamps(config) || timestamp == -1 || (earliest..=latest).contains(&timestamp);
    let claims_too_late = !stamps(config) && batch.header().max_timestamp > latest;
    if !needs_keys && !claims_too_late && config.message_timestamp_before_max_ms == i64::MAX {
        return;
    }

    let mut place = 0;
    let mut has_untimely = false;
    let read = batch.for_each_record(RECORDS_MAX, |record| {
        let lacks_key = needs_keys && record.key.is_none();
        if lacks_key || !is_timely(record.timestamp) {
            admission.invalid_records.push(place);
            has_untimely |= !lacks_key;
        }
        place += 1;
    });

    if has_untimely {
        admission.errors.push(ErrorCode::InvalidTimestamp);
    } else if read.is_err() || claims_too_late || !admission.invalid_records.is_empty() {
        admission.errors.push(ErrorCode::InvalidRecord);
    }
}

fn recompressed(batch: &Batch, config: &TopicConfig) -> Option<Header> {
    let wanted = Compression::from_name(&config.compression_type);
    let Some(codec) = wanted.filter(|codec| *codec != batch.header().compression()) else {
        return Some(*batch.header());
    };
    let level = match codec {
        Compression::Gzip => config.compression_gzip_level,
        Compression::Lz4 => config.compression_lz4_level,
        Compression::Zstd => config.compression_zstd_level,
        _ => codec.default_level(),
    };
    Some(*batch.recompressed(RECORDS_MAX, codec, level).ok()?.header())
}
