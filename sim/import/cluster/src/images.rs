//! Kafka's container images: their releases, and the variables that each turns into broker properties.

use trial_metadata::config::ConfigScope;
use trial_node::KafkaVersion;
use trial_scenarios::server_properties::Configs;

use crate::description::release;

const BROKER_IMAGES: [&str; 8] = [
    "docker-kafka-kraft",
    "fast-data-dev",
    "kafka",
    "kafka-native",
    "cp-kafka",
    "cp-server",
    "cp-enterprise-kafka",
    "confluent-local",
];
/// Parts of the variables that configure the JVM or the image's scripts, after translation to property names.
const NOT_PROPERTIES: [&str; 7] = ["opts", "jmx.", "log4j", "kraft", "cluster.id", "credentials", "filename"];
/// The properties that Bitnami's image also takes without `CFG_`. These spellings win.
const BITNAMI_PLAIN: &str = "advertised.listeners auto.create.topics.enable broker.id \
    controller.quorum.bootstrap.servers controller.quorum.voters default.replication.factor delete.topic.enable \
    inter.broker.listener.name listener.security.protocol.map listeners log.dirs log.flush.interval.messages \
    log.flush.interval.ms log.message.format.version log.retention.bytes log.retention.hours log.segment.bytes \
    message.max.bytes node.id num.io.threads num.network.threads num.partitions num.recovery.threads.per.data.dir \
    offsets.topic.replication.factor process.roles socket.receive.buffer.bytes socket.request.max.bytes \
    socket.send.buffer.bytes ssl.endpoint.identification.algorithm transaction.state.log.min.isr \
    transaction.state.log.replication.factor zookeeper.connect zookeeper.connection.timeout.ms";
/// Bitnami's older names of properties.
const BITNAMI_RENAMED: [(&str, &str); 3] = [
    ("logs.dirs", "log.dirs"),
    ("max.message.bytes", "message.max.bytes"),
    ("segment.bytes", "log.segment.bytes"),
];

/// A reference such as `docker.io/apache/kafka:4.1.0`.
#[derive(Clone, Copy)]
pub(crate) struct Image<'a>(pub &'a str);

/// The makers whose start scripts are known.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Maker {
    Apache,
    Bitnami,
    Confluent,
    /// Its image runs a single broker, and reads only a few `KRAFT_` variables.
    Moeenz,
    Wurstmeister,
    Other,
}

/// A container's variables, as its image reads them.
#[derive(Default)]
pub(crate) struct Translation {
    pub config: Configs,
    /// The variables that look like properties but have the wrong prefix for the image.
    pub ignored: Vec<String>,
    /// The variables that are no properties.
    pub others: Vec<String>,
}

impl<'a> Image<'a> {
    /// The name without its registry, and the tag.
    pub fn name_and_tag(self) -> (&'a str, &'a str) {
        let last = self.0.split('@').next().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
        last.split_once(':').unwrap_or((last, ""))
    }

    pub fn is_kafka(self) -> bool {
        BROKER_IMAGES.contains(&self.name_and_tag().0)
    }

    pub fn maker(self) -> Maker {
        match self.name_and_tag().0 {
            _ if !self.is_kafka() => Maker::Other,
            name if name.starts_with("cp-") || name == "confluent-local" => Maker::Confluent,
            _ if self.0.contains("bitnami") => Maker::Bitnami,
            _ if self.0.contains("apache/") => Maker::Apache,
            _ if self.0.contains("moeenz/") => Maker::Moeenz,
            _ if self.0.contains("wurstmeister/") => Maker::Wurstmeister,
            _ => Maker::Other,
        }
    }

    /// Returns true if Trial knows what the image's script does with `KAFKA_` variables.
    pub fn is_known(self) -> bool {
        self.maker() != Maker::Other || self.is_debeziums() || self.is_all_in_one()
    }

    /// Returns true for the image that runs a broker, a registry, a REST proxy and Connect in one container.
    pub fn is_all_in_one(self) -> bool {
        self.name_and_tag().0 == "fast-data-dev"
    }

    pub fn is_debeziums(self) -> bool {
        self.0.contains("debezium/kafka")
    }

    /// Returns true if a broker without `listeners` keeps Kafka's port. Other images take the advertised ones.
    pub fn listens_on_9092(self) -> bool {
        matches!(self.maker(), Maker::Bitnami | Maker::Wurstmeister) || self.is_debeziums()
    }

