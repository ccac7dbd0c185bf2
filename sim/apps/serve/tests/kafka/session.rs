//! Tests recording and replaying sessions.

use std::fs;

use trial_serve::session::{
    OnMismatch, ReplayError, Replayed, SessionEnding, SessionReadError, SessionReader, replay,
};

use super::control::ask;
use super::{TestCluster, TestServer, brokers, fetch, produce, values, with_topic};

/// Replays a session file on a new cluster.
fn run(bytes: &[u8]) -> (Result<Replayed, ReplayError<trial_world::WorldError>>, TestCluster) {
    let mut plain = TestCluster::new();
    let mut session = SessionReader::open(bytes).expect("it is a session");
    (replay(&mut session, &mut plain, &brokers(), OnMismatch::Stop), plain)
}

/// Records a session: a client produces and fetches, an operator kills and heals a broker, and one client
/// stays connected to the end.
fn session() -> Vec<u8> {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let file = folder.path().join("session");
    let server = TestServer::recorded(file.clone());
    let mut bystander = server.client(0);
    bystander.metadata("payments");
    let mut client = with_topic(&server, "orders");
    client.ask(9, produce("orders", -1, &["a", "b"]));
    client.send(9, &produce("orders", 0, &["c"]));
    assert_eq!(values(client.ask(12, fetch("orders", 1)))[..2], ["a", "b"]);
    assert_eq!(ask(server.control, "POST /fault", "", "broker-3").0, 200);
    assert_eq!(ask(server.control, "POST /fault", "", "broker-9").0, 400);
    drop(client);
    assert_eq!(ask(server.control, "POST /heal", "", "").0, 200);
    bystander.metadata("payments");
    server.end();
    fs::read(file).expect("it was written")
}

#[test]
fn replay_gives_the_same_hash() {
    let bytes = session();
    for _ in 0..3 {
        let (replayed, plain) = run(&bytes);
        let replayed = replayed.expect("it is the same cluster");
        let SessionEnding::Whole(outcome) = replayed.ending else { panic!("{:?}", replayed.ending) };
        assert_eq!(outcome, plain.outcome());
    }
}

#[test]
fn a_session_that_was_cut_short_runs_as_far_as_it_goes() {
    let bytes = session();
    let whole = run(&bytes).0.expect("it is the same cluster");
    // The outcome entry is 34 bytes; the end entry before it is 17.
    let (replayed, _) = run(&bytes[..bytes.len() - 34]);
    let replayed = replayed.expect("all inputs are there");
    assert!(matches!(replayed.ending, SessionEnding::Early), "{:?}", replayed.ending);
    assert_eq!(replayed.inputs, whole.inputs);
    let (replayed, _) = run(&bytes[..bytes.len() - 60]);
    let replayed = replayed.expect("the remaining entries are intact");
    assert!(
        matches!(replayed.ending, SessionEnding::Damaged(SessionReadError::Damaged { .. })),
        "{:?}",
        replayed.ending
    );
    assert!(replayed.inputs < whole.inputs);
}

/// Prefixes a payload with its length and checksum.
fn entry(payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).expect("it fits").to_be_bytes();
    [&length[..], &crc32c::crc32c(payload).to_be_bytes(), payload].concat()
}

#[test]
fn out_of_order_entries_are_reported_as_damage() {
    let bytes = session();
    let close = |at: u64| entry(&[&[4][..], &at.to_be_bytes(), &[0; 8]].concat());
    let whole = run(&bytes).0.expect("it is the same cluster").inputs;
    let before_the_outcome = &bytes[..bytes.len() - 34];
    for (kept, what) in [(&bytes[..], "an entry after"), (before_the_outcome, "an entry is older")] {
        let replayed = run(&[kept, &close(1)].concat()).0.expect("the remaining entries are intact");
        assert_eq!(replayed.inputs, whole);
        let SessionEnding::Damaged(SessionReadError::Damaged { offset, what: found }) = replayed.ending
        else {
            panic!("{:?}", replayed.ending)
        };
        assert_eq!(offset, kept.len() as u64);
        assert!(found.starts_with(what), "{found}");
    }
}
