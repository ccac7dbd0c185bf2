//! Restarts servers one after the other, as an operator's script or Kubernetes does.
//!
//! A roll looks at the cluster only at times that it has set itself, so the pauses of a run cannot change it.
//!
//! A run is inconclusive if the load ends, by `duration` or by the last producer's `stop`, before the last node is
//! stopped. A roll with a `config` is inconclusive too, unless a rolled broker is back and is sent records for a
//! partition that it leads.
//!
//! These events appear on the timeline. `trial why` also tries the run without each config in `node_config`.
//!
//! - `roll-stop`: a roll sent SIGTERM. `trial why` tries the run without the step, and without each config of the roll.
//! - `roll-stop-early`: the same, while another node was not ready or in sync. `trial why` also tries
//!   `wait = "in-sync"`.
//! - `roll-kill`: the grace period ended. `trial why` tries a longer one.
//! - `loading-logs`, `recovering-logs`: a start takes time, after a clean or an unclean stop. `trial why` tries more
//!   threads, up to 32; a count above Kafka's default is never the cause.
//! - `probe-kill-starting`, `probe-kill-paused`: a probe killed a server. `trial why` tries a longer limit.

use trial_explain::rollout::RestartEvent;
use trial_faults::{Fault, Hosts};
use trial_node::view::BrokerView;
use trial_node::{Offset, Span, Time};
use trial_observer::{Member, MemberConfig};
use trial_run_record::{
    Account, ChainStep, ClientPeriod, Concern, Demand, Expectation, Reservation, ReservationKind, RunRecord,
    Subject,
};
use trial_scenarios::admin::{RollEntry, RollWait};
use trial_scenarios::plan::broker_names;
use trial_scenarios::{Scenario, properties};
use trial_world::{ClusterId, HostId};

use super::{AnyRun, RunError};

/// The progress of one roll.
#[derive(Clone)]
pub(super) struct Roll {
    cluster: ClusterId,
    entry: RollEntry,
    at: Time,
    timeout: Span,
    hosts: Vec<HostId>,
    /// The times at which the first of them got SIGTERM.
    stops: Vec<Time>,
    stage: Stage,
    /// The start of the stage.
    since: Time,
    /// The time of its next look, unless it is over.
    due: Option<Time>,
}

#[derive(Clone)]
enum Stage {
    /// Waits for its condition. A controller is ready once it has the metadata up to this offset.
    Waiting {
        metadata: Offset,
    },
    Pausing,
    Stopping {
        span: usize,
    },
    Down {
        span: usize,
    },
    Finished,
    Stuck(Holdup),
}

/// A host that a roll waits for.
#[derive(Clone)]
struct Holdup {
    host: HostId,
    /// A clause in the past tense.
    what: String,
}

impl Roll {
    /// The host that it has stopped last.
    fn current(&self) -> Option<HostId> {
        self.hosts[..self.stops.len()].last().copied()
    }

    fn next(&self) -> Option<HostId> {
        self.hosts.get(self.stops.len()).copied()
    }

    fn enter(&mut self, stage: Stage, now: Time, wait: Span) {
        self.due = (!matches!(stage, Stage::Finished | Stage::Stuck(_))).then_some(now + wait);
        self.stage = stage;
        self.since = now;
    }
}

impl AnyRun {
    /// Schedules the rolls of the clusters whose servers are hosts of this run.
    pub(super) fn plan_rolls(&mut self) {
        for watch in self.watch.clusters.iter() {
            for (step, entry) in watch.scenario.rolls() {
                let order = entry.order(&watch.scenario.cluster);
                let at = Time::ZERO + step.at;
                self.rolls.push(Roll {
                    cluster: watch.id,
                    entry: entry.clone(),
                    at,
                    timeout: step.timeout.unwrap_or_else(|| watch.scenario.settle()),
                    hosts: order.iter().filter_map(|name| self.world.find(name)).collect(),
                    stops: Vec::new(),
                    stage: Stage::Waiting { metadata: Offset::ZERO },
                    since: at,
                    due: Some(at),
                });
            }
        }
        self.rolls.retain(|roll| !roll.hosts.is_empty());
    }

    /// The next time at which a roll looks at its cluster.
    pub(crate) fn next_roll(&self) -> Option<Time> {
        self.rolls.iter().filter_map(|roll| roll.due).min()
    }

    /// The time until which rolls are known to go on.
    pub(super) fn rolls_end(&self) -> Time {
        self.rolls.iter().map(|roll| roll.due.unwrap_or(roll.since)).fold(Time::ZERO, Time::max)
    }

    /// Takes the rolls that are due as far as they can go now.
    pub(super) fn roll_on(&mut self) -> Result<(), RunError> {
        let now = self.world.now();
        while let Some(index) = self.rolls.iter().position(|roll| roll.due.is_some_and(|due| due <= now)) {
            let mut roll = self.rolls[index].clone();
            self.take_turn(&mut roll, now)?;
            self.rolls[index] = roll;
        }
        Ok(())
    }

