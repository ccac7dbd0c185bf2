//! The `ASSERT` statements of tests.

use sqlparser::tokenizer::Token;

use super::{ColumnDefinition, Create, Cursor, ExprNode, Name, ParsedStatement, WithProperty, unit_ms};
use crate::error::{Result, bail, ensure};

pub enum ParsedAssertion {
    Row { source: Name, columns: Vec<Name>, values: Vec<ExprNode>, is_tombstone: bool },
    Source(Create, Vec<ColumnDefinition>),
    Topic { name: Name, exists: bool, properties: Vec<WithProperty> },
    Schema { subject: Option<String>, id: Option<u32>, exists: bool },
}

type Reader<C> = fn(&mut C) -> Result<ParsedAssertion>;

impl Cursor<'_, '_> {
    pub fn assertion(&mut self) -> Result<ParsedAssertion> {
        self.expect("ASSERT")?;
        let read = self.choose::<Reader<Self>>(&[
            ("VALUES", |this| this.asserted_row(false)),
            ("NULL VALUES", |this| this.asserted_row(true)),
            ("STREAM", Self::asserted_source),
            ("TABLE", Self::asserted_source),
            ("TOPIC", |this| this.asserted_topic(true)),
            ("SCHEMA", |this| this.asserted_schema(true)),
            ("NOT EXISTS TOPIC", |this| this.asserted_topic(false)),
            ("NOT EXISTS SCHEMA", |this| this.asserted_schema(false)),
        ]);
        read?(self)
    }

    fn asserted_row(&mut self, is_tombstone: bool) -> Result<ParsedAssertion> {
        let source = self.name()?;
        let columns =
            if *self.peek(0) == Token::LParen { self.parenthesized(Self::name)? } else { Vec::new() };
        self.expect(if is_tombstone { "KEY" } else { "VALUES" })?;
        let values = self.parenthesized(Self::expression)?;
        ensure!(*self.peek(0) != Token::Comma, self.at(), "ASSERT takes one row; write a statement for each");
        Ok(ParsedAssertion::Row { source, columns, values, is_tombstone })
    }

    fn asserted_source(&mut self) -> Result<ParsedAssertion> {
        self.parser.prev_token();
        let at = self.at();
        match self.create()? {
            ParsedStatement::Create(create, columns) => Ok(ParsedAssertion::Source(create, columns)),
            _ => bail!(at, "ASSERT takes columns and properties, not a query"),
        }
    }

    fn asserted_topic(&mut self, exists: bool) -> Result<ParsedAssertion> {
        let name = self.verbatim("a topic")?;
        let properties = self.properties()?;
        self.skip_timeout()?;
        Ok(ParsedAssertion::Topic { name, exists, properties })
    }

    fn asserted_schema(&mut self, exists: bool) -> Result<ParsedAssertion> {
        let subject = self.after("SUBJECT", |this| this.verbatim("a subject"))?.map(|name| name.text);
        let id = self.after("ID", |this| match (this.at(), i32::try_from(this.count()?)) {
            (_, Ok(id)) => Ok(id.cast_unsigned()),
            (at, Err(_)) => bail!(at, "a schema's id is at most {}", i32::MAX),
        })?;
        if subject.is_none() && id.is_none() {
            return Err(self.expected("SUBJECT or ID"));
        }
        self.skip_timeout()?;
        Ok(ParsedAssertion::Schema { subject, id, exists })
    }

    /// A test's earlier statements have had their whole effect, so there is nothing to wait for.
    fn skip_timeout(&mut self) -> Result<()> {
        if self.eat("TIMEOUT") {
            self.count()?;
            let unit = self.any_name()?;
            unit_ms(&unit.text, unit.at)?;
        }
        Ok(())
    }
}
