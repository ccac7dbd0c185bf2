//! Tests cluster inspection and connection error messages.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair,
    date_time_ymd,
};
use trial_node::Endpoint;
use trial_remote_cluster::{
    ClientProperties, ClusterAdmin, ClusterError, ClusterInfo, ConnectFailure, Security, TopicSpec, bootstrap,
};
use trial_serve::{BrokerListeners, TimeScale, Tls};
use trial_wire::ErrorCode;

use super::{TestCluster, TestServer, brokers};

fn inspect(bootstrap: &[Endpoint], security: &Security) -> Result<ClusterInfo, ClusterError> {
    Ok(ClusterAdmin::connect(bootstrap, security)?.info().clone())
}

fn at(address: SocketAddr) -> Endpoint {
    Endpoint::new(address.ip().to_string(), address.port())
}

fn security(properties: &str) -> Security {
    let read = ClientProperties::parse(Path::new("client.properties"), properties.as_bytes());
    read.expect("the properties are valid").security
}

/// Returns the reason a connection to `to` fails.
fn cause(to: SocketAddr, properties: &str) -> ConnectFailure {
    match inspect(&[at(to)], &security(properties)) {
        Err(ClusterError::Unreachable(errors)) => {
            assert_eq!(errors[0].to, at(to));
            errors[0].cause.clone()
        }
        other => panic!("{other:?}"),
    }
}

fn topic(name: &str, replication_factor: i16) -> TopicSpec {
    TopicSpec { name: name.to_owned(), partitions: 4, replication_factor, configs: Default::default() }
}

#[test]
fn admin_inspects_the_cluster_and_cleans_up() {
    let server = TestServer::start();
    let list: Vec<Endpoint> = server.addresses.iter().copied().map(at).collect();
    let mut admin = ClusterAdmin::connect(&list[1..2], &Security::default()).expect("it is a cluster");
    let seen = admin.info();
    assert_eq!((seen.cluster_id.as_str(), seen.software.to_string().as_str()), ("net-test", "Kafka 4.1"));
    assert_eq!(seen.brokers.iter().map(|broker| broker.endpoint.clone()).collect::<Vec<_>>(), list);
    assert_eq!(seen.topics, []);

    admin.create_topics(&[topic("a", 3), topic("b", 1)]).expect("there is room");
    let seen = inspect(&list, &Security::default()).expect("it is a cluster").topics;
    let seen: Vec<_> =
        seen.iter().map(|t| (t.name.as_str(), t.partitions, t.replicas, t.leaderless)).collect();
    assert_eq!(seen, [("a", 4, 3, 0), ("b", 4, 1, 0)]);
    let dirs = admin.log_dirs().expect("everything is allowed");
    assert_eq!(dirs.iter().map(|dir| dir.broker).collect::<Vec<_>>(), [1, 2, 3]);

    let refused = admin.create_topics(&[topic("c", 1), topic("d", 4)]).expect_err("there are three brokers");
    assert!(matches!(
        &refused,
        ClusterError::Refused { code: Some(ErrorCode::InvalidReplicationFactor), .. }
    ));
    let told = refused.to_string();
    assert!(
        told.starts_with("cannot create topic d: the cluster has 3 brokers; lower the replication factor"),
        "{told}"
    );
    let exists = admin.create_topics(&[topic("a", 1)]).expect_err("it exists").to_string();
    assert!(exists.starts_with("cannot create topic a: it already exists"), "{exists}");

    admin.delete_groups(&["nobody".to_owned()]).expect("there is nothing to do");
    assert_eq!(admin.groups(), Ok(vec![]));
    admin.delete_topics(&["a", "b", "c"].map(str::to_owned)).expect("the client owns them");
    let seen = inspect(&list, &Security::default()).expect("it is a cluster");
    assert_eq!(seen.topics, [], "not even the cluster's own topics came into being");
    server.end();
}

const LOGIN: &str =
    "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=alice\nsasl.password=secret\n";

/// A cluster that requires SASL, in which alice is denied by default.
fn private_cluster() -> TestCluster {
    let properties = [
        ("sasl.enabled.mechanisms", "PLAIN"),
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", "User:root"),
    ];
    TestCluster::with(&properties, &[("alice", "secret"), ("root", "secret")])
}

