//! Settings and requests against a fake registry.

use std::path::Path;

use super::*;
use crate::ClientProperties;
use crate::login::tests::{FakeWeb, run};

/// `me:hunter/2`.
const LOGIN: &str = "authorization: Basic bWU6aHVudGVyLzI=\r\n";

fn open(properties: &str, urls: Option<&str>) -> Result<RemoteRegistry, String> {
    let file =
        ClientProperties::parse_in(&Default::default(), Path::new("c"), properties.as_bytes()).unwrap();
    assert!(file.rest.is_empty(), "no client gets the registry's properties");
    file.registry.open(urls).map(Option::unwrap).map_err(|error| error.to_string())
}

fn listing(_: usize, _: &str) -> (u16, String) {
    (200, "[]".to_owned())
}

/// Sends a request as a node does.
async fn relayed(registry: &RemoteRegistry, method: Method, target: &str) -> (u16, String) {
    let mut bytes = BytesMut::new();
    HttpRequest::new(method, target, "").encode(&mut bytes).unwrap();
    let mut stream = registry.relay();
    stream.write_all_buf(&mut bytes).await.unwrap();

    loop {
        stream.read_buf(&mut bytes).await.unwrap();
        if let Some(message) = http::split(&mut bytes).unwrap() {
            let response = HttpResponse::decode(&message).unwrap();
            return (response.status.as_u16(), String::from_utf8(response.body.to_vec()).unwrap());
        }
    }
}

#[test]
fn every_spelling_of_a_login_is_sent_with_the_path() {
    run(async {
        let web = FakeWeb::start(listing).await;
        let url = format!("{}/apis/ccompat/v7/", web.url);
        let plain = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=me\nsasl.password=hunter/2";
        for file in [
            format!("schema.registry.url={url}\nbasic.auth.user.info=me:hunter/2"),
            format!(
                "schema.registry.url={url}\nschema.registry.basic.auth.user.info=me:hunter/2\nbasic.auth.user.info=a:b"
            ),
            format!(
                "ksql.schema.registry.url={url}\nbasic.auth.credentials.source=user_info\nbasic.auth.user.info=me:hunter/2"
            ),
            format!("schema.registry.url={url}\nbasic.auth.credentials.source=SASL_INHERIT\n{plain}"),
            format!("schema.registry.url={}", url.replace("://", "://me:hunter%2F2@")),
            format!("schema.registry.url={}", url.replace("://", "://me:hunter/2@")),
        ] {
            let registry = open(&file, None).unwrap();
            assert_eq!(relayed(&registry, Method::GET, "/schemas/ids/1?a=b").await, (200, "[]".to_owned()));

            let request = web.take_requests().pop().unwrap();
            assert!(request.starts_with("GET /apis/ccompat/v7/schemas/ids/1?a=b "), "{request}");
            assert!(request.contains(LOGIN), "{file}: {request}");
        }
    });
}

#[test]
fn a_wrong_registry_is_a_lasting_error_without_the_login() {
    for (status, expected) in [
        (401, "it refuses the login (401 Unauthorized)"),
        (404, "this is no schema registry"),
        (200, "this is no schema registry"),
        (307, "which Trial does not follow"),
    ] {
        run(async {
            let web = FakeWeb::start(move |_, request| (status, request.to_owned())).await;
            let registry = open("basic.auth.user.info=me:hunter/2", Some(&web.url)).unwrap();

            let (status, body) = relayed(&registry, Method::GET, "/subjects").await;
            assert!(status == 424 && body.contains(expected) && !body.contains("bWU6"), "{status} {body}");
            assert_eq!(web.take_requests().len(), 1);
        });
    }
}

#[test]
fn the_next_url_takes_over_and_a_refusal_loses_the_password() {
    run(async {
        let failing =
            FakeWeb::start(|earlier, _| (if earlier == 0 { 200 } else { 503 }, "[]".to_owned())).await;
        let refusal = r#"{"error_code": 40901, "message": "no, hunter/2"}"#;
        let refusing = FakeWeb::start(move |_, _| (409, refusal.to_owned())).await;
        let urls = format!("{}, {}", failing.url, refusing.url);
        let registry = open("basic.auth.user.info=me:hunter/2", Some(&urls)).unwrap();

        for _ in 0..2 {
            let answer = relayed(&registry, Method::POST, "/subjects/a%2Db/versions").await;
            assert_eq!(answer, (409, r#"{"error_code":40901,"message":"no, [hidden]"}"#.to_owned()));
        }
        assert_eq!(failing.take_requests().len(), 2, "the probe, and one request");
        assert_eq!(Vec::from_iter(registry.changed_subjects()), ["a-b"]);
    });
}

#[test]
fn only_the_registrys_own_truststore_counts() {
    run(async {
        let [own, other] =
            [(); 2].map(|()| rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap());
        let web = FakeWeb::start_tls(&own, listing).await;
        let [own, other] = [own, other].map(|made| made.cert.pem().replace('\n', r"\n"));

        let trusting = open(&format!("schema.registry.ssl.ca.pem={own}"), Some(&web.url)).unwrap();
        assert_eq!(relayed(&trusting, Method::GET, "/subjects").await.0, 200);

        let file = format!("ssl.ca.pem={own}\nschema.registry.ssl.ca.pem={other}");
        let (status, body) = relayed(&open(&file, Some(&web.url)).unwrap(), Method::GET, "/subjects").await;
        assert!(status == 424 && body.contains("its certificate"), "{body}");
    });
}

#[test]
fn mistakes_have_their_lines_and_quote_no_password() {
    for (file, urls, expected) in [
        (
            "\nschema.registry.url=https://{{ SR_ENDPOINT }}",
            None,
            "c:2: schema.registry.url: this is no valid URL",
        ),
        ("", Some("ftp://me:s3@host"), "--registry: a URL with a login must start with"),
        ("", Some(" , "), "--registry: there is no URL"),
        ("basic.auth.user.info=s3", Some("http://host"), "c:1: basic.auth.user.info: write USER:PASSWORD"),
        ("basic.auth.user.info=me:s3", Some("host:443"), "c: with a login, the registry's URL must start"),
        ("basic.auth.userinfo=me:s3", Some("http://host"), "c:1: basic.auth.userinfo: this property is not"),
        ("bearer.auth.credentials.source=OAUTHBEARER", Some("http://host"), "only STATIC_TOKEN"),
    ] {
        let error = open(file, urls).unwrap_err();
        assert!(error.contains(expected) && !error.contains("s3"), "{error}");
    }

    assert_eq!(without_logins("https://me:a,b@/c@one/x, HTTP://two"), "https://(hidden)@one/x,HTTP://two");
}
