//! Gives the fields that a handler left unset the values that Kafka sends.
//!
//! Kafka's APIs disagree on how to say nothing: with null, with an empty string, or with the error's standard
//! sentence. Clients can tell these apart, so the rules are kept here instead of in every handler.

use trial_wire::{ErrorCode, ResponseKind, StrBytes};

/// Completes a response that is about to be sent in `version`.
pub(crate) fn apply(version: i16, response: &mut ResponseKind) {
    match response {
        // Only the partitions have error codes in version 0.
        ResponseKind::ElectLeaders(elected) if version == 0 => elected.error_code = 0,
        _ => {}
    }
    placeholders(version, response);
    messages(response);
}

fn placeholders(version: i16, response: &mut ResponseKind) {
    use ErrorCode::*;
    let is_any = |code: i16, errors: &[ErrorCode]| errors.iter().any(|error| error.code() == code);

    match response {
        ResponseKind::Fetch(fetched) => {
            for partition in fetched.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
                let code = partition.error_code;
                if code != 0
                    && is_any(code, &[UnknownTopicOrPartition, UnknownTopicId, TopicAuthorizationFailed])
                {
                    partition.aborted_transactions = Some(Vec::new());
                }
            }
        }
        ResponseKind::JoinGroup(joined) if joined.error_code != 0 => {
            if version >= 7 {
                joined.protocol_name.take_if(|name| name.is_empty());
            }
            if is_any(
                joined.error_code,
                &[NotCoordinator, CoordinatorLoadInProgress, GroupAuthorizationFailed],
            ) {
                joined.member_id = StrBytes::new();
            }
        }
        ResponseKind::ConsumerGroupDescribe(described) => {
            for member in described.groups.iter_mut().flat_map(|group| &mut group.members) {
                member.subscribed_topic_regex.get_or_insert_default();
            }
        }
        ResponseKind::FindCoordinator(found) if version < 4 => {
            found.error_message = sentence(found.error_code).or(Some(StrBytes::from_static_str("NONE")));
        }
        ResponseKind::UpdateFeatures(updated) => {
            for result in updated.results.iter_mut().filter(|result| result.error_code == 0) {
                result.error_message = Some(StrBytes::from_static_str("NONE"));
            }
        }
        _ => {}
    }
}

fn messages(response: &mut ResponseKind) {
    use ResponseKind as Kind;

    /// Applies a rule to each result that has no message.
    macro_rules! fill {
        ($results:expr, $rule:expr) => {
            for result in $results {
                if result.error_message.as_ref().is_none_or(|message| message.is_empty()) {
                    result.error_message = $rule(result.error_code);
                }
            }
        };
    }
    macro_rules! fill_states {
        ($response:expr) => {
            fill!($response.results.iter_mut().flat_map(|topic| &mut topic.partitions), share_sentence)
        };
    }

    let null = |_: i16| None;
    let sentence_or_empty = |code: i16| Some(sentence(code).unwrap_or_default());
    let if_denied =
        |code: i16| sentence(code).filter(|_| code == ErrorCode::ClusterAuthorizationFailed.code());

    match response {
        Kind::AlterClientQuotas(it) => fill!(&mut it.entries, sentence),
        Kind::AlterConfigs(it) => fill!(&mut it.responses, sentence),
        Kind::IncrementalAlterConfigs(it) => fill!(&mut it.responses, sentence),
        Kind::AlterPartitionReassignments(it) => {
            fill!(it.responses.iter_mut().flat_map(|topic| &mut topic.partitions), if_denied);
            fill!([it], if_denied);
        }
        Kind::AlterUserScramCredentials(it) => fill!(&mut it.results, if_denied),
        Kind::CreateAcls(it) => fill!(&mut it.results, sentence_or_empty),
        Kind::CreateTopics(it) => fill!(&mut it.topics, null),
        Kind::DeleteAcls(it) => {
            fill!(it.filter_results.iter_mut().flat_map(|filter| &mut filter.matching_acls), null);
            fill!(&mut it.filter_results, if_denied);
        }
        Kind::DeleteTopics(it) => fill!(&mut it.responses, sentence),
        Kind::DescribeAcls(it) => fill!([it], sentence_or_empty),
        Kind::DescribeClientQuotas(it) if it.error_code != 0 => fill!([it], null),
        Kind::DescribeProducers(it) => {
            let partitions = it.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
            fill!(
                partitions.filter(|it| it.error_code == ErrorCode::TopicAuthorizationFailed.code()),
                sentence
            );
        }
        Kind::DescribeQuorum(it) if it.error_code != 0 => fill!([it], sentence),
        Kind::DescribeUserScramCredentials(it) if it.error_code != 0 => fill!([it], null),
        Kind::ElectLeaders(it) => {
            fill!(
                it.replica_election_results.iter_mut().flat_map(|topic| &mut topic.partition_result),
                if_denied
            );
        }
        Kind::ListPartitionReassignments(it) => fill!([it], if_denied),
        Kind::AlterShareGroupOffsets(it) => {
            fill!(it.responses.iter_mut().flat_map(|topic| &mut topic.partitions), share_sentence);
            fill!([it], share_sentence);
        }
        Kind::DeleteShareGroupOffsets(it) => {
            fill!(&mut it.responses, share_sentence);
            fill!([it], share_sentence);
        }
        Kind::DescribeShareGroupOffsets(it) => {
            let topics = it.groups.iter_mut().flat_map(|group| &mut group.topics);
            fill!(topics.flat_map(|topic| &mut topic.partitions), share_sentence);
        }
        Kind::InitializeShareGroupState(it) => fill_states!(it),
        Kind::ReadShareGroupState(it) => fill_states!(it),
        Kind::WriteShareGroupState(it) => fill_states!(it),
        Kind::DeleteShareGroupState(it) => fill_states!(it),
        Kind::ReadShareGroupStateSummary(it) => fill_states!(it),
        Kind::UnregisterBroker(it) => fill!([it], sentence_or_empty),
        Kind::UpdateFeatures(it) => fill!([it], if_denied),
        _ => {}
    }
}

