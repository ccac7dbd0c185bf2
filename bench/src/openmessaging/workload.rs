//! Reads OpenMessaging workload files.

use std::path::{Path, PathBuf};

use trial_node::Span;
use trial_scenarios::corpus::{self, Contents};
use trial_text::nearest;
use trial_workloads::{Keys, Rate};

use super::fields::{Fields, INT_MAX};
use super::{OpenmessagingError, sizes};

/// Number of distinct keys that OpenMessaging uses.
const KEYS: u64 = 10_000;
/// More topics than any real cluster has.
const TOPICS_MAX: u64 = 1_000_000;
const GB: u64 = 1 << 30;
/// The rate that OpenMessaging's own "max-rate" files write to mean "as fast as possible".
const FLAT_OUT_RECORDS: u64 = 10_000_000;
/// The same in bytes per second, for files with large records.
const FLAT_OUT_BYTES: u64 = 10_000_000_000;

/// The fields of forks that only pace their output.
const OF_OUTPUT: [&str; 2] = ["sampleRateMillis", "logIntervalMillis"];

/// All fields of a workload file.
const KNOWN: [&str; 18] = [
    "name",
    "topics",
    "partitionsPerTopic",
    "keyDistributor",
    "messageSize",
    sizes::FIELD,
    "useRandomizedPayloads",
    "randomBytesRatio",
    "randomizedPayloadPoolSize",
    "payloadFile",
    "subscriptionsPerTopic",
    "producersPerTopic",
    "consumerPerSubscription",
    "producerRate",
    "consumerBacklogSizeGB",
    "backlogDrainRatio",
    "testDurationMinutes",
    "warmupDurationMinutes",
];

/// A parsed workload file. The fields are documented on [`super::Openmessaging`].
#[derive(Debug)]
pub(super) struct Workload {
    pub name: String,
    pub topics: u32,
    pub partitions: u32,
    pub value_bytes: u32,
    pub contents: Contents,
    pub payload_file: Option<PathBuf>,
    pub keys: Keys,
    pub producers: u32,
    pub subscriptions: u32,
    pub consumers: u32,
    pub rate: Option<Rate>,
    pub backlog: Option<Backlog>,
    pub warmup: Option<Span>,
    pub measured: Option<Span>,
    pub notes: Vec<String>,
}

/// A backlog to build up and then drain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Backlog {
    /// Consumers pause until the unread values, summed over all subscriptions, reach this size.
    pub bytes: u64,
    /// The share of the backlog to drain, in parts per million. OpenMessaging also considers it drained once
    /// it is down to 1,000 records.
    pub drained_ppm: u32,
}

impl Workload {
    /// Reads the fields of `file`.
    pub fn read(file: &Path, fields: &Fields<'_>) -> Result<Workload, OpenmessagingError> {
        let of_output: Vec<&str> = OF_OUTPUT.into_iter().filter(|name| fields.has(name)).collect();
        fields.only(&[&KNOWN[..], &of_output].concat())?;
        let stem = file.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let name = fields.text("name")?.filter(|name| !name.trim().is_empty()).unwrap_or(stem);
        let topics = fields.number("topics", (1, TOPICS_MAX), None)? as u32;
        let partitions = fields.number("partitionsPerTopic", (1, TOPICS_MAX), None)? as u32;
        let (value_bytes, payload) = Payload::read(fields)?;
        let keys = keys(fields)?;
        let producers = fields.number("producersPerTopic", (1, INT_MAX), None)? as u32;
        let subscriptions = fields.number("subscriptionsPerTopic", (0, INT_MAX), Some(0))? as u32;
        let consumers = fields.number("consumerPerSubscription", (0, INT_MAX), Some(0))? as u32;
        let rate = fields.number("producerRate", (0, INT_MAX), Some(0))?;
        let backlog_bytes = fields.number("consumerBacklogSizeGB", (0, u64::MAX / GB), Some(0))? * GB;
        let drained_ppm = (fields.share("backlogDrainRatio", 1.0)? * 1e6).round() as u32;
        let warmup = fields.minutes("warmupDurationMinutes", Span::ZERO)?;
        let measured = fields.minutes("testDurationMinutes", Span::ZERO)?;
        if backlog_bytes > 0 && rate == 0 {
            let what = "a backlog needs a rate; set producerRate above 0";
            return Err(fields.wrong("consumerBacklogSizeGB", what));
        }
        if backlog_bytes > 0 && subscriptions.min(consumers) == 0 {
            let what = "a backlog needs consumers; set subscriptionsPerTopic and consumerPerSubscription";
            return Err(fields.wrong("consumerBacklogSizeGB", what));
        }
        let contents = payload.contents(file, value_bytes, fields)?;

        let mut notes: Vec<String> =
            of_output.iter().map(|name| format!("{name}: Trial samples at its own interval")).collect();
        if matches!(payload, Payload::Mixed(_)) {
            notes.push(sizes::NOTE.to_owned());
        }
        if backlog_bytes > 0 && drained_ppm < 1_000_000 {
            notes.push("backlogDrainRatio: Trial measures until the whole backlog is read".to_owned());
        }
        let is_flat_out = backlog_bytes == 0
            && (rate >= FLAT_OUT_RECORDS || rate * u64::from(value_bytes) >= FLAT_OUT_BYTES);
        if is_flat_out {
            notes.push(format!("producerRate: {rate} is out of reach, so it means \"as fast as possible\""));
        }

        Ok(Workload {
            name,
            topics,
            partitions,
            value_bytes,
            contents,
            payload_file: if let Payload::File(named) = &payload {
                Some(payload_file(file, named))
            } else {
                None
            },
            keys,
            producers,
            subscriptions,
            consumers,
            rate: (rate > 0 && !is_flat_out).then(|| Rate::per_second(rate)),
            backlog: (backlog_bytes > 0).then_some(Backlog { bytes: backlog_bytes, drained_ppm }),
            warmup: (warmup > Span::ZERO).then_some(warmup),
            notes,
            measured: (measured > Span::ZERO).then_some(measured),
        })
    }
}

