//! Bugs that Apache Kafka once had, which a special build puts back to test the checkers and the nemesis.
//! `docs/dev/testing.md` says how quickly each is found.
//!
//! Nodes branch on [`Behavior::has_bug`](crate::Behavior::has_bug). Unlike a [`KafkaFault`](crate::KafkaFault), a
//! bug never reports itself.

use std::str::FromStr;

use trial_text::dashed;

macro_rules! known_bugs {
    ($($area:literal { $(#[doc = $title:literal] $variant:ident = $name:literal, $source:literal;)* })*) => {
        /// A bug that has been fixed in Apache Kafka.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum KnownBug {
            $($(#[doc = $title] $variant,)*)*
        }

        impl KnownBug {
            /// All bugs, by area.
            pub const ALL: &[KnownBug] = &[$($(KnownBug::$variant,)*)*];

            /// The name used by `--bug` and in scenarios.
            pub fn name(self) -> &'static str {
                match self { $($(KnownBug::$variant => $name,)*)* }
            }

            /// The part of Kafka that had the bug.
            pub fn area(self) -> &'static str {
                match self { $($(KnownBug::$variant => $area,)*)* }
            }

            /// The issue or KIP that fixed it.
            pub fn source(self) -> &'static str {
                match self { $($(KnownBug::$variant => $source,)*)* }
            }

            /// A one-sentence description.
            pub fn title(self) -> &'static str {
                match self { $($(KnownBug::$variant => $title.trim_start(),)*)* }
            }
        }
    };
}

known_bugs! {
    "replication" {
        /// A follower truncates to its high watermark when the leader changes.
        TruncateToWatermark = "truncate-to-watermark", "KIP-101";
        /// A follower keeps records from an epoch that its leader never saw.
        UnknownEpochKept = "unknown-epoch-kept", "KAFKA-6361";
        /// A follower joins the ISR on reaching a new leader's stale high watermark.
        EarlyIsrJoin = "early-isr-join", "KAFKA-7128";
        /// The fetch offset of a diverged follower counts as replicated.
        DivergedFetchCounts = "diverged-fetch-counts", "KAFKA-13141";
        /// Truncating to the log end keeps an epoch without records.
        EmptyEpochKept = "empty-epoch-kept", "KAFKA-10706";
        /// A follower cannot start over in the middle of a batch.
        StartWithinBatch = "start-within-batch", "KAFKA-6975";
    }
    "quorum" {
        /// Voters do not flush the metadata log.
        UnflushedQuorum = "unflushed-quorum", "KAFKA-10533";
        /// A quorum leader that is cut off never resigns.
        LeaderNeverResigns = "leader-never-resigns", "KAFKA-15489";
        /// Of two brokers that are fenced together, one stays in the ISR.
        FencedTogether = "fenced-together", "KAFKA-13173";
        /// A fenced broker may join the ISR.
        FencedJoinsIsr = "fenced-joins-isr", "KAFKA-13916";
    }
    "transactions" {
        /// A leader does not ask the coordinator whether a write belongs to an open transaction.
        UnverifiedWrite = "unverified-write", "KAFKA-14561";
        /// A write is appended although its transaction ended after it was verified.
        StaleVerification = "stale-verification", "KAFKA-14884";
        /// A fetch that had to wait ignores `read_committed`.
        DelayedFetchIsolation = "delayed-fetch-isolation", "KAFKA-5355";
        /// A marker is not sent again after a storage error.
        MarkerNotRetried = "marker-not-retried", "KAFKA-9749";
        /// Aborting a transaction that timed out does not fence its producer.
        TimeoutKeepsEpoch = "timeout-keeps-epoch", "KAFKA-6119";
    }
    "groups" {
        /// A partition's new owner does not wait for offsets in an open transaction.
        UnstableOffsets = "unstable-offsets", "KAFKA-9346";
        /// A former member may commit offsets in a transaction.
        ZombieCommit = "zombie-commit", "KAFKA-9365";
        /// A new group coordinator knows only the first buffer of its log.
        PartialLoad = "partial-load", "KAFKA-5600";
    }
    "share groups" {
        /// No share coordinator is found for a group with a colon in its id.
        ColonInGroupId = "colon-in-group-id", "KAFKA-20183";
        /// Records stay acquired for good if their lock expires during a state write that fails.
        LockOutlivesRollback = "lock-outlives-rollback", "KAFKA-19476";
        /// A new leader never delivers the records that its predecessor had locked below finished ones.
        UnstoredRecordsSkipped = "unstored-records-skipped", "KAFKA-18494";
    }
    "cleaning" {
        /// The cleaner takes a marker for obsolete if its records are in an earlier segment.
        MarkerCleanedEarly = "marker-cleaned-early", "KAFKA-8351";
        /// Records above the high watermark replace committed ones.
        CleanPastWatermark = "clean-past-watermark", "KAFKA-13194";
        /// The cleaner removes the batch with a producer's last sequence.
        LastSequenceCleaned = "last-sequence-cleaned", "KAFKA-5490";
        /// Aborted records replace committed ones.
        AbortedOverwrites = "aborted-overwrites", "KAFKA-5196";
    }
    "recovery" {
        /// Logs are recovered after a clean shutdown instead of after a crash.
        RecoveryReversed = "recovery-reversed", "KAFKA-673";
        /// A metadata snapshot gets its final name before it is flushed.
        UnflushedSnapshot = "unflushed-snapshot", "KAFKA-15312";
        /// A quorum leader that restarts forgets its vote.
        VoteForgotten = "vote-forgotten", "KAFKA-10661";
    }
}

impl KnownBug {
    /// True in a build that can put bugs back. In any other, their branches are compiled out.
    pub const ARE_BUILT_IN: bool = cfg!(feature = "known-bugs");
}

/// The reason that a bug cannot be put back.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BugError {
    /// This is an ordinary build.
    #[error("this build cannot put bugs back; make one with `cargo build --release --features known-bugs`")]
    NotBuiltIn,
    /// No bug has this name.
    #[error("{0:?} is not a bug that Trial can put back; see `trial list --fixed-bugs`")]
    Unknown(String),
}

/// Accepts a bug's name or source, in any letter case and with any separator.
impl FromStr for KnownBug {
    type Err = BugError;

    fn from_str(text: &str) -> Result<KnownBug, BugError> {
        if !KnownBug::ARE_BUILT_IN {
            return Err(BugError::NotBuiltIn);
        }
        let name = dashed(text);
        let is_named = |bug: &KnownBug| bug.name() == name || bug.source().eq_ignore_ascii_case(&name);
        KnownBug::ALL.iter().copied().find(is_named).ok_or_else(|| BugError::Unknown(text.to_owned()))
    }
}
