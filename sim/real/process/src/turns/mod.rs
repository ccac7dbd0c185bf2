//! Trial's side of `preload/turns`, the seeded scheduler, under which a program does the same in each run.
//!
//! A process runs only during a *turn*. Trial begins one by telling it the time. Its threads then run one at a time, each
//! until it waits, in an order that the seed decides. Once all wait, the process answers with its next deadline. Computing
//! takes no time on this clock, unless a thread is made to stall, and the caller may skip to any time.
//!
//! Processes share nothing, and their sockets lead only to Trial. So several can have a turn at once, one that gets no turns
//! is paused, and any can be killed between two turns.
//!
//! A broker gets the same working directory and variables in each run. A user's [`Service`] keeps its own, and gives up when
//! it needs anything outside the schedule.
//!
//! # Limits
//!
//! - It needs Linux and glibc, and covers what HotSpot, CPython, Node.js and librdkafka call. Any other wait, such as for a
//!   file lock, stops the whole process. The watchdog then names the thread.
//! - A thread loses the CPU only where it waits, reads the clock or unlocks a mutex of libc, and at the places of
//!   [`Scheduler::reach_own_code`]. So a race within one line of Java never happens.
//! - A program may see its real process id, real file times and the addresses of its stack.

mod cores;
mod folder;
mod service;
mod template;
mod watchdog;

use std::fs::File;
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::os::unix::fs::FileExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::thread;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use signal_hook::consts::SIGTERM;

pub use cores::SharedCore;
pub use folder::TurnFolder;
pub use service::Service;
pub use template::{Fork, Template};
pub use watchdog::Patience;
use watchdog::{LOOK_EVERY, Watchdog};

use crate::clock::SharedFile;
use crate::output::Backlog;
use crate::{Exit, Keeper, Launch, Line, Process, StartError};

const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/turns.so"));

/// The variable with the name of the program that is to take turns.
const PROGRAM: &str = "TRIAL_TURNS_PROGRAM";
/// A template gives this as the time of its next turn.
const IS_TEMPLATE: i64 = -1;
/// The number of looks, a millisecond apart, for a new process to load the library.
const LOOKS_AT_START: u32 = 60_000;
const OUTPUT_MAX: usize = 1 << 20;

