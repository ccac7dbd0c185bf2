//! Connects the coordinators to the rest of the broker: passes in requests and events, and executes their
//! outputs.

use trial_coordinator::group::{
    GroupConfig, GroupCoordinator, MigrationPolicy, ServerAssignor, ShareConfig, StreamsConfig,
};
use trial_coordinator::share::{ShareCoordinator, ShareCoordinatorConfig};
use trial_coordinator::transaction::{TransactionConfig, TransactionCoordinator};
use trial_coordinator::{
    CONSUMER_OFFSETS, CoordinatorCall, CoordinatorCallId, SHARE_GROUP_STATE, TRANSACTION_STATE, partition_for,
};
use trial_metadata::{BrokerConfig, MetadataDelta};
use trial_node::view::{CoordinatorEntry, CoordinatorKind, CoordinatorView};
use trial_node::{
    Io, KafkaFault, KafkaVersion, LeaderEpoch, NodeId, Now, ProducerEpoch, ProducerId, Reason, Span, Time,
    TopicIdPartition, TopicPartition,
};
use trial_security::acl::AclOperation;
use trial_sorted::SortedMap;
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName};

use super::runtime::RuntimeOutput;
use super::senders::Senders;
use super::streams_topics::StreamsTopics;
use super::topics::{configured_partitions, topic_of};
use super::verifier::{Verification, VerificationResult};
use super::{Calls, Markers, PartialResponse, Runtime, RuntimeContext, Settings, Verifier};
use crate::channel::{ChannelCompletion, ChannelId, ChannelPurpose};
use crate::reasons::Scope;
use crate::replica::{Waiter, why_unverified};
use crate::security::Access;
use crate::share::StateCaller;
use crate::{Broker, Token};

/// The placeholder host in group descriptions. A node cannot see its peers' addresses.
const CLIENT_HOST: &str = "/";

/// This broker's coordinators and their in-progress requests.
#[derive(Clone, Debug)]
pub(crate) struct Coordinators {
    pub groups: Runtime<GroupCoordinator>,
    pub transactions: Runtime<TransactionCoordinator>,
    pub shares: Runtime<ShareCoordinator>,
    /// The partition count of `__consumer_offsets` at startup.
    pub(super) group_partitions: Option<i32>,
    /// Likewise for `__share_group_state`.
    share_partitions: Option<i32>,
    pub calls: Calls,
    pub markers: Markers,
    pub verifier: Verifier,
    pub(super) streams_topics: StreamsTopics,
    /// The connections on which brokers sent markers, by broker id.
    pub marker_senders: Senders,
    /// The connections on which producers started, by transactional id.
    pub starting_producers: Senders,
    /// Transactional offset commits waiting for their partition to be verified as part of the transaction.
    pub unverified: SortedMap<Waiter, UnverifiedCommit>,
    /// The partitions whose coordinators were loaded, changed or removed by the last call.
    pub changed: Vec<TopicIdPartition>,
}

/// An offset commit waiting for transaction verification.
#[derive(Clone, Debug)]
pub(crate) struct UnverifiedCommit {
    /// The group's partition.
    pub partition: i32,
    pub call: CoordinatorCallId,
    pub version: i16,
    pub client_id: StrBytes,
    pub body: RequestKind,
    /// Builds the error response.
    pub refuse: fn(&RequestKind, ErrorCode) -> ResponseKind,
}

impl Coordinators {
    pub fn new(config: &BrokerConfig, started: Time) -> Coordinators {
        let groups = Settings {
            kind: CoordinatorKind::Group,
            topic: CONSUMER_OFFSETS,
            load_buffer_size: positive(config.offsets_load_buffer_size),
            append_timeout: config.offsets_commit_timeout,
            append_linger: config.group_coordinator_append_linger,
        };

        let transactions = Settings {
            kind: CoordinatorKind::Transaction,
            topic: TRANSACTION_STATE,
            load_buffer_size: positive(config.transaction_state_log_load_buffer_size),
            append_timeout: config.request_timeout,
            append_linger: Span::ZERO,
        };

        let shares = Settings {
            kind: CoordinatorKind::Share,
            topic: SHARE_GROUP_STATE,
            load_buffer_size: positive(config.share_coordinator_load_buffer_size),
            append_timeout: config.share_coordinator_write_timeout,
            append_linger: config.share_coordinator_append_linger,
        };

        Coordinators {
            groups: Runtime::new(groups, group_config(config)),
            transactions: Runtime::new(transactions, transaction_config(config, started)),
            shares: Runtime::new(shares, share_config(config)),
            group_partitions: None,
            share_partitions: None,
            calls: Calls::default(),
            markers: Markers::default(),
            verifier: Verifier::default(),
            streams_topics: StreamsTopics::default(),
            marker_senders: Senders::default(),
            starting_producers: Senders::default(),
            unverified: SortedMap::new(),
            changed: Vec::new(),
        }
    }

