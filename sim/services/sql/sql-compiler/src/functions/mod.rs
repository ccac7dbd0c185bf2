//! The built-in functions. Each file has a table of its scalar functions; to add one, add a row.
//!
//! A function returns `None` if an argument is `NULL` or if it fails. A failure is logged, so a function for which
//! `NULL` is a proper result returns that as a value.
//!
//! To add a function, also name it in `docs/services/sql.md`.
//!
//! Regular expressions, time patterns and URLs follow Java 17's `Pattern`, `DateTimeFormatter` and `URI`. For example,
//! `PARSE_TIMESTAMP` reads 30 February as the month's last day, while `PARSE_DATE` carries it into March. Time zones
//! are offsets or the regions of the IANA database, which is built in. `UNIX_TIMESTAMP()` and `UNIX_DATE()` read the
//! clock of the cluster: the simulated one, or with `--bootstrap` your machine's.
//!
//! Regular expressions may not have `\G`, `\X`, `\N`, Unicode blocks, a repeated look-around or a reference to a group
//! that does not exist. Time patterns may not have weeks, padding, `O`, or the long names of zones, eras and quarters.

mod aggregate;
mod collections;
mod encodings;
mod json;
mod numbers;
mod regex;
mod signature;
mod strings;
mod times;
mod uri;
mod urls;

use std::cell::Cell;
use std::fmt::Display;

use trial_java::Pattern;
use trial_java::calendar::{self, Zone};
use trial_streams_operators::{Record, Type, Value};

use crate::error::{Mistake, Result, suggestion};
use crate::expr::{Expr, Iteration, quoted};
pub use aggregate::{Aggregate, AggregateKind};
use signature::{Function, Kind, function};

/// The longest string or array that a function makes out of a number.
pub const LENGTH_MAX: usize = 1_000_000;

/// The largest result of a function that multiplies the sizes of its arguments.
pub const BYTES_MAX: usize = 64 << 20;

const TOO_LONG: &str = "the result would be longer than one million";
const TOO_LARGE: &str = "the result would be larger than 64 MiB";

const ITERATIONS: [(Iteration, &str); 3] = [
    (Iteration::Filter, "FILTER(array, x => condition) or FILTER(map, (k, v) => condition)"),
    (Iteration::Transform, "TRANSFORM(array, x => item) or TRANSFORM(map, (k, v) => key, (k, v) => value)"),
    (Iteration::Reduce, "REDUCE(array, state, (s, x) => state) or REDUCE(map, state, (s, k, v) => state)"),
];

/// One form of a function. The text is its usage, which starts with its name.
#[derive(Clone, Copy)]
pub enum FunctionDefinition {
    Scalar(&'static Function),
    /// Returns an array, each item of which becomes a row.
    Table(&'static Function),
    Iteration(Iteration, &'static str),
    Aggregate(AggregateKind, &'static str),
}

impl FunctionDefinition {
    pub fn name(self) -> &'static str {
        match self {
            Self::Scalar(function) | Self::Table(function) => function.name,
            Self::Iteration(_, usage) | Self::Aggregate(_, usage) => usage.split('(').next().unwrap_or(usage),
        }
    }

    pub fn usage(self) -> String {
        match self {
            Self::Scalar(function) | Self::Table(function) => function.usage(),
            Self::Iteration(_, usage) | Self::Aggregate(_, usage) => usage.into(),
        }
    }

    pub fn category(self) -> &'static str {
        match self {
            Self::Scalar(_) | Self::Iteration(..) => "SCALAR",
            Self::Table(_) => "TABLE",
            Self::Aggregate(..) => "AGGREGATE",
        }
    }
}

pub fn all() -> impl Iterator<Item = FunctionDefinition> {
    let scalars = [
        collections::FUNCTIONS,
        encodings::FUNCTIONS,
        json::FUNCTIONS,
        numbers::FUNCTIONS,
        regex::FUNCTIONS,
        strings::FUNCTIONS,
        times::FUNCTIONS,
        urls::FUNCTIONS,
    ];
    (scalars.into_iter().flatten().map(FunctionDefinition::Scalar))
        .chain(collections::TABLE_FUNCTIONS.iter().map(FunctionDefinition::Table))
        .chain(ITERATIONS.iter().map(|&(iteration, usage)| FunctionDefinition::Iteration(iteration, usage)))
        .chain(aggregate::FUNCTIONS.iter().map(|&(kind, usage)| FunctionDefinition::Aggregate(kind, usage)))
}

/// Returns the first form of a function.
pub fn lookup(name: &str, at: usize) -> Result<FunctionDefinition> {
    const ELSEWHERE: [(&str, &str); 5] = [
        ("UPPER", "UCASE"),
        ("LOWER", "LCASE"),
        ("LENGTH", "LEN"),
        ("NOW", "UNIX_TIMESTAMP"),
        ("UNNEST", "EXPLODE"),
    ];
    all().find(|definition| definition.name() == name).ok_or_else(|| {
        let ours = ELSEWHERE.iter().find(|(theirs, _)| *theirs == name).map(|(_, ours)| *ours);
        let near =
            ours.or_else(|| suggestion(name, &all().map(FunctionDefinition::name).collect::<Vec<_>>()));
        let fix =
            near.map_or("SHOW FUNCTIONS lists them all".into(), |near| format!("did you mean `{near}`?"));
        Mistake::new(at, format!("unknown function `{name}`; {fix}"))
    })
}

/// A call of a scalar function.
#[derive(Clone, Debug)]
pub struct ScalarCall {
    function: &'static Function,
    /// The regular expression, if it is a literal.
    regex: Option<Pattern>,
}

impl ScalarCall {
    pub fn apply(&self, values: &[Value], expr: &Expr, record: &Record, turn: [usize; 2]) -> Value {
        let args = Args { values, expr, record, turn, regex: self.regex.as_ref(), why: Cell::new(None) };
        let result = (self.function.eval)(&args);

        if result.is_none() && !values.contains(&Value::Null) {
            record.context.fail(|| {
                let shown = Vec::from_iter(values.iter().map(quoted)).join(", ");
                let why = args.why.take().unwrap_or("an argument is not valid".into());
                format!("{}({shown}): {why}", self.function.name)
            });
        }
        result.unwrap_or_default()
    }
}

impl PartialEq for ScalarCall {
    fn eq(&self, other: &ScalarCall) -> bool {
        std::ptr::eq(self.function, other.function)
    }
}

/// The arguments of a call. Getters return `None` for `NULL`, so `?` makes the result `NULL`.
pub struct Args<'a> {
    values: &'a [Value],
    expr: &'a Expr,
    record: &'a Record,
    /// Tells apart one record's calls from the same place: the exploded row, and the lambda calls so far.
    turn: [usize; 2],
    regex: Option<&'a Pattern>,
    /// The reason for a failure.
    why: Cell<Option<String>>,
}

impl Args<'_> {
    fn get(&self, index: usize) -> Option<&Value> {
        self.values.get(index).filter(|value| !value.is_null())
    }

