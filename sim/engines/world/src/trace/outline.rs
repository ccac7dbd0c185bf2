//! Lets the header of a batch stand for its records in the hash, since the header has their checksum.
//!
//! The *outline* of a record set is the headers of its batches, and then any bytes that are no whole batch. A message
//! is hashed as if it had outlines in place of its large record sets. Recorded sessions depend on every detail of this,
//! so a change needs a new version of their format.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use trial_wire::batch::{HEADER_LEN, LOG_OVERHEAD, MAGIC};
use trial_wire::message::{MessageError, encode_request, encode_response};
use trial_wire::{RequestKind, ResponseKind};

/// Shorter record sets are hashed whole, which is cheaper than an outline. In bytes.
const OUTLINED_MIN: usize = 4 << 10;

/// Appends a request's body with outlines. Returns the number of bytes by which its real encoding is longer.
pub(crate) fn put_request(
    body: &mut RequestKind,
    version: i16,
    out: &mut BytesMut,
) -> Result<usize, MessageError> {
    let mut aside = Aside::new(body.api().is_flexible(version));
    each_produced(body, &mut |records| aside.take(records));
    let encoded = encode_request(body, version, out);
    each_produced(body, &mut |records| aside.put_back(records));
    encoded.map(|()| aside.omitted)
}

/// Like [`put_request`], for a response.
pub(crate) fn put_response(
    body: &mut ResponseKind,
    version: i16,
    out: &mut BytesMut,
) -> Result<usize, MessageError> {
    let mut aside = Aside::new(body.api().is_flexible(version));
    each_fetched(body, &mut |records| aside.take(records));
    let encoded = encode_response(body, version, out);
    each_fetched(body, &mut |records| aside.put_back(records));
    encoded.map(|()| aside.omitted)
}

fn each_produced(body: &mut RequestKind, visit: &mut dyn FnMut(&mut Bytes)) {
    if let RequestKind::Produce(produce) = body {
        let partitions = produce.topic_data.iter_mut().flat_map(|topic| &mut topic.partition_data);
        partitions.filter_map(|partition| partition.records.as_mut()).for_each(visit);
    }
}

fn each_fetched(body: &mut ResponseKind, visit: &mut dyn FnMut(&mut Bytes)) {
    match body {
        ResponseKind::Fetch(fetch) => {
            let partitions = fetch.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
            partitions.filter_map(|partition| partition.records.as_mut()).for_each(visit);
        }
        ResponseKind::ShareFetch(fetch) => {
            let partitions = fetch.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
            partitions.filter_map(|partition| partition.records.as_mut()).for_each(visit);
        }
        _ => {}
    }
}

/// Holds a message's large record sets while their outlines are encoded.
struct Aside {
    is_flexible: bool,
    /// Each with its place among all record sets of the message.
    sets: VecDeque<(usize, Bytes)>,
    taken: usize,
    returned: usize,
    /// The bytes that the outlines save.
    omitted: usize,
}

impl Aside {
    fn new(is_flexible: bool) -> Aside {
        Aside { is_flexible, sets: VecDeque::new(), taken: 0, returned: 0, omitted: 0 }
    }

    fn take(&mut self, records: &mut Bytes) {
        if records.len() >= OUTLINED_MIN {
            let outline = outline(records);
            self.omitted += self.encoded_len(records) - self.encoded_len(&outline);
            self.sets.push_back((self.taken, std::mem::replace(records, outline)));
        }
        self.taken += 1;
    }

    fn put_back(&mut self, records: &mut Bytes) {
        if let Some((_, whole)) = self.sets.pop_front_if(|(place, _)| *place == self.returned) {
            *records = whole;
        }
        self.returned += 1;
    }

    /// In flexible versions, the length in front of a record set is a varint of one more than that length (KIP-482).
    fn encoded_len(&self, records: &[u8]) -> usize {
        let prefix = if self.is_flexible { (records.len() + 1).ilog2() / 7 + 1 } else { 4 };
        prefix as usize + records.len()
    }
}

fn outline(mut records: &[u8]) -> Bytes {
    let mut outline = Vec::new();
    while let Some((batch, rest)) = split_batch(records) {
        outline.extend_from_slice(&batch[..HEADER_LEN]);
        records = rest;
    }
    outline.extend_from_slice(records);
    outline.into()
}

/// Looks only at the length and the magic byte, so that the hash does not depend on the rules for a valid header.
fn split_batch(records: &[u8]) -> Option<(&[u8], &[u8])> {
    let &[.., a, b, c, d, _, _, _, _, magic] = records.first_chunk::<{ LOG_OVERHEAD + 5 }>()?;
    let size = usize::try_from(i32::from_be_bytes([a, b, c, d])).ok()? + LOG_OVERHEAD;
    records.split_at_checked(size).filter(|_| magic.cast_signed() == MAGIC && size >= HEADER_LEN)
}
