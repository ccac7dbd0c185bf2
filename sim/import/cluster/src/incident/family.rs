//! Tells client libraries apart by their words, and knows their defaults.
//!
//! The defaults of kafka-python are those of 2.0. KafkaJS, Sarama and franz-go have no limit on the time between polls,
//! so their rebalance timeout stands for `max.poll.interval.ms`.

use trial_client::properties::ClientKind;
use trial_scenarios::server_properties::Configs;
use trial_text::sieve::around;

use super::ClientFamily::{self, FranzGo, Java, KafkaJs, KafkaPython, Librdkafka, Sarama};
use super::configs::{blank_client, defaults_of};
use super::names::Entry;
use super::table::Match;

/// Java's come last, since a report on another client often quotes Kafka's own tools.
const MARKS: [(ClientFamily, &[&str]); 6] = [
    (
        Librdkafka,
        &[
            "rdkafka",
            "[thrd:",
            "kafkaerror{",
            "confluent_kafka",
            "confluent-kafka",
            "confluent.kafka",
            "kafka-javascript",
            "kafkacat",
            "kcat ",
        ],
    ),
    (KafkaJs, &["kafkajs", "[connection] response ", "[runner] ", "[consumer] crash"]),
    (Sarama, &["sarama", "kafka server: ", "client has run out", "kafka: error while", "client/metadata "]),
    (
        FranzGo,
        &["franz-go", "kgo.", "kgo-", "heartbeat errored", "group manage loop", "records have timed out"],
    ),
    (
        KafkaPython,
        &[
            "kafka-python",
            "aiokafka",
            "kafka.errors.",
            "kafka.conn:",
            "kafka.coordinator:",
            "kafka.coordinator.consumer",
            "<brokerconnection ",
            "kafkatimeouterror",
            "commitfailederror",
            "nobrokersavailable",
            "from kafka import",
        ],
    ),
    (
        Java,
        &[
            "[consumer clientid=",
            "[consumer instanceid=",
            "[producer clientid=",
            "org.apache.kafka.clients",
            "org.apache.kafka.streams",
            "o.a.k.c",
            "o.s.k.",
            "springframework",
            "spring.kafka",
            "consumerconfig values",
            "producerconfig values",
            "commitfailedexception",
            "errors.timeoutexception",
        ],
    ),
];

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

impl ClientFamily {
    /// Finds the library whose words an entry has. `errors` are the entry's.
    pub(crate) fn of(entry: Entry<'_>, errors: &[Match]) -> Option<ClientFamily> {
        // librdkafka begins each description with its source.
        let has_source = |it: &Match| {
            let before = &entry.text[..it.at];
            ["Broker: ", "Local: "]
                .iter()
                .any(|source| before.ends_with(source) || entry.text[it.at..].starts_with(source))
                || [": Broker: ", " Local: ", "(Local: ", "Application maximum poll"]
                    .iter()
                    .any(|mark| around(entry.text, mark).is_some())
        };
        if errors.iter().any(has_source) {
            return Some(Librdkafka);
        }
        MARKS.iter().find(|(_, marks)| marks.iter().any(|mark| entry.has(mark))).map(|(family, _)| *family)
    }

    /// Lists the defaults that differ from those of Java's present client.
    pub(super) fn defaults(self, kind: ClientKind, java_major: Option<u32>) -> Configs {
        let mut client = blank_client(kind);
        match DEFAULTS.iter().find(|(family, ..)| *family == self) {
            Some((_, producer, consumer)) => client.default_to("the library's", producer, consumer),
            None if self == Librdkafka => client.default_to_librdkafka(),
            None => client.default_to_kafka(java_major),
        }
        defaults_of(&client)
    }
}
