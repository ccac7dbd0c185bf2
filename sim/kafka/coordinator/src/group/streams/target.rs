//! Computes the target assignment for a group epoch.

use trial_node::KafkaVersion;
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use super::assignor::{Candidate, assign};
use super::topology::ConfiguredTopology;
use super::{Member, StreamsGroup, config};
use crate::CoordinatorRecord;
use crate::group::context::GroupContext;
use crate::group::record::{StreamsGroupEpoch, StreamsPart, TargetEpoch, TaskId, Tasks, Topology};

/// A member and its target, with the changes of a heartbeat that is not yet in the log.
#[derive(Clone, Copy)]
pub(super) struct Standing<'a> {
    pub member: &'a Member,
    pub target: Option<&'a Tasks>,
}

pub(super) type Roster<'a> = SortedMap<&'a StrBytes, Standing<'a>>;

impl StreamsGroup {
    /// The members as the log has them.
    pub(super) fn roster(&self) -> Roster<'_> {
        self.members
            .iter()
            .map(|(id, member)| (id, Standing { member, target: self.targets.get(id) }))
            .collect()
    }

    /// Returns the new targets, and appends the records of those that change. Without fitting topics, all are
    /// empty.
    pub(super) fn assign<'r>(
        &self,
        ctx: &GroupContext<'_, '_>,
        roster: &Roster<'r>,
        (topology, configured): (&Topology, &ConfiguredTopology),
        epoch: &StreamsGroupEpoch,
        records: &mut Vec<CoordinatorRecord>,
    ) -> SortedMap<&'r StrBytes, Tasks> {
        let kafka = ctx.config.behavior.kafka();
        let counts = configured.ready().into_iter().flatten();
        let tasks = Vec::from_iter(counts.flat_map(|(id, count)| {
            (0..*count).map(|partition| TaskId { subtopology: id.clone(), partition })
        }));
        let is_stateful = |task: &&TaskId| !topology.subtopologies[&task.subtopology].changelogs.is_empty();
        let stateful = Vec::from_iter(tasks.iter().filter(is_stateful).cloned());

        let candidates = roster.iter().map(|(id, Standing { member, target })| Candidate {
            process_id: &member.metadata.process_id,
            previous: match kafka < KafkaVersion::V4_4 {
                true => target.cloned().unwrap_or_default(),
                false => member.assignment.assigned.tasks(),
            },
            offsets: self.memory.reports.get(*id).map(|report| &report.offsets),
        });
        let standbys = config::standby_replicas(&epoch.assignment_configs);
        let targets = assign(&Vec::from_iter(candidates), &tasks, &stateful, standbys);

        for ((id, standing), target) in roster.iter().zip(&targets) {
            if standing.target != Some(target) {
                records.push(self.record(StreamsPart::Target(id, Some(target.clone()))));
            }
        }
        let timestamp_ms = if kafka < KafkaVersion::V4_3 { 0 } else { ctx.env.now.wall_ms };
        records.push(
            self.record(StreamsPart::TargetEpoch(Some(TargetEpoch { epoch: epoch.epoch, timestamp_ms }))),
        );
        roster.keys().copied().zip(targets).collect()
    }
}
