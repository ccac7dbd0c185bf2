//! Tells what a statement is about without executing it, which could have effects in a schema registry.

use super::Catalog;
use crate::syntax::{self, ParsedStatement, ShowSubject};
use crate::{SourceKind, SqlError, StatementText};

/// The kind of a statement, and the names in its head.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the variants are named after their statements")]
pub enum Outline {
    /// Also `INSERT INTO ... SELECT`, with its sink.
    Create {
        kind: SourceKind,
        name: String,
    },
    Alter {
        kind: SourceKind,
        name: String,
    },
    Drop {
        kind: SourceKind,
        name: String,
    },
    CreateType(String),
    DropType(String),
    /// No id means all queries.
    Terminate(Option<String>),
    InsertValues,
    /// `SELECT` or `PRINT`.
    Query,
    /// `SET`, `UNSET`, `DEFINE` or `UNDEFINE`.
    Setting,
    ShowSources(SourceKind),
    /// `DESCRIBE STREAMS`, `SHOW TABLES EXTENDED` and the like.
    DescribeSources {
        kind: SourceKind,
        extended: bool,
    },
    ShowTopics,
    ShowQueries {
        extended: bool,
    },
    ShowFunctions,
    ShowProperties,
    ShowTypes,
    ShowVariables,
    Describe {
        name: String,
        extended: bool,
    },
    DescribeFunction(String),
    /// With the id, if it names a running query.
    Explain(Option<String>),
}

impl Catalog {
    /// Parses a statement.
    pub fn outline(&self, statement: &StatementText) -> Result<Outline, SqlError> {
        let sql = self.expand(statement);
        let parsed = syntax::parse(&sql, &self.types).map_err(|mistake| statement.locate(&sql, mistake))?;

        Ok(match parsed {
            ParsedStatement::Create(create, _) | ParsedStatement::CreateAs(create, _) => {
                Outline::Create { kind: create.kind, name: create.name.text }
            }
            ParsedStatement::InsertSelect { sink, .. } => {
                Outline::Create { kind: SourceKind::Stream, name: sink.text }
            }
            ParsedStatement::Alter { kind, name, .. } => Outline::Alter { kind, name: name.text },
            ParsedStatement::Drop { kind, name, .. } => Outline::Drop { kind, name: name.text },
            ParsedStatement::CreateType { name, .. } => Outline::CreateType(name.text),
            ParsedStatement::DropType { name, .. } => Outline::DropType(name.text),
            ParsedStatement::Terminate(id) => Outline::Terminate(id.map(|id| id.text)),
            ParsedStatement::InsertValues { .. } => Outline::InsertValues,
            ParsedStatement::Select(_) | ParsedStatement::Print { .. } => Outline::Query,
            ParsedStatement::Set(..) | ParsedStatement::Define(..) => Outline::Setting,
            ParsedStatement::Show(subject) => of_listing(subject, &sql),
            ParsedStatement::Describe { name, extended } => Outline::Describe { name: name.text, extended },
            ParsedStatement::DescribeFunction(name) => Outline::DescribeFunction(name.text),
            ParsedStatement::Explain(_) => Outline::Explain(None),
            ParsedStatement::ExplainQuery(id) => Outline::Explain(Some(id.text)),
        })
    }
}

/// A listing has no names, so its words can be searched for those that the parser passes over.
fn of_listing(subject: ShowSubject, sql: &str) -> Outline {
    let has =
        |keyword| sql.split(|c: char| !c.is_alphabetic()).any(|word| word.eq_ignore_ascii_case(keyword));
    let extended = has("EXTENDED");
    match subject {
        ShowSubject::Sources(kind) if extended || has("DESCRIBE") => {
            Outline::DescribeSources { kind, extended }
        }
        ShowSubject::Sources(kind) => Outline::ShowSources(kind),
        ShowSubject::Topics { .. } => Outline::ShowTopics,
        ShowSubject::Queries => Outline::ShowQueries { extended },
        ShowSubject::Functions => Outline::ShowFunctions,
        ShowSubject::Properties => Outline::ShowProperties,
        ShowSubject::Types => Outline::ShowTypes,
        ShowSubject::Variables => Outline::ShowVariables,
    }
}
