//! Records the history of the scenario's clients, a batch at a time.

use crate::{Fact, HostIndex, Offsets, Ownership, PartitionIndex, RecordRange};
use trial_node::{ClientEvent, Content, GroupEvent, Offset, Time};

use super::{Recorder, note, slot};

/// A record that was handed to a producer.
#[derive(Clone, Copy, Default)]
pub(super) struct SentRecord {
    intended: Time,
    /// The input, if the record is a pipeline's output.
    source: Option<(PartitionIndex, Offset)>,
}

impl Recorder {
    pub(super) fn client_event(&mut self, at: Time, host: HostIndex, event: &ClientEvent) {
        match event {
            ClientEvent::SendInvoked { id, intended, content, .. } => {
                let source = match content {
                    Content::Copy { source, offset } => Some((self.partition(source), *offset)),
                    _ => None,
                };
                *self.sent(id.producer, id.sequence) = SentRecord { intended: *intended, source };
            }
            ClientEvent::SendAcked { producer, sequences, tp, base_offset } => {
                let partition = self.partition(tp);
                self.acked(at, host, (*producer, sequences), (partition, *base_offset));
            }
            ClientEvent::SendFailed { producer, sequences, tp, error, .. } => {
                let partition = tp.as_ref().map(|tp| self.partition(tp));
                for run in sequences.chunk_by(|a, b| a + 1 == *b) {
                    let failure = Box::new((self.records(*producer, run), (*error).to_owned()));
                    self.push(at, host, Fact::Failed(partition, failure));
                }
            }
            ClientEvent::Polled { tp, records, .. } => {
                let partition = self.partition(tp);
                for run in records.chunk_by(|a, b| a.offset + 1 == b.offset) {
                    let first = run[0].offset;
                    let offsets = Offsets { first, end: first + run.len() as i64 };
                    self.push(at, host, Fact::Read(partition, offsets));
                }
            }
            ClientEvent::PositionReset { tp, to, .. } => {
                let partition = self.partition(tp);
                let text = format!("reads {tp} from offset {to}");
                self.push(at, host, Fact::Traced(Some(partition), note("position", text)));
            }
            ClientEvent::Group(event) => self.group_event(at, host, event),
            ClientEvent::ClientStarted { .. } | ClientEvent::Transaction(_) => {}
        }
    }

    fn acked(
        &mut self,
        at: Time,
        host: HostIndex,
        (producer, mut sequences): (u32, &[u64]),
        (partition, mut offset): (PartitionIndex, Offset),
    ) {
        while let Some(&first) = sequences.first() {
            let source = self.sent(producer, first).source;
            let follows = |&(n, sequence): &(i64, &u64)| {
                *sequence == first + n as u64
                    && self.sent(producer, *sequence).source
                        == source.map(|(input, first)| (input, first + n))
            };
            let (run, rest) = sequences.split_at((0..).zip(sequences).take_while(follows).count());
            let records = self.records(producer, run);
            let count = run.len() as i64;
            self.push(at, host, Fact::Acked(partition, records, offset));
            if let Some((input, first)) = source {
                self.push(
                    at,
                    host,
                    Fact::Copied(input, Offsets { first, end: first + count }, partition, offset),
                );
            }
            offset += if offset == Offset::UNKNOWN { 0 } else { count };
            sequences = rest;
        }
    }

    fn group_event(&mut self, at: Time, host: HostIndex, event: &GroupEvent) {
        let (change, partitions) = match event {
            GroupEvent::Assigned { partitions, .. } => (Ownership::Assigned, partitions),
            GroupEvent::Revoked { partitions, .. } => (Ownership::Revoked, partitions),
            GroupEvent::Lost { partitions, .. } => (Ownership::Lost, partitions),
            GroupEvent::CommitFailed { error, .. } => {
                let text = format!("an offset commit failed with {error}");
                return self.push(at, host, Fact::Traced(None, note("commit-failed", text)));
            }
            GroupEvent::CommitInvoked { .. } | GroupEvent::CommitAcked { .. } => return,
        };
        if !partitions.is_empty() {
            let partitions = partitions.iter().map(|tp| self.partition(tp)).collect();
            self.push(at, host, Fact::Ownership(change, partitions));
        }
    }

    fn sent(&mut self, producer: u32, sequence: u64) -> &mut SentRecord {
        slot(slot(&mut self.sends, producer as usize), sequence as usize)
    }

    fn records(&mut self, producer: u32, run: &[u64]) -> RecordRange {
        RecordRange {
            producer,
            first: run[0],
            count: run.len() as u32,
            intended: self.sent(producer, run[0]).intended,
        }
    }
}
