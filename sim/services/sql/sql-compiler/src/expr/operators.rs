//! Arithmetic and comparisons, with Java's results.

use std::cmp::Ordering;

use trial_streams_operators::value::{DAY_MS, Rounding};
use trial_streams_operators::{Decimal, Type, Value};

use super::cast::{cast, to_decimal};
use super::quoted;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
}

impl Arithmetic {
    /// Computes a result of type `ty`. Integers wrap around.
    pub fn apply(self, a: &Value, b: &Value, ty: &Type) -> Option<Value> {
        Some(match *ty {
            Type::Int => Value::Int(self.on_integers(a.as_i64()?, b.as_i64()?)? as i32),
            Type::BigInt => self.on_integers(a.as_i64()?, b.as_i64()?)?.into(),
            Type::Double => self.on_doubles(a.as_f64()?, b.as_f64()?).into(),
            Type::Decimal { scale, .. } => self.on_decimals(&to_decimal(a)?, &to_decimal(b)?, scale)?.into(),
            _ => format!("{a}{b}").into(),
        })
    }

    /// Explains why [`apply`](Self::apply) has no result for two numbers.
    pub fn failure(self, a: &Value, b: &Value, ty: &Type) -> String {
        let sign = match self {
            Arithmetic::Add => '+',
            Arithmetic::Subtract => '-',
            Arithmetic::Multiply => '*',
            Arithmetic::Divide => '/',
            Arithmetic::Modulo => '%',
        };
        let why = match b.as_f64() {
            Some(0.0) => "division by zero".to_owned(),
            _ => format!("{ty} cannot hold the exact result; CAST one side to DOUBLE"),
        };
        format!("{} {sign} {}: {why}", quoted(a), quoted(b))
    }

    fn on_integers(self, a: i64, b: i64) -> Option<i64> {
        match self {
            Arithmetic::Add => Some(a.wrapping_add(b)),
            Arithmetic::Subtract => Some(a.wrapping_sub(b)),
            Arithmetic::Multiply => Some(a.wrapping_mul(b)),
            Arithmetic::Divide => (b != 0).then(|| a.wrapping_div(b)),
            Arithmetic::Modulo => (b != 0).then(|| a.wrapping_rem(b)),
        }
    }

    fn on_doubles(self, a: f64, b: f64) -> f64 {
        match self {
            Arithmetic::Add => a + b,
            Arithmetic::Subtract => a - b,
            Arithmetic::Multiply => a * b,
            Arithmetic::Divide => a / b,
            Arithmetic::Modulo => a % b,
        }
    }

    fn on_decimals(self, a: &Decimal, b: &Decimal, scale: u8) -> Option<Decimal> {
        let result = match self {
            Arithmetic::Add => a.plus(b),
            Arithmetic::Subtract => a.minus(b),
            Arithmetic::Multiply => a.times(b, scale),
            Arithmetic::Divide => a.divided_by(b, scale),
            Arithmetic::Modulo => a.modulo(b),
        };
        result?.round(scale.into(), Rounding::Exact)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ComparisonOperator {
    Eq,
    NotEq,
    Lt,
    LtEq,
    Gt,
    GtEq,
    Distinct,
}

impl ComparisonOperator {
    pub fn holds(self, a: &Value, b: &Value) -> bool {
        self.test(a, b).unwrap_or(false)
    }

    /// Returns `None` for a NaN, and for a string that should be a time and is not.
    pub fn test(self, a: &Value, b: &Value) -> Option<bool> {
        if a.is_null() || b.is_null() {
            return Some(self == ComparisonOperator::Distinct && a.is_null() != b.is_null());
        }
        order(a, b).map(|order| match self {
            ComparisonOperator::Eq => order.is_eq(),
            ComparisonOperator::NotEq | ComparisonOperator::Distinct => order.is_ne(),
            ComparisonOperator::Lt => order.is_lt(),
            ComparisonOperator::LtEq => order.is_le(),
            ComparisonOperator::Gt => order.is_gt(),
            ComparisonOperator::GtEq => order.is_ge(),
        })
    }

    pub fn needs_order(self) -> bool {
        !matches!(self, ComparisonOperator::Eq | ComparisonOperator::NotEq | ComparisonOperator::Distinct)
    }
}

/// Orders two values, which may be different kinds of numbers or of times.
fn order(a: &Value, b: &Value) -> Option<Ordering> {
    match (a, b) {
        (Value::Double(_), _) | (_, Value::Double(_)) => a.as_f64()?.partial_cmp(&b.as_f64()?),
        (Value::Decimal(_), _) | (_, Value::Decimal(_)) => Some(to_decimal(a)?.cmp(&to_decimal(b)?)),
        (Value::Int(_) | Value::BigInt(_), _) => Some(a.as_i64()?.cmp(&b.as_i64()?)),
        (Value::Date(days), Value::Timestamp(ms)) => Some((i64::from(*days) * DAY_MS).cmp(ms)),
        (Value::Timestamp(_), Value::Date(_)) => order(b, a).map(Ordering::reverse),
        (Value::String(_), Value::Time(_)) => order(&cast(a, &Type::String, &Type::Time)?, b),
        (Value::String(_), Value::Date(_) | Value::Timestamp(_)) => {
            order(&cast(a, &Type::String, &Type::Timestamp)?, b)
        }
        _ => Some(a.cmp(b)),
    }
}
