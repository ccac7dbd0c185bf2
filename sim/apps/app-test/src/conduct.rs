//! Collects what an application's requests show about it. That chooses the tries and the waits, and explains
//! harm and stalls. It never decides whether records were harmed.

use trial_node::Span;
use trial_serve::{Shown, Software};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::message::request_api;
use trial_wire::messages::{
    FetchRequest, ListOffsetsRequest, OffsetFetchResponse, ProduceRequest, ShareFetchResponse,
};
use trial_wire::{ApiKey, ErrorCode, RequestKind, ResponseKind, TopicName, Uuid};
use trial_world::pushback::for_each_error;

use crate::client_bugs::{self, Hang, Library};
use crate::resumption::{LATEST, Resumptions};
use crate::{Input, Sink, TestPlan};

/// A topic and the index of a partition.
pub(crate) type Partition = (String, i32);
/// An offset for each of some partitions.
pub(crate) type Offsets = SortedMap<Partition, i64>;

const DEFAULT_SESSION: Span = Span::from_secs(45);
/// The long absence with Kafka's default timeouts.
pub(crate) const LONG_ABSENCE_MIN: Span = Span::from_secs(75);

/// A kind of request that changes something in the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Write {
    pub api: ApiKey,
    /// Set for Produce.
    pub topic: Option<String>,
    pub count: u64,
    /// The next other kind within one batch of input.
    pub followed_by: Option<ApiKey>,
}

/// The facts from the requests of one application in one try.
#[derive(Clone, Debug, Default)]
pub(crate) struct Conduct {
    /// In the order of their first use.
    pub writes: Vec<Write>,
    /// All kinds of request, likewise.
    pub apis: Vec<ApiKey>,
    /// Its client library, if Trial knows bugs of that one.
    pub library: Option<Library>,
    /// The topics for which it has joined a group.
    pub subscribed: SortedSet<String>,
    /// True if it has asked for the start of its input, and never for another place.
    pub starts_at_earliest: Option<bool>,
    /// The most bytes of records in one Produce, and in one response to a Fetch.
    pub largest_batches: [usize; 2],
    /// The request with which it joins a group, if it does.
    pub join: Option<ApiKey>,
    /// The group in which it last committed.
    pub group: Option<String>,
    /// The group in which it reads each topic. A member asks for its offsets long before it commits any.
    pub groups: SortedMap<String, String>,
    /// The topics for which it has committed offsets.
    pub committed_topics: SortedSet<String>,
    /// The offsets of its latest OffsetCommit for each partition, whatever the answer was.
    pub sent_offsets: Offsets,
    /// The topics from which it got work, in the order of their first records.
    pub sources: Vec<String>,
    pub transactional_id: Option<String>,
    /// The topics that it has fetched or asked about.
    pub named_topics: SortedSet<String>,
    /// The offset that it last fetched from, for each partition. In a share group, it is the end of
    /// what was delivered.
    pub positions: Offsets,
    /// A partition of its latest Produce, for each topic.
    pub latest_partitions: SortedMap<String, i32>,
    pub resumptions: Resumptions,
    /// The number of responses that brought it input.
    pub deliveries: u64,
    pub aborts: u64,
    pub is_java: bool,
    /// True once it has looked for the coordinator of a group, or has fetched anything but a table.
    pub has_consumer: bool,
    pub reads_uncommitted: bool,
    /// True if it wrote with `acks` 0 or 1.
    pub has_weak_acks: bool,
    /// The topics to which it wrote with `acks` 0.
    pub topics_without_acks: SortedSet<String>,
    pub has_writes_without_idempotence: bool,
    /// True if it sent offsets to a transaction without its generation in the group.
    pub has_unfenced_offsets: bool,
    pub transaction_timeout: Option<Span>,
    /// True if its Produce requests are new enough for TRANSACTION_ABORTABLE (KIP-890).
    pub knows_abortable: bool,

    /// Its `session.timeout.ms`, which only the classic protocol tells.
    session: Option<Span>,
    is_librdkafka: bool,
    /// True between its AddOffsetsToTxn and the next request about that transaction.
    owes_offsets: bool,
    /// True if a coordinator has refused its latest OffsetFetch, and no process has started since.
    lacks_offsets: bool,
    /// True while the leader of its group works out an assignment.
    is_assigning: bool,
    /// True if the metadata for its latest assignment lacked an input, and no process has started or asked for
    /// offsets since.
    lacks_partitions: bool,
    /// The streams and the links.
    fed: Vec<String>,
    tables: Vec<String>,
    topic_names: SortedMap<Uuid, String>,
    /// The index of the latest write, unless input has arrived since.
    last_write: Option<usize>,
}

