//! The known faults of Apache Kafka that Trial reproduces. `docs/found-in-kafka.md` describes them.
//!
//! Each fault has one branch on [`Behavior::has`](crate::Behavior::has), and a node reports it with
//! [`KafkaFault::met`] when it strikes.

use std::str::FromStr;

use trial_text::{dashed, nearest};
use trial_wire::KafkaVersion;

use crate::Property::{self, *};
use crate::{TopicPartition, TraceEvent};

/// The properties that can fail once a partition has lost committed records.
pub const LOSS: &[Property] = &[
    LostWrite,
    UnseenAfterHeal,
    Duplicate,
    TwoValuesAtOneOffset,
    ProducerOrder,
    ConsumerSkip,
    ConsumerBackwards,
    AckedOffset,
    RefusedRead,
    AbortedRead,
    ReadBeforeCommit,
    TornTransaction,
    WriteReadCycle,
    ExactlyOnce,
    Conservation,
    OneOwner,
    StaleCommit,
    GroupPosition,
    ShareSkip,
    ShareOutcome,
    ShareDeadLetter,
    ShareRedelivery,
    ShareOneHolder,
    LeaderCompleteness,
    LogMatching,
    IsrAdmission,
    IsrCompleteness,
    ElrCompleteness,
    CommittedRegression,
    CommittedKept,
    SafeCompaction,
    ProducerSequence,
    TransactionRegistered,
    TransactionMarker,
    OffsetLookup,
    UnwarrantedDeletion,
    Liveness,
];
/// The properties that can fail when a broker does not recognize a retried batch.
const DUPLICATES: &[Property] =
    &[Duplicate, AckedOffset, ProducerOrder, ProducerSequence, ExactlyOnce, Conservation];
/// The properties that can fail when a member commits for a partition that it no longer owns.
const STALE_COMMIT: &[Property] = &[ExactlyOnce, StaleCommit, GroupPosition];
/// The properties that can fail when part of the cluster never recovers.
const OUTAGE: &[Property] = &[Liveness, UnseenAfterHeal, ExactlyOnce, Conservation];

/// The state of a fault in one version of Kafka.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// A real cluster showed it.
    There,
    /// A new cluster cannot meet it, for the given reason.
    Dormant(&'static str),
    /// Kafka has fixed it, or did not have it yet.
    Gone,
}

impl Presence {
    /// Returns true if a new cluster can meet the fault.
    pub fn can_strike(self) -> bool {
        self == Presence::There
    }
}

macro_rules! kafka_faults {
    ($(#[doc = $title:literal] $variant:ident = $number:literal, $name:literal, breaks: $breaks:expr;)*) => {
        /// A known fault of Apache Kafka. The discriminant is its number in the manual.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum KafkaFault {
            $(#[doc = $title] $variant = $number,)*
        }

        impl KafkaFault {
            /// All faults, by number.
            pub const ALL: &[KafkaFault] = &[$(KafkaFault::$variant,)*];

            /// The name used in scenarios and reports.
            pub fn name(self) -> &'static str {
                match self { $(KafkaFault::$variant => $name,)* }
            }

            /// A one-sentence description.
            pub fn title(self) -> &'static str {
                match self { $(KafkaFault::$variant => $title.trim_start(),)* }
            }

            /// The properties that the fault can violate.
            pub fn breaks(self) -> &'static [Property] {
                match self { $(KafkaFault::$variant => $breaks,)* }
            }
        }
    };
}

