//! Queries that read the store of a running query.
//!
//! As in ksqlDB, that holds with `EMIT FINAL` too, and closed windows show only within `RETENTION`. A pull query that
//! aggregates reads the topic instead. A persistent query can aggregate a windowed table, but cannot join or copy it.

use trial_sorted::{Sort, SortedSet};
use trial_streams_operators::{Codec, Context, Record, RowColumn, Type, Value, WindowKind};

use super::{FinalResults, QueryAnalysis, Ranking, RowLayout, TableView};
use crate::error::{Result, bail};
use crate::expr::{ComparisonOperator, Expr, Op, Slot, can_cast, cast};
use crate::{Caveat, Query};

/// Past this many keys, a query scans the table.
const LOOKUPS_MAX: usize = 10_000;

/// A question about the current rows of a table.
#[derive(Clone, Debug)]
pub struct PullQuery {
    /// The table.
    pub table: String,
    /// The id of the query that maintains it.
    pub query: String,
    /// The store to read.
    pub store: String,
    /// The encoding by whose hash the store's keys are partitioned.
    pub key_codec: Codec,
    /// The keys to look up. `None` means every entry of every partition.
    pub keys: Option<Vec<Value>>,
    /// The columns of the result.
    pub columns: Vec<RowColumn>,
    /// The reason to doubt the table's rows, from the query that maintains it.
    pub table_caveat: Option<Caveat>,
    /// The way to tell incomplete rows, if that reason is [`Caveat::OpenWindows`] and each row has one window.
    pub final_results: Option<FinalResults>,
    ranking: Ranking,
    view: TableView,
    filter: Option<Expr>,
    values: Vec<Expr>,
}

impl PullQuery {
    pub(crate) fn new(select: &QueryAnalysis, query: &Query, view: &TableView) -> Result<PullQuery> {
        let filter = select.filter.as_ref().map(|filter| RowLayout::Direct.place(&filter.expr));
        let values: Vec<_> = select.items.iter().map(|item| RowLayout::Direct.place(&item.expr)).collect();
        if let Some(column) = values
            .iter()
            .chain(&filter)
            .flat_map(Expr::parts)
            .find(|part| part.slot().is_some_and(Slot::is_position))
        {
            bail!(
                column.at,
                "a store keeps no partitions or offsets; add EMIT CHANGES to read them from the topic"
            );
        }
        let table = &select.inputs[0].source;
        Ok(PullQuery {
            table: table.name.clone(),
            query: query.id.clone(),
            store: view.store.into(),
            key_codec: view.key_codec.clone(),
            keys: filter.as_ref().and_then(|filter| keys(filter, &table.schema.key)),
            columns: select.columns(),
            table_caveat: query.caveat.clone(),
            final_results: query.final_results.clone(),
            ranking: select.ranking(),
            view: view.clone(),
            filter,
            values,
        })
    }

    /// Computes the result from the store's entries of all partitions. Without `ORDER BY`, it is sorted by key.
    pub fn rows(&self, mut entries: Vec<Record>, context: &Context) -> Vec<Vec<Value>> {
        entries.stable_sort_by(|a, b| (&a.key, a.window).cmp(&(&b.key, b.window)));

        let mut ranking = self.ranking.clone();
        for row in entries.into_iter().filter_map(|entry| self.row(&entry.within(context.clone()))) {
            ranking.push(row);
        }
        ranking.finish().collect()
    }

    /// Finds out whether a ranking shows a window that some partition has already dropped.
    pub fn caveat(&self, entries: &[Record], context: &Context) -> Option<Caveat> {
        let windows = self.view.windows.filter(|_| self.ranking.is_sorted())?;
        let is_session = windows.kind() == WindowKind::Session;
        let time = |entry: &Record| entry.window.map(|it| if is_session { it.end } else { it.start });
        let expired = entries.iter().filter_map(time).max()?.saturating_sub(windows.retention_ms());

        let kept = Vec::from_iter(entries.iter().filter(|entry| time(entry) > Some(expired)).cloned());
        let shows_expired =
            kept.len() < entries.len() && self.rows(kept, context) != self.rows(entries.into(), context);
        shows_expired.then(|| Caveat::ExpiredWindows { table: self.table.clone() })
    }

    /// Returns the result for one entry of the store, unless the table or the query filters it out.
    fn row(&self, entry: &Record) -> Option<Value> {
        let passes =
            |filter: &Option<Expr>, record| filter.as_ref().is_none_or(|filter| filter.holds(record));
        let value = self.view.row.as_ref().map_or_else(|| entry.value.clone(), |row| row.eval(entry));
        let row = Record { value, ..entry.clone() };
        (passes(&self.view.filter, entry) && passes(&self.filter, &row))
            .then(|| Value::row(self.values.iter().map(|value| value.eval(&row))))
    }
}

/// Lists keys that include all for which the filter can hold.
fn keys(filter: &Expr, columns: &[RowColumn]) -> Option<Vec<Value>> {
    let mut keys = vec![Vec::new()];
    for (index, column) in columns.iter().enumerate() {
        let choices = candidates(filter, Slot::of_key(index, columns.len()), &column.ty)
            .filter(|choices| choices.len() * keys.len() <= LOOKUPS_MAX)?;
        keys = keys
            .iter()
            .flat_map(|key| choices.iter().map(|choice| [key.clone(), vec![choice.clone()]].concat()))
            .collect();
    }
    Some(
        keys.into_iter()
            .map(|mut key| if key.len() == 1 { key.remove(0) } else { Value::row(key) })
            .collect(),
    )
}

/// Lists the values to which a condition confines one column.
fn candidates(condition: &Expr, column: Slot, ty: &Type) -> Option<SortedSet<Value>> {
    let constant = |expr: &Expr| {
        let is_constant = expr.find(|op| matches!(op, Op::Read(_) | Op::Call(_))).is_none();
        let is_exact =
            expr.ty == *ty || (can_cast(&expr.ty, ty) && ty.is_number() && expr.ty != Type::Double);
        (is_constant && is_exact)
            .then(|| cast(&expr.eval(&Record::default()), &expr.ty, ty))?
            .filter(|key| !key.is_null())
    };
    match (&condition.op, &condition.args[..]) {
        (Op::And, [a, b]) => candidates(a, column, ty).or_else(|| candidates(b, column, ty)),
        (Op::Or, [a, b]) => Some(&candidates(a, column, ty)? | &candidates(b, column, ty)?),
        (Op::In | Op::Compare(ComparisonOperator::Eq), [key, values @ ..])
        | (Op::Compare(ComparisonOperator::Eq), [values @ .., key])
            if key.slot() == Some(column) =>
        {
            values.iter().map(constant).collect()
        }
        _ => None,
    }
}
