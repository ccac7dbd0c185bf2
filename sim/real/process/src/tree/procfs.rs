//! Reads processes and threads from Linux's `/proc`. Any of them may vanish at any moment.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::time::Duration;

use trial_sorted::{Sort, SortedMap};

use super::Status;

/// Brings `table` up to date. Reads only the rows of new processes and of orphans, since no other parent changes.
pub(super) fn update(table: &mut SortedMap<i32, Status>) {
    let mut pids = numbers_in("/proc");
    pids.stable_sort();
    let exists = |pid: &i32| pids.binary_search(pid).is_ok();
    table.retain(|pid, status| exists(pid) && (status.parent == 0 || exists(&status.parent)));

    for &pid in &pids {
        if !table.contains_key(&pid)
            && let Some(status) = status(pid)
        {
            table.insert(pid, status);
        }
    }
}

pub(crate) fn threads(pid: i32) -> Vec<i32> {
    numbers_in(&format!("/proc/{pid}/task"))
}

pub(crate) fn status(pid: i32) -> Option<Status> {
    read_status(&File::open(format!("/proc/{pid}/stat")).ok()?)
}

pub(crate) fn thread_status(pid: i32, thread: i32) -> Option<Status> {
    read_status(&open_thread(pid, thread)?)
}

pub(crate) fn open_thread(pid: i32, thread: i32) -> Option<File> {
    File::open(format!("/proc/{pid}/task/{thread}/stat")).ok()
}

/// Reads only the state from a `stat` file, which may stay open between calls.
pub(crate) fn read_state(file: &File) -> Option<u8> {
    // Enough for the id and a thread's name of 15 bytes.
    after_name(file, &mut [0; 32])?.first().copied()
}

fn read_status(file: &File) -> Option<Status> {
    const TICK: Duration = Duration::from_millis(10);

    let mut buffer = [0; 512];
    let text = str::from_utf8(after_name(file, &mut buffer)?).ok()?;
    let fields: Vec<&str> = text.split(' ').take(15).collect();
    let [state, parent, group, _, _, _, _, _, _, _, _, user, system, reaped_user, reaped_system] = fields[..]
    else {
        return None;
    };

    let time = |ticks: &str| TICK * ticks.parse().unwrap_or(0);
    Some(Status {
        parent: parent.parse().ok()?,
        group: group.parse().ok()?,
        state: state.bytes().next()?,
        own_cpu: time(user) + time(system),
        reaped_cpu: time(reaped_user) + time(reaped_system),
    })
}

/// The name stands in parentheses, and may itself contain any byte.
fn after_name<'a>(file: &File, buffer: &'a mut [u8]) -> Option<&'a [u8]> {
    let length = file.read_at(buffer, 0).ok()?;
    let end = buffer[..length].iter().rposition(|&byte| byte == b')')?;
    buffer.get(end + 2..length)
}

fn numbers_in(folder: &str) -> Vec<i32> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect()
}
