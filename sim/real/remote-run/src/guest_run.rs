//! Drives a run against a real cluster: load, faults, drain, audit and verdict.

use std::time::Duration;

use trial_event_loops as _;
use trial_faults::{Fault, FaultAction, FaultEntry, Hosts, Moment, Roles};
use trial_node::{Offset, Pending, Span, Symptom, Time, TopicPartition};
use trial_remote_cluster::{ClusterAddress, ClusterAdmin, ClusterError, Pushback, Refusal, Remote};
use trial_reports::{Demand, Expectation, FaultSpan, RunRecord};
use trial_sockets::engine::Driver;
use trial_sorted::SortedMap;
use trial_world::{ClusterId, Engine, HostId, Ignore, Observer, Platform};

use trial_runner::Member;
use trial_runner::hosts::{self, HostPlan};
use trial_runner::{Finished, Run, RunError, unfinished_at};

use crate::admin_task::AdminTask;
use crate::injected::{CommandEvent, CommandEventKind, InjectedCommands};
use crate::{GuestError, GuestProgress, needs, readers};

/// Clients run for this long between polls of commands, connection errors and interrupts.
const STEP: Span = Span::from_millis(100);
/// Consumers must stay caught up this long to end the drain. Twice `fetch.max.wait.ms`.
const QUIET: Span = Span::from_secs(1);
/// Time allowed for clients to shut down cleanly.
const SHUTDOWN_TIMEOUT: Span = Span::from_secs(20);
/// Time allowed for each remaining step after an interrupt.
const INTERRUPTED_TIMEOUT: Span = Span::from_secs(30);
/// Identical connection errors are logged at most once per interval.
const ERROR_LOG_INTERVAL: Span = Span::from_secs(5);
/// Throttles that follow each other within this time count as one.
const THROTTLE_GAP_MAX: Span = Span::from_secs(5);
/// The number of characters of command output shown in an expectation.
const OUTPUT_CHARS_MAX: usize = 300;
/// The timeline's host name for events that belong to no broker or client.
const NO_HOST: &str = "";

/// A run with clients only.
pub(crate) type ClientRun = Run<Driver<Member, Remote>>;

/// The reason a run stops early.
pub(crate) enum EarlyEnd {
    /// The user or a refusal ends the current phase early. The results so far are still checked.
    BrokenOff,
    /// The run failed or the user aborted it.
    Failed(GuestError),
}

impl From<RunError> for EarlyEnd {
    fn from(error: RunError) -> EarlyEnd {
        EarlyEnd::Failed(error.into())
    }
}

/// A delay that a quota imposed.
pub(crate) struct QuotaDelay {
    until: Time,
    quota: &'static str,
}

/// A run in progress against a real cluster.
pub(crate) struct GuestRun<'a> {
    pub run: ClientRun,
    pub commands: InjectedCommands,
    pub address: ClusterAddress,
    /// The client that rereads all topics at the end, and its first consumer number.
    pub auditor: (HostPlan, u32),
    /// The groups whose committed offsets are checked.
    pub groups: Vec<String>,
    pub listener: &'a mut dyn GuestProgress,
    /// True if the user asked to end the run early.
    pub broken_off: bool,
    pub failed_commands: Vec<String>,
    /// Connection errors and when each was last logged.
    pub connection_errors: SortedMap<String, Time>,
    /// The latest throttle.
    pub throttled: Option<QuotaDelay>,
    /// True once the cluster has acknowledged a record.
    pub has_acknowledged: bool,
    /// The refusal that has ended the run.
    pub refusal: Option<Refusal>,
    /// The work that a quota or a refusal kept a run with findings from finishing.
    pub unfinished: Option<String>,
}