fn private_listeners() -> BrokerListeners {
    let clients = (1..=3).map(|id| Endpoint::new(format!("broker-{id}"), 9094)).collect();
    BrokerListeners { other_ports: vec![9092], ..BrokerListeners::open(clients) }
}

#[test]
fn auth_failures_report_the_reason() {
    let server = TestServer::at(private_listeners(), |server| {
        server.run(&mut private_cluster(), TimeScale::default()).expect("the cluster keeps running")
    });
    let to = server.addresses[0];
    let mechanisms = vec!["PLAIN".to_owned()];
    assert_eq!(cause(to, ""), ConnectFailure::SaslRequired(mechanisms.clone()));
    let scram = LOGIN.replace("PLAIN\n", "SCRAM-SHA-256\n");
    assert_eq!(cause(to, &scram), ConnectFailure::Mechanism("SCRAM-SHA-256".to_owned(), mechanisms));
    let wrong = cause(to, &LOGIN.replace("secret", "Secret")).to_string();
    assert!(
        wrong.starts_with("authentication failed for \"alice\"; check the user name, password"),
        "{wrong}"
    );
    assert!(!wrong.contains("Secret"), "{wrong}");

    let mut admin = ClusterAdmin::connect(&[at(to)], &security(LOGIN)).expect("alice is let in");
    let denied = admin.create_topics(&[topic("a", 1)]).expect_err("alice has no permissions").to_string();
    assert!(denied.starts_with("cannot create topic a: User:alice is not authorized; grant"), "{denied}");
    let denied = admin.log_dirs().expect_err("alice has no permissions").to_string();
    assert!(
        denied.starts_with("cannot check free disk space: User:alice is not authorized; grant"),
        "{denied}"
    );
    server.end();

    let open = TestServer::start();
    assert_eq!(cause(open.addresses[0], LOGIN), ConnectFailure::NoSasl);
    open.end();
}

/// Options for a TLS test cluster.
#[derive(Clone, Copy, Default)]
pub struct TlsOptions {
    pub expired: bool,
    /// Issue the certificate for this host instead of 127.0.0.1.
    pub name: Option<&'static str>,
    /// Put the host name only in the common name.
    pub common: bool,
    /// Use a self-signed CA certificate.
    pub own: bool,
    /// Require SASL, with root as a superuser.
    pub login: bool,
}

/// Starts a TLS cluster. Also returns the path of its CA certificate.
pub fn secured(folder: &Path, made: TlsOptions) -> (TestServer, String) {
    let key = || KeyPair::generate().expect("there is randomness");
    let mut params = CertificateParams::new(vec![]).expect("no names");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, key()).expect("it signs");
    let name = made.name.unwrap_or("127.0.0.1");
    let names = if made.common { vec![] } else { vec![name.to_owned()] };
    let mut params = CertificateParams::new(names).expect("they are names");
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    if made.expired {
        params.not_after = date_time_ymd(2020, 2, 29);
    }
    let key = key();
    let signed = match made.own {
        true => {
            params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            params.self_signed(&key)
        }
        false => params.signed_by(&key, &authority),
    };
    let signed = signed.expect("it signs").pem();
    let file = |name: &str| folder.join(name);
    std::fs::write(file("crt"), &signed).expect("it can be written");
    std::fs::write(file("key"), key.serialize_pem()).expect("it can be written");
    std::fs::write(file("ca"), if made.own { signed } else { authority.pem() }).expect("it can be written");
    let tls = Tls::open(&file("crt"), &file("key"), None).expect("the files are good");
    let broker_listeners = if made.login { private_listeners() } else { BrokerListeners::open(brokers()) };
    let server = TestServer::at(broker_listeners, move |server| {
        server.enable_tls(tls);
        let mut cluster = if made.login { private_cluster() } else { TestCluster::new() };
        server.run(&mut cluster, TimeScale::default()).expect("the cluster keeps running")
    });
    (server, format!("security.protocol=SSL\nssl.ca.location={}\n", file("ca").display()))
}

