//! Copies a classic group into plain facts, for observers.

use bytes::Bytes;
use trial_node::Span;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::StrBytes;

use super::group::{ClassicGroup, ClassicGroupState, InitialDelay};
use super::member::ClassicGroupMember;
use crate::CoordinatorCallId;

/// A classic group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClassicFacts {
    /// The phase of its rebalance.
    pub phase: ClassicPhase,
    /// The start of that phase, in Unix milliseconds.
    pub since_ms: Option<i64>,
    /// The generation.
    pub generation: i32,
    /// The last generation in the log, and its number of members.
    pub logged: Option<(i32, usize)>,
    /// The protocol type, once a member has joined.
    pub protocol_type: Option<StrBytes>,
    /// The selected assignor.
    pub protocol: Option<StrBytes>,
    /// The leader's member id.
    pub leader: Option<StrBytes>,
    /// The members by id.
    pub members: SortedMap<StrBytes, ClassicMemberFacts>,
    /// The member ids that were given out and not yet used (KIP-394).
    pub unused_ids: SortedSet<StrBytes>,
    /// The member ids that were offered to the successors of static members, by instance id.
    pub offered_ids: SortedMap<StrBytes, StrBytes>,
    /// The members that owe a SyncGroup.
    pub unsynced: SortedSet<StrBytes>,
    /// The topics of this generation's subscriptions, if they could be read.
    pub subscribed: Option<SortedSet<StrBytes>>,
}

/// The phase of a classic group's rebalance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ClassicPhase {
    /// It has no members.
    #[default]
    Empty,
    /// It waits for JoinGroup requests, with a delay if it was empty.
    Preparing(Option<InitialWait>),
    /// It waits for the leader's assignment.
    Completing,
    /// The members have their assignments.
    Stable,
}

/// The delay of a first rebalance (KIP-134).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InitialWait {
    /// The length of this round.
    pub round: Span,
    /// The time left for further rounds.
    pub remaining: Span,
    /// True if a member joined in this round.
    pub has_grown: bool,
}

/// A member of a classic group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClassicMemberFacts {
    /// `group.instance.id`.
    pub instance_id: Option<StrBytes>,
    /// `client.id`.
    pub client_id: StrBytes,
    /// Its assignors and their metadata.
    pub protocols: Vec<(StrBytes, Bytes)>,
    /// Its rebalance timeout.
    pub rebalance_timeout_ms: i32,
    /// Its session timeout.
    pub session_timeout_ms: i32,
    /// Its assignment.
    pub assignment: Bytes,
    /// Its waiting JoinGroup, with the API version.
    pub join: Option<(CoordinatorCallId, i16)>,
    /// Its waiting SyncGroup.
    pub sync: Option<CoordinatorCallId>,
    /// True until its first generation.
    pub is_new: bool,
}

impl ClassicGroup {
    pub(in crate::group) fn facts(&self) -> ClassicFacts {
        let wait = |InitialDelay { delay, remaining, new_member_added }| InitialWait {
            round: delay,
            remaining,
            has_grown: new_member_added,
        };
        let phase = match self.state {
            ClassicGroupState::Empty => ClassicPhase::Empty,
            ClassicGroupState::PreparingRebalance { initial } => ClassicPhase::Preparing(initial.map(wait)),
            ClassicGroupState::CompletingRebalance => ClassicPhase::Completing,
            ClassicGroupState::Stable => ClassicPhase::Stable,
        };

        ClassicFacts {
            phase,
            since_ms: self.state_since_ms,
            generation: self.generation,
            logged: self.logged.map(|logged| (logged.generation, logged.members)),
            protocol_type: self.protocol_type.clone(),
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            members: self.members.iter().map(|(id, member)| (id.clone(), member_facts(member))).collect(),
            unused_ids: self.pending_join.clone(),
            offered_ids: self.successions.offered.clone(),
            unsynced: self.pending_sync.clone(),
            subscribed: self.subscribed_topics.clone(),
        }
    }
}

fn member_facts(member: &ClassicGroupMember) -> ClassicMemberFacts {
    ClassicMemberFacts {
        instance_id: member.instance_id.clone(),
        client_id: member.client_id.clone(),
        protocols: member.params.protocols.clone(),
        rebalance_timeout_ms: member.params.rebalance_timeout_ms,
        session_timeout_ms: member.params.session_timeout_ms,
        assignment: member.assignment.clone(),
        join: member.join.map(|join| (join.call, join.version)),
        sync: member.sync,
        is_new: member.is_new,
    }
}
