//! Reads an Avro schema, and accepts what Apache Avro for Java accepts in a release of the registry.

use std::sync::Arc;

use indexmap::{IndexMap, IndexSet};
use trial_java::json::{Json, Object};
use trial_sorted::{SortedMap, SortedSet};

use super::{AvroSchema, Field, Kind, Name, Naming, Node, NodeId, Primitive};
use crate::error::check_identifier;
use crate::{Checks, Limit, Release, SchemaError};

const TYPE_KEYS: [&str; 10] =
    ["type", "name", "namespace", "doc", "aliases", "fields", "symbols", "items", "values", "size"];
const FIELD_KEYS: [&str; 6] = ["name", "type", "doc", "default", "order", "aliases"];

impl AvroSchema {
    pub fn parse<'a>(
        checks: Checks,
        text: &str,
        references: impl Iterator<Item = &'a str>,
    ) -> Result<AvroSchema, SchemaError> {
        let mut parser = Parser { checks, nodes: Vec::new(), named: SortedMap::new(), path: Vec::new() };
        let no_space = Arc::from("");

        let mut seen = SortedSet::new();
        for reference in references.filter(|text| seen.insert(*text)) {
            parser.node(&Json::parse_with_comments(reference)?, &no_space)?;
        }

        let first_own = parser.nodes.len();
        let root = parser.node(&Json::parse_with_comments(text)?, &no_space)?;
        if let Some(node) = parser.nodes.iter().find(|node| node.kind == Kind::Undefined) {
            return Err(SchemaError::Unresolved { name: node.branch_name() });
        }

        let schema = AvroSchema { nodes: parser.nodes, root, first_own };
        if checks.is_strict {
            schema.check_defaults(checks.release)?;
        }
        schema.check_printed_depth()?;
        Ok(schema)
    }
}

struct Parser {
    checks: Checks,
    nodes: Vec<Node>,
    named: SortedMap<Name, NodeId>,
    /// The names of the enclosing types and fields, for errors.
    path: Vec<String>,
}

impl Parser {
    fn node(&mut self, json: &Json, space: &Arc<str>) -> Result<NodeId, SchemaError> {
        match json {
            Json::String(name) => match Primitive::named(name) {
                Some(primitive) => Ok(self.add(Kind::Primitive(primitive), Object::new())),
                None => self.find(name, space),
            },
            Json::Array(branches) => self.union(branches, space),
            Json::Object(object) => self.object(object, space),
            _ => Err(self.error(format!("expected a type, found `{json}`"))),
        }
    }

    fn object(&mut self, object: &Object, space: &Arc<str>) -> Result<NodeId, SchemaError> {
        let kind = match self.text(object, "type")? {
            keyword @ ("record" | "error" | "enum" | "fixed") => {
                return self.definition(keyword, object, space);
            }
            "array" => Kind::Array(self.node(self.required(object, "items")?, space)?),
            "map" => Kind::Map(self.node(self.required(object, "values")?, space)?),
            name => match Primitive::named(name) {
                Some(primitive) => Kind::Primitive(primitive),
                None => return self.find(name, space),
            },
        };
        Ok(self.add(kind, attributes(object, &TYPE_KEYS)))
    }

    fn union(&mut self, branches: &[Json], space: &Arc<str>) -> Result<NodeId, SchemaError> {
        let mut names = SortedSet::new();
        let mut ids = Vec::new();

        for branch in branches {
            if branch.as_array().is_some() {
                return Err(self.error("a union cannot contain a union"));
            }
            let id = self.node(branch, space)?;
            let name = self.nodes[id].branch_name();
            if !names.insert(name.clone()) {
                return Err(self.error(format!("the union has `{name}` twice")));
            }
            ids.push(id);
        }
        Ok(self.add(Kind::Union(ids), Object::new()))
    }

    fn definition(
        &mut self,
        keyword: &str,
        object: &Object,
        space: &Arc<str>,
    ) -> Result<NodeId, SchemaError> {
        let naming = self.naming(object, space)?;
        let twice = format!("`{}` is defined twice; refer to it by name", naming.name);
        if self.checks.release == Release::V7_9 && self.named.contains_key(&naming.name) {
            return Err(self.error(twice));
        }

        let id = self.declare(&naming.name);
        let is_outermost = self.path.is_empty();
        if is_outermost {
            self.path.push(naming.name.simple.clone());
        }

        let mut attributes = attributes(object, &TYPE_KEYS);
        let kind = match keyword {
            "enum" => self.enumeration(object, attributes.shift_remove("default"))?,
            "fixed" => self.fixed(object)?,
            _ => Kind::Record {
                fields: self.fields(object, &naming.name.space)?,
                is_error: keyword == "error",
            },
        };

        // Avro 1.12 lets a type be defined again in the same way.
        let node = Node { kind, naming: Some(naming), attributes };
        let earlier = &self.nodes[id];
        if earlier.kind == Kind::Undefined {
            self.nodes[id] = node;
        } else if !self.is_same(earlier, &node) {
            return Err(self.error(twice));
        }

        if is_outermost {
            self.path.pop();
        }
        Ok(id)
    }

