//! Judges `expect.queries`, and notes what the queries skipped, repeated and answered.

use std::collections::BTreeMap;

use trial_client::consumer::ResetPolicy;
use trial_query::audit::{Differences, Outcome};
use trial_query::{PullStats, Settings};
use trial_reports::Expectation;
use trial_scenarios::{ExpectedQuery, QueryEntry};
use trial_sql::PullQuery;
use trial_streams::Context;
use trial_text::format::counted;
use trial_text::quantity::format_span;
use trial_world::Engine;

use super::suspects::{Suspects, Symptom, weak_settings};
use crate::member::Member;
use crate::run::Run;

/// The rows of a pull query's last answer that its note shows.
const ROWS_SHOWN: usize = 3;

type Row<'a> = (Option<&'a [u8]>, Option<&'a [u8]>);

impl<E: Engine<Member>> Run<E> {
    fn outcomes(&self, query: &QueryEntry) -> impl Iterator<Item = &Outcome> {
        let all = self.watch.queries.iter().flat_map(|audit| audit.outcomes());
        all.filter(|outcome| {
            query.program.applications.iter().any(|it| it.plan.application_id() == outcome.application)
        })
    }

    pub(super) fn pull_stats(&self, host: &str) -> Option<&PullStats> {
        let Member::Query(node) = self.world.node(self.world.find(host)?)? else { return None };
        node.pulls()
    }

    pub(crate) fn query_remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        for query in self.scenario.query_entries() {
            for (outcome, application) in self.outcomes(query).zip(&query.program.applications) {
                remarks.extend(outcome_remarks(outcome, &application.settings));
            }
            remarks.extend(
                query
                    .pull_clients()
                    .filter_map(|(host, pull)| Some(pull_remark(pull, self.pull_stats(&host)?))),
            );
        }
        remarks
    }

    /// With `needs_work`, a query that read nothing fails the run, because it would pass every checker.
    pub(crate) fn query_expectations(&self, needs_work: bool) -> Vec<Expectation> {
        let mut list = Vec::new();
        for query in self.scenario.query_entries() {
            let compacted = self.watch.reached.contains("log-compacted");
            let suspects = Suspects { query, outcomes: self.outcomes(query).collect(), compacted };
            // Faults can keep such a query from running while its input is there.
            let may_miss_input = query.stop.is_some()
                || query
                    .program
                    .applications
                    .iter()
                    .any(|it| it.settings.consumer.reset_policy != ResetPolicy::Earliest);
            if needs_work && self.outside.is_none() && (!may_miss_input || self.plan.entries.is_empty()) {
                let read = self.outcomes(query).map(|it| it.counts.processed - it.counts.undecodable).sum();
                let what = format!("{} processes at least 1 record", query.name);
                let found = counted(read, "readable record");
                list.push(suspects.annotate(
                    Symptom::NoInput,
                    Expectation { what, met: read > 0, found, subject: Default::default() },
                ));
            }
            for expected in self.scenario.expect.queries.iter().filter(|expected| expected.name == query.name)
            {
                list.extend(count_bounds(&suspects, expected));
                list.extend(
                    self.pull_bounds(query, expected)
                        .into_iter()
                        .map(|it| suspects.annotate(Symptom::Unanswered, it)),
                );
                let other = self
                    .scenario
                    .query_entries()
                    .find(|other| Some(&other.name) == expected.same_as.as_ref());
                list.extend(
                    other.map(|other| suspects.annotate(Symptom::OtherRows, self.same_rows(query, other))),
                );
            }
        }
        list
    }

    fn pull_bounds(&self, query: &QueryEntry, expected: &ExpectedQuery) -> Vec<Expectation> {
        let Some(limit) = expected.unanswered_max else { return Vec::new() };
        let bounds = query.pull_clients().map(|(host, pull)| {
            let gap =
                self.pull_stats(&host).filter(|stats| stats.answered > 0).map(|stats| stats.longest_gap);
            Expectation {
                what: format!(
                    "the pull query on {} is unanswered for at most {}",
                    pull.table,
                    format_span(limit)
                ),
                met: gap.is_some_and(|gap| gap <= limit),
                found: gap.map_or("never answered".to_owned(), |gap| gap.to_string()),
                subject: Default::default(),
            }
        });
        bounds.collect()
    }

    fn same_rows(&self, query: &QueryEntry, other: &QueryEntry) -> Expectation {
        let (ours, theirs) = (self.final_rows(query), self.final_rows(other));
        let mut surplus: BTreeMap<Row<'_>, i64> = BTreeMap::new();
        for (rows, sign) in [(&ours, 1), (&theirs, -1)] {
            rows.iter().for_each(|row| *surplus.entry(*row).or_default() += sign);
        }
        let common = ours.len() - surplus.values().filter(|count| **count > 0).sum::<i64>() as usize;
        Expectation {
            what: format!("{} ends with the same rows as {}", query.name, other.name),
            met: surplus.values().all(|count| *count == 0),
            found: format!("{} and {} rows, {common} in common", ours.len(), theirs.len()),
            subject: Default::default(),
        }
    }

    /// Returns the records of the last persistent query, or only each key's last if it writes a table.
    fn final_rows(&self, query: &QueryEntry) -> Vec<Row<'_>> {
        let Some((audit, last)) = self.watch.queries.as_ref().zip(query.program.applications.last()) else {
            return Vec::new();
        };
        let rows = super::rows::final_rows(last, audit).into_iter();
        rows.map(|(_, record)| (record.key.as_deref(), record.value.as_deref())).collect()
    }
}

