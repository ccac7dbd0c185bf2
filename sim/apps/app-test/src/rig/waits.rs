//! Tells from the traffic when a client has a reason to wait: a request has no answer, or its metadata is out of date.

use trial_node::{ConnId, Request, Response, Span, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::MetadataResponse;
use trial_wire::{RequestKind, ResponseKind};

/// The time after which an answer is overdue. An idle Fetch takes 0.5 s by default.
const ANSWER_TIME: Span = Span::from_secs(5);
/// The longest default of `request.timeout.ms`, which is kafka-python's. No request tells that setting.
const REQUEST_TIMEOUT: Span = Span::from_secs(305);

/// An instance, and a client id. The producer and the consumer of one process each have their own metadata.
type Client = (u32, String);

/// The open requests and the metadata of the application's clients.
#[derive(Default)]
pub(super) struct Waits {
    /// By connection and correlation id.
    unanswered: SortedMap<(ConnId, i32), Unanswered>,
    /// The last metadata that each client got for each topic, and its time.
    told: SortedMap<(Client, String), (TopicView, Time)>,
    /// See [`Waits::take_refresh`].
    refresh: Option<Span>,
}

struct Unanswered {
    sent: Time,
    timeout: Span,
    /// Set for Metadata.
    client: Option<Client>,
}

/// The part of a topic's metadata by which a client finds its leaders.
#[derive(PartialEq)]
struct TopicView {
    error: i16,
    /// The index, the leader and the error of each partition.
    partitions: SortedSet<(i32, i32, i16)>,
}

impl Waits {
    pub fn request(&mut self, now: Time, instance: u32, conn: ConnId, request: &Request) {
        let mut open = Unanswered { sent: now, timeout: REQUEST_TIMEOUT, client: None };
        match &*request.body {
            RequestKind::Produce(produce) if produce.acks == 0 => return,
            RequestKind::JoinGroup(join) => {
                let rebalance = Span::from_millis(join.rebalance_timeout_ms.try_into().unwrap_or(0));
                open.timeout = open.timeout.max(rebalance + ANSWER_TIME);
            }
            RequestKind::Metadata(_) => open.client = Some((instance, request.client_id.to_string())),
            _ => {}
        }
        self.unanswered.insert((conn, request.correlation_id), open);
    }

    pub fn response(&mut self, now: Time, conn: ConnId, response: &Response) {
        let client = self.unanswered.remove(&(conn, response.correlation_id)).and_then(|open| open.client);
        if let (Some(client), ResponseKind::Metadata(metadata)) = (client, &*response.body) {
            self.got_metadata(now, &client, metadata);
        }
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.unanswered.retain(|(own, _), _| *own != conn);
    }

    /// A new process knows nothing that could be out of date.
    pub fn process_started(&mut self, instance: u32) {
        self.told.retain(|((own, _), _), _| *own != instance);
    }

    /// Returns true if an answer is overdue, and the client's timeout has not passed.
    pub fn awaits_answer(&self, now: Time) -> bool {
        self.unanswered.values().any(|open| (ANSWER_TIME..open.timeout).contains(&now.since(open.sent)))
    }

    /// Returns the age of the oldest metadata that a refresh has corrected since the last call.
    pub fn take_refresh(&mut self) -> Option<Span> {
        self.refresh.take()
    }

    fn got_metadata(&mut self, now: Time, client: &Client, metadata: &MetadataResponse) {
        for topic in &metadata.topics {
            let Some(name) = &topic.name else { continue };
            let partitions =
                topic.partitions.iter().map(|it| (it.partition_index, it.leader_id.0, it.error_code));
            let view = TopicView { error: topic.error_code, partitions: partitions.collect() };

            let key = (client.clone(), name.to_string());
            if let Some((known, at)) = self.told.get(&key)
                && *known != view
            {
                self.refresh = self.refresh.max(Some(now.since(*at)));
            }
            self.told.insert(key, (view, now));
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::messages::metadata_response::MetadataResponseTopic;
    use trial_wire::{StrBytes, TopicName};

    use super::*;

    #[test]
    fn only_a_refresh_that_corrects_the_same_client_counts() {
        let mut waits = Waits::default();
        let tell = |waits: &mut Waits, second, client: &str, error| {
            let name = TopicName(StrBytes::from_static_str("in"));
            let topic = MetadataResponseTopic::default().with_name(Some(name)).with_error_code(error);
            let metadata = MetadataResponse::default().with_topics(vec![topic]);
            waits.got_metadata(Time::ZERO + Span::from_secs(second), &(0, client.to_owned()), &metadata);
            waits.take_refresh().map(|age| age.as_millis() / 1000)
        };

        assert_eq!(tell(&mut waits, 0, "consumer", 3), None);
        assert_eq!(tell(&mut waits, 10, "producer", 0), None);
        assert_eq!(tell(&mut waits, 300, "consumer", 0), Some(300));
        assert_eq!(tell(&mut waits, 600, "consumer", 0), None, "nothing has changed");
        waits.process_started(0);
        assert_eq!(tell(&mut waits, 900, "consumer", 3), None);
    }
}
