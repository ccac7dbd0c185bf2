//! Turns the lines of a server's log into facts.

use std::path::Path;

use trial_sorted::SortedMap;
use trial_text::sieve::{around, field, integer, integers};

use super::Reader;
use super::phrases::Meaning;
use super::records::{id, partition_fields, registration_change};
use super::stamp::Stamp;
use crate::evidence::clock::whole_zone;
use crate::evidence::facts::{Event, Fact, Origin, Owner, PartitionFact, Sign, Stage, fingerprint};
use crate::images::apache_release;

/// The marks before the id of the node that writes a line.
const WRITERS: [&str; 9] = [
    " id=",
    " broker=",
    "replicaId=",
    "nodeId=",
    "brokerId=",
    "controllerId=",
    "Controller ",
    "Coordinator ",
    "on broker ",
];

/// The cause in a stack trace is no further from the line that has its time.
const TRACE_LINES_MAX: usize = 100;

/// Kafka's `Uuid.ZERO_UUID`.
const NO_TOPIC_ID: &str = "AAAAAAAAAAAAAAAAAAAAAA";

/// A line with a known phrase.
pub(super) struct Line<'a> {
    pub text: &'a str,
    /// The position of the phrase.
    pub at: usize,
    pub values: Vec<&'a str>,
    /// The text before the line.
    pub before: &'a str,
}

/// The context that one server's earlier lines give.
#[derive(Default)]
pub(super) struct Stream {
    pub writer: Option<i32>,
    /// The text of the last block of configs.
    pub block: String,
    stamp: Option<Stamp>,
    /// True if several nodes write to it, with no prefix to tell them apart.
    is_mixed: bool,
    /// The last node that started or lost a directory, and the time. Lines without an id most likely come from it.
    busy: Option<(i32, i64)>,
    /// The last broker that it fenced.
    fenced: Option<i32>,
    /// The start of a server that has not named its id yet.
    started: Option<i64>,
    /// The last version. It may be a client's, until the server says that it has started.
    release: Option<(u32, u32)>,
    /// The last time of each sign that servers repeat many times a second.
    repeated: SortedMap<(Option<i32>, i32, Sign), i64>,
}

/// The place that a line's facts go to.
struct Entry<'a> {
    evidence: &'a mut crate::evidence::Evidence,
    stream: &'a mut Stream,
    stamp: Stamp,
    is_standing: bool,
    is_replayed: bool,
}

impl Reader<'_> {
    pub(super) fn log_line(&mut self, label: &str, line: &Line<'_>, meaning: Meaning) -> Option<()> {
        let prefix = &line.text[..line.at];
        if around(prefix, "clientId=").is_some() {
            return None;
        }
        let is_own = matches!(meaning, Meaning::ZkStarted | Meaning::Of(Sign::Started(_) | Sign::Stopped))
            || (matches!(meaning, Meaning::Of(Sign::Stopping)) && around(line.text, "Server id=").is_some());
        let named = match is_own {
            true => id(line.values[0]),
            false => WRITERS.iter().find_map(|mark| id(around(prefix, mark)?.1)),
        };

        let stream = self.streams.entry(label.to_owned()).or_default();
        // A stack trace has no time of its own.
        let is_trace = matches!(meaning, Meaning::Own(Sign::DiskFull) | Meaning::IoError);
        let stamp = self.stamps.of_line(line.text, line.at).or_else(|| {
            let mut earlier = is_trace.then(|| line.before.rsplit('\n').take(TRACE_LINES_MAX))?;
            earlier.find_map(|line| self.stamps.of_line(line, line.len())).or(stream.stamp)
        });
        let Some(stamp) = stamp else {
            named?;
            self.evidence
                .notes
                .insert(format!("skipped lines of {} without a time like 2026-01-31 03:00:00", self.name));
            return None;
        };
        stream.is_mixed |= named.zip(stream.writer).is_some_and(|(new, old)| new != old);
        stream.writer = named.or(stream.writer);
        if let (Meaning::Own(_) | Meaning::DirFailed | Meaning::IoError, None, true) =
            (meaning, named, stream.is_mixed)
        {
            let reach_ms = if matches!(meaning, Meaning::Own(Sign::Loaded { .. })) { 120_000 } else { 2_000 };
            let (busy, _) = stream.busy.filter(|(_, at)| (0..reach_ms).contains(&(stamp.at - at)))?;
            stream.writer = Some(busy);
        }
        stream.stamp = Some(stamp);

        let mut entry =
            Entry { evidence: self.evidence, stream, stamp, is_standing: false, is_replayed: false };
        if let Some(writer) = named {
            entry.evidence.node(writer).is_voter |= around(prefix, "QuorumController id=").is_some();
            entry.evidence.has_zookeeper |= around(prefix, "[KafkaServer id=").is_some();
            entry.sign(writer, Sign::Alive);
        }
        if matches!(meaning, Meaning::TimedOut | Meaning::Of(Sign::Missed))
            && around(prefix, "RaftManager").is_some()
        {
            entry.sign(id(line.values[0])?, Sign::MissedByRaft);
        }
        entry.read(line, meaning)
    }
}

