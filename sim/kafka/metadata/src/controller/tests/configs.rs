//! Tests for IncrementalAlterConfigs.

use trial_node::NodeId;
use trial_wire::ErrorCode;
use trial_wire::messages::IncrementalAlterConfigsRequest;
use trial_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};

use super::super::testing::{TestCluster, topic_name};
use super::code;
use crate::record::{ConfigResource, MetadataRecord};

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

fn orders() -> ConfigResource {
    ConfigResource::Topic(topic_name("orders"))
}

fn config(resource: ConfigResource, name: &'static str, value: Option<&'static str>) -> MetadataRecord {
    MetadataRecord::Config { resource, name: name.into(), value: value.map(Into::into) }
}

#[test]
fn overrides_are_set_deleted_appended_and_subtracted() {
    let mut cluster = TestCluster::of(1, &[]);
    cluster.create_assigned("orders", &[&[0]], &[]);
    let mut records = |operation, name, value| {
        let response = cluster.alter_config(&orders(), operation, name, value);
        assert_eq!(response.responses[0].error_code, 0, "{:?}", response.responses[0].error_message);
        cluster.last.0.clone()
    };
    assert_eq!(
        records(SET, "min.insync.replicas", Some("2")),
        [config(orders(), "min.insync.replicas", Some("2"))]
    );
    assert_eq!(records(SET, "min.insync.replicas", Some("2")), []);
    assert_eq!(records(DELETE, "min.insync.replicas", None), [config(orders(), "min.insync.replicas", None)]);
    assert_eq!(records(DELETE, "min.insync.replicas", None), []);
    assert_eq!(
        records(APPEND, "cleanup.policy", Some("delete")),
        [config(orders(), "cleanup.policy", Some("delete"))]
    );
    assert_eq!(records(SUBTRACT, "cleanup.policy", Some("compact")), []);
}

#[test]
fn bad_changes_are_refused_with_a_reason() {
    let mut cluster = TestCluster::of(1, &[]);
    cluster.create_assigned("orders", &[&[0]], &[]);
    let mut refused = |resource: &ConfigResource, operation, name, value| {
        let response = cluster.alter_config(resource, operation, name, value);
        assert_eq!(cluster.last.0, []);
        let response = &response.responses[0];
        (response.error_code, response.error_message.as_ref().map_or("", |what| what.as_str()).to_owned())
    };
    let (error, what) = refused(&orders(), SET, "min.insync.replicas", Some("0"));
    assert_eq!(error, code(ErrorCode::InvalidConfig));
    assert_eq!(what, "Invalid value 0 for configuration min.insync.replicas: Value must be at least 1");
    let (error, what) = refused(&orders(), SET, "min.insync.replica", Some("1"));
    assert_eq!(error, code(ErrorCode::InvalidConfig));
    assert_eq!(what, "Unknown topic config name: min.insync.replica");
    assert_eq!(refused(&orders(), SET, "min.insync.replicas", None).0, code(ErrorCode::InvalidRequest));
    assert_eq!(refused(&orders(), APPEND, "segment.bytes", Some("1")).0, code(ErrorCode::InvalidConfig));
    let (error, what) = refused(&orders(), APPEND, "cleanup.policy", Some("shred"));
    assert_eq!(error, code(ErrorCode::InvalidConfig));
    assert_eq!(
        what,
        "Invalid value shred for configuration cleanup.policy: String must be one of: compact, delete"
    );
    assert_eq!(refused(&orders(), 9, "cleanup.policy", Some("delete")).0, code(ErrorCode::InvalidRequest));
    let nosuch = ConfigResource::Topic(topic_name("nosuch"));
    assert_eq!(
        refused(&nosuch, SET, "min.insync.replicas", Some("1")).0,
        code(ErrorCode::UnknownTopicOrPartition)
    );
    let absent = ConfigResource::Broker(NodeId(5));
    assert_eq!(refused(&absent, SET, "log.roll.ms", Some("1")).0, code(ErrorCode::BrokerIdNotRegistered));
    let (error, what) = refused(&ConfigResource::BrokerDefault, SET, "num.partitions", Some("3"));
    assert_eq!(error, code(ErrorCode::InvalidRequest));
    assert_eq!(what, "Cannot update these configs dynamically: Set(num.partitions)");
}

