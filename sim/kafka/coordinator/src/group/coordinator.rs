//! [`GroupCoordinator`] routes requests, records and timers to the groups.

use trial_node::view::CoordinatorEntry;
use trial_node::{KafkaFault, KnownBug, LeaderEpoch, Offset, Time, TraceEvent};
use trial_sorted::SortedMap;
use trial_wire::message::request_api;
use trial_wire::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::classic::ClassicGroup;
use super::consumer::{self, ConsumerGroup};
use super::context::{AfterAppend, GroupContext, Outbox, owned};
use super::offsets::Offsets;
use super::reasons;
use super::record::{ClassicGroupMetadata, ConsumerGroupRecord, GroupRecord};
use super::refusal::{append_error, refuse};
use super::share::{self, ShareGroup};
use super::streams::{self, StreamsGroup};
use super::timers::Timer;
use super::{GroupConfig, admin, classic, offsets};
use crate::{
    Coordinator, CoordinatorCall, CoordinatorContext, CoordinatorOutput, CoordinatorRecord, CorruptRecord,
    LogRecord, Marker, SendId, Ticket,
};

/// Coordinates the groups in one partition of `__consumer_offsets`.
#[derive(Clone, Debug)]
pub struct GroupCoordinator {
    config: GroupConfig,
    pub(super) groups: SortedMap<StrBytes, Group>,
    pub(super) offsets: Offsets,
    pub(super) out: Outbox,
    active: bool,
}

/// A group of either protocol.
#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant, reason = "a broker has few groups")]
pub(super) enum Group {
    /// A classic group, or a group that only stores offsets.
    Classic(ClassicGroup),
    /// A KIP-848 group.
    Consumer(ConsumerGroup),
    /// A streams group (KIP-1071).
    Streams(StreamsGroup),
    /// A share group (KIP-932).
    Share(ShareGroup),
}

impl Group {
    pub(super) fn is_empty(&self) -> bool {
        match self {
            Group::Classic(group) => group.is_empty(),
            Group::Consumer(group) => group.is_empty(),
            Group::Streams(group) => group.is_empty(),
            Group::Share(group) => group.is_empty(),
        }
    }

    /// Returns true if any member subscribes to the topic, which protects its offsets from expiry and
    /// deletion.
    pub(super) fn is_subscribed_to(&self, topic: &str) -> bool {
        match self {
            Group::Classic(group) => group.is_subscribed_to(topic),
            Group::Consumer(group) => group.is_subscribed_to(topic),
            Group::Streams(group) => group.is_subscribed_to(topic),
            Group::Share(_) => false,
        }
    }

    /// Appends tombstones for all of the group's records except its offsets.
    pub(super) fn tombstones(&self, records: &mut Vec<CoordinatorRecord>) {
        match self {
            Group::Classic(group) => group.tombstones(records),
            Group::Consumer(group) => group.tombstones(records),
            Group::Streams(group) => group.tombstones(records),
            Group::Share(group) => group.tombstones(records),
        }
    }
}

/// The groups by id.
pub(super) type Groups = SortedMap<StrBytes, Group>;

impl Coordinator for GroupCoordinator {
    type Config = GroupConfig;

    fn new(config: GroupConfig) -> GroupCoordinator {
        GroupCoordinator {
            config,
            groups: SortedMap::new(),
            offsets: Offsets::default(),
            out: Outbox::default(),
            active: false,
        }
    }

    fn replay(&mut self, record: LogRecord<'_>) -> Result<(), CorruptRecord> {
        let decoded = GroupRecord::decode(record.key, record.value)
            .map_err(|error| CorruptRecord { offset: record.offset, what: error.to_string() })?;
        match decoded {
            Some(GroupRecord::Offset { key, value }) => {
                self.offsets.replay(record.offset, record.transaction, key, value);
                if value.is_some() && !self.groups.contains_key(key.group.as_bytes()) {
                    self.groups.insert(owned(key.group), Group::Classic(ClassicGroup::new(owned(key.group))));
                }
            }
            Some(GroupRecord::Group { group, value }) => self.replay_classic(group, value),
            Some(GroupRecord::Consumer(part)) => self.replay_consumer(part),
            Some(GroupRecord::Streams(part)) => streams::replay(&mut self.groups, &mut self.out, part),
            Some(GroupRecord::Share(part)) => share::replay(&mut self.groups, &mut self.out, part),
            None => {}
        }
        Ok(())
    }

    fn replay_marker(&mut self, marker: Marker) {
        self.offsets.replay_marker(marker);
    }

