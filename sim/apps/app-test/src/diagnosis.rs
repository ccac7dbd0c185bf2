//! Names the mistake behind a harm, where the requests show it. Saying nothing is better than a false cause.
//!
//! To add a mistake, gather its evidence in `conduct.rs`, and write its rule here. Add its id to
//! `docs/how-to/test-your-application.md`, and a case to `scenarios/apps`.

#[cfg(test)]
mod tests;

use trial_process::WriteKind;
use trial_promises::{Comparison, Harm, HarmKind, Place, Promise};
use trial_wire::ApiKey;

use crate::TestPlan;
use crate::attempt::Findings;
use crate::baseline::Baseline;
use crate::catch_up::Stall;
use crate::chain::{Chain, Hazard, Verb};
use crate::client_bugs::Hang;
use crate::conduct::Conduct;
use crate::mistake::{Mention, Mistake};
use crate::plan::Drive;
use crate::reading::is_committed;
use crate::resumption::Origin;
use crate::rig::Seen;
use crate::tries::{BrokerFault, Script};

/// All that is known about one try.
#[derive(Clone, Copy)]
pub(crate) struct Evidence<'a> {
    pub plan: &'a TestPlan,
    pub script: &'a Script,
    /// The application at which the try was aimed, and its requests.
    pub target: usize,
    pub conduct: &'a Conduct,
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
        _ if gravest == HarmKind::Lost
            && evidence.origin_of_loss() == Some(Origin::Reset)
            && evidence.usually_commits() =>
        {
            Some(Mistake::ResetToLatest)
        }
        Script::AbortedInput if evidence.conduct.is_in_share_group() => Some(Mistake::ShareGroupReadsAborted),
        Script::AbortedInput => evidence.conduct.reads_uncommitted.then_some(Mistake::ReadsUncommitted),
        Script::Resend => (gravest != HarmKind::Lost).then_some(Mistake::NoDeduplication),
        // Several faults struck, so the requests of the whole try do not tell which mistake mattered.
        Script::AsWritten => None,
        Script::Chain(_) if gravest == HarmKind::Lost && evidence.seen.hazard == Some(Hazard::Loss) => {
            Some(if evidence.writes_without_acks() { Mistake::NoAcks } else { Mistake::EarlyCommit })
        }
        Script::Chain(chain) => of_failed_service(evidence, chain, gravest),
        _ if matches!(gravest, HarmKind::Lost | HarmKind::Partial) => of_loss(evidence, gravest),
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
pub(crate) fn excuse_for_stall(evidence: &Evidence<'_>, mention: Mention) -> Option<String> {
    let Evidence { script, findings, .. } = *evidence;
    if findings.caught.unreached > 0 {
        return None;
    }

    let excuse = match (script, findings.caught.stall?) {
        (Script::Error(aim, _), Stall::Silent) if aim.api == ApiKey::Produce => Some(
            "Kafka's clients may treat that error as fatal, so this does not fail the test. Let the process exit then.",
        ),
        (_, Stall::InLibrdkafka(Hang::FetchingOffsets)) => Some(
            "{Its} requests match a bug of librdkafka (confluentinc/librdkafka#5586), so this does not fail the test: it never \
             asks again for offsets that a coordinator has refused. In production it needs a liveness check.",
        ),
        (_, Stall::InLibrdkafka(Hang::Assigning)) => Some(
            "{Its} requests match a bug of librdkafka, so this does not fail the test: if a topic seems to be gone during a \
             rebalance, its partitions stay unassigned. In production it needs a liveness check.",
        ),
        (_, Stall::InLibrdkafka(Hang::SendingOffsets)) if script.may_remove_broker() => Some(
            "{Its} requests match a bug of librdkafka (confluentinc/librdkafka#5511), so this does not fail the test: \
             send_offsets_to_transaction hangs once the group's coordinator has left the cluster. In production it \
             needs a liveness check.",
        ),
        _ => None,
    };
    excuse.map(|excuse| mention.fill(excuse))
}

