//! The admin calls of statements, and the topics that they have found.
//!
//! A caller repeats a method with the same [`Calls`] until it is ready, and can then use them for the next.

use std::task::{Poll, ready};

use trial_client::admin::{Admin, AdminConfig, CallError, NewTopic};
use trial_kit::wait::{Answer, Ask, Calls, Kafka, KafkaError, Offsets, Topics, all};
use trial_node::{Io, Now, OpenError, Span, Time, TopicPartition};
use trial_sorted::SortedMap;
use trial_sql_compiler::StatementTopic;
use trial_streams_operators::{PartitionError, Plan, TopicKind};
use trial_wire::list_offsets::{EARLIEST, LATEST};
use trial_workloads::topic_name;

use crate::{ExecError, ExecutorConfig};

/// The time for which a broker may not know of a topic that was just created or deleted.
const PROPAGATION: Span = Span::from_secs(2);

/// An end of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogEnd {
    /// The log start offset.
    Earliest,
    /// The high watermark.
    Latest,
}

/// One end of all partitions of a topic.
#[derive(Clone, Debug)]
pub struct TopicEnd {
    /// The topic's name.
    pub topic: String,
    /// The number of its partitions.
    pub partitions: u32,
    /// The end.
    pub end: LogEnd,
}

/// An admin client that remembers the topics.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// The cluster's id, once the topics have been listed.
    pub id: String,
    pub(crate) kafka: Kafka,
    /// The number of replicas of each partition, by topic.
    topics: SortedMap<String, Vec<usize>>,
    /// The topics that it has created or deleted, and the time until which it knows better than a broker.
    changed: SortedMap<String, Time>,
    patience: Span,
    /// Asks for a step at once, since a prompt makes its calls between steps.
    has_work: bool,
}

impl Cluster {
    pub(crate) fn new(config: &ExecutorConfig) -> Result<Cluster, OpenError> {
        let mut admin = AdminConfig::from_properties(&config.access.login)?;
        admin.network.behavior = config.behavior;
        admin.api_timeout = config.patience;

        Ok(Cluster {
            id: String::new(),
            kafka: Kafka::new(Admin::new(
                admin,
                config.admin_id.clone().into(),
                config.access.bootstrap.clone(),
            )?),
            topics: SortedMap::new(),
            changed: SortedMap::new(),
            patience: config.patience,
            has_work: false,
        })
    }

    /// Lists the number of replicas of each of a topic's partitions.
    pub fn replicas(&self, topic: &str) -> &[usize] {
        self.topics.get(topic).map_or(&[], Vec::as_slice)
    }

    /// Returns `None` for a topic that it does not know.
    pub fn partition_count(&self, topic: &str) -> Option<u32> {
        self.topics.get(topic).map(|partitions| partitions.len() as u32)
    }

    /// Lists the known topics with their numbers of partitions.
    pub fn partition_counts(&self) -> impl Iterator<Item = (String, u32)> {
        self.topics.iter().map(|(name, partitions)| (name.clone(), partitions.len() as u32))
    }

    /// Names an end of a topic. An unknown topic has no partitions.
    pub fn end_of(&self, topic: &str, end: LogEnd) -> TopicEnd {
        TopicEnd { topic: topic.to_owned(), partitions: self.partition_count(topic).unwrap_or(0), end }
    }

    /// Names the latest end of each topic that a plan's group reads, including repartition topics.
    ///
    /// # Errors
    /// If one of the plan's external topics is missing, or joined ones have different numbers of partitions.
    pub fn inputs(&self, plan: &Plan) -> Result<Vec<TopicEnd>, PartitionError> {
        let counts = plan.partition_counts(|name| self.partition_count(name))?;
        let sources = plan.sub_topologies().iter().flat_map(|part| &part.sources).map(|id| TopicEnd {
            topic: plan.topic(*id).name.clone(),
            partitions: counts.topics[id.0],
            end: LogEnd::Latest,
        });
        Ok(sources.collect())
    }

    /// Brings the known topics up to date.
    pub fn list_topics(&mut self, now: Now, calls: &mut Calls) -> Poll<Result<(), ExecError>> {
        let listed = ready!(self.run(now, calls, "list the topics", &|ask| ask.topics()))?;

        self.id = listed.cluster_id;
        self.changed.retain(|_, until| now.mono < *until);
        self.topics.retain(|name, _| self.changed.contains_key(name));
        for topic in listed.all.iter().filter(|topic| !self.changed.contains_key(topic.name.as_str())) {
            let replicas = topic.partitions.iter().map(|partition| partition.replica_nodes.len());
            self.topics.insert(topic.name.to_string(), replicas.collect());
        }
        Poll::Ready(Ok(()))
    }

    /// Asks every broker for its topics. Returns true if all answers satisfy `is_current`, and then trusts them again.
    pub fn do_brokers_agree(
        &mut self,
        now: Now,
        calls: &mut Calls,
        is_current: &dyn Fn(&Topics) -> bool,
    ) -> Poll<Result<bool, ExecError>> {
        let brokers = Vec::from_iter(self.kafka.admin.metadata().nodes().keys().copied());
        let answers: Vec<Topics> = ready!(self.run(now, calls, "list the topics", &|ask| {
            all(brokers.iter().map(|broker| ask.topics_at(Some(*broker)))).map(Result::from_iter)
        }))?;

        let do_agree = answers.iter().all(is_current);
        if do_agree {
            self.changed.clear();
        }
        Poll::Ready(Ok(do_agree))
    }

