//! Finds out whether a command obeys the shared clock.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;

use super::Waits;
use crate::tree::{Tree, procfs};

/// Judges only the processes that do the work, since wrappers and helpers may be built differently.
pub(crate) fn is_followed(tree: &mut Tree, waits: &Waits) -> bool {
    let sockets = tcp_sockets();
    let mut workers = tree.members();
    workers.retain(|&pid| has_any(pid, &sockets));
    if workers.is_empty() {
        workers = tree.leaves();
    }

    // A process that has ended meanwhile has no say.
    let verdicts: Vec<bool> = workers.into_iter().filter_map(|pid| follows(pid, waits)).collect();
    !verdicts.is_empty() && !verdicts.contains(&false)
}

fn follows(pid: i32, waits: &Waits) -> Option<bool> {
    let maps = fs::read(format!("/proc/{pid}/maps")).unwrap_or_default();
    let table = waits.path().file_name()?.to_str()?;
    let has_library = String::from_utf8_lossy(&maps).contains(table);

    // With cgo, Go loads the library but still asks the kernel for the time.
    let sections = section_names(pid).unwrap_or_default();
    let is_go =
        sections.split(|&byte| byte == 0).any(|name| name == b".go.buildinfo" || name == b".gopclntab");

    procfs::status(pid).filter(|status| status.state != b'Z').map(|_| has_library && !is_go)
}

/// Returns the TCP sockets of the machine, spelled as the targets of links in `/proc/PID/fd`.
fn tcp_sockets() -> BTreeSet<String> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|path| fs::read_to_string(path).unwrap_or_default());
    let inodes =
        tables.iter().flat_map(|table| table.lines()).filter_map(|row| row.split_whitespace().nth(9));
    inodes.map(|inode| format!("socket:[{inode}]")).collect()
}

fn has_any(pid: i32, sockets: &BTreeSet<String>) -> bool {
    let descriptors = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    let mut targets = descriptors.filter_map(|entry| fs::read_link(entry.path()).ok());
    targets.any(|target| target.to_str().is_some_and(|target| sockets.contains(target)))
}

/// Reads the table of section names from a process's executable, a little-endian ELF64 file.
fn section_names(pid: i32) -> Option<Vec<u8>> {
    let file = File::open(format!("/proc/{pid}/exe")).ok()?;
    let number = |offset: u64, length: usize| {
        let mut bytes = [0; 8];
        file.read_exact_at(&mut bytes[..length], offset).ok().map(|()| u64::from_le_bytes(bytes))
    };

    let headers = number(0x28, 8)?;
    let header_size = number(0x3A, 2)?;
    let index = number(0x3E, 2)?;
    let header = headers.checked_add(index * header_size)?;

    let offset = number(header.checked_add(0x18)?, 8)?;
    let size = number(header.checked_add(0x20)?, 8)?;
    let mut names = vec![0; size.min(1 << 16) as usize];
    file.read_exact_at(&mut names, offset).ok()?;
    Some(names)
}
