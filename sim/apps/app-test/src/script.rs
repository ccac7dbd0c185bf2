//! Carries out the script of a try: starts the application, feeds it and does the harm.

use serde_json::{Value as Json, json};
use trial_node::{Span, Time};
use trial_scenarios::app_host;
use trial_scenarios::plan::broker_names;
use trial_serve::FaultId;
use trial_wire::ApiKey;

use crate::conduct::Conduct;
use crate::feed::{CLUSTER_PATIENCE, Feed};
use crate::obstacle::Halt;
use crate::plan::Drive;
use crate::rig::{Patience, Rig};
use crate::tries::{Aim, BrokerFault, Moment, Script};
use crate::{chain, start, words};

/// The time for an application to commit or flush. Kafka Streams does so every 30 s.
pub(crate) const COMMIT: Patience = Patience::of(35, 6, 100);
/// The time in which it is taken to process a wave.
const BATCH: Patience = Patience::of(3, 2, 100);
/// The time for it to come back after a fault.
const RECOVERY: Patience = Patience::of(80, 50, 1_000);
/// The waves that are kept for the time during and after a fault.
const WAVES_RESERVED: usize = 4;
/// The time for which a broker is away. The controller notices after 9 s.
const BROKER_OUTAGE: Span = Span::from_secs(20);
/// The time for which a response is held up. A member hears of a rebalance within 3 s, or 5 s with KIP-848.
const BATCH_DELAY: Span = Span::from_secs(7);
/// The time by which a frozen instance's replacement starts before the end of its session. It must have work done
/// before the frozen one's transaction ends too, which by default is 15 s later.
const HEAD_START: Span = Span::from_secs(4);
/// The acknowledgements after which a producer has shown enough.
const ACKNOWLEDGED_MAX: usize = 100_000;

/// The moment at which a try's fault struck.
#[derive(Clone, Debug)]
pub(crate) struct Strike {
    pub at: Time,
    /// The instance that it hit, if it hit one.
    pub instance: u32,
    /// The file or port of the write at which it struck.
    pub place: Option<String>,
}

/// Plays a script on a rig.
pub(crate) struct Player<'r, 'a> {
    pub rig: &'r mut Rig<'a>,
    pub feed: Feed,
    /// The target's requests without faults. It is empty in the first run.
    pub usual: &'r Conduct,
    /// See [`Try::focus`](crate::tries::Try::focus).
    pub focus: Option<&'r String>,
}

impl Player<'_, '_> {
    /// Returns once all input is written, and no fault is left that hinders the application.
    /// Returns `None` if no fault struck.
    pub fn play(&mut self, script: &Script) -> Result<Option<Strike>, Halt> {
        let strike = match script {
            Script::Calm { is_varied } => self.calm(*is_varied).map(|()| None),
            Script::AsWritten => self.as_written(),
            Script::Chain(steps) => chain::play(self, steps),
            Script::Kill(moment, downtime) => self.absence(moment, "kill", *downtime),
            Script::KillInFirstBatch(aim, downtime) => self.kill_in_first_batch(aim, *downtime),
            Script::KillWhileProcessing(percents, downtime) => {
                self.kill_while_processing(percents, *downtime)
            }
            Script::Restart(Some(aim), downtime) => {
                self.absence(&Moment::Request(aim.clone()), "restart", *downtime)
            }
            Script::Restart(None, downtime) => {
                self.warm_up().and_then(|()| self.take_down("restart", *downtime)).map(Some)
            }
            Script::Pause(moment, downtime) => self.absence(moment, "pause", *downtime),
            Script::Zombie(moment) => self.zombie(moment),
            Script::Join(aim) => self.join(aim.as_ref()),
            Script::CloseAfter(aim) => self.strike(aim, json!({ "close_connection": true })),
            Script::LoseResponses(aim, lasts) => self.outage(aim, json!({ "drop_response": true }), *lasts),
            Script::Error(aim, error) => self.strike(aim, json!({ "answer_error": error })),
            Script::RefuseWrites(aim, lasts) => self.outage(aim, refusal(self.usual), *lasts),
            Script::KillWhileRefused(aim, lasts, downtime) => self.kill_while_refused(aim, *lasts, *downtime),
            Script::AbortedInput => self.aborted_input(),
            Script::Resend => self.resend(),
            Script::Broker(aim, fault) => self.broker_outage(aim, fault),
            Script::RollingRestart => self.rolling_restart(),
        }?;

        // A fault that has not struck by now would find no input left to harm.
        if strike.is_none() && *script != Script::AsWritten {
            self.rig.heal_all()?;
        }
        self.rig.wait_for_shutdowns()?;
        self.feed.finish(self.rig)?;
        Ok(strike)
    }

