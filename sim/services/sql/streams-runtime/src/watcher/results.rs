//! Judges `expect.queries`, and notes what the queries skipped, repeated and answered.

use trial_client::consumer::ResetPolicy;
use trial_run_record::Mishandling::{Dropped, Failed, Late, Surplus};
use trial_run_record::ReservationKind::{KnownDifference, NotJudged, Observation};
use trial_run_record::{Account, Demand, Expectation, ExpectationId, Reservation, Subject};
use trial_service_api::RunView;
use trial_sorted::{SortedMap, SortedSet};
use trial_sql_compiler::PullQuery;
use trial_streams_operators::Context;
use trial_text::format::counted;
use trial_text::quantity::format_span;

use super::mishandled::subject;
use super::rows::Content;
use super::suspects::{Miss, Suspects, weak_settings};
use super::{QueryWatcher, differences, healthy_instances, pending, pull_stats};
use crate::audit::{Differences, Outcome};
use crate::service::{ExpectedQuery, QueryEntry};
use crate::{PullStats, Settings};

/// The rows of a pull query's last answer that its note shows.
const ROWS_SHOWN: usize = 3;

impl QueryWatcher {
    pub(super) fn outcomes(&self, query: &QueryEntry) -> impl Iterator<Item = &Outcome> {
        self.audit.outcomes().iter().filter(|outcome| {
            query.program.applications.iter().any(|it| it.plan.application_id() == outcome.application)
        })
    }

    pub(super) fn remarks(&self, run: &dyn RunView) -> Vec<Reservation> {
        let mut remarks = Vec::new();
        for query in self.queries.entries() {
            for (outcome, application) in self.outcomes(query).zip(&query.program.applications) {
                remarks.extend(outcome_remarks(outcome, &application.settings));
            }
            for (host, pull) in query.pull_clients() {
                remarks.extend(pull_stats(run, &host).map(|stats| pull_remark(pull, stats)));
            }
        }
        remarks.into_iter().map(|what| Observation.because(what)).collect()
    }

    pub(super) fn reservations(&self) -> Vec<Reservation> {
        let mut list = Vec::new();
        for query in self.queries.entries() {
            for (outcome, application) in self.outcomes(query).zip(&query.program.applications) {
                let id = &outcome.application;
                list.extend(
                    outcome
                        .unchecked
                        .map(|why| NotJudged.because(format!("query {id} was not checked, because {why}"))),
                );

                if outcome.outputs == 0 && outcome.counts.undecodable > 0 {
                    let skipped = counted(outcome.counts.undecodable, "record");
                    list.push(
                        NotJudged.because(format!("query {id} could not decode {skipped} and wrote nothing")),
                    );
                }

                let expected = self.queries.expected.iter().filter(|expected| expected.name == query.name);
                let found = SortedSet::from_iter(
                    expected.flat_map(|it| differences::affecting(it, &application.sql, outcome)),
                );
                list.extend(found.iter().map(|what| KnownDifference.because(format!("query {id}: {what}"))));
            }
        }
        list
    }

    /// Judges all expectations, and accounts for those that are not met.
    pub(super) fn expectations(&self, run: &dyn RunView) -> (Vec<Expectation>, Vec<Account>) {
        let mut expectations = Vec::new();
        let mut accounts = Vec::new();
        for query in self.queries.entries() {
            let outcomes = self.outcomes(query).collect();
            let suspects = Suspects { query, outcomes, compacted: run.has_compacted() };
            let mut list = Vec::from_iter(some_work(run, &suspects).map(|it| (Miss::NoInput, it)));

            for expected in self.queries.expected.iter().filter(|expected| expected.name == query.name) {
                list.extend(count_bounds(&suspects, expected));
                list.extend(pull_bounds(run, query, expected).into_iter().map(|it| (Miss::Unanswered, it)));
                for rows in expected.expected_rows(query).expect("the scenario was checked") {
                    list.push((Miss::ListedRows, super::expected_rows::judge(query, &rows, &self.audit)));
                }

                let other =
                    self.queries.entries().find(|other| Some(&other.name) == expected.same_as.as_ref());
                list.extend(other.map(|other| (Miss::OtherRows, self.same_rows(query, other))));
            }

            for (miss, expectation) in list {
                if !expectation.met {
                    accounts.extend(suspects.account(miss, &expectation, run.now()));
                }
                expectations.push(expectation);
            }
        }
        (expectations, accounts)
    }

    fn same_rows(&self, query: &QueryEntry, other: &QueryEntry) -> Expectation {
        let ours = self.final_rows(query);
        let theirs = self.final_rows(other);

        let mut surplus: SortedMap<Content<'_>, i64> = SortedMap::new();
        for (rows, sign) in [(&ours, 1), (&theirs, -1)] {
            for row in rows.iter() {
                *surplus.entry(*row).or_default() += sign;
            }
        }
        let common = ours.len() - surplus.values().filter(|count| **count > 0).sum::<i64>() as usize;
        Expectation {
            id: ExpectationId::key("queries.same_as").of(&query.name).of(&other.name),
            what: format!("{} ends with the same rows as {}", query.name, other.name),
            met: surplus.values().all(|count| *count == 0),
            found: format!("{} and {} rows, {common} in common", ours.len(), theirs.len()),
            subject: subject(query, &[Surplus, Late, Failed, Dropped]),
        }
    }

