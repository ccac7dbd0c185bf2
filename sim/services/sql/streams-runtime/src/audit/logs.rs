//! Copies records from the brokers' logs as they are committed, before retention or compaction can remove them.

use std::ops::Range;

use trial_kit::follow::{Follower, Leader, LogEvent};
use trial_node::view::{BrokerView, LogRecordView};
use trial_node::{Disk, DiskError, Offset, ProducerId};
use trial_sorted::{SortedMap, SortedSet};
use trial_streams_operators::{Plan, Store, StoreId, TopicId};

use crate::inputs::{Arena, PartitionRecord};
use crate::journal::InputHeaders;

/// The partitions of the watched topics.
#[derive(Clone, Debug, Default)]
pub(super) struct Logs(pub SortedMap<String, SortedMap<i32, PartitionLog>>);

#[derive(Clone, Debug, Default)]
pub(super) struct PartitionLog {
    follower: Follower,
    pub recreated: bool,
    pub records: Vec<Written>,
    /// The offsets that a second record got after a loss. Journals name inputs by offset, so the first one stays.
    reused: SortedSet<Offset>,
    arena: Arena,
}

#[derive(Clone, Debug)]
pub(super) struct Written {
    pub record: PartitionRecord,
    pub producer: ProducerId,
    /// False in an open or aborted transaction.
    pub committed: bool,
}

impl Logs {
    pub fn read(&mut self, broker: &dyn BrokerView, disk: &mut dyn Disk) -> Result<(), DiskError> {
        for &id in broker.changed_replicas() {
            if let Some(leader) = Leader::of(broker, id)
                && let Some(topic) = self.0.get_mut(leader.replica.topic.as_str())
            {
                let read = topic.entry(id.partition).or_default().read(&leader, disk);
                // If the disk has just failed, the next leader has the records.
                if broker.replica(id).is_some() {
                    read?;
                }
            }
        }
        Ok(())
    }

    pub fn set_headers(&mut self, plan: &Plan, input: &InputHeaders) {
        let log =
            self.0.get_mut(&plan.topic(input.topic).name).and_then(|topic| topic.get_mut(&input.partition));
        if let Some(log) = log
            && let Ok(index) =
                log.records.binary_search_by_key(&input.offset, |written| written.record.offset)
        {
            log.records[index].record.headers = input.headers.clone();
        }
    }

    pub fn range(&self, topic: &str, partition: i32, offsets: Range<Offset>) -> &[Written] {
        let Some(log) = self.0.get(topic).and_then(|topic| topic.get(&partition)) else { return &[] };
        let index = |offset| log.records.partition_point(|written| written.record.offset < offset);
        log.records.get(index(offsets.start)..index(offsets.end)).unwrap_or_default()
    }

    pub fn committed(&self, topic: &str) -> impl Iterator<Item = (i32, &Written)> + use<'_> {
        let partitions = self.0.get(topic).into_iter().flatten();
        partitions.flat_map(|(partition, log)| {
            log.records.iter().filter(|it| it.committed).map(|it| (*partition, it))
        })
    }

    /// Builds a store from everything that was ever committed to its changelog.
    pub fn rebuild(&self, plan: &Plan, (store, changelog): (StoreId, TopicId), partition: i32) -> Store {
        let mut store = Store::new(plan.store(store));
        let all = self.range(&plan.topic(changelog).name, partition, Offset::ZERO..Offset(i64::MAX));
        for Written { record, .. } in all.iter().filter(|written| written.committed) {
            store.apply(record.key.as_deref().unwrap_or_default(), record.value.as_deref(), record.timestamp);
        }
        store
    }
}

impl PartitionLog {
    fn read(&mut self, leader: &Leader<'_>, disk: &mut dyn Disk) -> Result<(), DiskError> {
        let PartitionLog { follower, recreated, records, reused, arena } = self;
        follower.try_read(leader, disk, &mut |event| match event {
            _ if *recreated => {}
            LogEvent::Recreated => *recreated = true,
            LogEvent::Truncated(_) => {}
            LogEvent::Record(view)
                if records.last().is_some_and(|last| view.offset <= last.record.offset) =>
            {
                reused.insert(view.offset);
            }
            LogEvent::Record(view) => records.push(copy(view, arena)),
            LogEvent::Decided { offset, is_commit } => {
                if !reused.contains(&offset)
                    && let Ok(index) = records.binary_search_by_key(&offset, |it| it.record.offset)
                {
                    records[index].committed = is_commit;
                }
            }
        })
    }
}

fn copy(view: &LogRecordView<'_>, arena: &mut Arena) -> Written {
    let record = PartitionRecord {
        offset: view.offset,
        timestamp: view.timestamp,
        key: arena.copy(view.key),
        value: arena.copy(view.value),
        headers: Box::default(),
    };
    Written { record, producer: view.producer_id, committed: !view.transactional }
}
