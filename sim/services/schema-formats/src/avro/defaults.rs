//! Checks that the default of each field has the field's type.

use trial_java::json::Json;

use super::{AvroSchema, Kind, NodeId, Primitive};
use crate::comparison::{Effort, TooComplex};
use crate::{Release, SchemaError};

impl AvroSchema {
    pub(super) fn check_defaults(&self, release: Release) -> Result<(), SchemaError> {
        let mut effort = Effort::default();

        for record in &self.nodes[self.first_own..] {
            let Kind::Record { fields, .. } = &record.kind else { continue };
            for (name, field) in fields {
                let Some(default) = &field.default else { continue };
                let reason = match self.allows(release, field.node, default, &mut effort) {
                    Ok(true) => continue,
                    Ok(false)
                        if release == Release::V7_9 && matches!(self[field.node].kind, Kind::Union(_)) =>
                    {
                        format!("the default {default} does not fit the first type of the union")
                    }
                    Ok(false) => format!(
                        "the default {default} does not fit the type `{}`",
                        self[field.node].branch_name()
                    ),
                    Err(TooComplex) => "the default contains itself, or takes too long to check".to_owned(),
                };
                return Err(SchemaError::invalid(format!("{}.{name}", record.branch_name()), reason));
            }
        }
        Ok(())
    }

    pub(super) fn allows(
        &self,
        release: Release,
        id: NodeId,
        value: &Json,
        effort: &mut Effort,
    ) -> Result<bool, TooComplex> {
        effort.descend()?;
        let allows = match (&self[id].kind, value) {
            (Kind::Primitive(primitive), _) => primitive.allows(value),
            // Java checks neither the symbol nor the length.
            (Kind::Enum { .. } | Kind::Fixed(_), Json::String(_)) => true,
            (Kind::Array(id), Json::Array(items)) => {
                all(items, |item| self.allows(release, *id, item, effort))?
            }
            (Kind::Map(id), Json::Object(map)) => {
                all(map.values(), |item| self.allows(release, *id, item, effort))?
            }
            (Kind::Union(branches), _) => {
                let tried = branches.iter().take(if release == Release::V7_9 { 1 } else { usize::MAX });
                !all(tried, |&id| Ok(!self.allows(release, id, value, effort)?))?
            }
            (Kind::Record { fields, .. }, Json::Object(object)) => all(fields, |(name, field)| {
                let value = object.get(name).or(field.default.as_ref());
                value.map_or(Ok(false), |value| self.allows(release, field.node, value, effort))
            })?,
            _ => false,
        };

        effort.ascend();
        Ok(allows)
    }
}

impl Primitive {
    fn allows(self, value: &Json) -> bool {
        match (self, value) {
            (Primitive::Int, _) => value.as_number::<i32>().is_some(),
            (Primitive::Long, _) => value.as_number::<i64>().is_some(),
            (Primitive::Float | Primitive::Double, Json::String(text)) => {
                matches!(text.as_str(), "NaN" | "Infinity" | "-Infinity")
            }
            (Primitive::Null, Json::Null)
            | (Primitive::Boolean, Json::Bool(_))
            | (Primitive::Float | Primitive::Double, Json::Number(_))
            | (Primitive::Bytes | Primitive::String, Json::String(_)) => true,
            _ => false,
        }
    }
}

fn all<T>(
    items: impl IntoIterator<Item = T>,
    mut holds: impl FnMut(T) -> Result<bool, TooComplex>,
) -> Result<bool, TooComplex> {
    for item in items {
        if !holds(item)? {
            return Ok(false);
        }
    }
    Ok(true)
}
