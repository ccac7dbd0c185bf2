//! Typed expressions.

mod cast;
mod eval;
mod operators;

use trial_streams_operators::{Decimal, Type, Value};

use crate::functions::{Aggregate, ScalarCall};
pub use cast::{can_cast, cast, parse_boolean};
pub use eval::charge;
pub use operators::{Arithmetic, ComparisonOperator};

/// An expression whose names are resolved and whose types are checked.
#[derive(Clone, Debug)]
pub struct Expr {
    pub op: Op,
    pub args: Vec<Expr>,
    pub ty: Type,
    /// Its offset in the statement. Equality ignores it.
    pub at: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Op {
    Literal(Value),
    /// A part of the record at hand.
    Read(Slot),
    /// A column of a query's input. The planner replaces it with a `Read`.
    Column(ColumnId),
    /// A call of an aggregate function. The planner replaces it with a `Finish`.
    Aggregate(Aggregate),
    /// The result of an aggregate function whose state is the argument.
    Finish(Aggregate),
    /// Each item of an array in turn. The planner replaces it with an `Item`.
    Explode,
    /// The current item of one of the exploded arrays.
    Item(usize),
    /// A parameter of the lambda that is `depth` levels further out.
    Parameter {
        depth: usize,
        index: usize,
    },
    /// The arguments are a collection, the first state of a `REDUCE`, and the lambdas' bodies.
    Iterate(Iteration),
    Call(ScalarCall),
    Field(usize),
    Index,
    Cast,
    Array,
    /// Keys and values alternate.
    Map,
    Struct,
    /// The operand; then values and results in turn; then the default.
    Case,
    Arithmetic(Arithmetic),
    Compare(ComparisonOperator),
    And,
    Or,
    Not,
    IsNull,
    In,
    Between,
}

/// A part of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Slot {
    Key,
    KeyField(usize),
    Value(usize),
    Timestamp,
    WindowStart,
    WindowEnd,
    /// Like the offset, known only at the source.
    Partition,
    Offset,
}

impl Slot {
    /// Returns the place of one of `count` key columns.
    pub fn of_key(index: usize, count: usize) -> Slot {
        if count == 1 { Slot::Key } else { Slot::KeyField(index) }
    }

    pub fn is_key(self) -> bool {
        matches!(self, Slot::Key | Slot::KeyField(_))
    }

    pub fn is_window_bound(self) -> bool {
        matches!(self, Slot::WindowStart | Slot::WindowEnd)
    }

    pub fn is_position(self) -> bool {
        matches!(self, Slot::Partition | Slot::Offset)
    }
}

/// A column of one of the sources in a `FROM` clause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ColumnId {
    pub input: usize,
    pub slot: Slot,
}

/// A function that takes lambdas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Iteration {
    Filter,
    Transform,
    Reduce,
}

impl Expr {
    pub fn leaf(op: Op, ty: Type, at: usize) -> Expr {
        Expr { op, args: Vec::new(), ty, at }
    }

    pub fn literal(value: Value, at: usize) -> Expr {
        let ty = match &value {
            Value::Boolean(_) => Type::Boolean,
            Value::Int(_) => Type::Int,
            Value::BigInt(_) => Type::BigInt,
            Value::Double(_) => Type::Double,
            Value::Decimal(decimal) => Type::Decimal {
                precision: decimal.precision().max(decimal.scale() + 1).min(Decimal::DIGITS_MAX),
                scale: decimal.scale(),
            },
            Value::String(_) => Type::String,
            _ => Type::Null,
        };
        Expr::leaf(Op::Literal(value), ty, at)
    }

    /// Makes this the only argument of `op`.
    pub fn wrap(self, op: Op, ty: Type) -> Expr {
        Expr { op, ty, at: self.at, args: vec![self] }
    }

    /// Returns an expression that finds this one's value in `slot`.
    pub fn read_from(&self, slot: Slot) -> Expr {
        Expr::leaf(Op::Read(slot), self.ty.clone(), self.at)
    }

    pub fn constant(&self) -> Option<&Value> {
        if let Op::Literal(value) = &self.op { Some(value) } else { None }
    }

    pub fn column(&self) -> Option<ColumnId> {
        if let Op::Column(id) = self.op { Some(id) } else { None }
    }

    /// Returns the part of a record that this is a bare reference to.
    pub fn slot(&self) -> Option<Slot> {
        if let Op::Read(slot) | Op::Column(ColumnId { slot, .. }) = self.op { Some(slot) } else { None }
    }

    /// Iterates over this expression and all inside it.
    pub fn parts(&self) -> impl Iterator<Item = &Expr> {
        let mut pending = vec![self];
        std::iter::from_fn(move || pending.pop().inspect(|expr| pending.extend(expr.args.iter().rev())))
    }

    /// Finds the first part whose operation passes `test`.
    pub fn find(&self, test: fn(&Op) -> bool) -> Option<&Expr> {
        self.parts().find(|part| test(&part.op))
    }

    /// Copies the expression, with the outermost parts replaced for which `replace` has a replacement.
    pub fn rewrite(&self, replace: &mut dyn FnMut(&Expr) -> Option<Expr>) -> Expr {
        replace(self).unwrap_or_else(|| Expr {
            args: self.args.iter().map(|arg| arg.rewrite(replace)).collect(),
            ..Expr::leaf(self.op.clone(), self.ty.clone(), self.at)
        })
    }
}

/// Shows the start of a value in a message.
pub fn quoted(value: &Value) -> String {
    const CHARS_MAX: usize = 60;
    let text = value.to_string();
    let start = String::from_iter(text.chars().take(CHARS_MAX)).replace(char::is_control, " ");
    let more = if text.chars().nth(CHARS_MAX).is_some() { "..." } else { "" };
    if value.as_str().is_some() { format!("'{start}{more}'") } else { start + more }
}

impl Op {
    pub fn is_aggregate(&self) -> bool {
        matches!(self, Op::Aggregate(_))
    }

    pub fn is_explode(&self) -> bool {
        matches!(self, Op::Explode)
    }
}

impl PartialEq for Expr {
    fn eq(&self, other: &Expr) -> bool {
        self.op == other.op && self.args == other.args && self.ty == other.ty
    }
}
