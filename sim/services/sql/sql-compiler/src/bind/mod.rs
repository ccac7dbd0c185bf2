//! Resolves the names in expressions and checks their types.

mod calls;
pub mod coerce;
mod inputs;

use trial_streams_operators::{RowColumn, Type};

use crate::error::{Mistake, Result, bail, ensure};
use crate::expr::{Arithmetic, ComparisonOperator, Expr, Op, can_cast};
use crate::syntax::{ExprNode, Form, Name, check_size};
use coerce::{arithmetic_type, common_type, convert, is_assignable, make_comparable, unify};
pub use inputs::{FromSource, system_slot};

/// The names that an expression can use.
#[derive(Default)]
pub struct Binder<'a> {
    pub inputs: &'a [FromSource],
    /// The key of a join that is no column of either side.
    pub synthetic_key: Option<RowColumn>,
    /// The window bounds are those of the query's own `WINDOW`.
    pub has_window: bool,
    /// The parameters of the enclosing lambdas, the innermost last.
    lambdas: Vec<Vec<RowColumn>>,
}

impl<'a> Binder<'a> {
    pub fn new(inputs: &'a [FromSource]) -> Self {
        Binder { inputs, ..Binder::default() }
    }

    pub fn bind(&mut self, node: &ExprNode) -> Result<Expr> {
        let expr = match &node.form {
            Form::Column { source, name } => return self.column(source.as_deref(), name, node.at),
            Form::Call(name) => self.call(name, node),
            Form::Lambda(_) => {
                bail!(node.at, "a lambda can only be a last argument of FILTER, TRANSFORM or REDUCE")
            }
            form => combine(form, self.bind_all(&node.args)?, node.at),
        }?;
        check_size(&expr.ty, node.at).map(|()| expr)
    }

    /// Binds an expression that has one value for each record.
    pub fn scalar(&mut self, node: &ExprNode, clause: &str) -> Result<Expr> {
        let expr = self.bind(node)?;
        if let Some(call) = expr.find(Op::is_aggregate) {
            bail!(call.at, "{clause} cannot hold an aggregate function; use it in SELECT or HAVING");
        }
        if let Some(call) = expr.find(Op::is_explode) {
            bail!(call.at, "{clause} cannot hold a table function; select it into a stream first");
        }
        Ok(expr)
    }

    fn bind_all(&mut self, nodes: &[ExprNode]) -> Result<Vec<Expr>> {
        let mut bound = Vec::with_capacity(nodes.len());
        for node in nodes {
            bound.push(self.bind(node)?);
        }
        Ok(bound)
    }
}

pub fn require_boolean(expr: &Expr) -> Result<()> {
    ensure!(
        expr.ty == Type::Boolean,
        expr.at,
        "a condition must be BOOLEAN, but this is {}; compare it with something",
        expr.ty
    );
    Ok(())
}

/// Applies an operator or constructor to its bound operands.
fn combine(form: &Form, mut args: Vec<Expr>, at: usize) -> Result<Expr> {
    let (op, ty) = match form {
        Form::Literal(value) => return Ok(Expr::literal(value.clone(), at)),
        Form::Field(name) => field(&args[0].ty, name)?,
        Form::AllFields => bail!(at, "`->*` must stand alone in the SELECT list"),
        Form::Index => (Op::Index, index(&mut args)?),
        Form::Cast(ty) if can_cast(&args[0].ty, ty) => (Op::Cast, ty.clone()),
        Form::Cast(ty) => bail!(at, "cannot cast {} to {ty}{}", args[0].ty, cast_hint(&args[0].ty, ty)),
        Form::Array => (Op::Array, element_type(args.iter_mut().collect(), at)?.array()),
        Form::Map => {
            let key = element_type(args.iter_mut().step_by(2).collect(), at)?;
            let mut seen = trial_sorted::SortedSet::new();
            for (value, at) in args.iter().step_by(2).filter_map(|key| Some((key.constant()?, key.at))) {
                ensure!(seen.insert(value), at, "the map has the key `{value}` twice; remove one");
            }
            (Op::Map, key.map_to(element_type(args.iter_mut().skip(1).step_by(2).collect(), at)?))
        }
        Form::Struct(names) => (Op::Struct, struct_type(names, &args)?),
        Form::Case => (Op::Case, case(&mut args, at)?),
        Form::Arithmetic(operator) => match arithmetic_type(*operator, &args[0].ty, &args[1].ty) {
            Some(ty) => (Op::Arithmetic(*operator), ty),
            None => {
                bail!(at, "cannot calculate with {} and {}; CAST both to numbers", args[0].ty, args[1].ty)
            }
        },
        Form::Negate => {
            ensure!(args[0].ty.is_number(), at, "cannot negate {}; CAST it to a number", args[0].ty);
            args.push(Expr::literal((-1).into(), at));
            (Op::Arithmetic(Arithmetic::Multiply), args[0].ty.clone())
        }
        _ => (predicate(form, &mut args)?, Type::Boolean),
    };

    Ok(Expr { op, args, ty, at })
}

