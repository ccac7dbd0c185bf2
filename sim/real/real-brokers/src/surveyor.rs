//! Asks the brokers for their metadata and offsets, in rounds, on connections that no fault touches.
//!
//! Another broker may lack a request or answer it by closing the connection. That only leaves a gap in the survey.

use std::collections::VecDeque;

use mio::Token;
use trial_node::{LeaderEpoch, NodeId, Offset, Span, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::frame::encode_request_frame;
use trial_wire::list_offsets::{EARLIEST, LATEST};
use trial_wire::message::request_api;
use trial_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use trial_wire::messages::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use trial_wire::messages::update_features_request::FeatureUpdateKey;
use trial_wire::messages::{
    ApiVersionsRequest, ApiVersionsResponse, BrokerId, DeleteTopicsRequest, GroupId, ListOffsetsRequest,
    MetadataRequest, MetadataResponse, OffsetFetchRequest, OffsetFetchResponse, UpdateFeaturesRequest,
};
use trial_wire::{ApiKey, RequestKind, ResponseKind, StrBytes, TopicName, Uuid, older};
use trial_world::servers::{LogOffsets, PartitionState, Survey};

use crate::agenda::{Agenda, Signs};
use crate::error::Result;
use crate::kafka::QuorumState;
use crate::plan::ServerPlan;
use crate::relay;
use crate::sockets::{SocketEvent, Sockets};

const ROUND_EVERY: Span = Span::from_millis(200);
/// A round ends without a broker that takes longer, as one with a stalled disk may.
const ROUND_MAX: Span = Span::from_secs(2);
/// The replica id to which Kafka tells the log end offset in place of the high watermark.
const DEBUGGING_REPLICA: i32 = -2;
/// The features that the last step of an upgrade raises. The others add new kinds of groups or of quorum.
const UPGRADED_FEATURES: [&str; 4] =
    ["metadata.version", "transaction.version", "group.version", "eligible.leader.replicas.version"];

/// A server whose process runs and is not paused.
pub(crate) struct Awake {
    pub node: NodeId,
    /// `None` for a controller.
    pub client_port: Option<u16>,
    pub quorum: QuorumState,
    /// `None` on the real clock.
    pub signs: Option<Signs>,
}

#[derive(Default)]
pub(crate) struct Surveyor {
    is_kafka: bool,
    asks_for_features: bool,
    /// The id of the server on each host.
    nodes: SortedMap<String, NodeId>,
    /// A host that a broker advertises, although it is none of those.
    pub stray_host: Option<String>,
    internal: SortedSet<TopicName>,
    channels: SortedMap<NodeId, Channel>,
    pub survey: Survey,
    round: Option<Round>,
    next_round: Time,
    agenda: Agenda,
    /// The offsets of the last round.
    marks: Marks,
    /// False as long as each last stable offset is the high watermark.
    has_transactions: bool,
    /// The broker that was last asked for the metadata, and the progress that any other must have.
    informant: Option<NodeId>,
    floor: QuorumState,
    /// The groups that clients have committed for.
    groups: SortedSet<GroupId>,
    committed: SortedMap<(String, TopicPartition), Offset>,
    /// The levels that the upgrade asked for, and the controller's answer.
    pub upgraded: Vec<String>,
    pub upgrade_answer: Option<std::result::Result<(), String>>,
}

/// The connection to one broker.
struct Channel {
    token: Token,
    offer: Option<ApiVersionsResponse>,
    awaited: VecDeque<Question>,
}

struct Question {
    api: ApiKey,
    version: i16,
    /// The start of its round.
    asked: Time,
    mark: Option<Mark>,
    /// Old versions of OffsetFetch do not repeat it in the response.
    group: Option<GroupId>,
}

/// One of the offsets of a log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    Start,
    LastStable,
    HighWatermark,
    End,
}

type Marks = SortedMap<TopicPartition, SortedMap<Mark, Offset>>;

struct Round {
    began: Time,
    has_metadata: bool,
    marks: Marks,
}

