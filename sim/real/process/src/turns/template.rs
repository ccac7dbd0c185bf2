//! Forks a process that has done its slow start, so that many can begin from there.
//!
//! The process asks for this by opening the file `turns/fork`. It then never runs again, but that call returns in each of
//! its forks. A fork is a process of its own, with its own folder and seed. Nothing that it does reaches the template or
//! a later fork, so killing it leaves only its files.

use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::{Arc, Mutex, PoisonError};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Pid, Signal, kill_process};
use signal_hook::consts::SIGKILL;

use super::{Child, Meeting, Patience, TurnError, TurnFolder, Turns};
use crate::{Exit, Launch, Process};

/// The size of `request` in the library.
const REQUEST_BYTES: usize = 8 + 4 * 4096;

/// A process that waits to be forked. It ends when it and all its forks are dropped, or with Trial.
#[derive(Clone)]
pub struct Template {
    frozen: Arc<Mutex<Frozen>>,
    patience: Patience,
}

struct Frozen {
    channel: UnixStream,
    _process: Process,
}

/// A fork of a [`Template`]. Dropping it kills it.
pub struct Fork {
    template: Template,
    pid: Pid,
    /// A copy of the channel for its turns, which only its end closes.
    channel: Option<UnixStream>,
    exit: Option<Exit>,
}

impl Template {
    /// Takes over a process for which [`Turns::is_template`] has become true.
    pub fn new(process: Process, turns: Turns) -> io::Result<Template> {
        turns.channel.set_read_timeout(None)?;
        let frozen = Frozen { channel: turns.channel, _process: process };
        Ok(Template { frozen: Arc::new(Mutex::new(frozen)), patience: turns.patience })
    }

    /// Makes a fork, and returns when it waits for its first turn. Of the launch, it gets the working directory and
    /// the [`HostControls`](crate::HostControls). The time of its turns must not be before that of the template.
    pub fn fork(&self, launch: &Launch, folder: &TurnFolder, seed: u64) -> Result<(Fork, Turns), TurnError> {
        let mut text = Vec::from(launch.folder.as_deref().unwrap_or(".".as_ref()).as_os_str().as_bytes());
        for (name, value) in launch.env.iter().filter(|(name, _)| name.as_bytes().starts_with(b"TRIAL_")) {
            text.extend([b"\0", name.as_bytes(), b"=", value.as_bytes()].concat());
        }

        let meeting = Meeting::prepare(folder)?;
        let (pid, _) = self.ask(0, &text)?;
        let mut fork = Fork { template: self.clone(), pid, channel: None, exit: None };
        let turns = meeting.accept(&mut fork, self.patience, seed, &|| false)?;
        fork.channel = Some(turns.channel.try_clone()?);
        Ok((fork, turns))
    }

    /// Waits for the fork with the id `ended`, or makes one if that is zero. Returns its id and its exit status.
    fn ask(&self, ended: i32, text: &[u8]) -> io::Result<(Pid, i32)> {
        let mut request = [&i64::from(ended).to_ne_bytes(), text, b"\0\0"].concat();
        if request.len() > REQUEST_BYTES {
            return Err(io::Error::other("its paths are too long"));
        }
        request.resize(REQUEST_BYTES, 0);

        let mut words = [[0; 8]; 2];
        let mut frozen = self.frozen.lock().unwrap_or_else(PoisonError::into_inner);
        frozen.channel.write_all(&request)?;
        frozen.channel.read_exact(words.as_flattened_mut())?;

        let [id, status] = words.map(|word| i64::from_ne_bytes(word) as i32);
        let pid = Pid::from_raw(id.max(0)).ok_or_else(|| io::Error::from_raw_os_error(-id))?;
        Ok((pid, status))
    }
}

impl Fork {
    /// Waits until it is gone. Until then its id stays taken, so a signal cannot hit another process.
    fn reap(&mut self) {
        // It is killed when its template ends.
        let status = self.template.ask(self.pid.as_raw_pid(), &[]).map_or(SIGKILL, |(_, status)| status);
        let status = ExitStatus::from_raw(status);
        self.exit = status.code().map(Exit::Code).or(status.signal().map(Exit::Signal));
    }

    fn has_ended(&self) -> bool {
        match &self.channel {
            Some(channel) => has_hung_up(channel),
            None => crate::tree::procfs::status(self.pid.as_raw_pid()).is_none_or(|it| it.state == b'Z'),
        }
    }
}

impl Child for Fork {
    fn exit(&mut self) -> Option<Exit> {
        if self.exit.is_none() && self.has_ended() {
            self.reap();
        }
        self.exit
    }

    fn kill(&mut self) {
        if self.exit().is_none() {
            kill_process(self.pid, Signal::KILL).ok();
            self.reap();
        }
    }
}

impl Drop for Fork {
    fn drop(&mut self) {
        self.kill();
    }
}

fn has_hung_up(channel: &UnixStream) -> bool {
    let mut files = [PollFd::new(channel, PollFlags::empty())];
    poll(&mut files, Some(&Timespec::default())).is_ok() && files[0].revents().contains(PollFlags::HUP)
}
