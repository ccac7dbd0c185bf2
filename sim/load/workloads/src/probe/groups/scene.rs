//! One group of the walk, and what its members remember.

use trial_node::{Rng, Span, Time};
use trial_wire::{ErrorCode, ResponseKind, StrBytes, TopicName, Uuid};

use super::super::walk::{Ask, Turn};
use super::{any_text, classic, consumer, number, offsets, text};

/// Groups that no scene uses any more are left to expire.
const GROUPS_MAX: u64 = 6;
/// More than the smallest size limit that a nemesis draws.
const CROWD: usize = 8;

#[derive(Clone, Debug)]
pub(super) struct Scene {
    number: u64,
    group_number: u64,
    pub group: StrBytes,
    pub ends: Time,
    pub pause_ms_max: u64,
    /// The chance of each single lie, in percent.
    lies: u64,
    pub protocol_type: StrBytes,
    /// The share of new processes that use KIP-848, in percent.
    modern: u64,
    /// The share of full heartbeats that have a regex, in percent.
    pub regexes: u64,
    /// The walk's topic, one that comes and goes, one of Kafka's, and one that never exists.
    pub topics: [TopicName; 4],
    pub members: Vec<Member>,
}

/// A member's view of itself.
#[derive(Clone, Debug, Default)]
pub(super) struct Member {
    pub is_classic: bool,
    pub id: StrBytes,
    pub instance: Option<StrBytes>,
    pub epoch: i32,
    pub previous_epoch: i32,
    pub duty: Duty,
    pub topics: Vec<TopicName>,
    /// The seed of a classic member's assignors and metadata.
    pub habit: u64,
    /// The assignor of a classic member's generation.
    pub protocol: Option<StrBytes>,
    /// The members for which it must assign.
    pub followers: Vec<StrBytes>,
    pub assigned: Vec<(Uuid, Vec<i32>)>,
    /// The partitions that it says it reads, which follow `assigned` late.
    pub owned: Vec<(Uuid, Vec<i32>)>,
    /// It sends heartbeats, but neglects its other duties until then.
    pub lazy_until: Time,
    quiet_until: Time,
    confirmed_at: Option<Time>,
    has_asked: bool,
    is_asking: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Duty {
    #[default]
    Join,
    Sync,
    Heartbeat,
}

/// The sender that a request names.
pub(super) struct Claim {
    pub group: StrBytes,
    pub id: StrBytes,
    pub instance: Option<StrBytes>,
    pub epoch: i32,
}

/// Links an answer to its member.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ticket {
    scene: u64,
    member: usize,
    /// A member learns nothing from the refusal of a lie.
    is_honest: bool,
}

impl Scene {
    pub fn draw(turn: &mut Turn<'_>, last: Option<&Scene>) -> Scene {
        let topic = &turn.topic.name;
        let rng = &mut *turn.rng;
        let group_number = last.map_or(0, |last| (last.group_number + rng.below(2)).min(GROUPS_MAX));
        let named = |suffix: &str| StrBytes::from_string(format!("{}-{suffix}", topic.0));
        let is_crowd = rng.chance(1, 6);
        let modern = *rng.pick(&[0, 0, 100, 100, 30, 50, 50]);

        let mut scene = Scene {
            number: last.map_or(0, |last| last.number + 1),
            group_number,
            group: named(&format!("group-{group_number}")),
            ends: turn.now.mono + Span::from_millis(rng.between(2_000, 7_000)),
            pause_ms_max: *rng.pick(&[100, 250, 250, 500]),
            lies: *rng.pick(&[1, 4, 4, 10]),
            protocol_type: text(if modern < 50 && rng.chance(1, 5) { "connect" } else { "consumer" }),
            modern,
            regexes: *rng.pick(&[0, 15, 70]),
            topics: [
                topic.clone(),
                named("brief").into(),
                text("__consumer_offsets").into(),
                named("missing").into(),
            ],
            members: Vec::new(),
        };
        for place in 0..if is_crowd { CROWD } else { rng.between(1, 4) as usize } {
            let instance = rng.chance(1, 3).then(|| format!("instance-{place}").into());
            let member = scene.start(rng, instance);
            scene.members.push(member);
        }
        scene
    }

    /// Draws a process that has just started.
    fn start(&self, rng: &mut Rng, instance: Option<StrBytes>) -> Member {
        let is_classic = !rng.chance(self.modern, 100);
        let id = if is_classic || rng.chance(1, 6) { StrBytes::new() } else { consumer::new_id(rng) };
        Member {
            is_classic,
            id,
            instance,
            topics: self.subscription(rng),
            habit: rng.next_u64(),
            ..Member::default()
        }
    }

    pub fn subscription(&self, rng: &mut Rng) -> Vec<TopicName> {
        let chances = [85, 35, 35, 10];
        self.topics
            .iter()
            .zip(chances)
            .filter(|(_, chance)| rng.chance(*chance, 100))
            .map(|(it, _)| it.clone())
            .collect()
    }

    pub fn lies(&self, rng: &mut Rng) -> bool {
        rng.chance(self.lies, 100)
    }

