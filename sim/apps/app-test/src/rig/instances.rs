//! Supervises the application's processes, and keeps each in step with its simulated host.

use std::io;
use std::net::TcpStream;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use trial_node::{Span, Time};
use trial_process::{Exit, Line, Process, Scheduler, WriteWatch};
use trial_real_brokers::Guest;
use trial_reports::app::{OutputLine, TryEvent};
use trial_runner::{AppOrder, ProcessAction};
use trial_scenarios::app_host;
use trial_serve::ControlCommand;

use super::access::Access;
use super::launch::Surroundings;
use super::pace::{Activity, Mark, Patience, Skipping};
use super::proxies::ServiceProxy;
use super::{Comeback, Oddity, Rig, turns, writes};
use crate::conduct::LONG_ABSENCE_MIN;
use crate::obstacle::Halt;
use crate::plan::Drive;
use crate::{Schedule, printed};

/// The time that a process gets after SIGTERM: 30 s, as in Kubernetes, where that can be skipped.
const SHUTDOWN: Patience = Patience::of(30, 10, 3_000);
/// The delay before the first restart after an exit.
const RESTART_SOON: Span = Span::from_secs(1);
/// The idle time after which a process that has not connected is taken to sleep.
const START_IDLE_MAX: Duration = Duration::from_secs(2);
/// The time between two readings of CPU time or of sockets.
pub(super) const READ_INTERVAL: Duration = Duration::from_millis(20);
/// The output of one process that counts as a flood, in bytes.
const FLOOD: u64 = 32 << 20;
/// The number of output lines that a try keeps.
const LINES_KEPT: usize = 300;
/// The size of the lines that it keeps besides under the scheduler, for their place between the requests.
const LOG_BYTES_MAX: usize = 32 << 20;
/// The frames that it keeps of each stack trace, once it has more lines than that.
const FRAMES_KEPT: usize = 20;
/// A JVM repeats the options that Trial gave it.
const JVM_GREETINGS: [&str; 2] = ["Picked up JAVA_TOOL_OPTIONS", "Picked up _JAVA_OPTIONS"];

/// One host of the application.
pub(super) struct Instance {
    /// The value of `INSTANCE`.
    pub number: u32,
    pub access: Access,
    pub proxies: Vec<ServiceProxy>,
    /// The port on which it may listen.
    pub port: u16,
    pub tmp: PathBuf,
    /// True if it should run whenever its host does.
    pub is_wanted: bool,
    pub running: Option<Running>,
    /// Set if it takes turns.
    pub guest: Option<Guest>,
    /// The count of all starts when its latest process began.
    pub start: usize,
    pub restart_at: Option<Time>,
}

/// A process, paused or not.
pub(super) struct Running {
    pub process: Process,
    pub writes: Option<WriteWatch>,
    pub started: Mark,
    pub is_paused: bool,
    /// Known once it is up.
    pub follows_clock: Option<bool>,
    pub is_listening: bool,
    pub port_tried: Instant,
    pub terminated: Option<Mark>,
    cpu: Duration,
    cpu_read: Instant,
    peers_read: Instant,
}

