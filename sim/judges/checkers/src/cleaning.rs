//! Checks each compaction as it happens. By the end of the run, later records would hide most of its mistakes.

use trial_log::{PagedIter, PagedList};
use trial_node::view::{BatchView, BrokerView};
use trial_node::{Disk, DiskError, Offset, ProducerId, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};

use crate::cause::Scope;
use crate::deletion::{CLOCK_TOLERANCE_MS, SAME_CLOCK_TOLERANCE_MS};
use crate::{Checkers, Property, PropertyInfo, settings};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::SafeCompaction,
    about: "Compaction leaves uncommitted records and open transactions alone. It keeps the last committed record \
            of each key, a tombstone for delete.retention.ms, the last batch of each producer, and a marker for as \
            long as its transaction has records.",
    source: "KIP-98; KIP-534; Kafka documentation, Log Compaction",
};

/// One replica's log before and after compaction.
struct Cleaning<'a> {
    /// The batches as the replica appended them or found them at startup.
    before: PagedIter<'a, BatchView>,
    /// The batches that are left.
    after: PagedList<BatchView>,
}

/// The effect of compaction on a batch.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Unchanged,
    /// It has lost records or was given a delete horizon.
    Rewritten,
    Removed,
}

impl Checkers {
    /// Checks a replica that was compacted in this step.
    pub(crate) fn check_cleaning(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
        name: &TopicPartition,
    ) -> Result<(), DiskError> {
        let node = broker.node_id();
        let Some((id, replica, committed)) = self.model.intact_replica(name, node) else { return Ok(()) };
        let range = replica.head.log_start_offset..replica.head.high_watermark;
        let mut after = PagedList::new(disk.swap());
        broker.batches(disk, id, range.start, &mut |batch| after.push(batch))?;
        let cleaning = Cleaning { before: replica.batches.from(range.start), after };

        let wall_ms =
            self.history.load().wall_start_ms.saturating_add_unsigned(at.since(Time::ZERO).as_millis());
        let may_have_expired = |batch: &BatchView| {
            let age_ms = wall_ms.saturating_sub(batch.max_timestamp).saturating_add(CLOCK_TOLERANCE_MS);
            self.skewed || self.findings.forgotten.expired_sooner_than(age_ms)
        };
        let mut mistake = cleaning
            .uncommitted(committed.end)
            .or_else(|| cleaning.broken_transaction())
            .or_else(|| cleaning.forgotten_producer(may_have_expired));
        if mistake.is_none()
            && self.compacted.contains(&name.topic)
            && let Some((_, removable)) = self.history.removable_for(name, id.topic_id)
            && removable.keys_read >= range.end
        {
            let oldest_ms = wall_ms.saturating_sub(settings::tombstone_retention_ms(broker, &name.topic));
            let is_recent = |offset: &Offset| {
                let batch = committed.batches.from(*offset).next();
                !self.skewed
                    && batch.is_some_and(|it| {
                        it.max_timestamp > oldest_ms.saturating_add(SAME_CLOCK_TOLERANCE_MS)
                    })
            };
            let mut missing: SortedSet<Offset> = removable
                .last_records()
                .chain(removable.last_tombstones().filter(is_recent))
                .filter(|it| range.contains(it))
                .collect();
            broker.records(disk, id, range.start, &mut |record| {
                missing.remove(&record.offset);
            })?;
            mistake = missing
                .first()
                .map(|it| format!("removed offset {it}, the last committed record of its key"));
        }
        if let Some(mistake) = mistake {
            self.findings.of(INFO.property);
            let what = format!("compaction of {name} on broker {node} {mistake}");
            self.findings.report_in(Scope::Replicas(name), at, vec![what]);
        }
        Ok(())
    }
}

