//! Carries out a chain.

use serde_json::{Value as Json, json};
use trial_client::errors;
use trial_node::{Span, Time};
use trial_proxy::{Action, Trap};
use trial_scenarios::app_host;
use trial_serve::FaultId;
use trial_text::quantity::format_span;

use super::repertoire::proxied_kind;
use super::risk::Risk;
use super::{Chain, Repertoire, Step, Verb, backlog};
use crate::input::KEYS;
use crate::obstacle::Halt;
use crate::plan::Drive;
use crate::rig::{Patience, Rig};
use crate::script::{COMMIT, Player, Strike, has_nothing_to_show};
use crate::start;
use crate::tries::Aim;

/// The time after the last fault in which the application must catch up, or else the faults that still wait are called off.
const REACTION: Patience = Patience::of(80, 50, 300);

/// The time in which an idle member sends a heartbeat.
const HEARTBEAT: Patience = Patience::of(4, 4, 0);

/// The times for the two waves that show whether it works again. Clients give up on a JoinGroup after five minutes.
const PROBES: [Patience; 2] = [Patience::of(40, 15, 300), Patience::of(300, 50, 1_000)];

/// The shortest time between two records of steady input.
const STEADY_GAP_MIN: Span = Span::from_millis(15);

/// The most records of a round in a chain whose threads stall.
const RACE_SHARE_MAX: usize = 100;

/// A chain under way.
struct Performance<'p, 'r, 'a> {
    player: &'p mut Player<'r, 'a>,
    repertoire: Repertoire<'a>,
    /// True if the application commits each wave. One that waits for a full batch does not.
    commits: bool,
    first_strike: Option<Time>,
    /// The faults of this round that wait for a request.
    armed: Vec<(FaultId, Step)>,
    /// Made for the first `kill-at-risk`, and dropped when one fires.
    risk: Option<Risk<'a>>,
    /// That step of this round, until it has fired.
    waiting_kill: Option<Step>,
    /// The steps of this round that found nothing to act on.
    idle: Vec<Step>,
    /// True while a proxy waits for the commit that it should hit.
    has_trap: bool,
    /// The faults that end with this round.
    standing: Vec<FaultId>,
    /// The steps that the cluster does not end by itself.
    to_undo: Vec<(Time, Verb)>,
    /// The end of the last fault that has struck.
    busy_until: Time,
    /// The times of the steady input that is still to come, the latest first.
    steady: Vec<Time>,
    /// The number of records that this round may use.
    share: usize,
    /// The number of the application's reports when the last wave was due.
    reports: usize,
}

/// Plays the rounds until one leaves the application stalled. The wait that ends every try then judges it.
pub(crate) fn play(player: &mut Player<'_, '_>, chain: &Chain) -> Result<Option<Strike>, Halt> {
    let baseline = player.rig.baseline.expect("faults follow the runs without faults");
    let repertoire = Repertoire { plan: player.rig.plan, baseline, app: player.rig.target };
    if let Some(step) = chain.steps().find(|step| !repertoire.suits(step)) {
        let why = if step.verb == Verb::Stall {
            "needs the scheduler"
        } else {
            "does not suit this application; leave it out"
        };
        return Err(Halt::because(format!("the step {step} {why}")));
    }

    player.rig.stalls_in_own_code = chain.has(Verb::Stall);
    if !chain.has(Verb::Cold) {
        player.feed.shorten_first_wave();
        player.warm_up()?;
    } else if let Some((group, topic)) = repertoire.group_to_place() {
        player.rig.commit_start(group, topic)?;
    }

    let mut it = Performance {
        commits: baseline.commits(repertoire.plan) && player.rig.reading().has_committed_all(),
        player,
        repertoire,
        first_strike: None,
        armed: Vec::new(),
        risk: None,
        waiting_kill: None,
        idle: Vec::new(),
        has_trap: false,
        standing: Vec::new(),
        to_undo: Vec::new(),
        busy_until: Time::ZERO,
        steady: Vec::new(),
        share: 0,
        reports: 0,
    };
    for (index, round) in chain.rounds.iter().enumerate() {
        let left = chain.rounds.len() - index;
        let records = it.player.feed.records_left();
        // A race needs its exact past, so a round must not depend on the later ones, which shrinking takes away.
        it.share = if chain.has(Verb::Stall) {
            RACE_SHARE_MAX.min(records / 4)
        } else {
            records * 4 / (4 * left + 1)
        };
        it.round(round)?;
        if left > 1 && !it.works_again()? {
            break;
        }
    }

    Ok(it.first_strike.map(|at| Strike { at, instance: it.player.first_instance(), place: None }))
}

