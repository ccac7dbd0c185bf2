//! DeleteTopics, by name or (from version 6) by id, served by the active controller.

use trial_metadata::{ControllerResult, MetadataImage, MetadataRecord, QuorumController};
use trial_node::{Io, KafkaFault};
use trial_wire::messages::delete_topics_response::DeletableTopicResult;
use trial_wire::messages::{DeleteTopicsRequest, DeleteTopicsResponse};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName, Uuid};

use super::controller_request::{ControllerContext, ControllerRequest, QUOTA_EXCEEDED};
use crate::mutations::MutationQuota;

impl ControllerRequest for DeleteTopicsRequest {
    type Response = DeleteTopicsResponse;

    fn decide(
        &self,
        controller: &mut QuorumController,
        _: &mut ControllerContext<'_>,
    ) -> ControllerResult<DeleteTopicsResponse> {
        controller.delete_topics(self)
    }

    fn is_strict(&self, version: i16) -> bool {
        version >= 5
    }

    fn limit(
        &self,
        image: &MetadataImage,
        result: &mut ControllerResult<DeleteTopicsResponse>,
        quota: &mut MutationQuota<'_>,
    ) {
        let ControllerResult { records, response, .. } = result;
        for topic in response.responses.iter_mut().filter(|topic| topic.error_code == 0) {
            let deleted = topic.topic_id;
            if quota.accepts(image.topic(deleted).map_or(0, |topic| topic.partitions.len())) {
                continue;
            }
            records.retain(
                |record| !matches!(record, MetadataRecord::RemoveTopic { topic_id } if *topic_id == deleted),
            );
            topic.error_code = ErrorCode::ThrottlingQuotaExceeded.code();
            topic.error_message = Some(StrBytes::from_static_str(QUOTA_EXCEEDED));
        }
        response.throttle_time_ms = quota.throttle_time_ms();
    }

    fn refuse(&self, error: ErrorCode) -> DeleteTopicsResponse {
        let named = self.topic_names.iter().map(|name| (Some(name.clone()), Uuid::nil()));
        let states = self.topics.iter().map(|topic| (topic.name.clone(), topic.topic_id));
        let refuse = |(name, topic_id)| {
            DeletableTopicResult::default()
                .with_name(name)
                .with_topic_id(topic_id)
                .with_error_code(error.code())
        };
        DeleteTopicsResponse::default().with_responses(named.chain(states).map(refuse).collect())
    }
}

/// The ids that the names in a DeleteTopics request stood for when the broker forwarded it.
#[derive(Clone, Debug)]
pub(crate) struct MeantTopics(Vec<(TopicName, Uuid)>);

impl MeantTopics {
    /// Looks up the names. The result is empty for other requests.
    pub(crate) fn of(request: &RequestKind, image: &MetadataImage) -> MeantTopics {
        let RequestKind::DeleteTopics(request) = request else { return MeantTopics(Vec::new()) };
        let names = request.topics.iter().filter_map(|topic| topic.name.as_ref()).chain(&request.topic_names);
        MeantTopics(names.filter_map(|name| Some((name.clone(), *image.topic_ids().get(name)?))).collect())
    }

    /// Reports each name for which the controller deleted a later topic.
    pub(crate) fn report_late(&self, response: &ResponseKind, io: &mut Io<'_>) {
        let ResponseKind::DeleteTopics(response) = response else { return };
        for deleted in
            response.responses.iter().filter(|topic| topic.error_code == 0 && !topic.topic_id.is_nil())
        {
            if let Some((name, id)) = self.0.iter().find(|(name, _)| deleted.name.as_ref() == Some(name))
                && *id != deleted.topic_id
            {
                let what = format!(
                    "a request to delete {} took effect after the topic was created again",
                    name.as_str()
                );
                io.trace(KafkaFault::LateDelete.met(None, what));
            }
        }
    }
}
