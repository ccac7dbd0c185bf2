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
        let (index, (workload, numbers)) =
            self.numbered_workloads().enumerate().find(|(_, (workload, numbers))| {
                matches!(workload, Workload::Produce(_)) && producers(workload, *numbers).contains(&producer)
            })?;
        let record = SkippedRecord { producer: (workload.clients() > 1).then_some(producer), number };
        self.scheduled_number(workload, numbers, record)?;

        let all = SortedSet::from_iter(workload.skipped().iter().copied().chain([record]));
        let items = Vec::from_iter(all.iter().map(SkippedRecord::to_string));
        format!("workload.{}.skip_records=[{}]", self.workload_number(index)?, items.join(",")).parse().ok()
    }

    /// Counts the scheduled records that the workloads leave out.
    pub fn skipped_records(&self) -> u64 {
        let of_workload = |(workload, numbers): (&Workload, _)| {
            let skipped = workload.skipped().iter();
            SortedSet::from_iter(
                skipped.filter_map(|record| self.scheduled_number(workload, numbers, *record)),
            )
            .len() as u64
        };
        self.numbered_workloads().map(of_workload).sum()
    }

    fn numbered_workloads(&self) -> impl Iterator<Item = (&Workload, ClientNumbers)> {
        self.workloads.iter().map(|workload| workload.get_ref()).zip(ClientNumbers::of(self).0)
    }

    /// Returns a record's workload-wide number, if the workload's schedule reaches it.
    fn scheduled_number(
        &self,
        workload: &Workload,
        numbers: ClientNumbers,
        record: SkippedRecord,
    ) -> Option<u64> {
        let client = client_of(producers(workload, numbers), record)?;
        let number = record.number.checked_mul(workload.clients().into())?.checked_add(client.into())?;
        (number < workload.scheduled(self.warmup, self.duration)).then_some(number)
    }
}

/// Finds a skipped record of a producer that the workload does not have. Returns the key and a message.
pub(super) fn wrong_record(workload: &Workload, numbers: ClientNumbers) -> Option<(&'static str, String)> {
    let Range { start, end } = producers(workload, numbers);
    let record = workload.skipped().iter().find(|record| client_of(start..end, **record).is_none())?;

    let own = match end - start {
        1 => format!("only producer {start}"),
        _ => format!("producers {start} to {}", end - 1),
    };
    let what =
        format!("skip_records: {record}: this workload has {own}; write \"{start}:{}\"", record.number);
    Some(("skip_records", what))
}

/// Returns the run-wide numbers of a produce workload's producers.
fn producers(workload: &Workload, numbers: ClientNumbers) -> Range<u32> {
    numbers.producer..numbers.producer + workload.clients()
}

/// Returns the index of the client among `producers` that would send a record.
fn client_of(producers: Range<u32>, record: SkippedRecord) -> Option<u32> {
    let producer = record.producer.or((producers.len() == 1).then_some(producers.start))?;
    producers.contains(&producer).then(|| producer - producers.start)
}
