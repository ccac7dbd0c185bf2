//! Handles LeaveGroup for a KIP-848 group.
//!
//! Classic members use it to leave, and admin clients use it to remove any member. KIP-848 members leave
//! with a heartbeat.

use trial_node::Reason;
use trial_wire::StrBytes;
use trial_wire::messages::leave_group_request::MemberIdentity;

use super::ConsumerGroup;
use crate::CoordinatorRecord;
use crate::group::classic::LeaveResult;
use crate::group::context::GroupContext;
use crate::group::reasons;

impl ConsumerGroup {
    /// Returns a result per member, and the records that remove the known ones in a single epoch bump.
    pub(in crate::group) fn evict(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        members: Vec<MemberIdentity>,
    ) -> (Vec<LeaveResult>, Vec<CoordinatorRecord>) {
        let mut out: Vec<StrBytes> = Vec::new();
        let left = members
            .into_iter()
            .map(|member| {
                let error = match self.evicted(&member) {
                    Ok(id) if out.contains(&id) => Some(ctx.out.refuse(reasons::unknown_member(&id))),
                    Ok(id) => {
                        out.push(id);
                        None
                    }
                    Err(reason) => Some(ctx.out.refuse(reason)),
                };
                (member, error)
            })
            .collect();
        let records = if out.is_empty() { Vec::new() } else { self.removal(ctx, &out) };
        (left, records)
    }

    fn evicted(&self, member: &MemberIdentity) -> Result<StrBytes, Reason> {
        let Some(instance_id) = &member.group_instance_id else {
            return if self.members.contains_key(&member.member_id) {
                Ok(member.member_id.clone())
            } else {
                Err(reasons::unknown_member(&member.member_id))
            };
        };
        let (id, _) =
            self.static_member(instance_id).ok_or_else(|| reasons::unknown_instance(instance_id))?;
        if !member.member_id.is_empty() && member.member_id != *id {
            return Err(reasons::fenced_instance(instance_id, &member.member_id, id));
        }
        Ok(id.clone())
    }
}
