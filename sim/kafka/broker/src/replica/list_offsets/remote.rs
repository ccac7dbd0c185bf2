//! Lookups by timestamp that start in the object store (KIP-1075).

use trial_log::TimestampAndOffset;
use trial_node::{Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::messages::ListOffsetsResponse;
use trial_wire::messages::list_offsets_request::ListOffsetsPartition;
use trial_wire::{ErrorCode, ResponseKind, TopicName};

use super::{DEBUGGING_REPLICA, LookupParams, answer};
use crate::Token;
use crate::replica::tier::Purpose;
use crate::replica::timers::Timer;
use crate::replica::{ReplicaContext, ReplicaManager};

/// A ListOffsets request that waits for remote reads.
#[derive(Clone, Debug)]
pub(in crate::replica) struct DelayedLookup {
    token: Token,
    params: LookupParams,
    /// The response, in which the partitions that are still open have timed out.
    response: ListOffsetsResponse,
    /// Those partitions, by the ids of their reads.
    open: SortedMap<u64, OpenLookup>,
    deadline: Time,
}

/// A partition of a request, and the place of its answer.
#[derive(Clone, Debug)]
pub(super) struct OpenLookup {
    pub wanted: ListOffsetsPartition,
    pub topic_index: usize,
    pub partition_index: usize,
}

impl ReplicaManager {
    /// Starts a remote read for the request numbered `request`, if the answer may be in the store. Returns its id.
    pub(super) fn begin_remote_lookup(
        &mut self,
        ctx: &ReplicaContext<'_>,
        (request, params): (u64, LookupParams),
        topic: &TopicName,
        wanted: &ListOffsetsPartition,
    ) -> Result<Option<u64>, ErrorCode> {
        let partition = self.partition_named(ctx, topic, wanted.partition_index)?;
        partition.check(wanted.current_leader_epoch, params.replica != DEBUGGING_REPLICA)?;
        let at: (TopicIdPartition, _) = (partition.id, partition.log.earliest_offset());
        if wanted.timestamp < 0 || !partition.log.is_remote(at.1) {
            return Ok(None);
        }
        self.read_remote(ctx.now.mono, at, Purpose::Lookup { request, timestamp: wanted.timestamp }).map(Some)
    }

    /// Holds a response back until the `open` lookups are done, or `timeout_ms` are over.
    pub(super) fn await_lookups(
        &mut self,
        now: Time,
        (request, token, params): (u64, Token, LookupParams),
        (response, open): (ListOffsetsResponse, SortedMap<u64, OpenLookup>),
        timeout_ms: i32,
    ) {
        let given = u64::try_from(timeout_ms).ok().filter(|ms| *ms > 0).map(Span::from_millis);
        let deadline = now + given.unwrap_or(self.config.remote_list_offsets_timeout);
        self.timers.set(deadline, Timer::RemoteLookup(request));
        self.remote_lookups.insert(request, DelayedLookup { token, params, response, open, deadline });
    }

    /// Takes the result of the remote read `id`. If the store has no such record, the local log may.
    pub(in crate::replica) fn remote_looked_up(
        &mut self,
        ctx: &mut ReplicaContext<'_>,
        request: u64,
        id: u64,
        result: Result<Option<TimestampAndOffset>, ErrorCode>,
    ) {
        let Some(mut delayed) = self.remote_lookups.remove(&request) else { return };
        if let Some(OpenLookup { wanted, topic_index, partition_index }) = delayed.open.remove(&id) {
            let topic = &mut delayed.response.topics[topic_index];
            let found = result.and_then(|remote| {
                let local = self.find_offset(ctx, &topic.name, &wanted, delayed.params)?;
                Ok(remote.or(local))
            });
            topic.partitions[partition_index] = answer(&wanted, found, delayed.params.version);
        }

        let is_done = delayed.open.is_empty();
        self.remote_lookups.insert(request, delayed);
        if is_done {
            self.answer_lookup(request);
        }
    }

    /// Sends a delayed response as it is.
    pub(in crate::replica) fn answer_lookup(&mut self, request: u64) {
        let Some(delayed) = self.remote_lookups.remove(&request) else { return };
        self.timers.clear(delayed.deadline, Timer::RemoteLookup(request));
        for id in delayed.open.into_keys() {
            self.cancel_remote(id);
        }
        self.after.respond(delayed.token, ResponseKind::ListOffsets(delayed.response));
    }
}
