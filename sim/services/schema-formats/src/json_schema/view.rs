//! Reads a JSON Schema as Kafka Connect does: as one type for each place.

use std::sync::Arc;

use indexmap::IndexMap;
use trial_java::json::Json;

use super::{Combinator, Content, JsonSchema, Kind, Node, NodeId, ObjectRules, ROOT};
use crate::comparison::{Effort, TooComplex};
use crate::shape::count_type;
use crate::{Datum, Field, Shape, TimeUnit};

/// The titles of Connect's logical types start with this.
pub(super) const LOGICAL: &str = "org.apache.kafka.connect.data.";
/// The names of a union's branches start with this.
pub(super) const BRANCH: &str = "connect_union_field_";

/// Combinations can contain each other, so one view takes in at most this many nodes.
const MAX_PARTS: usize = 10_000;

/// The outermost level of a node's type.
pub(super) enum View {
    Leaf(Shape),
    List(Option<NodeId>),
    Map(NodeId),
    /// A list of objects with a key and a value.
    Entries(NodeId),
    Record(IndexMap<Arc<str>, Property>),
    /// One of these, or null if that is allowed.
    Choice {
        branches: Vec<NodeId>,
        has_null: bool,
    },
}

pub(super) struct Property {
    pub id: NodeId,
    pub is_required: bool,
}

impl JsonSchema {
    pub fn shape(&self) -> Result<Shape, TooComplex> {
        self.shape_of(ROOT, &mut Vec::new(), &mut Effort::default())
    }

    fn shape_of(
        &self,
        id: NodeId,
        enclosing: &mut Vec<NodeId>,
        effort: &mut Effort,
    ) -> Result<Shape, TooComplex> {
        let id = self.target(id);
        let name = self[id].notes().title.clone().unwrap_or_default();
        if enclosing.contains(&id) {
            return Ok(Shape::Recursive(name));
        }

        count_type(effort, name.len())?;
        enclosing.push(id);
        let mut inner = |id, effort: &mut Effort| self.shape_of(id, enclosing, effort);
        let shape = match self.view(id) {
            View::Leaf(shape) => {
                effort.spend(if let Shape::Enum(symbols) = shape {
                    symbols.iter().map(|text| 1 + text.len() / 16).sum()
                } else {
                    0
                })?;
                shape.clone()
            }
            View::List(items) => Shape::List(Box::new(items.map_or(Ok(Shape::Any), |id| inner(id, effort))?)),
            View::Map(values) => Shape::Map(Box::new(Shape::Text), Box::new(inner(*values, effort)?)),
            View::Entries(entry) => inner(*entry, effort)?.into_map(),
            View::Record(properties) => {
                let fields = properties.iter().map(|(name, property)| {
                    let shape = inner(property.id, effort)?;
                    let default = self.default_of(property.id, effort);
                    let shape = if property.is_required { shape } else { shape.optional() };
                    Ok(Field { name: name.clone(), shape, default, oneof: None })
                });
                Shape::Record { name, fields: fields.collect::<Result<_, TooComplex>>()? }
            }
            View::Choice { branches, has_null } => {
                let named = branches
                    .iter()
                    .enumerate()
                    .map(|(index, id)| Ok((format!("{BRANCH}{index}").into(), inner(*id, effort)?)));
                let mut shapes = named.collect::<Result<Vec<_>, TooComplex>>()?;
                let shape = if shapes.len() > 1 {
                    Shape::Union(shapes)
                } else {
                    shapes.pop().map_or(Shape::Null, |(_, only)| only)
                };
                if *has_null { shape.optional() } else { shape }
            }
        };

        enclosing.pop();
        effort.ascend();
        Ok(shape)
    }

    fn default_of(&self, id: NodeId, effort: &mut Effort) -> Option<Datum> {
        let default = self[id].notes().default.as_ref().or(self[self.target(id)].notes().default.as_ref())?;
        effort.spend(default.to_string().len() / 16).ok()?;
        self.lift(id, default, effort).ok()
    }

    pub(super) fn view(&self, id: NodeId) -> &View {
        let id = self.target(id);
        self[id].view.get_or_init(|| Box::new(self.find_view(id)))
    }

    fn find_view(&self, id: NodeId) -> View {
        let parts = self.conjunction(id);
        let objects = Vec::from_iter(parts.iter().filter_map(|&part| match &self[part].kind {
            Kind::Object(rules) => Some((&self[part], &**rules)),
            _ => None,
        }));
        let choice = parts.iter().find_map(|&part| match &self[part].kind {
            Kind::Combination(combination) => Some(&combination.parts),
            _ => None,
        });

        let is_record = objects.iter().any(|(_, rules)| !rules.properties.is_empty());
        let typed = parts
            .iter()
            .map(|&part| &self[part])
            .filter(|node| node.has_type())
            .min_by_key(|node| node.is_implied);
        let listed = parts.iter().find_map(|&part| listed(&self[part].kind));

        match (typed, choice, listed) {
            _ if is_record => View::Record(self.properties(&objects)),
            (_, _, Some((shape @ Shape::Enum(_), has_null))) => {
                View::Leaf(if has_null { shape.optional() } else { shape })
            }
            (Some(node), ..) if !node.is_implied && (objects.is_empty() || choice.is_none()) => {
                self.typed_view(node)
            }
            (_, Some(parts), _) => {
                let branches = Vec::from_iter(
                    parts.iter().copied().filter(|&part| !matches!(self.kind(part), Kind::Null)),
                );
                View::Choice { has_null: branches.len() < parts.len(), branches }
            }
            (_, _, Some((shape, has_null))) => View::Leaf(if has_null { shape.optional() } else { shape }),
            (Some(node), ..) => self.typed_view(node),
            _ => View::Leaf(Shape::Any),
        }
    }

