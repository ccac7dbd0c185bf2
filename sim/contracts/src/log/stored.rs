//! A log's batches as its files hold them.

use bytes::Bytes;
use trial_log::{SegmentView, UnifiedLog};
use trial_node::{Disk, DiskError, Offset};
use trial_wire::{Batch, Batches, ControlType, Header};

use super::Verdict;

/// The most that a batch may decompress to, in bytes.
pub(super) const RECORDS_MAX: usize = 256 << 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Segment {
    pub base: i64,
    pub batches: Vec<Batch>,
}

impl Segment {
    pub fn headers(&self) -> impl DoubleEndedIterator<Item = &Header> {
        self.batches.iter().map(Batch::header)
    }

    pub fn end(&self) -> i64 {
        self.headers().next_back().map_or(self.base, Header::next_offset)
    }

    pub fn size(&self) -> u64 {
        self.headers().map(|header| header.size as u64).sum()
    }

    pub fn first_timestamp(&self) -> Option<i64> {
        self.headers().next().map(|header| header.max_timestamp).filter(|at| *at >= 0)
    }

    pub fn largest_timestamp(&self) -> Option<i64> {
        self.headers().map(|header| header.max_timestamp).max().filter(|at| *at >= 0)
    }
}

pub(super) fn batches(segments: &[Segment]) -> impl DoubleEndedIterator<Item = &Batch> {
    segments.iter().flat_map(|segment| &segment.batches)
}

/// Returns true if compaction has removed whole batches.
pub(super) fn has_gaps(segments: &[Segment]) -> bool {
    let mut next = segments.first().map_or(0, |first| first.base);
    let mut headers = batches(segments).map(Batch::header);
    headers.any(|header| std::mem::replace(&mut next, header.next_offset()) != header.base_offset)
}

/// Returns the outcome that a transaction marker announces.
pub(super) fn outcome(batch: &Batch) -> Option<ControlType> {
    let mut outcome = None;
    if batch.header().is_control() {
        let read = batch.for_each_record(RECORDS_MAX, |record| {
            outcome = record.key.and_then(|key| ControlType::of_key(key).ok());
        });
        read.ok()?;
    }
    outcome.filter(|outcome| matches!(outcome, ControlType::Abort | ControlType::Commit))
}

pub(super) fn read(log: &UnifiedLog, disk: &mut dyn Disk) -> Verdict<Vec<Segment>> {
    let segment = |view: SegmentView<'_>| {
        Ok(Segment { base: view.base_offset().0, batches: read_from(view, 0, disk)? })
    };
    log.segment_views().map(segment).collect()
}

/// Reads a segment's batches from a position in its file.
pub(super) fn read_from(view: SegmentView<'_>, position: u64, disk: &mut dyn Disk) -> Verdict<Vec<Batch>> {
    let (base, size, len) = (view.base_offset(), u64::from(view.size()), disk.len(view.file()));
    require!(len == size, "segment {base} is taken to have {size} bytes, but its file has {len}");
    require!(position <= size, "segment {base} shrank from {position} to {size} bytes without a truncation");

    let bytes = disk.read(view.file(), position, size - position).map_err(failed)?;
    let batches: Result<_, _> = Batches::new(bytes).collect();
    batches.map_err(|error| format!("segment {base} holds a damaged batch: {error}"))
}

pub(super) fn path(folder: &str, offset: i64, extension: &str) -> String {
    format!("{folder}/{offset:020}.{extension}")
}

/// Lists the offsets that files with this extension are named after.
pub(super) fn offsets_of(names: &[String], extension: &str) -> Vec<i64> {
    let parts = names.iter().filter_map(|name| name.split_once('.'));
    parts.filter(|(_, it)| *it == extension).filter_map(|(offset, _)| offset.parse().ok()).collect()
}

pub(super) fn file(disk: &mut dyn Disk, path: &str) -> Option<Bytes> {
    let file = disk.open(path, false).ok()?;
    let content = disk.read(file, 0, disk.len(file));
    disk.close(file);
    content.ok()
}

/// Reads the entries of a checkpoint file, each as what precedes its offset and that offset.
pub(super) fn checkpoint(disk: &mut dyn Disk, path: &str) -> Vec<(String, Offset)> {
    let content = file(disk, path).unwrap_or_default();
    let entry = |line: &str| {
        let (name, offset) = line.rsplit_once(' ')?;
        Some((name.to_owned(), Offset(offset.parse().ok()?)))
    };
    String::from_utf8_lossy(&content).lines().filter_map(entry).collect()
}

pub(super) fn failed(error: DiskError) -> String {
    format!("a sound disk failed: {error}")
}

/// Requires the same batches in both lists.
pub(super) fn same<'a>(
    mut found: impl Iterator<Item = &'a Batch>,
    mut due: impl Iterator<Item = &'a Batch>,
) -> Verdict {
    let told = |batch: Option<&Batch>| match batch.map(Batch::header) {
        Some(it) => format!("batch {}..={} with CRC {:#x}", it.base_offset, it.last_offset(), it.crc),
        None => "nothing more".to_owned(),
    };
    loop {
        let (found, due) = (found.next(), due.next());
        require!(found == due, "it holds {} where {} was due", told(found), told(due));
        if found.is_none() {
            return Ok(());
        }
    }
}
