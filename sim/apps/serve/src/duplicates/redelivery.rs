//! Judges what a consumer writes when it gets a test's input again.
//!
//! Only a record that repeats an earlier output is kept out of the log. Any other may be work that the application still owed.

use trial_node::{ConnId, Span, Time};
use trial_text::format::counted;
use trial_wire::Record;

use super::findings::Finding;
use super::is_same;
use super::story::{Story, Worker, Write};

/// The time in which a consumer must come for its input again. One that is paused does not.
const RESET_TIME: Span = Span::from_millis(2_500);
/// The silence after which it is done, once it has written as much as the first time.
const DONE_TIME: Span = Span::from_millis(150);
/// The silence, beyond its latency in the test, after which it is taken to write nothing more.
const SLACK: Span = Span::from_millis(300);
/// The same if a Fetch does not show that the application polls. It may sleep between its polls.
const SLACK_AHEAD: Span = Span::from_millis(1_200);
/// The longest such wait.
const SILENCE_MAX: Span = Span::from_secs(10);
/// The latency from which a consumer may write on a timer, and the time for which its repeats are then expected.
const TIMER_LATENCY: Span = Span::from_millis(100);
const OVERDUE_TIME: Span = Span::from_secs(30);

/// One consumer's second delivery.
pub(super) struct Redelivery {
    worker: Worker,
    slack: Span,
    began: Time,
    /// The time of the last delivery or repeat, once the input has begun to arrive.
    last_event: Option<Time>,
    repeats: Vec<Repeat>,
    note: Option<Finding>,
    /// True if a transaction has written meanwhile.
    pub has_transaction: bool,
}

/// A redelivery without repeats, whose consumer may still write them during a later test.
pub(super) struct Overdue {
    pub test: String,
    pub redelivery: Redelivery,
    /// The records that the test had sent.
    inputs: Vec<Record>,
}

struct Repeat {
    producer_id: i64,
    original: String,
    is_twin: bool,
}

impl Redelivery {
    pub fn new(worker: Worker, fetches_ahead: bool, began: Time) -> Redelivery {
        let slack = if fetches_ahead { SLACK_AHEAD } else { SLACK };
        Redelivery {
            worker,
            slack,
            began,
            last_event: None,
            repeats: Vec::new(),
            note: None,
            has_transaction: false,
        }
    }

    pub fn delivered(&mut self, now: Time) {
        self.last_event = Some(now);
    }

    /// Notes a further delivery, as when an error handler seeks back. Returns false if it is another consumer's.
    pub fn retried(&mut self, now: Time, conn: ConnId) -> bool {
        let is_own = self.last_event.is_some() && self.worker.input.values().any(|it| it.conn == conn);
        if is_own {
            self.delivered(now);
        }
        is_own
    }

    /// Returns true if the consumer has had the time to come for its input, or else to answer it.
    pub fn is_over(&self, now: Time, is_pending: bool) -> bool {
        let silence = now.since(self.last_event.unwrap_or(self.began));
        if is_pending {
            return silence >= RESET_TIME;
        }
        let may_write_more = self.repeats.len() < self.worker.outputs.len();
        let enough = if may_write_more { self.worker.latency + self.slack } else { DONE_TIME };
        silence >= enough || now.since(self.began) >= SILENCE_MAX
    }

    /// Returns true if the record repeats an output, and so must stay out of the log.
    pub fn takes(&mut self, write: &Write, producer_id: i64) -> bool {
        let Worker { consumer, outputs, own_conns, .. } = &self.worker;
        let topic = &write.partition.topic;
        let earlier = Vec::from_iter(outputs.iter().filter(|it| it.partition.topic == *topic));
        if earlier.is_empty() || own_conns.contains(&write.conn) {
            return false;
        }

        if self.last_event.is_none() {
            let (name, topic) = (consumer.name(), topic.as_str());
            self.note = Some(Finding::Note(format!(
                "`{topic}` gets records without any input, so Trial cannot tell whether {name} repeats some there."
            )));
            self.worker.outputs.retain(|it| it.partition.topic != write.partition.topic);
            return false;
        }

        // A record with a new id or time is a duplicate too, unless the consumer may still owe an output.
        let may_differ = earlier.len() as i64 >= self.worker.input_count();
        let twin = earlier.iter().find(|it| is_same(&it.record, &write.record));
        let alike = || earlier.iter().find(|it| may_differ && is_alike(&it.record, &write.record));
        let Some(original) = twin.or_else(alike) else {
            let (name, topic) = (consumer.name(), topic.as_str());
            self.note = Some(Finding::Note(format!(
                "`{topic}` got a new record after {name} had got its input again. It is unlike the earlier ones, so it was written."
            )));
            return false;
        };

        self.repeats.push(Repeat { producer_id, original: original.place(), is_twin: twin.is_some() });
        self.last_event = Some(write.at);
        true
    }