    /// Returns the records of the last persistent query, or only each key's last if it writes a table.
    fn final_rows(&self, query: &QueryEntry) -> Vec<Content<'_>> {
        let Some(last) = query.program.applications.last() else { return Vec::new() };
        let rows = super::rows::final_rows(last, &self.audit).into_iter();
        rows.map(|(_, record)| super::rows::content(last, record)).collect()
    }
}

/// Demands that a query has read something, because it would otherwise pass every checker.
fn some_work(run: &dyn RunView, suspects: &Suspects<'_>) -> Option<Expectation> {
    // Faults can keep such a query from running while its input is there.
    let query = suspects.query;
    let skips_old_input =
        |it: &crate::service::Application| it.settings.consumer.reset_policy != ResetPolicy::Earliest;
    let may_miss_input = query.stop.is_some() || query.program.applications.iter().any(skips_old_input);
    if run.has_outside_clients()
        || (may_miss_input && run.has_faults())
        || run.is_held_up(&Vec::from_iter(query.servers()))
    {
        return None;
    }

    // A query that has failed or is stuck violates `liveness`, which says more.
    let instances = healthy_instances(run);
    let ends = run.log_ends();
    let mut stalls =
        query.program.applications.iter().map(|it| pending::of_application(it, &instances, &ends));
    if stalls.any(|it| it.is_some()) || pending::abandoned(query, run).is_some() {
        return None;
    }

    // The audit cannot count the inputs of a query that it does not check, but an output shows that there was one.
    if suspects.outcomes.iter().any(|it| it.unchecked.is_some() && it.outputs > 0) {
        return None;
    }

    let read = suspects.outcomes.iter().map(|it| it.counts.processed - it.counts.undecodable).sum();
    Some(Expectation {
        id: Demand::Processes.id().of(&query.name),
        what: format!("{} processes at least 1 record", query.name),
        met: read > 0,
        found: counted(read, "readable record"),
        subject: subject(query, &[Failed]),
    })
}

fn pull_bounds(run: &dyn RunView, query: &QueryEntry, expected: &ExpectedQuery) -> Vec<Expectation> {
    let Some(limit) = expected.unanswered_max else { return Vec::new() };
    let bounds = query.pull_clients().map(|(host, pull)| {
        let gap = pull_stats(run, &host).filter(|stats| stats.answered > 0).map(|stats| stats.longest_gap);
        Expectation {
            id: ExpectationId::key("queries.unanswered_max").of(&pull.table).bounded(limit.0),
            what: format!(
                "the pull query on {} is unanswered for at most {}",
                pull.table,
                format_span(limit)
            ),
            met: gap.is_some_and(|gap| gap <= limit),
            found: gap.map_or("never answered".to_owned(), |gap| gap.to_string()),
            subject: Subject::Other,
        }
    });
    bounds.collect()
}

fn count_bounds(suspects: &Suspects<'_>, expected: &ExpectedQuery) -> Vec<(Miss, Expectation)> {
    let Suspects { query, outcomes, .. } = suspects;
    let outputs = outcomes.last().map_or(0, |outcome| outcome.outputs);
    let total = |count: fn(&Outcome) -> u64| outcomes.iter().copied().map(count).sum::<u64>();
    let bound = |key: &str,
                 verb: &str,
                 limit: Option<u64>,
                 noun,
                 found: u64,
                 holds: fn(&u64, &u64) -> bool,
                 ways: &[_]| {
        let what = format!("{} {verb} {}", query.name, counted(limit?, noun));
        Some(Expectation {
            id: ExpectationId::key(&format!("queries.{key}")).of(&query.name).bounded(limit?),
            what,
            met: holds(&found, &limit?),
            found: counted(found, noun),
            subject: subject(query, ways),
        })
    };
    let suspect = |miss| move |expectation| (miss, expectation);

    let bounds = [
        bound(
            "outputs_min",
            "writes at least",
            expected.outputs_min,
            "record",
            outputs,
            u64::ge,
            &[Late, Failed, Dropped],
        )
        .map(suspect(Miss::FewRows)),
        bound("outputs_max", "writes at most", expected.outputs_max, "record", outputs, u64::le, &[Surplus])
            .map(suspect(Miss::Repeats)),
        bound(
            "different_max",
            "has at most",
            expected.different_max,
            "difference",
            total(|it| it.differences.total()),
            u64::le,
            &[Surplus, Dropped],
        )
        .map(suspect(Miss::Repeats)),
        bound(
            "late_max",
            "drops at most",
            expected.late_max,
            "late record",
            total(|it| it.counts.late),
            u64::le,
            &[Late],
        )
        .map(suspect(Miss::Late)),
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
        "{answered} of {asked} pull queries on {} were answered, {from_standby} by a standby, at most {} apart; \
         the last had {}{}{}{}",
        pull.table,
        longest_gap.in_words(),
        counted(rows.len() as u64, "row"),
        String::from_iter(shown),
        failure.unwrap_or_default(),
        caveat.unwrap_or_default(),
    )
}
