//! Tests every message and version on samples that are made from its shape.

use bytes::{Bytes, BytesMut};
use proptest::prelude::*;
use trial_messages::{ApiKey, DecodeError, ELEMENTS_MAX, Place, RequestKind, ResponseKind, Shape};
use trial_sorted::Sort;

use crate::api::{APIS, Api};
use crate::message::{decode_request, decode_response, encode_request, encode_response};

/// The memory a decoded message may use per input byte. The worst case is small structures with one tagged
/// field each.
const EXPANSION_MAX: u64 = 128;
/// A fixed allowance for reference counts and the error, which may include a backtrace.
const CONSTANT_MAX: u64 = 16 << 10;

/// A seeded pseudo-random generator (SplitMix64).
#[derive(Clone)]
pub(super) struct Random(pub(super) u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    fn below(&mut self, n: usize) -> usize {
        usize::try_from(self.next() % u64::try_from(n).unwrap()).unwrap()
    }

    fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }
}

/// The strategy for filling a sample message.
#[derive(Clone)]
pub(super) enum Filling {
    /// Two elements per array, every known tag, and every byte set to 1. The result matches an encoder's
    /// output exactly.
    Ones,
    /// Anything that the shape allows.
    Random { random: Random, nulls: bool },
    /// Empty except for `count` elements in each array at nesting level `depth`. With `tagged`, every
    /// structure has a tagged field.
    Full { depth: usize, count: usize, tagged: bool },
}

/// Generates a message body from a shape.
struct Sample {
    out: Vec<u8>,
    version: i16,
    flexible: bool,
    filling: Filling,
}

fn put_uvarint(out: &mut Vec<u8>, value: usize) {
    crate::primitive::put_uvarint(out, u32::try_from(value).unwrap());
}

impl Sample {
    fn of(shape: &'static Shape, version: i16, flexible: bool, filling: Filling) -> Bytes {
        let mut sample = Sample { out: Vec::new(), version, flexible, filling };
        sample.value(shape);
        Bytes::from(sample.out)
    }

    fn structure(&mut self, fields: &'static [(Place, Shape)]) {
        let version = self.version;
        let present = fields.iter().filter(|(place, _)| (place.first..=place.last).contains(&version));
        for (_, shape) in present.clone().filter(|(place, _)| place.tag.is_none()) {
            self.value(shape);
        }
        if self.flexible {
            self.tagged_fields(present.filter_map(|(place, shape)| Some((place.tag?, shape))));
        }
    }

