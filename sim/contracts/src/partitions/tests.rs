use trial_broker::replica::inspect::{
    DirectoryStatus, FetchPhase, FollowerStatus, ReplicaStatus, SessionStatus,
};
use trial_metadata::config::TopicConfig;
use trial_node::{LeaderEpoch, NodeId, Offset, Span, Time, TopicIdPartition};
use trial_wire::messages::FetchRequest;
use trial_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use trial_wire::messages::fetch_response::PartitionData;
use trial_wire::{Batch, BatchBuilder, Compression, ErrorCode, Uuid};

use super::following::LogDue;
use super::produce::Due;
use super::reads::{Outcome, Room};
use super::replicas::Replica;
use super::scene::Stored;
use super::sessions::Wanted;
use super::*;

const NOW_MS: i64 = 10_000_000;

fn second(n: u64) -> Time {
    Time::ZERO + Span::from_secs(n)
}

fn follower(id: i32, end: i64, caught_up: u64) -> FollowerStatus {
    FollowerStatus {
        id: NodeId(id),
        start: Offset::ZERO,
        end: Offset(end),
        broker_epoch: Some(1),
        last_fetch: Some(second(caught_up + 1)),
        leader_end_then: Offset(18),
        caught_up: Some(second(caught_up)),
    }
}

/// Broker 1 leads in epoch 3. Its log has the offsets 5 to 19, of which those below 12 are committed.
fn leader() -> Replica {
    let status = ReplicaStatus {
        tp: TopicIdPartition { topic_id: Uuid::nil(), partition: 0 },
        directory: 0,
        leads: true,
        leader: NodeId(1),
        leader_epoch: LeaderEpoch(3),
        partition_epoch: 7,
        start: Offset(5),
        end: Offset(20),
        high_watermark: Offset(12),
        last_stable_offset: Offset(12),
        min_insync_replicas: 2,
        proposes: false,
        is_queued: false,
    };
    let followers = vec![follower(2, 15, 9), follower(3, 12, 2)];
    Replica {
        status,
        isr: [1, 2, 3].map(NodeId).into(),
        proposed_isr: Vec::new(),
        followers,
        epoch_start: Offset(10),
    }
}

fn batch(base_offset: i64, timestamps: &[i64]) -> Batch {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.base_offset(base_offset);
    for timestamp in timestamps {
        builder.push(*timestamp, None, Some(b"value"), &[]);
    }
    builder.build()
}

#[test]
fn a_batch_of_the_largest_size_is_due_and_a_larger_one_is_not() {
    let batch = batch(0, &[NOW_MS]);
    let errors = |limit| {
        let config = TopicConfig { max_message_bytes: limit, ..TopicConfig::default() };
        admission::judge(&batch, 13, &config, NOW_MS).errors
    };
    let size = batch.header().size as u32;
    assert_eq!(errors(size), []);
    assert_eq!(errors(size - 1), [ErrorCode::MessageTooLarge]);
}

#[test]
fn old_records_are_named_but_not_those_without_a_timestamp() {
    let config = TopicConfig { message_timestamp_before_max_ms: 100, ..TopicConfig::default() };
    let verdict = admission::judge(&batch(0, &[NOW_MS - 100, -1, NOW_MS - 101]), 13, &config, NOW_MS);
    assert_eq!((verdict.errors, verdict.invalid_records), (vec![ErrorCode::InvalidTimestamp], vec![2]));
}

#[test]
fn a_producer_waits_for_the_high_watermark_or_a_new_leader() {
    let before = leader();
    let mut deposed = leader();
    deposed.status.leads = false;
    let due = |now, required| produce::commit(Some(&before), Some(now), Offset(required));
    assert_eq!(due(&before, 12), Due::Answer(None));
    assert_eq!(due(&before, 13), Due::Commit(Offset(13)));
    assert_eq!(due(&deposed, 13), Due::Answer(Some(ErrorCode::NotLeaderOrFollower)));
}

#[test]
fn a_read_takes_what_fits_from_one_segment() {
    let stored = [(0, 0), (1, 0), (2, 2)]
        .map(|(offset, segment)| Stored { header: *batch(offset, &[0]).header(), segment: Offset(segment) });
    let size = stored[0].header.size;
    let count = |bytes, is_first| reads::fitting(&stored, Room { bytes, is_first }).count();
    assert_eq!([count(0, false), count(0, true), count(2 * size - 1, true)], [0, 1, 1]);
    assert_eq!([count(2 * size, false), count(3 * size, false)], [2, 2]);
}

