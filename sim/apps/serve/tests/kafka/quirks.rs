//! Tests wire format quirks that real clients depend on.

use super::*;

/// Sends a raw request and returns the response without its length prefix.
fn answer(client: &mut Client, api: i16, version: i16, rest: &[u8]) -> Option<Vec<u8>> {
    let header =
        [&api.to_be_bytes()[..], &version.to_be_bytes(), &7_i32.to_be_bytes(), &[0, 1, b't']].concat();
    let length = u32::try_from(header.len() + rest.len()).expect("it is short");
    client
        .socket
        .write_all(&[&length.to_be_bytes()[..], &header, rest].concat())
        .expect("the socket is open");
    client.frame().map(|frame| frame.to_vec())
}

/// KIP-511: the response uses a v0 header and body, and lists only the versions of ApiVersions itself.
#[test]
fn an_unknown_version_of_api_versions_gets_a_body_that_everybody_can_read() {
    let server = TestServer::start();
    let told = answer(&mut server.client(0), 18, 99, &[0, 2, b'x', 2, b'1', 0]);
    let expected: [&[u8]; 3] = [&[0, 0, 0, 7], &[0, 35], &[0, 0, 0, 1, 0, 18, 0, 0, 0, 4]];
    assert_eq!(told, Some(expected.concat()));
    server.end();
}

/// ApiVersions keeps the v0 response header even in flexible versions. Produce is advertised from v0,
/// although v0 to v2 are rejected (KAFKA-18659).
#[test]
fn api_versions_keeps_the_old_header_and_offers_old_produce() {
    let server = TestServer::start();
    let told = answer(&mut server.client(0), 18, 4, &[0, 2, b'x', 2, b'1', 0]).expect("it is answered");
    assert_eq!(told[..6], [0, 0, 0, 7, 0, 0], "the error follows the correlation id, no tags between them");
    // The list is sorted by API key, so Produce is first: key, versions, no tags.
    assert_eq!(told[7..14], [0, 0, 0, 0, 0, 13, 0]);
    let refused = answer(&mut server.client(0), 0, 2, &[0, 1, 0, 0, 0, 0, 0, 0, 0, 0]);
    assert_eq!(refused, None, "the connection is closed");
    server.end();
}

/// Tagged fields with default values must be omitted: old librdkafka treats an empty `node_endpoints` as an
/// error.
#[test]
fn default_tagged_fields_are_omitted() {
    let server = TestServer::start();
    let mut client = with_topic(&server, "orders");
    let id = client.metadata("orders").topics[0].topic_id;
    // Fetch v16: no wait, no session, one partition, no rack, no tags.
    let wants: [&[u8]; 6] = [
        &[0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 2],
        id.as_bytes(),
        &[2, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff],
        &[0xff; 8],
        &[0, 16, 0, 0, 0, 0],
        &[1, 1, 0],
    ];
    let told = answer(&mut client, 1, 16, &[&[0][..], &wants.concat()].concat()).expect("it is answered");
    // Correlation id, no tags, throttle time, error, session, one topic.
    assert_eq!(told[..16], [0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2]);
    assert_eq!(told[16..32], *id.as_bytes());
    // No tags on the partition, topic or response.
    assert_eq!(told[told.len() - 3..], [0; 3]);
    let partition = &told[33..];
    // Partition 0, no error, high watermark, last stable offset and log start 0, nothing aborted, no preferred replica, and
    // empty records.
    let expected: [&[u8]; 4] = [&[0; 4 + 2 + 3 * 8], &[0], &[0xff; 4], &[1]];
    assert_eq!(told[32], 2);
    assert_eq!(partition[..partition.len() - 3], expected.concat());
    server.end();
}

/// Metadata reports a live broker as the controller, not necessarily the quorum leader.
#[test]
fn metadata_reports_a_live_controller() {
    let server = TestServer::start();
    let mut client = server.client(0);
    for _ in 0..5 {
        let told = client.metadata("nothing");
        let listed: Vec<i32> = told.brokers.iter().map(|broker| broker.node_id.0).collect();
        assert!(listed.contains(&told.controller_id.0), "{} is not one of {listed:?}", told.controller_id.0);
    }
    server.end();
}
