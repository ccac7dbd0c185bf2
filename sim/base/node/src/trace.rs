//! Trace events, which appear in the report's timeline and in the lines leading up to a violation.
//!
//! To add a trace event, add a variant to `TraceEvent`. The compiler asks for its name and its text.

mod kind;
mod share;

use std::fmt;

use trial_wire::{StrBytes, TopicName};

use crate::KafkaFault;
use crate::id::{Endpoint, LeaderEpoch, NodeId, Offset, ProducerEpoch, ProducerId, TopicPartition};
pub use share::{ShareChange, ShareEvent};

/// A notable event at a node. Deliberately rare: none is emitted per record or per request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceEvent {
    /// A broker rebuilt its state from disk and is about to register.
    BrokerStarted,
    /// A broker began to load its logs, where that takes time.
    LoadingLogs {
        /// The time that it needs.
        takes: crate::Span,
        /// True if it has to recover them from an unclean stop.
        unclean: bool,
    },
    /// A broker learned that the controller has unfenced it, and starts serving.
    BrokerUnfenced,
    /// A broker learned that the controller has fenced it.
    BrokerFenced,
    /// A broker began its controlled shutdown.
    ShutdownStarted,
    /// A node became a prospective (KIP-996) or a candidate in the quorum.
    QuorumElectionStarted {
        /// The current epoch for a pre-vote, otherwise the new epoch.
        epoch: LeaderEpoch,
        /// True for a pre-vote.
        pre_vote: bool,
    },
    /// A node became the quorum's leader.
    QuorumLeaderElected {
        /// The new epoch.
        epoch: LeaderEpoch,
    },
    /// A node follows a quorum leader.
    QuorumLeaderFollowed {
        /// The epoch.
        epoch: LeaderEpoch,
        /// The leader.
        leader: NodeId,
    },
    /// A quorum leader resigned, on request or because it lost contact with the majority.
    QuorumLeaderResigned {
        /// The epoch that it led.
        epoch: LeaderEpoch,
    },
    /// The quorum's leader has caught up with its own log and acts as the active controller.
    ControllerActivated {
        /// The controller's epoch.
        epoch: LeaderEpoch,
    },
    /// The active controller fenced a broker.
    ControllerFencedBroker {
        /// The broker.
        broker: NodeId,
    },
    /// The active controller unfenced a broker.
    ControllerUnfencedBroker {
        /// The broker.
        broker: NodeId,
    },
    /// The active controller chose a partition's leader.
    LeaderElected {
        /// The partition.
        tp: TopicPartition,
        /// The leader; [`NodeId::NONE`] if there is none.
        leader: NodeId,
        /// The new leader epoch.
        leader_epoch: LeaderEpoch,
        /// True if the leader came from outside the ISR, so committed records may be lost.
        unclean: bool,
    },
    /// A broker began to lead a partition.
    PartitionLeader {
        /// The partition.
        tp: TopicPartition,
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
        /// The log end offset at that time.
        log_end_offset: Offset,
    },
    /// A broker began to follow a partition's leader.
    PartitionFollower {
        /// The partition.
        tp: TopicPartition,
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
        /// The leader; [`NodeId::NONE`] if there is none.
        leader: NodeId,
    },
    /// A leader learned that the controller accepted its smaller ISR.
    IsrShrunk {
        /// The partition.
        tp: TopicPartition,
        /// The new ISR.
        isr: Vec<NodeId>,
    },
    /// A leader learned that the controller accepted its larger ISR.
    IsrExpanded {
        /// The partition.
        tp: TopicPartition,
        /// The new ISR.
        isr: Vec<NodeId>,
    },
    /// The active controller started a partition reassignment (KIP-455) or changed its target.
    ReassignmentStarted {
        /// The partition.
        tp: TopicPartition,
        /// All replicas during the reassignment.
        replicas: Vec<NodeId>,
        /// The replicas being added.
        adding: Vec<NodeId>,
        /// The replicas to remove once the others are in sync.
        removing: Vec<NodeId>,
    },
    /// A partition reassignment completed.
    ReassignmentCompleted {
        /// The partition.
        tp: TopicPartition,
        /// The new replicas.
        replicas: Vec<NodeId>,
    },
    /// The active controller cancelled a reassignment.
    ReassignmentCancelled {
        /// The partition.
        tp: TopicPartition,
        /// The restored replicas.
        replicas: Vec<NodeId>,
    },
    /// A leader redirected a consumer to a replica in the consumer's rack (KIP-392).
    ReadReplicaChosen {
        /// The partition.
        tp: TopicPartition,
        /// The replica.
        replica: NodeId,
    },
    /// A replica truncated its log because it had diverged from the leader's.
    LogTruncated {
        /// The partition.
        tp: TopicPartition,
        /// The old log end offset.
        from: Offset,
        /// The new log end offset.
        to: Offset,
    },
    /// A leader advanced its log start offset because of DeleteRecords or retention.
    LogStartAdvanced {
        /// The partition.
        tp: TopicPartition,
        /// The old log start offset.
        from: Offset,
        /// The new log start offset.
        to: Offset,
    },
    /// A leader copied a segment to the object store (KIP-405).
    SegmentUploaded {
        /// The partition.
        tp: TopicPartition,
        /// The segment's base offset.
        from: Offset,
        /// The offset after its last record.
        to: Offset,
    },
    /// A leader could not copy a segment, and will try again under a new id.
    UploadFailed {
        /// The partition.
        tp: TopicPartition,
        /// The segment's base offset.
        from: Offset,
    },
    /// A leader dropped local segments that the object store has.
    LocalStartAdvanced {
        /// The partition.
        tp: TopicPartition,
        /// The old local log start offset.
        from: Offset,
        /// The new local log start offset.
        to: Offset,
    },
    /// A leader deleted a segment from the object store.
    RemoteSegmentDeleted {
        /// The partition.
        tp: TopicPartition,
        /// The segment's base offset.
        from: Offset,
        /// The offset after its last record.
        to: Offset,
    },
    /// A follower skipped the records that its leader has only in the object store.
    FollowerStartedFromStore {
        /// The partition.
        tp: TopicPartition,
        /// The old log end offset.
        from: Offset,
        /// The offset at which its log now starts.
        to: Offset,
    },
    /// A replica compacted its log.
    LogCompacted {
        /// The partition.
        tp: TopicPartition,
        /// The size of the cleaned range before compaction, in bytes.
        before: u64,
        /// The size after compaction, in bytes.
        after: u64,
    },
    /// A replica failed to compact its log and will not retry until the broker restarts.
    LogUncleanable {
        /// The partition.
        tp: TopicPartition,
        /// A description of the error.
        what: String,
    },
    /// A broker loaded a coordinator from a non-empty log and starts serving its groups or transactional ids.
    CoordinatorLoaded {
        /// The partition of `__consumer_offsets` or `__transaction_state`.
        tp: TopicPartition,
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
        /// The log end offset.
        applied: Offset,
    },
    /// A group has begun a new generation (classic protocol).
    GroupRebalanced {
        /// The group.
        group: StrBytes,
        /// The generation.
        generation: i32,
        /// The number of members.
        members: usize,
    },
    /// A non-empty classic group was upgraded to the KIP-848 protocol.
    GroupUpgraded {
        /// The group.
        group: StrBytes,
    },
    /// A non-empty KIP-848 group was downgraded to the classic protocol.
    GroupDowngraded {
        /// The group.
        group: StrBytes,
    },
    /// A partition leader reports on a share group.
    Share(Box<ShareEvent>),
    /// A coordinator is aborting a transaction that timed out.
    TransactionTimedOut {
        /// The transactional id.
        transactional_id: StrBytes,
        /// The producer id.
        producer_id: ProducerId,
        /// The producer's epoch.
        producer_epoch: ProducerEpoch,
    },
    /// A coordinator fenced a producer because a newer one took over its transactional id.
    ProducerFenced {
        /// The transactional id.
        transactional_id: StrBytes,
        /// The fenced producer.
        producer_id: ProducerId,
        /// The producer's epoch.
        producer_epoch: ProducerEpoch,
    },
    /// A topic was created.
    TopicCreated {
        /// The topic's name.
        topic: TopicName,
    },
    /// A topic was deleted.
    TopicDeleted {
        /// The topic's name.
        topic: TopicName,
    },
    /// Recovery found something to repair on disk.
    Recovered {
        /// The file or folder.
        path: String,
        /// A description of the repair.
        what: String,
    },
    /// A broker has stopped using one of its log directories.
    LogDirOffline {
        /// The directory's path on the node's disk, with a leading slash.
        directory: String,
        /// True if its device ran out of space.
        is_full: bool,
        /// A description of the error.
        what: String,
    },
    /// A broker throttled a client that exceeded its quota.
    ClientThrottled {
        /// The client's id.
        client_id: StrBytes,
        /// The throttle time in milliseconds.
        ms: u64,
    },
    /// A node ran into a known fault of Apache Kafka. This is a diagnosis, so it is not hashed.
    KafkaFault {
        /// The fault.
        fault: KafkaFault,
        /// The partition in which the harm starts, if there is just one.
        tp: Option<TopicPartition>,
        /// The facts, in one sentence.
        what: String,
    },
    /// An instance of a stream program got other tasks than it had.
    TasksAssigned {
        /// The application with its active and standby tasks.
        what: String,
    },
    /// An active task has rebuilt its stores from their changelogs.
    TaskRestored {
        /// The task, the number of records and the time taken.
        what: String,
    },
    /// An instance of a stream program dropped its active tasks without committing.
    TasksLost {
        /// The tasks and the reason.
        what: String,
    },
    /// A client gave up on a connection or a request.
    ClientError {
        /// A description of the error.
        what: String,
    },
    /// A client closed a connection because a response was overdue. It counts as a `client-error`.
    RequestTimedOut {
        /// The client's `client.id`.
        client_id: StrBytes,
        /// The address that did not answer.
        endpoint: Endpoint,
    },
    /// A workload replaced its producer after a fatal error. It counts as a `client-error`.
    ProducerReplaced {
        /// The producer's number.
        producer: u32,
        /// Kafka's name for the error.
        error: &'static str,
    },
    /// An admin step of the operator was refused or timed out. It counts as a `client-error`.
    AdminStepFailed {
        /// The cluster's answer, or the reason why none came.
        why: String,
    },
}

