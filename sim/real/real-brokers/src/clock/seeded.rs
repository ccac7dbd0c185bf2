//! A clock that jumps from event to event, on which the world and the servers take turns.
//!
//! A server gets a turn at the first tick after a deadline of its threads, or after Trial has touched one of its sockets.
//!
//! Architecture invariant: Trial touches no socket or file of a server during a turn, and reads no real clock.
//!
//! If the brokers do not start under the scheduler, the run uses the real clock and has no trace hash. If a thread
//! later waits for 10 s in a call that the scheduler cannot see, or a broker computes for 60 s without waiting, the run
//! names the thread and exits with 2.
//!
//! Brokers have no TCP ports here, and of the environment they see only `JAVA_TOOL_OPTIONS`, `_JAVA_OPTIONS` and
//! `JDK_JAVA_OPTIONS`. After a pause, some of a broker's threads lag by up to 40 ms for 2 s, as on a machine that is
//! overloaded. The seed picks them.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use trial_node::{NodeId, Span, Time};
use trial_process::{
    Child, Exit, Keeper, Launch, Line, Patience, Scheduler, SharedCore, Template, TurnError, TurnFolder,
    Turns,
};
use trial_sorted::SortedMap;
use trial_world::WorldConfig;

use crate::error::{BrokersError, Result, last_lines};
use crate::server::{COMMAND_PATIENCE, Server, ServerProcess, Site};
use crate::template::write_command;

pub(crate) const MILLISECOND: u64 = 1_000_000;
pub(crate) const TICK: u64 = Scheduler::TICK.as_nanos() as u64;
/// The servers' monotonic time at the start. Kafka takes a time of zero to be long ago.
pub(crate) const BOOT: u64 = 100_000_000 * MILLISECOND;

/// The time that a template has for its warm-up, which ends before [`BOOT`].
const WARM_UP: Duration = Duration::from_secs(300);