impl Performance<'_, '_, '_> {
    fn round(&mut self, steps: &[Step]) -> Result<(), Halt> {
        self.player.rig.begin_reaction();
        self.player.rig.requests.forget_failures();
        steps.iter().try_for_each(|step| self.step(step))?;
        self.wave();
        if self.player.rig.seen.starts == 0 {
            start::start_instances(self.player.rig, false)?;
        }

        // The application may write only now and then, or only a full batch.
        let patience = COMMIT.plus(self.repertoire.baseline.lull);
        while self.has_trap && !self.wait(patience, &|it| !it.has_trap)? && self.player.feed.waves_left() > 1
        {
            self.player.feed.send(self.player.rig);
        }
        self.has_trap = false;

        // A fault may bring about the request for which another one waits.
        loop {
            let waiting = self.waiting();
            while self.player.rig.now() < self.busy_until {
                self.tick()?;
            }
            self.wait(REACTION, &|it| it.waiting() < waiting || (it.has_caught_up() && !it.has_suspects()))?;
            self.wait(HEARTBEAT, &|it| it.waiting() < waiting || it.armed.is_empty())?;
            if self.waiting() == waiting {
                break;
            }
        }

        self.idle.extend(self.waiting_kill.take());
        let has_struck = |step: &&Step| {
            !self.idle.contains(step) && self.armed.iter().all(|(_, waiting)| waiting != *step)
        };
        self.player.rig.seen.played.push(steps.iter().filter(has_struck).copied().collect());
        self.end_round()
    }

    /// Counts the faults of this round that have yet to strike.
    fn waiting(&self) -> usize {
        self.armed.len() + usize::from(self.waiting_kill.is_some())
    }

    fn has_suspects(&self) -> bool {
        self.waiting_kill.is_some() && self.risk.as_ref().is_some_and(Risk::has_suspects)
    }

    fn end_round(&mut self) -> Result<(), Halt> {
        let rig = &mut *self.player.rig;
        self.armed.clear();
        self.idle.clear();
        self.standing.drain(..).try_for_each(|fault| rig.heal(fault))?;
        rig.end_stalls();
        rig.release_writes()?;
        rig.heal_unbearable()?;
        rig.stop(&[rig.plan.instances()])
    }

    /// New input also makes up for a commit that failed.
    fn works_again(&mut self) -> Result<bool, Halt> {
        for patience in PROBES {
            self.wave();
            if self.wait(patience, &Self::has_caught_up)? {
                return Ok(true);
            }

            let rig = &*self.player.rig;
            if rig.conducts().iter().any(|it| it.hang().is_some()) {
                break;
            }
            // It may wait for a full batch, unless it has ever committed a small one.
            if rig.has_fetched_all() && rig.conducts().iter().all(|it| it.commit().is_none()) {
                self.commits = false;
            }
        }
        Ok(false)
    }

    fn step(&mut self, step: &Step) -> Result<(), Halt> {
        let (size, number) = (self.wave_size(), self.player.next_number());
        let may_abort = self.repertoire.fitted(Verb::AbortedInput.step()).is_some();
        let Player { rig, feed, usual, .. } = &mut *self.player;
        let (began, time) = (rig.now(), step.time.unwrap_or_default());

        match step.verb {
            Verb::Cold => return Ok(()),
            Verb::Wait => return self.wait(Patience::exactly(time), &|_| false).map(drop),
            Verb::Steady => return self.start_steady(time),
            Verb::KillAtRisk => return self.watch(step),
            Verb::Input => {
                self.wave();
                return Ok(());
            }
            Verb::CommittedInput => feed.cut_wave(size).wave_in_transaction(rig)?,
            Verb::AbortedInput => feed.cut_wave(size).abort_copies(rig)?,
            Verb::EmptyTransaction if backlog::abort_empty(rig, feed)? => {}
            Verb::Gaps if backlog::write_with_gaps(rig, feed, may_abort)? => {}
            Verb::Join if rig.seen.starts > 0 && start::start_spare(rig, number)? => {
                // The others hear of it at their next heartbeat.
                self.busy_until = self.busy_until.max(rig.now() + HEARTBEAT.fast.times(2));
            }
            Verb::Stall => rig.stall_threads(time),
            Verb::BrokerMove if rig.move_leaders()? => {}
            Verb::Throttle if rig.throttle(usual)? => self.undo_later(step),
            Verb::EmptyTransaction | Verb::Gaps | Verb::Join | Verb::BrokerMove | Verb::Throttle => {
                self.idle.push(*step);
                return Ok(());
            }
            _ if proxied_kind(step.verb).is_some() => {
                self.fail_service(step);
                return Ok(());
            }
            _ => return self.inject(step),
        }

        self.first_strike.get_or_insert(began);
        let rig = &mut *self.player.rig;
        rig.event(step.words(&rig.who(rig.plan.instances_of(rig.target).start)));
        Ok(())
    }

    /// The watch itself counts as a strike, since a sound application never gives it a reason to kill. Only one such kill fires in a chain,
    /// because each further one would cost a start and show the same.
    fn watch(&mut self, kill: &Step) -> Result<(), Halt> {
        if self.player.rig.clients.watcher.is_none() {
            let Repertoire { plan, baseline, .. } = self.repertoire;
            // Outputs that Trial has yet to read would look like missing ones.
            if !self.player.rig.start_watcher()? {
                self.player.rig.clients.watcher = None;
                self.idle.push(*kill);
                return Ok(());
            }
            self.risk = Some(Risk::new(plan.promise, &baseline.outputs));
        }

        self.first_strike.get_or_insert(self.player.rig.now());
        self.waiting_kill = Some(*kill);
        Ok(())
    }

    /// Any instance may hold the record, so all are killed.
    fn kill_if_at_risk(&mut self) -> Result<(), Halt> {
        let rig = &mut *self.player.rig;
        let (Some(kill), Some(risk), Some(watcher)) =
            (self.waiting_kill, &mut self.risk, &mut rig.clients.watcher)
        else {
            return Ok(());
        };

        for entry in watcher.entries.drain(..) {
            if entry.topic().is_some_and(|topic| rig.plan.is_stream(topic)) {
                risk.add_input(entry);
            } else {
                risk.add_output(entry);
            }
        }
        if !risk.has_open_inputs() {
            return Ok(());
        }
        let Some(hazard) = risk.look(&rig.reading().committed()) else { return Ok(()) };

        rig.seen.hazard = Some(hazard);
        (self.risk, self.waiting_kill) = (None, None);
        let downtime = kill.time.unwrap_or_default();
        self.busy_until = self.busy_until.max(rig.now() + downtime);
        for (instance, _) in rig.live_instances() {
            if rig.is_running(instance) {
                rig.inject(&json!({ "kill": app_host(instance), "for": format_span(downtime) }))?;
            }
        }
        Ok(())
    }

    fn start_steady(&mut self, time: Span) -> Result<(), Halt> {
        let now = self.player.rig.now();
        let count = (self.share.saturating_sub(self.wave_size()) as u64).min(time.0 / STEADY_GAP_MIN.0);
        self.steady = (0..count).rev().map(|index| now + Span(time.0 / count * index)).collect();
        self.busy_until = self.busy_until.max(now + time);

        // The next step should find records on their way.
        self.wait(Patience::exactly(Span::from_millis(400)), &|_| false).map(drop)
    }

    /// Such a step counts as struck only once a proxy has hit something.
    fn fail_service(&mut self, step: &Step) {
        let Some(kind) = proxied_kind(step.verb) else { return };
        let rig = &mut *self.player.rig;
        if matches!(step.verb, Verb::DatabaseDown | Verb::HttpDown) {
            rig.set_down(kind, true);
            self.undo_later(step);
        } else {
            self.has_trap = true;
            let is_after = matches!(step.verb, Verb::DatabaseLose | Verb::HttpLose);
            let action = if is_after { Action::Cut } else { Action::Fail };
            let aim = match step.verb {
                Verb::DatabaseBreak => trial_proxy::Aim::Statement,
                _ => trial_proxy::Aim::Commit,
            };
            rig.set_trap(kind, Trap { aim, nth: step.nth, is_after, action });
        }
    }

    fn undo_later(&mut self, step: &Step) {
        let end = self.player.rig.now() + step.time.unwrap_or_default();
        self.to_undo.push((end, step.verb));
        self.busy_until = self.busy_until.max(end);
    }

    /// Carries out the steps that are faults of the simulator.
    fn inject(&mut self, step: &Step) -> Result<(), Halt> {
        let lasts = step.time.filter(|_| !matches!(step.verb, Verb::SlowLink | Verb::BrokerGone));
        let mut fault = self.fault(step);
        if let Some(lasts) = lasts {
            fault["for"] = format_span(lasts).into();
        }

        if let Some(api) = step.api {
            let aim = Aim { is_after: step.is_after, api, topic: None, nth: step.nth.into(), next: None };
            self.armed.push((self.player.arm(&aim, fault)?, *step));
            return Ok(());
        }

        let rig = &mut *self.player.rig;
        let id = match rig.inject(&fault) {
            // No broker may have the role just now.
            Err(Halt::Blocked(_)) if step.role.is_some() => {
                self.idle.push(*step);
                return Ok(());
            }
            injected => injected?,
        };
        self.standing.extend((step.verb == Verb::SlowLink).then_some(id));
        self.first_strike.get_or_insert(rig.now());
        self.busy_until = self.busy_until.max(rig.now() + lasts.unwrap_or_default());
        rig.wait_for_shutdowns()
    }

    fn fault(&self, step: &Step) -> Json {
        let host = app_host(self.player.first_instance());
        let process = if step.api.is_some() { "sender" } else { &host };
        let victim = step.role.and_then(|role| self.repertoire.target(role)).unwrap_or(process.into());
        let time = step.time.map(format_span);

        match step.verb {
            Verb::Kill | Verb::BrokerKill | Verb::BrokerGone => json!({ "kill": victim }),
            Verb::Restart | Verb::BrokerRestart => json!({ "restart": victim }),
            Verb::Pause | Verb::BrokerPause => json!({ "pause": victim }),
            Verb::BrokerCut => json!({ "partition": { "between": [victim, host] } }),
            Verb::SlowLink => {
                json!({ "link_delay": { "on": { "around": host }, "add": time, "jitter": time } })
            }
            Verb::Late => json!({ "delay_response": time }),
            Verb::LoseRequest => json!({ "drop_request": true }),
            Verb::LoseResponse => json!({ "drop_response": true }),
            Verb::Close => json!({ "close_connection": true }),
            Verb::Error => json!({ "answer_error": step.error.map(errors::name) }),
            other => unreachable!("the simulator has no fault {other:?}"),
        }
    }

    fn wave_size(&self) -> usize {
        (self.share / 3).clamp(1, KEYS)
    }

    fn wave(&mut self) {
        let size = self.wave_size();
        self.player.feed.cut_wave(size).send(self.player.rig);
        self.reports = self.player.rig.seen.reports.count;
    }

    fn has_caught_up(&self) -> bool {
        let rig: &Rig<'_> = self.player.rig;
        match rig.plan.drive() {
            Drive::Itself => {
                let may_idle = !self.repertoire.baseline.never_idles && rig.seen.reports.count > 0;
                has_nothing_to_show(rig) || may_idle || rig.seen.reports.count > self.reports
            }
            Drive::Requests => rig.is_fed(),
            Drive::Streams => {
                rig.has_fetched_all() && (!self.commits || rig.has_committed(&self.player.feed.last))
            }
        }
    }

    fn wait(&mut self, patience: Patience, is_done: &dyn Fn(&Self) -> bool) -> Result<bool, Halt> {
        let since = self.player.rig.mark();
        loop {
            self.tick()?;
            if is_done(self) || self.player.rig.is_over(patience, since) {
                return Ok(is_done(self));
            }
        }
    }

    /// Lets a little time pass, and does what has become due.
    fn tick(&mut self) -> Result<(), Halt> {
        let Player { rig, feed, .. } = &mut *self.player;
        rig.tick()?;
        let now = rig.now();

        while self.steady.pop_if(|at| *at <= now).is_some() {
            feed.cut_wave(1).send(rig);
        }

        for (_, verb) in self.to_undo.extract_if(.., |(at, _)| *at <= now) {
            match proxied_kind(verb) {
                Some(kind) => rig.set_down(kind, false),
                None => rig.end_throttle()?,
            }
        }

        if rig.note_failed_services() {
            self.has_trap = false;
            self.first_strike.get_or_insert(now);
        }
        self.armed.retain(|(FaultId(id), step)| {
            let Some(at) = rig.run().fired(*id) else { return true };
            self.first_strike.get_or_insert(at);
            self.busy_until = self.busy_until.max(at + step.time.unwrap_or_default());
            false
        });
        self.kill_if_at_risk()
    }
}