    /// Loads or removes the coordinator of a partition whose leader has changed, if it has one.
    pub fn leadership(
        &mut self,
        context: &mut RuntimeContext<'_, '_>,
        tp: TopicIdPartition,
        leader_epoch: Option<LeaderEpoch>,
    ) {
        self.groups.leadership(context, tp, leader_epoch);
        self.transactions.leadership(context, tp, leader_epoch);
        if context.published.static_config.behavior.kafka() >= KafkaVersion::V4_2 {
            self.shares.leadership(context, tp, leader_epoch);
        }
    }

    /// Checks that this broker has a loaded coordinator for `partition`.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
    pub fn check(&self, kind: CoordinatorKind, partition: i32) -> Result<(), ErrorCode> {
        match kind {
            CoordinatorKind::Group => self.groups.check(partition),
            CoordinatorKind::Transaction => self.transactions.check(partition),
            CoordinatorKind::Share => self.shares.check(partition),
        }
    }

    /// Returns the observer view of a loaded coordinator.
    pub fn view(&self, tp: TopicIdPartition) -> Option<CoordinatorView> {
        self.groups.view(tp).or_else(|| self.transactions.view(tp)).or_else(|| self.shares.view(tp))
    }

    /// Calls `each` for every durable entry of a loaded coordinator.
    pub fn entries(&self, tp: TopicIdPartition, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        self.groups.entries(tp, each);
        self.transactions.entries(tp, each);
        self.shares.entries(tp, each);
    }

    /// Like [`Coordinators::entries`], without the offsets of groups.
    pub fn members(&self, tp: TopicIdPartition, each: &mut dyn FnMut(CoordinatorEntry<'_>)) {
        self.groups.loaded(tp).into_iter().for_each(|coordinator| coordinator.members(each));
        self.transactions.entries(tp, each);
    }

    /// The partitions that have a local coordinator of `kind`.
    pub fn partitions(&self, kind: CoordinatorKind) -> Vec<i32> {
        match kind {
            CoordinatorKind::Group => self.groups.partitions().collect(),
            CoordinatorKind::Transaction => self.transactions.partitions().collect(),
            CoordinatorKind::Share => self.shares.partitions().collect(),
        }
    }

    /// The next timer deadline, or [`Time::MAX`] if there is none.
    pub fn deadline(&self) -> Time {
        self.groups.deadline().min(self.transactions.deadline()).min(self.shares.deadline())
    }

    /// Drops all coordinators and pending requests at shutdown.
    pub fn stop(&mut self) {
        self.groups.stop();
        self.transactions.stop();
        self.shares.stop();
        self.calls = Calls::default();
        self.markers = Markers::default();
        self.verifier = Verifier::default();
        self.unverified = SortedMap::new();
    }

    pub fn clear_changed(&mut self) {
        self.changed.clear();
        self.groups.events.clear();
        self.transactions.events.clear();
        self.shares.events.clear();
    }

    pub fn have_outputs(&self) -> bool {
        self.groups.has_outputs() || self.transactions.has_outputs() || self.shares.has_outputs()
    }

    /// Collects the changed partitions of all runtimes into `changed`.
    pub fn note_changed(&mut self) {
        self.groups.take_changed(&mut self.changed);
        self.transactions.take_changed(&mut self.changed);
        self.shares.take_changed(&mut self.changed);
    }
}

impl Broker {
    /// Runs `call` with the coordinators and their context.
    pub(crate) fn coordinate<T>(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        call: impl FnOnce(&mut Coordinators, &mut RuntimeContext<'_, '_>) -> T,
    ) -> T {
        let Broker { coordinators, replicas, published, last_id, .. } = self;
        call(coordinators, &mut RuntimeContext { now, io, replicas, published, last_id })
    }

    /// Allocates an id for an internal request or waiter.
    pub(crate) fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// Reads the partition counts of the internal topics once and for all, as Kafka does at startup.
    pub(crate) fn start_coordinators(&mut self) {
        self.coordinators.group_partitions = Some(self.internal_partitions(CoordinatorKind::Group));
        self.coordinators.share_partitions = Some(self.internal_partitions(CoordinatorKind::Share));
        if self.effective.behavior.has(KafkaFault::TransactionLogExpanded) {
            let count = self.internal_partitions(CoordinatorKind::Transaction);
            self.coordinators.transactions.pinned_partitions = Some(count);
        }
    }

