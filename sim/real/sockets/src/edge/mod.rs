//! Decodes request frames and rejects malformed or unsupported requests.

mod login;
mod outgoing;
pub mod socket;

use bytes::Bytes;
use trial_node::Request;
use trial_wire::api::{Api, Listener, lookup};
use trial_wire::frame::{FrameError, decode_request_header};
use trial_wire::message::{MessageError, decode_request};
use trial_wire::messages::ApiVersionsRequest;
use trial_wire::{ApiKey, RequestKind};

pub use self::login::login_frame;

/// Invalid client input, which closes the connection.
#[derive(Debug, thiserror::Error)]
pub enum Refused {
    /// The frame or request header is malformed.
    #[error(transparent)]
    Frame(FrameError),
    /// The first bytes belong to another protocol.
    #[error("the client sent {0}")]
    Other(&'static str),
    /// The body is malformed.
    #[error(transparent)]
    Body(#[from] MessageError),
    /// The API or version is not supported.
    #[error("{api:?} version {version} is not served")]
    NotServed {
        /// The API.
        api: ApiKey,
        /// The version.
        version: i16,
    },
}

impl From<FrameError> for Refused {
    fn from(error: FrameError) -> Refused {
        match error {
            FrameError::Length { length, .. } => match &length.to_be_bytes() {
                // A TLS alert or handshake record, in any version.
                [0x15 | 0x16, 0x03, ..] => Refused::Other(
                    "TLS to a plaintext port; set its security.protocol to PLAINTEXT (or SASL_PLAINTEXT)",
                ),
                b"GET " | b"POST" | b"HEAD" => Refused::Other("HTTP to a Kafka port"),
                _ => Refused::Frame(error),
            },
            error => Refused::Frame(error),
        }
    }
}

/// Decodes a request sent to the broker listener.
///
/// As in Kafka, an unknown ApiVersions version is accepted, so that the broker can reply with the versions it
/// supports (KIP-511). Any other unsupported request closes the connection.
pub fn request(frame: Bytes) -> Result<Request, Refused> {
    read_request(frame, Some(Listener::Broker))
}

/// Like [`request`], for any listener. With `None`, the node itself must check that it serves the API.
pub fn read_request(mut frame: Bytes, listener: Option<Listener>) -> Result<Request, Refused> {
    let header = decode_request_header(&mut frame)?;
    let api = header.api;
    let version = header.version;
    let served = |line: &Api| listener.is_none_or(|listener| line.served_on(listener));
    let Some(line) = lookup(api).filter(|line| served(line)) else {
        return Err(Refused::NotServed { api, version });
    };
    let body = if line.knows(version) {
        decode_request(api, version, frame)?
    } else if api == ApiKey::ApiVersions {
        RequestKind::ApiVersions(ApiVersionsRequest::default())
    } else {
        return Err(Refused::NotServed { api, version });
    };
    Ok(Request {
        correlation_id: header.correlation_id,
        api_version: version,
        client_id: header.client_id.unwrap_or_default(),
        body: Box::new(body),
    })
}

/// Returns false for Produce with `acks=0`, the only request without a response.
pub fn is_answered(request: &Request) -> bool {
    !matches!(&*request.body, RequestKind::Produce(produce) if produce.acks == 0)
}

#[cfg(test)]
mod tests {
    use trial_wire::messages::{MetadataRequest, ProduceRequest};

    use super::*;

    fn frame(api: i16, version: i16, rest: &[u8]) -> Bytes {
        let mut frame = Vec::new();
        frame.extend_from_slice(&api.to_be_bytes());
        frame.extend_from_slice(&version.to_be_bytes());
        frame.extend_from_slice(&7_i32.to_be_bytes());
        frame.extend_from_slice(rest);
        Bytes::from(frame)
    }

    #[test]
    fn unknown_api_versions_version_is_accepted() {
        let taken = request(frame(18, 99, &[0, 1, b'x', 0, 1, 2, 3])).expect("the input is valid");
        assert_eq!((taken.correlation_id, taken.api_version, taken.client_id.as_str()), (7, 99, "x"));
        assert_eq!(*taken.body, RequestKind::ApiVersions(ApiVersionsRequest::default()));
    }

    #[test]
    fn unsupported_requests_are_rejected() {
        // Unsupported: CreateDelegationToken, Vote on this listener, Metadata v99 and ShareFetch v0.
        for (api, version) in [(38, 3), (52, 2), (3, 99), (78, 0)] {
            let refused = request(frame(api, version, &[0xff, 0xff, 0]));
            assert!(matches!(refused, Err(Refused::NotServed { .. })), "{api} {version}: {refused:?}");
        }
    }

    #[test]
    fn malformed_requests_are_rejected() {
        for bytes in [&b""[..], &[0, 3], &[0xff; 40], &[0, 3, 0, 12, 0, 0, 0, 1, 0, 5, b'a']] {
            assert!(request(Bytes::copy_from_slice(bytes)).is_err(), "{bytes:?}");
        }
        assert!(request(frame(3, 12, &[0xff, 0xff, 0, 0xff, 0xff, 0xff, 0xff, 0x0f])).is_err());
    }

    #[test]
    fn other_protocols_are_named() {
        let refused = |begin: &[u8]| {
            let split =
                trial_wire::frame::split(&mut bytes::BytesMut::from(begin), trial_wire::frame::FRAME_MAX);
            Refused::from(split.expect_err("it is too long")).to_string()
        };
        assert!(refused(&[0x16, 0x03, 0x01, 0x02, 0x00]).contains("sent TLS to a plaintext port"));
        assert!(refused(b"GET / HTTP/1.1").contains("sent HTTP"));
        assert!(refused(&[0xff; 8]).starts_with("frame size -1"));
    }

    #[test]
    fn only_produce_without_acks_gets_no_response() {
        let with = |body| Request {
            correlation_id: 1,
            api_version: 9,
            client_id: Default::default(),
            body: Box::new(body),
        };
        let produce = |acks| with(RequestKind::Produce(ProduceRequest::default().with_acks(acks)));
        assert!(!is_answered(&produce(0)));
        assert!(is_answered(&produce(1)) && is_answered(&produce(-1)));
        assert!(is_answered(&with(RequestKind::Metadata(MetadataRequest::default()))));
    }
}