    fn calm(&mut self, is_varied: bool) -> Result<(), Halt> {
        start::start_all(self.rig, is_varied)?;
        if is_varied && self.rig.plan.drive() == Drive::Streams {
            return self.feed.wave_in_transaction(self.rig);
        }

        // The first records may cause writes that never come again, as when a library is unpacked.
        self.feed.wave(self.rig)?;
        self.rig.count_writes();
        self.rig.seen.first_writes.clone_from(&self.rig.seen.writes);
        Ok(())
    }

    /// Spreads the input over the scenario's duration, while its own faults strike.
    fn as_written(&mut self) -> Result<Option<Strike>, Halt> {
        start::start_all(self.rig, false)?;
        let duration = Time::ZERO + self.rig.run().scenario.duration;
        self.feed.trickle();
        while self.feed.waves_left() > WAVES_RESERVED {
            self.feed.send(self.rig);
            self.rig.pass(Span(
                duration.since(self.rig.now()).0 / (self.feed.waves_left() + 1 - WAVES_RESERVED) as u64,
            ))?;
        }

        while self.rig.now() < self.rig.run().planned() {
            self.rig.tick()?;
        }
        self.rig.heal_unbearable()?;
        let first =
            self.rig.run().spans.iter().find(|span| !span.had_no_effect).map(|span| Time(span.from_ns));
        let first_step = self.rig.run().scenario.admin.first().map(|step| Time::ZERO + step.get_ref().at);
        Ok(first.or(first_step).map(|at| Strike { at, ..self.struck(0) }))
    }

    /// Starts the application and lets it work through one wave of each input, so that it has offsets to go back to. The next
    /// wave is then one of the focus.
    pub fn warm_up(&mut self) -> Result<(), Halt> {
        start::start_all(self.rig, false)?;
        let topic = self.focus.or(self.usual.sources.first());
        let input = topic.and_then(|topic| self.rig.plan.input_in(topic));
        let round = self.rig.plan.streams().count().max(1);
        for _ in 0..input.and_then(|input| self.feed.waves_before_second(input)).unwrap_or(round) {
            self.feed.wave(self.rig)?;
        }
        self.wait_for_commit(COMMIT)
    }

