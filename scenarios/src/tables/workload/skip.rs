//! Checks, counts and sets `skip_records`, whose producer numbers depend on all workloads before it.

use std::ops::Range;

use trial_sorted::SortedSet;
use trial_workloads::{SkippedRecord, Workload};

use crate::plan::ClientNumbers;
use crate::{Scenario, Setting};

impl Scenario {
    /// Builds the setting that leaves out record `number` of a producer, besides those that are left out already.
    /// Returns `None` unless an enabled produce workload schedules that record.
    pub fn skipping(&self, producer: u32, number: u64) -> Option<Setting> {
        let produces = |index: &usize| matches!(self.workloads[*index].get_ref(), Workload::Produce(_));
        let index =
            (0..self.workloads.len()).filter(produces).find(|it| self.producers(*it).contains(&producer))?;
        let workload = self.workloads[index].get_ref();
        let record = SkippedRecord { producer: (workload.clients() > 1).then_some(producer), number };
        self.scheduled_number(index, record)?;

        let all = SortedSet::from_iter(workload.skipped().iter().copied().chain([record]));
        let items = Vec::from_iter(all.iter().map(SkippedRecord::to_string));
        format!("workload.{}.skip_records=[{}]", self.workload_number(index)?, items.join(",")).parse().ok()
    }

    /// Counts the scheduled records that the workloads leave out.
    pub fn skipped_records(&self) -> u64 {
        let of_workload = |index: usize| {
            let skipped = self.workloads[index].get_ref().skipped().iter();
            SortedSet::from_iter(skipped.filter_map(|record| self.scheduled_number(index, *record))).len()
                as u64
        };
        (0..self.workloads.len()).map(of_workload).sum()
    }

    /// Finds a skipped record of a producer that the workload does not have. Returns the key and a message.
    pub(super) fn wrong_skipped_record(&self, index: usize) -> Option<(&'static str, String)> {
        let mut skipped = self.workloads[index].get_ref().skipped().iter();
        let record = skipped.find(|record| self.client_of(index, **record).is_none())?;

        let Range { start, end } = self.producers(index);
        let own = match end - start {
            1 => format!("only producer {start}"),
            _ => format!("producers {start} to {}", end - 1),
        };
        let what =
            format!("skip_records: {record}: this workload has {own}; write \"{start}:{}\"", record.number);
        Some(("skip_records", what))
    }

    /// Returns the run-wide numbers of a produce workload's producers.
    fn producers(&self, index: usize) -> Range<u32> {
        let first = ClientNumbers::of(self).0[index].producer;
        first..first + self.workloads[index].get_ref().clients()
    }

    /// Returns the index of the workload's client that would send a record.
    fn client_of(&self, index: usize, record: SkippedRecord) -> Option<u32> {
        let producers = self.producers(index);
        let producer = record.producer.or((producers.len() == 1).then_some(producers.start))?;
        producers.contains(&producer).then(|| producer - producers.start)
    }

    /// Returns a record's workload-wide number, if the workload's schedule reaches it.
    fn scheduled_number(&self, index: usize, record: SkippedRecord) -> Option<u64> {
        let workload = self.workloads[index].get_ref();
        let client = self.client_of(index, record)?;
        let number = record.number.checked_mul(workload.clients().into())?.checked_add(client.into())?;
        (number < workload.scheduled(self.warmup, self.duration)).then_some(number)
    }
}
