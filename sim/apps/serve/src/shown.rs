//! Reads what a request shows about its client. `trial test`, the swap and campaigns all learn their clients here.

use bytes::Buf;
use serde::{Deserialize, Serialize};
use trial_wire::messages::{OffsetFetchRequest, ProduceRequest};
use trial_wire::{Batch, RequestKind, TopicName, Uuid};

/// A fact about a client.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Shown {
    /// It uses this library.
    Uses(Software),
    /// It has written to a topic.
    Wrote {
        /// The topic.
        topic: String,
        /// Its `acks`, where -1 is `all`.
        acks: i16,
        /// True if its batches have a producer id.
        is_idempotent: bool,
        /// True if they belong to a transaction.
        is_transactional: bool,
    },
    /// It has fetched from a topic.
    Read {
        /// The topic.
        topic: String,
        /// True for `isolation.level=read_committed`.
        is_committed: bool,
    },
    /// It has joined a group, or changed its subscription there.
    Joined {
        /// The group.
        group: String,
        /// The topics for which it has subscribed.
        topics: Vec<String>,
        /// Its `session.timeout.ms`, which only the classic protocol tells.
        session_ms: Option<i32>,
    },
    /// It has asked for a group's offsets. A member does that long before it commits any.
    AskedForOffsets {
        /// The group.
        group: String,
        /// The topic.
        topic: String,
    },
    /// It has begun as a transactional producer, with this `transaction.timeout.ms`.
    TransactionTimeout(i32),
    /// It has sent this group's offsets to its transaction.
    OffsetsInTransaction(String),
}

/// The libraries that name themselves in their first request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Software {
    /// Kafka's own client.
    Java,
    /// librdkafka, in any of its bindings.
    Librdkafka,
    /// Sarama.
    Sarama,
    /// franz-go.
    FranzGo,
}

/// Finds a topic's name. Newer requests have only its id.
pub type TopicNamer<'a> = &'a dyn Fn(&TopicName, Uuid) -> String;

impl Shown {
    /// Lists the facts in a request.
    pub fn by(request: &RequestKind, name: TopicNamer<'_>) -> Vec<Shown> {
        match request {
            RequestKind::ApiVersions(hello) => {
                let software = Software::of(&hello.client_software_name, &hello.client_software_version);
                Vec::from_iter(software.map(Shown::Uses))
            }
            RequestKind::Produce(produce) => writes(produce, name),
            RequestKind::Fetch(fetch) => {
                let is_committed = fetch.isolation_level != 0;
                let topics = fetch.topics.iter().map(|it| name(&it.topic, it.topic_id));
                topics.map(|topic| Shown::Read { topic, is_committed }).collect()
            }
            RequestKind::JoinGroup(join) => vec![Shown::Joined {
                group: join.group_id.to_string(),
                topics: join.protocols.first().and_then(|it| subscription(&it.metadata)).unwrap_or_default(),
                session_ms: Some(join.session_timeout_ms),
            }],
            RequestKind::ConsumerGroupHeartbeat(heartbeat) => {
                let joined = heartbeat.subscribed_topic_names.as_ref().map(|names| Shown::Joined {
                    group: heartbeat.group_id.to_string(),
                    topics: names.iter().map(|name| name.to_string()).collect(),
                    session_ms: None,
                });
                Vec::from_iter(joined)
            }
            RequestKind::OffsetFetch(fetch) => offsets_asked_for(fetch, name),
            RequestKind::InitProducerId(init) if init.transactional_id.is_some() => {
                vec![Shown::TransactionTimeout(init.transaction_timeout_ms)]
            }
            RequestKind::TxnOffsetCommit(commit) => {
                vec![Shown::OffsetsInTransaction(commit.group_id.to_string())]
            }
            _ => Vec::new(),
        }
    }
}

impl Software {
    fn of(name: &str, version: &str) -> Option<Software> {
        match name {
            "apache-kafka-java" => Some(Software::Java),
            "sarama" => Some(Software::Sarama),
            "kgo" => Some(Software::FranzGo),
            // Its bindings give their own name, and mention it in their version.
            _ if name.contains("rdkafka") || version.contains("rdkafka") => Some(Software::Librdkafka),
            _ => None,
        }
    }
}

fn writes(produce: &ProduceRequest, name: TopicNamer<'_>) -> Vec<Shown> {
    let mut shown = Vec::new();
    for topic in &produce.topic_data {
        let batches = topic.partition_data.iter().filter_map(|partition| partition.records.as_ref());
        let mut headers = batches.filter_map(|records| Batch::peek(records).ok());
        shown.push(Shown::Wrote {
            topic: name(&topic.name, topic.topic_id),
            acks: produce.acks,
            is_idempotent: headers.all(|header| header.producer_id >= 0),
            is_transactional: produce.transactional_id.as_ref().is_some_and(|id| !id.is_empty()),
        });
    }
    shown
}

fn offsets_asked_for(request: &OffsetFetchRequest, name: TopicNamer<'_>) -> Vec<Shown> {
    let single = request.topics.iter().flatten().map(|it| (&request.group_id, &it.name, Uuid::default()));
    let batched = request.groups.iter().flat_map(|group| {
        group.topics.iter().flatten().map(move |it| (&group.group_id, &it.name, it.topic_id))
    });

    let all = single.chain(batched);
    all.map(|(group, topic, id)| Shown::AskedForOffsets { group: group.to_string(), topic: name(topic, id) })
        .collect()
}

/// Reads the topics in a consumer's metadata. In all versions, they follow the version's number.
fn subscription(mut metadata: &[u8]) -> Option<Vec<String>> {
    metadata.try_get_i16().ok()?;
    let count = metadata.try_get_i32().ok()?;
    let topic = |_| {
        let length = metadata.try_get_u16().ok()?;
        Some(String::from_utf8_lossy(metadata.split_off(..usize::from(length))?).into_owned())
    };
    (0..count).map(topic).collect()
}
