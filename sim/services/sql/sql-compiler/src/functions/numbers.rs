//! Numeric functions. `libm` gives the same bits on every machine, which the standard library does not promise.

use trial_streams_operators::value::Rounding;
use trial_streams_operators::{Decimal, Type, Value};

use super::Kind::*;
use super::{Args, Function, LENGTH_MAX, TOO_LONG, array_of, function, of};

pub(super) static FUNCTIONS: &[Function] = &[
    function("ABS", &[Number], Number, abs),
    function("ACOS", &[Double], Double, |a| of(libm::acos(a.double(0)?))),
    function("ASIN", &[Double], Double, |a| of(libm::asin(a.double(0)?))),
    function("ATAN", &[Double], Double, |a| of(libm::atan(a.double(0)?))),
    function("ATAN2", &[Double, Double], Double, |a| of(libm::atan2(a.double(0)?, a.double(1)?))),
    function("CBRT", &[Double], Double, |a| of(libm::cbrt(a.double(0)?))),
    function("CEIL", &[Number], Number, |a| to_places(a.get(0)?, 0, Rounding::Ceiling)),
    function("COS", &[Double], Double, |a| of(libm::cos(a.double(0)?))),
    function("COSH", &[Double], Double, |a| of(libm::cosh(a.double(0)?))),
    function("COT", &[Double], Double, |a| of(1.0 / libm::tan(a.double(0)?))),
    function("DEGREES", &[Double], Double, |a| of(a.double(0)?.to_degrees())),
    function("EXP", &[Double], Double, |a| of(libm::exp(a.double(0)?))),
    function("FLOOR", &[Number], Number, |a| to_places(a.get(0)?, 0, Rounding::Floor)),
    function("GENERATE_SERIES", &[Int, Int, Optional, Int], Derived(|_| Type::Int.array()), |a| {
        array_of(series(a)?.map(|n| n as i32))
    }),
    function("GENERATE_SERIES", &[BigInt, BigInt, Optional, Int], Derived(|_| Type::BigInt.array()), |a| {
        array_of(series(a)?)
    }),
    function("GEO_DISTANCE", &[Double, Double, Double, Double, Optional, Str], Double, geo_distance),
    function("GREATEST", &[T, More], T, |a| a.present().max().cloned()),
    function("LEAST", &[T, More], T, |a| a.present().min().cloned()),
    function("LN", &[Double], Double, |a| of(libm::log(a.double(0)?))),
    function("LOG", &[Double], Double, |a| of(libm::log(a.double(0)?))),
    function("LOG", &[Double, Double], Double, |a| of(logarithm(a.double(0)?, a.double(1)?))),
    function("PI", &[], Double, |_| of(std::f64::consts::PI)),
    function("POWER", &[Double, Double], Double, |a| of(libm::pow(a.double(0)?, a.double(1)?))),
    function("RADIANS", &[Double], Double, |a| of(a.double(0)?.to_radians())),
    function("RANDOM", &[], Double, |a| of((a.noise() >> 75) as f64 / (1u64 << 53) as f64)),
    function("ROUND", &[Number], Derived(whole_type), |a| to_whole(a.get(0)?, Rounding::HalfCeiling)),
    function("ROUND", &[Number, Int], Number, |a| to_places(a.get(0)?, a.int(1)?, Rounding::HalfCeiling)),
    function("SIGN", &[Double], Int, |a| of(a.double(0)?.partial_cmp(&0.0).map_or(0, |sign| sign as i32))),
    function("SIN", &[Double], Double, |a| of(libm::sin(a.double(0)?))),
    function("SINH", &[Double], Double, |a| of(libm::sinh(a.double(0)?))),
    function("SQRT", &[Double], Double, |a| of(a.double(0)?.sqrt())),
    function("TAN", &[Double], Double, |a| of(libm::tan(a.double(0)?))),
    function("TANH", &[Double], Double, |a| of(libm::tanh(a.double(0)?))),
    function("TRUNC", &[Number], Derived(whole_type), |a| to_whole(a.get(0)?, Rounding::Down)),
    function("TRUNC", &[Number, Int], Number, |a| to_places(a.get(0)?, a.int(1)?, Rounding::Down)),
];

