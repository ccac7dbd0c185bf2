//! Appends batches to the log on leaders and followers.

use bytes::{Bytes, BytesMut};
use trial_node::{Disk, LeaderEpoch, Offset};
use trial_wire::batch::HEADER_LEN;
use trial_wire::{Batch, BatchError, Header};

use super::{AppendError, AppendInfo, AppendOrigin, TAIL_BATCHES, TailBatch, UnifiedLog, validate};
use crate::config::TimestampType;

impl UnifiedLog {
    /// Appends a batch from a client, a coordinator or the Raft leader, assigning its offsets and leader
    /// epoch. The batch must come from [`Batch::parse`] or a builder. `now_ms` is wall-clock time.
    ///
    /// # Errors
    /// See [`AppendError`].
    pub fn append_as_leader(
        &mut self,
        disk: &mut dyn Disk,
        batch: &Batch,
        leader_epoch: LeaderEpoch,
        origin: AppendOrigin,
        now_ms: i64,
    ) -> Result<AppendInfo, AppendError> {
        let header = batch.header();
        let limited = matches!(origin, AppendOrigin::Client | AppendOrigin::Coordinator);
        let is_marker = matches!(origin, AppendOrigin::Marker { .. });
        if limited || is_marker {
            check_size(header.size, self.config.max_message_bytes)?;
        }
        if origin == AppendOrigin::Client {
            validate::check_client_batch(&self.config, batch, now_ms)?;
        }

        let recompressed = if limited { validate::recompressed(&self.config, batch)? } else { None };
        let batch = recompressed.as_ref().unwrap_or(batch);
        if recompressed.is_some() {
            check_size(batch.header().size, self.config.max_message_bytes)?;
        }
        check_fits_segment(batch.header().size, self.config.segment_bytes)?;

        if header.producer_id >= 0
            && let Some(original) = self.check_producer(disk, batch, origin, now_ms)?
        {
            // Kafka reports the original's timestamp, whatever its type.
            let log_append_time_ms = original.timestamp;
            return Ok(AppendInfo {
                first_offset: original.first_offset(),
                last_offset: original.last_offset,
                log_append_time_ms,
                log_start_offset: self.earliest_offset(),
                duplicate: true,
            });
        }

        let base_offset = self.log_end_offset;
        let (header, chunks) = match self.config.message_timestamp_type {
            TimestampType::CreateTime => batch.assigned(base_offset.0, leader_epoch.0),
            TimestampType::LogAppendTime => stamped(batch, base_offset, leader_epoch, now_ms),
        };
        if self.active().must_roll(&self.config, &header, Offset(header.last_offset()), now_ms) {
            self.roll(disk, now_ms)?;
        }
        self.assign_epoch(disk, leader_epoch, base_offset)?;
        self.active().append(disk, &chunks)?;
        self.note_appended(&header, header.is_control().then_some(batch));
        self.flush_if_due(disk)?;
        Ok(AppendInfo {
            first_offset: base_offset,
            last_offset: Offset(header.last_offset()),
            log_append_time_ms: if header.is_log_append_time() { now_ms } else { -1 },
            log_start_offset: self.earliest_offset(),
            duplicate: false,
        })
    }

    /// Appends batches fetched from the leader, after checking their CRCs and order. Ignores a trailing
    /// partial batch, and returns `None` if no batch is complete. `now_ms` is wall-clock time.
    ///
    /// # Errors
    /// See [`AppendError`]. Nothing is appended on error.
    pub fn append_as_follower(
        &mut self,
        disk: &mut dyn Disk,
        records: Bytes,
        now_ms: i64,
    ) -> Result<Option<AppendInfo>, AppendError> {
        let Some((first, last, whole)) = self.check_fetched(&records)? else { return Ok(None) };

        // Batches that go to the same segment are written as one chunk, which shares memory with the leader's log.
        let mut written = 0;
        let mut position = 0;
        while position < whole {
            let header = Batch::peek(&records[position..])?;
            if self.active().must_roll(&self.config, &header, Offset(header.last_offset()), now_ms) {
                self.active().append(disk, &[records.slice(written..position)])?;
                written = position;
                self.roll(disk, now_ms)?;
            }

            self.assign_epoch(disk, LeaderEpoch(header.partition_leader_epoch), Offset(header.base_offset))?;
            let control = match header.is_control() {
                true => Some(Batch::parse_trusted(records.slice(position..))?),
                false => None,
            };
            self.note_appended(&header, control.as_ref());
            position += header.size;
        }

        self.active().append(disk, &[records.slice(written..whole)])?;
        self.flush_if_due(disk)?;

        Ok(Some(AppendInfo {
            first_offset: first,
            last_offset: last,
            log_append_time_ms: -1,
            log_start_offset: self.earliest_offset(),
            duplicate: false,
        }))
    }