fn of_failed_service(evidence: &Evidence<'_>, chain: &Chain, kind: HarmKind) -> Option<Mistake> {
    let step = chain.only_step()?;
    let is_lost = kind == HarmKind::Lost;
    match step.verb {
        Verb::DatabaseLose | Verb::HttpLose if kind == HarmKind::Twice && !evidence.has_restarted() => {
            Some(Mistake::RetryNotIdempotent)
        }
        Verb::DatabaseLose | Verb::HttpLose if kind == HarmKind::Twice => of_repeat(evidence),
        // After a later commit has failed, an earlier one may have marked the input as done.
        Verb::DatabaseBreak | Verb::DatabaseDrop | Verb::DatabaseDown | Verb::HttpError | Verb::HttpDown
            if is_lost && step.nth == 1 =>
        {
            let has_no_output = evidence.harms_of(kind).all(|harm| harm.outputs.is_empty());
            match evidence.conduct.sources.is_empty() {
                true => (has_no_output && evidence.plan.apps[evidence.target].takes_requests)
                    .then_some(Mistake::EarlyAnswer),
                // One that exits has swallowed nothing. It may have committed too early, which the kills show.
                false => (!evidence.has_restarted()).then_some(Mistake::SwallowedError),
            }
        }
        _ => None,
    }
}

fn of_loss(evidence: &Evidence<'_>, kind: HarmKind) -> Option<Mistake> {
    let plan = evidence.plan;
    let has_own_work = plan.apps[evidence.target].takes_requests
        || plan.drive() == Drive::Itself
        || evidence.conduct.has_consumer;
    let is_relay = !has_own_work && evidence.conduct.sends(ApiKey::Produce);
    let has_both = plan.sink.command.is_some() && evidence.conduct.writes_to(&plan.sink) > 0;
    let relies_on_commits = evidence.conduct.sends(ApiKey::OffsetCommit) && !evidence.has_checkpoints();
    let was_committed = if relies_on_commits { evidence.was_committed_before_kill() } else { None };
    let conduct = evidence.conduct;
    let has_input = !conduct.sources.is_empty();
    let is_transactional = conduct.sends(ApiKey::EndTxn);

    Some(match evidence.script {
        Script::Broker(_, BrokerFault::KillLeader(_) | BrokerFault::IsolateLeader(_))
        | Script::RollingRestart
            if conduct.has_weak_acks =>
        {
            Mistake::WeakAcks
        }
        Script::RefuseWrites(..) | Script::KillWhileRefused(..) | Script::CloseAfter(_)
            if evidence.writes_without_acks() =>
        {
            Mistake::NoAcks
        }
        _ if evidence.exhausted > 0 => Mistake::DeliveriesExhausted,
        _ if has_input && conduct.is_in_share_group() => Mistake::EarlyAccept,
        _ if matches!(evidence.origin_of_loss(), Some(Origin::End | Origin::Reset)) => Mistake::RestartsAtEnd,
        _ if has_input
            && evidence.went_on_after_abort()
            && conduct.commit() == Some(ApiKey::TxnOffsetCommit)
            && !conduct.sends(ApiKey::OffsetCommit) =>
        {
            Mistake::NoSeekAfterAbort
        }
        Script::Error(aim, _)
            if aim.api == ApiKey::Produce && conduct.aborts == 0 && !evidence.has_restarted() =>
        {
            Mistake::CommitAfterFailedWrite
        }
        Script::RefuseWrites(..) if has_input && !is_transactional => match conduct.commit() {
            Some(_) => Mistake::CommitAfterRefusedWrite,
            None => Mistake::DropsRefusedWrite,
        },
        // Without acks, there is no confirmation for which the commit could wait. It may also have been on its way at the kill.
        _ if evidence.writes_without_acks()
            && (was_committed == Some(true) || evidence.origin_of_loss() == Some(Origin::Commit)) =>
        {
            Mistake::NoAcks
        }
        _ if was_committed == Some(true) => Mistake::EarlyCommit,
        _ if is_relay && evidence.writes_to(WriteKind::Database) => Mistake::OutboxDrops,
        _ if has_both && evidence.harms_of(kind).all(is_only_stored) => Mistake::DualWrite,
        _ if was_committed == Some(false) && evidence.writes_to(WriteKind::Database) => {
            Mistake::DoneBeforeWritten
        }
        // In a group, a member that has only gone on fetching while another started looks the same.
        _ if evidence.origin_of_loss() == Some(Origin::Own)
            && !is_transactional
            && (conduct.join.is_none() || !evidence.usually_commits()) =>
        {
            Mistake::EarlyCheckpoint
        }
        _ if has_input => return None,
        _ if has_both && evidence.harms_of(kind).all(is_only_sent) => Mistake::EventBeforeRow,
        _ if plan.apps[evidence.target].takes_requests
            && (plan.sink.command.is_some() || !evidence.writes_to(WriteKind::Database))
            && evidence.harms_of(kind).all(|it| it.outputs.is_empty()) =>
        {
            Mistake::EarlyAnswer
        }
        Script::RefuseWrites(..) | Script::KillWhileRefused(..) if plan.drive() == Drive::Itself => {
            Mistake::UncheckedDelivery
        }
        _ => return None,
    })
}

