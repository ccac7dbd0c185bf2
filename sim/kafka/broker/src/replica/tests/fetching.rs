//! Tests for consumer fetches, fetch sessions, ListOffsets and OffsetForLeaderEpoch.

use super::*;

const ALL: i16 = -1;

#[test]
fn a_consumer_reads_to_the_high_watermark_and_no_further() {
    let mut cluster = Cluster::new(&[]);
    cluster.produce(A, ALL, &[(P0, batch("a", 2))]);
    cluster.cut.extend([B, C]);
    cluster.advance(Span::from_secs(1));
    cluster.produce(A, 1, &[(P0, batch("b", 2))]);
    let token = cluster.fetch(A, fetch_request((0, -1), 0, &[wanted(0, 0)]));
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(0, 0, 2, vec![0])]);
    let token = cluster.fetch(A, fetch_request((0, -1), 0, &[wanted(0, 2)]));
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(0, 0, 2, vec![])]);
    let token = cluster.fetch(A, fetch_request((0, -1), 500, &[wanted(0, 9)]));
    let code = ErrorCode::OffsetOutOfRange.code();
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(0, code, -1, vec![])]);
}

#[test]
fn a_long_poll_ends_when_something_is_committed_or_its_time_is_up() {
    let mut cluster = Cluster::new(&[]);
    let waiting = cluster.fetch(A, fetch_request((0, -1), 700, &[wanted(0, 0), wanted(1, 0)]));
    cluster.advance(Span::from_millis(100));
    assert_eq!(cluster.fetched(waiting), None);
    cluster.produce(A, ALL, &[(P1, batch("a", 1))]);
    let response = cluster.fetched(waiting).unwrap();
    assert_eq!(told(&response), [(0, 0, 0, vec![]), (1, 0, 1, vec![0])]);
    assert_eq!(response.session_id, 0);
    let waiting = cluster.fetch(A, fetch_request((0, -1), 700, &[wanted(0, 0)]));
    cluster.advance(Span::from_millis(699));
    assert_eq!(cluster.fetched(waiting), None);
    cluster.advance(Span::from_millis(1));
    assert_eq!(told(&cluster.fetched(waiting).unwrap()), [(0, 0, 0, vec![])]);
}

#[test]
fn a_long_poll_waits_for_min_bytes() {
    let mut cluster = Cluster::new(&[]);
    let one = batch("a", 1);
    let request = fetch_request((0, -1), 60_000, &[wanted(0, 0), wanted(1, 0)]);
    let request = request.with_min_bytes(i32::try_from(one.len()).unwrap() * 2);
    let waiting = cluster.fetch(A, request);
    cluster.produce(A, ALL, &[(P0, one.clone())]);
    assert_eq!(cluster.fetched(waiting), None);
    cluster.produce(A, ALL, &[(P1, one)]);
    assert_eq!(told(&cluster.fetched(waiting).unwrap()), [(0, 0, 1, vec![0]), (1, 0, 1, vec![0])]);
}

#[test]
fn a_full_response_does_not_wait_for_min_bytes() {
    let mut cluster = Cluster::new(&[]);
    let one = batch("a", 1);
    let request = fetch_request((0, -1), 60_000, &[wanted(0, 0)]).with_min_bytes(1 << 20);
    let waiting = cluster.fetch(A, request.with_max_bytes(i32::try_from(one.len()).unwrap() + 5));
    cluster.produce(A, ALL, &[(P0, one.clone())]);
    assert_eq!(cluster.fetched(waiting), None);
    cluster.produce(A, ALL, &[(P0, one)]);
    assert_eq!(told(&cluster.fetched(waiting).unwrap()), [(0, 0, 2, vec![0])]);
}

