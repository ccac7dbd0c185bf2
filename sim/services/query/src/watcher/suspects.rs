//! Names the settings that can account for a query's unmet expectation.

use trial_client::consumer::ResetPolicy;
use trial_records::Expectation;

use crate::Settings;
use crate::audit::Outcome;
use crate::service::QueryEntry;

/// How a query missed an expectation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Miss {
    NoInput,
    FewRows,
    OtherRows,
    ListedRows,
    Repeats,
    Unanswered,
}

/// What a run knows about one `[[query]]`.
pub(super) struct Suspects<'a> {
    pub query: &'a QueryEntry,
    pub outcomes: Vec<&'a Outcome>,
    /// True if a log was compacted during the run.
    pub compacted: bool,
}

impl Suspects<'_> {
    /// Adds the likeliest cause to an unmet expectation.
    pub fn annotate(&self, miss: Miss, mut expectation: Expectation) -> Expectation {
        if let Some(cause) = self.likeliest(miss).filter(|_| !expectation.met) {
            expectation.found += &format!("; a guess, not proved: {cause}");
        }
        expectation
    }

    fn likeliest(&self, miss: Miss) -> Option<String> {
        use Miss::{FewRows, ListedRows, NoInput, OtherRows, Repeats, Unanswered};
        let any = |holds: fn(&Settings) -> bool| {
            self.query.program.applications.iter().any(|it| holds(&it.settings))
        };
        let mut applications = self.outcomes.iter().zip(&self.query.program.applications);
        let weak = applications.find_map(|(outcome, it)| weak_settings(outcome, &it.settings));
        let skipped = self.outcomes.iter().find_map(|it| it.first_error.as_deref());

        let cause = match miss {
            NoInput | FewRows | OtherRows | ListedRows if skipped.is_some() => skipped?,
            FewRows | OtherRows | ListedRows | Repeats if weak.is_some() => return weak,
            NoInput | FewRows | OtherRows | ListedRows
                if any(|it| it.consumer.reset_policy != ResetPolicy::Earliest) =>
            {
                "auto.offset.reset skips the records from before the query started"
            }
            OtherRows if self.compacted => "compaction removed input; see min.compaction.lag.ms",
            FewRows | OtherRows if any(|it| it.cache_bytes > 0) => {
                "the cache merges updates; see statestore.cache.max.bytes"
            }
            Unanswered if any(|it| it.standby_replicas == 0 && !it.streams_group) => {
                "with num.standby.replicas=0, nobody answers for a lost instance"
            }
            Unanswered if any(|it| !it.standby_reads) => "ksql.query.pull.enable.standby.reads=false",
            _ => return None,
        };
        Some(cause.to_owned())
    }
}

/// Names the settings that allowed an application's differences, if it has any.
pub(super) fn weak_settings(outcome: &Outcome, settings: &Settings) -> Option<String> {
    let causes =
        lax_settings(outcome, settings).into_iter().map(|(setting, effect)| format!("{setting} {effect}"));
    causes.reduce(|all, cause| format!("{all}; {cause}"))
}

/// Lists the same settings as `key=value`, each with its effect.
pub(super) fn lax_settings(outcome: &Outcome, settings: &Settings) -> Vec<(String, &'static str)> {
    let differences = outcome.differences;
    let producer = &settings.producer;
    if differences.total() == 0 || !outcome.violations.is_empty() {
        return Vec::new();
    }
    let lost = producer.acks != -1 && differences.missing + differences.entries > 0;
    let repeated = outcome.processed_again > 0;
    let retried = !producer.idempotence && (differences.surplus > 0 || !(lost || repeated));
    let causes = [
        lost.then(|| (format!("acks={}", producer.acks), "can lose what it writes")),
        repeated.then(|| ("processing.guarantee=at_least_once".to_owned(), "repeats uncommitted work")),
        retried.then(|| ("enable.idempotence=false".to_owned(), "lets retries repeat or reorder records")),
    ];
    causes.into_iter().flatten().collect()
}
