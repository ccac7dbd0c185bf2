//! Conversions that need no `CAST`.

use trial_streams_operators::{Decimal, Type, Value};

use crate::error::{Result, bail, ensure};
use crate::expr::{Arithmetic, ComparisonOperator, Expr, Op, Slot, cast, parse_boolean};
use crate::syntax::number;

/// Returns the narrowest type that holds the values of both.
pub fn common_type(a: &Type, b: &Type) -> Option<Type> {
    Some(match (a, b) {
        _ if a == b => a.clone(),
        (Type::Null, other) | (other, Type::Null) => other.clone(),
        (Type::Int, Type::BigInt) | (Type::BigInt, Type::Int) => Type::BigInt,
        (Type::Double, other) | (other, Type::Double) if other.is_number() => Type::Double,
        (Type::Array(a), Type::Array(b)) => common_type(a, b)?.array(),
        (Type::Map(a_key, a), Type::Map(b_key, b)) => common_type(a_key, b_key)?.map_to(common_type(a, b)?),
        (Type::Struct(_), Type::Struct(fields)) => {
            merge_fields(a, b, &|known, index| common_type(known, &fields[index].ty))?
        }
        _ => {
            let (a_whole, a_scale) = digits(a)?;
            let (b_whole, b_scale) = digits(b)?;
            decimal(a_whole.max(b_whole), a_scale.max(b_scale))
        }
    })
}

/// Returns a struct with the fields of both. `merge` gets the type in `a` and the index in `b` of a shared one.
fn merge_fields(a: &Type, b: &Type, merge: &dyn Fn(&Type, usize) -> Option<Type>) -> Option<Type> {
    let mut fields = a.fields().to_vec();
    for (index, field) in b.fields().iter().enumerate() {
        match fields.iter_mut().find(|known| known.name == field.name) {
            Some(known) => known.ty = merge(&known.ty, index)?,
            None => fields.push(field.clone()),
        }
    }
    Some(Type::Struct(fields.into()))
}

/// Returns the digits before and after the point of an exact numeric type.
fn digits(ty: &Type) -> Option<(u32, u32)> {
    match *ty {
        Type::Int => Some((10, 0)),
        Type::BigInt => Some((19, 0)),
        Type::Decimal { precision, scale } => Some(((precision - scale).into(), scale.into())),
        _ => None,
    }
}

fn decimal(whole: u32, scale: u32) -> Type {
    Type::Decimal {
        precision: (whole + scale).clamp(1, Decimal::DIGITS_MAX.into()) as u8,
        scale: scale.min(Decimal::DIGITS_MAX.into()) as u8,
    }
}

pub fn arithmetic_type(operator: Arithmetic, a: &Type, b: &Type) -> Option<Type> {
    match common_type(a, b)? {
        Type::String if operator == Arithmetic::Add => Some(Type::String),
        Type::Decimal { .. } => {
            let (a_whole, a_scale) = digits(a)?;
            let (b_whole, b_scale) = digits(b)?;
            // Past the most digits, a product or quotient gives up the places that neither operand has.
            let bounded = |whole: u32, scale: u32| {
                let room = u32::from(Decimal::DIGITS_MAX).saturating_sub(whole);
                decimal(whole, scale.min(room.max(a_scale).max(b_scale).max(6)))
            };
            Some(match operator {
                Arithmetic::Add | Arithmetic::Subtract => {
                    decimal(a_whole.max(b_whole) + 1, a_scale.max(b_scale))
                }
                Arithmetic::Multiply => bounded(a_whole + b_whole + 1, a_scale + b_scale),
                Arithmetic::Divide => bounded(a_whole + b_scale, (a_scale + b_whole + b_scale + 1).max(6)),
                Arithmetic::Modulo => decimal(a_whole.min(b_whole), a_scale.max(b_scale)),
            })
        }
        ty => ty.is_number().then_some(ty),
    }
}

/// Tells whether an expression is a string literal in the place of a timestamp, date or time.
pub fn spells_time(expr: &Expr, ty: &Type) -> bool {
    matches!(expr.op, Op::Literal(Value::String(_))) && is_temporal(ty)
}

fn is_temporal(ty: &Type) -> bool {
    matches!(ty, Type::Timestamp | Type::Date | Type::Time)
}

