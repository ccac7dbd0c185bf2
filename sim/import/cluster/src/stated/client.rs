//! Gives a client's settings and its library's defaults under Java's names.
//!
//! The defaults of kafka-python are those of 2.0. KafkaJS, Sarama and franz-go have no limit on the time between polls,
//! so their rebalance timeout stands for `max.poll.interval.ms`.

use trial_client::properties::ClientKind;
use trial_import_logs::family::ClientFamily::{self, FranzGo, KafkaJs, KafkaPython, Librdkafka, Sarama};
use trial_scenarios::server_properties::Configs;

use crate::Place;
use crate::clients::{Client, Origin, Spelling, is_valid};

type Defaults = &'static [(&'static str, &'static str)];

const NOT_IDEMPOTENT: (&str, &str) = ("enable.idempotence", "false");
/// These libraries have no limit on the time between polls. Their rebalance timeout is what Java's setting sends.
const REBALANCE_TIMEOUT: (&str, &str) = ("max.poll.interval.ms", "60000");
const SHORT_SESSION: (&str, &str) = ("session.timeout.ms", "10000");
const ASSIGNORS: &str = "partition.assignment.strategy";

/// The defaults of producers and of consumers. Those of kafka-python are of 2.0, and aiokafka shares most of them.
const DEFAULTS: [(ClientFamily, Defaults, Defaults); 4] = [
    (
        KafkaJs,
        &[NOT_IDEMPOTENT, ("retries", "5")],
        &[
            ("session.timeout.ms", "30000"),
            REBALANCE_TIMEOUT,
            (ASSIGNORS, "roundrobin"),
            ("fetch.max.wait.ms", "5000"),
            ("fetch.max.bytes", "10485760"),
            ("isolation.level", "read_committed"),
        ],
    ),
    (
        Sarama,
        &[NOT_IDEMPOTENT, ("acks", "1"), ("retries", "3")],
        &[SHORT_SESSION, REBALANCE_TIMEOUT, (ASSIGNORS, "range"), ("auto.commit.interval.ms", "1000")],
    ),
    (
        FranzGo,
        &[
            ("delivery.timeout.ms", "2147483647"),
            ("max.request.size", "1000012"),
            ("transaction.timeout.ms", "40000"),
        ],
        &[REBALANCE_TIMEOUT, (ASSIGNORS, "cooperative-sticky"), ("auto.offset.reset", "earliest")],
    ),
    (
        KafkaPython,
        &[NOT_IDEMPOTENT, ("acks", "1"), ("retries", "0")],
        &[SHORT_SESSION, (ASSIGNORS, "range,roundrobin"), ("request.timeout.ms", "305000")],
    ),
];

/// A producer or a consumer, as its files have it.
#[derive(Clone, Debug)]
pub struct StatedClient {
    /// Which of the two it is.
    pub kind: ClientKind,
    /// A consumer's group, if the files tell it.
    pub group: Option<String>,
    /// Empty if the files do not tell.
    pub topics: Vec<String>,
    /// The settings that its files state.
    pub given: Configs,
    /// The defaults of its library and framework.
    pub defaults: Configs,
    /// False if some of its settings are known only at run time.
    pub is_whole: bool,
    /// True if it has a `transactional.id`.
    pub is_transactional: bool,
}

impl StatedClient {
    pub(super) fn of(client: &Client) -> StatedClient {
        let given = client.config.iter().filter(|(_, setting)| matches!(setting.origin, Origin::Set(_)));
        StatedClient {
            kind: client.kind,
            group: client.group.clone(),
            topics: client.topics.clone(),
            given: given.map(|(name, setting)| (name.clone(), setting.value.clone())).collect(),
            defaults: defaults_of(client),
            is_whole: !client
                .config
                .values()
                .any(|setting| matches!(setting.origin, Origin::Unknown(_) | Origin::Unseen)),
            is_transactional: client.is_transactional && client.kind == ClientKind::Producer,
        }
    }
}

/// Returns Java's name and value of a setting in any spelling, if Trial's clients take it.
pub fn client_setting(kind: ClientKind, name: &str, value: &str) -> Option<(String, String)> {
    blank_client(kind).translated(name, value).filter(|(name, value)| is_valid(name, value))
}

/// Lists the defaults that differ from those of Java's present client.
pub fn library_defaults(family: ClientFamily, kind: ClientKind, java_major: Option<u32>) -> Configs {
    let mut client = blank_client(kind);
    match DEFAULTS.iter().find(|(known, ..)| *known == family) {
        Some((_, producer, consumer)) => client.default_to("the library's", producer, consumer),
        None if family == Librdkafka => client.default_to_librdkafka(),
        None => client.default_to_kafka(java_major),
    }
    defaults_of(&client)
}

fn blank_client(kind: ClientKind) -> Client {
    let mut client = Client::new("", kind, Place::new("", 0), Spelling::Code);
    client.config.clear();
    client
}

/// Lists the defaults of a client's library and framework, without the values that Trial chose to make it start.
fn defaults_of(client: &Client) -> Configs {
    let is_default = |origin: &Origin| matches!(origin, Origin::Default(whose) if !["the client's", "Kafka's"].contains(whose));
    let defaults = client.config.iter().filter(|(_, it)| is_default(&it.origin));
    defaults.map(|(name, it)| (name.clone(), it.value.clone())).collect()
}
