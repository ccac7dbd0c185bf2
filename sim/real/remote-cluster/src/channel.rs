//! A request/response connection to one broker. If connecting fails, probes the port to find out why.

use std::io;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use trial_node::Endpoint;
use trial_sockets::stream::Stream;
use trial_wire::frame::{FRAME_MAX, decode_response_frame, encode_request_frame, split};
use trial_wire::message::request_api;
use trial_wire::messages::{ApiVersionsRequest, ApiVersionsResponse, MetadataRequest, SaslHandshakeRequest};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes, api, older};

use crate::connect::{reach, secure};
use crate::error::{ConnectFailure, classify_tls_error};
use crate::login::{Broker, SaslSession};
use crate::security::Security;
use crate::tls::ClientTls;

/// Timeout for each setup step: connect, TLS handshake and first response.
pub(super) const SETUP_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for diagnostic probes.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// Request timeout.
const REQUEST_MAX: Duration = Duration::from_secs(40);
pub(super) const CLIENT_ID: &str = "trial";

/// The reason a request got no valid response.
#[derive(Debug)]
enum ExchangeError {
    /// The peer closed the connection.
    Closed,
    /// The request timed out.
    TimedOut(Duration),
    /// The peer sent these bytes instead of a frame.
    Garbled(Bytes),
    /// The message could not be encoded or decoded.
    Malformed(String),
    Io(io::Error),
}

/// A broker connection that is ready for requests.
pub(super) struct Channel {
    stream: Stream,
    received: BytesMut,
    correlation_id: i32,
    /// The login, if it must be renewed.
    session: Option<SaslSession>,
    /// The APIs and features the broker supports.
    pub about: ApiVersionsResponse,
}

impl Channel {
    /// Connects and authenticates.
    pub async fn open(to: &Endpoint, security: &Security) -> Result<Channel, ConnectFailure> {
        let stream = reach(to, SETUP_TIMEOUT).await?;
        let tls = security.tls.as_ref();
        let secured = timeout(SETUP_TIMEOUT, secure(to, stream, tls)).await;
        let stream = match secured.unwrap_or(Err(ConnectFailure::TimedOut(SETUP_TIMEOUT))) {
            Err(ConnectFailure::NoTls | ConnectFailure::TimedOut(_)) => {
                // A request without TLS tells a plaintext listener from a port that is not Kafka's.
                let plain =
                    Channel::begin(reach(to, PROBE_TIMEOUT).await.map(Stream::Plain)?, PROBE_TIMEOUT).await;
                let closed = || {
                    ConnectFailure::Tls(
                        "the peer did not respond; check that this is a Kafka client port".to_owned(),
                    )
                };
                return Err(plain.map_or_else(|_| closed(), |_| ConnectFailure::NoTls));
            }
            stream => stream?,
        };

        let mut channel = match Channel::begin(stream, SETUP_TIMEOUT).await {
            Ok(channel) => channel,
            Err(why) if tls.is_none() && speaks_tls(to, &why).await => {
                return Err(ConnectFailure::TlsRequired);
            }
            Err(why) => return Err(why.cause(tls)),
        };
        if channel.version(ApiKey::Metadata).is_err() {
            let what = "this is the port of a KRaft controller; use the port of a broker";
            return Err(ConnectFailure::Version(what.to_owned()));
        }

        match &security.login {
            Some(login) => channel.session = SaslSession::begin(login, &to.host, &mut channel).await?,
            None => {
                // ApiVersions is allowed before authentication, so use Metadata to detect whether SASL is
                // required.
                let nothing = MetadataRequest::default().with_topics(Some(vec![]));
                let answer = channel.ask(&nothing.into()).await;
                if answer.is_err()
                    && let Some(mechanisms) = mechanisms(to, tls).await
                {
                    return Err(ConnectFailure::SaslRequired(mechanisms));
                }
                answer?;
            }
        }
        Ok(channel)
    }