/// The reason why a process cannot take turns. The messages follow its name.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe the variants")]
pub enum TurnError {
    #[error("did not start: {0}")]
    Start(#[from] StartError),
    #[error("cannot be given its turn: {0}")]
    Io(#[from] io::Error),
    #[error("did not load Trial's scheduler, which needs Linux with glibc")]
    NotLoaded,
    #[error("hangs: its thread {thread:?} waits in a call that Trial's scheduler cannot see")]
    Blocked { thread: String },
    #[error("hangs: its thread {thread:?} computes without end, so Trial's scheduler cannot run any other")]
    Spins { thread: String },
    #[error("was stopped: {why}")]
    GaveUp { why: String },
    #[error("was left in the middle of its work")]
    Abandoned,
}

/// A process that takes turns, whether it was started or forked.
pub trait Child {
    /// Returns the exit once it has ended.
    fn exit(&mut self) -> Option<Exit>;

    /// Sends SIGKILL and waits until it is gone, so its sockets are closed and its file locks are free.
    fn kill(&mut self);
}

/// Starts processes that take turns.
pub struct Scheduler {
    library: SharedFile,
    patience: Patience,
}

/// The turns of one process. Times are on its monotonic clock, which must be above zero and below three years.
pub struct Turns {
    /// The time at which it needs its next turn, if nothing arrives before.
    pub wake_at: Duration,
    /// A hash of the threads that have run so far, and of their times.
    pub schedule: u64,
    /// True once it has asked to become a [`Template`]. It takes no more turns then.
    pub is_template: bool,
    /// Picks the threads that are slow. In a broker these are whole pools, whose every wake-up comes late, or none if this is zero.
    pub starvation: u64,
    /// The longest time for which a slow thread of a [`Service`] stalls.
    pub stall_max: Duration,
    channel: UnixStream,
    /// Has the id of the thread that runs.
    holder: File,
    /// Gets the reason why the process, or another of its command, has given up.
    limit: File,
    output: File,
    kept_bytes: usize,
    backlog: Backlog,
    patience: Patience,
    seed: u64,
    signal: i32,
    count: u64,
    /// The core that its threads are bound to.
    core: Option<usize>,
}

impl Scheduler {
    /// The name under which each process sees its working directory.
    pub const HOME: &str = "/proc/self/cwd";
    /// Turns should begin at multiples of this. It divides the millisecond, at which a spinning thread's rest ends.
    pub const TICK: Duration = Duration::from_micros(50);

    /// Writes the library into `folder`.
    pub fn create(folder: &Path, patience: Patience) -> io::Result<Scheduler> {
        Ok(Scheduler { library: SharedFile::create(folder, "so", LIBRARY)?, patience })
    }

    /// Returns a hash of the library, for caches of what was made under it.
    pub fn fingerprint() -> u64 {
        let mut hasher = DefaultHasher::new();
        hasher.write(LIBRARY);
        hasher.finish()
    }

    /// Lets the threads of a service on the JVM or CPython stall in its own code too. That code then runs more slowly.
    pub fn reach_own_code(launch: &mut Launch) {
        // A JVM reads these last. Only one agent can set breakpoints, and a debugger ends the JVM if it comes second.
        const OPTIONS: &str = "_JAVA_OPTIONS";
        let mut options = launch.variable(OPTIONS).unwrap_or_default();
        options.push(" -agentlib:trial");
        launch.env.extend([(OPTIONS.into(), options), ("TRIAL_TURNS_OWN_CODE".into(), "1".into())]);
    }

    /// Starts a command in the parent of `folder`, and returns when it waits for its first turn. It may be a script
    /// that starts a program of its own name.
    pub fn start(
        &self,
        keeper: &Keeper,
        launch: &Launch,
        folder: &TurnFolder,
        seed: u64,
    ) -> Result<(Process, Turns), TurnError> {
        let meeting = Meeting::prepare(folder)?;
        let mut process = Process::start(keeper, &self.attached(launch), None)?;
        let turns = meeting.accept(&mut process, self.patience, seed, &|| false)?;
        Ok((process, turns))
    }

    /// Starts a user's command, and returns when its service waits for its first turn, or once `is_abandoned`.
    pub fn start_service(
        &self,
        keeper: &Keeper,
        (mut launch, service): (Launch, &Service),
        folder: &TurnFolder,
        seed: u64,
        is_abandoned: &dyn Fn() -> bool,
    ) -> Result<(Process, Turns), TurnError> {
        // The other libraries come first, so that they see the calls as the program has made them.
        launch.preload(&self.library.loadable_path());
        launch.env.extend([
            ("TRIAL_TURNS_FOLDER".into(), folder.real_path()?.into()),
            ("TRIAL_TURNS_ARGUMENTS".into(), service.pattern.clone()),
            (PROGRAM.into(), service.program.clone()),
        ]);

        let meeting = Meeting::prepare(folder)?;
        let mut process = Process::start(keeper, &launch, None)?;
        let turns = meeting.accept(&mut process, self.patience, seed, is_abandoned)?;
        Ok((process, turns))
    }

    /// Puts the library before the launch's own, to which it passes calls on. Inherited ones are left out.
    fn attached(&self, launch: &Launch) -> Launch {
        let mut libraries = self.library.loadable_path().into_os_string();
        if let Some((_, others)) = launch.env.iter().rfind(|(name, _)| name == "LD_PRELOAD") {
            libraries.extend([":".as_ref(), others.as_os_str()]);
        }
        let program = Path::new(&launch.program).file_name().unwrap_or_default().to_owned();

        let mut launch = launch.clone();
        launch.env.insert(0, (PROGRAM.into(), program));
        launch.env.push(("LD_PRELOAD".into(), libraries));
        launch
    }
}

impl Turns {
    /// Lets the process run. Its wall clock reads `now` plus `wall_offset_ns`. [`Turns::finish`] must follow.
    pub fn begin(&mut self, now: Duration, wall_offset_ns: i64) {
        self.count += 1;
        let signal = std::mem::take(&mut self.signal);
        let words = [
            now.as_nanos() as i64,
            wall_offset_ns,
            self.seed.cast_signed(),
            signal.into(),
            self.starvation.cast_signed(),
            self.stall_max.as_nanos() as i64,
        ];
        // This fails only if the process has ended, which the next read shows.
        self.channel.write_all(words.map(i64::to_ne_bytes).as_flattened()).ok();
    }

    /// Waits until all threads wait, or until the process is gone and has closed its sockets.
    pub fn finish(&mut self, process: &mut dyn Child) -> Result<(), TurnError> {
        self.finish_unless(process, &|| false)
    }

    /// The same, but it stops waiting once `is_abandoned`.
    pub fn finish_unless(
        &mut self,
        process: &mut dyn Child,
        is_abandoned: &dyn Fn() -> bool,
    ) -> Result<(), TurnError> {
        // A sleep in `read` would also be interrupted when the process takes our message. The read shows any error.
        poll(
            &mut [PollFd::new(&self.channel, PollFlags::IN)],
            Some(&Timespec { tv_sec: 0, tv_nsec: LOOK_EVERY.subsec_nanos().into() }),
        )
        .ok();

        let mut watchdog = Watchdog::new(self.patience);
        let mut words = [[0; 8]; 2];
        while let Err(error) = self.channel.read_exact(words.as_flattened_mut()) {
            if error.kind() != ErrorKind::WouldBlock && ends_soon(process) {
                self.wake_at = Duration::MAX;
                return self.check_limits();
            }
            if is_abandoned() {
                return Err(TurnError::Abandoned);
            }
            watchdog.look(self.holder()?)?;
        }

        let [wake_at, schedule] = words.map(i64::from_ne_bytes);
        self.is_template = wake_at == IS_TEMPLATE;
        self.wake_at = Duration::from_nanos(wake_at.max(0).cast_unsigned());
        self.schedule = schedule.cast_unsigned();
        Ok(())
    }

    /// Has the next turn begin with SIGTERM.
    pub fn terminate(&mut self) {
        self.signal = SIGTERM;
        self.wake_at = Duration::ZERO;
    }

    /// Takes the lines that the finished turns have written to stdout and stderr.
    pub fn take_lines(&mut self) -> io::Result<Vec<Line>> {
        let mut buffer = [0; 4096];
        while let length @ 1.. = self.output.read(&mut buffer)? {
            self.backlog.add(false, &buffer[..length]);
            self.kept_bytes += length;
        }

        // A process that logs in a loop must not fill the disk.
        if self.kept_bytes > OUTPUT_MAX {
            self.output.set_len(0)?;
            self.output.rewind()?;
            self.kept_bytes = 0;
        }
        Ok(self.backlog.take())
    }

    fn holder(&self) -> io::Result<i32> {
        let mut id = [0; 4];
        self.holder.read_exact_at(&mut id, 0)?;
        Ok(i32::from_ne_bytes(id))
    }

    /// Fails if a process of the command has met a limit of the library.
    pub fn check_limits(&self) -> Result<(), TurnError> {
        check_limits(&self.limit)
    }
}

fn check_limits(file: &File) -> Result<(), TurnError> {
    let mut bytes = [0; 256];
    let length = file.read_at(&mut bytes, 0)?;
    match String::from_utf8_lossy(&bytes[..length]).lines().next() {
        Some(why) => Err(TurnError::GaveUp { why: why.to_owned() }),
        None => Ok(()),
    }
}

/// Waits for as long as the watchdog does between two looks.
fn ends_soon(process: &mut dyn Child) -> bool {
    for _ in 0..LOOK_EVERY.as_millis() {
        if process.exit().is_some() {
            return true;
        }
        thread::sleep(Duration::from_millis(1));
    }
    false
}

impl Child for Process {
    fn exit(&mut self) -> Option<Exit> {
        Process::exit(self)
    }

    fn kill(&mut self) {
        Process::kill(self);
    }
}

/// The files that a new process looks for.
struct Meeting {
    listener: UnixListener,
    holder: File,
    limit: File,
    output: File,
}

impl Meeting {
    fn prepare(folder: &TurnFolder) -> io::Result<Meeting> {
        Ok(Meeting {
            listener: folder.listen("channel")?,
            holder: folder.create_file("holder", &[0; 4])?,
            limit: folder.create_file("limit", &[])?,
            output: folder.create_file("output", &[])?,
        })
    }

    fn accept(
        self,
        process: &mut dyn Child,
        patience: Patience,
        seed: u64,
        is_abandoned: &dyn Fn() -> bool,
    ) -> Result<Turns, TurnError> {
        let channel = self.await_channel(process, is_abandoned)?;
        channel.set_read_timeout(Some(LOOK_EVERY))?;

        Ok(Turns {
            wake_at: Duration::ZERO,
            schedule: 0,
            is_template: false,
            starvation: 0,
            stall_max: Duration::ZERO,
            channel,
            holder: self.holder,
            limit: self.limit,
            output: self.output,
            kept_bytes: 0,
            backlog: Backlog::default(),
            patience,
            seed,
            signal: 0,
            count: 0,
            core: None,
        })
    }

    fn await_channel(
        &self,
        process: &mut dyn Child,
        is_abandoned: &dyn Fn() -> bool,
    ) -> Result<UnixStream, TurnError> {
        for _ in 0..LOOKS_AT_START {
            let has_ended = process.exit().is_some();
            match self.listener.accept() {
                Ok((channel, _)) => return Ok(channel),
                Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error.into()),
                Err(_) if is_abandoned() => return Err(TurnError::Abandoned),
                Err(_) => check_limits(&self.limit)?,
            }
            if has_ended {
                break;
            }
            thread::sleep(Duration::from_millis(1));
        }
        Err(TurnError::NotLoaded)
    }
}
