//! Aggregate functions. Each takes one value per record, and keeps its state in a value.

use trial_streams_operators::{Context, Decimal, RowColumn, Type, Value};

use super::signature::wrong_arguments;
use crate::error::{Result, bail, ensure};
use crate::expr::{Arithmetic, Expr, Op};
use AggregateKind::*;

const HISTOGRAM_KEYS_MAX: usize = 1000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AggregateKind {
    /// The value that all rows of the group share, if there is one.
    Attribute,
    Average,
    CollectList,
    CollectSet,
    Correlation,
    Count,
    CountDistinct,
    Deviation,
    Earliest,
    Histogram,
    Latest,
    Max,
    Min,
    Sum,
    Top,
    TopDistinct,
    Variance,
}

pub(super) const FUNCTIONS: &[(AggregateKind, &str)] = &[
    (Attribute, "ATTR(value)"),
    (Average, "AVG(number)"),
    (CollectList, "COLLECT_LIST(value)"),
    (CollectSet, "COLLECT_SET(value)"),
    (Correlation, "CORRELATION(number, number)"),
    (Count, "COUNT(*) or COUNT(value)"),
    (CountDistinct, "COUNT_DISTINCT(value)"),
    (Earliest, "EARLIEST_BY_OFFSET(value, [literal count], [literal ignore_nulls])"),
    (Histogram, "HISTOGRAM(STRING)"),
    (Latest, "LATEST_BY_OFFSET(value, [literal count], [literal ignore_nulls])"),
    (Max, "MAX(scalar)"),
    (Min, "MIN(scalar)"),
    // ksqlDB's function of this name does not take the root.
    (Variance, "STDDEV_SAMP(number)"),
    (Deviation, "STDDEV_SAMPLE(number)"),
    (Sum, "SUM(number)"),
    (Top, "TOPK(scalar, [other column, ...], literal count)"),
    (TopDistinct, "TOPKDISTINCT(scalar, literal count)"),
];

/// An aggregate function with its literal arguments.
#[derive(Clone, Debug, PartialEq)]
pub struct Aggregate {
    pub kind: AggregateKind,
    /// The most values to keep.
    pub limit: Option<usize>,
    ignores_nulls: bool,
    /// Rows can be replaced, so a ranking must keep all of them: any may move up.
    over_table: bool,
    input: Type,
}

impl Aggregate {
    /// Returns true if an input that comes twice changes the result. A table's row only replaces itself, but
    /// without transactions the query may apply that change twice.
    pub fn counts_repeats(&self, is_exactly_once: bool) -> bool {
        match self.kind {
            _ if self.over_table && is_exactly_once => false,
            Average | CollectList | Correlation | Count | Deviation | Histogram | Sum | Variance => true,
            Earliest | Latest | Top => self.limit > Some(1),
            Attribute | CollectSet | CountDistinct | Max | Min | TopDistinct => false,
        }
    }

    pub fn bind(
        kind: AggregateKind,
        usage: &str,
        mut args: Vec<Expr>,
        over_table: bool,
        at: usize,
    ) -> Result<Expr> {
        let wrong = wrong_arguments(&args, usage, at);

        let mut take_literal = |allowed: bool, ty: Type| {
            let allowed = allowed && args.len() > 1;
            args.pop_if(|last| allowed && last.ty == ty && last.constant().is_some())?.constant().cloned()
        };
        let ignores_nulls = take_literal(matches!(kind, Earliest | Latest), Type::Boolean)
            .map_or(!matches!(kind, CollectList | CollectSet | Histogram | Attribute), |flag| flag.is_true());
        let limit = take_literal(matches!(kind, Earliest | Latest | Top | TopDistinct), Type::Int)
            .and_then(|count| count.as_i64());
        ensure!(limit.is_none_or(|count| count > 0), at, "the count must be at least 1");

        let input = match (kind, &args[..]) {
            (Count, []) => Expr::literal(true.into(), at),
            (Correlation, [x, y]) if x.ty.is_number() && y.ty.is_number() => bundle(args, at),
            (Top, [first, _, ..]) if !first.ty.is_nested() => bundle(args, at),
            (Top | TopDistinct | Min | Max, [only]) if only.ty.is_nested() => return Err(wrong),
            (_, [only]) if kind != Correlation => only.clone(),
            _ => return Err(wrong),
        };

        let aggregate = Aggregate {
            kind,
            limit: limit.map(|count| count as usize),
            ignores_nulls,
            over_table,
            input: input.ty.clone(),
        };
        Ok(Expr {
            ty: aggregate.result_type().ok_or(wrong)?,
            op: Op::Aggregate(aggregate),
            args: vec![input],
            at,
        })
    }

