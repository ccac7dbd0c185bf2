//! The errors that a broker can give to each request.
//!
//! The sources are the lists in Kafka's `*Response.java`, the errors that its clients handle, and the mapping of
//! failed writes in `CoordinatorOperationExceptionHelper` and `TransactionStateManager`.

use trial_text::{folded, nearest};
use trial_wire::{ApiKey, ErrorCode};

use super::{Point, api_names};

/// The requests whose responses Trial can read and forge.
pub const AIMED_APIS: [ApiKey; 17] = [
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::ListOffsets,
    ApiKey::Metadata,
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::FindCoordinator,
    ApiKey::JoinGroup,
    ApiKey::Heartbeat,
    ApiKey::LeaveGroup,
    ApiKey::SyncGroup,
    ApiKey::ConsumerGroupHeartbeat,
    ApiKey::InitProducerId,
    ApiKey::AddPartitionsToTxn,
    ApiKey::AddOffsetsToTxn,
    ApiKey::EndTxn,
    ApiKey::TxnOffsetCommit,
];

/// Lists the errors with which a broker refuses a request ([`Point::Before`]), or that it can give although the
/// request takes effect ([`Point::After`]).
pub fn possible_errors(point: Point, api: ApiKey) -> Vec<ErrorCode> {
    match point {
        Point::Before => refusals(api),
        Point::After => ambiguous(api).to_vec(),
    }
}