impl GuestRun<'_> {
    /// Runs to completion and checks the results.
    pub fn execute(mut self) -> Result<Finished, GuestError> {
        let outcome = self.run_phases();
        // Always heal faults, even if the run failed.
        self.commands.heal_all(self.run.world.now());
        self.poll_commands();
        let ended = self.shut_down_clients(false);
        self.poll_commands();
        for (span, what) in self.commands.leave(self.run.world.now()) {
            self.note(span, what);
        }
        match outcome {
            Err(EarlyEnd::Failed(error)) if self.run.stopped.is_none() => Err(error),
            _ => ended.and_then(|()| self.finished()),
        }
    }

    fn run_phases(&mut self) -> Result<(), EarlyEnd> {
        let settle = self.run.scenario.settle();
        let recovered = self.load().and_then(|()| self.drain());
        let timeout = if self.broken_off { INTERRUPTED_TIMEOUT } else { settle };
        let mut pending = match recovered {
            Ok(pending) => pending,
            Err(EarlyEnd::BrokenOff) => {
                self.listener.say("stopping clients and checking results");
                self.break_off()?;
                Vec::new()
            }
            Err(stop) => return Err(stop),
        };
        let mut quota = self.binding_quota().filter(|_| !pending.is_empty());
        self.run.check_services(ClusterId::FIRST, pending.is_empty() && !self.broken_off);

        self.listener.say("auditing topics");
        let audit = self.audit(timeout);
        match audit {
            Ok(behind) => {
                quota = quota.or(self.binding_quota().filter(|_| !behind.is_empty()));
                pending.extend(behind);
            }
            Err(EarlyEnd::BrokenOff) => {}
            Err(stop) => return Err(stop),
        }

        let groups = self.groups.clone();
        let committed = self.ask(timeout, move |admin| {
            let mut all = SortedMap::new();
            for group in &groups {
                let offsets = admin.committed_offsets(group)?;
                all.extend(offsets.into_iter().map(|(tp, offset)| ((group.clone(), tp), offset)));
            }
            Ok(all)
        });
        match committed {
            Ok(Ok(offsets)) => self.run.watch.first_mut().checkers.committed_offsets(offsets),
            Ok(Err(error)) => pending.push(format!("cannot fetch committed offsets: {error}")),
            Err(EarlyEnd::BrokenOff) => {}
            Err(stop) => return Err(stop),
        }

        if self.broken_off || self.refusal.is_some() {
            self.run.watch.first_mut().checkers.interrupted();
        }
        self.run.watch.first_mut().checkers.healed(self.run.plan.last_heal());
        self.judge(pending, quota)
    }

    /// Lets the checkers finish. Work that is `pending` because of a `quota` or a refusal is no failure of the
    /// cluster, but it leaves the run without a verdict unless harm was found.
    fn judge(&mut self, pending: Vec<String>, quota: Option<&str>) -> Result<(), EarlyEnd> {
        let unfinished = pending.first().cloned().unwrap_or_default();
        let blamed = pending.into_iter().filter(|_| quota.is_none() && self.refusal.is_none());
        let blamed: Vec<_> = blamed.map(|line| Pending::new(Symptom::Other, line).into()).collect();
        self.run.watch.first_mut().checkers.finish(self.run.world.now(), &blamed);
        self.run.watch.keep_traces();

        if let Some(refusal) = self.refusal {
            self.unfinished = Some(refusal.to_string());
            return if self.has_found_harm() { Ok(()) } else { Err(EarlyEnd::Failed(refusal.into())) };
        }

        let Some(quota) = quota else { return Ok(()) };
        let why = format!(
            "a quota ({quota} or request_percentage) still throttles the clients, and {unfinished}; lower the \
             rate or the duration, or raise `settle` or the quota"
        );
        if self.has_found_harm() {
            self.unfinished = Some(why);
            return Ok(());
        }
        Err(EarlyEnd::Failed(GuestError::Unfit(format!("the run cannot be judged: {why}"))))
    }

    fn has_found_harm(&self) -> bool {
        let checkers = &self.run.watch.first().checkers;
        !checkers.violations().is_empty() || checkers.lost_records() > 0
    }

    /// Runs the clients until `until`, polling commands, connection errors and interrupts.
    fn run_until(&mut self, until: Time) -> Result<(), EarlyEnd> {
        loop {
            let now = self.run.world.now();
            self.listener.progress(now, self.run.planned());
            self.poll_commands();
            self.log_connection_errors();
            self.heed_pushback()?;
            match self.listener.interrupts() {
                0 => {}
                1 if self.broken_off => {}
                1 => {
                    self.broken_off = true;
                    return Err(EarlyEnd::BrokenOff);
                }
                _ => return Err(EarlyEnd::Failed(GuestError::Interrupted)),
            }
            if now >= until {
                return Ok(());
            }
            self.run.advance((now + STEP).min(until), &mut |_| {})?;
        }
    }

    /// Runs the load and the fault schedule.
    fn load(&mut self) -> Result<(), EarlyEnd> {
        self.run.begin();
        while let Some(moment) = self.run.moments.front().copied() {
            self.run_until(moment.at)?;
            self.run.moments.pop_front();
            self.pass(moment)?;
        }
        self.run_until(self.run.planned())
    }

    /// Injects or heals one scheduled fault.
    fn pass(&mut self, moment: Moment) -> Result<(), EarlyEnd> {
        let entry = self.run.plan.entries[moment.entry].clone();
        match (&entry.fault, moment.what) {
            (Fault::Exec(commands), FaultAction::Inject) => {
                let now = self.run.world.now();
                let span = self.run.spans.len();
                self.listener.say(&entry.fault.in_words());
                self.run.spans.push(FaultSpan {
                    had_no_effect: false,
                    from_ns: now.0,
                    to_ns: Time::MAX.0,
                    hosts: vec![],
                    what: entry.fault.in_words(),
                });
                let injected =
                    FaultEntry::once(Span(moment.at.0), Fault::Exec(commands.clone()), entry.lasts);
                self.run.injected.entries.push(injected);

                let started = Moment { at: now, ..moment };
                if let Some(failure) = self.commands.inject(started, commands, entry.lasts.is_some(), span) {
                    self.take(failure);
                }
            }
            (Fault::Exec(_), FaultAction::Heal) => self.commands.heal(self.run.world.now(), moment),
            (fault, FaultAction::Inject) => {
                let clients = Clients(&self.run.world);
                let fault = fault.resolve(&clients);
                let at = moment.at;
                let fault = fault.map_err(|error| RunError::Fault { at, what: error.to_string() })?;
                self.run.strike(moment, fault)?;
            }
            (_, FaultAction::Heal) => self.run.heal(moment)?,
        }
        Ok(())
    }

    fn poll_commands(&mut self) {
        for event in self.commands.poll(self.run.world.now()) {
            self.take(event);
        }
    }

    fn take(&mut self, event: CommandEvent) {
        match event.what {
            CommandEventKind::Over => self.run.spans[event.span].to_ns = self.run.world.now().0,
            CommandEventKind::Ended(ended) => {
                if !ended.succeeded {
                    self.failed_commands.push(ended.what.clone());
                }
                self.note(event.span, ended.what);
            }
        }
    }

    /// Adds a fault command's result to the timeline.
    fn note(&mut self, span: usize, what: String) {
        let what = format!("F{}: {what}", span + 1);
        self.run.watch.first_mut().timeline.note(self.run.world.now(), NO_HOST, "command", what);
    }

    /// Adds connection errors to the timeline.
    fn log_connection_errors(&mut self) {
        let now = self.run.world.now();
        for error in self.run.world.fabric().take_errors() {
            let what = error.to_string();
            let last = self.connection_errors.get(&what).copied();
            if last.is_none_or(|last| now.since(last) >= ERROR_LOG_INTERVAL) {
                self.connection_errors.insert(what.clone(), now);
                self.run.watch.first_mut().timeline.note(now, NO_HOST, "connection", what);
            }
        }
    }

    /// Adds throttles to the timeline, and ends the run if the cluster refuses what the clients do.
    fn heed_pushback(&mut self) -> Result<(), EarlyEnd> {
        let now = self.run.world.now();
        let Pushback { refusal, throttles, has_acknowledged } =
            self.run.watch.pushback.replace(Pushback::default()).unwrap_or_default();
        self.has_acknowledged |= has_acknowledged;

        for (delay, quota) in
            [(throttles.produce, "producer_byte_rate"), (throttles.fetch, "consumer_byte_rate")]
        {
            if delay == Span::ZERO {
                continue;
            }
            if !self.is_throttled() {
                let what = format!("a quota ({quota} or request_percentage) holds the clients back");
                self.run.watch.first_mut().timeline.note(now, NO_HOST, "quota", what);
            }
            let until = self.throttled.as_ref().map_or(now, |earlier| earlier.until).max(now + delay);
            self.throttled = Some(QuotaDelay { until, quota });
        }

        // A fault command may take rights away on purpose, and a scenario may count on the refusal.
        let has_struck = self.run.injected.entries.iter().any(|entry| matches!(entry.fault, Fault::Exec(_)));
        // Violations that were already found must reach the report.
        let has_findings = !self.run.watch.first().checkers.violations().is_empty();
        match refusal {
            Some(refusal)
                if !has_struck && !has_findings && !needs::expects(&self.run.scenario, refusal.code) =>
            {
                // A lost write may only show in the audit.
                self.refusal.get_or_insert(refusal);
                Err(if self.has_acknowledged {
                    EarlyEnd::BrokenOff
                } else {
                    EarlyEnd::Failed(refusal.into())
                })
            }
            _ => Ok(()),
        }
    }

    /// Returns true if a quota holds clients back, or did so a moment ago.
    fn is_throttled(&self) -> bool {
        self.throttled
            .as_ref()
            .is_some_and(|throttled| self.run.world.now() < throttled.until + THROTTLE_GAP_MAX)
    }

    /// Returns the quota that holds clients back now, if any.
    fn binding_quota(&self) -> Option<&'static str> {
        self.throttled.as_ref().filter(|_| self.is_throttled()).map(|throttled| throttled.quota)
    }

    /// Waits for clients to recover and catch up. Returns anything still pending when `settle` expires.
    fn drain(&mut self) -> Result<Vec<String>, EarlyEnd> {
        self.listener.say("waiting for consumers to catch up");
        let deadline = self.run.world.now() + self.run.scenario.settle();
        let mut quiet_since = None;
        loop {
            let now = self.run.world.now();
            let pending = self.pending();
            let is_quiet = pending.is_empty() && self.run.watch.first().checkers.all_acked_are_read();
            quiet_since = quiet_since.filter(|_| is_quiet).or(is_quiet.then_some(now));
            if quiet_since.is_some_and(|since| now.since(since) >= QUIET) || now >= deadline {
                return Ok(pending);
            }
            self.run_until((now + STEP).min(deadline))?;
        }
    }

    /// Lists the clients' unfinished work.
    fn pending(&self) -> Vec<String> {
        let world = &self.run.world;
        let mut pending = Vec::new();
        for host in (0..world.host_count() as u32).map(HostId) {
            let name = world.name(host);
            let Some(Member::Client(client)) = world.node(host) else {
                if !self.run.is_struck(host) {
                    pending.push(format!("client {name} is not running: {}", self.run.why_down(host)));
                }
                continue;
            };
            let view = client.view();
            let outstanding: u64 = view.producers.iter().map(|producer| producer.outstanding).sum();
            if outstanding > 0 {
                pending.push(format!("{outstanding} records of {name} are neither acknowledged nor failed"));
            }
            pending.extend(unfinished_at(&view).iter().map(Pending::to_string));
        }
        pending.extend(readers::behind(&self.run));
        pending.extend(self.run.pending_of_services(ClusterId::FIRST).iter().map(Pending::to_string));
        pending
    }

    /// Sends an admin request while the clients keep running.
    fn ask<T: Send + 'static>(
        &mut self,
        timeout: Span,
        ask: impl Fn(&mut ClusterAdmin) -> Result<T, ClusterError> + Send + 'static,
    ) -> Result<Result<T, ClusterError>, EarlyEnd> {
        let admin_task = AdminTask::send(&self.address, Duration::from_nanos(timeout.0), ask);
        loop {
            if let Some(answer) = admin_task.answer() {
                return Ok(answer);
            }
            self.run_until(self.run.world.now() + STEP)?;
        }
    }

    /// Rereads every topic with a fresh consumer, to catch records that were lost after being read. Returns a
    /// message for each read that did not finish.
    fn audit(&mut self, timeout: Span) -> Result<Vec<String>, EarlyEnd> {
        let topics =
            self.run.scenario.topics.iter().map(|topic| topic.get_ref().name.clone()).collect::<Vec<_>>();
        let ends = match self.ask(timeout, move |admin| admin.end_offsets(&topics))? {
            Ok(ends) => ends,
            Err(error) => return Ok(vec![format!("the audit cannot fetch end offsets: {error}")]),
        };

        let (auditor, first_consumer) = self.auditor.clone();
        let host = self.run.start_auditor(ClusterId::FIRST, auditor, first_consumer);

        let deadline = self.run.world.now() + timeout;
        loop {
            let read = self.audited(host, &ends);
            let is_behind = |tp: &&TopicPartition| !read.contains(tp);
            let behind: Vec<&TopicPartition> = ends.keys().filter(is_behind).collect();
            if behind.is_empty() || self.run.world.now() >= deadline {
                let behind =
                    behind.iter().map(|tp| format!("the audit cannot read {tp} to its end")).collect();
                for tp in read {
                    self.run.watch.first_mut().checkers.audited(tp);
                }
                return Ok(behind);
            }
            self.run_until(self.run.world.now() + STEP)?;
        }
    }

    /// Returns the partitions the auditor has read to the end.
    fn audited(&self, host: HostId, ends: &SortedMap<TopicPartition, Offset>) -> Vec<TopicPartition> {
        let Some(Member::Client(auditor)) = self.run.world.node(host) else { return Vec::new() };
        let partitions = auditor.view().consumers.into_iter().flat_map(|consumer| consumer.partitions);
        let read = partitions.filter(|p| p.position.is_some() && p.position >= ends.get(&p.tp).copied());
        read.map(|p| p.tp).collect()
    }

    /// Stops the load and heals all faults early.
    fn break_off(&mut self) -> Result<(), EarlyEnd> {
        self.run.moments.clear();
        self.commands.heal_all(self.run.world.now());
        while !self.run.active.is_empty() {
            self.run.heal_active(0)?;
        }
        self.shut_down_clients(true).map_err(EarlyEnd::Failed)?;

        // A refusal of their last requests must not end the audit.
        if let Some(pushback) = &mut self.run.watch.pushback {
            pushback.refusal = None;
        }
        Ok(())
    }

    /// Shuts all clients down cleanly: they flush, commit and leave their groups. The checkers see this only
    /// if `is_judged` is set.
    fn shut_down_clients(&mut self, is_judged: bool) -> Result<(), GuestError> {
        let Run { world, watch, .. } = &mut self.run;
        if is_judged { end_clients(world, watch) } else { end_clients(world, &mut Ignore) }
    }

    fn finished(self) -> Result<Finished, GuestError> {
        let GuestRun { mut run, broken_off, failed_commands: failed, unfinished, .. } = self;
        let history =
            run.watch.first_mut().history.take().filter(|_| run.stopped.is_none()).unwrap_or_default();
        let read_uncommitted = hosts::load(&run.scenario).read_uncommitted;
        run.watch.keep_traces();
        let has_commands = run.plan.entries.iter().any(|entry| matches!(entry.fault, Fault::Exec(_)));
        let planned = run.planned();
        let mut record = run.record()?;

        if has_commands {
            // If a fault command failed, a passing run would prove nothing.
            let found = match &failed[..] {
                [] => "all did".to_owned(),
                [first, rest @ ..] => {
                    let more =
                        if rest.is_empty() { String::new() } else { format!("; and {} more", rest.len()) };
                    format!("{}{more}", shortened(first))
                }
            };
            expect(
                &mut record,
                Demand::FaultCommandsSucceed,
                "every fault command exits with code 0",
                failed.is_empty(),
                found,
            );
        }
        if let Some(why) = unfinished {
            expect(&mut record, Demand::ClientsFinish, "the clients finish their work", false, why);
        }
        if broken_off {
            let found = format!("interrupted; the planned duration was {planned}");
            expect(&mut record, Demand::Completes, "the run completes", false, found);
        }
        record.decide();

        Ok(Finished {
            shortened_settle: None,
            record,
            samples: None,
            reached: Vec::new(),
            recorded: Vec::new(),
            recording: None,
            history,
            read_uncommitted,
        })
    }
}

