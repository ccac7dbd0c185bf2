//! Checks that a replica's last stable offset, open transactions and aborted transaction index match its log.

use trial_log::PagedList;
use trial_node::view::{AbortedTransactionView, BrokerView};
use trial_node::{Disk, DiskError, Offset, ProducerId, Time, TopicIdPartition};
use trial_sorted::{Sort, SortedMap, SortedSet};

use crate::model::Change;
use crate::transaction::log_transactions::{LogTransactions, Marker, OpenTransaction};
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::LastStableOffset,
    about: "A replica's last stable offset, open transactions and aborted transaction index match its log.",
    source: "KIP-98",
};

/// Returns the transactions that began before the log start and that the replica still holds open.
///
/// Its producer snapshots decide whether it remembers them, so it is believed unless they had ended. Once
/// committed records are lost, their markers may be gone too.
pub(super) fn at_log_start(
    broker: &dyn BrokerView,
    tp: TopicIdPartition,
    change: &Change<'_>,
) -> LogTransactions {
    let mut fold = LogTransactions::new(change.now.batches.swap());
    let start = change.now.head.log_start_offset;
    broker.open_transactions(tp, &mut |t| {
        let mut deleted = change.committed.batches.range(t.first_offset, start);
        let has_ended = !change.diverged && deleted.any(|b| b.control && b.producer_id == t.producer_id);
        if t.first_offset < start && !has_ended {
            let open = OpenTransaction { producer_epoch: t.producer_epoch, first_offset: t.first_offset };
            fold.resume(t.producer_id, open);
        }
    });
    fold
}

/// Reopens the transactions whose first batch was compacted away before their marker was lost. A producer
/// snapshot still knows where they began.
pub(super) fn resume_compacted(
    broker: &dyn BrokerView,
    tp: TopicIdPartition,
    change: &Change<'_>,
    fold: &mut LogTransactions,
) {
    broker.open_transactions(tp, &mut |t| {
        let mut later = change.now.batches.from(t.first_offset).peekable();
        let is_gone = later.peek().is_none_or(|batch| batch.base_offset > t.first_offset);
        let began_earlier = fold.open(t.producer_id).is_none_or(|open| t.first_offset < open.first_offset);
        if is_gone && began_earlier && !later.any(|batch| batch.control && batch.producer_id == t.producer_id)
        {
            let open = OpenTransaction { producer_epoch: t.producer_epoch, first_offset: t.first_offset };
            fold.resume(t.producer_id, open);
        }
    });
}

/// Returns true if compaction may have removed a transaction's record at `offset` while its marker is not below
/// the replica's high watermark. After a restart, a producer snapshot still knows of that transaction.
fn compacted_away(change: &Change<'_>, offset: Offset) -> bool {
    if change.diverged {
        // What was committed before a loss says nothing about this log.
        let next = change.now.batches.from(offset).next();
        return change.compacted && next.is_none_or(|batch| batch.base_offset > offset);
    }

    let mut batches = change.committed.batches.range(offset, change.now.head.high_watermark);
    let first = batches.next().filter(|first| change.compacted && first.transactional && !first.control);
    first.is_some_and(|first| !batches.any(|batch| batch.control && batch.producer_id == first.producer_id))
}

pub(crate) fn check(
    at: Time,
    broker: &dyn BrokerView,
    disk: &mut dyn Disk,
    tp: TopicIdPartition,
    change: &Change<'_>,
    fold: &mut LogTransactions,
    out: &mut Findings,
) -> Result<(), DiskError> {
    let Some(view) = broker.replica(tp) else { return Ok(()) };
    let name = change.name;
    let id = change.broker;

    let start = view.log_start_offset;
    let expected = fold.last_stable_offset(view.high_watermark).max(start);
    if view.last_stable_offset != expected
        && !(view.last_stable_offset < expected && compacted_away(change, view.last_stable_offset))
        && !(view.last_stable_offset == start && start_may_be_unstable(change))
    {
        out.about(name, None).report(
            at,
            vec![
                format!(
                    "broker {id} reports last stable offset {} for {name}, but its log implies {expected}",
                    view.last_stable_offset
                ),
                format!("its high watermark is {}", view.high_watermark),
            ],
        );
    }

    // Both lists are ordered by producer id.
    let in_log = || fold.all_open().iter().map(|(id, open)| (*id, open.first_offset));
    let (mut unmatched, mut is_same) = (in_log(), true);
    broker
        .open_transactions(tp, &mut |t| is_same &= unmatched.next() == Some((t.producer_id, t.first_offset)));
    if !is_same || unmatched.next().is_some() {
        let mut open = SortedMap::new();
        broker.open_transactions(tp, &mut |t| _ = open.insert(t.producer_id, t.first_offset));
        let expected: SortedMap<ProducerId, Offset> = in_log().collect();
        out.about(name, None).report(
            at,
            vec![format!(
                "broker {id} reports open transactions {} in {name}, but its log has {}",
                show(&open),
                show(&expected)
            )],
        );
    }

    // Check only the part of the index that may have changed, or all of it after a rebuild.
    let rebuilt = change.truncated_to.is_some() || !change.before.up;
    if !rebuilt && !change.appended.iter().any(|b| b.control && b.transactional) {
        return Ok(());
    }
    let from = match rebuilt {
        true => start,
        false => fold.aborted().last().map_or(start, |last| last.first_offset.max(start)),
    };

    let mut indexed = PagedList::new(disk.swap());
    broker.aborted_transactions(disk, tp, from, view.log_end_offset, &mut |aborted| {
        indexed.extend(undeleted(change, aborted));
    })?;
    let recent = fold.aborted().after(|aborted| aborted.last_offset < from);
    let expected = recent.filter_map(|aborted| undeleted(change, aborted));
    if indexed.iter().eq(expected.clone()) {
        return Ok(());
    }

    let mut indexed = Vec::from_iter(indexed.iter());
    let mut expected = Vec::from_iter(expected);
    indexed.stable_sort();
    expected.stable_sort();
    if indexed == expected {
        return Ok(());
    }
    if change.compacted && matches_compacted_log(broker, disk, tp, (start, from), &indexed)? {
        // Adopt the compacted index, so that each cleaning costs only one full scan of the log.
        fold.replace_aborted(from, indexed);
    } else {
        out.about(name, None).report(
            at,
            vec![
                format!(
                    "broker {id} reports {} aborted transactions in {name} from offset {from}, but its log \
                     has {}",
                    indexed.len(),
                    expected.len()
                ),
                format!("only in the index: {}", show_missing(&indexed, &expected)),
                format!("only in the log: {}", show_missing(&expected, &indexed)),
            ],
        );
    }
    Ok(())
}

