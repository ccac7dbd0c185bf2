//! Draws Produce requests, with sound batches and with every kind of flaw.

use bytes::Bytes;
use trial_node::Rng;
use trial_wire::messages::ProduceRequest;
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::{BatchBuilder, Compression};

use super::super::walk::{Ask, Turn};
use super::{Knowledge, Target, topic_name, version};

const TOPIC_ID_VERSION: i16 = 13;
const HOUR_MS: i64 = 3_600_000;

/// Places in a batch's header.
const LENGTH: usize = 8;
const MAGIC: usize = 16;
const CRC: usize = 17;
const ATTRIBUTES: usize = 21;
const MAX_TIMESTAMP: usize = 35;

pub(super) fn ask(turn: &mut Turn<'_>, known: &mut Knowledge) -> Ask {
    let version = if turn.rng.chance(1, 4) { TOPIC_ID_VERSION } else { version(turn.rng, 3, 13) };
    let targets = Target::draw_some(turn);

    let mut request = ProduceRequest::default();
    request.acks = *turn.rng.pick(&[-1, -1, -1, -1, -1, -1, -1, -1, 1, 1, 1, 1, 0, 0, 2]);
    request.timeout_ms = *turn.rng.pick(&[0, 1, 20, 300, 300, 1_000]);
    for target in &targets {
        let mut topic = TopicProduceData::default();
        match version {
            TOPIC_ID_VERSION => topic.topic_id = target.id,
            _ if turn.rng.chance(1, 60) => topic.name = topic_name("__consumer_offsets"),
            _ => topic.name = target.name.clone(),
        }
        let records = records(turn.rng, turn.now.wall_ms, known);
        let data = PartitionProduceData::default().with_index(target.index).with_records(records);

        match request
            .topic_data
            .last_mut()
            .filter(|last| (&last.name, last.topic_id) == (&topic.name, topic.topic_id))
        {
            Some(last) => last.partition_data.push(data),
            None => request.topic_data.push(topic.with_partition_data(vec![data])),
        }
    }

    let timeout_ms = request.timeout_ms;
    super::ask(targets[0].address(turn), version, request, timeout_ms)
}

fn records(rng: &mut Rng, now_ms: i64, known: &mut Knowledge) -> Option<Bytes> {
    let mut builder = match known.size_limit.filter(|_| rng.chance(1, 5)) {
        Some(limit) => of_size(limit + rng.below(2) as usize, now_ms),
        None => ordinary(rng, now_ms),
    };
    let flaw = rng.below(70);
    let builder = match flaw {
        0 => builder.base_offset(1),
        1 => builder.control(),
        2 => builder.transactional(),
        _ => &mut builder,
    };

    let mut bytes = builder.build().bytes().to_vec();
    known.sizes = [bytes.len(), known.sizes[0]];
    match flaw {
        3 => bytes[CRC] ^= 1,
        4 => bytes[MAGIC] = 1,
        5 => bytes[LENGTH..][..4].fill(0),
        6 => bytes.truncate(bytes.len() - 1),
        7 => bytes.extend(bytes.clone()),
        8 => return None,
        9 => forge(&mut bytes, MAX_TIMESTAMP, &(now_ms + 2 * HOUR_MS).to_be_bytes()),
        _ => {}
    }
    Some(bytes.into())
}

fn ordinary(rng: &mut Rng, now_ms: i64) -> BatchBuilder {
    let codecs = [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
    let mut builder =
        BatchBuilder::new(if rng.chance(1, 6) { *rng.pick(&codecs) } else { Compression::None });
    for _ in 0..rng.between(1, 4) {
        let timestamp = match rng.below(40) {
            0 => -1,
            1 => now_ms - 5_000,
            2 => now_ms + 3_000,
            3 => now_ms + 2 * HOUR_MS,
            _ => now_ms - rng.below(600).cast_signed(),
        };
        let key = [rng.below(8) as u8];
        let value = vec![b'v'; *rng.pick(&[1, 10, 40, 200])];
        builder.push(timestamp, rng.chance(11, 12).then_some(&key), Some(&value), &[]);
    }
    builder
}

/// Builds a batch of exactly `size` bytes, which must be from 200 to 8,000.
fn of_size(size: usize, now_ms: i64) -> BatchBuilder {
    let with_value = |len| {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(now_ms, Some(b"k"), Some(&vec![b'v'; len]), &[]);
        builder
    };
    const SAMPLE: usize = 100;
    with_value(size + SAMPLE - with_value(SAMPLE).uncompressed_size())
}

/// Overwrites a field, and keeps the checksum valid.
fn forge(batch: &mut [u8], at: usize, value: &[u8]) {
    batch[at..][..value.len()].copy_from_slice(value);
    let crc = crc32c::crc32c(&batch[ATTRIBUTES..]);
    batch[CRC..][..4].copy_from_slice(&crc.to_be_bytes());
}
