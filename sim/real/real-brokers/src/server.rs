//! One broker or controller: its place on this machine, and its process.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use trial_node::view::BrokerView;
use trial_node::{HaltReason, Rng, Span, Time};
use trial_process::{Child, Exit, Fork, Keeper, Launch, Process, Scheduler, Template, Turns, run_to_end};
use trial_user_files::OutputFolder;

use crate::clock::{Clock, Origin};
use crate::disk::Disk;
use crate::error::{BrokersError, Result, last_lines};
use crate::kafka::{QuorumState, quorum_state};
use crate::output::Output;
use crate::plan::{ClusterPlan, ServerPlan};
use crate::ports::Ports;
use crate::shadow::Shadow;

pub(crate) const COMMAND_PATIENCE: Duration = Duration::from_secs(300);
/// The time after a pause in which threads lag. It is enough to learn of the elections that were missed.
const STARVATION: Span = Span::from_secs(2);

/// The folder and the ports of a server.
#[derive(Clone, Debug)]
pub(crate) struct Site {
    pub plan: ServerPlan,
    pub home: PathBuf,
    pub ports: Ports,
    /// True if its processes run under the seeded scheduler.
    pub is_seeded: bool,
}

impl Site {
    /// The folder that stands for its host's disk.
    pub fn disk(&self) -> PathBuf {
        self.home.join("disk")
    }

    /// Returns the name that its processes have for a path.
    pub fn as_seen(&self, path: &Path) -> String {
        match path.strip_prefix(&self.home) {
            Ok(inside) if self.is_seeded => format!("{}/{}", Scheduler::HOME, inside.display()),
            _ => path.display().to_string(),
        }
    }

    fn check_ports(&self) -> Result<()> {
        let taken = if self.is_seeded { None } else { self.ports.taken() };
        taken.map_or(Ok(()), |port| Err(BrokersError::PortTaken { host: self.plan.host.clone(), port }))
    }
}

pub(crate) enum ServerProcess {
    Started(Box<Process>),
    /// It always takes turns.
    Forked(Fork),
}

impl ServerProcess {
    /// Returns true if it computes while the real clock runs.
    pub fn is_busy(&mut self) -> bool {
        match self {
            ServerProcess::Started(process) => process.is_busy(),
            ServerProcess::Forked(_) => false,
        }
    }

    pub fn child(&mut self) -> &mut dyn Child {
        match self {
            ServerProcess::Started(process) => &mut **process,
            ServerProcess::Forked(fork) => fork,
        }
    }
}

pub(crate) struct Server {
    pub site: Site,
    pub disk: Disk,
    /// Set if it takes turns.
    pub shadow: Option<Shadow>,
    pub output: Output,
    pub process: Option<ServerProcess>,
    pub turns: Option<Turns>,
    /// The error of its wall clock.
    pub skew_ns: i64,
    /// Draws the ids of its directories, and the seed of each process.
    pub rng: Rng,
    pub is_paused: bool,
    starves_until: Time,
    /// True if its present process has been told to shut down.
    pub is_terminating: bool,
    /// True once any of its processes has obeyed that.
    pub has_shut_down: bool,
    /// The command that tells it so, for a broker that has one.
    pub stopper: Option<Process>,
}

impl Server {
    pub fn new(site: Site, plan: &ClusterPlan, report: Option<&OutputFolder>) -> Result<Server> {
        fs::create_dir_all(site.disk())?;

        let voters = plan.servers.iter().filter(|it| it.role.is_voter).map(|it| it.role.node).collect();
        let shadow =
            || Shadow::new(site.plan.role.node, voters, plan.static_config.clone(), &site.home, &site.disk());

        Ok(Server {
            disk: Disk::new(&site, plan.seed)?,
            shadow: site.is_seeded.then(shadow).transpose()?,
            output: Output::new(&site.plan.host, report)?,
            rng: Rng::named(plan.seed, &format!("processes of {}", site.plan.host)),
            site,
            process: None,
            turns: None,
            skew_ns: 0,
            is_paused: false,
            starves_until: Time::ZERO,
            is_terminating: false,
            has_shut_down: false,
            stopper: None,
        })
    }

    pub fn host(&self) -> String {
        self.site.plan.host.clone()
    }

    pub fn is_awake(&self) -> bool {
        self.process.is_some() && !self.is_paused
    }

