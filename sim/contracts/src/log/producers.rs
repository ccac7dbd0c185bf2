//! Holds a log's producers and its aborted transaction indexes against its batches.
//!
//! A log may know more than its batches tell, since snapshots outlive records. It may know less of deleted records.

use trial_log::{IndexedAbort, ProducerDescription, UnifiedLog};
use trial_sorted::SortedMap;
use trial_wire::{Batch, ControlType, Header};

use super::stored::{self, Segment};
use super::{Circumstances, Verdict};

/// No clock of a run is this wrong, so a producer that is so far from its expiry has never expired.
const EXPIRY_MARGIN_MS: i64 = 3_600_000;

/// The traces that one producer has left in the batches.
#[derive(Clone, Copy, Default)]
struct Traces<'a> {
    last: Option<&'a Header>,
    last_data: Option<&'a Header>,
    last_marker: Option<i64>,
    open_since: Option<i64>,
}

pub(super) fn check(log: &UnifiedLog, segments: &[Segment], circumstances: Circumstances) -> Verdict {
    let Circumstances { deleted_to, now_ms } = circumstances;
    let index: Vec<IndexedAbort> = log.segment_views().flat_map(|view| view.txn_index()).collect();
    check_entries(&index, segments)?;
    let mut traces = replay(&index, segments, deleted_to)?;

    let mut known = Vec::new();
    log.producers(&mut |producer| known.push(producer));
    for producer in known {
        let traces = traces.remove(&producer.producer_id.0).unwrap_or_default();
        check_producer(&producer, traces, log.log_end_offset().0)?;
    }

    let oldest_ms =
        now_ms.saturating_sub(log.config().producer_id_expiration_ms).saturating_add(EXPIRY_MARGIN_MS);
    let is_whole = !log.config().compact && log.cleaned_to().0 == 0;
    for (id, traces) in traces {
        let is_recent = traces.last.is_some_and(|last| last.max_timestamp > oldest_ms) && oldest_ms < now_ms;
        require!(traces.open_since.is_none(), "producer {id} is unknown, although its transaction is open");
        require!(!(is_recent && is_whole), "producer {id} is unknown, although it has not expired");
    }
    Ok(())
}

/// Requires a log that was just opened or truncated to hide every transaction whose marker is not committed.
pub(super) fn check_stable_offset(log: &UnifiedLog, segments: &[Segment], deleted_to: i64) -> Verdict {
    let stable = log.last_stable_offset().0;
    let mut open = SortedMap::new();
    for header in stored::batches(segments).map(Batch::header).filter(|it| it.base_offset >= deleted_to) {
        if header.is_control() && header.base_offset < log.high_watermark().0 {
            open.remove(&header.producer_id);
        } else if header.is_transactional() && !header.is_control() {
            open.entry(header.producer_id).or_insert(header.base_offset);
        }
    }

    let first = open.into_values().min().unwrap_or(stable);
    require!(
        stable <= first,
        "its last stable offset is {stable}, but the transaction at {first} is undecided"
    );
    Ok(())
}

fn check_entries(index: &[IndexedAbort], segments: &[Segment]) -> Verdict {
    let mut entries = index.iter().peekable();
    for batch in stored::batches(segments).filter(|batch| batch.header().is_control()) {
        let header = batch.header();
        entries.next_if(|entry| {
            (entry.last_offset.0, entry.producer_id.0) == (header.base_offset, header.producer_id)
                && stored::outcome(batch) == Some(ControlType::Abort)
        });
    }
    entries.next().map_or(Ok(()), |entry| Err(format!("{entry:?} has no abort marker")))
}

/// Follows the producers through the batches, and requires an index entry for each abort.
fn replay<'a>(
    index: &[IndexedAbort],
    segments: &'a [Segment],
    deleted_to: i64,
) -> Verdict<SortedMap<i64, Traces<'a>>> {
    let mut producers: SortedMap<i64, Traces<'_>> = SortedMap::new();
    for batch in stored::batches(segments) {
        let header = batch.header();
        if header.producer_id < 0 || header.base_offset < deleted_to {
            continue;
        }

        let traces = producers.entry(header.producer_id).or_default();
        traces.last = Some(header);
        if !header.is_control() {
            traces.last_data = Some(header);
            traces.open_since = traces.open_since.or(header.is_transactional().then_some(header.base_offset));
            continue;
        }

        let marker = header.base_offset;
        let previous_marker = traces.last_marker.replace(marker);
        let Some(first) = traces.open_since.take() else { continue };
        if stored::outcome(batch) == Some(ControlType::Abort) {
            let stable = producers.values().filter_map(|it| it.open_since).min().unwrap_or(marker + 1);
            let entry = index.iter().find(|entry| entry.last_offset.0 == marker);
            let fits = entry.is_some_and(|it| {
                it.first_offset.0 <= first
                    && previous_marker < Some(it.first_offset.0)
                    && it.last_stable_offset.0 <= stable
            });
            require!(
                fits,
                "{first}..={marker} was aborted with {stable} stable, but the index has {entry:?}"
            );
        }
    }
    Ok(producers)
}

fn check_producer(known: &ProducerDescription, traces: Traces<'_>, end: i64) -> Verdict {
    let open = known.current_txn_first_offset.map(|offset| offset.0);
    let is_open_as_due = match open {
        Some(open) => {
            open < end && traces.last_marker < Some(open) && traces.open_since.is_none_or(|it| open <= it)
        }
        None => traces.open_since.is_none(),
    };
    let Traces { open_since, last_marker, .. } = traces;
    require!(
        is_open_as_due,
        "{known:?} has its last marker at {last_marker:?}, and is open since {open_since:?}"
    );
    require!(known.last_offset.0 < end, "{known:?} is beyond the log's end {end}");

    // A producer that has expired and then got a marker has no last batch.
    let Some(data) = traces.last_data.filter(|_| known.last_offset.0 >= 0) else { return Ok(()) };
    let (offset, sequence) = (data.last_offset(), data.last_sequence());
    require!(
        known.last_offset.0 > offset || (known.last_offset.0, known.last_sequence) == (offset, sequence),
        "{known:?} has written sequence {sequence} at offset {offset}"
    );
    Ok(())
}
