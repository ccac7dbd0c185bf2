//! Finds out before a run if the cluster offers, and lets this login use, what the run needs.
//!
//! A client that lacks an API or an ACL stalls, and a checker would blame the cluster for that. The probes
//! are requests of an unknown member or producer: brokers check the ACL first, and then change nothing.
//!
//! Brokers other than Apache Kafka may close the connection on such a request, or answer it oddly. That says
//! nothing about the run, so only a clear refusal stops it.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use trial_wire::messages::{
    ConsumerGroupHeartbeatRequest, EndTxnRequest, GroupId, HeartbeatRequest, TransactionalId,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes};

use crate::admin::ClusterAdmin;
use crate::connections::{Connections, POLL_INTERVAL, answer, text};
use crate::error::{ClusterError, ConnectError, ConnectFailure};
use crate::groups::{GROUP, LEAVE_EPOCH};
use crate::topics::metadata_of;

/// The FindCoordinator key type of a transactional id.
const TRANSACTION: i8 = 1;
/// That of a share-partition.
const SHARE: i8 = 2;
/// The time that a cluster gets to create and load a coordinator's topic, as it must for its first group.
const COORDINATOR_MAX: Duration = Duration::from_secs(if cfg!(test) { 1 } else { 60 });
/// A member id that no coordinator has given out.
const STRANGER: StrBytes = StrBytes::from_static_str("trial-probe");

const TRANSACTION_APIS: [ApiKey; 5] = [
    ApiKey::InitProducerId,
    ApiKey::AddPartitionsToTxn,
    ApiKey::AddOffsetsToTxn,
    ApiKey::TxnOffsetCommit,
    ApiKey::EndTxn,
];

/// The bits of Metadata's `topic_authorized_operations` (KIP-430).
const READ: i32 = 1 << 3;
const WRITE: i32 = 1 << 4;
const DESCRIBE: i32 = 1 << 8;

/// The services that a run's clients use, and the names that they use them under.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// The topics that are read.
    pub read: Vec<String>,
    /// The topics that are written.
    pub written: Vec<String>,
    /// The consumer groups.
    pub groups: Vec<String>,
    /// True if a group uses `group.protocol=consumer` (KIP-848).
    pub consumer_protocol: bool,
    /// True if a group is a share group (KIP-932).
    pub share_groups: bool,
    /// One transactional id for each set of transactional producers.
    pub transactional_ids: Vec<String>,
}

/// A kind of coordinator, and the topic that it needs.
struct Coordinator {
    key_type: i8,
    topic: &'static str,
    replication_config: &'static str,
}

/// The state of a coordinator, as far as a probe can tell.
#[derive(PartialEq)]
enum Readiness {
    /// The cluster names no coordinator.
    Missing,
    /// The coordinator asks for a retry. Some brokers do so for every unknown id.
    Loading,
    /// There is no reason to wait.
    Ready,
}

const OF_GROUPS: Coordinator = Coordinator {
    key_type: GROUP,
    topic: "__consumer_offsets",
    replication_config: "offsets.topic.replication.factor",
};
const OF_TRANSACTIONS: Coordinator = Coordinator {
    key_type: TRANSACTION,
    topic: "__transaction_state",
    replication_config: "transaction.state.log.replication.factor",
};
const OF_SHARE_STATE: Coordinator = Coordinator {
    key_type: SHARE,
    topic: "__share_group_state",
    replication_config: "share.coordinator.state.topic.replication.factor",
};
const USE_SHARE_GROUPS: &str = "use share groups";

impl ClusterAdmin {
    /// Checks that the cluster has groups and transactions as needed, and that this login may use them.
    ///
    /// # Errors
    /// A [`ClusterError`] that names the missing API, feature, config or ACL.
    pub fn check_services(&mut self, needs: &Needs) -> Result<(), ClusterError> {
        self.check_apis(needs)?;

        // Only brokers may look for a share coordinator, so there is no probe for it.
        if needs.share_groups && !self.info().topics.iter().any(|topic| topic.name == OF_SHARE_STATE.topic) {
            self.runtime.block_on(self.connections.check_replication(&OF_SHARE_STATE, USE_SHARE_GROUPS))?;
        }

        for id in &needs.transactional_ids {
            let key = StrBytes::from_string(id.clone());
            let probe = EndTxnRequest::default()
                .with_transactional_id(TransactionalId(key.clone()))
                .with_producer_id(i64::MAX.into());
            self.probe(&OF_TRANSACTIONS, &format!("use the transactional id {id}"), &key, &probe.into())?;
        }

        for id in &needs.groups {
            let group = GroupId(StrBytes::from_string(id.clone()));
            let probe = if needs.consumer_protocol {
                let leave = ConsumerGroupHeartbeatRequest::default().with_member_epoch(LEAVE_EPOCH);
                leave.with_group_id(group.clone()).with_member_id(STRANGER).into()
            } else {
                HeartbeatRequest::default().with_group_id(group.clone()).with_member_id(STRANGER).into()
            };
            self.probe(&OF_GROUPS, &format!("join the group {id}"), &group, &probe)?;
        }
        Ok(())
    }