    fn wait_for_commit(&mut self, patience: Patience) -> Result<(), Halt> {
        let plan = self.rig.plan;
        let commits = self.rig.baseline.is_some_and(|baseline| baseline.commits(plan));
        let is_done = |rig: &mut Rig<'_>| {
            (if commits { rig.reading().has_committed_all() } else { rig.has_fetched_all() })
                && (plan.links.is_empty()
                    || (rig.is_output_read()
                        && rig.reading().backlog().iter().all(|it| !plan.links.contains(it))))
        };
        self.rig.wait(patience, is_done).map(drop)
    }

    /// Starts the application, arms a fault and feeds input until it strikes.
    fn strike(&mut self, aim: &Aim, fault: Json) -> Result<Option<Strike>, Halt> {
        let has_input = self.rig.plan.drive() != Drive::Itself;
        if has_input {
            self.warm_up()?;
        }
        let armed = self.arm(aim, fault)?;
        if !has_input {
            start::start_all(self.rig, false)?;
        }
        self.feed_until_fired(armed)
    }

    /// Kills or pauses the process that reaches a moment. Without a downtime, that lasts until it is healed.
    fn hit(&mut self, moment: &Moment, how: &str, downtime: Option<Span>) -> Result<Option<Strike>, Halt> {
        let fault = |host: &str| downtime.into_iter().fold(json!({ how: host }), lasting);
        let aim = match moment {
            Moment::Request(aim) => return self.strike(aim, fault("sender")),
            Moment::Write(aim) => *aim,
        };

        self.rig.watches_writes = true;
        self.warm_up()?;
        self.rig.hold_at_write(aim)?;
        self.feed_until(&|rig| rig.held_at_write().is_some())?;

        let mut strike = None;
        if let Some((instance, place)) = self.rig.held_at_write() {
            self.rig.event(format!("{} was {}", self.rig.who(instance), words::at_write(aim, Some(&place))));
            strike = Some(Strike { place: Some(place), ..self.struck(instance) });
            self.rig.inject(&fault(&app_host(instance)))?;
        }
        self.rig.release_writes().map(|()| strike)
    }

    pub fn arm(&mut self, aim: &Aim, mut fault: Json) -> Result<FaultId, Halt> {
        fault["when"] = aim.to_json();
        if self.rig.plan.apps.len() > 1 {
            fault["when"]["client"] = app_host(self.first_instance()).into();
        }
        self.rig.inject(&fault)
    }

    fn feed_until(&mut self, has_struck: &dyn Fn(&Rig<'_>) -> bool) -> Result<(), Halt> {
        let is_over = |rig: &Rig<'_>| has_struck(rig) || has_nothing_to_show(rig);
        // The application may write only now and then.
        let patience = COMMIT.plus(self.rig.baseline.map_or(Span::ZERO, |baseline| baseline.lull));

        // The retries of the warm-up are still to come, and new input would get ahead of them.
        if self.focus.is_some_and(|topic| self.usual.written().any(|own| own == topic)) {
            self.rig.wait(patience, |rig| is_over(rig))?;
        }
        while !is_over(self.rig) {
            self.feed.wave_until(self.rig, is_over)?;
            self.rig.wait(patience, |rig| is_over(rig))?;
            if self.feed.waves_left() <= 1 {
                break;
            }
        }
        Ok(())
    }

    fn feed_until_fired(&mut self, FaultId(id): FaultId) -> Result<Option<Strike>, Halt> {
        self.feed_until(&|rig| rig.run().fired(id).is_some())?;

        let mut hit = self.rig.run().spans.iter().rev().flat_map(|span| &span.hosts);
        let instance = hit.find_map(|host| (0..=self.rig.plan.instances()).find(|it| app_host(*it) == *host));
        Ok(self
            .rig
            .run()
            .fired(id)
            .map(|at| Strike { at, ..self.struck(instance.unwrap_or(self.first_instance())) }))
    }

    /// Lets a fault of a request or of a broker last for a while.
    fn outage(&mut self, aim: &Aim, fault: Json, lasts: Span) -> Result<Option<Strike>, Halt> {
        let Some(strike) = self.strike(aim, lasting(fault, lasts))? else { return Ok(None) };
        self.sit_out(&strike, lasts).map(|()| Some(strike))
    }

    /// Lets a broker fail for the whole outage, even if the application ends before. A leader that is back before the
    /// controller has noticed loses nothing.
    fn broker_outage(&mut self, aim: &Aim, fault: &BrokerFault) -> Result<Option<Strike>, Halt> {
        let strike = match fault {
            BrokerFault::IsolateLeader(_) if self.usual.has_weak_acks => self.isolate_receiver(aim)?,
            _ => self.strike(aim, lasting(broker_fault(fault), BROKER_OUTAGE))?,
        };
        let Some(strike) = strike else { return Ok(None) };
        self.sit_out(&strike, BROKER_OUTAGE)?;

        if has_nothing_to_show(self.rig) {
            for (instance, _) in self.rig.live_instances() {
                self.rig.discard(instance)?;
            }
            self.rig.pass((strike.at + BROKER_OUTAGE).since(self.rig.now()))?;
        }
        Ok(Some(strike))
    }

    /// Holds a Produce back, and isolates the leader that it is meant for. A producer may send all its records to one
    /// partition, and choose another in each run.
    fn isolate_receiver(&mut self, aim: &Aim) -> Result<Option<Strike>, Halt> {
        let Some(held) = self.strike(aim, json!({ "pause": "sender" }))? else { return Ok(None) };
        let topic = aim.topic.as_deref().unwrap_or_default();
        let index = self.rig.conducts()[self.rig.target].latest_partitions.get(topic).copied().unwrap_or(0);

        // No time passes between these two, so the request arrives after the cut.
        self.rig.heal_all()?;
        let fault = broker_fault(&BrokerFault::IsolateLeader(format!("{topic}-{index}")));
        self.rig.inject(&lasting(fault, BROKER_OUTAGE))?;
        Ok(Some(self.struck(held.instance)))
    }

    /// Keeps a process away for a while.
    fn absence(&mut self, moment: &Moment, how: &str, downtime: Span) -> Result<Option<Strike>, Halt> {
        let Some(strike) = self.hit(moment, how, Some(downtime))? else { return Ok(None) };
        self.sit_out(&strike, downtime)?;
        self.wait_for_return(strike.instance).map(|()| Some(strike))
    }

    fn kill_in_first_batch(&mut self, aim: &Aim, downtime: Span) -> Result<Option<Strike>, Halt> {
        start::start_all(self.rig, false)?;
        let armed = self.arm(aim, lasting(json!({ "kill": "sender" }), downtime))?;
        let Some(strike) = self.feed_until_fired(armed)? else { return Ok(None) };

        self.sit_out(&strike, downtime)?;
        self.wait_for_return(strike.instance).map(|()| Some(strike))
    }

    /// Waits for the end of a fault, while input keeps coming.
    fn sit_out(&mut self, strike: &Strike, lasts: Span) -> Result<(), Halt> {
        for _ in 0..2 {
            self.feed.wave(self.rig)?;
        }
        let left = (strike.at + lasts).since(self.rig.now());
        self.rig.wait(Patience::exactly(left), |rig| has_nothing_to_show(rig)).map(drop)
    }

    /// After a short downtime, a member gets its partitions only when its old session has ended.
    fn wait_for_return(&mut self, instance: u32) -> Result<(), Halt> {
        self.rig.wait_for_shutdowns()?;
        self.rig.wait(self.rig.start_patience(), |rig| rig.is_up(instance) || !rig.is_running(instance))?;
        self.rig
            .wait(RECOVERY, |rig| has_nothing_to_show(rig) || (rig.is_up(instance) && rig.has_fetched_all()))
            .map(drop)
    }

    /// Hits the target's first instance now, and waits for its return.
    fn take_down(&mut self, how: &str, downtime: Span) -> Result<Strike, Halt> {
        let strike = self.struck(self.first_instance());
        self.rig.inject(&lasting(json!({ how: app_host(strike.instance) }), downtime))?;
        self.rig.pass(downtime)?;
        self.wait_for_return(strike.instance).map(|()| strike)
    }

    pub fn first_instance(&self) -> u32 {
        self.rig.plan.instances_of(self.rig.target).start
    }

    /// The `INSTANCE` of one more member of the target's group.
    pub fn next_number(&self) -> u32 {
        self.rig.plan.apps[self.rig.target].instances
    }

    fn struck(&self, instance: u32) -> Strike {
        Strike { at: self.rig.now(), instance, place: None }
    }

    /// An application may hold a batch back for any time, so the kills are placed by its work and not by the clock.
    fn kill_while_processing(&mut self, percents: &[u64], downtime: Span) -> Result<Option<Strike>, Halt> {
        self.warm_up()?;
        let Some(whole) = self.work_on_wave(u64::MAX)? else { return Ok(None) };

        let mut first = None;
        for percent in percents {
            if self.work_on_wave((whole * percent).div_ceil(100))?.is_none() {
                break;
            }
            first.get_or_insert(self.take_down("kill", downtime)?);

            // The next kill is timed for a fresh wave, not for what this one left.
            self.wait_for_commit(COMMIT)?;
        }
        Ok(first)
    }

    /// Sends a wave, and waits until the application has committed it or was busy at `enough` looks. Returns the
    /// number of those, or `None` if it does not fetch the wave.
    fn work_on_wave(&mut self, enough: u64) -> Result<Option<u64>, Halt> {
        let deliveries = self.rig.conducts()[self.rig.target].deliveries;
        self.feed.send(self.rig);
        if !self.rig.wait(COMMIT, |rig| rig.conducts()[rig.target].deliveries > deliveries)? {
            return Ok(None);
        }

        let before = self.rig.seen.busy_looks;
        let work = |rig: &Rig<'_>| rig.seen.busy_looks - before;
        let is_first = self.usual.sources.iter().any(|topic| self.rig.plan.is_stream(topic));
        self.rig.is_watching_closely = true;
        self.rig.wait(BATCH, |rig| work(rig) >= enough || (is_first && rig.reading().has_committed_all()))?;
        self.rig.is_watching_closely = false;
        Ok(Some(work(self.rig)))
    }

    /// Shows offsets that are committed while their outputs are still on the way.
    fn kill_while_refused(&mut self, aim: &Aim, lasts: Span, downtime: Span) -> Result<Option<Strike>, Halt> {
        if self.outage(aim, lasting(refusal(self.usual), lasts + BATCH_DELAY), lasts)?.is_none() {
            return Ok(None);
        }
        self.take_down("kill", downtime).map(Some)
    }

    fn zombie(&mut self, moment: &Moment) -> Result<Option<Strike>, Halt> {
        let Some(strike) = self.hit(moment, "pause", None)? else { return Ok(None) };
        self.rig.pass(Span(self.usual.session().0.saturating_sub(HEAD_START.0)))?;

        // Outside a group, only the same number makes it take over the same partitions.
        let is_member = self.usual.join.is_some();
        let spare = self.rig.plan.instances();
        let number = if is_member { self.next_number() } else { self.rig.number_of(strike.instance) };
        if !start::start_spare(self.rig, number)? {
            return Ok(None);
        }
        self.feed.wave(self.rig)?;
        let left = self.rig.plan.timing.max_downtime.map(|max| (strike.at + max).since(self.rig.now()));
        self.wait_for_commit(left.filter(|left| *left < RECOVERY.fast).map_or(RECOVERY, Patience::exactly))?;

        self.rig.heal_all()?;
        self.feed.wave(self.rig)?;
        self.rig.wait(Patience::of(10, 5, 100), |_| false)?;
        self.feed.wave(self.rig)?;
        // Two that share a transactional.id would fence each other for ever.
        self.rig.stop(&[if is_member { spare } else { strike.instance }])?;
        Ok(Some(strike))
    }

    fn join(&mut self, aim: Option<&Aim>) -> Result<Option<Strike>, Halt> {
        self.warm_up()?;
        let spare = self.rig.plan.instances();
        let api = self.usual.join.unwrap_or(ApiKey::JoinGroup);

        // A start takes too long to aim with, so the newcomer waits at its first request to join.
        let when = json!({ "before": format!("{api:?}"), "client": app_host(spare) });
        let gate = self.rig.inject(&json!({ "when": when, "pause": "sender" }))?;
        let is_over = |rig: &Rig<'_>| rig.run().fired(gate.0).is_some() || !rig.is_running(spare);
        let number = self.next_number();
        if !start::start_spare(self.rig, number)?
            || !self.rig.wait(RECOVERY, |rig| is_over(rig))?
            || !self.rig.is_running(spare)
        {
            self.rig.seen.lacks_spare = true;
            return self.rig.discard(spare).map(|()| None);
        }

        if let Some(aim) = aim {
            let delay = self.arm(aim, json!({ "delay_response": BATCH_DELAY.to_string() }))?;
            if self.feed_until_fired(delay)?.is_none() {
                return self.rig.discard(spare).map(|()| None);
            }
        }
        self.rig.heal(gate)?;
        let strike = self.struck(spare);

        self.feed.trickle();
        let trickled = self.feed.waves_left() * 3 / 4;
        for _ in 0..trickled {
            self.feed.send(self.rig);
            self.rig.pass(Span(BATCH_DELAY.times(2).0 / trickled as u64))?;
        }
        self.rig.stop(&[spare])?;
        Ok(Some(strike))
    }

    fn aborted_input(&mut self) -> Result<Option<Strike>, Halt> {
        self.warm_up()?;
        let at = self.rig.now();
        let count = self.feed.peek().len();
        self.rig.event(format!("{count} inputs were written in a transaction that is then aborted"));
        self.feed.abort_copies(self.rig)?;
        Ok(Some(Strike { at, ..self.struck(0) }))
    }

    fn resend(&mut self) -> Result<Option<Strike>, Halt> {
        self.warm_up()?;
        let at = self.rig.now();
        let first = self.feed.last.clone();
        self.feed.wave(self.rig)?;

        // Both an old input and a recent one, since an application may remember only the latest.
        let again = [first, self.feed.last.clone()].concat();
        self.rig.event(format!("{} inputs were sent again", again.len()));
        self.rig.clients.feeder.send(again);
        Ok(Some(Strike { at, ..self.struck(0) }))
    }

    fn rolling_restart(&mut self) -> Result<Option<Strike>, Halt> {
        self.warm_up()?;
        let at = self.rig.now();

        for broker in broker_names(&self.rig.run().scenario) {
            self.feed.send(self.rig);
            self.rig.inject(&json!({ "restart": broker, "for": "2s" }))?;
            self.rig.pass(Span::from_secs(3))?;
            self.rig.wait(CLUSTER_PATIENCE, |rig| rig.run().is_fully_replicated())?;
        }
        Ok(Some(Strike { at, ..self.struck(0) }))
    }
}

