//! Holds the active controller's decisions about brokers and partitions against a model.

mod admin;
mod answer;
mod brokers;
mod isr;
mod model;
mod partition;
#[cfg(test)]
mod tests;

use trial_broker::Broker;
use trial_metadata::controller::inspect::Elections;
use trial_metadata::{ConfigResource, MetadataDelta, MetadataImage, QuorumController};
use trial_node::view::BrokerView;
use trial_node::{ConnId, Input, LeaderEpoch, NodeId, Now, Offset, Request, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, RequestKind};

use super::calls::{Calls, response_on};
use super::differs;
use crate::{Breaches, Step};
use answer::Answer;
use model::{MIN_ISR, Model, Place};
use partition::Election;

/// Kafka looks for expired sessions this many times per timeout.
const CHECKS_PER_SESSION: u64 = 8;
/// Kafka's limit for one round of preferred elections.
const ELECTIONS_PER_ROUND: usize = 1_000;

#[derive(Clone, Default)]
pub(super) struct ControllerWatch {
    /// The quorum epoch in which the node has the active controller.
    epoch: Option<LeaderEpoch>,
    begun: Option<(Model, Occasion)>,
    unanswered: SortedMap<ConnId, Decided>,
}

#[derive(Clone)]
enum Occasion {
    Request(ConnId, Decided),
    Timeout(Elections),
}

#[derive(Clone)]
struct Decided {
    request: Box<RequestKind>,
    answer: Result<Answer, ErrorCode>,
    /// The high watermark from which the answer is safe.
    committed_at: Offset,
}

impl ControllerWatch {
    pub fn before(&mut self, now: Now, broker: &Broker, input: &Input, served: Option<(ConnId, &Request)>) {
        self.begun = None;
        let Some((controller, next_offset)) = broker.active_controller() else { return };
        let model = || model_of(controller, next_offset, now.mono);

        if let Some((conn, request)) = served {
            self.begun = decide(request, model).map(|(model, answer)| {
                let committed_at = next_offset + model.records.len() as i64;
                let decided = Decided { request: request.body.clone(), answer, committed_at };
                (model, Occasion::Request(conn, decided))
            });
        } else if matches!(input, Input::Timeout)
            && controller.poll_timeout().is_some_and(|at| at <= now.mono)
        {
            self.begun = Some((model(), Occasion::Timeout(controller.elections_due())));
        }
    }

    pub fn after(&mut self, step: &Step<'_>, served_queued: bool, calls: &Calls, out: &mut Breaches) {
        let begun = self.begun.take();
        let Some((controller, next_offset)) = step.broker.active_controller() else {
            *self = ControllerWatch::default();
            return;
        };
        let quorum = step.broker.quorum();
        if self.epoch.replace(quorum.epoch) != Some(quorum.epoch) {
            self.unanswered.clear();
            return out.extend(judge_minimum(controller.image()));
        }

        match begun.filter(|_| !served_queued) {
            Some((model, Occasion::Request(conn, decided))) => {
                let flaw = judge_decision(&model, controller, Some(next_offset));
                out.extend(flaw.map(|flaw| format!("decided on {:?}; {flaw}", decided.request)));
                self.unanswered.insert(conn, decided);
            }
            Some((mut model, Occasion::Timeout(elections))) => {
                let flaw = run_timer(&mut model, elections, controller);
                let flaw = flaw.or_else(|| judge_decision(&model, controller, None));
                out.extend(flaw.map(|flaw| format!("ran the controller's timers at {}; {flaw}", model.now)));
            }
            None => {}
        }

        let high_watermark = quorum.high_watermark.unwrap_or(Offset::ZERO);
        self.unanswered.retain(|conn, Decided { request, answer, committed_at }| {
            let is_committed = *committed_at <= high_watermark;
            let flaw = match response_on(step.effects, *conn) {
                Some(response) if is_committed => {
                    differs("the answer", &answer::read(&response.body), answer)
                }
                Some(_) => Some(format!("it answered before offset {committed_at} was committed")),
                None if !calls.is_waiting(*conn) => None,
                None if is_committed => {
                    Some("it holds the answer back, although all is committed".to_owned())
                }
                None => return true,
            };
            out.extend(flaw.map(|flaw| format!("got {request:?}; {flaw}")));
            false
        });
    }
}

fn model_of(controller: &QuorumController, next_offset: Offset, now: Time) -> Model {
    let (config, settings) = controller.configs();
    Model {
        config: config.clone(),
        behavior: settings.behavior,
        session_timeout: settings.broker_session_timeout,
        now,
        image: controller.image().clone(),
        next_offset,
        sessions: controller.inspect_sessions(),
        records: Vec::new(),
    }
}

