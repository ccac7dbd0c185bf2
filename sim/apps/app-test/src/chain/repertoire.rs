//! Knows which steps are fair to an application, and makes the chains of the default sweep.
//!
//! Fair errors are those that a recovering cluster gives, except those at which every release of the application's
//! client stalls. The default chains hit each kind of request at the first start, after a restart, and after all
//! leaders have moved; a late answer is 3 s late. `cold` and `gaps` need an application with one input, in which it
//! starts at the earliest offset or at one that Trial commits for its group.

use serde_json::{Value as Json, json};
use trial_faults::{AIMED_APIS, Point, possible_errors};
use trial_node::Span;
use trial_process::WriteKind;
use trial_wire::{ApiKey, ErrorCode};

use super::risk::Risk;
use super::{Chain, Role, Step, Verb};
use crate::baseline::Baseline;
use crate::conduct::{Conduct, LONG_ABSENCE_MIN};
use crate::plan::Drive;
use crate::tries::{OUTAGE_MAX_SLOW, selects};
use crate::{Promise, TestPlan};

/// The errors that a cluster gives while it recovers, the most common first. None blames the request or the user.
const PASSING: [ErrorCode; 20] = {
    use ErrorCode::*;
    [
        NotCoordinator,
        NotLeaderOrFollower,
        LeaderNotAvailable,
        CoordinatorNotAvailable,
        CoordinatorLoadInProgress,
        RebalanceInProgress,
        UnknownMemberId,
        IllegalGeneration,
        FencedMemberEpoch,
        UnstableOffsetCommit,
        ConcurrentTransactions,
        RequestTimedOut,
        NotEnoughReplicas,
        NotEnoughReplicasAfterAppend,
        KafkaStorageError,
        UnknownTopicOrPartition,
        FencedLeaderEpoch,
        UnknownLeaderEpoch,
        OffsetNotAvailable,
        FetchSessionIdNotFound,
    ]
};

/// The most commits of one record that get a try each.
const COMMITS_MAX: u32 = 4;
/// The number of [`Repertoire::races`] that a test tries without a search.
const RACES_BY_DEFAULT: usize = 3;

/// The steps for one application.
#[derive(Clone, Copy)]
pub(crate) struct Repertoire<'a> {
    pub plan: &'a TestPlan,
    pub baseline: &'a Baseline,
    pub app: usize,
}

