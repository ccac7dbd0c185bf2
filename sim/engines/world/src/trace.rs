//! The trace hash: a rolling digest of every event in a run. Its checkpoints help locate the first event at
//! which two runs diverge.
//!
//! Every input and effect feeds a rolling 128-bit hash: xxh3 over the previous hash, the event and the encoded message.
//! A checkpoint is saved every 65,536 events. If two runs differ, `trial verify` uses the checkpoints to find the first
//! differing event.
//!
//! The hash covers every message, and the `Display` text of trace events, faults and halt reasons, so rewording those
//! changes it. So does a new topic config, because `CreateTopics` responses list them all. Do not put derived `Debug`
//! output into such text, or a renamed field will change hashes. Group and transaction events are hashed as the fixed
//! text in `trace/event_text.rs`.

mod event_text;
pub(crate) mod outline;

use std::fmt::{self, Write as _};

use bytes::{Bytes, BytesMut};
use trial_node::{ClientEvent, Content, Intended, Measure, PolledRecord, Time, TopicPartition};
use trial_wire::Fields;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

/// The trace hash after an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// Number of events hashed.
    pub event: u64,
    /// Time of the last event.
    pub at: Time,
    /// The hash at that point.
    pub hash: u128,
}

/// A recorded event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventRecord {
    /// The event's number, from 1.
    pub event: u64,
    /// Time of the event.
    pub at: Time,
    /// The host's name.
    pub host: String,
    /// A full, human-readable description.
    pub what: String,
    /// The trace hash after it.
    pub hash: u128,
}

/// The type of a hashed event. The discriminants are part of the hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
#[allow(missing_docs, reason = "as in Input, Effect and Fault")]
pub enum HashedKind {
    Open = 1,
    Timeout,
    Connected,
    Accepted,
    Closed,
    Request,
    Response,
    Signal,
    Connect,
    SendRequest,
    SendResponse,
    Close,
    Trace,
    History,
    Halt,
    Lifecycle,
    Fault,
    Heal,
    Measure,
    SendHttp,
}

/// The way in which the batches of a message enter the hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchHashing {
    /// With every byte.
    Whole,
    /// By their headers, which have the checksum of their records.
    ByChecksum,
}

/// Size of an event's header: previous hash, time, host, kind and two kind-specific numbers.
const HEAD: usize = 48;

/// The rolling digest, shared by all engines.
#[derive(Clone, Debug)]
pub struct TraceHash {
    hash: u128,
    events: u64,
    pub(crate) batches: BatchHashing,
    checkpoint_every: u64,
    checkpoints: Vec<Checkpoint>,
    record: Option<(u64, u64)>,
    recorded: Vec<EventRecord>,
    /// Holds one event's bytes while it is hashed.
    scratch: BytesMut,
    /// Buffers hashed without copying, each with its position in `scratch`, in ascending order.
    apart: Vec<(usize, Bytes)>,
}

impl TraceHash {
    /// Creates a digest with a checkpoint every `checkpoint_every` events; 0 disables checkpoints.
    pub fn new(seed: u64, checkpoint_every: u64) -> TraceHash {
        TraceHash {
            hash: u128::from(seed),
            events: 0,
            batches: BatchHashing::Whole,
            checkpoint_every,
            checkpoints: Vec::new(),
            record: None,
            recorded: Vec::new(),
            scratch: BytesMut::new(),
            apart: Vec::new(),
        }
    }

    fn head(&self, at: Time, host: u32, kind: HashedKind, a: u64, b: u64) -> [u8; HEAD] {
        let mut head = [0; HEAD];
        head[..16].copy_from_slice(&self.hash.to_le_bytes());
        head[16..24].copy_from_slice(&at.0.to_le_bytes());
        head[24..28].copy_from_slice(&host.to_le_bytes());
        head[28] = kind as u8;
        head[32..40].copy_from_slice(&a.to_le_bytes());
        head[40..].copy_from_slice(&b.to_le_bytes());
        head
    }

    /// Hashes an event that has no body.
    pub fn event(&mut self, at: Time, host: u32, kind: HashedKind, a: u64, b: u64) {
        let head = self.head(at, host, kind, a, b);
        self.roll(at, xxh3_128(&head));
    }

    /// Hashes an event by its text.
    pub(crate) fn text(&mut self, at: Time, host: u32, kind: HashedKind, event: &impl fmt::Display) {
        put_text(self.begin(at, host, kind, 0, 0), event);
        self.finish(at);
    }

    /// Starts an event with a body. Append the body to the returned buffer, then call [`TraceHash::finish`].
    pub fn begin(&mut self, at: Time, host: u32, kind: HashedKind, a: u64, b: u64) -> &mut BytesMut {
        let head = self.head(at, host, kind, a, b);
        self.scratch.clear();
        self.scratch.extend_from_slice(&head);
        &mut self.scratch
    }