    fn activate(&mut self, env: &mut CoordinatorContext<'_>, _leader_epoch: LeaderEpoch) {
        self.active = true;
        self.offsets.activate(env.metadata);
        let mut ctx = GroupContext { env, config: &self.config, out: &mut self.out };
        for group in self.groups.values_mut() {
            match group {
                Group::Classic(group) => group.activate(&mut ctx),
                Group::Consumer(group) => group.activate(&mut ctx),
                Group::Streams(group) => group.activate(&mut ctx),
                Group::Share(group) => group.activate(&mut ctx),
            }
        }
        ctx.schedule(Timer::OffsetExpiry, ctx.config.offsets_retention_check_interval);
    }

    fn handle(&mut self, env: &mut CoordinatorContext<'_>, request: CoordinatorCall<'_>) {
        let CoordinatorCall { call, version, client_id, client_host, describes, body } = request;
        let mut ctx = GroupContext { env, config: &self.config, out: &mut self.out };
        let caller = classic::Caller { call, version, client_id, client_host, describes };

        match body {
            RequestKind::JoinGroup(body) => classic::join(&mut self.groups, &mut ctx, caller, body),
            RequestKind::SyncGroup(body) => classic::sync(&mut self.groups, &mut ctx, caller, body),
            RequestKind::Heartbeat(body) => classic::heartbeat(&mut self.groups, &mut ctx, caller, body),
            RequestKind::LeaveGroup(body) => classic::leave(&mut self.groups, &mut ctx, caller, body),
            RequestKind::OffsetCommit(body) => {
                offsets::commit(&mut self.groups, &mut self.offsets, &mut ctx, (call, version), body);
            }
            RequestKind::TxnOffsetCommit(body) => {
                offsets::commit_in_transaction(
                    &self.groups,
                    &mut self.offsets,
                    &mut ctx,
                    (call, version),
                    body,
                );
            }
            RequestKind::OffsetFetch(mut body) => {
                body.require_stable &= !ctx.config.behavior.has_bug(KnownBug::UnstableOffsets);
                let response = offsets::fetch(&self.groups, &self.offsets, ctx.out, version, body);
                ctx.out.respond_once_committed(call, response);
            }
            RequestKind::OffsetDelete(body) => {
                offsets::delete(&self.groups, &self.offsets, &mut ctx, call, body);
            }
            RequestKind::DescribeGroups(body) => {
                let response = admin::describe(&self.groups, version, body);
                ctx.out.respond_once_committed(call, response);
            }
            RequestKind::ListGroups(body) => {
                let response = admin::list(&self.groups, body);
                ctx.out.respond_once_committed(call, response);
            }
            RequestKind::DeleteGroups(body) => {
                share::delete_groups(&self.groups, &self.offsets, &mut ctx, call, body)
            }
            RequestKind::ConsumerGroupHeartbeat(body) => {
                heartbeat(&mut self.groups, &mut ctx, caller, body);
            }
            RequestKind::ConsumerGroupDescribe(body) => {
                let response = admin::describe_consumer(
                    &self.groups,
                    &ctx.config.consumer_assignors,
                    ctx.env.metadata,
                    body,
                );
                ctx.out.respond_once_committed(call, response);
            }
            RequestKind::ShareGroupHeartbeat(body) => share::heartbeat(&self.groups, &mut ctx, caller, body),
            RequestKind::ShareGroupDescribe(body) => share::describe(&self.groups, &mut ctx, call, body),
            RequestKind::DescribeShareGroupOffsets(body) => {
                share::describe_offsets(&self.groups, &mut ctx, call, body)
            }
            RequestKind::AlterShareGroupOffsets(body) => {
                share::alter_offsets(&self.groups, &mut ctx, call, body)
            }
            RequestKind::DeleteShareGroupOffsets(body) => {
                share::delete_offsets(&self.groups, &mut ctx, call, body)
            }
            RequestKind::StreamsGroupHeartbeat(body) => {
                streams::heartbeat(&mut self.groups, &mut ctx, caller, *body)
            }
            RequestKind::StreamsGroupDescribe(body) => {
                ctx.out.respond_once_committed(call, streams::describe(&self.groups, body))
            }
            other => unreachable!("unexpected request for a group coordinator: {:?}", request_api(&other)),
        }
    }

    fn completed(
        &mut self,
        env: &mut CoordinatorContext<'_>,
        ticket: Ticket,
        result: Result<Offset, ErrorCode>,
    ) {
        // An append may complete after `resign` has already failed its request.
        let Some(then) = self.out.take_waiting(ticket) else { return };
        let mut ctx = GroupContext { env, config: &self.config, out: &mut self.out };
        match then {
            AfterAppend::Nothing => {}
            AfterAppend::Respond { call, body } => {
                let body = match result {
                    Ok(_) => body,
                    Err(error) => refuse(&body, append_error(&body, error)),
                };
                ctx.out.respond(call, body);
            }
            AfterAppend::Classic(id, then) => {
                classic::appended(&mut self.groups, &mut ctx, &id, then, result.err())
            }
            AfterAppend::Share(operation) => operation.appended(&mut ctx, result.err()),
        }
    }

