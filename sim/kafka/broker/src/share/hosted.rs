//! Creates, loads, drives and fences the share partitions of a broker (`SharePartitionManager` in Kafka).

use trial_metadata::config::ShareOffsetReset;
use trial_node::trace::{ShareChange, ShareEvent};
use trial_node::{
    ConnId, Decision, DecisionPace, Io, KafkaFault, LeaderEpoch, Now, Offset, Time, TopicIdPartition,
    TopicPartition, TraceEvent,
};
use trial_wire::messages::{
    ReadShareGroupStateRequest, WriteShareGroupStateRequest, read_share_group_state_request as read,
    write_share_group_state_request as write,
};
use trial_wire::{ErrorCode, ResponseKind, StrBytes, TopicName};

use super::partition::{Output, RecordState, Rules, SharePartition, StateRange, StateWrite};
use super::{Shares, StateCaller, Timer};
use crate::Broker;
use crate::replica::StartAt;

/// Identifies a share partition. One that is loaded again gets a new id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct HostedId(u64);

/// A share partition, with what the broker keeps about it.
#[derive(Clone, Debug)]
pub(super) struct Hosted {
    pub group: StrBytes,
    pub tp: TopicIdPartition,
    pub topic: TopicName,
    /// The epoch at its creation. The share coordinator refuses writes once it has seen a higher one.
    pub leader_epoch: LeaderEpoch,
    /// Likewise. It rises when the group's offsets are altered.
    state_epoch: i32,
    /// `None` while the state is being read.
    pub partition: Option<SharePartition>,
    /// A fenced partition delivers nothing. As in Kafka, its locks still expire and its writes go on.
    is_fenced: bool,
    /// The connections whose fetches wait, oldest first.
    pub waiters: Vec<ConnId>,
    /// True while a fetch reads from the object store. Others would read the same records.
    pub is_being_read: bool,
    /// The number of calls to the share coordinator and of jobs for the dead letter queue that are under way.
    pub unfinished: usize,
    /// The time of its [`Timer::Locks`].
    timer: Time,
    pub expired_locks: u64,
    pub limit_pace: DecisionPace,
    expiry_pace: DecisionPace,
}

impl Hosted {
    pub fn name(&self) -> TopicPartition {
        TopicPartition { topic: self.topic.clone(), partition: self.tp.partition }
    }

    pub fn trace(&self, io: &mut Io<'_>, change: ShareChange) {
        io.trace(TraceEvent::Share(Box::new(ShareEvent {
            group: self.group.clone(),
            tp: self.name(),
            change,
        })));
    }

    /// Traces a change, and notes the settings behind it.
    fn report(&mut self, now: Time, io: &mut Io<'_>, rules: Rules, change: ShareChange) {
        match change {
            ShareChange::LocksExpired { first, last, .. } => {
                self.expired_locks += (last - first + 1).unsigned_abs();
                if self.expiry_pace.is_due(now) {
                    let both =
                        Decision::timed_out("group.share.record.lock.duration.ms", rules.lock_duration, now);
                    io.decided(both.map(|decision| decision.of(self.name())));
                }
            }
            ShareChange::Exhausted { .. } => {
                let limit = i32::from(rules.delivery_limit);
                let decision = Decision::removed("group.share.delivery.count.limit", limit, now);
                io.decided([decision.instead(limit * 2).of(self.name())]);
            }
            _ => {}
        }
        self.trace(io, change);
    }
}

/// A call to the share coordinator, with the connection whose request waits for it.
#[derive(Clone, Debug)]
pub(super) enum StateCall {
    Read(HostedId, ConnId),
    Write(HostedId, StateWrite, Option<ConnId>),
}

impl Shares {
    /// A share partition that is loaded and not fenced.
    pub(super) fn active(&mut self, id: HostedId) -> Option<&mut SharePartition> {
        self.hosted.get_mut(&id).filter(|hosted| !hosted.is_fenced)?.partition.as_mut()
    }

    pub(super) fn current_id(&self, tp: TopicIdPartition, group: &StrBytes) -> Option<HostedId> {
        self.current.get(&(tp, group.clone())).copied()
    }

    /// Takes a share partition out of service. The next fetch loads a new one.
    pub(super) fn fence(&mut self, id: HostedId) {
        let Some(hosted) = self.hosted.get_mut(&id).filter(|hosted| !hosted.is_fenced) else { return };
        hosted.is_fenced = true;
        self.current.remove(&(hosted.tp, hosted.group.clone()));
        self.woken.push_back(id);
        self.rearm(id);
    }

