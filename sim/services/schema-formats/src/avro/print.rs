//! Writes an Avro schema as Java's `Schema.toString` does.
//!
//! A named type is defined where it first appears. Types from references appear only by name.

use indexmap::IndexSet;
use trial_java::json::{Json, Object};
use trial_sorted::SortedSet;

use super::{AvroSchema, Field, Kind, Name, Naming, Node, NodeId, Primitive};
use crate::{Limit, SchemaError};

impl AvroSchema {
    pub fn canonical(&self) -> String {
        Printer::new(self, false).print()
    }

    /// Returns the canonical text with sorted attributes and aliases.
    pub fn normalized(&self) -> String {
        Printer::new(self, true).print()
    }

    /// Returns the normalized text with the definitions of the references in it.
    pub fn inlined(&self) -> String {
        Printer { first_own: 0, ..Printer::new(self, true) }.print()
    }

    /// Returns the canonical text with the definitions of the references in it, unless that is nested too deeply.
    pub fn resolved(&self) -> Option<String> {
        Printer { first_own: 0, ..Printer::new(self, false) }.print_whole().ok()
    }

    /// Checks the depth of the canonical text. Names that are used before their definition make it deeper than
    /// the original.
    pub(super) fn check_printed_depth(&self) -> Result<(), SchemaError> {
        Printer::new(self, false).print_whole().map(drop)
    }
}

struct Printer<'a> {
    schema: &'a AvroSchema,
    sorts: bool,
    /// The types before this one appear only by name.
    first_own: NodeId,
    defined: SortedSet<NodeId>,
    deepest: usize,
}

impl Printer<'_> {
    fn new(schema: &AvroSchema, sorts: bool) -> Printer<'_> {
        Printer { schema, sorts, first_own: schema.first_own, defined: SortedSet::new(), deepest: 0 }
    }

    fn print(&mut self) -> String {
        let mut json = self.node(self.schema.root, "", 0);
        json.change_each(&respell_fraction);
        json.to_string()
    }

    fn print_whole(mut self) -> Result<String, SchemaError> {
        let text = self.print();
        Limit::Depth.check(self.deepest)?;
        Json::parse(&text)?;
        Ok(text)
    }

    fn node(&mut self, id: NodeId, space: &str, depth: usize) -> Json {
        self.deepest = self.deepest.max(depth);
        if depth > Limit::Depth.max() {
            return Json::Null;
        }

        let node = &self.schema[id];
        match (&node.kind, node.name()) {
            (_, Some(name)) if id < self.first_own || !self.defined.insert(id) => {
                Json::String(relative(name, space))
            }
            (Kind::Primitive(primitive), _) if node.attributes.is_empty() => primitive.keyword().into(),
            (Kind::Union(branches), _) => {
                Json::Array(branches.iter().map(|&branch| self.node(branch, space, depth + 1)).collect())
            }
            _ => Json::Object(self.definition(node, space, depth + 1)),
        }
    }

    fn definition(&mut self, node: &Node, enclosing: &str, depth: usize) -> Object {
        let mut object = Object::new();
        let mut put =
            |key: &str, value: Option<Json>| object.extend(value.map(|value| (key.to_owned(), value)));
        let space = node.name().map_or(enclosing, |name| &name.space);

        put("type", Some(node.kind.keyword().into()));
        if let Some(naming) = &node.naming {
            put("name", Some(naming.name.simple.as_str().into()));
            put("namespace", (space != enclosing).then(|| space.into()));
            put("doc", naming.doc.clone().map(Json::String));
        }

        match &node.kind {
            Kind::Array(items) => put("items", Some(self.node(*items, space, depth))),
            Kind::Map(values) => put("values", Some(self.node(*values, space, depth))),
            Kind::Fixed(size) => put("size", Some(Json::Number(size.to_string()))),
            Kind::Record { fields, .. } => {
                let fields = fields.iter().map(|(name, field)| self.field(name, field, space, depth + 2));
                put("fields", Some(Json::Array(fields.collect())));
            }
            Kind::Enum { symbols, default } => {
                put("symbols", Some(Json::Array(symbols.iter().cloned().map(Json::String).collect())));
                put("default", default.clone().map(Json::String));
            }
            Kind::Primitive(_) | Kind::Union(_) | Kind::Undefined => {}
        }

        object.extend(self.attributes(&node.attributes));
        object.extend(node.naming.as_ref().and_then(|naming| self.aliases(type_aliases(naming))));
        object
    }

    fn field(&mut self, name: &str, field: &Field, space: &str, depth: usize) -> Json {
        let reserved = [
            ("name", Some(name.into())),
            ("type", Some(self.node(field.node, space, depth))),
            ("doc", field.doc.clone().map(Json::String)),
            ("default", field.default.clone()),
            ("order", field.order.clone().map(Json::String)),
        ];

        let mut object: Object =
            reserved.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect();
        object.extend(self.aliases(field.aliases.clone()));
        object.extend(self.attributes(&field.attributes));
        Json::Object(object)
    }

    fn aliases(&self, mut aliases: IndexSet<String>) -> Option<(String, Json)> {
        if self.sorts {
            aliases.sort();
        }
        let aliases: Vec<Json> = aliases.into_iter().map(Json::String).collect();
        (!aliases.is_empty()).then(|| ("aliases".to_owned(), Json::Array(aliases)))
    }

    fn attributes(&self, attributes: &Object) -> Object {
        let mut attributes = attributes.clone();
        if self.sorts {
            attributes.sort_unstable_keys();
            attributes.values_mut().for_each(Json::sort);
        }
        attributes
    }
}

/// Leaves out the namespace where it is implied, unless the name would then be taken for a keyword.
fn relative(name: &Name, space: &str) -> String {
    let simple = name.simple.as_str();
    let is_keyword = Primitive::named(simple).is_some()
        || matches!(simple, "record" | "enum" | "fixed" | "array" | "map" | "union");
    if *name.space == *space && !is_keyword { name.simple.clone() } else { name.to_string() }
}

fn type_aliases(naming: &Naming) -> IndexSet<String> {
    naming.aliases.iter().map(|alias| relative(alias, &naming.name.space)).collect()
}

/// Spells a number that is not an integer as Java's `Double.toString` does.
fn respell_fraction(json: &mut Json) {
    let Json::Number(text) = json else { return };
    let Some(number) = text.parse::<f64>().ok().filter(|_| text.contains(['.', 'e', 'E'])) else { return };

    *text = trial_wire::java_double(number);
}
