//! ListOffsets v0, which predates the time index (KIP-79). It lists the boundaries of segments, newest first.

use trial_wire::ErrorCode;
use trial_wire::messages::list_offsets_request::ListOffsetsPartition;
use trial_wire::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use trial_wire::messages::{ListOffsetsRequest, ListOffsetsResponse};

use super::{DEBUGGING_REPLICA, EARLIEST, LATEST, Partition, ReplicaContext, ReplicaManager};

/// The replica id of a consumer.
const CONSUMER: i32 = -1;

impl ReplicaManager {
    pub(super) fn list_old_style_offsets(
        &self,
        ctx: &ReplicaContext<'_>,
        request: &ListOffsetsRequest,
    ) -> ListOffsetsResponse {
        let topics = request.topics.iter().map(|topic| {
            let answers = topic.partitions.iter().map(|wanted| {
                let partition = match wanted.timestamp {
                    ..EARLIEST => Err(ErrorCode::UnsupportedVersion),
                    _ => self.partition_named(ctx, &topic.name, wanted.partition_index),
                };
                let answer =
                    ListOffsetsPartitionResponse::default().with_partition_index(wanted.partition_index);
                match partition
                    .and_then(|it| offsets_before(it, wanted, request.replica_id.0, ctx.now.wall_ms))
                {
                    Ok(offsets) => answer.with_old_style_offsets(offsets),
                    Err(error) => answer.with_error_code(error.code()),
                }
            });
            ListOffsetsTopicResponse::default()
                .with_name(topic.name.clone())
                .with_partitions(answers.collect())
        });
        ListOffsetsResponse::default().with_topics(topics.collect())
    }
}

fn offsets_before(
    partition: &Partition,
    wanted: &ListOffsetsPartition,
    replica: i32,
    now_ms: i64,
) -> Result<Vec<i64>, ErrorCode> {
    partition.check(wanted.current_leader_epoch, replica != DEBUGGING_REPLICA)?;
    let count = usize::try_from(wanted.max_num_offsets).map_err(|_| ErrorCode::UnknownServerError)?;
    let log = &partition.log;

    // Kafka dates a segment by its file. A node's disk has no times, so the newest record stands in.
    let starts = log.segment_views().map(|segment| {
        let written_ms = segment.max_timestamp().map_or(now_ms, |(timestamp, _)| timestamp);
        (segment.base_offset().max(log.log_start_offset()), written_ms)
    });
    let active = log.segment_views().next_back().filter(|segment| segment.size() > 0);
    let boundaries = starts.chain(active.map(|_| (log.log_end_offset(), now_ms)));

    let mut offsets = Vec::new();
    let mut kept = 0;
    for (offset, written_ms) in boundaries {
        offsets.push(offset.0);
        match wanted.timestamp {
            EARLIEST => kept = 1,
            timestamp if timestamp == LATEST || written_ms <= timestamp => kept = offsets.len(),
            _ => {}
        }
    }
    offsets.truncate(kept);
    offsets.reverse();
    offsets.truncate(count);

    let high_watermark = log.high_watermark().0;
    if replica == CONSUMER && offsets.first().is_some_and(|newest| *newest > high_watermark) {
        offsets.retain(|offset| *offset <= high_watermark);
        offsets.insert(0, high_watermark);
    }
    Ok(offsets)
}
