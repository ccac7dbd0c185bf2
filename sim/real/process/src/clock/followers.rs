//! Finds out whether a command obeys the shared clock.

use std::fs;

use super::sections::Sections;
use super::{Waits, go};
use crate::sockets::{sockets_of, tcp_sockets};
use crate::tree::{Tree, procfs};

pub(crate) const ENDED: &str = "it ended before Trial could check its clock";

/// Judges only the processes that do the work, since wrappers and helpers may be built differently.
pub(crate) fn why_real_clock(tree: &mut Tree, waits: &Waits) -> Option<&'static str> {
    let mut workers = tree.members();
    // The machine's table of sockets is slow to read.
    if workers.len() > 1 {
        let sockets = tcp_sockets();
        workers.retain(|&pid| sockets_of(pid).any(|inode| sockets.contains_key(&inode)));
    }
    if workers.is_empty() {
        workers = tree.leaves();
    }

    // A process that has ended meanwhile has no say.
    let mut reasons = Vec::from_iter(workers.into_iter().map(|pid| (pid, obstacle(pid, waits))));
    reasons.retain(|&(pid, _)| procfs::status(pid).is_some_and(|status| status.state != b'Z'));
    if reasons.is_empty() { Some(ENDED) } else { reasons.into_iter().find_map(|(_, reason)| reason) }
}

pub(crate) fn has_go(tree: &mut Tree) -> bool {
    tree.members().into_iter().any(|pid| Sections::of(format!("/proc/{pid}/exe").as_ref()).is_go())
}

fn obstacle(pid: i32, waits: &Waits) -> Option<&'static str> {
    let maps = fs::read(format!("/proc/{pid}/maps")).unwrap_or_default();
    let maps = String::from_utf8_lossy(&maps);
    let has_table = waits.path().file_name().is_some_and(|table| maps.contains(&*table.to_string_lossy()));
    let program = Sections::of(format!("/proc/{pid}/exe").as_ref());

    if program.has_static_libc() {
        Some("it links libc statically, so it cannot load Trial's clock")
    } else if maps.contains(go::NAME) || (program.is_go() && (has_table || program.is_static())) {
        go::obstacle(&maps, waits)
    } else if has_table {
        None
    } else {
        Some(
            "it did not load Trial's clock, which needs a dynamically linked program and Trial's `LD_PRELOAD`",
        )
    }
}
