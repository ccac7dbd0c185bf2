//! Reads what external clients write, fetch and commit from their requests, since they have no history.

use trial_node::{ConnId, Offset, Request, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::messages::{FetchRequest, FetchResponse};
use trial_wire::primitive::Reader;
use trial_wire::{Batch, ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName};

use super::Recorder;
use crate::{
    Attempt, Fact, HostIndex, Intent, Membership, Offsets, OutsideCall, PartitionIndex, RequestOutcome,
    SentRequest,
};

/// The offsets that each connection last asked for. In a fetch session, a request omits those that are unchanged.
pub(super) type FetchOffsets = SortedMap<ConnId, SortedMap<PartitionIndex, Offset>>;

/// A request of an external client that awaits its response.
#[derive(Clone)]
pub(super) struct OutsideRequest {
    client: StrBytes,
    conn: ConnId,
    request: SentRequest,
    /// The intents known so far, each with the outcome that the response gave it.
    intents: Vec<(Intent, RequestOutcome)>,
    committed_only: bool,
    /// The group and member id of a request about membership.
    member: Option<(StrBytes, StrBytes)>,
}

impl Recorder {
    /// Notes the purpose of a request. Returns `None` if it tells nothing about records or groups.
    pub(super) fn outside_request(
        &mut self,
        conn: ConnId,
        call: SentRequest,
        request: &Request,
    ) -> Option<Box<OutsideRequest>> {
        let mut noted = OutsideRequest {
            client: request.client_id.clone(),
            conn,
            request: call,
            intents: Vec::new(),
            committed_only: false,
            member: None,
        };

        match &*request.body {
            RequestKind::Produce(_) => {}
            RequestKind::Fetch(fetch) => {
                self.note_fetch_offsets(conn, fetch);
                noted.committed_only = fetch.isolation_level == 1;
            }

            RequestKind::SyncGroup(it) => noted.member = Some((it.group_id.0.clone(), it.member_id.clone())),
            RequestKind::Heartbeat(it) => noted.member = Some((it.group_id.0.clone(), it.member_id.clone())),
            RequestKind::ConsumerGroupHeartbeat(it) => {
                noted.member = Some((it.group_id.0.clone(), it.member_id.clone()));
            }
            RequestKind::LeaveGroup(it) => {
                let member = it.members.first().map_or(&it.member_id, |first| &first.member_id);
                noted.member = Some((it.group_id.0.clone(), member.clone()));
            }

            other => noted
                .intents
                .extend(self.intents(other)?.into_iter().map(|it| (it, RequestOutcome::Answered))),
        }
        Some(Box::new(noted))
    }

    /// Lists what a request asks of a coordinator's offsets or transactions.
    fn intents(&self, request: &RequestKind) -> Option<Vec<Intent>> {
        let mut intents = Vec::new();
        let mut commit =
            |group: &str, partition: Option<PartitionIndex>, offset, transaction: Option<&str>| {
                intents.extend(partition.map(|partition| Intent::Commit {
                    partition,
                    group: group.to_owned(),
                    offset: Offset(offset),
                    transaction: transaction.map(str::to_owned),
                }));
            };

        match request {
            RequestKind::OffsetCommit(it) => {
                for (topic, p) in it.topics.iter().flat_map(|t| t.partitions.iter().map(move |p| (t, p))) {
                    let partition = self.addressed(&topic.name, topic.topic_id, p.partition_index);
                    commit(&it.group_id, partition, p.committed_offset, None);
                }
            }
            RequestKind::TxnOffsetCommit(it) => {
                for (topic, p) in it.topics.iter().flat_map(|t| t.partitions.iter().map(move |p| (t, p))) {
                    let partition = self.addressed(&topic.name, topic.topic_id, p.partition_index);
                    commit(&it.group_id, partition, p.committed_offset, Some(&it.transactional_id));
                }
            }

            RequestKind::InitProducerId(it) => intents.push(Intent::Init {
                id: it.transactional_id.as_ref()?.to_string(),
                timeout: Span::from_millis(u64::try_from(it.transaction_timeout_ms).unwrap_or(0)),
            }),
            RequestKind::EndTxn(it) => {
                intents.push(Intent::End { id: it.transactional_id.to_string(), commit: it.committed });
            }
            _ => return None,
        }
        Some(intents)
    }

    fn note_fetch_offsets(&mut self, conn: ConnId, fetch: &FetchRequest) {
        for topic in &fetch.topics {
            for asked in &topic.partitions {
                if let Some(partition) = self.addressed(&topic.topic, topic.topic_id, asked.partition) {
                    self.fetch_offsets.entry(conn).or_default().insert(partition, Offset(asked.fetch_offset));
                }
            }
        }
    }

    /// Adds what the response tells to `request`.
    pub(super) fn outside_response(
        &mut self,
        at: Time,
        host: HostIndex,
        request: &mut OutsideRequest,
        response: &ResponseKind,
    ) {
        match response {
            ResponseKind::Fetch(fetch) => self.fetched(request, fetch),
            ResponseKind::InitProducerId(it) => request.answer(None, it.error_code),
            ResponseKind::EndTxn(it) => request.answer(None, it.error_code),
            ResponseKind::OffsetCommit(it) => {
                for (topic, p) in it.topics.iter().flat_map(|t| t.partitions.iter().map(move |p| (t, p))) {
                    request
                        .answer(self.addressed(&topic.name, topic.topic_id, p.partition_index), p.error_code);
                }
            }
            ResponseKind::TxnOffsetCommit(it) => {
                for (topic, p) in it.topics.iter().flat_map(|t| t.partitions.iter().map(move |p| (t, p))) {
                    request
                        .answer(self.addressed(&topic.name, topic.topic_id, p.partition_index), p.error_code);
                }
            }
            _ => {
                let member = request.member.as_ref();
                if let Some(change) =
                    member.and_then(|(group, member)| self.membership(group, member, response))
                {
                    self.push(at, host, Fact::Member(Box::new(change)));
                }
            }
        }
    }

    /// Records a request that has ended. `batches` are those of a Produce request, with their results.
    pub(super) fn outside_ended(
        &mut self,
        at: Time,
        host: HostIndex,
        OutsideRequest { client, request, intents, .. }: OutsideRequest,
        batches: &[(PartitionIndex, Attempt)],
        end: RequestOutcome,
    ) {
        let writes = batches.iter().map(|&(partition, Attempt { batch, records, offset, outcome, .. })| {
            (Intent::Write { partition, batch, records, offset }, outcome)
        });

        for (intent, answer) in intents.into_iter().chain(writes) {
            let outcome = if end == RequestOutcome::Answered { answer } else { end };
            let call = OutsideCall { client: client.to_string(), request, intent, outcome };
            self.push(at, host, Fact::Outside(Box::new(call)));
        }
    }

    fn fetched(&self, request: &mut OutsideRequest, response: &FetchResponse) {
        for topic in &response.responses {
            for data in &topic.partitions {
                let partition = self.addressed(&topic.topic, topic.topic_id, data.partition_index);
                let offsets = whole_batches(data.records.as_deref().unwrap_or_default());
                let Some((partition, mut offsets)) = partition.zip(offsets) else { continue };

                // The first batch may begin earlier, but the client skips those records.
                let asked = self.fetch_offsets.get(&request.conn).and_then(|asked| asked.get(&partition));
                offsets.first =
                    asked.copied().filter(|asked| offsets.contains(*asked)).unwrap_or(offsets.first);

                let intent = Intent::Fetch { partition, offsets, committed_only: request.committed_only };
                request.intents.push((intent, RequestOutcome::Answered));
            }
        }
    }

    /// Returns the change that a response tells a member of, if any.
    fn membership(&self, group: &str, member: &str, response: &ResponseKind) -> Option<Membership> {
        let is_out = |code| {
            [ErrorCode::UnknownMemberId, ErrorCode::FencedMemberEpoch].iter().any(|it| it.code() == code)
        };
        let mut member = member;

        let partitions = match response {
            ResponseKind::SyncGroup(it) if it.error_code == 0 => {
                Some(self.assigned(&it.assignment).unwrap_or_default())
            }
            ResponseKind::SyncGroup(it) if is_out(it.error_code) => None,
            ResponseKind::Heartbeat(it) if is_out(it.error_code) => None,
            ResponseKind::LeaveGroup(it) if it.error_code == 0 => None,
            ResponseKind::ConsumerGroupHeartbeat(it) if is_out(it.error_code) || it.member_epoch < 0 => None,
            ResponseKind::ConsumerGroupHeartbeat(it) => {
                // In version 0, the coordinator picks the id.
                member = it.member_id.as_deref().unwrap_or(member);
                let topics = it.assignment.as_ref()?.topic_partitions.iter();
                let all =
                    topics.flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index)));
                Some(all.filter_map(|(id, index)| self.addressed(&TopicName::default(), id, index)).collect())
            }
            _ => return None,
        };
        Some(Membership { group: group.to_owned(), member: member.to_owned(), partitions })
    }

    /// Decodes an assignment of the classic consumer protocol. Other kinds of groups have other bytes.
    fn assigned(&self, bytes: &[u8]) -> Option<Vec<PartitionIndex>> {
        let mut reader = Reader::new(bytes);
        let _version = reader.i16().ok()?;

        let mut partitions = Vec::new();
        for _ in 0..reader.i32().ok()? {
            let topic = reader.nullable_string().ok()??;
            for _ in 0..reader.i32().ok()? {
                partitions.extend(self.find_partition(topic, reader.i32().ok()?));
            }
        }
        Some(partitions)
    }
}

impl OutsideRequest {
    /// Notes the error code for one partition, or for a request without partitions.
    fn answer(&mut self, partition: Option<PartitionIndex>, code: i16) {
        for (_, outcome) in self.intents.iter_mut().filter(|(it, _)| code != 0 && it.partition() == partition)
        {
            *outcome = RequestOutcome::Refused(code);
        }
    }
}

/// Returns the offsets in a fetch response, whose last batch may be cut off.
fn whole_batches(mut records: &[u8]) -> Option<Offsets> {
    let mut offsets = None::<Offsets>;
    while let Ok(header) = Batch::peek(records)
        && records.split_off(..header.size.max(1)).is_some()
    {
        let end = Offset(header.base_offset.saturating_add(i64::from(header.last_offset_delta) + 1));
        offsets.get_or_insert(Offsets { first: Offset(header.base_offset), end }).end = end;
    }
    offsets
}
