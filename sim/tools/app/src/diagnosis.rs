//! Names the mistake behind a harm, where the requests show it. Saying nothing is better than a false cause.

use trial_delivery::{Comparison, HarmKind};
use trial_wire::ApiKey;

use crate::attempt::Findings;
use crate::baseline::Baseline;
use crate::catch_up::Stall;
use crate::mistake::Mistake;
use crate::rig::Seen;
use crate::tries::{BrokerFault, Script};
use crate::{Sink, TestPlan};

/// All that is known about one try.
#[derive(Clone, Copy)]
pub(crate) struct Evidence<'a> {
    pub plan: &'a TestPlan,
    pub script: &'a Script,
    pub findings: &'a Findings,
    pub seen: &'a Seen,
    pub baseline: Option<&'a Baseline>,
    /// The number of records that reached the delivery limit of its share group.
    pub exhausted: u64,
}

/// Returns the mistake, if the requests show it.
pub(crate) fn mistake(evidence: &Evidence<'_>) -> Option<Mistake> {
    let Evidence { script, findings, .. } = *evidence;
    let gravest = findings.strike.as_ref().and(evidence.gravest())?;

    match script {
        Script::AbortedInput if findings.conduct.is_in_share_group() => Some(Mistake::ShareGroupReadsAborted),
        Script::AbortedInput => findings.conduct.reads_uncommitted.then_some(Mistake::ReadsUncommitted),
        Script::Resend => (gravest != HarmKind::Lost).then_some(Mistake::NoDeduplication),
        // Several faults struck, so the requests of the whole try do not tell which mistake mattered.
        Script::AsWritten => None,
        _ if gravest == HarmKind::Lost => of_loss(evidence),
        _ if gravest == HarmKind::Twice || evidence.plan.comparison == Comparison::Table => {
            of_repeat(evidence)
        }
        _ if gravest == HarmKind::Changed && evidence.went_on_after_abort() => {
            Some(Mistake::StateNotRolledBack)
        }
        _ => None,
    }
}

/// Returns the reason why a stall that a restart mended is no mistake of the application, if it is none.
pub(crate) fn excuse_for_stall(evidence: &Evidence<'_>) -> Option<&'static str> {
    let Evidence { script, findings, .. } = *evidence;
    match (script, findings.stall.filter(|_| findings.unreached == 0)?) {
        (Script::Error(aim, _), Stall::Silent) if aim.api == ApiKey::Produce => Some(
            "Kafka's clients may treat that error as fatal, so this is not counted. Let the process exit then.",
        ),
        (Script::Broker(..) | Script::RollingRestart | Script::AsWritten, Stall::InLibrdkafka) => Some(
            "Its requests match a bug of librdkafka (confluentinc/librdkafka#5511), so this is not counted: \
             send_offsets_to_transaction hangs once the group's coordinator has left the cluster. In production it \
             needs a liveness check.",
        ),
        _ => None,
    }
}

fn of_loss(evidence: &Evidence<'_>) -> Option<Mistake> {
    let conduct = &evidence.findings.conduct;
    let has_input = evidence.plan.input_topic.is_some();
    let is_transactional = conduct.sends(ApiKey::EndTxn);

    Some(match evidence.script {
        Script::Broker(_, BrokerFault::KillLeader(_) | BrokerFault::IsolateLeader(_))
        | Script::RollingRestart
            if conduct.has_weak_acks =>
        {
            Mistake::WeakAcks
        }
        _ if evidence.exhausted > 0 => Mistake::DeliveriesExhausted,
        _ if has_input && conduct.is_in_share_group() => Mistake::EarlyAccept,
        _ if has_input && evidence.went_on_after_abort() && !conduct.sends(ApiKey::OffsetCommit) => {
            Mistake::NoSeekAfterAbort
        }
        Script::Error(aim, _)
            if aim.api == ApiKey::Produce && conduct.aborts == 0 && !evidence.has_restarted() =>
        {
            Mistake::CommitAfterFailedWrite
        }
        Script::RefuseWrites(..) if has_input && !is_transactional => Mistake::CommitAfterRefusedWrite,
        _ if has_input && evidence.was_committed_before_kill() && conduct.sends(ApiKey::OffsetCommit) => {
            Mistake::EarlyCommit
        }
        Script::RefuseWrites(..) | Script::KillWhileRefused(..) if !has_input => Mistake::UncheckedDelivery,
        _ => return None,
    })
}

fn of_repeat(evidence: &Evidence<'_>) -> Option<Mistake> {
    let conduct = &evidence.findings.conduct;
    let has_input = evidence.plan.input_topic.is_some();
    let is_transactional = conduct.sends(ApiKey::EndTxn);
    let has_own_offsets = conduct.sends(ApiKey::TxnOffsetCommit);
    let writes_topics = matches!(evidence.plan.sink, Sink::Topics(_));
    let has_restarted = evidence.has_restarted();

    Some(match evidence.script {
        Script::CloseAfter(_) if conduct.has_writes_without_idempotence && !has_restarted => {
            Mistake::NoIdempotence
        }
        _ if conduct.is_in_share_group() => Mistake::ShareGroupRedelivers,
        _ if evidence.baseline.is_some_and(|baseline| baseline.commits_one_short) => Mistake::CommitOneShort,
        Script::LoseResponses(..) if !has_restarted && (has_own_offsets || !has_input) => {
            Mistake::RewriteAfterTimeout
        }
        _ if is_transactional && !has_own_offsets && conduct.sends(ApiKey::OffsetCommit) => {
            Mistake::OffsetsOutsideTransaction
        }
        Script::Zombie(_) | Script::Join(_) if conduct.has_unfenced_offsets && conduct.join.is_some() => {
            Mistake::UnfencedOffsets
        }
        _ if has_input && writes_topics && !is_transactional => Mistake::NoTransactions,
        _ => return None,
    })
    .filter(|_| evidence.plan.promise == crate::Promise::ExactlyOnce)
}

impl Evidence<'_> {
    /// Returns the kind of harm that needs a cause, if there is one such kind.
    fn gravest(&self) -> Option<HarmKind> {
        let harms = &self.findings.harms;
        let count = |kind| harms.iter().filter(|harm| harm.kind == kind).count();

        // Without ids, an output with another value shows as one that is lost and one that is invented.
        match (count(HarmKind::Lost), count(HarmKind::Invented)) {
            (lost @ 1.., invented @ 1..) if self.plan.comparison == Comparison::Outputs => {
                (lost == invented || *self.script == Script::AbortedInput).then_some(HarmKind::Changed)
            }
            _ => harms.first().map(|harm| harm.kind),
        }
    }

    /// Returns true if one and the same process aborted a transaction and wrote more.
    fn went_on_after_abort(&self) -> bool {
        self.findings.conduct.aborts > 0 && !self.has_restarted()
    }

    fn has_restarted(&self) -> bool {
        self.seen.starts > self.plan.app.instances as usize
    }

    /// Returns true if the offsets of all lost inputs were committed when the process died.
    fn was_committed_before_kill(&self) -> bool {
        let Some(committed) = &self.seen.committed_at_kill else { return false };
        let lost = self.findings.harms.iter().filter(|harm| harm.kind == HarmKind::Lost);

        lost.map(|harm| harm.place.as_ref())
            .all(|place| place.is_some_and(|place| committed.get(&place.partition) > Some(&place.offset)))
    }
}
