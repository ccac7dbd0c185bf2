//! Handles ConsumerGroupHeartbeat, which members use to join, receive and acknowledge assignments, and leave.

use trial_node::{KafkaFault, KafkaVersion, TopicIdPartition};
use trial_wire::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use trial_wire::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use trial_wire::primitive::STRING_LENGTH_MAX;
use trial_wire::{ErrorCode, StrBytes};

use super::ConsumerGroup;
use super::assignor::Partitions;
use super::change::{Change, Sender};
use super::member::{
    JOIN_EPOCH, LEAVE_EPOCH, LEAVE_STATIC_EPOCH, MemberAssignment, MemberMetadata, MemberState, by_topic,
    each_of,
};
use super::reconcile::{Target, reconcile, unsubscribe};
use super::regex::{InvalidRegex, RegexResolution};
use super::target::subscribed_ids;
use crate::CoordinatorRecord;
use crate::group::GroupConfig;
use crate::group::classic::Caller;
use crate::group::context::{AfterAppend, GroupContext};
use crate::group::reasons;

/// First version in which the client generates its own member id (KIP-1082).
const CLIENT_MAKES_MEMBER_ID: i16 = 1;

/// A heartbeat request and its caller.
pub(in crate::group) struct Heartbeat<'a> {
    pub(in crate::group) caller: Caller<'a>,
    pub(in crate::group) body: ConsumerGroupHeartbeatRequest,
    /// Records that convert a classic group: its tombstone and its members' state. They precede the
    /// heartbeat's own records and are dropped if the heartbeat is rejected.
    pub(in crate::group) before: Vec<CoordinatorRecord>,
}

/// The reason a heartbeat was rejected.
struct HeartbeatError {
    error: ErrorCode,
    message: String,
}

fn refused<T>(error: ErrorCode, message: impl Into<String>) -> Result<T, HeartbeatError> {
    Err(HeartbeatError { error, message: message.into() })
}

/// The result of updating and reconciling a member.
pub(super) struct MemberUpdate {
    pub(super) records: Vec<CoordinatorRecord>,
    /// The member's new assignment.
    pub(super) assignment: MemberAssignment,
    /// True if the logged topic metadata is known to be up to date.
    pub(super) topics_confirmed: bool,
}

/// The result of a heartbeat.
struct Decision {
    records: Vec<CoordinatorRecord>,
    response: ConsumerGroupHeartbeatResponse,
    /// True if the logged topic metadata is known to be up to date.
    topics_confirmed: bool,
}

/// Handles ConsumerGroupHeartbeat and returns true if it appended records.
///
/// `group` is `None` if the group does not exist or is an empty classic group.
pub(in crate::group) fn heartbeat(
    group: Option<&mut ConsumerGroup>,
    ctx: &mut GroupContext<'_, '_>,
    request: Heartbeat<'_>,
) -> bool {
    let call = request.caller.call;
    match decide(group, ctx, &request) {
        Ok(Decision { records, response, .. }) if records.is_empty() => {
            ctx.out.respond_once_committed(call, response);
            false
        }
        Ok(Decision { records, response, .. }) => {
            let mut all = request.before;
            all.extend(records);
            ctx.out.append(all, AfterAppend::Respond { call, body: response.into() });
            true
        }
        Err(HeartbeatError { error, message }) => {
            if error == ErrorCode::UnknownMemberId {
                ctx.out.refuse(reasons::unknown_member(&request.body.member_id));
            }

            let response = ConsumerGroupHeartbeatResponse::default()
                .with_error_code(error.code())
                .with_error_message(Some(StrBytes::from_string(message)));
            ctx.out.respond(call, response);
            false
        }
    }
}

fn decide(
    group: Option<&mut ConsumerGroup>,
    ctx: &mut GroupContext<'_, '_>,
    request: &Heartbeat<'_>,
) -> Result<Decision, HeartbeatError> {
    let body = &request.body;
    validate(body, request.caller.version, ctx.config)?;
    match group {
        Some(group) if body.member_epoch < JOIN_EPOCH => group.leave(ctx, body),
        Some(group) => {
            let decision = group.heartbeat(ctx, request)?;
            group.topics_outdated &= !decision.topics_confirmed;
            Ok(decision)
        }
        None if body.member_epoch == JOIN_EPOCH => {
            // From Kafka 4.3 on, no member stays in the epoch of a join while it waits for an assignment.
            let epoch = i32::from(ctx.config.behavior.kafka() >= KafkaVersion::V4_3);
            let group =
                ConsumerGroup { epoch, target_epoch: epoch, ..ConsumerGroup::new(body.group_id.0.clone()) };
            group.heartbeat(ctx, request)
        }
        None => {
            let id = body.group_id.as_str();
            let kind = if body.member_epoch < JOIN_EPOCH { "Group" } else { "Consumer group" };
            refused(ErrorCode::GroupIdNotFound, format!("{kind} {id} not found."))
        }
    }
}