    fn naming(&self, object: &Object, enclosing: &Arc<str>) -> Result<Naming, SchemaError> {
        let space = optional_text(object, "namespace").map_or_else(|| enclosing.clone(), Arc::from);
        let name = self.name(self.text(object, "name")?, &space)?;
        if name.space.is_empty() && Primitive::named(&name.simple).is_some() {
            return Err(self.error(format!("`{name}` is a primitive type, and cannot name another")));
        }

        let aliases: IndexSet<Name> =
            self.aliases(object)?.iter().map(|alias| Name::new(alias, &name.space)).collect();
        if self.checks != Checks::STORED {
            aliases.iter().try_for_each(|alias| self.check_name(&alias.simple))?;
        }
        Ok(Naming { name, aliases, doc: optional_text(object, "doc") })
    }

    fn name(&self, text: &str, space: &Arc<str>) -> Result<Name, SchemaError> {
        let name = Name::new(text, space);
        Limit::Name.check(name.space.len())?;

        if !name.space.is_empty() && self.checks == Checks::NEW {
            name.space.split('.').try_for_each(|part| self.check_name(part))?;
        }
        self.check_name(&name.simple)?;
        Ok(name)
    }

    fn check_name(&self, name: &str) -> Result<(), SchemaError> {
        Limit::Name.check(name.len())?;
        let is_tolerated = match self.checks.release {
            Release::V7_9 => {
                name.starts_with(|c: char| !c.is_numeric())
                    && name.chars().all(|c| c.is_alphanumeric() || c == '_')
            }
            Release::V8_3 => !self.checks.is_strict && !name.is_empty(),
        };
        if is_tolerated { Ok(()) } else { check_identifier(name).map_err(|reason| self.error(reason)) }
    }

    fn aliases(&self, object: &Object) -> Result<IndexSet<String>, SchemaError> {
        if !object.contains_key("aliases") {
            return Ok(IndexSet::new());
        }
        Ok(self.texts(object, "aliases")?.into_iter().map(str::to_owned).collect())
    }

    fn fields(&mut self, record: &Object, space: &Arc<str>) -> Result<IndexMap<String, Field>, SchemaError> {
        let mut fields = IndexMap::new();
        for field in self.list(record, "fields")? {
            let object = field.as_object().ok_or_else(|| self.error("each field must be an object"))?;
            let name = self.text(object, "name")?;
            self.check_name(name)?;

            self.path.push(name.to_owned());
            if fields.insert(name.to_owned(), self.field(object, space)?).is_some() {
                return Err(self.error("the record has this field twice"));
            }
            self.path.pop();
        }
        Ok(fields)
    }

    fn field(&mut self, object: &Object, space: &Arc<str>) -> Result<Field, SchemaError> {
        let node = self.node(self.required(object, "type")?, space)?;

        let order = object.get("order").map(|order| order.as_str().unwrap_or_default().to_ascii_lowercase());
        if !matches!(order.as_deref(), None | Some("ascending" | "descending" | "ignore")) {
            return Err(self.error("`order` must be `ascending`, `descending` or `ignore`"));
        }

        Ok(Field {
            name: self.text(object, "name")?.into(),
            node,
            doc: optional_text(object, "doc"),
            default: object.get("default").map(|default| self.default_of(node, default)).transpose()?,
            order: order.filter(|order| order != "ascending"),
            aliases: self.aliases(object)?,
            attributes: attributes(object, &FIELD_KEYS),
        })
    }

    /// Reads a default. That of a `float` or `double` may be in quotes, since JSON has no `NaN`.
    fn default_of(&self, node: NodeId, default: &Json) -> Result<Json, SchemaError> {
        let (Kind::Primitive(Primitive::Float | Primitive::Double), Json::String(text)) =
            (&self.nodes[node].kind, default)
        else {
            return Ok(default.clone());
        };

        match text.trim().parse::<f64>() {
            Ok(number) if number.is_finite() => Ok(Json::Number(format!("{number:?}"))),
            Ok(_) => Ok(default.clone()),
            Err(_) => Err(self.error(format!("the default {default} is not a number"))),
        }
    }

    fn enumeration(&self, object: &Object, default: Option<Json>) -> Result<Kind, SchemaError> {
        let mut symbols = IndexSet::new();
        for symbol in self.texts(object, "symbols")? {
            self.check_name(symbol)?;
            if !symbols.insert(symbol.to_owned()) {
                return Err(self.error(format!("the enum has `{symbol}` twice")));
            }
        }

        match default.as_ref().and_then(Json::as_str) {
            Some(default) if !symbols.contains(default) => {
                Err(self.error(format!("the enum's default `{default}` is not among its symbols")))
            }
            default => Ok(Kind::Enum { symbols, default: default.map(str::to_owned) }),
        }
    }

