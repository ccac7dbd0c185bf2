//! JSON Schema, drafts 4 to 2020-12, as Confluent's registry compares it.
//!
//! That registry sees a schema as a tree in which each node has one kind. Keywords of several kinds, such as `type`
//! beside `enum`, become an `allOf`, and a list of types becomes an `anyOf`. Its verdicts depend on that tree.

mod combinations;
mod compatibility;
mod connect;
mod containers;
mod library;
mod load;
mod notes;
mod pattern;
mod place;
mod problem;
mod random;
mod random_scalars;
mod resources;
mod validate;
mod values;
mod view;

use std::ops::Index;
use std::sync::OnceLock;

use indexmap::{IndexMap, IndexSet};
use trial_java::json::Json;
use trial_sorted::SortedSet;

pub(crate) use connect::schema_of;
pub use problem::{JsonProblem, Member};

use self::library::Compiled;
use self::notes::Notes;
use self::pattern::Pattern;
use self::view::View;
use crate::SchemaError;

pub(crate) struct JsonSchema {
    document: Json,
    /// The root comes first.
    nodes: Vec<Node>,
    references: Vec<(String, Json)>,
    /// Made when a record is first validated.
    compiled: OnceLock<Option<Compiled>>,
}

type NodeId = usize;

const ROOT: NodeId = 0;

impl JsonSchema {
    pub fn parse<'a>(
        text: &str,
        references: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Result<JsonSchema, SchemaError> {
        let document = Json::parse_with_comments(text)?;
        let references: Vec<_> = references
            .map(|(name, text)| Ok((name, Json::parse_with_comments(text)?)))
            .collect::<Result<_, SchemaError>>()?;

        let nodes = load::load(&document, &references)?;
        let references = references.into_iter().map(|(name, json)| (name.to_owned(), json)).collect();
        Ok(JsonSchema { document, nodes, references, compiled: OnceLock::new() })
    }

    pub fn canonical(&self) -> String {
        self.document.to_string()
    }

    pub fn normalized(&self) -> String {
        sorted_text(&self.document)
    }

    /// Follows a `$ref`. After loading, none points at another.
    fn target(&self, id: NodeId) -> NodeId {
        if let Kind::Ref(target) = self[id].kind { target } else { id }
    }

    fn kind(&self, id: NodeId) -> &Kind {
        &self[self.target(id)].kind
    }
}

impl Index<NodeId> for JsonSchema {
    type Output = Node;

    fn index(&self, id: NodeId) -> &Node {
        &self.nodes[id]
    }
}

fn sorted_text(json: &Json) -> String {
    let mut json = json.clone();
    json.sort();
    json.to_string()
}

