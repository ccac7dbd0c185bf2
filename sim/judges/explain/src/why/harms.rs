//! Says in plain words what a violation of each property means.

use trial_reports::ViolationRecord;

/// The harm behind each property, starting with those that clients feel most.
const HARMS: &[(&str, &str)] = &[
    ("lost-write", "an acknowledged record was lost"),
    ("torn-transaction", "only a part of a transaction became visible"),
    ("duplicate", "an idempotent producer's record was written twice"),
    ("exactly-once", "a pipeline's output did not match its input"),
    ("aborted-read", "a read_committed consumer read an aborted record"),
    ("read-before-commit", "a read_committed consumer read a record before its commit"),
    ("refused-read", "a consumer read a record whose send had failed"),
    ("consumer-skip", "a consumer skipped records"),
    ("consumer-backwards", "a consumer went backwards in a partition"),
    ("producer-order", "an idempotent producer's records were read out of order"),
    ("two-values-at-one-offset", "consumers read two different records at one offset"),
    ("acked-offset", "a record was read at another offset than was acknowledged"),
    ("write-read-cycle", "transactions read each other's writes"),
    ("conservation", "the bank's accounts could not be balanced"),
    ("group-position", "a partition's new owner resumed at the wrong offset"),
    ("stale-commit", "a member committed an offset for a partition that it no longer owned"),
    ("one-owner", "two members of a group owned the same partition"),
    ("above-high-watermark", "a consumer read a record above the high watermark"),
    ("served-checksum", "a broker served a corrupt batch"),
    ("unwarranted-deletion", "a broker deleted records that it had to keep"),
    ("query-result", "a query's result did not match its input"),
    ("final-window", "a window got a second final result"),
    ("store-changelog", "a query's store differed from its changelog"),
    ("standby-store", "a standby store differed from the active one"),
    ("safe-compaction", "compaction removed something that it had to keep"),
    ("leader-completeness", "a new leader lacked committed records"),
    ("committed-regression", "a partition's committed offset moved backwards"),
    ("log-matching", "replicas disagreed about committed records"),
    ("batch-identity", "replicas had different batches for one offset and leader epoch"),
    ("isr-completeness", "a leader committed records that an in-sync replica lacked"),
    ("elr-completeness", "a leader committed records that an eligible leader replica lacked"),
    ("isr-admission", "a replica joined the ISR without all committed records"),
    ("committed-kept", "an in-sync replica dropped committed records"),
    ("fenced-replica", "a fenced broker was in an ISR"),
    ("one-leader", "a partition had two leaders in one epoch"),
    ("producer-sequence", "a broker accepted a producer's batch out of sequence"),
    ("last-stable-offset", "a replica's view of its transactions did not match its log"),
    (
        "transaction-registered",
        "a partition took a record for a transaction that its coordinator did not have open",
    ),
    ("transaction-marker", "a transaction's markers did not match its coordinator's decision"),
    ("coordinator-replay", "a coordinator's state differed from its log"),
    ("rebuilt-state", "a broker would have had another state after a crash"),
    ("quorum-one-leader", "the metadata quorum had two leaders or a double vote in one epoch"),
    ("quorum-committed", "committed metadata was lost or changed"),
    ("quorum-monotonic", "a quorum epoch or high watermark moved backwards"),
    ("quorum-own-epoch", "a controller committed old metadata without a record of its own epoch"),
    ("quorum-durable", "the metadata quorum relied on a write or a vote that was not on disk"),
    ("quorum-resignation", "a controller that had been replaced went on leading"),
    ("metadata-agreement", "brokers built different metadata from the same log"),
];

/// Returns the harm as a clause. A property without an entry is described by its evidence.
pub(super) fn harm(violation: &ViolationRecord) -> &str {
    let evidence = violation.evidence.first().unwrap_or(&violation.property);
    rank(violation).map_or(evidence, |rank| HARMS[rank].1)
}

/// Returns the gravest violation with the same known cause as `violation`.
pub(super) fn gravest<'a>(violation: &'a ViolationRecord, all: &'a [ViolationRecord]) -> &'a ViolationRecord {
    let related = all.iter().filter(|other| other.cause.is_some() && other.cause == violation.cause);
    related.filter(|other| rank(other).is_some()).min_by_key(|other| rank(other)).unwrap_or(violation)
}

fn rank(violation: &ViolationRecord) -> Option<usize> {
    HARMS.iter().position(|(property, _)| *property == violation.property)
}