impl Conduct {
    pub fn new(plan: &TestPlan) -> Conduct {
        Conduct {
            fed: plan.streams().chain(&plan.links).cloned().collect(),
            tables: plan.inputs.iter().filter(|it| it.is_table()).filter_map(Input::topic).cloned().collect(),
            ..Conduct::default()
        }
    }

    pub fn process_started(&mut self) {
        self.lacks_offsets = false;
        self.lacks_partitions = false;
        self.resumptions.process_started();
    }

    pub fn forget_writes(&mut self) {
        self.writes.clear();
        self.last_write = None;
    }

    pub fn fetches(&self, topic: &str) -> bool {
        self.positions.keys().any(|(own, _)| own == topic)
    }

    /// Returns true if it has asked for topics, but not for this one. A consumer whose topic does not exist is as silent as one
    /// that lacks an API.
    pub fn wants_only_others(&self, topic: &str) -> bool {
        self.named_topics.iter().any(|name| !name.is_empty()) && !self.named_topics.contains(topic)
    }

    /// Lists the topics that it writes.
    pub fn written(&self) -> impl Iterator<Item = &String> {
        self.writes.iter().filter_map(|write| write.topic.as_ref())
    }

    pub fn write(&self, api: ApiKey) -> Option<&Write> {
        self.writes.iter().find(|write| write.api == api)
    }

    pub fn sends(&self, api: ApiKey) -> bool {
        self.write(api).is_some()
    }

    pub fn is_in_share_group(&self) -> bool {
        self.join == Some(ApiKey::ShareGroupHeartbeat)
    }

    /// The request that brings its input.
    pub fn fetch_api(&self) -> ApiKey {
        if self.is_in_share_group() { ApiKey::ShareFetch } else { ApiKey::Fetch }
    }

    /// The request with which it commits offsets or acknowledges records, if it does.
    pub fn commit(&self) -> Option<ApiKey> {
        let commits = [ApiKey::TxnOffsetCommit, ApiKey::OffsetCommit, ApiKey::ShareAcknowledge];
        // Otherwise a share consumer's acknowledgements travel with its fetches.
        commits
            .into_iter()
            .find(|api| self.sends(*api))
            .or(self.is_in_share_group().then_some(ApiKey::ShareFetch))
    }

    /// Counts its requests that write to the output.
    pub fn writes_to(&self, sink: &Sink) -> u64 {
        let is_output =
            |write: &&Write| write.topic.as_ref().is_some_and(|topic| sink.topics.contains(topic));
        self.writes.iter().filter(is_output).map(|write| write.count).sum()
    }

    /// The time after which its group gives up on a silent member.
    pub fn session(&self) -> Span {
        self.session.unwrap_or(DEFAULT_SESSION)
    }

    /// An absence after which the brokers have given up on an instance and on its transaction.
    pub fn long_absence(&self) -> Span {
        // The coordinator looks for expired transactions every 10 s.
        let longest = self.session().max(self.transaction_timeout.unwrap_or_default());
        (longest + Span::from_secs(15)).max(LONG_ABSENCE_MIN)
    }

    /// Returns the open bug of librdkafka that it has met, if it stays as it is.
    pub fn hang(&self) -> Option<Hang> {
        let hang = self
            .lacks_offsets
            .then_some(Hang::FetchingOffsets)
            .or(self.lacks_partitions.then_some(Hang::Assigning))
            .or(self.owes_offsets.then_some(Hang::SendingOffsets));
        hang.filter(|_| self.is_librdkafka)
    }

