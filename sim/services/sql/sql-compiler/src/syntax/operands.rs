//! Literals, columns, calls and constructors.

use sqlparser::dialect::Precedence;
use sqlparser::tokenizer::Token;
use trial_streams_operators::{Decimal, Value};

use super::{Cursor, ExprNode, Form};
use crate::error::{Mistake, Result, bail};

impl Cursor<'_, '_> {
    /// Reads an operand with its signs, subscripts and fields.
    pub fn operand(&mut self) -> Result<ExprNode> {
        let at = self.at();
        let mut node = self.primary()?;
        loop {
            node = if self.eat_token(Token::LBracket) {
                let index = self.expression()?;
                self.expect_token(Token::RBracket)?;
                ExprNode::new(Form::Index, vec![node, index], at)?
            } else if self.eat_token(Token::Arrow) {
                let form =
                    if self.eat_token(Token::Mul) { Form::AllFields } else { Form::Field(self.any_name()?) };
                ExprNode::new(form, vec![node], at)?
            } else if *self.peek(0) == Token::Period {
                let message = "unexpected `.`; read a struct's field with `->`";
                return Err(Mistake::of_token(self.at(), message.into()));
            } else {
                return Ok(node);
            };
        }
    }

    fn primary(&mut self) -> Result<ExprNode> {
        let at = self.at();
        self.refuse_subquery()?;
        if let Some(value) = self.literal()? {
            ExprNode::new(Form::Literal(value), Vec::new(), at)
        } else if self.eat("NOT") {
            self.expression_above(Precedence::UnaryNot)?.negated_if(true)
        } else if self.eat_token(Token::Minus) {
            ExprNode::new(Form::Negate, vec![self.expression_above(Precedence::MulDivModOp)?], at)
        } else if self.eat_token(Token::Plus) {
            self.expression_above(Precedence::MulDivModOp)
        } else if self.eat("CASE") {
            self.delegate(&|parser| parser.parse_case_expr())
        } else if self.eat_token(Token::LParen) {
            let inner = self.expression()?;
            self.expect_token(Token::RParen).map(|()| inner)
        } else if self.sees_name() {
            let (form, args) = self.named()?;
            ExprNode::new(form, args, at)
        } else {
            Err(self.expected("an expression"))
        }
    }

    pub fn literal(&mut self) -> Result<Option<Value>> {
        let signs = usize::from(*self.peek(0) == Token::Minus);
        let value = match self.peek(signs) {
            Token::Number(digits, _) => match number(&("-".repeat(signs) + digits)) {
                Some(number) => number,
                None => bail!(
                    self.at(),
                    "the number is out of range; a BIGINT has up to 19 digits, a DECIMAL 200, and a DOUBLE (1E20) reaches 1.79E308"
                ),
            },
            Token::SingleQuotedString(text) if signs == 0 => text.as_str().into(),
            _ if self.sees("NULL") => Value::Null,
            _ if self.sees_any(&["TRUE", "FALSE"]) => self.sees("TRUE").into(),
            _ => return Ok(None),
        };
        self.skip(signs + 1);
        Ok(Some(value))
    }

    fn named(&mut self) -> Result<(Form, Vec<ExprNode>)> {
        let name = self.name()?.text;
        if name == "ARRAY" && self.eat_token(Token::LBracket) {
            Ok((Form::Array, self.list_until(Token::RBracket, Self::expression)?))
        } else if self.eat_token(Token::LParen) {
            self.call(name.to_uppercase())
        } else if self.eat_token(Token::Period) {
            Ok((Form::Column { source: Some(name), name: self.any_name()?.text }, Vec::new()))
        } else {
            Ok((Form::Column { source: None, name }, Vec::new()))
        }
    }

    /// Reads what follows a name and an opening parenthesis.
    fn call(&mut self, name: String) -> Result<(Form, Vec<ExprNode>)> {
        match name.as_str() {
            "CAST" => {
                let value = self.expression()?;
                self.expect("AS")?;
                let ty = self.data_type()?;
                self.expect_token(Token::RParen).map(|()| (Form::Cast(ty), vec![value]))
            }
            "MAP" => {
                let entries =
                    self.list_until(Token::RParen, |this| Ok([this.expression()?, this.assigned()?]))?;
                Ok((Form::Map, entries.into_flattened()))
            }
            "STRUCT" => {
                let fields =
                    self.list_until(Token::RParen, |this| Ok((this.any_name()?, this.assigned()?)))?;
                let (names, values) = fields.into_iter().unzip();
                Ok((Form::Struct(names), values))
            }
            _ if self.eat_token(Token::Mul) => {
                self.expect_token(Token::RParen).map(|()| (Form::Call(name), Vec::new()))
            }
            _ => Ok((Form::Call(name), self.list_until(Token::RParen, Self::argument)?)),
        }
    }

    fn assigned(&mut self) -> Result<ExprNode> {
        self.expect_token(Token::Assignment)?;
        self.expression()
    }

    fn argument(&mut self) -> Result<ExprNode> {
        let at = self.at();
        let ends_parameters =
            |ahead| *self.peek(ahead) == Token::RParen && *self.peek(ahead + 1) == Token::RArrow;
        let parameters = match (self.peek(0), self.peek(1)) {
            (_, Token::RArrow) => vec![self.name()?],
            (Token::LParen, _) if [2, 4, 6].into_iter().any(ends_parameters) => {
                self.parenthesized(Self::name)?
            }
            _ => return self.expression(),
        };
        self.expect_token(Token::RArrow)?;
        let mut seen = trial_sorted::SortedSet::new();
        if let Some(name) = parameters.iter().find(|name| !seen.insert(&name.text)) {
            bail!(name.at, "the lambda has two parameters named `{}`; rename one", name.text);
        }
        ExprNode::new(
            Form::Lambda(parameters.into_iter().map(|name| name.text).collect()),
            vec![self.expression()?],
            at,
        )
    }
}

/// Parses a numeric literal: a `DOUBLE` with an exponent, a `DECIMAL` with a point, or the smallest integer.
pub fn number(text: &str) -> Option<Value> {
    if text.contains(['e', 'E']) {
        text.parse().ok().filter(|x: &f64| x.is_finite()).map(Value::Double)
    } else if text.contains('.') {
        Decimal::parse(text).map(Value::Decimal)
    } else {
        text.parse().map(Value::Int).or_else(|_| text.parse().map(Value::BigInt)).ok()
    }
}
