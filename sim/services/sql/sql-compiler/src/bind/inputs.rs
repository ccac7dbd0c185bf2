//! Resolves the names of columns.

use trial_streams_operators::{RowColumn, Type};

use super::Binder;
use crate::Source;
use crate::error::{Mistake, Result, bail};
use crate::expr::{ColumnId, Expr, Op, Slot};

/// The columns that no statement declares. Only windowed sources have the last two.
pub static SYSTEM_COLUMNS: [(&str, Slot, Type); 5] = [
    ("ROWTIME", Slot::Timestamp, Type::BigInt),
    ("ROWPARTITION", Slot::Partition, Type::Int),
    ("ROWOFFSET", Slot::Offset, Type::BigInt),
    ("WINDOWSTART", Slot::WindowStart, Type::BigInt),
    ("WINDOWEND", Slot::WindowEnd, Type::BigInt),
];

pub fn system_slot(name: &str) -> Option<Slot> {
    SYSTEM_COLUMNS.iter().find(|(known, ..)| *known == name).map(|(_, slot, _)| *slot)
}

/// A source in a `FROM` clause.
pub struct FromSource {
    pub alias: String,
    pub source: Source,
    /// The key, value and system columns.
    pub columns: Vec<(RowColumn, ColumnId)>,
}

impl FromSource {
    pub fn new(input: usize, alias: String, source: Source) -> FromSource {
        let schema = &source.schema;
        let slots = (0..schema.key.len())
            .map(|index| Slot::of_key(index, schema.key.len()))
            .chain((0..).map(Slot::Value));
        let system =
            SYSTEM_COLUMNS.iter().filter(|(_, slot, _)| source.window.is_some() || !slot.is_window_bound());
        let system = system.map(|(name, slot, ty)| (RowColumn::new(*name, ty.clone()), *slot));
        let columns = schema
            .columns()
            .cloned()
            .zip(slots)
            .chain(system)
            .map(|(column, slot)| (column, ColumnId { input, slot }))
            .collect();
        FromSource { alias, source, columns }
    }

    pub fn find(&self, name: &str, at: usize) -> Option<Expr> {
        let (column, id) = self.columns.iter().find(|(column, _)| column.name == name)?;
        Some(Expr::leaf(Op::Column(*id), column.ty.clone(), at))
    }

    pub fn keys(&self, at: usize) -> Vec<Expr> {
        self.source.schema.key.iter().filter_map(|column| self.find(&column.name, at)).collect()
    }
}

impl<'a> Binder<'a> {
    /// Returns the input with this alias or name, or all inputs.
    pub fn inputs_named(&self, name: Option<&str>, at: usize) -> Result<&'a [FromSource]> {
        let (inputs, Some(name)) = (self.inputs, name) else { return Ok(self.inputs) };
        let by_alias = inputs.iter().find(|input| input.alias == name);
        if let Some(input) = by_alias.or_else(|| inputs.iter().find(|input| input.source.name == name)) {
            return Ok(std::slice::from_ref(input));
        }
        if inputs.iter().any(|input| input.find(name, at).is_some_and(|column| column.ty.is_nested())) {
            bail!(
                at,
                "`{name}` is a column, not a source; read a struct's field with `->`, and a map's with `['key']`"
            );
        }
        Err(Mistake::unknown(
            at,
            "source or alias",
            name,
            &inputs.iter().map(|input| &*input.alias).collect::<Vec<_>>(),
        ))
    }

    pub(super) fn column(&self, source: Option<&str>, name: &str, at: usize) -> Result<Expr> {
        if source.is_none()
            && let Some(local) = self.local(name, at)
        {
            return Ok(local);
        }
        let inputs = self.inputs_named(source, at)?;
        let bound = system_slot(name).filter(|slot| slot.is_window_bound());
        let mut found = inputs.iter().filter_map(|input| Some((&input.alias, input.find(name, at)?)));
        match (found.next(), found.next(), bound) {
            (_, _, Some(slot)) if self.has_window => Ok(Expr::leaf(Op::Read(slot), Type::BigInt, at)),
            (Some((_, column)), None, _) => Ok(column),
            (Some((a, _)), Some((b, _)), _) => {
                bail!(at, "the column `{name}` is ambiguous; write {a}.{name} or {b}.{name}")
            }
            (_, _, Some(_)) => bail!(
                at,
                "{name} exists only in windowed sources, and in the SELECT list of a query with WINDOW"
            ),
            _ if inputs.is_empty() => bail!(at, "`{name}` is not a value; put text in single quotes"),
            _ => {
                let known: Vec<_> =
                    inputs.iter().flat_map(|input| &input.columns).map(|column| &*column.0.name).collect();
                Err(Mistake::unknown(at, "column", name, &known))
            }
        }
    }

    /// Finds a lambda's parameter, or the key that a join made up.
    fn local(&self, name: &str, at: usize) -> Option<Expr> {
        for (depth, parameters) in self.lambdas.iter().rev().enumerate() {
            if let Some(index) = parameters.iter().position(|parameter| parameter.name == name) {
                return Some(Expr::leaf(Op::Parameter { depth, index }, parameters[index].ty.clone(), at));
            }
        }
        let key = self.synthetic_key.as_ref().filter(|key| key.name == name)?;
        Some(Expr::leaf(Op::Read(Slot::Key), key.ty.clone(), at))
    }

    /// Names an expression in a message.
    pub fn describe(&self, expr: &Expr) -> String {
        let input = expr.column().map(|id| &self.inputs[id.input]);
        let column = input.and_then(|input| input.columns.iter().find(|(_, id)| Some(*id) == expr.column()));
        match (input.zip(column), &self.synthetic_key) {
            (Some((_, (column, _))), _) if self.inputs.len() == 1 => format!("`{}`", column.name),
            (Some((input, (column, _))), _) => format!("`{}.{}`", input.alias, column.name),
            (None, Some(key)) if expr.op == Op::Read(Slot::Key) => format!("`{}`", key.name),
            _ => "this expression".into(),
        }
    }
}
