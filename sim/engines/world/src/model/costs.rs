//! The CPU time of Kafka's broker and Java clients, on one hardware thread of a server of about 2021.
//!
//! `docs/accuracy.md` says where the figures come from and how far they are off.
//!
//! This is the only table of CPU costs. The simulator charges it, sizing computes with it, and `bench/real/src/history`
//! fits it to real brokers.

use trial_node::Span;
use trial_wire::codec::Compression;

use super::cargo::Cargo;

/// The CPU time of one stage of a message, in nanoseconds per unit.
#[derive(Clone, Copy, Debug)]
pub struct Cost {
    /// Per message.
    pub message: u64,
    /// Per partition with records.
    pub partition: u64,
    /// Per batch.
    pub batch: u64,
    /// Per record.
    pub record: u64,
    /// Per KiB of batches.
    pub kib: u64,
}

const FREE: Cost = Cost { message: 0, partition: 0, batch: 0, record: 0, kib: 0 };

/// A network thread reads and parses a request.
pub const READ: Cost = Cost { message: 9_000, kib: 750, ..FREE };
/// A handler serves a request. For Produce, it validates and appends the batches.
pub const HANDLE: Cost = Cost { message: 12_000, partition: 12_000, record: 300, kib: 1_100, ..FREE };
/// A handler finds the records of a Fetch response.
pub const LOOK_UP: Cost = Cost { message: 8_000, partition: 12_000, ..FREE };
/// A network thread writes a response. Records go from the page cache to the socket without a copy.
pub const WRITE: Cost = Cost { message: 10_000, partition: 6_000, kib: 400, ..FREE };
/// A replica fetcher builds and sends a request.
pub const ASK: Cost = Cost { message: 20_000, ..FREE };
/// A replica fetcher reads a response and appends its batches.
pub const REPLICATE: Cost = Cost { message: 18_000, partition: 12_000, batch: 2_000, kib: 2_100, ..FREE };
/// The application's thread puts records into batches.
pub const SERIALIZE: Cost = Cost { record: 1_000, kib: 500, ..FREE };
/// A client sends a request, and later runs the callbacks of its records.
pub const SEND: Cost = Cost { message: 20_000, batch: 8_000, record: 200, kib: 1_200, ..FREE };
/// A client reads a response and decodes its records.
pub const RECEIVE: Cost = Cost { message: 15_000, partition: 5_000, batch: 1_000, record: 300, kib: 900 };
/// Either end encrypts or decrypts a message, which takes copies too.
pub const TLS: Cost = Cost { message: 6_000, kib: 1_300, ..FREE };
/// A broker reads the records of a response into a buffer, because `sendfile` cannot encrypt them.
pub const COPY_FOR_TLS: Cost = Cost { kib: 400, ..FREE };
/// A follower checks one partition of its fetch session, with or without records.
pub const FOLLOWER_PASS: Span = Span::from_nanos(500);
/// A leader visits one partition of a fetch session: once when the fetch arrives, and again to answer it.
pub const LEADER_PASS: Span = Span::from_nanos(1_200);
/// A leader puts a parked fetch on the watch list of one partition, and checks that for records.
pub const WATCH_PASS: Span = Span::from_nanos(500);
/// A producer's sender checks the queue of one partition.
pub const PRODUCER_PASS: Span = Span::from_nanos(250);
/// A consumer checks whether to fetch one of its partitions.
pub const CONSUMER_PASS: Span = Span::from_nanos(1_000);
/// A coordinator validates and writes one committed offset.
pub const COMMIT: Span = Span::from_nanos(4_000);
/// The part of [`HANDLE`] during which a log is locked, in percent.
pub const LOCKED_PERCENT: u64 = 60;

/// The cost of one more round of fetches on `lanes` connections, for follower and leader together, without records.
pub fn follower_fetch(lanes: u32, visited: u64) -> Span {
    let messages: u64 =
        [ASK, READ, HANDLE, LOOK_UP, WRITE, REPLICATE].iter().map(|stage| stage.message).sum();
    Span(messages * u64::from(lanes)) + (FOLLOWER_PASS + LEADER_PASS.times(2) + WATCH_PASS).times(visited)
}

impl Cost {
    /// The cost of the requests that unsent responses answer, or of the responses to unsent requests.
    pub(super) fn of_counterparts(&self, cargo: &Cargo) -> Span {
        Span(self.message * cargo.unsent.messages)
    }

    /// The cost if the cargo is spread over `lanes` messages.
    pub(super) fn on_lanes(&self, cargo: &Cargo, lanes: u32) -> Span {
        self.of(cargo) + Span(self.message * u64::from(lanes - 1))
    }

    pub(super) fn of(&self, cargo: &Cargo) -> Span {
        let counted = self.message * (1 + cargo.unsent.messages)
            + self.partition * (cargo.partitions + cargo.unsent.partitions)
            + self.batch * (cargo.batches + cargo.unsent.batches);
        Span(counted + self.record * cargo.records + self.kib * cargo.bytes / 1024)
    }
}

/// A codec at its default level, on production data.
#[derive(Clone, Copy, Debug)]
pub struct CodecCost {
    /// Plain bytes compressed per second; 0 without compression.
    pub compress_per_s: u64,
    /// Plain bytes restored per second; 0 without compression.
    pub decompress_per_s: u64,
    /// The compressed size, in percent. A batch's header does not give its plain size, so this estimates it.
    pub size_percent: u64,
}

/// Returns a codec's speed.
pub const fn codec(codec: Compression) -> CodecCost {
    let (compress, decompress, size_percent) = match codec {
        Compression::None => (0, 0, 100),
        Compression::Gzip => (26, 308, 29),
        Compression::Snappy => (480, 1_448, 43),
        Compression::Lz4 => (610, 2_491, 41),
        Compression::Zstd => (257, 920, 24),
    };
    CodecCost { compress_per_s: compress * 1_000_000, decompress_per_s: decompress * 1_000_000, size_percent }
}
