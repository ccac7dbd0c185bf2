//! Holds everything that a log derives from its batches against those batches: bounds, indexes, epochs and files.

use trial_log::{SegmentView, UnifiedLog};
use trial_node::{Disk, LeaderEpoch, Offset};
use trial_wire::Batch;

use super::append::Active;
use super::stored::{self, Segment};
use super::{Circumstances, Head, Verdict, producers};

pub(super) const EPOCH_FILE: &str = "leader-epoch-checkpoint";

pub(super) fn check(
    log: &UnifiedLog,
    segments: &[Segment],
    disk: &mut dyn Disk,
    circumstances: Circumstances,
) -> Verdict {
    check_bounds(&Head::of(log), segments)?;
    for (view, segment) in log.segment_views().zip(segments) {
        check_indexes(view, segment)?;
    }
    for view in log.segment_views().rev().skip(1) {
        check_index_files(view, log.folder(), disk)?;
    }

    check_names(&disk.list(log.folder()).map_err(stored::failed)?, segments)?;
    check_epochs(log, segments, circumstances.deleted_to)?;
    check_epoch_file(log, disk)?;
    producers::check(log, segments, circumstances)
}

/// Returns true if the offset indexes are as dense as the present `index.interval.bytes` asks.
pub(super) fn is_indexed_as_configured(log: &UnifiedLog, segments: &[Segment]) -> bool {
    log.segment_views().zip(segments).all(|(view, segment)| {
        let mut due = Active::empty(segment.base);
        segment.headers().for_each(|header| due.push(header, log.config().index_interval_bytes));
        due.has_offset_index_of(&Active::of(view))
    })
}

fn check_bounds(head: &Head, segments: &[Segment]) -> Verdict {
    let first = segments.first().map_or(0, |first| first.base);
    let mut next = first;
    for segment in segments {
        require!(segment.base == next, "segment {} follows one that ends at {next}", segment.base);
        for header in segment.headers() {
            require!(header.base_offset >= next, "offset {} follows offset {}", header.base_offset, next - 1);
            next = header.next_offset();
        }
    }

    require!(head.end == next, "its end offset is {}, but its batches end at {next}", head.end);
    require!(
        [first, head.start, head.high_watermark, head.end].is_sorted() && head.recovery_point <= head.end,
        "its first segment is {first}, and its offsets are out of order: {head:?}"
    );
    Ok(())
}

fn check_indexes(view: SegmentView<'_>, segment: &Segment) -> Verdict {
    let base = segment.base;
    let mut offsets = view.offset_index().peekable();
    let mut times = view.time_index().peekable();
    let (mut position, mut largest, mut indexed) = (0, None, None);

    for header in segment.headers() {
        let last = Offset(header.last_offset());
        if largest.is_none_or(|(timestamp, _)| header.max_timestamp > timestamp) {
            largest = Some((header.max_timestamp, last));
        }
        indexed = times.next_if(|entry| Some(*entry) == largest).or(indexed);
        // A restart finds the largest timestamp from the last entry of each index, so only the last ones must agree.
        let is_last = offsets.next_if_eq(&(last, position)).is_some() && offsets.peek().is_none();
        let is_covered = !is_last || indexed == largest || times.peek().is_some();
        require!(is_covered, "the time index of segment {base} lacks {largest:?}");
        position += header.size as u32;
    }

    let stray = (offsets.next(), times.next());
    require!(
        stray == (None, None),
        "the indexes of segment {base} have entries that fit no batch: {stray:?}"
    );
    let (known, due) = ((view.first_timestamp(), view.max_timestamp()), (segment.first_timestamp(), largest));
    require!(known == due, "segment {base} has the first and largest timestamps {due:?}, not {known:?}");
    Ok(())
}

/// Requires the files of a closed segment's indexes to hold what is in memory. They are trusted at the next start.
fn check_index_files(view: SegmentView<'_>, folder: &str, disk: &mut dyn Disk) -> Verdict {
    let base = view.base_offset();
    let relative = |offset: Offset| ((offset - base) as u32).to_be_bytes();
    let (mut offsets, mut times, mut aborts) = (Vec::new(), Vec::new(), Vec::new());
    for (offset, position) in view.offset_index() {
        offsets.extend(relative(offset).into_iter().chain(position.to_be_bytes()));
    }
    for (timestamp, offset) in view.time_index() {
        times.extend(timestamp.to_be_bytes().into_iter().chain(relative(offset)));
    }
    for txn in view.txn_index() {
        let fields = [txn.producer_id.0, txn.first_offset.0, txn.last_offset.0, txn.last_stable_offset.0];
        aborts.extend([0, 0].into_iter().chain(fields.into_iter().flat_map(i64::to_be_bytes)));
    }

    for (extension, due) in [("index", offsets), ("timeindex", times), ("txnindex", aborts)] {
        let path = stored::path(folder, base.0, extension);
        let found = stored::file(disk, &path);
        let is_spared = extension == "txnindex" && due.is_empty() && found.is_none();
        require!(is_spared || found.is_some_and(|it| it == due), "{path} differs from the index in memory");
    }
    Ok(())
}

fn check_names(names: &[String], segments: &[Segment]) -> Verdict {
    let bases: Vec<i64> = segments.iter().map(|segment| segment.base).collect();
    let files = stored::offsets_of(names, "log");
    require!(files == bases, "it has the segments {bases:?}, but its folder has {files:?}");

    let range = bases.first().copied().unwrap_or(0)..=segments.last().map_or(0, Segment::end);
    for name in names {
        let offset = name.split_once('.').and_then(|(offset, _)| offset.parse().ok());
        let is_stray = match name.rsplit('.').next() {
            Some("tmp" | "cleaned" | "swap") => true,
            Some("index" | "timeindex" | "txnindex") => offset.is_some_and(|it| !bases.contains(&it)),
            Some("snapshot") => offset.is_some_and(|it| !range.contains(&it)),
            _ => false,
        };
        require!(!is_stray, "its folder still has {name}");
    }
    Ok(())
}

fn check_epochs(log: &UnifiedLog, segments: &[Segment], deleted_to: i64) -> Verdict {
    // Deleted records can come back without their epochs, whatever the policy has become since.
    let from = deleted_to.max(log.log_start_offset().0);
    for header in stored::batches(segments).map(Batch::header).filter(|it| it.last_offset() >= from) {
        for offset in [header.base_offset.max(from), header.last_offset()] {
            let (known, due) = (log.epoch_for_offset(Offset(offset)), header.partition_leader_epoch);
            require!(known == Some(LeaderEpoch(due)), "offset {offset} is of epoch {due}, not of {known:?}");
        }
    }
    Ok(())
}

fn check_epoch_file(log: &UnifiedLog, disk: &mut dyn Disk) -> Verdict {
    let mut previous = None;
    for (epoch, start) in stored::checkpoint(disk, &format!("{}/{EPOCH_FILE}", log.folder())) {
        let epoch = epoch.parse().ok().map(LeaderEpoch);
        let is_inside = (log.log_start_offset()..=log.log_end_offset()).contains(&start);
        require!(is_inside, "{EPOCH_FILE} has {epoch:?} start at {start}, outside the log");

        let known = (log.epoch_for_offset(start + -1), log.epoch_for_offset(start));
        require!(
            previous < epoch && known == (previous, epoch),
            "at offset {start}, {EPOCH_FILE} changes from {previous:?} to {epoch:?}, and the cache has {known:?}"
        );
        previous = epoch;
    }

    let latest = log.latest_epoch();
    require!(latest == previous, "{EPOCH_FILE} ends with {previous:?}, and the cache with {latest:?}");
    Ok(())
}
