//! Lets the application assign partitions itself, as Kafka Streams does ([`Assignor::Stream`]).
//!
//! [`Assignor::Stream`]: super::Assignor::Stream

use bytes::Bytes;
use trial_node::TopicPartition;
use trial_sorted::Sort;
use trial_wire::messages::sync_group_request::SyncGroupRequestAssignment;

use crate::consumer::Consumer;

use super::embedded::{self, Subscription};

/// The data that passes between the application and its group in one rebalance.
#[derive(Clone, Debug, Default)]
pub(super) struct Exchange {
    /// The user data for the next JoinGroup.
    pub subscription: Option<Bytes>,
    /// Leader only: the content of the next SyncGroup.
    pub assignments: Option<Vec<SyncGroupRequestAssignment>>,
    /// The user data of the last assignment.
    pub received: Bytes,
}

/// These methods require the classic protocol.
impl Consumer {
    /// Returns true if the member will join as soon as it gets [`Consumer::set_subscription_data`].
    pub fn needs_subscription_data(&mut self) -> bool {
        let classic = self.classic();
        classic.should_join() && classic.exchange.subscription.is_none()
    }

    /// Sets the user data for one JoinGroup.
    pub fn set_subscription_data(&mut self, data: Bytes) {
        self.classic().exchange.subscription = Some(data);
    }

    /// Returns each member's user data if this one leads the group and must call [`Consumer::assign_members`].
    pub fn members_to_assign(&mut self) -> Option<Vec<Bytes>> {
        let classic = self.classic();
        let members = &classic.elected.as_ref().filter(|_| classic.exchange.assignments.is_none())?.members;
        let data = members.iter().map(|member| Subscription::decode(&member.metadata).ok()?.user_data);
        Some(data.map(Option::unwrap_or_default).collect())
    }

    /// Sets each member's partitions and user data, in the order of [`Consumer::members_to_assign`].
    pub fn assign_members(&mut self, assignments: Vec<(Vec<TopicPartition>, Bytes)>) {
        let classic = self.classic();
        let members = classic.elected.iter().flat_map(|elected| &elected.members);
        let assignments = members.zip(assignments).map(|(member, (mut partitions, data))| {
            partitions.stable_sort();
            SyncGroupRequestAssignment::default()
                .with_member_id(member.member_id.clone())
                .with_assignment(embedded::encode_assignment_with(&partitions, Some(&data)))
        });
        classic.exchange.assignments = Some(assignments.collect());
    }

    /// Returns the user data that came with the last assignment.
    pub fn assignment_data(&mut self) -> Bytes {
        self.classic().exchange.received.clone()
    }

    /// `enforceRebalance` (KIP-568): rejoins the group in the next [`Consumer::take`].
    pub fn enforce_rebalance(&mut self) {
        self.classic().request_rejoin();
    }
}
