//! Compares the rows of a run with those of the reference, in the columns that the test asserts.

use trial_sorted::{Sort, SortedMap, SortedSet};
use trial_sql_compiler::{Row, Source, SourceKind, unmatched};
use trial_streams_operators::{RowColumn, Value};
use trial_text::format::counted;

/// The most rows of one kind that a difference shows.
const ROWS_SHOWN: usize = 3;

/// A difference that does no harm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Leeway {
    /// Each key has the same rows in the same order.
    OrderBetweenKeys,
    /// A table has other updates, which lead to the same rows.
    Updates,
}

/// A difference that a reader would notice.
#[derive(Debug)]
pub(crate) struct Difference {
    pub summary: String,
    pub details: Vec<String>,
}

/// Follows the sources of one run.
#[derive(Default)]
pub(crate) struct Comparison {
    /// The rows of each table by key: the reference's, and the run's.
    tables: SortedMap<String, [SortedMap<Row, Row>; 2]>,
}

impl Comparison {
    /// Compares the rows that `source` has got since the last call.
    pub fn check(
        &mut self,
        source: &Source,
        asserted: &SortedSet<String>,
        reference: &[Row],
        found: &[Row],
    ) -> Result<Option<Leeway>, Difference> {
        let key = source.key_columns();
        let mut columns = source.row_columns();
        columns.retain(|column| asserted.contains(&column.name) || key.contains(column));
        let sides = [reference, found].map(|rows| Vec::from_iter(rows.iter().map(|row| row.only(&columns))));
        let view = View { name: &source.name, key: &key, columns: &columns };

        if source.kind == SourceKind::Table {
            self.update_table(&view, &sides)?;
        }
        let [reference_by_key, found_by_key] = sides.each_ref().map(|rows| view.by_key(rows));
        if sides[0] == sides[1] {
            Ok(None)
        } else if reference_by_key == found_by_key {
            Ok(Some(Leeway::OrderBetweenKeys))
        } else if source.kind == SourceKind::Table {
            Ok(Some(Leeway::Updates))
        } else {
            Err(view.other_rows(&sides).unwrap_or_else(|| view.other_order(&reference_by_key, &found_by_key)))
        }
    }

    fn update_table(&mut self, view: &View<'_>, sides: &[Vec<Row>; 2]) -> Result<(), Difference> {
        let tables = self.tables.entry(view.name.to_owned()).or_default();
        let mut touched = SortedSet::new();
        for (table, rows) in tables.iter_mut().zip(sides) {
            for row in rows {
                let key = view.key_of(row);
                table.remove(&key);
                table.extend((!row.is_tombstone).then(|| (key.clone(), row.clone())));
                touched.insert(key);
            }
        }

        touched.retain(|key| tables[0].get(key) != tables[1].get(key));
        if touched.is_empty() {
            return Ok(());
        }
        let details = touched.iter().take(ROWS_SHOWN).flat_map(|key| {
            let [expected, found] = tables.each_ref().map(|table| {
                table.get(key).map_or("no such row".to_owned(), |row| row.to_text(view.columns))
            });
            [format!("  expected  {expected}"), format!("  found     {found}")]
        });
        let summary = format!("the table {} differs in {}", view.name, counted(touched.len() as u64, "row"));
        Err(Difference { summary, details: details.collect() })
    }
}

/// The part of a source that is compared.
struct View<'a> {
    name: &'a str,
    key: &'a [RowColumn],
    columns: &'a [RowColumn],
}

type RowsByKey<'a> = SortedMap<Row, Vec<&'a Row>>;

impl View<'_> {
    fn key_of(&self, row: &Row) -> Row {
        Row { is_tombstone: false, ..row.only(self.key) }
    }

    /// Rows without a key have no order, so they are sorted.
    fn by_key<'a>(&self, rows: &'a [Row]) -> RowsByKey<'a> {
        let mut by_key = RowsByKey::new();
        for row in rows {
            by_key.entry(self.key_of(row)).or_default().push(row);
        }
        for (_, rows) in by_key.iter_mut().filter(|(key, _)| key.cells.values().all(Value::is_null)) {
            rows.stable_sort();
        }
        by_key
    }

    fn other_rows(&self, [reference, found]: &[Vec<Row>; 2]) -> Option<Difference> {
        let known = SortedSet::from_iter(reference);
        let (repeated, other) = unmatched(found, reference).into_iter().partition(|row| known.contains(row));

        let mut counts = Vec::new();
        let mut details = Vec::new();
        for (word, rows) in
            [("missing", unmatched(reference, found)), ("repeated", repeated), ("extra", other)]
        {
            counts.extend((!rows.is_empty()).then(|| counted(rows.len() as u64, &format!("{word} row"))));
            details.extend(
                rows.iter().take(ROWS_SHOWN).map(|row| format!("  {word:<8}  {}", row.to_text(self.columns))),
            );
        }
        (!counts.is_empty())
            .then(|| Difference { summary: format!("{} has {}", self.name, counts.join(" and ")), details })
    }

    /// Describes the first key whose rows are the same, but in another order.
    fn other_order(&self, reference: &RowsByKey<'_>, found: &RowsByKey<'_>) -> Difference {
        let mut pairs = reference.values().flatten().zip(found.values().flatten());
        let details = pairs.find(|(expected, found)| expected != found).map(|(expected, found)| {
            vec![
                format!("  expected next  {}", expected.to_text(self.columns)),
                format!("  found          {}", found.to_text(self.columns)),
            ]
        });
        Difference {
            summary: format!("{} has the rows of one key in another order", self.name),
            details: details.unwrap_or_default(),
        }
    }
}