    /// Maps a group id, transactional id or share key to its coordinator partition.
    pub(crate) fn coordinator_partition(&self, kind: CoordinatorKind, key: &str) -> i32 {
        let mut count = self.internal_partitions(kind);
        if kind == CoordinatorKind::Group {
            count = self.coordinators.group_partitions.unwrap_or(count);
        } else if kind == CoordinatorKind::Share {
            count = self.coordinators.share_partitions.unwrap_or(count);
        } else {
            // Unless the count is pinned, added partitions stay unused, so that no id ever moves.
            let configured = configured_partitions(&self.effective, kind);
            count = self.coordinators.transactions.pinned_partitions.unwrap_or(count.min(configured));
        }
        partition_for(key, count)
    }

    /// The partition count that an internal topic has, or will be created with.
    fn internal_partitions(&self, kind: CoordinatorKind) -> i32 {
        let topic = self.published.image.topic_named(&topic_of(kind));
        let count = topic.and_then(|topic| i32::try_from(topic.partitions.len()).ok());
        count.unwrap_or_else(|| configured_partitions(&self.effective, kind))
    }

    /// The broker that coordinates a group or a transactional id, if it is alive.
    pub(crate) fn coordinator_node(&self, kind: CoordinatorKind, key: &str) -> Option<NodeId> {
        let partition = self.coordinator_partition(kind, key);
        let topic = self.published.image.topic_named(&topic_of(kind))?;
        let leader = topic.partitions.get(&partition)?.leader;
        let alive = self.published.image.broker(leader).is_some_and(|broker| !broker.fenced);
        alive.then_some(leader)
    }

    /// Passes a request to a coordinator. [`Coordinators::check`] must have succeeded. `access` holds the
    /// client's permissions; `None` means unrestricted.
    #[allow(clippy::too_many_arguments, reason = "a request, its sender and its destination")]
    pub(crate) fn call_coordinator(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        kind: CoordinatorKind,
        partition: i32,
        (call, version, client_id): (CoordinatorCallId, i16, &StrBytes),
        access: Option<&Access>,
        body: RequestKind,
    ) {
        self.note_request(kind, partition, call);
        let describes =
            access.map(|access| move |name: &TopicName| access.topic(AclOperation::Describe, name));
        let describes = describes.as_ref().map(|describes| describes as &dyn Fn(&TopicName) -> bool);
        let request = CoordinatorCall { call, version, client_id, client_host: CLIENT_HOST, describes, body };
        self.coordinate(now, io, |coordinators, context| match kind {
            CoordinatorKind::Group => coordinators.groups.handle(context, partition, request),
            CoordinatorKind::Transaction => coordinators.transactions.handle(context, partition, request),
            CoordinatorKind::Share => coordinators.shares.handle(context, partition, request),
        });
    }

    /// Notifies the coordinators of changes to topics, leaders or ACLs.
    pub(crate) fn metadata_changed(&mut self, now: Now, io: &mut Io<'_>, delta: &MetadataDelta) {
        let concerned = !(delta.partitions.is_empty() && delta.deleted_topics.is_empty());
        let concerns_both = concerned || !delta.brokers.is_empty();
        if concerns_both || !delta.acls.is_empty() {
            self.coordinate(now, io, |Coordinators { groups, transactions, shares, .. }, context| {
                groups.metadata_changed(context);
                if !delta.deleted_topics.is_empty() {
                    shares.metadata_changed(context);
                }
                if concerns_both {
                    transactions.metadata_changed(context);
                }
            });
        }
    }

    /// Sends the merged response as soon as all its parts are complete.
    pub(crate) fn gather(&mut self, io: &mut Io<'_>, id: u64, partial: PartialResponse) {
        let complete = self.coordinators.calls.gather(id, partial);
        self.respond_if(io, complete);
    }

    /// Sends a response if there is one.
    pub(crate) fn respond_if(&mut self, io: &mut Io<'_>, complete: Option<(Token, ResponseKind)>) {
        if let Some((token, body)) = complete {
            self.connections.respond(io, token, body);
        }
    }

