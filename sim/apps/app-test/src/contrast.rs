//! Draws the conclusions that take two tries: one that failed, and a like one that held.

use trial_process::WriteKind;
use trial_promises::HarmKind;
use trial_reports::app::{TryOutcome, TryRecord};
use trial_wire::ApiKey;

use crate::TestPlan;
use crate::baseline::Baseline;
use crate::mistake::Mistake;
use crate::tries::{Moment, Script, Try};
use crate::words::seconds;

/// Refines the reasons and the mistakes of the failed tries.
pub(crate) fn refine(plan: &TestPlan, baseline: &Baseline, made: &mut [(&Try, TryRecord)]) {
    let short = plan.timing.min_downtime;
    let outcomes = Vec::from_iter(made.iter().map(|(it, record)| (*it, record.outcome)));

    for (it, record) in made.iter_mut().filter(|(_, record)| record.outcome.is_failure()) {
        let Script::Kill(_, downtime) = &it.script else { continue };
        let others = outcomes.iter().filter(|(other, _)| other.target == it.target);
        let all_held = |is_like: &dyn Fn(&Try) -> bool| {
            let like = Vec::from_iter(
                others.clone().filter(|(other, _)| is_like(other)).map(|(_, outcome)| *outcome),
            );
            like.contains(&TryOutcome::Held) && !like.iter().any(|outcome| outcome.is_failure())
        };

        // One twin may have held by luck, so no other short downtime may have failed either.
        if all_held(&|other| is_twin(plan, it, other))
            && all_held(&|other| other.script.downtime() == Some(short))
        {
            let timeout = baseline.conducts[it.target]
                .transaction_timeout
                .filter(|timeout| (short..*downtime).contains(timeout));
            let beyond = timeout
                .map(|it| format!(", and its transactions time out after {}", seconds(it)))
                .unwrap_or_default();
            record.remark(format!(
                "Only the long downtime fails: the same kill for {} passes{beyond}. If it is never down that long, \
                 set --max-downtime.",
                seconds(short)
            ));
            if timeout.is_some()
                && record.harms.first().is_some_and(|harm| harm.kind == HarmKind::Lost.name())
            {
                Mistake::TransactionExpired.note_in(record);
            }
        }

        // It does recognise a whole batch that comes again, so the gap is between two of its own writes.
        let repeats_batch = |other: &Try| matches!(&other.script, Script::Kill(Moment::Request(aim), _) if aim.api == ApiKey::OffsetCommit && !aim.is_after);
        if it.script.write().is_some_and(|aim| aim.kind == WriteKind::Database)
            && record.mistake == Some(Mistake::WriteNotIdempotent.name())
            && all_held(&repeats_batch)
        {
            Mistake::TwoTransactions.note_in(record);
        }
    }

    // A lost answer between the two transactions shows the same mistake as a kill there.
    let [vague, exact] = [Mistake::WriteNotIdempotent, Mistake::TwoTransactions].map(|it| Some(it.name()));
    let split =
        Vec::from_iter(made.iter().filter(|(_, record)| record.mistake == exact).map(|(it, _)| it.target));
    for (_, record) in
        made.iter_mut().filter(|(it, record)| split.contains(&it.target) && record.mistake == vague)
    {
        Mistake::TwoTransactions.note_in(record);
    }
}

/// Returns true if `other` is the same kill with the short downtime.
pub(crate) fn is_twin(plan: &TestPlan, kill: &Try, other: &Try) -> bool {
    let Script::Kill(moment, _) = &kill.script else { return false };
    (other.target, &other.focus) == (kill.target, &kill.focus)
        && other.script == Script::Kill(moment.clone(), plan.timing.min_downtime)
}
