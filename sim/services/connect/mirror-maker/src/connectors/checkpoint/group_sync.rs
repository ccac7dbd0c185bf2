//! `sync.group.offsets.enabled`: commits the translated offsets on the target.

use std::task::{Poll, ready};

use trial_connect_api::ConnectError;
use trial_kit::wait::{Ask, Committed, GroupOffsets, all, commit_call};
use trial_node::{Io, Now, Time, TopicPartition};
use trial_sorted::SortedMap;

use crate::connectors::Clients;
use crate::connectors::scheduler::{Admins, Every};
use crate::{Checkpoint, Side};

/// The last checkpoints of each group.
pub(super) type Checkpoints = SortedMap<String, SortedMap<TopicPartition, Checkpoint>>;

#[derive(Clone, Debug)]
pub(super) struct GroupSync {
    pub admins: Admins,
    pub timer: Every,
    /// The groups whose offsets on the target are being fetched.
    fetching: Option<Vec<String>>,
}

impl GroupSync {
    pub fn new(clients: &Clients<'_>) -> Result<GroupSync, ConnectError> {
        Ok(GroupSync {
            admins: Admins::new(clients, &[Side::Target], "checkpoint")?,
            timer: Every::default(),
            fetching: None,
        })
    }

    pub fn drive(&mut self, now: Now, io: &mut Io<'_>, checkpoints: &Checkpoints) {
        while self.admins.poll(now, io) {
            if self.fetching.is_none() && self.timer.fires(now.mono) {
                self.admins.clear();
                self.fetching = Some(checkpoints.keys().cloned().collect());
            }

            let Some(groups) = &self.fetching else { break };
            if sync(&mut self.admins.on(now, Side::Target), groups, checkpoints).is_ready() {
                self.fetching = None;
            }
        }
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.admins.poll_timeout(self.timer.next)
    }
}

/// Commits the checkpoints that are ahead of a group. Its coordinator refuses that while the group has members.
fn sync(target: &mut Ask<'_>, groups: &[String], checkpoints: &Checkpoints) -> Poll<()> {
    for (group, present) in groups.iter().zip(ready!(all(groups.iter().map(|it| target.committed(it))))) {
        let (Ok(present), Some(checkpoints)) = (present, checkpoints.get(group)) else { continue };

        let mut ahead = GroupOffsets::new();
        for Checkpoint { partition, downstream, metadata, .. } in checkpoints.values() {
            if present.get(partition).is_none_or(|own| own.offset < *downstream) {
                ahead.insert(
                    partition.clone(),
                    Committed { offset: *downstream, metadata: metadata.clone().into() },
                );
            }
        }
        if !ahead.is_empty() {
            target.start(&commit_call(group, None, &ahead));
        }
    }
    Poll::Ready(())
}