#[test]
fn a_fetch_before_the_log_start_is_out_of_range_even_if_it_diverges() {
    let starts = [(LeaderEpoch(1), Offset(5)), (LeaderEpoch(3), Offset(10))];
    let outcome = |offset, last_fetched_epoch| {
        let wanted = Wanted { offset: Offset(offset), last_fetched_epoch, ..Wanted::default() };
        let end = scene::end_of_epoch(starts.into_iter(), last_fetched_epoch, Offset(20));
        reads::position(&leader(), &wanted, Some(end))
    };
    assert_eq!(outcome(10, 1), Outcome::Data);
    assert_eq!([outcome(11, 1), outcome(6, 2)], [Outcome::Diverged(1, Offset(10)); 2]);
    assert_eq!([outcome(4, 2), outcome(6, 4)], [Outcome::Refused(ErrorCode::OffsetOutOfRange); 2]);
}

#[test]
fn only_a_follower_evicts_a_young_session() {
    let young = SessionStatus { id: 8, replica: None, size: 1, created: second(0), last_used: second(1) };
    let topic = FetchTopic::default().with_partitions(vec![FetchPartition::default(); 2]);
    let request = FetchRequest::default().with_session_epoch(0).with_topics(vec![topic]);
    let due = |replica| {
        let cache = sessions::cache_due(vec![young], 1, (&request, replica), second(2));
        (cache.kept, cache.admits)
    };
    assert_eq!(due(None), (vec![8], false));
    assert_eq!(due(Some(NodeId(2))), (vec![], true));
}

#[test]
fn only_committed_records_may_be_deleted() {
    let start = |offset| deletion::new_start(&leader(), true, offset);
    assert_eq!([start(-1), start(12)], [Ok(Offset(12)); 2]);
    assert_eq!([start(-2), start(13)], [Err(ErrorCode::OffsetOutOfRange); 2]);
}

#[test]
fn a_search_finds_the_first_record_that_is_late_enough() {
    let records = [(0, 50), (1, 90), (2, 70), (3, 90)].map(|(offset, timestamp)| lookups::Found {
        offset,
        timestamp,
        leader_epoch: 0,
    });
    let offsets = [50, 60, -3, 91].map(|timestamp| lookups::search(&records, timestamp).map(|it| it.offset));
    assert_eq!(offsets, [Some(0), Some(1), Some(1), None]);
}

#[test]
fn a_follower_is_caught_up_as_of_the_fetch_whose_end_it_has_reached() {
    let caught_up = |offset| {
        let wanted = Wanted { offset: Offset(offset), ..Wanted::default() };
        progress::fetched(&follower(2, 15, 3), (&wanted, 1), Offset(20), second(9)).caught_up
    };
    assert_eq!([17, 18, 20].map(caught_up), [3, 4, 9].map(|at| Some(second(at))));
}

#[test]
fn a_lagging_member_must_go_and_holds_the_high_watermark_until_then() {
    let mut replica = leader();
    assert_eq!(isr::in_sync(&replica, second(12), Span::from_secs(3)), [NodeId(1), NodeId(2)]);
    assert_eq!(progress::committable(&replica, |_| false), Offset(12));
    replica.isr.pop();
    assert_eq!(progress::committable(&replica, |_| false), Offset(15));
    replica.isr.pop();
    assert_eq!(progress::committable(&replica, |_| false), Offset::UNKNOWN);
}

#[test]
fn a_follower_truncates_to_the_earlier_end_of_the_common_epoch() {
    let mut data = PartitionData::default();
    (data.diverging_epoch.epoch, data.diverging_epoch.end_offset) = (1, 16);
    let log = |own_end| {
        following::after_fetch(&leader(), leader().start, &data, Some(Offset(own_end)), second(1)).log
    };
    assert_eq!([log(14), log(18)], [14, 16].map(|to| LogDue::TruncatedTo(Offset(to))));

    let failed = following::after_lookup(&leader(), lookups::LATEST, None, second(1));
    assert_eq!(failed.phase, Some(FetchPhase::Delayed(second(1))));
}

#[test]
fn a_replica_that_may_be_in_a_failed_directory_stays_offline() {
    let directories = [(1_000, true), (2_000, false)]
        .map(|(id, online)| DirectoryStatus { id: Uuid::from_u128(id), online });
    assert_eq!(hosting::places(&directories, Uuid::nil(), &[], false), [0; 0]);
    assert_eq!(hosting::places(&directories, Uuid::nil(), &[], true), [0]);
    assert_eq!(hosting::places(&directories, directories[1].id, &[0], false), [0]);
}

#[test]
fn a_throttle_holds_until_the_rate_has_fallen_to_its_limit() {
    let mut meter = throttle::Meter::default();
    meter.adopt((1_000, &[].into()));
    meter.record(second(0), 3_000);
    assert_eq!([2, 3].map(|at| meter.is_exceeded(second(at))), [true, false]);
    assert!(meter.difference(&[].into(), second(1)).is_some());
}
