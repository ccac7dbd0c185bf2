//! The requests of a classic member.

use bytes::{BufMut, Bytes};
use trial_node::{Rng, Span};
use trial_wire::messages::join_group_request::JoinGroupRequestProtocol;
use trial_wire::messages::leave_group_request::MemberIdentity;
use trial_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use trial_wire::messages::{
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, SyncGroupRequest,
    SyncGroupResponse,
};
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::super::walk::{Ask, Turn};
use super::scene::{Claim, Duty, Member, Scene};
use super::{any_text, ask, number, text, version};

pub(super) fn next(turn: &mut Turn<'_>, scene: &mut Scene, place: usize, claim: Claim) -> Ask {
    let rng = &mut *turn.rng;
    let member = &scene.members[place];
    let is_lazy = turn.now.mono < member.lazy_until && !member.id.is_empty();
    let duty = match rng.below(100) {
        0..3 => return leave(rng, scene, vec![claim]),
        3..13 => Duty::Join,
        13..20 => Duty::Sync,
        20..25 => Duty::Heartbeat,
        _ if is_lazy => Duty::Heartbeat,
        _ => member.duty,
    };

    if duty == Duty::Join && rng.chance(1, 6) {
        scene.members[place].topics = scene.subscription(rng);
        scene.members[place].habit = rng.next_u64();
    }
    match duty {
        Duty::Join => join(rng, scene, place, claim),
        Duty::Sync => sync(rng, scene, place, claim),
        Duty::Heartbeat => heartbeat(rng, claim),
    }
}

/// Sends a classic request in the name of a KIP-848 member.
pub(super) fn stray(rng: &mut Rng, scene: &Scene, place: usize, claim: Claim) -> Ask {
    match rng.below(4) {
        0 if !claim.id.is_empty() => join(rng, scene, place, claim),
        1 => sync(rng, scene, place, claim),
        2 => leave(rng, scene, vec![claim]),
        _ => heartbeat(rng, claim),
    }
}

fn join(rng: &mut Rng, scene: &Scene, place: usize, claim: Claim) -> Ask {
    let version = version(rng, if claim.instance.is_some() { 5 } else { 0 }, 9);
    let mut body = JoinGroupRequest::default()
        .with_group_id(claim.group.clone().into())
        .with_member_id(claim.id)
        .with_group_instance_id(claim.instance)
        .with_session_timeout_ms(*rng.pick(&[500, 900, 1_500, 2_000]))
        .with_protocol_type(scene.protocol_type.clone())
        .with_protocols(protocols(scene, &scene.members[place]));
    if version >= 1 {
        // A group that waits for a static member looks again after each timeout, which is dear if that is 0.
        let shortest = if body.group_instance_id.is_none() || rng.chance(1, 20) { 0 } else { 100 };
        body.rebalance_timeout_ms = *rng.pick(&[shortest, 200, 400, 400, 700, 700, 1_200, 2_000]);
    }

    if scene.lies(rng) {
        body.protocols[0].metadata = damaged(rng, &body.protocols[0].metadata);
    }
    if scene.lies(rng) {
        match rng.below(4) {
            0 => body.protocol_type = any_text(rng, &["", "connect", "consumer"]),
            1 => body.protocols.clear(),
            2 => body.protocols = vec![body.protocols[0].clone().with_name(text("rare"))],
            _ => body.session_timeout_ms = *rng.pick(&[-1, 499, i32::MAX]),
        }
    }
    impatient(rng, scene, ask(&claim.group, version, body))
}

/// A member that hangs up frees its lane, while its request goes on waiting at the coordinator.
fn impatient(rng: &mut Rng, scene: &Scene, ask: Ask) -> Ask {
    let hangs_up = rng.chance(if scene.members.len() > 4 { 5 } else { 1 }, 8);
    if hangs_up { Ask { timeout: Span::from_millis(rng.between(20, 150)), ..ask } } else { ask }
}

/// Returns the same assignors and subscriptions for as long as the member keeps its habit.
fn protocols(scene: &Scene, member: &Member) -> Vec<JoinGroupRequestProtocol> {
    let rng = &mut Rng::named(member.habit, "protocols");
    let names: &[&[&str]] = &[&["range"], &["range", "sticky"], &["sticky", "range"], &["sticky", "range"]];
    let version = number(rng, 0, 4) as i16;

    let mut out = Vec::new();
    out.put_i16(version);
    out.put_i32(member.topics.len() as i32);
    member.topics.iter().for_each(|topic| put_text(&mut out, topic));
    out.put_slice(rng.pick::<&[u8]>(&[b"\xff\xff\xff\xff", b"\0\0\0\0", b"\0\0\0\x02ab"]));
    if version >= 1 {
        let owned = Vec::from_iter((0..2).filter(|_| rng.chance(if member.epoch > 0 { 4 } else { 1 }, 8)));
        put_partitions(&mut out, &scene.topics[0], &owned);
    }
    if version >= 2 {
        out.put_i32(-1);
    }
    if version >= 3 {
        out.put_slice(rng.pick::<&[u8]>(&[b"\xff\xff", b"\0\0", b"\0\x01a", b"\0\x01b"]));
    }

    let metadata = Bytes::from(out);
    let protocol =
        |name| JoinGroupRequestProtocol::default().with_name(text(name)).with_metadata(metadata.clone());
    rng.pick(names).iter().copied().map(protocol).collect()
}

