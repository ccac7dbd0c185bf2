//! Turns a dump of the metadata log into facts.

use trial_text::sieve::{around, field, integer, integers};

use super::Reader;
use crate::evidence::facts::{
    Event, Evidence, Fact, Mark, Origin, Owner, PartitionFact, Sign, Stage, fingerprint,
};

/// An idle controller writes twice a second, so a gap of this length is a stall.
const STALL_MS: i64 = 4_000;
/// The end of the year 9999.
const TIME_MAX: i64 = 253_402_300_800_000;

/// The place in the log.
#[derive(Default)]
pub(super) struct DumpState {
    pub epoch: i64,
    /// The offset and the time of the batch, for a dump without those of records.
    batch: Option<(i64, i64)>,
    previous: Option<Position>,
    /// True once NoOpRecords have come at their usual pace.
    is_ticking: bool,
    /// True once a NoOpRecord has come. Until then, a jump in the offsets may be the work of `grep`.
    is_unfiltered: bool,
    /// The time of the snapshot that the records belong to.
    snapshot: Option<i64>,
}

#[derive(Clone, Copy)]
struct Position {
    offset: i64,
    epoch: i64,
    at: i64,
    is_no_op: bool,
}

pub(super) fn id(text: &str) -> Option<i32> {
    i32::try_from(integer(text)?).ok().filter(|id| *id >= 0)
}

fn number(text: &str, name: &str) -> Option<i64> {
    integer(field(text, name)?).filter(|number| (-1..TIME_MAX).contains(number))
}

/// Adds the fields of a record, as JSON or as Java prints it.
pub(super) fn partition_fields(fact: PartitionFact, text: &str) -> PartitionFact {
    let list = |name| field(text, name).map(integers);
    PartitionFact {
        leader: number(text, "leader").and_then(|id| id.try_into().ok()),
        isr: list("isr"),
        replicas: list("replicas"),
        adding: list("addingReplicas").unwrap_or_default(),
        removing: list("removingReplicas").unwrap_or_default(),
        ..fact
    }
}

pub(super) fn registration_change(record: &str) -> Option<Event> {
    let sign = match ["fenced", "inControlledShutdown", "logDirs"].map(|name| field(record, name)) {
        [_, Some("1"), _] => Sign::Stopping,
        [Some("1"), ..] => Sign::Fenced,
        [Some("-1"), ..] => Sign::Unfenced,
        [.., Some(dirs)] if !dirs.is_empty() => Sign::DirFailed(None),
        _ => return None,
    };
    Some(Event::Node(id(field(record, "brokerId")?)?, sign))
}

impl Reader<'_> {
    pub(super) fn batch(&mut self, line: &str) -> Option<()> {
        self.dump.epoch = number(line, "partitionLeaderEpoch")?;
        self.dump.batch = number(line, "baseOffset").zip(number(line, "CreateTime"));
        Some(())
    }

    pub(super) fn record(&mut self, line: &str, record: &str) -> Option<()> {
        let prefix = &line[..line.len() - record.len()];
        let (offset, at) = number(prefix, "offset").zip(number(prefix, "CreateTime")).or(self.dump.batch)?;
        let kind = match around(record, " ")?.0 {
            // A line without its braces is cut off.
            "payload:" => around(record, "}}").and(field(record, "type"))?.strip_suffix("_RECORD")?,
            control => control,
        };

        match kind {
            "SnapshotHeader" => self.dump.snapshot = number(record, "lastContainedLogTimestamp"),
            "SnapshotFooter" => return self.dump.snapshot.take().map(drop),
            _ => {}
        }
        let snapshot = self.dump.snapshot;
        match snapshot {
            Some(_) => self.evidence.lines += 1,
            None => self.advance(offset, at, kind == "NO_OP"),
        }

        let at = snapshot.unwrap_or(at);
        let origin = Origin::Metadata { offset, epoch: self.dump.epoch };
        let Some(event) = self.evidence.event(kind, record, at, self.dump.epoch) else {
            return matches!(kind, "NO_OP" | "FEATURE_LEVEL" | "SnapshotHeader" | "KRaftVoters")
                .then_some(());
        };
        self.evidence.add(Fact { at, origin, is_standing: snapshot.is_some(), event });

        if snapshot.is_some() && kind == "REGISTER_BROKER" && field(record, "fenced") == Some("true") {
            let event = Event::Node(id(field(record, "brokerId")?)?, Sign::Fenced);
            self.evidence.add(Fact { at, origin, is_standing: true, event });
        }
        Some(())
    }

    /// Moves on to a record of the log, and notes a gap before it.
    pub(super) fn advance(&mut self, offset: i64, at: i64, is_no_op: bool) {
        let at = at.clamp(0, TIME_MAX);
        let epoch = self.dump.epoch;
        let (first, last) = self.evidence.covered.unwrap_or((at, at));
        self.evidence.covered = Some((first.min(at), last.max(at)));
        self.evidence.lines += 1;

        let previous = self.dump.previous.replace(Position { offset, epoch, at, is_no_op });
        if previous.is_none_or(|it| it.epoch != epoch) {
            let start = self.evidence.epochs.entry(epoch).or_insert(offset);
            *start = offset.min(*start);
        }

        let mark = Mark { offset, at };
        match self.evidence.parts.last_mut().filter(|_| previous.is_some()) {
            Some([_, last])
                if last.offset <= offset && !(self.dump.is_unfiltered && last.is_far_from(mark)) =>
            {
                *last = mark
            }
            _ => self.evidence.parts.push([mark; 2]),
        }
        self.dump.is_unfiltered |= is_no_op;

        let Some(previous) = previous.filter(|it| it.offset.checked_add(1) == Some(offset)) else { return };
        if previous.epoch != epoch || (self.dump.is_ticking && at - previous.at >= STALL_MS) {
            let event = Event::Resumed { since: previous.at, is_new_epoch: previous.epoch != epoch };
            self.evidence.add(Fact {
                at,
                origin: Origin::Metadata { offset, epoch },
                is_standing: false,
                event,
            });
        }
        if is_no_op && previous.is_no_op {
            self.dump.is_ticking = at - previous.at < 1_000;
        }
    }
}

