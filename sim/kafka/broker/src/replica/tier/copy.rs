//! Uploads a leader's closed segments, one at a time per partition.

use trial_log::{ClosedSegment, UnifiedLog};
use trial_node::{DiskError, LeaderEpoch, Offset, TopicIdPartition, TraceEvent};
use trial_wire::http::HttpRequest;

use super::Job;
use super::objects::Object;
use super::record::{RemoteSegment, SegmentState};
use crate::lifecycle::random_uuid;
use crate::replica::{ReplicaContext, ReplicaManager};

/// The most records in one request, in bytes. It is the default of S3's clients.
const PART_BYTES: usize = 8 << 20;

/// An attempt to upload a segment.
#[derive(Clone, Debug)]
pub(super) struct Upload {
    pub segment: RemoteSegment,
    local: ClosedSegment,
    leader_epoch: LeaderEpoch,
    stage: Stage,
}

/// The last thing that an upload has begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Sending the records before this position.
    Records(u32),
    Indexes,
    Finishing,
    Abandoning,
}

impl Upload {
    /// Reads the next part, and returns its request.
    fn next_part(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        log: &UnifiedLog,
        sent: u32,
    ) -> Result<HttpRequest, DiskError> {
        if sent == self.local.size {
            self.stage = Stage::Indexes;
            return Ok(self.segment.put(Object::Indexes, 0, log.encode_indexes(ctx.disk, self.local)?));
        }
        let part = log.read_part(ctx.disk, self.local.base_offset, sent, PART_BYTES)?;
        self.stage = Stage::Records(sent + part.len() as u32);
        Ok(self.segment.put(Object::Records, sent, part))
    }
}

impl ReplicaManager {
    /// Starts on the first closed segment below the last stable offset that the store lacks, if there is one.
    pub(super) fn start_upload(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition) {
        let partition = self.partitions.get(&tp).filter(|it| it.is_leader() && it.log.config().uploads());
        let Some(partition) = partition.filter(|_| !self.tier.purging.contains(&tp)) else { return };
        let Some(segments) = self.tier.segments(tp) else { return };
        let log = &partition.log;
        let next = log.closed_segments(segments.uploaded_to(log)).next();
        let Some(local) = next.filter(|next| next.end_offset <= log.stable_segments_end()) else { return };

        let segment = RemoteSegment {
            id: random_uuid(ctx.rng),
            tp,
            topic: partition.topic.clone(),
            start: local.base_offset,
            end: local.end_offset,
            max_timestamp: local.max_timestamp,
            size: local.size,
            epochs: epochs_in(log, local),
            state: SegmentState::CopyStarted,
        };
        // Without its last epoch, it would never count as uploaded.
        if segment.epochs.is_empty() {
            return;
        }

        let upload =
            Upload { segment, local, leader_epoch: partition.leader_epoch, stage: Stage::Records(0) };
        self.tier.copy_throttle.record(ctx.now.mono, local.size as usize);
        self.tier.counts(tp).copies += 1;
        self.record(ctx.now.wall_ms, Job::Upload(tp), &upload.segment, SegmentState::CopyStarted);
        self.tier.uploads.running.insert(tp, upload);
    }

    pub(super) fn upload_recorded(&mut self, ctx: &mut ReplicaContext<'_>, tp: TopicIdPartition) {
        let Some(upload) = self.tier.uploads.running.remove(&tp) else { return };
        match upload.stage {
            Stage::Finishing => {
                let RemoteSegment { start: from, end: to, size, .. } = upload.segment;
                self.tier.counts(tp).copied_bytes += u64::from(size);
                self.after.trace(TraceEvent::SegmentUploaded { tp: upload.segment.name(), from, to });
                self.tier.uploads.submit(tp);
                if self.tier.purging.contains(&tp) {
                    self.tier.deletions.submit(tp);
                }
            }
            Stage::Abandoning => self.tier.deletions.submit(tp),
            Stage::Records(_) | Stage::Indexes => self.continue_upload(ctx, upload),
        }
    }

    pub(super) fn upload_stored(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        tp: TopicIdPartition,
        is_stored: bool,
    ) {
        let Some(upload) = self.tier.uploads.running.remove(&tp) else { return };
        if is_stored {
            return self.continue_upload(ctx, upload);
        }
        self.tier.counts(tp).failed_copies += 1;
        self.after.trace(TraceEvent::UploadFailed { tp: upload.segment.name(), from: upload.segment.start });
        self.end_upload(ctx, upload, Stage::Abandoning);
    }

    fn continue_upload(&mut self, ctx: &mut ReplicaContext<'_>, mut upload: Upload) {
        let tp = upload.segment.tp;
        let Stage::Records(sent) = upload.stage else {
            return self.end_upload(ctx, upload, Stage::Finishing);
        };

        let partition = self.partitions.get(&tp).filter(|it| {
            let is_there = it.log.closed_segments(upload.local.base_offset).next() == Some(upload.local);
            is_there && it.is_leader() && it.leader_epoch == upload.leader_epoch && it.log.config().uploads()
        });
        let Some(partition) = partition else { return self.end_upload(ctx, upload, Stage::Abandoning) };

        match upload.next_part(ctx, &partition.log, sent) {
            Ok(request) => {
                self.ask_store(Job::Upload(tp), request);
                self.tier.uploads.running.insert(tp, upload);
            }
            Err(error) => {
                self.after.directory_failed(partition.directory, error);
                self.end_upload(ctx, upload, Stage::Abandoning);
            }
        }
    }

    fn end_upload(&mut self, ctx: &ReplicaContext<'_>, upload: Upload, stage: Stage) {
        let tp = upload.segment.tp;
        let state =
            if stage == Stage::Finishing { SegmentState::CopyFinished } else { SegmentState::DeleteStarted };
        self.record(ctx.now.wall_ms, Job::Upload(tp), &upload.segment, state);
        self.tier.uploads.running.insert(tp, Upload { stage, ..upload });
    }
}

/// Lists the leader epochs of a segment's records, each with its first offset there.
fn epochs_in(log: &UnifiedLog, segment: ClosedSegment) -> Vec<(LeaderEpoch, Offset)> {
    let first = log.epoch_for_offset(segment.base_offset);
    let within = log
        .epoch_start_offsets()
        .filter(|(epoch, start)| Some(*epoch) >= first && *start < segment.end_offset);
    within.map(|(epoch, start)| (epoch, start.max(segment.base_offset))).collect()
}