/// Returns Kafka's name of an error, such as `NOT_COORDINATOR`.
pub fn error_name(error: ErrorCode) -> String {
    let mut name = String::new();
    for letter in format!("{error:?}").chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

pub(crate) fn parse_error(name: &str) -> Result<ErrorCode, String> {
    let errors = (-1..=i16::from(u8::MAX)).filter_map(ErrorCode::try_from_code);
    let errors = errors.filter(|error| !matches!(error, ErrorCode::Unknown(_)));
    let known = Vec::from_iter(errors.map(|error| (error_name(error), error)));
    if let Some((_, error)) = known.iter().find(|(known, _)| folded(known) == folded(name)) {
        return Ok(*error);
    }

    let advice = match nearest(name, known.iter().map(|(known, _)| known.as_str())) {
        Some(near) => format!("did you mean {near:?}?"),
        None => "write a name such as \"NOT_ENOUGH_REPLICAS\"".to_owned(),
    };
    Err(format!("{name:?} is not an error of Kafka; {advice}"))
}

pub(super) fn check(point: Point, api: ApiKey, error: ErrorCode) -> Result<(), String> {
    let possible = possible_errors(point, api);
    if possible.contains(&error) {
        return Ok(());
    }
    if !AIMED_APIS.contains(&api) {
        return Err(format!("does not work with {api:?}, only with {}", api_names(&AIMED_APIS)));
    }
    if possible.is_empty() {
        return Err(format!("no error follows a successful {api:?}; write before = \"{api:?}\""));
    }

    let names = Vec::from_iter(possible.into_iter().map(error_name)).join(", ");
    let case = if point == Point::Before { "that it refuses" } else { "that takes effect" };
    Err(format!(
        "a broker never gives {} for a request {case}; {point} {api:?}, use {names}",
        error_name(error)
    ))
}

fn refusals(api: ApiKey) -> Vec<ErrorCode> {
    use ErrorCode::*;
    let partition =
        [NotLeaderOrFollower, UnknownTopicOrPartition, KafkaStorageError, TopicAuthorizationFailed];
    let epoch = [FencedLeaderEpoch, UnknownLeaderEpoch];
    let coordinator = [CoordinatorNotAvailable, NotCoordinator, CoordinatorLoadInProgress];
    let group = [GroupAuthorizationFailed, UnknownMemberId];
    let generation = [IllegalGeneration, FencedInstanceId];
    let topic = [UnknownTopicOrPartition, TopicAuthorizationFailed];
    let offsets = [OffsetMetadataTooLarge, InvalidCommitOffsetSize];
    let producer = [InvalidProducerEpoch, TransactionalIdAuthorizationFailed];
    let transaction = [InvalidTxnState, InvalidProducerIdMapping];
    let state = [ProducerFenced, ConcurrentTransactions];

    let lists: &[&[ErrorCode]] = match api {
        ApiKey::Produce => &[
            &[NotEnoughReplicas, InvalidRecord, CorruptMessage, MessageTooLarge, RecordListTooLarge],
            &[InvalidTimestamp, OutOfOrderSequenceNumber, UnknownProducerId],
            &partition,
            &producer,
            &transaction,
        ],
        ApiKey::Fetch => &[&[OffsetOutOfRange, ReplicaNotAvailable, CorruptMessage], &partition, &epoch],
        ApiKey::ListOffsets => &[&[OffsetNotAvailable, LeaderNotAvailable], &partition, &epoch],
        ApiKey::Metadata => &[&[LeaderNotAvailable, InvalidTopicException], &topic],
        ApiKey::OffsetCommit => {
            &[&[RebalanceInProgress, StaleMemberEpoch], &coordinator, &group, &generation, &topic, &offsets]
        }
        ApiKey::OffsetFetch => &[&[UnstableOffsetCommit, GroupAuthorizationFailed], &coordinator],
        ApiKey::FindCoordinator => {
            &[&[CoordinatorNotAvailable, GroupAuthorizationFailed, TransactionalIdAuthorizationFailed]]
        }
        ApiKey::JoinGroup => &[
            &[RebalanceInProgress, InconsistentGroupProtocol, InvalidSessionTimeout],
            &[GroupMaxSizeReached, FencedInstanceId],
            &coordinator,
            &group,
        ],
        ApiKey::Heartbeat | ApiKey::SyncGroup => {
            &[&[RebalanceInProgress, CoordinatorNotAvailable, NotCoordinator], &group, &generation]
        }
        ApiKey::LeaveGroup => &[&[FencedInstanceId], &coordinator, &group],
        ApiKey::ConsumerGroupHeartbeat => &[
            &[FencedMemberEpoch, UnreleasedInstanceId, UnsupportedAssignor, GroupMaxSizeReached],
            &coordinator,
            &group,
        ],
        ApiKey::InitProducerId => &[&[ClusterAuthorizationFailed], &coordinator, &producer, &state],
        ApiKey::AddPartitionsToTxn => &[&coordinator, &producer, &transaction, &state, &topic],
        ApiKey::AddOffsetsToTxn => {
            &[&[GroupAuthorizationFailed], &coordinator, &producer, &transaction, &state]
        }
        ApiKey::EndTxn => &[&coordinator, &producer, &transaction, &state],
        ApiKey::TxnOffsetCommit => {
            &[&coordinator, &group, &generation, &topic, &offsets, &producer, &transaction]
        }
        _ => return Vec::new(),
    };
    [&lists.concat()[..], &[UnknownServerError]].concat()
}

/// A write can time out, or its leader can resign, after the records are in the log.
fn ambiguous(api: ApiKey) -> &'static [ErrorCode] {
    use ErrorCode::*;
    match api {
        ApiKey::Produce => &[RequestTimedOut, NotEnoughReplicasAfterAppend, NotLeaderOrFollower],
        ApiKey::OffsetCommit
        | ApiKey::TxnOffsetCommit
        | ApiKey::JoinGroup
        | ApiKey::SyncGroup
        | ApiKey::LeaveGroup
        | ApiKey::ConsumerGroupHeartbeat
        | ApiKey::InitProducerId
        | ApiKey::AddPartitionsToTxn
        | ApiKey::AddOffsetsToTxn
        | ApiKey::EndTxn => &[CoordinatorNotAvailable, NotCoordinator],
        _ => &[],
    }
}