    /// Performs the ApiVersions exchange.
    async fn begin(stream: Stream, time_limit: Duration) -> Result<Channel, ExchangeError> {
        let about = ApiVersionsResponse::default();
        let mut channel =
            Channel { stream, received: BytesMut::new(), correlation_id: 0, session: None, about };
        let request = ApiVersionsRequest::default()
            .with_client_software_name(StrBytes::from_static_str("trial"))
            .with_client_software_version(StrBytes::from_static_str(env!("CARGO_PKG_VERSION")));
        let request = RequestKind::from(request);

        let mut version = api::latest(ApiKey::ApiVersions);
        loop {
            let ResponseKind::ApiVersions(about) = channel.exchange(version, &request, time_limit).await?
            else {
                unreachable!("response type matches the request");
            };
            if version == 0 || about.error_code != ErrorCode::UnsupportedVersion.code() {
                return Ok(Channel { about, ..channel });
            }
            version = older::api_versions_fallback(&about, version);
        }
    }

    /// The highest version of an API that both sides support.
    pub fn version(&self, key: ApiKey) -> Result<i16, ConnectFailure> {
        let theirs = self.about.api_keys.iter().find(|theirs| theirs.api_key == key as i16);
        let ours = api::lookup(key).expect("we only send known APIs").versions;
        let newest = api::latest_of_client(trial_wire::KafkaVersion::default(), key);
        let version = theirs.map(|theirs| (theirs.min_version, theirs.max_version.min(newest)));
        match version {
            Some((least, version)) if version >= least.max(ours.min) => Ok(version),
            _ => Err(ConnectFailure::Version(format!(
                "the broker does not support {key:?} in a version that Trial speaks ({ours}); Trial needs Kafka 2.8 or newer"
            ))),
        }
    }

    /// Sends a request in the highest common version and waits for the response.
    pub async fn ask(&mut self, body: &RequestKind) -> Result<ResponseKind, ConnectFailure> {
        if let Some(due) = self.session.take_if(|session| session.is_due()) {
            self.session = due.renew(self).await?;
        }
        self.request(body).await
    }

    async fn exchange(
        &mut self,
        version: i16,
        body: &RequestKind,
        time_limit: Duration,
    ) -> Result<ResponseKind, ExchangeError> {
        self.correlation_id += 1;
        let mut frame = BytesMut::new();
        encode_request_frame(self.correlation_id, version, CLIENT_ID, body, &mut frame)
            .map_err(|error| ExchangeError::Malformed(error.to_string()))?;
        let answer = async {
            self.stream.write_all(&frame).await.map_err(ExchangeError::Io)?;
            self.stream.flush().await.map_err(ExchangeError::Io)?;
            self.receive().await
        };
        let answer = timeout(time_limit, answer).await.unwrap_or(Err(ExchangeError::TimedOut(time_limit)))?;
        let (correlation_id, body) = decode_response_frame(request_api(body), version, answer)
            .map_err(|error| ExchangeError::Malformed(error.to_string()))?;
        if correlation_id != self.correlation_id {
            return Err(ExchangeError::Malformed("the response has the wrong correlation id".to_owned()));
        }
        Ok(body)
    }

    async fn receive(&mut self) -> Result<Bytes, ExchangeError> {
        loop {
            match split(&mut self.received, FRAME_MAX) {
                Ok(Some(frame)) => return Ok(frame),
                Ok(None) => {}
                Err(_) => return Err(ExchangeError::Garbled(self.received.split().freeze())),
            }
            match self.stream.read_buf(&mut self.received).await {
                Ok(0) => return Err(ExchangeError::Closed),
                Ok(_) => {}
                Err(error) => return Err(ExchangeError::Io(error)),
            }
        }
    }

    /// Gives up the connection, with its login if that must be renewed.
    pub fn into_parts(self) -> (Stream, Option<SaslSession>) {
        (self.stream, self.session)
    }
}

