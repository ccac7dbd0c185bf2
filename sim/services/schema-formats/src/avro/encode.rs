//! Writes a value in Avro's binary encoding.

use indexmap::IndexMap;
use trial_java::json::Json;
use trial_sorted::Sort;

use super::logical::Logical;
use super::{AvroSchema, Field, Kind, Node, NodeId, Primitive};
use crate::comparison::Effort;
use crate::record::put_zigzag;
use crate::{Datum, RecordError, Release};

impl AvroSchema {
    pub fn encode(&self, datum: &Datum, out: &mut Vec<u8>) -> Result<(), RecordError> {
        Encoder { schema: self, out, effort: &mut Effort::default() }.value(self.root, datum)
    }
}

pub(super) struct Encoder<'a> {
    pub schema: &'a AvroSchema,
    pub out: &'a mut Vec<u8>,
    pub effort: &'a mut Effort,
}

/// The quality of a type's fit for a value. A union takes its best branch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    Exact,
    Converted,
    Rounded,
    RoundedMore,
}

impl Encoder<'_> {
    fn value(&mut self, id: NodeId, datum: &Datum) -> Result<(), RecordError> {
        self.effort.descend()?;
        let written = match &self.schema[id].kind {
            Kind::Union(branches) => self.union(branches, datum),
            _ => self.single(id, datum.untagged()),
        };
        self.effort.ascend();
        written
    }

    fn single(&mut self, id: NodeId, given: &Datum) -> Result<(), RecordError> {
        let node = &self.schema[id];
        let lowered = self.schema.lower(id, given);
        let datum = lowered.as_ref().unwrap_or(given);
        if node.kind.fit(datum).is_none() {
            return Err(RecordError::expected(&node.description(), given));
        }

        match (&node.kind, datum) {
            (Kind::Record { fields, .. }, _) => self.record(fields, datum)?,
            (Kind::Array(id), Datum::List(items)) => {
                self.blocks(items.iter(), |e, item| e.value(*id, item))?
            }
            (Kind::Map(id), _) => {
                self.blocks(datum.members().unwrap_or_default().into_iter(), |e, (key, item)| {
                    e.sized(key.as_bytes());
                    e.value(*id, item).map_err(|error| error.inside(&key))
                })?
            }
            (Kind::Enum { symbols, .. }, Datum::Text(symbol)) => {
                self.count(symbols.get_index_of(symbol).unwrap_or_default());
            }
            (Kind::Fixed(_), Datum::Bytes(bytes)) => self.out.extend(bytes),
            (Kind::Fixed(_), Datum::Text(text)) => self.out.extend(text.chars().map(|c| c as u8)),
            (Kind::Primitive(primitive), _) => self.primitive(*primitive, datum),
            _ => {}
        }
        Ok(())
    }

    /// Writes a value that has passed [`Kind::fit`].
    fn primitive(&mut self, primitive: Primitive, datum: &Datum) {
        match (primitive, datum) {
            (Primitive::Float, _) => {
                self.out.extend((datum.as_double().unwrap_or_default() as f32).to_le_bytes())
            }
            (Primitive::Double, _) => self.out.extend(datum.as_double().unwrap_or_default().to_le_bytes()),
            (Primitive::Int | Primitive::Long, _) => {
                put_zigzag(datum.as_integer().unwrap_or_default(), self.out)
            }
            (Primitive::Bytes, Datum::Text(text)) => {
                self.sized(&Vec::from_iter(text.chars().map(|c| c as u8)))
            }
            (_, Datum::Text(text)) => self.sized(text.as_bytes()),
            (_, Datum::Bytes(bytes)) => self.sized(bytes),
            (_, Datum::Bool(flag)) => self.out.push(u8::from(*flag)),
            _ => {}
        }
    }

    fn union(&mut self, branches: &[NodeId], datum: &Datum) -> Result<(), RecordError> {
        let start = self.out.len();
        let mut first_error = None;
        self.effort.spend(branches.len() / 8)?;

        for (index, datum) in self.schema.candidates(branches, datum) {
            self.count(index);
            match self.value(branches[index], datum) {
                Err(error @ RecordError::Mismatch { .. }) => first_error.get_or_insert(error),
                done => return done,
            };
            self.out.truncate(start);
        }

        Err(first_error.unwrap_or_else(|| {
            let names: Vec<_> = branches.iter().take(8).map(|&id| self.schema[id].description()).collect();
            RecordError::expected(&names.join("` or `"), datum)
        }))
    }

    fn record(&mut self, fields: &IndexMap<String, Field>, datum: &Datum) -> Result<(), RecordError> {
        self.effort.spend(fields.len() / 8)?;
        let mut values = vec![None; fields.len()];
        let mut unknown = None;
        for (name, value) in datum.members().unwrap_or_default() {
            if let Some(index) = fields.get_index_of(&*name) {
                values[index] = Some(value);
                continue;
            }

            self.effort.spend(fields.len() / 8)?;
            match fields.values().position(|field| field.aliases.contains(&*name)) {
                Some(index) => values[index] = values[index].or(Some(value)),
                None => unknown = unknown.or(Some(name)),
            }
        }

        if let Some(name) = unknown {
            return Err(RecordError::unknown_field(&name));
        }
        for (field, value) in fields.values().zip(values) {
            match value {
                Some(value) => self.value(field.node, value),
                None => self.default(field),
            }
            .map_err(|error| error.inside(&field.name))?;
        }
        Ok(())
    }

    pub fn default(&mut self, field: &Field) -> Result<(), RecordError> {
        let default = field.default.as_ref();
        let default =
            default.ok_or_else(|| RecordError::mismatch("the field is missing, and has no default"))?;

        let start = self.out.len();
        self.default_part(field.node, default)?;
        Ok(self.effort.spend((self.out.len() - start) / 16)?)
    }

    /// Unlike a value, a default takes the first branch that allows it, has no tags, and may have unknown fields.
    fn default_part(&mut self, id: NodeId, json: &Json) -> Result<(), RecordError> {
        let schema = self.schema;
        self.effort.descend()?;
        let written = match (&schema[id].kind, json) {
            (Kind::Union(branches), _) => self.default_branch(branches, json),
            (Kind::Array(id), Json::Array(items)) => {
                self.blocks(items.iter(), |e, item| e.default_part(*id, item))
            }
            (Kind::Map(id), Json::Object(map)) => self.blocks(map.iter(), |e, (key, item)| {
                e.sized(key.as_bytes());
                e.default_part(*id, item)
            }),
            (Kind::Record { fields, .. }, Json::Object(object)) => {
                fields.iter().try_for_each(|(name, field)| {
                    match object.get(name) {
                        Some(value) => self.default_part(field.node, value),
                        None => self.default(field),
                    }
                    .map_err(|error| error.inside(name))
                })
            }
            _ => self.single(id, &Datum::untyped(json)),
        };
        self.effort.ascend();
        written
    }

    fn default_branch(&mut self, branches: &[NodeId], json: &Json) -> Result<(), RecordError> {
        let start = self.out.len();
        let mut first_error = None;

        for (index, &id) in branches.iter().enumerate() {
            if !self.schema.allows(Release::default(), id, json, self.effort)? {
                continue;
            }
            // Any string passes for a symbol, so a later branch may be the one that is meant.
            self.count(index);
            match self.default_part(id, json) {
                Err(error @ RecordError::Mismatch { .. }) => first_error.get_or_insert(error),
                done => return done,
            };
            self.out.truncate(start);
        }
        Err(first_error.unwrap_or_else(|| RecordError::mismatch("the default fits no branch of the union")))
    }

    fn blocks<T>(
        &mut self,
        mut items: impl ExactSizeIterator<Item = T>,
        mut write: impl FnMut(&mut Self, T) -> Result<(), RecordError>,
    ) -> Result<(), RecordError> {
        if items.len() > 0 {
            self.count(items.len());
            items.try_for_each(|item| write(self, item))?;
        }
        self.count(0);
        Ok(())
    }

    fn sized(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.out.extend(bytes);
    }

    fn count(&mut self, count: usize) {
        put_zigzag(count as i64, self.out);
    }
}

