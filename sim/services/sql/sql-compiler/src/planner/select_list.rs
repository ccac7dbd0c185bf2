//! Expands and names the items of a `SELECT` list, and divides them into key and value.

use trial_sorted::{Sort, SortedSet};
use trial_streams_operators::{RowColumn, Schema, Type};

use super::QueryAnalysis;
use crate::bind::{Binder, FromSource, system_slot};
use crate::error::{Result, bail, ensure};
use crate::expr::{Expr, Op, Slot};
use crate::syntax::{ExprNode, Form, Select, SelectItem};

const GENERATED: &str = "KSQL_COL";
pub const COLUMNS_MAX: usize = 5000;

/// A column of a query's result.
#[derive(Clone)]
pub struct Item {
    pub name: String,
    pub expr: Expr,
    from_star: bool,
}

impl Item {
    pub(super) fn unnamed(expr: Expr) -> Item {
        Item { name: String::new(), expr, from_star: false }
    }

    pub fn column(&self) -> RowColumn {
        RowColumn::new(&self.name, self.expr.ty.clone())
    }
}

/// Makes up names that no column of the inputs has.
pub struct Aliases(SortedSet<(String, u32)>);

impl Aliases {
    pub fn new(inputs: &[FromSource]) -> Aliases {
        Aliases(
            inputs
                .iter()
                .flat_map(|input| input.source.schema.columns())
                .map(|column| split_number(&column.name))
                .collect(),
        )
    }

    pub fn fresh(&mut self, name: &str) -> String {
        let stem = split_number(name).0;
        let number = (0..u32::MAX).find(|number| self.0.insert((stem.clone(), *number))).unwrap_or_default();
        if number == 0 && stem != GENERATED { stem } else { format!("{stem}_{number}") }
    }
}

fn split_number(name: &str) -> (String, u32) {
    name.rsplit_once('_')
        .and_then(|(stem, number)| Some((stem.into(), number.parse().ok()?)))
        .unwrap_or_else(|| (name.into(), 0))
}

pub fn bind(select: &Select, partition_by: &[Expr], binder: &mut Binder) -> Result<Vec<Item>> {
    let mut items = Vec::new();
    let mut aliases = Aliases::new(binder.inputs);
    for item in &select.items {
        match item {
            SelectItem::All { source, at } => {
                let columns = all_columns(source.as_deref(), *at, binder)?;
                let is_rekeyed =
                    !select.partition_by.is_empty() && (source.is_none() || select.joins.is_empty());
                items.extend(if is_rekeyed {
                    new_keys_first(columns, select, partition_by, binder)
                } else {
                    columns
                });
            }
            SelectItem::One { node: ExprNode { form: Form::AllFields, args, at, .. }, alias: None } => {
                let value = binder.bind(&args[0])?;
                let Type::Struct(fields) = &value.ty else {
                    bail!(*at, "`->*` needs a STRUCT, not {}", value.ty)
                };
                let item = |(index, field): (_, &RowColumn)| Item {
                    name: field.name.clone(),
                    expr: value.clone().wrap(Op::Field(index), field.ty.clone()),
                    from_star: false,
                };
                items.extend(fields.iter().enumerate().map(item));
            }
            SelectItem::One { node, alias } => {
                let expr = binder.bind(node)?;
                let is_untyped = expr.ty.contains(&mut |part| *part == Type::Null);
                ensure!(
                    !is_untyped,
                    node.at,
                    "a bare NULL has no type; write CAST(NULL AS STRING), for example"
                );
                let name = alias.as_ref().map_or_else(
                    || name_of(node, &expr, binder.inputs, &mut aliases),
                    |alias| alias.text.clone(),
                );
                items.push(Item { name, expr, from_star: false });
            }
        }

        ensure!(
            items.len() <= COLUMNS_MAX,
            select.at,
            "the query has more than {COLUMNS_MAX} columns; leave some out"
        );
    }
    Ok(items)
}

