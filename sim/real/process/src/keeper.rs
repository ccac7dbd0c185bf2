//! The process between Trial and a command, which makes sure that the command's tree ends.

use std::ffi::OsString;
use std::io::{self, Read};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use rustix::process::{Signal, WaitOptions, WaitStatus};
use signal_hook::consts::{SIGCHLD, SIGHUP, SIGINT, SIGKILL, SIGQUIT, SIGTERM};

use crate::protocol::{self, Input, Notice, TERMINATE};
use crate::tree::Tree;
use crate::{Exit, Launch};

/// The command that starts a keeper: a program that calls [`keep`].
#[derive(Clone, Debug)]
pub struct Keeper {
    program: PathBuf,
    args: Vec<OsString>,
}

impl Keeper {
    /// The argument with which Trial's own binary is a keeper.
    pub const COMMAND: &str = "keeper";

    /// Returns the running program, which must call [`keep`] when it is given [`Keeper::COMMAND`].
    ///
    /// # Errors
    /// If the program's file is unknown.
    pub fn of_this_program() -> std::io::Result<Keeper> {
        Ok(Keeper::new(std::env::current_exe()?, vec![Keeper::COMMAND.into()]))
    }

    /// `program` must call [`keep`] when it is given `args`.
    pub fn new(program: PathBuf, args: Vec<OsString>) -> Keeper {
        Keeper { program, args }
    }

    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.args(&self.args);
        command
    }
}

/// The keeper's `main`. Runs the command that Trial sends, and returns when its whole tree has ended.
///
/// `args` are the arguments after those given to [`Keeper::new`]. Fails if Trial did not start this process.
pub fn keep(args: Vec<OsString>) -> io::Result<()> {
    let trial = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    if !args.is_empty() || trial.local_addr().is_err() {
        return Err(io::Error::other("only Trial itself starts a keeper; use `trial test` to run a command"));
    }

    detach()?;
    let child_signals = listen_for(&[SIGCHLD])?;
    let stop_signals = listen_for(&[SIGTERM, SIGINT, SIGHUP, SIGQUIT])?;

    let (launch, input) = protocol::read_launch(&trial)?;
    // `child` holds the command's stdin open.
    let child = match spawn(&launch, input) {
        Ok(child) => child,
        Err(error) => {
            let errno = error.raw_os_error().unwrap_or(Errno::INVAL.raw_os_error());
            return Notice::Failed { errno }.write(&trial);
        }
    };

    let pid = child.id().cast_signed();
    let mut ward = Ward::new(pid);
    let watched = Notice::Started { pid }
        .write(&trial)
        .and_then(|()| ward.watch(&trial, &child_signals, &stop_signals));
    let exit = ward.kill();

    // If Trial is gone, nobody is left to tell.
    match watched.and_then(|()| Notice::Ended(exit).write(&trial)) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

/// Leaves Trial's terminal and process group, so that signals meant for Trial spare the keeper.
fn detach() -> io::Result<()> {
    rustix::process::setsid()?;

    #[cfg(target_os = "linux")]
    {
        rustix::process::set_child_subreaper(Some(rustix::process::getpid()))?;
        // The name keeps the keeper out of `killall -9 trial`.
        rustix::thread::set_name(c"keeper")?;
    }
    Ok(())
}

/// Returns a socket that becomes readable when one of `signals` arrives.
fn listen_for(signals: &[i32]) -> io::Result<UnixStream> {
    let (reader, writer) = UnixStream::pair()?;
    for &signal in signals {
        signal_hook::low_level::pipe::register(signal, writer.try_clone()?)?;
    }
    Ok(reader)
}

fn spawn(launch: &Launch, input: Input) -> io::Result<Child> {
    let mut command = Command::new(&launch.program);
    command.args(&launch.args).envs(launch.env.iter().cloned());
    command.stdin(if input == Input::Silent { Stdio::piped() } else { Stdio::null() });
    if let Some(folder) = &launch.folder {
        command.current_dir(folder);
    }

    // A group of its own, so that a script's `kill 0` spares the keeper.
    command.process_group(0).spawn()
}

/// The command in a keeper's care.
struct Ward {
    pid: i32,
    tree: Tree,
    exit: Option<Exit>,
    /// Processes that got SIGTERM. They may finish even if the command's first process has ended.
    terminated: Vec<i32>,
}

impl Ward {
    fn new(pid: i32) -> Ward {
        let tree = Tree::new(std::process::id().cast_signed(), pid);
        Ward { pid, tree, exit: None, terminated: Vec::new() }
    }

    /// Returns when the command has ended or must be killed.
    fn watch(
        &mut self,
        mut trial: &UnixStream,
        mut children: &UnixStream,
        stop: &UnixStream,
    ) -> io::Result<()> {
        // Without a subreaper, no signal tells of an orphan's end.
        const RECHECK: Timespec = Timespec { tv_sec: 0, tv_nsec: 50_000_000 };

        while !self.has_ended() {
            let mut sources = [trial, children, stop].map(|socket| PollFd::new(socket, PollFlags::IN));
            match poll(&mut sources, self.exit.map(|_| &RECHECK)) {
                Ok(_) | Err(Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
            let [has_order, has_child, must_stop] = sources.map(|source| !source.revents().is_empty());

            if has_child && children.read(&mut [0; 64])? > 0 {
                self.reap();
            }
            if must_stop {
                break;
            }
            if has_order {
                let mut order = [0];
                if trial.read_exact(&mut order).is_err() || order != [TERMINATE] {
                    break;
                }
                self.terminated = self.tree.signal_each(Signal::TERM);
            }
        }
        Ok(())
    }

    fn has_ended(&mut self) -> bool {
        if self.exit.is_none() {
            return false;
        }
        self.terminated.is_empty() || !self.tree.members().iter().any(|pid| self.terminated.contains(pid))
    }

    /// Collects the children that have ended. Returns whether any are left.
    fn reap(&mut self) -> bool {
        loop {
            match rustix::process::wait(WaitOptions::NOHANG) {
                Ok(Some((pid, status))) => self.note_end(pid.as_raw_pid(), status),
                Ok(None) => return true,
                Err(_) => return false,
            }
        }
    }

    fn note_end(&mut self, pid: i32, status: WaitStatus) {
        let signal = Exit::Signal(status.terminating_signal().unwrap_or(SIGKILL));
        let exit = status.exit_status().map_or(signal, Exit::Code);

        // A wrapper that SIGTERM ended at once says nothing about how the program under it shut down.
        let is_telling = pid == self.pid || self.terminated.contains(&pid);
        let was_wrapper = self.exit == Some(Exit::Signal(SIGTERM));
        if is_telling && (was_wrapper || (pid == self.pid && self.exit.is_none())) {
            self.exit = Some(exit);
        }
    }

    /// Kills what is left of the tree, and waits until it is gone.
    fn kill(&mut self) -> Exit {
        // A scan can miss a process whose parent ends meanwhile. Children that many scans in a row cannot kill
        // belong to another user.
        const MISSES_MAX: u32 = 20;

        let mut misses = 0;
        while misses < MISSES_MAX {
            let has_hit = self.tree.kill();
            if !self.reap() && (cfg!(target_os = "linux") || !has_hit) {
                break;
            }
            misses = if has_hit { 0 } else { misses + 1 };
            std::thread::sleep(Duration::from_micros(500));
        }
        self.exit.unwrap_or(Exit::Signal(SIGKILL))
    }
}
