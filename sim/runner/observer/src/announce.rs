//! Tells the checkers about a client's request whose effect would otherwise look like a violation.

use trial_checkers::Checkers;
use trial_node::{Offset, ProducerEpoch, ProducerId, TopicPartition};
use trial_wire::{RequestKind, TopicName, Uuid};

pub(crate) fn tell_checkers(request: &RequestKind, checkers: &mut Checkers) {
    let tp = |topic: &TopicName, partition| TopicPartition { topic: topic.clone(), partition };
    match request {
        RequestKind::WriteTxnMarkers(request) => {
            for marker in &request.markers {
                let producer = (ProducerId(*marker.producer_id), ProducerEpoch(marker.producer_epoch));
                for topic in &marker.topics {
                    for index in &topic.partition_indexes {
                        checkers.marker_requested(
                            producer,
                            marker.transaction_result,
                            tp(&topic.name, *index),
                        );
                    }
                }
            }
        }

        RequestKind::DeleteTopics(request) => {
            for name in &request.topic_names {
                checkers.topic_deletion_requested(Some(name), Uuid::nil());
            }
            for topic in &request.topics {
                checkers.topic_deletion_requested(topic.name.as_ref(), topic.topic_id);
            }
        }

        RequestKind::OffsetCommit(request) if request.member_id.is_empty() => {
            for topic in &request.topics {
                for p in &topic.partitions {
                    let (tp, to) = (tp(&topic.name, p.partition_index), Offset(p.committed_offset));
                    checkers.offset_reset_requested(request.group_id.as_str(), &tp, to);
                }
            }
        }

        RequestKind::DeleteRecords(request) => {
            for topic in &request.topics {
                for p in &topic.partitions {
                    let before = (p.offset >= 0).then_some(Offset(p.offset));
                    checkers.deletion_requested(&tp(&topic.name, p.partition_index), before);
                }
            }
        }
        _ => {}
    }
}
