//! Finds the process of a command that does its work, so that the scheduler can pick it out in later starts.
//!
//! A command may be a script, `npm start` or a version manager's shim, and may run the same interpreter for a check or a
//! migration first. Those run as usual. So the service is known by its program and by its arguments.

use std::ffi::OsString;
use std::fs;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::Path;

use crate::sockets::{sockets_of, tcp_sockets};
use crate::tree::Tree;

/// Ends each word of the pattern, as in `preload/turns/start.c`.
const SEPARATOR: u8 = 0x1f;
/// Longer arguments are not compared, since Linux limits the size of a variable.
const WORD_BYTES_MAX: usize = 200;

const ENDED: &str = "it ended before Trial could look at its processes";

/// The process of a command that takes turns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    /// The name of its executable file.
    pub(super) program: OsString,
    /// Its arguments. An empty word stands for one that may differ between starts.
    pub(super) pattern: OsString,
}

impl Service {
    /// Describes a process. The arguments do not include the program's name. Those with a digit, as in a port or a number of
    /// an instance, may differ in a later start, and so may those that mention `scratch`.
    pub fn new<'a>(program: &Path, arguments: impl IntoIterator<Item = &'a [u8]>, scratch: &Path) -> Service {
        let scratch = scratch.as_os_str().as_bytes();
        let mut pattern = Vec::new();
        for word in arguments {
            let may_differ = word.iter().any(|byte| byte.is_ascii_digit() || *byte == SEPARATOR)
                || word.windows(scratch.len().max(1)).any(|part| part == scratch);
            if !may_differ && word.len() <= WORD_BYTES_MAX {
                pattern.extend(word);
            }
            pattern.push(SEPARATOR);
        }
        Service {
            program: program.file_name().unwrap_or_default().into(),
            pattern: OsString::from_vec(pattern),
        }
    }

    /// Finds the process that listens on one of `ports`, or is connected to one. The error says why the scheduler cannot hold it.
    pub(crate) fn find(tree: &mut Tree, ports: &[u16], scratch: &Path) -> Result<Service, &'static str> {
        let sockets = tcp_sockets();
        let is_ours = |inode: u64| {
            sockets.get(&inode).is_some_and(|(own, peer)| ports.contains(own) || ports.contains(peer))
        };
        let mut workers = tree.members();
        workers.retain(|&pid| sockets_of(pid).any(is_ours));
        if workers.is_empty() {
            workers = tree.leaves();
        }

        let pid = match workers[..] {
            [] => return Err(ENDED),
            [pid] => pid,
            _ => return Err("it works in several processes"),
        };
        let maps = fs::read(format!("/proc/{pid}/maps")).or(Err(ENDED))?;
        if String::from_utf8_lossy(&maps).contains("libcoreclr.so") {
            return Err("it runs on .NET");
        }

        let program = fs::read_link(format!("/proc/{pid}/exe")).or(Err(ENDED))?;
        let line = fs::read(format!("/proc/{pid}/cmdline")).or(Err(ENDED))?;
        let words = line.strip_suffix(&[0]).ok_or(ENDED)?.split(|byte| *byte == 0);
        Ok(Service::new(&program, words.skip(1), scratch))
    }
}
