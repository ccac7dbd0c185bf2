//! A running command, with all the processes that it starts.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rustix::process::Signal;
use trial_sorted::SortedSet;

use crate::activity::Activity;
use crate::clock::{self, Waits};
use crate::kept::Kept;
use crate::output::{Backlog, Pipes};
use crate::protocol::Input;
use crate::sockets::{sockets_of, tcp_sockets};
use crate::tree::{HAS_PROCFS, Tree};
use crate::{Exit, Keeper, Launch, Line, Service, SharedClock, StartError};

/// A running command, with all the processes that it starts. Dropping it kills them.
pub struct Process {
    kept: Kept,
    tree: Tree,
    activity: Activity,
    waits: Option<Waits>,
    why_real_clock: Option<&'static str>,
    output: Arc<Output>,
    /// `None` once the command has ended.
    reader: Option<JoinHandle<()>>,
    is_paused: bool,
    cpu_time: Duration,
    known_sockets: SortedSet<u64>,
}

impl Process {
    /// Starts a command away from the terminal, with a stdin that is open but silent.
    pub fn start(
        keeper: &Keeper,
        launch: &Launch,
        clock: Option<&SharedClock>,
    ) -> Result<Process, StartError> {
        let mut launch = launch.clone();
        let waits = clock.map(|clock| clock.attach(&mut launch)).transpose().map_err(StartError::Clock)?;
        let (kept, pipes) = Kept::start(keeper, &launch, Input::Silent)?;

        let output = Arc::new(Output::default());
        let shared = Arc::clone(&output);
        let reader = thread::Builder::new().name("output".into()).spawn(move || shared.collect(pipes));

        Ok(Process {
            tree: kept.tree(),
            kept,
            activity: Activity::default(),
            waits,
            why_real_clock: clock::UNSUPPORTED,
            output,
            reader: Some(reader.map_err(StartError::Keeper)?),
            is_paused: false,
            known_sockets: SortedSet::new(),
            cpu_time: Duration::ZERO,
        })
    }

    /// Sends SIGKILL to the whole tree and waits until it is gone, so its ports and file locks are free.
    pub fn kill(&mut self) {
        self.kept.kill();
        self.finish();
    }

    /// Sends SIGTERM to every process of the tree, as systemd does. A paused tree sees it when it resumes.
    ///
    /// [`Process::exit`] then waits for all of them. If the signal simply ends a wrapper, the exit is that of the
    /// program under it.
    pub fn terminate(&mut self) {
        self.kept.terminate();
    }

    /// Stops the whole tree with SIGSTOP, and waits until it stands still.
    pub fn pause(&mut self) {
        if self.exit().is_none() {
            self.tree.stop();
            self.is_paused = true;
        }
    }

    /// Continues the whole tree with SIGCONT.
    pub fn resume(&mut self) {
        if self.exit().is_none() {
            self.tree.signal_each(Signal::CONT);
            self.is_paused = false;
        }
    }

    /// Returns the exit once the command has ended and its leftover children are killed. Never waits for that.
    pub fn exit(&mut self) -> Option<Exit> {
        let exit = self.kept.exit()?;
        self.finish();
        Some(exit)
    }

    /// Takes the new lines of stdout and stderr. After the exit, these are all that remain.
    ///
    /// If more than 16 MiB pile up between two calls, one line that says so replaces the oldest.
    pub fn take_lines(&mut self) -> Vec<Line> {
        self.output.backlog().take()
    }

    /// The size of all output so far, including what was cut or dropped.
    pub fn output_bytes(&self) -> u64 {
        self.output.bytes.load(Ordering::Relaxed)
    }

    /// Tells whether the processes that do the work can obey the [`SharedClock`]. Scans `/proc`.
    ///
    /// These are the processes with a TCP socket or, if there are none, those without children.
    pub fn follows_clock(&mut self) -> bool {
        let has_ended = self.exit().is_some();
        let Some(waits) = &self.waits else { return false };

        self.why_real_clock =
            if has_ended { Some(clock::ENDED) } else { clock::why_real_clock(&mut self.tree, waits) };
        self.why_real_clock.is_none()
    }