    pub fn start(
        &mut self,
        keeper: &Keeper,
        template: Option<&Template>,
        launch: &Launch,
        clock: &Clock,
    ) -> Result<()> {
        self.site.check_ports()?;
        self.shadow.iter_mut().try_for_each(Shadow::restart)?;
        if let Some(clock) = clock.seeded() {
            let origin = template.map_or(Origin::New(keeper), Origin::Fork);
            let (process, turns) = clock.start(origin, launch, &self.site, self.rng.next_u64())?;
            self.process = Some(process);
            self.turns = Some(turns);
        } else {
            self.process = Some(ServerProcess::Started(Box::new(Process::start(keeper, launch, None)?)));
        }

        self.is_paused = false;
        self.is_terminating = false;
        self.output.restart();
        Ok(())
    }

    pub fn kill(&mut self, now: Time) -> Result<()> {
        if let Some(process) = &mut self.process {
            process.child().kill();
        }
        self.take_exit(now).map(drop)
    }

    pub fn terminate(&mut self) {
        match (&mut self.turns, &mut self.process) {
            (Some(turns), _) => turns.terminate(),
            (None, Some(ServerProcess::Started(process))) => process.terminate(),
            (None, _) => {}
        }
    }

    pub fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
        match &mut self.process {
            // It only runs when it is given a turn.
            _ if self.turns.is_some() => {}
            Some(ServerProcess::Started(process)) if is_paused => process.pause(),
            Some(ServerProcess::Started(process)) => process.resume(),
            _ => {}
        }
    }

    /// Lets a process come back from a pause as from a machine that is overloaded: some of its threads lag for a while.
    pub fn begin_starvation(&mut self, now: Time) {
        if let Some(turns) = &mut self.turns {
            turns.starvation = self.rng.next_u64();
            self.starves_until = now + STARVATION;
        }
    }

    pub fn end_starvation(&mut self, now: Time) {
        if let Some(turns) = self.turns.as_mut().filter(|_| now >= self.starves_until) {
            turns.starvation = 0;
        }
    }

    /// Returns its progress in the metadata quorum.
    pub fn quorum_state(&self, plan: &ClusterPlan) -> QuorumState {
        match self.shadow.as_ref().map(BrokerView::quorum) {
            Some(it) => QuorumState { epoch: it.epoch, leader: it.leader, log_end: it.log_end_offset.0 },
            None => quorum_state(plan, &self.site).unwrap_or_default(),
        }
    }

    /// Saves the new output. Returns the exit if the process has just ended.
    pub fn take_exit(&mut self, now: Time) -> Result<Option<Exit>> {
        let Some(process) = &mut self.process else { return Ok(None) };
        let exit = process.child().exit();
        let lines = match (&mut self.turns, process) {
            (Some(turns), _) => turns.take_lines()?,
            (None, ServerProcess::Started(process)) => process.take_lines(),
            (None, ServerProcess::Forked(_)) => Vec::new(),
        };
        lines.into_iter().try_for_each(|line| self.output.read(now, line.text))?;

        if let Some(exit) = exit {
            self.process = None;
            self.turns = None;
            self.output.log(now, &format!("TRIAL the process {exit}"))?;
        }
        Ok(exit)
    }

    /// Tells an exit that belongs to the run from one that the machine has caused.
    pub fn halt_reason(&mut self, exit: Exit) -> Result<HaltReason> {
        let mut reason = self.output.halt_reason(exit, self.is_terminating)?;
        self.site.check_ports()?;

        self.has_shut_down |= reason == HaltReason::Shutdown;
        if let HaltReason::Fatal(why) = &mut reason {
            *why = why.replace(&self.site.as_seen(&self.site.disk()), "");
        }
        Ok(reason)
    }
}

/// Runs a command that must succeed.
pub(crate) fn run_command(keeper: &Keeper, launch: &Launch, task: &'static str, site: &Site) -> Result<()> {
    let ended = run_to_end(keeper, launch, COMMAND_PATIENCE)?;
    if ended.exit == Exit::Code(0) {
        return Ok(());
    }
    let output = String::from_utf8_lossy(&ended.stdout);
    let last_lines =
        last_lines(output.lines().filter(|line| !line.starts_with("INFO ")).chain(ended.stderr.lines()));
    Err(BrokersError::CommandFailed { task, host: site.plan.host.clone(), exit: ended.exit, last_lines })
}
