//! The active controller, which turns requests and timeouts into metadata records.
//!
//! # Differences from Kafka
//!
//! These are deliberate. `docs/differences-from-kafka.md` has those that matter to users.
//!
//! - `DeleteAcls` and `AlterUserScramCredentials` fail with `POLICY_VIOLATION` if they need more than 10,000 records,
//!   like other requests. Kafka returns `UNKNOWN_SERVER_ERROR`. Records are not counted for validate-only requests.
//! - An unclean cancellation picks the first live original replica, and is rejected if there is none. Kafka picks the
//!   first, dead or alive.
//! - The controller's effective minimum ISR is never below the leader's (KIP-966). Kafka's is if partition 0 has fewer
//!   replicas than both this partition and `min.insync.replicas`.
//! - A former replica stops being eligible when a reassignment adds it again, because it starts empty. If the partition
//!   has no leader, Kafka fails the request with `UNKNOWN_SERVER_ERROR` (bug 37).
//! - An unregistered broker is removed from the eligible leader replicas (KIP-966). Kafka leaves it in.

mod acls;
mod brokers;
mod configs;
mod decisions;
mod directories;
mod eligible;
mod features;
pub mod inspect;
mod leaders;
mod partition_change;
mod placement;
mod quotas;
mod reassign;
mod scram;
mod sessions;
mod signatures;
#[cfg(test)]
mod testing;
mod topics;
mod trace;

use std::sync::Arc;

use trial_node::{Behavior, Decision, KnownBug, NodeId, Offset, ProducerId, Rng, Span, Time, TraceEvent};
use trial_wire::messages::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use trial_wire::{ErrorCode, StrBytes, Uuid};

use crate::config::{BrokerConfig, StaticConfig};
use crate::feature::{BootstrapFeatures, ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE};
use crate::image::{MetadataDelta, MetadataImage};
use crate::record::MetadataRecord;

use sessions::{ControlledShutdown, Sessions};
pub use signatures::FaultSignatures;

/// The number of producer ids allocated to a broker at a time.
pub const PRODUCER_ID_BLOCK_SIZE: i32 = 1_000;

/// The controller's startup configuration.
#[derive(Clone, Debug)]
pub struct ControllerConfig {
    /// The controller's node id.
    pub node_id: NodeId,
    /// The cluster's id; brokers of another cluster may not register.
    pub cluster_id: StrBytes,
    /// The node's static properties.
    pub static_config: Arc<StaticConfig>,
    /// The feature levels that a new cluster starts at.
    pub features: BootstrapFeatures,
}

/// Records to append, and the response to send once they are committed.
///
/// Nothing changes until the records are appended in order and replayed. See [`QuorumController`].
#[derive(Clone, Debug, PartialEq)]
#[must_use = "a decision that is not appended and replayed has no effect"]
pub struct ControllerResult<T> {
    /// The records for the metadata log. May be empty.
    pub records: Vec<MetadataRecord>,
    /// True if the records must commit together, in one batch. Creations and deletions are atomic; elections
    /// may be applied partially.
    pub is_atomic: bool,
    /// The response.
    pub response: T,
}

/// The cluster's active controller. It exists on a node only while that node holds the role.
///
/// # Driving the controller
///
/// 1. Once the node leads the quorum and has applied the log up to the first record of its epoch, call
///    [`QuorumController::activate`] with the resulting image.
/// 2. Pass each request to the method of the same name. Call [`QuorumController::handle_timeout`] when
///    [`QuorumController::poll_timeout`] is reached.
/// 3. Append [`ControllerResult::records`] through Raft as one batch; an oversized non-atomic result may be
///    split. Then call [`QuorumController::replay`] once, with all the records and their base offset. If an
///    atomic result is too large to append, nothing has changed. On any other append failure, drop the
///    controller.
/// 4. Send the response once everything appended so far is committed. Wait even if there were no records,
///    because the response may depend on uncommitted state.
/// 5. On losing leadership, drop the controller to discard its uncommitted state. The caller keeps the
///    committed image.
///
/// Responses match Kafka's `QuorumController`. Heartbeat state is not persisted, so a new controller gives
/// every unfenced broker a fresh session.
#[derive(Clone, Debug)]
pub struct QuorumController {
    config: ControllerConfig,
    /// Configs that are fixed for the controller's lifetime.
    broker_config: BrokerConfig,
    /// The metadata, including uncommitted records.
    image: MetadataImage,
    sessions: Sessions,
    /// A broker whose controlled shutdown begins with the records that will be replayed next.
    entering_shutdown: Option<NodeId>,
    /// The time of the next NoOp record.
    no_op_due: Option<Time>,
    /// The time of the next leader balancing.
    balance_due: Option<Time>,
    /// The time of the next check for newly allowed unclean elections.
    unclean_check_due: Time,
    signatures: FaultSignatures,
    /// Reports of Kafka's faults that no record shows.
    faults_met: Vec<TraceEvent>,
    decisions: Vec<Decision>,
}