impl Cleaning<'_> {
    fn newest_first(&self) -> impl Iterator<Item = (BatchView, Fate)> {
        let mut after = self.after.iter().rev().peekable();
        self.before.clone().rev().map(move |batch| {
            while after.next_if(|left| left.base_offset > batch.base_offset).is_some() {}
            match after.peek().filter(|left| left.base_offset == batch.base_offset) {
                Some(left) if left.crc == batch.crc => (batch, Fate::Unchanged),
                Some(_) => (batch, Fate::Rewritten),
                None => (batch, Fate::Removed),
            }
        })
    }

    fn uncommitted(&self, committed_end: Offset) -> Option<String> {
        let uncommitted = self.newest_first().take_while(|(batch, _)| batch.base_offset >= committed_end);
        let (batch, _) = uncommitted.filter(|(_, fate)| *fate != Fate::Unchanged).last()?;
        Some(format!(
            "changed offset {}, but records are only committed up to {committed_end}",
            batch.base_offset
        ))
    }

    fn broken_transaction(&self) -> Option<String> {
        let mut next_markers: SortedMap<ProducerId, (Offset, Fate)> = SortedMap::new();
        for (batch, fate) in self.newest_first().filter(|(batch, _)| batch.transactional) {
            let offset = batch.base_offset;
            match next_markers.get(&batch.producer_id) {
                _ if batch.control => next_markers.extend([(batch.producer_id, (offset, fate))]),
                None if fate != Fate::Unchanged => {
                    return Some(format!("changed offset {offset}, whose transaction is open"));
                }
                Some((marker, Fate::Rewritten | Fate::Removed)) if fate != Fate::Removed => {
                    return Some(format!(
                        "gave up the marker at offset {marker}, but kept its record at {offset}"
                    ));
                }
                _ => {}
            }
        }
        None
    }

    fn forgotten_producer(&self, may_have_expired: impl Fn(&BatchView) -> bool) -> Option<String> {
        let mut seen = SortedSet::from([ProducerId::NONE]);
        let mut last = self.newest_first().filter(|(batch, _)| seen.insert(batch.producer_id));
        let (batch, _) =
            last.find(|(batch, fate)| !batch.control && *fate == Fate::Removed && !may_have_expired(batch))?;
        Some(format!(
            "removed offset {}, the last batch of producer {}",
            batch.base_offset, batch.producer_id
        ))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_node::{NodeId, TraceEvent};

    use super::*;
    use crate::testing::{FakeBroker, batch, evidence, only};

    /// Removes some offsets from a log in which all records but the first have the same key.
    fn mistakes(removed: &[i64]) -> String {
        let of = |producer, offset| BatchView { producer_id: ProducerId(producer), ..batch(offset, 0, 0) };
        let in_transaction = |offset, control| BatchView { transactional: true, control, ..of(2, offset) };
        let mut checkers = only(INFO.property);
        let mut broker = FakeBroker::new(1);
        broker.configs.push(("cleanup.policy", "compact"));
        broker.step(&mut checkers, |r| {
            r.batches = vec![of(1, 0), of(1, 1), in_transaction(2, false), in_transaction(3, true)];
            r.batches.extend([batch(4, 0, 0), in_transaction(5, false), batch(6, 0, 0)]);
            let key = |offset| Bytes::from(if offset == 0 { "a" } else { "b" });
            r.contents = (0..7).map(|offset| (offset, (key(offset), Bytes::new()))).collect();
            (r.high_watermark, r.compacted) = (6, true);
        });
        let compacted =
            TraceEvent::LogCompacted { tp: TopicPartition::new("orders", 0), before: 2, after: 1 };
        checkers.traced(Time(1), NodeId(1), &compacted);
        broker.step(&mut checkers, |r| {
            r.batches.retain(|batch| !removed.contains(&batch.base_offset.0));
            r.batches.push(batch(7, 0, 0));
        });
        evidence(&checkers).concat().replace("compaction of orders-0 on broker 1 ", "")
    }

    #[test]
    fn accepts_the_removal_of_an_aborted_transaction() {
        assert_eq!(mistakes(&[2]), "");
        assert_eq!(mistakes(&[2, 3]), "");
    }

    #[test]
    fn a_tombstone_stays_for_its_retention() {
        let removal_with = |retention| {
            let mut checkers = only(INFO.property);
            checkers.describe(crate::DeclaredLoad { wall_start_ms: 10_000, ..Default::default() });
            let mut broker = FakeBroker::new(1);
            broker.configs = vec![("cleanup.policy", "compact"), ("delete.retention.ms", retention)];
            broker.step(&mut checkers, |r| {
                r.batches = vec![batch(0, 0, 0), batch(1, 0, 0)];
                r.contents.insert(0, (Bytes::from("a"), Bytes::new()));
                (r.tombstones, r.high_watermark, r.compacted) = (vec![0], 2, true);
            });

            let compacted =
                TraceEvent::LogCompacted { tp: TopicPartition::new("orders", 0), before: 2, after: 1 };
            checkers.traced(Time(1), NodeId(1), &compacted);
            broker.step(&mut checkers, |r| r.batches = vec![batch(1, 0, 0)]);
            evidence(&checkers).concat()
        };

        assert!(removal_with("10000").ends_with("removed offset 0, the last committed record of its key"));
        assert_eq!(removal_with("9000"), "");
    }

    #[test]
    fn detects_each_removal_that_is_unsafe() {
        assert_eq!(mistakes(&[0]), "removed offset 0, the last committed record of its key");
        assert_eq!(mistakes(&[1]), "removed offset 1, the last batch of producer 1");
        assert_eq!(mistakes(&[3]), "gave up the marker at offset 3, but kept its record at 2");
        assert_eq!(mistakes(&[5]), "changed offset 5, whose transaction is open");
        assert_eq!(mistakes(&[6]), "changed offset 6, but records are only committed up to 6");
    }
}