fn validate(
    body: &ConsumerGroupHeartbeatRequest,
    version: i16,
    config: &GroupConfig,
) -> Result<(), HeartbeatError> {
    let invalid = |message: &str| refused(ErrorCode::InvalidRequest, message);
    let is_empty = |text: &Option<StrBytes>| text.as_ref().is_some_and(|text| text.trim().is_empty());

    if body.group_id.trim().is_empty() {
        return invalid("GroupId can't be empty.");
    }
    if body.group_id.len() > STRING_LENGTH_MAX || body.member_id.len() > STRING_LENGTH_MAX {
        return invalid("GroupId and MemberId must fit into a record.");
    }
    if is_empty(&body.instance_id) {
        return invalid("InstanceId can't be empty.");
    }
    if is_empty(&body.rack_id) {
        return invalid("RackId can't be empty.");
    }
    if body.member_id.is_empty() && (version >= CLIENT_MAKES_MEMBER_ID || body.member_epoch != JOIN_EPOCH) {
        return invalid("MemberId can't be empty.");
    }

    match body.member_epoch {
        JOIN_EPOCH => {
            if body.rebalance_timeout_ms == -1 {
                return invalid("RebalanceTimeoutMs must be provided in first request.");
            }
            if body.topic_partitions.as_ref().is_none_or(|owned| !owned.is_empty()) {
                return invalid("TopicPartitions must be empty when (re-)joining.");
            }
            if body.subscribed_topic_names.is_none() && body.subscribed_topic_regex.is_none() {
                return invalid(
                    "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
                );
            }
        }
        LEAVE_STATIC_EPOCH if body.instance_id.is_none() => return invalid("InstanceId can't be null."),
        epoch if epoch < LEAVE_STATIC_EPOCH => return invalid("MemberEpoch is invalid."),
        _ => {}
    }

    if body.subscribed_topic_regex.as_ref().is_some_and(|regex| regex.len() > STRING_LENGTH_MAX) {
        return refused(ErrorCode::InvalidRegularExpression, "SubscribedTopicRegex must fit into a record.");
    }

    let supports = |name: &StrBytes| config.consumer_assignors.iter().any(|a| a.name() == name.as_str());
    if let Some(name) = body.server_assignor.as_ref().filter(|name| !supports(name)) {
        let names: Vec<_> = config.consumer_assignors.iter().map(|assignor| assignor.name()).collect();
        let message = format!(
            "ServerAssignor {} is not supported. Supported assignors: {}.",
            name.as_str(),
            names.join(", ")
        );
        return refused(ErrorCode::UnsupportedAssignor, message);
    }

    Ok(())
}