impl Surveyor {
    pub fn new(is_kafka: bool, asks_for_features: bool, servers: &[ServerPlan]) -> Surveyor {
        let nodes = servers.iter().map(|it| (it.host.clone(), it.role.node)).collect();
        Surveyor { is_kafka, asks_for_features, nodes, ..Surveyor::default() }
    }

    pub fn is_due(&self, now: Time) -> bool {
        self.round.is_none() && now >= self.next_round
    }

    /// Follows the clock back to zero, between two rounds.
    pub fn restart(&mut self) {
        self.next_round = Time::ZERO;
        self.agenda = Agenda::default();
    }

    /// Sees a request of a client.
    pub fn overhear(&mut self, request: &RequestKind) {
        match request {
            RequestKind::OffsetCommit(commit) => self.groups.extend([commit.group_id.clone()]),
            RequestKind::TxnOffsetCommit(commit) => self.groups.extend([commit.group_id.clone()]),
            RequestKind::Produce(produce) => self.has_transactions |= produce.transactional_id.is_some(),
            RequestKind::DeleteRecords(_) => self.agenda.unsettle(self.next_round),
            _ => {}
        }
    }

    pub fn begin_round(&mut self, now: Time, sockets: &mut Sockets, awake: &[Awake]) -> Result<()> {
        self.round = Some(Round { began: now, has_metadata: false, marks: SortedMap::new() });
        self.next_round = now + ROUND_EVERY;
        self.survey.committed = self.committed.clone();
        let newest =
            awake.iter().map(|it| it.quorum).filter(|it| it.leader.is_some()).max().unwrap_or_default();
        let leader =
            awake.iter().find(|it| newest.leader == Some(it.node) && it.quorum.leader == Some(it.node));
        self.survey.controller = leader.map(|it| (it.node, newest.epoch));
        self.survey.lacks_controller = self.is_kafka && leader.is_none();

        let mut ready = Vec::new();
        for server in awake {
            match (self.channels.get(&server.node), server.client_port) {
                (Some(channel), _) if channel.offer.is_some() && channel.awaited.is_empty() => {
                    ready.push(server)
                }
                (None, Some(port)) => self.greet(sockets, server.node, port)?,
                _ => {}
            }
        }

        let last_informant = self.informant;
        let informant = self.choose_informant(&ready);
        if informant != last_informant || !self.survey.is_current {
            self.agenda.unsettle(now);
        }
        if !self.agenda.is_whole(now, &Vec::from_iter(ready.iter().map(|it| (it.node, it.signs.as_ref())))) {
            self.ask_for_news(now, sockets, &ready);
            return Ok(());
        }

        if let Some(informant) = informant {
            let request = MetadataRequest::default().with_topics(None).with_allow_auto_topic_creation(false);
            self.ask(sockets, informant, request.into(), 12, None);
        }
        for server in ready {
            let marks = [Mark::Start, Mark::LastStable, Mark::HighWatermark, Mark::End];
            self.ask_for_offsets(sockets, server.node, &marks[..if self.is_kafka { 4 } else { 3 }]);
            self.ask_for_commits(sockets, server.node);
        }
        Ok(())
    }

    /// Begins the round with the last one's answers, and asks only for those that may have changed.
    fn ask_for_news(&mut self, now: Time, sockets: &mut Sockets, ready: &[&Awake]) {
        let mut marks = std::mem::take(&mut self.marks);
        for (node, signs) in ready.iter().filter_map(|it| Some((it.node, it.signs.as_ref()?))) {
            let led = self
                .survey
                .partitions
                .iter()
                .filter(|(tp, it)| it.leader == node && !self.internal.contains(&tp.topic));
            let led = Vec::from_iter(led.map(|(tp, _)| tp));
            let wanted = outdated_marks(&led, signs, self.has_transactions, &mut marks);
            self.ask_for_offsets(sockets, node, wanted);

            if self.agenda.has_new_commits(now, node, signs) {
                self.ask_for_commits(sockets, node);
            }
        }
        self.round = Some(Round { began: now, has_metadata: true, marks });
    }

