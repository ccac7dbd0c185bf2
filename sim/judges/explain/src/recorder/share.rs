//! Records what happens to the records of share groups. The workers' side comes from their requests, so it covers
//! external ones too.

use trial_node::trace::{ShareChange, ShareEvent};
use trial_node::{Offset, Time};
use trial_wire::{RequestKind, ResponseKind, StrBytes, TopicName, Uuid};

use super::Recorder;
use crate::{
    Acknowledgement, Fact, HostIndex, Offsets, PartitionIndex, RequestOutcome, ShareDeed, SharedRecords,
};

/// A ShareFetch or ShareAcknowledge that awaits its response.
#[derive(Clone)]
pub(super) struct ShareRequest {
    group: StrBytes,
    /// Each with the outcome that the response gave it.
    acknowledgements: Vec<(PartitionIndex, Offsets, Acknowledgement, RequestOutcome)>,
    /// The records in the response, with their delivery counts.
    deliveries: Vec<(PartitionIndex, Offsets, i16)>,
}

impl Recorder {
    /// Notes the acknowledgements in a request. Returns `None` if it belongs to no share session.
    pub(super) fn share_request(&self, request: &RequestKind) -> Option<Box<ShareRequest>> {
        // The two requests have the same fields, in types of their own.
        macro_rules! read {
            ($request:expr) => {{
                let group = $request.group_id.as_ref()?.0.clone();
                let mut noted = ShareRequest { group, acknowledgements: Vec::new(), deliveries: Vec::new() };
                for topic in &$request.topics {
                    for asked in &topic.partitions {
                        let Some(partition) = self.by_id(topic.topic_id, asked.partition_index) else {
                            continue;
                        };
                        for it in &asked.acknowledgement_batches {
                            noted.add(partition, (it.first_offset, it.last_offset), &it.acknowledge_types);
                        }
                    }
                }
                Some(Box::new(noted))
            }};
        }
        match request {
            RequestKind::ShareFetch(fetch) => read!(fetch),
            RequestKind::ShareAcknowledge(acknowledge) => read!(acknowledge),
            _ => None,
        }
    }

    /// Adds what the response tells to `request`.
    pub(super) fn share_response(&self, request: &mut ShareRequest, response: &ResponseKind) {
        match response {
            ResponseKind::ShareFetch(it) => {
                request.answer(None, it.error_code);
                for (topic, p) in it.responses.iter().flat_map(|t| t.partitions.iter().map(move |p| (t, p))) {
                    let Some(partition) = self.by_id(topic.topic_id, p.partition_index) else { continue };
                    request.answer(Some(partition), p.acknowledge_error_code);
                    request.deliveries.extend(p.acquired_records.iter().map(|range| {
                        (partition, inclusive(range.first_offset, range.last_offset), range.delivery_count)
                    }));
                }
            }
            ResponseKind::ShareAcknowledge(it) => {
                request.answer(None, it.error_code);
                for (topic, p) in it.responses.iter().flat_map(|t| t.partitions.iter().map(move |p| (t, p))) {
                    let Some(partition) = self.by_id(topic.topic_id, p.partition_index) else { continue };
                    request.answer(Some(partition), p.error_code);
                }
            }
            _ => {}
        }
    }

    /// Records the acknowledgements and deliveries of a request that has ended.
    pub(super) fn share_ended(
        &mut self,
        at: Time,
        host: HostIndex,
        request: ShareRequest,
        sent: Time,
        end: RequestOutcome,
    ) {
        let asked = request.acknowledgements.into_iter().map(|(partition, offsets, kind, answer)| {
            let outcome = if end == RequestOutcome::Answered { answer } else { end };
            (partition, offsets, ShareDeed::Acknowledged(kind, sent, outcome))
        });
        let got = request.deliveries.into_iter();
        let got = got.map(|(partition, offsets, count)| (partition, offsets, ShareDeed::Delivered(count)));

        for (partition, offsets, deed) in asked.chain(got) {
            let records = SharedRecords { group: request.group.to_string(), offsets, deed };
            self.push(at, host, Fact::Shared(partition, Box::new(records)));
        }
    }

    /// Records what a leader reports about particular records.
    pub(super) fn share_event(&mut self, at: Time, host: HostIndex, event: &ShareEvent) {
        let (first, last, deed) = match &event.change {
            ShareChange::LocksExpired { first, last, .. } => (first, last, ShareDeed::Expired),
            ShareChange::Exhausted { first, last, .. } => (first, last, ShareDeed::Exhausted),
            ShareChange::Skipped { first, last } => (first, last, ShareDeed::Skipped),
            ShareChange::DeadLettersWritten { first, last, topic } => {
                (first, last, ShareDeed::DeadLetter(topic.as_str().to_owned()))
            }
            ShareChange::DeadLettersLost { first, last, why } => {
                (first, last, ShareDeed::DeadLetterLost(why.clone()))
            }
            ShareChange::Loaded { .. } | ShareChange::LoadFailed { .. } | ShareChange::WriteFailed { .. } => {
                return;
            }
        };
        let records =
            SharedRecords { group: event.group.to_string(), offsets: inclusive(first.0, last.0), deed };
        let partition = self.partition(&event.tp);
        self.push(at, host, Fact::Shared(partition, Box::new(records)));
    }

    fn by_id(&self, topic_id: Uuid, index: i32) -> Option<PartitionIndex> {
        self.addressed(&TopicName::default(), topic_id, index)
    }
}

impl ShareRequest {
    /// Adds a batch, which has one type for all its offsets or one for each. Gaps hold no records.
    fn add(&mut self, partition: PartitionIndex, (mut next, last): (i64, i64), types: &[i8]) {
        for same in types.chunk_by(|a, b| a == b) {
            let end =
                if types.len() == 1 { last } else { next.saturating_add(same.len() as i64 - 1).min(last) };
            let kind = match same[0] {
                1 => Some(Acknowledgement::Accept),
                2 => Some(Acknowledgement::Release),
                3 => Some(Acknowledgement::Reject),
                4 => Some(Acknowledgement::Renew),
                _ => None,
            };
            if let Some(kind) = kind.filter(|_| next <= end) {
                self.acknowledgements.push((partition, inclusive(next, end), kind, RequestOutcome::Answered));
            }
            next = end.saturating_add(1);
        }
    }

    /// Notes the error code for one partition, or for all.
    fn answer(&mut self, partition: Option<PartitionIndex>, code: i16) {
        for (own, .., outcome) in &mut self.acknowledgements {
            if code != 0 && partition.is_none_or(|it| it == *own) {
                *outcome = RequestOutcome::Refused(code);
            }
        }
    }
}

fn inclusive(first: i64, last: i64) -> Offsets {
    Offsets { first: Offset(first), end: Offset(last.saturating_add(1)) }
}