    fn tagged_fields(&mut self, known: impl Iterator<Item = (u32, &'static Shape)>) {
        let mut tags = Vec::new();
        for (tag, shape) in known {
            let absent = match &mut self.filling {
                Filling::Ones => false,
                Filling::Random { random, .. } => random.one_in(2),
                Filling::Full { .. } => true,
            };
            if !absent {
                let before = std::mem::take(&mut self.out);
                self.value(shape);
                tags.push((usize::try_from(tag).unwrap(), std::mem::replace(&mut self.out, before)));
            }
        }
        tags.stable_sort();

        match &mut self.filling {
            Filling::Random { random, .. } if random.clone().one_in(8) => {
                tags.push((100 + random.below(1000), vec![7; random.below(200)]));
            }
            Filling::Full { tagged: true, .. } => tags.push((100, Vec::new())),
            _ => {}
        }
        put_uvarint(&mut self.out, tags.len());
        for (tag, value) in tags {
            put_uvarint(&mut self.out, tag);
            put_uvarint(&mut self.out, value.len());
            self.out.extend(value);
        }
    }

    fn value(&mut self, shape: &'static Shape) {
        match shape {
            Shape::Fixed(size) => {
                for _ in 0..*size {
                    let byte = match &mut self.filling {
                        Filling::Ones => 1,
                        Filling::Random { random, .. } => random.next().to_be_bytes()[0],
                        Filling::Full { .. } => 0,
                    };
                    self.out.push(byte);
                }
            }
            Shape::Str => self.text(b'x', 1, 5, 2),
            Shape::Bytes => self.text(1, 3, 200, 4),
            Shape::Array(element) => self.array(|sample| sample.value(element)),
            Shape::Struct(fields) => self.structure(fields),
            Shape::Nullable(inner) => match (self.is_null(), inner) {
                (true, Shape::Struct(_)) => self.out.push(0xff),
                (true, Shape::Str) => self.length(None, 2),
                (true, _) => self.length(None, 4),
                (false, _) => {
                    self.out.extend(matches!(inner, Shape::Struct(_)).then_some(1));
                    self.value(inner);
                }
            },
        }
    }

    fn text(&mut self, byte: u8, ones: usize, max: usize, width: usize) {
        let length = self.claim(ones, max);
        self.length(Some(length), width);
        self.out.resize(self.out.len() + length, byte);
    }

    fn is_null(&mut self) -> bool {
        match &mut self.filling {
            Filling::Random { random, nulls } => *nulls && random.one_in(4),
            _ => false,
        }
    }

    fn array(&mut self, mut element: impl FnMut(&mut Sample)) {
        let count = match self.filling {
            Filling::Full { depth: 0, count, .. } => count,
            Filling::Full { depth, .. } => usize::from(depth != usize::MAX),
            _ => self.claim(2, 4),
        };
        self.length(Some(count), 4);
        let outside = self.filling.clone();
        if let Filling::Full { depth, .. } = &mut self.filling {
            *depth = depth.checked_sub(1).unwrap_or(usize::MAX);
        }
        (0..count).for_each(|_| element(self));
        if let Filling::Full { .. } = outside {
            self.filling = outside;
        }
    }

    /// A length or count below `max`.
    fn claim(&mut self, ones: usize, max: usize) -> usize {
        match &mut self.filling {
            Filling::Ones => ones,
            Filling::Random { random, .. } => random.below(max),
            Filling::Full { .. } => 0,
        }
    }

    fn length(&mut self, length: Option<usize>, size: usize) {
        match (length, self.flexible) {
            (None, true) => self.out.push(0),
            (None, false) => self.out.resize(self.out.len() + size, 0xff),
            (Some(length), true) => put_uvarint(&mut self.out, length + 1),
            (Some(length), false) => {
                let bytes = u32::try_from(length).unwrap().to_be_bytes();
                self.out.extend_from_slice(&bytes[4 - size..]);
            }
        }
    }
}

/// Lets a test cover both requests and responses.
#[derive(Clone, Copy, Debug)]
pub(super) enum Direction {
    Request,
    Response,
}

#[derive(Debug, PartialEq)]
pub(super) enum Decoded {
    Request(RequestKind),
    Response(ResponseKind),
}

impl Direction {
    fn shape(self, api: ApiKey) -> &'static Shape {
        match self {
            Direction::Request => RequestKind::shape(api),
            Direction::Response => ResponseKind::shape(api),
        }
    }

    pub(super) fn sample(self, api: ApiKey, version: i16, filling: Filling) -> Bytes {
        Sample::of(self.shape(api), version, api.is_flexible(version), filling)
    }

    pub(super) fn decode(self, api: ApiKey, version: i16, bytes: Bytes) -> Option<Decoded> {
        match self {
            Direction::Request => decode_request(api, version, bytes).ok().map(Decoded::Request),
            Direction::Response => decode_response(api, version, bytes).ok().map(Decoded::Response),
        }
    }
}

impl Decoded {
    pub(super) fn encode(&self, version: i16) -> Bytes {
        let mut out = BytesMut::new();
        match self {
            Decoded::Request(body) => encode_request(body, version, &mut out),
            Decoded::Response(body) => encode_response(body, version, &mut out),
        }
        .unwrap();
        out.freeze()
    }
}

pub(super) fn everything() -> impl Iterator<Item = (Direction, ApiKey, i16)> {
    let versions = |api: &'static Api| (0..=api.versions.max).filter(|version| api.knows(*version));
    let both = |(api, version)| [(Direction::Request, api, version), (Direction::Response, api, version)];
    APIS.iter().flat_map(move |api| versions(api).map(|version| (api.key, version))).flat_map(both)
}

