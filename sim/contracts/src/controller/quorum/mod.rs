//! Holds each step of a quorum member against a model of KRaft (KIP-595, KIP-630, KIP-996).

mod fetches;
mod log;
mod messages;
mod model;
mod replies;
mod requests;
#[cfg(test)]
mod tests;
mod timers;

use trial_broker::Broker;
use trial_node::view::BrokerView;
use trial_node::{ConnId, Effect, Input, Message, NodeId, Now, Offset, Request, Signal, Span, Time};
use trial_raft::RaftConfig;
use trial_raft::inspect::{Member, Role};
use trial_sorted::SortedMap;

use super::calls::{Calls, response_on};
use super::differs;
use crate::{Breaches, Step};
use fetches::AcceptedFetch;
use log::Log;
use messages::{Ask, Fetch, Reply};
use model::Model;

#[derive(Clone, Default)]
pub(super) struct QuorumWatch {
    /// The log as of the last step, if it could be read.
    log: Option<Log>,
    fetches: SortedMap<ConnId, AcceptedFetch>,
    begun: Option<Begun>,
}

/// A step that has begun.
#[derive(Clone)]
struct Begun {
    member: Member,
    /// The time at which the member wanted to wake up.
    wake: Option<Time>,
    event: Event,
}

#[derive(Clone, Debug)]
enum Event {
    Request {
        conn: ConnId,
        version: i16,
        ask: Ask,
    },
    Reply {
        request: u64,
        reply: Reply,
    },
    Timeout,
    Resign,
    /// An input for another part of the node.
    Other,
}

impl QuorumWatch {
    pub fn before(&mut self, broker: &Broker, input: &Input, served: Option<(ConnId, &Request)>) {
        let raft = broker.raft();
        let event = match input {
            Input::Timeout => Some(Event::Timeout),
            Input::Signal(Signal::ResignQuorumLeadership) => Some(Event::Resign),
            Input::Response { conn, response } => {
                let request = broker.quorum_request_answered(*conn, response.correlation_id);
                let reply = || messages::reply(response.api_version, &response.body);
                request.map(|request| Event::Reply { request, reply: reply() })
            }
            _ => served.and_then(|(conn, request)| {
                let ask = messages::ask(request, &raft.config().cluster_id)?;
                Some(Event::Request { conn, version: request.api_version, ask })
            }),
        };
        let event = event.unwrap_or(Event::Other);
        self.begun = Some(Begun { member: raft.inspect(), wake: raft.poll_timeout(), event });
    }

    pub fn after(&mut self, step: &mut Step<'_>, served_queued: bool, calls: &Calls, out: &mut Breaches) {
        let after = step.broker.raft().inspect();
        // The answers depend on files, which may now hold anything.
        if step.moment.is_some_and(|moment| moment.damaged) {
            return;
        }

        let mut polled_at = None;
        let begun = self.begun.take();
        let was_downloading = begun.as_ref().is_some_and(|it| is_downloading(&it.member));
        match (step.moment, begun) {
            (Some(moment), Some(begun)) if !served_queued => {
                polled_at = self.judge_step(step, moment.now, begun, &after, out).then_some(moment.now.mono);
            }
            (None, _) => out.extend(judge_start(step.broker.raft().config(), step.at, &after)),
            _ => {}
        }

        self.judge_fetches(step, &after, polled_at, calls, out);
        let snapshot = self.log.as_ref().map(Log::latest_snapshot);
        self.read_log(step, was_downloading != is_downloading(&after));
        if let (Some(log), Some(moment)) = (&self.log, step.moment) {
            if snapshot.is_some_and(|old| old != log.latest_snapshot()) && log.snapshots.len() > 1 {
                out.push(format!("has a new snapshot, and keeps older ones: {:?}", log.snapshots));
            }
            out.extend(judge_files(step.broker, log, &after));
            out.extend(self.judge_alarm(step.broker, moment.now, log, after));
        }
    }

