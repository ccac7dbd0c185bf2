//! A clock that jumps from event to event, on which the world and the servers take turns.
//!
//! A server gets a turn at the first tick after a deadline of its threads, or after Trial has touched one of its sockets.
//!
//! Architecture invariant: Trial touches no socket or file of a server during a turn, and reads no real clock.

use std::io;
use std::path::Path;
use std::time::Duration;

use trial_node::{NodeId, Time};
use trial_process::{
    Exit, Keeper, Launch, Line, Patience, Process, Scheduler, SharedCore, TurnError, TurnFolder, Turns,
};
use trial_sorted::SortedMap;
use trial_world::WorldConfig;

use crate::error::{BrokersError, Result, last_lines};
use crate::server::{COMMAND_PATIENCE, Server, Site};

const MILLISECOND: u64 = 1_000_000;
const TICK: u64 = Scheduler::TICK.as_nanos() as u64;
/// The servers' monotonic time at the start. Kafka takes a time of zero to be long ago.
const BOOT: u64 = 100_000_000 * MILLISECOND;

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
    pub fn new(folder: &Path) -> io::Result<SeededClock> {
        Ok(SeededClock {
            scheduler: Scheduler::create(folder, Patience::default())?,
            core: SharedCore::default(),
            now: BOOT,
            origin: BOOT,
            wall_offset: WorldConfig::new(0).wall_start_ms * MILLISECOND as i64 - BOOT as i64,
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
                turns.begin(now, self.wall_offset);
                turns.finish(&mut process).map_err(|cause| failure(site, cause))?;
                now = turns.wake_at.max(now + Scheduler::TICK);
            }
            turns.terminate();
        }

        process.kill();
        Ok((process.exit(), turns.take_lines()?))
    }

    /// Jumps to the next turn, but not beyond `until`.
    pub fn proceed(&mut self, until: Time, servers: &SortedMap<NodeId, Server>) {
        if !self.due.is_empty() {
            return;
        }

        let mut next = self.origin.saturating_add(until.0).max(self.now);
        for (node, server) in servers {
            let Some(turns) = &server.turns else { continue };
            let wake_at = turns.wake_at.as_nanos();
            if server.is_paused || wake_at > u128::from(next) {
                continue;
            }

            let tick = (wake_at as u64).max(self.now + 1).next_multiple_of(TICK);
            if tick < next {
                next = tick;
                self.due.clear();
            }
            if tick == next {
                self.due.push(*node);
            }
        }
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
