//! Tells a static member's successor from the late JoinGroup of a process that has died.

use trial_node::KafkaFault;
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use crate::group::context::GroupContext;

/// The replacements of static members that are under way, by instance id. Not durable.
#[derive(Clone, Debug, Default)]
pub(super) struct Successions {
    /// The member id that a successor must send back to show that it is alive.
    pub(super) offered: SortedMap<StrBytes, StrBytes>,
    /// The old and the new member id, until either is heard from.
    unconfirmed: SortedMap<StrBytes, (StrBytes, StrBytes)>,
}

impl Successions {
    /// Returns the member id for the instance's successor. All who ask get the same one, so a late request
    /// cannot invalidate it.
    pub(super) fn offer(&mut self, instance_id: StrBytes, new_id: StrBytes) -> StrBytes {
        self.offered.entry(instance_id).or_insert(new_id).clone()
    }

    /// Returns true, once, if `member_id` was offered for this instance.
    pub(super) fn accept(&mut self, instance_id: &StrBytes, member_id: &StrBytes) -> bool {
        self.offered.get(instance_id) == Some(member_id) && self.offered.remove(instance_id).is_some()
    }

    /// Notes a replacement by a process that may be dead.
    pub(super) fn replaced(&mut self, instance_id: StrBytes, old_id: StrBytes, new_id: StrBytes) {
        self.unconfirmed.insert(instance_id, (old_id, new_id));
    }

    /// Notes a member's request. Reports the fault if a replaced member speaks while its successor is silent.
    pub(super) fn heard(
        &mut self,
        ctx: &mut GroupContext<'_, '_>,
        instance_id: Option<&StrBytes>,
        member_id: &StrBytes,
    ) {
        let Some(instance_id) = instance_id else { return };
        let Some((old_id, new_id)) = self.unconfirmed.get(instance_id) else { return };
        if member_id == old_id {
            let what = format!(
                "a late JoinGroup took over {}, and the live member gets the fatal FENCED_INSTANCE_ID",
                instance_id.as_str()
            );
            ctx.out.trace(KafkaFault::LateJoin.met(None, what));
        } else if member_id != new_id {
            return;
        }
        self.unconfirmed.remove(instance_id);
    }
}
