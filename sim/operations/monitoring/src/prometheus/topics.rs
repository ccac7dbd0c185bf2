//! Kafka's `BrokerTopicMetrics`: records and bytes in and out.

use trial_metadata::MetadataImage;
use trial_sorted::SortedMap;
use trial_wire::messages::{FetchResponse, ProduceRequest, ProduceResponse};
use trial_wire::{ErrorCode, TopicName, Uuid};

use super::store::Label::Text;
use super::{Metric, Samples};
use trial_impact::batches;

/// One partition's share of a Produce request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Append {
    topic_id: u128,
    partition: i32,
    records: u64,
    bytes: u64,
}

/// The metrics of one broker.
#[derive(Clone, Debug, Default)]
pub(super) struct TopicMetrics {
    by_id: SortedMap<u128, Totals>,
    replication_in: u64,
    replication_out: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct Totals {
    records_in: u64,
    bytes_in: u64,
    bytes_out: u64,
    bytes_rejected: u64,
    produces: u64,
    failed_produces: u64,
    fetches: u64,
    failed_fetches: u64,
}

/// Lists a request's appends in `out`.
pub(super) fn appends(request: &ProduceRequest, image: &MetadataImage, out: &mut Vec<Append>) {
    for topic in &request.topic_data {
        let topic_id = id_of(image, &topic.name, topic.topic_id);
        for partition in &topic.partition_data {
            let (records, bytes) = batches(partition.records.as_ref());
            out.push(Append { topic_id, partition: partition.index, records, bytes });
        }
    }
}

/// Returns a topic's id, which older API versions do not send, or 0 for an unknown name.
#[inline]
fn id_of(image: &MetadataImage, name: &TopicName, id: Uuid) -> u128 {
    match id.as_u128() {
        0 => image.topic_ids().get(name).map_or(0, Uuid::as_u128),
        id => id,
    }
}

impl TopicMetrics {
    pub fn produced(&mut self, appends: &[Append], response: &ProduceResponse, image: &MetadataImage) {
        // Responses mostly keep the order of the request.
        let mut in_order = appends.iter();
        for topic in &response.responses {
            let topic_id = id_of(image, &topic.name, topic.topic_id);
            for answer in &topic.partition_responses {
                let answers =
                    |append: &&Append| (append.topic_id, append.partition) == (topic_id, answer.index);
                if let Some(append) = in_order.next().filter(answers).or_else(|| appends.iter().find(answers))
                {
                    self.appended(append, ErrorCode::try_from_code(answer.error_code));
                }
            }
        }
    }

    pub fn appended(&mut self, append: &Append, error: Option<ErrorCode>) {
        use ErrorCode as E;
        if matches!(error, Some(E::TopicAuthorizationFailed | E::UnknownTopicOrPartition | E::UnknownTopicId))
        {
            return;
        }
        let totals = self.by_id.entry(append.topic_id).or_default();
        totals.produces += 1;
        match error {
            None | Some(E::RequestTimedOut | E::NotEnoughReplicasAfterAppend) => {
                totals.records_in += append.records;
                totals.bytes_in += append.bytes;
            }
            Some(E::MessageTooLarge) => totals.bytes_rejected += append.bytes,
            Some(
                E::NotLeaderOrFollower | E::RecordListTooLarge | E::CorruptMessage | E::KafkaStorageError,
            ) => {}
            Some(_) => totals.failed_produces += 1,
        }
    }

    pub fn served(&mut self, response: &FetchResponse, to_follower: bool, image: &MetadataImage) {
        for topic in &response.responses {
            let totals = self.by_id.entry(id_of(image, &topic.topic, topic.topic_id)).or_default();
            for partition in &topic.partitions {
                let sent = if to_follower { &mut self.replication_out } else { &mut totals.bytes_out };
                *sent += partition.records.as_ref().map_or(0, |records| records.len() as u64);
                totals.fetches += 1;
                let error = ErrorCode::try_from_code(partition.error_code);
                totals.failed_fetches += u64::from(matches!(
                    error,
                    Some(ErrorCode::UnknownServerError | ErrorCode::CorruptMessage)
                ));
            }
        }
    }

    /// Counts a leader's response to this broker's fetch.
    pub fn replicated(&mut self, response: &FetchResponse) {
        const METADATA_TOPIC_ID: u128 = 1;
        for topic in response.responses.iter().filter(|topic| topic.topic_id.as_u128() != METADATA_TOPIC_ID) {
            let records = topic.partitions.iter().filter_map(|partition| partition.records.as_ref());
            self.replication_in += records.map(|records| records.len() as u64).sum::<u64>();
        }
    }

    pub fn scrape(&self, image: &MetadataImage, out: &mut Samples) {
        let mut all = Totals::default().values();
        for (id, totals) in &self.by_id {
            let values = totals.values();
            for ((_, sum), (_, value)) in all.iter_mut().zip(values) {
                *sum += value;
            }
            if let Some(topic) = image.topic(Uuid::from_u128(*id)) {
                out.put(&[("topic", Text(topic.name.as_str()))], &values);
            }
        }
        out.put(&[], &all);
        out.put(
            &[],
            &[
                (Metric::ReplicationIn, self.replication_in as f64),
                (Metric::ReplicationOut, self.replication_out as f64),
            ],
        );
    }
}

impl Totals {
    fn values(&self) -> [(Metric, f64); 8] {
        [
            (Metric::MessagesIn, self.records_in as f64),
            (Metric::BytesIn, self.bytes_in as f64),
            (Metric::BytesOut, self.bytes_out as f64),
            (Metric::BytesRejected, self.bytes_rejected as f64),
            (Metric::Produces, self.produces as f64),
            (Metric::FailedProduces, self.failed_produces as f64),
            (Metric::Fetches, self.fetches as f64),
            (Metric::FailedFetches, self.failed_fetches as f64),
        ]
    }
}