    /// Fences the share partitions of a group.
    pub(super) fn forget_group(&mut self, group: &StrBytes) {
        let its = self.current.iter().filter(|((_, other), _)| other == group).map(|(_, id)| *id);
        for id in Vec::from_iter(its) {
            self.fence(id);
        }
        self.configs.remove(group);
    }

    /// Sets the timer of a share partition, and drops a fenced one that has nothing left to do.
    fn rearm(&mut self, id: HostedId) {
        let Some(hosted) = self.hosted.get_mut(&id) else { return };
        let due = hosted.partition.as_ref().map_or(Time::MAX, SharePartition::next_expiry);
        if due != hosted.timer {
            self.timers.clear(hosted.timer, Timer::Locks(id));
            if due != Time::MAX {
                self.timers.set(due, Timer::Locks(id));
            }
            hosted.timer = due;
        }

        if hosted.is_fenced && hosted.unfinished == 0 && due == Time::MAX {
            self.hosted.remove(&id);
        }
    }
}

impl Broker {
    /// Returns the current share partition. If there is none, starts to load one for the fetch on `conn`.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR.
    pub(super) fn host_share_partition(
        &mut self,
        conn: ConnId,
        group: &StrBytes,
        (tp, topic): (TopicIdPartition, TopicName),
    ) -> Result<HostedId, ErrorCode> {
        if let Some(id) = self.shares.current_id(tp, group) {
            return Ok(id);
        }
        let leader_epoch = self.replicas.led_epoch(tp)?;

        let id = HostedId(self.next_id());
        let hosted = Hosted {
            group: group.clone(),
            tp,
            topic,
            leader_epoch,
            state_epoch: 0,
            partition: None,
            is_fenced: false,
            waiters: Vec::new(),
            is_being_read: false,
            unfinished: 1,
            timer: Time::MAX,
            expired_locks: 0,
            limit_pace: DecisionPace::default(),
            expiry_pace: DecisionPace::default(),
        };
        self.shares.hosted.insert(id, hosted);
        self.shares.current.insert((tp, group.clone()), id);

        let partition =
            read::PartitionData::default().with_partition(tp.partition).with_leader_epoch(leader_epoch.0);
        let topic =
            read::ReadStateData::default().with_topic_id(tp.topic_id).with_partitions(vec![partition]);
        let request =
            ReadShareGroupStateRequest::default().with_group_id(group.clone()).with_topics(vec![topic]);
        let call = self.next_id();
        self.shares.state_calls.insert(call, StateCall::Read(id, conn));
        self.share_state_call(StateCaller::Partition(call), request.into());
        Ok(id)
    }

    /// Sends new states to the share coordinator. The request on `conn` learns the outcome.
    pub(super) fn write_share_state(&mut self, id: HostedId, states: StateWrite, conn: Option<ConnId>) {
        let Some(hosted) = self.shares.hosted.get_mut(&id) else { return };
        let Some(partition) = &hosted.partition else { return };
        hosted.unfinished += 1;

        let batches = states.ranges.iter().map(|range| {
            write::StateBatch::default()
                .with_first_offset(range.first)
                .with_last_offset(range.last)
                .with_delivery_state(range.state as i8)
                .with_delivery_count(range.delivery_count)
        });
        let data = write::PartitionData::default()
            .with_partition(hosted.tp.partition)
            .with_state_epoch(hosted.state_epoch)
            .with_leader_epoch(hosted.leader_epoch.0)
            .with_start_offset(partition.start_offset())
            .with_delivery_complete_count(
                i32::try_from(partition.delivery_complete_count()).unwrap_or(i32::MAX),
            )
            .with_state_batches(batches.collect());
        let topic =
            write::WriteStateData::default().with_topic_id(hosted.tp.topic_id).with_partitions(vec![data]);
        let request = WriteShareGroupStateRequest::default()
            .with_group_id(hosted.group.clone())
            .with_topics(vec![topic]);

        let call = self.next_id();
        self.shares.state_calls.insert(call, StateCall::Write(id, states, conn));
        self.share_state_call(StateCaller::Partition(call), request.into());
    }