    /// Checks that this login may read and write the topics, which must exist.
    ///
    /// # Errors
    /// A [`ClusterError`] that names the missing ACL.
    pub fn check_topics(&mut self, needs: &Needs) -> Result<(), ClusterError> {
        let cluster = &mut self.connections;
        // Older versions do not list the operations.
        if cluster.version(cluster.controller, ApiKey::Metadata) < 8 {
            return Ok(());
        }

        let uses = [(&needs.written, WRITE, "write to"), (&needs.read, READ, "read")];
        for (names, operation, verb) in uses.into_iter().filter(|(names, ..)| !names.is_empty()) {
            let request = metadata_of(names).with_include_topic_authorized_operations(true).into();
            let answer = self.runtime.block_on(cluster.ask(cluster.controller, "describe topics", &request));
            let Some(answer) = self.runtime.block_on(cluster.if_answered(cluster.controller, answer))? else {
                continue;
            };
            for topic in answer!(answer, Metadata).topics {
                // A service that does not fill the field in lacks even the right that was just used.
                let allowed = topic.topic_authorized_operations;
                if allowed & DESCRIBE != 0 && allowed & operation == 0 {
                    let what = format!("{verb} the topic {}", text(topic.name.as_deref()));
                    return Err(cluster.refused(what, ErrorCode::TopicAuthorizationFailed.code(), None));
                }
            }
        }
        Ok(())
    }

    fn check_apis(&self, needs: &Needs) -> Result<(), ClusterError> {
        let cluster = &self.connections;
        let software = &self.info().software;
        let offers = |api: ApiKey| cluster.about.api_keys.iter().any(|offered| offered.api_key == api as i16);

        let missing = TRANSACTION_APIS.into_iter().find(|api| !offers(*api));
        if let Some(api) = missing.filter(|_| !needs.transactional_ids.is_empty()) {
            let why = format!("the cluster does not offer {api:?}; choose a load without transactions");
            return Err(unsupported("use transactions", why));
        }

        // Kafka 3.7 to 3.9 offer the API as a preview that is switched off, so the feature decides.
        let is_finalized = cluster.features().get("group.version").is_some_and(|level| *level >= 1);
        if needs.consumer_protocol && !(is_finalized && offers(ApiKey::ConsumerGroupHeartbeat)) {
            let why = format!(
                "it needs group.version=1, which came with Kafka 4.0, and the cluster ({software}) lacks that; \
                 choose the classic group protocol"
            );
            return Err(unsupported("use group.protocol=consumer", why));
        }

        // Kafka 4.1 has a preview, whose ShareFetch can neither limit the records nor renew a lock.
        let is_finalized = cluster.features().get("share.version").is_some_and(|level| *level >= 1);
        let is_released = cluster
            .about
            .api_keys
            .iter()
            .any(|offered| offered.api_key == ApiKey::ShareFetch as i16 && offered.max_version >= 2);
        if needs.share_groups && !(is_finalized && is_released) {
            let why = if is_released {
                "the cluster has switched them off; run kafka-features.sh upgrade --feature share.version=1"
                    .to_owned()
            } else {
                format!("they need Kafka 4.2 or later, and the cluster ({software}) lacks them")
            };
            return Err(unsupported(USE_SHARE_GROUPS, why));
        }
        Ok(())
    }