    pub fn request(&mut self, request: &RequestKind, version: i16) {
        let api = request_api(request);
        if !self.apis.contains(&api) {
            self.apis.push(api);
        }

        if matches!(
            api,
            ApiKey::AddOffsetsToTxn | ApiKey::TxnOffsetCommit | ApiKey::EndTxn | ApiKey::InitProducerId
        ) {
            self.owes_offsets = api == ApiKey::AddOffsetsToTxn;
        }

        for shown in Shown::by(request, &|name, id| self.name(name, id).to_owned()) {
            self.learn(shown);
        }
        match request {
            RequestKind::Produce(produce) => {
                self.knows_abortable |= version >= 11;
                self.produce(produce);
            }
            RequestKind::Fetch(fetch) => self.fetch(fetch),
            RequestKind::ListOffsets(request) => self.listed_offsets(request),
            RequestKind::Metadata(metadata) => {
                let names = metadata.topics.iter().flatten().filter_map(|topic| topic.name.as_ref());
                let names = names.map(|name| name.to_string());
                // librdkafka joins only for the topics that exist, but its producers would let a broker create the others.
                if self.is_librdkafka && !metadata.allow_auto_topic_creation {
                    self.subscribed.extend(names.clone());
                }
                self.named_topics.extend(names);
            }
            RequestKind::FindCoordinator(lookup) => self.has_consumer |= lookup.key_type == 0,
            RequestKind::SyncGroup(sync) if !sync.assignments.is_empty() => self.is_assigning = false,
            RequestKind::JoinGroup(_)
            | RequestKind::ConsumerGroupHeartbeat(_)
            | RequestKind::StreamsGroupHeartbeat(_) => self.join = Some(api),
            RequestKind::ShareGroupHeartbeat(heartbeat) => {
                self.join = Some(api);
                self.group = Some(heartbeat.group_id.to_string());
            }
            RequestKind::ShareAcknowledge(acknowledge) if !acknowledge.topics.is_empty() => {
                self.wrote(api, None)
            }

            RequestKind::OffsetCommit(commit) => {
                for topic in &commit.topics {
                    let name = self.name(&topic.name, topic.topic_id).to_owned();
                    for it in &topic.partitions {
                        self.sent_offsets.insert((name.clone(), it.partition_index), it.committed_offset);
                    }
                }

                let topics = commit.topics.iter().map(|it| (&it.name, it.topic_id));
                if self.committed(&commit.group_id, topics) {
                    self.wrote(api, None);
                }
            }
            RequestKind::TxnOffsetCommit(commit) => {
                self.committed(&commit.group_id, commit.topics.iter().map(|it| (&it.name, it.topic_id)));
                self.has_unfenced_offsets |= commit.generation_id < 0;
                self.wrote(api, None);
            }
            RequestKind::EndTxn(end) => {
                self.transactional_id = Some(end.transactional_id.to_string());
                self.aborts += u64::from(!end.committed);
                self.wrote(api, None);
            }
            RequestKind::AddPartitionsToTxn(_) | RequestKind::AddOffsetsToTxn(_) => self.wrote(api, None),
            _ => {}
        }
    }

    /// Returns true if the response brings input.
    pub fn response(&mut self, response: &ResponseKind) -> bool {
        match response {
            ResponseKind::Metadata(metadata) => {
                let named =
                    metadata.topics.iter().filter_map(|topic| Some((topic.topic_id, topic.name.as_ref()?)));
                self.topic_names.extend(named.map(|(id, name)| (id, name.to_string())));

                let failed = metadata.topics.iter().filter(|topic| topic.error_code != 0);
                let mut names = failed.filter_map(|topic| topic.name.as_ref());
                if self.is_assigning && names.any(|name| self.fed.iter().any(|fed| fed == name.as_str())) {
                    self.lacks_partitions = true;
                }
                false
            }
            ResponseKind::JoinGroup(join) if !join.members.is_empty() => {
                self.is_assigning = true;
                self.lacks_partitions = false;
                false
            }
            ResponseKind::Fetch(fetch) => {
                let all =
                    fetch.responses.iter().flat_map(|it| &it.partitions).filter_map(|it| it.records.as_ref());
                self.largest_batches[1] = self.largest_batches[1].max(all.map(|it| it.len()).sum());

                let before = self.deliveries;
                for topic in &fetch.responses {
                    let name = self.name(&topic.topic, topic.topic_id).to_owned();
                    let mut records = topic.partitions.iter().filter_map(|part| part.records.as_ref());
                    if records.any(|it| !it.is_empty())
                        && (self.fed.contains(&name) || self.groups.contains_key(&name))
                    {
                        self.got_work(&name);
                    }
                }
                self.deliveries > before
            }
            ResponseKind::ShareFetch(fetch) => self.share_fetched(fetch),
            ResponseKind::ListOffsets(listed) => {
                for topic in &listed.topics {
                    for it in &topic.partitions {
                        self.resumptions.got_offset((topic.name.to_string(), it.partition_index), it.offset);
                    }
                }
                false
            }
            ResponseKind::OffsetFetch(fetched) => {
                self.got_offsets(fetched);
                self.lacks_partitions = false;
                for_each_error(response, &mut |code| {
                    self.lacks_offsets = client_bugs::is_refusal(ErrorCode::try_from_code(code))
                });
                false
            }
            _ => false,
        }
    }