impl Broker for Channel {
    async fn request(&mut self, body: &RequestKind) -> Result<ResponseKind, ConnectFailure> {
        let version = self.version(request_api(body))?;
        let mut body = body.clone();
        older::fit_request(&mut body, version);

        let mut answer = self.exchange(version, &body, REQUEST_MAX).await.map_err(|why| why.cause(None))?;
        older::lift_response(&mut answer, version);
        Ok(answer)
    }
}

impl ExchangeError {
    fn cause(self, tls: Option<&ClientTls>) -> ConnectFailure {
        match self {
            ExchangeError::Closed => {
                ConnectFailure::NotKafka("it closed the connection without responding".to_owned())
            }
            ExchangeError::TimedOut(waited) => ConnectFailure::NotKafka(format!(
                "it accepted the connection but did not respond within {} s",
                waited.as_secs()
            )),
            ExchangeError::Garbled(bytes) => ConnectFailure::NotKafka(describe(&bytes)),
            ExchangeError::Malformed(what) => ConnectFailure::NotKafka(what),
            ExchangeError::Io(error) => {
                match classify_tls_error(&error, tls.is_some_and(ClientTls::has_certificate)) {
                    Some(cause) => cause,
                    None => ExchangeError::Closed.cause(tls),
                }
            }
        }
    }
}

/// Guesses the protocol of a non-Kafka peer from its first bytes.
fn describe(bytes: &[u8]) -> String {
    let known = [(&b"HTTP/"[..], "HTTP"), (b"SSH-", "SSH"), (b"AMQP", "AMQP"), (b"-ERR", "Redis's protocol")];
    if let Some((_, name)) = known.iter().find(|(begin, _)| bytes.starts_with(begin)) {
        return format!("it speaks {name}");
    }
    let line = bytes.split(|byte| byte.is_ascii_control()).next().unwrap_or_default();
    match std::str::from_utf8(&line[..line.len().min(40)]) {
        Ok(text) if text.len() > 3 => format!("it sent {text:?}"),
        _ => "it uses an unknown protocol".to_owned(),
    }
}

/// Checks whether a port that failed in plaintext expects TLS.
async fn speaks_tls(to: &Endpoint, instead: &ExchangeError) -> bool {
    match instead {
        // A TLS alert, in any version.
        ExchangeError::Garbled(bytes) if bytes.starts_with(&[0x15, 3]) => return true,
        ExchangeError::Garbled(_) | ExchangeError::Malformed(_) => return false,
        ExchangeError::Closed | ExchangeError::TimedOut(_) | ExchangeError::Io(_) => {}
    }
    let Ok(stream) = reach(to, PROBE_TIMEOUT).await else { return false };
    let tls = ClientTls::without_verification();
    match timeout(PROBE_TIMEOUT, secure(to, stream, Some(&tls))).await {
        Ok(Ok(_)) => true,
        // Even a failed handshake shows that the port uses TLS.
        Ok(Err(
            ConnectFailure::ClientCertificate(_) | ConnectFailure::Tls(_) | ConnectFailure::Certificate(_),
        )) => true,
        _ => false,
    }
}

/// Returns the port's SASL mechanisms, or `None` if it does not use SASL.
async fn mechanisms(to: &Endpoint, tls: Option<&ClientTls>) -> Option<Vec<String>> {
    let stream = reach(to, PROBE_TIMEOUT).await.ok()?;
    let stream = timeout(PROBE_TIMEOUT, secure(to, stream, tls)).await.ok()?.ok()?;
    let mut channel = Channel::begin(stream, PROBE_TIMEOUT).await.ok()?;
    // Requesting an unknown mechanism makes the broker list the enabled ones.
    let request = SaslHandshakeRequest::default().with_mechanism(StrBytes::from_static_str("NONE"));
    match channel.ask(&request.into()).await.ok()? {
        ResponseKind::SaslHandshake(answer) if answer.error_code != ErrorCode::IllegalSaslState.code() => {
            Some(answer.mechanisms.iter().map(ToString::to_string).collect())
        }
        _ => None,
    }
}
