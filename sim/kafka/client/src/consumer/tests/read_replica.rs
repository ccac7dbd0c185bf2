//! Tests fetching from a follower in the consumer's rack (KIP-392).

use super::*;

/// Creates a consumer in rack `a` that leader 0 has redirected to broker 1. Its next Fetch is pending.
fn sent_on() -> (Bench<Consumer>, Waiting) {
    let (mut bench, request) = reading(&[("client.rack", "a"), ("metadata.max.age.ms", "60000")]);
    assert_eq!((request.node, fetch(&request).rack_id.as_str()), (NodeId(0), "a"));
    let told = data(Bytes::new()).with_preferred_read_replica(BrokerId(1));
    bench.tell_records(&request, 7, vec![told]);
    let request = bench.request();
    assert_eq!((request.node, session(&request), named(&request)), (NodeId(1), (0, 0), vec![(0, 10, 0)]));
    (bench, request)
}

#[test]
fn read_replica_expires_after_metadata_max_age() {
    let (mut bench, request) = sent_on();
    bench.tell_records(&request, 8, vec![data(batch(10, 2, 0))]);
    assert_eq!(bench.take(), [(0, 10), (0, 11)]);
    let request = bench.request();
    assert_eq!((request.node, named(&request)), (NodeId(1), vec![(0, 12, 0)]));
    bench.tell_records(&request, 8, vec![data(batch(12, 1, 0))]);
    bench.run_for(Span::from_secs(61));
    assert_eq!(bench.take(), [(0, 12)]);
    let request = bench.request();
    assert_eq!((request.node, named(&request)), (NodeId(0), vec![(0, 13, 0)]));
}

#[test]
fn a_replica_that_is_behind_or_gone_sends_the_consumer_back_to_the_leader() {
    for error in [ErrorCode::OffsetOutOfRange, ErrorCode::NotLeaderOrFollower, ErrorCode::OffsetNotAvailable]
    {
        let (mut bench, request) = sent_on();
        bench.tell_records(&request, 8, vec![refused(error)]);
        bench.run_for(Span::from_secs(1));
        // The leader's session still has the partition at the same offset.
        let request = bench.request();
        assert_eq!((request.node, session(&request)), (NodeId(0), (7, 1)), "{error:?}");
        assert_eq!(bench.machine.position(0), Some(Offset(10)));
    }
    // From the leader, OFFSET_OUT_OF_RANGE is authoritative.
    let (mut bench, request) = reading(&[("client.rack", "a")]);
    bench.tell_records(&request, 7, vec![refused(ErrorCode::OffsetOutOfRange)]);
    let RequestKind::ListOffsets(_) = &*bench.request().request.body else { panic!("no reset") };
}

#[test]
fn new_leader_epoch_clears_the_read_replica() {
    let (mut bench, request) = sent_on();
    bench.world.cluster.elect(0, 0);
    bench.tell_records(&request, 8, vec![refused(ErrorCode::FencedLeaderEpoch)]);
    bench.run_for(Span::from_secs(1));
    assert_eq!(bench.request().node, NodeId(0));
}
