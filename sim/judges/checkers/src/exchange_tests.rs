use trial_node::{ConnId, Effect, Message, NodeId, Property, Request, Response, Span, Time};
use trial_wire::messages::{
    AlterPartitionRequest, AlterPartitionResponse, BrokerHeartbeatRequest, BrokerHeartbeatResponse,
    FetchRequest, FetchResponse, VoteRequest, VoteResponse, alter_partition_request,
    alter_partition_response, fetch_request, fetch_response, vote_request, vote_response,
};
use trial_wire::messages::{
    ListOffsetsRequest, ListOffsetsResponse, list_offsets_request, list_offsets_response,
};
use trial_wire::{RequestKind, ResponseKind};

use crate::testing::{BROKER_EPOCH, FakeBroker, NoDisk, TP, batch, evidence, only};
use crate::{Checkers, Occasion};

fn request(body: impl Into<RequestKind>) -> Request {
    Request { correlation_id: 1, api_version: 1, client_id: "c".into(), body: Box::new(body.into()) }
}

/// Judges one exchange with a leader in epoch 3 whose metadata log ends at offset 5 in epoch 2.
fn exchange(asked: impl Into<RequestKind>, answer: impl Into<ResponseKind>) -> String {
    let mut checkers = only(Property::StaleEpoch);
    let mut broker = FakeBroker::new(1);
    broker.step(&mut checkers, |r| (r.leader, r.epoch, r.partition_epoch) = (true, 3, 7));
    broker.quorum_step(&mut checkers, |b| (b.quorum.epoch.0, b.quorum_batches) = (2, vec![batch(4, 2, 0)]));

    judge(&mut checkers, &broker, asked, answer).replace("node 1 accepted ", "")
}

fn judge(
    checkers: &mut Checkers,
    broker: &FakeBroker,
    asked: impl Into<RequestKind>,
    answer: impl Into<ResponseKind>,
) -> String {
    checkers.request_arrived(broker, ConnId(1), &request(asked));
    let response = Response { correlation_id: 1, api_version: 0, body: Box::new(answer.into()) };
    let sent = Effect::Send { conn: ConnId(1), message: Message::Response(response) };
    checkers.broker_acted(Time(1), (broker, &mut NoDisk), Occasion::Other, &[sent]);
    evidence(checkers).concat()
}

fn proposal(partition_epoch: i32) -> AlterPartitionRequest {
    let partition = alter_partition_request::PartitionData::default()
        .with_leader_epoch(3)
        .with_partition_epoch(partition_epoch);
    let topic = alter_partition_request::TopicData::default()
        .with_topic_id(TP.topic_id)
        .with_partitions(vec![partition]);
    AlterPartitionRequest::default().with_broker_epoch(BROKER_EPOCH).with_topics(vec![topic])
}

#[test]
fn a_fetch_from_an_earlier_epoch_must_fail() {
    let fetch = |epoch, error| {
        let wanted = fetch_request::FetchPartition::default().with_current_leader_epoch(epoch);
        let wanted =
            fetch_request::FetchTopic::default().with_topic_id(TP.topic_id).with_partitions(vec![wanted]);
        let data = fetch_response::PartitionData::default().with_error_code(error);
        let data = fetch_response::FetchableTopicResponse::default()
            .with_topic_id(TP.topic_id)
            .with_partitions(vec![data]);
        exchange(
            FetchRequest::default().with_topics(vec![wanted]),
            FetchResponse::default().with_responses(vec![data]),
        )
    };

    assert_eq!(fetch(2, 0), "a fetch of orders-0 with leader epoch 2, although it knew of 3");
    assert_eq!([fetch(2, 74), fetch(3, 0), fetch(-1, 0)], [""; 3]);
}

#[test]
fn the_controller_must_refuse_earlier_partition_and_broker_epochs() {
    let topic = alter_partition_response::TopicData::default().with_topic_id(TP.topic_id);
    let altered =
        AlterPartitionResponse::default().with_topics(vec![topic.with_partitions(vec![Default::default()])]);
    let heartbeat = |epoch| {
        exchange(
            BrokerHeartbeatRequest::default().with_broker_epoch(epoch),
            BrokerHeartbeatResponse::default(),
        )
    };

    assert_eq!(
        exchange(proposal(6), altered.clone()),
        "a change of the ISR of orders-0 with partition epoch 6, although it knew of 7"
    );
    assert_eq!(heartbeat(19), "a heartbeat in which broker 0 has epoch 19, although it knew of 20");
    assert_eq!([exchange(proposal(7), altered), heartbeat(BROKER_EPOCH)], [""; 2]);
}

#[test]
fn a_voter_must_refuse_a_candidate_that_is_behind() {
    let vote = |epoch, last_epoch, end| {
        let asked = vote_request::PartitionData::default().with_replica_epoch(epoch);
        let asked = vec![asked.with_last_offset_epoch(last_epoch).with_last_offset(end)];
        let granted = vec![vote_response::PartitionData::default().with_vote_granted(true)];
        exchange(
            VoteRequest::default()
                .with_topics(vec![vote_request::TopicData::default().with_partitions(asked)]),
            VoteResponse::default()
                .with_topics(vec![vote_response::TopicData::default().with_partitions(granted)]),
        )
    };

    assert_eq!(vote(1, 2, 5), "a candidate with quorum epoch 1, although it knew of 2");
    assert!(vote(3, 2, 4).starts_with("a candidate whose log ends at offset 4 in epoch 2"));
    assert!(vote(3, 1, 9).starts_with("a candidate whose log ends at offset 9 in epoch 1"));
    assert_eq!(vote(3, 2, 5), "");
}

