//! Tells client libraries apart by their words.

use trial_text::sieve::around;

use self::ClientFamily::{FranzGo, Java, KafkaJs, KafkaPython, Librdkafka, Sarama};
use super::names::Entry;
use super::table::Match;

/// Client libraries that share their defaults and their words.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientFamily {
    /// Kafka's own client, also under Spring.
    Java,
    /// librdkafka and its wrappers.
    Librdkafka,
    /// KafkaJS.
    KafkaJs,
    /// Sarama.
    Sarama,
    /// franz-go.
    FranzGo,
    /// kafka-python and aiokafka.
    KafkaPython,
}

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

impl ClientFamily {
    /// Finds the library whose words an entry has. `errors` are the entry's.
    pub fn of(entry: Entry<'_>, errors: &[Match]) -> Option<ClientFamily> {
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
}