/// Decodes a body and asserts that memory use stays within bounds.
fn decode_bounded(direction: Direction, api: ApiKey, version: i16, bytes: Bytes) -> Option<Decoded> {
    let length = u64::try_from(bytes.len()).unwrap();
    let mut decoded = None;
    let info = allocation_counter::measure(|| decoded = direction.decode(api, version, bytes.clone()));
    assert!(
        info.bytes_max <= EXPANSION_MAX * length + CONSTANT_MAX,
        "{direction:?} {api:?} {version}: {} bytes of memory for {length}: {bytes:?}",
        info.bytes_max
    );
    decoded
}

/// Compares messages, treating a NaN quota as equal to itself.
fn is_same(again: &Option<Decoded>, decoded: &Decoded) -> bool {
    again.as_ref() == Some(decoded) || format!("{again:?}") == format!("{:?}", Some(decoded))
}

#[test]
fn every_field_is_read_and_written_and_no_cut_off_message_is_read() {
    for (direction, api, version) in everything() {
        let sample = direction.sample(api, version, Filling::Ones);
        let context = format!("{direction:?} {api:?} {version}");
        let decoded = direction.decode(api, version, sample.clone()).unwrap_or_else(|| panic!("{context}"));
        assert_eq!(decoded.encode(version), sample, "{context}: {decoded:?}");
        for cut in 0..sample.len() {
            let cut_off = direction.decode(api, version, sample.slice(..cut));
            assert_eq!(cut_off, None, "{context} at {cut}");
        }
    }
}

/// Inserts hostile byte patterns at random positions in a valid message.
fn corrupt(bytes: &Bytes, random: &mut Random) -> Bytes {
    let mut bytes = bytes.to_vec();
    for _ in 0..=random.below(3) {
        let at = random.below(bytes.len() + 1);
        let rest = bytes.split_off(at);
        let skipped = random.below(6).min(rest.len());
        match random.below(7) {
            0 => bytes.extend_from_slice(&[0x7f, 0xff, 0xff, 0xff]),
            1 => bytes.extend_from_slice(&[0xff, 0xff, 0xff, 0xff, 0x0f]),
            2 => bytes.extend_from_slice(&[0x7f, 0xff]),
            3 => bytes.extend_from_slice(&[0xff; 4]),
            4 => bytes.push(random.next().to_be_bytes()[0]),
            5 => bytes.resize(bytes.len() + random.below(40), 0),
            _ => continue,
        }
        bytes.extend_from_slice(&rest[skipped..]);
    }
    Bytes::from(bytes)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn random_messages_of_every_api_and_version_round_trip(seed in any::<u64>()) {
        for (direction, api, version) in everything() {
            let context = format!("{direction:?} {api:?} {version}");
            let filling = Filling::Random { random: Random(seed), nulls: true };
            let decoded = decode_bounded(direction, api, version, direction.sample(api, version, filling));
            let decoded = decoded.unwrap_or_else(|| panic!("{context} is refused"));
            let encoded = decoded.encode(version);
            let again = direction.decode(api, version, encoded.clone());
            prop_assert!(is_same(&again, &decoded), "{}: {:?}", context, encoded);
        }
    }

    #[test]
    fn corrupt_messages_use_bounded_memory(seed in any::<u64>()) {
        let mut random = Random(seed);
        for (direction, api, version) in everything() {
            let filling = Filling::Random { random: random.clone(), nulls: true };
            let bytes = corrupt(&direction.sample(api, version, filling), &mut random);
            if let Some(decoded) = decode_bounded(direction, api, version, bytes) {
                let again = direction.decode(api, version, decoded.encode(version));
                prop_assert!(is_same(&again, &decoded), "{:?} {:?} {}: {:?}", direction, api, version, decoded);
            }
        }
    }

    #[test]
    fn arbitrary_bytes_use_bounded_memory(
        bytes in prop::collection::vec(prop_oneof![Just(0u8), 0u8..4, any::<u8>()], 0..120),
    ) {
        let bytes = Bytes::from(bytes);
        for (direction, api, version) in everything() {
            decode_bounded(direction, api, version, bytes.clone());
        }
    }
}

