//! The statements.

use sqlparser::tokenizer::Token;
use trial_streams_operators::RowColumn;

use super::{ColumnDefinition, Create, Cursor, Name, ParsedStatement, ShowSubject, WithProperty};
use crate::error::{Result, bail, ensure};
use crate::{HeaderColumn, Print, SourceKind};

type Reader<C> = fn(&mut C) -> Result<ParsedStatement>;

impl Cursor<'_, '_> {
    pub fn command(&mut self) -> Result<ParsedStatement> {
        let read = self.choose::<Reader<Self>>(&[
            ("SELECT", |this| {
                this.parser.prev_token();
                this.select().map(ParsedStatement::Select)
            }),
            ("CREATE TYPE", Self::create_type),
            ("CREATE", Self::create),
            ("INSERT", Self::insert),
            ("ALTER", Self::alter),
            ("DROP TYPE", |this| {
                Ok(ParsedStatement::DropType { if_exists: this.eat("IF EXISTS"), name: this.name()? })
            }),
            ("DROP", Self::drop_source),
            ("TERMINATE ALL", |_| Ok(ParsedStatement::Terminate(None))),
            ("TERMINATE", |this| Ok(ParsedStatement::Terminate(Some(this.verbatim("a query id")?)))),
            ("SET", |this| Ok(ParsedStatement::Set(this.string()?.text, Some(this.setting()?)))),
            ("UNSET", |this| Ok(ParsedStatement::Set(this.string()?.text, None))),
            ("DEFINE", |this| Ok(ParsedStatement::Define(this.any_name()?.text, Some(this.setting()?.text)))),
            ("UNDEFINE", |this| Ok(ParsedStatement::Define(this.any_name()?.text, None))),
            ("SHOW", Self::show),
            ("LIST", Self::show),
            ("DESCRIBE FUNCTION", |this| this.any_name().map(ParsedStatement::DescribeFunction)),
            ("DESCRIBE", Self::describe),
            ("EXPLAIN", Self::explain),
            ("PRINT", Self::print),
        ]);
        read.map_err(|_| self.expected("a statement such as CREATE, SELECT, INSERT or SHOW"))?(self)
    }

    fn create_type(&mut self) -> Result<ParsedStatement> {
        let if_not_exists = self.eat("IF NOT EXISTS");
        let name = self.name()?;
        self.expect("AS")?;
        Ok(ParsedStatement::CreateType { name, ty: self.data_type()?, if_not_exists })
    }

    pub(super) fn create(&mut self) -> Result<ParsedStatement> {
        let or_replace = self.eat("OR REPLACE");
        let read_only = self.eat("SOURCE");
        let kind = self.source_kind()?;
        let if_not_exists = self.eat("IF NOT EXISTS");
        let name = self.name()?;
        let has_columns = *self.peek(0) == Token::LParen;
        let columns = if has_columns { self.parenthesized(|this| this.column(kind))? } else { Vec::new() };
        let create =
            Create { kind, name, or_replace, if_not_exists, read_only, properties: self.properties()? };
        if !has_columns && !read_only && self.eat("AS") {
            return Ok(ParsedStatement::CreateAs(create, self.select()?));
        }
        ensure!(
            !self.sees_any(&["AS", "SELECT"]),
            self.at(),
            "write CREATE {kind} name AS SELECT ..., without a list of columns"
        );
        Ok(ParsedStatement::Create(create, columns))
    }

    fn source_kind(&mut self) -> Result<SourceKind> {
        self.choose(&[("STREAM", SourceKind::Stream), ("TABLE", SourceKind::Table)])
    }

    fn column(&mut self, kind: SourceKind) -> Result<ColumnDefinition> {
        let name = self.name()?;
        let ty = self.data_type()?;
        let (marker, wrong) =
            if kind == SourceKind::Stream { ("KEY", "PRIMARY KEY") } else { ("PRIMARY KEY", "KEY") };
        ensure!(!self.sees(wrong), self.at(), "a {kind} has no {wrong} columns; write {marker}");
        let is_key = self.eat(marker);
        let header = if is_key { None } else { self.header()? };
        Ok(ColumnDefinition { column: RowColumn::new(name.text, ty), is_key, header, at: name.at })
    }

    fn header(&mut self) -> Result<Option<HeaderColumn>> {
        if !self.eat("HEADER") {
            return Ok(self.eat("HEADERS").then_some(HeaderColumn::All));
        }
        self.expect_token(Token::LParen)?;
        let name = self.string()?.text;
        self.expect_token(Token::RParen)?;
        Ok(Some(HeaderColumn::One(name)))
    }