    /// Returns `COUNT(*)`.
    pub fn count_rows(at: usize) -> Expr {
        Aggregate::bind(Count, "", Vec::new(), false, at).expect("COUNT takes no arguments")
    }

    fn result_type(&self) -> Option<Type> {
        let input = self.input.clone();
        match self.kind {
            Count | CountDistinct => Some(Type::BigInt),
            Attribute => Some(input),
            Correlation => Some(Type::Double),
            Average | Deviation | Variance => input.is_number().then_some(Type::Double),
            Sum => input.is_number().then_some(input),
            Histogram => (input == Type::String).then(|| input.map_to(Type::BigInt)),
            CollectList | CollectSet => Some(input.array()),
            Top | TopDistinct => self.limit.map(|_| input.array()),
            Earliest | Latest | Min | Max => Some(if self.limit.is_some() { input.array() } else { input }),
        }
    }

    /// Refuses a function that cannot take a replaced row out again.
    pub fn require_subtract(&self, at: usize) -> Result<()> {
        match self.kind {
            Attribute | Average | CollectList | Correlation | Count | Deviation | Histogram | Sum | Top
            | TopDistinct | Variance => Ok(()),
            _ => bail!(
                at,
                "this function cannot take a replaced row out again, so it cannot aggregate a table; for the largest rows, use TOPK or ORDER BY ... LIMIT"
            ),
        }
    }

    pub fn init(&self) -> Value {
        match (self.kind, &self.input) {
            (Count, _) | (Sum, Type::BigInt) => Value::BigInt(0),
            (Sum, Type::Int) => Value::Int(0),
            (Sum, Type::Decimal { scale, .. }) => Decimal::new(0, (*scale).into()).into(),
            (Sum, _) => Value::Double(0.0),
            (Min | Max, _) => Value::Null,
            (Histogram | Attribute, _) => Value::map(Vec::new()),
            _ => Value::array([]),
        }
    }

    pub fn add(&self, state: &mut Value, input: &Value) {
        if input.is_null() && self.ignores_nulls {
            return;
        }
        let items = state.items();
        let limit = match self.kind {
            Top | TopDistinct if self.over_table => usize::MAX,
            Earliest | Latest => self.limit.unwrap_or(1),
            _ => self.limit.unwrap_or(usize::MAX),
        };

        let place = match self.kind {
            Min | Max => {
                if state.is_null() || (if self.kind == Min { input < state } else { input > state }) {
                    *state = input.clone();
                }
                None
            }
            Latest if items.len() == limit => {
                state.items_mut().rotate_left(1);
                state.items_mut()[limit - 1] = input.clone();
                None
            }
            // The other columns break ties, since the order of arrival depends on the partitions.
            Top | TopDistinct if self.over_table => (!rank(input).is_null()).then(|| {
                items.partition_point(|item| rank(input).cmp(rank(item)).then(item.cmp(input)).is_lt())
            }),
            CollectSet | TopDistinct if items.contains(input) => None,
            Top | TopDistinct => {
                (!rank(input).is_null()).then(|| items.partition_point(|item| rank(item) >= rank(input)))
            }
            CountDistinct => items.binary_search(input).err(),
            CollectList | CollectSet | Earliest | Latest => Some(items.len()),
            _ => return self.tally(state, input, 1),
        };
        if let Some(place) = place.filter(|place| *place < limit) {
            let (before, after) = state.items().split_at(place);
            *state = Value::array(before.iter().chain([input]).chain(after).take(limit).cloned());
        }
    }

    pub fn subtract(&self, state: &mut Value, input: &Value) {
        if matches!(self.kind, CollectList | Top | TopDistinct) {
            let items = state.items();
            if let Some(last) = items.iter().rposition(|item| item == input) {
                *state = Value::array([&items[..last], &items[last + 1..]].concat());
            }
        } else if !(input.is_null() && self.ignores_nulls) {
            self.tally(state, input, -1);
        }
    }

    /// Adds the state of a later session.
    pub fn merge(&self, state: &mut Value, later: &Value) {
        match self.kind {
            Count => self.tally(state, later, later.as_i64().unwrap_or(0)),
            Sum if later.is_null() => *state = Value::Null,
            Sum | Min | Max => self.add(state, later),
            Histogram | Attribute => {
                for (key, count) in later.entries() {
                    self.tally(state, key, count.as_i64().unwrap_or(0));
                }
            }
            Average | Deviation | Variance => add_moments(state, doubles(later)),
            Correlation => add_sums(state, doubles(later)),
            _ => {
                for item in later.items() {
                    self.add(state, item);
                }
            }
        }
    }

