//! A saved scenario keeps every value that a service reads, and no secret.

use trial_faults::FaultPlan;
use trial_runner::{ReadScenario, built_in};
use trial_scenarios::footprint::Footprint;
use trial_scenarios::secret::{AllowList, HIDDEN, Mask, Reader};
use trial_scenarios::write::render;
use trial_scenarios::{Scenario, Setting, catalog};

const PEM: &str = "-----BEGIN PRIVATE KEY-----\nMIIxS3CR3T/+\nS3CR3Tab==\n-----END PRIVATE KEY-----";

#[test]
fn every_scenario_of_the_catalog_loads_and_can_be_saved() {
    trial_parts::install();
    for (name, _) in catalog::FILES {
        let scenario = Scenario::from_catalog(name).unwrap().unwrap();
        assert_eq!(&scenario.name, name);
        assert!(
            Footprint::of(&scenario, None).bytes() < 200_000_000,
            "{name} is too large for a small container"
        );

        let file = scenario.file();
        assert_eq!(render(&file, &FaultPlan::default()).parse(), Ok(file), "{name}");
        assert_eq!(scenario.masked_text(&scenario.mask()), scenario.text_as_saved(), "{name} loses a value");

        let saved = scenario.text_as_saved();
        assert_eq!(Scenario::from_toml(name, &saved).unwrap().text_as_saved(), saved, "{name} changes");
    }
}

fn reader(table: &str) -> Reader {
    trial_parts::install();
    Reader::Service(built_in::services().manifests().find(|it| it.table == table).unwrap().reader.unwrap())
}

fn scenario() -> Scenario {
    trial_parts::install();
    let text = format!(
        r#"
        # The password is S3CR3T.
        duration = "9s"
        topic = {{ name = "a", partitions = 1, replication_factor = 1 }}
        admin = {{ at = "6s", broker_config = {{ ssl.key.password = "S3CR3T" }} }}
        fault = {{ at = "6s", for = "1s", exec = "stop --password S3CR3T", heal = "TOKEN=S3CR3T start" }}
        [Cluster]
        nodes = 1
        users = {{ alice = 'own"pw' }}
        properties = "num.partitions=2\nssl.key.password=S3CR3T"
        [Cluster.config]
        sasl.enabled.mechanisms = "PLAIN"
        KAFKA_SSL_KEYSTORE_PASSWORD = 53533
        "listener.name.x.plain.sasl.jaas.config" = 'PlainLoginModule required user_bob="S3CR3T";'
        "sasl.oauthbearer.jwks.endpoint.url" = "https://me:S3CR3T@host/keys"
        [[workload]]
        kind = "consume"
        topic = "a"
        config = '''
        security.protocol=SASL_SSL
        sasl.mechanism=PLAIN
        sasl.username=alice
        sasl.password=own"pw
        ssl.keystore.key={PEM}
        '''
        [[workload]]
        kind = "consume"
        topic = "a"
        config = {{ security.protocol = "SASL_SSL", sasl.mechanism = "PLAIN", sasl.username = "alice", sasl.password = "S3CR3T" }}
        [[query]]
        user = "alice"
        config = {{ "basic.auth.user.info" = "key:S3CR3T" }}
        sql = """
        SET 'ssl.key.password' = 'S3CR3T'; -- password=S3CR3T
        CREATE STREAM a (token STRING) WITH (KAFKA_TOPIC='a', VALUE_FORMAT='JSON');
        CREATE STREAM b AS SELECT * FROM a WHERE token = 'data';
        """
        "#
    );
    Scenario::from_toml("s.toml", &text).unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn a_scenario_keeps_only_the_passwords_of_its_users() {
    let text = scenario().without_secrets().unwrap().current_text();
    assert!(!text.contains("S3CR3T") && !text.contains("53533"), "{text}");
    assert_eq!(text.matches("own").count(), 2, "{text}");
    assert!(text.contains("token = 'data'"), "{text}");
}

#[test]
fn stand_ins_replace_a_users_password_in_logins_too() {
    let scenario = scenario();
    let text = scenario.masked_text(&Mask::standing_in(&scenario.cluster.users));
    assert!(!text.contains("S3CR3T") && !text.contains("own"), "{text}");
    assert_eq!(text.matches("stand-in-1").count(), 2, "{text}");
}

#[test]
fn a_setting_is_shown_without_its_secret() {
    let mask = scenario().mask();
    let shown = |setting: &str| setting.parse::<Setting>().unwrap().masked(&mask).to_string();
    assert_eq!(shown("producer.basic.auth.user.info=a:b"), "producer.basic.auth.user.info=(hidden)");
    assert_eq!(shown("cluster.config=ssl.key.password: a b"), "cluster.config=ssl.key.password=(hidden)\n");
    for needed in ["cluster.users.token=a", "producer.sasl.password=own\"pw", "client.id=token=1"] {
        assert_eq!(shown(needed), needed);
    }
}

#[test]
fn a_value_that_spares_a_reservation_stays() {
    for (reader, name, value) in [
        (Reader::Server, "offsets.commit.required.acks", "-1"),
        (reader("query"), "ksql.query.pull.max.qps", "2147483647"),
        (reader("connector"), "db.timezone", "UTC"),
        (reader("mirror"), "topic.filter.class", "org.apache.kafka.connect.mirror.DefaultTopicFilter"),
    ] {
        let kept = [value, "S3CR3T"].map(|value| AllowList::default().value(reader, name, value));
        assert_eq!(kept, [value, HIDDEN]);
    }
}
