use trial_node::{Message, Request, Response, Time};
use trial_wire::messages::{
    FetchResponse, ProduceRequest, ShareFetchResponse, fetch_response, produce_request, share_fetch_response,
};
use trial_wire::{BatchBuilder, Compression};

use super::*;
use crate::config::Wire;
use crate::step::hash_message;
use crate::trace::{BatchHashing, TraceHash};

fn batch(value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(0, None, Some(value), &[]);
    builder.build().bytes().clone()
}

/// Makes each kind of message that has records, with plain and with compact lengths.
fn messages(sets: &[Bytes]) -> [Message; 5] {
    let sets = || sets.iter().cloned().map(Some).chain([None]);

    let produce = |api_version| {
        let partitions = sets().map(|it| produce_request::PartitionProduceData::default().with_records(it));
        let topic = produce_request::TopicProduceData::default().with_partition_data(partitions.collect());
        let body = RequestKind::Produce(ProduceRequest::default().with_topic_data(vec![topic])).into();
        Message::Request(Request { correlation_id: 1, api_version, client_id: Default::default(), body })
    };
    let response = |api_version, body: ResponseKind| {
        Message::Response(Response { correlation_id: 1, api_version, body: body.into() })
    };
    let fetch = |api_version| {
        let partitions = sets().map(|it| fetch_response::PartitionData::default().with_records(it));
        let topic = fetch_response::FetchableTopicResponse::default().with_partitions(partitions.collect());
        response(api_version, ResponseKind::Fetch(FetchResponse::default().with_responses(vec![topic])))
    };

    let partitions =
        sets().flatten().map(|it| share_fetch_response::PartitionData::default().with_records(Some(it)));
    let topic =
        share_fetch_response::ShareFetchableTopicResponse::default().with_partitions(partitions.collect());
    let share = ResponseKind::ShareFetch(ShareFetchResponse::default().with_responses(vec![topic]));
    [produce(8), produce(9), fetch(11), fetch(12), response(1, share)]
}

/// Returns the hash of a message, and its size on the wire.
fn hashed(message: &mut Message, batches: BatchHashing, wire: Wire) -> (u128, u32) {
    let mut trace = TraceHash::new(1, 0);
    trace.batches = batches;
    let size = hash_message(&mut trace, Time::ZERO, 0, 0, message, wire).unwrap();
    (trace.hash(), size)
}

fn hashes(records: &[u8], batches: BatchHashing) -> [u128; 5] {
    messages(&[Bytes::copy_from_slice(records)]).map(|mut it| hashed(&mut it, batches, Wire::Typed).0)
}

#[test]
fn a_message_keeps_its_size_and_its_records() {
    // A compact length grows by a byte at 127 and at 16,383.
    for len in [0, 126, 127, OUTLINED_MIN - 1, OUTLINED_MIN, 16_382, 16_383, 70_000] {
        let whole = (0..80).map(|less| batch(&vec![7; len.saturating_sub(less)])).find(|it| it.len() == len);
        let set = whole.unwrap_or_else(|| vec![7; len].into());
        for sent in messages(&[batch(b"small"), set, batch(b"again"), batch(&[8; 5_000])]) {
            let (_, size) = hashed(&mut sent.clone(), BatchHashing::Whole, Wire::Typed);
            let mut message = sent.clone();
            let by_checksum = hashed(&mut message, BatchHashing::ByChecksum, Wire::Typed);

            assert_eq!(by_checksum.1, size, "{len}");
            assert!(message == sent, "{len}");
            assert_eq!(hashed(&mut message, BatchHashing::ByChecksum, Wire::Bytes), by_checksum, "{len}");
        }
    }
}

#[test]
fn another_record_in_any_batch_gives_another_hash() {
    let of = |first, second| {
        hashes(&[batch(&[first; 5_000]), batch(&[second; 5_000])].concat(), BatchHashing::ByChecksum)
    };
    for other in [of(9, 2), of(1, 9), of(2, 1)] {
        assert!(of(1, 2).iter().zip(other).all(|(hash, other)| *hash != other));
    }
}

#[test]
fn only_the_bytes_under_a_checksum_are_left_out() {
    let large = batch(&[1; OUTLINED_MIN]);
    let records = [&large[..], &large[..], &large[..100]].concat();
    let [by_checksum, whole] = [BatchHashing::ByChecksum, BatchHashing::Whole].map(|it| hashes(&records, it));

    let edges = [0, 1, 2].into_iter().flat_map(|index| (0..100).map(move |at| (index, at)));
    for (index, at) in edges {
        let mut changed = records.clone();
        changed[index * large.len() + at] ^= 1;
        let is_covered = index < 2 && at >= HEADER_LEN;

        for (hash, other) in by_checksum.iter().zip(hashes(&changed, BatchHashing::ByChecksum)) {
            assert_eq!(*hash == other, is_covered, "byte {at} of batch {index}");
        }
        assert!(whole.iter().zip(hashes(&changed, BatchHashing::Whole)).all(|(hash, other)| *hash != other));
    }
}
