//! Checks the ownership of tasks in streams groups (KIP-1071), and the commits that rest on it.
//!
//! It reads the heartbeats and commits at the brokers, so it judges real applications too. From the coordinator
//! it takes only who is a member, because no message tells of a session that has expired.

#[cfg(test)]
mod tests;

use trial_node::view::{BrokerView, CoordinatorEntry};
use trial_node::{ConnId, NodeId, Request, Response, Time, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName, Uuid};

use crate::Property;
use crate::cause::Scope;
use crate::links::Part;
use crate::model::ClusterModel;
use crate::violation::Findings;

/// A subtopology's id, and a partition.
type Task = (StrBytes, i32);

#[derive(Clone, Default)]
pub(crate) struct StreamsGroups {
    groups: SortedMap<StrBytes, Group>,
    /// The requests to those groups, by broker, connection and correlation id.
    unanswered: SortedMap<(NodeId, ConnId, i32), (StrBytes, Asked)>,
}

#[derive(Clone, Default)]
struct Group {
    /// The subtopology that reads each topic.
    readers: SortedMap<TopicName, StrBytes>,
    /// The last time that each task was handed to a member.
    grants: SortedMap<Task, Grant>,
}

#[derive(Clone, PartialEq, Eq)]
struct Grant {
    member: StrBytes,
    epoch: i32,
    at: Time,
    /// The member has not said since that it is without the task.
    is_held: bool,
}

#[derive(Clone)]
enum Asked {
    /// `running` has the active tasks that it lists, if it does.
    Heartbeat { member: StrBytes, running: Option<SortedSet<Task>> },
    /// `grants` are those of its tasks when it arrived.
    Commit { member: StrBytes, epoch: i32, grants: Vec<(Task, Option<Grant>)> },
}

impl StreamsGroups {
    #[inline]
    pub(crate) fn received(&mut self, node: NodeId, model: &ClusterModel, conn: ConnId, request: &Request) {
        let name = |name: &TopicName, id: Uuid| match name.is_empty() {
            true => model.name_of(TopicIdPartition { topic_id: id, partition: 0 }).map(|tp| tp.topic.clone()),
            false => Some(name.clone()),
        };
        let (group, asked) = match &*request.body {
            RequestKind::StreamsGroupHeartbeat(it) => {
                (&it.group_id, self.groups.entry(it.group_id.0.clone()).or_default().heartbeat(it))
            }
            RequestKind::OffsetCommit(it) => {
                let Some(group) = self.groups.get(&it.group_id.0) else { return };
                let partitions = it.topics.iter().flat_map(|topic| {
                    topic.partitions.iter().map(|p| (name(&topic.name, topic.topic_id), p.partition_index))
                });
                (&it.group_id, group.commit(&it.member_id, it.generation_id_or_member_epoch, partitions))
            }
            RequestKind::TxnOffsetCommit(it) => {
                let Some(group) = self.groups.get(&it.group_id.0) else { return };
                let partitions = it.topics.iter().flat_map(|topic| {
                    topic.partitions.iter().map(|p| (name(&topic.name, topic.topic_id), p.partition_index))
                });
                (&it.group_id, group.commit(&it.member_id, it.generation_id, partitions))
            }
            _ => return,
        };
        self.unanswered.insert((node, conn, request.correlation_id), (group.0.clone(), asked));
    }

    #[inline]
    pub(crate) fn responded(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        (conn, response): (ConnId, &Response),
        out: &mut Findings,
    ) {
        let key = (broker.node_id(), conn, response.correlation_id);
        let Some((id, asked)) = self.unanswered.remove(&key) else { return };
        let Some(group) = self.groups.get_mut(&id) else { return };
        let mut judgement = Judgement { at, broker, id: &id, group, out };
        match (&*response.body, asked) {
            (ResponseKind::StreamsGroupHeartbeat(it), Asked::Heartbeat { member, running })
                if it.error_code == 0 =>
            {
                // An earlier response may have left after this request arrived.
                judgement.group.release(&member, running.as_ref());
                judgement.assigned(&member, it);
            }
            (ResponseKind::OffsetCommit(it), Asked::Commit { member, epoch, grants }) => {
                let errors = it.topics.iter().flat_map(|topic| &topic.partitions).map(|p| p.error_code);
                judgement.committed((&member, epoch), &grants, &errors.collect());
            }
            (ResponseKind::TxnOffsetCommit(it), Asked::Commit { member, epoch, grants }) => {
                let errors = it.topics.iter().flat_map(|topic| &topic.partitions).map(|p| p.error_code);
                judgement.committed((&member, epoch), &grants, &errors.collect());
            }
            _ => {}
        }
    }

    pub(crate) fn down(&mut self, node: NodeId) {
        self.unanswered.retain(|(broker, ..), _| *broker != node);
    }
}

