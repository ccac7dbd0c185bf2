//! The mistakes that Trial can name in an application.
//!
//! To add a mistake, give it a row here, a rule in `diagnosis.rs`, and its name in `docs/how-to/test-your-application.md`.

use serde::Serialize;
use trial_reports::app::{Account, TryRecord};

/// The reason for a failure, and the way out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Advice {
    /// A sentence without its full stop.
    pub cause: String,
    /// Whole sentences.
    pub fix: String,
}

/// The way in which a sentence refers to the application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mention {
    /// As `it`, because the sentence before has named it.
    Pronoun,
    Application,
}

impl Mention {
    /// Picks the one for a sentence that follows the one on the account's fault.
    pub fn after_fault(account: &Account) -> Mention {
        if account.fault_names_application { Mention::Pronoun } else { Mention::Application }
    }

    /// Fills in `{It}`, `{Its}` and `{it}`.
    pub fn fill(self, template: &str) -> String {
        let [first, possessive, inner] = match self {
            Mention::Pronoun => ["It", "Its", "it"],
            Mention::Application => ["The application", "The application's", "the application"],
        };
        template.replace("{It}", first).replace("{Its}", possessive).replace("{it}", inner)
    }
}

macro_rules! mistakes {
    ($($mistake:ident $cause:literal $fix:literal,)*) => {
        /// A mistake. CI jobs match on the names, so those must not change.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
        #[serde(rename_all = "kebab-case")]
        pub(crate) enum Mistake { $($mistake),* }

        const MISTAKES: &[(Mistake, &str, &str)] = &[$((Mistake::$mistake, $cause, $fix)),*];
    };
}

// A row has the variant, the cause, and the usual fix.
mistakes! {
    ShareGroupReadsAborted
        "{Its} share group delivers aborted records"
        "Set the group's share.isolation.level to read_committed, here in a [[share_group]] of the scenario.",
    ReadsUncommitted
        "{It} reads with isolation.level=read_uncommitted, so it sees aborted records"
        "Set read_committed.",
    NoDeduplication
        "{It} does not recognise an input that comes again at another offset"
        "Remember inputs by their id.",
    StateNotRolledBack
        "After {it} aborted a transaction, it wrote other values for the same inputs"
        "Roll its state back with the transaction.",
    WeakAcks
        "{It} writes with acks=0 or acks=1, so a record can be lost with its leader"
        "Set acks=all.",
    NoAcks
        "{It} writes with acks=0, so it never learns that a write has failed"
        "Set acks=all.",
    DeliveriesExhausted
        "{Its} share group gave records up after too many deliveries (share.delivery.count.limit)"
        "While the output fails, keep retrying a record or stop polling. Do not release it again and again.",
    EarlyAccept
        "{It} accepts records before their outputs are safe"
        "Accept a record only after its deliveries are confirmed, and release it if one fails. With implicit \
         acknowledgement, flush and check before the next poll.",
    NoSeekAfterAbort
        "After {it} aborted a transaction, it committed later offsets without writing the aborted inputs again"
        "Seek back to the committed offsets after an abort.",
    CommitAfterFailedWrite
        "{It} committed a transaction although one of its writes had failed"
        "Check every delivery, and abort if one fails.",
    CommitAfterRefusedWrite
        "{It} commits offsets although the broker refused their outputs"
        "Check every delivery before you commit.",
    EarlyCommit
        "{It} commits offsets before their outputs are safe"
        "Commit only after every delivery is confirmed, or with the transaction if it has one, and keep \
         enable.auto.commit off.",
    ResetToLatest
        "{Its} group had no committed offset yet, so it began again at the end of its input and skipped what lay \
         before"
        "Set auto.offset.reset=earliest, or commit the position when a partition is assigned.",
    RestartsAtEnd
        "{It} began again at the end of its input, and skipped what had come meanwhile"
        "Keep its position across restarts, with committed offsets or with checkpoints, and resume from there.",
    EarlyCheckpoint
        "{It} resumed past input whose output had not been written, at an offset that did not come from Kafka"
        "Store a position only after the delivery of every output before it is confirmed.",
    DropsRefusedWrite
        "{It} reads on although the broker refused its outputs, and never sends those again"
        "Check every delivery report, and stop or retry before the position moves. If your framework does not, let \
         its producer retry for ever (delivery.timeout.ms).",
    UncheckedDelivery
        "{It} reports records as acknowledged that the broker refused"
        "Wait for each delivery report, and check it.",
    NoIdempotence
        "{Its} producer is not idempotent, so a retry writes the records again"
        "Set enable.idempotence=true.",
    ShareGroupRedelivers
        "A share group delivers at least once, and no transaction covers an acknowledgement"
        "Make the work idempotent, or test with --promise at-least-once.",
    CommitOneShort
        "{It} commits the offset of the last record that it processed"
        "Commit the next one: that offset plus 1.",
    RewriteAfterTimeout
        "{It} wrote a batch again whose commit had timed out, but had succeeded"
        "After a timeout, repeat only the commit, or start over from the committed offsets.",
    OffsetsOutsideTransaction
        "{It} commits offsets outside the transaction"
        "Send them with the transaction.",
    UnfencedOffsets
        "{It} sends offsets without its generation in the group, so nothing fences an old member"
        "Pass the consumer's group metadata with the offsets. If the client cannot, use one transactional.id for each \
         input partition.",
    NoTransactions
        "{It} writes without transactions, which gives at-least-once at best"
        "Write outputs and offsets in one transaction (in Kafka Streams: processing.guarantee=exactly_once_v2).",
    ReaderSeesAborted
        "The application that reads its output has isolation.level=read_uncommitted, and so sees the transactions \
         that this one aborts"
        "Set read_committed there.",
    TransactionExpired
        "{Its} transaction timed out while it was away, and it does not write those records again"
        "Raise transaction.timeout.ms, and the brokers' transaction.max.timeout.ms, above your longest downtime.",
    DualWrite
        "{It} commits a row, and nothing makes sure that the row's event reaches Kafka"
        "Store the event in the same database transaction (an outbox), and remove it only after Kafka has \
         acknowledged it.",
    OutboxDrops
        "{Its} relay lets go of an event that Kafka has not acknowledged"
        "Mark an event as sent only after its delivery is confirmed, and do not count an outage against a limit of \
         attempts.",
    EventBeforeRow
        "{It} sends an event before the event's row is committed"
        "Store the event in the same database transaction (an outbox), and send it from there.",
    EarlyAnswer
        "{It} accepts an input before the result is safe"
        "Answer a request, or save your position in a file, only after the database has committed the result or Kafka \
         has acknowledged it, and check both.",
    OutboxRepeats
        "After a restart {it} sends a record again that Kafka already has, as every outbox does"
        "Test with --promise at-least-once, and let the readers drop repeats by id.",
    WriteNotIdempotent
        "{It} stores an input again when Kafka delivers it again"
        "Give the row a unique key from the input's id, or store the offsets in the same database transaction.",
    CallNotIdempotent
        "{It} calls another service again when Kafka delivers an input again"
        "Send the input's id as an idempotency key, and let the service drop repeats.",
    TwoTransactions
        "{It} stores a result, and notes in another transaction that the input is done"
        "Make both writes in one database transaction.",
    DoneBeforeWritten
        "{It} takes an input for done before its result is safe, and skips it when Kafka delivers it again"
        "Note that it is done in the result's own transaction, or afterwards.",
    SwallowedError
        "{It} moves past an input although its write or call has failed"
        "Retry until that succeeds, or let the process exit before it commits the offset. Check your framework's \
         error handler too, which may give up after a few attempts.",
    RetryNotIdempotent
        "{It} repeats a write or a call whose answer was lost, although that had taken effect"
        "Give it a unique key or an idempotency key from the input's id, and store that key together with the result.",
    // `client_bugs` has words for each bug.
    ClientBug
        "This fits a bug of its client library"
        "Upgrade that library.",
}