    fn handle_response(
        &mut self,
        env: &mut CoordinatorContext<'_>,
        id: SendId,
        response: Option<ResponseKind>,
    ) {
        self.share_state(env, id, response.ok_or(ErrorCode::NetworkException));
    }

    fn share_state(
        &mut self,
        env: &mut CoordinatorContext<'_>,
        id: SendId,
        result: Result<ResponseKind, ErrorCode>,
    ) {
        let mut ctx = GroupContext { env, config: &self.config, out: &mut self.out };
        share::answered(&self.groups, &self.offsets, &mut ctx, id, result);
    }

    fn metadata_changed(&mut self, env: &mut CoordinatorContext<'_>) {
        let mut ctx = GroupContext { env, config: &self.config, out: &mut self.out };
        self.offsets.metadata_changed(&mut ctx);
        for group in self.groups.values_mut() {
            if let Group::Streams(group) = group {
                group.metadata_changed();
            }
            if let Group::Consumer(group) = group {
                group.metadata_changed(ctx.env.metadata.version());
            }
            if let Group::Share(group) = group {
                group.metadata_changed(&mut ctx);
            }
        }
    }

    fn handle_timeout(&mut self, env: &mut CoordinatorContext<'_>) {
        let mut ctx = GroupContext { env, config: &self.config, out: &mut self.out };
        // Stop at the first append, so that later timers see the state after its records are replayed.
        while !ctx.out.will_append() {
            let Some(timer) = ctx.out.timers.pop_due(ctx.now()) else { return };
            match timer {
                Timer::Classic(id, timer) => {
                    if let Some(Group::Classic(group)) = self.groups.get_mut(&id) {
                        group.handle_timeout(&mut ctx, timer);
                    }
                }
                Timer::Consumer(id, timer) => {
                    if let Some(Group::Consumer(group)) = self.groups.get_mut(&id) {
                        group.handle_timeout(&mut ctx, timer);
                    }
                }
                Timer::Share(id, timer) => {
                    if let Some(Group::Share(group)) = self.groups.get(&id) {
                        group.handle_timeout(&mut ctx, timer);
                    }
                }
                Timer::Streams(id, timer) => {
                    if let Some(Group::Streams(group)) = self.groups.get(&id) {
                        group.handle_timeout(&mut ctx, timer);
                    }
                }
                Timer::OffsetExpiry => {
                    offsets::expire(&self.groups, &self.offsets, &mut ctx);
                    ctx.schedule(Timer::OffsetExpiry, ctx.config.offsets_retention_check_interval);
                }
            }
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.out.timers.next()
    }

    fn poll_output(&mut self) -> Option<CoordinatorOutput> {
        self.out.poll()
    }

    fn resign(&mut self) {
        for group in self.groups.values_mut() {
            if let Group::Classic(group) = group {
                group.resign(&mut self.out);
            }
        }
        self.out.resign();
    }

    fn entries(&self, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        self.members(each);
        self.offsets.entries(each);
    }
}

impl GroupCoordinator {
    fn replay_classic(&mut self, id: &str, value: Option<ClassicGroupMetadata<'_>>) {
        let Some(value) = value else {
            if let Some(Group::Classic(_)) = self.groups.get(id.as_bytes()) {
                self.groups.remove(id.as_bytes());
                self.out.timers.cancel_classic(&owned(id));
            }
            return;
        };
        let known = matches!(self.groups.get(id.as_bytes()), Some(Group::Classic(_)));
        if !known {
            self.groups.insert(owned(id), Group::Classic(ClassicGroup::new(owned(id))));
        }
        if let Some(Group::Classic(group)) = self.groups.get_mut(id.as_bytes()) {
            group.replay(&value, self.active && known);
            if self.active && group.is_downgraded() {
                self.out.trace(TraceEvent::GroupDowngraded { group: owned(id) });
            }
        }
    }

    fn replay_consumer(&mut self, part: ConsumerGroupRecord<'_>) {
        let id = part.group();
        if let ConsumerGroupRecord::Metadata { epoch: None, .. } = part {
            if let Some(Group::Consumer(_)) = self.groups.get(id.as_bytes()) {
                self.groups.remove(id.as_bytes());
                self.out.timers.cancel_consumer(&owned(id));
            }
            return;
        }
        if !matches!(self.groups.get(id.as_bytes()), Some(Group::Consumer(_))) {
            if part.is_tombstone() {
                return;
            }
            self.groups.insert(owned(id), Group::Consumer(ConsumerGroup::new(owned(id))));
            if self.active && part.is_classic_member() {
                self.out.trace(TraceEvent::GroupUpgraded { group: owned(id) });
            }
        }
        if let Some(Group::Consumer(group)) = self.groups.get_mut(id.as_bytes()) {
            group.replay(part);
        }
    }