    /// Executes the coordinators' pending outputs.
    pub(crate) fn coordinator_outputs(&mut self, now: Now, io: &mut Io<'_>) {
        loop {
            let Coordinators { groups, transactions, shares, .. } = &mut self.coordinators;
            let Some(output) =
                groups.poll_output().or_else(|| transactions.poll_output()).or_else(|| shares.poll_output())
            else {
                return;
            };
            match output {
                RuntimeOutput::CreateTopics { call, topics, backoff } => {
                    self.create_streams_topics(now, call, topics, backoff)
                }
                RuntimeOutput::Explain { call, reason } => self.explain_call(call, reason),
                RuntimeOutput::Respond { call, mut body } => {
                    self.coordinators.streams_topics.explain(call, &mut body);
                    let complete = self.coordinators.calls.answered(call, body);
                    self.respond_if(io, complete);
                }
                RuntimeOutput::Send { tag, to, version, body } => match self.published.endpoint(to) {
                    Some(endpoint) => {
                        let channel = ChannelId { node: to, purpose: ChannelPurpose::Coordinator };
                        let timeout = self.effective.request_timeout;
                        self.channels.send(now, io, channel, endpoint, (tag, version, body), timeout);
                    }
                    None => self.coordinator_response(now, io, tag, None),
                },
                RuntimeOutput::ShareState { tag, body } => {
                    self.share_state_call(StateCaller::Group(tag), body)
                }
            }
        }
    }

    /// Keeps the reason for errors in the response that a call serves, unless it has been answered.
    fn explain_call(&mut self, call: CoordinatorCallId, reason: Reason) {
        if self.coordinators.calls.is_waiting(call) {
            self.connections.explain(self.coordinators.calls.token(call), Scope::default(), reason);
        }
    }

    /// Delivers the outcome of a request to the coordinator that sent it.
    pub(crate) fn coordinator_response(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        tag: u64,
        response: Option<ResponseKind>,
    ) {
        self.coordinate(now, io, |Coordinators { groups, transactions, .. }, context| {
            let of_groups = groups.is_awaited(tag);
            match of_groups {
                true => groups.handle_response(context, tag, response),
                false => transactions.handle_response(context, tag, response),
            }
        });
    }

    /// Delivers the outcome of a call to a share coordinator to the group coordinator that made it.
    pub(crate) fn share_state_answered(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        tag: u64,
        result: Result<ResponseKind, ErrorCode>,
    ) {
        self.coordinate(now, io, |coordinators, context| {
            coordinators.groups.share_state(context, tag, result)
        });
    }

    /// Delivers the result of a commit wait to its owner.
    pub(crate) fn committed(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        waiter: Waiter,
        result: Result<(), ErrorCode>,
    ) {
        let complete = self.coordinate(now, io, |coordinators, context| {
            let Coordinators { groups, transactions, shares, markers, .. } = coordinators;
            if groups.committed(context, waiter, result)
                || transactions.committed(context, waiter, result)
                || shares.committed(context, waiter, result)
            {
                return None;
            }
            markers.committed(waiter, result)
        });
        self.respond_if(io, complete);
    }

    /// Resumes or fails a transactional offset commit after verification.
    pub(crate) fn verified(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        waiter: Waiter,
        result: Result<(), ErrorCode>,
    ) {
        let Some(unverified) = self.coordinators.unverified.remove(&waiter) else { return };
        let UnverifiedCommit { partition, call, version, client_id, body, refuse } = unverified;
        let kind = CoordinatorKind::Group;
        match result.and_then(|()| self.coordinators.check(kind, partition)) {
            Ok(()) => {
                self.call_coordinator(now, io, kind, partition, (call, version, &client_id), None, body)
            }
            Err(error) => {
                let reason = match &body {
                    RequestKind::TxnOffsetCommit(commit) if result.is_err() => {
                        let producer =
                            (ProducerId(*commit.producer_id), ProducerEpoch(commit.producer_epoch));
                        why_unverified(TopicPartition { topic: topic_of(kind), partition }, producer, error)
                    }
                    _ => Reason::CoordinatorMoved {},
                };
                self.explain_call(call, reason);

                let complete = self.coordinators.calls.answered(call, refuse(&body, error));
                self.respond_if(io, complete);
            }
        }
    }

    /// Asks a transaction's coordinator whether partitions belong to the transaction.
    pub(crate) fn verify_transaction(&mut self, now: Now, io: &mut Io<'_>, verification: Verification) {
        let kind = CoordinatorKind::Transaction;
        let settled = match self.coordinator_node(kind, &verification.transactional_id) {
            Some(to) => {
                let settled = self.coordinators.verifier.ask(to, verification);
                self.send_verification(now, io, to);
                settled
            }
            None => Some(verification.all(ErrorCode::CoordinatorNotAvailable)),
        };
        if let Some((verification_id, results)) = settled {
            self.replicate(now, io, |replicas, ctx| {
                replicas.handle_verification(ctx, verification_id, results)
            });
        }
    }

