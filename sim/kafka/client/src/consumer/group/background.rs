//! Rebalances that a KIP-848 member makes while its application is busy.
//!
//! Java's `AsyncKafkaConsumer` waits for the next `poll` only to call a rebalance listener or to auto-commit.
//! An application with neither may therefore commit offsets of partitions that it has lost since it polled,
//! under an epoch that the coordinator accepts.

use trial_node::{Io, KafkaFault, Now, TopicPartition};
use trial_sorted::SortedMap;

use crate::consumer::Consumer;

use super::{MemberIdAndEpoch, Ownership};

/// The changes since the application last polled.
#[derive(Clone, Debug, Default)]
pub(super) struct SincePoll {
    /// The partitions that were given up, by index. They may have been assigned back since.
    released: SortedMap<usize, Release>,
    /// The member's identity before it was fenced.
    fenced_as: Option<MemberIdAndEpoch>,
    /// The assignment changed. As in Java, new partitions get their positions in the next poll.
    pub reconciled: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Release {
    Fenced,
    Revoked,
}

impl Consumer {
    /// Rejoins and reconciles as far as that needs nothing from the application.
    pub(super) fn rebalance_in_background(&mut self, now: Now) {
        let behavior = self.config.network.behavior;
        let group = self.group_mut();
        if group.config.rebalance_listener || group.revocation.is_some() || group.closing.is_some() {
            return;
        }
        let auto_commit = group.config.auto_commit;
        if self.reconciler().is_fenced() {
            let lost: Vec<_> = self.owned().map(|index| (index, Release::Fenced)).collect();
            let group = self.group_mut();
            group.since_poll.released.extend(lost);
            group.since_poll.fenced_as = group.since_poll.fenced_as.take().or(group.last_joined.clone());
            self.reconcile(now);
        } else if behavior.has(KafkaFault::BackgroundRevocation)
            && !auto_commit
            && self.reconciler().joined().is_some()
            && self.reconcile(now)
        {
            let revoked: Vec<_> = self.owned().filter(|index| self.partitions[*index].revoking).collect();
            let group = self.group_mut();
            group.since_poll.reconciled = true;
            group.wake_application = true;
            for index in revoked {
                group.since_poll.released.entry(index).or_insert(Release::Revoked);
            }
        }
    }

    fn release(&self, index: usize) -> Option<Release> {
        self.group.as_ref()?.since_poll.released.get(&index).copied()
    }

    /// Returns true if the partition was given up since the last [`Consumer::take`], even if it is back.
    pub fn was_released(&self, index: usize) -> bool {
        self.release(index).is_some()
    }

    /// Returns the identity for [`Consumer::group_metadata`].
    pub(super) fn identity_for_transactions(&self) -> Option<&MemberIdAndEpoch> {
        let group = self.group.as_ref()?;
        if self.config.network.behavior.has(KafkaFault::ZombieRejoins) {
            group.last_joined.as_ref()
        } else {
            group.since_poll.fenced_as.as_ref().or(group.last_joined.as_ref())
        }
    }

    /// Returns true if the consumer sends a commit for this partition.
    pub(super) fn commits_for(&self, ownership: Ownership) -> bool {
        match self.release(ownership.index) {
            None => self.is_current(ownership),
            Some(Release::Revoked) => true,
            Some(Release::Fenced) => self.config.network.behavior.has(KafkaFault::FencedCommit),
        }
    }

    /// Traces Kafka's fault if an offset for a released partition is about to be committed under a valid epoch.
    pub fn report_stale_commit(&self, io: &mut Io<'_>, index: usize, transactional: bool) {
        let (Some(group), Some(release)) = (&self.group, self.release(index)) else { return };
        let valid =
            |joined: &MemberIdAndEpoch| !transactional || self.identity_for_transactions() == Some(joined);
        let Some(MemberIdAndEpoch { epoch, .. }) = group.joined().filter(valid) else { return };
        let (fault, how) = match release {
            Release::Revoked => (KafkaFault::BackgroundRevocation, "gave up"),
            Release::Fenced if transactional => (KafkaFault::ZombieRejoins, "was fenced and lost"),
            Release::Fenced => (KafkaFault::FencedCommit, "was fenced and lost"),
        };
        let tp =
            TopicPartition { topic: self.topic_name(index), partition: self.partitions[index].partition };
        let consumer = self.network.client_id();
        let group = group.config.group_id.as_str();
        let what = format!(
            "{consumer} {how} {tp} while it was processing records, then committed their offset in epoch \
             {epoch} of group {group}"
        );
        io.trace(fault.met(Some(tp), what));
    }
}
