//! The admin calls of requests, and the topics that they have found.
//!
//! A caller repeats a method with the same [`Calls`] until it is ready. The first time starts the work.

use std::task::{Poll, ready};

use trial_client::admin::{Admin, AdminCall, AdminConfig, CallError, CallId, OffsetCall};
use trial_node::{Io, Now, Offset, OpenError, Span, Time, TopicPartition};
use trial_prompt::{Access, first_error, new_topic};
use trial_sorted::SortedMap;
use trial_sql::StatementTopic;
use trial_wire::{ErrorCode, ResponseKind, StrBytes};
use trial_workloads::topic_name;

use crate::PATIENCE;
use crate::api::ApiError;

/// The time for which a broker may not know of a topic that was just created or deleted.
const PROPAGATION: Span = Span::from_secs(2);

pub(crate) type Offsets = SortedMap<TopicPartition, Offset>;

/// An end of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LogEnd {
    Earliest = -2,
    Latest = -1,
}

/// The calls that one caller has under way.
#[derive(Clone, Debug, Default)]
pub(crate) struct Calls {
    ids: Vec<CallId>,
    deadline: Time,
}

#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    pub admin: Admin,
    pub id: String,
    /// Each with the time at which it came, since its caller may be gone.
    answers: SortedMap<CallId, (Time, Result<ResponseKind, CallError>)>,
    /// The number of replicas of each partition, by topic.
    topics: SortedMap<String, Vec<usize>>,
    /// The topics that this server has created or deleted, and the time until which it knows better than a broker.
    changed: SortedMap<String, Time>,
}

impl Cluster {
    pub fn new(mut config: AdminConfig, client_id: StrBytes, access: &Access) -> Result<Cluster, OpenError> {
        config.api_timeout = PATIENCE;
        Ok(Cluster {
            admin: Admin::new(config, client_id, access.bootstrap.clone())?,
            id: String::new(),
            answers: SortedMap::new(),
            topics: SortedMap::new(),
            changed: SortedMap::new(),
        })
    }

    /// Sends the calls that are due. Returns true if there are new answers.
    pub fn poll(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        self.admin.poll(now, io);
        self.answers.retain(|_, (came, _)| now.mono <= *came + PATIENCE);

        let before = self.answers.len();
        self.answers.extend(self.admin.answers().map(|(id, answer)| (id, (now.mono, answer))));
        self.answers.len() > before
    }

    /// Lists the number of replicas of each of a topic's partitions.
    pub fn replicas(&self, topic: &str) -> &[usize] {
        self.topics.get(topic).map_or(&[], Vec::as_slice)
    }

    pub fn partition_count(&self, topic: &str) -> Option<u32> {
        self.topics.get(topic).map(|partitions| partitions.len() as u32)
    }

    pub fn partition_counts(&self) -> impl Iterator<Item = (String, u32)> {
        self.topics.iter().map(|(name, partitions)| (name.clone(), partitions.len() as u32))
    }

