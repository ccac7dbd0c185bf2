//! Moves a member from its current assignment to its target (KIP-848, "Reconciliation of the group").
//!
//! The member first revokes any partitions outside its target and confirms this by reporting the ones it
//! still owns. It then enters the target epoch and receives its new partitions as other members release them.
//! A partition is therefore never reassigned until its owner has revoked it, left or been fenced.

use trial_node::{KafkaVersion, TopicIdPartition};

use super::assignor::Partitions;
use super::member::{MemberAssignment, MemberState};

/// A member's target assignment.
pub(super) struct Target<'a> {
    /// The epoch of the target assignment.
    pub(super) epoch: i32,
    pub(super) partitions: &'a Partitions,
}

/// Returns the member's next assignment, or `None` if nothing changes.
///
/// `owned` lists the partitions the member reported, if it did. `is_held` checks whether any member holds a
/// partition.
pub(super) fn reconcile(
    kafka: KafkaVersion,
    current: &MemberAssignment,
    target: &Target<'_>,
    owned: Option<&Partitions>,
    is_held: impl Fn(&TopicIdPartition) -> bool,
) -> Option<MemberAssignment> {
    let epoch = match current.state {
        MemberState::Stable if current.epoch == target.epoch => return None,
        MemberState::UnrevokedPartitions if still_holds(owned, &current.pending_revocation) => return None,
        // The member acknowledged the revocation. Advance by one epoch; the target may be further ahead.
        MemberState::UnrevokedPartitions if kafka < KafkaVersion::V4_2 => current.epoch + 1,
        _ => current.epoch,
    };
    let kept: Partitions = current.assigned.intersection(target.partitions).copied().collect();
    let revoked: Partitions = current.assigned.difference(target.partitions).copied().collect();

    let has_let_go =
        |partition| kafka >= KafkaVersion::V4_2 && current.pending_revocation.contains(partition);

    let mut next = if !revoked.is_empty() && still_holds(owned, &revoked) {
        MemberAssignment {
            epoch,
            previous_epoch: current.epoch,
            state: MemberState::UnrevokedPartitions,
            assigned: kept,
            pending_revocation: revoked,
            ..MemberAssignment::default()
        }
    } else {
        let mut assigned = kept;
        let mut state = MemberState::Stable;
        for partition in target.partitions.difference(&current.assigned) {
            if is_held(partition) && !has_let_go(partition) {
                state = MemberState::UnreleasedPartitions;
            } else {
                assigned.insert(*partition);
            }
        }
        MemberAssignment {
            epoch: target.epoch,
            previous_epoch: current.epoch,
            state,
            assigned,
            ..MemberAssignment::default()
        }
    };
    if kafka >= KafkaVersion::V4_3 {
        next.date_partitions(current);
    }
    (next != *current).then_some(next)
}

/// Takes away the topics that a member has dropped, while the target assignment waits for its interval (KIP-1263).
pub(super) fn unsubscribe(
    current: &MemberAssignment,
    is_subscribed: impl Fn(&TopicIdPartition) -> bool,
    owned: Option<&Partitions>,
) -> Option<MemberAssignment> {
    let (assigned, dropped): (Partitions, Partitions) =
        current.assigned.iter().partition(|it| is_subscribed(it));
    if dropped.is_empty() {
        return None;
    }

    let mut next = MemberAssignment { previous_epoch: current.epoch, assigned, ..current.clone() };
    let revoked = &dropped | &current.pending_revocation;
    if still_holds(owned, &revoked) {
        next.state = MemberState::UnrevokedPartitions;
        next.pending_revocation = revoked;
    }
    next.date_partitions(current);
    Some(next)
}

/// A member that does not report its partitions is assumed to still hold them all.
fn still_holds(owned: Option<&Partitions>, revoked: &Partitions) -> bool {
    owned.is_none_or(|owned| !owned.is_disjoint(revoked))
}

#[cfg(test)]
mod tests {
    use trial_wire::Uuid;

    use super::*;

    fn set(partitions: &[i32]) -> Partitions {
        partitions
            .iter()
            .map(|&partition| TopicIdPartition { topic_id: Uuid::from_u128(1), partition })
            .collect()
    }

    fn member(
        state: MemberState,
        (epoch, previous_epoch): (i32, i32),
        assigned: &[i32],
        revoked: &[i32],
    ) -> MemberAssignment {
        let (assigned, pending_revocation) = (set(assigned), set(revoked));
        MemberAssignment {
            epoch,
            previous_epoch,
            state,
            assigned,
            pending_revocation,
            ..MemberAssignment::default()
        }
    }

    fn step(
        current: &MemberAssignment,
        epoch: i32,
        target: &[i32],
        owned: Option<&[i32]>,
        held: &[i32],
    ) -> Option<MemberAssignment> {
        let (target, owned, held) = (set(target), owned.map(set), set(held));
        reconcile(KafkaVersion::V4_1, current, &Target { epoch, partitions: &target }, owned.as_ref(), |p| {
            held.contains(p)
        })
    }

    #[test]
    fn a_new_member_gets_what_is_free_and_waits_for_the_rest() {
        use MemberState::*;
        let new = MemberAssignment::default();
        let first = step(&new, 5, &[0, 1], Some(&[]), &[1]).unwrap();
        assert_eq!(first, member(UnreleasedPartitions, (5, 0), &[0], &[]));
        assert_eq!(step(&first, 5, &[0, 1], None, &[0, 1]).unwrap().previous_epoch, 5);
        let waiting = member(UnreleasedPartitions, (5, 5), &[0], &[]);
        assert_eq!(step(&waiting, 5, &[0, 1], None, &[0, 1]), None);
        assert_eq!(step(&waiting, 5, &[0, 1], None, &[0]), Some(member(Stable, (5, 5), &[0, 1], &[])));
    }

    #[test]
    fn member_keeps_its_epoch_until_it_revokes_partitions() {
        use MemberState::*;
        let stable = member(Stable, (4, 3), &[0, 1, 2], &[]);
        let told = step(&stable, 5, &[0, 3], None, &[0, 1, 2]).unwrap();
        assert_eq!(told, member(UnrevokedPartitions, (4, 4), &[0], &[1, 2]));
        assert_eq!(step(&told, 5, &[0, 3], None, &[0, 1, 2]), None);
        assert_eq!(step(&told, 5, &[0, 3], Some(&[0, 2]), &[0, 1, 2]), None);
        let done = step(&told, 5, &[0, 3], Some(&[0]), &[0, 1, 2]);
        assert_eq!(done, Some(member(Stable, (5, 4), &[0, 3], &[])));
        // Meanwhile, a newer target revokes another partition.
        let again = step(&told, 7, &[3], Some(&[0]), &[0, 1, 2]);
        assert_eq!(again, Some(member(UnrevokedPartitions, (5, 4), &[], &[0])));
    }

    #[test]
    fn no_acknowledgement_is_needed_without_a_revocation() {
        use MemberState::*;
        let stable = member(Stable, (4, 3), &[0], &[]);
        assert_eq!(step(&stable, 4, &[0, 1], None, &[0]), None, "it has reached this target before");
        assert_eq!(step(&stable, 6, &[0], None, &[0]), Some(member(Stable, (6, 4), &[0], &[])));
        // The member already owns nothing, so there is nothing to revoke.
        assert_eq!(step(&stable, 6, &[], Some(&[]), &[0]), Some(member(Stable, (6, 4), &[], &[])));
    }
}
