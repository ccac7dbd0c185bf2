//! `sync.group.offsets.enabled`: commits the translated offsets on the target.

use trial_client::admin::{AdminCall, Recipient};
use trial_connector::ConnectError;
use trial_node::{Io, Now, Time, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;
use trial_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use trial_wire::messages::{GroupId, OffsetCommitRequest};

use super::{Committed, committed, fetch_offsets};
use crate::connectors::Clients;
use crate::connectors::scheduler::{Every, Rounds, raw};
use crate::{Checkpoint, Side};

/// The last checkpoints of each group.
pub(super) type Checkpoints = SortedMap<String, SortedMap<TopicPartition, Checkpoint>>;

#[derive(Clone, Debug)]
pub(super) struct GroupSync {
    pub rounds: Rounds,
    pub timer: Every,
    /// The groups whose offsets on the target are being fetched.
    fetching: Option<Vec<String>>,
}

impl GroupSync {
    pub fn new(clients: &Clients<'_>) -> Result<GroupSync, ConnectError> {
        Ok(GroupSync {
            rounds: Rounds::new(clients, &[Side::Target], "checkpoint")?,
            timer: Every::default(),
            fetching: None,
        })
    }

    pub fn drive(&mut self, now: Now, io: &mut Io<'_>, checkpoints: &Checkpoints) {
        self.rounds.drive(now, io, |answers| match self.fetching.take() {
            None if self.timer.fires(now.mono) => {
                Some(fetch_offsets(Side::Target, self.fetching.insert(checkpoints.keys().cloned().collect())))
            }
            None => None,
            Some(groups) => {
                let commits = groups.iter().zip(answers).filter_map(|(group, answer)| {
                    commit(group, checkpoints.get(group)?.values(), &committed(answer)?)
                });
                Some(commits.map(|call| (Side::Target, call)).collect())
            }
        });
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.rounds.poll_timeout(self.timer.next)
    }
}

/// Commits the checkpoints that are ahead of a group. Its coordinator refuses that while the group has members.
fn commit<'a>(
    group: &str,
    checkpoints: impl Iterator<Item = &'a Checkpoint>,
    present: &Committed,
) -> Option<AdminCall> {
    let is_ahead =
        |it: &&Checkpoint| present.get(&it.partition).is_none_or(|(offset, _)| *offset < it.downstream);
    let ahead = Vec::from_iter(checkpoints.filter(is_ahead));

    let partition = |checkpoint: &&Checkpoint| {
        OffsetCommitRequestPartition::default()
            .with_partition_index(checkpoint.partition.partition)
            .with_committed_offset(checkpoint.downstream.0)
            .with_committed_metadata(Some(StrBytes::from_string(checkpoint.metadata.clone())))
    };
    let topics = ahead.chunk_by(|a, b| a.partition.topic == b.partition.topic).map(|of_topic| {
        OffsetCommitRequestTopic::default()
            .with_name(of_topic[0].partition.topic.clone())
            .with_partitions(of_topic.iter().map(partition).collect())
    });

    let group = StrBytes::from_string(group.to_owned());
    let request =
        OffsetCommitRequest::default().with_group_id(GroupId(group.clone())).with_topics(topics.collect());
    (!ahead.is_empty()).then(|| raw(Recipient::CoordinatorOf(group), request))
}
