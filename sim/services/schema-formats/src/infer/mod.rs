//! Finds a schema that fits some JSON values.

mod avro;
mod protobuf;

use serde_json::Value;
use trial_sorted::{SortedMap, SortedSet};

use crate::{Limit, Schema, SchemaError, SchemaType};

/// Objects with more different keys than this are maps, unless each has most of them.
const MAX_SPARSE_FIELDS: usize = 200;

impl Schema {
    /// Returns a schema with which a [`Codec`](crate::Codec) can write each of `samples`.
    ///
    /// Fields are sorted by name. A key that is no valid name is kept as an alias or a `json_name`. Protobuf has no
    /// form for a field with several types, a list of lists, or a null in a list.
    pub fn infer(schema_type: SchemaType, samples: &[Value]) -> Result<Schema, SchemaError> {
        let shape = Shape::of(&samples.iter().collect::<Vec<_>>(), 0)?;
        let text = match schema_type {
            SchemaType::Avro => avro::schema(&shape).to_string(),
            SchemaType::Json => json_schema(&shape).to_string(),
            SchemaType::Protobuf => protobuf::file(&shape)?,
        };
        Schema::parse(schema_type, &text, &[])
    }
}

/// The types that were seen in one place.
struct Shape {
    has_null: bool,
    types: Vec<Type>,
}

enum Type {
    Boolean,
    Integer { has_negative: bool },
    Double,
    String,
    Array(Shape),
    Map(Shape),
    Record(Vec<Field>),
}

struct Field {
    key: String,
    /// The key as a name that both Avro and Protobuf allow.
    name: String,
    shape: Shape,
    is_always_there: bool,
}

impl Shape {
    fn of(values: &[&Value], depth: usize) -> Result<Shape, SchemaError> {
        Limit::Depth.check(depth)?;
        let has = |is_kind: fn(&Value) -> bool| values.iter().any(|value| is_kind(value));
        let mut types = Vec::new();

        types.extend(has(Value::is_boolean).then_some(Type::Boolean));
        if has(|value| value.is_number() && !value.is_i64()) {
            types.push(Type::Double);
        } else if has(Value::is_i64) {
            types.push(Type::Integer {
                has_negative: has(|value| value.as_i64().is_some_and(i64::is_negative)),
            });
        }
        types.extend(has(Value::is_string).then_some(Type::String));

        if has(Value::is_array) {
            let items: Vec<_> = values.iter().filter_map(|value| value.as_array()).flatten().collect();
            types.push(Type::Array(Shape::of(&items, depth + 1)?));
        }
        if has(Value::is_object) {
            types.push(Type::of_objects(values, depth + 1)?);
        }
        Ok(Shape { has_null: has(Value::is_null), types })
    }
}

impl Type {
    fn of_objects(values: &[&Value], depth: usize) -> Result<Type, SchemaError> {
        let objects: Vec<_> = values.iter().filter_map(|value| value.as_object()).collect();
        let mut by_key = SortedMap::<&String, Vec<&Value>>::new();
        for (key, value) in objects.iter().copied().flatten() {
            by_key.entry(key).or_default().push(value);
        }

        let members: usize = objects.iter().map(|object| object.len()).sum();
        if by_key.len() > MAX_SPARSE_FIELDS && 2 * members < by_key.len() * objects.len() {
            return Shape::of(&by_key.into_values().flatten().collect::<Vec<_>>(), depth).map(Type::Map);
        }

        let mut taken = SortedSet::new();
        let fields = by_key.iter().map(|(&key, values)| {
            let is_always_there = values.len() == objects.len();
            Ok(Field {
                key: key.clone(),
                name: name_for(key, &mut taken, |name| by_key.contains_key(name)),
                shape: Shape::of(values, depth)?,
                is_always_there,
            })
        });
        fields.collect::<Result<_, _>>().map(Type::Record)
    }
}

/// Makes a valid name that differs from the others in more than letter case and underscores, as proto3 demands.
/// It is never the key of another field.
fn name_for(key: &str, taken: &mut SortedSet<String>, is_key: impl Fn(&String) -> bool) -> String {
    let mut name: String = key.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect();
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) {
        name.insert(0, 'f');
    }

    while (name != key && is_key(&name)) || !taken.insert(name.replace('_', "").to_ascii_lowercase()) {
        name += &format!("_{}", taken.len());
    }
    name
}

fn json_schema(shape: &Shape) -> Value {
    let mut schema = serde_json::Map::new();
    let mut names = Vec::from_iter(shape.has_null.then_some("null"));

    for seen in &shape.types {
        names.push(match seen {
            Type::Boolean => "boolean",
            Type::Integer { .. } => "integer",
            Type::Double => "number",
            Type::String => "string",
            Type::Array(_) => "array",
            Type::Map(_) | Type::Record(_) => "object",
        });
        schema.extend(match seen {
            Type::Array(items) => vec![("items".to_owned(), json_schema(items))],
            Type::Map(values) => vec![("additionalProperties".to_owned(), json_schema(values))],
            // A closed model lets a later version add properties.
            Type::Record(fields) => vec![
                (
                    "properties".to_owned(),
                    fields.iter().map(|f| (f.key.clone(), json_schema(&f.shape))).collect(),
                ),
                (
                    "required".to_owned(),
                    fields.iter().filter(|f| f.is_always_there).map(|f| f.key.clone()).collect(),
                ),
                ("additionalProperties".to_owned(), false.into()),
            ],
            _ => Vec::new(),
        });
    }

    match names.as_slice() {
        [] => None,
        [name] => schema.insert("type".to_owned(), (*name).into()),
        _ => schema.insert("type".to_owned(), names.into()),
    };
    schema.into()
}
