//! Keeps what periodic tasks need to know of all replicas, so that they need not visit the idle ones.
//!
//! A replica that changes is listed as touched, and the next task brings the summary up to date from that list. Debug
//! builds compare each answer with a visit to all replicas.

use trial_log::log_dir::CheckpointText;
use trial_node::{Offset, TopicIdPartition};
use trial_sorted::{SortedMap, SortedSet};

use super::partition::Partition;
use super::{PendingWork, ReplicaManager};

/// A summary of all replicas, as of the last [`ReplicaManager::update_activity`].
#[derive(Clone, Debug, Default)]
pub(super) struct Activity {
    /// The replicas whose log has grown past offset 0. The others have nothing to flush, clean or expire.
    /// One that is truncated to 0 stays, because it may still have files to delete.
    pub written: SortedSet<TopicIdPartition>,
    /// The sum of [`Partition::counted_producer_ids`].
    producer_ids: usize,
    /// By directory. An entry is dropped when its directory gains or loses a replica.
    high_watermarks: SortedMap<usize, HighWatermarks>,
}

#[derive(Clone, Debug)]
struct HighWatermarks {
    /// In order, one for each entry of `text`.
    ids: Vec<TopicIdPartition>,
    text: CheckpointText,
}

impl PendingWork {
    /// Lists a replica for the next [`ReplicaManager::update_activity`].
    #[inline]
    pub(super) fn touch(&mut self, partition: &mut Partition) {
        if !partition.is_touched {
            partition.is_touched = true;
            self.touched.insert(partition.id);
        }
    }
}

impl ReplicaManager {
    pub(super) fn insert_partition(&mut self, mut partition: Partition) {
        self.activity.high_watermarks.remove(&partition.directory);
        self.after.touch(&mut partition);
        self.partitions.insert(partition.id, Box::new(partition));
    }

    pub(super) fn remove_partition(&mut self, tp: TopicIdPartition) -> Option<Box<Partition>> {
        let partition = self.partitions.remove(&tp)?;
        self.activity.written.remove(&tp);
        self.activity.producer_ids -= partition.counted_producer_ids;
        self.activity.high_watermarks.remove(&partition.directory);
        Some(partition)
    }

    /// Brings the summary up to date with the replicas that were touched.
    pub(super) fn update_activity(&mut self) {
        let Activity { written, producer_ids, high_watermarks } = &mut self.activity;
        let has_grown = |partition: &Partition| partition.log.log_end_offset() > Offset::ZERO;

        for tp in std::mem::take(&mut self.after.touched) {
            let Some(partition) = self.partitions.get_mut(&tp) else { continue };
            partition.is_touched = false;
            written.extend(has_grown(partition).then_some(tp));

            *producer_ids -= partition.counted_producer_ids;
            partition.counted_producer_ids = partition.log.producer_id_count();
            *producer_ids += partition.counted_producer_ids;

            if let Some(HighWatermarks { ids, text }) = high_watermarks.get_mut(&partition.directory) {
                let entry = ids.binary_search(&tp).expect("a new replica drops its directory's text");
                text.set(entry, partition.log.high_watermark());
            }
        }
        debug_assert!(self.partitions.values().all(|it| !has_grown(it) || written.contains(&it.id)));
    }

    /// The high watermarks of a directory's replicas, as their checkpoint has them.
    pub(super) fn high_watermark_text(&mut self, directory: usize) -> &CheckpointText {
        self.update_activity();

        let there = || self.partitions.values().filter(|it| it.directory == directory);
        let text = || {
            CheckpointText::new(
                there().map(|it| (it.topic.as_str(), it.id.partition, it.log.high_watermark())),
            )
        };
        let anew = || HighWatermarks { ids: there().map(|it| it.id).collect(), text: text() };

        let kept = self.activity.high_watermarks.entry(directory).or_insert_with(anew);
        debug_assert_eq!(kept.text, text());
        &kept.text
    }

    /// The sum of the producer ids that each replica remembers.
    pub(crate) fn producer_id_count(&self) -> usize {
        let touched = self.after.touched.iter().filter_map(|tp| self.partitions.get(tp));
        let count = touched.fold(self.activity.producer_ids, |count, it| {
            count + it.log.producer_id_count() - it.counted_producer_ids
        });
        debug_assert_eq!(count, self.logs().map(|log| log.producer_id_count()).sum::<usize>());
        count
    }
}
