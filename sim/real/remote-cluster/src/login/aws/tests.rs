//! Every source of credentials here is a file, a command or a fake on 127.0.0.1. The environment is the test's
//! own, and the fake broker's name is not Amazon's, so no default address is ever asked.

use std::time::UNIX_EPOCH;

use super::*;
use crate::channel::Channel;
use crate::login::tests::{FakeBroker, FakeWeb, log_in, run, security};

const IAM: &str = "sasl.mechanism=AWS_MSK_IAM\n\
                   sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler\n\
                   sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required";
const REGION: (&str, &str) = ("AWS_REGION", "eu-west-1");
const KEYS: [(&str, &str); 3] =
    [("AWS_ACCESS_KEY_ID", "ENV"), ("AWS_SECRET_ACCESS_KEY", "hunter2"), ("AWS_SESSION_TOKEN", "sess/ion")];

/// The keys of AWS's Signature Version 4 test suite.
fn example(session: Option<&str>) -> Keys {
    let secret = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY".to_owned();
    Keys { id: "AKIDEXAMPLE".to_owned(), secret, session: session.map(str::to_owned) }
}

/// 2015-08-30T12:36:00Z, the time of that suite.
fn example_time() -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(1_440_938_160)
}

fn json(id: &str) -> String {
    format!(
        r#"{{"AccessKeyId":"{id}","SecretAccessKey":"s","Token":"t","Expiration":"2999-01-01T00:00:00+02:00"}}"#
    )
}

/// Logs in, and returns the id of the key that signed.
async fn signer(options: &str, variables: &[(&str, &str)]) -> Result<String, String> {
    let message = log_in(&security(&format!("{IAM} {options};"), &[variables, &[REGION]].concat())).await?;
    let fields: Value = serde_json::from_str(&message).unwrap();
    Ok(fields["x-amz-credential"].as_str().unwrap().split('/').next().unwrap().to_owned())
}

#[test]
fn signatures_match_awss_published_examples() {
    let life = Duration::from_secs(3600);
    let scope = Scope {
        host: "example.amazonaws.com",
        region: "us-east-1",
        service: "service",
        time: example_time(),
        life,
    };
    let signature = |keys: Keys, query: &[_]| {
        keys.presign(&scope, query).into_iter().find(|(name, _)| *name == "X-Amz-Signature").unwrap().1
    };

    // get-vanilla-query-order-key-case
    let ordered = signature(example(None), &[("Param2", "value2"), ("Param1", "value1")]);
    assert_eq!(ordered, "86012e2c9ad4d77369f5d81c11f75158aae4f895a085212cc6d3f923d300bed5");
    // get-vanilla-with-session-token
    let temporary =
        signature(example(Some("6e86291e8372ff2a2260956d9b8aae1d763fbf315fa00fa31553b73ebf194267")), &[]);
    assert_eq!(temporary, "7ff2b50b376cb4d151970630573d6291dc128cc5c2a12ffb237f73cc53f67b6c");
}

/// The signatures are botocore's for the same requests.
#[test]
fn both_mechanisms_send_the_signed_request() {
    let keys = example(Some("a/b+c="));
    let host = "b-1.demo.c2.kafka.eu-west-1.amazonaws.com";
    let expected = serde_json::json!({
        "version": "2020_10_22",
        "host": host,
        "user-agent": USER_AGENT,
        "action": "kafka-cluster:Connect",
        "x-amz-algorithm": "AWS4-HMAC-SHA256",
        "x-amz-credential": "AKIDEXAMPLE/20150830/eu-west-1/kafka-cluster/aws4_request",
        "x-amz-date": "20150830T123600Z",
        "x-amz-expires": "900",
        "x-amz-security-token": "a/b+c=",
        "x-amz-signedheaders": "host",
        "x-amz-signature": "c592a57e0f3335969b5eaf0e6d950235a868349c99c343ed3a1163d3081d4469",
    });
    assert_eq!(payload(&keys, host, "eu-west-1", example_time()).parse::<Value>().unwrap(), expected);

    let url = String::from_utf8(URL_SAFE_NO_PAD.decode(token(&keys, "eu-west-1", example_time())).unwrap())
        .unwrap();
    assert!(
        url.starts_with("https://kafka.eu-west-1.amazonaws.com/?Action=kafka-cluster%3AConnect&"),
        "{url}"
    );
    assert!(
        url.contains("&X-Amz-Signature=8e49a2501cf1513900aaf85b58450546a0155ab72555cc3cf6977d7e283fe472&"),
        "{url}"
    );
    assert!(url.contains("&X-Amz-Security-Token=a%2Fb%2Bc%3D&User-Agent=trial%2F"), "{url}");
}

#[test]
fn the_region_comes_from_the_brokers_name() {
    assert_eq!(region_of("b-1.us-east-1.c2.kafka.ap-southeast-2.amazonaws.com"), Some("ap-southeast-2"));
    assert_eq!(region_of("boot-x.c1.kafka-serverless.us-gov-west-1.amazonaws.com"), Some("us-gov-west-1"));
    assert_eq!(region_of("b-1.x.kafka.cn-north-1.amazonaws.com.cn"), Some("cn-north-1"));
    assert_eq!(region_of("my-kafka-1.example.com"), None);
    assert!(is_amazon("b-1.x.kafka.us-east-1.amazonaws.com") && !is_amazon("amazonaws.com.example"));
}