#[test]
fn list_offsets_refuses_repeated_partitions_and_timestamps_of_later_versions() {
    use trial_wire::messages::ListOffsetsRequest;
    use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};

    let mut cluster = Cluster::new(&[]);
    let mut errors = |version, timestamp, times| {
        let partitions = vec![ListOffsetsPartition::default().with_timestamp(timestamp); times];
        let topic = ListOffsetsTopic::default().with_name(topic()).with_partitions(partitions);
        let request = ListOffsetsRequest::default().with_topics(vec![topic]);
        let token = cluster.token(version);
        cluster.with(A, |replicas, ctx| replicas.handle_list_offsets(ctx, token, version, request));
        cluster.run();
        let Some(ResponseKind::ListOffsets(response)) = cluster.answer(token) else { panic!("no answer") };
        response.topics[0].partitions.iter().map(|partition| partition.error_code).collect::<Vec<_>>()
    };
    for (timestamp, since) in [(-3, 7), (-4, 8), (-5, 9)] {
        assert_eq!(errors(since - 1, timestamp, 1), [ErrorCode::UnsupportedVersion.code()]);
        assert_eq!(errors(since, timestamp, 1), [0]);
    }
    assert_eq!(errors(9, -1, 2), [ErrorCode::InvalidRequest.code()]);
}

#[test]
fn a_leader_change_ends_a_long_poll_with_the_new_epoch() {
    let mut cluster = Cluster::new(&[]);
    let request = fetch_request((0, -1), 60_000, &[wanted(0, 0).with_current_leader_epoch(0)]);
    let waiting = cluster.fetch(A, request);
    cluster.elect(P0, B, &[A, B, C]);
    cluster.publish();
    let response = cluster.fetched(waiting).unwrap();
    let code = ErrorCode::FencedLeaderEpoch.code();
    assert_eq!(told(&response), [(0, code, -1, vec![])]);
    let leader = &response.responses[0].partitions[0].current_leader;
    assert_eq!((leader.leader_id.0, leader.leader_epoch), (1, 1));
    let ahead = fetch_request((0, -1), 60_000, &[wanted(0, 0).with_current_leader_epoch(9)]);
    let token = cluster.fetch(B, ahead);
    let code = ErrorCode::UnknownLeaderEpoch.code();
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(0, code, -1, vec![])]);
}

#[test]
fn a_consumer_whose_log_diverged_is_told_where() {
    let mut cluster = Cluster::new(&[]);
    cluster.produce(A, ALL, &[(P0, batch("a", 2))]);
    cluster.elect(P0, B, &[A, B, C]);
    cluster.publish();
    cluster.produce(B, ALL, &[(P0, batch("b", 2))]);
    let at = wanted(0, 3).with_last_fetched_epoch(0);
    let token = cluster.fetch(B, fetch_request((0, -1), 60_000, &[at]));
    let response = cluster.fetched(token).unwrap();
    let diverging = &response.responses[0].partitions[0].diverging_epoch;
    assert_eq!((diverging.epoch, diverging.end_offset), (0, 2));
}

#[test]
fn max_bytes_lets_the_first_batch_through_and_turns_to_the_others_next() {
    let mut cluster = Cluster::new(&[]);
    for tp in [P0, P1] {
        cluster.produce(A, ALL, &[(tp, batch("a", 1))]);
        cluster.produce(A, ALL, &[(tp, batch("b", 1))]);
    }
    let full = fetch_request((0, 0), 0, &[wanted(0, 0), wanted(1, 0)]).with_max_bytes(1);
    let token = cluster.fetch(A, full);
    let response = cluster.fetched(token).unwrap();
    assert_eq!(told(&response), [(0, 0, 2, vec![0]), (1, 0, 2, vec![])]);
    let session = response.session_id;
    let next = fetch_request((session, 1), 0, &[wanted(0, 1)]).with_max_bytes(1);
    let token = cluster.fetch(A, next);
    let answers = told(&cluster.fetched(token).unwrap());
    assert_eq!(answers.iter().map(|a| &a.3).filter(|offsets| !offsets.is_empty()).count(), 1);
    let next = fetch_request((session, 2), 0, &[]).with_max_bytes(1);
    let token = cluster.fetch(A, next);
    let second = told(&cluster.fetched(token).unwrap());
    let served: SortedSet<i32> =
        answers.iter().chain(&second).filter(|a| !a.3.is_empty()).map(|a| a.0).collect();
    assert_eq!(served, SortedSet::from([0, 1]), "nobody starves");
}

