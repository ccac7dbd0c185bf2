//! `ORDER BY` and `LIMIT` of a query that ends.
//!
//! `ORDER BY` is for pull queries. It takes expressions, and names or numbers of selected columns, each with `ASC` or
//! `DESC` and `NULLS FIRST` or `LAST`. Nulls come last by default, in both directions. Ties are sorted by the selected
//! columns.
//!
//! Over a table, `TOPK` and `TOPKDISTINCT` replace a row's old value with its new one, and the other columns break
//! ties. Since any row may move up, they keep all rows of a group. The rows of past windows stay in the stores.

use std::cmp::Ordering;

use trial_sorted::Sort;
use trial_streams_operators::Value;

use super::Item;
use crate::bind::Binder;
use crate::error::{Result, bail, ensure};
use crate::expr::Op;
use crate::syntax::{ExprNode, Form, OrderKey};

/// One expression of `ORDER BY`.
#[derive(Clone, Copy, Debug)]
pub struct SortKey {
    /// Its place in a row. One that is not selected follows the selected columns.
    column: usize,
    is_descending: bool,
    nulls_first: bool,
}

/// Binds `ORDER BY`, and appends the expressions that are not among the `items` yet.
pub(super) fn bind(keys: &[OrderKey], items: &mut Vec<Item>, binder: &mut Binder) -> Result<Vec<SortKey>> {
    let selected = items.len();
    let mut bound = Vec::new();
    for OrderKey { node, is_descending, nulls_first } in keys {
        let column = match find_selected(node, &items[..selected])? {
            Some(column) => column,
            None => {
                let expr = binder.bind(node)?;
                ensure!(
                    expr.find(Op::is_explode).is_none(),
                    node.at,
                    "select the table function with AS, and order by that name"
                );
                items.push(Item::unnamed(expr));
                items.len() - 1
            }
        };

        let ty = &items[column].expr.ty;
        ensure!(!ty.is_nested(), node.at, "{ty} has no order; order by one of its parts");
        bound.push(SortKey { column, is_descending: *is_descending, nulls_first: *nulls_first });
    }
    Ok(bound)
}

/// Finds the column of the result that a name or a number stands for.
fn find_selected(node: &ExprNode, items: &[Item]) -> Result<Option<usize>> {
    match &node.form {
        Form::Literal(Value::Int(number)) if (1..=items.len() as i32).contains(number) => {
            Ok(Some(*number as usize - 1))
        }
        Form::Literal(_) => bail!(
            node.at,
            "a constant gives no order; write a column's name without single quotes, or its number from 1 to {}",
            items.len()
        ),
        Form::Column { source: None, name } => {
            let Some(first) = items.iter().position(|item| item.name == *name) else { return Ok(None) };
            let is_clear = items.iter().all(|item| item.name != *name || item.expr == items[first].expr);
            ensure!(is_clear, node.at, "the result has two columns named `{name}`; rename one with AS");
            Ok(Some(first))
        }
        _ => Ok(None),
    }
}

/// Collects the rows of a query, and keeps those that its `ORDER BY` and `LIMIT` show.
#[derive(Clone, Debug)]
pub struct Ranking {
    keys: Vec<SortKey>,
    /// The number of selected columns.
    width: usize,
    limit: usize,
    rows: Vec<Value>,
}

impl Ranking {
    pub(crate) fn new(keys: &[SortKey], width: usize, limit: Option<u64>) -> Ranking {
        let limit = limit.map_or(usize::MAX, |limit| limit.try_into().unwrap_or(usize::MAX));
        Ranking { keys: keys.to_vec(), width, limit, rows: Vec::new() }
    }

    /// Tells whether the query has `ORDER BY`, so that no row is certain before the last.
    pub fn is_sorted(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Adds a row as the plan computes it.
    pub fn push(&mut self, row: Value) {
        self.rows.push(row);
        if self.rows.len() / 2 > self.limit {
            self.cut();
        }
    }

    /// Returns the rows to show, without the columns that only served to sort them.
    pub fn finish(mut self) -> impl Iterator<Item = Vec<Value>> {
        self.cut();
        self.rows.into_iter().map(move |row| row.items()[..self.width].to_vec())
    }

    fn cut(&mut self) {
        if self.is_sorted() {
            // The whole row breaks ties, so that the result does not depend on partitions.
            self.rows.stable_sort_by(|a, b| {
                let by_key = self.keys.iter().map(|key| key.compare(a, b)).find(|order| order.is_ne());
                by_key.unwrap_or_else(|| a.cmp(b))
            });
        }
        self.rows.truncate(self.limit);
    }
}

impl SortKey {
    fn compare(self, a: &Value, b: &Value) -> Ordering {
        let a = a.field(self.column);
        let b = b.field(self.column);
        let by_value = if self.is_descending { b.cmp(a) } else { a.cmp(b) };
        let is_last = |value: &Value| value.is_null() != self.nulls_first;
        is_last(a).cmp(&is_last(b)).then(by_value)
    }
}