#[test]
fn missing_settings_name_the_way_out() {
    run(async {
        let error = signer("", &[]).await.unwrap_err();
        assert!(error.contains("aws configure export-credentials"), "{error}");
        let error = log_in(&security(&format!("{IAM};"), &KEYS)).await.unwrap_err();
        assert!(error.ends_with("set AWS_REGION"), "{error}");
    });
}

#[test]
fn a_refusal_shows_no_secret() {
    run(async {
        let oauth = "sasl.mechanism=OAUTHBEARER\nsasl.login.callback.handler.class=a.IAMOAuthBearerLoginCallbackHandler";
        for properties in [&format!("{IAM};"), oauth] {
            let broker = FakeBroker::start(0, |_| false).await;
            let security = security(properties, &[&KEYS[..], &[REGION]].concat());
            let error = Channel::open(&broker.at, &security).await.err().unwrap().to_string();
            assert!(error.contains("allows kafka-cluster:Connect") && error.contains("[hidden]"), "{error}");
            assert!(!error.contains("sess/ion") && !error.contains("aHR0c"), "{error}");
        }
    });
}

#[test]
fn profiles_and_roles_give_their_keys() {
    run(async {
        let sts = FakeWeb::start(|_, request| match request.contains("denied") {
            true => (
                403,
                "<E><Code>AccessDenied</Code><Message>not with &apos;w3b&apos;</Message></E>".to_owned(),
            ),
            false => {
                (200, "<R><AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>s</SecretAccessKey></R>".to_owned())
            }
        });
        let sts = sts.await;
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join(".aws");
        std::fs::create_dir(&folder).unwrap();
        let config = format!(
            "[profile tool]\r\ncredential_process = echo '{}'\r\n[profile admin]\nrole_arn = arn:admin # mine\n\
             s3 =\n  role_arn = nested\nsource_profile = tool\n[profile sso]\nsso_session = x\n\
             [profile circle]\nrole_arn = a\nsource_profile = circle\n",
            json("TOOL")
        );
        std::fs::write(folder.join("config"), config).unwrap();
        std::fs::write(
            folder.join("credentials"),
            "[default]\nAWS_ACCESS_KEY_ID=FILE\naws_secret_access_key = s",
        )
        .unwrap();
        let token = folder.join("token").display().to_string();
        std::fs::write(&token, "w3b").unwrap();

        let base = [("HOME", home.path().to_str().unwrap()), ("AWS_ENDPOINT_URL_STS", sts.url.as_str())];
        let signer = async |options, more: &[(&str, &str)]| signer(options, &[&base, more].concat()).await;
        assert_eq!(signer("", &[]).await.unwrap(), "FILE");
        assert_eq!(signer("", &KEYS).await.unwrap(), "ENV");
        assert_eq!(signer("", &[("AWS_PROFILE", "tool")]).await.unwrap(), "TOOL");
        assert_eq!(signer("awsProfileName=tool", &KEYS).await.unwrap(), "TOOL");
        assert!(signer("awsProfileName=typo", &KEYS).await.unwrap_err().contains("no profile \"typo\""));
        assert!(
            signer("awsProfileName=sso", &[]).await.unwrap_err().contains("export-credentials --profile sso")
        );
        assert!(signer("awsProfileName=circle", &[]).await.unwrap_err().contains("in a circle"));

        assert_eq!(signer("awsProfileName=admin", &[]).await.unwrap(), "ROLE");
        assert_eq!(
            signer("awsRoleArn=arn:a awsRoleExternalId=e awsStsRegion=us-west-2", &KEYS).await.unwrap(),
            "ROLE"
        );
        let web = |arn| [("AWS_WEB_IDENTITY_TOKEN_FILE", token.as_str()), ("AWS_ROLE_ARN", arn)];
        assert_eq!(signer("", &web("arn:pod")).await.unwrap(), "ROLE");

        let requests = sts.take_requests();
        assert!(requests[0].contains("RoleArn=arn%3Aadmin&") && requests[0].contains("Credential=TOOL"));
        assert!(requests[1].contains("&ExternalId=e&") && requests[1].contains("%2Fus-west-2%2Fsts%2F"));
        assert!(requests[2].contains("&WebIdentityToken=w3b&RoleArn=arn%3Apod"));
        let error = signer("", &web("denied")).await.unwrap_err();
        assert!(error.contains("(403 AccessDenied not with '[hidden]')"), "{error}");
    });
}

#[test]
fn containers_and_instances_give_their_keys() {
    run(async {
        let agent = FakeWeb::start(|_, request| {
            let has = |text| request.contains(text);
            match request.split(" HTTP").next().unwrap() {
                "GET /pod" if has("authorization: p0d") => (200, json("POD")),
                "PUT /latest/api/token" => (200, "s3ssion".to_owned()),
                "GET /latest/meta-data/iam/security-credentials/" if has("s3ssion") => {
                    (200, "web\n".to_owned())
                }
                "GET /latest/meta-data/iam/security-credentials/web" if has("s3ssion") => (200, json("EC2")),
                _ => (401, String::new()),
            }
        });
        let agent = agent.await;

        let url = format!("{}/pod", agent.url);
        let pod = [
            ("AWS_CONTAINER_CREDENTIALS_FULL_URI", url.as_str()),
            ("AWS_CONTAINER_AUTHORIZATION_TOKEN", "p0d"),
        ];
        assert_eq!(signer("", &pod).await.unwrap(), "POD");

        let instance = (remote::INSTANCE_ENDPOINT, agent.url.as_str());
        assert_eq!(signer("", &[instance]).await.unwrap(), "EC2");
        assert!(signer("", &[instance, ("AWS_EC2_METADATA_DISABLED", "true")]).await.is_err());
    });
}