#[test]
fn a_session_returns_only_changed_partitions() {
    let mut cluster = Cluster::new(&[]);
    cluster.produce(A, ALL, &[(P0, batch("a", 1))]);
    let token = cluster.fetch(A, fetch_request((0, 0), 500, &[wanted(0, 0), wanted(1, 0)]));
    let response = cluster.fetched(token).unwrap();
    assert_eq!(told(&response), [(0, 0, 1, vec![0]), (1, 0, 0, vec![])]);
    let id = response.session_id;
    assert!(id > 0);
    // Nothing new: the poll waits, and its answer is empty.
    let token = cluster.fetch(A, fetch_request((id, 1), 500, &[wanted(0, 1)]));
    assert_eq!(cluster.fetched(token), None);
    cluster.advance(Span::from_millis(500));
    let response = cluster.fetched(token).unwrap();
    assert_eq!((response.session_id, told(&response)), (id, vec![]));
    // Both partitions stay in the session without being listed again.
    let token = cluster.fetch(A, fetch_request((id, 2), 500, &[]));
    cluster.produce(A, ALL, &[(P1, batch("b", 1))]);
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(1, 0, 1, vec![0])]);
    // Records are resent until the fetch offset moves past them or the partition is forgotten.
    let token = cluster.fetch(A, fetch_request((id, 3), 0, &[]));
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(1, 0, 1, vec![0])]);
    let forget = trial_wire::messages::fetch_request::ForgottenTopic::default()
        .with_topic_id(TOPIC)
        .with_partitions(vec![1]);
    let request = fetch_request((id, 4), 0, &[]).with_forgotten_topics_data(vec![forget]);
    let token = cluster.fetch(A, request);
    assert_eq!(told(&cluster.fetched(token).unwrap()), []);
}

#[test]
fn a_poll_hears_of_a_replica_that_left_and_came_back_between_two_fetches() {
    let mut cluster = Cluster::new(&[]);
    let token = cluster.fetch(A, fetch_request((0, 0), 0, &[wanted(0, 0)]));
    let id = cluster.fetched(token).unwrap().session_id;
    cluster.elect(P0, B, &[B, C]);
    for replicas in [vec![B, C], vec![A, B, C]] {
        cluster.metadata.partitions.get_mut(&P0).unwrap().replicas = replicas;
        cluster.publish();
    }
    cluster.advance(Span::from_secs(2));
    cluster.elect(P0, A, &[A, B, C]);
    cluster.publish();
    cluster.advance(Span::from_secs(2));
    let token = cluster.fetch(A, fetch_request((id, 1), 60_000, &[]));
    assert_eq!(cluster.fetched(token), None);
    cluster.produce(A, ALL, &[(P0, batch("a", 1))]);
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(0, 0, 1, vec![0])]);
}

#[test]
fn a_new_high_watermark_is_sent_even_without_records() {
    let mut cluster = Cluster::new(&[]);
    cluster.cut.extend([B, C]);
    cluster.advance(Span::from_secs(1));
    cluster.produce(A, 1, &[(P0, batch("a", 2))]);
    let token = cluster.fetch(A, fetch_request((0, 0), 0, &[wanted(0, 2)]));
    let response = cluster.fetched(token).unwrap();
    assert_eq!(told(&response), [(0, 0, 0, vec![])]);
    cluster.cut.clear();
    cluster.advance(Span::from_secs(2));
    let token = cluster.fetch(A, fetch_request((response.session_id, 1), 500, &[]));
    assert_eq!(cluster.fetched(token), None, "this does not complete the fetch early");
    cluster.advance(Span::from_millis(500));
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(0, 0, 2, vec![])]);
}

