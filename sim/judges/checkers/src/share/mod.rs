//! Judges share groups (KIP-932) by the messages that reach and leave the brokers, so real clients are judged too.
//!
//! ShareFetch and ShareAcknowledge show what members got, asked for and were told. The share coordinator's messages
//! show which records the brokers consider finished. That is only a claim: each such record needs a member's
//! acknowledgement or enough deliveries behind it.

mod acceptances;
mod dead_letters;
mod group;
mod ledger;
mod sessions;
mod state;
#[cfg(test)]
mod tests;
mod verdict;

use trial_node::trace::ShareChange;
use trial_node::view::BrokerView;
use trial_node::{
    ConnId, NodeId, Offset, Request, Response, Time, TopicIdPartition, TopicPartition, TraceEvent,
};
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use crate::model::{Change, ClusterModel};
use crate::violation::Findings;
use crate::{Checkers, Property, PropertyInfo};
pub use acceptances::ShareAcceptance;
use dead_letters::DeadLetter;
use group::Group;
use sessions::SessionRequest;
pub use verdict::{ShareCounts, ShareStall};

pub(crate) const ONE_HOLDER: PropertyInfo = PropertyInfo {
    property: Property::ShareOneHolder,
    about: "A leader gives a share group's record to no other member while its lock lasts.",
    source: "KIP-932",
};

pub(crate) const REDELIVERY: PropertyInfo = PropertyInfo {
    property: Property::ShareRedelivery,
    about: "Once its acceptance or rejection is confirmed, only a leader that was already replaced delivers a record again.",
    source: "KIP-932",
};

pub(crate) const SKIP: PropertyInfo = PropertyInfo {
    property: Property::ShareSkip,
    about: "A share group delivers every record from its start offset on, unless it was aborted or deleted.",
    source: "KIP-932",
};

pub(crate) const OUTCOME: PropertyInfo = PropertyInfo {
    property: Property::ShareOutcome,
    about: "A share group is done with a record only when a member has accepted or rejected it, or at the delivery limit.",
    source: "KIP-932",
};

pub(crate) const DEAD_LETTER: PropertyInfo = PropertyInfo {
    property: Property::ShareDeadLetter,
    about: "A rejected or exhausted record reaches the group's dead letter queue, unless its leader reports that the write failed.",
    source: "KIP-1191",
};

/// Returns true if the property is about share groups, which older versions of Kafka do not have.
pub fn is_about_share_groups(property: Property) -> bool {
    [ONE_HOLDER, REDELIVERY, SKIP, OUTCOME, DEAD_LETTER].iter().any(|info| info.property == property)
}

/// All share groups of a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct ShareGroups {
    groups: SortedMap<StrBytes, Group>,
    /// The unanswered requests, by broker, connection and correlation id.
    unanswered: SortedMap<(NodeId, ConnId, i32), Unanswered>,
    /// The time at which each replica last saw its leader epoch change.
    epoch_changed_at: SortedMap<(NodeId, TopicIdPartition), Time>,
    /// False if `share.version` starts too low for dead letter queues.
    has_dead_letter_queues: bool,
    /// The requests to make it too low that were not refused.
    downgrades: u32,
}

#[derive(Clone, Debug)]
enum Unanswered {
    Session(SessionRequest),
    /// A leader with this client id reads or writes a group's state.
    State(StrBytes, Box<RequestKind>),
    /// A client asks to move or delete the offsets of these groups.
    Reset(Vec<StrBytes>),
    DeadLetters(Vec<DeadLetter>),
    /// A client asks for a `share.version` without dead letter queues.
    Downgrade,
}

/// A broker at the moment of a message.
#[derive(Clone, Copy)]
struct Scene<'a> {
    at: Time,
    broker: &'a dyn BrokerView,
    model: &'a ClusterModel,
}

impl ShareGroups {
    fn group(&mut self, id: &StrBytes, broker: &dyn BrokerView) -> &mut Group {
        self.groups.entry(id.clone()).or_insert_with(|| Group::new(id, broker))
    }

    fn received(&mut self, scene: Scene<'_>, conn: ConnId, request: &Request) {
        let unanswered = match &*request.body {
            RequestKind::ShareFetch(_) | RequestKind::ShareAcknowledge(_) => {
                self.session_request(scene, conn, request).map(Unanswered::Session)
            }
            RequestKind::ShareGroupHeartbeat(heartbeat) => {
                self.group(&heartbeat.group_id.0, scene.broker);
                None
            }
            RequestKind::Produce(produce) => {
                self.dead_letters_in(scene, produce).map(Unanswered::DeadLetters)
            }
            RequestKind::UpdateFeatures(update) => {
                let mut levels =
                    update.feature_updates.iter().filter(|it| it.feature.as_str() == "share.version");
                let downgrades = !update.validate_only && levels.any(|it| it.max_version_level < 2);
                self.downgrades += u32::from(downgrades);
                downgrades.then_some(Unanswered::Downgrade)
            }
            other => self.state_request(&request.client_id, other),
        };
        self.unanswered
            .extend(unanswered.map(|it| ((scene.broker.node_id(), conn, request.correlation_id), it)));
    }

