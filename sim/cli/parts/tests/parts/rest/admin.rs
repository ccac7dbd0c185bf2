//! Topics, configs, ACLs and groups.

use serde_json::{Value, json};
use trial_node::Span;

use super::{Client, column};

#[test]
fn topics_are_created_described_and_deleted() {
    let mut client = Client::new("[rest]");
    let cluster = client.cluster();
    let create = format!("POST {cluster}/topics");
    let mut new = json!({ "topic_name": "a", "partitions_count": 3, "configs": [{ "name": "retention.ms", "value": 5 }] });

    new["validate_only"] = true.into();
    assert_eq!(client.ask(&create, &new).0, 200);
    new["validate_only"] = false.into();
    assert_eq!(client.ask(&create, &new).0, 201);
    assert_eq!(client.error(&create, new), 40002);
    assert_eq!(client.error(&create, json!({ "topic_name": "b", "replication_factor": 2 })), 40002);

    let topic = client.get(&format!("{cluster}/topics/a"));
    assert_eq!(topic["metadata"]["self"], format!("http://rest-0:8082{cluster}/topics/a"));
    assert!(topic["metadata"]["resource_name"].as_str().unwrap().ends_with("/topic=a"));
    let partitions = topic["partitions"]["related"].as_str().unwrap().replace("http://rest-0:8082", "");
    assert_eq!(column(&client.get(&partitions)["data"], "partition_id"), json!([0, 1, 2]));
    assert_eq!(client.get(&format!("{partitions}/2/replicas/1"))["is_leader"], true);
    assert_eq!(client.get("/topics/a")["configs"]["retention.ms"], "5");

    client.ok(&format!("DELETE {cluster}/topics/a"), Value::Null);
    assert_eq!(client.error(&format!("GET {cluster}/topics/a"), Value::Null), 40403);
    assert_eq!(client.error("GET /topics/a", Value::Null), 40401);
    assert_eq!(client.error("GET /v3/clusters/other/topics", Value::Null), 404);
}

#[test]
fn configs_are_set_and_reset() {
    let mut client = Client::new("[rest]");
    let cluster = client.cluster();

    for (configs, source) in [
        ("topics/orders/configs", "DYNAMIC_TOPIC_CONFIG"),
        ("brokers/1/configs", "DYNAMIC_BROKER_CONFIG"),
        ("broker-configs", "DYNAMIC_DEFAULT_BROKER_CONFIG"),
    ] {
        let config = format!("{cluster}/{configs}/compression.type");
        let alter = format!("POST {cluster}/{configs}:alter");
        client.ok(&format!("PUT {config}"), json!({ "value": "gzip" }));
        client.ok(
            &alter,
            json!({ "data": [{ "name": "compression.type", "value": "lz4" }], "validate_only": true }),
        );
        assert_eq!(client.error(&format!("PUT {config}"), json!({ "value": "rar" })), 40002);
        let found = client.get(&config);
        assert_eq!(
            [&found["value"], &found["source"], &found["synonyms"][0]["value"]],
            ["gzip", source, "gzip"]
        );

        client.ok(&alter, json!({ "data": [{ "name": "compression.type", "operation": "DELETE" }] }));
        client.http.wait(Span::from_millis(100));
        assert_ne!(client.ask(&format!("GET {config}"), &Value::Null).1["value"], "gzip");
    }
    assert_eq!(client.error(&format!("DELETE {cluster}/topics/orders/configs/none"), Value::Null), 404);
    assert_eq!(client.error(&format!("GET {cluster}/brokers/7/configs"), Value::Null), 404);
}

#[test]
fn acls_are_created_found_and_deleted() {
    let mut client = Client::new(
        "'authorizer.class.name' = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'\n\
        'allow.everyone.if.no.acl.found' = true\n[rest]",
    );
    let acls = format!("{}/acls", client.cluster());
    let acl = json!({
        "resource_type": "TOPIC", "resource_name": "ord", "pattern_type": "PREFIXED",
        "principal": "User:alice", "host": "*", "operation": "DESCRIBE_CONFIGS", "permission": "ALLOW",
    });
    assert_eq!(client.ask(&format!("POST {acls}"), &acl).0, 201);
    client.http.wait(Span::from_millis(100));
    assert_eq!(client.error("GET /topics/orders", Value::Null), 40301);

    let found = client.get(&format!("{acls}?resource_name=orders&pattern_type=match"))["data"].clone();
    assert_eq!(column(&found, "operation"), json!(["DESCRIBE_CONFIGS"]));
    assert_eq!(client.get(&format!("{acls}?principal=User%3Abob"))["data"], json!([]));

    assert_eq!(client.error(&format!("DELETE {acls}"), Value::Null), 400);
    let own_url = found[0]["metadata"]["self"].as_str().unwrap().replace("http://rest-0:8082", "DELETE ");
    assert_eq!(client.ok(&own_url, Value::Null)["data"], found);
}

#[test]
fn groups_of_both_protocols_show_their_members_and_lag() {
    for protocol in ["classic", "consumer"] {
        let mut client = Client::new(&format!("[rest]\nconsumer = {{ 'group.protocol' = '{protocol}' }}"));
        let groups = format!("{}/consumer-groups", client.cluster());
        client.write(0..3);
        let instance = client.instance("a", json!({ "format": "json", "auto.commit.enable": false }));
        client.ok(&format!("POST {instance}/subscription"), json!({ "topics": ["orders"] }));
        assert!((0..10).any(|_| client.values(&instance) != json!([])));
        client.ok(&format!("POST {instance}/offsets"), Value::Null);
        client.write(3..8);

        let listed = client.get(&groups)["data"][0].clone();
        assert_eq!([&listed["state"], &listed["type"]], ["STABLE", &protocol.to_uppercase()]);
        let member = client.get(&format!("{groups}/g/consumers"))["data"][0]["consumer_id"].clone();
        let assignments =
            client.get(&format!("{groups}/g/consumers/{}/assignments", member.as_str().unwrap()));
        assert_eq!(column(&assignments["data"], "partition_id"), json!([0, 1]));

        assert_eq!(column(&client.get(&format!("{groups}/g/lags"))["data"], "lag"), json!([5, 0]));
        assert_eq!(client.get(&format!("{groups}/g/lags/orders/partitions/0"))["current_offset"], 3);
        let summary = client.get(&format!("{groups}/g/lag-summary"));
        assert_eq!((&summary["total_lag"], &summary["max_lag_consumer_id"]), (&json!(5), &member));
        assert_eq!(client.error(&format!("GET {groups}/none"), Value::Null), 404);
    }
}