    pub(super) fn properties(&mut self) -> Result<Vec<WithProperty>> {
        if !self.eat("WITH") {
            return Ok(Vec::new());
        }
        self.parenthesized(|this| {
            let name = this.string().or_else(|_| this.any_name())?;
            Ok(WithProperty { name: Name { text: name.text.to_uppercase(), ..name }, value: this.setting()? })
        })
    }

    /// Reads `= literal`, as text.
    fn setting(&mut self) -> Result<Name> {
        self.expect_token(Token::Eq)?;
        let at = self.at();
        let value = self.literal()?.ok_or_else(|| self.expected("a number or text in single quotes"))?;
        Ok(Name { text: value.to_string(), at })
    }

    fn insert(&mut self) -> Result<ParsedStatement> {
        self.expect("INTO")?;
        let sink = self.name()?;
        if self.sees_any(&["WITH", "SELECT"]) {
            return Ok(ParsedStatement::InsertSelect {
                sink,
                properties: self.properties()?,
                select: self.select()?,
            });
        }
        let columns =
            if *self.peek(0) == Token::LParen { self.parenthesized(Self::name)? } else { Vec::new() };
        self.expect("VALUES")?;
        let values = self.parenthesized(Self::expression)?;
        ensure!(*self.peek(0) != Token::Comma, self.at(), "INSERT takes one row; write a statement for each");
        Ok(ParsedStatement::InsertValues { sink, columns, values })
    }

    fn alter(&mut self) -> Result<ParsedStatement> {
        let kind = self.source_kind()?;
        let name = self.name()?;
        let columns = self.list(|this| {
            this.expect("ADD")?;
            this.eat("COLUMN");
            this.column(kind)
        })?;
        Ok(ParsedStatement::Alter { kind, name, columns })
    }

    fn drop_source(&mut self) -> Result<ParsedStatement> {
        let kind = self.source_kind()?;
        let if_exists = self.eat("IF EXISTS");
        let name = self.name()?;
        Ok(ParsedStatement::Drop { kind, name, if_exists, delete_topic: self.eat("DELETE TOPIC") })
    }

    fn show(&mut self) -> Result<ParsedStatement> {
        let all = self.eat("ALL");
        let subject = self.choose(&[
            ("STREAMS", ShowSubject::Sources(SourceKind::Stream)),
            ("TABLES", ShowSubject::Sources(SourceKind::Table)),
            ("TOPICS", ShowSubject::Topics { all }),
            ("QUERIES", ShowSubject::Queries),
            ("FUNCTIONS", ShowSubject::Functions),
            ("PROPERTIES", ShowSubject::Properties),
            ("TYPES", ShowSubject::Types),
            ("VARIABLES", ShowSubject::Variables),
        ])?;
        self.eat("EXTENDED");
        Ok(ParsedStatement::Show(subject))
    }

    fn describe(&mut self) -> Result<ParsedStatement> {
        if self.sees_any(&["STREAMS", "TABLES"]) {
            return self.show();
        }
        // Older versions of ksqlDB put the word first.
        let extended = self.eat("EXTENDED");
        let name = self.name()?;
        Ok(ParsedStatement::Describe { name, extended: extended || self.eat("EXTENDED") })
    }

    fn explain(&mut self) -> Result<ParsedStatement> {
        if self.sees_any(&["SELECT", "CREATE", "INSERT"]) {
            return Ok(ParsedStatement::Explain(Box::new(self.command()?)));
        }
        self.verbatim("a query or its id").map(ParsedStatement::ExplainQuery)
    }

    fn print(&mut self) -> Result<ParsedStatement> {
        let Name { text: topic, at } = self.verbatim("a topic")?;
        let mut print = Print { topic, from_beginning: false, interval: 1, limit: None };
        loop {
            if self.eat("FROM") {
                self.expect("BEGINNING")?;
                print.from_beginning = true;
            } else if self.eat("INTERVAL") || self.eat("SAMPLE") {
                print.interval = match (self.at(), self.count()?) {
                    (at, 0) => bail!(at, "the interval must be at least 1"),
                    (_, interval) => interval,
                };
            } else if self.eat("LIMIT") {
                print.limit = Some(self.count()?);
            } else {
                return Ok(ParsedStatement::Print { print, at });
            }
        }
    }

    /// Reads a name that keeps its case, and may have dots and dashes without quotes.
    pub(super) fn verbatim(&mut self, what: &str) -> Result<Name> {
        let at = self.at();
        let text = self.dialect.text[at..]
            .split(|c: char| !c.is_alphanumeric() && !"._-".contains(c))
            .next()
            .unwrap_or_default();
        if text.is_empty() {
            return self.string().or_else(|_| self.any_name()).map_err(|_| self.expected(what));
        }
        while self.at() < at + text.len() {
            self.skip(1);
        }
        Ok(Name { text: text.into(), at })
    }
}
