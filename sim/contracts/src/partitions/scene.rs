//! The facts that all rules share during a step.

use std::ops::ControlFlow;

use trial_broker::Broker;
use trial_broker::replica::inspect::Inspector;
use trial_log::UnifiedLog;
use trial_metadata::{BrokerConfig, MetadataImage};
use trial_node::view::BrokerView;
use trial_node::{Disk, LeaderEpoch, NodeId, Now, Offset, Request, Span, Time, TopicIdPartition};
use trial_wire::{ErrorCode, Header, TopicName, api, message};

use super::replicas::{Replica, Replicas};
use crate::Moment;

#[derive(Clone, Copy)]
pub(super) struct Scene<'a> {
    pub me: NodeId,
    pub now: Now,
    pub broker: Inspector<'a>,
    pub config: &'a BrokerConfig,
    pub image: &'a MetadataImage,
    pub replicas: &'a Replicas,
    /// True if files may differ from what was written.
    pub damaged: bool,
    pub timers_ran: bool,
    /// True if the step applied metadata, perhaps in several parts.
    pub metadata_changed: bool,
    /// True if the step lost a log directory, at any point.
    pub directory_failed: bool,
}

/// A batch in a log.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stored {
    pub header: Header,
    /// The base offset of its segment.
    pub segment: Offset,
}

impl<'a> Scene<'a> {
    pub fn new(broker: &'a Broker, replicas: &'a Replicas, moment: Moment) -> Scene<'a> {
        Scene {
            me: broker.node_id(),
            now: moment.now,
            broker: broker.inspect_replicas(),
            config: broker.effective_config(),
            image: broker.inspect_replicas().image(),
            replicas,
            damaged: moment.damaged,
            timers_ran: false,
            metadata_changed: false,
            directory_failed: false,
        }
    }

    /// Names a partition for a message.
    pub fn name(&self, tp: TopicIdPartition) -> String {
        let topic = self.image.topic(tp.topic_id).map_or(tp.topic_id.to_string(), |it| it.name.to_string());
        format!("{topic}-{}", tp.partition)
    }

    pub fn named(&self, topic: &TopicName, partition: i32) -> Option<TopicIdPartition> {
        Some(TopicIdPartition { topic_id: *self.image.topic_ids().get(topic)?, partition })
    }

    pub fn is_internal(&self, tp: TopicIdPartition) -> bool {
        let name = self.image.topic(tp.topic_id).map(|topic| topic.name.as_str());
        matches!(name, Some("__consumer_offsets" | "__transaction_state" | "__share_group_state"))
    }

    /// Returns the replica, or the error for a request that needs it.
    pub fn hosted(&self, tp: TopicIdPartition) -> Result<&'a Replica, ErrorCode> {
        self.replicas.now(tp).ok_or_else(|| match self.image.partition(tp) {
            None => ErrorCode::UnknownTopicOrPartition,
            Some(state) if state.replicas.contains(&self.me) => ErrorCode::KafkaStorageError,
            Some(_) => ErrorCode::NotLeaderOrFollower,
        })
    }

    pub fn log(&self, tp: TopicIdPartition) -> Option<&'a UnifiedLog> {
        Some(self.broker.replica(tp)?.log())
    }

    /// Returns true if the timers have run at or after `deadline`.
    pub fn has_expired(&self, deadline: Time) -> bool {
        self.timers_ran && deadline <= self.now.mono
    }

    pub fn deadline_in(&self, timeout_ms: i32) -> Time {
        self.now.mono + Span::from_millis(timeout_ms.try_into().unwrap_or(0))
    }

    /// Reads the batches from the one that holds `from` up to `bound`. It stops after the one that exceeds `bytes`.
    pub fn stored(
        &self,
        disk: &mut dyn Disk,
        tp: TopicIdPartition,
        (from, bound): (Offset, Offset),
        bytes: usize,
    ) -> Option<Vec<Stored>> {
        let mut batches = Vec::new();
        let mut sum = 0;
        let mut each = |header: Header, segment| {
            if header.next_offset() > bound.0 {
                return ControlFlow::Break(());
            }
            batches.push(Stored { header, segment });
            sum += header.size;
            if sum > bytes { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        self.log(tp).filter(|_| !self.damaged)?.scan_headers(disk, from, &mut each).ok()?;
        Some(batches)
    }

    /// See [`end_of_epoch`].
    pub fn end_of_epoch(&self, replica: &Replica, epoch: i32) -> Option<(i32, Offset)> {
        end_of_epoch(self.log(replica.tp)?.epoch_start_offsets(), epoch, replica.end)
    }
}

/// Returns the latest epoch up to `asked`, and the offset at which the next one starts (KIP-101, KIP-279).
pub(super) fn end_of_epoch(
    starts: impl Iterator<Item = (LeaderEpoch, Offset)>,
    asked: i32,
    log_end: Offset,
) -> Option<(i32, Offset)> {
    let mut floor = None;
    for (epoch, start) in starts {
        if epoch.0 > asked {
            return (asked != -1).then_some((floor.unwrap_or(asked), start));
        }
        floor = Some(epoch.0);
    }
    (floor == Some(asked)).then_some((asked, log_end))
}

/// Returns the error for a request that names a leader epoch (KIP-320) or needs the leader.
pub(super) fn fencing(replica: &Replica, epoch: i32, needs_leader: bool) -> Result<(), ErrorCode> {
    match epoch {
        0.. if epoch < replica.leader_epoch.0 => Err(ErrorCode::FencedLeaderEpoch),
        0.. if epoch > replica.leader_epoch.0 => Err(ErrorCode::UnknownLeaderEpoch),
        _ if needs_leader && !replica.leads => Err(ErrorCode::NotLeaderOrFollower),
        _ => Ok(()),
    }
}

/// Returns false for a request whose version closes the connection.
pub(super) fn is_served(kafka: trial_node::KafkaVersion, request: &Request) -> bool {
    api::served(kafka, message::request_api(&request.body))
        .is_some_and(|api| api.supports(request.api_version))
}

/// Spells an error code for a message.
pub(super) fn spelled(code: i16) -> String {
    ErrorCode::try_from_code(code).map_or("no error".to_owned(), |error| format!("{error:?}"))
}