    /// Handles the outcome of a verification request.
    pub(crate) fn verification_answer(&mut self, now: Now, io: &mut Io<'_>, completion: ChannelCompletion) {
        let node = completion.channel.node;
        let verdicts: Vec<VerificationResult> =
            self.coordinators.verifier.answered(node, completion.result.ok().map(|body| *body));
        for (verification_id, results) in verdicts {
            self.replicate(now, io, |replicas, ctx| {
                replicas.handle_verification(ctx, verification_id, results)
            });
        }
        self.send_verification(now, io, node);
    }

    fn send_verification(&mut self, now: Now, io: &mut Io<'_>, to: NodeId) {
        let Some((version, body)) = self.coordinators.verifier.next_request(to) else { return };
        match self.published.endpoint(to) {
            Some(endpoint) => {
                let channel = ChannelId { node: to, purpose: ChannelPurpose::Verification };
                let timeout = self.effective.request_timeout;
                self.channels.send(now, io, channel, endpoint, (0, version, body), timeout);
            }
            None => {
                for (verification_id, results) in self.coordinators.verifier.answered(to, None) {
                    self.replicate(now, io, |replicas, ctx| {
                        replicas.handle_verification(ctx, verification_id, results);
                    });
                }
            }
        }
    }
}

fn positive(config: i32) -> usize {
    usize::try_from(config).expect("validated to be positive")
}

fn group_config(config: &BrokerConfig) -> GroupConfig {
    let assignors = config.group_consumer_assignors.iter().map(|name| match name.as_str() {
        "range" => ServerAssignor::Range,
        _ => ServerAssignor::Uniform,
    });
    let policy = match config.group_consumer_migration_policy.as_str() {
        "disabled" => MigrationPolicy::Disabled,
        "upgrade" => MigrationPolicy::Upgrade,
        "downgrade" => MigrationPolicy::Downgrade,
        _ => MigrationPolicy::Bidirectional,
    };
    GroupConfig {
        behavior: config.behavior,
        min_session_timeout: config.group_min_session_timeout,
        max_session_timeout: config.group_max_session_timeout,
        initial_rebalance_delay: config.group_initial_rebalance_delay,
        max_size: positive(config.group_max_size),
        offset_metadata_max_bytes: positive(config.offset_metadata_max_bytes),
        offsets_retention: Span::from_secs(60).times(positive(config.offsets_retention_minutes) as u64),
        offsets_retention_check_interval: config.offsets_retention_check_interval,
        consumer_session_timeout: config.group_consumer_session_timeout,
        consumer_heartbeat_interval: config.group_consumer_heartbeat_interval,
        consumer_assignment_interval: config.group_consumer_assignment_interval,
        consumer_max_size: positive(config.group_consumer_max_size),
        consumer_assignors: assignors.collect(),
        consumer_migration_policy: policy,
        streams: StreamsConfig {
            session_timeout: config.group_streams_session_timeout,
            heartbeat_interval: config.group_streams_heartbeat_interval,
            max_size: positive(config.group_streams_max_size),
            standby_replicas: positive(config.group_streams_num_standby_replicas),
            initial_rebalance_delay: config.group_streams_initial_rebalance_delay,
            assignment_interval: config.group_streams_assignment_interval,
        },
        share: ShareConfig {
            session_timeout: config.group_share_session_timeout,
            heartbeat_interval: config.group_share_heartbeat_interval,
            max_size: positive(config.group_share_max_size),
            assignment_interval: config.group_share_assignment_interval,
            initialize_retry_interval: config.group_share_initialize_retry_interval,
        },
    }
}

fn share_config(config: &BrokerConfig) -> ShareCoordinatorConfig {
    ShareCoordinatorConfig {
        updates_per_snapshot: config.share_coordinator_updates_per_snapshot.unsigned_abs(),
        prune_interval: config.share_coordinator_state_topic_prune_interval,
        cold_snapshot_interval: config.share_coordinator_cold_partition_snapshot_interval,
    }
}

fn transaction_config(config: &BrokerConfig, started: Time) -> TransactionConfig {
    TransactionConfig {
        started,
        behavior: config.behavior,
        transaction_max_timeout_ms: config.transaction_max_timeout_ms,
        transactional_id_expiration_ms: config.transactional_id_expiration_ms,
        transaction_abort_timed_out_transaction_cleanup_interval: config.transaction_abort_timed_out_interval,
        transaction_remove_expired_transaction_cleanup_interval: config.transaction_remove_expired_interval,
        offsets_topic_num_partitions: config.offsets_topic_num_partitions,
    }
}
