use trial_metadata::MetadataRecord::NoOp;

use super::*;

/// Lets server 3 answer a candidate.
fn vote(stage: &mut Stage, (candidate, epoch): (i32, i32), is_pre_vote: bool, is_granted: bool) {
    let asked = vote_request::PartitionData::default()
        .with_replica_id(BrokerId(candidate))
        .with_pre_vote(is_pre_vote);
    let asked = vote_request::TopicData::default().with_partitions(vec![asked]);
    let answer =
        vote_response::PartitionData::default().with_leader_epoch(epoch).with_vote_granted(is_granted);
    let answer = vote_response::TopicData::default().with_partitions(vec![answer]);
    stage.call(
        (candidate, 3),
        2,
        VoteRequest::default().with_topics(vec![asked]),
        VoteResponse::default().with_topics(vec![answer]),
    );
}

#[test]
fn an_epoch_has_two_leaders() {
    fires(Property::QuorumOneLeader, |stage, is_wrong| {
        stage.store_election(2, if is_wrong { 1 } else { 2 }, 2)
    });
}

#[test]
fn a_voter_votes_twice() {
    fires(Property::QuorumOneLeader, |stage, is_wrong| {
        stage.store_election(3, 2, -1);
        vote(stage, (1, 2), false, true);
        vote(stage, (2, 2), !is_wrong, true);
    });
}

#[test]
fn a_vote_is_not_stored() {
    fires(Property::QuorumDurable, |stage, is_wrong| {
        stage.store_election(3, 2, -1);
        vote(stage, (1, 2), false, is_wrong);
        stage.restart(3);
    });
}

#[test]
fn a_follower_fetches_before_it_has_synced() {
    fires(Property::QuorumDurable, |stage, is_wrong| {
        stage.append_metadata(&[1, 2], 1, &NoOp);
        stage.sync_metadata(if is_wrong { &[1] } else { &[1, 2] });
        stage.fetch((2, 1), METADATA, -1);
    });
}

#[test]
fn an_epoch_goes_back() {
    fires(Property::QuorumMonotonic, |stage, is_wrong| {
        stage.store_election(2, if is_wrong { 0 } else { 2 }, -1)
    });
}

#[test]
fn committed_metadata_is_truncated() {
    fires(Property::QuorumCommitted, |stage, is_wrong| {
        if !is_wrong {
            stage.append_metadata(&[2], 1, &NoOp);
        }
        stage.drop_last_batch(2, METADATA);
    });
}

#[test]
fn a_leader_commits_a_record_of_its_predecessor_alone() {
    fires(Property::QuorumOwnEpoch, |stage, is_wrong| {
        let end = stage.append_metadata(&ALL, 1, &NoOp);
        stage.sync_metadata(&ALL);
        ALL.into_iter().for_each(|node| stage.store_election(node, 2, 2));
        stage.fetch((3, 2), METADATA, if is_wrong { end } else { -1 });
    });
}

#[test]
fn a_voter_deserts_a_leader_that_it_hears() {
    fires(Property::QuorumPreVote, |stage, is_wrong| {
        if !is_wrong {
            stage.call((1, 3), 1, EndQuorumEpochRequest::default(), EndQuorumEpochResponse::default());
        }
        vote(stage, (2, 1), true, true);
    });
}

#[test]
fn a_replaced_leader_writes_on() {
    fires(Property::QuorumResignation, |stage, is_wrong| {
        stage.store_election(2, 2, 2);
        stage.append_metadata(&[1], 1, &NoOp);
        stage.judges.now += Span::from_secs(if is_wrong { 5 } else { 3 });
        stage.append_metadata(&[1], 1, &NoOp);
    });
}

#[test]
fn only_a_start_on_a_full_disk_explains_an_empty_log() {
    for (is_full, restarts) in [(true, true), (true, false), (false, true)] {
        let mut stage = Stage::new();
        let shadow = stage.shadows.get_mut(&2).unwrap();
        shadow.bugs.is_disk_full = is_full;
        if restarts {
            shadow.restart().unwrap();
        }

        fs::write(stage.path(2, METADATA, "0.log"), "").unwrap();
        stage.touched(2, METADATA, FileChange::Shortened);
        stage.restart(2);
        assert_eq!(stage.shadows[&2].bugs.damage.len(), usize::from(is_full && restarts));
    }
}