impl Group {
    fn heartbeat(&mut self, request: &StreamsGroupHeartbeatRequest) -> Asked {
        for part in request.topology.iter().flat_map(|topology| &topology.subtopologies) {
            let inputs =
                part.source_topics.iter().chain(part.repartition_source_topics.iter().map(|it| &it.name));
            self.readers.extend(inputs.map(|topic| (topic.clone(), part.subtopology_id.clone())));
        }

        let listed = request.active_tasks.as_ref().map(|lists| {
            lists
                .iter()
                .flat_map(|list| list.partitions.iter().map(|p| (list.subtopology_id.clone(), *p)))
                .collect()
        });
        let running = if request.member_epoch <= 0 { Some(SortedSet::new()) } else { listed };
        self.release(&request.member_id, running.as_ref());
        Asked::Heartbeat { member: request.member_id.clone(), running }
    }

    fn release(&mut self, member: &StrBytes, running: Option<&SortedSet<Task>>) {
        let Some(running) = running else { return };
        for (task, grant) in self.grants.iter_mut().filter(|(_, grant)| grant.member == *member) {
            grant.is_held &= running.contains(task);
        }
    }

    fn commit(
        &self,
        member: &StrBytes,
        epoch: i32,
        partitions: impl Iterator<Item = (Option<TopicName>, i32)>,
    ) -> Asked {
        let grants = partitions.map(|(topic, partition)| {
            let task =
                (topic.and_then(|topic| self.readers.get(&topic)).cloned().unwrap_or_default(), partition);
            (task.clone(), self.grants.get(&task).cloned())
        });
        Asked::Commit { member: member.clone(), epoch, grants: grants.collect() }
    }
}

/// Judges one response.
struct Judgement<'a> {
    at: Time,
    broker: &'a dyn BrokerView,
    id: &'a StrBytes,
    group: &'a mut Group,
    out: &'a mut Findings,
}

impl Judgement<'_> {
    /// A task may go to a member only after its last owner has given it up or was removed.
    fn assigned(&mut self, member: &StrBytes, response: &StreamsGroupHeartbeatResponse) {
        let lists = response.active_tasks.iter().flatten();
        for task in lists.flat_map(|list| list.partitions.iter().map(|p| (list.subtopology_id.clone(), *p))) {
            match self.group.grants.get(&task).filter(|last| last.is_held) {
                Some(last) if last.member == *member => continue,
                Some(last) if self.member_epoch(&last.member).is_some() => {
                    let what = format!(
                        "{} was assigned to member {member}; member {} has had it since {}, and has not given it up",
                        self.name(&task),
                        last.member,
                        last.at.in_words()
                    );
                    self.report(Property::OneOwner, what);
                }
                _ => {}
            }
            let grant =
                Grant { member: member.clone(), epoch: response.member_epoch, at: self.at, is_held: true };
            self.group.grants.insert(task, grant);
        }
    }

    /// A commit must fail if a task has moved on, and must not be fenced if its sender has had all since its epoch.
    fn committed(
        &mut self,
        (member, epoch): (&StrBytes, i32),
        grants: &[(Task, Option<Grant>)],
        errors: &SortedSet<i16>,
    ) {
        let mut known = grants.iter().filter_map(|(task, grant)| Some((task, grant.as_ref()?)));
        if errors.contains(&0)
            && let Some((task, owner)) =
                known.find(|(_, grant)| grant.member != *member && (1..grant.epoch).contains(&epoch))
            && self.member_epoch(&owner.member).is_some()
        {
            let what = format!(
                "a commit for {} by member {member} with epoch {epoch} was accepted; member {} has had the task \
                 since {}, in epoch {}",
                self.name(task),
                owner.member,
                owner.at.in_words(),
                owner.epoch
            );
            self.report(Property::StaleCommit, what);
        }

        let fencing = [ErrorCode::StaleMemberEpoch, ErrorCode::IllegalGeneration];
        let is_own = |(task, grant): &(Task, Option<Grant>)| {
            grant.as_ref().is_some_and(|it| it.member == *member && it.is_held && it.epoch <= epoch)
                && grant.as_ref() == self.group.grants.get(task)
        };
        if fencing.iter().any(|error| errors.contains(&error.code()))
            && grants.iter().all(is_own)
            && let Some(current) = self.member_epoch(member).filter(|current| *current > epoch)
        {
            let what = format!(
                "a commit by member {member} of group {} with epoch {epoch} was fenced in epoch {current}, although \
                 the member has had all its tasks since then",
                self.id
            );
            self.report(Property::GroupRules, what);
        }
    }

    fn member_epoch(&self, member_id: &str) -> Option<i32> {
        let mut found = None;
        self.broker.partitions(&mut |partition| {
            self.broker.coordinator_entries(partition.id, &mut |entry| match entry {
                CoordinatorEntry::StreamsMember { group, member, member_epoch }
                    if (group, member) == (self.id.as_str(), member_id) =>
                {
                    found = Some(member_epoch);
                }
                _ => {}
            });
        });
        found
    }

    fn name(&self, (subtopology, partition): &Task) -> String {
        format!("task {subtopology}_{partition} of group {}", self.id)
    }

    fn report(&mut self, property: Property, what: String) {
        self.out.of(property);
        self.out.report_in(Scope::Work(&[Part::Group(self.id.to_string())]), self.at, vec![what]);
    }
}
