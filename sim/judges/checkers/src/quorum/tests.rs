//! Tests that each quorum property accepts a healthy quorum and rejects a broken one.

use trial_node::view::MetadataView;
use trial_node::{LeaderEpoch, NodeId, Offset, Property, Span, Time};
use trial_wire::RequestKind;
use trial_wire::messages::{BrokerId, FetchSnapshotRequest};

use crate::testing::{FakeBroker, batch, evidence, only};

#[test]
fn detects_two_leaders_and_two_votes_in_one_epoch() {
    let mut checkers = only(Property::QuorumOneLeader);
    let mut one = FakeBroker::new(1);
    let mut two = FakeBroker::new(2);
    one.quorum_step(&mut checkers, |n| (n.quorum.epoch, n.quorum.is_leader) = (LeaderEpoch(4), true));
    two.quorum_step(&mut checkers, |n| (n.quorum.epoch, n.quorum.leader) = (LeaderEpoch(4), Some(NodeId(1))));
    two.quorum_step(&mut checkers, |n| n.quorum.voted_for = Some(NodeId(1)));
    assert!(checkers.violations().is_empty());
    two.quorum_step(&mut checkers, |n| (n.quorum.is_leader, n.quorum.voted_for) = (true, Some(NodeId(2))));
    assert_eq!(
        evidence(&checkers),
        ["epoch 4: node 2 reports leader 2, but the leader was 1", "node 2 voted for 1 and for 2 in epoch 4"]
    );
}

#[test]
fn detects_an_epoch_or_high_watermark_that_goes_back() {
    let mut checkers = only(Property::QuorumMonotonic);
    let mut one = FakeBroker::new(1);
    one.quorum_step(&mut checkers, |n| {
        n.quorum_batches = vec![batch(0, 1, 1), batch(1, 1, 2)];
        (n.quorum.epoch, n.quorum.high_watermark) = (LeaderEpoch(3), Some(Offset(2)));
    });
    checkers.broker_down(NodeId(1), false);
    one.quorum_step(&mut checkers, |n| n.quorum.high_watermark = None);
    one.quorum_step(&mut checkers, |n| n.quorum.high_watermark = Some(Offset(2)));
    assert!(checkers.violations().is_empty(), "a restarted node relearns its high watermark");
    one.quorum_step(&mut checkers, |n| n.quorum.high_watermark = Some(Offset(1)));
    one.quorum_step(&mut checkers, |n| n.quorum.epoch = LeaderEpoch(2));
    assert_eq!(
        evidence(&checkers),
        [
            "node 1's high watermark went from Some(2) back to Some(1) in epoch 3",
            "node 1 went from epoch 3 back to 2"
        ]
    );
}

#[test]
fn detects_committed_metadata_that_changes() {
    let mut checkers = only(Property::QuorumCommitted);
    let mut one = FakeBroker::new(1);
    let mut two = FakeBroker::new(2);
    let log = vec![batch(0, 1, 1), batch(1, 1, 2)];
    one.quorum_step(&mut checkers, |n| {
        n.quorum_batches = log.clone();
        (n.quorum.is_leader, n.quorum.high_watermark) = (true, Some(Offset(2)));
    });
    two.quorum_step(&mut checkers, |n| (n.quorum_batches, n.quorum.high_watermark) = (log, Some(Offset(2))));
    assert!(checkers.violations().is_empty());
    two.quorum_step(&mut checkers, |n| {
        n.quorum_batches[1] = batch(1, 2, 9);
        (n.quorum.epoch, n.quorum.is_leader, n.quorum.truncations) = (LeaderEpoch(2), true, 1);
    });
    assert_eq!(
        evidence(&checkers),
        [
            "node 2 truncated its log to 1, but everything below 2 was committed there",
            "node 2 (leader, epoch 2, high watermark 2) differs from the committed log below offset 2"
        ]
    );
}

#[test]
fn detects_different_metadata_at_one_offset() {
    let mut checkers = only(Property::MetadataAgreement);
    let mut one = FakeBroker::new(1);
    let mut two = FakeBroker::new(2);
    let at = |offset, digest| MetadataView { offset: Offset(offset), digest };
    one.quorum_step(&mut checkers, |n| n.metadata = at(5, 77));
    two.quorum_step(&mut checkers, |n| n.metadata = at(4, 76));
    two.quorum_step(&mut checkers, |n| n.metadata = at(5, 77));
    assert!(checkers.violations().is_empty());
    two.quorum_step(&mut checkers, |n| n.metadata = at(6, 1));
    one.quorum_step(&mut checkers, |n| n.metadata = at(6, 2));
    assert_eq!(checkers.violations().len(), 1);
}

#[test]
fn a_superseded_leader_needs_only_what_was_committed_before_it() {
    for (epoch, violations) in [(1, 0), (3, 1)] {
        let mut checkers = only(Property::QuorumCommitted);
        FakeBroker::new(1).quorum_step(&mut checkers, |n| {
            n.quorum_batches = vec![batch(0, 2, 1)];
            (n.quorum.epoch, n.quorum.is_leader, n.quorum.high_watermark) =
                (LeaderEpoch(2), true, Some(Offset(1)));
        });
        FakeBroker::new(2).quorum_step(&mut checkers, |n| {
            (n.quorum.epoch, n.quorum.is_leader) = (LeaderEpoch(epoch), true)
        });
        assert_eq!(checkers.violations().len(), violations);
    }
}