impl ConsumerGroup {
    fn heartbeat(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        request: &Heartbeat<'_>,
    ) -> Result<Decision, HeartbeatError> {
        let body = &request.body;
        if self.members.len() >= ctx.config.consumer_max_size && !self.members.contains_key(&body.member_id) {
            let max = ctx.config.consumer_max_size;
            ctx.decided([trial_node::Decision::refused("group.consumer.max.size", max, ctx.now())]);
            ctx.out.refuse(trial_node::Reason::GroupFull { setting: "group.consumer.max.size", limit: max });
            return refused(
                ErrorCode::GroupMaxSizeReached,
                "The consumer group has reached its maximum size.",
            );
        }
        let id = if body.member_id.is_empty() {
            StrBytes::from_string(ctx.random_uuid().to_string())
        } else {
            body.member_id.clone()
        };
        let owned: Option<Partitions> = body.topic_partitions.as_ref().map(|topics| {
            topics.iter().flat_map(|topic| each_of(topic.topic_id, &topic.partitions)).collect()
        });
        let sender = self.sender(ctx, &id, body, owned.as_ref())?;
        let Caller { client_id, client_host, describes, .. } = request.caller;
        let metadata = sender.metadata.update(body, client_id, client_host);
        let MemberUpdate { records, assignment: now, topics_confirmed } = self
            .advance(ctx, &id, (&sender, &metadata), owned.as_ref(), RegexResolution::For(describes))
            .map_err(|InvalidRegex(message)| HeartbeatError {
                error: ErrorCode::InvalidRegularExpression,
                message,
            })?;
        if now.state == MemberState::UnrevokedPartitions && now != sender.assignment {
            self.expect_revocation(ctx, &id, metadata.rebalance_timeout_ms);
        }
        self.reset_session_timer(ctx, &id, &metadata);

        let is_full = body.member_epoch == JOIN_EPOCH
            || (body.rebalance_timeout_ms != -1
                && (body.subscribed_topic_names.is_some() || body.subscribed_topic_regex.is_some())
                && owned.is_some());
        let send_assignment = is_full || now.assigned != sender.assignment.assigned;
        let interval = ctx.env.metadata.group_config(&self.group_id, "consumer.heartbeat.interval.ms");
        let interval_ms = interval.unwrap_or(ctx.config.consumer_heartbeat_interval).as_millis();
        let response = ConsumerGroupHeartbeatResponse::default()
            .with_member_id(Some(id.clone()))
            .with_member_epoch(now.epoch)
            .with_heartbeat_interval_ms(i32::try_from(interval_ms).unwrap_or(i32::MAX))
            .with_assignment(send_assignment.then(|| assignment(&now.assigned)));
        Ok(Decision { records, response, topics_confirmed })
    }

    /// Updates the metadata of a new or existing member and runs one reconciliation step.
    ///
    /// # Errors
    /// Fails if the member's regex is invalid.
    pub(super) fn advance(
        &self,
        ctx: &GroupContext<'_, '_>,
        id: &StrBytes,
        (sender, metadata): (&Sender<'_>, &MemberMetadata),
        owned: Option<&Partitions>,
        resolving: RegexResolution<'_>,
    ) -> Result<MemberUpdate, InvalidRegex> {
        let mut change = Change { group: self, id, sender, metadata, records: Vec::new() };
        change.member();
        let epoch_update = change.epoch(ctx, resolving)?;
        let (target_epoch, mut target) = change.target(ctx, &epoch_update);

        // A target that waits for its interval may have topics that the member has dropped since.
        let subscribed = (target_epoch < epoch_update.epoch)
            .then(|| subscribed_ids(metadata, &epoch_update.topics, &epoch_update.regexes));
        let is_subscribed =
            |it: &TopicIdPartition| subscribed.as_ref().is_none_or(|ids| ids.contains(&it.topic_id));
        target.retain(is_subscribed);

        let target = Target { epoch: target_epoch, partitions: &target };
        let kafka = ctx.config.behavior.kafka();
        let mut step =
            reconcile(kafka, &sender.assignment, &target, owned, |partition| self.is_held(partition));
        if step.is_none() && !metadata.has_same_subscription(&sender.metadata) {
            step = unsubscribe(&sender.assignment, is_subscribed, owned);
        }

        let mut records = change.records;
        if let Some(step) = &step {
            records.push(self.assignment_record(id, step));
        }
        let assignment = step.unwrap_or_else(|| sender.assignment.clone());
        Ok(MemberUpdate { records, assignment, topics_confirmed: epoch_update.topics_confirmed })
    }

    fn sender(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        id: &StrBytes,
        body: &ConsumerGroupHeartbeatRequest,
        owned: Option<&Partitions>,
    ) -> Result<Sender<'_>, HeartbeatError> {
        let joins = body.member_epoch == JOIN_EPOCH;
        let unknown = |what: String| refused(ErrorCode::UnknownMemberId, what);

        let Some(instance_id) = &body.instance_id else {
            return match self.members.get(id) {
                // From Kafka 4.2 on, a member that was fenced may join again before its session has expired.
                Some(member) if joins && ctx.config.behavior.kafka() >= KafkaVersion::V4_2 => {
                    Ok(Sender::known(member))
                }
                Some(member) => {
                    validate_epoch(&member.assignment, body.member_epoch, owned)?;
                    Ok(Sender::known(member))
                }
                None if joins => Ok(Sender::new()),
                None => refused(ErrorCode::UnknownMemberId, self.not_a_member(id)),
            };
        };

        match self.static_member(instance_id) {
            None if joins => Ok(self.members.get(id).map_or_else(Sender::new, Sender::known)),
            None => unknown(format!("Instance id {} is unknown.", instance_id.as_str())),
            Some((old, member)) if joins => {
                // Classic static members restart without leaving first.
                if member.assignment.epoch == LEAVE_STATIC_EPOCH || member.metadata.classic.is_some() {
                    return Ok(Sender::successor(old, member));
                }

                // The owner of the instance id is retrying after a lost response.
                if old == id {
                    if ctx.config.behavior.has(KafkaFault::StaticSelfFence) {
                        let instance = instance_id.as_str();
                        let group = self.group_id.as_str();
                        let what = format!(
                            "{instance} repeated its request to join group {group} and got the fatal \
                             UNRELEASED_INSTANCE_ID, although it holds that id itself"
                        );
                        ctx.out.trace(KafkaFault::StaticSelfFence.met(None, what));
                    } else {
                        return Ok(Sender::known(member));
                    }
                }

                let message = format!(
                    "Static member {id} with instance id {instance_id} cannot join the group because the \
                     instance id is owned by {old} member."
                );
                refused(ErrorCode::UnreleasedInstanceId, message)
            }
            Some((old, member)) => {
                validate_instance(old, body)?;
                validate_epoch(&member.assignment, body.member_epoch, owned)?;
                Ok(Sender::known(member))
            }
        }
    }

