//! Copies records from the brokers' logs as they are committed, before retention or compaction can remove them.

use std::ops::Range;

use trial_node::view::{BrokerView, LogRecordView};
use trial_node::{Disk, DiskError, Offset, ProducerId};
use trial_sorted::SortedMap;
use trial_streams::{Plan, Store, StoreId, TopicId};
use trial_wire::{ControlType, Uuid};

use crate::inputs::{Arena, PartitionRecord};
use crate::journal::InputHeaders;

/// The partitions of the watched topics.
#[derive(Clone, Debug, Default)]
pub(super) struct Logs(pub SortedMap<String, SortedMap<i32, PartitionLog>>);

#[derive(Clone, Debug, Default)]
pub(super) struct PartitionLog {
    topic_id: Option<Uuid>,
    pub recreated: bool,
    end: Offset,
    pub records: Vec<Written>,
    /// The indexes of the records in each open transaction.
    open: SortedMap<ProducerId, Vec<usize>>,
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
        for &tp in broker.changed_replicas() {
            let Some(replica) = broker.replica(tp).or_else(|| broker.lost_replica(tp)) else { continue };
            let Some(topic) = self.0.get_mut(replica.topic.as_str()) else { continue };
            let log = topic.entry(tp.partition).or_default();
            let end = replica.high_watermark;
            log.recreated |= *log.topic_id.get_or_insert(tp.topic_id) != tp.topic_id;
            if end > log.end && !log.recreated {
                broker.records(disk, tp, std::mem::replace(&mut log.end, end), &mut |record| {
                    if record.offset < end {
                        log.append(&record);
                    }
                })?;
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
    fn append(&mut self, view: &LogRecordView<'_>) {
        if view.control {
            for index in self.open.remove(&view.producer_id).unwrap_or_default() {
                self.records[index].committed =
                    view.key.map(ControlType::of_key) == Some(Ok(ControlType::Commit));
            }
            return;
        }
        if view.transactional {
            self.open.entry(view.producer_id).or_default().push(self.records.len());
        }
        let key = self.arena.copy(view.key);
        let value = self.arena.copy(view.value);
        let record = PartitionRecord {
            offset: view.offset,
            timestamp: view.timestamp,
            key,
            value,
            headers: Box::default(),
        };
        self.records.push(Written { record, producer: view.producer_id, committed: !view.transactional });
    }
}