/// Returns a leader with two records, of which its follower has one.
fn leader_with_slow_follower(checkers: &mut Checkers) -> FakeBroker {
    FakeBroker::new(2).step(checkers, |r| r.batches = vec![batch(0, 0, 0)]);
    let mut leader = FakeBroker::new(1);
    leader.configs.push(("replica.lag.time.max.ms", "1000"));
    leader.step(checkers, |r| (r.leader, r.batches) = (true, vec![batch(0, 0, 0), batch(1, 0, 0)]));
    leader
}

#[test]
fn a_leader_must_give_up_on_a_follower_that_stays_behind() {
    let violations_after = |ms, joining| {
        let mut checkers = only(Property::LaggingFollower);
        let mut leader = leader_with_slow_follower(&mut checkers);
        leader.step(&mut checkers, |r| (r.isr, r.joining) = (vec![NodeId(1), NodeId(2)], joining));
        for at in [Time::ZERO, Time::ZERO + Span::from_millis(ms)] {
            checkers.broker_acted(at, (&leader, &mut NoDisk), Occasion::Timers, &[]);
        }
        evidence(&checkers).concat()
    };

    assert!(violations_after(1_800, None).starts_with("broker 1 keeps broker 2 in the ISR of orders-0"));
    assert_eq!(violations_after(1_500, None), "");
    assert_eq!(violations_after(1_800, Some(NodeId(3))), "", "another change is under way");
}

#[test]
fn a_follower_below_the_high_watermark_must_not_be_proposed() {
    let violations_at = |high_watermark| {
        let mut checkers = only(Property::IsrAdmission);
        let mut leader = leader_with_slow_follower(&mut checkers);
        leader.step(&mut checkers, |r| (r.high_watermark, r.joining) = (high_watermark, Some(NodeId(2))));
        let sent = Effect::Send { conn: ConnId(1), message: Message::Request(request(proposal(0))) };
        checkers.broker_acted(Time(1), (&leader, &mut NoDisk), Occasion::Fetch, &[sent]);
        evidence(&checkers).concat()
    };

    assert!(violations_at(2).ends_with("its log ends at 1, and the leader's high watermark is 2"));
    assert_eq!(violations_at(1), "");
}

#[test]
fn a_voter_that_has_just_fetched_must_stand_by_its_leader() {
    let violations_in = |epoch| {
        let mut checkers = only(Property::QuorumPreVote);
        let mut broker = FakeBroker::new(1);
        broker.configs.push(("controller.quorum.fetch.timeout.ms", "2000"));
        broker.quorum_step(&mut checkers, |b| b.quorum.epoch.0 = 2);
        broker.quorum_step(&mut checkers, |b| b.quorum_batches = vec![batch(0, 2, 0)]);

        let granted =
            vec![vote_response::PartitionData::default().with_vote_granted(true).with_leader_epoch(epoch)];
        let answer = VoteResponse::default()
            .with_topics(vec![vote_response::TopicData::default().with_partitions(granted)]);
        judge(&mut checkers, &broker, VoteRequest::default(), answer)
    };

    assert!(violations_in(2).starts_with("node 1 granted a vote in epoch 2"));
    assert_eq!(violations_in(3), "");
}

#[test]
fn a_listed_offset_must_match_the_log() {
    let list = |is_leader, timestamp, offset| {
        let mut checkers = only(Property::OffsetLookup);
        let mut broker = FakeBroker::new(1);
        broker.step(&mut checkers, |r| {
            (r.leader, r.high_watermark) = (is_leader, 2);
            r.batches = (0..3).map(|offset| batch(offset, 0, 0)).collect();
            r.batches[0].max_timestamp = 10;
        });

        let asked = vec![list_offsets_request::ListOffsetsPartition::default().with_timestamp(timestamp)];
        let asked = list_offsets_request::ListOffsetsTopic::default()
            .with_name(broker.topic.clone())
            .with_partitions(asked);
        let asked = ListOffsetsRequest::default().with_replica_id((-1).into()).with_topics(vec![asked]);
        let partitions =
            vec![list_offsets_response::ListOffsetsPartitionResponse::default().with_offset(offset)];
        let found =
            list_offsets_response::ListOffsetsTopicResponse::default().with_name(broker.topic.clone());
        let found = ListOffsetsResponse::default().with_topics(vec![found.with_partitions(partitions)]);
        judge(&mut checkers, &broker, asked, found)
    };

    assert_eq!([list(true, -2, 0), list(true, -1, 2), list(true, 11, 1), list(true, 2_000, -1)], [""; 4]);
    assert!(list(true, -2, 1).ends_with("for the start of the log, which is at 0"));
    assert!(list(true, -1, 3).ends_with("for the end of the readable records, which is at 2"));
    assert!(list(true, 11, -1).ends_with("for timestamp 11, which is at 1"));
    assert!(list(false, -2, 0).ends_with("without being its leader"));
}