    pub fn result(&self, state: &Value, context: &Context) -> Value {
        match self.kind {
            Sum if state.is_null() => {
                context.fail(|| format!("SUM: it has outgrown {} digits", Decimal::DIGITS_MAX));
                Value::Null
            }
            Top | TopDistinct if self.over_table => {
                let runs = state.items().chunk_by(|a, b| self.kind == TopDistinct && a == b);
                Value::array(runs.map(|run| run[0].clone()).take(self.limit.unwrap_or(usize::MAX)))
            }
            Attribute => {
                if let [(only, _)] = state.entries() {
                    only.clone()
                } else {
                    Value::Null
                }
            }
            CountDistinct => Value::BigInt(state.items().len() as i64),
            Earliest | Latest if self.limit.is_none() => state.field(0).clone(),
            Average | Deviation | Variance => Value::Double(match (self.kind, doubles(state)) {
                (Average, [count, sum, _]) if count >= 1.0 => sum / count,
                (Variance, [count, _, spread]) if count >= 2.0 => spread / (count - 1.0),
                (Deviation, [count, _, spread]) if count >= 2.0 => (spread.max(0.0) / (count - 1.0)).sqrt(),
                _ => 0.0,
            }),
            Correlation => {
                let [n, x, y, xx, yy, xy] = doubles(state);
                Value::Double((n * xy - x * y) / ((n * xx - x * x) * (n * yy - y * y)).sqrt())
            }
            _ => state.clone(),
        }
    }

    /// Counts a value in or, with a negative weight, out.
    fn tally(&self, state: &mut Value, input: &Value, weight: i64) {
        let sign = weight as f64;
        match self.kind {
            Count => *state = Value::BigInt(state.as_i64().unwrap_or(0).wrapping_add(weight)),
            Sum => {
                *state = if weight < 0 { Arithmetic::Subtract } else { Arithmetic::Add }
                    .apply(state, input, &self.input)
                    .into()
            }
            Histogram | Attribute => count_key(state, input, weight),
            Correlation => {
                if let Some((x, y)) = input.field(0).as_f64().zip(input.field(1).as_f64()) {
                    add_sums(state, [1.0, x, y, x * x, y * y, x * y].map(|term| sign * term));
                }
            }
            _ => add_moments(state, [sign, sign * input.as_f64().unwrap_or(0.0), 0.0]),
        }
    }
}

/// Packs several arguments into a struct, with the field names of `TOPK`'s result.
fn bundle(args: Vec<Expr>, at: usize) -> Expr {
    let names = ["sort_col".to_owned()].into_iter().chain((0..).map(|index| format!("col{index}")));
    let ty = Type::Struct(
        args.iter().zip(names).map(|(arg, name)| RowColumn::new(name, arg.ty.clone())).collect(),
    );
    Expr { op: Op::Struct, args, ty, at }
}

fn rank(item: &Value) -> &Value {
    item.items().first().unwrap_or(item)
}

fn doubles<const N: usize>(state: &Value) -> [f64; N] {
    std::array::from_fn(|index| state.field(index).as_f64().unwrap_or(0.0))
}

/// Writes in place, except into the empty initial state.
fn set_doubles<const N: usize>(state: &mut Value, numbers: [f64; N]) {
    let values = numbers.map(Value::Double);
    if state.items().len() == N {
        state.items_mut().clone_from_slice(&values);
    } else {
        *state = Value::array(values);
    }
}

fn add_sums(state: &mut Value, terms: [f64; 6]) {
    let sums = doubles::<6>(state);
    set_doubles::<6>(state, std::array::from_fn(|index| sums[index] + terms[index]));
}

/// Combines counts, sums, and sums of squared deviations, by the formula of Chan, Golub and LeVeque.
fn add_moments(state: &mut Value, [m, more, more_spread]: [f64; 3]) {
    let [n, sum, spread] = doubles(state);
    let gap = n * more - m * sum;
    let weight = n * m * (n + m);
    let between = if weight == 0.0 { 0.0 } else { gap * gap / weight };
    set_doubles(state, [n + m, sum + more, spread + more_spread + between]);
}

fn count_key(state: &mut Value, key: &Value, weight: i64) {
    let mut entries = state.entries().to_vec();
    match entries.binary_search_by(|(known, _)| known.cmp(key)) {
        Ok(index) => {
            let (_, count) = &mut entries[index];
            *count = count.as_i64().map(|count| count + weight).into();
        }
        Err(index) if entries.len() < HISTOGRAM_KEYS_MAX => {
            entries.insert(index, (key.clone(), weight.into()))
        }
        Err(_) => {}
    }
    entries.retain(|(_, count)| count.as_i64() > Some(0));
    *state = Value::Map(entries.into());
}
