//! Evaluates expressions.
//!
//! ksqlDB compiles them to Java, and has no three-valued logic. A comparison with `NULL` is false. Arithmetic or
//! logic on `NULL` throws, as does a division by zero, and the whole column becomes `NULL`. Here `None` stands
//! for that exception. Unless a `NULL` has caused it, it is logged in the record's context.

use std::cell::Cell;

use trial_streams_operators::{Record, Type, Value};

use super::{Arithmetic, ComparisonOperator, Expr, Iteration, Op, Slot, cast, quoted};
use crate::functions::{BYTES_MAX, LENGTH_MAX, ScalarCall};

/// Calls with up to this many arguments do not allocate.
const INLINE_ARGUMENTS: usize = 5;

struct Scope<'a> {
    record: &'a Record,
    parameters: &'a [&'a Value],
    outer: Option<&'a Scope<'a>>,
    exploded: &'a [Value],
    item: usize,
    /// The bytes that lambdas may still return. Nested lambdas multiply, so a limit on each is not enough.
    budget: &'a Cell<usize>,
    /// The number of lambda calls so far.
    calls: &'a Cell<usize>,
}

impl Scope<'_> {
    fn fail(&self, describe: impl FnOnce() -> String) -> Option<Value> {
        self.record.context.fail(describe);
        None
    }
}

impl Slot {
    pub fn read(self, record: &Record) -> Value {
        match self {
            Slot::Key => record.key.clone(),
            Slot::KeyField(index) => record.key.field(index).clone(),
            Slot::Value(index) => record.value.field(index).clone(),
            Slot::Timestamp => record.timestamp.into(),
            Slot::WindowStart => record.window.map(|window| window.start).into(),
            Slot::WindowEnd => record.window.map(|window| window.end).into(),
            Slot::Partition | Slot::Offset => unreachable!("the source copies positions into the row"),
        }
    }
}

impl Expr {
    pub fn eval(&self, record: &Record) -> Value {
        self.try_eval(record).unwrap_or_default()
    }

    pub fn try_eval(&self, record: &Record) -> Option<Value> {
        self.evaluate(record, &[], 0)
    }

    /// Evaluates the expression for one item of each of the `exploded` arrays.
    pub fn eval_exploded(&self, record: &Record, exploded: &[Value], item: usize) -> Value {
        self.evaluate(record, exploded, item).unwrap_or_default()
    }

    pub fn holds(&self, record: &Record) -> bool {
        self.eval(record).is_true()
    }

    fn evaluate(&self, record: &Record, exploded: &[Value], item: usize) -> Option<Value> {
        let budget = &Cell::new(BYTES_MAX);
        let calls = &Cell::new(0);
        self.value(&Scope { record, parameters: &[], outer: None, exploded, item, budget, calls })
    }

    fn value(&self, scope: &Scope) -> Option<Value> {
        let arg = |index: usize| self.args[index].value(scope);
        let each = || self.args.iter().map(|arg| arg.value(scope).unwrap_or_default());

        match &self.op {
            Op::Literal(value) => Some(value.clone()),
            Op::Read(slot) => Some(slot.read(scope.record)),
            Op::Item(array) => Some(scope.exploded[*array].field(scope.item).clone()),
            Op::Finish(aggregate) => Some(aggregate.result(&arg(0)?, &scope.record.context)),
            Op::Parameter { depth, index } => std::iter::successors(Some(scope), |scope| scope.outer)
                .nth(*depth)
                .map(|scope| scope.parameters[*index].clone()),
            Op::Iterate(iteration) => Some(self.iterate(*iteration, scope).unwrap_or_default()),
            Op::Call(call) => self.call(call, scope),
            Op::Field(index) => Some(arg(0)?.field(*index).clone()),
            Op::Index => Some(element(&arg(0)?, &arg(1)?).cloned().into()),
            Op::Cast => Some(arg(0).and_then(|value| self.cast(&value, scope)).into()),
            Op::Array => Some(Value::array(each())),
            Op::Struct => Some(Value::row(each())),
            Op::Map => {
                let mut parts = each();
                Some(Value::map(std::iter::from_fn(|| parts.next().zip(parts.next())).collect()))
            }
            Op::Case => self.case(scope),
            Op::Arithmetic(operator) => self.calculate(*operator, &arg(0)?, &arg(1)?, scope),
            Op::Compare(_) | Op::And | Op::Or | Op::Not | Op::IsNull | Op::In | Op::Between => {
                self.truth(scope).map(Value::Boolean)
            }
            Op::Column(_) | Op::Aggregate(_) | Op::Explode => unreachable!("the planner replaces these"),
        }
    }

    fn cast(&self, value: &Value, scope: &Scope) -> Option<Value> {
        cast(value, &self.args[0].ty, &self.ty).or_else(|| {
            scope.fail(|| format!("CAST({} AS {}): the value does not fit the type", quoted(value), self.ty))
        })
    }

    fn calculate(&self, operator: Arithmetic, a: &Value, b: &Value, scope: &Scope) -> Option<Value> {
        match operator.apply(a, b, &self.ty) {
            None if !a.is_null() && !b.is_null() => scope.fail(|| operator.failure(a, b, &self.ty)),
            result => result,
        }
    }

