//! Logins against a fake broker and a fake provider.

mod fakes;

use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use bytes::BytesMut;
use tokio::io::AsyncWriteExt;
use tokio::task::LocalSet;
use trial_sockets::engine::outbound::Reactor;
use trial_wire::ApiKey;
use trial_wire::frame::{decode_response_frame, encode_request_frame};
use trial_wire::messages::MetadataRequest;

pub(crate) use self::fakes::{FakeBroker, FakeWeb};
use super::environment::Environment;
use super::renewed::{Lease, Renewed, Schedule};
use super::token::Token;
use super::*;
use crate::channel::Channel;
use crate::{ClientProperties, Security};

const OAUTH: &str = "sasl.mechanism=OAUTHBEARER\n";
const MODULE: &str =
    "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";
const CLIENT: &str = "sasl.oauthbearer.client.id=me\nsasl.oauthbearer.client.secret=hunter/2\n";
const TOKEN: &str = r#"{"access_token":"t0ken","expires_in":"3600"}"#;

pub(crate) fn run(test: impl Future<Output = ()>) {
    LocalSet::new().block_on(&Reactor::new().unwrap(), test);
}

/// Reads properties in an environment that has only `variables`.
pub(super) fn security(properties: &str, variables: &[(&str, &str)]) -> Security {
    let environment: Environment =
        variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let text = format!("security.protocol=SASL_PLAINTEXT\n{properties}");
    ClientProperties::parse_in(&environment, Path::new("client.properties"), text.as_bytes())
        .unwrap()
        .security
}

/// Logs in, and returns the SASL message or the error.
pub(super) async fn log_in(security: &Security) -> Result<String, String> {
    let broker = FakeBroker::start(0, |_| true).await;
    Channel::open(&broker.at, security).await.map_err(|error| error.to_string())?;
    Ok(broker.messages().remove(0))
}

async fn bearer(properties: &str) -> Result<String, String> {
    log_in(&security(&format!("{OAUTH}{properties}"), &[])).await
}

fn jwt(claims: &str) -> String {
    format!("e30.{}.s1gnature", URL_SAFE_NO_PAD.encode(claims))
}

#[test]
fn every_clients_spelling_gives_the_same_request() {
    run(async {
        let web = FakeWeb::start(|_, _| (200, TOKEN.to_owned())).await;
        let url = format!("{}/token?tenant=1", web.url);
        let handler = "sasl.login.callback.handler.class";
        let kafka = "org.apache.kafka.common.security.oauthbearer";
        let options = "clientId=me clientSecret='hunter/2' scope=\"a b\" extension_pool=p-1;";
        let files = [
            format!(
                "{ENDPOINT}={url}\n{handler}={kafka}.secured.OAuthBearerLoginCallbackHandler\n{MODULE} {options}"
            ),
            format!(
                "{ENDPOINT}={url}\n{handler}={kafka}.OAuthBearerLoginCallbackHandler\n{MODULE} {options}"
            ),
            format!(
                "{ENDPOINT}={url}\n{}sasl.oauthbearer.scope=a b\n{MODULE} clientId=old extension_pool=p-1;",
                CLIENT.replace("client.", "client.credentials.client.")
            ),
            format!(
                "sasl.oauthbearer.method=oidc\n{ENDPOINT}={url}\n{CLIENT}sasl.oauthbearer.scope=a b\n\
                 sasl.oauthbearer.extensions=pool=p-1"
            ),
            format!(
                "{handler}=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler\n{MODULE} \
                 oauth.token.endpoint.uri=\"{url}\" oauth.client.id=me oauth.scope=\"a b\" \
                 oauth.sasl.extension.pool=p-1 oauth.access.token.is.jwt=false;"
            ),
        ];
        for file in files {
            let security = security(&format!("{OAUTH}{file}"), &[("OAUTH_CLIENT_SECRET", "hunter/2")]);
            assert_eq!(log_in(&security).await.unwrap(), "n,,\x01auth=Bearer t0ken\x01pool=p-1\x01\x01");
            log_in(&security.clone()).await.unwrap();

            let [request] = &web.take_requests()[..] else { panic!("connections share one token") };
            assert!(request.starts_with("POST /token?tenant=1 HTTP/1.1\r\n"), "{request}");
            assert!(
                request.contains(&format!("authorization: Basic {}\r\n", STANDARD.encode("me:hunter/2")))
            );
            assert!(request.ends_with("\r\ngrant_type=client_credentials&scope=a%20b"), "{request}");
            assert!(security.client_configs().is_empty());
            assert_eq!(format!("{:?}", security.login), "Some(Login(OAUTHBEARER))");
        }
    });
}