kafka_faults! {
    /// Replacing one disk can wipe a topic that has an intact replica.
    EmptyReplicaElected = 1, "empty-replica-elected", breaks: LOSS;

    /// An unmounted disk wipes the healthy replicas on other brokers.
    UnmountedDisk = 2, "unmounted-disk", breaks: LOSS;

    /// One broker's wrong clock empties topics on all brokers.
    ClockAhead = 3, "clock-ahead", breaks: LOSS;

    /// Raising `min.insync.replicas` at the wrong moment loses acknowledged records.
    MinIsrRaised = 4, "min-isr-raised", breaks: LOSS;

    /// An abandoned delete request removes a re-created topic.
    LateDelete = 7, "late-delete", breaks: &[LostWrite];

    /// Running consumers skip the first records of a re-created topic.
    RecreatedTopic = 8, "recreated-topic", breaks: &[ConsumerSkip, UnseenAfterHeal];

    /// A producer that starts at the wrong moment drops its first records.
    FirstBatchOvertaken = 10, "first-batch-overtaken", breaks: DUPLICATES;

    /// A broker whose clock is an hour slow rejects all records.
    ClockBehind = 11, "clock-behind", breaks: &[];

    /// Deleted records come back after a crash.
    DeletedRecordsReturn = 12, "deleted-records-return", breaks: &[];

    /// A zombie breaks exactly-once with the new group protocol.
    ZombieRejoins = 13, "zombie-rejoins", breaks: STALE_COMMIT;

    /// Starting a second member duplicates the first one's work.
    BackgroundRevocation = 14, "background-revocation", breaks: STALE_COMMIT;

    /// A late marker aborts part of a committed transaction.
    LateMarker = 15, "late-marker", breaks: &[
        TransactionMarker, TornTransaction, AbortedRead, ReadBeforeCommit, WriteReadCycle,
        LostWrite, UnseenAfterHeal, ConsumerSkip, GroupPosition, ExactlyOnce, Conservation,
    ];

    /// A clean restart can duplicate an idempotent producer's records.
    RestartDuplicates = 16, "restart-duplicates", breaks: DUPLICATES;

    /// Producing old timestamps defeats idempotence.
    ProducerForgotten = 17, "producer-forgotten", breaks: DUPLICATES;

    /// A fenced member can rewind its group with the new protocol.
    FencedCommit = 18, "fenced-commit", breaks: STALE_COMMIT;

    /// A broker that restarts twice in quick succession may never serve again.
    LateRegistration = 19, "late-registration", breaks: OUTAGE;

    /// One unlucky transaction permanently stops others from timing out.
    LastEpoch = 20, "last-epoch", breaks: OUTAGE;

    /// A briefly wrong topic config blocks transactions until a broker restart.
    MarkerDropped = 21, "marker-dropped", breaks: OUTAGE;

    /// Lowering `min.insync.replicas` during an outage makes it permanent.
    ElrCleared = 23, "elr-cleared", breaks: OUTAGE;

    /// Deleting a topic can stall all transactions for 30 seconds.
    MarkerUnanswered = 24, "marker-unanswered", breaks: &[];

    /// Adding partitions to `__transaction_state` breaks coordinator failover.
    TransactionLogExpanded = 25, "transaction-log-expanded", breaks: OUTAGE;

    /// One follower's failed disk stalls writes for 30 seconds.
    FailedDiskStall = 26, "failed-disk-stall", breaks: &[];

    /// Lowering `segment.bytes` can stop replication.
    SmallSegments = 27, "small-segments", breaks: OUTAGE;

    /// One lagging broker blocks every other broker's shutdown for five minutes.
    ShutdownBlocked = 28, "shutdown-blocked", breaks: &[];

    /// `kafka-cluster unregister` takes a running broker out of service.
    UnregisteredAlive = 29, "unregistered-alive", breaks: OUTAGE;

    /// Consumers stall for five minutes when their coordinator's machine disappears.
    SilentCoordinator = 30, "silent-coordinator", breaks: &[];

    /// A dead producer fences its successor.
    LateInit = 31, "late-init", breaks: &[];

    /// A dead static member fences its successor.
    LateJoin = 32, "late-join", breaks: &[];

    /// A static member fences itself with the new group protocol.
    StaticSelfFence = 33, "static-self-fence", breaks: &[];

    /// A pause during group protocol migration kills a consumer.
    MigrationPause = 34, "migration-pause", breaks: &[];

    /// A cancelled reassignment leaves extra replicas.
    CancelledMove = 35, "cancelled-move", breaks: &[Liveness];

    /// A partition that was moved gets no leader after its broker crashes.
    MovedReplicaStaysEligible = 37, "moved-replica-stays-eligible", breaks: OUTAGE;

    /// A coordinator change after a protocol downgrade leaves partitions unread.
    DowngradeForgetsPartitions = 38, "downgrade-forgets-partitions", breaks: &[Liveness, UnseenAfterHeal];

    /// Starting consumers of both group protocols together kills the upgraded ones.
    EarlyUpgradeKillsConsumer = 39, "early-upgrade-kills-consumer", breaks: &[Liveness, UnseenAfterHeal];

    /// A changed reassignment deletes a replica that it was told to keep.
    ReassignmentDropsKeptReplica = 40, "reassignment-drops-kept-replica", breaks: &[Liveness];

    /// Compaction lets a retry bring back a key's old value.
    CompactionDuplicates = 41, "compaction-duplicates", breaks: DUPLICATES;

    /// A leader change lets an idempotent producer exceed five batches in flight.
    SixthBatch = 42, "sixth-batch", breaks: DUPLICATES;

    /// A static member that restarts when a rebalance is due leaves partitions unread.
    RestartSkipsRebalance = 43, "restart-skips-rebalance", breaks: &[UnseenAfterHeal];

    /// One large aborted transaction stops a share group.
    AbortedRecordsStall = 44, "aborted-records-stall", breaks: &[Liveness];

    /// A new share group skips the records that arrive while its consumers restart.
    LatestNotStored = 45, "latest-not-stored", breaks: &[ShareSkip, ShareOutcome, Liveness];

    /// A quota makes a share group drop records that it never delivered.
    ThrottledRecordsDropped = 46, "throttled-records-dropped", breaks: &[ShareSkip, ShareOutcome, Liveness];

    /// One lost heartbeat response leaves the tasks of a streams group without a thread.
    LostTaskAssignment = 48, "lost-task-assignment", breaks: OUTAGE;

    /// A streams group kills an application that has an endpoint instead of telling it what is wrong.
    EndpointHidesStatus = 50, "endpoint-hides-status", breaks: &[];

    /// A coordinator change makes a new share group read its topics from the start.
    LatestReadsAll = 51, "latest-reads-all", breaks: &[];

    /// A share group stops for good in a partition after its leader has died.
    FilledHoleStall = 52, "filled-hole-stall", breaks: &[Liveness];

    /// Deleting records while a replica is away can leave it with a transaction that never ends.
    DivergenceDeleted = 53, "divergence-deleted", breaks: &[
        Liveness, UnseenAfterHeal, ExactlyOnce, Conservation,
        LeaderCompleteness, LogMatching, LastStableOffset, ProducerSequence, TwoValuesAtOneOffset,
    ];
}

