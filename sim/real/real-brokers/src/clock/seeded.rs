//! A clock that jumps from event to event, on which the world and the servers take turns.
//!
//! A server gets a turn at the first tick after a deadline of its threads, or after Trial has touched one of its sockets.
//!
//! Architecture invariant: Trial touches no socket or file of a server during a turn, and reads no real clock.

use std::io;
use std::path::Path;
use std::time::Duration;

use trial_node::{NodeId, Span, Time};
use trial_process::{
    Exit, Keeper, Launch, Line, Patience, Process, Scheduler, SharedCore, TurnError, TurnFolder, Turns,
};
use trial_sorted::SortedMap;
use trial_world::WorldConfig;

use crate::error::{BrokersError, Result, last_lines};
use crate::server::{COMMAND_PATIENCE, Server, Site};

pub(crate) const MILLISECOND: u64 = 1_000_000;
pub(crate) const TICK: u64 = Scheduler::TICK.as_nanos() as u64;
/// The servers' monotonic time at the start. Kafka takes a time of zero to be long ago.
pub(crate) const BOOT: u64 = 100_000_000 * MILLISECOND;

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
        keeper: &Keeper,
        launch: &Launch,
        site: &Site,
        seed: u64,
    ) -> Result<(Process, Turns)> {
        let folder = TurnFolder::open(&site.home)?;
        self.core.release();
        self.scheduler.start(keeper, launch, &folder, seed).map_err(|cause| failure(site, cause))
    }

    /// Runs Kafka's format tool, which writes the time into its records.
    pub fn format(&self, keeper: &Keeper, launch: &Launch, site: &Site) -> Result<()> {
        let (exit, lines) = self.run_alone(keeper, launch, site, COMMAND_PATIENCE)?;
        let Some(exit) = exit.filter(|exit| *exit != Exit::Code(0)) else { return Ok(()) };
        let last_lines = last_lines(lines.iter().map(|line| line.text.as_str()));
        Err(BrokersError::CommandFailed { task: "format", host: site.plan.host.clone(), exit, last_lines })
    }

    /// Runs a command that gets SIGTERM after `life`. It takes none of the cluster's time, and has the same seed in all runs.
    pub fn run_alone(
        &self,
        keeper: &Keeper,
        launch: &Launch,
        site: &Site,
        life: Duration,
    ) -> Result<(Option<Exit>, Vec<Line>)> {
        let (mut process, mut turns) = self.start(keeper, launch, site, 0)?;
        let mut now = Duration::from_nanos(BOOT);
        for limit in [now + life, now + life + COMMAND_PATIENCE] {
            while now < limit {
                turns.begin(now, usual_wall_offset());
                turns.finish(&mut process).map_err(|cause| failure(site, cause))?;
                now = turns.wake_at.max(now + Scheduler::TICK);
            }
            turns.terminate();
        }

        process.kill();
        Ok((process.exit(), turns.take_lines()?))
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
                turns.finish(process).map_err(|cause| failure(site, cause))?;
            }
        }
        Ok(true)
    }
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