    /// Like [`TraceHash::begin`], but also returns a list for data to hash without copying. Each entry gives
    /// its position in the buffer, in ascending order. The hash is the same as if the data were copied there.
    pub fn begin_around(
        &mut self,
        at: Time,
        host: u32,
        kind: HashedKind,
        a: u64,
        b: u64,
    ) -> (&mut BytesMut, &mut Vec<(usize, Bytes)>) {
        self.begin(at, host, kind, a, b);
        (&mut self.scratch, &mut self.apart)
    }

    /// Hashes the event started by [`TraceHash::begin`].
    pub fn finish(&mut self, at: Time) {
        let hash = match self.apart.is_empty() {
            true => xxh3_128(&self.scratch),
            false => self.hash_around(),
        };
        self.roll(at, hash);
    }

    fn hash_around(&mut self) -> u128 {
        let mut hasher = Xxh3::new();
        let mut done = 0;
        for (position, apart) in self.apart.drain(..) {
            hasher.update(&self.scratch[done..position]);
            hasher.update(&apart);
            done = position;
        }
        hasher.update(&self.scratch[done..]);
        hasher.digest128()
    }

    fn roll(&mut self, at: Time, hash: u128) {
        self.hash = hash;
        self.events += 1;
        if self.checkpoint_every != 0 && self.events.is_multiple_of(self.checkpoint_every) {
            self.checkpoints.push(Checkpoint { event: self.events, at, hash });
        }
    }

    /// The hash after the last event.
    pub fn hash(&self) -> u128 {
        self.hash
    }

    /// Number of events hashed.
    pub fn events(&self) -> u64 {
        self.events
    }

    /// The checkpoints so far.
    pub fn checkpoints(&self) -> &[Checkpoint] {
        &self.checkpoints
    }

    /// Enables recording for events `first..=last`.
    pub fn record_events(&mut self, first: u64, last: u64) {
        self.record = Some((first, last));
        self.recorded.clear();
    }

    /// The recorded events.
    pub fn recorded(&self) -> &[EventRecord] {
        &self.recorded
    }

    /// Returns true if the latest event is in the recording range.
    #[inline]
    pub fn records(&self) -> bool {
        self.record.is_some_and(|(first, last)| (first..=last).contains(&self.events))
    }

    /// Records the latest event.
    #[cold]
    pub fn record(&mut self, at: Time, host: &str, what: String) {
        let record = EventRecord { event: self.events, at, host: host.to_owned(), what, hash: self.hash };
        self.recorded.push(record);
    }
}

/// Appends a value's `Display` text.
pub(crate) fn put_text(out: &mut BytesMut, what: &impl fmt::Display) {
    write!(out, "{what}").expect("writing to a buffer cannot fail");
}

/// Encodes a client history event for hashing.
pub(crate) fn put_history(out: &mut BytesMut, event: &ClientEvent) {
    let put_tp = |out: &mut Fields<'_>, tp: &TopicPartition| {
        out.put_slice(tp.topic.as_bytes());
        out.put_i32(tp.partition);
    };
    let put_sequences = |out: &mut Fields<'_>, producer: u32, sequences: &[u64]| {
        out.put(producer.to_be_bytes());
        out.put((sequences.len() as u32).to_be_bytes());
        for sequence in sequences {
            out.put(sequence.to_be_bytes());
        }
    };

    let fields = &mut Fields::new(out);
    match event {
        ClientEvent::SendInvoked { id, topic, intended, bytes, idempotent, acks, content } => {
            fields.put_u8(1);
            fields.put(id.to_bytes());
            fields.put_slice(topic.as_bytes());
            fields.put(intended.0.to_be_bytes());
            fields.put(bytes.to_be_bytes());
            fields.put_u8(u8::from(*idempotent));
            fields.put_i16(*acks);
            match content {
                Content::Plain => {}
                Content::Copy { source, offset } => {
                    put_tp(fields, source);
                    fields.put_i64(offset.0);
                }
                Content::Transfer { account, amount } => {
                    fields.put(account.to_be_bytes());
                    fields.put_i64(*amount);
                }
                Content::Append => fields.put_u8(1),
            }
        }
        ClientEvent::SendAcked { producer, sequences, tp, base_offset } => {
            fields.put_u8(2);
            put_sequences(fields, *producer, sequences);
            put_tp(fields, tp);
            fields.put_i64(base_offset.0);
        }
        // The partition was already hashed with the preceding `ClientError`.
        ClientEvent::SendFailed { producer, sequences, tp: _, error, ambiguous } => {
            fields.put_u8(3);
            put_sequences(fields, *producer, sequences);
            fields.put_slice(error.as_bytes());
            fields.put_u8(u8::from(*ambiguous));
        }
        ClientEvent::Polled { consumer, tp, records } => {
            fields.put_u8(4);
            fields.put(consumer.to_be_bytes());
            put_tp(fields, tp);
            for PolledRecord { offset, id } in records {
                fields.put_i64(offset.0);
                // The flag keeps records with and without an id distinct.
                fields.put_u8(u8::from(id.is_some()));
                if let Some(id) = id {
                    fields.put(id.to_bytes());
                }
            }
        }
        ClientEvent::PositionReset { consumer, tp, from, to } => {
            fields.put_u8(5);
            fields.put(consumer.to_be_bytes());
            put_tp(fields, tp);
            fields.put_i64(from.0);
            fields.put_i64(to.0);
        }
        ClientEvent::ClientStarted { consumers, first, count } => {
            fields.put_u8(6);
            fields.put_u8(u8::from(*consumers));
            fields.put(first.to_be_bytes());
            fields.put(count.to_be_bytes());
        }
        // These are rare enough to hash as text.
        ClientEvent::Transaction(event) => {
            fields.put_u8(7);
            event_text::write_transaction(fields, event).expect("writing to a buffer cannot fail");
        }
        ClientEvent::Group(event) => {
            fields.put_u8(8);
            event_text::write_group(fields, event).expect("writing to a buffer cannot fail");
        }
    }
}