/// The way in which a JVM comes to be.
#[derive(Clone, Copy)]
pub(crate) enum Origin<'a> {
    New(&'a Keeper),
    Fork(&'a Template),
}

/// Its fields are in nanoseconds of the servers' monotonic clock.
pub(crate) struct SeededClock {
    scheduler: Scheduler,
    core: SharedCore,
    now: u64,
    /// The reading at time zero.
    origin: u64,
    wall_offset: i64,
    /// The servers whose turn is now.
    due: Vec<NodeId>,
}

impl SeededClock {
    pub fn new(folder: &Path, shift: Span) -> io::Result<SeededClock> {
        Ok(SeededClock {
            scheduler: Scheduler::create(folder, Patience::default())?,
            core: SharedCore::default(),
            now: BOOT,
            origin: BOOT,
            wall_offset: usual_wall_offset() + shift.0.cast_signed(),
            due: Vec::new(),
        })
    }

    pub fn now(&self) -> Time {
        Time(self.now - self.origin)
    }

    /// The world's wall clock begins at a whole millisecond.
    pub fn restart(&mut self) {
        self.now = self.now.next_multiple_of(MILLISECOND);
        self.origin = self.now;
    }

    pub fn wall_start_ms(&self) -> i64 {
        (self.wall_offset + self.origin as i64) / MILLISECOND as i64
    }

    pub fn start(
        &self,
        origin: Origin<'_>,
        launch: &Launch,
        site: &Site,
        seed: u64,
    ) -> Result<(ServerProcess, Turns)> {
        let folder = TurnFolder::open(&site.home)?;
        self.core.release();

        let started = match origin {
            Origin::New(keeper) => {
                let started = self.scheduler.start(keeper, launch, &folder, seed);
                started.map(|(process, turns)| (ServerProcess::Started(Box::new(process)), turns))
            }
            Origin::Fork(template) => {
                write_command(launch, site)?;
                template.fork(launch, &folder, seed).map(|(fork, turns)| (ServerProcess::Forked(fork), turns))
            }
        };
        started.map_err(|cause| failure(site, cause))
    }

    /// Runs a command until it asks to be forked. It has the same seed and the same times in all runs.
    pub fn make_template(&self, keeper: &Keeper, launch: &Launch, site: &Site) -> Result<Template> {
        let started = self.scheduler.start(keeper, launch, &TurnFolder::open(&site.home)?, 0);
        let (mut process, mut turns) = started.map_err(|cause| failure(site, cause))?;

        let boot = Duration::from_nanos(BOOT);
        run_between(boot - WARM_UP..boot, &mut process, &mut turns).map_err(|cause| failure(site, cause))?;
        if turns.is_template {
            return Ok(Template::new(process, turns)?);
        }

        process.kill();
        let exit = process.exit().expect("it was killed");
        Err(command_failed("warm up a JVM for", site, exit, &turns.take_lines()?))
    }

    /// Runs Kafka's format tool, which writes the time into its records.
    pub fn format(&self, origin: Origin<'_>, launch: &Launch, site: &Site) -> Result<()> {
        let (exit, lines) = self.run_alone(origin, launch, site, COMMAND_PATIENCE)?;
        let Some(exit) = exit.filter(|exit| *exit != Exit::Code(0)) else { return Ok(()) };
        Err(command_failed("format", site, exit, &lines))
    }

    /// Runs a command that gets SIGTERM after `life`. It takes none of the cluster's time, and has the same seed in all runs.
    pub fn run_alone(
        &self,
        origin: Origin<'_>,
        launch: &Launch,
        site: &Site,
        life: Duration,
    ) -> Result<(Option<Exit>, Vec<Line>)> {
        let (mut process, mut turns) = self.start(origin, launch, site, 0)?;
        let mut now = Duration::from_nanos(BOOT);
        for limit in [now + life, now + life + COMMAND_PATIENCE] {
            now =
                run_between(now..limit, process.child(), &mut turns).map_err(|cause| failure(site, cause))?;
            turns.terminate();
        }

        process.child().kill();
        Ok((process.child().exit(), turns.take_lines()?))
    }

    /// Returns the time of the next turn, or `until` if that comes first.
    pub fn next_turn(&self, until: Time, servers: &SortedMap<NodeId, Server>) -> Time {
        let limit =
            if self.due.is_empty() { self.origin.saturating_add(until.0).max(self.now) } else { self.now };
        Time(
            servers.values().filter_map(|server| tick_of(server, self.now)).fold(limit, u64::min)
                - self.origin,
        )
    }

    /// Jumps there.
    pub fn proceed(&mut self, until: Time, servers: &SortedMap<NodeId, Server>) {
        let next = self.origin + self.next_turn(until, servers).0;
        let due = servers.iter().filter(|(_, server)| tick_of(server, self.now) == Some(next));
        self.due.extend(due.map(|(node, _)| *node));
        self.now = next;
    }

    /// Lets the servers run whose turn it is, all at once. Returns false if there were none.
    pub fn give_turns(&mut self, servers: &mut SortedMap<NodeId, Server>) -> Result<bool> {
        if self.due.is_empty() {
            return Ok(false);
        }

        // A fault of this instant comes first.
        self.due.retain(|node| servers[node].is_awake());
        for node in &self.due {
            if let Some(Server { turns: Some(turns), skew_ns, .. }) = servers.get_mut(node) {
                self.core.admit(turns);
                turns.begin(Duration::from_nanos(self.now), self.wall_offset.saturating_add(*skew_ns));
            }
        }
        for node in self.due.drain(..) {
            if let Some(Server { turns: Some(turns), process: Some(process), site, .. }) =
                servers.get_mut(&node)
            {
                turns.finish(process.child()).map_err(|cause| failure(site, cause))?;
            }
        }
        Ok(true)
    }
}

/// Gives a process all its turns in a range of time, and returns the time of the next.
fn run_between(
    times: Range<Duration>,
    process: &mut dyn Child,
    turns: &mut Turns,
) -> std::result::Result<Duration, TurnError> {
    let mut now = times.start;
    while now < times.end && !turns.is_template {
        turns.begin(now, usual_wall_offset());
        turns.finish(process)?;
        now = turns.wake_at.max(now + Scheduler::TICK);
    }
    Ok(now)
}

fn command_failed(task: &'static str, site: &Site, exit: Exit, lines: &[Line]) -> BrokersError {
    let last_lines = last_lines(lines.iter().map(|line| line.text.as_str()));
    BrokersError::CommandFailed { task, host: site.plan.host.clone(), exit, last_lines }
}

fn failure(site: &Site, cause: TurnError) -> BrokersError {
    BrokersError::Turn { host: site.plan.host.clone(), cause }
}

fn usual_wall_offset() -> i64 {
    WorldConfig::new(0).wall_start_ms * MILLISECOND as i64 - BOOT as i64
}

/// Returns the first tick after `now` at which a server needs a turn.
fn tick_of(server: &Server, now: u64) -> Option<u64> {
    let turns = server.turns.as_ref().filter(|_| !server.is_paused)?;
    u64::try_from(turns.wake_at.as_nanos()).ok()?.max(now + 1).checked_next_multiple_of(TICK)
}
