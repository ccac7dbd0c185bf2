//! Buffers a step's encoded messages until they are handed to their sockets.

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use trial_node::{Message, Request, Response};
use trial_wire::frame::{encode_request_frame, encode_request_frame_vectored, encode_response_frame};
use trial_wire::message::MessageError;
use trial_world::Unsendable;

/// Allocation size for everything in a frame except large records.
const BUFFER: usize = 64 << 10;

/// A queue of encoded messages waiting to be sent.
#[derive(Debug, Default)]
pub(super) struct Frames {
    buffer: BytesMut,
    /// Uncopied records, each with its position in `buffer`.
    apart: Vec<(usize, Bytes)>,
    pieces: VecDeque<Bytes>,
    /// Number of pieces in each frame.
    counts: VecDeque<usize>,
}

impl Frames {
    /// Encodes a message as one contiguous frame and returns it.
    pub fn put_whole(&mut self, message: &Message) -> Result<&Bytes, Unsendable> {
        let mut frame = BytesMut::new();
        match message {
            Message::Request(Request { correlation_id, api_version, client_id, body }) => {
                encode_request_frame(*correlation_id, *api_version, client_id, body, &mut frame)?
            }
            Message::Response(Response { correlation_id, api_version, body }) => {
                encode_response_frame(*correlation_id, *api_version, body, &mut frame)?
            }
            Message::HttpRequest(request) => request.encode(&mut frame)?,
            Message::HttpResponse(response) => response.encode(&mut frame),
        }

        self.pieces.push_back(frame.freeze());
        self.counts.push_back(1);
        Ok(self.pieces.back().expect("just pushed"))
    }

    /// Encodes a request without copying large records. Returns the frame size.
    pub fn put_around(&mut self, request: &Request) -> Result<usize, MessageError> {
        if self.buffer.capacity() == 0 {
            // `BytesMut` reuses its initial capacity for later allocations.
            self.buffer = BytesMut::with_capacity(BUFFER);
        }
        let Request { correlation_id, api_version, client_id, body } = request;
        let out = &mut self.buffer;
        let apart = &mut self.apart;
        encode_request_frame_vectored(*correlation_id, *api_version, client_id, body, out, apart)?;
        let mut between = self.buffer.split().freeze();
        let mut bytes = between.len();
        let mut done = 0;
        let before = self.pieces.len();
        for (position, records) in self.apart.drain(..) {
            bytes += records.len();
            self.pieces.push_back(between.split_to(position - done));
            self.pieces.push_back(records);
            done = position;
        }
        if !between.is_empty() {
            self.pieces.push_back(between);
        }
        self.counts.push_back(self.pieces.len() - before);
        Ok(bytes)
    }

    /// Removes the first frame and returns its pieces.
    pub fn take(&mut self) -> impl Iterator<Item = Bytes> {
        let count = self.counts.pop_front().expect("each message has a frame");
        self.pieces.drain(..count)
    }

    pub fn clear(&mut self) {
        self.pieces.clear();
        self.counts.clear();
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
    use trial_wire::messages::{MetadataRequest, ProduceRequest};
    use trial_wire::{RequestKind, StrBytes};

    use super::*;

    fn request(body: impl Into<RequestKind>) -> Request {
        let client_id = StrBytes::from_static_str("load");
        Request { correlation_id: 1, api_version: 9, client_id, body: Box::new(body.into()) }
    }

    fn produce(records: &Bytes) -> Request {
        let partition = PartitionProduceData::default().with_records(Some(records.clone()));
        let topic = TopicProduceData::default().with_partition_data(vec![partition.clone(), partition]);
        request(ProduceRequest::default().with_topic_data(vec![topic]))
    }

    #[test]
    fn large_records_are_not_copied() {
        let records = Bytes::from(vec![7; 100_000]);
        let requests = [produce(&records), request(MetadataRequest::default()), produce(&records.slice(..9))];
        let (mut whole, mut frames) = (Frames::default(), Frames::default());
        for request in &requests {
            let bytes = frames.put_around(request).expect("it can be encoded");
            let one = whole.put_whole(&Message::Request(request.clone())).expect("it can be encoded");
            assert_eq!(one.len(), bytes);
        }
        for expected in [5, 1, 1] {
            let pieces: Vec<Bytes> = frames.take().collect();
            assert_eq!(pieces.len(), expected);
            assert!(expected == 1 || pieces[1].as_ptr() == records.as_ptr());
            assert!(pieces.concat() == whole.take().next().expect("it has one piece"));
        }
    }
}
