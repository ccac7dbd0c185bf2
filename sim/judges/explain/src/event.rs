//! The facts that a recording consists of. Frequent facts own no heap memory; large ones are boxed.

use serde::{Deserialize, Serialize};
use trial_node::{DecisionEffect, LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordId, Span, Time};

use crate::{HostIndex, PartitionIndex};

/// A fact, with its time and place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The simulated time.
    pub at: Time,
    /// The host at which it was seen, or [`HostIndex::NONE`] for a fact about the whole cluster.
    pub host: HostIndex,
    /// The fact.
    pub fact: Fact,
}

/// Something that happened in a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fact {
    /// The fault at this index of [`Roster::faults`](crate::Roster::faults) was injected.
    Injected(usize),
    /// The fault at this index was healed.
    Healed(usize),
    /// The host's process changed its state.
    Process(ProcessState),
    /// The host spent this long on one input. Short steps are left out.
    Busy(Span),
    /// The host became the leader of the quorum in this epoch, or stopped leading it.
    Controls(Option<LeaderEpoch>),
    /// The controller fenced this broker.
    Fenced(HostIndex),
    /// The controller unfenced this broker.
    Unfenced(HostIndex),
    /// The controller elected a leader from outside the ISR and the ELR for this epoch.
    UncleanElection(PartitionIndex, LeaderEpoch),
    /// The committed metadata of a partition changed.
    Assigned(PartitionIndex, Box<Assignment>),
    /// The partition's topic was deleted.
    Deleted(PartitionIndex),
    /// A config got its first or a new value.
    Configured(Box<ConfigSetting>),
    /// The host began to lead in this epoch, with this log end offset.
    Leads(PartitionIndex, LeaderEpoch, Offset),
    /// The offsets of the host's replica changed.
    Log(PartitionIndex, Log),
    /// The host's replica got shorter.
    Cut(PartitionIndex, Cut),
    /// The host appended a batch as the leader.
    Appended(PartitionIndex, Append),
    /// The host sent a request.
    Sent(SentRequest),
    /// A request of the host was answered or given up.
    Ended(SentRequest, RequestOutcome),
    /// One attempt of the host to write a batch ended.
    Produced(PartitionIndex, Attempt),
    /// A workload's records were acknowledged, starting at this offset.
    Acked(PartitionIndex, RecordRange, Offset),
    /// A producer gave up on a workload's records with this error.
    Failed(Option<PartitionIndex>, Box<(RecordRange, String)>),
    /// A pipeline's outputs for these inputs were acknowledged, starting at the second partition and offset.
    Copied(PartitionIndex, Offsets, PartitionIndex, Offset),
    /// The host read these offsets.
    Read(PartitionIndex, Offsets),
    /// The host gained or lost partitions as a member of its group.
    Ownership(Ownership, Vec<PartitionIndex>),
    /// A group changed at its coordinator.
    Group(Box<Group>),
    /// The coordinator stored an offset for this group.
    Committed(PartitionIndex, String, Offset),
    /// The coordinator no longer has an offset for this group. It expired, or was deleted or lost.
    OffsetGone(PartitionIndex, String),
    /// A transactional id changed at its coordinator.
    Transaction(Box<Transaction>),
    /// A request of an external client on the host ended. One for several partitions has a fact for each.
    Outside(Box<OutsideCall>),
    /// An external client on the host got an assignment in its group, or left the group.
    Member(Box<Membership>),
    /// A known fault of Kafka struck. The note's kind is the fault's name.
    KafkaFault(Option<PartitionIndex>, Box<TextFact>),
    /// The host throttled the client with this `client.id` for exceeding a quota.
    Throttled(String, Box<TextFact>),
    /// A setting decided a branch or a wait at the host. A repeated note is kept once a second. Coordinators
    /// also note the timeouts that their clients gave them.
    Decided(Option<PartitionIndex>, Box<Decided>),
    /// Any other trace event.
    Traced(Option<PartitionIndex>, Box<TextFact>),
    /// A checker found a violation. These events have the order of the run record's violations.
    Violated(Option<PartitionIndex>, Option<Offset>, Box<TextFact>),
    /// A service's process got these tasks, in its own words, or lost all that it had.
    Tasks(Option<String>, Box<TextFact>),
    /// A worker or a leader on the host did something with records of a share group.
    Shared(PartitionIndex, Box<SharedRecords>),
}

