//! Encodes and decodes request and response bodies, for socket frames, the trace hash and the wire check.

mod plain;
mod vectored_fetch;
mod vectored_produce;

use std::fmt;

use bytes::{Bytes, BytesMut};
use trial_messages::{ApiKey, RequestKind, ResponseKind, StrBytes};

use crate::api::lookup;
use crate::primitive::ReadError;

/// A message could not be encoded or decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{} version {version}: {what}", api.name())]
pub struct MessageError {
    /// The API.
    pub api: ApiKey,
    /// The version.
    pub version: i16,
    /// A description of the problem.
    pub what: String,
}

/// Bytes reserved before encoding. Most messages fit without growing the buffer.
const RESERVE: usize = 256;

/// Returns a request's API key.
#[inline]
pub fn request_api(body: &RequestKind) -> ApiKey {
    body.api()
}

/// Returns a response's API key.
#[inline]
pub fn response_api(body: &ResponseKind) -> ApiKey {
    body.api()
}

macro_rules! throttled {
    ($($api:ident),* $(,)?) => {
        /// Returns how long the client must wait before sending again on the connection, in milliseconds
        /// (KIP-219). Always 0 for the few APIs that are never throttled.
        #[inline]
        pub fn throttle_time_ms(body: &ResponseKind) -> i32 {
            match body {
                $(ResponseKind::$api(response) => response.throttle_time_ms,)*
                _ => 0,
            }
        }
    };
}

throttled! {
    Produce, Fetch, ListOffsets, Metadata, OffsetCommit, OffsetFetch, FindCoordinator, JoinGroup, Heartbeat,
    LeaveGroup, SyncGroup, DescribeGroups, ListGroups, ApiVersions, CreateTopics, DeleteTopics, DeleteRecords,
    InitProducerId, OffsetForLeaderEpoch, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn, TxnOffsetCommit,
    DescribeAcls, CreateAcls, DeleteAcls, DescribeConfigs, AlterConfigs, DescribeLogDirs, CreatePartitions,
    DeleteGroups, ElectLeaders, IncrementalAlterConfigs, AlterPartitionReassignments, ListPartitionReassignments,
    OffsetDelete, DescribeClientQuotas, AlterClientQuotas, UpdateFeatures, DescribeCluster, DescribeProducers,
    DescribeTransactions, ListTransactions, ConsumerGroupHeartbeat, ConsumerGroupDescribe, ShareGroupHeartbeat,
    ShareGroupDescribe, ShareFetch, ShareAcknowledge, DescribeShareGroupOffsets, AlterShareGroupOffsets,
    DeleteShareGroupOffsets, StreamsGroupHeartbeat, StreamsGroupDescribe,
}

/// Visits the host and port of each broker that a response tells its client about.
pub fn for_each_address(body: &mut ResponseKind, visit: impl Fn(&mut StrBytes, &mut i32)) {
    match body {
        ResponseKind::Metadata(metadata) => {
            for broker in &mut metadata.brokers {
                visit(&mut broker.host, &mut broker.port);
            }
        }
        ResponseKind::FindCoordinator(found) => {
            visit(&mut found.host, &mut found.port);
            for coordinator in &mut found.coordinators {
                visit(&mut coordinator.host, &mut coordinator.port);
            }
        }
        ResponseKind::DescribeCluster(cluster) => {
            for broker in &mut cluster.brokers {
                visit(&mut broker.host, &mut broker.port);
            }
        }
        ResponseKind::Produce(produce) => {
            for node in &mut produce.node_endpoints {
                visit(&mut node.host, &mut node.port);
            }
        }
        ResponseKind::Fetch(fetch) => {
            for node in &mut fetch.node_endpoints {
                visit(&mut node.host, &mut node.port);
            }
        }
        ResponseKind::ShareFetch(fetch) => {
            for node in &mut fetch.node_endpoints {
                visit(&mut node.host, &mut node.port);
            }
        }
        ResponseKind::ShareAcknowledge(acknowledged) => {
            for node in &mut acknowledged.node_endpoints {
                visit(&mut node.host, &mut node.port);
            }
        }
        _ => {}
    }
}

