//! Servers on 127.0.0.1 that record what they are sent.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::task::spawn_local;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::PrivatePkcs8KeyDer;
use trial_node::Endpoint;
use trial_wire::frame::{decode_request_frame, encode_response_frame};
use trial_wire::messages::api_versions_response::ApiVersion;
use trial_wire::messages::{
    ApiVersionsResponse, MetadataResponse, SaslAuthenticateResponse, SaslHandshakeResponse,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes};

type Log = Rc<RefCell<Vec<String>>>;

async fn listen() -> (TcpListener, u16) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    (listener, port)
}

/// Reads a frame. Returns `None` once the stream has closed.
pub async fn frame(stream: &mut (impl AsyncRead + Unpin)) -> Option<Bytes> {
    let mut frame = vec![0; stream.read_u32().await.ok()? as usize];
    stream.read_exact(&mut frame).await.ok()?;
    Some(frame.into())
}

/// A broker that serves one connection.
pub struct FakeBroker {
    pub at: Endpoint,
    messages: Log,
}

impl FakeBroker {
    /// `accepts` gets the number of earlier SASL messages. A refusal echoes the message.
    pub async fn start(lifetime_ms: i64, accepts: fn(usize) -> bool) -> FakeBroker {
        let (listener, port) = listen().await;
        let messages = Log::default();
        let log = messages.clone();
        spawn_local(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut is_in_login = false;
            while let Some(frame) = frame(&mut stream).await {
                let (header, request) = decode_request_frame(frame).unwrap();
                assert!(
                    !is_in_login || header.api == ApiKey::SaslAuthenticate,
                    "a request interrupted the login"
                );
                is_in_login = header.api == ApiKey::SaslHandshake;

                let response: ResponseKind = match request {
                    RequestKind::ApiVersions(_) => versions().into(),
                    RequestKind::SaslHandshake(_) => SaslHandshakeResponse::default().into(),
                    RequestKind::SaslAuthenticate(request) => {
                        let message = String::from_utf8(request.auth_bytes.to_vec()).unwrap();
                        let response = match accepts(log.borrow().len()) {
                            true => SaslAuthenticateResponse::default().with_session_lifetime_ms(lifetime_ms),
                            false => refusal(&message),
                        };
                        log.borrow_mut().push(message);
                        response.into()
                    }
                    _ => MetadataResponse::default().into(),
                };

                let mut out = BytesMut::new();
                encode_response_frame(header.correlation_id, header.version, &response, &mut out).unwrap();
                stream.write_all(&out).await.unwrap();
            }
        });
        FakeBroker { at: Endpoint::new("127.0.0.1", port), messages }
    }

    pub fn messages(&self) -> Vec<String> {
        self.messages.borrow().clone()
    }
}

fn versions() -> ApiVersionsResponse {
    let apis = [(ApiKey::Metadata, 9), (ApiKey::SaslHandshake, 1), (ApiKey::SaslAuthenticate, 2)];
    let apis = apis.map(|(key, max)| ApiVersion::default().with_api_key(key as i16).with_max_version(max));
    ApiVersionsResponse::default().with_api_keys(apis.into())
}

fn refusal(message: &str) -> SaslAuthenticateResponse {
    let response = SaslAuthenticateResponse::default();
    if message.starts_with("n,,") {
        return response.with_auth_bytes(format!(r#"{{"status":"invalid_token","got":"{message}"}}"#).into());
    }
    let why =
        StrBytes::from_string(format!("Access denied: {}", message.replace(' ', "").replace(',', ", ")));
    response.with_error_code(ErrorCode::SaslAuthenticationFailed.code()).with_error_message(Some(why))
}

/// An HTTP server.
pub struct FakeWeb {
    pub url: String,
    requests: Log,
}

impl FakeWeb {
    /// `answer` gets the number of earlier requests and the request, and returns a status and a body.
    pub async fn start(answer: impl Fn(usize, &str) -> (u16, String) + 'static) -> FakeWeb {
        FakeWeb::serve(None, answer).await
    }

    pub async fn start_tls(
        made: &rcgen::CertifiedKey<rcgen::KeyPair>,
        answer: impl Fn(usize, &str) -> (u16, String) + 'static,
    ) -> FakeWeb {
        let key = PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
        let config = ServerConfig::builder_with_provider(Arc::new(trial_sockets::crypto_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![made.cert.der().clone()], key.into());
        FakeWeb::serve(Some(Arc::new(config.unwrap()).into()), answer).await
    }

    async fn serve(
        tls: Option<TlsAcceptor>,
        answer: impl Fn(usize, &str) -> (u16, String) + 'static,
    ) -> FakeWeb {
        let (listener, port) = listen().await;
        let url = format!("{}://127.0.0.1:{port}", if tls.is_some() { "https" } else { "http" });
        let requests = Log::default();
        let log = requests.clone();
        spawn_local(async move {
            while let Ok((stream, _)) = listener.accept().await {
                match &tls {
                    None => respond(stream, &log, &answer).await,
                    Some(tls) => {
                        if let Ok(stream) = tls.accept(stream).await {
                            respond(stream, &log, &answer).await;
                        }
                    }
                }
            }
        });
        FakeWeb { url, requests }
    }

    pub fn take_requests(&self) -> Vec<String> {
        self.requests.take()
    }
}

async fn respond(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    log: &Log,
    answer: impl Fn(usize, &str) -> (u16, String),
) {
    let mut stream = BufReader::new(stream);
    let mut request = String::new();
    while !request.ends_with("\r\n\r\n") && stream.read_line(&mut request).await.unwrap() > 0 {}
    let length = request.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    (&mut stream).take(length.unwrap_or(0)).read_to_string(&mut request).await.unwrap();

    let (status, body) = answer(log.borrow().len(), &request);
    log.borrow_mut().push(request);
    let response = format!("HTTP/1.1 {status} X\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    stream.write_all(response.as_bytes()).await.unwrap();
    stream.flush().await.unwrap();
}
