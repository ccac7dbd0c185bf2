//! Raises this process's limit on open files.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use trial_commands::out::complain;

/// Limits on open files to ask for, in turn: Linux's usual ceiling, and macOS's `OPEN_MAX`. The hard limit of macOS
/// is "unlimited", which it may refuse as a soft limit.
const OPEN_FILES: [u64; 2] = [1 << 20, 10_240];

/// Raises the limit, or warns that many `things` will not fit.
pub fn raise_limit(things: &str) {
    if let Err(error) = raise(getrlimit(Resource::Nofile), |limit| setrlimit(Resource::Nofile, limit)) {
        complain!("warning: cannot raise the open file limit: {error}; for many {things}, raise ulimit -n");
    }
}

/// Raises the soft limit to the first of [`OPEN_FILES`] that `set` accepts. It never lowers the limit.
fn raise(limit: Rlimit, mut set: impl FnMut(Rlimit) -> rustix::io::Result<()>) -> rustix::io::Result<()> {
    let mut raise_to = |files: u64| {
        let files = files.min(limit.maximum.unwrap_or(u64::MAX));
        let is_higher = limit.current.is_some_and(|current| files > current);
        if is_higher { set(Rlimit { current: Some(files), ..limit }) } else { Ok(()) }
    };

    let [many, fewer] = OPEN_FILES;
    raise_to(many).or_else(|_| raise_to(fewer))
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn the_open_file_limit_rises_as_far_as_the_system_allows() {
        for (current, maximum, ceiling, expected) in [
            (1_024, Some(4_096), u64::MAX, Ok(4_096)),
            (256, None, u64::MAX, Ok(1 << 20)),
            (256, None, 24_576, Ok(10_240)),
            (20_000, None, 24_576, Ok(20_000)),
            (256, None, 256, Err(Errno::INVAL)),
        ] {
            let mut files = current;
            let raised = raise(Rlimit { current: Some(current), maximum }, |limit| {
                files = limit.current.filter(|asked| *asked <= ceiling).ok_or(Errno::INVAL)?;
                Ok(())
            });
            assert_eq!(raised.map(|()| files), expected);
        }
    }
}