    fn take_turn(&mut self, roll: &mut Roll, now: Time) -> Result<(), RunError> {
        let deadline = roll.since + roll.timeout;
        let next_look = (now + self.drain_step()).min(deadline);

        match (&roll.stage, roll.current(), roll.next()) {
            (&Stage::Waiting { metadata }, current, next) => match self.holdup(roll, metadata) {
                Some(holdup) if now >= deadline => roll.enter(Stage::Stuck(holdup), now, Span::ZERO),
                Some(_) => roll.due = Some(next_look),
                None if next.is_none() => roll.enter(Stage::Finished, now, Span::ZERO),
                None => roll.enter(
                    Stage::Pausing,
                    now,
                    if current.is_some() { roll.entry.pause } else { Span::ZERO },
                ),
            },

            (Stage::Pausing, _, Some(host)) => {
                let span = self.stop_for_roll(roll, host)?;
                roll.stops.push(now);
                roll.enter(Stage::Stopping { span }, now, Span::ZERO);
            }

            (&Stage::Stopping { span }, Some(host), _) => {
                let name = self.world.name(host).to_owned();
                let grace_ends = roll.entry.grace_period.map_or(Time::MAX, |grace| roll.since + grace);
                if self.world.node(host).is_none() {
                    roll.enter(Stage::Down { span }, now, roll.entry.downtime);
                } else if now >= grace_ends {
                    self.kill_for(
                        host,
                        RestartEvent::GraceOver,
                        format!("the roll killed {name} when its grace period ended"),
                    );
                } else if now >= deadline {
                    self.start_for_roll(host, span)?;
                    roll.enter(
                        Stage::Stuck(Holdup { host, what: format!("{name} had not stopped") }),
                        now,
                        Span::ZERO,
                    );
                } else {
                    roll.due = Some(next_look.min(grace_ends));
                }
            }

            (&Stage::Down { span }, Some(host), _) => {
                let metadata =
                    self.cluster(roll.cluster).newest().map_or(Offset::ZERO, |it| it.metadata().offset);
                self.start_for_roll(host, span)?;
                roll.enter(Stage::Waiting { metadata }, now, Span::ZERO);
            }

            _ => unreachable!("a roll pauses only before a host, and is not due once it is over"),
        }
        Ok(())
    }

    /// Gives a server its new configs and SIGTERM, and keeps it down. Returns the span on the timeline.
    fn stop_for_roll(&mut self, roll: &Roll, host: HostId) -> Result<usize, RunError> {
        if let Some(MemberConfig::Broker(config)) = self.world.node_config(host) {
            config.properties.extend(properties(&roll.entry.config));
            config.log_times = self.watch.of(roll.cluster).scenario.log_times(&config.properties);
        }

        let name = self.world.name(host).to_owned();
        let unready = roll.current().and_then(|last| self.unready(last, Offset::ZERO));
        let (kind, what) = match unready.or_else(|| self.out_of_sync(roll)) {
            Some(holdup) => {
                (RestartEvent::HastyStop, format!("while {}, the roll stopped {name}", holdup.what))
            }
            None => (RestartEvent::RollStop, format!("the roll stopped {name}")),
        };
        let span = self.begin_intervention(host, Fault::Restart, kind, what);
        let applied = self.world.apply(&Fault::Restart(Hosts::new(vec![name])), &mut self.watch);
        applied
            .map(|()| span)
            .map_err(|error| RunError::Fault { at: self.world.now(), what: error.to_string() })
    }

    /// Starts the server, unless a fault keeps it down.
    fn start_for_roll(&mut self, host: HostId, span: usize) -> Result<(), RunError> {
        self.end_intervention(span);
        let restart = Fault::Restart(Hosts::new(vec![self.world.name(host).to_owned()]));
        let healed = self.world.heal(&restart, &mut self.watch);
        healed.map_err(|error| RunError::Fault { at: self.world.now(), what: error.to_string() })
    }

    /// Returns the reason why a roll may not go on.
    fn holdup(&self, roll: &Roll, metadata: Offset) -> Option<Holdup> {
        let unready = roll.current().and_then(|host| self.unready(host, metadata));
        match roll.entry.wait {
            RollWait::Started => unready.filter(|it| self.world.node(it.host).is_none()),
            RollWait::Ready => unready,
            RollWait::InSync => unready.or_else(|| self.out_of_sync(roll)),
        }
    }

    fn unready(&self, host: HostId, metadata: Offset) -> Option<Holdup> {
        let has_quorum = || self.cluster(self.watch.hosts[host].cluster).quorum_leader().is_some();
        let state = match self.world.node(host).and_then(Member::broker) {
            None => "was down",
            Some(server) if server.is_loading_logs() => "was loading its logs",
            Some(server) if server.is_broker() => (!server.serves()).then_some("was not ready")?,
            Some(server) if server.metadata().offset < metadata || !has_quorum() => {
                "had not caught up with the quorum"
            }
            Some(_) => return None,
        };
        Some(Holdup { host, what: format!("{} {state}", self.world.name(host)) })
    }