    /// Lists the nodes that a value must all fit, with each `allOf` taken apart.
    fn conjunction(&self, id: NodeId) -> Vec<NodeId> {
        let mut parts = Vec::new();
        let mut waiting = vec![id];
        for _ in 0..MAX_PARTS {
            let Some(id) = waiting.pop() else { break };
            match self.kind(id) {
                Kind::Combination(all) if all.combinator == Combinator::All => {
                    waiting.extend(all.parts.iter().take(MAX_PARTS.saturating_sub(waiting.len())).rev());
                }
                _ => parts.push(self.target(id)),
            }
        }
        parts
    }

    fn properties(&self, objects: &[(&Node, &ObjectRules)]) -> IndexMap<Arc<str>, Property> {
        let mut properties = IndexMap::new();
        for (name, &id) in objects.iter().flat_map(|(_, rules)| &rules.properties) {
            properties.entry(Arc::from(name.as_str())).or_insert(Property { id, is_required: false });
        }
        for name in objects.iter().flat_map(|(_, rules)| &rules.required) {
            if let Some(property) = properties.get_mut(name.as_str()) {
                property.is_required = true;
            }
        }

        properties
            .sort_by_cached_key(|_, property| self[property.id].notes().connect_index.unwrap_or(usize::MAX));
        properties
    }

    fn typed_view(&self, node: &Node) -> View {
        let notes = node.notes();
        let connect_type = notes.connect_type.as_deref();
        let logical = notes.title.as_deref().and_then(|title| title.strip_prefix(LOGICAL));

        View::Leaf(match (&node.kind, logical) {
            (Kind::Array(rules), _) => {
                return match rules.items {
                    Some(entry) if connect_type == Some("map") && self.is_entry(entry) => {
                        View::Entries(entry)
                    }
                    items => View::List(items),
                };
            }
            (Kind::Object(rules), _) => {
                return match rules.others.additional {
                    Content::Typed(values) => View::Map(values),
                    _ => View::Record(IndexMap::new()),
                };
            }
            (Kind::Boolean, _) => Shape::Bool,
            (Kind::Number { .. }, Some("Decimal")) => {
                Shape::Decimal { precision: notes.precision, scale: notes.scale }
            }
            (Kind::Number { .. }, Some("Date")) => Shape::Date,
            (Kind::Number { .. }, Some("Time")) => Shape::Time(TimeUnit::Millis),
            (Kind::Number { .. }, Some("Timestamp")) => Shape::Timestamp(TimeUnit::Millis),
            (Kind::Number { .. }, _) if connect_type == Some("float32") => Shape::Float,
            (Kind::Number { is_integer, .. }, _)
                if *is_integer || connect_type.is_some_and(|name| name.starts_with("int")) =>
            {
                Shape::Int64.narrowed(connect_type)
            }
            (Kind::Number { .. }, _) => Shape::Double,
            (Kind::String { .. }, _) if connect_type == Some("bytes") => Shape::Bytes,
            (Kind::String { .. }, _) => Shape::Text,
            _ => Shape::Null,
        })
    }

    fn is_entry(&self, id: NodeId) -> bool {
        matches!(self.kind(id), Kind::Object(rules) if rules.properties.keys().eq(["key", "value"]))
    }
}

impl Node {
    pub(super) fn has_type(&self) -> bool {
        matches!(
            self.kind,
            Kind::Null
                | Kind::Boolean
                | Kind::String { .. }
                | Kind::Number { .. }
                | Kind::Array(_)
                | Kind::Object(_)
        )
    }
}

/// Returns the type of the values of an `enum` or a `const`, and whether null is among them.
fn listed(kind: &Kind) -> Option<(Shape, bool)> {
    let texts: Vec<_> = match kind {
        Kind::Const(text) => vec![text],
        Kind::Enum(texts) => texts.iter().collect(),
        _ => return None,
    };
    let values = Vec::from_iter(
        texts.iter().filter_map(|text| Json::parse(text).ok()).filter(|value| *value != Json::Null),
    );
    let symbols: Option<Vec<_>> = values.iter().map(|value| value.as_str().map(str::to_owned)).collect();

    let shape = match symbols {
        _ if values.is_empty() => Shape::Null,
        Some(symbols) => Shape::Enum(symbols),
        None if values.iter().all(|value| value.as_number::<i64>().is_some()) => Shape::Int64,
        None if values.iter().all(|value| matches!(value, Json::Number(_))) => Shape::Double,
        None if values.iter().all(|value| matches!(value, Json::Bool(_))) => Shape::Bool,
        None => Shape::Any,
    };
    Some((shape, values.len() < texts.len()))
}
