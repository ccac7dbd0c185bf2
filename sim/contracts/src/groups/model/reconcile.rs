//! The three epochs of KIP-848: that of the group, that of its target assignment, and that of each member.

use regex::Regex;
use trial_coordinator::group::inspect::{ConsumerFacts, ConsumerMemberFacts, GroupFacts, Progress, Standing};
use trial_node::{KafkaVersion, TopicIdPartition};
use trial_sorted::SortedSet;
use trial_wire::{ErrorCode, StrBytes, TopicName};

use super::{Model, assignment};
use crate::groups::answer::Partitions;

/// The relation of a request's sender to the group.
pub(super) enum Arrival {
    New,
    Known,
    /// It takes the place of the static member with this id.
    Successor(StrBytes),
}

/// A member as its request describes it.
pub(super) struct Update<'a> {
    pub id: &'a StrBytes,
    pub arrival: Arrival,
    pub member: ConsumerMemberFacts,
    /// The partitions that it says it reads.
    pub owned: Option<&'a Partitions>,
    /// False for a classic member, which leaves that to those who subscribe by regex.
    pub resolves_regexes: bool,
}

impl Arrival {
    /// Returns the member as it was before its request. A successor inherits partitions, but no epoch.
    pub fn member(&self, group: &ConsumerFacts, id: &StrBytes) -> ConsumerMemberFacts {
        let standing = Standing { previous_epoch: -1, ..Standing::default() };
        match self {
            Arrival::New => {
                ConsumerMemberFacts { rebalance_timeout_ms: -1, standing, ..ConsumerMemberFacts::default() }
            }
            Arrival::Known => group.members[id].clone(),
            Arrival::Successor(old) => {
                let old = group.members[old].clone();
                let Standing { assigned, mut since, .. } = old.standing;
                since.retain(|partition, _| assigned.contains(partition));
                ConsumerMemberFacts { standing: Standing { assigned, since, ..standing }, ..old }
            }
        }
    }
}

impl Model<'_> {
    /// Returns the group after a member's request.
    pub(super) fn advance(
        &mut self,
        group_id: &StrBytes,
        group: &ConsumerFacts,
        update: Update<'_>,
    ) -> Result<ConsumerFacts, ErrorCode> {
        let Update { id, arrival, member, owned, resolves_regexes } = update;
        let before = match &arrival {
            Arrival::New => None,
            Arrival::Known => group.members.get(id),
            Arrival::Successor(old) => group.members.get(old),
        };
        let is_news = before.is_none_or(|it| (&it.topics, &it.regex) != (&member.topics, &member.regex));

        let mut next = group.clone();
        if let Arrival::Successor(old) = &arrival {
            next.members.remove(old);
            let target = next.targets.remove(old).unwrap_or_default();
            next.targets.insert(id.clone(), target);
        }
        next.members.insert(id.clone(), member);
        if resolves_regexes {
            self.resolve_regexes(&mut next)?;
        }
        self.refresh_topics(&mut next);

        if is_news || next.topics != group.topics || next.regexes != group.regexes {
            next.epoch += 1;
        }
        if next.epoch > next.target_epoch && self.has_waited(group_id, group) {
            self.retarget(group_id, &mut next);
        }

        // An outdated target gives a member nothing of a topic that it has dropped.
        let member = &next.members[id];
        let is_wanted = |it: &&TopicIdPartition| {
            let mut topics = next.topics.iter().filter(|(_, (id, _))| *id == it.topic_id);
            next.epoch <= next.target_epoch
                || topics.any(|(name, _)| assignment::subscribes(&next, member, name))
        };
        let target = next.targets.get(id).into_iter().flatten().filter(is_wanted).copied().collect();
        let wanted = member.standing.assigned.iter().filter(is_wanted).copied().collect();

        let standing = &mut next.members.get_mut(id).expect("it was just inserted").standing;
        let before = standing.clone();
        if !reconcile(self.is_from(KafkaVersion::V4_2), standing, (next.target_epoch, &target), owned, group)
            && is_news
        {
            keep_only(standing, wanted, owned);
        }
        if self.is_from(KafkaVersion::V4_3) {
            date(standing, &before);
        }
        Ok(next)
    }

    /// Returns true if the group's assignment interval has passed (KIP-1263).
    pub(super) fn has_waited(&self, group_id: &StrBytes, group: &ConsumerFacts) -> bool {
        let own = self.around.metadata.group_value(group_id, "consumer.assignment.interval.ms");
        let default = self.around.config.group_consumer_assignment_interval.as_millis().cast_signed();
        let interval_ms = own.and_then(|text| text.parse().ok()).unwrap_or(default);
        let waited_ms = self.around.now.wall_ms - group.target_timestamp_ms;
        group.target_timestamp_ms == 0 || interval_ms == 0 || waited_ms >= interval_ms
    }

    /// Drops the regexes that nobody uses, and looks up the subscribed topics.
    pub(super) fn refresh_topics(&self, group: &mut ConsumerFacts) {
        let members = &group.members;
        group.regexes.retain(|regex, _| members.values().any(|member| member.regex.as_ref() == Some(regex)));

        let metadata = self.around.metadata;
        let named = members.values().flat_map(|member| &member.topics);
        let names = SortedSet::from_iter(named.chain(group.regexes.values().flat_map(|(topics, _)| topics)));
        let look_up = |name: &TopicName| {
            Some((name.clone(), (metadata.topic_id(name)?, metadata.partition_count(name)?)))
        };
        group.topics = names.into_iter().filter_map(look_up).collect();
    }

    /// A regex must match a whole name. A broker whose metadata lags keeps what its predecessor has found.
    fn resolve_regexes(&mut self, group: &mut ConsumerFacts) -> Result<(), ErrorCode> {
        let metadata = self.around.metadata;
        for regex in group.members.values().filter_map(|member| member.regex.as_ref()) {
            let compile = || Regex::new(regex).and_then(|_| Regex::new(&format!("^(?:{regex})$"))).ok();
            let pattern = self.memory.patterns.entry(regex.clone()).or_insert_with(compile);
            let pattern = pattern.as_ref().ok_or(ErrorCode::InvalidRegularExpression)?;

            let mut topics = SortedSet::new();
            metadata.topic_names(&mut |name| topics.extend(pattern.is_match(name).then(|| name.clone())));
            if group.regexes.get(regex).is_none_or(|(known, at)| *known != topics && *at < metadata.version())
            {
                group.regexes.insert(regex.clone(), (topics, metadata.version()));
            }
        }
        Ok(())
    }

    /// Takes the coordinator's new target assignment, and checks it.
    fn retarget(&mut self, group_id: &StrBytes, group: &mut ConsumerFacts) {
        group.target_epoch = group.epoch;
        if self.is_from(KafkaVersion::V4_3) {
            group.target_timestamp_ms = self.around.now.wall_ms;
        }
        let is_refused = matches!(self.write, Some((_, None)));
        if !is_refused && let Some(GroupFacts::Consumer(observed)) = self.observed_group(group_id) {
            let assignor = assignment::assignor(group, &self.around.config.group_consumer_assignors);
            let flaw = assignment::flaw(group, assignor, &observed.targets);
            self.outcome
                .breaches
                .extend(flaw.map(|flaw| format!("the {assignor} assignment of {group_id} {flaw}")));
            group.targets = observed.targets.clone();
        }
    }
}

