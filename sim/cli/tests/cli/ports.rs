//! Tests that the real ports of `trial serve` follow the state of their brokers.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::harness::{Cluster, folder};

const PATIENCE: Duration = Duration::from_millis(500);

fn post(control: &str, path: &str, body: &str) {
    let mut socket = TcpStream::connect(control).unwrap();
    let headers = format!("Host: localhost\r\nConnection: close\r\nContent-Length: {}", body.len());
    write!(socket, "POST {path} HTTP/1.1\r\n{headers}\r\n\r\n{body}").unwrap();
    let mut answer = String::new();
    socket.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
}

fn ports(cluster: &Cluster) -> Vec<SocketAddr> {
    cluster.bootstrap.split(',').map(|address| address.parse().unwrap()).collect()
}

#[test]
fn a_killed_broker_refuses_and_an_unreachable_one_is_silent() {
    let cluster = Cluster::serve(&folder("ports-faults"), &["--control", "127.0.0.1:0"]);
    let (control, ports) = (cluster.control.as_deref().unwrap(), ports(&cluster));
    let failure = |port| TcpStream::connect_timeout(port, PATIENCE).err().map(|error| error.kind());

    for (fault, expected) in [
        (r#"{"kill": "broker-1"}"#, Some(ErrorKind::ConnectionRefused)),
        (r#"{"power_off": "broker-1"}"#, Some(ErrorKind::TimedOut)),
        (r#"{"partition": {"between": ["outside", "broker-1"]}}"#, Some(ErrorKind::TimedOut)),
        (r#"{"pause": "broker-1"}"#, None),
    ] {
        post(control, "/fault", fault);
        assert_eq!((failure(&ports[0]), failure(&ports[1])), (expected, None), "{fault}");
        post(control, "/heal", "");
        assert_eq!(failure(&ports[0]), None, "after {fault}");
    }
}

#[test]
fn a_connection_limit_that_was_set_at_run_time_is_enforced() {
    let folder = folder("ports-limit");
    let change = "[[admin]]\nat = \"4s\"\nbroker_config = { \"max.connections.per.ip\" = 1 }\n";
    std::fs::write(folder.join("s.toml"), format!("{}\n{change}", trial_scenarios::BARE)).unwrap();
    let cluster = Cluster::serve(&folder, &["s.toml"]);
    let connect = || TcpStream::connect(ports(&cluster)[0]).unwrap();
    let _first = connect();
    let is_closed = |mut second: TcpStream| {
        second.set_read_timeout(Some(PATIENCE)).unwrap();
        matches!(second.read(&mut [0]), Ok(0))
    };
    assert!((0..40).any(|_| is_closed(connect())));
}