fn sync(rng: &mut Rng, scene: &Scene, place: usize, claim: Claim) -> Ask {
    let member = &scene.members[place];
    let version = version(rng, if claim.instance.is_some() { 3 } else { 0 }, 5);
    let mut body = SyncGroupRequest::default()
        .with_group_id(claim.group.clone().into())
        .with_member_id(claim.id)
        .with_group_instance_id(claim.instance)
        .with_generation_id(claim.epoch)
        .with_assignments(assignments(rng, scene, &member.followers));

    if version >= 5 {
        let mut told = |truth: Option<StrBytes>| match scene.lies(rng) || scene.lies(rng) {
            true => rng.chance(2, 3).then(|| text("rare")),
            false => truth.or(Some(text("range"))),
        };
        body.protocol_type = told(Some(scene.protocol_type.clone()));
        body.protocol_name = told(member.protocol.clone());
    }
    impatient(rng, scene, ask(&claim.group, version, body))
}

/// Deals out the first partitions of the walk's topic. A member with none may be left out.
fn assignments(rng: &mut Rng, scene: &Scene, members: &[StrBytes]) -> Vec<SyncGroupRequestAssignment> {
    let owners = [(); 2].map(|()| rng.below(members.len() as u64 + 1) as usize);
    let mut assignments = Vec::new();
    for (place, id) in members.iter().enumerate() {
        let indexes =
            Vec::from_iter((0..).zip(owners).filter(|(_, owner)| *owner == place).map(|(index, _)| index));
        let mut out = vec![0, rng.below(4) as u8];
        put_partitions(&mut out, &scene.topics[0], &indexes);
        out.put_i32(-1);

        let bytes = if scene.lies(rng) { damaged(rng, &out) } else { out.into() };
        if !indexes.is_empty() || rng.chance(2, 3) {
            assignments.push(
                SyncGroupRequestAssignment::default().with_member_id(id.clone()).with_assignment(bytes),
            );
        }
    }
    assignments
}

fn heartbeat(rng: &mut Rng, claim: Claim) -> Ask {
    let version = version(rng, if claim.instance.is_some() { 3 } else { 0 }, 4);
    let body = HeartbeatRequest::default()
        .with_group_id(claim.group.clone().into())
        .with_member_id(claim.id)
        .with_group_instance_id(claim.instance)
        .with_generation_id(claim.epoch);
    ask(&claim.group, version, body)
}

pub(super) fn leave(rng: &mut Rng, scene: &Scene, mut leaving: Vec<Claim>) -> Ask {
    let group = leaving[0].group.clone();
    let version = version(rng, if leaving.len() > 1 { 3 } else { 0 }, 5);
    let body = LeaveGroupRequest::default().with_group_id(group.clone().into());
    if version < 3 {
        return ask(&group, version, body.with_member_id(leaving.remove(0).id));
    }

    let members = leaving.into_iter().map(|claim| {
        let by_instance = (claim.instance.is_some() && rng.chance(1, 2)) || scene.lies(rng);
        let id = if by_instance { StrBytes::new() } else { claim.id };
        MemberIdentity::default().with_member_id(id).with_group_instance_id(claim.instance)
    });
    ask(&group, version, body.with_members(members.collect()))
}

/// Takes an answer, and returns its error code.
pub(super) fn joined(member: &mut Member, answer: &JoinGroupResponse) -> i16 {
    if answer.error_code == 0 || answer.error_code == ErrorCode::MemberIdRequired.code() {
        member.id = answer.member_id.clone();
    }
    if answer.error_code == 0 {
        member.is_classic = true;
        member.duty = Duty::Sync;
        member.enter(answer.generation_id);
        member.protocol = answer.protocol_name.clone();
        member.followers = answer.members.iter().map(|it| it.member_id.clone()).collect();
    }
    answer.error_code
}

/// Takes an answer, and returns its error code.
pub(super) fn synced(member: &mut Member, answer: &SyncGroupResponse) -> i16 {
    if answer.error_code == 0 {
        member.duty = Duty::Heartbeat;
    }
    answer.error_code
}

/// Cuts the bytes short, or gives them a negative version or a count that they cannot hold.
fn damaged(rng: &mut Rng, bytes: &[u8]) -> Bytes {
    let mut bytes = bytes.to_vec();
    match rng.below(5) {
        0 => bytes[0] = 0xff,
        1 => bytes[4] = 0x7f,
        2 | 3 => bytes.truncate(bytes.len() - 1),
        _ => bytes.truncate(rng.below(bytes.len() as u64) as usize),
    }
    bytes.into()
}

fn put_partitions(out: &mut Vec<u8>, topic: &TopicName, indexes: &[i32]) {
    out.put_i32(1);
    put_text(out, topic);
    out.put_i32(indexes.len() as i32);
    indexes.iter().for_each(|index| out.put_i32(*index));
}

fn put_text(out: &mut Vec<u8>, text: &str) {
    out.put_i16(text.len() as i16);
    out.put_slice(text.as_bytes());
}
