//! Reads, changes and resets a connector's offsets (KIP-875).

use std::task::Poll;

use trial_client::admin::{AdminCall, OffsetCall, Recipient};
use trial_connect_api::{ConnectorType, SourceOffset, SourcePartition};
use trial_kit::wait;
use trial_node::{Now, Offset, TopicPartition};
use trial_sorted::Sort;
use trial_wire::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use trial_wire::messages::{DeleteGroupsRequest, GroupId, OffsetDeleteRequest};
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::handlers::NOT_FOUND;
use super::operations::{Outcome, Progress, Wait, failed};
use super::{ConnectorOffsets, Herder, HerderError, Reply};
use crate::store::{Log, TargetState, entry};
use crate::task;

type SinkChanges = [(TopicPartition, Option<Offset>)];

impl Herder {
    pub(super) fn read_offsets(&mut self, name: &str, progress: &mut Progress, now: Now) -> Outcome {
        let offsets = match self.sink_group(name)? {
            None if !std::mem::replace(&mut progress.has_read_offsets, true) => {
                return Ok(Wait::Read(self.stores.read_to_end(Log::Offsets), None));
            }
            None => {
                let offsets = self.offsets().of(name).into_iter();
                ConnectorOffsets::Source(
                    offsets.map(|(partition, offset)| (partition, Some(offset))).collect(),
                )
            }
            Some(group) => {
                let Poll::Ready(answer) = self.stores.kafka.ask(now, &mut progress.calls).committed(&group)
                else {
                    return Ok(Wait::Calls);
                };
                let committed = answer.map_err(|error| match error.code() {
                    Some(code) => failed("list the offsets of the consumer group", code),
                    None => HerderError::Internal(error.to_string()),
                })?;
                ConnectorOffsets::Sink(committed.into_iter().map(|(tp, it)| (tp, Some(it.offset))).collect())
            }
        };
        Ok(Wait::Done(Reply::Offsets(offsets)))
    }

    /// Without `changes`, it removes all offsets.
    pub(super) fn alter_offsets(
        &mut self,
        name: &str,
        changes: Option<&ConnectorOffsets>,
        progress: &mut Progress,
        now: Now,
    ) -> Outcome {
        if !self.stored(name, NOT_FOUND)?.tasks.is_empty()
            || self.configs().target_state(name) != TargetState::Stopped
        {
            return Err(HerderError::BadRequest(format!(
                "Connectors must be in the STOPPED state before their offsets can be modified; send PUT to \
                 /connectors/{name}/stop first"
            )));
        }

        match (self.sink_group(name)?, changes) {
            (None, None) => self.alter_source(name, None, progress),
            (None, Some(ConnectorOffsets::Source(changes))) => {
                self.alter_source(name, Some(changes), progress)
            }
            (Some(group), None) => self.alter_sink(group, None, progress, now),
            (Some(group), Some(ConnectorOffsets::Sink(changes))) => {
                self.alter_sink(group, Some(changes), progress, now)
            }
            _ => Err(HerderError::BadRequest(format!("These offsets are not for a connector like {name}"))),
        }
    }

    /// Returns `None` for a source.
    fn sink_group(&self, name: &str) -> Result<Option<StrBytes>, HerderError> {
        let config = &self.stored(name, NOT_FOUND)?.config;
        let is_sink = self.connector_type(name) == Some(ConnectorType::Sink);
        Ok(is_sink.then(|| StrBytes::from_string(task::sink_group(name, config, &self.config.tasks.worker))))
    }

    fn alter_source(
        &mut self,
        name: &str,
        changes: Option<&[(SourcePartition, Option<SourceOffset>)]>,
        progress: &mut Progress,
    ) -> Outcome {
        if self.is_exactly_once(name)
            && let Some(wait) = self.fence(name, progress)?
        {
            return Ok(wait);
        }
        if !std::mem::replace(&mut progress.has_read_offsets, true) {
            return Ok(Wait::Read(self.stores.read_to_end(Log::Offsets), None));
        }

        let entries = match changes {
            Some(changes) => changes
                .iter()
                .map(|(partition, offset)| entry::offset(name, partition, offset.as_ref()))
                .collect(),
            None => {
                self.offsets().of(name).keys().map(|partition| entry::offset(name, partition, None)).collect()
            }
        };
        Ok(Wait::Write(Log::Offsets, self.stores.write(Log::Offsets, entries), Some(Reply::Done)))
    }

    fn alter_sink(
        &mut self,
        group: StrBytes,
        changes: Option<&SinkChanges>,
        progress: &mut Progress,
        now: Now,
    ) -> Outcome {
        let mut ask = self.stores.kafka.ask(now, &mut progress.calls);
        for call in sink_calls(&group, changes) {
            let Poll::Ready(answer) = ask.call(&call) else { return Ok(Wait::Calls) };
            match refusal(answer.map_err(|error| HerderError::Internal(error.to_string()))?) {
                None | Some(ErrorCode::GroupIdNotFound) => {}
                Some(
                    ErrorCode::UnknownMemberId | ErrorCode::GroupSubscribedToTopic | ErrorCode::NonEmptyGroup,
                ) => {
                    let what = "Failed to modify the offsets because the connector's tasks have not stopped yet; try again";
                    return Err(HerderError::Internal(what.to_owned()));
                }
                Some(error) => return Err(failed("modify the offsets of the consumer group", error)),
            }
        }
        Ok(Wait::Done(Reply::Done))
    }
}

fn sink_calls(group: &StrBytes, changes: Option<&SinkChanges>) -> Vec<AdminCall> {
    let id = GroupId(group.clone());
    let raw = |request: RequestKind| wait::raw(Recipient::CoordinatorOf(group.clone()), request);
    let Some(changes) = changes else {
        return vec![raw(DeleteGroupsRequest::default().with_groups_names(vec![id]).into())];
    };

    let mut moved: Vec<_> =
        changes.iter().filter_map(|(tp, offset)| Some((tp.clone(), (*offset)?))).collect();
    moved.stable_sort();
    let commit = (!moved.is_empty()).then(|| AdminCall::Offsets(OffsetCall::Commit(group.clone(), moved)));

    let removals = changes.iter().filter(|(_, offset)| offset.is_none()).map(|(tp, _)| {
        let partition = OffsetDeleteRequestPartition::default().with_partition_index(tp.partition);
        let topic =
            OffsetDeleteRequestTopic::default().with_name(tp.topic.clone()).with_partitions(vec![partition]);
        raw(OffsetDeleteRequest::default().with_group_id(id.clone()).with_topics(vec![topic]).into())
    });
    commit.into_iter().chain(removals).collect()
}

/// Returns the first error in a response about a group's offsets.
fn refusal(response: &ResponseKind) -> Option<ErrorCode> {
    let codes: Vec<i16> = match response {
        ResponseKind::DeleteGroups(it) => it.results.iter().map(|group| group.error_code).collect(),
        ResponseKind::OffsetCommit(it) => {
            it.topics.iter().flat_map(|it| &it.partitions).map(|it| it.error_code).collect()
        }
        ResponseKind::OffsetDelete(it) => it
            .topics
            .iter()
            .flat_map(|it| &it.partitions)
            .map(|it| it.error_code)
            .chain([it.error_code])
            .collect(),
        _ => Vec::new(),
    };
    codes.into_iter().find_map(ErrorCode::try_from_code)
}