#[test]
fn a_withheld_response_is_resent_and_creates_no_session() {
    let mut cluster = Cluster::new(&[]);
    let token = cluster.fetch(A, fetch_request((0, 0), 0, &[wanted(0, 0)]));
    let id = cluster.fetched(token).unwrap().session_id;
    cluster.produce(A, ALL, &[(P0, batch("a", 2))]);
    let token = cluster.fetch(A, fetch_request((id, 1), 0, &[]));
    let withheld = cluster.fetched(token).unwrap();
    assert_eq!(told(&withheld), [(0, 0, 2, vec![0])]);
    cluster.with(A, |replicas, ctx| replicas.withhold_fetch(ctx, &withheld, false));
    let token = cluster.fetch(A, fetch_request((id, 2), 0, &[wanted(0, 2)]));
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(0, 0, 2, vec![])], "it has not heard of this yet");
    let token = cluster.fetch(A, fetch_request((id, 3), 0, &[]));
    assert_eq!(told(&cluster.fetched(token).unwrap()), []);

    let token = cluster.fetch(A, fetch_request((0, 0), 0, &[wanted(0, 0)]));
    let withheld = cluster.fetched(token).unwrap();
    let watchers = |cluster: &Cluster| cluster.nodes[&A].replicas.partitions[&P0].watchers.len();
    assert_eq!(watchers(&cluster), 4, "B, C and both sessions");
    cluster.with(A, |replicas, ctx| replicas.withhold_fetch(ctx, &withheld, true));
    assert_eq!(watchers(&cluster), 3);
    let token = cluster.fetch(A, fetch_request((withheld.session_id, 1), 0, &[]));
    let error = cluster.fetched(token).unwrap().error_code;
    assert_eq!(error, ErrorCode::FetchSessionIdNotFound.code());
}

#[test]
fn session_id_and_epoch_are_validated() {
    let mut cluster = Cluster::new(&[]);
    let token = cluster.fetch(A, fetch_request((0, 0), 0, &[wanted(0, 0)]));
    let id = cluster.fetched(token).unwrap().session_id;
    let error = |cluster: &mut Cluster, session| {
        let token = cluster.fetch(A, fetch_request(session, 0, &[]));
        cluster.fetched(token).unwrap().error_code
    };
    assert_eq!(error(&mut cluster, (id ^ 1, 1)), ErrorCode::FetchSessionIdNotFound.code());
    assert_eq!(error(&mut cluster, (id, 2)), ErrorCode::InvalidFetchSessionEpoch.code());
    assert_eq!(error(&mut cluster, (id, 1)), 0);
    // Epoch −1 closes the session.
    let token = cluster.fetch(A, fetch_request((id, -1), 0, &[wanted(0, 0)]));
    assert_eq!(cluster.fetched(token).unwrap().session_id, 0);
    assert_eq!(error(&mut cluster, (id, 2)), ErrorCode::FetchSessionIdNotFound.code());
}

#[test]
fn replacing_a_session_fails_its_delayed_fetch() {
    let mut cluster = Cluster::new(&[]);
    let token = cluster.fetch(A, fetch_request((0, 0), 0, &[wanted(0, 0)]));
    let id = cluster.fetched(token).unwrap().session_id;
    let waiting = cluster.fetch(A, fetch_request((id, 1), 60_000, &[]));
    let token = cluster.fetch(A, fetch_request((id, 0), 0, &[wanted(0, 0)]));
    let response = cluster.fetched(waiting).unwrap();
    assert_eq!(response.error_code, ErrorCode::InvalidFetchSessionEpoch.code());
    let new = cluster.fetched(token).unwrap();
    assert_ne!(new.session_id, id);
    // The old session's watcher is removed too.
    let watchers = cluster.nodes[&A].replicas.partitions[&P0].watchers.len();
    assert_eq!(watchers, 3, "B, C and the new session");
}