impl Entry<'_> {
    fn read(&mut self, line: &Line<'_>, meaning: Meaning) -> Option<()> {
        let values = &line.values;
        let writer = self.stream.writer;
        match meaning {
            Meaning::Of(sign) => {
                self.evidence.has_zookeeper |= sign != Sign::Missed
                    && ["KafkaServer", "KafkaController", "/brokers/ids"]
                        .iter()
                        .any(|it| around(line.text, it).is_some());
                self.sign(id(values[0])?, sign);
                self.stream.fenced = id(values[0]).filter(|_| sign == Sign::Fenced).or(self.stream.fenced);
            }
            Meaning::Own(Sign::DiskFull) => self.disk_sign(Sign::DiskFull),
            Meaning::Own(sign) => self.sign(writer?, sign),
            Meaning::TimedOut => {
                self.sign(writer?, Sign::Waiting);
                self.sign(id(values[0])?, Sign::Missed);
            }
            Meaning::DirFailed => self.dir_failed(values[0]),
            Meaning::IoError => {
                if around(line.text, "LogDirFailureChannel").is_some() {
                    self.dir_failed(values[1]);
                }
                around(line.text, "No space left on device")?;
                self.disk_sign(Sign::DiskFull);
            }
            Meaning::Version => {
                self.stream.release = Some(apache_release((values[1].parse().ok()?, values[2].parse().ok()?)))
            }
            Meaning::StartTime => {
                let ahead = self.stamp.at - integer(values[0]).filter(|at| *at > 0)?;
                if !self.stamp.has_zone && ahead.abs() < 86_400_000 {
                    self.evidence.node(writer?).zone_ms = Some(whole_zone(ahead));
                }
            }
            Meaning::ClusterId => {
                self.add(Event::Cluster(fingerprint(word(values[0]).trim_end_matches(['.', ',']))));
                around(line.text, "new QuorumController")?;
                self.sign(writer?, Sign::Started(Stage::Controller));
            }
            // The controller takes back a fencing that it could not commit.
            Meaning::FencingFailed => {
                let broker = self.stream.fenced.take()?;
                self.sign(broker, Sign::Unfenced);
            }
            Meaning::Registered => {
                self.sign(id(values[0])?, Sign::Started(Stage::BrokerRegistration(fingerprint(values[2]))))
            }
            Meaning::Elected => {
                if around(line.text, "Completed transition").is_none() {
                    self.sign(writer?, Sign::Active);
                }
                self.evidence.has_zookeeper |= around(line.text, "successfully elected").is_some();
                self.evidence.node(writer?).is_voter = true;
                let message = &line.text[line.at..];
                let epoch = around(message, "at epoch ").map(|(_, rest)| rest).or(field(message, "epoch"));
                self.add(Event::Elected { node: writer?, epoch: epoch.and_then(integer).unwrap_or(0) });
            }
            Meaning::Follows => {
                for voter in integers(field(values[0], "voters")?) {
                    self.evidence.node(voter).is_voter = true;
                }
                self.sign(writer?, Sign::Following);
            }

            Meaning::GroupSize => {
                _ = self
                    .evidence
                    .members
                    .insert(values[0].to_owned(), (self.stamp.at, values[2].parse().ok()?))
            }
            Meaning::ZkClient => self.evidence.has_zookeeper = true,
            Meaning::ZkStarting => self.stream.started = Some(self.stamp.at),
            Meaning::ZkStarted => {
                self.evidence.has_zookeeper = true;
                self.sign(writer?, Sign::Started(Stage::Serving));
                self.sign(writer?, Sign::Unfenced);
                self.stamp.at = self.stream.started.take().filter(|at| *at <= self.stamp.at)?;
                self.sign(writer?, Sign::Started(Stage::Process));
            }
            Meaning::ZkBrokers => self.zookeeper_brokers(values),
            _ => return self.partition(line, meaning).or_else(|| self.replayed(line, meaning)),
        }
        Some(())
    }

    fn dir_failed(&mut self, text: &str) {
        let failed = word(text).trim_end_matches(['.', ':']);
        let dirs =
            self.stream.writer.and_then(|id| self.evidence.nodes.get(&id)?.configs.last()?.1.get("log.dirs"));
        let place =
            dirs.and_then(|dirs| dirs.split(',').position(|dir| Path::new(failed).starts_with(dir.trim())));
        self.disk_sign(Sign::DirFailed(place));
    }

    fn disk_sign(&mut self, sign: Sign) {
        if let Some(writer) = self.stream.writer {
            return self.sign(writer, sign);
        }
        // Any program can log that a disk is full.
        if sign != Sign::DiskFull || !self.evidence.unowned.is_empty() {
            self.evidence.lines += 1;
            self.evidence.unowned.entry(sign).or_insert(self.stamp.at);
        }
    }

    fn zookeeper_brokers(&mut self, values: &[&str]) {
        self.evidence.has_zookeeper = true;
        let bounced = around(values[1], "bounced brokers: ").unwrap_or_default().1;
        for (list, sign) in [
            (values[1], Sign::Fenced),
            (bounced, Sign::Fenced),
            (bounced, Sign::Unfenced),
            (values[0], Sign::Unfenced),
        ] {
            for broker in integers(list) {
                self.sign(broker, sign);
            }
        }
        for broker in integers(values[2]) {
            self.evidence.node(broker).is_broker = true;
        }
    }

    /// Reads a record that a controller has logged.
    fn replayed(&mut self, line: &Line<'_>, meaning: Meaning) -> Option<()> {
        let values = &line.values;
        self.is_replayed = true;

        let event = match meaning {
            Meaning::ReplayedBroker => self.evidence.registration(values[0])?,
            Meaning::ReplayedFencing => registration_change(values[1])?,
            Meaning::ReplayedTopic => {
                self.evidence.topic_names.insert(values[1].to_owned(), values[0].to_owned());
                Event::Created(values[0].to_owned())
            }
            Meaning::ReplayedDeletion => Event::Deleted(values[0].to_owned()),
            Meaning::ReplayedPartition => self.change(
                line,
                PartitionFact { is_new: true, ..partition_fields(named(values[0])?, values[1]) },
            ),
            Meaning::ReplayedMove => {
                // Releases differ in what follows the name, so any other line with this id knows it better.
                let id = field(values[0], "topicId")?;
                let name = word(around(values[1], ". (isr").map_or(values[1], |(name, _)| name));
                self.evidence.mentioned_names.entry(id.to_owned()).or_insert_with(|| name.to_owned());
                let partition = named(&format!("#{id}-{}", field(values[0], "partitionId")?))?;
                self.change(line, partition_fields(partition, values[0]))
            }
            Meaning::ReplayedConfig => {
                let owner = match (values[0], values[1]) {
                    ("TOPIC", topic) => Owner::Topic(topic.to_owned()),
                    ("BROKER", broker) => id(broker).map_or(Owner::Cluster, Owner::Broker),
                    _ => return None,
                };
                let value = values.get(4).map(|value| word(value).to_owned()).filter(|value| value != "null");
                Event::Config { owner, name: word(values[3]).to_owned(), value }
            }
            Meaning::ReplayedFeature => return self.evidence.feature(values[0], values[1], self.stamp.at),
            _ => return None,
        };
        self.add(event);
        Some(())
    }

    fn partition(&mut self, line: &Line<'_>, meaning: Meaning) -> Option<()> {
        let values = &line.values;
        let leader = self.stream.writer;
        let of_prefix = || {
            let prefix = &line.text[..line.at];
            named(word(around(prefix, "[Partition ").or_else(|| around(prefix, "Partition ["))?.1))
        };
        let list = |index: usize| Some(integers(values[index]));

        let fact = match meaning {
            Meaning::Leads => PartitionFact { leader, isr: list(3), ..named(values[0])? },
            Meaning::FollowsLeader => PartitionFact { leader: values[2].parse().ok(), ..named(values[0])? },
            Meaning::Shrinks => PartitionFact {
                leader,
                shrunk_from: list(1),
                isr: list(2).filter(|isr| !isr.is_empty()),
                ..of_prefix()?
            },
            Meaning::NewIsr => PartitionFact { leader, isr: list(values.len() - 1), ..of_prefix()? },
            Meaning::ZkState => PartitionFact {
                leader: values[2].parse().ok(),
                isr: list(5).filter(|isr| !isr.is_empty()),
                ..named(values[0])?
            },
            Meaning::Unclean => {
                // Some versions also call it unclean when a reassignment ends.
                let is_move = around(values[1], "replicas").is_some();
                let elected = id(values[3])?;
                let was_out = !integers(values[2]).contains(&elected);
                let was_in =
                    |name| field(line.text, name).is_some_and(|old| integers(old).contains(&elected));
                self.is_replayed = true;
                PartitionFact {
                    leader: Some(elected),
                    was_eligible: was_in("elr") || was_in("lastKnownElr"),
                    isr: list(3),
                    is_unclean: was_out && !is_move,
                    is_unclean_move: was_out && is_move,
                    ..named(values[0])?
                }
            }
            Meaning::PartitionState => {
                let state = values.last()?;
                let partition = match field(state, "topicName") {
                    Some(topic) => named(&format!("{topic}-{}", field(state, "partitionIndex")?)),
                    None => named(values[1]),
                };
                let fact = partition_fields(partition?, state);
                // A follower may hear of a change late.
                self.is_standing = fact.leader != leader;
                fact
            }
            Meaning::CreatedLog => {
                let fact = named(values[0])?;
                self.is_standing = true;
                for (name, value) in
                    values[2].split(", ").filter_map(|pair| pair.split_once('=')).filter(|_| fact.index == 0)
                {
                    let value = Some(value.trim_matches('"').to_owned());
                    self.add(Event::Config {
                        owner: Owner::Topic(fact.topic.clone()),
                        name: name.to_owned(),
                        value,
                    });
                }
                fact
            }
            _ => return None,
        };
        let event = self.change(line, fact);
        self.add(event);
        Some(())
    }

    /// Adds the partition's epoch and the topic's id, if the line has them.
    fn change(&mut self, line: &Line<'_>, fact: PartitionFact) -> Event {
        let after =
            |marks: &[&str]| marks.iter().find_map(|mark| Some(around(&line.text[line.at..], mark)?.1));
        let epoch =
            after(&["partitionEpoch=", "partitionEpoch: ", "with partition epoch ", "version updated to "]);
        let epoch = epoch.and_then(|text| {
            id(text.trim_start_matches(char::is_numeric).strip_prefix(" -> ").unwrap_or(text))
        });

        let topic_id = after(&["with topic id Some(", "with topic ID "])
            .and_then(|text| text.split([')', ' ', ':']).next());
        let topic_id = topic_id.filter(|id| id.len() == NO_TOPIC_ID.len() && *id != NO_TOPIC_ID);
        self.evidence.mentioned_names.extend(topic_id.map(|id| (id.to_owned(), fact.topic.clone())));
        Event::Partition(Box::new(PartitionFact { epoch, topic_id: topic_id.map(fingerprint), ..fact }))
    }

    fn sign(&mut self, node: i32, sign: Sign) {
        match sign {
            Sign::Missed | Sign::MissedByRaft if self.stream.writer.is_none_or(|writer| writer == node) => {
                return;
            }
            Sign::Alive | Sign::Missed | Sign::MissedByRaft | Sign::Waiting | Sign::DiskFull => {
                let last = self.stream.repeated.entry((self.stream.writer, node, sign)).or_default();
                if (self.stamp.at - *last).abs() < 900 {
                    return;
                }
                *last = self.stamp.at;
            }
            Sign::Started(Stage::Process | Stage::Broker) | Sign::DirFailed(_) => {
                self.stream.busy = Some((node, self.stamp.at))
            }
            Sign::Started(Stage::Serving) => {
                let release = self.stream.release.map(|release| (self.stamp.at, release));
                self.evidence.release = self.evidence.release.max(release);
            }
            _ => {}
        }
        self.add(Event::Node(node, sign));
    }

    fn add(&mut self, event: Event) {
        let origin = Origin::Log {
            writer: self.stream.writer,
            has_zone: self.stamp.has_zone,
            is_replayed: self.is_replayed,
        };
        self.evidence.lines += 1;
        self.evidence.add(Fact { at: self.stamp.at, origin, is_standing: self.is_standing, event });
    }
}

fn word(text: &str) -> &str {
    text.split([' ', '"', '\t']).next().unwrap_or_default()
}

/// Parses `orders-0`, or the `[orders,0]` of old versions.
fn named(partition: &str) -> Option<PartitionFact> {
    let (topic, index) = partition.trim_matches(['[', ']']).rsplit_once(['-', ','])?;
    Some(PartitionFact { topic: topic.to_owned(), index: index.parse().ok()?, ..PartitionFact::default() })
}