    /// Returns true if the response brings input.
    fn share_fetched(&mut self, fetch: &ShareFetchResponse) -> bool {
        let mut has_input = false;
        for topic in &fetch.responses {
            let name = self.name(&TopicName::default(), topic.topic_id).to_owned();
            for data in &topic.partitions {
                let Some(last) = data.acquired_records.iter().map(|range| range.last_offset).max() else {
                    continue;
                };
                let position = self.positions.entry((name.clone(), data.partition_index)).or_default();
                *position = (last + 1).max(*position);
                self.got_work(&name);
                has_input = true;
            }
        }
        has_input
    }

    fn got_work(&mut self, topic: &String) {
        self.deliveries += 1;
        self.last_write = None;
        if !self.sources.contains(topic) {
            self.sources.push(topic.clone());
        }
    }

    /// Notes the group of a commit. Returns false if it names only tables.
    fn committed<'a>(&mut self, group: &str, topics: impl Iterator<Item = (&'a TopicName, Uuid)>) -> bool {
        let mut names = Vec::from_iter(topics.map(|(name, id)| self.name(name, id).to_owned()));
        names.retain(|name| !self.tables.contains(name));
        for name in &names {
            self.group = Some(group.to_owned());
            self.groups.insert(name.clone(), group.to_owned());
            self.committed_topics.insert(name.clone());
        }
        !names.is_empty()
    }

    fn listed_offsets(&mut self, request: &ListOffsetsRequest) {
        const EARLIEST: i64 = -2;
        for topic in request.topics.iter().filter(|it| self.fed.iter().any(|name| name == it.name.as_str())) {
            for partition in &topic.partitions {
                *self.starts_at_earliest.get_or_insert(true) &= partition.timestamp == EARLIEST;
                if partition.timestamp == LATEST {
                    self.resumptions.asked_for_end((topic.name.to_string(), partition.partition_index));
                }
            }
        }
    }

    fn got_offsets(&mut self, response: &OffsetFetchResponse) {
        let mut answers = Vec::new();
        for topic in &response.topics {
            let known = topic.partitions.iter().filter(|it| it.error_code == 0);
            answers
                .extend(known.map(|it| ((topic.name.to_string(), it.partition_index), it.committed_offset)));
        }
        for topic in response.groups.iter().flat_map(|group| &group.topics) {
            let name = self.name(&topic.name, topic.topic_id);
            let known = topic.partitions.iter().filter(|it| it.error_code == 0);
            answers.extend(known.map(|it| ((name.to_owned(), it.partition_index), it.committed_offset)));
        }

        for (partition, offset) in answers {
            self.resumptions.got_committed(partition, offset);
        }
    }

    fn learn(&mut self, shown: Shown) {
        match shown {
            Shown::Uses(software) => {
                self.is_java |= software == Software::Java;
                self.is_librdkafka |= software == Software::Librdkafka;
            }
            Shown::Wrote { topic, acks, is_idempotent, .. } => {
                self.has_weak_acks |= acks != -1;
                self.has_writes_without_idempotence |= !is_idempotent;
                if acks == 0 {
                    self.topics_without_acks.insert(topic.clone());
                }
                self.wrote(ApiKey::Produce, Some(topic));
            }
            Shown::Read { topic, is_committed } => {
                self.has_consumer |= !self.tables.contains(&topic);
                self.reads_uncommitted |= !is_committed && self.fed.contains(&topic);
                self.named_topics.insert(topic);
            }
            Shown::Joined { topics, session_ms, .. } => {
                self.subscribed.extend(topics);
                self.session = self.session.max(session_ms.and_then(timeout));
            }
            Shown::AskedForOffsets { group, topic } if !self.tables.contains(&topic) => {
                self.groups.entry(topic).or_insert(group);
            }
            Shown::TransactionTimeout(ms) => {
                self.transaction_timeout = self.transaction_timeout.max(timeout(ms))
            }
            Shown::AskedForOffsets { .. } | Shown::OffsetsInTransaction(_) => {}
        }
    }

    fn produce(&mut self, produce: &ProduceRequest) {
        let all =
            produce.topic_data.iter().flat_map(|it| &it.partition_data).filter_map(|it| it.records.as_ref());
        self.largest_batches[0] = self.largest_batches[0].max(all.map(|it| it.len()).sum());

        for topic in &produce.topic_data {
            if let Some(partition) = topic.partition_data.first() {
                let name = self.name(&topic.name, topic.topic_id).to_owned();
                self.latest_partitions.insert(name, partition.index);
            }
        }
    }

    fn fetch(&mut self, fetch: &FetchRequest) {
        for topic in &fetch.topics {
            let name = self.name(&topic.topic, topic.topic_id).to_owned();
            for it in &topic.partitions {
                self.positions.insert((name.clone(), it.partition), it.fetch_offset);
                self.resumptions.fetched((name.clone(), it.partition), it.fetch_offset);
            }
        }
    }

    fn wrote(&mut self, api: ApiKey, topic: Option<String>) {
        let known = self.writes.iter().position(|write| write.api == api && write.topic == topic);
        let index = known.unwrap_or_else(|| {
            self.writes.push(Write { api, topic, count: 0, followed_by: None });
            self.writes.len() - 1
        });
        self.writes[index].count += 1;

        // The list has the order of one batch, so an earlier kind begins the next batch.
        if let Some(last) = self.last_write.replace(index)
            && last < index
            && self.writes[last].api != api
        {
            self.writes[last].followed_by.get_or_insert(api);
        }
    }

    /// Newer requests have a topic's id in place of its name.
    pub fn name<'a>(&'a self, name: &'a TopicName, id: Uuid) -> &'a str {
        if name.is_empty() { self.topic_names.get(&id).map_or("", String::as_str) } else { name }
    }
}