/// The maximum number of records per request, as in Kafka. They must fit in one batch.
const MAX_RECORDS_PER_USER_OP: usize = 10_000;

/// The error code and message for one part of a request.
#[derive(Clone, Debug)]
struct ApiError {
    error: ErrorCode,
    message: Option<String>,
}

impl ApiError {
    fn new(error: ErrorCode, message: String) -> ApiError {
        ApiError { error, message: Some(message) }
    }

    fn code(&self) -> i16 {
        self.error.code()
    }

    fn message(self) -> Option<StrBytes> {
        self.message.map(StrBytes::from)
    }
}

impl From<ErrorCode> for ApiError {
    fn from(error: ErrorCode) -> ApiError {
        ApiError { error, message: None }
    }
}

impl<T> ControllerResult<T> {
    /// A response with no records.
    fn answer(response: T) -> ControllerResult<T> {
        ControllerResult::atomic(Vec::new(), response)
    }

    /// A result whose records must commit together.
    fn atomic(records: Vec<MetadataRecord>, response: T) -> ControllerResult<T> {
        ControllerResult { records, is_atomic: true, response }
    }

    /// Returns true if an atomic result has too many records for one batch. The request must then fail with
    /// POLICY_VIOLATION.
    pub fn is_too_large(&self) -> bool {
        self.is_atomic && self.records.len() > MAX_RECORDS_PER_USER_OP
    }

    /// A result whose records may commit independently.
    fn non_atomic(records: Vec<MetadataRecord>, response: T) -> ControllerResult<T> {
        ControllerResult { records, is_atomic: false, response }
    }
}

impl QuorumController {
    /// Creates the active controller from `image`, the metadata at the end of the log.
    ///
    /// Also returns the bootstrap records (feature levels), which must be appended and replayed first. There
    /// are none unless the log is new.
    pub fn activate(
        config: ControllerConfig,
        now: Time,
        image: MetadataImage,
    ) -> (QuorumController, Vec<MetadataRecord>) {
        let broker_config = BrokerConfig::resolve(&config.static_config, &image, config.node_id);
        let unclean_interval = broker_config.unclean_leader_election_interval;
        let sessions = Sessions::new(now, broker_config.broker_session_timeout, &image);

        let mut bootstrap = Vec::new();
        if image.features().is_empty() {
            bootstrap.extend(config.features.levels().map(|(name, level)| MetadataRecord::FeatureLevel {
                name: StrBytes::from_static_str(name),
                level,
            }));
            if config.features.level(ELIGIBLE_LEADER_REPLICAS_VERSION_FEATURE) > 0 {
                bootstrap.extend(eligible::activation_records(&config, &image));
            }
        }

        let mut controller = QuorumController {
            config,
            broker_config,
            image,
            sessions,
            entering_shutdown: None,
            no_op_due: None,
            balance_due: None,
            unclean_check_due: now + unclean_interval,
            signatures: FaultSignatures::default(),
            faults_met: Vec::new(),
            decisions: Vec::new(),
        };

        controller.schedule_no_op(now);
        if controller.broker_config.auto_leader_rebalance_enable {
            controller.balance_due = Some(now + controller.balance_interval());
        }
        (controller, bootstrap)
    }

    /// The metadata, including uncommitted records.
    pub fn image(&self) -> &MetadataImage {
        &self.image
    }

    /// Continues from `signatures`, which have observed the log up to activation.
    pub fn inherit(&mut self, signatures: FaultSignatures) {
        self.signatures = signatures;
    }

    /// Takes the reports of Kafka's faults that requests have met since the last call.
    pub fn take_faults_met(&mut self) -> Vec<TraceEvent> {
        std::mem::take(&mut self.faults_met)
    }

    fn behavior(&self) -> Behavior {
        self.broker_config.behavior
    }

    /// Applies the records of one result, appended starting at `base_offset`, and returns their trace events.
    pub fn replay(&mut self, now: Time, base_offset: Offset, records: &[MetadataRecord]) -> Vec<TraceEvent> {
        let mut events = Vec::new();
        let mut brokers_changed = false;
        for (record, index) in records.iter().zip(0..) {
            events.extend(self.signatures.observe(self.behavior(), &self.image, base_offset + index, record));
            trace::describe(&self.image, record, &mut events);
            brokers_changed |= self.update_sessions(record);
            self.image
                .replay(record, &mut MetadataDelta::default())
                .expect("controller records are consistent with its image");
        }
        if let Some(broker) = self.entering_shutdown.take() {
            let records = i64::try_from(records.len()).expect("a batch has few records");
            self.sessions.get_mut(broker).controlled_shutdown =
                Some(ControlledShutdown { offset: base_offset + (records - 1), since: now, blocked: false });
        }
        if brokers_changed {
            self.sessions.refresh(&self.image);
        }
        self.note_elections(now, &events, brokers_changed);
        events
    }