impl TraceEvent {
    /// The affected partition, for events about leadership, replicas or logs.
    pub fn of_partition(&self) -> Option<&TopicPartition> {
        match self {
            TraceEvent::LeaderElected { tp, .. }
            | TraceEvent::PartitionLeader { tp, .. }
            | TraceEvent::PartitionFollower { tp, .. }
            | TraceEvent::IsrShrunk { tp, .. }
            | TraceEvent::IsrExpanded { tp, .. }
            | TraceEvent::ReassignmentStarted { tp, .. }
            | TraceEvent::ReassignmentCompleted { tp, .. }
            | TraceEvent::ReassignmentCancelled { tp, .. }
            | TraceEvent::ReadReplicaChosen { tp, .. }
            | TraceEvent::LogTruncated { tp, .. }
            | TraceEvent::LogStartAdvanced { tp, .. }
            | TraceEvent::SegmentUploaded { tp, .. }
            | TraceEvent::UploadFailed { tp, .. }
            | TraceEvent::LocalStartAdvanced { tp, .. }
            | TraceEvent::RemoteSegmentDeleted { tp, .. }
            | TraceEvent::FollowerStartedFromStore { tp, .. }
            | TraceEvent::LogCompacted { tp, .. }
            | TraceEvent::LogUncleanable { tp, .. } => Some(tp),
            _ => None,
        }
    }