impl Mistake {
    fn advice(self, mention: Mention) -> Advice {
        let (_, cause, fix) = MISTAKES[self as usize];
        Advice { cause: mention.fill(cause), fix: fix.to_owned() }
    }

    pub fn note_in(self, record: &mut TryRecord) {
        self.note_with(&|mention| self.advice(mention), record);
    }

    /// Notes it with other words than the usual ones.
    pub fn note_with(self, advice: &dyn Fn(Mention) -> Advice, record: &mut TryRecord) {
        if record.outcome.is_failure() {
            let Advice { cause, fix } = advice(Mention::after_fault(&record.account));
            record.account.cause = Some(format!("{cause}{}.", self.consequence()));
            record.account.fix = Some(self.fix_alone().map_or(fix, str::to_owned));
        }

        let Advice { cause, fix } = advice(Mention::Pronoun);
        record.mistake = Some(self.name());
        record.fix = Some(format!("{cause}. {fix}"));
    }

    /// Continues a cause from which the damage is not plain to see.
    fn consequence(self) -> &'static str {
        match self {
            Mistake::OffsetsOutsideTransaction => {
                ", so it processed input again whose output was already committed"
            }
            Mistake::EarlyCommit => ", so it resumed past input whose output had not been written",
            Mistake::NoTransactions => ": input whose offsets were not yet committed is processed again",
            Mistake::CommitOneShort => ", so it resumes with that record and processes it again",
            _ => "",
        }
    }

    /// Rewords a fix that leans on the sentence before it.
    fn fix_alone(self) -> Option<&'static str> {
        Some(match self {
            Mistake::OffsetsOutsideTransaction => {
                "Commit the offsets in the transaction, with the producer's sendOffsetsToTransaction."
            }
            Mistake::ReadsUncommitted => "Set isolation.level=read_committed in the consumer.",
            Mistake::ReaderSeesAborted => "Set isolation.level=read_committed in the application that reads.",
            Mistake::CommitOneShort => "Commit the offset of the last processed record plus 1.",
            _ => return None,
        })
    }

    /// Returns its name in `test.json`, such as `early-commit`.
    pub fn name(self) -> String {
        serde_json::json!(self).as_str().expect("a variant without fields is a string").to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// CI jobs match on the names, so a new or a renamed one must show in the manual.
    #[test]
    fn the_manual_has_every_name() {
        let manual = include_str!("../../../../docs/how-to/test-your-application.md");
        for (mistake, ..) in MISTAKES {
            assert!(manual.contains(&format!("`{}`", mistake.name())), "{mistake:?}");
        }
    }
}
