//! Finds the TCP sockets of a process, through `/proc`.

use std::fs;

use trial_sorted::SortedMap;

/// Returns the TCP sockets of the machine by inode, each with its own port and the one that it is connected to, or 0.
pub(crate) fn tcp_sockets() -> SortedMap<u64, (u16, u16)> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|path| fs::read_to_string(path).unwrap_or_default());
    let socket = |row: &str| {
        let fields = Vec::from_iter(row.split_whitespace());
        let port = |index: usize| u16::from_str_radix(fields.get(index)?.rsplit_once(':')?.1, 16).ok();
        Some((fields.get(9)?.parse().ok()?, (port(1)?, port(2)?)))
    };
    tables.iter().flat_map(|table| table.lines()).filter_map(socket).collect()
}

/// Lists the inodes of a process's sockets, of any kind.
pub(crate) fn sockets_of(pid: i32) -> impl Iterator<Item = u64> {
    let descriptors = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    descriptors.filter_map(|entry| {
        let target = fs::read_link(entry.path()).ok()?;
        target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
    })
}