fn count_bounds(suspects: &Suspects<'_>, expected: &ExpectedQuery) -> Vec<Expectation> {
    let Suspects { query, outcomes, .. } = suspects;
    let outputs = outcomes.last().map_or(0, |outcome| outcome.outputs);
    let total = |count: fn(&Outcome) -> u64| outcomes.iter().copied().map(count).sum::<u64>();
    let bound = |verb: &str, limit: Option<u64>, noun, found: u64, holds: fn(&u64, &u64) -> bool| {
        let what = format!("{} {verb} {}", query.name, counted(limit?, noun));
        Some(Expectation {
            what,
            met: holds(&found, &limit?),
            found: counted(found, noun),
            subject: Default::default(),
        })
    };
    let suspect = |symptom| move |expectation| suspects.annotate(symptom, expectation);
    let bounds = [
        bound("writes at least", expected.outputs_min, "record", outputs, u64::ge)
            .map(suspect(Symptom::FewRows)),
        bound("writes at most", expected.outputs_max, "record", outputs, u64::le)
            .map(suspect(Symptom::Repeats)),
        bound(
            "has at most",
            expected.differences_max,
            "difference",
            total(|it| it.differences.total()),
            u64::le,
        )
        .map(suspect(Symptom::Repeats)),
        bound("drops at most", expected.late_max, "late record", total(|it| it.counts.late), u64::le),
    ];
    bounds.into_iter().flatten().collect()
}

fn outcome_remarks(outcome: &Outcome, settings: &Settings) -> impl Iterator<Item = String> {
    let skipped = counted(outcome.counts.undecodable + outcome.counts.unencodable, "record");
    let remarks = [
        outcome.first_error.as_ref().map(|error| format!("skipped {skipped}; the first: {error}")),
        outcome.first_failure.as_ref().map(|failure| {
            format!("could not compute {}, such as {failure}", counted(outcome.counts.failed, "result"))
        }),
        outcome.unchecked.map(|why| format!("was not checked, because {why}")),
        weak_settings(outcome, settings).map(|weak| format!("{} ({weak})", differences_in_words(outcome))),
        (outcome.reopened_windows > 0).then(|| {
            format!(
                "wrote more than one final result for {}; Kafka Streams does so if a record arrives at the instant \
                 at which its session or sliding window closes",
                counted(outcome.reopened_windows, "window")
            )
        }),
    ];
    remarks.into_iter().flatten().map(|remark| format!("query {} {remark}", outcome.application))
}

fn differences_in_words(outcome: &Outcome) -> String {
    let Differences { missing, surplus, entries } = outcome.differences;
    let kinds = [(missing, "missing record"), (surplus, "surplus record"), (entries, "wrong key")];
    let kinds =
        Vec::from_iter(kinds.iter().filter(|kind| kind.0 > 0).map(|&(count, noun)| counted(count, noun)));
    let again = match outcome.processed_again {
        0 => String::new(),
        count => format!("processed {} again, and ", counted(count, "record")),
    };
    format!(
        "{again}has {} in its topics and stores: {}",
        counted(outcome.differences.total(), "difference"),
        kinds.join(", ")
    )
}

fn pull_remark(pull: &PullQuery, stats: &PullStats) -> String {
    let PullStats { asked, answered, from_standby, longest_gap, last_rows, .. } = stats;
    if *answered == 0 {
        return format!("0 of {asked} pull queries on {} were answered", pull.table);
    }
    let context = Context::at(stats.last_wall_ms);
    let rows = pull.rows(last_rows.clone(), &context);
    let failure = context.first_failure().map(|failure| format!("; it could not compute {failure}"));
    let caveat = pull.caveat(last_rows, &context).map(|caveat| format!("; {caveat}"));
    let shown = rows.iter().take(ROWS_SHOWN).map(|row| {
        let cells = row.iter().zip(&pull.columns).map(|(value, column)| value.to_text(&column.ty));
        format!(" ({})", Vec::from_iter(cells).join(", ").replace(char::is_control, " "))
    });
    format!(
        "{answered} of {asked} pull queries on {} were answered, {from_standby} by a standby, at most {longest_gap} apart; \
         the last had {}{}{}{}",
        pull.table,
        counted(rows.len() as u64, "row"),
        String::from_iter(shown),
        failure.unwrap_or_default(),
        caveat.unwrap_or_default(),
    )
}