    /// Returns the id of a cluster whose file gives none, if the image has a fixed one.
    pub fn cluster_id(self) -> Option<&'static str> {
        let of_apache = (self.maker() == Maker::Apache).then_some("5L6g3nShT-eMCtK--X86sw");
        of_apache.or((self.name_and_tag().0 == "confluent-local").then_some("4L6g3nShT-eMCtK--X86sw"))
    }

    /// Lists the variables of the image's own script, each with its property and the default. A later one wins.
    pub fn own_variables(self) -> &'static [(&'static str, &'static str, Option<&'static str>)] {
        if self.is_debeziums() {
            &[
                ("BROKER_ID", "node.id", Some("1")),
                ("NODE_ID", "node.id", None),
                ("NODE_ROLE", "process.roles", None),
                ("ZOOKEEPER_CONNECT", "zookeeper.connect", None),
                ("ADVERTISED_HOST_NAME", "advertised.host.name", None),
                ("ADVERTISED_PORT", "advertised.port", None),
            ]
        } else if self.is_all_in_one() || self.0.contains("spotify/kafka") {
            &[
                ("KAFKA_BROKER_ID", "broker.id", Some("0")),
                ("ADV_HOST", "advertised.host.name", None),
                ("ADVERTISED_HOST", "advertised.host.name", None),
                ("ADVERTISED_PORT", "advertised.port", None),
                ("BROKER_PORT", "port", None),
            ]
        } else if self.name_and_tag().0 == "confluent-local" {
            &[
                (
                    "KAFKA_LISTENERS",
                    "listeners",
                    Some("PLAINTEXT://localhost:29092,PLAINTEXT_HOST://0.0.0.0:9092"),
                ),
                (
                    "KAFKA_ADVERTISED_LISTENERS",
                    "advertised.listeners",
                    Some("PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092"),
                ),
                (
                    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP",
                    "listener.security.protocol.map",
                    Some("PLAINTEXT_HOST:PLAINTEXT"),
                ),
                ("KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS", "group.initial.rebalance.delay.ms", Some("0")),
                ("KAFKA_PROCESS_ROLES", "process.roles", Some("broker,controller")),
            ]
        } else if self.maker() == Maker::Moeenz {
            &[("KRAFT_AUTO_CREATE_TOPICS", "auto.create.topics.enable", None)]
        } else {
            &[]
        }
    }

    /// The Kafka release in the tag.
    pub fn release(self) -> Option<(u32, u32)> {
        let (name, tag) = self.name_and_tag();
        match self.maker() {
            maker if maker == Maker::Confluent || name.starts_with("cp-") => {
                release(tag).map(kafka_in_confluent)
            }
            Maker::Apache | Maker::Bitnami => release(tag),
            _ if self.is_all_in_one() => {
                release(tag).or_else(|| release(tag.strip_prefix("cp")?).map(kafka_in_confluent))
            }
            // The version of Scala comes first, as in 2.13-2.8.1. The oldest tags lack it.
            Maker::Wurstmeister => release(tag.split_once('-').map_or(tag, |(_, kafka)| kafka)),
            _ => release(tag.split_once("-kafka-")?.1),
        }
    }
}

impl Maker {
    /// Translates `KAFKA_A_B__C___D` to `a.b_c-d`. For an unknown maker, `KAFKA_CFG_` counts too, and wins.
    pub fn translate(self, environment: &Configs) -> Translation {
        let mut translation = Translation::default();
        let mut winners = Configs::new();
        for (variable, value) in environment {
            let rest = variable.strip_prefix("KAFKA_").unwrap_or_default();
            let has_cfg = rest.starts_with("CFG_");
            let mut name = property_name(rest.trim_start_matches("CFG_"));
            if self == Maker::Bitnami {
                name = name.replace("sasl.plaintext", "sasl_plaintext").replace("sasl.ssl", "sasl_ssl");
            }

            let is_odd = (!name.contains('.') && name != "port")
                || ["rest.", "create.topics"].iter().any(|start| name.starts_with(start));
            if (is_odd || NOT_PROPERTIES.iter().any(|part| name.contains(part))) && !is_broker_config(&name) {
                translation.others.push(variable.clone());
                continue;
            }

            let value = value.trim().trim_matches(['"', '\'']).to_owned();
            let renamed = BITNAMI_RENAMED.iter().find(|(old, _)| *old == name).map(|(_, new)| *new);
            let alias = renamed.or(BITNAMI_PLAIN.split(' ').find(|plain| *plain == name));
            match (self, has_cfg, alias) {
                (Maker::Other, true, _) => drop(winners.insert(name, value)),
                (Maker::Bitnami, false, Some(alias)) => drop(winners.insert(alias.to_owned(), value)),
                (maker, has_cfg, _) if has_cfg == (maker == Maker::Bitnami) => {
                    drop(translation.config.insert(name, value))
                }
                // Bitnami's own scripts read many plain variables.
                (Maker::Bitnami, ..) if !is_broker_config(&name) => translation.others.push(variable.clone()),
                _ => translation.ignored.push(variable.clone()),
            }
        }

        translation.config.extend(winners);
        translation
    }

    /// The reason for leaving out [`Translation::ignored`].
    pub fn prefix_rule(self) -> &'static str {
        match self {
            Maker::Bitnami => "Bitnami's image ignores these without KAFKA_CFG_, so the defaults apply",
            _ => "the image ignores KAFKA_CFG_ variables, so the defaults apply",
        }
    }
}

/// Converts a version of Confluent Platform, and leaves one of Apache Kafka as it is.
pub fn apache_release(version: (u32, u32)) -> (u32, u32) {
    if version.0 < 5 { version } else { kafka_in_confluent(version) }
}

/// Returns the release of Kafka in one of Confluent Platform. A minor number of `u32::MAX` is the newest of its line.
pub(crate) fn kafka_in_confluent((major, minor): (u32, u32)) -> (u32, u32) {
    match major {
        // These have 0.11 and older.
        ..4 => (0, u32::MAX),
        4 => (1, minor),
        5 => (2, minor.min(5)),
        6 => (2, minor.min(2) + 6),
        7.. => (major - 4, minor),
    }
}

/// Translates the end of a variable, `A_B__C___D`, to `a.b_c-d`.
pub(crate) fn property_name(variable: &str) -> String {
    variable.to_ascii_lowercase().replace('_', ".").replace("...", "-").replace("..", "_")
}

fn is_broker_config(name: &str) -> bool {
    KafkaVersion::ALL.into_iter().any(|kafka| ConfigScope::Broker.exists_in(name, kafka))
}