    /// Returns the survey if the round is over. Nobody waits for a process that is starting or paused.
    pub fn end_round(&mut self, now: Time, is_awake: impl Fn(NodeId) -> bool) -> Option<Survey> {
        let began = self.round.as_ref()?.began;
        let mut serving =
            self.channels.iter().filter(|(node, channel)| channel.offer.is_some() && is_awake(**node));
        if now.since(began) < ROUND_MAX
            && serving.any(|(_, channel)| channel.awaited.back().is_some_and(|it| it.asked == began))
        {
            return None;
        }

        let round = self.round.take()?;
        self.marks = round.marks;
        let offsets = self.marks.iter().filter_map(|(tp, marks)| {
            let high_watermark = *marks.get(&Mark::HighWatermark)?;
            let or_else = |mark, guess| marks.get(&mark).copied().or((!self.is_kafka).then_some(guess));
            let offsets = LogOffsets {
                log_start_offset: or_else(Mark::Start, Offset::ZERO)?,
                last_stable_offset: or_else(Mark::LastStable, high_watermark)
                    .or((!self.has_transactions).then_some(high_watermark))?,
                high_watermark,
                // An end that was read from the files is a little older than the answers.
                log_end_offset: or_else(Mark::End, high_watermark)?.max(high_watermark),
            };
            Some((tp.clone(), offsets))
        });
        self.survey.offsets = offsets.collect();
        self.survey.is_current = round.has_metadata;
        self.survey.serving =
            self.channels.iter().filter(|(_, it)| it.offer.is_some()).map(|(node, _)| *node).collect();
        Some(self.survey.clone())
    }

    /// Returns the broker that a socket leads to, if it is the surveyor's.
    pub fn broker_at(&self, token: Token) -> Option<NodeId> {
        self.channels.iter().find(|(_, channel)| channel.token == token).map(|(node, _)| *node)
    }

    pub fn handle(&mut self, sockets: &mut Sockets, node: NodeId, event: SocketEvent) {
        let SocketEvent::Frame(frame) = event else { return self.forget(sockets, node) };
        let Some(channel) = self.channels.get_mut(&node) else { return };
        let Some(question) = channel.awaited.pop_front() else { return };
        let Ok(mut response) = relay::response(question.api, question.version, frame) else { return };
        older::lift_response(&mut response.body, question.version);

        match (*response.body, self.round.as_mut().filter(|round| round.began == question.asked)) {
            (ResponseKind::ApiVersions(offer), _) => channel.offer = Some(offer),
            (ResponseKind::OffsetFetch(offsets), _) => {
                self.take_committed(&question.group.unwrap_or_default(), offsets)
            }
            (ResponseKind::UpdateFeatures(answer), _) => {
                let results = answer.results.iter().map(|it| (it.error_code, &it.error_message));
                let refusal =
                    results.chain([(answer.error_code, &answer.error_message)]).find(|(code, _)| *code != 0);
                self.upgrade_answer = Some(refusal.map_or(Ok(()), |(code, why)| {
                    Err(format!("error {code}: {}", why.as_deref().unwrap_or("")))
                }));
            }
            (ResponseKind::Metadata(metadata), Some(round)) => {
                round.has_metadata = true;
                self.take_metadata(metadata);
            }
            (ResponseKind::ListOffsets(answer), Some(round)) => {
                for topic in answer.topics {
                    for found in topic.partitions.iter().filter(|it| it.error_code == 0) {
                        let tp =
                            TopicPartition { topic: topic.name.clone(), partition: found.partition_index };
                        round
                            .marks
                            .entry(tp)
                            .or_default()
                            .extend(question.mark.map(|mark| (mark, Offset(found.offset))));
                    }
                }
            }
            _ => {}
        }
    }

    /// Drops the connection to a process that has ended.
    pub fn forget(&mut self, sockets: &mut Sockets, node: NodeId) {
        if let Some(channel) = self.channels.remove(&node) {
            sockets.close(channel.token);
        }
    }