#[test]
fn other_grants_send_their_proof() {
    run(async {
        let web = FakeWeb::start(|_, _| (200, TOKEN.to_owned())).await;
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "pr00f\n").unwrap();
        let assertion = format!("sasl.oauthbearer.assertion.file={}", file.path().display());
        let cases = [
            (
                format!("{MODULE} oauth.client.id=me oauth.refresh.token=r;"),
                "=refresh_token&refresh_token=r&client_id=me",
            ),
            (
                format!("{MODULE} oauth.password.grant.username=u oauth.password.grant.password=p;"),
                "&username=u&password=p",
            ),
            (
                format!("{assertion}\nsasl.oauthbearer.jwt.retriever.class=a.JwtBearerJwtRetriever"),
                "bearer&assertion=pr00f",
            ),
            (assertion, "bearer&client_assertion=pr00f"),
        ];
        for (lines, end) in cases {
            bearer(&format!("{ENDPOINT}={}\n{lines}", web.url)).await.unwrap();
            let request = web.take_requests().remove(0);
            assert!(request.starts_with("POST / HTTP") && request.ends_with(end), "{request}");
        }
    });
}

#[test]
fn tokens_come_from_commands_and_files() {
    run(async {
        let file = tempfile::Builder::new().prefix("a token").tempfile().unwrap();
        std::fs::write(&file, "\u{feff}t0ken\r\n").unwrap();
        let path = file.path().display().to_string();
        let command = bearer::COMMAND;
        let sources = [
            format!("{command}=echo t0ken\nsasl.login.callback.handler.class=com.example.Own"),
            format!("{command}=echo '{TOKEN}'"),
            format!("{ENDPOINT}=file://{}", path.replace(' ', "%20")),
            format!("{MODULE} oauth.access.token.location=\"{path}\";"),
            format!("{MODULE} oauth.access.token=t0ken;"),
        ];
        for source in sources {
            assert_eq!(bearer(&source).await.unwrap(), "n,,\x01auth=Bearer t0ken\x01\x01", "{source}");
        }

        let failures = [
            ("echo hunter2; exit 3".to_owned(), "failed (exit status: 3)"),
            ("true".to_owned(), "is empty"),
            ("echo your token is hunter2".to_owned(), "is neither one token nor JSON"),
            (format!("echo {}", jwt(r#"{"exp":1000}"#)), "expired"),
        ];
        for (line, expected) in failures {
            let error = bearer(&format!("{command}={line}")).await.unwrap_err();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
        }
    });
}

#[test]
fn unsecured_tokens_have_their_claims() {
    run(async {
        let files = [
            format!("{MODULE} unsecuredLoginStringClaim_sub=me unsecuredLoginListClaim_scope=\"|a|b\";"),
            "enable.sasl.oauthbearer.unsecure.jwt=true\nsasl.oauthbearer.config=principal=me scope=a,b"
                .to_owned(),
        ];
        for file in files {
            let message = bearer(&file).await.unwrap();
            let token =
                Token::read(message.trim_start_matches("n,,\x01auth=").trim_end_matches('\x01')).unwrap();
            let claims = token.value.claims();
            assert_eq!(
                (claims["sub"].as_str(), claims["scope"].to_string().as_str()),
                (Some("me"), r#"["a","b"]"#)
            );
            assert!(token.expires.is_some());
        }
    });
}

#[test]
fn a_refusal_takes_two_rounds_and_shows_no_token() {
    run(async {
        let broker = FakeBroker::start(0, |_| false).await;
        let token = jwt(r#"{"sub":"me","aud":"elsewhere"}"#);
        let security = security(&format!("{OAUTH}{MODULE} oauth.access.token={token};"), &[]);
        let error = Channel::open(&broker.at, &security).await.err().unwrap().to_string();

        assert_eq!(broker.messages()[1], "\x01");
        assert!(
            error.starts_with("the broker refused the token (the broker says: {\"status\":\"invalid_token\"")
        );
        assert!(error.ends_with(r#"The token has no iss, aud "elsewhere", sub "me""#), "{error}");
        assert!(!error.contains("s1gnature"), "{error}");
    });
}

#[test]
fn only_passing_failures_of_a_provider_are_retried() {
    run(async {
        let ask = async |web: &FakeWeb| {
            bearer(&format!("{ENDPOINT}={}\n{CLIENT}sasl.login.retry.backoff.ms=1", web.url)).await
        };
        let busy =
            FakeWeb::start(|count, _| if count < 2 { (503, String::new()) } else { (200, TOKEN.to_owned()) })
                .await;
        assert!(ask(&busy).await.is_ok());
        assert_eq!(busy.take_requests().len(), 3);

        let echo = r#"{"error":"invalid_client","error_description":"hunter/2 or hunter%2F2?"}"#;
        let strict =
            FakeWeb::start(
                |count, _| if count == 0 { (401, echo.to_owned()) } else { (200, TOKEN.to_owned()) },
            )
            .await;
        let error = ask(&strict).await.unwrap_err();
        assert!(
            error.contains("401 Unauthorized (invalid_client: [hidden] or [hidden]?); check the client's"),
            "{error}"
        );

        let page = FakeWeb::start(|_, _| (200, "OK".to_owned())).await;
        assert!(ask(&page).await.unwrap_err().contains("is not JSON"));
    });
}

#[test]
fn a_providers_certificate_is_verified() {
    run(async {
        let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        let stranger = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap().cert.pem();
        let web = FakeWeb::start_tls(&made, |_, _| (200, TOKEN.to_owned())).await;
        let ask = async |trust: String| {
            bearer(&format!("{ENDPOINT}={}\n{CLIENT}{}", web.url, trust.replace('\n', " "))).await
        };

        let error = ask(format!("https.ca.pem={stranger}")).await.unwrap_err();
        assert!(error.contains("its certificate") && error.contains("inside sasl.jaas.config"), "{error}");
        assert!(web.take_requests().is_empty());

        let pem = made.cert.pem();
        ask(format!("https.ca.pem={pem}")).await.unwrap();
        ask(format!("{MODULE} ssl.truststore.certificates=\"{pem}\";")).await.unwrap();
        ask(format!("{MODULE} oauth.ssl.truststore.certificates=\"{pem}\";")).await.unwrap();
    });
}

#[test]
fn the_old_token_serves_while_a_refresh_fails() {
    run(async {
        let (tell, mut fetches) = tokio::sync::mpsc::unbounded_channel();
        let count = std::sync::atomic::AtomicU32::new(0);
        let fetch = async move || {
            let number = count.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
            tell.send(number).unwrap();
            let expires = Some(std::time::SystemTime::now() + Duration::from_secs(3600));
            match number {
                0 => Ok(Lease { value: "first", expires }),
                1 => Err("the provider is down".to_owned()),
                _ => std::future::pending().await,
            }
        };
        let renewed = Renewed::start(Schedule { share: 0.0, otherwise: Duration::MAX }, fetch);

        while fetches.recv().await != Some(2) {}
        assert_eq!(renewed.get().await, Ok("first"));
        drop(renewed);
        assert_eq!(fetches.recv().await, None, "the thread ends");
    });
}

#[test]
fn the_admin_channel_renews_its_login() {
    run(async {
        let broker = FakeBroker::start(1, |_| true).await;
        let security = security("sasl.mechanism=PLAIN\nsasl.username=me\nsasl.password=x", &[]);
        let mut channel = Channel::open(&broker.at, &security).await.unwrap();
        while broker.messages().len() < 2 {
            channel.ask(&MetadataRequest::default().into()).await.unwrap();
        }
    });
}

#[test]
fn the_relay_renews_between_a_clients_requests() {
    run(async {
        let broker = FakeBroker::start(1, |count| count < 2).await;
        let security = security(&format!("{OAUTH}{MODULE} oauth.access.token=t0ken;"), &[]);
        let channel = Channel::open(&broker.at, &security).await.unwrap();
        let (tell, failure) = tokio::sync::oneshot::channel();
        let mut stream = relay::hand_over(channel, |cause| tell.send(cause).unwrap()).unwrap();

        // Requests go in threes, so that renewals meet responses in flight. The second renewal is refused.
        let mut answered = 0;
        'open: loop {
            let mut frames = BytesMut::new();
            for id in answered..answered + 3 {
                encode_request_frame(id, 9, "test", &MetadataRequest::default().into(), &mut frames).unwrap();
            }
            drop(stream.write_all(&frames).await);
            for _ in 0..3 {
                let Some(frame) = fakes::frame(&mut stream).await else { break 'open };
                assert_eq!(decode_response_frame(ApiKey::Metadata, 9, frame).unwrap().0, answered);
                answered += 1;
            }
        }

        assert!(answered > 0 && broker.messages().len() == 4, "{answered} {:?}", broker.messages());
        assert!(failure.await.unwrap().to_string().starts_with("the broker refused the token"));
    });
}
