//! Recognizes a column and its unit by the words of its header, such as `Avg. rate (MB/s)` or `retention_days`.
//!
//! A column may also have these headers:
//!
//! - `topic`: Topic Name. `rate`: Throughput, msgs/s. `peak`: Max rate, Peak factor. `size`: Record size.
//! - `compression`: Compression ratio. `replicas`: Replication factor, RF. `min_insync`: `min.insync.replicas`, Min
//!   ISR.
//! - `partitions`: Partition count. `retention`: `retention.ms`, TTL. `cleanup.policy`: Compacted. `stored`: Topic
//!   size.
//! - `keys`: Distinct keys. `groups`: Consumer groups, Fan-out. `producers`: Writers.
//! - `consumers`: Consumers per group, Members. `batch`: Records per batch. `hot`: Busiest partition, Hot key share.
//! - `growth`: Annual growth, or Monthly growth, which is compounded.
//!
//! A column `batch.size` is in bytes, and is not used.

use trial_text::{folded, nearest};

/// The figure that a column holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Topic,
    Rate,
    Peak,
    Size,
    Compression,
    Replicas,
    MinInsync,
    Partitions,
    Retention,
    Policy,
    Stored,
    Keys,
    Keyed,
    Groups,
    Producers,
    Growth,
    Hot,
    Batch,
    Consumers,
}

impl Field {
    /// Returns true if people use its header for other things too, such as the names of consumers. Such a column
    /// never makes a list unreadable.
    pub fn is_ambiguous(self) -> bool {
        matches!(self, Field::Hot | Field::Batch | Field::Consumers)
    }
}

const RATE: &str =
    "rate throughput ingress ingest write produce produced producer traffic volume load incoming input data";
const PEAK: &str = "peak max maximum burst";
const FACTOR: &str = "factor multiplier multiple ratio x";

/// Each field with the words of which its header needs one, and the others that it may have. The first match counts.
const WORDS: [(Field, &str, &[&str]); 19] = [
    (Field::Topic, "topic name stream", &[]),
    (Field::Producers, "producer writer publisher", &["instance"]),
    (Field::Peak, PEAK, &[RATE, FACTOR, "to"]),
    (Field::Rate, RATE, &["size uncompressed"]),
    (Field::Size, "size payload length", &["value uncompressed raw"]),
    (Field::Compression, "compression ratio", &[FACTOR, "rate"]),
    (Field::Replicas, "replica replication rf repl copies", &["factor"]),
    (Field::MinInsync, "min minimum", &["insync sync isr replica"]),
    (Field::Partitions, "partition", &[]),
    (Field::Retention, "retention ttl retain keep", &["time period for log data policy"]),
    (Field::Policy, "cleanup policy compact compacted compaction", &["log"]),
    (Field::Stored, "stored compacted state topic log", &["size data current one copy"]),
    (Field::Keys, "key", &["distinct unique cardinality"]),
    (Field::Keyed, "keyed", &[]),
    (Field::Groups, "group fanout fan subscription", &["consumer read out"]),
    (Field::Growth, "growth", &["rate yoy pa p"]),
    (Field::Hot, "hot hottest hotspot busiest top", &["partition key share fraction traffic the"]),
    (Field::Batch, "batch", &["size length producer"]),
    (Field::Consumers, "consumer member reader", &["group instance thread"]),
];

const FILLERS: &str =
    "avg average mean typical expected estimated est number num no nr count of in a is has kafka";
pub(super) const RECORDS: &str = "record rec message msg event";
const BYTES: &str = "b byte kb mb gb tb kib mib gib tib kilobyte megabyte gigabyte kbit mbit gbit";
const BANDWIDTHS: &str = "bps kbps mbps gbps";
const RECORD_RATES: &str = "rps tps eps mps qps";
const TIMES: &str = "ms millisecond s sec second min minute h hr hour d day week mo month year y";
/// Other words for parts of a unit.
const SPELLINGS: [(&str, &str); 10] = [
    ("hourly", "hour"),
    ("daily", "day"),
    ("weekly", "week"),
    ("monthly", "month"),
    ("yearly annual yr", "year"),
    ("k thousand", "k"),
    ("m million", "M"),
    ("percent pct", "%"),
    ("topicname", "topic"),
    ("replicationfactor", "rf"),
];

/// A recognized column.
#[derive(Debug)]
pub(super) struct Column {
    pub field: Field,
    /// The unit of its bare numbers, as it would follow them in a cell; empty if the header has none.
    pub unit: String,
    /// True if the header speaks of bytes.
    pub has_bytes: bool,
}

/// The words of a header, sorted into the parts of its unit and the rest.
#[derive(Default)]
struct Parts {
    name: Vec<String>,
    prefix: String,
    bytes: String,
    time: String,
    has_records: bool,
    has_percent: bool,
    has_average: bool,
}

impl Column {
    pub fn named(header: &str) -> Option<Column> {
        let parts = Parts::of(header);
        let joined = folded(header).replace('/', "per");
        let field = match parts.field()? {
            Field::Groups if ["consumersper", "consumersin"].iter().any(|it| joined.contains(it)) => {
                Field::Consumers
            }
            // This config of librdkafka is a limit, not a mean.
            Field::Batch if header.contains("batch.num.messages") => return None,
            _ if joined.contains("perproducer") => return None,
            field => field,
        };
        Some(Column { field, unit: parts.unit(field), has_bytes: !parts.bytes.is_empty() })
    }
}