    /// Forgets all that it knows, and its connections.
    pub fn start_over(&mut self, sockets: &mut Sockets, servers: &[ServerPlan]) {
        self.channels.values().for_each(|channel| sockets.close(channel.token));
        *self = Surveyor::new(self.is_kafka, self.asks_for_features, servers);
    }

    /// Asks for the deletion of all topics in the last survey.
    pub fn delete_topics(&mut self, sockets: &mut Sockets) {
        let names = SortedSet::from_iter(self.survey.partitions.keys().map(|tp| tp.topic.clone()));
        if let Some(node) = self.informant.filter(|_| !names.is_empty()) {
            let request = DeleteTopicsRequest::default()
                .with_topic_names(names.into_iter().collect())
                .with_timeout_ms(ROUND_MAX.as_millis() as i32);
            self.ask(sockets, node, request.into(), 5, None);
        }
    }

    /// Raises the features to the highest levels that the brokers have, as `kafka-features upgrade` does.
    pub fn upgrade_features(&mut self, sockets: &mut Sockets) {
        let Some((node, offer)) =
            self.channels.iter().find_map(|(node, channel)| Some((*node, channel.offer.as_ref()?)))
        else {
            return;
        };
        let features =
            offer.supported_features.iter().filter(|it| UPGRADED_FEATURES.contains(&it.name.as_str()));
        let updates = Vec::from_iter(features.map(|it| {
            FeatureUpdateKey::default().with_feature(it.name.clone()).with_max_version_level(it.max_version)
        }));
        self.upgraded =
            updates.iter().map(|it| format!("{}={}", it.feature.as_str(), it.max_version_level)).collect();
        self.ask(
            sockets,
            node,
            UpdateFeaturesRequest::default().with_feature_updates(updates).into(),
            1,
            None,
        );
    }

    /// A broker that is cut off still answers, with old metadata. Surveys must not go back in time, so the informant
    /// changes only once it has fallen behind for a whole round.
    pub fn choose_informant(&mut self, ready: &[&Awake]) -> Option<NodeId> {
        let progress = |server: &Awake| match server.quorum {
            // A candidate raises its epoch without learning anything.
            QuorumState { leader: None, log_end, .. } => QuorumState { log_end, ..self.floor },
            quorum => quorum,
        };
        let current = ready.iter().filter(|it| progress(it) >= self.floor);
        let chosen = current.clone().max_by_key(|it| (Some(it.node) == self.informant, progress(it)))?.node;
        self.floor = current.map(|it| progress(it)).max()?;
        self.informant = Some(chosen);
        self.informant
    }

    fn greet(&mut self, sockets: &mut Sockets, node: NodeId, port: u16) -> Result<()> {
        self.channels.insert(
            node,
            Channel { token: sockets.connect(node, port)?, offer: None, awaited: VecDeque::new() },
        );
        let name = StrBytes::from_static_str;
        let hello = ApiVersionsRequest::default()
            .with_client_software_name(name("trial"))
            .with_client_software_version(name("1"));
        // Only version 4 lists all features, and every broker has version 0.
        self.ask(sockets, node, hello.into(), if self.asks_for_features { 4 } else { 0 }, None);
        Ok(())
    }

    fn ask_for_offsets(&mut self, sockets: &mut Sockets, node: NodeId, marks: &[Mark]) {
        let led = self.partitions_by_topic(|state| state.leader == node);
        for &mark in marks.iter().filter(|_| !led.is_empty()) {
            let timestamp = if mark == Mark::Start { EARLIEST } else { LATEST };
            let partition = |index: &i32| {
                ListOffsetsPartition::default()
                    .with_partition_index(*index)
                    .with_current_leader_epoch(-1)
                    .with_timestamp(timestamp)
            };
            let topics = led.iter().map(|(name, indexes)| {
                ListOffsetsTopic::default()
                    .with_name(name.clone())
                    .with_partitions(indexes.iter().map(partition).collect())
            });
            let request = ListOffsetsRequest::default()
                .with_replica_id(BrokerId(if mark == Mark::End { DEBUGGING_REPLICA } else { -1 }))
                .with_isolation_level(i8::from(mark == Mark::LastStable))
                .with_topics(topics.collect());
            self.ask(sockets, node, request.into(), 7, Some(mark));
        }
    }

