//! Follows what the share coordinator stores and returns, and the requests that reset a group's offsets.

use trial_node::{Offset, Span, TopicIdPartition};
use trial_wire::messages::read_share_group_state_response::PartitionResult;
use trial_wire::{ErrorCode, RequestKind, ResponseKind, StrBytes};

use super::group::Group;
use super::ledger::{Ledger, Stored};
use super::{Scene, ShareGroups, Unanswered, committed_end};

/// The longest that a refusal can take to reach a leader: twice the timeout of its request.
const REFUSAL_IN_FLIGHT_MAX: Span = Span::from_secs(60);

impl ShareGroups {
    pub(super) fn state_request(&mut self, sender: &StrBytes, request: &RequestKind) -> Option<Unanswered> {
        let asked = match request {
            RequestKind::ReadShareGroupState(_) | RequestKind::WriteShareGroupState(_) => {
                return Some(Unanswered::State(sender.clone(), Box::new(request.clone())));
            }
            RequestKind::InitializeShareGroupState(it) => {
                let ids = it
                    .topics
                    .iter()
                    .flat_map(|topic| topic.partitions.iter().map(|p| (topic.topic_id, p.partition)));
                self.groups.get_mut(&it.group_id)?.begin_reset(ids);
                return None;
            }
            RequestKind::DeleteShareGroupState(it) => {
                let ids = it
                    .topics
                    .iter()
                    .flat_map(|topic| topic.partitions.iter().map(|p| (topic.topic_id, p.partition)));
                self.groups.get_mut(&it.group_id)?.begin_reset(ids);
                return None;
            }
            RequestKind::AlterShareGroupOffsets(it) => vec![it.group_id.0.clone()],
            RequestKind::DeleteShareGroupOffsets(it) => vec![it.group_id.0.clone()],
            RequestKind::DeleteGroups(it) => it.groups_names.iter().map(|id| id.0.clone()).collect(),
            _ => return None,
        };

        let known = Vec::from_iter(asked.into_iter().filter(|id| self.groups.contains_key(id)));
        known
            .iter()
            .for_each(|id| _ = self.groups.entry(id.clone()).and_modify(|group| group.resets_asked += 1));
        Some(Unanswered::Reset(known))
    }

    /// Takes back the requests that were refused.
    pub(super) fn reset_response(&mut self, groups: &[StrBytes], response: &ResponseKind) {
        for id in groups {
            let code = match response {
                ResponseKind::AlterShareGroupOffsets(it) => it.error_code,
                ResponseKind::DeleteShareGroupOffsets(it) => it.error_code,
                ResponseKind::DeleteGroups(it) => it
                    .results
                    .iter()
                    .find(|result| result.group_id.0 == *id)
                    .map_or(0, |result| result.error_code),
                _ => 0,
            };
            let refusals =
                [ErrorCode::NonEmptyGroup, ErrorCode::GroupIdNotFound, ErrorCode::GroupAuthorizationFailed];
            if let Some(group) =
                self.groups.get_mut(id).filter(|_| refusals.iter().any(|it| it.code() == code))
            {
                group.resets_asked -= 1;
                for ledger in group.ledgers.values_mut() {
                    ledger.resets_used = ledger.resets_used.min(group.resets_asked);
                }
            }
        }
    }

