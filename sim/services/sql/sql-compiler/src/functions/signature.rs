//! The signatures of scalar functions, and the choice between overloads.

use trial_java::calendar::{self, Zone};
use trial_streams_operators::{Type, Value};

use super::{Args, FunctionDefinition, ScalarCall, regex};
use crate::bind::coerce::{common_type, convert, spells_time};
use crate::error::{Mistake, Result};
use crate::expr::{Expr, Op};

#[derive(Debug)]
pub struct Function {
    pub(super) name: &'static str,
    parameters: &'static [Kind],
    result: Kind,
    pub(super) eval: fn(&Args) -> Option<Value>,
}

pub(super) const fn function(
    name: &'static str,
    parameters: &'static [Kind],
    result: Kind,
    eval: fn(&Args) -> Option<Value>,
) -> Function {
    Function { name, parameters, result, eval }
}

/// The type of a parameter or result. A signature has one type variable, `T`.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    Boolean,
    Int,
    BigInt,
    Double,
    Str,
    Bytes,
    Timestamp,
    Date,
    Time,
    Strings,
    /// A unit of time, as milliseconds.
    Unit,
    /// This and the next two are strings, and literals are checked early.
    Pattern,
    TimeFormat,
    TimeZone,
    T,
    /// A numeric `T`.
    Number,
    /// A `T` that is `STRING` or `BYTES`.
    Text,
    ArrayT,
    MapT,
    /// A result that follows from `T`.
    Derived(fn(Type) -> Type),
    /// Marks the parameters after it as optional.
    Optional,
    /// Lets the parameter before it repeat.
    More,
}

impl Kind {
    fn ty(self, t: &Type) -> Type {
        match self {
            Kind::Boolean => Type::Boolean,
            Kind::Int => Type::Int,
            Kind::BigInt | Kind::Unit => Type::BigInt,
            Kind::Double => Type::Double,
            Kind::Str | Kind::Pattern | Kind::TimeFormat | Kind::TimeZone => Type::String,
            Kind::Text if *t != Type::Bytes => Type::String,
            Kind::Bytes | Kind::Text => Type::Bytes,
            Kind::Timestamp => Type::Timestamp,
            Kind::Date => Type::Date,
            Kind::Time => Type::Time,
            Kind::Strings => Type::String.array(),
            Kind::Number if !t.is_number() => Type::Double,
            Kind::T | Kind::Number | Kind::Optional | Kind::More => t.clone(),
            Kind::ArrayT => t.clone().array(),
            Kind::MapT => Type::String.map_to(t.clone()),
            Kind::Derived(derive) => derive(t.clone()),
        }
    }

    /// Returns the part of an argument's type that stands for `T`.
    fn variable_in(self, ty: &Type) -> &Type {
        match self {
            Kind::T | Kind::Number | Kind::Text => ty,
            Kind::ArrayT | Kind::MapT => ty.item(),
            _ => &Type::Null,
        }
    }

    fn label(self) -> String {
        String::from(match self {
            Kind::Unit => "unit",
            Kind::Pattern => "regex",
            Kind::TimeFormat => "format",
            Kind::TimeZone => "time zone",
            Kind::T => "T",
            Kind::Number => "number",
            Kind::Text => "STRING|BYTES",
            Kind::ArrayT => "ARRAY<T>",
            Kind::MapT => "MAP<STRING, T>",
            Kind::Optional => "[",
            Kind::More => "...",
            _ => return self.ty(&Type::Null).to_string(),
        })
    }
}

impl Function {
    pub fn takes_unit(&self) -> bool {
        matches!(self.parameters, [Kind::Unit, ..])
    }

    pub(super) fn usage(&self) -> String {
        let list = self
            .parameters
            .iter()
            .map(|kind| kind.label())
            .collect::<Vec<_>>()
            .join(", ")
            .replace("[, ", "[");
        format!("{}({list}{})", self.name, if list.contains('[') { "]" } else { "" })
    }

    /// Returns the kind of each argument, and `T`, if the function accepts them.
    fn accept(&self, args: &[Expr]) -> Option<(Vec<Kind>, Type)> {
        let is_parameter = |kind: &&Kind| !matches!(kind, Kind::Optional | Kind::More);
        let required = self.parameters.iter().take_while(is_parameter).count();
        let repeated = if let [.., last, Kind::More] = self.parameters { Some(last) } else { None };
        let kinds = self.parameters.iter().filter(is_parameter).chain(repeated.into_iter().cycle());
        let kinds: Vec<Kind> = kinds.take(args.len()).copied().collect();
        let mut t = Type::Null;
        for (kind, arg) in kinds.iter().zip(args) {
            if !spells_time(arg, &t) {
                t = common_type(&t, kind.variable_in(&arg.ty))?;
            }
        }
        let fits = |(kind, arg): (&Kind, &Expr)| {
            let ty = kind.ty(&t);
            spells_time(arg, &ty) || common_type(&arg.ty, &ty) == Some(ty)
        };
        ((required..=kinds.len()).contains(&args.len()) && kinds.iter().zip(args).all(fits))
            .then_some((kinds, t))
    }
}

impl ScalarCall {
    /// Calls the first overload that accepts the arguments.
    pub fn bind(name: &str, mut args: Vec<Expr>, at: usize) -> Result<Expr> {
        let overloads = || super::all().filter(|definition| definition.name() == name);
        let chosen = overloads().find_map(|definition| match definition {
            FunctionDefinition::Scalar(function) | FunctionDefinition::Table(function) => {
                Some((function, function.accept(&args)?))
            }
            _ => None,
        });
        let Some((function, (kinds, t))) = chosen else {
            return Err(wrong_arguments(
                &args,
                &overloads().map(FunctionDefinition::usage).collect::<Vec<_>>().join(" or "),
                at,
            ));
        };
        let mut call = ScalarCall { function, regex: None };
        for (kind, arg) in kinds.into_iter().zip(&mut args) {
            convert(arg, &kind.ty(&t))?;
            if let Some(text) = arg.constant().and_then(Value::as_str) {
                call.prepare(kind, text).map_err(|message| Mistake::new(arg.at, message))?;
            }
        }
        Ok(Expr { op: Op::Call(call), args, ty: function.result.ty(&t), at })
    }

    fn prepare(&mut self, kind: Kind, literal: &str) -> std::result::Result<(), String> {
        match kind {
            Kind::Pattern => self.regex = Some(regex::compile(literal)?),
            Kind::TimeFormat => calendar::check(literal)?,
            Kind::TimeZone => _ = Zone::parse(literal)?,
            _ => {}
        }
        Ok(())
    }
}

pub(super) fn wrong_arguments(args: &[Expr], usage: &str, at: usize) -> Mistake {
    let given: Vec<_> = args.iter().map(|arg| arg.ty.to_string()).collect();
    Mistake::new(at, format!("the arguments ({}) do not fit; write {usage}", given.join(", ")))
}