fn predicate(form: &Form, args: &mut [Expr]) -> Result<Op> {
    let logic = |args: &[Expr], op| args.iter().try_for_each(require_boolean).map(|()| op);
    match (form, args) {
        (Form::Compare(comparison), [a, b]) => {
            make_comparable(*comparison, a, b).map(|()| Op::Compare(*comparison))
        }
        (Form::Between, [value, bounds @ ..]) => bounds
            .iter_mut()
            .try_for_each(|bound| make_comparable(ComparisonOperator::LtEq, value, bound))
            .map(|()| Op::Between),
        (Form::In, args) => unify(args.iter_mut().collect()).map(|_| Op::In),
        (Form::And, args) => logic(args, Op::And),
        (Form::Or, args) => logic(args, Op::Or),
        (Form::Not, args) => logic(args, Op::Not),
        (Form::IsNull, _) => Ok(Op::IsNull),
        _ => unreachable!("the callers handle the other forms"),
    }
}

fn cast_hint(from: &Type, to: &Type) -> &'static str {
    match (from, to) {
        (Type::Int | Type::BigInt, Type::Timestamp) => "; use FROM_UNIXTIME",
        (Type::Timestamp, Type::BigInt) => "; use UNIX_TIMESTAMP",
        (Type::Bytes, _) => "; use FROM_BYTES",
        (Type::Boolean, _) => "; use CASE",
        _ => "",
    }
}

fn field(ty: &Type, name: &Name) -> Result<(Op, Type)> {
    let Type::Struct(fields) = ty else {
        bail!(name.at, "`->` needs a STRUCT, not {ty}; a map takes ['key'], and a lambda `=>`")
    };
    let names: Vec<_> = fields.iter().map(|field| &*field.name).collect();
    let index = names
        .iter()
        .position(|known| *known == name.text)
        .ok_or_else(|| Mistake::unknown(name.at, "field", &name.text, &names))?;
    Ok((Op::Field(index), fields[index].ty.clone()))
}

fn index(args: &mut [Expr]) -> Result<Type> {
    let key = match &args[0].ty {
        Type::Array(_) => Type::BigInt,
        Type::Map(key, _) => Type::clone(key),
        other => {
            bail!(args[0].at, "`[...]` needs an ARRAY or MAP, not {other}; read a struct's field with `->`")
        }
    };
    ensure!(is_assignable(&args[1].ty, &key), args[1].at, "the subscript must be {key}, not {}", args[1].ty);
    convert(&mut args[1], &key)?;
    Ok(args[0].ty.item().clone())
}

fn element_type(items: Vec<&mut Expr>, at: usize) -> Result<Type> {
    let ty = unify(items)?;
    ensure!(ty != Type::Null, at, "no value here has a type; give one, as in CAST(NULL AS STRING)");
    Ok(ty)
}

fn struct_type(names: &[Name], values: &[Expr]) -> Result<Type> {
    let mut seen = trial_sorted::SortedSet::new();
    if let Some(name) = names.iter().find(|name| !seen.insert(&name.text)) {
        bail!(name.at, "the struct has two fields named `{}`; rename one", name.text);
    }
    Ok(Type::Struct(
        names.iter().zip(values).map(|(name, value)| RowColumn::new(&name.text, value.ty.clone())).collect(),
    ))
}

/// Checks a `CASE`. One without an operand becomes `CASE TRUE`.
fn case(args: &mut Vec<Expr>, at: usize) -> Result<Type> {
    if args.len() % 2 == 1 {
        args.as_chunks().0.iter().try_for_each(|[when, _]| require_boolean(when))?;
        args.insert(0, Expr::literal(true.into(), at));
    }
    let [operand, branches @ .., default] = &mut args[..] else { unreachable!("a CASE has a branch") };
    let mut results = Vec::new();
    for [when, then] in branches.as_chunks_mut().0 {
        make_comparable(ComparisonOperator::Eq, operand, when)?;
        results.push(then);
    }
    results.push(default);
    results.iter().try_fold(Type::Null, |ty, result| match common_type(&ty, &result.ty) {
        Some(wider) => Ok(wider),
        None => bail!(
            result.at,
            "this result is {}, but an earlier one is {ty}; use CAST to give them one type",
            result.ty
        ),
    })?;
    element_type(results, at)
}
