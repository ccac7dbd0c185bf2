//! Accounts for the records of each persistent query.

use trial_run_record::Mishandling::{Dropped, Failed, Late, Surplus};
use trial_run_record::promise::{HarmKind, Stage, Weakness};
use trial_service_api::{PassedOver, RunView};
use trial_sorted::SortedMap;

use super::QueryWatcher;
use super::mishandled::subject;
use super::suspects::lax_settings;
use crate::audit::{Differences, Outcome};
use crate::service::{Application, QueryEntry};

pub(super) fn stage(
    query: &QueryEntry,
    application: &Application,
    outcome: &Outcome,
    run: &dyn RunView,
) -> Stage {
    let Application { plan, settings, adds_up, .. } = application;
    let prefix = format!("query.{}.", query.name);
    let names = |topics: Vec<&str>| topics.into_iter().map(str::to_owned).collect();
    let mut stage = Stage {
        name: title(query),
        promise: query.promise,
        reads: names(plan.input_topics()),
        writes: names(plan.output_topics()),
        delivered: outcome.outputs,
        reads_uncommitted: (!settings.consumer.read_committed)
            .then(|| Weakness::uncommitted(&prefix, "isolation.level")),
        adds_up: *adds_up,
        group: Some(plan.application_id().to_owned()),
        unjudged: outcome.unchecked,
        ..Stage::default()
    };
    if outcome.unchecked.is_some() {
        return stage;
    }

    // After a repeat, the right sum is missing although no record is.
    let Differences { missing, surplus, entries } = outcome.differences;
    let is_repeated =
        (outcome.processed_again > 0 || !settings.producer.idempotence) && !settings.exactly_once;
    let is_changed =
        is_repeated && outcome.lost == 0 && settings.producer.acks == -1 && !plan.stores().is_empty();
    let suspects = Vec::from_iter(lax_settings(outcome, settings).into_iter().map(|(setting, _)| setting));
    let with = if suspects.is_empty() { String::new() } else { format!(", with {}", suspects.join(" and ")) };
    let unusable = outcome.counts.undecodable + outcome.counts.unencodable;

    for (kind, count, what, ways) in [
        (HarmKind::Twice, surplus, format!("wrote {{}} too many{with}"), &[Surplus][..]),
        (
            if is_changed { HarmKind::Changed } else { HarmKind::Lost },
            missing,
            format!("lacks {{}}{with}"),
            &[Dropped, Surplus],
        ),
        (HarmKind::Changed, entries, format!("has {{}} wrong in its tables{with}"), &[Surplus, Dropped]),
        (HarmKind::Lost, unusable, "could not read or write {}".to_owned(), &[Failed]),
        (HarmKind::Lost, outcome.counts.late, "dropped {} after the grace period".to_owned(), &[Late]),
    ] {
        if let Some(damage) = stage.harmed(kind, count, &what) {
            damage.subject = subject(query, ways);
        }
    }

    if let Some(damage) =
        stage.harmed(HarmKind::OutOfOrder, outcome.reordered_keys, "wrote at least {} out of order")
    {
        let retries = Weakness::new(
            &prefix,
            ("producer.enable.idempotence", "false"),
            "true",
            "let batches overtake a retry",
        );
        damage.weaknesses.extend((!settings.producer.idempotence).then_some(retries));
    }

    let passed =
        || outcome.passed_over.iter().flat_map(|(tp, offsets)| offsets.iter().map(move |it| (tp, *it)));
    let skipped = passed().filter(|(tp, offset)| !run.may_be_removed(tp, *offset)).count();
    if let Some(damage) = stage.harmed(HarmKind::Lost, skipped as u64, "skipped {}") {
        damage.weaknesses.push(Weakness::skipping(&prefix, "auto.offset.reset", "latest"));
    }
    stage.expired = passed().filter(|(tp, offset)| run.has_expired(tp, *offset)).count() as u64;
    stage
}

/// Lists the records that the tables of a query went past. A stream has no keys to delete.
pub(super) fn passed_over(
    query: &QueryEntry,
    application: &Application,
    outcome: &Outcome,
) -> Vec<PassedOver> {
    let mut by_partition = SortedMap::<_, Vec<_>>::new();
    for (tp, offsets) in &outcome.passed_over {
        by_partition.entry(tp.clone()).or_default().extend(offsets.iter().copied());
    }

    let of_tables = by_partition.into_iter().filter(|(tp, _)| application.plan.reads_as_table(&tp.topic));
    let passed = of_tables.map(|(partition, offsets)| PassedOver {
        reader: title(query),
        cluster: None,
        partition,
        offsets,
    });
    passed.collect()
}

fn title(query: &QueryEntry) -> String {
    if query.name == "query" { "the query".to_owned() } else { format!("query {}", query.name) }
}

impl QueryWatcher {
    pub(super) fn kinder_defaults(&self, run: &dyn RunView) -> Vec<String> {
        let relies_on_it = |query: &&QueryEntry| {
            let mut given = query.config.keys().chain(query.program.catalog.properties().keys());
            let has_replicas =
                |it: &Application| it.settings.replication_factor > 1 && !it.plan.stores().is_empty();
            query.program.applications.iter().any(has_replicas)
                && !given.any(|name| name.ends_with("replication.factor"))
        };

        if !self.queries.internal_topics_follow_scenario || !run.has_faults() {
            return Vec::new();
        }

        let sentence = |query: &QueryEntry| {
            format!(
                "{} got replicated changelogs; Kafka's default replication.factor gives one replica",
                title(query)
            )
        };
        self.queries.entries().filter(relies_on_it).map(sentence).collect()
    }
}