impl AvroSchema {
    /// Converts a value of a logical type, or one of Connect's maps, to what is stored.
    fn lower(&self, id: NodeId, datum: &Datum) -> Option<Datum> {
        match &self[id].kind {
            Kind::Array(items) if self.is_map_entry(*items) => datum.to_entries(),
            kind => self[id].logical()?.lower(kind, datum),
        }
    }

    /// Lists the branches to try, each with the value for it. A tag comes first, and then the best fit.
    fn candidates<'a>(&self, branches: &[NodeId], datum: &'a Datum) -> Vec<(usize, &'a Datum)> {
        let tag = match datum {
            Datum::Union(name, inner) => Some((name, &**inner)),
            // Avro's own JSON, such as `{"string": "a"}`.
            Datum::Record(fields) if fields.len() == 1 => Some((&fields[0].0, &fields[0].1)),
            _ => None,
        };
        let tagged = tag.and_then(|(name, inner)| {
            let by_full_name = branches.iter().position(|&id| self[id].branch_name() == **name);
            let by_simple_name =
                || branches.iter().position(|&id| self[id].name().is_some_and(|own| own.simple == **name));
            Some((by_full_name.or_else(by_simple_name)?, inner))
        });

        let datum = datum.untagged();
        let fit = |id: NodeId| match self.lower(id, datum) {
            Some(_) if matches!(datum, Datum::Decimal { .. } | Datum::Map(_)) => Some(Fit::Exact),
            Some(_) => Some(Fit::Converted),
            None => self[id].kind.fit(datum),
        };
        let mut fitting: Vec<_> =
            branches.iter().enumerate().filter_map(|(index, &id)| Some((fit(id)?, index))).collect();
        fitting.stable_sort();
        tagged.into_iter().chain(fitting.into_iter().map(|(_, index)| (index, datum))).collect()
    }
}