/// Returns Kafka's standard sentence for an error, if it is one that responses spell out.
pub(crate) fn sentence(code: i16) -> Option<StrBytes> {
    Some(StrBytes::from_static_str(match ErrorCode::try_from_code(code)? {
        ErrorCode::ClusterAuthorizationFailed => "Cluster authorization failed.",
        ErrorCode::CoordinatorNotAvailable => "The coordinator is not available.",
        ErrorCode::GroupAuthorizationFailed => "Group authorization failed.",
        ErrorCode::InvalidRequest => {
            "This most likely occurs because of a request being malformed by the client library or the message \
             was sent to an incompatible broker. See the broker logs for more details."
        }
        ErrorCode::RequestTimedOut => "The request timed out.",
        ErrorCode::TopicAuthorizationFailed => "Topic authorization failed.",
        ErrorCode::TransactionalIdAuthorizationFailed => "Transactional Id authorization failed.",
        ErrorCode::UnknownTopicId => "This server does not host this topic ID.",
        ErrorCode::UnknownTopicOrPartition => "This server does not host this topic-partition.",
        _ => return None,
    }))
}

/// Like [`sentence`], with the errors that only the APIs of share groups spell out.
fn share_sentence(code: i16) -> Option<StrBytes> {
    Some(StrBytes::from_static_str(match ErrorCode::try_from_code(code)? {
        ErrorCode::FencedLeaderEpoch => {
            "The leader epoch in the request is older than the epoch on the broker."
        }
        ErrorCode::FencedStateEpoch => {
            "The share coordinator rejected the request because the share-group state epoch did not match."
        }
        ErrorCode::InvalidGroupId => "The group id is invalid.",
        ErrorCode::NonEmptyGroup => "The group is not empty.",
        ErrorCode::NotCoordinator => "This is not the correct coordinator.",
        ErrorCode::UnsupportedVersion => "The version of API is not supported.",
        _ => return sentence(code),
    }))
}

#[cfg(test)]
mod tests {
    use trial_wire::message::encode_response;
    use trial_wire::messages::delete_topics_response::DeletableTopicResult;
    use trial_wire::messages::{DeleteTopicsResponse, ElectLeadersResponse};

    use super::*;

    #[test]
    fn a_refused_election_can_be_encoded_in_every_version() {
        for version in 0..=2 {
            let code = ErrorCode::ClusterAuthorizationFailed.code();
            let mut response = ElectLeadersResponse::default().with_error_code(code).into();
            apply(version, &mut response);
            assert!(encode_response(&response, version, &mut bytes::BytesMut::new()).is_ok(), "{version}");
        }
    }

    #[test]
    fn the_standard_sentence_fills_in_for_a_missing_message_only() {
        let response = |message: Option<&'static str>| -> ResponseKind {
            let result = DeletableTopicResult::default()
                .with_error_code(ErrorCode::TopicAuthorizationFailed.code())
                .with_error_message(message.map(StrBytes::from_static_str));
            DeleteTopicsResponse::default().with_responses(vec![result]).into()
        };
        for (before, after) in [(None, Some("Topic authorization failed.")), (Some("No."), Some("No."))] {
            let mut sent = response(before);
            apply(6, &mut sent);
            assert_eq!(sent, response(after));
        }
    }
}