    /// Sends `probe` to the coordinator of `key`, and waits for that coordinator to come up if necessary.
    fn probe(
        &mut self,
        kind: &Coordinator,
        what: &str,
        key: &StrBytes,
        probe: &RequestKind,
    ) -> Result<(), ClusterError> {
        let has_topic = self.info().topics.iter().any(|topic| topic.name == kind.topic);
        let cluster = &mut self.connections;

        self.runtime.block_on(async {
            let deadline = Instant::now() + COORDINATOR_MAX;
            let mut may_lack_brokers = !has_topic;
            loop {
                let readiness = cluster.readiness(kind, what, key, probe).await?;
                let is_late = Instant::now() >= deadline;
                if readiness == Readiness::Ready || (readiness == Readiness::Loading && is_late) {
                    return Ok(());
                }

                if readiness == Readiness::Missing && std::mem::take(&mut may_lack_brokers) {
                    cluster.check_replication(kind, what).await?;
                }
                if is_late {
                    let why = format!(
                        "the cluster has had no coordinator for {} s; check that {} has leaders, and that {} \
                         does not exceed the number of brokers",
                        COORDINATOR_MAX.as_secs(),
                        kind.topic,
                        kind.replication_config
                    );
                    return Err(ClusterError::Refused { what: what.to_owned(), code: None, why });
                }
                sleep(POLL_INTERVAL).await;
            }
        })
    }
}

impl Connections {
    /// Returns `None`, and connects again, if the broker gave no valid answer to a probe.
    async fn if_answered<T>(
        &mut self,
        broker: i32,
        outcome: Result<T, ClusterError>,
    ) -> Result<Option<T>, ClusterError> {
        match outcome {
            Err(ClusterError::Lost {
                what,
                error: ConnectError { cause: ConnectFailure::NotKafka(_), .. },
            }) => {
                // Every broker answers this request, so it fails only if the broker is gone.
                self.ask(broker, &what, &metadata_of(&[]).into()).await?;
                Ok(None)
            }
            outcome => outcome.map(Some),
        }
    }

    async fn readiness(
        &mut self,
        kind: &Coordinator,
        what: &str,
        key: &StrBytes,
        probe: &RequestKind,
    ) -> Result<Readiness, ClusterError> {
        let found = self.coordinator(what, kind.key_type, key).await;
        let Some((mut code, coordinator)) = self.if_answered(self.controller, found).await? else {
            return Ok(Readiness::Ready);
        };

        let is_named = code == 0;
        if is_named {
            let answer = self.ask(coordinator, what, probe).await;
            let Some(answer) = self.if_answered(coordinator, answer).await? else {
                return Ok(Readiness::Ready);
            };
            code = match answer {
                ResponseKind::EndTxn(answer) => answer.error_code,
                ResponseKind::Heartbeat(answer) => answer.error_code,
                answer => answer!(answer, ConsumerGroupHeartbeat).error_code,
            };
        }

        match ErrorCode::try_from_code(code) {
            Some(
                ErrorCode::CoordinatorNotAvailable
                | ErrorCode::CoordinatorLoadInProgress
                | ErrorCode::NotCoordinator,
            ) => Ok(if is_named { Readiness::Loading } else { Readiness::Missing }),
            Some(ErrorCode::GroupAuthorizationFailed | ErrorCode::TransactionalIdAuthorizationFailed) => {
                Err(self.refused(what.to_owned(), code, None))
            }
            Some(ErrorCode::UnsupportedVersion) => {
                let why = match probe {
                    RequestKind::ConsumerGroupHeartbeat(_) => {
                        "the cluster has switched group.protocol=consumer off; choose the classic group protocol"
                    }
                    _ => "the cluster has switched this feature off; choose a load without it",
                };
                Err(unsupported(what, why.to_owned()))
            }
            // The member or producer is unknown, as it should be.
            _ => Ok(Readiness::Ready),
        }
    }

    /// Fails at once if a small cluster can never create the coordinator's topic. Without the right to read
    /// the brokers' configs, or if they lack this one, only waiting tells.
    async fn check_replication(&mut self, kind: &Coordinator, what: &str) -> Result<(), ClusterError> {
        let Some(&broker) = self.brokers.keys().next() else { return Ok(()) };
        let listed = self.broker_config(broker, kind.replication_config).await;
        let Ok(Some(Some(factor))) = self.if_answered(broker, listed).await else { return Ok(()) };

        let brokers = self.brokers.len();
        if !factor.parse().is_ok_and(|factor: usize| factor > brokers) {
            return Ok(());
        }

        let why = format!(
            "the cluster cannot create {}, because {} is {factor} and only {brokers} of its brokers are up; \
             lower that config, or start more brokers",
            kind.topic, kind.replication_config
        );
        Err(ClusterError::Refused { what: what.to_owned(), code: None, why })
    }
}

fn unsupported(what: &str, why: String) -> ClusterError {
    ClusterError::Refused { what: what.to_owned(), code: Some(ErrorCode::UnsupportedVersion), why }
}

#[cfg(test)]
mod tests;