fn expect(record: &mut RunRecord, demand: Demand, what: &str, met: bool, found: String) {
    record.expectations.push(Expectation {
        id: demand.id(),
        what: what.to_owned(),
        met,
        found,
        subject: Default::default(),
    });
}

fn end_clients(
    world: &mut Driver<Member, Remote>,
    observer: &mut dyn Observer<Member>,
) -> Result<(), GuestError> {
    let hosts = || (0..world.host_count() as u32).map(HostId);
    let running: Vec<String> =
        hosts().filter(|host| world.node(*host).is_some()).map(|host| world.name(host).to_owned()).collect();
    let end = Fault::Restart(Hosts::new(running));
    world.apply(&end, observer).map_err(|error| GuestError::Unfit(error.to_string()))?;
    let deadline = world.now() + SHUTDOWN_TIMEOUT;
    let runs = |world: &Driver<Member, Remote>| {
        (0..world.host_count() as u32).any(|host| world.node(HostId(host)).is_some())
    };
    while runs(world) && world.now() < deadline {
        let next = world.now() + STEP;
        world.run_until(next, observer).map_err(|error| RunError::World { seed: 0, error })?;
    }
    Ok(())
}

/// Truncates command output. The timeline has the full text.
fn shortened(text: &str) -> String {
    let end = text.char_indices().nth(OUTPUT_CHARS_MAX).map_or(text.len(), |(at, _)| at);
    if end < text.len() { format!("{}... (see the timeline)", &text[..end]) } else { text.to_owned() }
}

/// Resolves fault targets in a run that has only client hosts.
struct Clients<'a>(&'a Driver<Member, Remote>);

impl Roles for Clients<'_> {
    fn is_host(&self, name: &str) -> bool {
        self.0.find(name).is_some()
    }

    fn brokers(&self) -> Vec<String> {
        Vec::new()
    }

    fn clients(&self) -> Vec<String> {
        (0..self.0.host_count() as u32).map(|host| self.0.name(HostId(host)).to_owned()).collect()
    }

    fn controller(&self) -> Option<String> {
        None
    }

    fn group_coordinator_of(&self, _group: &str) -> Option<String> {
        None
    }

    fn transaction_coordinator_of(&self, _transactional_id: &str) -> Option<String> {
        None
    }

    fn leader_of(&self, _tp: &TopicPartition) -> Option<String> {
        None
    }

    fn followers_of(&self, _tp: &TopicPartition) -> Vec<String> {
        Vec::new()
    }
}