    /// Updates the sessions for a record that the image does not have yet. Returns true if it is about a broker.
    fn update_sessions(&mut self, record: &MetadataRecord) -> bool {
        match record {
            MetadataRecord::RegisterBroker(registration) => {
                let id = registration.broker_id;
                let amended = self.check_broker_epoch(id, registration.broker_epoch).ok();
                let last_contact = amended.and_then(|_| self.sessions.get(id).last_contact);
                self.sessions.start(id, last_contact);
            }
            MetadataRecord::UnregisterBroker { broker_id, .. } => self.sessions.remove(*broker_id),
            MetadataRecord::BrokerRegistrationChange(change) => {
                if change.fenced == Some(true) {
                    self.sessions.get_mut(change.broker_id).controlled_shutdown = None;
                }
            }
            _ => return false,
        }
        true
    }

    /// Returns the next time to call [`QuorumController::handle_timeout`]. A time in the past means
    /// immediately.
    pub fn poll_timeout(&self) -> Option<Time> {
        let session_end = self.sessions.next_end().map(|(end, _)| end);
        [session_end, Some(self.unclean_check_due), self.no_op_due, self.balance_due]
            .into_iter()
            .flatten()
            .min()
    }

    /// Runs one due task: fencing an expired broker, holding unclean elections, balancing leaders, or writing
    /// a NoOp record. Replay the result and repeat while [`QuorumController::poll_timeout`] is at or before
    /// `now`.
    pub fn handle_timeout(&mut self, now: Time) -> ControllerResult<()> {
        let mut records = Vec::new();
        if let Some((_, broker)) = self.sessions.next_end().filter(|(end, _)| *end <= now) {
            self.note_expired_session(now);
            // Fence one broker at a time, so each decision sees the effects of the last.
            self.fence(broker, &mut records);
            if self.behavior().has_bug(KnownBug::FencedTogether) {
                let others = self.image.brokers().values().filter(|it| !it.fenced && it.broker_id != broker);
                let expired = others.filter(|it| !self.sessions.is_valid(it.broker_id, now));
                for other in expired {
                    self.fence(other.broker_id, &mut records);
                }
            }
        } else if self.unclean_check_due <= now {
            let unclean_interval = self.broker_config.unclean_leader_election_interval;
            self.unclean_check_due = now + unclean_interval;
            records = self.elect_where_unclean_is_allowed();
            if !records.is_empty() {
                self.decisions.push(Decision::waited(
                    "unclean.leader.election.interval.ms",
                    unclean_interval,
                    now,
                ));
            }
        } else if self.balance_due.is_some_and(|due| due <= now) {
            records = self.balance_leaders(now);
            if !records.is_empty() {
                self.decisions.push(Decision::allowed("auto.leader.rebalance.enable", true, now));
            }
        } else if self.no_op_due.is_some_and(|due| due <= now) {
            self.schedule_no_op(now);
            records.push(MetadataRecord::NoOp);
        }
        ControllerResult::non_atomic(records, ())
    }

    fn schedule_no_op(&mut self, now: Time) {
        let interval = self.broker_config.metadata_max_idle_interval;
        self.no_op_due = (interval > Span::ZERO).then(|| now + interval);
    }

    fn balance_interval(&self) -> Span {
        let seconds = self.broker_config.leader_imbalance_check_interval_seconds;
        Span::from_secs(1).times(u64::try_from(seconds).expect("at least 1"))
    }

    /// Handles AllocateProducerIds, giving a broker a block of [`PRODUCER_ID_BLOCK_SIZE`] ids.
    pub fn allocate_producer_ids(
        &self,
        request: &AllocateProducerIdsRequest,
    ) -> ControllerResult<AllocateProducerIdsResponse> {
        let broker_id = NodeId(*request.broker_id);
        let broker_epoch = request.broker_epoch;
        let start = self.image.next_producer_id();
        let next = start.0.checked_add(PRODUCER_ID_BLOCK_SIZE.into()).ok_or(ErrorCode::UnknownServerError);
        match self.check_broker_epoch(broker_id, broker_epoch).and(next) {
            Ok(next) => {
                let next_producer_id = ProducerId(next);
                ControllerResult::atomic(
                    vec![MetadataRecord::ProducerIds { broker_id, broker_epoch, next_producer_id }],
                    AllocateProducerIdsResponse::default()
                        .with_producer_id_start(start.0.into())
                        .with_producer_id_len(PRODUCER_ID_BLOCK_SIZE),
                )
            }
            Err(error) => {
                ControllerResult::answer(AllocateProducerIdsResponse::default().with_error_code(error.code()))
            }
        }
    }
}

/// Generates an unused version 4 UUID. The version bits keep it out of the reserved range.
fn draw_id(rng: &mut Rng, is_used: impl Fn(Uuid) -> bool) -> Uuid {
    loop {
        let mut bytes = [0; 16];
        rng.fill(&mut bytes);
        bytes[6] = bytes[6] & 0x0f | 0x40;
        bytes[8] = bytes[8] & 0x3f | 0x80;
        let id = Uuid::from_bytes(bytes);
        if !is_used(id) {
            return id;
        }
    }
}

#[cfg(test)]
mod tests;