    /// Calls `each` for the entries of the groups and their members, which are all but the offsets.
    pub fn members(&self, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        for group in self.groups.values() {
            match group {
                Group::Classic(group) => group.entries(each),
                Group::Consumer(group) => group.entries(each),
                Group::Streams(group) => group.entries(each),
                Group::Share(group) => group.entries(each),
            }
        }
    }
}

/// Handles ConsumerGroupHeartbeat. A join converts a classic group if it is empty or can be upgraded.
fn heartbeat(
    groups: &mut Groups,
    ctx: &mut GroupContext<'_, '_>,
    caller: classic::Caller<'_>,
    body: ConsumerGroupHeartbeatRequest,
) {
    let mut before = Vec::new();
    match groups.get_mut(&body.group_id.0) {
        None => {
            consumer::heartbeat(None, ctx, consumer::Heartbeat { caller, body, before });
        }
        Some(Group::Consumer(group)) => {
            consumer::heartbeat(Some(group), ctx, consumer::Heartbeat { caller, body, before });
        }
        Some(Group::Share(_) | Group::Streams(_)) => {
            let message = format!("Group {} is not a consumer group.", body.group_id.as_str());
            let response = ConsumerGroupHeartbeatResponse::default()
                .with_error_code(ErrorCode::GroupIdNotFound.code())
                .with_error_message(Some(message.into()));
            ctx.out.respond(caller.call, response);
        }
        Some(Group::Classic(group)) if group.is_empty() => {
            group.tombstones(&mut before);
            consumer::heartbeat(None, ctx, consumer::Heartbeat { caller, body, before });
        }
        Some(Group::Classic(group)) => {
            let joins = body.member_epoch == consumer::JOIN_EPOCH;
            let Some(mut upgraded) = joins.then(|| ConsumerGroup::upgraded(group, ctx)).flatten() else {
                // A member that timed out may have missed the downgrade.
                let was_member = body.member_epoch > consumer::JOIN_EPOCH
                    && ctx.config.consumer_migration_policy.upgrades()
                    && group.uses_consumer_protocol();
                let error = if !was_member {
                    ErrorCode::GroupIdNotFound
                } else if ctx.config.behavior.has(KafkaFault::MigrationPause) {
                    let what = format!(
                        "group {} returned to the classic protocol while {} was silent, which now gets the \
                         fatal GROUP_ID_NOT_FOUND",
                        body.group_id.as_str(),
                        caller.client_id
                    );
                    ctx.out.trace(KafkaFault::MigrationPause.met(None, what));
                    ErrorCode::GroupIdNotFound
                } else {
                    ctx.out.refuse(reasons::unknown_member(&body.member_id))
                };

                let id = body.group_id.as_str();
                let obstacle = ConsumerGroup::upgrade_obstacle(group, ctx.config);
                let message = match obstacle.filter(|_| joins) {
                    Some(why) => {
                        format!("Cannot upgrade classic group {id} to consumer group because {why}.")
                    }
                    None => format!("Group {id} is not a consumer group."),
                };
                let response = ConsumerGroupHeartbeatResponse::default()
                    .with_error_code(error.code())
                    .with_error_message(Some(StrBytes::from_string(message)));
                return ctx.out.respond(caller.call, response);
            };

            if !group.has_protocol() && ctx.config.behavior.has(KafkaFault::EarlyUpgradeKillsConsumer) {
                return fail_early_upgrade(group, ctx, caller, &body.group_id);
            }

            group.tombstones(&mut before);
            upgraded.records(&mut before);
            let heartbeat = consumer::Heartbeat { caller, body, before };
            if consumer::heartbeat(Some(&mut upgraded), ctx, heartbeat) {
                group.refuse_waiting(ctx, ErrorCode::RebalanceInProgress);
                upgraded.reset_session_timers(ctx);
            }
        }
    }
}

/// Answers as Kafka does when its upgrade throws, which is after it has told the waiting members to rejoin.
fn fail_early_upgrade(
    group: &mut ClassicGroup,
    ctx: &mut GroupContext<'_, '_>,
    caller: classic::Caller<'_>,
    group_id: &str,
) {
    group.refuse_waiting(ctx, ErrorCode::RebalanceInProgress);
    let what = format!(
        "{} joined group {group_id} during its first rebalance and got the fatal UNKNOWN_SERVER_ERROR",
        caller.client_id
    );
    ctx.out.trace(KafkaFault::EarlyUpgradeKillsConsumer.met(None, what));
    let detail =
        "the group cannot change to the consumer protocol before its first assignment (a bug of Kafka)";
    let code = ctx.out.refuse(trial_node::Reason::stated(ErrorCode::UnknownServerError, detail)).code();
    ctx.out.respond(caller.call, ConsumerGroupHeartbeatResponse::default().with_error_code(code));
}