fn abs(args: &Args) -> Option<Value> {
    match args.get(0)? {
        Value::Int(n) => of(n.wrapping_abs()),
        Value::BigInt(n) => of(n.wrapping_abs()),
        Value::Decimal(decimal) => of(decimal.abs()),
        other => of(other.as_f64()?.abs()),
    }
}

fn logarithm(base: f64, x: f64) -> f64 {
    if base <= 0.0 || base == 1.0 { f64::NAN } else { libm::log(x) / libm::log(base) }
}

fn whole_type(ty: Type) -> Type {
    match ty {
        Type::Decimal { precision, scale } => {
            Type::Decimal { precision: (precision - scale).max(1), scale: 0 }
        }
        _ => Type::BigInt,
    }
}

fn to_whole(value: &Value, rounding: Rounding) -> Option<Value> {
    match value {
        Value::Decimal(decimal) => of(decimal.round(0, rounding)?),
        Value::Double(_) => of(to_places(value, 0, rounding)?.as_f64()? as i64),
        _ => of(value.as_i64()),
    }
}

/// Rounds a number and keeps its type.
fn to_places(value: &Value, places: i64, rounding: Rounding) -> Option<Value> {
    let round = |decimal: &Decimal| decimal.round(places.min(decimal.scale().into()) as i32, rounding);
    match (value, rounding) {
        (Value::Double(x), Rounding::Floor) => of(x.floor()),
        (Value::Double(x), Rounding::Ceiling) => of(x.ceil()),
        (Value::Double(x), _) => {
            of(Decimal::from_f64(*x).map_or(Some(*x), |exact| Some(round(&exact)?.to_f64()))?)
        }
        (Value::Decimal(decimal), _) => of(round(decimal)?.round(decimal.scale().into(), Rounding::Exact)?),
        (Value::Int(n), _) => of(i32::try_from(round(&i64::from(*n).into())?.whole()).ok()?),
        _ => of(i64::try_from(round(&value.as_i64()?.into())?.whole()).ok()?),
    }
}

fn series(args: &Args) -> Option<impl Iterator<Item = i64>> {
    let start = args.int(0)?;
    let distance = args.int(1)?.checked_sub(start)?;
    let step = args.int_or(2, if distance < 0 { -1 } else { 1 })?;
    let steps = distance.checked_div(step)?;
    args.require(distance.signum() != -step.signum(), "the step leads away from the end")?;
    args.require(steps < LENGTH_MAX as i64, TOO_LONG)?;
    Some((0..=steps).map(move |index| start + index * step))
}

/// Computes the great-circle distance with the haversine formula.
fn geo_distance(args: &Args) -> Option<Value> {
    let angle = |index, limit| args.double(index).filter(|degrees| degrees.abs() <= limit);
    let lat1 = angle(0, 90.0)?;
    let lon1 = angle(1, 180.0)?;
    let lat2 = angle(2, 90.0)?;
    let lon2 = angle(3, 180.0)?;
    let radius = match args.str(4).unwrap_or_default().trim().to_lowercase().trim_end_matches('s') {
        "" | "km" | "kilometer" | "kilometre" => 6371.0,
        "mi" | "mile" => 3959.0,
        _ => return None,
    };
    let haversine = |degrees: f64| libm::pow(libm::sin(degrees.to_radians() / 2.0), 2.0);
    let across = haversine(lon2 - lon1) * libm::cos(lat1.to_radians()) * libm::cos(lat2.to_radians());
    of(2.0 * libm::asin((haversine(lat2 - lat1) + across).sqrt()) * radius)
}
