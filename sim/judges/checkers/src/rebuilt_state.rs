//! Checks that reopening a log from disk restores the state that the running broker has.

use std::fmt::Debug;

use trial_log::{LogOpen, PagedList, ProducerDescription, UnifiedLog};
use trial_node::view::{AbortedTransactionView, BatchView, OpenTransactionView};
use trial_node::{Disk, LeaderEpoch, NodeId, Now, Offset, OpenError, ProducerId};
use trial_sorted::SortedSet;

use crate::log_files::segment_bases;
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::RebuiltState,
    about: "At the end of the run, crash recovery on a copy of each log yields the same producers, leader \
            epochs, last stable offset, and open and aborted transactions as the running broker has.",
    source: "Kafka documentation, Log; KIP-98; KIP-101",
};

/// Log state other than the records.
#[derive(Debug)]
struct State {
    ends: (Offset, Offset),
    high_watermark: Offset,
    last_stable_offset: Offset,
    producers: Vec<ProducerDescription>,
    open: Vec<OpenTransactionView>,
    aborted: PagedList<AbortedTransactionView>,
    /// The end offset of each leader epoch that has records, newest first.
    epochs: Vec<(LeaderEpoch, Offset)>,
}

impl State {
    /// Captures the state of `log`, which consists of `batches`. Leaves out producers whose records all
    /// precede the log start, which recovery never reads.
    fn of(log: &UnifiedLog, batches: &PagedList<BatchView>) -> State {
        let mut state = State {
            ends: (log.earliest_offset(), log.log_end_offset()),
            high_watermark: log.high_watermark(),
            last_stable_offset: log.last_stable_offset(),
            producers: Vec::new(),
            open: Vec::new(),
            aborted: PagedList::new(batches.swap()),
            epochs: Vec::new(),
        };

        let start = log.log_start_offset();
        // Recovery may know an open transaction only from its first batch after the log start.
        let undeleted = |producer_id, first: Offset| match first < start {
            true => batches.iter().find(|b| b.producer_id == producer_id).map(|b| b.base_offset),
            false => Some(first),
        };

        log.producers(&mut |mut producer| {
            producer.current_txn_first_offset =
                producer.current_txn_first_offset.and_then(|first| undeleted(producer.producer_id, first));
            // Recovery learns the coordinator's epoch from a marker.
            if start > Offset::ZERO
                && !batches.iter().any(|b| b.control && b.producer_id == producer.producer_id)
            {
                producer.coordinator_epoch = -1;
            }
            let in_log = start == Offset::ZERO || producer.last_offset >= start;
            if producer.current_txn_first_offset.is_some() || in_log {
                state.producers.push(producer);
            }
        });

        log.open_transactions(&mut |open| {
            let first = undeleted(open.producer_id, open.first_offset);
            state.open.extend(first.map(|first_offset| OpenTransactionView { first_offset, ..open }));
        });

        log.aborted_transactions(log.log_start_offset(), log.log_end_offset(), &mut |aborted| {
            // A rebuilt index cannot know of records that compaction or retention has removed.
            let later = batches.after(|batch| batch.base_offset < aborted.first_offset);
            let mut left = later.take_while(|batch| batch.base_offset < aborted.last_offset);
            if let Some(first) = left.find(|batch| batch.producer_id == aborted.producer_id) {
                state.aborted.push(AbortedTransactionView { first_offset: first.base_offset, ..aborted });
            }
        });

        let mut next = log.latest_epoch();
        while let Some((epoch, end)) = next.and_then(|epoch| log.end_offset_for_epoch(epoch)) {
            // An epoch without records need not survive.
            if state.epochs.last().is_some_and(|(_, end_of_later)| *end_of_later == end) {
                state.epochs.pop();
            }
            state.epochs.push((epoch, end));
            next = (epoch.0 > 0).then(|| LeaderEpoch(epoch.0 - 1));
        }
        state.epochs.retain(|(_, end)| *end > log.earliest_offset());
        state
    }

    /// Drops what `other` does not know about producers that may have expired. Expiry leaves no trace in the
    /// log, and a producer that writes again afterwards lacks its last sequence or coordinator epoch.
    fn forget_like(&mut self, other: &State, may_have_expired: impl Fn(&ProducerDescription) -> bool) {
        self.producers.retain_mut(|producer| {
            if !may_have_expired(producer) {
                return true;
            }
            let found = other.producers.binary_search_by_key(&producer.producer_id, |p| p.producer_id);
            let Ok(other) = found.map(|at| other.producers[at]) else { return false };
            if other.last_sequence == -1 {
                producer.last_sequence = other.last_sequence;
                producer.last_offset = other.last_offset;
            }
            if other.coordinator_epoch == -1 {
                producer.coordinator_epoch = -1;
            }
            true
        });
    }

