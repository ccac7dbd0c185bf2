//! The heartbeats of a KIP-848 member.

use trial_node::Rng;
use trial_wire::StrBytes;
use trial_wire::messages::consumer_group_heartbeat_request::TopicPartitions;
use trial_wire::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};

use super::super::walk::{Ask, Turn};
use super::scene::{Claim, Duty, Member, Scene};
use super::{any_text, ask, text};

pub(super) fn new_id(rng: &mut Rng) -> StrBytes {
    format!("member-{:04x}", rng.below(1 << 16)).into()
}

pub(super) fn next(turn: &mut Turn<'_>, scene: &mut Scene, place: usize, claim: Claim) -> Ask {
    let rng = &mut *turn.rng;
    let changes_topics = rng.chance(1, 12);
    if changes_topics {
        scene.members[place].topics = scene.subscription(rng);
    }
    let member = &mut scene.members[place];
    if member.lazy_until <= turn.now.mono && rng.chance(2, 3) {
        member.owned = member.assigned.clone();
    }

    let member = &scene.members[place];
    let epoch = match rng.below(100) {
        0..3 => -1,
        3..9 if claim.instance.is_some() => -2,
        // Kafka fences a static member that joins twice, and each time is reported as its fault.
        9..12 if claim.instance.is_none() || rng.chance(1, 8) => 0,
        _ => claim.epoch,
    };
    let version = if claim.id.is_empty() { i16::from(scene.lies(rng)) } else { i16::from(rng.chance(7, 8)) };
    let mut body = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(claim.group.clone().into())
        .with_member_id(claim.id)
        .with_member_epoch(epoch)
        .with_instance_id(claim.instance.filter(|_| epoch <= 0 || rng.chance(3, 4)));

    let is_full = epoch == 0 || rng.chance(1, 8);
    let by_regex = version >= 1 && rng.chance(scene.regexes, if is_full { 100 } else { 1_000 });
    if by_regex {
        body.subscribed_topic_regex = Some(regex(rng, scene));
    }
    if changes_topics || (is_full && !(by_regex && rng.chance(1, 2))) {
        body.subscribed_topic_names = Some(member.topics.clone());
    }
    if is_full || rng.chance(1, 8) {
        body.rebalance_timeout_ms = *rng.pick(&[150, 400, 800, 2_500]);
    }
    if is_full || rng.chance(2, 3) {
        let owned = member.owned.iter().filter(|_| epoch != 0);
        let topic = |(id, indexes): &(_, Vec<i32>)| {
            TopicPartitions::default().with_topic_id(*id).with_partitions(indexes.clone())
        };
        body.topic_partitions = Some(owned.map(topic).collect());
    }
    if rng.chance(1, if is_full { 2 } else { 20 }) {
        body.server_assignor = Some(any_text(rng, &["uniform", "range"]));
        body.rack_id = rng.chance(1, 2).then(|| any_text(rng, &["a", "b"]));
    }

    if scene.lies(rng) || (epoch == 0 && scene.lies(rng)) {
        spoil(rng, &mut body);
    }
    ask(&claim.group, version, body)
}

fn regex(rng: &mut Rng, scene: &Scene) -> StrBytes {
    let topic = &scene.topics[0].0;
    match rng.below(8) {
        0 => any_text(rng, &["(", "a)(b"]),
        1 => StrBytes::new(),
        2 => topic.clone(),
        3 => text("[a-z]+s"),
        _ => format!("{topic}[-a-z]*").into(),
    }
}

fn spoil(rng: &mut Rng, body: &mut ConsumerGroupHeartbeatRequest) {
    match rng.below(9) {
        0 => body.instance_id = Some(any_text(rng, &["", " "])),
        1 => body.rack_id = Some(any_text(rng, &["", " "])),
        2 => body.rebalance_timeout_ms = -1,
        3 => body.topic_partitions = None,
        4 => body.topic_partitions = Some(vec![TopicPartitions::default().with_partitions(vec![0])]),
        5 => body.subscribed_topic_names = None,
        6 => body.server_assignor = Some(text("rare")),
        7 => body.member_epoch = -3,
        _ => (body.member_epoch, body.instance_id) = (-2, None),
    }
}

/// Takes an answer, and returns its error code.
pub(super) fn answered(member: &mut Member, answer: &ConsumerGroupHeartbeatResponse) -> i16 {
    if answer.error_code != 0 {
        return answer.error_code;
    }

    member.id = answer.member_id.clone().unwrap_or_default();
    if answer.member_epoch < 0 {
        member.start_over();
        // The next process has another id, or by chance the same.
        if !member.habit.is_multiple_of(4) {
            member.id = new_id(&mut Rng::named(member.habit, &member.id));
        }
        return 0;
    }

    member.duty = Duty::Heartbeat;
    member.enter(answer.member_epoch);
    if let Some(assignment) = &answer.assignment {
        member.assigned =
            assignment.topic_partitions.iter().map(|it| (it.topic_id, it.partitions.clone())).collect();
    }
    0
}
