//! Tests that the quorum's rules accept what is due and object to what is not.

use trial_node::{Endpoint, LeaderEpoch};
use trial_raft::OffsetAndEpoch;
use trial_raft::inspect::Peer;
use trial_wire::{ApiKey, ErrorCode, StrBytes};

use super::messages::Content;
use super::*;

const OWN: NodeId = NodeId(1);
const EPOCH: LeaderEpoch = LeaderEpoch(3);

fn at(ms: u64) -> Time {
    Time::ZERO + Span::from_millis(ms)
}

fn end(offset: i64, epoch: i32) -> OffsetAndEpoch {
    OffsetAndEpoch::new(Offset(offset), LeaderEpoch(epoch))
}

/// Five voters, and a log with epoch 1 up to offset 4 and epoch 2 up to offset 10.
fn world() -> (RaftConfig, Log) {
    let voters = (1..=5).map(|id| (NodeId(id), Endpoint::new(StrBytes::new(), 9093)));
    let mut log = Log::default();
    log.epochs = vec![end(4, 1), end(10, 2)];
    (RaftConfig::new(OWN, StrBytes::new(), voters.collect()), log)
}

fn unattached((config, log): &(RaftConfig, Log)) -> Model<'_> {
    let peers = (2..=5).map(|id| Peer { id: NodeId(id), in_flight: None, paused_until: Time::ZERO });
    let member = Member {
        epoch: EPOCH,
        leader: None,
        voted: None,
        role: Role::Unattached { deadline: Some(at(500)) },
        peers: peers.collect(),
        high_watermark: None,
        log_end: Offset(10),
        shutting_down: false,
    };
    Model { config, now: Now::default(), log, member, drawn: at(1_500) }
}

fn fetch(replica: i32, end: OffsetAndEpoch) -> Fetch {
    Fetch { replica: NodeId(replica), epoch: EPOCH, end, high_watermark: -1, max_wait_ms: 500, max_bytes: 1 }
}

#[test]
fn a_voter_votes_once_and_only_for_a_log_as_long_as_its_own() {
    let world = world();
    let mut model = unattached(&world);
    let forgetful = model.member.clone();
    let mut vote = |candidate, end| {
        let ask = Ask::Vote { candidate: NodeId(candidate), epoch: EPOCH, end, pre_vote: false, to: OWN };
        model.serve(2, &ask).map(|reply| (reply.error, reply.content)).unwrap()
    };

    assert_eq!(vote(2, end(9, 2)), (None, Content::Nothing));
    assert_eq!(vote(9, end(10, 2)), (Some(ErrorCode::InconsistentVoterSet), Content::Nothing));
    assert_eq!(vote(3, end(10, 2)), (None, Content::Granted));
    assert_eq!(vote(4, end(11, 2)), (None, Content::Nothing));
    assert!(difference(&forgetful, &model.member).is_some());
}

#[test]
fn one_voter_that_fetches_twice_is_no_majority_of_five() {
    let world = world();
    let mut model = unattached(&world);
    model.lead();
    for replica in [2, 2] {
        model.now.mono += Span::from_secs(1);
        assert_eq!(model.serve(18, &Ask::Fetch(fetch(replica, end(10, 2)))), None);
    }

    model.now.mono = at(3_000);
    model.drawn = at(4_500);
    model.catch_up();
    assert!(matches!(&model.member.role, Role::Resigned { preferred, .. } if preferred[0] == NodeId(2)));
}

#[test]
fn a_follower_that_hears_nothing_asks_everyone_for_a_pre_vote() {
    let world = world();
    let mut model = unattached(&world);
    model.follow(NodeId(2));
    let asleep = model.member.clone();

    model.now.mono = at(2_000);
    model.drawn = at(4_500);
    model.catch_up();
    model.send(&asleep);
    assert!(model.member.peers.iter().all(|peer| peer.in_flight.is_some_and(|it| it.api == ApiKey::Vote)));
    assert_eq!(model.member.epoch, EPOCH);
    assert!(difference(&asleep, &model.member).is_some());
}

#[test]
fn a_fetch_waits_for_news_and_no_longer() {
    let (config, mut log) = world();
    log.epochs.push(end(11, 3));
    let world = (config, log);
    let mut model = unattached(&world);
    model.lead();
    let mut leader = model.member;
    let accept = |end| AcceptedFetch::new(fetch(2, end), at(500), &leader, &world.1);
    let mut waiting = accept(end(11, 3));
    let empty =
        Reply { content: Content::Records { batches: Vec::new(), high_watermark: -1 }, ..Reply::default() };

    assert_eq!(waiting.held(&leader, Some(at(499))), None);
    assert_eq!(waiting.answered(&empty, &leader, at(500)), None);
    assert!(waiting.answered(&empty, &leader, at(499)).is_some());
    assert!(waiting.held(&leader, Some(at(500))).is_some());
    assert!(accept(end(5, 1)).answered(&empty, &leader, at(500)).is_some(), "the logs diverge");

    leader.log_end += 1;
    assert!(waiting.held(&leader, None).is_some());
}

#[test]
fn a_restarted_leader_must_not_lead_its_epoch_again() {
    let world = world();
    let mut model = unattached(&world);
    model.lead();
    assert!(judge_start(&world.0, Time::ZERO, &model.member).is_some());

    model.resign();
    assert_eq!(judge_start(&world.0, Time::ZERO, &model.member), None);
}