    /// Compares the member with the model. Returns true if it had to look at its timers.
    fn judge_step(
        &mut self,
        step: &Step<'_>,
        now: Now,
        begun: Begun,
        after: &Member,
        out: &mut Breaches,
    ) -> bool {
        let Some(log) = &self.log else { return false };
        let Begun { member, wake, event } = begun;
        let config = step.broker.raft().config();
        let is_overdue = wake.is_some_and(|at| at <= now.mono);
        let mut model = Model { config, now, log, member, drawn: model::drawn(config, now.mono, after) };

        let mut is_polled = match &event {
            Event::Request { conn, version, ask } => {
                let due = model.serve(*version, ask);
                if let (None, Ask::Fetch(fetch)) = (&due, ask) {
                    let deadline = now.mono + Span::from_millis(fetch.max_wait_ms.unsigned_abs().into());
                    self.fetches.insert(*conn, AcceptedFetch::new(*fetch, deadline, &model.member, log));
                } else {
                    let reply =
                        response_on(step.effects, *conn).map(|it| messages::reply(*version, &it.body));
                    out.extend(differs("the answer", &reply, &due).map(|it| format!("got {ask:?}; {it}")));
                }
                true
            }
            Event::Reply { request, reply } => model.receive(*request, reply),
            Event::Timeout => is_overdue,
            Event::Resign => {
                model.resign();
                false
            }
            Event::Other => false,
        };
        is_polled |= model.fail(|to, sent| !step.broker.quorum_request_is_open(to, sent.id));
        if is_overdue && !is_polled {
            // Whether the member has noticed depends on what the controller did.
            return false;
        }

        if is_polled {
            model.catch_up();
        }
        let stops = after.shutting_down && !model.member.shutting_down;
        if stops {
            model.member.shutting_down = true;
            model.resign();
        }
        model.send(after);
        model.take_appends(after);

        out.extend(
            difference(after, &model.member).map(|it| format!("handled {event:?} at {}; {it}", now.mono)),
        );
        if !stops {
            out.extend(judge_requests(step.effects, &model));
        }
        is_polled
    }

    fn judge_fetches(
        &mut self,
        step: &Step<'_>,
        after: &Member,
        polled_at: Option<Time>,
        calls: &Calls,
        out: &mut Breaches,
    ) {
        let Some(moment) = step.moment else { return };
        self.fetches.retain(|conn, fetch| {
            if let Some(response) = response_on(step.effects, *conn) {
                let reply = messages::reply(response.api_version, &response.body);
                out.extend(fetch.answered(&reply, after, moment.now.mono));
                return false;
            }
            calls.is_waiting(*conn) && fetch.held(after, polled_at).map(|breach| out.push(breach)).is_none()
        });

        let held = step.broker.raft().held_fetches();
        if held > self.fetches.len() && held > calls.waiting() {
            out.push(format!(
                "holds {held} metadata fetches, but only {} requests are open",
                calls.waiting()
            ));
        }
    }

    fn read_log(&mut self, step: &mut Step<'_>, download_changed: bool) {
        let raft = step.broker.raft();
        let is_known = |log: &Log| log.latest_snapshot().as_ref() == raft.snapshot_ids().last();
        let lists_files = download_changed || !self.log.as_ref().is_some_and(is_known);

        let mut log = self.log.take().unwrap_or_default();
        let listed = if lists_files { log.read_snapshots(&raft.config().folder, step.disk) } else { Ok(()) };
        self.log = listed.and_then(|()| log.read_batches(step.broker, step.disk)).ok().map(|()| log);
    }

    /// Checks that the member will wake up for its next duty.
    fn judge_alarm(&self, broker: &Broker, now: Now, log: &Log, member: Member) -> Option<String> {
        let raft = broker.raft();
        let model = Model { config: raft.config(), now, log, member, drawn: Time::MAX };
        let duty = self.fetches.values().map(|fetch| fetch.deadline).chain(model.next_duty()).min()?;
        let wake = raft.poll_timeout().unwrap_or(Time::MAX);
        (wake > duty.max(now.mono))
            .then(|| format!("sleeps past {duty}, when it has work as {:?}", model.member))
    }
}

fn is_downloading(member: &Member) -> bool {
    matches!(member.role, Role::Follower { download: Some(_), .. })
}

