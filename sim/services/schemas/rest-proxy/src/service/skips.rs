//! Compares the committed records of the clients' topic with those that the clients have received.
//!
//! The log says which records there are, and the clients say which they have. The proxy only says how far the group
//! has come, and which response held a record.

use std::ops::Range;

use trial_node::view::BrokerView;
use trial_node::{Disk, Offset, Time, TopicPartition};
use trial_service_api::RunView;
use trial_sorted::SortedMap;

use super::client::Place;
use super::runs::Runs;
use crate::node::Served;

#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    topic: String,
    /// True if the consumers may leave out the records of transactions.
    pub is_read_committed: bool,
    partitions: SortedMap<i32, PartitionLedger>,
    /// The positions of each instance at its last response. They count once its client has a response.
    positions: SortedMap<String, SortedMap<i32, i64>>,
}

#[derive(Clone, Debug, Default)]
struct PartitionLedger {
    /// The offsets of the committed records, without markers.
    written: Runs,
    /// The highest log start offset, and the offset up to which `written` is known.
    log: Range<i64>,
    received: Runs,
    /// The group reads on from here.
    passed: i64,
    responses: Vec<Response>,
}

/// The share of one partition in a response.
#[derive(Clone, Debug)]
pub(super) struct Response {
    pub at: Time,
    pub proxy: String,
    pub instance: String,
    pub offsets: Range<i64>,
}

/// The records of one partition that the group went past.
#[derive(Debug)]
pub(super) struct Skip {
    pub partition: TopicPartition,
    pub first: i64,
    pub count: u64,
    /// The last response that held the first of them.
    pub lost: Option<Response>,
}

impl Ledger {
    pub fn new(topic: String, is_read_committed: bool) -> Ledger {
        Ledger { topic, is_read_committed, ..Ledger::default() }
    }

    pub fn read_log(&mut self, broker: &dyn BrokerView, disk: &mut dyn Disk) {
        for &id in broker.changed_replicas() {
            let leader = broker.replica(id).filter(|it| it.leader && it.topic.as_str() == self.topic);
            let Some(leader) = leader else { continue };
            let PartitionLedger { written, log, .. } = self.partitions.entry(id.partition).or_default();

            log.start = log.start.max(leader.earliest_offset().0);
            if leader.log_end_offset.0 < log.end {
                log.end = leader.log_end_offset.0;
                written.truncate(log.end);
            }
            if leader.high_watermark.0 <= log.end {
                continue;
            }

            // A log that cannot be read now is read at its next change, or on the next leader.
            let read = broker.batches(disk, id, Offset(log.end), &mut |batch| {
                let is_optional = batch.control || (batch.transactional && self.is_read_committed);
                if batch.last_offset < leader.high_watermark && !is_optional {
                    written.insert(batch.base_offset.0..batch.last_offset.0 + 1);
                }
            });
            if read.is_ok() {
                log.end = leader.high_watermark.0;
            }
        }
    }

    pub fn served(&mut self, at: Time, proxy: &str, served: &Served) {
        let instance = &served.instance.name;
        for (tp, offsets) in served.offsets.iter().filter(|(tp, _)| tp.topic.as_str() == self.topic) {
            let response = Response {
                at,
                proxy: proxy.to_owned(),
                instance: instance.clone(),
                offsets: offsets.clone(),
            };
            self.partitions.entry(tp.partition).or_default().responses.push(response);
        }
        let positions = served.positions.iter().map(|(tp, offset)| (tp.partition, offset.0));
        self.positions.insert(instance.clone(), positions.collect());
    }

    /// Returns the number of records that are new to the group.
    pub fn received(&mut self, instance: &str, records: &[Place]) -> u64 {
        let mut new = 0;
        for &Place { partition, offset } in records {
            let ledger = self.partitions.entry(partition).or_default();
            new += u64::from(!ledger.received.contains(offset));
            ledger.received.insert(offset..offset + 1);
            ledger.passed = ledger.passed.max(offset + 1);
        }

        for (partition, position) in self.positions.remove(instance).unwrap_or_default() {
            let ledger = self.partitions.entry(partition).or_default();
            ledger.passed = ledger.passed.max(position);
        }
        new
    }

    /// Lists the partitions that the group has not read to their ends.
    pub fn unfinished(&self, run: &dyn RunView) -> Vec<TopicPartition> {
        let passed =
            |tp: &TopicPartition| self.partitions.get(&tp.partition).map_or(0, |ledger| ledger.passed);
        let ends = run.log_ends().into_iter().filter(|(tp, _)| tp.topic.as_str() == self.topic);
        ends.filter(|(tp, ends)| passed(tp) < ends.high_watermark.0).map(|(tp, _)| tp).collect()
    }

    /// Counts the records that were deleted before a client got them.
    pub fn expired(&self, run: &dyn RunView) -> u64 {
        let counts = self.partitions.iter().map(|(index, ledger)| {
            let partition = TopicPartition::new(self.topic.clone(), *index);
            let unread =
                ledger.written.within(0..ledger.log.start).filter(|it| !ledger.received.contains(*it));
            unread.filter(|it| run.has_expired(&partition, Offset(*it))).count() as u64
        });
        counts.sum()
    }

    /// Lists the offsets below the group's position that no client got, for each partition.
    pub fn passed_over(&self) -> impl Iterator<Item = (TopicPartition, Vec<Offset>)> {
        self.partitions.iter().map(|(index, ledger)| {
            let unread = (0..ledger.passed).filter(|it| !ledger.received.contains(*it));
            (TopicPartition::new(self.topic.clone(), *index), unread.map(Offset).collect())
        })
    }

    pub fn skips(&self, run: &dyn RunView) -> Vec<Skip> {
        let skips = self.partitions.iter().filter_map(|(index, ledger)| {
            let partition = TopicPartition::new(self.topic.clone(), *index);
            let is_skipped = |offset: &i64| {
                !ledger.received.contains(*offset) && !run.may_be_removed(&partition, Offset(*offset))
            };
            let skipped =
                Vec::from_iter(ledger.written.within(ledger.log.start..ledger.passed).filter(is_skipped));

            let first = *skipped.first()?;
            let lost = ledger.responses.iter().rfind(|response| response.offsets.contains(&first)).cloned();
            Some(Skip { partition, first, count: skipped.len() as u64, lost })
        });
        skips.collect()
    }
}
