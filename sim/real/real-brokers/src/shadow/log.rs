//! Follows the batches that a broker appends to a log, and cuts from it.
//!
//! A header is read once, so neither compaction nor a flipped bit changes what is known. A high watermark may be seen only
//! after the cleaner has been there, and the checkers then still need the keys. So each segment gets a second name.

use std::collections::VecDeque;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use tempfile::TempPath;
use trial_log::{batch_view, record_views};
use trial_node::Offset;
use trial_node::view::{BatchView, LogRecordView};
use trial_process::{FileChange, FileEvent};
use trial_wire::Batch;
use trial_wire::batch::HEADER_LEN;

use super::folders::SegmentFiles;

#[derive(Default)]
pub(super) struct Log {
    segments: VecDeque<Segment>,
    /// The base offset of the first segment on the broker's disk.
    pub first_base: Offset,
    /// The offset below which the broker has synced it.
    pub flushed: Offset,
    pub truncations: u64,
}

struct Segment {
    base: Offset,
    inode: u64,
    link: TempPath,
    /// Each batch with the position after it.
    batches: Vec<(BatchView, u64)>,
}

impl Log {
    pub fn end(&self) -> Offset {
        self.segments.back().map_or(Offset::ZERO, Segment::end)
    }

    pub fn has_rolled(&self) -> bool {
        self.segments.back().is_some_and(|it| it.base > Offset::ZERO)
    }

    /// Lists the batches that end at or after an offset.
    pub fn batches(&self, from: Offset) -> impl Iterator<Item = BatchView> {
        self.segments_from(from).flat_map(move |it| it.batches_from(from)).map(|(batch, _)| *batch)
    }

    /// Returns the batch that holds an offset.
    pub fn batch_at(&self, offset: Offset) -> Option<BatchView> {
        self.batches(offset).next().filter(|it| it.base_offset <= offset)
    }

    /// Reads the records from `from` on, of the batches that begin before `to`. A damaged batch is left out.
    pub fn records(
        &self,
        from: Offset,
        to: Offset,
        each: &mut dyn FnMut(LogRecordView<'_>),
    ) -> io::Result<()> {
        for segment in self.segments_from(from).take_while(|it| it.base < to) {
            let file = File::open(&segment.link)?;
            for (batch, end) in segment.batches_from(from).iter().take_while(|(it, _)| it.base_offset < to) {
                let mut bytes = vec![0; batch.size as usize];
                file.read_exact_at(&mut bytes, end - u64::from(batch.size))?;
                Batch::parse(bytes.into()).and_then(|batch| record_views(&batch, from, each)).ok();
            }
        }
        Ok(())
    }

    pub fn apply(&mut self, event: &FileEvent) -> io::Result<()> {
        let Some(segment) = self.segments.iter_mut().rfind(|it| it.inode == event.inode) else {
            return Ok(());
        };
        let within = segment.batches.partition_point(|(_, end)| *end <= event.size);
        match event.change {
            FileChange::Written => segment.read_on()?,
            FileChange::Shortened if within < segment.batches.len() => {
                segment.batches.truncate(within);
                self.flushed = self.flushed.min(segment.end());
                self.truncations += 1;
            }
            FileChange::Synced | FileChange::SyncLost if within > 0 => {
                self.flushed = self.flushed.max(segment.batches[within - 1].0.last_offset + 1)
            }
            _ => {}
        }
        Ok(())
    }

    /// Adopts the segments that the folder has now. Returns true if that changes anything.
    pub fn follow(&mut self, files: &SegmentFiles, links: &Path) -> io::Result<bool> {
        let outline = |log: &Log| (log.first_base, log.segments.back().map(|it| it.base), log.truncations);
        let before = outline(self);

        // The judges have seen the last move of the start by now.
        while self.segments.get(1).is_some_and(|next| next.base <= self.first_base) {
            self.segments.pop_front();
        }
        self.first_base = files.keys().next().copied().unwrap_or_default();
        self.drop_truncated(files)?;

        let last_base = self.segments.back().map(|it| it.base);
        for (&base, file) in
            files.iter().filter(|(base, file)| Some(**base) > last_base && file.path.exists())
        {
            let link = tempfile::Builder::new().make_in(links, |link| fs::hard_link(&file.path, link))?;
            let mut segment =
                Segment { base, inode: file.inode, link: link.into_temp_path(), batches: Vec::new() };
            segment.read_on()?;
            self.segments.push_back(segment);
        }
        self.flushed = self.flushed.min(self.end());
        Ok(outline(self) != before)
    }

    /// If the last segment is gone, the log was truncated, unless it has rolled and the segment was then cleaned up.
    fn drop_truncated(&mut self, files: &SegmentFiles) -> io::Result<()> {
        let is_gone = |segment: &Segment| files.get(&segment.base).is_none_or(|it| it.inode != segment.inode);
        let Some(last) = self.segments.back_mut().filter(|it| is_gone(it)) else { return Ok(()) };
        last.read_on()?;
        if last.end() > last.base && files.contains_key(&last.end()) {
            return Ok(());
        }

        while self.segments.back().is_some_and(is_gone) {
            self.segments.pop_back();
        }
        self.truncations += 1;
        Ok(())
    }

    fn segments_from(&self, offset: Offset) -> impl Iterator<Item = &Segment> {
        self.segments.range(self.segments.partition_point(|it| it.end() <= offset)..)
    }
}

impl Segment {
    fn end(&self) -> Offset {
        self.batches.last().map_or(self.base, |(batch, _)| batch.last_offset + 1)
    }

    fn batches_from(&self, offset: Offset) -> &[(BatchView, u64)] {
        &self.batches[self.batches.partition_point(|(batch, _)| batch.last_offset < offset)..]
    }

    fn read_on(&mut self) -> io::Result<()> {
        let file = File::open(&self.link)?;
        let size = file.metadata()?.len();
        let mut position = self.batches.last().map_or(0, |(_, end)| *end);
        let mut bytes = [0; HEADER_LEN];

        while position + HEADER_LEN as u64 <= size {
            file.read_exact_at(&mut bytes, position)?;
            let Some(header) = Batch::peek(&bytes).ok().filter(|it| position + it.size as u64 <= size) else {
                break;
            };
            position += header.size as u64;
            self.batches.push((batch_view(&header), position));
        }
        Ok(())
    }
}
