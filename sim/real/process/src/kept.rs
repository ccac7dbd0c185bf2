//! Trial's end of the connection to a keeper.

use std::io::{self, PipeReader, Write};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::Child;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::Errno;
use signal_hook::consts::SIGKILL;

use crate::output::Pipes;
use crate::protocol::{self, Input, Notice, TERMINATE};
use crate::tree::Tree;
use crate::{Exit, Keeper, Launch, StartError};

/// A command under a keeper. Dropping it kills the command's tree.
pub(crate) struct Kept {
    keeper: Child,
    socket: UnixStream,
    /// The command's first process, once it runs.
    pid: Option<i32>,
    exit: Option<Exit>,
}

impl Kept {
    pub(crate) fn start(keeper: &Keeper, launch: &Launch, input: Input) -> Result<(Kept, Pipes), StartError> {
        if let Some(folder) = launch.folder.as_ref().filter(|folder| !folder.join(".").is_dir()) {
            return Err(StartError::NoFolder { folder: folder.clone() });
        }

        let (mut kept, outputs) = Kept::spawn(keeper).map_err(StartError::Keeper)?;
        let pipes = Pipes::new(outputs, kept.socket.try_clone().map_err(StartError::Keeper)?);

        match protocol::write_launch(&kept.socket, launch, input).and_then(|()| Notice::read(&kept.socket)) {
            Ok(Notice::Started { pid }) => {
                // Any argument or variable may be a secret.
                tracing::debug!("process {pid} started: {}", launch.program.display());
                kept.pid = Some(pid);
                Ok((kept, pipes))
            }
            Ok(Notice::Failed { errno }) => Err(launch.explain(Errno::from_raw_os_error(errno))),
            Ok(Notice::Ended(_)) | Err(_) => {
                Err(StartError::Keeper(io::Error::other("it ended without a reply")))
            }
        }
    }

    fn spawn(keeper: &Keeper) -> io::Result<(Kept, [PipeReader; 2])> {
        let (socket, keeper_socket) = UnixStream::pair()?;
        let (stdout, stdout_writer) = io::pipe()?;
        let (stderr, stderr_writer) = io::pipe()?;

        let stdin = OwnedFd::from(keeper_socket);
        let keeper = keeper.command().stdin(stdin).stdout(stdout_writer).stderr(stderr_writer).spawn()?;
        Ok((Kept { keeper, socket, pid: None, exit: None }, [stdout, stderr]))
    }

    pub(crate) fn tree(&self) -> Tree {
        let keeper = self.keeper.id().cast_signed();
        Tree::new(keeper, self.pid.unwrap_or(keeper))
    }

    pub(crate) fn terminate(&mut self) {
        if self.exit.is_none() && self.socket.write_all(&[TERMINATE]).is_err() {
            self.kill();
        }
    }

    /// Never waits for the command.
    pub(crate) fn exit(&mut self) -> Option<Exit> {
        if self.exit.is_none() {
            let mut sources = [PollFd::new(&self.socket, PollFlags::IN)];
            if poll(&mut sources, Some(&Timespec::default())) == Ok(1) {
                self.kill();
            }
        }
        self.exit
    }

    /// Waits until the tree is gone. A command that had already ended keeps its exit.
    pub(crate) fn kill(&mut self) -> Exit {
        if let Some(exit) = self.exit {
            return exit;
        }

        // This fails only if the keeper has already closed its end.
        self.socket.shutdown(Shutdown::Write).ok();
        let exit = match Notice::read(&self.socket) {
            Ok(Notice::Ended(exit)) => exit,
            _ => {
                // Somebody killed the keeper. The process group still leads to most of the tree.
                self.tree().kill();
                Exit::Signal(SIGKILL)
            }
        };

        self.keeper.wait().ok();
        if let Some(pid) = self.pid {
            tracing::debug!("process {pid} {exit}");
        }
        *self.exit.insert(exit)
    }
}

impl Drop for Kept {
    fn drop(&mut self) {
        self.kill();
    }
}