    /// Validates the complete batches and returns their first offset, last offset and total size, or `None`
    /// if there are none.
    fn check_fetched(&self, records: &[u8]) -> Result<Option<(Offset, Offset, usize)>, AppendError> {
        let mut expected = self.log_end_offset;
        let mut first = None;
        let mut position = 0;
        while position < records.len() {
            let header = match Batch::check(&records[position..], position) {
                Err(BatchError::Truncated { .. }) => break,
                header => header?,
            };
            let offset = Offset(header.base_offset);
            if offset < expected {
                return Err(AppendError::UnexpectedOffset { offset, expected });
            }
            check_fits_segment(header.size, i32::MAX as u32)?;
            if header.last_offset().checked_sub(expected.0).is_none_or(|reach| reach > i64::from(i32::MAX)) {
                return Err(AppendError::InvalidRecord {
                    what: "its offsets are beyond what a segment can hold",
                });
            }
            first.get_or_insert(offset);
            expected = Offset(header.next_offset());
            position += header.size;
        }
        Ok(first.map(|first| (first, expected + -1, position)))
    }

    /// Updates in-memory state for a batch appended to the active segment. For a control batch, `control`
    /// must hold the full batch.
    fn note_appended(&mut self, header: &Header, control: Option<&Batch>) {
        let interval = self.config.index_interval_bytes;
        let active = self.active_mut();
        let position = active.size();
        active.note(header, interval);
        self.log_end_offset = Offset(header.next_offset());
        if let Some(aborted) = self.producers.update(header, control) {
            self.active_mut().note_aborted(aborted);
        }
        if self.tail.len() == TAIL_BATCHES {
            self.tail.pop_front();
        }
        self.tail.push_back(TailBatch {
            base_offset: Offset(header.base_offset),
            next_offset: self.log_end_offset,
            position,
            size: header.size as u32,
        });
    }

    fn flush_if_due(&mut self, disk: &mut dyn Disk) -> Result<(), AppendError> {
        if self.log_end_offset - self.recovery_point >= self.config.flush_messages {
            self.flush(disk)?;
        }
        Ok(())
    }
}

/// Sets the batch's base offset, leader epoch and LogAppendTime. Returns the new header and the chunks to
/// write.
fn stamped(
    batch: &Batch,
    base_offset: Offset,
    leader_epoch: LeaderEpoch,
    now_ms: i64,
) -> (Header, [Bytes; 2]) {
    const ATTRIBUTES: usize = 21;
    const MAX_TIMESTAMP: usize = 35;
    const CRC: usize = 17;
    const LOG_APPEND_TIME: i16 = 0x08;
    let attributes = batch.header().attributes | LOG_APPEND_TIME;
    let mut head = BytesMut::from(&batch.bytes()[..HEADER_LEN]);
    head[..8].copy_from_slice(&base_offset.0.to_be_bytes());
    head[12..16].copy_from_slice(&leader_epoch.0.to_be_bytes());
    head[ATTRIBUTES..][..2].copy_from_slice(&attributes.to_be_bytes());
    head[MAX_TIMESTAMP..][..8].copy_from_slice(&now_ms.to_be_bytes());
    let records = batch.bytes().slice(HEADER_LEN..);
    let crc = crc32c::crc32c_append(crc32c::crc32c(&head[ATTRIBUTES..]), &records);
    head[CRC..][..4].copy_from_slice(&crc.to_be_bytes());
    let header = Batch::peek(&head).expect("only fields that are not checked have changed");
    (header, [head.freeze(), records])
}

fn check_size(size: usize, max: u32) -> Result<(), AppendError> {
    if size > max as usize { Err(AppendError::TooLarge { size, max: max as usize }) } else { Ok(()) }
}

fn check_fits_segment(size: usize, max: u32) -> Result<(), AppendError> {
    if size > max as usize { Err(AppendError::LargerThanSegment { size, max: max as usize }) } else { Ok(()) }
}
