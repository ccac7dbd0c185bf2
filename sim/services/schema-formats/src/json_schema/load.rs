//! Turns a JSON Schema document into nodes, and checks the types of its keywords.
//!
//! Definitions that no `$ref` uses are not read.

use indexmap::IndexMap;
use trial_java::json::{Json, Object};
use trial_sorted::{SortedMap, SortedSet};

use super::notes::Notes;
use super::place::Place;
use super::resources::Resources;
use super::{
    ArrayRules, BOUNDS, Combination, Combinator, Content, Kind, Node, NodeId, ObjectRules, Others,
    sorted_text,
};
use crate::SchemaError;

/// The keywords that imply a type, apart from bounds.
const FAMILIES: [(&str, &[&str]); 4] = [
    ("array", &["items", "prefixItems", "additionalItems", "unevaluatedItems", "uniqueItems", "contains"]),
    (
        "object",
        &[
            "properties",
            "required",
            "patternProperties",
            "additionalProperties",
            "unevaluatedProperties",
            "propertyNames",
            "dependencies",
            "dependentRequired",
            "dependentSchemas",
        ],
    ),
    ("number", &["multipleOf"]),
    ("string", &["pattern", "format"]),
];

/// Equal parts of a combination count once. Finding them is quadratic, so it stops at this many parts.
const MAX_PARTS_TO_MERGE: usize = 32;

pub(super) fn load(document: &Json, references: &[(&str, Json)]) -> Result<Vec<Node>, SchemaError> {
    let resources = Resources::new(document, references)?;
    let mut loader =
        Loader { resources: &resources, nodes: Vec::new(), ids: SortedMap::new(), waiting: Vec::new() };
    loader.enqueue(Place { json: document, scope: resources.main.clone(), path: "#".into() });

    while let Some((id, place)) = loader.waiting.pop() {
        loader.nodes[id] = loader.node(&place)?;
    }
    shorten_refs(&mut loader.nodes)?;
    Ok(loader.nodes)
}

/// Makes each `$ref` point at the end of its chain.
fn shorten_refs(nodes: &mut [Node]) -> Result<(), SchemaError> {
    for start in 0..nodes.len() {
        let mut chain = Vec::new();
        let mut end = start;
        while let Kind::Ref(next) = nodes[end].kind {
            chain.push(end);
            end = next;
            if chain.len() > nodes.len() {
                return Err(SchemaError::invalid("", "a `$ref` leads in a circle, and never to a schema"));
            }
        }

        for id in chain {
            nodes[id].kind = Kind::Ref(end);
        }
    }
    Ok(())
}

struct Loader<'a> {
    resources: &'a Resources<'a>,
    nodes: Vec<Node>,
    /// The node of each value that was met. Addresses only identify values; their order is not used.
    ids: SortedMap<*const Json, NodeId>,
    /// A work list, since `$ref`s can chain schemas more deeply than the stack allows.
    waiting: Vec<(NodeId, Place<'a>)>,
}

impl<'a> Loader<'a> {
    fn enqueue(&mut self, place: Place<'a>) -> NodeId {
        *self.ids.entry(place.json).or_insert_with(|| {
            self.waiting.push((self.nodes.len(), place));
            self.nodes.push(Node::default());
            self.nodes.len() - 1
        })
    }

    fn enqueue_each(&mut self, map: Option<Place<'a>>) -> Result<IndexMap<String, NodeId>, SchemaError> {
        let entries = map.map(|map| map.entries()).transpose()?.unwrap_or_default();
        Ok(entries.into_iter().map(|(key, place)| (key, self.enqueue(place))).collect())
    }