/// Large arrays of tiny elements are the worst case for memory.
#[test]
fn large_arrays_of_tiny_elements_use_bounded_memory() {
    for (direction, api, version) in everything() {
        for (depth, tagged) in [(0, false), (1, false), (2, false), (0, true), (1, true), (2, true)] {
            let filling = Filling::Full { depth, count: 5000, tagged };
            let bytes = direction.sample(api, version, filling);
            let decoded = decode_bounded(direction, api, version, bytes);
            assert!(decoded.is_some(), "{direction:?} {api:?} {version}");
        }
    }
}

#[test]
fn too_many_elements_are_refused() {
    let refused = |count: usize| {
        let mut body = u32::try_from(count).unwrap().to_be_bytes().to_vec();
        body.resize(body.len() + 2 * count, 0);
        RequestKind::decode(ApiKey::Metadata, &body.into(), 1).map(drop)
    };
    assert_eq!(refused(ELEMENTS_MAX), Ok(()));
    let length = i64::try_from(ELEMENTS_MAX + 1).unwrap();
    assert_eq!(refused(ELEMENTS_MAX + 1), Err(DecodeError::Length { position: 0, length }));
}

/// Found by fuzzing: this tag decoded as −1, and the re-encoded message was unreadable.
#[test]
fn a_tag_above_i32_max_is_rejected() {
    let heartbeat = |tag: [u8; 5]| {
        let bytes = [&[0; 6][..], &[1], &tag, &[0]].concat();
        ResponseKind::decode(ApiKey::Heartbeat, &bytes.into(), 4).map(drop)
    };
    assert_eq!(heartbeat([0xff, 0xff, 0xff, 0xff, 0x07]), Ok(()));
    let refused = Err(DecodeError::Varint { position: 7 });
    assert_eq!(heartbeat([0xff, 0xff, 0xff, 0xff, 0x0f]), refused);
}

#[test]
fn unsupported_apis_never_reach_the_decoder() {
    let bytes = Bytes::from_static(&[0x7f, 0xff, 0xff, 0xff]);
    for api in ApiKey::iter() {
        for version in -1..20 {
            if crate::api::lookup(api).is_some_and(|line| line.knows(version)) {
                continue;
            }
            for error in [
                decode_request(api, version, bytes.clone()).unwrap_err(),
                decode_response(api, version, bytes.clone()).unwrap_err(),
            ] {
                assert_eq!((error.api, error.version), (api, version));
                assert_eq!(error.what, "unsupported API or version");
            }
        }
    }
}

/// The corpus needs a seed for the oldest and newest version of every API. This test writes missing or stale
/// seeds and then fails once, so that they get reviewed and committed.
#[test]
fn the_seeds_of_bodies_are_in_the_corpus() {
    let mut written = Vec::new();
    for (direction, api, version) in everything() {
        let line = crate::api::lookup(api).unwrap();
        if version != line.versions.min && version != line.versions.max {
            continue;
        }
        let name = format!("{direction:?}").to_lowercase();
        let directory = format!("{}/corpus/{name}", env!("CARGO_MANIFEST_DIR"));
        std::fs::create_dir_all(&directory).unwrap();
        let body = direction.sample(api, version, Filling::Ones);
        let seed = [&(api as i16).to_be_bytes()[..], &version.to_be_bytes(), &body].concat();
        let file = format!("{directory}/{api:?}-{version}");
        if std::fs::read(&file).ok().as_deref() != Some(&seed[..]) {
            std::fs::write(&file, seed).unwrap();
            written.push(file);
        }
    }
    assert!(written.is_empty(), "wrote missing or stale seeds; review and commit them: {written:?}");
}