impl KafkaFault {
    /// The fault's state in a version of Kafka, as `scripts/real/found-in-kafka` found it.
    /// `scripts/check/faults-by-version` fails if this claims a fault for a version in which nobody saw it.
    #[inline]
    pub fn presence(self, kafka: KafkaVersion) -> Presence {
        use KafkaFault::*;
        use KafkaVersion::*;

        match (self, kafka) {
            (MinIsrRaised | ElrCleared | MovedReplicaStaysEligible, V3_9 | V4_0) => {
                Presence::Dormant("eligible leader replicas are off")
            }
            (
                ZombieRejoins
                | BackgroundRevocation
                | FencedCommit
                | StaticSelfFence
                | MigrationPause
                | DowngradeForgetsPartitions
                | EarlyUpgradeKillsConsumer,
                V3_9,
            ) => Presence::Dormant("the new group protocol is off"),
            (LastEpoch, V3_9) => Presence::Dormant("transactions are at version 0"),
            (ClockBehind, V3_9) => Presence::Dormant("timestamps may lie any time ahead"),
            (BackgroundRevocation | LateMarker, V4_2 | V4_3 | V4_4) | (LastEpoch, V4_3 | V4_4) => {
                Presence::Gone
            }
            (LatestReadsAll, V3_9 | V4_0 | V4_1) => Presence::Dormant("there are no share groups"),
            (LatestReadsAll, V4_2 | V4_3) => Presence::Gone,
            (
                AbortedRecordsStall | LatestNotStored | ThrottledRecordsDropped | FilledHoleStall,
                V3_9 | V4_0 | V4_1,
            ) => Presence::Dormant("there are no share groups"),
            (LostTaskAssignment | EndpointHidesStatus, V3_9 | V4_0 | V4_1) => {
                Presence::Dormant("there are no streams groups")
            }
            _ => Presence::There,
        }
    }

    /// The versions in which a new cluster can meet the fault, oldest first.
    pub fn versions(self) -> impl DoubleEndedIterator<Item = KafkaVersion> {
        KafkaVersion::ALL.into_iter().filter(move |kafka| self.presence(*kafka).can_strike())
    }

    /// Returns the trace event that reports this fault. Pass `tp` if the harm starts in one partition.
    pub fn met(self, tp: Option<TopicPartition>, what: impl Into<String>) -> TraceEvent {
        TraceEvent::KafkaFault { fault: self, tp, what: what.into() }
    }
}

/// A name that is not one of [`KafkaFault::ALL`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{name:?} is not a bug that Trial reproduces (see `trial list --kafka-bugs`){}",
    nearest.map_or(String::new(), |near| format!("; did you mean {near:?}?"))
)]
pub struct UnknownKafkaFault {
    name: String,
    nearest: Option<&'static str>,
}

/// Accepts a fault's number, its name or its scenario's name, in any letter case and with any separator.
impl FromStr for KafkaFault {
    type Err = UnknownKafkaFault;

    fn from_str(text: &str) -> Result<KafkaFault, UnknownKafkaFault> {
        let name = dashed(text);
        let name = name.trim_start_matches("kafka-");
        let all = || KafkaFault::ALL.iter().copied();
        all().find(|fault| fault.name() == name || name.parse() == Ok(*fault as u8)).ok_or_else(|| {
            UnknownKafkaFault { name: text.to_owned(), nearest: nearest(name, all().map(KafkaFault::name)) }
        })
    }
}