#[test]
fn a_follower_serves_consumers_what_it_knows_to_be_committed() {
    let mut cluster = Cluster::new(&[]);
    cluster.produce(A, ALL, &[(P0, batch("a", 1))]);
    let waiting = cluster.fetch(B, fetch_request((0, -1), 60_000, &[wanted(0, 0)]));
    cluster.advance(Span::from_millis(500));
    assert_eq!(told(&cluster.fetched(waiting).unwrap()), [(0, 0, 1, vec![0])]);
}

#[test]
fn unknown_partitions_are_told_apart() {
    let mut cluster = Cluster::new(&[]);
    let token = cluster.fetch(A, fetch_request((0, -1), 60_000, &[wanted(5, 0)]));
    let code = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(5, code, -1, vec![])]);
    let mut request = fetch_request((0, 0), 60_000, &[wanted(0, 0)]);
    request.topics[0].topic_id = Uuid::from_u128(99);
    let token = cluster.fetch(A, request);
    let code = ErrorCode::UnknownTopicId.code();
    assert_eq!(told(&cluster.fetched(token).unwrap()), [(0, code, -1, vec![])]);
}

#[test]
fn offsets_are_found_by_time_and_by_epoch() {
    use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
    use trial_wire::messages::offset_for_leader_epoch_request::{
        OffsetForLeaderPartition, OffsetForLeaderTopic,
    };
    use trial_wire::messages::{ListOffsetsRequest, OffsetForLeaderEpochRequest};
    let mut cluster = Cluster::new(&[]);
    cluster.produce(A, ALL, &[(P0, batch("a", 2))]);
    cluster.cut.extend([B, C]);
    cluster.advance(Span::from_secs(1));
    cluster.produce(A, 1, &[(P0, batch("b", 1))]);
    let list = |cluster: &mut Cluster, to, timestamp, replica: i32, epoch| {
        let partition =
            ListOffsetsPartition::default().with_timestamp(timestamp).with_current_leader_epoch(epoch);
        let topic = ListOffsetsTopic::default().with_name(topic()).with_partitions(vec![partition]);
        let request =
            ListOffsetsRequest::default().with_replica_id(BrokerId(replica)).with_topics(vec![topic]);
        let token = cluster.token(9);
        cluster.with(to, |replicas, ctx| replicas.handle_list_offsets(ctx, token, 9, request));
        cluster.run();
        match cluster.answer(token) {
            Some(ResponseKind::ListOffsets(r)) => {
                let p = &r.topics[0].partitions[0];
                (p.error_code, p.offset, p.timestamp, p.leader_epoch)
            }
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(list(&mut cluster, A, -1, -1, -1), (0, 2, -1, 0), "consumers: the high watermark");
    assert_eq!(list(&mut cluster, A, -1, 1, 0), (0, 3, -1, 0), "replicas: the log's end");
    assert_eq!(list(&mut cluster, A, -2, -1, -1), (0, 0, -1, 0));
    assert_eq!(list(&mut cluster, A, 1_000, -1, -1), (0, 0, 1_000, 0));
    assert_eq!(list(&mut cluster, A, 1_001, -1, -1), (0, -1, -1, -1), "no record is that recent");
    assert_eq!(list(&mut cluster, A, -3, -1, -1), (0, 0, 1_000, 0));
    let not_leader = ErrorCode::NotLeaderOrFollower.code();
    assert_eq!(list(&mut cluster, B, -1, -1, -1).0, not_leader);
    assert_eq!(list(&mut cluster, A, -1, -1, 7).0, ErrorCode::UnknownLeaderEpoch.code());
    // A new leader withholds the latest offset until its high watermark reaches the start of its epoch.
    cluster.elect(P0, B, &[A, B, C]);
    cluster.publish_to(B);
    let unavailable = ErrorCode::OffsetNotAvailable.code();
    let behind = cluster.high_watermark(B, P0) < cluster.log_end_offset(B, P0);
    assert!(behind, "B never heard of the high watermark");
    assert_eq!(list(&mut cluster, B, -1, -1, -1).0, unavailable);

    let mut end = |epoch, current| {
        let partition =
            OffsetForLeaderPartition::default().with_leader_epoch(epoch).with_current_leader_epoch(current);
        let topic = OffsetForLeaderTopic::default().with_topic(topic()).with_partitions(vec![partition]);
        let request = OffsetForLeaderEpochRequest::default().with_topics(vec![topic]);
        let token = cluster.token(4);
        cluster.with(B, |replicas, ctx| replicas.handle_offset_for_leader_epoch(ctx, token, request));
        cluster.run();
        match cluster.answer(token) {
            Some(ResponseKind::OffsetForLeaderEpoch(r)) => {
                let p = &r.topics[0].partitions[0];
                (p.error_code, p.leader_epoch, p.end_offset)
            }
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(end(0, 1), (0, 0, 2));
    assert_eq!(end(1, -1), (0, 1, 2));
    assert_eq!(end(2, -1), (0, -1, -1));
    assert_eq!(end(0, 0).0, ErrorCode::FencedLeaderEpoch.code());
}

#[test]
fn watchers_stay_consistent_as_partitions_come_and_go() {
    use trial_wire::messages::fetch_request::ForgottenTopic;
    let (mut served, mut left) = (0, 0);
    for seed in 0..150 {
        let mut rng = Rng::named(seed, "watches");
        let mut cluster = Cluster::new(&[]);
        let like = cluster.metadata.partitions[&P0].clone();
        for partition in 2..6 {
            cluster.metadata.partitions.insert(TopicIdPartition { topic_id: TOPIC, partition }, like.clone());
        }
        cluster.publish();
        let mut sessions: Vec<(i32, i32)> = Vec::new();
        for _ in 0..120 {
            let partition = rng.between(0, 5) as i32;
            let tp = TopicIdPartition { topic_id: TOPIC, partition };
            match rng.between(0, 9) {
                0 => {
                    let token = cluster.fetch(A, fetch_request((0, 0), 0, &[wanted(partition, 0)]));
                    sessions.push((cluster.fetched(token).unwrap().session_id, 1));
                }
                1 => {
                    let leader = [A, B][rng.between(0, 1) as usize];
                    cluster.elect(tp, leader, &[A, B, C]);
                    cluster.publish();
                }
                2 => {
                    let here = cluster.metadata.partitions[&tp].replicas.contains(&A);
                    cluster.elect(tp, B, &[B, C]);
                    cluster.metadata.partitions.get_mut(&tp).unwrap().replicas =
                        if here { vec![B, C] } else { vec![A, B, C] };
                    left += 1;
                    cluster.publish();
                }
                3 => {
                    let leader = cluster.metadata.partitions[&tp].leader;
                    cluster.produce(leader, ALL, &[(tp, batch("a", 1))]);
                }
                4 => cluster.advance(Span::from_millis(rng.between(1, 900))),
                _ if sessions.is_empty() => {}
                _ => {
                    let which = rng.between(0, sessions.len() as u64 - 1) as usize;
                    let add: Vec<_> =
                        (0..6).filter(|_| rng.between(0, 3) == 0).map(|p| wanted(p, 0)).collect();
                    let forget: Vec<i32> = (0..6).filter(|_| rng.between(0, 3) == 0).collect();
                    let forget = ForgottenTopic::default().with_topic_id(TOPIC).with_partitions(forget);
                    let wait = [0, 500][rng.between(0, 1) as usize];
                    let request =
                        fetch_request(sessions[which], wait, &add).with_forgotten_topics_data(vec![forget]);
                    let token = cluster.fetch(A, request);
                    served +=
                        usize::from(cluster.fetched(token).is_some_and(|answer| answer.error_code == 0));
                    sessions[which].1 += 1;
                }
            }
        }
    }
    assert!(served > 1000 && left > 1000, "{served} {left}");
}