/// Widens a list's type for one more item. A literal adapts to the list: `'2'` passes among numbers.
fn admit(ty: &Type, item: &Expr) -> Option<Type> {
    let admit_every = |ty: &Type, first, step| {
        item.args.iter().skip(first).step_by(step).try_fold(ty.clone(), |ty, item| admit(&ty, item))
    };
    match (&item.op, ty) {
        (Op::Array, Type::Array(inner)) => Some(admit_every(inner, 0, 1)?.array()),
        (Op::Map, Type::Map(key, value)) => Some(admit_every(key, 0, 2)?.map_to(admit_every(value, 1, 2)?)),
        (Op::Struct, Type::Struct(_)) => {
            merge_fields(ty, &item.ty, &|known, index| admit(known, &item.args[index]))
        }
        (Op::Literal(Value::String(text)), Type::Boolean) => parse_boolean(text).map(|_| Type::Boolean),
        (Op::Literal(Value::String(text)), _) if ty.is_number() => {
            let exact = Decimal::parse(text.trim()).filter(|_| text.contains(['e', 'E'])).map(Value::Decimal);
            common_type(ty, &Expr::literal(exact.or_else(|| number(text.trim()))?, item.at).ty)
        }
        (Op::Literal(Value::Null), _) if *ty != Type::Null => {
            Some(common_type(ty, &item.ty).unwrap_or(ty.clone()))
        }
        _ if spells_time(item, ty) => Some(ty.clone()),
        (Op::Literal(_), Type::String) if !item.ty.is_nested() => Some(Type::String),
        _ => common_type(ty, &item.ty),
    }
}

/// Converts the items of a list to one type, and returns it.
pub fn unify(items: Vec<&mut Expr>) -> Result<Type> {
    let mut ty = Type::Null;
    for item in &items {
        let Some(wider) = admit(&ty, item) else {
            bail!(
                item.at,
                "this {} does not go with the {ty} before it; use CAST to give them one type",
                item.ty
            )
        };
        ty = wider;
    }
    items.into_iter().try_for_each(|item| convert(item, &ty))?;
    Ok(ty)
}

/// Converts an expression to `ty`. Literals are converted now, so that a bad one is an error.
pub fn convert(expr: &mut Expr, ty: &Type) -> Result<()> {
    if expr.ty == *ty {
        return Ok(());
    }
    *expr = match expr.constant().map(|value| cast(value, &expr.ty, ty).ok_or(value)) {
        None => expr.clone().wrap(Op::Cast, ty.clone()),
        Some(Ok(value)) => Expr::leaf(Op::Literal(value), ty.clone(), expr.at),
        Some(Err(value)) => {
            let example = match ty {
                Type::Timestamp => "; write it as '2024-01-31T12:30:00'",
                Type::Date => "; write it as '2024-01-31'",
                Type::Time => "; write it as '12:30:00'",
                _ => "",
            };
            bail!(expr.at, "`{value}` is not a valid {ty}{example}")
        }
    };
    Ok(())
}

/// Checks that two expressions can be compared, and reads a string next to a time as a time.
pub fn make_comparable(comparison: ComparisonOperator, a: &mut Expr, b: &mut Expr) -> Result<()> {
    let has_null = a.ty == Type::Null || b.ty == Type::Null;
    ensure!(
        !has_null || comparison == ComparisonOperator::Distinct,
        b.at,
        "a comparison with NULL is never true; use IS NULL or IS NOT NULL"
    );
    read_as_time(b, a)?;
    if a.constant().is_some() {
        read_as_time(a, b)?;
    }
    match (&a.ty, &b.ty) {
        (Type::Timestamp, Type::Date) | (Type::Date, Type::Timestamp) => return Ok(()),
        (Type::String, other) if is_temporal(other) => return Ok(()),
        _ => {}
    }
    let Some(ty) = common_type(&a.ty, &b.ty) else {
        bail!(a.at, "cannot compare {} with {}; CAST one side", a.ty, b.ty)
    };
    let is_ordered = !ty.is_nested() && ty != Type::Boolean;
    ensure!(is_ordered || !comparison.needs_order(), a.at, "{ty} has no order; compare it with = or <>");
    if ty.is_nested() { convert(a, &ty).and_then(|()| convert(b, &ty)) } else { Ok(()) }
}

fn read_as_time(text: &mut Expr, other: &Expr) -> Result<()> {
    let is_row_time = matches!(other.slot(), Some(Slot::Timestamp | Slot::WindowStart | Slot::WindowEnd));
    if text.ty == Type::String && is_temporal(&other.ty) {
        convert(text, &other.ty)?;
    } else if text.ty == Type::String && is_row_time && text.constant().is_some() {
        convert(text, &Type::Timestamp)?;
        convert(text, &Type::BigInt)?;
    }
    Ok(())
}

/// Tells whether a column of type `to` accepts values of type `from`.
pub fn is_assignable(from: &Type, to: &Type) -> bool {
    match (from, to) {
        (Type::Null, _) | (Type::Int, Type::BigInt) => true,
        (Type::String, _) if is_temporal(to) || *to == Type::Bytes => true,
        (_, Type::Double | Type::Decimal { .. }) => from.is_number(),
        (Type::Array(from), Type::Array(to)) => is_assignable(from, to),
        (Type::Map(from_key, from), Type::Map(to_key, to)) => {
            is_assignable(from_key, to_key) && is_assignable(from, to)
        }
        (Type::Struct(from), Type::Struct(to)) => from
            .iter()
            .all(|from| to.iter().any(|to| from.name == to.name && is_assignable(&from.ty, &to.ty))),
        _ => from == to,
    }
}
