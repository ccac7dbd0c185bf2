//! The reader of configs, and offsets.

use serde_json::json;
use trial_connect_api::{Cluster, Environment, Settings, SourcePartition};

use crate::properties;

#[test]
fn one_pass_finds_every_mistake_and_what_has_no_effect() {
    let config = properties("a.size=-1 a.on=YES a.mode=Fast a.big=99999999999 other=1");
    let validation = Settings::validate(&config, |settings| {
        settings.within("a.", |settings| {
            assert_eq!(settings.number("size", 7u32, 1..=10), 7);
            settings.number("big", 7u32, 1..=10);
            settings.flag("on", false);
            settings.required("name");
            assert_eq!(settings.choice("mode", &[("slow", 1), ("fast", 2)]), 2);
        });
    });

    assert_eq!(validation.left_out(&config), ["other"]);
    assert_eq!(
        validation.errors.into_values().flatten().collect::<Vec<_>>(),
        [
            "Invalid value 99999999999 for configuration a.big: Value must be no more than 10",
            "Missing required configuration \"a.name\" which has no default value.",
            "Invalid value YES for configuration a.on: Expected value to be either true or false",
            "Invalid value -1 for configuration a.size: Value must be at least 1",
        ]
    );
}

#[test]
fn an_offsets_key_has_the_order_of_a_java_map() {
    let key = |value| SourcePartition::new(&value).key("c");
    assert_eq!(
        key(json!({"topic": "t", "partition": 0, "cluster": "A"})),
        r#"["c",{"cluster":"A","partition":0,"topic":"t"}]"#
    );
    // The hash codes 112 and 97 fall into the buckets 0 and 1.
    assert_eq!(key(json!({"a": 1, "p": 2})), r#"["c",{"p":2,"a":1}]"#);
}

#[test]
fn a_clients_own_credentials_count_only_where_the_cluster_needs_a_login() {
    let jaas = |user| {
        ("sasl.jaas.config".to_owned(), format!("PlainLoginModule required username={user} password=x;"))
    };
    let mut given = properties("security.protocol=SASL_SSL");
    given.extend([jaas("own")]);
    let mut login = properties("security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN");
    login.extend([jaas("worker")]);

    let network = |login, given| {
        let cluster = Cluster { login, ..Cluster::default() };
        format!("{:?}", Environment::default().producer_config(&cluster, &given).unwrap().network)
    };
    assert_eq!(network(properties(""), given.clone()), network(properties(""), properties("")));
    assert!(network(login.clone(), given).contains("\"own\""));
    assert!(network(login, properties("")).contains("\"worker\""));
}