    /// Executes the outputs of a share partition. It must follow every call that changes one.
    pub(super) fn share_partition_changed(&mut self, now: Now, io: &mut Io<'_>, id: HostedId) {
        let Some(partition) = self.shares.hosted.get_mut(&id).and_then(|it| it.partition.as_mut()) else {
            return self.shares.rearm(id);
        };
        let rules = partition.rules;
        for output in std::mem::take(&mut partition.outputs) {
            match output {
                Output::Write(states) => self.write_share_state(id, states, None),
                Output::DeadLetters(letters) => self.queue_dead_letters(id, letters),
                Output::Wake => self.shares.woken.push_back(id),
                Output::Stalled => {
                    let hosted = &self.shares.hosted[&id];
                    let what = format!(
                        "aborted records fill all {} locks of {}",
                        rules.locks_max,
                        hosted.group.as_str()
                    );
                    io.trace(KafkaFault::AbortedRecordsStall.met(Some(hosted.name()), what));
                }
                Output::Trace(change) => {
                    self.shares
                        .hosted
                        .entry(id)
                        .and_modify(|hosted| hosted.report(now.mono, io, rules, change));
                }
            }
        }
        self.shares.rearm(id);
    }

    pub(super) fn expire_share_locks(&mut self, now: Now, io: &mut Io<'_>, id: HostedId) {
        if let Some(partition) = self.shares.hosted.get_mut(&id).and_then(|it| it.partition.as_mut()) {
            partition.expire_locks(now.mono);
            self.share_partition_changed(now, io, id);
        }
    }

    /// Handles the share coordinator's answer to a call of a share partition.
    pub(super) fn share_partition_answered(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        call: u64,
        answer: Result<ResponseKind, ErrorCode>,
    ) {
        let Some(call) = self.shares.state_calls.remove(&call) else { return };
        let (StateCall::Read(id, _) | StateCall::Write(id, ..)) = call;
        self.shares.hosted.get_mut(&id).expect("it is kept while work is under way").unfinished -= 1;

        match call {
            StateCall::Read(_, conn) => {
                self.share_state_read(now, io, id, conn, answer.and_then(stored_state))
            }
            StateCall::Write(_, states, conn) => {
                let result = answer.and_then(write_result);
                let tp = self.shares.hosted[&id].tp;
                self.share_state_written(now, io, id, &states, result);
                if let Some(conn) = conn {
                    self.acknowledgements_written(now, io, conn, tp, result.map_err(for_clients));
                }
            }
        }
    }

    fn share_state_read(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        id: HostedId,
        conn: ConnId,
        stored: Result<StoredState, ErrorCode>,
    ) {
        if self.shares.hosted[&id].is_fenced {
            return self.shares.rearm(id);
        }

        let shown = stored.as_ref().err().copied().map(for_clients);
        match stored.and_then(|stored| self.load_share_partition(now, io, id, &stored)) {
            Ok(()) => {
                self.shares.woken.push_back(id);
                self.share_partition_changed(now, io, id);
            }
            Err(error) => {
                self.shares.hosted[&id].trace(io, ShareChange::LoadFailed { error });
                self.shares.fail_fetch(conn, id, shown.unwrap_or(error));
                self.shares.fence(id);
            }
        }
    }

    fn load_share_partition(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        id: HostedId,
        stored: &StoredState,
    ) -> Result<(), ErrorCode> {
        let Hosted { group, tp, leader_epoch, .. } = self.shares.hosted[&id].clone();
        let rules = self.share_rules(&group);
        let (start_offset, reset) = match stored.start_offset {
            -1 => {
                let (name, at) = match self.share_config(&group).auto_offset_reset {
                    ShareOffsetReset::Latest => ("latest", StartAt::Latest),
                    ShareOffsetReset::Earliest => ("earliest", StartAt::Earliest),
                    ShareOffsetReset::ByDuration(age) => {
                        let timestamp = now.wall_ms.saturating_sub_unsigned(age.as_millis());
                        ("by_duration", StartAt::Timestamp(timestamp.max(0)))
                    }
                };
                let found =
                    self.replicate(now, io, |replicas, ctx| replicas.start_offset(ctx, tp, leader_epoch, at));
                (found?.0, Some(name))
            }
            stored => (stored, None),
        };
        let mut partition = SharePartition::load(rules, start_offset, &stored.ranges)?;
        if reset.is_some_and(|reset| reset != "earliest") {
            self.start_offset_chosen(io, id, &mut partition);
        }

        let hosted = self.shares.hosted.get_mut(&id).expect("it was just read");
        hosted.trace(io, ShareChange::Loaded { start_offset: Offset(partition.start_offset()), reset });
        hosted.state_epoch = stored.state_epoch;
        hosted.partition = Some(partition);
        Ok(())
    }