/// Returns the field whose word an unknown header misspells, and that word.
pub(super) fn misspelled(header: &str) -> Option<(Field, &'static str)> {
    // Short words are too near to each other: date and rate, site and size.
    let written = Parts::of(header).name.into_iter().find(|word| word.len() > 6)?;
    WORDS.iter().filter(|(field, ..)| !field.is_ambiguous()).find_map(|(field, needed, _)| {
        let near = nearest(&written, needed.split(' ').take(2))?;
        (!is_among(&written, needed) && written != "product").then_some((*field, near))
    })
}

impl Parts {
    fn of(header: &str) -> Parts {
        let mut parts = Parts::default();
        for (index, written) in words(header).into_iter().enumerate() {
            let lower = written.to_lowercase();
            let spelling = SPELLINGS.iter().find(|(others, _)| lower != "ms" && is_among(&lower, others));
            match spelling.map_or(lower.as_str(), |(_, word)| word) {
                "per" => {}
                "%" => parts.has_percent = true,
                "avg" | "average" => parts.has_average = true,
                "min" if index == 0 => parts.name.push("min".to_owned()),
                // After a slash, m is a minute or a month.
                "M" if header.to_lowercase().contains("/m") => parts.name.push(written),
                prefix @ ("k" | "M") => parts.prefix = prefix.to_owned(),
                word if is_among(word, FILLERS) => {}
                word if is_among(word, RECORDS) => parts.has_records = true,
                word if is_among(word, TIMES) => parts.time = word.to_owned(),
                word if is_among(word, BYTES) || is_among(word, BANDWIDTHS) => parts.bytes = written,
                word if is_among(word, RECORD_RATES) => {
                    parts.has_records = true;
                    parts.time = "s".to_owned();
                }
                word => parts.name.push(word.to_owned()),
            }
        }
        parts
    }

    fn field(&self) -> Option<Field> {
        let has_bytes = !self.bytes.is_empty();
        let has_time = !self.time.is_empty() || self.is_bandwidth();
        if self.name.is_empty() {
            return match (has_bytes, has_time) {
                (true, false) => Some(Field::Size),
                (true, true) => Some(Field::Rate),
                (false, _) => (self.has_average || (self.has_records && has_time)).then_some(Field::Rate),
            };
        }

        // The unit tells max.message.bytes from a peak, and retention.bytes from a time.
        let fits_unit = |field| match field {
            Field::Rate | Field::Peak => has_time || !has_bytes,
            Field::Size => !has_time,
            Field::Stored => !has_time && !self.has_records,
            Field::Retention | Field::Growth => !has_bytes,
            Field::Batch => !has_bytes && !has_time && (self.has_records || !self.has("size length")),
            Field::MinInsync => self.name.len() > 1,
            _ => !has_bytes && !has_time && !self.has_records,
        };
        WORDS.iter().find_map(|(field, needed, others)| {
            let is_known = |word: &String| others.iter().chain([needed]).any(|list| is_among(word, list));
            (self.has(needed) && self.name.iter().all(is_known) && fits_unit(*field)).then_some(*field)
        })
    }

    fn unit(&self, field: Field) -> String {
        let Parts { prefix, bytes, time, .. } = self;
        let percent = if self.has_percent { "%" } else { "" };
        match field {
            Field::Peak if self.has(FACTOR) => "x".to_owned(),
            Field::Rate | Field::Peak if self.is_bandwidth() => bytes.clone(),
            Field::Rate | Field::Peak => {
                // A daily volume could be of anything.
                let is_vague =
                    bytes.is_empty() && !self.has_records && self.has("volume data traffic ingress");
                if time.is_empty() || is_vague { String::new() } else { format!("{prefix}{bytes}/{time}") }
            }
            Field::Size | Field::Stored => format!("{prefix}{bytes}"),
            Field::Retention => time.clone(),
            Field::Growth if !time.is_empty() => format!("{percent}/{time}"),
            Field::Growth | Field::Compression | Field::Hot => percent.to_owned(),
            _ => prefix.clone(),
        }
    }

    fn has(&self, list: &str) -> bool {
        self.name.iter().any(|word| is_among(word, list))
    }

    fn is_bandwidth(&self) -> bool {
        is_among(&self.bytes.to_lowercase(), BANDWIDTHS)
    }
}

/// Returns true if `list`, whose words have spaces between them, has `word` or its singular.
pub(super) fn is_among(word: &str, list: &str) -> bool {
    list.split(' ').any(|known| word == known || word.strip_suffix('s') == Some(known))
}

/// Splits at punctuation and within camelCase, but keeps units such as `KiB` whole.
fn words(header: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    for letter in header.replace('%', " % ").replace('×', " x ").chars().chain([' ']) {
        let is_part = letter.is_alphanumeric() || letter == '%';
        let is_hump = letter.is_uppercase() && word.ends_with(char::is_lowercase);
        if !word.is_empty() && (!is_part || (is_hump && !is_among(&word, "k Ki Mi Gi Ti Yo"))) {
            words.push(std::mem::take(&mut word));
        }
        word.extend(is_part.then_some(letter));
    }
    words
}