/// Consecutive records of a share group, and what happened to them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedRecords {
    /// The `group.id`.
    pub group: String,
    /// The records.
    pub offsets: Offsets,
    /// What happened.
    pub deed: ShareDeed,
}

/// A step in the life of a share group's record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShareDeed {
    /// It reached a worker, with this delivery count.
    Delivered(i16),
    /// A worker's request to acknowledge it, which was sent at this time, ended.
    Acknowledged(Acknowledgement, Time, RequestOutcome),
    /// Its lock expired at the leader.
    Expired,
    /// It reached the delivery limit.
    Exhausted,
    /// The log's start moved past it.
    Skipped,
    /// The leader wrote it to this dead letter queue.
    DeadLetter(String),
    /// The leader gave up on its dead letter, for this reason.
    DeadLetterLost(String),
}

/// A worker's answer to a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Acknowledgement {
    /// The record was processed.
    Accept,
    /// It is to be delivered again.
    Release,
    /// It cannot be processed.
    Reject,
    /// Its lock is to start again.
    Renew,
}

/// The state of a host's process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProcessState {
    /// It has started.
    Started,
    /// It was killed.
    Killed,
    /// Its machine lost power.
    PoweredOff,
    /// It is frozen.
    Paused,
    /// It runs again after a pause.
    Resumed,
    /// It stopped on request.
    ShutDown,
    /// It stopped by itself or could not start, for this reason.
    Failed(String),
}

/// A partition's entry in the cluster metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    /// The leader, if there is one.
    pub leader: Option<HostIndex>,
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// All replicas.
    pub replicas: Vec<HostIndex>,
    /// The in-sync replicas.
    pub isr: Vec<HostIndex>,
    /// The eligible leader replicas (KIP-966).
    pub elr: Vec<HostIndex>,
}

/// The effective value of a config.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigSetting {
    /// The topic, or `None` for a broker config.
    pub topic: Option<String>,
    /// Kafka's name for the config.
    pub name: String,
    /// The value.
    pub value: String,
}

/// The recorded form of a [`Decision`](trial_node::Decision).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decided {
    /// The setting's name for `--set`.
    pub setting: String,
    /// The value in force.
    pub value: String,
    /// A value with which it would have gone the other way.
    pub other: String,
    /// The way it went.
    pub effect: DecisionEffect,
    /// The beginning of the wait, or the time of the branch.
    pub since: Time,
}

/// The offsets of a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Log {
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The last stable offset.
    pub last_stable: Offset,
    /// The recovery point, below which everything is flushed.
    pub flushed: Offset,
}

/// The removal of a log's tail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// The offsets that are gone.
    pub removed: Offsets,
    /// The recovery point before the cut.
    pub flushed: Offset,
    /// True if they were missing after a restart; false if the running broker truncated them.
    pub at_restart: bool,
}

/// A half-open range of offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Offsets {
    /// The first offset.
    pub first: Offset,
    /// The offset after the last one.
    pub end: Offset,
}

/// Identifies a batch across retries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct BatchId {
    /// The batch's checksum.
    pub crc: u32,
    /// The low bits of its largest timestamp, because checksums alone collide in a long run.
    pub timestamp: u32,
}

/// A batch in a leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Append {
    /// The batch.
    pub batch: BatchId,
    /// Its offsets.
    pub offsets: Offsets,
    /// The leader's epoch.
    pub epoch: LeaderEpoch,
    /// The batch's producer id, which is negative without idempotence.
    pub producer: ProducerId,
    /// Its part in a transaction.
    pub kind: BatchKind,
}

/// The part of a batch in a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BatchKind {
    /// Records outside any transaction.
    Plain,
    /// Records of a transaction.
    Transactional,
    /// The marker that ends a transaction in a partition.
    Marker,
}