    pub fn list_topics(&mut self, now: Now, calls: &mut Calls) -> Poll<Result<(), ApiError>> {
        let listing = || vec![AdminCall::ListTopics(None)];
        let Some(ResponseKind::Metadata(metadata)) =
            ready!(self.call(now, calls, "list the topics", listing))?.pop()
        else {
            return Poll::Ready(Ok(()));
        };

        self.id = metadata.cluster_id.as_deref().unwrap_or_default().to_owned();
        self.changed.retain(|_, until| now.mono < *until);
        self.topics.retain(|name, _| self.changed.contains_key(name));
        for topic in metadata.topics.iter().filter(|topic| !topic.partitions.is_empty()) {
            let name = topic.name.as_ref().map(|name| name.to_string());
            if let Some(name) = name.filter(|name| !self.changed.contains_key(name)) {
                self.topics.insert(name, topic.partitions.iter().map(|it| it.replica_nodes.len()).collect());
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Creates a topic. One that exists will do, since a call that is repeated finds its own topic.
    pub fn create_topic(
        &mut self,
        now: Now,
        calls: &mut Calls,
        topic: &StatementTopic,
    ) -> Poll<Result<(), ApiError>> {
        let action = format!("create the topic `{}`", topic.name);
        let creation = || vec![AdminCall::CreateTopics(vec![new_topic(topic.clone())])];
        let answer = match ready!(self.call(now, calls, &action, creation)) {
            Err(ApiError::Refused { code: ErrorCode::TopicAlreadyExists, .. }) => None,
            other => other?.pop(),
        };

        if let Some(ResponseKind::CreateTopics(answer)) = answer {
            let replicas = answer.topics.first().map_or(1, |created| created.replication_factor.max(1));
            self.topics.insert(topic.name.clone(), vec![replicas as usize; topic.partitions as usize]);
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
    ) -> Poll<Result<(), ApiError>> {
        let deletion = |name: &String| AdminCall::DeleteTopics(vec![topic_name(name)]);
        let action = format!("delete `{}`", names.join("`, `"));
        let answers = ready!(self.answers(now, calls, &action, || names.iter().map(deletion).collect()))?;

        let mut refusals = answers.iter().filter_map(|answer| refusal(&action, answer));
        let is_gone = |code| matches!(code, ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId);
        if let Some(error) =
            refusals.find(|it| !matches!(it, ApiError::Refused { code, .. } if is_gone(*code)))
        {
            return Poll::Ready(Err(error));
        }

        for name in names {
            self.topics.remove(name);
            self.changed.insert(name.clone(), now.mono + PROPAGATION);
        }
        self.admin.metadata_mut().request_update();
        Poll::Ready(Ok(()))
    }

    /// Finds one end of each partition of `topics`, which come with their partition counts.
    pub fn offsets<'a>(
        &mut self,
        now: Now,
        calls: &mut Calls,
        topics: impl IntoIterator<Item = (&'a str, u32, LogEnd)>,
    ) -> Poll<Result<Offsets, ApiError>> {
        let lookups = topics.into_iter().flat_map(|(topic, count, end)| {
            let lookup = move |partition| {
                OffsetCall::List(TopicPartition::new(topic.to_owned(), partition), end as i64)
            };
            (0..count.cast_signed()).map(lookup).map(AdminCall::Offsets)
        });
        let answers = ready!(self.call(now, calls, "find the offsets of the topics", || lookups.collect()))?;

        let offsets = answers.iter().filter_map(|answer| {
            let ResponseKind::ListOffsets(answer) = answer else { return None };
            let topic = answer.topics.first()?;
            let found = topic.partitions.first()?;
            Some((
                TopicPartition { topic: topic.name.clone(), partition: found.partition_index },
                Offset(found.offset),
            ))
        });
        Poll::Ready(Ok(offsets.collect()))
    }

    /// Commits offsets for a group that has no members.
    pub fn commit(
        &mut self,
        now: Now,
        calls: &mut Calls,
        group: &str,
        offsets: &Offsets,
    ) -> Poll<Result<(), ApiError>> {
        let commit = || {
            let offsets = offsets.clone().into_iter().collect();
            vec![AdminCall::Offsets(OffsetCall::Commit(StrBytes::from_string(group.to_owned()), offsets))]
        };
        self.call(now, calls, &format!("prepare the group {group}"), commit).map_ok(drop)
    }

    /// Fails if Kafka refuses any of the calls. `action` completes "cannot ...".
    fn call(
        &mut self,
        now: Now,
        calls: &mut Calls,
        action: &str,
        begin: impl FnOnce() -> Vec<AdminCall>,
    ) -> Poll<Result<Vec<ResponseKind>, ApiError>> {
        let answers = ready!(self.answers(now, calls, action, begin))?;
        let refusal = answers.iter().find_map(|answer| refusal(action, answer));
        Poll::Ready(refusal.map_or(Ok(answers), Err))
    }

    fn answers(
        &mut self,
        now: Now,
        calls: &mut Calls,
        action: &str,
        begin: impl FnOnce() -> Vec<AdminCall>,
    ) -> Poll<Result<Vec<ResponseKind>, ApiError>> {
        if calls.ids.is_empty() {
            calls.ids = begin().into_iter().map(|call| self.admin.call(now, call)).collect();
            calls.deadline = now.mono + PATIENCE;
        }
        if now.mono < calls.deadline && !calls.ids.iter().rev().all(|id| self.answers.contains_key(id)) {
            return Poll::Pending;
        }

        let ids = std::mem::take(&mut calls.ids);
        let answers: Option<_> = ids.iter().map(|id| self.answers.remove(id)?.1.ok()).collect();
        Poll::Ready(answers.ok_or_else(|| ApiError::Stuck { action: action.to_owned() }))
    }
}

fn refusal(action: &str, answer: &ResponseKind) -> Option<ApiError> {
    let (code, message) = first_error(answer)?;
    Some(ApiError::Refused { action: action.to_owned(), code, message: message.map(str::to_owned) })
}
