//! Judges `rows` and `rows_include` of `expect.queries`.

use trial_run_record::Mishandling::{Dropped, Failed, Late, Surplus};
use trial_run_record::{Expectation, ExpectationId};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Row, Source, SourceKind, unmatched};
use trial_text::format::counted;

use super::mishandled::subject;
use crate::audit::Audit;
use crate::service::{ExpectedRows, QueryEntry};

/// The most rows of one kind that a miss shows.
const ROWS_SHOWN: usize = 3;

pub(super) fn judge(query: &QueryEntry, expected: &ExpectedRows<'_>, audit: &Audit) -> Expectation {
    let ExpectedRows { source, columns, rows, is_complete } = expected;
    let (found, unreadable) = final_rows(source, audit);
    let found = Vec::from_iter(found.iter().map(|row| Row { is_tombstone: false, ..row.only(columns) }));

    let missing = unmatched(rows, &found);
    let others = unmatched(&found, rows);
    let met = missing.is_empty() && (!is_complete || (others.is_empty() && unreadable == 0));

    let mut facts = vec![counted(found.len() as u64, "row")];
    facts.extend((unreadable > 0).then(|| counted(unreadable, "unreadable record")));
    for (word, rows) in [("missing", missing), ("not listed", others)] {
        let shown =
            Vec::from_iter(rows.iter().take(ROWS_SHOWN).map(|row| format!("({})", row.to_text(columns))));
        let more = if rows.len() > ROWS_SHOWN { " ..." } else { "" };
        facts.extend(
            (!met && !rows.is_empty()).then(|| format!("{} {word}: {}{more}", rows.len(), shown.join(" "))),
        );
    }

    let (key, verb) = if *is_complete {
        ("queries.rows", "ends with exactly")
    } else {
        ("queries.rows_include", "includes")
    };
    Expectation {
        id: ExpectationId::key(key).of(&query.name).of(&source.name).bounded(rows.len() as u64),
        what: format!(
            "{} of {} {verb} {}",
            source.name,
            query.name,
            counted(rows.len() as u64, "listed row")
        ),
        met,
        found: facts.join("; "),
        subject: subject(query, &[Surplus, Late, Failed, Dropped]),
    }
}

/// Returns a stream's committed rows or a table's last ones, and the number of records that are none.
fn final_rows(source: &Source, audit: &Audit) -> (Vec<Row>, u64) {
    let mut rows = Vec::new();
    let mut unreadable = 0;
    let schemas = audit.schemas();
    for (_, record) in audit.committed(&source.topic) {
        match source.row(
            record.key.as_deref(),
            record.value.as_deref(),
            record.timestamp,
            &record.headers,
            &schemas,
        ) {
            Ok(row) => rows.push(row),
            Err(_) => unreadable += 1,
        }
    }

    if source.kind == SourceKind::Table {
        let key = source.key_columns();
        let mut last = SortedMap::new();
        last.extend(rows.into_iter().map(|row| (row.only(&key).cells, row)));
        rows = last.into_values().filter(|row| !row.is_tombstone).collect();
    }
    (rows, unreadable)
}