#[test]
fn resource_is_updated_atomically() {
    let mut cluster = TestCluster::of(1, &[]);
    cluster.create_assigned("orders", &[&[0]], &[]);
    let set = |name: &'static str, value: &'static str| {
        AlterableConfig::default().with_name(name.into()).with_value(Some(value.into()))
    };
    let (resource_type, resource_name) = orders().to_wire();
    let resource =
        AlterConfigsResource::default().with_resource_type(resource_type).with_resource_name(resource_name);
    let alter = |cluster: &mut TestCluster, resources, validate_only| {
        let request = IncrementalAlterConfigsRequest::default()
            .with_resources(resources)
            .with_validate_only(validate_only);
        let result = cluster.controller.incremental_alter_configs(&request);
        let response = cluster.carry_out(result);
        response.responses.iter().map(|response| response.error_code).collect::<Vec<_>>()
    };
    let half = resource.clone().with_configs(vec![set("segment.ms", "1000"), set("segment.bytes", "x")]);
    assert_eq!(alter(&mut cluster, vec![half], false), [code(ErrorCode::InvalidConfig)]);
    assert_eq!(cluster.last.0, []);
    let good =
        resource.clone().with_configs(vec![set("segment.ms", "1000"), set("segment.bytes", "2000000")]);
    assert_eq!(alter(&mut cluster, vec![good.clone()], true), [0]);
    assert_eq!(cluster.last.0, []);
    assert_eq!(
        alter(&mut cluster, vec![good.clone(), good.clone()], false),
        [code(ErrorCode::InvalidRequest); 2]
    );
    assert_eq!(alter(&mut cluster, vec![good], false), [0]);
    assert_eq!(
        cluster.last.0,
        [config(orders(), "segment.ms", Some("1000")), config(orders(), "segment.bytes", Some("2000000"))]
    );
    let twice = resource.with_configs(vec![set("segment.ms", "1"), set("segment.ms", "2")]);
    assert_eq!(alter(&mut cluster, vec![twice], false), [code(ErrorCode::InvalidRequest)]);
}

#[test]
fn unchanged_broker_configs_are_still_written() {
    let mut cluster = TestCluster::of(1, &[]);
    let resource = ConfigResource::Broker(NodeId(0));
    for _ in 0..2 {
        cluster.alter_config(&resource, SET, "log.segment.bytes", Some("2000000"));
        assert_eq!(cluster.last.0, [config(resource.clone(), "log.segment.bytes", Some("2000000"))]);
    }
}

#[test]
fn limits_are_kafkas() {
    let mut cluster = TestCluster::of(1, &[]);
    cluster.create_assigned("orders", &[&[0]], &[("max.compaction.lag.ms", "10")]);
    let (topic, all) = (&orders(), &ConfigResource::BrokerDefault);
    for (resource, name, accepted, refused) in [
        (topic, "segment.bytes", "1048576", "1048575"),
        (topic, "internal.segment.bytes", "100", "x"),
        (topic, "min.compaction.lag.ms", "10", "11"),
        (topic, "compression.gzip.level", "-1", "0"),
        (topic, "retention.bytes", "-2", "x"),
        (topic, "preallocate", "true", "yes"),
        (all, "log.segment.bytes", "1048576", "1048575"),
        (all, "log.cleaner.backoff.ms", "0", "-1"),
        (all, "num.io.threads", "16", "33"),
        (all, "max.connections.per.ip", "1", "0"),
        (all, "transaction.partition.verification.enable", "false", "no"),
    ] {
        let passes =
            |value| cluster.alter_config(resource, SET, name, Some(value)).responses[0].error_code == 0;
        assert_eq!([accepted, refused].map(passes), [true, false], "{name}");
    }
}

#[test]
fn small_segments_from_an_earlier_release_do_not_block_other_changes() {
    let mut cluster = TestCluster::of(1, &[]);
    cluster.create_assigned("orders", &[&[0]], &[]);
    cluster
        .carry_out(crate::ControllerResult::atomic(vec![config(orders(), "segment.bytes", Some("100"))], ()));
    assert_eq!(cluster.alter_config(&orders(), SET, "segment.ms", Some("5")).responses[0].error_code, 0);
}