    fn truth(&self, scope: &Scope) -> Option<bool> {
        let arg = |index: usize| self.args[index].value(scope);
        let truth = |index: usize| self.args[index].truth(scope);
        let compare = |comparison: ComparisonOperator, a: &Value, b: &Value| {
            comparison.test(a, b).unwrap_or_else(|| {
                if a.as_str().is_some() {
                    scope.fail(|| format!("a comparison with {}: {} is no valid time", quoted(b), quoted(a)));
                }
                false
            })
        };

        Some(match &self.op {
            Op::Compare(comparison) => compare(*comparison, &arg(0)?, &arg(1)?),
            Op::And => truth(0)? && truth(1)?,
            Op::Or => truth(0)? || truth(1)?,
            Op::Not => !truth(0)?,
            Op::IsNull => arg(0)?.is_null(),
            Op::In => {
                let value = arg(0)?;
                (1..self.args.len()).filter_map(arg).any(|item| ComparisonOperator::Eq.holds(&value, &item))
            }
            Op::Between => {
                let value = arg(0)?;
                compare(ComparisonOperator::GtEq, &value, &arg(1)?)
                    && compare(ComparisonOperator::LtEq, &value, &arg(2)?)
            }
            _ => self.value(scope).filter(|value| !value.is_null())?.is_true(),
        })
    }

    fn case(&self, scope: &Scope) -> Option<Value> {
        let operand = self.args[0].value(scope)?;
        for [when, then] in self.args[1..].as_chunks().0 {
            if ComparisonOperator::Eq.holds(&operand, &when.value(scope)?) {
                return then.value(scope);
            }
        }
        self.args.last()?.value(scope)
    }

    fn call(&self, call: &ScalarCall, scope: &Scope) -> Option<Value> {
        let mut inline = [const { Value::Null }; INLINE_ARGUMENTS];
        let mut spilled = Vec::new();
        let values = inline.get_mut(..self.args.len()).unwrap_or_else(|| {
            spilled.resize(self.args.len(), Value::Null);
            &mut spilled
        });
        for (value, arg) in values.iter_mut().zip(&self.args) {
            *value = match arg.value(scope) {
                None if matches!(arg.op, Op::Call(_) | Op::Field(_)) => Value::Null,
                value => value?,
            };
        }
        Some(call.apply(values, self, scope.record, [scope.item, scope.calls.get()]))
    }

    fn iterate(&self, iteration: Iteration, scope: &Scope) -> Option<Value> {
        let collection = self.args[0].value(scope)?;
        let mut items = collection.items().iter();
        let mut entries = collection.entries().iter();

        let apply = |body: usize, parameters: &[&Value]| {
            scope.calls.set(scope.calls.get() + 1);
            let result = self.args[body].value(&Scope { parameters, outer: Some(scope), ..*scope })?;
            (charge(scope.budget, &result).then_some(result))
                .or_else(|| scope.fail(|| "a lambda: the results for one row are larger than 64 MiB".into()))
        };
        let reduce = |parameters: &[&Value]| {
            Some(apply(2, parameters)?)
                .filter(is_bounded)
                .or_else(|| scope.fail(|| "REDUCE: the state is longer than one million".into()))
        };
        let keeps = |parameters: &[&Value]| {
            apply(1, parameters).filter(|kept| !kept.is_null()).map(|kept| kept.is_true())
        };
        let initial = || self.args[1].value(scope).filter(|state| !state.is_null());

        match (iteration, matches!(self.args[0].ty, Type::Map(..))) {
            (Iteration::Reduce, false) => items.try_fold(initial()?, |state, item| reduce(&[&state, item])),
            (Iteration::Reduce, true) => {
                entries.try_fold(initial()?, |state, (key, value)| reduce(&[&state, key, value]))
            }
            _ if collection.is_null() => None,
            (Iteration::Transform, false) => {
                items.map(|item| apply(1, &[item])).collect::<Option<_>>().map(Value::Array)
            }
            (Iteration::Transform, true) => {
                let map = Value::map(
                    entries
                        .map(|(key, value)| apply(1, &[key, value]).zip(apply(2, &[key, value])))
                        .collect::<Option<_>>()?,
                );
                (map.entries().len() == collection.entries().len())
                    .then_some(map)
                    .or_else(|| scope.fail(|| "TRANSFORM: two entries get the same key".into()))
            }
            (Iteration::Filter, false) => try_filter(items, |item| keeps(&[item])).map(Value::array),
            (Iteration::Filter, true) => {
                try_filter(entries, |(key, value)| keeps(&[key, value])).map(Value::map)
            }
        }
    }
}

/// Takes a value's size from the budget. Returns false once that is used up.
pub fn charge(budget: &Cell<usize>, value: &Value) -> bool {
    /// A fixed figure, so that results do not depend on the platform.
    const VALUE_BYTES: usize = 24;
    let content = match value {
        Value::String(text) => text.len(),
        Value::Bytes(bytes) => bytes.len(),
        _ => 0,
    };
    budget.set(budget.get().saturating_sub(VALUE_BYTES + content));
    budget.get() > 0
        && value.items().iter().all(|item| charge(budget, item))
        && value.entries().iter().all(|(key, value)| charge(budget, key) && charge(budget, value))
}

/// Stops a `REDUCE` whose state keeps doubling.
fn is_bounded(state: &Value) -> bool {
    state.as_str().map_or(state.items().len(), str::len) <= LENGTH_MAX
}

fn try_filter<T: Clone>(items: std::slice::Iter<T>, keeps: impl Fn(&T) -> Option<bool>) -> Option<Vec<T>> {
    let mut kept = Vec::new();
    for item in items {
        kept.extend(keeps(item)?.then(|| item.clone()));
    }
    Some(kept)
}

/// Looks up a map's key or an array's index. Indexes start at 1, and negative ones count from the end.
fn element<'a>(collection: &'a Value, key: &Value) -> Option<&'a Value> {
    if let Value::Map(entries) = collection {
        return entries.binary_search_by(|entry| entry.0.cmp(key)).ok().map(|index| &entries[index].1);
    }
    let items = collection.items();
    let index = key.as_i64()?;
    items.get(usize::try_from(if index < 0 { items.len() as i64 + index } else { index - 1 }).ok()?)
}
