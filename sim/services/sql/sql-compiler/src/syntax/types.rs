//! Types.

use sqlparser::ast::{DataType, ExactNumberInfo};
use sqlparser::tokenizer::Token;
use trial_streams_operators::{Decimal, RowColumn, Type};

use super::{Cursor, NESTING_MAX};
use crate::error::{Mistake, Result, bail, ensure};

const SCALARS: &[&str] = &[
    "BOOLEAN",
    "INT",
    "INTEGER",
    "BIGINT",
    "DOUBLE",
    "DECIMAL",
    "STRING",
    "VARCHAR",
    "BYTES",
    "TIMESTAMP",
    "DATE",
    "TIME",
];
const FIELDS_MAX: usize = 5000;

impl Cursor<'_, '_> {
    pub fn data_type(&mut self) -> Result<Type> {
        let at = self.at();
        let ty = self.nested_type(0)?;
        check_size(&ty, at).map(|()| ty)
    }

    fn nested_type(&mut self, depth: usize) -> Result<Type> {
        let at = self.at();
        check_depth(depth, at)?;
        if self.eat("STRUCT") {
            return self.struct_type(depth);
        }
        let is_map = self.eat("MAP");
        if !is_map && !self.eat("ARRAY") {
            return if self.sees_any(SCALARS) { self.scalar_type() } else { self.custom_type() };
        }
        self.expect_token(Token::Lt)?;
        match &self.list_until(Token::Gt, |this| this.nested_type(depth + 1))?[..] {
            [key, value] if is_map => Ok(key.clone().map_to(value.clone())),
            [item] if !is_map => Ok(item.clone().array()),
            _ => bail!(at, "wrong number of types; write ARRAY<item> or MAP<key, value>"),
        }
    }

    fn struct_type(&mut self, depth: usize) -> Result<Type> {
        let mut fields = Vec::<RowColumn>::new();
        // `STRUCT<>` ends in one token.
        if !self.eat_token(Token::Neq) {
            self.expect_token(Token::Lt)?;
            self.list_until(Token::Gt, |this| {
                let name = this.any_name()?;
                let is_new = fields.iter().take(FIELDS_MAX).all(|field| field.name != name.text);
                ensure!(is_new, name.at, "the struct has two fields named `{}`; rename one", name.text);
                this.nested_type(depth + 1).map(|ty| fields.push(RowColumn::new(name.text, ty)))
            })?;
        }
        Ok(Type::Struct(fields.into()))
    }

    fn scalar_type(&mut self) -> Result<Type> {
        let at = self.at();
        // `DESCRIBE` in ksqlDB prints strings this way.
        if (0..4)
            .map(|ahead| self.peek(ahead).to_string())
            .collect::<String>()
            .eq_ignore_ascii_case("VARCHAR(STRING)")
        {
            self.skip(4);
            return Ok(Type::String);
        }

        Ok(match self.parser.parse_data_type().map_err(|error| self.translate(error))? {
            DataType::Boolean => Type::Boolean,
            DataType::Int(None) | DataType::Integer(None) => Type::Int,
            DataType::BigInt(None) => Type::BigInt,
            DataType::Double(_) | DataType::DoublePrecision => Type::Double,
            DataType::String(_) | DataType::Varchar(_) => Type::String,
            DataType::Bytes(None) => Type::Bytes,
            DataType::Timestamp(None, _) => Type::Timestamp,
            DataType::Date => Type::Date,
            DataType::Time(None, _) => Type::Time,
            DataType::Decimal(ExactNumberInfo::PrecisionAndScale(precision, scale))
                if (1..=Decimal::DIGITS_MAX.into()).contains(&precision)
                    && (0..=precision as i64).contains(&scale) =>
            {
                Type::Decimal { precision: precision as u8, scale: scale as u8 }
            }
            DataType::Decimal(_) => bail!(
                at,
                "a DECIMAL needs a precision from 1 to {} and a scale up to that, as in DECIMAL(10, 2)",
                Decimal::DIGITS_MAX
            ),
            _ => bail!(at, "this type has no options; write only its name"),
        })
    }

    fn custom_type(&mut self) -> Result<Type> {
        let name = self.name().map_err(|_| self.expected("a type"))?;
        self.dialect.types.get(&name.text).cloned().ok_or_else(|| {
            let mut known = [SCALARS, &["ARRAY", "MAP", "STRUCT"]].concat();
            known.extend(self.dialect.types.keys().map(String::as_str));
            Mistake::unknown(name.at, "type", &name.text, &known)
        })
    }
}

/// Refuses a huge type. Statements can build on each other's types, so limits on the text are not enough.
pub fn check_size(ty: &Type, at: usize) -> Result<()> {
    let mut fields = 0..FIELDS_MAX;
    ensure!(
        !ty.contains(&mut |_| fields.next().is_none()),
        at,
        "the type has more than {FIELDS_MAX} fields; leave some out"
    );
    check_depth(depth(ty), at)
}

fn check_depth(depth: usize, at: usize) -> Result<()> {
    ensure!(depth <= NESTING_MAX, at, "the type is nested more than {NESTING_MAX} levels deep; flatten it");
    Ok(())
}

fn depth(ty: &Type) -> usize {
    match ty {
        Type::Array(item) => 1 + depth(item),
        Type::Map(key, value) => 1 + depth(key).max(depth(value)),
        _ => ty.fields().iter().map(|field| 1 + depth(&field.ty)).max().unwrap_or(0),
    }
}
