//! Explains why healthy partitions get no writes: all partitions share a producer's buffer, so records that one
//! of them does not take make `send()` block for the others.

use trial_node::{Span, Time, TopicPartition};
use trial_run_record::ReasonKind;
use trial_sorted::SortedMap;
use trial_world::HostId;

use super::Host;
use super::analysis::Analysis;
use super::explanation::Explanation;
use super::period::Period;

/// The time after one report of a full buffer in which a producer makes no other.
const REPORT_PAUSE: Span = Span::from_secs(1);

/// A period in which a producer's `send()` blocked, and the partition whose outage had filled its buffer.
pub(super) struct Backlog {
    period: Period,
    stuck: TopicPartition,
    faults: Vec<usize>,
}

impl Host {
    /// Narrows the periods in which `send()` blocked to those with a full buffer. It also blocks for lack of metadata.
    pub(super) fn full_buffers(&self, blocked: &[(Time, Time)]) -> impl Iterator<Item = Period> {
        blocked.iter().filter_map(|&(from, to)| {
            let index = self.buffer_refusals.partition_point(|at| *at + REPORT_PAUSE <= from);
            let first = self.buffer_refusals.get(index).filter(|at| **at < to)?;
            Some(Period::new(from.max(*first), to))
        })
    }
}

impl Analysis<'_> {
    pub(super) fn find_backlogs(&self) -> SortedMap<HostId, Vec<Backlog>> {
        let mut backlogs: SortedMap<HostId, Vec<Backlog>> = SortedMap::new();
        for (producer, periods) in &self.load.blocked {
            let full = self.host(*producer).full_buffers(periods);
            for backlog in full.filter_map(|period| self.backlog(*producer, period)) {
                backlogs.entry(*producer).or_default().push(backlog);
            }
        }
        backlogs
    }

    /// Finds the partition that had kept the producer waiting the longest when it began to block.
    fn backlog(&self, producer: HostId, period: Period) -> Option<Backlog> {
        let waited_for = self.load.acks().iter().filter(|(_, acks)| acks.kept_waiting.contains(&producer));
        let outages = waited_for
            .flat_map(|(tp, _)| self.partitions.get(tp).into_iter().flatten().map(move |it| (tp, it)));
        let ongoing = outages.filter(|(_, it)| it.period.from < period.from && period.from < it.period.to);

        let (stuck, outage) = ongoing.min_by_key(|(_, outage)| outage.period.from)?;
        Some(Backlog { period, stuck: stuck.clone(), faults: outage.faults() })
    }

    pub(super) fn explain_full_buffer(
        &self,
        outage: &mut Explanation,
        tp: &TopicPartition,
        producer: HostId,
    ) {
        let name = &self.host(producer).name;
        for part in outage.unexplained() {
            for backlog in self.backlogs.get(&producer).into_iter().flatten().filter(|it| it.stuck != *tp) {
                let Some(period) = backlog.period.overlap(part) else { continue };
                let what = format!(
                    "send() blocked in {name}: records for {} had filled buffer.memory",
                    backlog.stuck
                );
                outage.add(ReasonKind::BufferFull, period, what, backlog.faults.clone());
            }
        }
    }
}