    /// Describes the error, if this is a `client-error`.
    pub fn client_error(&self) -> Option<String> {
        match self {
            TraceEvent::ClientError { what } => Some(what.clone()),
            TraceEvent::RequestTimedOut { client_id, endpoint } => {
                Some(format!("{}: {endpoint}: no response within request.timeout.ms", client_id.as_str()))
            }
            TraceEvent::AdminStepFailed { why } => Some(format!("what the operator asked for: {why}")),
            TraceEvent::ProducerReplaced { producer, error } => {
                Some(format!("producer {producer}: starts again: {error}"))
            }
            _ => None,
        }
    }
}

fn node_list(f: &mut fmt::Formatter<'_>, nodes: &[NodeId]) -> fmt::Result {
    for (i, id) in nodes.iter().enumerate() {
        write!(f, "{}{id}", if i == 0 { "" } else { "," })?;
    }
    Ok(())
}

impl fmt::Display for TraceEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind())?;
        match self {
            TraceEvent::BrokerStarted
            | TraceEvent::BrokerUnfenced
            | TraceEvent::BrokerFenced
            | TraceEvent::ShutdownStarted => Ok(()),
            TraceEvent::LoadingLogs { takes, .. } => write!(f, " takes={takes}"),
            TraceEvent::QuorumElectionStarted { epoch, pre_vote } => {
                write!(f, " epoch={epoch} pre_vote={pre_vote}")
            }
            TraceEvent::QuorumLeaderElected { epoch }
            | TraceEvent::QuorumLeaderResigned { epoch }
            | TraceEvent::ControllerActivated { epoch } => write!(f, " epoch={epoch}"),
            TraceEvent::QuorumLeaderFollowed { epoch, leader } => write!(f, " epoch={epoch} leader={leader}"),
            TraceEvent::ControllerFencedBroker { broker }
            | TraceEvent::ControllerUnfencedBroker { broker } => {
                write!(f, " broker={broker}")
            }
            TraceEvent::LeaderElected { tp, leader, leader_epoch, .. } => {
                write!(f, " {tp} leader={leader} leader_epoch={leader_epoch}")
            }
            TraceEvent::PartitionLeader { tp, leader_epoch, log_end_offset } => {
                write!(f, " {tp} leader_epoch={leader_epoch} log_end_offset={log_end_offset}")
            }
            TraceEvent::PartitionFollower { tp, leader_epoch, leader } => {
                write!(f, " {tp} leader_epoch={leader_epoch} leader={leader}")
            }
            TraceEvent::IsrShrunk { tp, isr } | TraceEvent::IsrExpanded { tp, isr } => {
                write!(f, " {tp} isr=")?;
                node_list(f, isr)
            }
            TraceEvent::ReassignmentStarted { tp, replicas, adding, removing } => {
                write!(f, " {tp}")?;
                for (name, nodes) in [("replicas", replicas), ("adding", adding), ("removing", removing)] {
                    write!(f, " {name}=")?;
                    node_list(f, nodes)?;
                }
                Ok(())
            }
            TraceEvent::ReassignmentCompleted { tp, replicas }
            | TraceEvent::ReassignmentCancelled { tp, replicas } => {
                write!(f, " {tp} replicas=")?;
                node_list(f, replicas)
            }
            TraceEvent::ReadReplicaChosen { tp, replica } => write!(f, " {tp} replica={replica}"),
            TraceEvent::LogTruncated { tp, from, to }
            | TraceEvent::LogStartAdvanced { tp, from, to }
            | TraceEvent::SegmentUploaded { tp, from, to }
            | TraceEvent::LocalStartAdvanced { tp, from, to }
            | TraceEvent::RemoteSegmentDeleted { tp, from, to }
            | TraceEvent::FollowerStartedFromStore { tp, from, to } => {
                write!(f, " {tp} from={from} to={to}")
            }
            TraceEvent::UploadFailed { tp, from } => write!(f, " {tp} from={from}"),
            TraceEvent::LogCompacted { tp, before, after } => {
                write!(f, " {tp} before={before} after={after}")
            }
            TraceEvent::LogUncleanable { tp, what } => write!(f, " {tp} {what}"),
            TraceEvent::CoordinatorLoaded { tp, leader_epoch, applied } => {
                write!(f, " {tp} leader_epoch={leader_epoch} applied={applied}")
            }
            TraceEvent::GroupRebalanced { group, generation, members } => {
                write!(f, " {} generation={generation} members={members}", group.as_str())
            }
            TraceEvent::GroupUpgraded { group } | TraceEvent::GroupDowngraded { group } => {
                write!(f, " {}", group.as_str())
            }
            TraceEvent::Share(event) => write!(f, " {event}"),
            TraceEvent::TransactionTimedOut { transactional_id, producer_id, producer_epoch }
            | TraceEvent::ProducerFenced { transactional_id, producer_id, producer_epoch } => {
                let id = transactional_id.as_str();
                write!(f, " {id} producer_id={producer_id} producer_epoch={producer_epoch}")
            }
            TraceEvent::TopicCreated { topic } | TraceEvent::TopicDeleted { topic } => {
                write!(f, " {}", topic.as_str())
            }
            TraceEvent::Recovered { path, what } => write!(f, " {path}: {what}"),
            TraceEvent::LogDirOffline { directory, what, .. } => write!(f, " {directory}: {what}"),
            TraceEvent::ClientThrottled { client_id, ms } => {
                write!(f, " client_id={} ms={ms}", client_id.as_str())
            }
            TraceEvent::KafkaFault { fault, what, .. } => write!(f, " {}: {what}", fault.name()),
            TraceEvent::TasksAssigned { what }
            | TraceEvent::TaskRestored { what }
            | TraceEvent::TasksLost { what } => write!(f, " {what}"),
            TraceEvent::ClientError { .. }
            | TraceEvent::RequestTimedOut { .. }
            | TraceEvent::AdminStepFailed { .. }
            | TraceEvent::ProducerReplaced { .. } => {
                write!(f, " {}", self.client_error().unwrap_or_default())
            }
        }
    }
}
