//! Plans `GROUP BY`. The store holds a row with the state of each call; `HAVING` and `SELECT` are computed from it.

use std::sync::Arc;

use trial_streams_operators::{Aggregation, KTable, Record, RowColumn, Value};

use super::layout::{key, row, serde};
use super::{Filter, Flow, Grouping, Planner, WindowedState};
use crate::catalog::internal_key_codec;
use crate::expr::{Expr, Op, Slot};
use crate::functions::Aggregate;
use crate::syntax::JoinType;

const STORE: &str = "Aggregate-Aggregate-Materialize";

/// An aggregate function and its argument.
type AggregateCall = (Aggregate, Expr);

impl<'a> Planner<'a> {
    pub(super) fn aggregate(&mut self, flow: Flow<'a>, grouping: &Grouping, row: &Expr) -> Flow<'a> {
        let mut keys = self.query.key_exprs();
        let mut calls = Vec::new();
        let row = self::row(row.args.iter().map(|value| over_state(value, &keys, &mut calls)).collect());
        let having = grouping
            .having
            .clone()
            .map(|having| Filter { expr: over_state(&having.expr, &keys, &mut calls), ..having });

        if keys.is_empty() {
            keys.push(Expr::literal(1.into(), grouping.at));
        }

        self.state.keys = keys.clone();
        self.state.windows = grouping.windows.map(|windows| WindowedState {
            windows,
            has_filter: self.query.filter.is_some(),
            is_final: grouping.is_final,
        });
        self.state.values = calls
            .iter()
            .map(|(function, input)| input.clone().wrap(Op::Aggregate(function.clone()), input.ty.clone()))
            .collect();

        let calls =
            calls.into_iter().map(|(function, input)| (function, self.layout.place(&input))).collect();
        let table = self.fold(flow, grouping, keys, calls).materialized(STORE);
        self.expose(STORE, having.clone(), Some(row.clone()));

        // A final result that fails HAVING needs no tombstone, since nothing came before it.
        let results =
            if grouping.is_final { Flow::Stream(table.suppress().to_stream()) } else { Flow::Table(table) };
        results.filter(having).project(row)
    }

    fn fold(
        &mut self,
        flow: Flow<'a>,
        grouping: &Grouping,
        keys: Vec<Expr>,
        mut calls: Vec<AggregateCall>,
    ) -> KTable<'a> {
        let stream = match flow {
            Flow::Stream(stream) if self.is_keyed_by(&keys) => match grouping.windows {
                // Only aggregates without a window skip null values on their own.
                Some(_) => stream.filter(|record| !record.value.is_null()),
                None => stream,
            },
            Flow::Stream(stream) => {
                let selector = self.regroup(keys, &mut calls);
                stream.map(serde(&self.key_codec), selector)
            }
            Flow::Table(table) => {
                let selector = self.regroup(keys, &mut calls);
                return table.group_by(serde(&self.key_codec), selector).aggregate(aggregation(calls.into()));
            }
        };
        let grouped = stream.group_by_key();
        grouping
            .windows
            .map_or(grouped.clone(), |windows| grouped.windowed_by(windows))
            .aggregate(aggregation(calls.into()))
    }

    fn is_keyed_by(&self, keys: &[Expr]) -> bool {
        let first = &self.query.inputs[0];
        let keeps_key = self
            .query
            .joins
            .iter()
            .all(|join| join.left.is_key && matches!(join.ty, JoinType::Inner | JoinType::Left));
        keeps_key && first.source.window.is_none() && keys == first.keys(0)
    }

    /// Returns a function that gives a record's group and the calls' arguments, which is all that needs to be
    /// repartitioned. It points the calls at those arguments. A record with `NULL` in its group gets no key.
    fn regroup(
        &mut self,
        keys: Vec<Expr>,
        calls: &mut [AggregateCall],
    ) -> impl Fn(&Record) -> (Value, Value) + use<> {
        let columns: Vec<_> = keys
            .iter()
            .enumerate()
            .map(|(index, key)| RowColumn::new(format!("K{index}"), key.ty.clone()))
            .collect();
        self.key_codec = internal_key_codec(self.key_codec.format(), &columns);
        let is_compound = keys.len() > 1;
        let key = self.layout.place(&key(keys));
        let inputs = row(calls.iter().map(|(_, input)| input.clone()).collect());
        for (index, (_, input)) in calls.iter_mut().enumerate() {
            *input = input.read_from(Slot::Value(index));
        }
        move |record| {
            let key = key.eval(record);
            let is_skipped = record.value.is_null() || (is_compound && key.items().contains(&Value::Null));
            (if is_skipped { Value::Null } else { key }, inputs.eval(record))
        }
    }
}

/// Rewrites an expression to read from an entry of the store, and collects its distinct calls.
fn over_state(expr: &Expr, keys: &[Expr], calls: &mut Vec<AggregateCall>) -> Expr {
    expr.rewrite(&mut |part| {
        let Op::Aggregate(function) = &part.op else {
            return keys
                .iter()
                .position(|key| key == part)
                .map(|index| part.read_from(Slot::of_key(index, keys.len())));
        };
        let call = (function.clone(), part.args[0].clone());
        let index = calls.iter().position(|known| *known == call).unwrap_or_else(|| {
            calls.push(call);
            calls.len() - 1
        });
        Some(part.read_from(Slot::Value(index)).wrap(Op::Finish(function.clone()), part.ty.clone()))
    })
}

fn aggregation(calls: Arc<[AggregateCall]>) -> Aggregation {
    let update = |apply: fn(&Aggregate, &mut Value, &Value)| {
        let calls = calls.clone();
        move |record: &Record, states: &mut Value| {
            for ((function, input), state) in calls.iter().zip(states.items_mut()) {
                apply(function, state, &input.eval(record));
            }
        }
    };
    Aggregation::new(Value::row(calls.iter().map(|call| call.0.init())), update(Aggregate::add))
        .subtractor(update(Aggregate::subtract))
        .merger(move |states, later| {
            for (((function, _), state), later) in calls.iter().zip(states.items_mut()).zip(later.items()) {
                function.merge(state, later);
            }
        })
}
