//! Converts between JSON and typed values. A part that does not have its schema's type is passed on as it is.

use base64::Engine;
use base64::engine::general_purpose::STANDARD_PAD_INDIFFERENT;
use trial_java::json::{Json, Object};

use super::validate::Validator;
use super::view::{BRANCH, View};
use super::{JsonSchema, NodeId, ROOT};
use crate::comparison::Effort;
use crate::{Datum, RecordError, Shape, decimal};

impl JsonSchema {
    pub fn to_datum(&self, json: &Json) -> Result<Datum, RecordError> {
        self.lift(ROOT, json, &mut Effort::default())
    }

    pub fn to_json(&self, datum: &Datum) -> Result<Json, RecordError> {
        self.lower(ROOT, datum, &mut Effort::default())
    }

    pub(super) fn lift(&self, id: NodeId, json: &Json, effort: &mut Effort) -> Result<Datum, RecordError> {
        effort.descend()?;
        let datum = match (self.view(id), json) {
            (_, Json::Null) => Datum::Null,
            (View::Leaf(shape), _) => {
                lift_leaf(shape.required(), json).unwrap_or_else(|| Datum::untyped(json))
            }
            (View::List(Some(id)), Json::Array(items)) => {
                Datum::List(items.iter().map(|item| self.lift(*id, item, effort)).collect::<Result<_, _>>()?)
            }
            (View::Entries(id), Json::Array(items))
                if items.iter().all(|item| item.as_object().is_some()) =>
            {
                Datum::from_entries(
                    items.iter().map(|item| self.lift(*id, item, effort)).collect::<Result<_, _>>()?,
                )
            }
            (View::Map(id), Json::Object(object)) => {
                let entries = object
                    .iter()
                    .map(|(key, value)| Ok((Datum::Text(key.clone()), self.lift(*id, value, effort)?)));
                Datum::Map(entries.collect::<Result<_, RecordError>>()?)
            }
            (View::Record(properties), Json::Object(object)) => {
                effort.spend(properties.len())?;
                let mut fields = Vec::new();
                for (name, property) in properties {
                    let value = object
                        .get(&**name)
                        .map_or(Ok(Datum::Null), |value| self.lift(property.id, value, effort));
                    fields.push((name.clone(), value?));
                }

                let others = object.iter().filter(|(name, _)| !properties.contains_key(name.as_str()));
                fields.extend(others.map(|(name, value)| (name.as_str().into(), Datum::untyped(value))));
                Datum::Record(fields)
            }
            (View::Choice { branches, .. }, _) => self.lift_choice(branches, json, effort)?,
            _ => Datum::untyped(json),
        };
        effort.ascend();
        Ok(datum)
    }

    fn lift_choice(
        &self,
        branches: &[NodeId],
        json: &Json,
        effort: &mut Effort,
    ) -> Result<Datum, RecordError> {
        if let [only] = branches {
            return self.lift(*only, json, effort);
        }
        for (index, &id) in branches.iter().enumerate() {
            if (Validator { schema: self, effort }).passes(id, json)? {
                return Ok(Datum::Union(
                    format!("{BRANCH}{index}").into(),
                    Box::new(self.lift(id, json, effort)?),
                ));
            }
        }
        Ok(Datum::untyped(json))
    }

    fn lower(&self, id: NodeId, datum: &Datum, effort: &mut Effort) -> Result<Json, RecordError> {
        effort.descend()?;
        let json = match (self.view(id), datum.untagged()) {
            (_, Datum::Null) => Json::Null,
            (View::Choice { branches, .. }, _) => self.lower_choice(branches, datum, effort)?,
            (View::Leaf(shape), value) => {
                lower_leaf(shape.required(), value).unwrap_or_else(|| value.plain())
            }
            (View::List(Some(id)) | View::Entries(id), Datum::List(items)) => {
                Json::Array(items.iter().map(|item| self.lower(*id, item, effort)).collect::<Result<_, _>>()?)
            }
            (View::Entries(_), map @ (Datum::Map(_) | Datum::Record(_))) => {
                self.lower(id, &map.to_entries().unwrap_or(Datum::Null), effort)?
            }
            (view @ (View::Map(_) | View::Record(_)), value @ (Datum::Map(_) | Datum::Record(_))) => {
                Json::Object(self.lower_members(view, value, effort)?)
            }
            (_, value) => value.plain(),
        };
        effort.ascend();
        Ok(json)
    }

    fn lower_members(&self, view: &View, datum: &Datum, effort: &mut Effort) -> Result<Object, RecordError> {
        let mut object = Object::new();
        for (name, value) in datum.members().unwrap_or_default() {
            let (id, may_be_absent) = match view {
                View::Record(properties) => {
                    properties.get(&*name).map_or((None, false), |own| (Some(own.id), !own.is_required))
                }
                View::Map(id) => (Some(*id), false),
                _ => (None, false),
            };
            let Some(id) = id else {
                object.insert(name.into_owned(), value.plain());
                continue;
            };

            let is_absent = may_be_absent
                && *value == Datum::Null
                && !(Validator { schema: self, effort }).passes(id, &Json::Null)?;
            if !is_absent {
                object.insert(name.into_owned(), self.lower(id, value, effort)?);
            }
        }
        Ok(object)
    }

    fn lower_choice(
        &self,
        branches: &[NodeId],
        datum: &Datum,
        effort: &mut Effort,
    ) -> Result<Json, RecordError> {
        if let [only] = branches {
            return self.lower(*only, datum, effort);
        }
        if let Datum::Union(name, inner) = datum
            && let Some(id) =
                name.strip_prefix(BRANCH).and_then(|index| branches.get(index.parse::<usize>().ok()?))
        {
            return self.lower(*id, inner, effort);
        }

        for &id in branches {
            let json = self.lower(id, datum, effort)?;
            if (Validator { schema: self, effort }).passes(id, &json)? {
                return Ok(json);
            }
        }
        Ok(datum.plain())
    }
}

fn lift_leaf(shape: &Shape, json: &Json) -> Option<Datum> {
    Some(match (shape, json) {
        (Shape::Float, _) => Datum::Float(json.as_number()?),
        (Shape::Double, _) => Datum::Double(json.as_number()?),
        (Shape::Bytes, Json::String(text)) => Datum::Bytes(STANDARD_PAD_INDIFFERENT.decode(text).ok()?),
        (Shape::Decimal { scale, .. }, Json::Number(text)) => {
            let exact = decimal::parse(text)?;
            decimal::rescaled(&exact, *scale)
                .map_or(exact, |(unscaled, scale)| Datum::Decimal { unscaled, scale })
        }
        (Shape::Date, _) => Datum::Date(json.as_number()?),
        (Shape::Time(unit), _) => Datum::Time(json.as_number::<i64>()?.checked_mul(unit.nanos())?),
        (Shape::Timestamp(unit), _) => {
            Datum::Timestamp(i128::from(json.as_number::<i64>()?) * i128::from(unit.nanos()))
        }
        _ => return None,
    })
}

fn lower_leaf(shape: &Shape, datum: &Datum) -> Option<Json> {
    Some(match shape {
        Shape::Date => Json::number(datum.as_date()?),
        Shape::Time(unit) => Json::number(datum.as_time()?.div_euclid(unit.nanos())),
        Shape::Timestamp(unit) => Json::number(datum.as_timestamp()?.div_euclid(unit.nanos().into())),
        _ => return None,
    })
}