impl<'a> Repertoire<'a> {
    pub fn conduct(&self) -> &'a Conduct {
        &self.baseline.conducts[self.app]
    }

    /// Writes a role as the target of a fault, if the application has such a broker.
    pub fn target(&self, role: Role) -> Option<Json> {
        let conduct = self.conduct();
        let leader = |topic: &String| json!({ "leader_of": format!("{topic}-0") });
        match role {
            Role::Leader => conduct.written().next().or(conduct.sources.first()).map(leader),
            Role::InputLeader => conduct.sources.first().map(leader),
            Role::GroupCoordinator => Some(json!({ "group_coordinator_of": conduct.group.as_ref()? })),
            Role::TransactionCoordinator => {
                Some(json!({ "transaction_coordinator_of": conduct.transactional_id.as_ref()? }))
            }
            Role::All => Some("all_brokers".into()),
        }
    }

    /// Returns the group and the topic of a member that needs committed offsets to start at the beginning of its input.
    pub fn group_to_place(&self) -> Option<(&'a String, &'a String)> {
        let (conduct, topic) = (self.conduct(), self.plan.streams().next()?);
        let follows_commits = conduct.join.is_some()
            && conduct.commit().is_some()
            && conduct.apis.contains(&ApiKey::OffsetFetch);
        (follows_commits && conduct.starts_at_earliest != Some(true))
            .then_some((conduct.groups.get(topic)?, topic))
    }

    /// Returns true if the step can be carried out on this application.
    pub fn suits(&self, step: &Step) -> bool {
        let Repertoire { plan, baseline, app } = *self;
        let conduct = self.conduct();
        let reads_stream = conduct.sources.iter().any(|topic| plan.is_stream(topic));

        match step.verb {
            // One that starts at the end of its input rightly skips what came before.
            Verb::Cold => {
                let is_plain = plan.apps.len() == 1 && plan.inputs.len() == 1;
                plan.drive() == Drive::Itself
                    || (is_plain
                        && (conduct.starts_at_earliest == Some(true) || self.group_to_place().is_some()))
            }
            Verb::Gaps => {
                reads_stream && self.suits(&Verb::Cold.step()) && super::backlog::may_configure(plan)
            }
            Verb::EmptyTransaction => reads_stream && super::backlog::may_configure(plan),
            Verb::AbortedInput | Verb::CommittedInput => reads_stream,
            Verb::KillAtRisk => Risk::is_visible(*self),
            Verb::Stall => plan.takes_turns(),
            Verb::Join => conduct.join.is_some() && !plan.has_fixed_address(),
            _ if let Some(kind) = proxied_kind(step.verb) => baseline.proxied[app].contains(&kind),
            _ => step.role.is_none_or(|role| self.target(role).is_some()),
        }
    }

    /// Fits a step of Trial's own choice to the user's limits. Returns `None` if it has no place in this test.
    pub fn fitted(&self, mut step: Step) -> Option<Step> {
        let skips = |name: &str| self.plan.selection.skip.iter().any(|word| selects(word, name));
        let sees_aborted = |it: &Conduct| it.reads_uncommitted || it.is_in_share_group();
        let is_unwanted = match step.verb {
            // The try `aborted-input` shows that mistake with its fix.
            Verb::AbortedInput | Verb::EmptyTransaction => self.baseline.conducts.iter().any(sees_aborted),
            // Whoever skips a try does not want its fault under another name.
            Verb::Join => skips("zombie"),
            Verb::Restart => skips("restart-when-idle"),
            Verb::BrokerRestart => skips("broker-rolling-restart"),
            Verb::BrokerCut => skips("broker-isolate:leader"),
            Verb::BrokerGone => {
                skips(&Step { verb: Verb::BrokerKill, ..step }.to_string())
                    || self.plan.scenario.as_ref().is_some_and(|it| it.cluster.nodes == 1)
            }
            Verb::Error => step.api == Some(ApiKey::Produce) && step.time.is_some() && skips("refuse-writes"),
            _ => false,
        };
        let is_unwanted =
            is_unwanted || self.conduct().library.is_some_and(|it| it.is_known_to_stall_at(&step));

        if self.baseline.is_slow {
            step.time = step.time.map(|time| time.min(OUTAGE_MAX_SLOW));
        }
        if step.verb.hits_process() {
            step.time = step.time.map(|time| self.plan.timing.bounded(time));
        }

        let names = [
            step,
            Step { api: None, ..step },
            Step { is_after: step.is_after && step.error.is_none(), ..step },
        ]
        .map(|it| it.to_string());
        (self.suits(&step) && !is_unwanted && !names.iter().any(|name| skips(name))).then_some(step)
    }

    /// Lists the errors that a broker could give to this application's request, and that it must ride out.
    pub fn errors(&self, point: Point, api: ApiKey) -> Vec<Step> {
        let conduct = self.conduct();
        let is_transactional = conduct.transactional_id.is_some();
        let mut errors = PASSING.to_vec();

        // A broker that has forgotten a producer cannot recognise its retries.
        if !conduct.has_writes_without_idempotence
            && (is_transactional || self.plan.promise == Promise::AtLeastOnce)
        {
            errors.extend([ErrorCode::UnknownProducerId, ErrorCode::OutOfOrderSequenceNumber]);
        }

        let possible = possible_errors(point, api);
        errors.retain(|error| {
            let has_cause = match (api, error) {
                (ApiKey::InitProducerId, _) if !is_transactional => {
                    *error == ErrorCode::CoordinatorLoadInProgress
                }
                (ApiKey::Produce | ApiKey::TxnOffsetCommit, ErrorCode::ConcurrentTransactions)
                | (ApiKey::OffsetFetch, ErrorCode::UnknownMemberId)
                | (ApiKey::SyncGroup, ErrorCode::CoordinatorLoadInProgress) => false,
                (_, ErrorCode::UnstableOffsetCommit) => conduct.sends(ApiKey::TxnOffsetCommit),
                (ApiKey::TxnOffsetCommit, ErrorCode::IllegalGeneration | ErrorCode::UnknownMemberId) => {
                    !conduct.has_unfenced_offsets
                }
                (_, ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration) => {
                    conduct.join == Some(ApiKey::JoinGroup)
                }
                (_, ErrorCode::UnknownMemberId) => conduct.join.is_some(),
                _ => true,
            };
            has_cause && possible.contains(error)
        });

        let step = |error| Step { is_after: point == Point::After, ..Step::refusal(api, error) };
        errors.into_iter().filter_map(|error| self.fitted(step(error))).collect()
    }

    /// A member that is back early only waits for the end of its old session, which costs more than skipping that time.
    pub fn restart(&self) -> Step {
        Verb::Restart.step().during(if self.conduct().join.is_some() { LONG_ABSENCE_MIN } else { Span::ZERO })
    }

    /// Lists the chains of the default sweep.
    pub fn defaults(&self) -> Vec<Chain> {
        let mut chains = self.proxy_faults();
        if !self.conduct().apis.is_empty() {
            chains.extend(
                [
                    self.answers(),
                    self.conditions(),
                    self.brokers_gone(),
                    self.slow_threads(),
                    self.output_held_up(),
                ]
                .concat(),
            );
        }

        // `--skip` may have taken all faults out of one.
        chains.retain(|chain| {
            chain.steps().any(|step| !matches!(step.verb, Verb::Cold | Verb::Wait | Verb::Steady))
        });
        chains
    }

    /// Disturbs every kind of request at once: at the first start, after a restart, and after a change of leaders.
    fn answers(&self) -> Vec<Chain> {
        let chain = |title, about, fault: &dyn Fn(ApiKey) -> Option<Step>| {
            let apis = self.conduct().apis.iter().filter(|api| AIMED_APIS.contains(api));
            let faults = Vec::from_iter(apis.filter_map(|api| fault(*api)));
            let cold = self.fitted(Verb::Cold.step()).map(|cold| [&[cold], &faults[..]].concat());
            let restart = [&[self.restart()], &faults[..]].concat();
            let moved = [&faults[..], &[Verb::BrokerMove.step()]].concat();
            self.titled(title, about, vec![cold.unwrap_or_default(), restart, moved])
        };

        vec![
            chain("late-answers", "each kind of request was answered late during a recovery", &|api| {
                Some(Verb::Late.lasting(3).after(api))
            }),
            chain("lost-answers", "each kind of request lost its answer during a recovery", &|api| {
                Some(Verb::Close.step().after(api))
            }),
            chain("failed-answers", "each kind of request got a transient error during a recovery", &|api| {
                self.errors(Point::Before, api).first().copied()
            }),
        ]
    }

    /// Makes the tries in which the cluster is slow, or its state is not that of a new one.
    fn conditions(&self) -> Vec<Chain> {
        let is_alone = self.plan.drive() == Drive::Itself;
        // One without input may be done at once, so all must be in place when it starts.
        let round =
            |steps: &[Step]| Vec::from_iter(is_alone.then(|| Verb::Cold.step()).iter().chain(steps).copied());
        let (leader, wait) = (Verb::BrokerRestart.lasting(2).on(Role::InputLeader), Verb::Wait.lasting(3));
        let slow = Verb::SlowLink.step().during(Span::from_millis(30));
        let steady = [slow, Verb::Steady.lasting(9), leader, wait, Verb::BrokerMove.step(), wait, leader];

        let mut chains = vec![
            self.titled(
                "throttle",
                "the brokers throttled reads and writes",
                vec![round(&[Verb::Throttle.lasting(20)])],
            ),
            self.titled(
                "slow-link",
                "leaders changed while input came steadily over a slow link",
                vec![round(&steady)],
            ),
        ];

        let unknown = Step::refusal(ApiKey::Metadata, ErrorCode::UnknownTopicOrPartition);
        let apis =
            [ApiKey::Produce, ApiKey::Fetch].into_iter().filter(|api| self.conduct().apis.contains(api));
        let causes = apis.filter_map(|api| self.fitted(Step::refusal(api, ErrorCode::NotLeaderOrFollower)));
        let mut rounds = Vec::from_iter(causes.map(|cause| vec![cause, unknown]));
        if let Some(first) = rounds.first_mut().filter(|_| !is_alone) {
            // In its first 30 s, librdkafka takes an unknown topic for one that is being created.
            first.insert(0, Verb::Wait.lasting(35));
            chains.push(self.titled("topic-unknown", "a broker did not know a topic for a moment", rounds));
        }

        if self.suits(&Verb::CommittedInput.step()) {
            let history = [
                Verb::AbortedInput,
                Verb::EmptyTransaction,
                Verb::CommittedInput,
                Verb::BrokerMove,
                Verb::AbortedInput,
            ]
            .map(Verb::step);
            let cold = self.fitted(Verb::Gaps.step()).map(|gaps| vec![Verb::Cold.step(), gaps]);
            let rounds = vec![cold.unwrap_or_default(), [&[self.restart()], &history[..]].concat()];
            chains.push(self.titled(
                "backlog",
                "a backlog with transactions, gaps and old leader epochs built up",
                rounds,
            ));
        }
        chains
    }

    /// Lists the faults that make a race between the application's threads matter. Each ends or moves its work while some is
    /// under way.
    pub fn races(&self) -> Vec<Step> {
        let conduct = self.conduct();
        let (kill, fetch) = (Step { verb: Verb::Kill, ..self.restart() }, conduct.fetch_api());

        let mut steps = Vec::new();
        // Where Trial can check each commit, a kill after an unchecked one is a waste.
        if self.kill_at_risk().is_none()
            && let Some(commit) = conduct.commit()
        {
            steps.push(kill.after(commit));
        }
        if self.plan.drive() == Drive::Streams {
            steps.push(self.restart().after(fetch));
        }
        steps.extend([Verb::Join.step(), self.restart()]);
        if conduct.sends(ApiKey::Produce) {
            steps.extend([kill, self.restart()].map(|step| step.before(ApiKey::Produce)));
        }
        steps.into_iter().filter_map(|step| self.fitted(step)).collect()
    }

    pub fn kill_at_risk(&self) -> Option<Step> {
        self.fitted(Step { verb: Verb::KillAtRisk, ..self.restart() })
    }

    /// Holds up the outputs to one partition, so that later outputs overtake them. An application may then commit past them.
    fn output_held_up(&self) -> Vec<Chain> {
        let cut = self.fitted(Verb::BrokerCut.lasting(20).on(Role::Leader));
        let Some((cut, kill)) = cut.zip(self.kill_at_risk()) else { return Vec::new() };
        let about = "the leader of an output partition was out of reach while input came steadily";
        vec![self.titled("output-held-up", about, vec![vec![cut, Verb::Steady.lasting(10), kill]])]
    }

    fn slow_threads(&self) -> Vec<Chain> {
        let Some(stall) = self.fitted(Verb::Stall.lasting(1)) else { return Vec::new() };
        let kill = self.kill_at_risk();
        let mut rounds = Vec::from_iter(kill.map(|kill| vec![stall, kill, Verb::Steady.lasting(2)]));
        for fault in self.races().into_iter().take(RACES_BY_DEFAULT - rounds.len()) {
            rounds.push([stall].into_iter().chain(kill).chain([fault]).collect());
        }

        // A commit may leave together with the write that it should have waited for. No later kill takes that write back.
        if kill.is_some() {
            let second_write = Step { verb: Verb::Kill, nth: 2, ..self.restart() }.before(ApiKey::Produce);
            rounds.push(vec![stall, Verb::SlowLink.step().during(Span::from_millis(50)), second_write]);
        }
        if rounds.is_empty() {
            rounds.push(vec![stall]);
        }
        if self.plan.drive() == Drive::Itself {
            rounds[0].insert(0, Verb::Cold.step());
        }
        vec![self.titled(
            "slow-threads",
            "some threads stalled while the application was stopped or lost partitions",
            rounds,
        )]
    }

    fn brokers_gone(&self) -> Vec<Chain> {
        let gone = [Role::Leader, Role::GroupCoordinator, Role::TransactionCoordinator]
            .map(|it| Verb::BrokerGone.step().on(it));
        let chain = |step: Step| {
            let round = match self.plan.drive() {
                Drive::Itself => vec![Verb::Cold.step(), step.after(ApiKey::Produce)],
                Drive::Streams | Drive::Requests => vec![step],
            };
            Chain { title: Some(step.to_string()), ..Chain::new(vec![round]) }
        };
        gone.into_iter().filter_map(|step| self.fitted(step)).map(chain).collect()
    }

    /// Lists the failures of the databases and services behind the proxies.
    pub fn proxy_steps(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        for verb in [Verb::DatabaseDrop, Verb::DatabaseLose, Verb::HttpError, Verb::HttpLose] {
            let commits =
                proxied_kind(verb).map_or(0, |kind| self.baseline.writes[self.app].per_record(kind));
            steps.extend((1..=commits.min(COMMITS_MAX)).map(|nth| Step { nth, ..verb.step() }));
        }

        // The first write of a transaction is often retried like a connect, and a later one not.
        let statements = self.baseline.statements[self.app].min(2);
        steps.extend((1..=statements).map(|nth| Step { nth, ..Verb::DatabaseBreak.step() }));

        // Spring gives a record up after ten attempts, each of which waits 30 s for a connection. The partitions take turns.
        let turns = u64::from(self.plan.partitions.min(6));
        let outage = if self.conduct().is_java { 330 * turns } else { 70 };
        steps.extend([Verb::DatabaseDown, Verb::HttpDown].map(|verb| verb.lasting(outage)));
        steps.into_iter().filter_map(|step| self.fitted(step)).collect()
    }

    fn proxy_faults(&self) -> Vec<Chain> {
        let cold = (self.plan.drive() == Drive::Itself).then(|| Verb::Cold.step());
        let chain = |step: Step| {
            let round = cold.filter(|_| step.time.is_none()).into_iter().chain([step]).collect();
            Chain { title: Some(step.verb.name().to_owned()), ..Chain::new(vec![round]) }
        };
        self.proxy_steps().into_iter().map(chain).collect()
    }

    fn titled(&self, title: &str, about: &'static str, rounds: Vec<Vec<Step>>) -> Chain {
        let fitted = |round: Vec<Step>| round.into_iter().filter_map(|step| self.fitted(step)).collect();
        Chain {
            title: Some(title.to_owned()),
            about: Some(about),
            ..Chain::new(rounds.into_iter().map(fitted).collect())
        }
    }
}

/// Returns the kind of service that a step makes fail.
pub(super) fn proxied_kind(verb: Verb) -> Option<WriteKind> {
    match verb {
        Verb::DatabaseDown | Verb::DatabaseBreak | Verb::DatabaseDrop | Verb::DatabaseLose => {
            Some(WriteKind::Database)
        }
        Verb::HttpDown | Verb::HttpError | Verb::HttpLose => Some(WriteKind::Http),
        _ => None,
    }
}
