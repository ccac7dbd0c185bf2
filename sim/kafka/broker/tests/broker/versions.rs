//! Tests for the API versions and features that a broker offers.

use trial_broker::BROKER_PORT;
use trial_wire::messages::create_acls_request::AclCreation;
use trial_wire::messages::{ApiVersionsRequest, ApiVersionsResponse, CreateAclsRequest};
use trial_wire::{ApiKey, ResponseKind};

use crate::harness::Cluster;

fn offer(properties: &[(&str, &str)], version: i16) -> ApiVersionsResponse {
    let request = ApiVersionsRequest::default()
        .with_client_software_name("test".into())
        .with_client_software_version("1".into());
    match Cluster::running(1, properties).ask_in(version, 0, BROKER_PORT, request.into()) {
        ResponseKind::ApiVersions(response) => response,
        other => panic!("{other:?}"),
    }
}

#[test]
fn old_clients_see_no_feature_that_starts_at_level_0() {
    let minimums =
        |version| offer(&[], version).supported_features.iter().map(|it| it.min_version).collect::<Vec<_>>();
    assert_eq!(minimums(3), [7]);
    assert_eq!(minimums(4), [0, 0, 0, 7, 0, 0]);
}

#[test]
fn unreleased_versions_are_offered_only_on_request() {
    for (enabled, latest) in [("false", 9), ("true", 10)] {
        let offered = offer(&[("unstable.api.versions.enable", enabled)], 4).api_keys;
        let of = |key| offered.iter().find(|api| api.api_key == key as i16).map(|api| api.max_version);
        assert_eq!([ApiKey::OffsetCommit, ApiKey::OffsetFetch].map(of), [Some(latest); 2]);
    }
}

#[test]
fn acl_changes_say_that_there_is_no_authorizer() {
    let acl = AclCreation::default().with_resource_type(2).with_operation(3).with_permission_type(3);
    let response =
        Cluster::running(1, &[]).ask(0, BROKER_PORT, CreateAclsRequest::default().with_creations(vec![acl]));
    let ResponseKind::CreateAcls(response) = response else { panic!("{response:?}") };
    assert_eq!(response.results[0].error_message.as_deref(), Some("No Authorizer is configured."));
}
