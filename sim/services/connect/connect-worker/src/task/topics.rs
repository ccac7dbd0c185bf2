//! Creates the topics that a task misses, and lists those that exist.

use std::task::Poll;

use trial_client::NewTopic;
use trial_client::admin::Admin;
use trial_client::network::{Metadata, TopicSlot};
use trial_connect_api::{ConnectError, Settings, WholePattern};
use trial_kit::wait::{Calls, Kafka, KafkaError};
use trial_node::{ConnId, Input, Io, Now, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, TopicName};

/// The time between two attempts to create the same topic.
const ATTEMPT_INTERVAL: Span = Span::from_secs(1);

/// A source's rules for new topics, `topic.creation.*` (KIP-158). Without any, the brokers' defaults apply.
#[derive(Clone, Debug, Default)]
pub(super) struct CreationGroups {
    groups: Vec<CreationGroup>,
    default: Option<NewTopic>,
}

#[derive(Clone, Debug)]
struct CreationGroup {
    include: Vec<WholePattern>,
    exclude: Vec<WholePattern>,
    template: NewTopic,
}

impl CreationGroups {
    pub fn read(settings: &mut Settings<'_>) -> CreationGroups {
        settings.within("topic.creation.", |settings| {
            if settings.has_none_within() {
                return CreationGroups::default();
            }

            let names = settings.list("groups", "");
            let default = settings.within("default.", |settings| {
                settings.required("partitions");
                settings.required("replication.factor");
                read_template(settings, &template(-1, -1))
            });
            let read_group = |settings: &mut Settings<'_>| CreationGroup {
                include: read_patterns(settings, "include"),
                exclude: read_patterns(settings, "exclude"),
                template: read_template(settings, &default),
            };

            let names = names.iter().filter(|name| *name != "default");
            let groups = names.map(|name| settings.within(&format!("{name}."), read_group)).collect();
            CreationGroups { groups, default: Some(default) }
        })
    }

    /// Returns the topic as its first group defines it, if there are groups.
    pub fn new_topic(&self, name: &TopicName) -> Option<NewTopic> {
        let matches = |patterns: &[WholePattern]| patterns.iter().any(|pattern| pattern.matches(name));
        let group = self.groups.iter().find(|group| matches(&group.include) && !matches(&group.exclude));
        let template = group.map(|group| &group.template).or(self.default.as_ref())?;
        Some(NewTopic { name: name.clone(), ..template.clone() })
    }
}

/// Describes a topic without a name or configs.
pub(super) fn template(partitions: i32, replication_factor: i16) -> NewTopic {
    let (name, assignments, configs) = Default::default();
    NewTopic { name, partitions, replication_factor, assignments, configs }
}

fn read_template(settings: &mut Settings<'_>, default: &NewTopic) -> NewTopic {
    let partitions = settings.number("partitions", default.partitions, -1..=i32::MAX);
    let replication_factor = settings.number("replication.factor", default.replication_factor, -1..=i16::MAX);
    for (name, is_zero) in [("partitions", partitions == 0), ("replication.factor", replication_factor == 0)]
    {
        if is_zero {
            settings.invalid(name, "Value must be positive, or -1 to use the broker's default");
        }
    }

    let mut configs = settings.all_within("");
    configs.retain(|name, _| !["partitions", "replication.factor", "include", "exclude"].contains(&&**name));
    NewTopic { configs, ..template(partitions, replication_factor) }
}

fn read_patterns(settings: &mut Settings<'_>, name: &str) -> Vec<WholePattern> {
    let texts = settings.list(name, "");
    texts.iter().filter_map(|text| settings.compile(name, text)).collect()
}

/// Returns true if the brokers have said that a topic does not exist.
pub(super) fn is_missing(metadata: &Metadata, slot: TopicSlot) -> bool {
    metadata.topic(slot).error == Some(ErrorCode::UnknownTopicOrPartition)
}

