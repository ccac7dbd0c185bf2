//! Splits, refuses and merges the messages of the five share state APIs, which all have the same shape.
//!
//! Each function panics on a message of another API.

use trial_node::TopicIdPartition;
use trial_wire::messages as wire;
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::SharePartitionKey;

const OTHER_API: &str = "not a message of the share coordinator";

macro_rules! state_apis {
    ($($api:ident: $request:ident, $response:ident, $module:ident::$result:ident;)*) => {
        /// Lists the share partitions that a request names.
        pub fn keys(request: &RequestKind) -> Vec<SharePartitionKey> {
            let mut keys = Vec::new();
            match request {
                $(RequestKind::$api(request) => {
                    for topic in &request.topics {
                        keys.extend(topic.partitions.iter().map(|asked| SharePartitionKey {
                            group: request.group_id.clone(),
                            tp: TopicIdPartition { topic_id: topic.topic_id, partition: asked.partition },
                        }));
                    }
                })*
                _ => unreachable!("{OTHER_API}"),
            }
            keys
        }

        /// Makes one request of each partition, in the order of [`keys`]. As in Kafka, there are none if the
        /// group id is empty or a topic has no partitions.
        pub fn split(request: RequestKind) -> Vec<RequestKind> {
            let mut parts = Vec::new();
            match request {
                $(RequestKind::$api(request) => {
                    if request.group_id.is_empty() || request.topics.iter().any(|it| it.partitions.is_empty()) {
                        return parts;
                    }
                    for mut topic in request.topics {
                        for asked in std::mem::take(&mut topic.partitions) {
                            let part = wire::$request::default()
                                .with_group_id(request.group_id.clone())
                                .with_topics(vec![topic.clone().with_partitions(vec![asked])]);
                            parts.push(part.into());
                        }
                    }
                })*
                _ => unreachable!("{OTHER_API}"),
            }
            parts
        }

        /// Builds a response for one partition that has only an error, or nothing.
        pub fn response(
            api: ApiKey,
            tp: TopicIdPartition,
            error: Option<ErrorCode>,
            message: Option<&'static str>,
        ) -> ResponseKind {
            match api {
                $(ApiKey::$api => {
                    let partition = wire::$module::PartitionResult::default()
                        .with_partition(tp.partition)
                        .with_error_code(error.map_or(0, |error| error.code()))
                        .with_error_message(message.map(StrBytes::from_static_str));
                    let topic = wire::$module::$result::default()
                        .with_topic_id(tp.topic_id)
                        .with_partitions(vec![partition]);
                    wire::$response::default().with_results(vec![topic]).into()
                })*
                _ => unreachable!("{OTHER_API}"),
            }
        }

        /// Joins responses to requests of `api`, with one entry for each topic.
        pub fn merge(api: ApiKey, parts: impl IntoIterator<Item = ResponseKind>) -> ResponseKind {
            match api {
                $(ApiKey::$api => {
                    let mut merged = wire::$response::default();
                    for part in parts {
                        let ResponseKind::$api(part) = part else { unreachable!("{OTHER_API}") };
                        for topic in part.results {
                            match merged.results.iter_mut().find(|it| it.topic_id == topic.topic_id) {
                                Some(known) => known.partitions.extend(topic.partitions),
                                None => merged.results.push(topic),
                            }
                        }
                    }
                    merged.into()
                })*
                _ => unreachable!("{OTHER_API}"),
            }
        }

        /// Returns the first error of a partition.
        pub fn first_error(response: &ResponseKind) -> Option<ErrorCode> {
            match response {
                $(ResponseKind::$api(response) => {
                    let mut partitions = response.results.iter().flat_map(|topic| &topic.partitions);
                    partitions.find_map(|result| ErrorCode::try_from_code(result.error_code))
                })*
                _ => unreachable!("{OTHER_API}"),
            }
        }
    };
}

state_apis! {
    InitializeShareGroupState: InitializeShareGroupStateRequest, InitializeShareGroupStateResponse,
        initialize_share_group_state_response::InitializeStateResult;
    ReadShareGroupState: ReadShareGroupStateRequest, ReadShareGroupStateResponse,
        read_share_group_state_response::ReadStateResult;
    WriteShareGroupState: WriteShareGroupStateRequest, WriteShareGroupStateResponse,
        write_share_group_state_response::WriteStateResult;
    DeleteShareGroupState: DeleteShareGroupStateRequest, DeleteShareGroupStateResponse,
        delete_share_group_state_response::DeleteStateResult;
    ReadShareGroupStateSummary: ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse,
        read_share_group_state_summary_response::ReadStateSummaryResult;
}

/// Fails every partition of a request.
pub fn refuse(request: &RequestKind, error: ErrorCode) -> ResponseKind {
    let api = trial_wire::message::request_api(request);
    merge(api, keys(request).into_iter().map(|key| response(api, key.tp, Some(error), None)))
}