    /// The reason why [`Process::follows_clock`] last returned false, as a lower-case clause.
    ///
    /// A command that was given no [`SharedClock`] has a reason only if this system has no such clock.
    pub fn why_real_clock(&self) -> Option<&'static str> {
        self.why_real_clock
    }

    /// Returns true if a Go program is among its processes. No [`WriteWatch`](crate::WriteWatch) sees that one.
    pub fn has_go(&mut self) -> bool {
        crate::clock::has_go(&mut self.tree)
    }

    /// Finds the process that uses these ports, for [`Scheduler::start_service`](crate::Scheduler::start_service). Scans `/proc`.
    ///
    /// # Errors
    /// The reason why the scheduler cannot hold it, as a lower-case clause.
    pub fn service(&mut self, ports: &[u16], scratch: &Path) -> Result<Service, &'static str> {
        Service::find(&mut self.tree, ports, scratch)
    }

    /// Tells whether a thread was seen to wait for a time on the real clock, although it has the [`SharedClock`].
    pub fn has_left_clock(&self) -> bool {
        self.waits.as_ref().is_some_and(Waits::has_real_wait)
    }

    /// Lists the ports to which the tree has opened TCP connections since the last call, apart from its own.
    /// Always empty without `/proc`. Peers only slow down the [`SharedClock`], which such systems lack.
    pub fn new_peer_ports(&mut self) -> Vec<u16> {
        if !HAS_PROCFS {
            return Vec::new();
        }

        let inodes = self.tree.members().into_iter().flat_map(sockets_of);
        let new = Vec::from_iter(inodes.filter(|inode| self.known_sockets.insert(*inode)));

        // The machine's table is slow to read.
        let sockets = if new.is_empty() { Default::default() } else { tcp_sockets() };
        let all = self.known_sockets.iter().filter_map(|inode| sockets.get(inode));
        let listening = Vec::from_iter(all.filter(|(_, peer)| *peer == 0).map(|(own, _)| *own));

        let new = new.iter().filter_map(|inode| sockets.get(inode));
        new.filter(|(own, peer)| !listening.contains(own) && !listening.contains(peer))
            .map(|(_, peer)| *peer)
            .collect()
    }

    /// Returns true if one of its processes has a TCP connection to one of these ports.
    pub fn is_connected_to(&mut self, ports: &[u16]) -> bool {
        let sockets = tcp_sockets();
        let mut inodes = self.tree.members().into_iter().flat_map(sockets_of);
        inodes.any(|inode| sockets.get(&inode).is_some_and(|(_, peer)| ports.contains(peer)))
    }

    /// Tells whether a thread runs, waits for a CPU or a disk, or has yet to notice that its timeout has passed.
    ///
    /// A call looks at the threads that ran lately and at 16 others in turn. So in a large process, it may take a
    /// few calls to notice a thread that wakes after a long rest. A paused or ended tree is never busy.
    pub fn is_busy(&mut self) -> bool {
        self.reader.is_some() && !self.is_paused && self.activity.is_busy(&mut self.tree, self.waits.as_mut())
    }

    /// The CPU time of the tree so far, in steps of 10 ms. After the exit, it stays at the last reading.
    pub fn cpu_time(&mut self) -> Duration {
        if self.reader.is_some() {
            self.cpu_time = self.cpu_time.max(self.tree.cpu_time());
        }
        self.cpu_time
    }

    fn finish(&mut self) {
        if let Some(reader) = self.reader.take() {
            reader.join().ok();
            self.activity = Activity::default();
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Filled by a thread of its own, so that a full pipe never blocks the command.
#[derive(Default)]
struct Output {
    backlog: Mutex<Backlog>,
    bytes: AtomicU64,
}

impl Output {
    fn collect(&self, pipes: Pipes) {
        pipes.pump(None, |is_error, bytes| {
            self.bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
            self.backlog().add(is_error, bytes);
            ControlFlow::Continue(())
        });
        self.backlog().finish();
    }

    fn backlog(&self) -> MutexGuard<'_, Backlog> {
        self.backlog.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
