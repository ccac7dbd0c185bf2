//! Statements and expressions as they were written. Every `at` is a byte offset into the statement.

use trial_streams_operators::{JoinWindows, RowColumn, Type, Value, Windows};

use crate::expr::{Arithmetic, ComparisonOperator};
use crate::{Print, SourceKind};

#[derive(Clone, Debug)]
pub struct Name {
    pub text: String,
    pub at: usize,
}

/// An expression.
#[derive(Debug)]
pub struct ExprNode {
    pub form: Form,
    pub args: Vec<ExprNode>,
    pub at: usize,
    pub height: usize,
}

#[derive(Debug)]
pub enum Form {
    Literal(Value),
    Column {
        source: Option<String>,
        name: String,
    },
    Field(Name),
    /// `value->*`.
    AllFields,
    Index,
    Call(String),
    Lambda(Vec<String>),
    Cast(Type),
    Array,
    /// Keys and values alternate.
    Map,
    Struct(Vec<Name>),
    /// The operand, if any; then conditions and results in turn; then the default.
    Case,
    Arithmetic(Arithmetic),
    Compare(ComparisonOperator),
    Negate,
    And,
    Or,
    Not,
    IsNull,
    In,
    Between,
}

pub enum ParsedStatement {
    Create(Create, Vec<ColumnDefinition>),
    CreateAs(Create, Select),
    InsertSelect {
        sink: Name,
        properties: Vec<WithProperty>,
        select: Select,
    },
    InsertValues {
        sink: Name,
        columns: Vec<Name>,
        values: Vec<ExprNode>,
    },
    Select(Select),
    Alter {
        kind: SourceKind,
        name: Name,
        columns: Vec<ColumnDefinition>,
    },
    Drop {
        kind: SourceKind,
        name: Name,
        if_exists: bool,
        delete_topic: bool,
    },
    /// No name means all queries.
    Terminate(Option<Name>),
    CreateType {
        name: Name,
        ty: Type,
        if_not_exists: bool,
    },
    DropType {
        name: Name,
        if_exists: bool,
    },
    Set(String, Option<Name>),
    Define(String, Option<String>),
    Show(ShowSubject),
    Describe {
        name: Name,
        extended: bool,
    },
    DescribeFunction(Name),
    Explain(Box<ParsedStatement>),
    ExplainQuery(Name),
    Print {
        print: Print,
        at: usize,
    },
}

#[derive(Clone, Copy)]
pub enum ShowSubject {
    Sources(SourceKind),
    Topics { all: bool },
    Queries,
    Functions,
    Properties,
    Types,
    Variables,
}

pub struct Create {
    pub kind: SourceKind,
    pub name: Name,
    pub or_replace: bool,
    pub if_not_exists: bool,
    pub read_only: bool,
    pub properties: Vec<WithProperty>,
}

pub struct ColumnDefinition {
    pub column: RowColumn,
    pub is_key: bool,
    pub header: Option<crate::HeaderColumn>,
    pub at: usize,
}

/// An entry of a `WITH` clause.
pub struct WithProperty {
    pub name: Name,
    pub value: Name,
}

pub struct Select {
    pub at: usize,
    pub items: Vec<SelectItem>,
    pub from: Relation,
    pub joins: Vec<JoinClause>,
    pub window: Option<WindowClause>,
    pub filter: Option<JoinCondition>,
    pub group_by: Vec<ExprNode>,
    pub partition_by: Vec<ExprNode>,
    pub having: Option<JoinCondition>,
    pub emit: Option<Emit>,
    pub order_by: Vec<OrderKey>,
    pub limit: Option<u64>,
}

pub struct OrderKey {
    pub node: ExprNode,
    pub is_descending: bool,
    pub nulls_first: bool,
}

pub enum SelectItem {
    All { source: Option<String>, at: usize },
    One { node: ExprNode, alias: Option<Name> },
}

pub struct JoinCondition {
    pub node: ExprNode,
    /// The clause on one line, for `EXPLAIN`.
    pub text: String,
}

pub struct Relation {
    pub name: Name,
    pub alias: Name,
}

pub struct JoinClause {
    pub at: usize,
    pub ty: JoinType,
    pub relation: Relation,
    pub within: Option<JoinWindows>,
    pub on: ExprNode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinType {
    Inner,
    Left,
    Right,
    Full,
}

#[derive(Clone, Copy)]
pub struct WindowClause {
    pub at: usize,
    pub shape: Windows,
    /// The size, or a session's gap.
    pub size_ms: i64,
    pub grace_ms: Option<i64>,
    pub retention_ms: Option<i64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Emit {
    Changes,
    Final,
}
