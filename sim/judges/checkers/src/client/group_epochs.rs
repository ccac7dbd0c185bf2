//! Finds the epochs that a group reaches twice.
//!
//! A coordinator replaces an empty group when a member of the other protocol joins, and deletes one that has no
//! offsets. The next group of that name counts from zero. A member that was removed without noticing still holds an epoch of the old one.

use trial_node::Time;
use trial_node::view::CoordinatorEntry;
use trial_sorted::SortedMap;

#[derive(Clone, Debug, Default)]
pub(crate) struct GroupEpochs(SortedMap<String, Counting>);

#[derive(Clone, Copy, Debug)]
struct Counting {
    classic: bool,
    epoch: i32,
    is_empty: bool,
    /// The last epoch of any group that this one replaced.
    reused_to: Option<i32>,
    replaced_at: Time,
}

impl GroupEpochs {
    /// Follows a coordinator's entry. A group that migrates with its members keeps its epoch.
    pub(crate) fn observe(&mut self, at: Time, entry: CoordinatorEntry<'_>) {
        let CoordinatorEntry::Group { group, classic, epoch, members, .. } = entry else { return };
        let Some(known) = self.0.get_mut(group) else {
            self.0.insert(
                group.to_owned(),
                Counting { classic, epoch, is_empty: members == 0, reused_to: None, replaced_at: Time::ZERO },
            );
            return;
        };
        if (classic != known.classic || known.is_empty) && epoch < known.epoch {
            known.reused_to = known.reused_to.max(Some(known.epoch));
            known.replaced_at = at;
        }
        known.classic = classic;
        known.epoch = epoch;
        known.is_empty = members == 0;
    }

    /// Returns true if an epoch that a member asked for at `since` or later may be one of a replaced group.
    pub(crate) fn may_be_old(&self, group: &str, epoch: i32, since: Time) -> bool {
        self.0.get(group).is_some_and(|known| Some(epoch) <= known.reused_to && since <= known.replaced_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replaced_group_reuses_epochs() {
        let reused = |states: &[(bool, i32)], since| {
            let mut epochs = GroupEpochs::default();
            for &(classic, epoch) in states {
                epochs.observe(
                    Time(5),
                    CoordinatorEntry::Group { group: "g", classic, epoch, members: 1, rebalancing: false },
                );
            }
            (1..9).filter(|epoch| epochs.may_be_old("g", *epoch, Time(since))).count()
        };
        assert_eq!(reused(&[(true, 3), (false, 1), (false, 5)], 4), 3);
        assert_eq!(reused(&[(true, 3), (false, 1), (false, 5)], 6), 0, "a member of the new group");
        assert_eq!(reused(&[(true, 3), (false, 3), (true, 4)], 4), 0, "a migration");
        assert_eq!(reused(&[(true, 3), (true, 1)], 4), 0, "a coordinator that forgot its epoch");
    }
}