fn of_repeat(evidence: &Evidence<'_>) -> Option<Mistake> {
    if evidence.plan.promise != Promise::ExactlyOnce {
        return None;
    }

    let conduct = evidence.conduct;
    let has_input = !conduct.sources.is_empty();
    let is_transactional = conduct.sends(ApiKey::EndTxn);
    let has_own_offsets = conduct.sends(ApiKey::TxnOffsetCommit);
    let writes_topics = conduct.sends(ApiKey::Produce);
    let rows = |harm: &Harm| harm.outputs.iter().filter(|output| output.place.is_none()).count();
    let repeats_rows = has_input && evidence.harms_of(HarmKind::Twice).any(|harm| rows(harm) > 1);
    let repeats_rows = repeats_rows || (has_input && !writes_topics && evidence.plan.sink.topics.is_empty());
    let has_restarted = evidence.has_restarted();

    Some(match evidence.script {
        Script::CloseAfter(_) if conduct.has_writes_without_idempotence && !has_restarted => {
            Mistake::NoIdempotence
        }
        _ if conduct.is_in_share_group() => Mistake::ShareGroupRedelivers,
        _ if evidence.baseline.is_some_and(|baseline| baseline.commits_one_short) => Mistake::CommitOneShort,
        _ if is_transactional && evidence.has_careless_reader() => Mistake::ReaderSeesAborted,
        // Either may be only a lookup.
        _ if repeats_rows
            && evidence.writes_to(WriteKind::Http)
            && evidence.writes_to(WriteKind::Database) =>
        {
            return None;
        }
        _ if repeats_rows && evidence.writes_to(WriteKind::Http) => Mistake::CallNotIdempotent,
        _ if repeats_rows && evidence.writes_to(WriteKind::Database) => Mistake::WriteNotIdempotent,
        _ if !has_input && has_restarted && evidence.writes_to(WriteKind::Database) => Mistake::OutboxRepeats,
        Script::LoseResponses(..) if !has_restarted && (has_own_offsets || !has_input) => {
            Mistake::RewriteAfterTimeout
        }
        _ if is_transactional && conduct.sends(ApiKey::OffsetCommit) && !evidence.has_checkpoints() => {
            Mistake::OffsetsOutsideTransaction
        }
        Script::Zombie(_) | Script::Join(_) if conduct.has_unfenced_offsets && conduct.join.is_some() => {
            Mistake::UnfencedOffsets
        }
        _ if has_input && writes_topics && !is_transactional => Mistake::NoTransactions,
        _ => return None,
    })
}

