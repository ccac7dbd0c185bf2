//! Makes up chains for `--for`, and learns from the application's reactions which ones to build on.
//!
//! It first tries each disturbance alone. That shows which requests the application sends to recover from it. Each fault of a
//! request is then paired with a round that brought this request about. Rounds after which the application did something new
//! get further steps at random.
//!
//! Under the scheduler, two chains in three look for races instead. In each of their rounds some threads stall. One of the two
//! only waits for a record to be at risk, which is cheap. The other ends or moves the application's work in each round, which
//! costs a start. Each chain runs under an order of threads of its own. After one race, it looks only for other failures.

use trial_faults::{AIMED_APIS, Point};
use trial_node::{Rng, Span};
use trial_sorted::{Sort, SortedSet};
use trial_wire::{ApiKey, ErrorCode};

use super::step::ROLES;
use super::{Chain, Repertoire, Role, Step, Verb};
use crate::plan::Drive;
use crate::rig::Reaction;

/// More rounds save starts, but some bugs need a young client or log.
const ROUNDS_MAX: u64 = 6;

/// The rounds of a chain that looks for races, with and without starts.
const COSTLY_RACES: usize = 4;
const CHEAP_RACES: usize = 9;

/// The most steps of a round that is built on.
const STEPS_MAX: usize = 4;

/// The search for one application.
pub(crate) struct Search<'a> {
    repertoire: Repertoire<'a>,
    rng: Rng,
    /// The number of chains so far.
    drawn: usize,
    /// The disturbances that have not been tried alone.
    singles: Vec<Step>,
    /// The faults of requests that are left in this pass through all of them.
    agenda: Vec<Step>,
    /// The kinds of request that the application has sent.
    apis: Vec<ApiKey>,
    /// The rounds that made it do something new, each with the requests that it sent then.
    fruitful: Vec<(Vec<Step>, Vec<ApiKey>)>,
    signs: SortedSet<u64>,
    /// Steps of the failures so far. Without them, the search can find others.
    avoided: Vec<Step>,
}

