//! Reads an instance's state and stores from outside.

use std::cmp::max_by_key;

use trial_client::producer::partition_for_key;
use trial_node::Offset;
use trial_sorted::SortedMap;
use trial_streams_operators::{Plan, Record, StoreId, Value};
use trial_workloads::AssignedPartition;

use super::{Instance, Phase};
use crate::assignor::Placement;
use crate::pull::{self, PartitionAnswer};
use crate::task::LocalTask;
use crate::{InstanceState, InstanceView, StoreRecord, TaskId, TaskRole, TaskView, topics};

impl Instance {
    /// Returns a snapshot. This allocates, so avoid calling it on every event.
    pub fn view(&self) -> InstanceView {
        InstanceView {
            application: self.config.plan.application_id().to_owned(),
            name: self.config.name.clone(),
            state: self
                .failure
                .clone()
                .or_else(|| self.creation_problem())
                .map_or_else(|| self.state(), InstanceState::Failed),
            uncommitted: self.is_uncommitted(),
            next_commit: self.session.commit_at,
            tasks: self.tasks.values().map(|local| self.task_view(local)).collect(),
            first_error: self.first_error.clone(),
            registry_trouble: self.link.trouble().map(str::to_owned),
            first_failure: self
                .tasks
                .values()
                .find_map(|local| local.task.first_failure())
                .map(str::to_owned),
        }
    }

    /// Returns the instance that its process would have after a restart.
    pub fn restarted(&self) -> Instance {
        Instance::new(self.config.clone()).expect(super::ACCEPTED)
    }

    /// Returns the plan that it runs.
    pub fn plan(&self) -> &Plan {
        &self.config.plan
    }

    /// Reads some keys of a store, or all, from an application's instances; from a standby only where no task is
    /// active. Returns `None` if a partition has no answer. As in Kafka Streams, the rows include uncommitted writes.
    pub fn lookup(instances: &[&Instance], store: &str, keys: Option<&[Value]>) -> Option<Vec<Record>> {
        let rank = |answer: &PartitionAnswer| (answer.is_current, answer.rows.is_some());
        let answers = instances.iter().filter_map(|instance| instance.answer(store, keys));
        let best =
            answers.reduce(|a, b| a.into_iter().zip(b).map(|(a, b)| max_by_key(a, b, rank)).collect())?;
        let rows: Option<Vec<_>> = best.into_iter().map(|answer| answer.rows).collect();
        Some(rows?.concat())
    }

    /// Returns the rows that this instance has for each partition of the keys, and the hosts that should have them.
    pub(crate) fn answer(&self, store: &str, keys: Option<&[Value]>) -> Option<Vec<PartitionAnswer>> {
        let store = self.config.plan.store_id(store)?;
        let spec = self.config.plan.store(store);
        let count = *self.counts.tasks.get(spec.sub_topology)? as usize;
        let answer = |partition: usize, keys: Option<&[Value]>| {
            self.answer_for(
                TaskId { sub_topology: spec.sub_topology, partition: partition as i32 },
                store,
                keys,
            )
        };
        let Some(keys) = keys.filter(|_| spec.is_partitioned_by_key()) else {
            return Some((0..count).map(|partition| answer(partition, keys)).collect());
        };
        let mut by_partition: SortedMap<usize, Vec<Value>> = SortedMap::new();
        for (key, bytes) in keys.iter().filter_map(|key| Some((key, spec.partition_key(key).ok()?))) {
            by_partition.entry(partition_for_key(&bytes, count)).or_default().push(key.clone());
        }
        Some(by_partition.iter().map(|(partition, keys)| answer(*partition, Some(keys))).collect())
    }

    fn answer_for(&self, task: TaskId, store: StoreId, keys: Option<&[Value]>) -> PartitionAnswer {
        let standby_reads = self.config.settings.standby_reads;
        let answers = |local: &&LocalTask| {
            local.role() == TaskRole::Active || (standby_reads && !self.is_blank(local, store))
        };
        let local = self.tasks.get(&task).filter(answers);
        let active = local.filter(|local| local.role() == TaskRole::Active);
        let name = |placement: &Placement| placement.name.clone();
        PartitionAnswer {
            partition: task.partition,
            rows: local.map(|local| pull::rows(&local.task, store, keys)),
            is_current: active.is_some(),
            positions: active.and_then(|local| self.deciding_positions(local)),
            active: self.placements.iter().find(|it| it.active.contains(&task)).map(name),
            standbys: self
                .placements
                .iter()
                .filter(|it| standby_reads && it.standby.contains(&task))
                .map(name)
                .collect(),
        }
    }

    /// Returns true if a task has read nothing of a store's changelog, and does not know it to be empty.
    fn is_blank(&self, local: &LocalTask, store: StoreId) -> bool {
        local.changelogs.iter().enumerate().any(|(number, changelog)| {
            changelog.store == store
                && changelog.position == Offset::ZERO
                && self.reader.end_offset(local.id, number) != Some(Offset::ZERO)
        })
    }

    /// Returns a task's positions, unless its rows also depend on uncommitted choices: the order in which it
    /// took its inputs, the times at which it flushed its cache, or the clock.
    fn deciding_positions(&self, local: &LocalTask) -> Option<Vec<(usize, i64)>> {
        let plan = &self.config.plan;
        let part = &plan.sub_topologies()[local.id.sub_topology];
        let is_one_table = matches!(part.stores[..], [store] if plan.store(store).is_plain_table());
        let has_no_choice = part.sources.len() == 1
            && (local.cache_bytes == 0 || is_one_table)
            && !local.task.has_read_clock();
        if local.is_uncommitted() && !has_no_choice {
            return None;
        }
        local.inputs().iter().map(|it| Some((it.topic.0, it.position(&self.consumer)?.0))).collect()
    }

    fn state(&self) -> InstanceState {
        let is_restored = self.tasks.values().all(|local| local.role() != TaskRole::Restoring);
        match &self.phase {
            Phase::Starting(setup) => {
                setup.problem.clone().map_or(InstanceState::Starting, InstanceState::Failed)
            }
            Phase::Member if self.session.stable && is_restored => InstanceState::Running,
            Phase::Member | Phase::Leaving => InstanceState::Rebalancing,
            Phase::Stopped => InstanceState::Stopped,
        }
    }

    fn task_view(&self, local: &LocalTask) -> TaskView {
        let plan = &self.config.plan;
        let inputs =
            local.inputs().iter().map(|it| (it.topic, it.position(&self.consumer), it.end(&self.consumer)));
        let changelogs = local.changelogs.iter().enumerate().filter(|_| local.role() == TaskRole::Standby);
        let changelogs = changelogs
            .map(|(number, it)| (it.topic, Some(it.position), self.reader.end_offset(local.id, number)));
        let inputs = inputs.chain(changelogs).map(|(topic, position, end_offset)| AssignedPartition {
            tp: topics::partition(plan, topic, local.id.partition),
            position,
            end_offset,
        });
        let stores = plan.sub_topologies()[local.id.sub_topology].stores.iter().map(|id| {
            let store = local.task.store(*id);
            StoreRecord {
                name: plan.store(*id).name.clone(),
                entries: store.len() as u64,
                bytes: store.bytes() as u64,
            }
        });
        TaskView {
            id: local.id,
            role: local.role(),
            inputs: inputs.collect(),
            stores: stores.collect(),
            counts: local.task.counts(),
        }
    }
}
