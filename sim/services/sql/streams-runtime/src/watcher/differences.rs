//! Finds the documented differences from ksqlDB and Kafka Streams that could change an expected result.

use crate::audit::Outcome;
use crate::service::ExpectedQuery;

/// Says how the original could give another result for the statement `sql` than the one that was `expected`.
pub(super) fn affecting(expected: &ExpectedQuery, sql: &str, outcome: &Outcome) -> Vec<&'static str> {
    let sql = sql.to_uppercase();
    let code = sql.split('\'').step_by(2);
    let words = code.flat_map(|code| code.split(|c: char| !c.is_alphanumeric() && c != '_'));
    let words = Vec::from_iter(words.filter(|word| !word.is_empty()));
    let has = |phrase: &[&str]| words.windows(phrase.len()).any(|it| it == phrase);

    let expects_rows =
        expected.rows.is_some() || expected.rows_include.is_some() || expected.same_as.is_some();
    let expects_count = expected.outputs_min.is_some() || expected.outputs_max.is_some();
    let has_two_spans = sql.split("WITHIN").skip(1).any(|rest| rest.trim_start().starts_with('('));
    let has_restarted = outcome.restorations.len() > outcome.tasks.len();

    let differences = [
        (expects_rows && has(&["COUNT_DISTINCT"]), "COUNT_DISTINCT is exact here, and an estimate in ksqlDB"),
        (
            expects_rows && (has(&["RANDOM"]) || has(&["UUID"])),
            "RANDOM() and UUID() repeat here, but not in ksqlDB",
        ),
        (
            expects_rows && has(&["SESSION"]) && (has(&["EARLIEST_BY_OFFSET"]) || has(&["LATEST_BY_OFFSET"])),
            "ksqlDB orders the values of merged sessions differently",
        ),
        (
            expects_rows && has(&["EMIT", "FINAL"]),
            "EMIT FINAL emits every closed window here, but ksqlDB can lose some when stream time jumps",
        ),
        (
            (expects_rows || expects_count) && has(&["RIGHT"]) && has_two_spans,
            "ksqlDB swaps the two times of WITHIN in a RIGHT JOIN",
        ),
        (
            (expects_rows || expected.outputs_max.is_some()) && has_restarted && outcome.counts.late > 0,
            "a task restarted, after which Kafka Streams can accept late records that were dropped here",
        ),
    ];
    differences.into_iter().filter_map(|(applies, difference)| applies.then_some(difference)).collect()
}