/// Returns the decision that is due, or `None` for a request that these rules do not cover.
fn decide(
    request: &Request,
    new_model: impl FnOnce() -> Model,
) -> Option<(Model, Result<Answer, ErrorCode>)> {
    if matches!(*request.body, RequestKind::Fetch(_)) {
        return None;
    }

    let mut model = new_model();
    let answer = match &*request.body {
        RequestKind::BrokerRegistration(it) => model.register(it),
        RequestKind::BrokerHeartbeat(it) => model.heartbeat(it),
        RequestKind::UnregisterBroker(it) => model.unregister(NodeId(*it.broker_id)),
        RequestKind::AlterPartition(it) => model.alter_partitions(request.api_version, it),
        RequestKind::ElectLeaders(it) => model.elect_leaders(it),
        RequestKind::AlterPartitionReassignments(it) => Ok(model.reassign(it)),
        RequestKind::ListPartitionReassignments(it) => Ok(model.list_moves(it)),
        RequestKind::IncrementalAlterConfigs(it) => model.alter_config(it)?,
        _ => return None,
    };
    Some((model, answer))
}

/// Runs the task that the controller has picked among those that are due.
fn run_timer(model: &mut Model, before: Elections, controller: &QuorumController) -> Option<String> {
    let image = model.image.clone();
    let now = model.now;
    let after = controller.elections_due();
    let is_fenced = |id| controller.image().broker(id).is_some_and(|broker| broker.fenced);

    if let Some(broker) = image.brokers().values().find(|it| !it.fenced && is_fenced(it.broker_id)) {
        let id = broker.broker_id;
        if let Some(end) = model.session_end(id).filter(|end| now < *end) {
            return Some(format!("it fenced broker {id}, whose session lasts until {end}"));
        }
        model.fence(broker.clone());
    } else if after.unclean != before.unclean {
        model.elect_for_leaderless(None);
    } else if after.preferred != before.preferred {
        let elected = Place::all(&image).filter(|place| model.elect(*place, Election::Preferred).is_ok());
        let is_finished = elected.take(ELECTIONS_PER_ROUND).count() < ELECTIONS_PER_ROUND;
        if is_finished != (after.preferred > Some(now)) {
            return Some(format!("it set the next round of preferred elections for {:?}", after.preferred));
        }
    }
    None
}

/// Compares the controller with the model. A timer may also write a record without effect, so it gives no `next_offset`.
fn judge_decision(
    model: &Model,
    controller: &QuorumController,
    next_offset: Option<Offset>,
) -> Option<String> {
    let mut due = model.image.clone();
    for record in &model.records {
        due.replay(record, &mut MetadataDelta::default()).expect("the model's records fit its image");
    }

    let due_offset = model.next_offset + model.records.len() as i64;
    difference(&model.image, controller.image(), &due)
        .or_else(|| differs("its next offset", &next_offset?, &due_offset))
        .or_else(|| differs("the table of sessions", &controller.inspect_sessions(), &model.sessions))
        .or_else(|| judge_alarm(model, &due, controller.poll_timeout()))
}

fn difference(before: &MetadataImage, actual: &MetadataImage, due: &MetadataImage) -> Option<String> {
    if actual.digest() == due.digest() {
        return None;
    }

    let partition = Place::all(due).find_map(|Place { topic, index, state }| {
        let [was, is] = [before, actual].map(|image| image.topic(topic.id)?.partitions.get(&index));
        differs("it", &is, &Some(state))
            .map(|it| format!("{}-{index} was {was:?}; {it}", topic.name.as_str()))
    });
    partition
        .or_else(|| differs("the table of brokers", actual.brokers(), due.brokers()))
        .or_else(|| differs("the table of configs", actual.configs(), due.configs()))
        .or_else(|| Some("it changed other metadata".to_owned()))
}

/// Checks that the controller will wake up to fence the next silent broker.
fn judge_alarm(model: &Model, image: &MetadataImage, wake: Option<Time>) -> Option<String> {
    let unfenced = image.brokers().values().filter(|broker| !broker.fenced);
    let end = unfenced.filter_map(|broker| model.session_end(broker.broker_id)).min()?;
    let latest = end + Span(model.session_timeout.0 / CHECKS_PER_SESSION).max(Span::from_millis(1));
    wake.is_none_or(|wake| wake > latest)
        .then(|| format!("it sleeps until {wake:?}, but a session ends at {end}"))
}

/// Checks that a cluster with eligible replicas has one minimum for all brokers (KIP-966).
fn judge_minimum(image: &MetadataImage) -> Option<String> {
    let overrides = image.config(&ConfigResource::BrokerDefault);
    let is_set = overrides.is_some_and(|overrides| overrides.contains_key(MIN_ISR.as_bytes()));
    (model::tracks_eligible(image) && !is_set)
        .then(|| format!("tracks eligible replicas without a cluster-wide {MIN_ISR}"))
}