/// A request of an external client. Such clients have no history, so their requests stand in for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutsideCall {
    /// The `client.id`.
    pub client: String,
    /// The request.
    pub request: SentRequest,
    /// Its purpose.
    pub intent: Intent,
    /// The way it ended.
    pub outcome: RequestOutcome,
}

/// The purpose of an [`OutsideCall`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Intent {
    /// It writes a batch.
    Write {
        /// The partition.
        partition: PartitionIndex,
        /// The batch.
        batch: BatchId,
        /// The number of its records.
        records: u32,
        /// The offset in the acknowledgement, or [`Offset::UNKNOWN`].
        offset: Offset,
    },
    /// It fetched records. The client may not have handed them to its application.
    Fetch {
        /// The partition.
        partition: PartitionIndex,
        /// The offsets in the response, from the one that was asked for.
        offsets: Offsets,
        /// True with `read_committed`. The client then drops the records of aborted transactions.
        committed_only: bool,
    },
    /// It commits an offset.
    Commit {
        /// The partition.
        partition: PartitionIndex,
        /// The group.
        group: String,
        /// The offset to be read next.
        offset: Offset,
        /// The transactional id, if the commit is part of a transaction.
        transaction: Option<String>,
    },
    /// It takes over a transactional id, which aborts that id's open transaction.
    Init {
        /// The transactional id.
        id: String,
        /// `transaction.timeout.ms`.
        timeout: Span,
    },
    /// It ends a transaction.
    End {
        /// The transactional id.
        id: String,
        /// False for an abort.
        commit: bool,
    },
}

/// An external client's place in a group, as it was last told.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// The group.
    pub group: String,
    /// The member id.
    pub member: String,
    /// Its partitions, or `None` once it is no member.
    pub partitions: Option<Vec<PartitionIndex>>,
}

/// A request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentRequest {
    /// Its number within the run.
    pub number: u32,
    /// The host that it goes to.
    pub to: HostIndex,
    /// Its API key.
    pub api: i16,
    /// The time at which it was sent.
    pub sent: Time,
}

/// The end of a request, as its sender saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RequestOutcome {
    /// The response arrived.
    Answered,
    /// The response had this error code for the batch.
    Refused(i16),
    /// The request expects no response (`acks=0`).
    OneWay,
    /// The connection broke.
    Disconnected,
    /// The sender closed the connection.
    Abandoned,
    /// The sender's process ended.
    SenderStopped,
}

/// One partition's part of a Produce request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The batch.
    pub batch: BatchId,
    /// The number of its records.
    pub records: u32,
    /// The broker that it went to.
    pub to: HostIndex,
    /// The time at which it was sent.
    pub sent: Time,
    /// The request's `acks`; −1 means all.
    pub acks: i16,
    /// True if the batch has a producer id.
    pub idempotent: bool,
    /// The way the attempt ended.
    pub outcome: RequestOutcome,
    /// The offset in the acknowledgement, or [`Offset::UNKNOWN`].
    pub offset: Offset,
}

/// Consecutive records of one of the scenario's producers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordRange {
    /// The producer's number.
    pub producer: u32,
    /// The first record's number.
    pub first: u64,
    /// The number of records.
    pub count: u32,
    /// The time for which the first record was scheduled.
    pub intended: Time,
}

/// A change in the partitions that a group member owns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ownership {
    /// It gained them.
    Assigned,
    /// It gave them up in a rebalance.
    Revoked,
    /// It learned that it had been removed from the group.
    Lost,
}

/// A group, as its coordinator has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    /// The `group.id`.
    pub name: String,
    /// The protocol of its members.
    pub protocol: Protocol,
    /// The generation or group epoch.
    pub epoch: i32,
    /// The number of members.
    pub members: usize,
    /// True during a rebalance.
    pub rebalancing: bool,
}

/// The kind of a [`Group`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Protocol {
    /// JoinGroup and SyncGroup.
    Classic,
    /// KIP-848.
    Consumer,
    /// KIP-932.
    Share,
    /// KIP-1071.
    Streams,
}

