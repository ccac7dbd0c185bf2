//! Checks that brokers serve no corrupt batch. Kafka does so once a disk has damaged one.

use trial_node::{CauseKind, NodeId, Time, TopicIdPartition, TopicPartition};
use trial_sorted::SortedSet;
use trial_wire::messages::FetchResponse;
use trial_wire::messages::fetch_response::PartitionData;
use trial_wire::{BatchError, Batches, ErrorCode};

use crate::cause::Scope;
use crate::model::ClusterModel;
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::ServedChecksum,
    about: "Every batch that a broker sends to clients or followers has a valid checksum, and no fetch fails with \
            CORRUPT_MESSAGE.",
    source: "Kafka documentation, Record Batch: crc; KIP-98",
};

/// The replicas that have served a corrupt batch. Their readers ask for it again and again, so each counts once.
#[derive(Clone, Default)]
pub(crate) struct Served {
    /// The model has no name for the metadata log.
    reported: SortedSet<(NodeId, Option<TopicPartition>)>,
}

impl Served {
    /// Verifies every batch in a fetch response.
    pub(crate) fn check(
        &mut self,
        at: Time,
        broker: NodeId,
        response: &FetchResponse,
        model: &ClusterModel,
        out: &mut Findings,
    ) {
        for topic in &response.responses {
            for data in &topic.partitions {
                let Some(damage) = damage(data) else { continue };
                let partition = data.partition_index;
                let tp = if topic.topic.is_empty() {
                    model.name_of(TopicIdPartition { topic_id: topic.topic_id, partition }).cloned()
                } else {
                    Some(TopicPartition { topic: topic.topic.clone(), partition })
                };
                if self.reported.insert((broker, tp.clone())) {
                    report(at, broker, tp.as_ref(), &damage, out);
                }
            }
        }
    }
}

/// Says what is wrong with a partition's part of a response.
fn damage(data: &PartitionData) -> Option<String> {
    if data.error_code == ErrorCode::CorruptMessage.code() {
        return Some("the broker cannot find the batch, and answers CORRUPT_MESSAGE".to_owned());
    }

    let records = data.records.clone()?;
    let mut batches = Batches::new(records.clone());
    // Kafka cuts the last batch off at the size limit.
    let error = batches.find_map(Result::err).filter(|it| !matches!(it, BatchError::Truncated { .. }))?;
    let offset = records[batches.position()..].first_chunk().map(|bytes| i64::from_be_bytes(*bytes));
    Some(match (error, offset) {
        (BatchError::Crc { .. }, Some(offset)) => {
            format!("the batch at offset {offset} has a wrong checksum")
        }
        (error, _) => error.to_string(),
    })
}

fn report(at: Time, broker: NodeId, tp: Option<&TopicPartition>, damage: &str, out: &mut Findings) {
    let log = tp.map_or("the metadata log".to_owned(), TopicPartition::to_string);
    if out.causes.may_be_damaged(tp) {
        let what = format!(
            "a reader reached a damaged batch of {log} on broker {broker}. Kafka does not verify what it serves, so \
             consumers and followers fail there for as long as they read this replica"
        );
        out.causes.add(at, CauseKind::DamagedFile, tp, what);
    }

    let evidence = vec![format!("broker {broker} serves a corrupt part of {log}: {damage}")];
    out.of(INFO.property);
    out.report_in(tp.map_or(Scope::Brokers, Scope::Replicas), at, evidence);
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_wire::batch::BatchBuilder;
    use trial_wire::messages::fetch_response::FetchableTopicResponse;
    use trial_wire::{Compression, StrBytes, TopicName};

    use super::*;

    fn findings(records: Vec<u8>) -> usize {
        let data = PartitionData::default().with_partition_index(3).with_records(Some(Bytes::from(records)));
        let topic = FetchableTopicResponse::default()
            .with_topic(TopicName(StrBytes::from_static_str("orders")))
            .with_partitions(vec![data]);
        let mut out = Findings::new(&[INFO.property]);
        let response = FetchResponse::default().with_responses(vec![topic]);
        let mut served = Served::default();
        for _ in 0..2 {
            served.check(Time::ZERO, NodeId(1), &response, &ClusterModel::default(), &mut out);
        }
        for violation in out.violations() {
            assert!(violation.evidence[0].contains("of orders-3"), "{violation:?}");
        }
        out.violations().len()
    }

    #[test]
    fn detects_a_served_batch_with_a_bad_checksum() {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(0, None, Some(b"value"), &[]);
        let good = batch.build().bytes().to_vec();
        assert_eq!(findings([good.clone(), good.clone()].concat()), 0);
        let mut bad = good.clone();
        *bad.last_mut().expect("a batch has bytes") ^= 1;
        assert_eq!(findings([good.clone(), bad].concat()), 1);
        assert_eq!(findings([good.clone(), vec![0; 100]].concat()), 1);
        assert_eq!(findings(good[..good.len() - 1].to_vec()), 0);
    }
}