impl<'a> Search<'a> {
    pub fn new(repertoire: Repertoire<'a>) -> Search<'a> {
        Search {
            repertoire,
            rng: Rng::named(repertoire.plan.selection.seed, "search"),
            drawn: 0,
            singles: disturbances(&repertoire),
            agenda: Vec::new(),
            apis: repertoire.conduct().apis.clone(),
            fruitful: Vec::new(),
            signs: SortedSet::new(),
            avoided: Vec::new(),
        }
    }

    /// Returns the next chain to try. It is empty if the user has skipped all that was drawn.
    pub fn draw(&mut self) -> Chain {
        let has_found_race =
            self.avoided.iter().any(|step| matches!(step.verb, Verb::KillAtRisk | Verb::Stall));
        let may_stall = !has_found_race && self.repertoire.fitted(Verb::Stall.lasting(1)).is_some();
        let mut rounds = match self.drawn % 3 {
            0 if may_stall && self.repertoire.kill_at_risk().is_some() => self.cheap_races(),
            1 if may_stall => self.costly_races(),
            _ => self.faults(),
        };
        self.drawn += 1;

        let kind = |step: &Step| (step.verb, step.api, step.error);
        rounds
            .iter_mut()
            .for_each(|round| round.retain(|step| self.avoided.iter().all(|it| kind(it) != kind(step))));
        let fitted =
            |round: Vec<Step>| round.into_iter().filter_map(|step| self.repertoire.fitted(step)).collect();
        Chain::new(rounds.into_iter().map(fitted).collect())
    }

    fn faults(&mut self) -> Vec<Vec<Step>> {
        let count = self.rng.between(3, ROUNDS_MAX);
        let mut rounds = Vec::from_iter((0..count).map(|_| self.round()));

        let is_alone = self.repertoire.plan.drive() == Drive::Itself;
        if self.repertoire.suits(&Verb::Cold.step()) && (is_alone || self.rng.chance(1, 3)) {
            let mut cold = vec![Verb::Cold.step()];
            let backlog = [
                Verb::Gaps,
                Verb::EmptyTransaction,
                Verb::CommittedInput,
                Verb::AbortedInput,
                Verb::BrokerMove,
            ];
            cold.extend(backlog.into_iter().filter(|_| self.rng.chance(1, 3)).map(Verb::step));
            cold.extend((0..3).filter_map(|_| self.any_request_fault()));
            rounds.insert(0, cold);
        }

        // No other broker may fail while one is gone, so that comes last.
        if self.rng.chance(1, 5) {
            let gone = Verb::BrokerGone.step().on(self.rng.pick(&ROLES[..Role::All as usize]).0);
            rounds.push(self.any_request_fault().into_iter().chain([gone]).collect());
        }
        rounds
    }

    /// Keeps later chains from failing as this shrunk one did. It gives up the step that has shown a race, or else the rarest
    /// kind of step in it.
    pub fn avoid(&mut self, failed: &Chain) {
        let rank = |step: &&Step| {
            (step.verb == Verb::KillAtRisk, step.verb == Verb::Stall, step.api.is_some(), order(step))
        };
        self.avoided.extend(failed.steps().max_by_key(rank));
    }

    /// Takes the reaction to each round that was played.
    pub fn learn(&mut self, played: &[Vec<Step>], reactions: &[Reaction]) {
        for (round, reaction) in played.iter().zip(reactions) {
            let known = self.signs.len();
            self.signs.extend(reaction.signs.iter().copied());
            let fits_anywhere = round.iter().all(|step| !matches!(step.verb, Verb::Cold | Verb::BrokerGone));
            if self.signs.len() > known && round.len() <= STEPS_MAX && fits_anywhere {
                self.fruitful.push((round.clone(), reaction.apis.clone()));
            }

            for api in &reaction.apis {
                if !self.apis.contains(api) {
                    self.apis.push(*api);
                    self.agenda.extend(request_faults(&self.repertoire, *api));
                }
            }
        }
    }

    fn round(&mut self) -> Vec<Step> {
        let mut round = match self.rng.below(10) {
            0..5 if !self.singles.is_empty() => Vec::from_iter(take_any(&mut self.singles, &mut self.rng)),
            0..2 => (0..2).filter_map(|_| self.any_disturbance()).collect(),
            2..4 if !self.fruitful.is_empty() => self.extended(),
            _ => self.next_on_agenda(),
        };

        let conditions = [
            (4, Verb::Steady.lasting(*self.rng.pick(&[2, 6, 20]))),
            (5, Verb::SlowLink.step().during(Span::from_millis(*self.rng.pick(&[10, 50, 300])))),
            (16, Verb::Wait.lasting(35)),
        ];
        for (one_in, step) in conditions {
            if self.rng.chance(1, one_in) && round.iter().all(|it| it.verb != step.verb) {
                round.push(step);
            }
        }

        // Kafka promises nothing while several brokers fail in different ways.
        let mut has_broker = false;
        round.retain(|step| step.role.is_none() || !std::mem::replace(&mut has_broker, true));
        round.stable_sort_by_key(order);
        round.dedup();
        round
    }

    fn cheap_races(&mut self) -> Vec<Vec<Step>> {
        // This answer makes most members give up their partitions, as a second member would.
        let rebalance = Step::refusal(ApiKey::Heartbeat, ErrorCode::RebalanceInProgress);
        let may_rebalance = self.repertoire.errors(Point::Before, ApiKey::Heartbeat).contains(&rebalance);
        (0..CHEAP_RACES)
            .map(|index| self.race((may_rebalance && index % 2 == 1).then_some(rebalance)))
            .collect()
    }

    fn costly_races(&mut self) -> Vec<Vec<Step>> {
        let mut rounds = Vec::new();
        for _ in 0..COSTLY_RACES {
            let mut fault = take_any(&mut self.repertoire.races(), &mut self.rng);
            // The first request of its kind may come before any work is under way.
            if let Some(Step { api: Some(_), nth, .. }) = &mut fault {
                *nth = self.rng.between(1, 3) as u32;
            }
            rounds.push(self.race(fault));
        }

        if self.repertoire.plan.drive() == Drive::Itself {
            rounds[0].insert(0, Verb::Cold.step());
        }
        rounds
    }

    /// The stalls lie on both sides of the usual times between two polls or two commits. A slow link or a late answer keeps a
    /// write under way, also in an application whose tasks share one thread.
    fn race(&mut self, fault: Option<Step>) -> Vec<Step> {
        let mut any_time = |millis: &[u64]| Span::from_millis(*self.rng.pick(millis));
        let stall = Verb::Stall.step().during(any_time(&[50, 400, 1_000, 1_000, 2_000, 6_000]));
        let conditions = [
            (3, Verb::Steady.step().during(any_time(&[2_000, 6_000]))),
            (1, Verb::SlowLink.step().during(any_time(&[10, 50, 300]))),
            (1, Verb::Late.step().after(ApiKey::Produce).during(any_time(&[500, 2_000]))),
        ];

        let mut round =
            Vec::from_iter([Some(stall), self.repertoire.kill_at_risk(), fault].into_iter().flatten());
        for (in_four, step) in conditions {
            let is_sent = step.api.is_none_or(|api| self.repertoire.conduct().sends(api));
            if self.rng.chance(in_four, 4) && is_sent {
                round.push(step);
            }
        }
        round.stable_sort_by_key(order);
        round
    }

    /// Pairs the next fault of a request with a round that is known to bring this request about.
    fn next_on_agenda(&mut self) -> Vec<Step> {
        if self.agenda.is_empty() {
            self.agenda = self.apis.iter().flat_map(|api| request_faults(&self.repertoire, *api)).collect();
        }
        let Some(fault @ Step { api: Some(api), .. }) = take_any(&mut self.agenda, &mut self.rng) else {
            return Vec::from_iter(self.any_disturbance());
        };

        let causes =
            Vec::from_iter(self.fruitful.iter().filter(|(_, apis)| apis.contains(&api)).map(|it| &it.0));
        let mut round = match &causes[..] {
            _ if is_routine(&self.repertoire, api) && self.rng.chance(2, 3) => Vec::new(),
            [] => vec![self.repertoire.restart()],
            // The shorter of two, since long waits are what a round costs.
            _ => std::cmp::min_by_key(*self.rng.pick(&causes), *self.rng.pick(&causes), |it| length(it))
                .clone(),
        };
        round.push(fault);
        round
    }

    /// Adds a step to a fruitful round. Recent ones are preferred, as less has been built on them.
    fn extended(&mut self) -> Vec<Step> {
        let count = self.fruitful.len() as u64;
        let (mut round, apis) =
            self.fruitful[self.rng.below(count).max(self.rng.below(count)) as usize].clone();
        let mut faults = Vec::from_iter(apis.iter().flat_map(|api| request_faults(&self.repertoire, *api)));
        round.extend(if self.rng.chance(1, 2) {
            take_any(&mut faults, &mut self.rng)
        } else {
            self.any_disturbance()
        });
        round
    }

    fn any_request_fault(&mut self) -> Option<Step> {
        let api = take_any(&mut self.apis.clone(), &mut self.rng)?;
        take_any(&mut request_faults(&self.repertoire, api), &mut self.rng)
    }

    /// Half of those that can wait for a request do so.
    fn any_disturbance(&mut self) -> Option<Step> {
        let step = take_any(&mut disturbances(&self.repertoire), &mut self.rng)?;
        let api = take_any(&mut self.apis.clone(), &mut self.rng).filter(|api| AIMED_APIS.contains(api));
        Some(match (api.filter(|_| step.verb.can_aim()), self.rng.below(4)) {
            (Some(api), 0) => step.before(api),
            (Some(api), 1) => step.after(api),
            _ => step,
        })
    }
}

/// Lists the faults that need no request. The times lie on both sides of the usual timeouts.
fn disturbances(repertoire: &Repertoire<'_>) -> Vec<Step> {
    let mut steps = vec![
        repertoire.restart(),
        Verb::Restart.lasting(1),
        Verb::Kill.lasting(1),
        Verb::Kill.lasting(75),
        Verb::Pause.lasting(12),
        Verb::Pause.lasting(75),
        Verb::Pause.lasting(620),
        Verb::Throttle.lasting(15),
        Verb::EmptyTransaction.step(),
    ];
    steps.extend(
        [Verb::Join, Verb::BrokerMove, Verb::AbortedInput, Verb::CommittedInput].map(Verb::step).repeat(3),
    );
    steps.extend(repertoire.proxy_steps());

    for (role, ..) in ROLES {
        let faults = [
            (Verb::BrokerRestart, 2),
            (Verb::BrokerKill, 15),
            (Verb::BrokerPause, 15),
            (Verb::BrokerCut, 70),
        ];
        steps.extend(faults.map(|(verb, seconds)| verb.lasting(seconds).on(role)));
    }
    steps.push(Verb::BrokerKill.lasting(70).on(Role::All));
    steps.into_iter().filter_map(|step| repertoire.fitted(step)).collect()
}

fn request_faults(repertoire: &Repertoire<'_>, api: ApiKey) -> Vec<Step> {
    let mut steps = Vec::from(
        [Verb::Close.step(), Verb::Close.lasting(3), Verb::LoseRequest.step()].map(|it| it.before(api)),
    );
    if AIMED_APIS.contains(&api) {
        let answers =
            [Verb::Close.step(), Verb::LoseResponse.step(), Verb::Late.lasting(2), Verb::Late.lasting(12)];
        steps.extend(answers.map(|step| step.after(api)));
    }

    // An error that lasts uses up a client's retries, and one that lasts long its timeouts.
    let refusals = repertoire.errors(Point::Before, api);
    steps.extend(refusals.iter().flat_map(|step| [*step, step.during(Span::from_secs(4))]));
    steps.extend(refusals.first().map(|step| step.during(Span::from_secs(70))));
    steps.extend(repertoire.errors(Point::After, api));
    steps.into_iter().filter_map(|step| repertoire.fitted(step)).collect()
}

/// Returns true for the requests that need no fault to come.
fn is_routine(repertoire: &Repertoire<'_>, api: ApiKey) -> bool {
    repertoire.conduct().sends(api) || api == repertoire.conduct().fetch_api() || api == ApiKey::Heartbeat
}

/// A process goes down before the faults of its next start are armed, and those are armed before anything else provokes them.
fn order(step: &Step) -> u8 {
    match step.verb {
        Verb::Cold | Verb::Wait => 0,
        Verb::SlowLink | Verb::Throttle | Verb::Stall | Verb::KillAtRisk => 1,
        Verb::Steady => 2,
        _ if step.api.is_some() => 4,
        Verb::Kill | Verb::Restart => 3,
        _ => 5,
    }
}

/// Estimates the time for which a round keeps a running application waiting.
fn length(round: &[Step]) -> Span {
    let of_step = |step: &Step| match step.verb {
        Verb::LoseRequest | Verb::LoseResponse => Span::from_secs(60),
        verb if verb.hits_process() => Span::from_secs(15),
        _ => step.time.unwrap_or_default(),
    };
    round.iter().map(of_step).fold(Span::ZERO, |sum, time| sum + time)
}

fn take_any<T>(items: &mut Vec<T>, rng: &mut Rng) -> Option<T> {
    (!items.is_empty()).then(|| items.swap_remove(rng.below(items.len() as u64) as usize))
}
