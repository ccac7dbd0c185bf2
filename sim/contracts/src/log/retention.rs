//! The rules for a retention check: exactly the expired segments go, and their files stay for a while.

use trial_log::LogConfig;

use super::stored::Segment;
use super::{Head, Verdict};

/// Judges a log before and after a retention check.
pub(super) fn check(
    config: &LogConfig,
    segments: &[Segment],
    (before, after): (&Head, &Head),
    now_ms: i64,
) -> Verdict {
    let Some(due) = due_start(config, segments, before, now_ms) else { return Ok(()) };
    require!(
        after.start == due,
        "retention moved its start from {} to {}, but {due} was due with retention.ms={} and retention.bytes={}",
        before.start,
        after.start,
        config.retention_ms,
        config.retention_bytes
    );

    let holder = segments.iter().map(|segment| segment.base).rfind(|base| *base <= due);
    let is_unmoved = due == before.start && holder == Some(after.first_base);
    require!(
        after.first_base == due || is_unmoved,
        "it starts at {due} after a retention check, but its first segment is {}",
        after.first_base
    );
    Ok(())
}

/// Returns `None` if a segment's age depends on when the broker created it.
fn due_start(config: &LogConfig, segments: &[Segment], head: &Head, now_ms: i64) -> Option<i64> {
    if !config.delete {
        return Some(head.start);
    }
    let left = &segments[segments.iter().rposition(|segment| segment.base <= head.start)?..];
    let mut size: u64 = left.iter().map(Segment::size).sum();
    let mut candidates =
        left.iter().take_while(|it| !it.batches.is_empty() && it.end() <= head.high_watermark).peekable();
    let mut start = head.start;

    if let Ok(limit) = u64::try_from(config.retention_bytes) {
        while let Some(segment) = candidates.next_if(|segment| size - segment.size() >= limit) {
            size -= segment.size();
            start = segment.end();
        }
    }
    for segment in candidates.filter(|_| config.retention_ms >= 0) {
        if now_ms.saturating_sub(segment.largest_timestamp()?) <= config.retention_ms {
            break;
        }
        start = segment.end();
    }
    Some(start)
}
