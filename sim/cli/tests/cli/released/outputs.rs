//! Checks that the JSON keys, files, columns, metrics, names and routes of 0.6.0 still exist. Its lists have every
//! line of those of 0.2.0 to 0.5.0.
//!
//! The archive's `commands.sh` has a function for each file in `lists`. It needs bash, Python and curl.

use std::fs::read_to_string;
use std::net::TcpListener;
use std::process::Command;

use trial_sorted::SortedSet;

use super::V0_6;
use crate::harness::{binary, text};

/// The script serves on the ports 31095 to 31098, and its list names them.
const PORTS: &str = "127.0.0.1:3109";

/// Returns a replacement for [`PORTS`] that leads to four free ports.
fn free_ports() -> String {
    let is_free = |start: &String| (5..=8).all(|digit| TcpListener::bind(format!("{start}{digit}")).is_ok());
    (3109..3200).map(|tens| format!("127.0.0.1:{tens}")).find(is_free).expect("some ports are free")
}

/// Checks that the script still prints every line of a list. New lines are welcome.
fn assert_still_listed(list: &str) {
    let folder = V0_6.unpack(list);
    // Probing binds the ports for a moment, which would get in the way of the one test that serves.
    let ports = if list == "control" { free_ports() } else { PORTS.to_owned() };
    let read = |file: &str| read_to_string(folder.join(file)).unwrap().replace(PORTS, &ports);

    // The script has one flag under a name that is gone.
    let commands = read("commands.sh").replace("list --kafka-faults", "list --kafka-bugs");
    let script = format!("{commands}\nlist_{list}");
    let mut bash = Command::new("bash");
    let output = bash.args(["-c", &script]).env("trial", binary()).current_dir(&folder).output().unwrap();
    let stdout = text(&output.stdout);

    let found: SortedSet<_> = stdout.lines().collect();
    let expected = read(&format!("lists/{list}.txt"));
    let missing: Vec<_> = expected.lines().filter(|line| !found.contains(line)).collect();
    assert_eq!(missing, [""; 0], "{}", text(&output.stderr));
}

macro_rules! lists {
    ($($list:ident),*) => {$(
        #[test]
        fn $list() {
            assert_still_listed(stringify!($list));
        }
    )*};
}

lists!(run, run_red, run_query, why, inspect, bench, compare, size, campaign, metrics, names, control);
