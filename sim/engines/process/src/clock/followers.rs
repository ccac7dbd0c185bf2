//! Finds out whether a command obeys the shared clock.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;

use super::Waits;
use crate::sockets::{sockets_of, tcp_sockets};
use crate::tree::{Tree, procfs};

/// Judges only the processes that do the work, since wrappers and helpers may be built differently.
pub(crate) fn is_followed(tree: &mut Tree, waits: &Waits) -> bool {
    let sockets = tcp_sockets();
    let mut workers = tree.members();
    workers.retain(|&pid| sockets_of(pid).any(|inode| sockets.contains_key(&inode)));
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
