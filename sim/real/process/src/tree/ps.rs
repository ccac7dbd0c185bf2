//! The table of processes on systems without Linux's `/proc`.

use std::process::{Command, Stdio};
use std::time::Duration;

use trial_sorted::SortedMap;

use super::Status;

/// Is empty if `ps` fails; signals then reach only the command's process group.
pub(super) fn table() -> SortedMap<i32, Status> {
    let mut command = Command::new("/bin/ps");
    command.args(["-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid=", "-o", "state=", "-o", "time="]);
    let output = command.env("LC_ALL", "C").stdin(Stdio::null()).output();
    let text = output.map(|output| output.stdout).unwrap_or_default();

    // The keeper's own run of `ps` is its child, but no part of the command.
    let own = std::process::id().cast_signed();
    let rows = String::from_utf8_lossy(&text).lines().filter_map(parse).collect::<SortedMap<_, _>>();
    let own_group = rows.get(&own).map(|status| status.group);
    rows.into_iter().filter(|(_, status)| Some(status.group) != own_group && status.state != b'Z').collect()
}

fn parse(line: &str) -> Option<(i32, Status)> {
    let mut fields = line.split_whitespace();
    let pid = fields.next()?.parse().ok()?;
    let parent = fields.next()?.parse().ok()?;
    let group = fields.next()?.parse().ok()?;
    let state = fields.next()?.bytes().next()?;

    let parts = fields.next()?.split(':');
    let seconds = parts.fold(0.0, |sum, part| sum * 60.0 + part.parse().unwrap_or(0.0));
    let own_cpu = Duration::try_from_secs_f64(seconds).unwrap_or_default();
    Some((pid, Status { parent, group, state, own_cpu, reaped_cpu: Duration::ZERO }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_a_row_of_macos() {
        let (pid, status) = parse("  512     1   510 Ss    61:02.50").unwrap();
        assert_eq!((pid, status.parent, status.group, status.state), (512, 1, 510, b'S'));
        assert_eq!(status.own_cpu, Duration::from_millis(3_662_500));
    }
}