    pub(super) fn state_response(
        &mut self,
        scene: Scene<'_>,
        leader: &StrBytes,
        request: &RequestKind,
        response: &ResponseKind,
    ) {
        match (request, response) {
            (RequestKind::ReadShareGroupState(request), ResponseKind::ReadShareGroupState(response)) => {
                let Some(group) = self.groups.get_mut(&request.group_id) else { return };
                if group.ledgers.is_empty() {
                    group.learn(&request.group_id, scene.broker);
                }
                for topic in &response.results {
                    for state in topic.partitions.iter().filter(|state| state.error_code == 0) {
                        group.load(
                            scene,
                            leader,
                            TopicIdPartition { topic_id: topic.topic_id, partition: state.partition },
                            state,
                        );
                    }
                }
            }

            (RequestKind::WriteShareGroupState(request), ResponseKind::WriteShareGroupState(response)) => {
                let Some(group) = self.groups.get_mut(&request.group_id) else { return };
                for topic in &request.topics {
                    let results = response.results.iter().filter(|it| it.topic_id == topic.topic_id);
                    let mut results = Vec::from_iter(results.flat_map(|it| &it.partitions));
                    for state in &topic.partitions {
                        // Writes that have queued up name a partition several times, and each has its result.
                        let index = results.iter().position(|it| it.partition == state.partition);
                        let Some(code) = index.map(|index| results.remove(index).error_code) else {
                            continue;
                        };
                        let id = TopicIdPartition { topic_id: topic.topic_id, partition: state.partition };
                        if code == ErrorCode::FencedLeaderEpoch.code() {
                            group.ledger(id).fenced.insert(leader.clone(), scene.at);
                        }
                        if code != 0 {
                            continue;
                        }

                        let batches = state.state_batches.iter();
                        let batches = batches.map(|it| {
                            (it.first_offset, it.last_offset, it.delivery_state, it.delivery_count)
                        });
                        group.ledger(id).store(
                            state.start_offset,
                            batches,
                            committed_end(scene.model, id),
                            false,
                        );
                    }
                }
            }
            _ => {}
        }
    }
}

impl Group {
    /// Without a client's request, nothing that reaches the share coordinator lets the group start over. Each
    /// request does so once.
    fn begin_reset(&mut self, ids: impl Iterator<Item = (trial_wire::Uuid, i32)>) {
        for (topic_id, partition) in ids {
            if let Some(ledger) = self.ledgers.get_mut(&TopicIdPartition { topic_id, partition })
                && ledger.resets_used < self.resets_asked
            {
                ledger.resets_used = self.resets_asked;
                ledger.is_resetting = true;
            }
        }
    }

    /// Notes the state that a leader loads.
    fn load(&mut self, scene: Scene<'_>, leader: &StrBytes, id: TopicIdPartition, state: &PartitionResult) {
        let spent = self.spent_fetches(scene.at);
        let ledger = self.ledgers.entry(id).or_default();
        if ledger.is_resetting {
            let old = std::mem::take(ledger);
            ledger.resets_used = old.resets_used;
            self.retired.push((id, old));
        }

        // A write from a broker's earlier time as leader makes it drop its present locks too, as in Kafka.
        let is_reload = ledger.loader.replace(leader.clone()).as_ref() == Some(leader);
        if !is_reload {
            ledger.fenced.retain(|_, refused| scene.at.since(*refused) <= REFUSAL_IN_FLIGHT_MAX);
        } else if ledger.fenced.remove(leader).is_some() {
            ledger.reloaded_at = Some(scene.at);
            for (_, record) in ledger.known(Offset::ZERO, Offset(i64::MAX)) {
                (record.lock, record.given_up) = (None, None);
            }
        }

        // The first state is an operator's, or that of an earlier run.
        let is_first = !std::mem::replace(&mut ledger.is_loaded, true);
        if is_first {
            ledger.had_backlog = committed_end(scene.model, id) > Offset::ZERO;
            ledger.rule_out(Offset::ZERO, spent);
            ledger.given_start =
                (state.start_offset >= 0).then_some(Offset(state.start_offset)).or(ledger.given_start);
        }
        let batches = state.state_batches.iter();
        let batches =
            batches.map(|it| (it.first_offset, it.last_offset, it.delivery_state, it.delivery_count));
        ledger.store(state.start_offset, batches, committed_end(scene.model, id), is_first);
    }
}

impl Ledger {
    /// Notes a start offset, and batches of first offset, last offset, state and delivery count.
    fn store(
        &mut self,
        start: i64,
        batches: impl Iterator<Item = (i64, i64, i8, i16)>,
        end: Offset,
        is_inherited: bool,
    ) {
        self.stored_start = self.stored_start.max(Offset(start));
        for (first, last, state, count) in batches {
            let stored = match state {
                2 => Some((Stored::Acknowledged, count)),
                3 => Some((Stored::Archiving, count)),
                4 => Some((Stored::Archived, count)),
                _ => None,
            };
            for (_, record) in self.cover(Offset(first), Offset(last), end) {
                record.stored = stored.or(record.stored);
                if is_inherited {
                    record.attempts = count;
                    record.is_inherited = stored.is_some();
                }
            }
        }
    }
}