#[test]
fn detects_a_leader_that_commits_only_older_epochs() {
    let judged = |high_watermark| {
        let mut checkers = only(Property::QuorumOwnEpoch);
        FakeBroker::new(1).quorum_step(&mut checkers, |n| {
            n.quorum_batches = vec![batch(0, 1, 1), batch(1, 2, 2), batch(2, 4, 3)];
            (n.quorum.epoch, n.quorum.is_leader) = (LeaderEpoch(4), true);
            n.quorum.high_watermark = Some(Offset(high_watermark));
        });
        evidence(&checkers).join("; ")
    };
    assert_eq!(judged(3), "");
    assert_eq!(
        judged(2),
        "node 1 leads epoch 4 and committed up to offset 2, but the last of those records is from epoch 2"
    );
}

#[test]
fn detects_a_commit_that_no_majority_has_flushed_and_a_forgotten_vote() {
    let mut checkers = only(Property::QuorumDurable);
    let mut nodes = [1, 2, 3].map(FakeBroker::new);
    for (node, flushed) in nodes.iter_mut().zip([2, 1, 0]) {
        node.quorum_step(&mut checkers, |n| n.quorum.voted_for = Some(NodeId(1)));
        node.quorum_recovery_point = Offset(flushed);
        node.quorum_step(&mut checkers, |n| n.quorum_batches = vec![batch(0, 0, 1), batch(1, 0, 2)]);
    }
    nodes[0].quorum.is_leader = true;
    for end in [1, 2] {
        nodes[0].quorum_step(&mut checkers, |n| n.quorum.high_watermark = Some(Offset(end)));
    }
    nodes[1].quorum_step(&mut checkers, |n| (n.quorum.epoch, n.quorum.voted_for) = (LeaderEpoch(1), None));
    nodes[2].quorum_step(&mut checkers, |n| n.quorum.voted_for = None);
    assert_eq!(
        evidence(&checkers),
        [
            "node 1 committed metadata up to offset 2, which 1 of 3 voters have flushed",
            "node 3 forgot its vote for 1 in epoch 0"
        ]
    );
}

#[test]
fn detects_a_replaced_leader_that_writes_on_without_a_majority() {
    // Nodes 1 to 5 vote, and node 6 only observes.
    for (fetchers, fails_at) in [(&[][..], Some(3)), (&[6], Some(3)), (&[2, 6], Some(5)), (&[2, 3], None)] {
        let mut checkers = only(Property::QuorumResignation);
        checkers.quorum_model.observers.insert(NodeId(6));
        for id in 2..=6 {
            FakeBroker::new(id).quorum_step(&mut checkers, |n| n.quorum.epoch = LeaderEpoch(1));
        }
        let mut one = FakeBroker::new(1);
        one.configs.push(("controller.quorum.fetch.timeout.ms", "1000"));
        one.quorum.is_leader = true;
        let found = (0..9).find(|second| {
            one.now = Time::ZERO + Span::from_secs(*second);
            for id in fetchers {
                let fetch = FetchSnapshotRequest::default().with_replica_id(BrokerId(*id));
                checkers.resignation.received(NodeId(1), &RequestKind::FetchSnapshot(fetch));
            }
            one.quorum_step(&mut checkers, |n| n.quorum_batches.push(batch(second.cast_signed(), 0, 1)));
            !checkers.violations().is_empty()
        });
        assert_eq!(found, fails_at, "{fetchers:?}");
    }
}

#[test]
fn a_node_with_a_new_disk_starts_over_once() {
    for property in [Property::QuorumMonotonic, Property::QuorumCommitted, Property::QuorumOneLeader] {
        let mut checkers = only(property);
        let mut one = FakeBroker::new(1);
        let mut vote_and_forget = |checkers: &mut crate::Checkers, candidate, destroyed| {
            one.quorum_step(checkers, |n| {
                n.quorum_batches = vec![batch(0, 1, 1)];
                (n.quorum.epoch, n.quorum.high_watermark) = (LeaderEpoch(3), Some(Offset(1)));
                n.quorum.voted_for = Some(NodeId(candidate));
            });
            checkers.metadata_destroyed(NodeId(destroyed));
            checkers.broker_down(NodeId(1), false);
            one.quorum_step(checkers, |n| (n.quorum_batches, n.quorum) = Default::default());
        };

        vote_and_forget(&mut checkers, 2, 1);
        vote_and_forget(&mut checkers, 3, 1);
        assert!(checkers.violations().is_empty(), "{property}: {:?}", evidence(&checkers));

        vote_and_forget(&mut checkers, 2, 2);
        vote_and_forget(&mut checkers, 3, 2);
        assert!(!checkers.violations().is_empty(), "{property}: another node's disk is no excuse");
    }
}
