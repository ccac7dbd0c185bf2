use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::thread;

use trial_bench::session::Unattended;

use super::link::Connection;
use super::*;

fn rendezvous(timeout: Duration) -> Rendezvous {
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    Rendezvous { address, parts: 3, fingerprint: 7, timeout }
}

#[test]
fn a_leader_turns_strangers_away_and_notes_a_clock_that_is_off() {
    let place = rendezvous(Duration::from_secs(60));
    thread::scope(|scope| {
        let leader = scope.spawn(|| PartLinks::gather(place.clone(), "prefix", &Unattended));
        let other = Rendezvous { fingerprint: 8, ..place.clone() };
        assert!(matches!(Follower::join(&other, 1, &Unattended), Err(SplitError::OtherBenchmark)));
        TcpStream::connect(&place.address).unwrap().write_all(b"GET /metrics HTTP/1.1\r\n").unwrap();

        let (_second, prefix) = Follower::join(&place, 1, &Unattended).unwrap();
        assert_eq!(prefix, "prefix");

        let mut third = Connection::new(TcpStream::connect(&place.address).unwrap(), place.timeout).unwrap();
        third.write(&Hello { index: 2, parts: 3, fingerprint: 7 }).unwrap();
        third.read::<String>().unwrap();
        third.write(&(wall_ms() - 3_600_000)).unwrap();

        let notes = leader.join().unwrap().unwrap().into_notes();
        assert!(notes[0].starts_with("The clock of part 3 is") && notes[0].contains("behind"), "{notes:?}");
    });
}

#[test]
fn each_side_names_the_one_that_does_not_come() {
    let place = rendezvous(Duration::ZERO);
    let of_follower = Follower::join(&place, 1, &Unattended).err().unwrap().to_string();
    assert!(of_follower.starts_with(&format!("part 1 did not answer at {}", place.address)), "{of_follower}");
    assert!(
        matches!(PartLinks::gather(place, "", &Unattended), Err(SplitError::Missing(parts, _)) if parts == [1, 2])
    );
}
