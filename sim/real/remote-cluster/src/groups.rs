//! Lists and deletes consumer groups on an external cluster.

use tokio::time::{Instant, sleep};
use trial_sorted::Sort;
use trial_wire::messages::leave_group_request::MemberIdentity;
use trial_wire::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, DescribeGroupsRequest,
    FindCoordinatorRequest, GroupId, LeaveGroupRequest, ListGroupsRequest, ShareGroupDescribeRequest,
    ShareGroupHeartbeatRequest,
};
use trial_wire::{ApiKey, ErrorCode, StrBytes};

use crate::connections::{CHANGE_MAX, Connections, POLL_INTERVAL, answer};
use crate::error::ClusterError;

/// The member epoch that signals leaving the group (KIP-848).
pub(super) const LEAVE_EPOCH: i32 = -1;
/// The FindCoordinator key type of a group.
pub(super) const GROUP: i8 = 0;

impl Connections {
    pub async fn groups(&mut self) -> Result<Vec<String>, ClusterError> {
        let mut groups = Vec::new();
        for broker in self.brokers.keys().copied().collect::<Vec<_>>() {
            let request = ListGroupsRequest::default().into();
            let answer = answer!(self.ask(broker, "list groups", &request).await?, ListGroups);
            if answer.error_code != 0 {
                return Err(self.refused("list groups".to_owned(), answer.error_code, None));
            }
            groups.extend(answer.groups.iter().map(|group| group.group_id.0.to_string()));
        }
        groups.stable_sort();
        Ok(groups)
    }

    pub async fn delete_groups(&mut self, names: &[String]) -> Result<(), ClusterError> {
        // List first: FindCoordinator would create `__consumer_offsets` if it does not exist yet.
        let known = self.groups().await?;
        let mut result = Ok(());
        for name in names.iter().filter(|name| known.contains(name)) {
            let deleted = self.delete_group(name).await;
            result = result.and(deleted);
        }
        result
    }

    async fn delete_group(&mut self, name: &str) -> Result<(), ClusterError> {
        let what = format!("delete group {name}");
        let group = GroupId(StrBytes::from_string(name.to_owned()));
        let deadline = Instant::now() + CHANGE_MAX;
        loop {
            let (mut code, coordinator) = self.coordinator(&what, GROUP, &group).await?;
            if code == 0 {
                let request = DeleteGroupsRequest::default().with_groups_names(vec![group.clone()]);
                let answer = answer!(self.ask(coordinator, &what, &request.into()).await?, DeleteGroups);
                code = answer.results.first().map_or(0, |result| result.error_code);
            }
            match ErrorCode::try_from_code(code) {
                None if code == 0 => return Ok(()),
                Some(ErrorCode::GroupIdNotFound) => return Ok(()),
                Some(ErrorCode::NonEmptyGroup) if Instant::now() < deadline => {
                    self.remove_members(coordinator, &what, &group).await?;
                }
                Some(error) if error.is_retriable() && Instant::now() < deadline => {}
                _ => return Err(self.refused(what, code, None)),
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Finds the coordinator of a group or a transactional id. Returns the error code and broker id.
    pub async fn coordinator(
        &mut self,
        what: &str,
        key_type: i8,
        key: &StrBytes,
    ) -> Result<(i16, i32), ClusterError> {
        let request = FindCoordinatorRequest::default()
            .with_key_type(key_type)
            .with_coordinator_keys(vec![key.clone()]);
        let answer = answer!(self.ask(self.controller, what, &request.into()).await?, FindCoordinator);
        let none = (ErrorCode::CoordinatorNotAvailable.code(), -1);
        Ok(answer.coordinators.first().map_or(none, |found| (found.error_code, found.node_id.0)))
    }

    /// Removes members whose process exited without leaving the group.
    async fn remove_members(
        &mut self,
        coordinator: i32,
        what: &str,
        group: &GroupId,
    ) -> Result<(), ClusterError> {
        self.remove_heartbeating(coordinator, what, group).await?;
        self.remove_sharing(coordinator, what, group).await?;
        let request = DescribeGroupsRequest::default().with_groups(vec![group.clone()]);
        let answer = answer!(self.ask(coordinator, what, &request.into()).await?, DescribeGroups);
        let members = answer.groups.into_iter().flat_map(|group| group.members);
        let members = members.map(|member| {
            let identity = MemberIdentity::default().with_member_id(member.member_id);
            identity.with_group_instance_id(member.group_instance_id)
        });
        let members: Vec<MemberIdentity> = members.collect();
        let leave = LeaveGroupRequest::default().with_group_id(group.clone());
        if self.version(coordinator, ApiKey::LeaveGroup) >= 3 {
            self.ask(coordinator, what, &leave.with_members(members).into()).await?;
            return Ok(());
        }
        for member in members {
            self.ask(coordinator, what, &leave.clone().with_member_id(member.member_id).into()).await?;
        }
        Ok(())
    }

    /// Removes the members of a share group by sending their leave heartbeat.
    async fn remove_sharing(
        &mut self,
        coordinator: i32,
        what: &str,
        group: &GroupId,
    ) -> Result<(), ClusterError> {
        if !self.speaks(coordinator, ApiKey::ShareGroupDescribe) {
            return Ok(());
        }
        let request = ShareGroupDescribeRequest::default().with_group_ids(vec![group.clone()]);
        let answer = answer!(self.ask(coordinator, what, &request.into()).await?, ShareGroupDescribe);
        for member in answer.groups.into_iter().flat_map(|group| group.members) {
            let request = ShareGroupHeartbeatRequest::default()
                .with_group_id(group.clone())
                .with_member_id(member.member_id)
                .with_member_epoch(LEAVE_EPOCH);
            self.ask(coordinator, what, &request.into()).await?;
        }
        Ok(())
    }

    /// Removes KIP-848 members by sending their leave heartbeat.
    async fn remove_heartbeating(
        &mut self,
        coordinator: i32,
        what: &str,
        group: &GroupId,
    ) -> Result<(), ClusterError> {
        if !self.speaks(coordinator, ApiKey::ConsumerGroupDescribe) {
            return Ok(());
        }
        let request = ConsumerGroupDescribeRequest::default().with_group_ids(vec![group.clone()]);
        let answer = answer!(self.ask(coordinator, what, &request.into()).await?, ConsumerGroupDescribe);
        for member in answer.groups.into_iter().flat_map(|group| group.members) {
            let request = ConsumerGroupHeartbeatRequest::default()
                .with_group_id(group.clone())
                .with_member_id(member.member_id)
                .with_member_epoch(LEAVE_EPOCH);
            self.ask(coordinator, what, &request.into()).await?;
        }
        Ok(())
    }
}
