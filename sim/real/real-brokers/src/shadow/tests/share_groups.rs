use trial_metadata::ConfigResource;

use super::*;

const GROUP: &str = "workers";
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;

fn begin(stage: &mut Stage) {
    stage.configure(ConfigResource::Group(GROUP.into()), "share.auto.offset.reset", "earliest");
    (0..2).for_each(|offset| stage.append(&ALL, ORDERS, &batch(offset, 0, b"a").build()));
}

fn deliver(stage: &mut Stage, member: &'static str, offset: i64) {
    use share_fetch_response::*;

    let asked = ShareFetchRequest::default()
        .with_group_id(Some(GroupId(GROUP.into())))
        .with_member_id(Some(member.into()));
    let range =
        AcquiredRecords::default().with_first_offset(offset).with_last_offset(offset).with_delivery_count(1);
    let data = PartitionData::default().with_acquired_records(vec![range]);
    let topic =
        ShareFetchableTopicResponse::default().with_topic_id(ORDERS.topic_id).with_partitions(vec![data]);
    stage.serve(
        1,
        asked,
        ShareFetchResponse::default().with_acquisition_lock_timeout_ms(30_000).with_responses(vec![topic]),
    );
}

/// Delivers a record, and confirms the member's answer.
fn work(stage: &mut Stage, offset: i64, answer: i8) {
    use share_acknowledge_request::*;
    use share_acknowledge_response::*;

    deliver(stage, "a", offset);
    let batch = AcknowledgementBatch::default()
        .with_first_offset(offset)
        .with_last_offset(offset)
        .with_acknowledge_types(vec![answer]);
    let partition = AcknowledgePartition::default().with_acknowledgement_batches(vec![batch]);
    let asked = ShareAcknowledgeRequest::default()
        .with_group_id(Some(GroupId(GROUP.into())))
        .with_member_id(Some("a".into()))
        .with_share_session_epoch(1)
        .with_topics(vec![
            AcknowledgeTopic::default().with_topic_id(ORDERS.topic_id).with_partitions(vec![partition]),
        ]);
    let topic = ShareAcknowledgeTopicResponse::default()
        .with_topic_id(ORDERS.topic_id)
        .with_partitions(vec![PartitionData::default()]);
    stage.serve(1, asked, ShareAcknowledgeResponse::default().with_responses(vec![topic]));
}

/// Lets the leader tell the share coordinator that the group is done with the first record.
fn store_start(stage: &mut Stage) {
    use write_share_group_state_request::*;
    use write_share_group_state_response::*;

    let topic = WriteStateData::default()
        .with_topic_id(ORDERS.topic_id)
        .with_partitions(vec![PartitionData::default().with_start_offset(1)]);
    let result = WriteStateResult::default()
        .with_topic_id(ORDERS.topic_id)
        .with_partitions(vec![PartitionResult::default()]);
    let asked = WriteShareGroupStateRequest::default().with_group_id(GROUP.into()).with_topics(vec![topic]);
    stage.call((1, 2), 0, asked, WriteShareGroupStateResponse::default().with_results(vec![result]));
}

#[test]
fn a_locked_record_goes_to_another_member() {
    fires(Property::ShareOneHolder, |stage, is_wrong| {
        begin(stage);
        deliver(stage, "a", 0);
        deliver(stage, "b", (!is_wrong).into());
    });
}

#[test]
fn an_accepted_record_comes_again() {
    fires(Property::ShareRedelivery, |stage, is_wrong| {
        begin(stage);
        work(stage, 0, if is_wrong { ACCEPT } else { RELEASE });
        deliver(stage, "b", 0);
    });
}

#[test]
fn a_record_is_passed_over() {
    fires(Property::ShareSkip, |stage, is_wrong| {
        begin(stage);
        work(stage, is_wrong.into(), ACCEPT);
        store_start(stage);
    });
}

#[test]
fn a_released_record_counts_as_done() {
    fires(Property::ShareOutcome, |stage, is_wrong| {
        begin(stage);
        work(stage, 0, if is_wrong { RELEASE } else { ACCEPT });
        store_start(stage);
    });
}
