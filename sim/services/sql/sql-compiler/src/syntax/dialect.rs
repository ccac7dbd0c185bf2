//! Connects `sqlparser`'s expression parser to ours.
//!
//! Its tree has no room for `STRUCT(a := 1)`, `x => y` or ksqlDB's types. So the dialect parses each operand
//! into an [`ExprNode`], sets it aside, and hands `sqlparser` a placeholder. Lowering puts the nodes back.

use std::cell::{Cell, RefCell};

use sqlparser::ast::{BinaryOperator, Expr, Ident};
use sqlparser::dialect::{Dialect, Precedence};
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::Token;
use trial_sorted::SortedMap;
use trial_streams_operators::{Type, Value};

use super::{Cursor, ExprNode, Form, NESTING_MAX};
use crate::error::{Mistake, Result, bail, ensure};
use crate::expr::{Arithmetic, ComparisonOperator};

/// The height of an expression's tree, which every later step walks by recursion.
const HEIGHT_MAX: usize = 200;
/// The operators in a statement. This bounds the height of `sqlparser`'s tree, which is dropped by recursion.
const OPERATORS_MAX: usize = 3000;

type Parsed<T> = std::result::Result<T, ParserError>;

#[derive(Debug, Default)]
pub struct Ksql {
    pub text: String,
    pub types: SortedMap<String, Type>,
    operands: RefCell<Vec<Option<ExprNode>>>,
    operators: Cell<usize>,
    /// The mistake behind the error that is passing through `sqlparser`.
    mistake: RefCell<Option<Mistake>>,
}

impl Dialect for Ksql {
    fn is_identifier_start(&self, c: char) -> bool {
        c.is_alphabetic() || c == '_'
    }

    fn is_identifier_part(&self, c: char) -> bool {
        c.is_alphanumeric() || c == '_' || c == '@'
    }

    fn parse_prefix(&self, parser: &mut Parser) -> Option<Parsed<Expr>> {
        Some(self.set_aside(Cursor::new(parser, self).operand()))
    }

    /// Takes over `IN`, where `sqlparser` would try a subquery first.
    fn parse_infix(&self, parser: &mut Parser, left: &Expr, _: u8) -> Option<Parsed<Expr>> {
        let mut cursor = Cursor::new(parser, self);
        self.operators.set(self.operators.get() + 1);
        if self.operators.get() > OPERATORS_MAX {
            let message = format!("the statement has more than {OPERATORS_MAX} operators; split it");
            return Some(self.set_aside(Err(Mistake::new(cursor.at(), message))));
        }
        cursor.sees_any(&["IN", "NOT IN"]).then(|| self.set_aside(cursor.in_list(left)))
    }

    /// Ends the expression at any operator that ksqlDB does not have.
    fn get_next_precedence(&self, parser: &Parser) -> Option<Parsed<u8>> {
        use Token::*;
        const WORDS: [&str; 7] = ["AND", "OR", "NOT", "IS", "IN", "BETWEEN", "LIKE"];
        match &parser.peek_token_ref().token {
            Plus | Minus | Mul | Div | Mod | Eq | Neq | Lt | LtEq | Gt | GtEq => None,
            StringConcat => Some(Ok(self.prec_value(Precedence::Pipe))),
            Word(word) if WORDS.iter().any(|known| word.value.eq_ignore_ascii_case(known)) => None,
            _ => Some(Ok(self.prec_unknown())),
        }
    }
}

impl Ksql {
    pub fn new(text: &str, types: &SortedMap<String, Type>) -> Ksql {
        Ksql { text: text.into(), types: types.clone(), ..Ksql::default() }
    }

    fn set_aside(&self, node: Result<ExprNode>) -> Parsed<Expr> {
        let node = node.map_err(|mistake| {
            self.mistake.replace(Some(mistake));
            // The one error after which `sqlparser` never tries another reading.
            ParserError::RecursionLimitExceeded
        })?;
        let mut operands = self.operands.borrow_mut();
        operands.push(Some(node));
        Ok(Expr::Identifier(Ident::new((operands.len() - 1).to_string())))
    }

    fn lower(&self, expr: &Expr, at: usize, depth: usize) -> Result<ExprNode> {
        check_height(depth, at)?;
        if let Expr::Identifier(placeholder) = expr
            && let Ok(index) = placeholder.value.parse::<usize>()
            && let Some(node) = self.operands.borrow_mut().get_mut(index).and_then(Option::take)
        {
            return Ok(node);
        }
        let Some((form, operands, negated)) = take_apart(expr) else {
            bail!(at, "ksqlDB's SQL has no such expression; use a comparison, IS NULL, LIKE, IN or BETWEEN");
        };
        let mut args = Vec::new();
        for operand in operands {
            args.push(self.lower(operand, at, depth + 1)?);
        }
        if matches!(expr, Expr::Case { else_result: None, .. }) {
            args.push(ExprNode::new(Form::Literal(Value::Null), Vec::new(), at)?);
        }
        let at = args[0].at;
        ExprNode::new(form, args, at)?.negated_if(negated)
    }
}

