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

#[test]
fn a_broken_line_of_properties_is_not_quoted() {
    let text = "duration = '9s'\ncluster = { nodes = 1, config = '''\nssl.key.password=\nS3CR3T\n''' }";
    let error = Scenario::to_serve("s.toml", text).unwrap_err().to_string();
    assert!(error.starts_with("s.toml:4: ") && !error.to_uppercase().contains("S3CR3T"), "{error}");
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