    fn present(&self) -> impl Iterator<Item = &Value> {
        self.values.iter().filter(|value| !value.is_null())
    }

    fn ty(&self, index: usize) -> &Type {
        &self.expr.args[index].ty
    }

    fn str(&self, index: usize) -> Option<&str> {
        self.get(index)?.as_str()
    }

    fn str_or(&self, index: usize, default: &'static str) -> Option<&str> {
        self.values.get(index).map_or(Some(default), Value::as_str)
    }

    fn int(&self, index: usize) -> Option<i64> {
        self.get(index)?.as_i64()
    }

    fn int_or(&self, index: usize, default: i64) -> Option<i64> {
        self.values.get(index).map_or(Some(default), Value::as_i64)
    }

    fn double(&self, index: usize) -> Option<f64> {
        self.get(index)?.as_f64()
    }

    fn bytes(&self, index: usize) -> Option<&[u8]> {
        if let Value::Bytes(bytes) = self.get(index)? { Some(bytes) } else { None }
    }

    fn items(&self, index: usize) -> Option<&[Value]> {
        self.get(index).map(Value::items)
    }

    fn regex(&self, index: usize) -> Option<Pattern> {
        self.regex.cloned().or_else(|| self.check(regex::compile(self.str(index)?)))
    }

    fn time_format(&self, index: usize) -> Option<&str> {
        let pattern = self.str(index)?;
        if self.expr.args[index].constant().is_none() {
            self.check(calendar::check(pattern))?;
        }
        Some(pattern)
    }

    fn zone(&self, index: usize) -> Option<Zone> {
        self.check(Zone::parse(self.str_or(index, "UTC")?))
    }

    /// Notes an error as the reason why the call fails.
    fn check<T>(&self, result: std::result::Result<T, impl Display>) -> Option<T> {
        result.map_err(|why| self.why.set(Some(why.to_string()))).ok()
    }

    fn require(&self, holds: bool, why: &str) -> Option<()> {
        self.check(holds.then_some(()).ok_or(why))
    }

    /// Returns bits that depend only on the record and the call's place and turn, so that a replay repeats them.
    fn noise(&self) -> u128 {
        let mut bytes = self.record.timestamp.to_be_bytes().to_vec();
        bytes.extend(self.turn.iter().flat_map(|number| (*number as u64).to_be_bytes()));
        self.record.key.encode(&mut bytes);
        self.record.value.encode(&mut bytes);
        xxhash_rust::xxh3::xxh3_128_with_seed(&bytes, self.expr.at as u64)
    }
}

/// Tells whether `count` copies of `part` stay within [`BYTES_MAX`].
fn can_repeat(part: &[u8], count: usize) -> bool {
    part.len().saturating_mul(count) <= BYTES_MAX
}

/// Wraps a function's result.
fn of(value: impl Into<Value>) -> Option<Value> {
    Some(value.into())
}

fn array_of<T: Into<Value>>(items: impl Iterator<Item = T>) -> Option<Value> {
    of(Value::array(items.map(Into::into)))
}