/// Names an item without an alias. A column that several sources have gets its source's alias as a prefix.
fn name_of(node: &ExprNode, expr: &Expr, inputs: &[FromSource], aliases: &mut Aliases) -> String {
    let name = match &node.form {
        Form::Column { name, .. } => name,
        Form::Field(field) => return aliases.fresh(&field.text),
        _ => return aliases.fresh(GENERATED),
    };
    let is_shared = inputs.iter().filter(|input| input.find(name, expr.at).is_some()).count() > 1;
    expr.column()
        .filter(|_| is_shared)
        .map_or_else(|| name.into(), |id| format!("{}_{name}", inputs[id.input].alias))
}

fn all_columns(source: Option<&str>, at: usize, binder: &Binder) -> Result<Vec<Item>> {
    let item = |name, op, ty: &Type| Item { name, expr: Expr::leaf(op, ty.clone(), at), from_star: true };
    let synthetic = binder.synthetic_key.iter().filter(|_| source.is_none());
    let mut items: Vec<_> =
        synthetic.map(|key| item(key.name.clone(), Op::Read(Slot::Key), &key.ty)).collect();
    for input in binder.inputs_named(source, at)? {
        let prefix = if binder.inputs.len() > 1 { format!("{}_", input.alias) } else { String::new() };
        for is_next in [Slot::is_key, Slot::is_window_bound, |slot| matches!(slot, Slot::Value(_))] {
            let columns = input.columns.iter().filter(|(_, id)| is_next(id.slot));
            items.extend(
                columns.map(|(column, id)| {
                    item(format!("{prefix}{}", column.name), Op::Column(*id), &column.ty)
                }),
            );
        }
    }
    Ok(items)
}

/// Orders `*` after `PARTITION BY`: the new key, then each source's values and old key.
fn new_keys_first(mut rest: Vec<Item>, select: &Select, keys: &[Expr], binder: &Binder) -> Vec<Item> {
    let mut items = Vec::new();
    let mut aliases = Aliases::new(binder.inputs);
    for (key, node) in keys.iter().zip(&select.partition_by) {
        let column = rest.extract_if(.., |item| item.expr == *key).next();
        items.push(column.unwrap_or_else(|| Item {
            name: name_of(node, key, binder.inputs, &mut aliases),
            expr: key.clone(),
            from_star: true,
        }));
    }
    rest.stable_sort_by_key(|item| item.expr.column().map(|id| (id.input, id.slot.is_key())));
    items.extend(rest);
    items
}

impl QueryAnalysis {
    /// Returns the schema of the topic that a persistent query writes, and the expressions of its value.
    pub fn sink_columns(&self) -> Result<(Schema, Vec<Expr>)> {
        let mut values = self.items.clone();
        let is_key = |item: &Item| self.keys.iter().any(|(key, _)| *key == item.expr);
        values.retain(|item| !item.from_star || system_slot(&item.name).is_none() || is_key(item));

        let mut names = SortedSet::new();
        for Item { name, expr, from_star } in &values {
            ensure!(
                *from_star || system_slot(name).is_none(),
                expr.at,
                "`{name}` is reserved for a system column; choose another name with AS"
            );
            ensure!(
                names.insert(name),
                expr.at,
                "the result has two columns named `{name}`; rename one with AS"
            );
        }

        let mut key = Vec::new();
        for (expr, name) in &self.keys {
            match &values.extract_if(.., |item| item.expr == *expr).collect::<Vec<_>>()[..] {
                [] => bail!(expr.at, "{name} is part of the result's key; add it to the SELECT list"),
                [item] => key.push(item.column()),
                [_, again, ..] => bail!(
                    again.expr.at,
                    "the key is selected twice; copy it into the value with AS_VALUE(...)"
                ),
            }
        }

        ensure!(
            !values.is_empty(),
            self.at,
            "the result has only key columns; select another, or copy one with AS_VALUE(...)"
        );
        Ok((
            Schema { key, value: values.iter().map(Item::column).collect() },
            values.into_iter().map(|item| item.expr).collect(),
        ))
    }
}