/// A transactional id, as its coordinator has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    /// The `transactional.id`.
    pub id: String,
    /// The producer's id and epoch.
    pub producer: (ProducerId, ProducerEpoch),
    /// Kafka's name for the state, such as `Ongoing`.
    pub state: String,
    /// The partitions of the open transaction; empty if there is none.
    pub partitions: Vec<PartitionIndex>,
}

/// A fact that is only kept as text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TextFact {
    /// Its kind, such as `isr-shrunk`.
    pub kind: String,
    /// The details.
    pub text: String,
}

impl Fact {
    /// The partition that the fact is about, if there is exactly one.
    pub fn partition(&self) -> Option<PartitionIndex> {
        match self {
            Fact::UncleanElection(partition, ..)
            | Fact::Assigned(partition, ..)
            | Fact::Deleted(partition)
            | Fact::Leads(partition, ..)
            | Fact::Log(partition, ..)
            | Fact::Cut(partition, ..)
            | Fact::Appended(partition, ..)
            | Fact::Produced(partition, ..)
            | Fact::Acked(partition, ..)
            | Fact::Copied(partition, ..)
            | Fact::Read(partition, ..)
            | Fact::Shared(partition, ..)
            | Fact::OffsetGone(partition, ..)
            | Fact::Committed(partition, ..) => Some(*partition),
            Fact::Failed(partition, ..)
            | Fact::KafkaFault(partition, ..)
            | Fact::Decided(partition, ..)
            | Fact::Traced(partition, ..)
            | Fact::Violated(partition, ..) => *partition,
            Fact::Outside(call) => call.intent.partition(),
            _ => None,
        }
    }

    /// Returns true for the steady flow of requests, records, commits and notes on settings.
    pub fn is_traffic(&self) -> bool {
        matches!(
            self,
            Fact::Busy(..)
                | Fact::Log(..)
                | Fact::Appended(..)
                | Fact::Sent(..)
                | Fact::Ended(..)
                | Fact::Produced(..)
                | Fact::Acked(..)
                | Fact::Failed(..)
                | Fact::Copied(..)
                | Fact::Read(..)
                | Fact::Shared(..)
                | Fact::Committed(..)
                | Fact::OffsetGone(..)
                | Fact::Transaction(..)
                | Fact::Outside(..)
                | Fact::Decided(..)
        )
    }
}

impl Intent {
    pub(crate) fn partition(&self) -> Option<PartitionIndex> {
        match self {
            Intent::Write { partition, .. }
            | Intent::Fetch { partition, .. }
            | Intent::Commit { partition, .. } => Some(*partition),
            Intent::Init { .. } | Intent::End { .. } => None,
        }
    }

    /// The transactional id that the request names, apart from a write's.
    pub(crate) fn transactional_id(&self) -> Option<&str> {
        match self {
            Intent::Init { id, .. } | Intent::End { id, .. } => Some(id),
            Intent::Commit { transaction, .. } => transaction.as_deref(),
            Intent::Write { .. } | Intent::Fetch { .. } => None,
        }
    }
}

impl ProcessState {
    /// Returns true if the process no longer exists.
    pub fn is_down(&self) -> bool {
        !matches!(self, ProcessState::Started | ProcessState::Paused | ProcessState::Resumed)
    }
}

impl Transaction {
    /// Returns the coordinator's decision, once there is one.
    pub(crate) fn is_committed(&self) -> Option<bool> {
        match self.state.as_str() {
            "PrepareCommit" | "CompleteCommit" => Some(true),
            "PrepareAbort" | "CompleteAbort" => Some(false),
            _ => None,
        }
    }
}

impl Offsets {
    pub(crate) fn contains(self, offset: Offset) -> bool {
        self.first <= offset && offset < self.end
    }

    pub(crate) fn count(self) -> u64 {
        self.end.0.abs_diff(self.first.0)
    }
}

impl RecordRange {
    /// The position of a record among these, if it is one of them.
    pub(crate) fn position(self, id: RecordId) -> Option<i64> {
        let position = id.sequence.checked_sub(self.first)?;
        (id.producer == self.producer && position < u64::from(self.count)).then_some(position as i64)
    }
}
