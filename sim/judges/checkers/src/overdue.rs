//! Checks that retention and compaction do their work. No client would notice before the disk is full.
//!
//! A leader is looked at less often than it runs those tasks. Work that was due at one look must be done by the next,
//! unless its configs have changed in between.

use trial_node::view::{BrokerView, ReplicaView};
use trial_node::{Disk, LeaderEpoch, NodeId, Offset, Span, Time, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::TopicName;

use crate::log_files::segment_bases;
use crate::model::{Batches, ClusterModel};
use crate::settings::{self, Cleanup};
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::TimelyCleanup,
    about: "A leader deletes a committed segment that exceeds retention.ms or retention.bytes at its next check, and \
            its files after file.delete.delay.ms. With min.cleanable.dirty.ratio=0, it compacts each closed segment.",
    source: "Kafka documentation, Log and Log Compaction",
};

/// Room for slow clocks.
const GRACE: Span = Span::from_millis(250);
/// The smallest dedupe buffer holds more keys than this, so one cleaning covers them all.
const KEYS_MAX: usize = 20_000;

#[derive(Clone, Default)]
pub(crate) struct Overdue(SortedMap<NodeId, Looks>);

#[derive(Clone, Default)]
struct Looks {
    next: Time,
    /// The time at which each task was first seen due.
    due_since: SortedMap<(TopicIdPartition, LeaderEpoch, Task), Time>,
    /// The configs of the partitions with such a task.
    configs: SortedMap<TopicIdPartition, Configs>,
}

/// The configs that make a task due.
#[derive(Clone, PartialEq, Eq)]
struct Configs {
    cleanup: Cleanup,
    compacts_at_once: bool,
    interval: Span,
}