    /// Describes the differences between the live log and the reopened one.
    fn differences(&self, again: &State) -> Vec<String> {
        fn line<T: Debug + PartialEq>(what: &str, live: &T, again: &T) -> Option<String> {
            (live != again).then(|| format!("{what}: {live:?} live, {again:?} from disk"))
        }

        let only = |what: &str, live: Vec<String>, again: Vec<String>| {
            let first =
                |these: &[String], those: &[String]| these.iter().find(|e| !those.contains(e)).cloned();
            let live_only = first(&live, &again);
            let again_only = first(&again, &live);
            let show = |entry: Option<String>| entry.unwrap_or_else(|| "nothing".to_owned());
            (live != again).then(|| {
                format!("{what}: only live {}; only from disk {}", show(live_only), show(again_only))
            })
        };

        fn text<T: Debug>(list: &[T]) -> Vec<String> {
            list.iter().map(|entry| format!("{entry:?}")).collect()
        }

        fn changed<T: Debug + PartialEq>(live: &[T], again: &[T]) -> Option<[Vec<String>; 2]> {
            (live != again).then(|| [live, again].map(text))
        }

        let aborted = self
            .aborted
            .iter()
            .ne(again.aborted.iter())
            .then(|| [self, again].map(|state| text(&Vec::from_iter(state.aborted.iter()))));
        [
            line("log start and end", &self.ends, &again.ends),
            line("high watermark", &self.high_watermark, &again.high_watermark),
            line("last stable offset", &self.last_stable_offset, &again.last_stable_offset),
            changed(&self.producers, &again.producers)
                .and_then(|[live, again]| only("producers", live, again)),
            changed(&self.open, &again.open).and_then(|[live, again]| only("open transactions", live, again)),
            aborted.and_then(|[live, again]| only("aborted transactions", live, again)),
            changed(&self.epochs, &again.epochs).and_then(|[live, again]| only("leader epochs", live, again)),
        ]
        .into_iter()
        .flatten()
        .collect()
    }
}

/// Reopens `live` from `disk`, a copy of its broker's disk, and compares the two. `early_expiry` means that a
/// wrong clock or an earlier setting may have expired any producer.
pub(crate) fn check(
    now: Now,
    early_expiry: bool,
    node: NodeId,
    live: &UnifiedLog,
    disk: &mut dyn Disk,
    out: &mut Findings,
) {
    let evidence = compare(now, early_expiry, live, disk).unwrap_or_else(|error| vec![error.to_string()]);
    if !evidence.is_empty() {
        let folder = live.folder();
        let mut lines =
            vec![format!("broker {node}: {folder} has different state after being reopened from disk")];
        lines.extend(evidence);
        out.report(now.mono, lines);
    }
}

fn compare(
    now: Now,
    early_expiry: bool,
    live: &UnifiedLog,
    disk: &mut dyn Disk,
) -> Result<Vec<String>, OpenError> {
    let options = LogOpen {
        clean_shutdown: false,
        recovery_point: live.recovery_point(),
        log_start_offset: live.log_start_offset(),
        high_watermark: live.high_watermark(),
        ..LogOpen::new(*live.config())
    };
    let (mut again, _) = UnifiedLog::open(disk, live.folder(), options, now.wall_ms)?;

    let mut batches = PagedList::new(disk.swap());
    again.batches(disk, again.log_start_offset(), &mut |batch| {
        if batch.producer_id != ProducerId::NONE {
            batches.push(batch);
        }
    })?;
    recall_committed_markers(&mut again, &batches, live.last_stable_offset());

    let expired_ms = now.wall_ms.saturating_sub(live.config().producer_id_expiration_ms);
    let old = batches.iter().filter(|batch| batch.max_timestamp <= expired_ms);
    let old: SortedSet<ProducerId> = old.map(|batch| batch.producer_id).collect();
    let may_have_expired = |producer: &ProducerDescription| {
        early_expiry || producer.last_timestamp <= expired_ms || old.contains(&producer.producer_id)
    };

    let is_compacted = live.config().compact;
    let folder = live.folder();
    let held_by_deleted = live.is_unstable_before_start();
    let mut live = State::of(live, &batches);
    let mut again = State::of(&again, &batches);
    if held_by_deleted {
        // The records that hold it back are gone, so recovery need not find them.
        again.last_stable_offset = live.last_stable_offset;
    }

    live.forget_like(&again, may_have_expired);
    again.forget_like(&live, may_have_expired);
    if is_compacted {
        // The active segment is never cleaned.
        let names = disk.list(folder).unwrap_or_default();
        let cleanable_end = segment_bases(&names).last().copied().unwrap_or_default();
        // The cleaner keeps a producer's last batch, but gives it the timestamp of the records that are left.
        let producers = live.producers.iter_mut().chain(&mut again.producers);
        producers.filter(|it| it.last_offset < cleanable_end).for_each(|it| it.last_timestamp = -1);
    }
    Ok(live.differences(&again))
}

