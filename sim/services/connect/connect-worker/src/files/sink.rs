//! The task that appends a line to a file for each record.

use std::task::Poll;

use trial_connect_api::{ConnectError, Data, Machine, PutResult, SinkRecord, SinkTask};
use trial_node::{ConnId, Input, Io, Now, Span, Time};
use trial_schema_formats::Datum;

use super::File;
use super::order::FileClient;

const BACKOFF: Span = Span::from_secs(1);

#[derive(Clone)]
pub(super) struct FileSink {
    client: FileClient,
    result: Option<PutResult>,
}

impl FileSink {
    pub fn new(file: File) -> FileSink {
        FileSink { client: FileClient { file, exchange: None }, result: None }
    }
}

impl Machine for FileSink {
    fn owns(&self, conn: ConnId) -> bool {
        self.client.exchange.as_ref().is_some_and(|exchange| exchange.conn == conn)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        let Some(outcome) = self.client.handle(now, input, io) else { return };
        let lost = || {
            ConnectError::retriable(format!("{}: the append got no answer", self.client.file.name), BACKOFF)
        };
        self.result = Some(outcome.and_then(|written| written.map(|_| Vec::new()).ok_or_else(lost)));
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.client.exchange.as_ref().map(|exchange| exchange.deadline)
    }

    fn stop(&mut self, _: Now, io: &mut Io<'_>) {
        self.client.stop(io);
    }
}

impl SinkTask for FileSink {
    fn put(&mut self, now: Now, records: &[SinkRecord], io: &mut Io<'_>) {
        let mut lines = Vec::new();
        for SinkRecord { record, .. } in records {
            // Java would print the address of a byte array.
            match &record.value {
                Data::Bytes(bytes) => lines.extend_from_slice(bytes),
                Data::Typed(_, Datum::Bytes(bytes)) => lines.extend_from_slice(bytes),
                value => lines.extend_from_slice(value.to_string().as_bytes()),
            }
            lines.push(b'\n');
        }
        self.client.send(None, &lines, now, io);
    }

    fn put_result(&mut self) -> Poll<PutResult> {
        self.result.take().map_or(Poll::Pending, Poll::Ready)
    }
}
