//! The task that follows a file, and yields a record for each line.

use std::sync::Arc;

use bytes::{Buf, BytesMut};
use serde_json::json;
use trial_connect_api::{
    ConnectError, Data, Machine, Record, Settings, SourceOffset, SourceOffsets, SourcePartition,
    SourceRecord, SourceTask,
};
use trial_node::{ConnId, Input, Io, Now, Span, Time};
use trial_schema_formats::{Datum, Shape};
use trial_wire::{StrBytes, TopicName};

use super::File;
use super::order::FileClient;

/// The field of an offset: the bytes up to the end of a line.
const POSITION: &str = "position";
/// The wait at the end of the file.
const BACKOFF: Span = Span::from_secs(1);
/// The longest line, in MiB.
const LINE_MAX_MIB: usize = 8;

#[derive(Clone, Debug)]
pub(super) struct SourceSettings {
    topic: TopicName,
    batch_size: usize,
}

impl SourceSettings {
    pub fn read(settings: &mut Settings<'_>) -> SourceSettings {
        SourceSettings {
            topic: TopicName(StrBytes::from_string(settings.required("topic").to_owned())),
            batch_size: settings.number("batch.size", 2000, 1..=i32::MAX as usize),
        }
    }
}

#[derive(Clone)]
pub(super) struct FileSource {
    settings: SourceSettings,
    client: FileClient,
    partition: SourcePartition,
    shape: Arc<Shape>,
    /// The place of `unread` in the file.
    position: u64,
    unread: BytesMut,
    read_at: Time,
    failure: Option<ConnectError>,
}

impl FileSource {
    pub fn new(
        file: File,
        settings: SourceSettings,
        offsets: &SourceOffsets,
    ) -> Result<FileSource, ConnectError> {
        let partition = SourcePartition::new(&json!({ "filename": file.name }));
        Ok(FileSource {
            position: offsets.get(&partition).map_or(Ok(0), position_of)?,
            settings,
            client: FileClient { file, exchange: None },
            partition,
            shape: Arc::new(Shape::Text),
            unread: BytesMut::new(),
            read_at: Time::ZERO,
            failure: None,
        })
    }

    fn next_record(&mut self, now: Now) -> Option<SourceRecord> {
        let (length, with_ending) = first_line(&self.unread)?;
        let line = Datum::Text(String::from_utf8_lossy(&self.unread[..length]).into_owned());
        self.unread.advance(with_ending);
        self.position += with_ending as u64;

        let record =
            Record::new(self.settings.topic.clone(), Data::Null, Data::Typed(self.shape.clone(), line));
        let offset = SourceOffset::Number(POSITION, self.position as i64);
        Some(SourceRecord::new(
            self.partition.clone(),
            offset,
            Record { timestamp: Some(now.wall_ms), ..record },
        ))
    }
}

/// Checks an offset that a user sets.
pub(super) fn check_offset(partition: &SourcePartition, offset: &SourceOffset) -> Result<(), ConnectError> {
    position_of(offset)?;
    let has_name = partition.to_value().get("filename").is_some();
    has_name
        .then_some(())
        .ok_or_else(|| ConnectError::fatal("Partition objects should contain the key 'filename'"))
}

fn position_of(offset: &SourceOffset) -> Result<u64, ConnectError> {
    let position = offset.number(POSITION).and_then(|position| u64::try_from(position).ok());
    position
        .ok_or_else(|| ConnectError::fatal("An offset needs a 'position', which is a whole number from 0"))
}

/// Returns the length of the first whole line, without and with its ending.
fn first_line(bytes: &[u8]) -> Option<(usize, usize)> {
    let end = bytes.iter().position(|byte| matches!(byte, b'\n' | b'\r'))?;
    match bytes[end..] {
        [b'\r'] => None,
        [b'\r', b'\n', ..] => Some((end, end + 2)),
        _ => Some((end, end + 1)),
    }
}

impl Machine for FileSource {
    fn owns(&self, conn: ConnId) -> bool {
        self.client.exchange.as_ref().is_some_and(|exchange| exchange.conn == conn)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match self.client.handle(now, input, io) {
            Some(Ok(Some(bytes))) if !bytes.is_empty() => self.unread.extend_from_slice(&bytes),
            Some(Ok(_)) => self.read_at = now.mono + BACKOFF,
            Some(Err(failure)) => self.failure = Some(failure),
            None => {}
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.client.exchange.as_ref().map(|exchange| exchange.deadline)
    }

    fn stop(&mut self, _: Now, io: &mut Io<'_>) {
        self.client.stop(io);
    }
}

impl SourceTask for FileSource {
    fn take(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        self.failure.take().map_or(Ok(()), Err)?;
        if self.next_take().is_none_or(|at| at > now.mono) {
            return Ok(());
        }

        let batch_size = self.settings.batch_size;
        records.extend(std::iter::from_fn(|| self.next_record(now)).take(batch_size));
        if !records.is_empty() {
            return Ok(());
        }

        if self.unread.len() > LINE_MAX_MIB << 20 {
            let (name, position) = (&self.client.file.name, self.position);
            return Err(ConnectError::fatal(format!(
                "{name}: the line at byte {position} is longer than {LINE_MAX_MIB} MiB"
            )));
        }
        self.client.send(Some(self.position + self.unread.len() as u64), &[], now, io);
        Ok(())
    }

    fn next_take(&self) -> Option<Time> {
        self.client.exchange.is_none().then_some(self.read_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_whole_once_its_ending_is_known() {
        for (text, line) in [
            ("ab\ncd", Some((2, 3))),
            ("ab\r\ncd", Some((2, 4))),
            ("ab\rcd", Some((2, 3))),
            ("\n", Some((0, 1))),
            ("ab\r", None),
            ("ab", None),
        ] {
            assert_eq!(first_line(text.as_bytes()), line, "{text:?}");
        }
    }
}
