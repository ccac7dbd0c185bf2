//! Names the settings that can account for a query's unmet expectation.

use trial_client::consumer::ResetPolicy;
use trial_node::Time;
use trial_run_record::{Account, ChainStep, Expectation, SuspectSetting};
use trial_streams_operators::TopicKind;

use crate::Settings;
use crate::audit::Outcome;
use crate::service::{Application, QueryEntry};

/// How a query missed an expectation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Miss {
    NoInput,
    FewRows,
    OtherRows,
    ListedRows,
    Repeats,
    Late,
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
    /// Gives `trial why` the suspects for an unmet expectation. The expectation's own text has no guess, since a
    /// proof could not take it back.
    pub fn account(&self, miss: Miss, unmet: &Expectation, end: Time) -> Option<Account> {
        use Miss::{FewRows, ListedRows, NoInput, OtherRows, Unanswered};
        let mut suspects = Vec::new();
        for (outcome, Application { settings, plan, .. }) in
            self.outcomes.iter().zip(&self.query.program.applications)
        {
            let has_cache = settings.cache_bytes > 0 && plan.lookups().count() < plan.stores().len();
            // A window has one final result, however many of its updates are merged.
            let mut sinks = plan.sub_topologies().iter().flat_map(|part| &part.sinks);
            let writes_updates = outcome.counts.processed > 0
                && sinks
                    .any(|id| plan.topic(*id).kind == TopicKind::External && !plan.has_final_results(*id));

            suspects.extend(lax_settings(outcome, settings).into_iter().filter(|_| miss != Unanswered));
            suspects.push(match miss {
                NoInput | FewRows | OtherRows | ListedRows
                    if settings.consumer.reset_policy == ResetPolicy::Latest =>
                {
                    (
                        "auto.offset.reset=latest".to_owned(),
                        "skipped the records from before the query started",
                    )
                }
                FewRows | OtherRows if has_cache && writes_updates => (
                    format!("statestore.cache.max.bytes={}", settings.cache_bytes),
                    "let the cache merge updates",
                ),
                Unanswered if settings.standby_replicas == 0 && !settings.streams_group => {
                    ("num.standby.replicas=0".to_owned(), "left nobody to answer for a lost instance")
                }
                Unanswered if !settings.standby_reads => (
                    "ksql.query.pull.enable.standby.reads=false".to_owned(),
                    "kept the standby from answering",
                ),
                _ => continue,
            });
        }

        let compaction = (miss == OtherRows && self.compacted).then(|| ChainStep {
            at_ns: end.0,
            what: "a log was compacted during the run, as min.compaction.lag.ms allows".to_owned(),
        });
        (compaction.is_some() || !suspects.is_empty()).then(|| Account {
            property: unmet.what.clone(),
            expectation: Some(unmet.id.clone()),
            at_ns: end.0,
            steps: Vec::from_iter(compaction),
            settings: suspects
                .into_iter()
                .map(|(setting, effect)| SuspectSetting { setting, effect: effect.to_owned() })
                .collect(),
            hindered: Vec::new(),
        })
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
