//! Makes a scenario of the broker that a test asks of `@EmbeddedKafka` or Testcontainers, as an adapter describes it.

use std::net::{Ipv4Addr, SocketAddr};

use serde::Deserialize;
use trial_metadata::config::ConfigScope;
use trial_node::{KafkaVersion, Span};
use trial_scenarios::ports::{BrokerPort, NamedListener, Place, PortPlan};
use trial_scenarios::quick_configs;
use trial_scenarios::server_properties::{Configs, LeftOut};
use trial_scenarios::write::{ClusterSpec, Draft, DraftSection, Entry};
use trial_sorted::SortedMap;

use crate::ImportError;
use crate::description::release;
use crate::images::Image;

/// The most brokers. A test that asks for more has made a mistake.
const BROKERS_MAX: u32 = 64;
/// The replicas of the internal topics. Test brokers lower some of them to their own number, and a test needs none to be higher.
const REPLICAS: [&str; 5] = [
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
    "share.coordinator.state.topic.replication.factor",
    "share.coordinator.state.topic.min.isr",
];
/// Parts of the names of the settings with which a test's library itself wires and tunes its broker. They need no warning.
const OF_THE_LIBRARY: [&str; 16] = [
    "advertised.",
    "broker.id",
    "cluster.id",
    "confluent.support.",
    "controlled.shutdown.",
    "controller.",
    "inter.broker.",
    "listener",
    "log.dir",
    "log.flush.interval.messages",
    "node.id",
    "process.roles",
    "replica.socket.",
    "reserved.broker.",
    "security.inter.broker.",
    "zookeeper.",
];
const WAY_OUT: &str = "set TRIAL_SWAP=off to run this test on the original broker";

/// The broker that a test has asked for.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct TestBroker {
    /// The class that Trial stands in for.
    pub original: String,
    /// The user's setting of the search for duplicates.
    pub duplicates: Option<String>,
    /// The release of an embedded broker.
    kafka: Option<String>,
    image: Option<String>,
    brokers: Option<u32>,
    /// One for each broker, or fewer. 0 is any free port.
    ports: Vec<u16>,
    config: Configs,
    /// A container's variables.
    env: Configs,
    /// The number of partitions of each topic.
    topics: SortedMap<String, u32>,
}

/// The cluster that stands in for a [`TestBroker`].
#[derive(Debug)]
pub struct StandIn {
    /// The scenario.
    pub toml: String,
    /// The brokers' ports.
    pub ports: PortPlan,
    /// The settings that have no effect, by reason.
    pub warnings: Vec<String>,
}

impl TestBroker {
    /// Describes the cluster that stands in for it.
    ///
    /// # Errors
    /// [`ImportError`] if it needs TLS or a login, or a value is invalid.
    pub fn stand_in(&self) -> Result<StandIn, ImportError> {
        let brokers = self.brokers.unwrap_or(1);
        if !(1..=BROKERS_MAX).contains(&brokers) {
            return Err(self.refuse(format!("Trial serves 1 to {BROKERS_MAX} brokers, and not {brokers}")));
        }

        let image = self.image.as_deref().map(Image);
        let release = self.kafka.as_deref().and_then(release).or(image.and_then(Image::release));
        let kafka = release.map(KafkaVersion::nearest).unwrap_or_default();
        let mut given = Image(self.image.as_deref().unwrap_or_default()).maker().translate(&self.env).config;
        given.extend(self.config.clone());
        let ports = self.port_plan(&given, brokers)?;

        given.retain(|name, _| name != "port" && !OF_THE_LIBRARY.iter().any(|part| name.starts_with(part)));
        let mut left_out = LeftOut::new(kafka);
        let mut config = left_out.sort(ConfigScope::Broker, given).map_err(|what| self.refuse(what))?;
        for name in REPLICAS.into_iter().filter(|name| ConfigScope::Broker.exists_in(name, kafka)) {
            let usual = if name.ends_with("isr") { 1 } else { brokers.min(3) };
            config.entry(name.to_owned()).or_insert(usual.to_string());
        }

        for (name, value) in quick_configs(brokers, kafka) {
            config.entry(name.to_owned()).or_insert(value.to_string());
        }

        let mut draft = Draft::new("stand-in", "", Span::from_secs(6));
        let cluster = ClusterSpec { nodes: brokers, kafka: Some(kafka), config, ..ClusterSpec::default() };
        let mut cluster = DraftSection::cluster(&cluster);
        cluster.extend(vec![Entry::value("warm", true)]);
        draft.sections.push(cluster);
        for (name, partitions) in &self.topics {
            draft.sections.push(DraftSection::topic(name, *partitions, brokers, &Configs::new()));
        }
        if self.topics.is_empty() {
            draft.declare_no_topics();
        }

        // Clients wait for every network hop in real time.
        let toml = format!("{draft}\n[network]\nlatency = \"10us\"\n");
        Ok(StandIn { toml, ports, warnings: left_out.notes() })
    }