/// Describes the first part of a member that is not as it should be.
fn difference(actual: &Member, due: &Member) -> Option<String> {
    let election = |it: &Member| (it.epoch, it.leader, it.voted);
    differs("its epoch, leader and vote", &election(actual), &election(due))
        .or_else(|| differs("its log end", &actual.log_end, &due.log_end))
        .or_else(|| differs("its high watermark", &actual.high_watermark, &due.high_watermark))
        .or_else(|| differs("its role", &actual.role, &due.role))
        .or_else(|| differs("its traffic", &actual.peers, &due.peers))
}

/// Checks that a node takes up the role that its stored state calls for. It must not lead an epoch twice.
fn judge_start(config: &RaftConfig, now: Time, member: &Member) -> Option<String> {
    let own = config.node_id;
    let is_voter = config.voters.iter().any(|(id, _)| *id == own);
    let is_right = match (&member.role, member.leader) {
        (role, _) if member.peers.is_empty() => matches!(role, Role::Leader(_)),
        (Role::Resigned { .. }, leader) => leader == Some(own),
        (Role::Follower { .. }, leader) => leader.is_some_and(|leader| leader != own),
        (Role::Candidate(_), None) => member.voted == Some(own),
        (Role::Unattached { deadline }, None) => member.voted != Some(own) && deadline.is_some() == is_voter,
        _ => false,
    };
    (!is_right).then(|| format!("started at {now} in a role that does not fit its state: {member:?}"))
}

/// Checks the snapshots against the files, and that the node has applied exactly what is committed.
fn judge_files(broker: &Broker, log: &Log, member: &Member) -> Option<String> {
    let latest = log.latest_snapshot();
    let applied = broker.metadata().offset;
    let flaw = differs("its latest snapshot", &broker.raft().snapshot_ids().last().copied(), &latest)
        .or_else(|| differs("its log start", &log.start, &latest.map_or(Offset::ZERO, |id| id.offset)))
        .or_else(|| {
            differs("the count of partial snapshots", &log.partial_snapshots, &is_downloading(member).into())
        })
        .or_else(|| differs("its applied offset", &applied, &member.high_watermark.unwrap_or(applied)));
    flaw.map(|flaw| format!("keeps its metadata log wrongly: {flaw}"))
}

/// Checks that the requests of a step tell the truth about the member.
fn judge_requests(effects: &[Effect], model: &Model<'_>) -> Option<String> {
    let Model { config, member, .. } = model;
    let requests = effects.iter().filter_map(|effect| match effect {
        Effect::Send { message: Message::Request(request), .. } => {
            Some((messages::ask(request, &config.cluster_id)?, request.api_version))
        }
        _ => None,
    });

    let is_own = |node: NodeId, epoch| node == config.node_id && epoch == member.epoch;
    let is_true = |ask: &Ask, version: i16| match (ask, &member.role) {
        (Ask::Vote { candidate, epoch, end, pre_vote, .. }, Role::Prospective(_) | Role::Candidate(_)) => {
            let is_prospective = matches!(member.role, Role::Prospective(_));
            is_own(*candidate, *epoch) && end.offset == member.log_end && *pre_vote == is_prospective
        }
        (Ask::Begin { leader, epoch, .. }, Role::Leader(_)) => is_own(*leader, *epoch),
        (Ask::End { leader, epoch, successors }, Role::Resigned { preferred, .. }) => {
            is_own(*leader, *epoch) && successors == preferred
        }
        (Ask::Fetch(Fetch { replica, epoch, end, high_watermark, .. }), _) => {
            let known = member.high_watermark.map_or(-1, |it| it.0);
            // Before Kafka 4.1, a fetch has no high watermark (KIP-1166).
            let is_right = version < 18 || *high_watermark == known;
            is_own(*replica, *epoch) && end.offset == member.log_end && is_right
        }
        (Ask::Snapshot { replica, epoch, id, .. }, Role::Follower { download, .. }) => {
            is_own(*replica, *epoch) && *download == Some(*id)
        }
        // Those of the replicas, and of clients that are passed on.
        (Ask::OtherPartition | Ask::Describe, _) => true,
        _ => false,
    };
    requests
        .filter(|(ask, version)| !is_true(ask, *version))
        .map(|(ask, _)| format!("sent {ask:?} as {member:?}"))
        .next()
}
