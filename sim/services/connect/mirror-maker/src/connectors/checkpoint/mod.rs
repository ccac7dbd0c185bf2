//! `MirrorCheckpointConnector`: finds the groups that read copied topics, and shares them among its tasks.

mod group_sync;
mod store;
mod task;

use std::sync::Arc;
use std::task::{Poll, ready};

use trial_connect_api::{ConnectError, Connector, FixedTasks, Properties};
use trial_kit::wait::all;
use trial_node::{NodeId, Now, Time};
use trial_sorted::SortedSet;

pub(super) use self::task::CheckpointTask;
use super::Clients;
use super::scheduler::{Admins, Every, Job, Jobs, OwnTopic, Scheduled, task_configs};
use crate::{FlowSettings, Side};

const ASSIGNED_GROUPS: &str = "task.assigned.groups";

pub(super) fn connector(clients: &Clients<'_>, start: Time) -> Result<Box<dyn Connector>, ConnectError> {
    let settings = Arc::clone(&clients.settings);
    if !settings.is_enabled || settings.emit_checkpoints.is_none() {
        return Ok(FixedTasks::boxed(Vec::new()));
    }

    let topic = OwnTopic::new(Side::Target, &settings.checkpoints_topic(), settings.checkpoints_replicas);
    let admins = Admins::new(clients, &[Side::Source, Side::Target], "checkpoint")?;
    let jobs = GroupJobs {
        settings,
        is_started: false,
        refresh: Every::default(),
        known: None,
        has_new_tasks: false,
    };
    Ok(Scheduled::boxed(start, admins, Some(topic), jobs))
}

#[derive(Clone)]
struct GroupJobs {
    settings: Arc<FlowSettings>,
    is_started: bool,
    refresh: Every,
    /// The groups that get checkpoints, once a search for them has succeeded.
    known: Option<Vec<String>>,
    has_new_tasks: bool,
}

impl GroupJobs {
    /// Finds the groups that have offsets in copied topics.
    fn refresh(&mut self, now: Now, admins: &mut Admins) -> Poll<()> {
        let mut source = admins.on(now, Side::Source);
        let Ok(cluster) = ready!(source.cluster()) else { return Poll::Ready(()) };
        let brokers = Vec::from_iter(cluster.brokers.iter().map(|broker| NodeId(broker.broker_id.0)));

        // A broker that does not answer is left out, as in Kafka.
        let lists = ready!(all(brokers.into_iter().map(|broker| source.consumer_groups(broker))));
        let listed = lists.into_iter().flat_map(Result::unwrap_or_default).map(|group| group.to_string());
        let groups = SortedSet::from_iter(listed.filter(|group| self.settings.copies_group(group)));

        let mut found = Vec::new();
        for (group, offsets) in groups.iter().zip(ready!(all(groups.iter().map(|it| source.committed(it))))) {
            let Ok(offsets) = offsets else { return Poll::Ready(()) };
            if offsets.keys().any(|partition| self.settings.admits(&partition.topic)) {
                found.push(group.clone());
            }
        }

        self.has_new_tasks |= self.known.as_ref() != Some(&found);
        self.known = Some(found);
        Poll::Ready(())
    }
}

impl Jobs for GroupJobs {
    fn next_job(&mut self, now: Time) -> Option<Job<Self>> {
        let is_first = !std::mem::replace(&mut self.is_started, true);
        if is_first {
            self.refresh = Every::after(now, self.settings.refresh_groups);
        }
        (is_first || self.refresh.fires(now)).then_some(Self::refresh)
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