    fn responded(&mut self, scene: Scene<'_>, conn: ConnId, response: &Response, out: &mut Findings) {
        let key = (scene.broker.node_id(), conn, response.correlation_id);
        match (self.unanswered.remove(&key), &*response.body) {
            (Some(Unanswered::Session(request)), body) => self.session_response(scene, &request, body, out),
            (Some(Unanswered::State(leader, request)), body) => {
                self.state_response(scene, &leader, &request, body)
            }
            (Some(Unanswered::Reset(groups)), body) => self.reset_response(&groups, body),
            (Some(Unanswered::DeadLetters(letters)), ResponseKind::Produce(produce)) => {
                self.dead_letters_answered(scene, &letters, produce);
            }
            (Some(Unanswered::Downgrade), ResponseKind::UpdateFeatures(update)) => {
                let refusals = [ErrorCode::InvalidUpdateVersion, ErrorCode::ClusterAuthorizationFailed];
                self.downgrades -= u32::from(refusals.iter().any(|it| it.code() == update.error_code));
            }
            _ => {}
        }
    }

    /// Ends what a broker had on one connection, or on all.
    pub(crate) fn disconnected(&mut self, at: Time, broker: NodeId, conn: Option<ConnId>) {
        let is_lost = |node: NodeId, other: ConnId| node == broker && conn.is_none_or(|conn| conn == other);
        for (_, lost) in self.unanswered.extract_if(.., |(node, conn, _), _| is_lost(*node, *conn)) {
            if let Unanswered::Session(request) = lost
                && let Some(until) = request.waits_until
                && let Some(group) = self.groups.get_mut(&request.group)
            {
                group.lost_fetches += 1;
                group.lost_waits.push(until);
                request.not_led.iter().for_each(|id| group.ledger(*id).lost_elsewhere += 1);
            }
        }
        self.groups.values_mut().for_each(|group| group.members.disconnect(at, &is_lost));
    }

    /// Takes note of the newest metadata.
    pub(crate) fn learn(&mut self, broker: &dyn BrokerView) {
        self.groups.iter_mut().for_each(|(id, group)| group.learn(id, broker));
    }

    pub(crate) fn replica_changed(&mut self, at: Time, id: TopicIdPartition, change: &Change<'_>) {
        if change.before.leader_epoch != change.now.head.leader_epoch && !self.groups.is_empty() {
            self.epoch_changed_at.insert((change.broker, id), at);
        }

        let Some(end) = change.newly_committed() else { return };
        for group in self.groups.values_mut() {
            let spent = group.spent_fetches(at);
            let Some(ledger) = group.ledgers.get_mut(&id) else { continue };
            ledger.rule_out(change.committed.end, spent);

            let data = change.now.batches.range(change.committed.end, end).filter(|batch| !batch.control);
            data.last().into_iter().for_each(|batch| ledger.waits.committed(at, batch.last_offset + 1));
        }
    }

    pub(crate) fn traced(&mut self, model: &ClusterModel, event: &TraceEvent) {
        let TraceEvent::Share(event) = event else { return };
        let Some((group, id)) = self.groups.get_mut(&event.group).zip(model.id_of(&event.tp)) else { return };
        match event.change {
            // Only its first leader can tell where a group starts that does not start at the earliest record.
            ShareChange::Loaded { start_offset, .. } if !group.settings.starts_at_earliest => {
                group.ledger(id).given_start.get_or_insert(start_offset);
            }
            ShareChange::DeadLettersLost { first, last, .. } => {
                let end = committed_end(model, id);
                group.ledger(id).cover(first, last, end).for_each(|(_, record)| record.is_letter_lost = true);
            }
            _ => {}
        }
    }
}

/// Returns the end of the offsets that a broker can have delivered. It bounds every range that a message names.
fn committed_end(model: &ClusterModel, id: TopicIdPartition) -> Offset {
    model.slot(id).map_or(Offset::ZERO, |slot| model.committed(slot).1.end)
}

impl Checkers {
    /// Starts to follow share groups. `has_dead_letter_queues` is true from `share.version` 2 on.
    pub fn follow_share_groups(&mut self, has_dead_letter_queues: bool) {
        self.share = Some(Box::new(ShareGroups { has_dead_letter_queues, ..ShareGroups::default() }));
    }

    /// Returns true if share groups have loaded the partition, and each has had a start offset in it before.
    pub fn has_share_start(&self, tp: &TopicPartition) -> bool {
        let Some((share, id)) = self.share.as_ref().zip(self.model.id_of(tp)) else { return false };
        let groups = share.groups.values().filter(|group| !group.settings.starts_at_earliest);
        let ledgers = groups.filter_map(|group| group.ledgers.get(&id));
        let mut loaded = ledgers.filter(|ledger| ledger.is_loaded).peekable();
        loaded.peek().is_some() && loaded.all(|ledger| ledger.given_start.is_some())
    }

    /// Sees a request just before the broker does, for the sake of share groups.
    #[inline]
    pub fn share_request(&mut self, at: Time, broker: &dyn BrokerView, conn: ConnId, request: &Request) {
        if let Some(share) = &mut self.share {
            share.received(Scene { at, broker, model: &self.model }, conn, request);
        }
    }

    #[inline]
    pub(crate) fn share_response(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        conn: ConnId,
        response: &Response,
    ) {
        if let Some(share) = &mut self.share {
            share.responded(Scene { at, broker, model: &self.model }, conn, response, &mut self.findings);
        }
    }

    /// Records that a broker has lost or closed a connection, which ends the share sessions on it.
    #[inline]
    pub fn connection_closed(&mut self, at: Time, broker: NodeId, conn: ConnId) {
        if let Some(share) = &mut self.share {
            share.disconnected(at, broker, Some(conn));
        }
    }

    /// Records that a broker has stopped, which ends all its share sessions.
    pub fn connections_closed(&mut self, at: Time, broker: NodeId) {
        if let Some(share) = &mut self.share {
            share.disconnected(at, broker, None);
        }
    }
}