    fn not_a_member(&self, id: &str) -> String {
        format!("Member {id} is not a member of group {}.", self.group_id)
    }

    fn leave(
        &self,
        ctx: &mut GroupContext<'_, '_>,
        body: &ConsumerGroupHeartbeatRequest,
    ) -> Result<Decision, HeartbeatError> {
        let found = match &body.instance_id {
            None => self.members.get_key_value(&body.member_id),
            Some(instance_id) => self.static_member(instance_id),
        };
        let Some((id, member)) = found else {
            let message = match &body.instance_id {
                None => self.not_a_member(&body.member_id),
                Some(instance_id) => format!("Instance id {instance_id} is unknown."),
            };
            return refused(ErrorCode::UnknownMemberId, message);
        };
        validate_instance(id, body)?;

        let records = if body.member_epoch == LEAVE_EPOCH {
            self.removal(ctx, std::slice::from_ref(id))
        } else {
            // Release the partitions pending revocation. Reserve the rest until the member returns or its
            // session expires.
            let mut away = MemberAssignment {
                epoch: LEAVE_STATIC_EPOCH,
                pending_revocation: Partitions::new(),
                ..member.assignment.clone()
            };
            // Its successor starts in the epoch of a join.
            away.assignment_epochs.values_mut().for_each(|epoch| *epoch = JOIN_EPOCH);
            vec![self.assignment_record(id, &away)]
        };

        let response = ConsumerGroupHeartbeatResponse::default()
            .with_member_id(Some(id.clone()))
            .with_member_epoch(body.member_epoch);
        Ok(Decision { records, response, topics_confirmed: false })
    }
}

/// Checks the member epoch.
///
/// The previous epoch is also accepted, since the response with the new one may have been lost. In that case
/// the member must own only assigned partitions, or it would keep reading another member's.
fn validate_epoch(
    known: &MemberAssignment,
    epoch: i32,
    owned: Option<&Partitions>,
) -> Result<(), HeartbeatError> {
    let is_behind =
        epoch == known.previous_epoch && owned.is_some_and(|owned| owned.is_subset(&known.assigned));
    if epoch == known.epoch || (epoch < known.epoch && is_behind) {
        return Ok(());
    }
    let message = format!(
        "The consumer group member has a {} member epoch ({epoch}) than the one known by the group \
         coordinator ({}). The member must abandon all its partitions and rejoin.",
        if epoch > known.epoch { "greater" } else { "smaller" },
        known.epoch
    );
    refused(ErrorCode::FencedMemberEpoch, message)
}

/// Checks that the sender owns its instance id.
fn validate_instance(owner: &StrBytes, body: &ConsumerGroupHeartbeatRequest) -> Result<(), HeartbeatError> {
    let member = &body.member_id;
    let instance = body.instance_id.as_deref().unwrap_or_default();
    if owner == member {
        return Ok(());
    }
    let message = format!("Static member {member} with instance id {instance} was fenced by member {owner}.");
    refused(ErrorCode::FencedInstanceId, message)
}

fn assignment(partitions: &Partitions) -> Assignment {
    let topics = by_topic(partitions).into_iter().map(|topic| {
        TopicPartitions::default().with_topic_id(topic.topic_id).with_partitions(topic.partitions)
    });
    Assignment::default().with_topic_partitions(topics.collect())
}