impl Rig<'_> {
    /// Starts an instance as `number`, and again whenever it exits.
    pub fn start(&mut self, instance: u32, number: u32) -> Result<(), Halt> {
        let slot = &mut self.instances[instance as usize];
        slot.number = number;
        slot.is_wanted = true;

        // A host that is down starts its process when it comes up.
        self.command(&ControlCommand::RestartApp(instance))?;
        if self.is_host_up(instance) { self.spawn(instance) } else { Ok(()) }
    }

    /// Sends SIGTERM to these instances and waits for their end. They stay down.
    pub fn stop(&mut self, instances: &[u32]) -> Result<(), Halt> {
        // The writes of a shutdown cannot be aimed at.
        self.count_writes();
        for &instance in instances {
            self.instances[instance as usize].is_wanted = false;
            self.follow(AppOrder { at: self.now(), instance, action: ProcessAction::Terminate })?;
        }
        self.wait_for_shutdowns()
    }

    /// Waits until every process that got SIGTERM has ended, by itself or by a kill.
    pub fn wait_for_shutdowns(&mut self) -> Result<(), Halt> {
        let is_ending = |running: &Running| running.terminated.is_some() && !running.is_paused;
        while self.instances.iter().any(|instance| instance.running.as_ref().is_some_and(is_ending)) {
            self.tick()?;
        }
        Ok(())
    }

    pub fn stop_all(&mut self) -> Result<(), Halt> {
        self.stop(&Vec::from_iter(self.live_instances().into_iter().map(|(instance, _)| instance)))
    }

    /// Kills an instance, which stays down.
    pub fn discard(&mut self, instance: u32) -> Result<(), Halt> {
        self.count_writes();
        self.instances[instance as usize].is_wanted = false;
        if self.reap(instance) {
            self.command(&ControlCommand::AppExited(instance)).map(drop)
        } else {
            Ok(())
        }
    }

    /// Lists the instances that run or will run again, with their numbers. Mocks run until the try is closed.
    pub fn live_instances(&self) -> Vec<(u32, u32)> {
        let all = (0..).zip(&self.instances);
        all.filter(|(index, it)| (it.is_wanted || it.running.is_some()) && !self.app_of(*index).is_mock)
            .map(|(index, it)| (index, it.number))
            .collect()
    }

    pub fn number_of(&self, instance: u32) -> u32 {
        self.instances[instance as usize].number
    }

    pub fn is_running(&self, instance: u32) -> bool {
        self.instances[instance as usize].running.is_some()
    }

    /// Does to a process what a fault did to its host.
    pub(super) fn follow(&mut self, AppOrder { at, instance, action }: AppOrder) -> Result<(), Halt> {
        if action == ProcessAction::Start {
            return if self.instances[instance as usize].is_wanted { self.spawn(instance) } else { Ok(()) };
        }

        let mark = self.mark();
        self.worked_at = mark.at;
        let Instance { running: Some(running), guest, .. } = &mut self.instances[instance as usize] else {
            return Ok(());
        };

        let what = match action {
            ProcessAction::Kill | ProcessAction::Start => {
                self.reap(instance);
                if self.seen.committed_at_kill.is_none() {
                    self.seen.committed_at_kill = Some(self.reading().committed());
                }
                "was killed"
            }
            ProcessAction::Terminate => {
                running.terminated.get_or_insert(mark);
                guest.as_mut().map_or_else(|| running.process.terminate(), Guest::terminate);
                "got SIGTERM"
            }
            ProcessAction::Pause => {
                running.is_paused = true;
                // One that takes turns simply gets none.
                if guest.is_none() {
                    running.process.pause();
                }
                "was frozen"
            }
            ProcessAction::Resume => {
                running.is_paused = false;
                if guest.is_none() {
                    running.process.resume();
                }
                self.seen.comebacks.push(Comeback { at_ns: at.0, instance, is_start: false });
                "woke up"
            }
        };

        self.seen.events.push(TryEvent { at_ns: at.0, what: format!("{} {what}", self.who(instance)) });
        Ok(())
    }

    /// Collects output, notices exits and restarts what has exited.
    pub(super) fn supervise(&mut self) -> Result<(), Halt> {
        for instance in 0..self.instances.len() as u32 {
            let now = self.now();
            let slot = &mut self.instances[instance as usize];
            if slot.restart_at.take_if(|at| *at <= now).is_some() && slot.is_wanted {
                self.command(&ControlCommand::RestartApp(instance))?;
                continue;
            }

            let Some(running) = &mut slot.running else { continue };
            if running.process.has_left_clock() {
                self.oversight.brakes.has_left_clock.store(true, Ordering::Relaxed);
                return Err(Halt::Stopped);
            }

            slot.guest.iter().try_for_each(Guest::check_limits).map_err(turns::halt)?;
            let exit = running.process.exit();
            let lines = running.process.take_lines();
            let is_flood = running.process.output_bytes() > FLOOD;
            let terminated = running.terminated.filter(|_| !running.is_paused);
            if running.peers_read.elapsed() >= READ_INTERVAL {
                self.read_peers(instance);
            }
            self.keep_lines(instance, lines);

            self.look_if_up(instance);
            if is_flood {
                self.notice(Oddity::Floods);
            }
            if let Some(exit) = exit {
                self.exited(instance, exit)?;
            } else if terminated.is_some_and(|since| self.is_over(SHUTDOWN, since)) {
                self.notice(Oddity::IgnoresSigterm);
                self.reap(instance);
                self.after_end(instance, "was killed, because it did not end after SIGTERM")?;
            }
        }
        Ok(())
    }

    /// Notes where an instance connects to. Only the first free run looks.
    fn read_peers(&mut self, instance: u32) {
        let Instance { running: Some(running), guest: None, .. } = &mut self.instances[instance as usize]
        else {
            return;
        };
        if self.baseline.is_some() {
            return;
        }

        running.peers_read = Instant::now();
        self.seen.cpu_time = self.seen.cpu_time.max(running.process.cpu_time());
        let is_foreign = |port: &u16| !self.ports.contains(port) && !self.app_ports.contains(port);
        let peers = running.process.new_peer_ports();
        self.seen.has_foreign_peer |= peers.iter().any(is_foreign);
        self.seen.has_other_peers |= self.seen.has_foreign_peer;
        self.seen.has_own_connection |= peers.iter().any(|port| self.ports.contains(port));
        self.seen.peer_ports.extend(peers);
    }

    /// Returns the state of all instances, and the skips that suit those that run.
    pub(super) fn activity(&mut self) -> (Activity, Skipping) {
        let fair = self.pace.fair;
        let mut activity = Activity::Absent;
        let mut skipping = Skipping::Full;

        let all = self.instances.iter_mut().filter_map(|instance| instance.running.as_mut());
        for running in all.filter(|running| !running.is_paused) {
            let sleeps = self.pace.shared.is_some() && fair - running.started.fair > START_IDLE_MAX;
            skipping = skipping.min(match running.follows_clock {
                Some(true) if !self.seen.has_other_peers => Skipping::Full,
                Some(true) => Skipping::Slow,
                None if sleeps => Skipping::Slow,
                _ => Skipping::None,
            });

            activity = match (activity, running.process.is_busy()) {
                (Activity::Busy(cpu), _) => Activity::Busy(cpu),
                (_, true) => Activity::Busy(running.new_cpu()),
                (_, false) => Activity::Idle,
            };
        }
        (activity, skipping)
    }

    fn spawn(&mut self, instance: u32) -> Result<(), Halt> {
        let slot = &self.instances[instance as usize];
        if slot.running.is_some() {
            return Ok(());
        }
        let surroundings = Surroundings { is_proxied: true, ..self.surroundings(instance) };
        let mut launch = surroundings.instance(slot.number, &slot.tmp).map_err(Halt::Blocked)?;
        let writes = match self.watches_writes {
            true => {
                WriteWatch::attach(&mut launch, self.scratch.path(), &self.ports).map_err(writes::unusable)?
            }
            false => None,
        };
        if self.stalls_in_own_code {
            Scheduler::reach_own_code(&mut launch);
        }
        if self.is_repetition {
            launch
                .env
                .push(("TRIAL_REPETITION".into(), "This variable only makes the environment larger.".into()));
        }

        let (app, brakes) = (self.cluster.apps[instance as usize], self.oversight.brakes);
        let process = match (&mut self.instances[instance as usize].guest, &self.plan.schedule) {
            (Some(guest), Schedule::On(scouted)) => guest
                .start_service(&self.plan.keeper, launch, &scouted.services[app], &|| brakes.are_on())
                .map_err(turns::halt)?,
            _ => Process::start(&self.plan.keeper, &launch, self.pace.shared.as_ref())
                .map_err(Halt::because)?,
        };

        let running = Running {
            process,
            writes,
            is_listening: false,
            port_tried: Instant::now(),
            started: self.mark(),
            is_paused: false,
            follows_clock: None,
            terminated: None,
            cpu: Duration::ZERO,
            cpu_read: Instant::now(),
            peers_read: Instant::now(),
        };
        self.instances[instance as usize].running = Some(running);
        self.worked_at = self.now();
        self.cluster.conducts[app].process_started();
        self.cluster.waits.process_started(instance);
        self.seen.starts += 1;
        self.instances[instance as usize].start = self.seen.starts;
        self.seen.comebacks.push(Comeback { at_ns: self.now().0, instance, is_start: true });
        self.event(format!("{} started", self.who(instance)));
        Ok(())
    }

    /// Kills what is left of an instance's processes, and keeps their last lines. Returns false if it had none.
    fn reap(&mut self, instance: u32) -> bool {
        let Some(mut running) = self.instances[instance as usize].running.take() else { return false };
        running.process.kill();
        self.keep_lines(instance, running.process.take_lines());
        true
    }

    fn exited(&mut self, instance: u32, exit: Exit) -> Result<(), Halt> {
        // Its last requests may still be in the sockets.
        while !self.plan.takes_turns()
            && self.exchange(Duration::from_millis(5))?
            && self.cluster.senders.contains(&instance)
        {
            self.cluster.senders.clear();
        }
        let Some(running) = &self.instances[instance as usize].running else { return Ok(()) };
        let is_unasked = running.terminated.is_none();
        let started = running.started.at;
        if is_unasked {
            self.count_writes();
            self.seen.exits.push((instance, exit));
        }
        self.reap(instance);
        if is_unasked {
            let is_own = |line: &&OutputLine| line.host == app_host(instance) && line.at_ns >= started.0;
            let lines = Vec::from_iter(self.seen.output.iter().filter(is_own).cloned());
            self.seen.last_words = printed::last_words(&lines);
        }

        // A producer that ends well has sent all that it had.
        if self.plan.drive() == Drive::Itself && is_unasked && exit == Exit::Code(0) {
            self.instances[instance as usize].is_wanted = false;
        }
        self.after_end(instance, &exit.to_string())
    }

    fn after_end(&mut self, instance: u32, how: &str) -> Result<(), Halt> {
        self.event(format!("{} {how}", self.who(instance)));

        // Each start costs real time, so an instance that keeps failing waits longer, as under any supervisor.
        let is_soon = self.is_fast() && self.seen.exits.len() <= 1;
        let delay = if is_soon { RESTART_SOON } else { self.plan.timing.bounded(LONG_ABSENCE_MIN) };
        self.instances[instance as usize].restart_at = Some(self.now() + delay);
        self.command(&ControlCommand::AppExited(instance)).map(drop)
    }

    pub(super) fn keep_lines(&mut self, instance: u32, lines: Vec<Line>) {
        if lines.is_empty() {
            return;
        }

        if self.plan.drive() == Drive::Itself {
            // A kill may cut an id in two.
            for line in lines.iter().filter(|line| line.is_whole) {
                self.seen.reports.read(&line.text, self.instances[instance as usize].start);
            }
        }

        if let Some(reaction) = self.cluster.reactions.last_mut() {
            lines.iter().take(LINES_KEPT).for_each(|line| reaction.line(&line.text));
        }

        let at_ns = self.now().0;
        let output = &mut self.seen.output;
        let known = output.len();

        let kept = lines.into_iter().filter(|line| !JVM_GREETINGS.iter().any(|it| line.text.starts_with(it)));
        output.extend(kept.map(|line| OutputLine { at_ns, host: app_host(instance), text: line.text }));
        if self.plan.takes_turns() && self.seen.log_bytes < LOG_BYTES_MAX {
            self.seen.log_bytes +=
                output[known..].iter().map(|line| size_of::<OutputLine>() + line.text.len()).sum::<usize>();
            self.seen.log.extend_from_slice(&output[known..]);
        }
        if output.len() > LINES_KEPT {
            printed::shorten_traces(output, FRAMES_KEPT);
            output.drain(..output.len().saturating_sub(LINES_KEPT));
        }
    }
}

impl Instance {
    /// Connects to the port on which it should listen. Under the scheduler, that is a Unix socket.
    pub fn connect(&mut self) -> io::Result<TcpStream> {
        let Some(guest) = &mut self.guest else { return TcpStream::connect(("localhost", self.port)) };
        let socket = UnixStream::connect(guest.folder().path(self.port))?;
        guest.stir();
        Ok(OwnedFd::from(socket).into())
    }
}

impl Running {
    fn new_cpu(&mut self) -> Duration {
        if self.cpu_read.elapsed() < READ_INTERVAL {
            return Duration::ZERO;
        }
        self.cpu_read = Instant::now();
        let before = std::mem::replace(&mut self.cpu, self.process.cpu_time());
        self.cpu.saturating_sub(before)
    }
}