#[derive(Default)]
pub(crate) struct Node {
    kind: Kind,
    bounds: Vec<(&'static Bound, f64)>,
    has_default: bool,
    /// Kafka Connect has written bytes with several types, which count as one.
    is_connect_bytes: bool,
    /// True if only its keywords suggest the type. Values of other types then pass.
    is_implied: bool,
    notes: Option<Box<Notes>>,
    /// Found when a record first needs them.
    view: OnceLock<Box<View>>,
    patterns: OnceLock<Vec<Pattern>>,
}

impl Node {
    fn bound(&self, keyword: &str) -> Option<f64> {
        self.bounds.iter().find(|(bound, _)| bound.keyword == keyword).map(|&(_, value)| value)
    }
}

#[derive(Default)]
enum Kind {
    #[default]
    Anything,
    Nothing,
    Ref(NodeId),
    Null,
    Boolean,
    String {
        pattern: Option<String>,
    },
    Number {
        is_integer: bool,
        multiple_of: Option<f64>,
    },
    /// Values are JSON texts with sorted keys.
    Const(String),
    Enum(IndexSet<String>),
    Not(NodeId),
    /// `if`, `then` and `else`, which are not compared.
    Conditional([Option<NodeId>; 3]),
    Combination(Combination),
    Object(Box<ObjectRules>),
    Array(Box<ArrayRules>),
}

struct Combination {
    combinator: Combinator,
    parts: Vec<NodeId>,
}

#[derive(Clone, Copy, PartialEq)]
enum Combinator {
    All,
    Any,
    One,
}

struct ObjectRules {
    properties: IndexMap<String, NodeId>,
    required: SortedSet<String>,
    patterns: IndexMap<String, NodeId>,
    others: Others,
    dependent_names: IndexMap<String, SortedSet<String>>,
    dependent_schemas: IndexMap<String, NodeId>,
    /// The schema of the keys, which is not compared.
    names: Option<NodeId>,
}

struct ArrayRules {
    /// The schema of all items.
    items: Option<NodeId>,
    /// The schemas of the first items of a tuple.
    prefix: Vec<NodeId>,
    others: Others,
    is_unique: bool,
    /// The schema that some items must fit, which is not compared.
    contains: Option<NodeId>,
}

/// The rules for properties or items that a schema does not list.
#[derive(Clone, Copy)]
struct Others {
    additional: Content,
    unevaluated: Content,
}

/// A content model.
#[derive(Clone, Copy, PartialEq)]
enum Content {
    Open,
    Closed,
    Typed(NodeId),
}

impl Others {
    fn content(self) -> Content {
        if self.additional == Content::Open { self.unevaluated } else { self.additional }
    }
}

impl Kind {
    fn name(&self) -> &'static str {
        match self {
            Kind::Anything => "true",
            Kind::Nothing => "false",
            Kind::Ref(_) => "$ref",
            Kind::Null => "null",
            Kind::Boolean => "boolean",
            Kind::String { .. } => "string",
            Kind::Number { is_integer: true, .. } => "integer",
            Kind::Number { is_integer: false, .. } => "number",
            Kind::Const(_) => "const",
            Kind::Enum(_) => "enum",
            Kind::Not(_) => "not",
            Kind::Conditional(_) => "if",
            Kind::Combination(combination) => combination.combinator.keyword(),
            Kind::Object(_) => "object",
            Kind::Array(_) => "array",
        }
    }

    fn is_like(&self, other: &Kind) -> bool {
        std::mem::discriminant(self) == std::mem::discriminant(other)
    }
}

impl Combinator {
    fn keyword(self) -> &'static str {
        match self {
            Combinator::All => "allOf",
            Combinator::Any => "anyOf",
            Combinator::One => "oneOf",
        }
    }
}

/// A keyword that bounds a number, a length or a count.
struct Bound {
    keyword: &'static str,
    /// The `type` that it applies to.
    family: &'static str,
    is_upper: bool,
    code_if_added: &'static str,
    code_if_tightened: &'static str,
}

macro_rules! bounds {
    ($($family:literal: $lower:literal $lower_code:literal, $upper:literal $upper_code:literal;)*) => {
        &[$(
            bounds!($family, $lower, false, $lower_code, "_INCREASED"),
            bounds!($family, $upper, true, $upper_code, "_DECREASED"),
        )*]
    };
    ($family:literal, $keyword:literal, $is_upper:literal, $code:literal, $tightened:literal) => {
        Bound {
            keyword: $keyword,
            family: $family,
            is_upper: $is_upper,
            code_if_added: concat!($code, "_ADDED"),
            code_if_tightened: concat!($code, $tightened),
        }
    };
}

const BOUNDS: &[Bound] = bounds! {
    "string": "minLength" "MIN_LENGTH", "maxLength" "MAX_LENGTH";
    "number": "minimum" "MINIMUM", "maximum" "MAXIMUM";
    "number": "exclusiveMinimum" "EXCLUSIVE_MINIMUM", "exclusiveMaximum" "EXCLUSIVE_MAXIMUM";
    "object": "minProperties" "MIN_PROPERTIES", "maxProperties" "MAX_PROPERTIES";
    "array": "minItems" "MIN_ITEMS", "maxItems" "MAX_ITEMS";
    "array": "minContains" "MIN_CONTAINS", "maxContains" "MAX_CONTAINS";
};