    fn node(&mut self, place: &Place<'a>) -> Result<Node, SchemaError> {
        let object = match place.json {
            Json::Bool(true) => return Ok(Kind::Anything.into()),
            Json::Bool(false) => return Ok(Kind::Nothing.into()),
            Json::Object(object) => object,
            _ => return Err(place.expected("a schema: an object, `true` or `false`")),
        };

        let mut parts = Vec::new();
        let reference =
            place.get("$ref").or(place.get_modern("$dynamicRef")).or(place.get_modern("$recursiveRef"));
        if let Some(reference) = &reference {
            parts.push(self.reference(reference)?.into());
        }
        // Older drafts ignore everything beside a `$ref`.
        if reference.is_none() || place.scope.is_modern {
            parts.extend(self.untyped_parts(place, object)?.into_iter().map(Node::from));
            parts.extend(self.typed_parts(place)?);
        }

        let node = if parts.len() > 1 {
            self.combine(Combinator::All, parts)
        } else {
            parts.pop().unwrap_or_default()
        };
        let is_connect_bytes = object.get("connect.type").and_then(Json::as_str) == Some("bytes");
        Ok(Node {
            has_default: object.contains_key("default"),
            is_connect_bytes,
            notes: Notes::of(place),
            ..node
        })
    }

    fn reference(&mut self, place: &Place<'a>) -> Result<Kind, SchemaError> {
        let name = place.text()?;
        let found = self.resources.find(name, &place.scope);
        let (json, scope) = found.ok_or_else(|| SchemaError::Unresolved { name: name.to_owned() })?;
        Ok(Kind::Ref(self.enqueue(Place { json, scope, path: name.into() })))
    }

    fn untyped_parts(&mut self, place: &Place<'a>, object: &Object) -> Result<Vec<Kind>, SchemaError> {
        let mut kinds = Vec::new();
        if let Some(values) = place.get("enum") {
            kinds.push(Kind::Enum(values.items()?.iter().map(|value| sorted_text(value.json)).collect()));
        }
        for combinator in [Combinator::All, Combinator::Any, Combinator::One] {
            if let Some(list) = place.get(combinator.keyword()) {
                let parts = distinct(list.items()?).into_iter().map(|part| self.enqueue(part)).collect();
                kinds.push(Kind::Combination(Combination { combinator, parts }));
            }
        }

        kinds.extend(place.get("not").map(|inner| Kind::Not(self.enqueue(inner))));
        kinds.extend(object.get("const").map(|value| Kind::Const(sorted_text(value))));

        let conditions =
            ["if", "then", "else"].map(|keyword| place.get(keyword).map(|part| self.enqueue(part)));
        if conditions.iter().any(Option::is_some) {
            kinds.push(Kind::Conditional(conditions));
        }
        Ok(kinds)
    }

    /// Reads `type`, and the keywords that imply further types.
    fn typed_parts(&mut self, place: &Place<'a>) -> Result<Vec<Node>, SchemaError> {
        let mut parts = Vec::new();
        let mut named = SortedSet::new();
        match place.get("type") {
            Some(list @ Place { json: Json::Array(_), .. }) => {
                named = list.texts()?;
                let types = named.iter().map(|name| self.typed(name, place)).collect::<Result<_, _>>()?;
                parts.push(self.combine(Combinator::Any, types));
            }
            Some(name) => {
                named.insert(name.text()?.to_owned());
                parts.push(self.typed(name.text()?, place)?);
            }
            None => {}
        }

        for (family, keywords) in FAMILIES {
            let is_named = named.contains(family) || (family == "number" && named.contains("integer"));
            let bounds = BOUNDS.iter().filter(|bound| bound.family == family).map(|bound| &bound.keyword);
            // The newer drafts treat `format` as a comment.
            let implies =
                |keyword: &&str| place.has(keyword) && !(place.scope.is_modern && *keyword == "format");
            if !is_named && keywords.iter().chain(bounds).any(implies) {
                parts.push(Node { is_implied: true, ..self.typed(family, place)? });
            }
        }
        Ok(parts)
    }

