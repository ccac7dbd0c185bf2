//! `MirrorCheckpointConnector`: finds the groups that read copied topics, and shares them among its tasks.

mod group_sync;
mod store;
mod task;

use std::sync::Arc;

use trial_client::admin::{AdminCall, OffsetCall, Recipient};
use trial_connector::{ConnectError, Connector, FixedTasks, Properties};
use trial_node::{NodeId, Offset, Time, TopicPartition};
use trial_sorted::{Sort, SortedMap};
use trial_wire::messages::ListGroupsRequest;
use trial_wire::{ResponseKind, StrBytes};

pub(super) use self::task::CheckpointTask;
use super::Clients;
use super::scheduler::{Answers, Calls, Every, Jobs, OwnTopic, Rounds, Scheduled, raw, task_configs};
use crate::{FlowSettings, Side};

const ASSIGNED_GROUPS: &str = "task.assigned.groups";

/// A group's offsets, each with its metadata.
type Committed = SortedMap<TopicPartition, (Offset, String)>;

pub(super) fn connector(clients: &Clients<'_>, start: Time) -> Result<Box<dyn Connector>, ConnectError> {
    let settings = Arc::clone(&clients.settings);
    if !settings.is_enabled || settings.emit_checkpoints.is_none() {
        return Ok(FixedTasks::boxed(Vec::new()));
    }

    let topic = OwnTopic::new(Side::Target, settings.checkpoints_topic(), settings.checkpoints_replicas);
    let rounds = Rounds::new(clients, &[Side::Source, Side::Target], "checkpoint")?;
    let jobs = GroupJobs {
        settings,
        stage: Stage::Unstarted,
        refresh: Every::default(),
        known: None,
        has_new_tasks: false,
    };
    Ok(Scheduled::boxed(start, rounds, Some(topic), jobs))
}

#[derive(Clone)]
struct GroupJobs {
    settings: Arc<FlowSettings>,
    stage: Stage,
    refresh: Every,
    /// The groups that get checkpoints, once a search for them has succeeded.
    known: Option<Vec<String>>,
    has_new_tasks: bool,
}

/// The answers that are awaited.
#[derive(Clone, Debug)]
enum Stage {
    Unstarted,
    Idle,
    FindingBrokers,
    ListingGroups,
    FetchingOffsets(Vec<String>),
}

impl GroupJobs {
    /// Picks the consumer groups from the brokers' lists. A broker that does not answer is left out, as in Kafka.
    fn listed(&self, answers: Answers) -> Vec<String> {
        let mut groups = Vec::new();
        for answer in answers {
            let Some(ResponseKind::ListGroups(listed)) = answer else { continue };
            let of_consumers =
                listed.groups.iter().filter(|it| ["", "consumer"].contains(&it.protocol_type.as_str()));
            groups.extend(
                of_consumers.map(|it| it.group_id.to_string()).filter(|it| self.settings.copies_group(it)),
            );
        }
        groups.stable_sort();
        groups.dedup();
        groups
    }

    fn offsets_fetched(&mut self, groups: Vec<String>, answers: Answers) {
        let Some(offsets) = answers.into_iter().map(committed).collect::<Option<Vec<_>>>() else { return };
        let reads_copied = |offsets: &Committed| offsets.keys().any(|it| self.settings.admits(&it.topic));
        let found = groups.into_iter().zip(offsets).filter(|(_, offsets)| reads_copied(offsets));

        let found = Some(Vec::from_iter(found.map(|(group, _)| group)));
        self.has_new_tasks |= found != self.known;
        self.known = found;
    }
}

impl Jobs for GroupJobs {
    fn next_calls(&mut self, now: Time, mut answers: Answers) -> Option<Calls> {
        let find_brokers = || (Stage::FindingBrokers, vec![(Side::Source, AdminCall::DescribeCluster)]);
        let (stage, calls) = match std::mem::replace(&mut self.stage, Stage::Idle) {
            Stage::Unstarted => {
                self.refresh = Every::after(now, self.settings.refresh_groups);
                find_brokers()
            }
            Stage::Idle => self.refresh.fires(now).then(find_brokers)?,
            Stage::FindingBrokers => match answers.pop().flatten() {
                Some(ResponseKind::DescribeCluster(cluster)) => {
                    let brokers = cluster.brokers.iter().map(|it| Recipient::Broker(NodeId(it.broker_id.0)));
                    (
                        Stage::ListingGroups,
                        brokers.map(|to| (Side::Source, raw(to, ListGroupsRequest::default()))).collect(),
                    )
                }
                _ => (Stage::Idle, Vec::new()),
            },
            Stage::ListingGroups => {
                let groups = self.listed(answers);
                let calls = fetch_offsets(Side::Source, &groups);
                (Stage::FetchingOffsets(groups), calls)
            }
            Stage::FetchingOffsets(groups) => {
                self.offsets_fetched(groups, answers);
                (Stage::Idle, Vec::new())
            }
        };
        self.stage = stage;
        Some(calls)
    }

    fn due(&self) -> Option<Time> {
        self.refresh.next
    }

    fn task_configs(&mut self) -> Option<Vec<Properties>> {
        let groups = self.known.as_ref().filter(|_| std::mem::take(&mut self.has_new_tasks))?;
        let tasks = self.settings.tasks_max.min(groups.len());
        let start = |task: usize| task * (groups.len() / tasks) + task.min(groups.len() % tasks);
        Some(task_configs(
            ASSIGNED_GROUPS,
            (0..tasks).map(|task| groups[start(task)..start(task + 1)].to_vec()),
        ))
    }
}

fn fetch_offsets(side: Side, groups: &[String]) -> Calls {
    let fetch = |group: &String| AdminCall::Offsets(OffsetCall::Fetch(StrBytes::from_string(group.clone())));
    groups.iter().map(|group| (side, fetch(group))).collect()
}

/// Reads the answer to one call of [`fetch_offsets`], unless it failed.
fn committed(answer: Option<ResponseKind>) -> Option<Committed> {
    let ResponseKind::OffsetFetch(mut response) = answer? else { return None };
    let group = response.groups.pop().filter(|group| group.error_code == 0)?;

    let mut offsets = Committed::new();
    for topic in group.topics {
        for it in topic.partitions.iter().filter(|it| it.error_code == 0 && it.committed_offset >= 0) {
            let partition = TopicPartition { topic: topic.name.clone(), partition: it.partition_index };
            let metadata = it.metadata.as_deref().unwrap_or_default().to_owned();
            offsets.insert(partition, (Offset(it.committed_offset), metadata));
        }
    }
    Some(offsets)
}
