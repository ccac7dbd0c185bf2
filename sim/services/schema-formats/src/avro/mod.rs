//! Avro schemas, with the rules of Apache Avro's Java library.
//!
//! The types of a schema and of its references lie in one list, and point at each other by index.

mod compatibility;
mod connect;
mod decode;
mod defaults;
mod encode;
mod logical;
mod parse;
mod print;
mod random;
mod shape;

use std::fmt;
use std::ops::Index;
use std::sync::Arc;

use indexmap::{IndexMap, IndexSet};
use trial_java::json::{Json, Object};

pub use compatibility::AvroProblem;
pub(crate) use connect::schema_of;

pub(crate) struct AvroSchema {
    nodes: Vec<Node>,
    root: NodeId,
    /// The nodes before this one come from references.
    first_own: NodeId,
}

type NodeId = usize;

impl Index<NodeId> for AvroSchema {
    type Output = Node;

    fn index(&self, id: NodeId) -> &Node {
        &self.nodes[id]
    }
}

#[derive(PartialEq)]
pub(crate) struct Node {
    kind: Kind,
    /// Present for records, enums and fixed types.
    naming: Option<Naming>,
    /// Keys that Avro does not reserve, such as `logicalType`.
    attributes: Object,
}

#[derive(PartialEq)]
enum Kind {
    Primitive(Primitive),
    Array(NodeId),
    Map(NodeId),
    Union(Vec<NodeId>),
    Record {
        fields: IndexMap<String, Field>,
        is_error: bool,
    },
    Enum {
        symbols: IndexSet<String>,
        default: Option<String>,
    },
    Fixed(usize),
    /// A name that was used before its definition. None is left after parsing.
    Undefined,
}

#[derive(Clone, Copy, PartialEq)]
enum Primitive {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
}

#[derive(PartialEq)]
struct Naming {
    name: Name,
    aliases: IndexSet<Name>,
    doc: Option<String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Name {
    /// Empty for the null namespace.
    space: Arc<str>,
    simple: String,
}

#[derive(PartialEq)]
struct Field {
    /// Shared by all decoded records.
    name: Arc<str>,
    node: NodeId,
    doc: Option<String>,
    default: Option<Json>,
    /// `descending` or `ignore`.
    order: Option<String>,
    aliases: IndexSet<String>,
    attributes: Object,
}

impl Node {
    fn name(&self) -> Option<&Name> {
        self.naming.as_ref().map(|naming| &naming.name)
    }

    /// Returns the name that tells the branches of a union apart.
    fn branch_name(&self) -> String {
        self.name().map_or_else(|| self.kind.keyword().to_owned(), Name::to_string)
    }
}

impl Kind {
    fn keyword(&self) -> &'static str {
        match self {
            Kind::Primitive(primitive) => primitive.keyword(),
            Kind::Array(_) => "array",
            Kind::Map(_) => "map",
            Kind::Union(_) => "union",
            Kind::Record { is_error: false, .. } => "record",
            Kind::Record { is_error: true, .. } => "error",
            Kind::Enum { .. } => "enum",
            Kind::Fixed(_) => "fixed",
            Kind::Undefined => "undefined",
        }
    }
}

impl Primitive {
    fn named(keyword: &str) -> Option<Primitive> {
        use Primitive::*;
        [Null, Boolean, Int, Long, Float, Double, Bytes, String].into_iter().find(|p| p.keyword() == keyword)
    }

    fn keyword(self) -> &'static str {
        match self {
            Primitive::Null => "null",
            Primitive::Boolean => "boolean",
            Primitive::Int => "int",
            Primitive::Long => "long",
            Primitive::Float => "float",
            Primitive::Double => "double",
            Primitive::Bytes => "bytes",
            Primitive::String => "string",
        }
    }

    /// Tells whether this type is `written`, or one that Avro promotes it to.
    fn reads(self, written: Primitive) -> bool {
        use Primitive::*;
        self == written
            || matches!(
                (written, self),
                (Int, Long | Float | Double)
                    | (Long, Float | Double)
                    | (Float, Double)
                    | (Bytes, String)
                    | (String, Bytes)
            )
    }
}

impl Name {
    /// Reads a name that is either full or relative to `space`.
    fn new(text: &str, space: &Arc<str>) -> Name {
        match text.rsplit_once('.') {
            Some((space, simple)) => Name { space: space.into(), simple: simple.to_owned() },
            None => Name { space: space.clone(), simple: text.to_owned() },
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dot = if self.space.is_empty() { "" } else { "." };
        write!(f, "{}{dot}{}", self.space, self.simple)
    }
}