/// Treats markers above the high watermark as committed, in order, until the last stable offset reaches
/// `live`.
///
/// A follower adopts its leader's high watermark, and a new leader's can be lower than the old one's. The
/// running broker remembers that the markers in between were committed, but nothing on disk says so.
fn recall_committed_markers(log: &mut UnifiedLog, batches: &PagedList<BatchView>, live: Offset) {
    let high_watermark = log.high_watermark();
    for marker in batches.iter().filter(|batch| batch.control && batch.base_offset >= high_watermark) {
        if log.last_stable_offset() >= live {
            return;
        }
        log.update_high_watermark(marker.last_offset + 1);
        log.update_high_watermark(high_watermark);
    }
}

#[cfg(test)]
mod tests {
    use trial_disk::SimDisk;
    use trial_log::{AppendOrigin, LogConfig};
    use trial_node::Time;
    use trial_wire::{BatchBuilder, Compression, ControlRecord};

    use super::*;

    const NOW: Now = Now { mono: Time(5), wall_ms: 1_700_000_000_000 };

    fn append(log: &mut UnifiedLog, disk: &mut SimDisk, sequence: i32, epoch: i32) {
        append_at(log, disk, sequence, epoch, NOW.wall_ms);
    }

    fn append_at(log: &mut UnifiedLog, disk: &mut SimDisk, sequence: i32, epoch: i32, timestamp: i64) {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(timestamp, None, Some(b"0123456789"), &[]);
        builder.producer(7, 0, sequence);
        let batch = builder.build();
        let epoch = LeaderEpoch(epoch);
        log.append_as_leader(disk, &batch, epoch, AppendOrigin::Client, NOW.wall_ms)
            .expect("the batch is good and the disk has room");
    }

    fn differences(log: &UnifiedLog, disk: &SimDisk) -> Vec<String> {
        differences_if(false, log, disk)
    }

    fn differences_if(early_expiry: bool, log: &UnifiedLog, disk: &SimDisk) -> Vec<String> {
        let mut copy = disk.clone();
        copy.crash_process();
        let mut findings = Findings::new(&[INFO.property]);
        findings.of(INFO.property);
        check(NOW, early_expiry, NodeId(1), log, &mut copy, &mut findings);
        findings.violations().iter().flat_map(|violation| violation.evidence.clone()).collect()
    }

    fn compacted_log(disk: &mut SimDisk) -> UnifiedLog {
        let config =
            LogConfig { compact: true, transaction_partition_verification: false, ..LogConfig::default() };
        UnifiedLog::open(disk, "t-0", LogOpen::new(config), NOW.wall_ms).expect("an empty folder").0
    }

    fn write(log: &mut UnifiedLog, disk: &mut SimDisk, sequence: i32) {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.producer(7, 0, sequence).transactional().push(NOW.wall_ms, Some(b"k"), Some(b"v"), &[]);
        log.append_as_leader(disk, &batch.build(), LeaderEpoch(0), AppendOrigin::Client, NOW.wall_ms)
            .unwrap();
    }

    fn abort(log: &mut UnifiedLog, disk: &mut SimDisk) {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.producer(7, 0, -1).transactional().control();
        ControlRecord::Abort(Default::default()).push_to(&mut batch, NOW.wall_ms);
        let origin = AppendOrigin::Marker { transaction_version: 0 };
        log.append_as_leader(disk, &batch.build(), LeaderEpoch(0), origin, NOW.wall_ms).unwrap();
        log.update_high_watermark(log.log_end_offset());
    }