    fn typed(&mut self, name: &str, place: &Place<'a>) -> Result<Node, SchemaError> {
        let kind = match name {
            "null" => Kind::Null,
            "boolean" => Kind::Boolean,
            "string" => {
                Kind::String { pattern: place.get("pattern").map(|text| text.pattern()).transpose()? }
            }
            "number" | "integer" => Kind::Number {
                is_integer: name == "integer",
                multiple_of: place.get("multipleOf").map(|factor| factor.number()).transpose()?,
            },
            "object" => Kind::Object(Box::new(self.object(place)?)),
            "array" => Kind::Array(Box::new(self.array(place)?)),
            _ => {
                let reason = format!(
                    "`{name}` is no type; use null, boolean, string, number, integer, object or array"
                );
                return Err(SchemaError::invalid(format!("{}/type", place.path), reason));
            }
        };
        let bounds = place.bounds(if name == "integer" { "number" } else { name })?;
        Ok(Node { bounds, notes: Notes::of(place), ..kind.into() })
    }

    fn object(&mut self, place: &Place<'a>) -> Result<ObjectRules, SchemaError> {
        let mut dependent_names = IndexMap::new();
        let mut dependent_schemas = self.enqueue_each(place.get_modern("dependentSchemas"))?;
        for map in [place.get("dependencies"), place.get_modern("dependentRequired")].into_iter().flatten() {
            for (name, dependency) in map.entries()? {
                if dependency.json.as_array().is_some() {
                    dependent_names.insert(name, dependency.texts()?);
                } else {
                    dependent_schemas.insert(name, self.enqueue(dependency));
                }
            }
        }

        Ok(ObjectRules {
            properties: self.enqueue_each(place.get("properties"))?,
            required: place.get("required").map(|names| names.texts()).transpose()?.unwrap_or_default(),
            patterns: self.enqueue_each(place.get("patternProperties"))?,
            others: Others {
                additional: self.content(place.get("additionalProperties")),
                unevaluated: self.content(place.get_modern("unevaluatedProperties")),
            },
            dependent_names,
            dependent_schemas,
            names: place.get("propertyNames").map(|names| self.enqueue(names)),
        })
    }

    fn array(&mut self, place: &Place<'a>) -> Result<ArrayRules, SchemaError> {
        let (items, prefix, additional) = match (place.get_modern("prefixItems"), place.get("items")) {
            (Some(prefix), additional) => (None, prefix.items()?, additional),
            (None, Some(prefix @ Place { json: Json::Array(_), .. })) => {
                (None, prefix.items()?, place.get("additionalItems"))
            }
            (None, all @ Some(Place { json: Json::Bool(_), .. })) if place.scope.is_modern => {
                (None, Vec::new(), all)
            }
            (None, items) => (items, Vec::new(), place.get("additionalItems")),
        };

        Ok(ArrayRules {
            items: items.map(|items| self.enqueue(items)),
            prefix: prefix.into_iter().map(|item| self.enqueue(item)).collect(),
            others: Others {
                additional: self.content(additional),
                unevaluated: self.content(place.get_modern("unevaluatedItems")),
            },
            is_unique: place.get("uniqueItems").is_some_and(|flag| *flag.json == Json::Bool(true)),
            contains: place.get("contains").map(|item| self.enqueue(item)),
        })
    }

    fn content(&mut self, place: Option<Place<'a>>) -> Content {
        match place {
            None | Some(Place { json: Json::Bool(true), .. }) => Content::Open,
            Some(Place { json: Json::Bool(false), .. }) => Content::Closed,
            Some(schema) => Content::Typed(self.enqueue(schema)),
        }
    }

    fn combine(&mut self, combinator: Combinator, parts: Vec<Node>) -> Node {
        let first = self.nodes.len();
        self.nodes.extend(parts);
        Kind::Combination(Combination { combinator, parts: (first..self.nodes.len()).collect() }).into()
    }
}

impl From<Kind> for Node {
    fn from(kind: Kind) -> Node {
        Node { kind, ..Node::default() }
    }
}

fn distinct(places: Vec<Place<'_>>) -> Vec<Place<'_>> {
    let mut kept: Vec<Place> = Vec::new();
    for place in places {
        if kept.len() > MAX_PARTS_TO_MERGE || kept.iter().all(|earlier| earlier.json != place.json) {
            kept.push(place);
        }
    }
    kept
}