impl Evidence<'_> {
    /// Returns true if the application stopped making progress, even if a restart mended that.
    pub fn is_stuck(&self) -> bool {
        let caught = &self.findings.caught;
        caught.stall.is_some() || (caught.unreached > 0 && self.plan.promise != Promise::AtMostOnce)
    }

    /// Returns the kind of harm that needs a cause, if there is one such kind.
    fn gravest(&self) -> Option<HarmKind> {
        let harms = &self.findings.caught.harms;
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
        self.conduct.aborts > 0 && !self.has_restarted()
    }

    /// Returns true if it writes with `acks=0` where that can lose a result, and not only to a side topic.
    fn writes_without_acks(&self) -> bool {
        let feeds_another = self.plan.apps.len() > 1;
        self.conduct
            .topics_without_acks
            .iter()
            .any(|topic| feeds_another || self.plan.sink.topics.contains(topic))
    }

    fn has_restarted(&self) -> bool {
        self.seen.starts > self.plan.instances() as usize
    }

    /// Tells whether the offsets of the lost inputs were committed when the process died. Returns `None` if they differ in
    /// that, or if the process does not read them itself.
    fn was_committed_before_kill(&self) -> Option<bool> {
        let committed = self.seen.committed_at_kill.as_ref()?;
        let mut answers = self.harms_of(HarmKind::Lost).map(|harm| {
            let place = harm.place.as_ref().filter(|place| self.conduct.fetches(&place.topic))?;
            Some(is_committed(committed, place))
        });
        let first = answers.next().flatten()?;

        // The offsets are those of the first kill, and may have moved before a later one.
        if !first && matches!(self.script, Script::KillWhileProcessing(..)) {
            return None;
        }
        answers.all(|answer| answer == Some(first)).then_some(first)
    }

    /// Returns the source of the offsets at which the application resumed past the lost inputs, if it is one for all of them.
    fn origin_of_loss(&self) -> Option<Origin> {
        let mut origins = self.harms_of(HarmKind::Lost).map(|harm| {
            let Place { topic, partition, offset } = harm.place.as_ref()?;
            Some(self.conduct.resumptions.first_past(&(topic.clone(), *partition), *offset)?.origin)
        });
        let first = origins.next().flatten()?;
        origins.all(|origin| origin == Some(first)).then_some(first)
    }

    fn usually_commits(&self) -> bool {
        self.baseline.is_some_and(|baseline| baseline.commits(self.plan))
    }

    /// Returns true if it seems to keep its offsets in files, as Flink does. Its commits then only inform others.
    fn has_checkpoints(&self) -> bool {
        self.conduct.join.is_none() && self.writes_to(WriteKind::File)
    }

    fn harms_of(&self, kind: HarmKind) -> impl Iterator<Item = &Harm> {
        self.findings.caught.harms.iter().filter(move |harm| harm.kind == kind)
    }

    fn writes_to(&self, kind: WriteKind) -> bool {
        self.baseline.is_some_and(|baseline| baseline.writes[self.target].has(kind))
    }

    /// Returns true if another application reads what this one writes, aborted records included.
    fn has_careless_reader(&self) -> bool {
        let mut links = self.conduct.written().filter(|topic| self.plan.links.contains(topic));
        links.any(|link| self.findings.conducts.iter().any(|it| it.reads_uncommitted && it.fetches(link)))
    }
}

/// Returns true if an input has rows and no records.
pub(crate) fn is_only_stored(harm: &Harm) -> bool {
    !harm.outputs.is_empty() && harm.outputs.iter().all(|output| output.place.is_none())
}

/// Returns true if it has records and no rows.
pub(crate) fn is_only_sent(harm: &Harm) -> bool {
    !harm.outputs.is_empty() && harm.outputs.iter().all(|output| output.place.is_some())
}
