//! The configs that Apache's own workers get.

use trial_runner::ReadScenario;
use trial_scenarios::Scenario;

use crate::launch::programs;
use crate::{Fitting, Insight, fit};

const CONNECT: &str = include_str!("../../../../../scripts/real/repeated/connect.toml");
const MIRROR: &str = include_str!("../../../../../scripts/real/repeated/mirror.toml");

fn sink_with(settings: &str) -> Scenario {
    trial_parts::install();
    Scenario::from_toml("connect", &CONNECT.replace("\"topics\" =", &format!("{settings}, \"topics\" =")))
        .unwrap()
}

#[test]
fn a_connector_gets_only_what_the_model_obeys_and_no_login() {
    let scenario = sink_with(
        r#""value.converter" = "String", "s3.key" = "hunter2", "consumer.override.ssl.key.password" = "hunter2""#,
    );
    let workers = programs(&scenario);
    let request = &workers[1].configs[2].1["request"];

    for part in ["trial.connect.Sink", "org.apache.kafka.connect.storage.StringConverter", "read_committed"] {
        assert!(request.contains(part), "{request}");
    }
    assert!(!format!("{workers:?}").contains("hunter2"));
    assert_eq!(workers[1].configs[0].1["rest.advertised.host.name"], "connect-1");
}

#[test]
fn a_class_of_another_vendor_is_refused() {
    let mut scenario = sink_with(
        r#"transforms = "a", "transforms.a.type" = "io.debezium.transforms.ExtractNewRecordState""#,
    );
    let error =
        fit(&mut scenario, Fitting { insight: Insight::Steps, may_trim: true }).unwrap_err().to_string();
    assert!(error.contains("connector archive: transforms.a.type is io.debezium"), "{error}");
}

#[test]
fn a_mirror_has_its_settings_under_the_prefixes_that_mirror_maker_reads() {
    trial_parts::install();
    let text = format!(
        "{MIRROR}'consumer.isolation.level' = 'read_committed'\n'producer.override.acks' = '1'\n'source.cluster.token' = 'hunter2'"
    );
    let clusters = Scenario::from_toml("mirror", &text).unwrap().split();
    assert!(programs(&clusters[0]).is_empty());

    let (_, file) = &programs(&clusters[1])[0].configs[0];
    assert!(!format!("{file:?}").contains("hunter2"));
    for (name, value) in [
        ("A.bootstrap.servers", "a-broker-1:9092"),
        ("A->B.consumer.isolation.level", "read_committed"),
        ("A->B.producer.override.acks", "1"),
        ("B.scheduled.rebalance.max.delay.ms", "3000"),
    ] {
        assert_eq!(file.get(name).map(String::as_str), Some(value), "{name}");
    }
}