#[test]
fn certificate_verification_matches_java() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let told = |made: TlsOptions, more: &str| {
        let (server, trusting) = secured(folder.path(), made);
        let seen = inspect(&[at(server.addresses[0])], &security(&format!("{trusting}{more}")));
        server.end();
        seen.err().map(|error| error.to_string().split_once(": ").expect("an address is first").1.to_owned())
    };
    let any_name = "ssl.endpoint.identification.algorithm=\n";
    assert_eq!(told(TlsOptions::default(), ""), None);
    assert_eq!(told(TlsOptions { own: true, ..TlsOptions::default() }, ""), None);
    let expired = TlsOptions { expired: true, ..TlsOptions::default() };
    let expected = "the broker's certificate has expired (2020-02-29T00:00:00Z); renew it on the broker";
    assert_eq!(told(expired, ""), Some(expected.to_owned()));
    assert_eq!(told(TlsOptions { own: true, ..expired }, any_name), Some(expected.to_owned()));
    for common in [false, true] {
        let other = TlsOptions { name: Some("kafka.example"), common, ..TlsOptions::default() };
        let expected = "the broker's certificate is for kafka.example, not this address";
        assert!(told(other, "").is_some_and(|told| told.starts_with(expected)), "{:?}", told(other, ""));
        assert_eq!(told(other, any_name), None);
    }
}

#[test]
fn security_protocol_mismatch_is_diagnosed() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let (server, trusting) = secured(folder.path(), TlsOptions::default());
    let to = server.addresses[0];
    assert_eq!(cause(to, ""), ConnectFailure::TlsRequired);
    let nobody = include_str!("../../../../real/remote-cluster/src/store/samples/client.pem")
        .replace('\r', "")
        .replace('\n', " ");
    let untrusting = format!("security.protocol=SSL\nssl.ca.pem={nobody}\n");
    let untrusted = cause(to, &untrusting).to_string();
    assert!(
        untrusted
            .starts_with("the broker's certificate is signed by \"CN=rcgen self signed cert\", which is not"),
        "{untrusted}"
    );
    server.end();
    let plain = TestServer::start();
    assert_eq!(cause(plain.addresses[0], &trusting), ConnectFailure::NoTls);
    plain.end();
}

/// Starts a fake server that replies with `answer` and disconnects.
#[allow(clippy::disallowed_methods, reason = "the fake server needs its own thread")]
fn fake_server(answer: &'static [u8]) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = listener.local_addr().expect("it has one");
    std::thread::spawn(move || {
        // Runs until the test process exits.
        for stream in listener.incoming() {
            let mut stream = stream.expect("somebody connects");
            // Ignore clients that disconnect first.
            drop(stream.read(&mut [0; 1000]).and_then(|_| stream.write_all(answer)));
        }
    });
    address
}

#[test]
fn non_kafka_ports_are_diagnosed() {
    let told = |answer| cause(fake_server(answer), "").to_string();
    assert_eq!(
        told(b"HTTP/1.1 400 Bad Request\r\n\r\n"),
        "not a Kafka client port: it speaks HTTP; check the host and port"
    );
    assert!(told(b"220 mail.example ESMTP\r\n").contains("it sent \"220 mail.example ESMTP\""));
    assert!(told(b"\xff\xff\xff\xff").contains("it uses an unknown protocol"));
    assert!(told(b"").contains("closed the connection without responding"));
    let closed =
        TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).expect("a port is free");
    assert_eq!(cause(closed, ""), ConnectFailure::Refused);
    let unknown = inspect(&bootstrap("kafka..example").expect("it is an address"), &Security::default());
    let unknown = unknown.expect_err("there is no such host").to_string();
    assert!(unknown.starts_with("kafka..example:9092: cannot resolve the host name"), "{unknown}");
}

#[test]
fn unreachable_advertised_address_is_reported() {
    // The server only translates addresses of brokers it has listeners for.
    let server = TestServer::at(BrokerListeners::open(brokers()[..2].to_vec()), |server| {
        server.run(&mut TestCluster::new(), TimeScale::default()).expect("the cluster keeps running")
    });
    let told =
        inspect(&[at(server.addresses[0])], &Security::default()).expect_err("broker-3 is out of reach");
    let told = told.to_string();
    assert!(
        told.starts_with("cannot reach broker 3 at its advertised address broker-3:9092: cannot resolve"),
        "{told}"
    );
    assert!(told.contains("advertised.listeners"), "{told}");
    server.end();
}