/// Returns true if an uncommitted marker may end a transaction that began before the log start.
fn start_may_be_unstable(change: &Change<'_>) -> bool {
    let head = &change.now.head;
    let mut producers = SortedSet::new();
    let mut markers = change.now.batches.from(head.log_start_offset).filter(|batch| batch.control);
    head.log_start_offset > Offset::ZERO
        && markers
            .any(|marker| producers.insert(marker.producer_id) && marker.base_offset >= head.high_watermark)
}

/// Returns the part of an aborted transaction that lies after the log start, if any. The index may or may not
/// know of the rest.
fn undeleted(change: &Change<'_>, aborted: AbortedTransactionView) -> Option<AbortedTransactionView> {
    let start = change.now.head.log_start_offset;
    if aborted.first_offset >= start {
        return Some(aborted);
    }
    let mut left = change.now.batches.range(start, aborted.last_offset);
    let first = left.find(|batch| batch.producer_id == aborted.producer_id)?;
    Some(AbortedTransactionView { first_offset: first.base_offset, ..aborted })
}

/// Returns true if the index is valid for a compacted log. It must cover all remaining records of each
/// aborted transaction, and no other transaction of the same producer. An entry may also cover removed
/// records if the marker's segment was not rewritten.
fn matches_compacted_log(
    broker: &dyn BrokerView,
    disk: &mut dyn Disk,
    tp: TopicIdPartition,
    (start, from): (Offset, Offset),
    indexed: &[AbortedTransactionView],
) -> Result<bool, DiskError> {
    let mut batches = PagedList::new(disk.swap());
    broker.batches(disk, tp, start, &mut |batch| batches.push(batch))?;

    let mut left = LogTransactions::default();
    let mut others = SortedMap::new();
    for batch in batches.iter().filter(|batch| batch.transactional) {
        if !batch.control {
            left.data(&batch);
            others.entry(batch.producer_id).or_insert_with(Vec::new).push(batch.base_offset);
            continue;
        }

        let marker = Marker::read(broker, disk, tp, &batch)?;
        left.marker(&marker, marker.offset + 1);
        let ended = others.remove(&batch.producer_id).unwrap_or_default();
        let covers = |named: &AbortedTransactionView| {
            let own = !marker.commit && named.last_offset == marker.offset;
            let one = |offset: &Offset| (named.first_offset..named.last_offset).contains(offset);
            named.producer_id == marker.producer_id && !own && ended.iter().any(one)
        };
        if indexed.iter().any(covers) {
            return Ok(false);
        }
    }

    let named = |left: AbortedTransactionView| {
        indexed.iter().any(|named| {
            (named.producer_id, named.last_offset) == (left.producer_id, left.last_offset)
                && named.first_offset <= left.first_offset
        })
    };
    Ok(left.aborted().iter().filter(|left| left.last_offset >= from).all(named))
}

/// Lists the aborted transactions that `others` lacks.
fn show_missing(aborted: &[AbortedTransactionView], others: &[AbortedTransactionView]) -> String {
    let list: Vec<String> = aborted
        .iter()
        .filter(|t| !others.contains(t))
        .map(|t| format!("producer {} from offset {} to {}", t.producer_id, t.first_offset, t.last_offset))
        .collect();
    if list.is_empty() { "none".to_owned() } else { list.join(", ") }
}

fn show(open: &SortedMap<ProducerId, Offset>) -> String {
    let list: Vec<String> = open.iter().map(|(id, first)| format!("{id} from {first}")).collect();
    format!("[{}]", list.join(", "))
}