/// Returns true if an application without input has ended, or has written more than a try needs.
pub(crate) fn has_nothing_to_show(rig: &Rig<'_>) -> bool {
    rig.live_instances().is_empty() || rig.seen.reports.count > ACKNOWLEDGED_MAX
}

/// A fault that has a duration already keeps it.
fn lasting(mut fault: Json, lasts: Span) -> Json {
    if fault.get("for").is_none() {
        fault["for"] = format!("{}ms", lasts.as_millis()).into();
    }
    fault
}

fn refusal(usual: &Conduct) -> Json {
    // A leader counts its replicas only for acks=all.
    json!({ "answer_error": if usual.has_weak_acks { "KAFKA_STORAGE_ERROR" } else { "NOT_ENOUGH_REPLICAS" } })
}

fn broker_fault(fault: &BrokerFault) -> Json {
    match fault {
        BrokerFault::KillLeader(partition) => json!({ "kill": { "leader_of": partition } }),
        BrokerFault::IsolateLeader(partition) => {
            json!({ "partition": { "between": [{ "leader_of": partition }, { "followers_of": partition }] } })
        }
        BrokerFault::KillGroupCoordinator(group) => json!({ "kill": { "group_coordinator_of": group } }),
        BrokerFault::KillShareCoordinator(key) => json!({ "kill": { "share_coordinator_of": key } }),
        BrokerFault::KillTransactionCoordinator(id) => {
            json!({ "kill": { "transaction_coordinator_of": id } })
        }
    }
}
