//! The client libraries: their defaults, and the words in which a change is made in each.

use serde::{Deserialize, Serialize};

use super::client::{ACKS, AUTO_COMMIT, Client, IDEMPOTENCE, ISOLATION, RESET, STORE};

pub(super) const KAFKA_2: &str = "Kafka 2's";

/// The library of a client.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Library {
    /// Java's, before 4.0 or in an unknown version.
    Java,
    /// Java's from 4.0 on.
    Java4,
    /// librdkafka, in any binding that keeps its ways.
    Librdkafka,
    /// The promise interface of Confluent's JavaScript client. It stores an offset once its record is processed.
    ConfluentJavascript,
    /// kafka-python.
    KafkaPython,
    /// aiokafka.
    Aiokafka,
    /// KafkaJS.
    Kafkajs,
    /// Sarama.
    Sarama,
    /// kafka-go.
    KafkaGo,
    /// franz-go.
    FranzGo,
    /// Any other, or an unknown one.
    #[default]
    Other,
}

/// The code that gives a setting its safe value, where that is no entry of a map.
const CHANGES: [(Library, &str, &str); 27] = [
    (Library::KafkaGo, IDEMPOTENCE, "a library with an idempotent producer, which kafka-go lacks"),
    (Library::FranzGo, IDEMPOTENCE, "idempotence, by removing kgo.DisableIdempotentWrite()"),
    (Library::FranzGo, ISOLATION, "kgo.FetchIsolationLevel(kgo.ReadCommitted())"),
    (
        Library::ConfluentJavascript,
        RESET,
        "fromBeginning: true in the kafkaJS block, or else \"auto.offset.reset\": \"earliest\"",
    ),
    (Library::KafkaPython, AUTO_COMMIT, "enable_auto_commit=False"),
    (Library::Aiokafka, AUTO_COMMIT, "enable_auto_commit=False"),
    (Library::KafkaPython, ACKS, "acks=\"all\""),
    (Library::KafkaPython, IDEMPOTENCE, "enable_idempotence=True"),
    (Library::KafkaPython, RESET, "auto_offset_reset=\"earliest\""),
    (Library::KafkaPython, ISOLATION, "isolation_level=\"read_committed\""),
    (Library::Aiokafka, ACKS, "acks=\"all\""),
    (Library::Aiokafka, IDEMPOTENCE, "enable_idempotence=True"),
    (Library::Aiokafka, RESET, "auto_offset_reset=\"earliest\""),
    (Library::Aiokafka, ISOLATION, "isolation_level=\"read_committed\""),
    (Library::Kafkajs, ACKS, "acks: -1 in each send"),
    (Library::Kafkajs, IDEMPOTENCE, "idempotent: true"),
    (Library::Kafkajs, RESET, "fromBeginning: true in subscribe"),
    (Library::Kafkajs, ISOLATION, "readUncommitted: false"),
    (Library::Sarama, ACKS, "config.Producer.RequiredAcks = sarama.WaitForAll"),
    (Library::Sarama, IDEMPOTENCE, "config.Producer.Idempotent = true and config.Net.MaxOpenRequests = 1"),
    (Library::Sarama, RESET, "config.Consumer.Offsets.Initial = sarama.OffsetOldest"),
    (Library::Sarama, ISOLATION, "config.Consumer.IsolationLevel = sarama.ReadCommitted"),
    (Library::KafkaGo, ACKS, "RequiredAcks: kafka.RequireAll"),
    (Library::KafkaGo, RESET, "StartOffset: kafka.FirstOffset"),
    (Library::KafkaGo, ISOLATION, "IsolationLevel: kafka.ReadCommitted"),
    (Library::FranzGo, ACKS, "kgo.RequiredAcks(kgo.AllISRAcks())"),
    (Library::FranzGo, RESET, "kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())"),
];

impl Library {
    /// Returns the code that makes a setting safe, if the library has its own words for it.
    pub(super) fn safe_code(self, name: &str) -> Option<&'static str> {
        CHANGES.iter().find(|(library, own, _)| *library == self && *own == name).map(|(.., code)| *code)
    }

    /// Returns false if the two cannot be one library. Requests do not show the binding, or Java's version.
    pub(super) fn may_be(self, other: Library) -> bool {
        let family = |library| match library {
            Library::Java4 => Library::Java,
            Library::ConfluentJavascript => Library::Librdkafka,
            library => library,
        };
        family(self) == family(other) || other == Library::Other
    }

    /// Returns true if it takes its settings as a map with Kafka's names.
    pub(crate) fn has_map(self) -> bool {
        self.is_librdkafka() || matches!(self, Library::Java | Library::Java4)
    }

    pub(crate) fn is_librdkafka(self) -> bool {
        matches!(self, Library::Librdkafka | Library::ConfluentJavascript)
    }
}

impl Client {
    /// Takes the defaults and the rules of Java's clients in this major version of Kafka.
    pub fn default_to_kafka(&mut self, major: Option<u32>) {
        match major {
            Some(0..=2) => {
                self.default_to(
                    KAFKA_2,
                    &[(ACKS, "1"), (IDEMPOTENCE, "false")],
                    &[("session.timeout.ms", "10000")],
                );
            }
            Some(4..) => self.library = Library::Java4,
            _ => {}
        }
    }

    pub fn default_to_librdkafka(&mut self) {
        let backoff = ("reconnect.backoff.max.ms", "10000");
        let producer =
            [(IDEMPOTENCE, "false"), ("delivery.timeout.ms", "300000"), ("batch.size", "1000000"), backoff];
        let consumer = [
            (RESET, "latest"),
            (STORE, "true"),
            (ISOLATION, "read_committed"),
            ("partition.assignment.strategy", "range,roundrobin"),
            backoff,
        ];
        self.default_to("librdkafka's", &producer, &consumer);
        self.library = Library::Librdkafka;
    }

    /// Takes what Trial knows of a library. `major` is the version of Java's.
    pub(super) fn default_to_library(&mut self, library: Library, major: Option<u32>) {
        self.library = library;
        match library {
            Library::Java => self.default_to_kafka(major),
            Library::Librdkafka => self.default_to_librdkafka(),
            Library::ConfluentJavascript => {
                self.default_to_librdkafka();
                self.default_to("the client's", &[], &[(STORE, "false")]);
                self.library = library;
            }
            _ => {}
        }
    }

    /// Notes that the client polls ahead of the application, so that its auto commit waits for no record to be processed.
    pub(super) fn commit_ahead(&mut self) {
        if let Some(auto_commit) = self.config.get(AUTO_COMMIT).filter(|it| it.value == "true") {
            self.config.insert(STORE.to_owned(), auto_commit.clone());
        }
    }
}

/// Drops the `topic.` that librdkafka accepts before the settings which it keeps for each topic.
pub(super) fn without_topic_prefix(name: &str) -> &str {
    const OF_TOPICS: &str = "acks auto.offset.reset compression.codec compression.level compression.type delivery.timeout.ms \
        message.timeout.ms partitioner request.required.acks request.timeout.ms";
    name.strip_prefix("topic.")
        .filter(|rest| OF_TOPICS.split_whitespace().any(|it| it == *rest))
        .unwrap_or(name)
}
