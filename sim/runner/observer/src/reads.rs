//! Follows each record from its producer to its readers, for the symptoms that only an application notices.

use trial_node::{ClientEvent, Content, Offset, RecordId, TopicPartition};
use trial_run_record::SymptomKind;
use trial_scenarios::Scenario;
use trial_sorted::SortedMap;

/// What the `consume` workloads made of the records of the `produce` workloads.
#[derive(Clone, Default)]
pub struct Reads {
    /// The number of reads, by producer and sequence number.
    times: Vec<Vec<u32>>,
    readers: SortedMap<u32, Reader>,
    has_reordered: bool,
}

#[derive(Clone, Default)]
struct Reader {
    /// The highest offset that it has read of each partition.
    offsets: SortedMap<TopicPartition, Offset>,
    /// The highest sequence number that it has read of each producer.
    sequences: SortedMap<u32, u64>,
}

impl Reads {
    /// Returns `None` if no symptom of the scenario needs them, since they cost time for each record.
    pub(crate) fn for_symptoms(scenario: &Scenario) -> Option<Reads> {
        use SymptomKind::*;

        let mut kinds = scenario.symptoms.iter().map(|it| it.get_ref().kind);
        kinds
            .any(|it| matches!(it, Duplicates | MissingRecords | OutOfOrder | IdleConsumer))
            .then(Reads::default)
    }

    /// Sees an event of a `produce` or a `consume` workload.
    pub(crate) fn see(&mut self, event: &ClientEvent) {
        match event {
            ClientEvent::SendInvoked { id, content: Content::Plain, .. } => {
                let (producer, sequence) = (id.producer as usize, id.sequence as usize);
                self.times.resize(self.times.len().max(producer + 1), Vec::new());
                let times = &mut self.times[producer];
                // A number that a producer skipped is no record, so it counts as read.
                times.resize(times.len().max(sequence + 1), 1);
                times[sequence] = 0;
            }
            ClientEvent::ClientStarted { consumers: true, first, count } => {
                for consumer in *first..first + count {
                    self.readers.entry(consumer).or_default();
                }
            }
            ClientEvent::Polled { consumer, tp, records } => {
                for record in records {
                    self.read(*consumer, tp, record.offset, record.id);
                }
            }
            _ => {}
        }
    }

    fn read(&mut self, consumer: u32, tp: &TopicPartition, offset: Offset, id: Option<RecordId>) {
        let reader = self.readers.entry(consumer).or_default();
        // A reader that goes back repeats records, and does not change their order.
        let is_new = reader.offsets.get(tp).is_none_or(|highest| offset > *highest);
        if is_new {
            reader.offsets.insert(tp.clone(), offset);
        }

        let Some(RecordId { producer, sequence }) = id else { return };
        let highest = reader.sequences.entry(producer).or_default();
        self.has_reordered |= is_new && sequence < *highest;
        *highest = sequence.max(*highest);

        if let Some(times) =
            self.times.get_mut(producer as usize).and_then(|it| it.get_mut(sequence as usize))
        {
            *times += 1;
        }
    }

    /// Returns true if a record was read more than once.
    pub fn has_repeats(&self) -> bool {
        self.times.iter().flatten().any(|times| *times > 1)
    }

    /// Returns true if a record was sent and never read.
    pub fn has_gaps(&self) -> bool {
        self.times.iter().flatten().any(|times| *times == 0)
    }

    /// Returns true if a consumer got a record after one that the same producer sent later.
    pub fn has_reordered(&self) -> bool {
        self.has_reordered
    }

    /// Returns true if a consumer read nothing.
    pub fn has_idle_reader(&self) -> bool {
        self.readers.values().any(|reader| reader.offsets.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reader_that_goes_back_changes_no_order() {
        let has_reordered = |records: &[(i64, u64)]| {
            let mut reads = Reads::default();
            for &(offset, sequence) in records {
                let id = Some(RecordId { producer: 0, sequence });
                reads.read(0, &TopicPartition::new("orders", 0), Offset(offset), id);
            }
            reads.has_reordered()
        };

        assert!(!has_reordered(&[(0, 0), (1, 1), (0, 0), (1, 1)]));
        assert!(has_reordered(&[(0, 1), (1, 0)]));
    }
}