/// A broker refuses more than its own limits, which an operator may raise to some hours.
fn timeout(ms: i32) -> Option<Span> {
    u64::try_from(ms).ok().filter(|ms| *ms <= 4 * 3_600_000).map(Span::from_millis)
}

#[cfg(test)]
mod tests {
    use trial_wire::StrBytes;
    use trial_wire::messages::metadata_response::MetadataResponseTopic;
    use trial_wire::messages::{JoinGroupResponse, MetadataResponse, SyncGroupRequest};

    use super::*;

    #[test]
    fn only_an_input_that_is_missing_during_an_assignment_is_a_hang() {
        let join = JoinGroupResponse::default().with_members(vec![Default::default()]);
        let sync = SyncGroupRequest::default().with_assignments(vec![Default::default()]);
        let missing = |name: &str| {
            let topic = MetadataResponseTopic::default()
                .with_name(Some(TopicName(StrBytes::from_string(name.to_owned()))))
                .with_error_code(ErrorCode::UnknownTopicOrPartition.code());
            ResponseKind::Metadata(MetadataResponse::default().with_topics(vec![topic]))
        };

        for (events, expected) in [
            ("join in sync", Some(Hang::Assigning)),
            ("join out sync", None),
            ("in join sync", None),
            ("join sync in", None),
            ("join in sync offsets", None),
            ("join in sync join sync", None),
        ] {
            let mut conduct =
                Conduct { is_librdkafka: true, fed: vec!["in".to_owned()], ..Conduct::default() };
            for event in events.split(' ') {
                match event {
                    "join" => _ = conduct.response(&ResponseKind::JoinGroup(join.clone())),
                    "sync" => conduct.request(&RequestKind::SyncGroup(sync.clone()), 3),
                    "offsets" => _ = conduct.response(&OffsetFetchResponse::default().into()),
                    topic => _ = conduct.response(&missing(topic)),
                }
            }
            assert_eq!(conduct.hang(), expected, "{events}");
        }
    }

    #[test]
    fn the_commit_of_a_table_is_not_that_of_an_input() {
        let names = ["in", "table"].map(|name| TopicName(StrBytes::from_static_str(name)));
        let mut conduct = Conduct { tables: vec!["table".to_owned()], ..Conduct::default() };

        conduct.committed("group", names.iter().map(|name| (name, Uuid::nil())));
        assert_eq!(Vec::from_iter(conduct.committed_topics), ["in"]);
    }
}
