//! Checks the encoding of every API and version against an independent codec.

use kafka_wire::KafkaMessage;
use kafka_wire_core::{ApiVersion, DecodeLimits};

use super::samples::{Direction, Filling, Random, everything};
use super::*;

/// Round-trips a message through `kafka-wire`, which is generated independently from Kafka's schemas and must
/// return the same bytes. Returns `None` if it does not support the version.
fn by_another_codec<M: KafkaMessage>(version: i16, bytes: &Bytes) -> Option<Bytes> {
    let version = ApiVersion::new(version);
    M::supports(version).then(|| {
        let decoded = M::decode_from_bytes(bytes.clone(), version, DecodeLimits::default());
        decoded.expect("our own encoding must decode").encode_to_bytes(version).expect("it was read")
    })
}

macro_rules! other_codec {
    ($($api:ident: $request:ident, $response:ident;)*) => {
        fn by_the_other_codec(direction: Direction, api: ApiKey, version: i16, bytes: &Bytes) -> Option<Bytes> {
            match (direction, api) {
                $(
                    (Direction::Request, ApiKey::$api) => {
                        by_another_codec::<kafka_wire::$request>(version, bytes)
                    }
                    (Direction::Response, ApiKey::$api) => {
                        by_another_codec::<kafka_wire::$response>(version, bytes)
                    }
                )*
                _ => unreachable!("every API of the table is listed"),
            }
        }
    };
}

each_api!(other_codec);

#[test]
fn another_codec_reads_and_writes_the_same_bytes() {
    let mut compared = 0;
    for (direction, api, version) in everything() {
        // The other codec predates this response's AssignorName. The differential test covers it.
        if matches!((direction, api, version), (Direction::Response, ApiKey::StreamsGroupDescribe, 1)) {
            continue;
        }

        let context = format!("{direction:?} {api:?} {version}");
        for seed in 0..20 {
            let filling = match seed {
                0 => Filling::Ones,
                _ => Filling::Random { random: Random(seed), nulls: false },
            };
            let sample = direction.sample(api, version, filling);
            let ours = direction.decode(api, version, sample).unwrap_or_else(|| panic!("{context}"));
            let ours = ours.encode(version);
            if let Some(theirs) = by_the_other_codec(direction, api, version, &ours) {
                assert_eq!(theirs, ours, "{context}");
                compared += 1;
            }
        }
    }
    assert!(compared > 5000, "{compared}");
}