    /// Lets a member act, if one is free.
    pub fn next(&mut self, turn: &mut Turn<'_>) -> Option<(Ticket, Ask)> {
        let now = turn.now.mono;
        let rng = &mut *turn.rng;
        let free =
            Vec::from_iter((0..self.members.len()).filter(|place| self.may_act(&self.members[*place], now)));
        let place = *free.get(rng.below(free.len().max(1) as u64) as usize)?;

        let later = now + Span::from_millis(rng.between(300, 2_500));
        match rng.below(100) {
            0..2 => self.members[place] = self.start(rng, self.members[place].instance.clone()),
            2..4 => self.members[place].quiet_until = later,
            4..8 => self.members[place].lazy_until = later,
            8..13
                if self.members[place].instance.is_some() && self.members[place].duty == Duty::Heartbeat =>
            {
                self.members[place] = self.start(rng, self.members[place].instance.clone());
            }
            _ => {}
        }

        let claim = self.claim(rng, place);
        let member = &self.members[place];
        let is_honest = (&claim.group, &claim.id, &claim.instance, claim.epoch)
            == (&self.group, &member.id, &member.instance, member.epoch);
        let ask = match rng.below(100) {
            0..10 => offsets::commit(rng, self, claim),
            10..13 => offsets::fetch(rng, self, claim),
            13..15 if !member.is_classic => classic::stray(rng, self, place, claim),
            13..15 if member.epoch > 0 => consumer::next(turn, self, place, claim),
            _ if member.is_classic => classic::next(turn, self, place, claim),
            _ => consumer::next(turn, self, place, claim),
        };

        self.members[place].is_asking = true;
        self.members[place].has_asked = true;
        Some((Ticket { scene: self.number, member: place, is_honest }, ask))
    }

    /// An upgrade during a classic group's first rebalance is a known fault of Kafka, which would excuse others' stalls.
    fn may_act(&self, member: &Member, now: Time) -> bool {
        let is_in = |it: &Member| it.confirmed_at.is_some_and(|at| now.since(at) < Span::from_millis(400));
        let is_forming =
            || self.members.iter().any(|it| it.is_classic && it.has_asked) && !self.members.iter().any(is_in);
        let would_upgrade =
            !member.is_classic && member.duty == Duty::Join && self.protocol_type.as_str() == "consumer";
        !member.is_asking && member.quiet_until <= now && !(would_upgrade && is_forming())
    }

    /// Draws what a member says about itself.
    pub fn claim(&self, rng: &mut Rng, place: usize) -> Claim {
        let Member { id, instance, epoch, previous_epoch, .. } = &self.members[place];
        let other = rng.pick(&self.members);
        let mut claim =
            Claim { group: self.group.clone(), id: id.clone(), instance: instance.clone(), epoch: *epoch };

        if self.lies(rng) {
            claim.id = if rng.chance(1, 2) { other.id.clone() } else { any_text(rng, &["", "stranger"]) };
        }
        if self.lies(rng) {
            claim.instance = rng.pick(&[None, other.instance.clone(), Some(text("stranger"))]).clone();
        }
        if self.lies(rng) || self.lies(rng) {
            let any = number(rng, -3, 1);
            claim.epoch = *rng.pick(&[epoch - 1, epoch + 1, *previous_epoch, *previous_epoch, any]);
        }
        if self.lies(rng) && rng.chance(1, 4) {
            claim.group = if rng.chance(1, 2) { StrBytes::new() } else { self.topics[3].0.clone() };
        }
        claim
    }

    /// Returns a group of this scene or an earlier one, or one that does not exist.
    pub fn any_group(&self, rng: &mut Rng) -> StrBytes {
        match rng.below(12) {
            0 => StrBytes::new(),
            1..5 => format!("{}-group-{}", self.topics[0].0, rng.below(self.group_number + 2)).into(),
            _ => self.group.clone(),
        }
    }

    pub fn answered(&mut self, turn: &mut Turn<'_>, ticket: Ticket, answer: Option<&ResponseKind>) {
        if ticket.scene != self.number {
            return;
        }
        let member = &mut self.members[ticket.member];
        member.is_asking = false;

        let code = match answer {
            Some(ResponseKind::JoinGroup(it)) => classic::joined(member, it),
            Some(ResponseKind::SyncGroup(it)) => classic::synced(member, it),
            Some(ResponseKind::Heartbeat(it)) => it.error_code,
            Some(ResponseKind::ConsumerGroupHeartbeat(it)) => consumer::answered(member, it),
            _ => return,
        };
        if code == 0 && member.duty != Duty::Join {
            member.confirmed_at = Some(turn.now.mono);
        }

        use ErrorCode::*;
        match ErrorCode::try_from_code(code).filter(|_| ticket.is_honest) {
            Some(RebalanceInProgress | IllegalGeneration) => member.duty = Duty::Join,
            Some(FencedMemberEpoch) => member.start_over(),
            Some(UnknownMemberId | FencedInstanceId | GroupIdNotFound | UnreleasedInstanceId) => {
                let instance = member.instance.take();
                self.members[ticket.member] = self.start(turn.rng, instance);
            }
            _ => {}
        }
    }
}

impl Member {
    pub fn enter(&mut self, epoch: i32) {
        if epoch != self.epoch {
            self.previous_epoch = std::mem::replace(&mut self.epoch, epoch);
        }
    }

    pub fn start_over(&mut self) {
        self.duty = Duty::Join;
        self.enter(0);
        self.assigned.clear();
        self.owned.clear();
    }
}
