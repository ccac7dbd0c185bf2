//! Keeps the facts about clients that outlast a test, and says which consumers can get their input again without harm.

use trial_node::{ConnId, Request, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::OffsetFetchRequest;
use trial_wire::{RequestKind, TopicName};

use super::story::Worker;
use crate::names::TopicNames;

/// All clients of a cluster.
#[derive(Default)]
pub(super) struct Clients {
    /// True once any consumer has got a record.
    pub has_delivered: bool,
    by_id: SortedMap<String, Client>,
    connections: SortedMap<ConnId, Connection>,
    /// The groups that commit their offsets in a transaction.
    transactional: SortedSet<String>,
}

/// The facts about all clients with one id.
#[derive(Default)]
struct Client {
    /// True if its library retries by default, or its adapter says that it does.
    retries: bool,
    /// True if it is known not to.
    is_spared: bool,
    /// True if its library fetches in the background.
    fetches_ahead: bool,
    /// The topics in which a group has looked for a position, which one without `auto.offset.reset` cannot.
    resets: SortedSet<TopicName>,
    groups: SortedSet<(TopicName, String)>,
}

#[derive(Default)]
pub(super) struct Connection {
    pub client_id: String,
    /// The offsets of its last Fetch.
    pub positions: SortedMap<TopicPartition, i64>,
    pub has_lost_response: bool,
    pub is_closed: bool,
    /// The topics to which it writes without any input, as a scheduled job does.
    pub unprompted: SortedSet<TopicName>,
}

/// The facts about a connection that fetches.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Consumer {
    pub client_id: String,
    /// The groups in which a client of that id reads its topics. There are several if unlike clients share an id.
    pub groups: SortedSet<String>,
}

impl Consumer {
    pub fn name(&self) -> String {
        match self.groups.is_empty() {
            true => format!("client `{}`", self.client_id),
            false => format!("group `{}`", Vec::from_iter(self.groups.iter().cloned()).join("` or `")),
        }
    }
}

impl Clients {
    pub fn learn(&mut self, conn: ConnId, request: &Request, names: &TopicNames) {
        let client_id = request.client_id.as_str();
        self.connections
            .entry(conn)
            .or_insert_with(|| Connection { client_id: client_id.to_owned(), ..Connection::default() });
        let client = self.by_id.entry(client_id.to_owned()).or_default();

        match &*request.body {
            RequestKind::ApiVersions(hello) => {
                let software = format!(
                    "{} {}",
                    hello.client_software_name.as_str(),
                    hello.client_software_version.as_str()
                );
                let fetches_ahead = client_id.starts_with("aiokafka") || software.contains("rdkafka");
                client.fetches_ahead |= fetches_ahead;
                // Only KafkaJS begins with this version.
                client.retries |=
                    fetches_ahead || request.api_version == 2 || software.contains("apache-kafka-java");
            }
            RequestKind::OffsetFetch(fetch) => client.groups.extend(groups(fetch, names)),
            // Without an OffsetFetch before it, the consumer was only told to seek.
            RequestKind::ListOffsets(list) => {
                let topics = list.topics.iter().map(|it| it.name.clone());
                client.resets.extend(topics.filter(|name| client.groups.iter().any(|(own, _)| own == name)));
            }
            RequestKind::TxnOffsetCommit(commit) => {
                _ = self.transactional.insert(commit.group_id.to_string())
            }
            _ => {}
        }
    }

    pub fn connection(&self, conn: ConnId) -> &Connection {
        &self.connections[&conn]
    }

    pub fn connection_mut(&mut self, conn: ConnId) -> &mut Connection {
        self.connections.entry(conn).or_default()
    }

    pub fn forget_closed(&mut self) {
        self.connections.retain(|_, it| !it.is_closed);
    }

    /// Of several producers with one id, one without retries decides.
    pub fn set_retries(&mut self, client_id: String, retries: bool) {
        let client = self.by_id.entry(client_id).or_default();
        client.retries |= retries;
        client.is_spared |= !retries;
    }

    pub fn retries(&self, client_id: &str) -> bool {
        self.by_id.get(client_id).is_some_and(|it| it.retries && !it.is_spared)
    }

    pub fn fetches_ahead(&self, consumer: &Consumer) -> bool {
        self.by_id[&consumer.client_id].fetches_ahead
    }

    /// Describes a connection that has read these topics.
    pub fn consumer(&self, conn: ConnId, topics: &[&TopicName]) -> Consumer {
        let client_id = self.connections[&conn].client_id.clone();
        let groups = self.by_id[&client_id].groups.iter().filter(|(topic, _)| topics.contains(&topic));
        Consumer { groups: groups.map(|(_, group)| group.clone()).collect(), client_id }
    }

    pub fn is_transactional(&self, consumer: &Consumer) -> bool {
        consumer.groups.iter().any(|group| self.transactional.contains(group))
    }

    /// Returns the reason why a consumer cannot get its input again without harm.
    pub fn hindrance(&self, Worker { consumer, input, doubt, .. }: &Worker) -> Option<&'static str> {
        let resets = &self.by_id[&consumer.client_id].resets;
        if input.values().any(|it| self.connections[&it.conn].is_closed) {
            return Some("had stopped when the test ended");
        }

        let hindrances = [
            (
                consumer.client_id.contains("-StreamThread-"),
                "may keep state that later tests would see. Without exactly_once_v2, Kafka Streams repeats outputs",
            ),
            (input.keys().any(|it| !resets.contains(&it.topic)), "may have no auto.offset.reset"),
        ];
        doubt.or(hindrances.into_iter().find(|(applies, _)| *applies).map(|(_, why)| why))
    }
}

/// Lists the topics whose offsets a request asks for, each with the group.
fn groups(fetch: &OffsetFetchRequest, names: &TopicNames) -> Vec<(TopicName, String)> {
    let mut all =
        Vec::from_iter(fetch.topics.iter().flatten().map(|it| (it.name.clone(), fetch.group_id.to_string())));
    for group in &fetch.groups {
        let topics = group.topics.iter().flatten();
        all.extend(topics.map(|it| (names.topic(&it.name, it.topic_id), group.group_id.to_string())));
    }
    all
}
