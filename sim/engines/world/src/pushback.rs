//! Reads from a cluster's responses what it refuses for good and what it throttles.
//!
//! Both come from the cluster's settings, not from its health. A report must name them, and not call the
//! cluster faulty or slow.

use std::fmt;

use trial_node::{Input, Span};
use trial_wire::message::{response_api, throttle_time_ms};
use trial_wire::{ApiKey, ErrorCode, ResponseKind};

/// Watches the responses that clients receive.
#[derive(Clone, Debug, Default)]
pub struct Pushback {
    /// The first refusal.
    pub refusal: Option<Refusal>,
    /// The throttles so far.
    pub throttles: Throttles,
    /// True if the cluster has acknowledged a record, which a refusal must then not keep from being checked.
    pub has_acknowledged: bool,
}

/// An error that no retry can get past.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The refused request.
    pub api: ApiKey,
    /// The error.
    pub code: ErrorCode,
    remedy: &'static str,
}

/// The longest delays that brokers imposed because of quotas (KIP-219); zero if there was none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Throttles {
    /// On producers.
    pub produce: Span,
    /// On consumers.
    pub fetch: Span,
}

impl Pushback {
    /// Takes note of an input of a client.
    pub fn note(&mut self, input: &Input) {
        let Input::Response { response, .. } = input else { return };
        let api = response_api(&response.body);

        let throttle = Span::from_millis(throttle_time_ms(&response.body).try_into().unwrap_or(0));
        match api {
            ApiKey::Produce => self.throttles.produce = self.throttles.produce.max(throttle),
            ApiKey::Fetch => self.throttles.fetch = self.throttles.fetch.max(throttle),
            _ => {}
        }

        for_each_error(&response.body, &mut |code| {
            self.has_acknowledged |= api == ApiKey::Produce && code == 0;
            if let Some(code) = ErrorCode::try_from_code(code)
                && let Some(remedy) = remedy(code, api)
            {
                self.refusal.get_or_insert(Refusal { api, code, remedy });
            }
        });
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the cluster refuses {:?} ({:?}); {}", self.api, self.code, self.remedy)
    }
}

impl std::error::Error for Refusal {}

/// Returns the way out of an error that is a refusal.
fn remedy(code: ErrorCode, api: ApiKey) -> Option<&'static str> {
    Some(match code {
        ErrorCode::TopicAuthorizationFailed => "grant this login Read and Write on the topics",
        ErrorCode::GroupAuthorizationFailed => "grant this login Read on the groups",
        ErrorCode::TransactionalIdAuthorizationFailed => "grant this login Write on the transactional ids",
        ErrorCode::ClusterAuthorizationFailed => {
            "grant this login IdempotentWrite on the cluster, or set enable.idempotence=false"
        }
        ErrorCode::InvalidSessionTimeout => {
            "choose a session.timeout.ms between the brokers' group.min.session.timeout.ms and \
             group.max.session.timeout.ms"
        }
        ErrorCode::InvalidTransactionTimeout => {
            "choose a transaction.timeout.ms of at most the brokers' transaction.max.timeout.ms"
        }
        ErrorCode::GroupMaxSizeReached => "use fewer consumers than the brokers' limit for a group",
        ErrorCode::UnsupportedAssignor => "choose a group.remote.assignor that the brokers have",
        ErrorCode::UnsupportedCompressionType => "choose another compression.type",
        ErrorCode::UnsupportedForMessageFormat => {
            "set compression.type=none and enable.idempotence=false, or raise the topics' message format"
        }
        ErrorCode::UnsupportedVersion if api == ApiKey::ConsumerGroupHeartbeat => {
            "choose the classic group protocol"
        }
        ErrorCode::UnsupportedVersion => "choose a load that does not need this request",
        _ => return None,
    })
}

/// Visits the error codes in a response to a producer or consumer.
pub fn for_each_error(response: &ResponseKind, visit: &mut impl FnMut(i16)) {
    macro_rules! of_partitions {
        ($topics:expr, $partitions:ident, $code:ident) => {
            for partition in $topics.iter().flat_map(|topic| &topic.$partitions) {
                visit(partition.$code);
            }
        };
    }

    match response {
        ResponseKind::Produce(r) => of_partitions!(r.responses, partition_responses, error_code),
        ResponseKind::Fetch(r) => of_partitions!(r.responses, partitions, error_code),
        ResponseKind::ListOffsets(r) => of_partitions!(r.topics, partitions, error_code),
        ResponseKind::OffsetCommit(r) => of_partitions!(r.topics, partitions, error_code),
        ResponseKind::TxnOffsetCommit(r) => of_partitions!(r.topics, partitions, error_code),
        ResponseKind::AddPartitionsToTxn(r) => {
            of_partitions!(r.results_by_topic_v3_and_below, results_by_partition, partition_error_code);
        }
        ResponseKind::FindCoordinator(r) => {
            visit(r.coordinators.first().map_or(r.error_code, |c| c.error_code))
        }
        ResponseKind::OffsetFetch(r) => {
            visit(r.groups.first().map_or(r.error_code, |group| group.error_code))
        }
        ResponseKind::ShareAcknowledge(r) => {
            visit(r.error_code);
            of_partitions!(r.responses, partitions, error_code);
        }
        ResponseKind::JoinGroup(r) => visit(r.error_code),
        ResponseKind::ConsumerGroupHeartbeat(r) => visit(r.error_code),
        ResponseKind::InitProducerId(r) => visit(r.error_code),
        ResponseKind::AddOffsetsToTxn(r) => visit(r.error_code),
        ResponseKind::EndTxn(r) => visit(r.error_code),
        _ => {}
    }
}