impl Node {
    /// Names the type in an error.
    fn description(&self) -> String {
        match self.logical() {
            Some(Logical::Decimal { precision, scale }) => format!("decimal({precision}, {scale})"),
            Some(_) => self.attribute("logicalType").unwrap_or_default().to_owned(),
            None => self.branch_name(),
        }
    }
}

impl Kind {
    /// Checks a value without looking inside it.
    fn fit(&self, datum: &Datum) -> Option<Fit> {
        let is_bytes = |text: &str| text.chars().all(|c| c <= '\u{ff}');
        match (self, datum) {
            (Kind::Primitive(Primitive::Null), Datum::Null)
            | (Kind::Primitive(Primitive::Boolean), Datum::Bool(_))
            | (Kind::Primitive(Primitive::Float), Datum::Float(_))
            | (Kind::Primitive(Primitive::Double), Datum::Double(_))
            | (Kind::Primitive(Primitive::String), Datum::Text(_))
            | (Kind::Primitive(Primitive::Bytes), Datum::Bytes(_))
            | (Kind::Array(_), Datum::List(_))
            | (Kind::Map(_), Datum::Map(_))
            | (Kind::Record { .. }, Datum::Record(_)) => Some(Fit::Exact),
            (Kind::Map(_), Datum::Record(_)) | (Kind::Record { .. }, Datum::Map(_)) => Some(Fit::Converted),
            (Kind::Primitive(Primitive::Int), _) => datum.as_integer::<i32>().map(|_| Fit::Exact),
            (Kind::Primitive(Primitive::Long), _) => datum.as_integer::<i64>().map(|_| Fit::Exact),
            (Kind::Primitive(Primitive::Double), _) => datum.as_double().map(|_| Fit::Rounded),
            (Kind::Primitive(Primitive::Float), _) => datum.as_double().map(|_| Fit::RoundedMore),
            (Kind::Primitive(Primitive::Bytes), Datum::Text(text)) => is_bytes(text).then_some(Fit::Rounded),
            (Kind::Fixed(size), Datum::Bytes(bytes)) => (bytes.len() == *size).then_some(Fit::Exact),
            (Kind::Fixed(size), Datum::Text(text)) => {
                (is_bytes(text) && text.chars().count() == *size).then_some(Fit::Rounded)
            }
            (Kind::Enum { symbols, .. }, Datum::Text(symbol)) => {
                symbols.contains(symbol).then_some(Fit::Exact)
            }
            _ => None,
        }
    }
}