impl Configs {
    fn of(broker: &dyn BrokerView, topic: &TopicName) -> Configs {
        Configs {
            cleanup: Cleanup::of(broker, topic),
            compacts_at_once: settings::compacts_at_once(broker, topic),
            interval: settings::cleanup_interval(broker),
        }
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Task {
    DeleteSegment(Offset),
    RemoveFile(String),
    RemoveOverwritten(Offset),
}

impl Overdue {
    #[inline]
    pub(crate) fn is_due(&self, at: Time, node: NodeId) -> bool {
        self.0.get(&node).is_none_or(|looks| looks.next <= at)
    }

    /// Looks at a broker that has just run its timers, so that none of them is overdue.
    pub(crate) fn look(
        &mut self,
        (at, wall_ms): (Time, i64),
        (broker, disk): (&dyn BrokerView, &mut dyn Disk),
        model: &ClusterModel,
        out: &mut Findings,
    ) {
        let node = broker.node_id();
        let looks = self.0.entry(node).or_default();
        let interval = settings::cleanup_interval(broker) + GRACE;
        looks.next = at + interval;

        let earlier = std::mem::take(&mut looks.due_since);
        looks.configs.clear();
        broker.hosted(&mut |partition, replica| {
            let id = partition.id;
            let Some(folder) = broker.log_folder(id).filter(|_| replica.leader) else { return };
            let Some(batches) = model.batches_of(id, node) else { return };

            for task in due_tasks((broker, disk), (id, replica), (folder, batches), wall_ms) {
                let (delay, what) = match &task {
                    Task::DeleteSegment(base) => {
                        (Span::ZERO, format!("the expired segment at offset {base}"))
                    }
                    Task::RemoveFile(name) => {
                        (settings::file_delete_delay(broker, replica.topic), name.clone())
                    }
                    Task::RemoveOverwritten(offset) => {
                        (Span::ZERO, format!("the overwritten record at offset {offset}"))
                    }
                };
                let key = (id, replica.leader_epoch, task);
                let since = earlier.get(&key).copied().unwrap_or(at);
                if at.since(since) < interval + delay {
                    looks.due_since.insert(key, since);
                    looks.configs.insert(id, Configs::of(broker, replica.topic));
                    continue;
                }

                out.of(INFO.property);
                out.report(
                    at,
                    vec![format!("broker {node} still has {what} in {folder}, as it did at {since}")],
                );
            }
        });
    }

    /// Forgets the tasks whose configs have changed. They may change back before the next look.
    pub(crate) fn follow_configs(&mut self, broker: &dyn BrokerView) {
        let Some(Looks { due_since, configs, .. }) = self.0.get_mut(&broker.node_id()) else { return };
        configs
            .retain(|id, then| broker.replica(*id).is_some_and(|it| Configs::of(broker, it.topic) == *then));
        due_since.retain(|(id, ..), _| configs.contains_key(id));
    }

    pub(crate) fn down(&mut self, node: NodeId) {
        self.0.remove(&node);
    }
}

fn due_tasks(
    (broker, disk): (&dyn BrokerView, &mut dyn Disk),
    (id, replica): (TopicIdPartition, ReplicaView<'_>),
    (folder, batches): (&str, &Batches),
    wall_ms: i64,
) -> Vec<Task> {
    let names = disk.list(folder).unwrap_or_default();
    let bases = segment_bases(&names);
    let retired = names.iter().find(|name| name.ends_with(".deleted"));
    if bases.len() < 2 && retired.is_none() {
        return Vec::new();
    }

    let cleanup = Cleanup::of(broker, replica.topic);
    let mut tasks = Vec::new();
    if cleanup.compact && settings::compacts_at_once(broker, replica.topic) {
        let end = bases.range(..=replica.last_stable_offset).next_back().copied().unwrap_or_default();
        tasks.extend(
            first_overwritten((broker, disk), id, replica.log_start_offset, end).map(Task::RemoveOverwritten),
        );
    } else if cleanup.delete && !cleanup.compact && !replica.compacted {
        // A tiered segment stays for as long as the object store cannot take it.
        let expired = expired_segment(cleanup, replica, (&bases, batches), wall_ms);
        tasks.extend(expired.filter(|_| replica.tiered.is_none()).map(Task::DeleteSegment));
        tasks.extend(retired.cloned().map(Task::RemoveFile));
    }
    tasks
}

/// Returns the oldest segment's base offset if that segment must go.
fn expired_segment(
    cleanup: Cleanup,
    replica: ReplicaView<'_>,
    (bases, batches): (&SortedSet<Offset>, &Batches),
    wall_ms: i64,
) -> Option<Offset> {
    let base = *bases.first()?;
    let end = *bases.iter().nth(1).filter(|end| **end <= replica.high_watermark)?;
    if base < replica.log_start_offset {
        // The batches below the log start are not known, and count towards a segment's age.
        return (end <= replica.log_start_offset).then_some(base);
    }

    let newest =
        batches.range(base, end).map(|batch| batch.max_timestamp).max().filter(|newest| *newest >= 0)?;
    let is_old = cleanup.retention_ms.is_some_and(|ms| wall_ms.saturating_sub(newest) > ms.cast_signed());
    let left = || batches.from(end).map(|batch| u64::from(batch.size)).sum::<u64>();
    (is_old || cleanup.retention_bytes.is_some_and(|bytes| left() >= bytes)).then_some(base)
}

/// Finds a record in `from..to` whose key has a later one there. Records of transactions are left out.
fn first_overwritten(
    (broker, disk): (&dyn BrokerView, &mut dyn Disk),
    id: TopicIdPartition,
    from: Offset,
    to: Offset,
) -> Option<Offset> {
    let mut last_of_key = SortedMap::new();
    let mut overwritten = None;
    let read = broker.records(disk, id, from, &mut |record| {
        if let Some(key) = record.key.filter(|_| (from..to).contains(&record.offset)) {
            let earlier = last_of_key.insert(key.to_vec(), (!record.transactional).then_some(record.offset));
            overwritten = overwritten.or(earlier.flatten().filter(|_| !record.transactional));
        }
    });
    overwritten.filter(|_| read.is_ok() && last_of_key.len() <= KEYS_MAX)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_disk::SimDisk;

    use super::*;
    use crate::testing::{FakeBroker, batch, evidence, only};
    use crate::{DeclaredLoad, Occasion};

    /// Watches a leader for 4 s whose three records have one key and are 9 s old.
    fn overdue(configs: &[(&'static str, &'static str)], files: &[&str]) -> String {
        let mut checkers = only(INFO.property);
        checkers.describe(DeclaredLoad { wall_start_ms: 10_000, ..DeclaredLoad::default() });
        let mut disk = SimDisk::new();
        for name in files {
            disk.open(&format!("orders-0/{name}"), true).unwrap();
        }

        let mut broker = FakeBroker::new(1);
        broker.configs = [configs, &[("log.retention.check.interval.ms", "3000")]].concat();
        broker.step(&mut checkers, |r| {
            (r.leader, r.high_watermark) = (true, 3);
            r.batches = (0..3).map(|offset| batch(offset, 0, 0)).collect();
            r.contents = (0..3).map(|offset| (offset, (Bytes::from("k"), Bytes::new()))).collect();
        });
        for second in 0..=4 {
            checkers.broker_acted(
                Time::ZERO + Span::from_secs(second),
                (&broker, &mut disk),
                Occasion::Timers,
                &[],
            );
        }
        evidence(&checkers).concat()
    }

    #[test]
    fn an_expired_segment_must_go() {
        for limit in [("retention.ms", "8000"), ("retention.bytes", "100")] {
            assert!(overdue(&[limit], &["0.log", "2.log"]).contains("the expired segment at offset 0"));
        }
        assert_eq!(
            overdue(&[("retention.ms", "10000"), ("retention.bytes", "101")], &["0.log", "2.log"]),
            ""
        );
    }

    #[test]
    fn the_files_of_a_deleted_segment_must_go_after_their_delay() {
        let files = ["0.log.deleted", "2.log"];
        assert!(overdue(&[("file.delete.delay.ms", "500")], &files).contains("still has 0.log.deleted"));
        assert_eq!(overdue(&[("file.delete.delay.ms", "1000")], &files), "");
    }

    #[test]
    fn a_closed_segment_must_be_compacted() {
        let eager = [
            ("cleanup.policy", "compact"),
            ("min.cleanable.dirty.ratio", "0"),
            ("min.compaction.lag.ms", "0"),
        ];
        assert!(overdue(&eager, &["0.log", "2.log"]).contains("the overwritten record at offset 0"));
        assert_eq!(overdue(&eager, &["0.log", "1.log"]), "");
        assert_eq!(overdue(&eager[..1], &["0.log", "2.log"]), "");
    }
}