    /// Forgets what a producer wrote in a transaction that it has aborted.
    pub fn aborted(&mut self, producer_id: i64) {
        self.repeats.retain(|it| it.producer_id != producer_id);
    }

    pub fn finding(self, test: &str) -> Option<Finding> {
        if self.last_event.is_none() {
            return Some(Finding::not_checked(&self.worker.consumer, "did not fetch after the test"));
        }
        let Some(Repeat { original, is_twin, .. }) = self.repeats.first() else { return self.note };

        let (partition, first) = self.worker.input.first_key_value()?;
        let delivered = match self.worker.input_count() {
            1 => format!("{partition}@{} was delivered", first.offsets.start),
            inputs => format!(
                "{partition}@{} and {} were delivered",
                first.offsets.start,
                counted(inputs as u64 - 1, "more record")
            ),
        };
        let wrote = match is_twin {
            true => format!("wrote {original} a second time"),
            false => format!("wrote a second record like {original}"),
        };
        let more = match self.repeats.len() {
            1 => String::new(),
            count => format!(", and repeated {}", counted(count as u64 - 1, "more record")),
        };

        let group = self.worker.consumer.name();
        Some(Finding::Duplicate {
            test: test.to_owned(),
            what: format!("{delivered} to {group} again, and it {wrote}{more}."),
            cure: if self.has_transaction {
                "Commit the offsets in its transaction."
            } else {
                "Deduplicate by key, or use a transaction."
            },
            is_retry: false,
        })
    }
}

impl Overdue {
    /// Keeps a redelivery if that may be needed, or else gives it back.
    pub fn keep(redelivery: Redelivery, test: &str, story: &Story) -> Result<Overdue, Box<Redelivery>> {
        let Redelivery { worker, last_event, repeats, note, .. } = &redelivery;
        if last_event.is_none() || !repeats.is_empty() || note.is_some() || worker.latency < TIMER_LATENCY {
            return Err(Box::new(redelivery));
        }

        let sent = story.writes.iter().filter(|it| worker.input.contains_key(&it.partition));
        let inputs = sent.map(|it| it.record.clone()).collect();
        Ok(Overdue { test: test.to_owned(), redelivery, inputs })
    }

    pub fn has_repeats(&self) -> bool {
        !self.redelivery.repeats.is_empty()
    }

    pub fn has_expired(&self, now: Time) -> bool {
        now.since(self.redelivery.began) >= OVERDUE_TIME
    }

    /// Returns true if the record is a copy of an output, and no newer input can have caused it.
    pub fn takes(&mut self, write: &Write, producer_id: i64) -> bool {
        if self.has_expired(write.at) {
            return false;
        }

        let Redelivery { worker, repeats, .. } = &mut self.redelivery;
        if worker.input.keys().any(|it| it.topic == write.partition.topic) {
            let is_old = |output: &Record| self.inputs.iter().any(|input| stems_from(output, input));
            worker.outputs.retain(|it| is_old(&it.record) && !stems_from(&it.record, &write.record));
        }

        let is_copy = |it: &mut Write| {
            (it.conn, &it.partition.topic) == (write.conn, &write.partition.topic)
                && is_same(&it.record, &write.record)
        };
        let original = worker.outputs.extract_if(.., is_copy).next();
        repeats.extend(original.iter().map(|it| Repeat { producer_id, original: it.place(), is_twin: true }));
        original.is_some()
    }
}

/// Returns true if an output has the key of an input, or holds its value.
fn stems_from(output: &Record, input: &Record) -> bool {
    let [whole, part] = [output, input].map(|it| it.value.as_deref().unwrap_or_default());
    input.key.is_some() && input.key == output.key
        || !part.is_empty() && whole.windows(part.len()).any(|it| it == part)
}

/// Returns true if two values differ only in their ids, times and other numbers.
fn is_alike(one: &Record, other: &Record) -> bool {
    let [one, other] = [one, other].map(|it| it.value.as_deref().unwrap_or_default());
    match (words(one), words(other)) {
        (Some(one), Some(other)) => one == other,
        // Avro and Protobuf give a number a length that depends a little on its value.
        _ => one.len().abs_diff(other.len()) <= 2,
    }
}

/// Lists the words of a text that are no part of a number or an id. Returns `None` for binary data.
fn words(value: &[u8]) -> Option<Vec<&str>> {
    let text = str::from_utf8(value).ok()?;
    let is_binary = text.chars().any(|it| it.is_control() && !it.is_whitespace());
    let tokens = text.split(|it: char| !it.is_alphanumeric() && !matches!(it, '-' | '_'));
    let words = tokens.filter(|it| !it.is_empty() && !it.contains(|it: char| it.is_ascii_digit()));
    (!is_binary).then(|| words.collect())
}