    /// Finds a replica that is out of sync. Those of the next host do not count, since its restart may be their fix.
    fn out_of_sync(&self, roll: &Roll) -> Option<Holdup> {
        let mut found = None;
        self.cluster(roll.cluster).partitions(&mut |partition| {
            if found.is_some() {
                return;
            }
            let missing = partition.replicas.iter().filter(|node| !partition.isr.contains(node));
            let mut hosts = missing.filter_map(|node| self.watch.hosts.host_of(roll.cluster, *node));
            found = hosts.find(|host| Some(*host) != roll.next()).map(|host| {
                let name = self.world.name(host);
                Holdup {
                    host,
                    what: format!(
                        "{name} was out of sync in {}-{}",
                        partition.topic.as_str(),
                        partition.id.partition
                    ),
                }
            });
        });
        found
    }

    /// Expects each roll of a cluster to finish.
    pub(crate) fn judge_rolls(&self, cluster: ClusterId, record: &mut RunRecord) {
        for roll in self.rolls.iter().filter(|roll| roll.cluster == cluster) {
            let what = format!("the roll at {} finishes", roll.at.in_words());
            let ended = roll.since.in_words();
            let progress = format!("{} of {} nodes", roll.stops.len(), roll.hosts.len());
            let found = match &roll.stage {
                Stage::Finished => format!("it finished at {ended}"),
                Stage::Stuck(holdup) => {
                    format!("it gave up at {ended}, after {progress}: {}", holdup.what)
                }
                _ => format!("the run ended after {progress}"),
            };
            let met = matches!(roll.stage, Stage::Finished);
            let id = Demand::RollFinishes.id().of(roll.at.0);
            let expectation = Expectation { id, what, met, found, subject: Subject::Other };

            if let Stage::Stuck(holdup) = &roll.stage {
                record.accounts.push(self.account_of(roll, holdup, &expectation));
            }
            record.expectations.push(expectation);
        }
    }

    /// Lists the rolls of a cluster that the load did not put to the test.
    pub(crate) fn untested_rolls(&self, cluster: ClusterId) -> impl Iterator<Item = Reservation> {
        let rolls = self.rolls.iter().filter(move |roll| roll.cluster == cluster);
        rolls
            .filter_map(|roll| self.why_untested(roll))
            .map(|what| ReservationKind::NotJudged.because(what).about(Concern::Roll))
    }

    fn why_untested(&self, roll: &Roll) -> Option<String> {
        let watch = self.watch.of(roll.cluster);
        let duration = watch.scenario.duration;
        let load_end =
            if self.outside.is_empty() { Time::ZERO + last_write(&watch.scenario) } else { Time::MAX };
        let limit = if load_end < Time::ZERO + duration { "a producer's stop" } else { "duration" };
        let longer = format!("raise {limit} to more than {}", roll.since.in_words());
        if let Some(late) = roll.stops.iter().position(|at| *at >= load_end) {
            let name = self.world.name(roll.hosts[late]);
            return Some(format!("the load had ended when the roll reached {name}; {longer}"));
        }

        let mut stops = roll.hosts.iter().zip(&roll.stops);
        let is_met = stops.any(|(host, at)| watch.impact.got_records_after_return(*host, *at));
        if roll.entry.config.is_empty() || !matches!(roll.stage, Stage::Finished) || is_met {
            return None;
        }

        let start = format!("the load never met the config of the roll at {}", roll.at.in_words());
        if roll.since >= load_end {
            return Some(format!("{start}, which finished too late; {longer}"));
        }
        let brokers = broker_names(&watch.scenario);
        let has_broker = roll.hosts.iter().any(|host| brokers.iter().any(|it| it == self.world.name(*host)));
        has_broker.then(|| {
            format!(
                "{start}: no rolled broker led a partition that got records; roll all brokers, or lower \
                 leader.imbalance.check.interval.seconds"
            )
        })
    }

    fn account_of(&self, roll: &Roll, holdup: &Holdup, expectation: &Expectation) -> Account {
        let at_ns = roll.since.0;
        let waited = roll.timeout.in_words();
        let what = format!(
            "the roll gave up at {}, after a wait of {waited}: {}",
            roll.since.in_words(),
            holdup.what
        );
        let host = self.world.name(holdup.host).to_owned();
        Account {
            property: expectation.what.clone(),
            expectation: Some(expectation.id.clone()),
            at_ns,
            steps: vec![ChainStep { at_ns, what }],
            settings: Vec::new(),
            hindered: vec![ClientPeriod { host, from_ns: roll.at.0, to_ns: at_ns }],
        }
    }
}

/// Returns the time at which the last workload stops writing. Pipelines only pass records on, and services may write
/// to the end.
fn last_write(scenario: &Scenario) -> Span {
    let writers =
        scenario.enabled_workloads().filter(|it| it.producer().is_some() && it.pipeline().is_none());
    let stops = writers.map(|it| it.lifetime().stop.unwrap_or(scenario.duration));
    let has_services = scenario.services.iter().any(|service| !service.inventory.hosts.is_empty());
    stops.max().filter(|_| !has_services).map_or(scenario.duration, |stop| stop.min(scenario.duration))
}
