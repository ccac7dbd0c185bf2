//! Checks calls of functions.

use trial_streams_operators::{RowColumn, Type};

use super::coerce::{convert, is_assignable};
use super::{Binder, require_boolean};
use crate::SourceKind;
use crate::error::{Result, bail, ensure};
use crate::expr::{Expr, Iteration, Op};
use crate::functions::{self, Aggregate, FunctionDefinition, ScalarCall};
use crate::syntax::{ExprNode, Form, unit_ms};

impl Binder<'_> {
    pub(super) fn call(&mut self, name: &str, node: &ExprNode) -> Result<Expr> {
        match functions::lookup(name, node.at)? {
            FunctionDefinition::Scalar(function) if function.takes_unit() => {
                ScalarCall::bind(name, self.with_unit(node)?, node.at)
            }
            FunctionDefinition::Scalar(_) => ScalarCall::bind(name, self.bind_all(&node.args)?, node.at),
            FunctionDefinition::Iteration(iteration, usage) => self.iteration(iteration, usage, node),
            FunctionDefinition::Aggregate(kind, usage) => {
                let args = self.row_arguments(node)?;
                if let Some(inner) = args.iter().find_map(|arg| arg.find(Op::is_aggregate)) {
                    bail!(
                        inner.at,
                        "aggregate functions cannot be nested; aggregate the result in a second query"
                    );
                }

                let over_table =
                    self.inputs.first().is_some_and(|input| input.source.kind == SourceKind::Table);
                Aggregate::bind(kind, usage, args, over_table, node.at)
            }
            FunctionDefinition::Table(_) => {
                let items = ScalarCall::bind(name, self.row_arguments(node)?, node.at)?;
                if let Some(inner) = items.find(Op::is_explode) {
                    bail!(
                        inner.at,
                        "table functions cannot be nested; select the inner one into a stream first"
                    );
                }

                let ty = items.ty.item().clone();
                Ok(items.wrap(Op::Explode, ty))
            }
        }
    }

    /// Binds arguments that are evaluated before the rest of the expression, and so outside its lambdas.
    fn row_arguments(&self, call: &ExprNode) -> Result<Vec<Expr>> {
        Binder { synthetic_key: self.synthetic_key.clone(), ..Binder::new(self.inputs) }.bind_all(&call.args)
    }

    fn with_unit(&mut self, call: &ExprNode) -> Result<Vec<Expr>> {
        let [ExprNode { form: Form::Column { source: None, name }, at, .. }, rest @ ..] = &call.args[..]
        else {
            bail!(call.at, "the first argument must be a unit without quotes, such as DAYS");
        };
        Ok([vec![Expr::literal(unit_ms(name, *at)?.into(), *at)], self.bind_all(rest)?].concat())
    }

    fn iteration(&mut self, iteration: Iteration, usage: &str, call: &ExprNode) -> Result<Expr> {
        let at = call.at;
        let plain = if iteration == Iteration::Reduce { 2 } else { 1 };
        ensure!(call.args.len() > plain, at, "too few arguments; write {usage}");

        let mut args = self.bind_all(&call.args[..plain])?;
        let mut parameters: Vec<Type> = args[1..].iter().map(|state| state.ty.clone()).collect();
        match &args[0].ty {
            Type::Array(item) => parameters.push(Type::clone(item)),
            Type::Map(key, value) => parameters.extend([Type::clone(key), Type::clone(value)]),
            other => bail!(args[0].at, "expected an ARRAY or MAP, found {other}; write {usage}"),
        }
        for lambda in &call.args[plain..] {
            args.push(self.lambda(lambda, &parameters, usage)?);
        }

        let ty = match (iteration, &mut args[..], parameters.len()) {
            (Iteration::Filter, [collection, keep], _) => {
                require_boolean(keep).map(|()| collection.ty.clone())?
            }
            (Iteration::Transform, [_, item], 1) => item.ty.clone().array(),
            (Iteration::Transform, [_, key, value], 2) => key.ty.clone().map_to(value.ty.clone()),
            (Iteration::Reduce, [_, state, next], _) => {
                let fits = next.ty == state.ty
                    || (matches!(state.ty, Type::BigInt | Type::Double)
                        && is_assignable(&next.ty, &state.ty));
                ensure!(
                    fits,
                    next.at,
                    "the lambda returns {}, but the state is {}; CAST one of them",
                    next.ty,
                    state.ty
                );
                convert(next, &state.ty).map(|()| state.ty.clone())?
            }
            _ => bail!(at, "wrong number of lambdas; write {usage}"),
        };

        Ok(Expr { op: Op::Iterate(iteration), args, ty, at })
    }

    fn lambda(&mut self, lambda: &ExprNode, types: &[Type], usage: &str) -> Result<Expr> {
        let Form::Lambda(names) = &lambda.form else { bail!(lambda.at, "expected a lambda; write {usage}") };
        ensure!(names.len() == types.len(), lambda.at, "wrong number of parameters; write {usage}");
        self.lambdas
            .push(names.iter().zip(types).map(|(name, ty)| RowColumn::new(name, ty.clone())).collect());
        let body = self.bind(&lambda.args[0]);
        self.lambdas.pop();
        body
    }
}