/// Returns an expression's form and operands, and whether it is negated.
fn take_apart(expr: &Expr) -> Option<(Form, Vec<&Expr>, bool)> {
    Some(match expr {
        Expr::BinaryOp { left, op, right } => (binary_form(op)?, vec![left, right], false),
        Expr::IsNull(value) => (Form::IsNull, vec![value], false),
        Expr::IsNotNull(value) => (Form::IsNull, vec![value], true),
        Expr::IsDistinctFrom(a, b) => (Form::Compare(ComparisonOperator::Distinct), vec![a, b], false),
        Expr::IsNotDistinctFrom(a, b) => (Form::Compare(ComparisonOperator::Distinct), vec![a, b], true),
        Expr::Between { expr, negated, low, high } => (Form::Between, vec![expr, low, high], *negated),
        Expr::Like { negated, any: false, expr, pattern, escape_char } => {
            let operands = [&**expr, &**pattern].into_iter().chain(escape_char.as_deref());
            (Form::Call("LIKE".into()), operands.collect(), *negated)
        }
        Expr::Case { operand, conditions, else_result, .. } => {
            let branches = conditions.iter().flat_map(|when| [&when.condition, &when.result]);
            (
                Form::Case,
                operand.as_deref().into_iter().chain(branches).chain(else_result.as_deref()).collect(),
                false,
            )
        }
        _ => return None,
    })
}

fn binary_form(operator: &BinaryOperator) -> Option<Form> {
    Some(match operator {
        BinaryOperator::Plus => Form::Arithmetic(Arithmetic::Add),
        BinaryOperator::Minus => Form::Arithmetic(Arithmetic::Subtract),
        BinaryOperator::Multiply => Form::Arithmetic(Arithmetic::Multiply),
        BinaryOperator::Divide => Form::Arithmetic(Arithmetic::Divide),
        BinaryOperator::Modulo => Form::Arithmetic(Arithmetic::Modulo),
        BinaryOperator::Eq => Form::Compare(ComparisonOperator::Eq),
        BinaryOperator::NotEq => Form::Compare(ComparisonOperator::NotEq),
        BinaryOperator::Lt => Form::Compare(ComparisonOperator::Lt),
        BinaryOperator::LtEq => Form::Compare(ComparisonOperator::LtEq),
        BinaryOperator::Gt => Form::Compare(ComparisonOperator::Gt),
        BinaryOperator::GtEq => Form::Compare(ComparisonOperator::GtEq),
        BinaryOperator::And => Form::And,
        BinaryOperator::Or => Form::Or,
        BinaryOperator::StringConcat => Form::Call("CONCAT".into()),
        _ => return None,
    })
}

fn check_height(height: usize, at: usize) -> Result<()> {
    ensure!(
        height <= HEIGHT_MAX,
        at,
        "the expression chains more than {HEIGHT_MAX} operations; split it, or use IN"
    );
    Ok(())
}

impl ExprNode {
    pub(super) fn new(form: Form, args: Vec<ExprNode>, at: usize) -> Result<ExprNode> {
        let height = args.iter().map(|arg| arg.height + 1).max().unwrap_or(0);
        check_height(height, at)?;
        Ok(ExprNode { form, args, at, height })
    }

    pub(super) fn negated_if(self, negated: bool) -> Result<ExprNode> {
        let at = self.at;
        if negated { ExprNode::new(Form::Not, vec![self], at) } else { Ok(self) }
    }
}

impl Cursor<'_, '_> {
    pub fn expression(&mut self) -> Result<ExprNode> {
        self.delegate(&|parser| parser.parse_expr())
    }

    /// Reads an expression whose operators bind more tightly than `precedence`.
    pub fn expression_above(&mut self, precedence: Precedence) -> Result<ExprNode> {
        let precedence = self.dialect.prec_value(precedence);
        self.delegate(&|parser| parser.parse_subexpr(precedence))
    }

    /// Lets `sqlparser` read an expression.
    pub fn delegate(&mut self, parse: &dyn Fn(&mut Parser) -> Parsed<Expr>) -> Result<ExprNode> {
        let at = self.at();
        match parse(self.parser) {
            Ok(expr) => self.dialect.lower(&expr, at, 0),
            Err(error) => Err(self.translate(error)),
        }
    }

    pub fn translate(&self, error: ParserError) -> Mistake {
        let ParserError::ParserError(text) = error else {
            let message = format!("the expression is nested more than {NESTING_MAX} levels deep; split it");
            return self.dialect.mistake.take().unwrap_or(Mistake::new(self.at(), message));
        };
        let (message, offset) = text.rsplit_once(" at Line: 1, Column: ").unwrap_or((&text, ""));
        let at = offset.parse().unwrap_or(self.at());
        let message = match message.strip_prefix("Expected: ").and_then(|rest| rest.split_once(", found: ")) {
            Some((what, _)) if what.ends_with("after IS") => {
                return Mistake::new(at, "expected [NOT] NULL or [NOT] DISTINCT FROM after IS".into());
            }
            Some((what, "EOF")) => format!("expected {what}, found the end of the statement"),
            Some((what, found)) => format!("expected {what}, found `{found}`"),
            None => return Mistake::new(at, message.into()),
        };
        Mistake::of_token(at, message)
    }

    fn in_list(&mut self, left: &Expr) -> Result<ExprNode> {
        let at = self.at();
        let negated = self.eat("NOT");
        let mut args = vec![self.dialect.lower(left, at, 0)?];
        self.expect("IN")?;
        self.refuse_subquery()?;
        args.extend(self.parenthesized(Self::expression)?);
        ensure!(args.len() > 1, at, "IN needs at least one value");
        ExprNode::new(Form::In, args, at)?.negated_if(negated)
    }
}
