use trial_kit::response;
use trial_node::Node;
use trial_unit_test_rig::Rig;
use trial_wire::messages::join_group_request::JoinGroupRequestProtocol;
use trial_wire::messages::{GroupId, JoinGroupRequest, SyncGroupRequest};

use super::*;

#[derive(Clone)]
struct Host {
    positioner: Positioner,
    outcome: Poll<Positioning>,
}

impl Node for Host {
    type Config = Positioner;

    fn open(positioner: Positioner, _: &mut Io<'_>, _: Now) -> Result<Host, OpenError> {
        Ok(Host { positioner, outcome: Poll::Pending })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        if self.outcome.is_pending() {
            self.outcome = self.positioner.step(now, Some(input), io).map(Result::unwrap);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.positioner.poll_timeout().filter(|_| self.outcome.is_pending())
    }
}

/// Starts a cluster in which the group `billing` stands at an offset of `orders`.
fn cluster(committed: i64) -> Rig {
    let mut rig = Rig::new();
    rig.create_topic("orders", 1, &[]);
    rig.produce("orders", &["a", "b"]);
    rig.commit("billing", "orders", committed);
    rig
}

/// Returns the outcome and the group's offset.
fn position(rig: &mut Rig, source: Source) -> (Positioning, i64) {
    let positioner = Positioner {
        inspector: Inspector::new(&Access::to(rig)).unwrap(),
        group: "billing".into(),
        topics: vec!["orders".into()],
        source,
        offsets: PartitionOffsets::new(),
        committing: None,
        refused_at: None,
        marker: "positioned".into(),
    };
    rig.start::<Host>("consumer", &[], positioner);
    rig.until("the positioner", |rig| rig.node::<Host>("consumer").outcome.is_ready());

    let Poll::Ready(outcome) = rig.node::<Host>("consumer").outcome else { unreachable!() };
    (outcome, rig.committed("billing", "orders").unwrap())
}

/// Gives the group a member that stays until its session expires.
fn join(rig: &mut Rig, session_timeout_ms: i32) {
    let group = GroupId("billing".into());
    let join = JoinGroupRequest::default()
        .with_group_id(group.clone())
        .with_session_timeout_ms(session_timeout_ms)
        .with_rebalance_timeout_ms(session_timeout_ms)
        .with_protocol_type("consumer".into())
        .with_protocols(vec![JoinGroupRequestProtocol::default().with_name("range".into())]);
    let joined = response!(JoinGroup, rig.exchange(3, join.into()));

    let sync = SyncGroupRequest::default()
        .with_group_id(group)
        .with_member_id(joined.member_id)
        .with_generation_id(joined.generation_id);
    assert_eq!(response!(SyncGroup, rig.exchange(3, sync.into())).error_code, 0);
}

#[test]
fn a_rewind_goes_back_to_the_first_record_since_its_time() {
    let mut rig = cluster(4);
    let since = rig.now().wall_ms;
    rig.produce("orders", &["c", "d"]);
    assert_eq!(position(&mut rig, Source::Timestamp(since)), (Positioning::Done, 2));
}

#[test]
fn the_last_checkpoint_of_the_group_moves_it_forward_only() {
    for (committed, expected) in [(1, 7), (8, 8)] {
        let mut rig = cluster(committed);
        rig.create_topic("checkpoints", 1, &[]);
        for (group, topic, offset) in [
            ("billing", "orders", 5),
            ("billing", "orders", 7),
            ("audit", "orders", 9),
            ("billing", "gone", 9),
        ] {
            let checkpoint = Checkpoint {
                group: group.into(),
                partition: TopicPartition::new(topic, 0),
                upstream: Offset(100),
                downstream: Offset(offset),
                metadata: String::new(),
            };
            rig.produce_record("checkpoints", 0, Some(&checkpoint.key()), Some(&checkpoint.value()));
        }

        assert_eq!(
            position(&mut rig, Source::Checkpoints("checkpoints".into())),
            (Positioning::Done, expected)
        );
    }
}

#[test]
fn it_waits_for_an_earlier_member_to_expire_but_not_forever() {
    for (session_timeout_ms, expected) in
        [(10_000, (Positioning::Done, 2)), (100_000, (Positioning::GroupHasMembers, 0))]
    {
        let mut rig = cluster(0);
        join(&mut rig, session_timeout_ms);
        let after_all_records = Source::Timestamp(rig.now().wall_ms);
        assert_eq!(position(&mut rig, after_all_records), expected);
    }
}

#[test]
fn a_rewind_does_not_undo_the_work_of_members() {
    let mut rig = cluster(2);
    join(&mut rig, 10_000);
    assert_eq!(position(&mut rig, Source::Timestamp(0)), (Positioning::Done, 2));
}