    /// All but the coordinator refuse, which saves finding it.
    fn ask_for_commits(&mut self, sockets: &mut Sockets, node: NodeId) {
        for group in self.groups.clone() {
            let topics = self.partitions_by_topic(|_| true).into_iter();
            let topics = topics.map(|(name, indexes)| {
                OffsetFetchRequestTopics::default().with_name(name).with_partition_indexes(indexes)
            });
            let group = OffsetFetchRequestGroup::default()
                .with_group_id(group)
                .with_topics(Some(topics.collect()))
                .with_member_epoch(-1);
            self.ask(sockets, node, OffsetFetchRequest::default().with_groups(vec![group]).into(), 8, None);
        }
    }

    fn partitions_by_topic(
        &self,
        is_wanted: impl Fn(&PartitionState) -> bool,
    ) -> SortedMap<TopicName, Vec<i32>> {
        let mut topics = SortedMap::<_, Vec<_>>::new();
        for (tp, _) in self
            .survey
            .partitions
            .iter()
            .filter(|(tp, state)| !self.internal.contains(&tp.topic) && is_wanted(state))
        {
            topics.entry(tp.topic.clone()).or_default().push(tp.partition);
        }
        topics
    }

    /// Sends a request in the `wanted` version, or the nearest that the broker has.
    fn ask(
        &mut self,
        sockets: &mut Sockets,
        node: NodeId,
        mut request: RequestKind,
        wanted: i16,
        mark: Option<Mark>,
    ) {
        let Some(channel) = self.channels.get_mut(&node) else { return };
        let api = request_api(&request);
        let version = match channel
            .offer
            .as_ref()
            .map(|offer| offer.api_keys.iter().find(|it| it.api_key == api as i16))
        {
            None => wanted,
            Some(Some(offered)) => wanted.max(offered.min_version).min(offered.max_version),
            Some(None) => return,
        };
        let group = if let RequestKind::OffsetFetch(fetch) = &request {
            Some(fetch.groups[0].group_id.clone())
        } else {
            None
        };
        older::fit_request(&mut request, version);
        if let Some(Ok(())) =
            sockets.send(channel.token, |out| encode_request_frame(0, version, "trial-survey", &request, out))
        {
            let asked = self.round.as_ref().map_or(Time::ZERO, |round| round.began);
            channel.awaited.push_back(Question { api, version, asked, mark, group });
        }
    }

    fn take_metadata(&mut self, metadata: MetadataResponse) {
        // Another broker numbers its nodes as it likes, so the advertised host says which server is meant.
        let node = |id: &BrokerId| {
            let broker = metadata.brokers.iter().find(|broker| broker.node_id == *id);
            broker.and_then(|broker| self.nodes.get(broker.host.as_str()).copied()).unwrap_or(NodeId(id.0))
        };
        self.survey.unfenced = metadata.brokers.iter().map(|broker| node(&broker.node_id)).collect();
        self.stray_host = metadata
            .brokers
            .iter()
            .find(|it| !self.nodes.contains_key(it.host.as_str()))
            .map(|it| it.host.to_string());
        self.survey.partitions.clear();
        for topic in &metadata.topics {
            let name = topic.name.clone().unwrap_or_default();
            self.internal.extend(topic.is_internal.then(|| name.clone()));
            // Judges tell topics apart by their ids, which an older protocol lacks.
            let made_up = || {
                Uuid::from_u128(
                    name.bytes().fold(1, |id: u128, byte| id.wrapping_mul(257) ^ u128::from(byte)),
                )
            };
            for partition in &topic.partitions {
                let state = PartitionState {
                    topic_id: if topic.topic_id.is_nil() { made_up() } else { topic.topic_id },
                    leader: node(&partition.leader_id),
                    leader_epoch: LeaderEpoch(partition.leader_epoch),
                    isr: partition.isr_nodes.iter().map(node).collect(),
                    replicas: partition.replica_nodes.iter().map(node).collect(),
                };
                self.survey.partitions.insert(
                    TopicPartition { topic: name.clone(), partition: partition.partition_index },
                    state,
                );
            }
        }
    }