impl Evidence {
    fn event(&mut self, kind: &str, record: &str, at: i64, epoch: i64) -> Option<Event> {
        let text = |name| field(record, name);
        let sign = |name, sign| Some(Event::Node(id(text(name)?)?, sign));
        match kind {
            "LeaderChange:" | "KRaftVoters" => {
                for voter in record.split("\"voterId\":").filter(|it| it.contains([',', '}'])).filter_map(id)
                {
                    self.node(voter).is_voter = true;
                }
                Some(Event::Elected { node: id(text("leaderId")?)?, epoch })
            }
            "REGISTER_BROKER" => self.registration(record),
            "REGISTER_CONTROLLER" => {
                self.node(id(text("controllerId")?)?).is_voter = true;
                sign(
                    "controllerId",
                    Sign::Started(Stage::ControllerRegistration(fingerprint(text("incarnationId")?))),
                )
            }
            "UNREGISTER_BROKER" => sign("brokerId", Sign::Unregistered),
            "FENCE_BROKER" => sign("id", Sign::Fenced),
            "UNFENCE_BROKER" => sign("id", Sign::Unfenced),
            "BROKER_REGISTRATION_CHANGE" => registration_change(record),
            "TOPIC" => {
                self.topic_names.insert(text("topicId")?.to_owned(), text("name")?.to_owned());
                Some(Event::Created(text("name")?.to_owned()))
            }
            "REMOVE_TOPIC" => Some(Event::Deleted(format!("#{}", text("topicId")?))),
            "PARTITION" | "PARTITION_CHANGE" => {
                let fact = PartitionFact {
                    topic: format!("#{}", text("topicId")?),
                    index: text("partitionId")?.parse().ok()?,
                    is_new: kind == "PARTITION",
                    is_unclean: text("leaderRecoveryState") == Some("1"),
                    ..PartitionFact::default()
                };
                Some(Event::Partition(Box::new(partition_fields(fact, record))))
            }
            "CONFIG" => {
                let owner = match (text("resourceType")?, text("resourceName")?) {
                    ("2", topic) => Owner::Topic(topic.to_owned()),
                    ("4", broker) => id(broker).map_or(Owner::Cluster, Owner::Broker),
                    _ => return None,
                };
                Some(Event::Config {
                    owner,
                    name: text("name")?.to_owned(),
                    value: text("value").map(str::to_owned),
                })
            }
            "FEATURE_LEVEL" => self.feature(text("name")?, text("featureLevel")?, at).and(None),
            "CLIENT_QUOTA" => {
                self.notes
                    .insert("left out the quotas in the metadata log; add them with client_quota".to_owned());
                None
            }
            _ => None,
        }
    }

    pub(super) fn registration(&mut self, record: &str) -> Option<Event> {
        let broker = id(field(record, "brokerId")?)?;
        let level = around(record, "metadata.version")
            .and_then(|(_, rest)| field(rest, "maxSupportedVersion")?.parse().ok());
        self.supported_level = self.supported_level.max(level);

        let node = self.node(broker);
        node.rack = field(record, "rack").filter(|rack| !rack.is_empty()).map(str::to_owned);
        node.log_dirs = node.log_dirs.max(field(record, "logDirs").map_or(0, |dirs| dirs.split(',').count()));
        Some(Event::Node(
            broker,
            Sign::Started(Stage::BrokerRegistration(fingerprint(field(record, "incarnationId")?))),
        ))
    }

    pub(super) fn feature(&mut self, name: &str, level: &str, at: i64) -> Option<()> {
        let new = (at, level.parse().ok()?);
        let newest = self.features.entry(name.to_owned()).or_insert(new);
        *newest = new.max(*newest);
        Some(())
    }
}