    fn fixed(&self, object: &Object) -> Result<Kind, SchemaError> {
        let size = self.required(object, "size")?.as_number::<i32>().and_then(|size| size.try_into().ok());
        size.map(Kind::Fixed).ok_or_else(|| self.error("`size` must be a number of bytes"))
    }

    /// Finds a named type. A short name may also mean a type without a namespace whose definition has ended.
    fn find(&mut self, text: &str, space: &Arc<str>) -> Result<NodeId, SchemaError> {
        if matches!(text, "record" | "enum" | "fixed" | "array" | "map")
            && !self.named.contains_key(&Name::new(text, space))
        {
            let reason =
                format!("`{text}` needs an object of its own, as in \"type\": {{\"type\": \"{text}\", ...}}");
            return Err(self.error(reason));
        }

        let name = self.name(text, space)?;
        let global = Name::new(text, &Arc::from(""));
        let is_complete = self.named.get(&global).is_some_and(|&id| self.nodes[id].kind != Kind::Undefined);

        if is_complete && !self.named.contains_key(&name) {
            return Ok(self.declare(&global));
        }
        // The canonical text drops the dot of `.Name`, and could then not be read again.
        if name.space.is_empty() && !space.is_empty() && !is_complete {
            return Err(SchemaError::Unresolved { name: text.to_owned() });
        }
        if self.checks.release == Release::V7_9 && !self.named.contains_key(&name) {
            return Err(self.error(format!("`{text}` is not defined before this use, nor in a reference")));
        }
        Ok(self.declare(&name))
    }

    /// Compares two definitions. The named types inside them are the same if their names are.
    fn is_same(&self, one: &Node, other: &Node) -> bool {
        let is_same = |&one: &NodeId, &other: &NodeId| {
            let is_unnamed = self.nodes[one].naming.is_none() && self.nodes[other].naming.is_none();
            one == other || (is_unnamed && self.is_same(&self.nodes[one], &self.nodes[other]))
        };
        let is_same_field = |(one, other): (&Field, &Field)| {
            (&one.name, &one.default, &one.order, &one.attributes)
                == (&other.name, &other.default, &other.order, &other.attributes)
                && is_same(&one.node, &other.node)
        };

        one.attributes == other.attributes
            && match (&one.kind, &other.kind) {
                (Kind::Array(one), Kind::Array(other)) | (Kind::Map(one), Kind::Map(other)) => {
                    is_same(one, other)
                }
                (Kind::Union(one), Kind::Union(other)) => {
                    one.len() == other.len() && one.iter().zip(other).all(|(one, other)| is_same(one, other))
                }
                (Kind::Record { fields: one, .. }, Kind::Record { fields: other, .. }) => {
                    one.len() == other.len() && one.values().zip(other.values()).all(is_same_field)
                }
                (one, other) => one == other,
            }
    }

    fn declare(&mut self, name: &Name) -> NodeId {
        *self.named.entry(name.clone()).or_insert_with(|| {
            let naming = Naming { name: name.clone(), aliases: IndexSet::new(), doc: None };
            self.nodes.push(Node { kind: Kind::Undefined, naming: Some(naming), attributes: Object::new() });
            self.nodes.len() - 1
        })
    }

    fn add(&mut self, kind: Kind, attributes: Object) -> NodeId {
        self.nodes.push(Node { kind, naming: None, attributes });
        self.nodes.len() - 1
    }

    fn required<'a>(&self, object: &'a Object, key: &str) -> Result<&'a Json, SchemaError> {
        object.get(key).ok_or_else(|| self.error(format!("`{key}` is missing")))
    }

    fn text<'a>(&self, object: &'a Object, key: &str) -> Result<&'a str, SchemaError> {
        self.required(object, key)?.as_str().ok_or_else(|| self.error(format!("`{key}` must be a string")))
    }

    fn list<'a>(&self, object: &'a Object, key: &str) -> Result<&'a [Json], SchemaError> {
        self.required(object, key)?.as_array().ok_or_else(|| self.error(format!("`{key}` must be an array")))
    }

    fn texts<'a>(&self, object: &'a Object, key: &str) -> Result<Vec<&'a str>, SchemaError> {
        let texts: Option<_> = self.list(object, key)?.iter().map(Json::as_str).collect();
        texts.ok_or_else(|| self.error(format!("`{key}` must hold strings")))
    }

    fn error(&self, reason: impl ToString) -> SchemaError {
        SchemaError::invalid(self.path.join("."), reason)
    }
}

fn optional_text(object: &Object, key: &str) -> Option<String> {
    object.get(key).and_then(Json::as_str).map(str::to_owned)
}

fn attributes(object: &Object, reserved: &[&str]) -> Object {
    let others = object.iter().filter(|(key, _)| !reserved.contains(&key.as_str()));
    others.map(|(key, value)| (key.clone(), value.clone())).collect()
}