/// Appends a request's body in `version` to `out`.
///
/// # Errors
/// [`MessageError`] when the version does not exist or cannot express a field that is set.
pub fn encode_request(body: &RequestKind, version: i16, out: &mut BytesMut) -> Result<(), MessageError> {
    out.reserve(RESERVE);
    if plain::request(body, version, out) {
        return Ok(());
    }
    body.encode(out, version).map_err(|error| failed(request_api(body), version, &error))
}

/// Like [`encode_request`], but does not copy large record sets in a Produce request. They are pushed to
/// `apart` in order, each with its position in `out`.
///
/// # Errors
/// See [`encode_request`].
pub fn encode_request_vectored(
    body: &RequestKind,
    version: i16,
    out: &mut BytesMut,
    apart: &mut Vec<(usize, Bytes)>,
) -> Result<(), MessageError> {
    match vectored_produce::request(body, version, out, apart) {
        true => Ok(()),
        false => encode_request(body, version, out),
    }
}

/// Appends a response's body in `version` to `out`.
///
/// # Errors
/// See [`encode_request`].
pub fn encode_response(body: &ResponseKind, version: i16, out: &mut BytesMut) -> Result<(), MessageError> {
    out.reserve(RESERVE);
    if plain::response(body, version, out) {
        return Ok(());
    }
    body.encode(out, version).map_err(|error| failed(response_api(body), version, &error))
}

/// Like [`encode_response`], but does not copy large record sets in a Fetch response. They are pushed to
/// `apart` in order, each with its position in `out`.
///
/// # Errors
/// See [`encode_request`].
pub fn encode_response_vectored(
    body: &ResponseKind,
    version: i16,
    out: &mut BytesMut,
    apart: &mut Vec<(usize, Bytes)>,
) -> Result<(), MessageError> {
    if vectored_fetch::response(body, version, out, apart) {
        Ok(())
    } else {
        encode_response(body, version, out)
    }
}

/// Decodes a request body without copying its records. Memory use is proportional to the input size, even for
/// hostile input.
///
/// Trailing bytes are ignored, as in Kafka. librdkafka 2.16 relies on this: it requests all topics with a
/// four-byte count where one byte is expected.
///
/// # Errors
/// [`MessageError`] if the body is malformed, or its API or version is not in [`APIS`](crate::api::APIS).
pub fn decode_request(api: ApiKey, version: i16, bytes: Bytes) -> Result<RequestKind, MessageError> {
    check_supported(api, version)?;
    let (body, _) =
        RequestKind::decode(api, &bytes, version).map_err(|error| failed(api, version, &error))?;
    Ok(body)
}

/// Like [`decode_request`], but for a response, which is equally untrusted. Trailing bytes are an error.
///
/// # Errors
/// See [`MessageError`].
pub fn decode_response(api: ApiKey, version: i16, bytes: Bytes) -> Result<ResponseKind, MessageError> {
    check_supported(api, version)?;
    let (body, position) =
        ResponseKind::decode(api, &bytes, version).map_err(|error| failed(api, version, &error))?;
    match bytes.len() - position {
        0 => Ok(body),
        count => Err(failed(api, version, &ReadError::Trailing { position, count })),
    }
}

/// Rejects the APIs and versions that no node handles, although the codec could read them.
fn check_supported(api: ApiKey, version: i16) -> Result<(), MessageError> {
    match lookup(api) {
        Some(line) if line.knows(version) => Ok(()),
        _ => Err(MessageError { api, version, what: "unsupported API or version".to_owned() }),
    }
}

#[cold]
fn failed(api: ApiKey, version: i16, error: &dyn fmt::Display) -> MessageError {
    MessageError { api, version, what: format!("{error:#}") }
}

/// Returns the size of a request's header and length field, in bytes.
#[inline]
pub fn request_overhead(api: ApiKey, version: i16, client_id: &str) -> usize {
    let tagged_fields = usize::from(api.request_header_version(version) >= 2);
    // Frame length, API key, API version, correlation id, the client id with its length.
    4 + 2 + 2 + 4 + 2 + client_id.len() + tagged_fields
}

/// Returns the size of a response's header and length field, in bytes.
#[inline]
pub fn response_overhead(api: ApiKey, version: i16) -> usize {
    let tagged_fields = usize::from(api.response_header_version(version) >= 1);
    // Frame length, correlation id.
    4 + 4 + tagged_fields
}

#[cfg(test)]
mod tests;
