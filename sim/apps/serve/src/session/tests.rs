use bytes::Bytes;
use proptest::collection::vec;
use proptest::prelude::*;
use trial_node::{ConnId, Time};

use super::entry::{RecordedCheckpoint, SessionEntry, SessionOutcome};
use super::reader::{SessionReadError, SessionReader};
use super::writer::put;
use super::{Journal, MAGIC, VERSION};
use crate::command::{ControlCommand, FaultId};

fn order() -> impl Strategy<Value = ControlCommand> {
    prop_oneof![
        any::<String>().prop_map(ControlCommand::Fault),
        any::<u64>().prop_map(|id| ControlCommand::Heal(FaultId(id))),
        any::<u32>().prop_map(ControlCommand::AppExited),
        any::<u32>().prop_map(ControlCommand::RestartApp),
        Just(ControlCommand::HealAll),
        Just(ControlCommand::CancelManualFaults),
        Just(ControlCommand::EndSession),
    ]
}

fn entry() -> impl Strategy<Value = SessionEntry> {
    let at = any::<u64>().prop_map(Time);
    let conn = any::<u64>().prop_map(ConnId);
    let frame = vec(any::<u8>(), 0..300).prop_map(Bytes::from);
    prop_oneof![
        (at.clone(), conn.clone(), any::<u32>(), any::<u16>())
            .prop_map(|(at, conn, broker, port)| SessionEntry::Connect { at, conn, broker, port }),
        (at.clone(), conn.clone(), frame).prop_map(|(at, conn, frame)| SessionEntry::Request {
            at,
            conn,
            frame
        }),
        (at.clone(), conn).prop_map(|(at, conn)| SessionEntry::Close { at, conn }),
        (at.clone(), order()).prop_map(|(at, order)| SessionEntry::ControlCommand { at, order }),
        (any::<u64>(), at.clone(), any::<u128>())
            .prop_map(|(event, at, hash)| SessionEntry::Checkpoint(RecordedCheckpoint { event, at, hash })),
        at.prop_map(|at| SessionEntry::End { at }),
        (any::<u64>(), any::<u128>(), any::<bool>()).prop_map(
            |(events, hash, passed)| SessionEntry::Outcome(SessionOutcome { events, hash, passed })
        ),
    ]
}

/// Builds a session file. Also returns each entry's offset.
fn file(header: &str, entries: &[SessionEntry]) -> (Vec<u8>, Vec<usize>) {
    let mut out = [&MAGIC[..], &VERSION.to_be_bytes()].concat();
    let mut starts = Vec::new();
    for entry in std::iter::once(&SessionEntry::Header(header.to_owned())).chain(entries) {
        starts.push(out.len());
        put(entry.clone(), &mut Vec::new(), &mut out).expect("writing to memory succeeds");
    }
    (out, starts)
}

/// Returns the readable entries and the error that stopped reading, if any.
fn read(bytes: &[u8]) -> (Vec<SessionEntry>, Option<SessionReadError>) {
    let mut session = match SessionReader::open(bytes) {
        Ok(session) => session,
        Err(error) => return (Vec::new(), Some(error)),
    };
    let mut entries = vec![SessionEntry::Header(session.header().to_owned())];
    loop {
        match session.next() {
            Ok(Some(entry)) => entries.push(entry),
            Ok(None) => return (entries, None),
            Err(error) => return (entries, Some(error)),
        }
    }
}

proptest! {
    #[test]
    fn entries_round_trip(header in any::<String>(), entries in vec(entry(), 0..20)) {
        let (found, error) = read(&file(&header, &entries).0);
        prop_assert!(error.is_none(), "{error:?}");
        prop_assert_eq!(&found[0], &SessionEntry::Header(header));
        prop_assert_eq!(&found[1..], &entries[..]);
    }

    #[test]
    fn truncated_file_yields_all_complete_entries(
        entries in vec(entry(), 1..10),
        cut in any::<prop::sample::Index>(),
    ) {
        let (bytes, starts) = file("{}", &entries);
        let cut = cut.index(bytes.len());
        let (found, error) = read(&bytes[..cut]);
        let whole = starts.iter().skip(1).chain([&bytes.len()]).filter(|end| **end <= cut).count();
        prop_assert_eq!(found.len(), whole);
        let at_an_edge = whole > 0 && starts.contains(&cut);
        prop_assert_eq!(error.is_none(), at_an_edge);
        if let Some(SessionReadError::Damaged { offset, .. }) = error {
            let expected = if whole > 0 { starts[whole] } else { offset as usize };
            prop_assert_eq!(offset as usize, expected);
        }
    }

    #[test]
    fn bit_flips_are_detected(
        entries in vec(entry(), 1..10),
        place in any::<prop::sample::Index>(),
        bit in 0..8_u8,
    ) {
        let (mut bytes, starts) = file("{}", &entries);
        let place = place.index(bytes.len());
        bytes[place] ^= 1 << bit;
        let (found, error) = read(&bytes);
        prop_assert!(error.is_some());
        let intact = starts.iter().skip(1).chain([&bytes.len()]).filter(|end| **end <= place).count();
        prop_assert_eq!(found.len(), intact);
    }

    #[test]
    fn arbitrary_bytes_do_not_panic(bytes in vec(any::<u8>(), 0..200)) {
        let start = [&MAGIC[..], &VERSION.to_be_bytes()].concat();
        read(&bytes);
        read(&[start, bytes].concat());
    }
}

#[test]
fn invalid_files_have_distinct_errors() {
    let error = |bytes: &[u8]| read(bytes).1.expect("the input is invalid").to_string();
    assert_eq!(
        error(b"name = \"x\"\n"),
        "not a recorded session; `trial serve --record FILE` writes one, and `trial run` takes a scenario"
    );
    assert_eq!(
        error(b"TRIALSES\0\0\0\x09"),
        "unsupported session format version 9; replay it with the version of Trial that recorded it"
    );
    assert_eq!(error(b"TRIALSES\0\0\0\x01"), "damaged at byte 12: the file ends before its header");
    // A huge length must not cause an allocation.
    assert_eq!(
        error(b"TRIALSES\0\0\0\x01\xff\xff\xff\xff\0\0\0\0"),
        "damaged at byte 12: the entry's length is too large"
    );
}

#[test]
fn a_journal_is_a_file_that_can_be_read_as_it_grows() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let path = folder.path().join("session");
    let journal = Journal::create(&path, "{\"seed\":1}".to_owned()).expect("it can be made");
    let (found, error) = read(&std::fs::read(&path).expect("it is there"));
    assert_eq!((found, error.is_none()), (vec![SessionEntry::Header("{\"seed\":1}".to_owned())], true));
    let close = SessionEntry::Close { at: Time(5), conn: ConnId(7) };
    assert!(journal.put(vec![close.clone(), close.clone()]));
    journal.close().expect("it is written");
    assert_eq!(read(&std::fs::read(&path).expect("it is there")).0[1..], [close.clone(), close]);
}
