//! Probes against a mock broker that does not answer as Apache Kafka does.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};

use bytes::BytesMut;
use trial_node::Endpoint;
use trial_wire::frame::{decode_request_frame, encode_response_frame};
use trial_wire::messages::api_versions_response::ApiVersion;
use trial_wire::messages::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use trial_wire::messages::metadata_response::MetadataResponseBroker;
use trial_wire::messages::{self, find_coordinator_response};

use super::*;
use crate::Security;

#[derive(Clone, Copy)]
enum Quirk {
    Closes(ApiKey),
    Garbles(ApiKey),
    HeartbeatError(ErrorCode),
    /// The first FindCoordinator fails, and the broker lists only this config, with the value 3.
    StartsSlowly(&'static str),
}

#[test]
fn a_probe_without_a_valid_answer_does_not_stop_the_run() {
    for api in [ApiKey::EndTxn, ApiKey::Heartbeat, ApiKey::FindCoordinator, ApiKey::Metadata] {
        assert_eq!(check(Quirk::Closes(api)), Ok(()), "{api:?}");
        assert_eq!(check(Quirk::Garbles(api)), Ok(()), "{api:?}");
    }
}

#[test]
fn only_a_clear_refusal_stops_the_run() {
    assert_eq!(check(Quirk::HeartbeatError(ErrorCode::UnknownServerError)), Ok(()));
    assert_eq!(check(Quirk::HeartbeatError(ErrorCode::NotCoordinator)), Ok(()));
    let refusal = check(Quirk::HeartbeatError(ErrorCode::GroupAuthorizationFailed)).unwrap_err();
    assert!(refusal.to_string().contains("not authorized"), "{refusal}");
}

#[test]
fn a_replication_factor_counts_only_if_the_broker_lists_it() {
    assert_eq!(check(Quirk::StartsSlowly("num.partitions")), Ok(()));
    let refusal = check(Quirk::StartsSlowly(OF_TRANSACTIONS.replication_config)).unwrap_err();
    assert!(refusal.to_string().contains("is 3 and only 1"), "{refusal}");
}

#[allow(clippy::disallowed_methods, reason = "the server is real")]
fn check(quirk: Quirk) -> Result<(), ClusterError> {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = Endpoint::new("127.0.0.1".to_owned(), listener.local_addr().unwrap().port());
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            std::thread::spawn(move || serve(stream?, quirk));
        }
    });

    let names = || vec!["a".to_owned()];
    let needs = Needs { read: names(), groups: names(), transactional_ids: names(), ..Needs::default() };
    let mut admin = ClusterAdmin::connect(&[address], &Security::default()).unwrap();
    admin.check_services(&needs)?;
    admin.check_topics(&needs)?;
    assert!(admin.connections.speaks(0, ApiKey::Metadata), "the broker is connected again");
    Ok(())
}

fn serve(mut stream: TcpStream, quirk: Quirk) -> io::Result<()> {
    let mut is_starting = matches!(quirk, Quirk::StartsSlowly(_));
    loop {
        let mut length = [0; 4];
        stream.read_exact(&mut length)?;
        let mut frame = vec![0; u32::from_be_bytes(length) as usize];
        stream.read_exact(&mut frame)?;
        let (header, request) = decode_request_frame(frame.into()).unwrap();
        let is_probe =
            !matches!(request, RequestKind::Metadata(asked) if !asked.include_topic_authorized_operations);

        let response: ResponseKind = match (header.api, quirk) {
            (api, Quirk::Closes(odd)) if is_probe && api == odd => return Ok(()),
            (api, Quirk::Garbles(odd)) if is_probe && api == odd => {
                return stream.write_all(&[0, 0, 0, 1, 7]);
            }
            (ApiKey::ApiVersions, _) => {
                let apis = (0..40).map(|key| ApiVersion::default().with_api_key(key).with_max_version(9));
                messages::ApiVersionsResponse::default().with_api_keys(apis.collect()).into()
            }
            (ApiKey::Metadata, _) => {
                let broker =
                    MetadataResponseBroker::default().with_host(StrBytes::from_static_str("127.0.0.1"));
                let brokers = vec![broker.with_port(stream.local_addr()?.port().into())];
                messages::MetadataResponse::default()
                    .with_controller_id(0.into())
                    .with_brokers(brokers)
                    .into()
            }
            (ApiKey::FindCoordinator, _) => {
                let found =
                    (!std::mem::take(&mut is_starting)).then(find_coordinator_response::Coordinator::default);
                messages::FindCoordinatorResponse::default().with_coordinators(Vec::from_iter(found)).into()
            }
            (ApiKey::DescribeConfigs, Quirk::StartsSlowly(name)) => {
                let config =
                    DescribeConfigsResourceResult::default().with_name(StrBytes::from_static_str(name));
                let configs = vec![config.with_value(Some(StrBytes::from_static_str("3")))];
                let result = DescribeConfigsResult::default().with_configs(configs);
                messages::DescribeConfigsResponse::default().with_results(vec![result]).into()
            }
            (ApiKey::Heartbeat, Quirk::HeartbeatError(error)) => {
                messages::HeartbeatResponse::default().with_error_code(error.code()).into()
            }
            (ApiKey::Heartbeat, _) => messages::HeartbeatResponse::default().into(),
            (ApiKey::EndTxn, _) => messages::EndTxnResponse::default().into(),
            _ => return Ok(()),
        };

        let mut frame = BytesMut::new();
        encode_response_frame(header.correlation_id, header.version, &response, &mut frame).unwrap();
        stream.write_all(&frame)?;
    }
}