    #[test]
    fn only_a_wrong_clock_excuses_forgetting_a_recent_producer() {
        let mut disk = SimDisk::new();
        let mut log = compacted_log(&mut disk);
        write(&mut log, &mut disk, 0);
        abort(&mut log, &mut disk);
        log.remove_expired_producers(Now { wall_ms: 2 * NOW.wall_ms, ..NOW });
        assert!(differences(&log, &disk)[1].starts_with("producers: only live nothing"));
        assert_eq!(differences_if(true, &log, &disk), [""; 0]);
        // The producer returns, without its coordinator epoch.
        write(&mut log, &mut disk, 1);
        assert!(differences(&log, &disk)[1].contains("coordinator_epoch: -1"));
        assert_eq!(differences_if(true, &log, &disk), [""; 0]);
    }

    #[test]
    fn compaction_may_remove_the_start_of_an_aborted_transaction() {
        let mut disk = SimDisk::new();
        let mut log = compacted_log(&mut disk);
        (0..3).for_each(|sequence| write(&mut log, &mut disk, sequence));
        log.roll(&mut disk, NOW.wall_ms).unwrap();
        abort(&mut log, &mut disk);
        log.clean(&mut disk, NOW.wall_ms, 100).unwrap();
        // Without its snapshot, recovery has only the remaining batches to go by.
        disk.remove("t-0/00000000000000000003.snapshot").unwrap();
        let mut offsets = Vec::new();
        log.batches(&mut disk, Offset::ZERO, &mut |batch| offsets.push(batch.base_offset.0)).unwrap();
        assert_eq!(offsets, [2, 3]);
        assert_eq!(differences(&log, &disk), [""; 0]);
    }

    #[test]
    fn a_marker_stays_committed_when_a_new_leader_lowers_the_high_watermark() {
        let mut disk = SimDisk::new();
        let mut log = compacted_log(&mut disk);
        write(&mut log, &mut disk, 0);
        let without_marker = disk.clone();
        abort(&mut log, &mut disk);
        log.update_high_watermark(Offset(1));
        assert_eq!(log.last_stable_offset(), Offset(1));
        assert_eq!(differences(&log, &disk), [""; 0]);
        let lost = "last stable offset: Offset(1) live, Offset(0) from disk".to_owned();
        assert!(differences(&log, &without_marker).contains(&lost));
    }

    #[test]
    fn expired_producers_may_be_dropped() {
        let mut disk = SimDisk::new();
        let options = LogOpen::new(LogConfig::default());
        let (mut log, _) = UnifiedLog::open(&mut disk, "t-0", options, NOW.wall_ms).expect("an empty folder");
        append_at(&mut log, &mut disk, 0, 0, 5_000);
        let mut known = 0;
        log.producers(&mut |_| known += 1);
        assert_eq!(known, 1, "the live log has not expired it yet");
        assert_eq!(differences(&log, &disk), Vec::<String>::new());
    }

    #[test]
    fn a_producer_whose_records_are_deleted_may_be_forgotten() {
        let mut disk = SimDisk::new();
        let options = LogOpen::new(LogConfig::default());
        let (mut log, _) = UnifiedLog::open(&mut disk, "t-0", options, NOW.wall_ms).expect("an empty folder");
        append(&mut log, &mut disk, 0, 0);
        log.update_high_watermark(log.log_end_offset());
        log.advance_log_start_offset(&mut disk, log.log_end_offset()).expect("the disk works");
        assert_eq!(differences(&log, &disk), Vec::<String>::new());
    }

    #[test]
    fn detects_state_lost_on_reopen() {
        let mut disk = SimDisk::new();
        let options = LogOpen::new(LogConfig::default());
        let (mut log, _) = UnifiedLog::open(&mut disk, "t-0", options, NOW.wall_ms).expect("an empty folder");
        // A new leader persists its epoch before it appends anything.
        log.assign_epoch_start(&mut disk, LeaderEpoch(0)).expect("the disk has room");
        assert_eq!(differences(&log, &disk), Vec::<String>::new());
        append(&mut log, &mut disk, 0, 0);
        append(&mut log, &mut disk, 1, 3);
        assert_eq!(differences(&log, &disk), Vec::<String>::new());
        // Append to another disk, so that the change exists only in memory.
        let mut elsewhere = disk.clone();
        append(&mut log, &mut elsewhere, 2, 4);
        let found = differences(&log, &disk);
        assert_eq!(found[0], "broker 1: t-0 has different state after being reopened from disk");
        let kinds: Vec<&str> = found[1..].iter().filter_map(|line| line.split(':').next()).collect();
        assert_eq!(kinds, ["log start and end", "producers", "leader epochs"]);
    }
}