/// The source of record values.
enum Payload {
    Random { percent: u8, different: u32 },
    File(String),
    Mixed(Contents),
}

impl Payload {
    /// Also returns the mean size of a value.
    fn read(fields: &Fields<'_>) -> Result<(u32, Payload), OpenmessagingError> {
        let file = fields.text("payloadFile")?;
        let is_random = fields.flag("useRandomizedPayloads")?;
        let percent = (fields.share("randomBytesRatio", 0.0)? * 100.0).round() as u8;
        if let Some(contents) = sizes::read(fields, if is_random { percent } else { 0 })? {
            return Ok((contents.corpus.mean_bytes() as u32, Payload::Mixed(contents)));
        }

        let bytes = fields.number("messageSize", (1, INT_MAX), None)? as u32;
        let different = fields.number("randomizedPayloadPoolSize", (0, INT_MAX), Some(0))? as u32;
        match file {
            _ if is_random && different == 0 => {
                let what = "missing or 0; set the number of distinct payloads, e.g. 1000";
                Err(fields.wrong("randomizedPayloadPoolSize", what))
            }
            _ if is_random => Ok((bytes, Payload::Random { percent, different })),
            Some(file) => Ok((bytes, Payload::File(file))),
            None => {
                Err(fields
                    .wrong("payloadFile", "missing; specify a file or set `useRandomizedPayloads: true`"))
            }
        }
    }

    fn contents(
        &self,
        workload: &Path,
        value_bytes: u32,
        fields: &Fields<'_>,
    ) -> Result<Contents, OpenmessagingError> {
        let named = match self {
            Payload::Random { percent, different } => {
                return Ok(corpus::random(value_bytes, *percent, Some(*different)));
            }
            Payload::Mixed(contents) => return Ok(contents.clone()),
            Payload::File(named) => named,
        };
        let contents = corpus::read_whole(&payload_file(workload, named))
            .map_err(|error| fields.wrong("payloadFile", error))?;
        let bytes = contents.corpus.value(0).len();
        if bytes != value_bytes as usize {
            let what =
                format!("{named} has {bytes} bytes, but messageSize is {value_bytes}; change one of them");
            return Err(fields.wrong("payloadFile", what));
        }
        Ok(contents)
    }
}

/// Locates a payload file. OpenMessaging resolves the path from its working directory, the parent of
/// `workloads`. Trial can run anywhere, so it also tries the workload file's directory and its parent.
fn payload_file(workload: &Path, named: &str) -> PathBuf {
    let folder = workload.parent().unwrap_or(Path::new(""));
    let above = match folder.file_name() {
        Some(_) => folder.parent().unwrap_or(Path::new("")).to_owned(),
        None => folder.join(".."),
    };
    let files = [Path::new(""), folder, &above].map(|folder| folder.join(named));
    let has_folder = |file: &&PathBuf| file.parent().is_some_and(|folder| folder.is_dir());
    let found = files.iter().find(|file| file.exists()).or_else(|| files.iter().find(has_folder));
    found.unwrap_or(&files[0]).clone()
}

fn keys(fields: &Fields<'_>) -> Result<Keys, OpenmessagingError> {
    const KINDS: [(&str, Keys); 3] = [
        ("NO_KEY", Keys::None),
        ("KEY_ROUND_ROBIN", Keys::Uniform(KEYS)),
        ("RANDOM_NANO", Keys::Uniform(KEYS)),
    ];
    let Some(text) = fields.text("keyDistributor")? else { return Ok(Keys::None) };
    let name = text.trim().to_ascii_uppercase().replace(['-', ' '], "_");
    if let Some((_, keys)) = KINDS.iter().find(|(kind, _)| *kind == name) {
        return Ok(*keys);
    }
    let kinds = KINDS.map(|(kind, _)| kind);
    let fix = match nearest(&name, kinds) {
        Some(near) => format!("did you mean {near}?"),
        None => format!("expected one of {}", kinds.join(", ")),
    };
    Err(fields.wrong("keyDistributor", format!("unknown value {text:?}; {fix}")))
}
