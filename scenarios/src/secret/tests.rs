use super::*;
use crate::Scenario;

const PEM: &str = "-----BEGIN PRIVATE KEY-----\nMIIxS3CR3T/+\nS3CR3Tab==\n-----END PRIVATE KEY-----";

#[test]
fn names_are_secret_in_any_spelling() {
    let secret = "ssl.keystore.password KAFKA_SSL_KEY_PASSWORD sslKeyPassword SSL_KEY_PASSWORD_CONFIG ssl.keystore.key \
        listener.name.sasl_ssl.plain.sasl.jaas.config basic.auth.user.info bearer.auth.token ssl.key.pem PGPASSWORD \
        sasl.oauthbearer.client.secret sasl.oauthbearer.config delegation.token.secret.key aws.secret.access.key DB_PASS";
    let public = "delegation.token.max.lifetime.ms ssl.key.location ssl.keystore.type key.serializer client.id \
        sasl.oauthbearer.token.endpoint.url partitioner.ignore.keys sasl.mechanism bypass";
    assert_eq!(secret.split_whitespace().find(|name| !is_secret(name)), None);
    assert_eq!(public.split_whitespace().find(|name| is_secret(name)), None);
}

#[test]
fn free_text_loses_only_its_secrets() {
    for text in [
        r#"PlainLoginModule required username="a" password="§" user_bob='§';"#,
        r#"found "PlainLoginModule required password=\"§\";""#,
        r#"{ "ssl.key.password" = "§", acks = 1 }"#,
        "found `§`\n  SET 'ssl.key.password'=§;",
        "amqp://me:§@host:5672/ and me:§@broker:9092",
        "PGPASSWORD=§ psql; sshpass -p § ssh b1; kubectl --token § --password=§ delete pod",
        r#"curl -u admin:§ -H 'Authorization: Bearer §' -H "X-Api-Key: §" -d '{"secret": "§"}' h/?token=§"#,
    ] {
        let masked = Mask::default().text(&text.replace('§', "S3$CR3T"));
        assert_eq!(masked, text.replace('§', HIDDEN));
        assert_eq!(Mask::default().text(&masked), masked);
    }
    assert_eq!(Mask::default().text(r#"password="a \" b" x"#), r#"password="(hidden)" x"#);
    assert_eq!(Mask::default().text(&format!("a {PEM} b")), "a (hidden) b");
    for text in [
        "config ssl.key.password: this client has no such config",
        r#"required username="<name>" password="<password>";"#,
        r#"kubectl --token "$TOKEN" --password=$(cat file) delete pod; curl http://host:80/a"#,
        r#"topic "secret": config: acks=all"#,
    ] {
        assert_eq!(Mask::default().text(text), text);
    }
}

#[test]
fn the_output_of_a_command_also_loses_values_behind_a_colon() {
    for output in [
        "user: admin\npassword: §\nhost: b1",
        "  - name: x\n    clientSecret:   § and §\r\n    type: Opaque",
        "> Authorization: Bearer §",
        r#"{user: a, "token": "§", port: 1}"#,
        "data:\n  private.key: |\n    §\n    §\n  user: a",
    ] {
        let masked = Mask::default().command_output(&output.replace('§', "S3CR3T"));
        assert!(!masked.contains("S3CR3T"), "{masked}");
        assert!(masked.ends_with(output.rsplit('§').next().unwrap()), "{masked}");
    }

    let key = format!("ssl.key.pem: {PEM}\nok");
    assert_eq!(Mask::default().command_output(&key), "ssl.key.pem: (hidden)\nok");
    let harmless = "status: Running\nEnter password:\ntoken: null\nhttp://host:80/a";
    assert_eq!(Mask::default().command_output(harmless), harmless);
}

fn scenario() -> Scenario {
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
fn a_broken_line_of_properties_is_not_quoted() {
    let text = "duration = '9s'\ncluster = { nodes = 1, config = '''\nssl.key.password=\nS3CR3T\n''' }";
    let error = Scenario::to_serve("s.toml", text).unwrap_err().to_string();
    assert!(error.starts_with("s.toml:4: ") && !error.to_uppercase().contains("S3CR3T"), "{error}");
}

#[test]
fn a_setting_is_shown_without_its_secret() {
    let mask = scenario().mask();
    let shown = |setting: &str| setting.parse::<crate::Setting>().unwrap().masked(&mask).to_string();
    assert_eq!(shown("producer.basic.auth.user.info=a:b"), "producer.basic.auth.user.info=(hidden)");
    assert_eq!(shown("cluster.config=ssl.key.password: a b"), "cluster.config=ssl.key.password=(hidden)\n");
    for needed in ["cluster.users.token=a", "producer.sasl.password=own\"pw", "client.id=token=1"] {
        assert_eq!(shown(needed), needed);
    }
}

#[test]
fn an_address_keeps_only_its_place() {
    let kept = |url: &str| parts::address(url, &|word| word == "billing");
    for (url, expected) in [
        ("jdbc:postgresql://db:5432,db2/shop", "jdbc:postgresql://db:5432,db2/shop"),
        ("SSL://a:9092,SSL://[::1]:9092/", "SSL://a:9092,SSL://[::1]:9092/"),
        ("https://key@registry/key", "https://§@registry/§"),
        ("jdbc:mysql://db/shop?a=key@key", "jdbc:mysql://§"),
        ("jdbc:oracle:thin:me/key@//db:1521/shop", "jdbc:oracle:thin:§@//db:1521/shop"),
        ("jdbc:sqlserver://db;databaseName=billing;a=key", "jdbc:sqlserver://db;§+billing"),
    ] {
        let expected = expected.replace('§', HIDDEN);
        assert_eq!([kept(url), kept(&expected)], [expected.as_str(); 2]);
    }
}

#[test]
fn the_catalog_loses_no_value() {
    for (name, text) in crate::catalog::FILES {
        let scenario = Scenario::from_toml(name, text).unwrap();
        let masked = scenario.masked_text(&scenario.mask());
        assert_eq!(masked, scenario.text_as_saved(), "{name}");
    }
}

#[test]
fn a_value_that_spares_a_reservation_stays() {
    for (reader, name, value) in [
        (Reader::Server, "offsets.commit.required.acks", "-1"),
        (Reader::Query, "ksql.query.pull.max.qps", "2147483647"),
        (Reader::Connector, "db.timezone", "UTC"),
        (Reader::Mirror, "topic.filter.class", "org.apache.kafka.connect.mirror.DefaultTopicFilter"),
    ] {
        let kept = [value, "S3CR3T"].map(|value| AllowList::default().value(reader, name, value));
        assert_eq!(kept, [value, HIDDEN]);
    }
}