    /// An embedded broker's own `listeners` name the port on this machine, but a container's name one within it.
    fn port_plan(&self, given: &Configs, brokers: u32) -> Result<PortPlan, ImportError> {
        let listeners = client_listeners(given);
        if let Some((name, protocol, _)) = listeners.iter().find(|(_, protocol, _)| protocol != "PLAINTEXT") {
            let what = format!(
                "the listener {name} speaks {protocol}, but Trial stands in only for PLAINTEXT; {WAY_OUT}"
            );
            return Err(self.refuse(what));
        }

        let mut numbers = self.ports.clone();
        numbers.resize(brokers as usize, 0);
        if self.config.contains_key("listeners")
            && let Some((.., port @ 1..)) = listeners.first()
        {
            numbers[0] = *port;
        }

        let port = |(broker, number)| BrokerPort {
            broker,
            place: Place::Published(SocketAddr::from((Ipv4Addr::LOCALHOST, number))),
            advertised_host: "127.0.0.1".to_owned(),
            advertised_port: None,
            tls: None,
            mechanisms: Vec::new(),
        };
        let ports = numbers.into_iter().enumerate().map(port).collect();
        Ok(PortPlan {
            listeners: vec![NamedListener { name: "PLAINTEXT".to_owned(), ports }],
            ..PortPlan::default()
        })
    }

    fn refuse(&self, what: String) -> ImportError {
        ImportError::new(&self.original, what)
    }
}

/// Lists the name, the security protocol and the port of each listener that is not the controller's.
fn client_listeners(config: &Configs) -> Vec<(String, String, u16)> {
    let list = |name: &str| {
        config.get(name).into_iter().flat_map(|it| it.split(',')).map(|it| it.trim().to_uppercase())
    };
    let protocols = Vec::from_iter(list("listener.security.protocol.map"));
    let controllers = Vec::from_iter(list("controller.listener.names").chain(["CONTROLLER".to_owned()]));

    let listener = |text: String| {
        let (name, address) = text.split_once("://")?;
        let mapped = protocols.iter().find_map(|it| it.strip_prefix(name)?.strip_prefix(':'));
        let by_name = if name.contains("SSL") || name.contains("SASL") { name } else { "PLAINTEXT" };
        let port = address.rsplit(':').next()?.parse().unwrap_or(0);
        Some((name.to_owned(), mapped.unwrap_or(by_name).to_owned(), port))
    };
    let default = (!config.contains_key("listeners")).then(|| "PLAINTEXT://:0".to_owned());
    list("listeners")
        .chain(default)
        .filter_map(listener)
        .filter(|(name, ..)| !controllers.contains(name))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use trial_runner::ReadScenario;
    use trial_scenarios::Scenario;

    use super::*;

    fn stand_in(description: serde_json::Value) -> Result<StandIn, ImportError> {
        serde_json::from_value::<TestBroker>(description).unwrap().stand_in()
    }

    fn ports(stand_in: &StandIn) -> Vec<u16> {
        stand_in.ports.places().map(Place::port).collect()
    }

    #[test]
    fn an_embedded_broker_keeps_its_release_port_topics_and_settings() {
        let config = json!({"listeners": "controller://:1, PLAINTEXT://localhost:9092", "port": "9092", "num.partitions": "5"});
        let it =
            stand_in(json!({"kafka": "4.2.1", "brokers": 2, "config": config, "topics": {"a": 3}})).unwrap();
        let scenario = Scenario::to_serve("a.toml", &it.toml).unwrap();

        assert_eq!((ports(&it), &it.warnings[..]), (vec![9092, 0], &[][..]));
        assert_eq!((scenario.behavior().kafka(), scenario.cluster.nodes), (KafkaVersion::V4_2, 2));
        assert_eq!(scenario.topics[0].get_ref().partitions, 3);
        assert_eq!(scenario.cluster.config["num.partitions"].text(), "5");
    }

    #[test]
    fn only_the_tests_own_settings_of_a_container_get_a_warning() {
        let env = json!({
            "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": "9223372036854775807",
            "KAFKA_AUTO_CREATE_TOPICS_ENABLE": "false",
            "KAFKA_NUM_PARTITONS": "3",
        });
        let it = stand_in(json!({"image": "confluentinc/cp-kafka:7.4.0", "env": env})).unwrap();
        let scenario = Scenario::to_serve("a.toml", &it.toml).unwrap();

        assert_eq!(it.warnings, ["left out (unknown to Apache Kafka 3.9): num.partitons"]);
        assert_eq!(scenario.cluster.config["auto.create.topics.enable"].text(), "false");
        assert_eq!(ports(&it), [0]);
    }

    #[test]
    fn a_listener_with_a_login_is_refused_with_the_way_out() {
        let env = json!({"KAFKA_LISTENERS": "OUT://:9093", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "OUT:SASL_PLAINTEXT"});
        let map = json!({"config": {"listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT"}});
        for description in [json!({"env": env}), json!({"config": {"listeners": "SSL://:0"}}), map] {
            assert!(stand_in(description).unwrap_err().what.ends_with(WAY_OUT));
        }
    }
}