    fn take_committed(&mut self, group: &GroupId, answer: OffsetFetchResponse) {
        for topic in answer.groups.into_iter().filter(|it| it.error_code == 0).flat_map(|it| it.topics) {
            for found in topic.partitions.iter().filter(|it| it.error_code == 0) {
                let key = (
                    group.to_string(),
                    TopicPartition { topic: topic.name.clone(), partition: found.partition_index },
                );
                match found.committed_offset {
                    ..0 => self.committed.remove(&key),
                    offset => self.committed.insert(key, Offset(offset)),
                };
            }
        }
    }
}

/// Returns the marks that the leader of these partitions must be asked for, and removes them from the `known` ones.
fn outdated_marks(
    led: &[&TopicPartition],
    signs: &Signs,
    has_transactions: bool,
    known: &mut Marks,
) -> &'static [Mark] {
    let mark = |tp: &TopicPartition, mark| known.get(tp)?.get(&mark).copied();
    let is_whole = led.iter().all(|tp| signs.ends.contains_key(*tp) && mark(tp, Mark::Start).is_some());
    let last = if has_transactions { Mark::LastStable } else { Mark::HighWatermark };
    let is_settled = |tp: &&TopicPartition| {
        [last, Mark::HighWatermark, Mark::End].iter().all(|it| mark(tp, *it).as_ref() == signs.ends.get(*tp))
    };

    let wanted: &[Mark] = match (is_whole, has_transactions) {
        (false, _) => &[Mark::Start, Mark::LastStable, Mark::HighWatermark, Mark::End],
        _ if led.iter().all(is_settled) => return &[],
        (true, true) => &[Mark::LastStable, Mark::HighWatermark],
        (true, false) => &[Mark::HighWatermark],
    };
    for tp in led {
        let Some(marks) = known.get_mut(*tp) else { continue };
        marks.retain(|mark, _| is_whole && *mark == Mark::Start);
        marks.extend(signs.ends.get(*tp).filter(|_| is_whole).map(|end| (Mark::End, *end)));
    }
    wanted
}

#[cfg(test)]
mod tests {
    use super::Mark::{End, HighWatermark, LastStable, Start};
    use super::*;

    #[test]
    fn a_leader_is_asked_until_its_marks_have_reached_the_end_of_its_log() {
        let tp = TopicPartition::new("a".to_owned(), 0);
        let signs = Signs { ends: [(tp.clone(), Offset(9))].into(), ..Signs::default() };
        let ask = |has_transactions, answers: &[(Mark, i64)]| {
            let answers = answers.iter().map(|(mark, offset)| (*mark, Offset(*offset))).collect();
            let mut known = Marks::from([(tp.clone(), answers)]);
            let wanted = outdated_marks(&[&tp], &signs, has_transactions, &mut known);
            (wanted, Vec::from_iter(known[&tp].values().map(|it| it.0)))
        };
        let with = |stable, high, end| [(Start, 1), (LastStable, stable), (HighWatermark, high), (End, end)];

        assert!(ask(true, &with(9, 9, 9)) == (&[], vec![1, 9, 9, 9]));
        assert!(ask(false, &with(8, 8, 8)) == (&[HighWatermark], vec![1, 9]));
        assert!(ask(false, &with(8, 8, 9)) == (&[HighWatermark], vec![1, 9]));
        assert!(ask(true, &with(5, 9, 9)) == (&[LastStable, HighWatermark], vec![1, 9]));
        assert!(ask(false, &[(HighWatermark, 9)]) == (&[Start, LastStable, HighWatermark, End], vec![]));
    }
}