/// Encodes a benchmark measurement for hashing.
pub(crate) fn put_measure(out: &mut BytesMut, measure: &Measure) {
    let fields = &mut Fields::new(out);
    let put_tp = |fields: &mut Fields<'_>, tp: &TopicPartition| {
        fields.put_slice(tp.topic.as_bytes());
        fields.put_i32(tp.partition);
    };
    let put_intended = |fields: &mut Fields<'_>, intended: &[Intended]| {
        for Intended { records, first, last } in intended {
            fields.put(records.to_be_bytes());
            fields.put(first.0.to_be_bytes());
            fields.put(last.0.to_be_bytes());
        }
    };

    match measure {
        Measure::Acked { producer, tp, base_offset, intended, sent, payload, size } => {
            fields.put_u8(1);
            fields.put(producer.to_be_bytes());
            put_tp(fields, tp);
            fields.put_i64(base_offset.0);
            put_intended(fields, intended);
            fields.put(sent.0.to_be_bytes());
            fields.put(payload.to_be_bytes());
            fields.put(size.to_be_bytes());
        }
        Measure::Failed { producer, tp, intended, error } => {
            fields.put_u8(2);
            fields.put(producer.to_be_bytes());
            if let Some(tp) = tp {
                put_tp(fields, tp);
            }
            put_intended(fields, intended);
            fields.put_slice(error.as_bytes());
        }
        Measure::Read { consumer, tp, base_offset, records, size } => {
            fields.put_u8(3);
            fields.put(consumer.to_be_bytes());
            put_tp(fields, tp);
            fields.put_i64(base_offset.0);
            fields.put(records.to_be_bytes());
            fields.put(size.to_be_bytes());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(values: &[u64]) -> TraceHash {
        let mut trace = TraceHash::new(1, 2);
        for (i, value) in values.iter().enumerate() {
            trace.event(Time(i as u64), 0, HashedKind::Timeout, *value, 0);
        }
        trace
    }

    #[test]
    fn zero_copy_hash_matches_copied_hash() {
        let mut copied = run(&[1, 2]);
        copied.begin(Time(3), 1, HashedKind::SendResponse, 4, 5).extend_from_slice(b"one-two-three");
        copied.finish(Time(3));
        let mut around = run(&[1, 2]);
        let (out, apart) = around.begin_around(Time(3), 1, HashedKind::SendResponse, 4, 5);
        out.extend_from_slice(b"one-");
        apart.push((out.len(), Bytes::from_static(b"two")));
        out.extend_from_slice(b"-");
        apart.push((out.len(), Bytes::from_static(b"three")));
        around.finish(Time(3));
        assert_eq!(around.hash(), copied.hash());
        // No state leaks into the next event.
        copied.event(Time(4), 1, HashedKind::Timeout, 0, 0);
        around.begin(Time(4), 1, HashedKind::Timeout, 0, 0);
        around.finish(Time(4));
        assert_eq!(around.hash(), copied.hash());
    }

    #[test]
    fn checkpoints_agree_until_the_runs_differ() {
        let (left, right) = (run(&[1, 2, 3, 4, 5, 6, 7]), run(&[1, 2, 3, 4, 9, 6, 7]));
        assert_ne!(left.hash(), right.hash());

        let pairs = left.checkpoints().iter().zip(right.checkpoints());
        assert_eq!(Vec::from_iter(pairs.map(|(l, r)| (l.event, l == r))), [(2, true), (4, true), (6, false)]);
    }
}
