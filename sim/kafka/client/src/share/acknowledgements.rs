//! Acknowledgements, from the application's call to their outcome.

use trial_node::{Offset, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;

/// The fate of a delivery. The discriminants are those on the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgeType {
    /// The offset has no record. The consumer says so by itself.
    Gap = 0,
    /// The record was processed.
    Accept = 1,
    /// The record is to be delivered again.
    Release = 2,
    /// The record cannot be processed.
    Reject = 3,
    /// The record is still being processed, and its lock is to start again (KIP-1222).
    Renew = 4,
}

/// The outcome of the acknowledgements that one request had for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommitResult {
    /// The partition.
    pub partition: TopicIdPartition,
    /// The acknowledged offsets, as runs of first offset, last offset and type.
    pub runs: Vec<(Offset, Offset, AcknowledgeType)>,
    /// The reason why they were not confirmed. After some errors, they may still have taken effect.
    pub error: Option<ErrorCode>,
}

/// Acknowledgements for one broker. A later one for an offset replaces the earlier.
#[derive(Clone, Debug, Default)]
pub(super) struct Acknowledgements(SortedMap<(TopicIdPartition, Offset), AcknowledgeType>);

impl Acknowledgements {
    pub fn add(&mut self, record: (TopicIdPartition, Offset), kind: AcknowledgeType) {
        self.0.insert(record, kind);
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes them all out, by partition and in runs. None has an outcome yet.
    pub fn take(&mut self) -> Vec<CommitResult> {
        let mut all: Vec<CommitResult> = Vec::new();
        for ((partition, offset), kind) in std::mem::take(&mut self.0) {
            let Some(commit) = all.last_mut().filter(|commit| commit.partition == partition) else {
                all.push(CommitResult { partition, runs: vec![(offset, offset, kind)], error: None });
                continue;
            };
            match commit.runs.last_mut() {
                Some((_, last, same)) if *same == kind && *last + 1 == offset => *last = offset,
                _ => commit.runs.push((offset, offset, kind)),
            }
        }
        all
    }
}

impl CommitResult {
    pub(super) fn renews(&self) -> bool {
        self.runs.iter().any(|(.., kind)| *kind == AcknowledgeType::Renew)
    }
}