    /// Handles a start offset that depends on the time of the load. Kafka stores it only with the first change of a
    /// record, so until then each load chooses another.
    fn start_offset_chosen(&mut self, io: &mut Io<'_>, id: HostedId, partition: &mut SharePartition) {
        if !partition.rules.behavior.has(KafkaFault::LatestNotStored) {
            return partition.store_start_offset();
        }

        // What an earlier leader chose, if anything, is not known here.
        let hosted = &self.shares.hosted[&id];
        let start_offset = partition.start_offset();
        let earlier = self.shares.unstored_starts.insert((hosted.tp, hosted.group.clone()), start_offset);
        if earlier.or((hosted.leader_epoch.0 > 0).then_some(0)).is_some_and(|earlier| earlier < start_offset)
        {
            let what =
                format!("{} has no stored start offset, and starts at {start_offset}", hosted.group.as_str());
            io.trace(KafkaFault::LatestNotStored.met(Some(hosted.name()), what));
        }
    }

    fn share_state_written(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        id: HostedId,
        states: &StateWrite,
        result: Result<(), ErrorCode>,
    ) {
        let hosted = self.shares.hosted.get_mut(&id).expect("it is kept while work is under way");
        if let Err(error) = result {
            hosted.trace(io, ShareChange::WriteFailed { error });
        }
        if let Some(partition) = &mut hosted.partition {
            partition.written(now.mono, states, result.is_ok());
        }
        let key = (hosted.tp, hosted.group.clone());
        self.share_partition_changed(now, io, id);
        if result.is_ok() {
            self.shares.unstored_starts.remove(&key);
        }

        // Kafka fences whichever share partition has the key by now, and only for a transition.
        use ErrorCode::{GroupIdNotFound, NotLeaderOrFollower, UnknownTopicOrPartition};
        let is_outdated = matches!(
            result.map_err(for_clients),
            Err(NotLeaderOrFollower | GroupIdNotFound | UnknownTopicOrPartition)
        );
        if is_outdated
            && states.is_transition()
            && let Some(&current) = self.shares.current.get(&key)
        {
            self.shares.fence(current);
        }
    }
}

/// The state of a share partition, as its coordinator returned it.
struct StoredState {
    state_epoch: i32,
    /// −1 if none is stored.
    start_offset: i64,
    ranges: Vec<StateRange>,
}

fn stored_state(response: ResponseKind) -> Result<StoredState, ErrorCode> {
    let ResponseKind::ReadShareGroupState(response) = response else {
        return Err(ErrorCode::UnknownServerError);
    };
    let result = &response.results[0].partitions[0];
    ErrorCode::try_from_code(result.error_code).map_or(Ok(()), Err)?;

    let ranges = result.state_batches.iter().map(|batch| {
        let state = RecordState::from_id(batch.delivery_state).ok_or(ErrorCode::UnknownServerError)?;
        Ok(StateRange {
            first: batch.first_offset,
            last: batch.last_offset,
            state,
            delivery_count: batch.delivery_count,
        })
    });
    let ranges = ranges.collect::<Result<_, _>>()?;
    Ok(StoredState { state_epoch: result.state_epoch, start_offset: result.start_offset, ranges })
}

fn write_result(response: ResponseKind) -> Result<(), ErrorCode> {
    let ResponseKind::WriteShareGroupState(response) = response else {
        return Err(ErrorCode::UnknownServerError);
    };
    ErrorCode::try_from_code(response.results[0].partitions[0].error_code).map_or(Ok(()), Err)
}

/// Translates the error of a call to the share coordinator into one that a consumer expects.
fn for_clients(error: ErrorCode) -> ErrorCode {
    use ErrorCode::*;
    match error {
        NotCoordinator | CoordinatorNotAvailable | CoordinatorLoadInProgress => CoordinatorNotAvailable,
        GroupIdNotFound | UnknownTopicOrPartition => error,
        FencedLeaderEpoch | FencedStateEpoch => NotLeaderOrFollower,
        _ => UnknownServerError,
    }
}
