//! Creates the internal topics of streams groups (KIP-1071), and tells their members why that fails.

use trial_coordinator::CoordinatorCallId;
use trial_node::{Now, Span, Time};
use trial_security::acl::AclOperation::Create;
use trial_sorted::SortedMap;
use trial_wire::messages::CreateTopicsRequest;
use trial_wire::messages::create_topics_request::CreatableTopic;
use trial_wire::{ErrorCode, ResponseKind, TopicName};

use crate::Broker;

/// The code of the status MISSING_INTERNAL_TOPICS.
const MISSING_INTERNAL_TOPICS: i8 = 3;
/// The most failures that a status names.
const FAILURES_SHOWN: usize = 3;

/// The outcomes of this broker's attempts to create internal topics.
#[derive(Clone, Debug, Default)]
pub(crate) struct StreamsTopics {
    /// The last error of each topic, and the time until which it is not tried again.
    failures: SortedMap<TopicName, (String, Time)>,
    /// The text to add to the status of each heartbeat that waits for its response.
    remarks: SortedMap<CoordinatorCallId, String>,
}

impl StreamsTopics {
    /// Adds the reason why topics are still missing to a heartbeat's response.
    pub fn explain(&mut self, call: CoordinatorCallId, response: &mut ResponseKind) {
        let ResponseKind::StreamsGroupHeartbeat(response) = response else { return };
        let Some(remark) = self.remarks.remove(&call) else { return };
        for status in
            response.status.iter_mut().flatten().filter(|it| it.status_code == MISSING_INTERNAL_TOPICS)
        {
            status.status_detail = format!("{}; {remark}.", status.status_detail).into();
        }
    }

    fn failed(&self, topics: &[CreatableTopic]) -> Option<String> {
        let each =
            topics.iter().filter_map(|topic| Some((topic.name.as_str(), &self.failures.get(&topic.name)?.0)));
        let all = Vec::from_iter(each.map(|(name, error)| format!("{name} ({error})")));
        let (shown, hidden) = all.split_at(all.len().min(FAILURES_SHOWN));
        let more = if hidden.is_empty() { String::new() } else { format!(" and {} more", hidden.len()) };
        (!all.is_empty()).then(|| format!("Creation failed: {}{more}", shown.join(", ")))
    }
}

impl Broker {
    /// Asks the controller for the topics that a heartbeat found missing, if its sender may create them all.
    pub(super) fn create_streams_topics(
        &mut self,
        now: Now,
        call: CoordinatorCallId,
        mut topics: Vec<CreatableTopic>,
        backoff: Span,
    ) {
        let token = self.coordinators.calls.token(call);
        let access = self.access(token.conn).filter(|access| !access.cluster(Create));
        let names = topics.iter().map(|topic| topic.name.as_str());
        let denied =
            Vec::from_iter(names.filter(|name| access.as_ref().is_some_and(|it| !it.topic(Create, name))));
        let state = &mut self.coordinators.streams_topics;
        if !denied.is_empty() {
            state.remarks.insert(call, format!("Unauthorized to CREATE on topics {}", denied.join(", ")));
            return;
        }

        state.failures.retain(|_, (_, until)| *until > now.mono);
        if let Some(remark) = state.failed(&topics) {
            state.remarks.insert(call, remark);
        }
        topics.retain(|topic| {
            !state.failures.contains_key(&topic.name) && self.auto_creating.insert(topic.name.clone())
        });
        if !topics.is_empty() {
            self.forward_streams_topics(now, CreateTopicsRequest::default().with_topics(topics), backoff);
        }
    }

    /// Handles the controller's answer, or `None` if there was none in time.
    pub(crate) fn streams_topics_answered(
        &mut self,
        retry_at: Time,
        topics: Vec<TopicName>,
        response: Option<ResponseKind>,
    ) {
        let results = match response {
            Some(ResponseKind::CreateTopics(response)) => response.topics,
            _ => Vec::new(),
        };
        for topic in topics {
            self.auto_creating.remove(&topic);
            let error = match results.iter().find(|result| result.name == topic) {
                None => Some("CreateTopicsRequest to controller timed out".to_owned()),
                Some(result) => ErrorCode::try_from_code(result.error_code).map(|error| {
                    let message = result.error_message.as_deref().filter(|message| !message.is_empty());
                    message.map_or_else(|| error.to_string(), str::to_owned)
                }),
            };
            self.coordinators.streams_topics.failures.extend(error.map(|error| (topic, (error, retry_at))));
        }
    }
}