    /// Creates a topic, unless it exists.
    pub fn create_topic(
        &mut self,
        now: Now,
        calls: &mut Calls,
        topic: &StatementTopic,
    ) -> Poll<Result<(), ExecError>> {
        let action = format!("create the topic `{}`", topic.name);
        let created = ready!(self.run(now, calls, &action, &|ask| ask.create_topics(&[new_topic(topic)])))?;

        if let Some(created) = created.first() {
            let replicas = created.replication_factor.max(1) as usize;
            self.topics.insert(topic.name.clone(), vec![replicas; topic.partitions as usize]);
            self.changed.insert(topic.name.clone(), now.mono + PROPAGATION);
        }
        Poll::Ready(Ok(()))
    }

    /// Deletes those of the topics that exist.
    pub fn delete_topics(
        &mut self,
        now: Now,
        calls: &mut Calls,
        names: &[String],
    ) -> Poll<Result<(), ExecError>> {
        // Each topic gets a call of its own, as recorded sessions expect.
        ready!(self.run::<()>(now, calls, &format!("delete `{}`", names.join("`, `")), &|ask| {
            all(names.iter().map(|name| ask.delete_topics(&[topic_name(name)]))).map(Result::from_iter)
        }))?;

        for name in names {
            self.topics.remove(name);
            self.changed.insert(name.clone(), now.mono + PROPAGATION);
        }
        self.kafka.admin.metadata_mut().request_update();
        Poll::Ready(Ok(()))
    }

    /// Looks up the offsets of these ends.
    pub fn offsets(
        &mut self,
        now: Now,
        calls: &mut Calls,
        ends: &[TopicEnd],
    ) -> Poll<Result<Offsets, ExecError>> {
        let lookups = ends.iter().flat_map(|TopicEnd { topic, partitions, end }| {
            let timestamp = if *end == LogEnd::Earliest { EARLIEST } else { LATEST };
            (0..partitions.cast_signed())
                .map(move |partition| (TopicPartition::new(topic.clone(), partition), timestamp))
        });
        self.run(now, calls, &reading(ends), &|ask| ask.offsets(lookups.clone()))
    }

    /// Commits offsets for a group that has no members.
    pub fn commit(
        &mut self,
        now: Now,
        calls: &mut Calls,
        group: &str,
        offsets: &Offsets,
    ) -> Poll<Result<(), ExecError>> {
        self.run(now, calls, &format!("prepare the group {group}"), &|ask| ask.commit(group, offsets))
    }

    /// Sends the calls that are due. Returns true if there are new answers.
    pub(crate) fn poll(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        self.has_work = false;
        self.kafka.poll(now, io)
    }

    pub(crate) fn poll_timeout(&self) -> Option<Time> {
        if self.has_work { Some(Time::ZERO) } else { self.kafka.poll_timeout() }
    }

    /// Runs a procedure, unless it still waits for an answer. `action` completes "cannot ...".
    fn run<T>(
        &mut self,
        now: Now,
        calls: &mut Calls,
        action: &str,
        procedure: &dyn Fn(&mut Ask<'_>) -> Answer<T>,
    ) -> Poll<Result<T, ExecError>> {
        if calls.are_open(&self.kafka) {
            return Poll::Pending;
        }
        let answer = procedure(&mut self.kafka.ask(now, calls));
        self.has_work |= answer.is_pending();

        let result = ready!(answer);
        calls.clear();
        Poll::Ready(result.map_err(|error| self.failure(action.to_owned(), error)))
    }

    pub(crate) fn failure(&self, action: String, error: KafkaError) -> ExecError {
        match error {
            KafkaError::Call(CallError::TimedOut) => ExecError::Stuck { action, patience: self.patience },
            KafkaError::Call(error) => ExecError::Failed { action, why: error.to_string() },
            KafkaError::Refused { code, message, .. } => ExecError::Refused { action, code, message },
        }
    }
}

/// Returns the request for a statement's topic.
pub fn new_topic(topic: &StatementTopic) -> NewTopic {
    NewTopic {
        name: topic_name(&topic.name),
        partitions: topic.partitions.try_into().unwrap_or(i32::MAX),
        replication_factor: topic.replicas.map_or(-1, |replicas| replicas.try_into().unwrap_or(i16::MAX)),
        assignments: Vec::new(),
        configs: topic.configs.iter().cloned().collect(),
    }
}

/// Names a plan's repartition and changelog topics.
pub fn internal_topics(plan: &Plan) -> impl Iterator<Item = String> {
    plan.topics().iter().filter(|topic| topic.kind != TopicKind::External).map(|topic| topic.name.clone())
}

/// Names the action of reading topics, for an error.
pub(crate) fn reading(ends: &[TopicEnd]) -> String {
    format!("read `{}`", Vec::from_iter(ends.iter().map(|end| end.topic.as_str())).join("`, `"))
}