/// A task's admin client. It connects only once it has a call to make.
#[derive(Clone, Debug)]
pub(super) struct TopicAdmin {
    kafka: Kafka,
    is_used: bool,
    creating: Vec<Creation>,
    /// The earliest time for another attempt at each topic.
    next_attempts: SortedMap<TopicName, Time>,
    listing: Option<Calls>,
    listed: Option<Vec<TopicName>>,
    error: Option<ConnectError>,
}

#[derive(Clone, Debug)]
struct Creation {
    name: TopicName,
    /// `None` leaves the creation to a broker.
    topic: Option<NewTopic>,
    calls: Calls,
}

impl TopicAdmin {
    pub fn new(admin: Admin) -> TopicAdmin {
        let (creating, next_attempts) = Default::default();
        TopicAdmin {
            kafka: Kafka::new(admin),
            is_used: false,
            creating,
            next_attempts,
            listing: None,
            listed: None,
            error: None,
        }
    }

    /// Creates `topic`, unless an attempt is under way or has just been made.
    pub fn create(&mut self, now: Now, topic: NewTopic) {
        self.attempt(now, topic.name.clone(), Some(topic));
    }

    /// Lets a broker create a topic under `auto.create.topics.enable`, as the requests of Java's clients do.
    pub fn auto_create(&mut self, now: Now, name: &TopicName) {
        self.attempt(now, name.clone(), None);
    }

    fn attempt(&mut self, now: Now, name: TopicName, topic: Option<NewTopic>) {
        self.next_attempts.retain(|_, at| *at > now.mono);
        if !self.next_attempts.contains_key(&name) && !self.creating.iter().any(|other| other.name == name) {
            self.next_attempts.insert(name.clone(), now.mono + ATTEMPT_INTERVAL);
            self.creating.push(Creation { name, topic, calls: Calls::default() });
            self.ask(now);
        }
    }

    /// Asks for the names of all topics but Kafka's own. It asks again until [`TopicAdmin::take_listed`] has them.
    pub fn list(&mut self, now: Now) {
        self.listing.get_or_insert_default();
        self.ask(now);
    }

    pub fn take_listed(&mut self) -> Option<Vec<TopicName>> {
        self.listed.take()
    }

    /// Returns the reason why a topic could not be created.
    pub fn take_error(&mut self) -> Option<ConnectError> {
        self.error.take()
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.is_used && self.kafka.owns(conn)
    }

    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.kafka.offer(now, input, io);
        self.ask(now);
        self.poll(now, io);
    }

    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) {
        while self.is_used && self.kafka.poll(now, io) {
            self.ask(now);
        }
    }

    /// Makes the calls that are new, and takes the answers that have come.
    fn ask(&mut self, now: Now) {
        self.is_used = true;
        self.creating.retain_mut(|Creation { name, topic, calls }| {
            let mut ask = self.kafka.ask(now, calls);
            let Some(topic) = topic else { return ask.topic(name, true).is_pending() };
            let answer = ask.create_topics(std::slice::from_ref(topic));
            if let Poll::Ready(Err(KafkaError::Refused { resource, message, .. })) = &answer {
                let why = message.as_deref().unwrap_or("the cluster refuses it");
                self.error = Some(ConnectError::fatal(format!("cannot create the topic {resource}: {why}")));
            }
            answer.is_pending()
        });

        while let Some(calls) = &mut self.listing
            && let Poll::Ready(answer) = self.kafka.ask(now, calls).topics()
        {
            self.listing = answer.is_err().then(Calls::default);
            self.listed = answer.ok().map(|topics| {
                topics.all.into_iter().filter(|it| !it.is_internal).map(|it| it.name).collect()
            });
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        if self.listed.is_some() || self.error.is_some() {
            return Some(Time::ZERO);
        }
        self.kafka.poll_timeout().filter(|_| self.is_used)
    }

    pub fn close(&mut self, io: &mut Io<'_>) {
        self.kafka.close(io);
    }
}