/// Moves a member one step towards its target. It gives up partitions first, and gets none that another still holds.
/// Returns false if it has no step to take.
fn reconcile(
    is_from_4_2: bool,
    standing: &mut Standing,
    (epoch, target): (i32, &Partitions),
    owned: Option<&Partitions>,
    group: &ConsumerFacts,
) -> bool {
    let still_reads = |partitions: &Partitions| {
        owned.map_or(!partitions.is_empty(), |owned| !owned.is_disjoint(partitions))
    };
    let has_revoked = match standing.progress {
        Progress::Stable if standing.epoch == epoch => return false,
        Progress::Revoking if owned.is_none() || still_reads(&standing.revoking) => return false,
        progress => progress == Progress::Revoking,
    };

    let previous_epoch = standing.epoch;
    let revoking = &standing.assigned - target;
    *standing = if still_reads(&revoking) {
        let epoch = previous_epoch + i32::from(has_revoked && !is_from_4_2);
        Standing {
            epoch,
            previous_epoch,
            progress: Progress::Revoking,
            assigned: &standing.assigned & target,
            revoking,
            ..Standing::default()
        }
    } else {
        let is_own = |it: &TopicIdPartition| {
            standing.assigned.contains(it) || (is_from_4_2 && standing.revoking.contains(it))
        };
        let assigned =
            Partitions::from_iter(target.iter().copied().filter(|it| is_own(it) || !is_held(group, it)));
        let progress = if assigned == *target { Progress::Stable } else { Progress::Waiting };
        Standing { epoch, previous_epoch, progress, assigned, ..Standing::default() }
    };
    true
}

/// Takes all but `wanted` from a member, within its epoch.
fn keep_only(standing: &mut Standing, wanted: Partitions, owned: Option<&Partitions>) {
    if wanted == standing.assigned {
        return;
    }
    let revoking = &(&standing.assigned - &wanted) | &standing.revoking;
    if owned.is_none_or(|owned| !owned.is_disjoint(&revoking)) {
        (standing.progress, standing.revoking) = (Progress::Revoking, revoking);
    }
    (standing.previous_epoch, standing.assigned) = (standing.epoch, wanted);
}

/// A partition dates from the epoch in which the member last got it (KIP-1251).
fn date(standing: &mut Standing, before: &Standing) {
    let kept = &(&standing.assigned & &before.assigned) | &standing.revoking;
    standing.since = standing.assigned.iter().map(|it| (*it, standing.epoch)).collect();
    standing
        .since
        .extend(kept.into_iter().map(|it| (it, before.since.get(&it).copied().unwrap_or(before.epoch))));
}

pub(super) fn is_held(group: &ConsumerFacts, partition: &TopicIdPartition) -> bool {
    group
        .members
        .values()
        .any(|it| it.standing.assigned.contains(partition) || it.standing.revoking.contains(partition))
}
