//! Debezium's `ByLogicalTableRouter`, which sends the events of several tables to one topic.

use std::sync::Arc;

use trial_schema_formats::{Datum, Shape};

use super::debezium::is_envelope;
use super::object::{Member, Object};
use super::routing::{Renaming, checked};
use super::{Apply, Side};
use crate::{ConnectError, Data, Record, Settings};

const PURPOSE: &str = "Updating schema";

struct TableRouter {
    topic: Renaming,
    /// The field that tells the tables' keys apart.
    key_field: Option<String>,
    /// Makes that field's value of the old topic.
    key_value: Renaming,
}

pub(super) fn by_logical_table_router(settings: &mut Settings<'_>, _: Side) -> Apply {
    let [regex, replacement] = ["topic.regex", "topic.replacement"].map(|name| settings.required(name));
    let topic = Renaming::new(settings, "topic.regex", regex, replacement);

    let key_value = match settings.optional("key.field.regex") {
        Some(regex) => {
            let replacement = settings.required("key.field.replacement");
            Renaming::new(settings, "key.field.regex", regex, replacement)
        }
        None => Renaming::default(),
    };
    let key_field = settings.text("key.field.name", "__dbz__physicalTableIdentifier");
    let key_field = settings.flag("key.enforce.uniqueness", true).then_some(key_field);

    let router = TableRouter { topic, key_field, key_value };
    Arc::new(move |record, _| router.apply(record).map(|()| true))
}

impl TableRouter {
    fn apply(&self, record: &mut Record) -> Result<(), ConnectError> {
        let Some(topic) = self.topic.apply(&record.topic)?.filter(|topic| !topic.is_empty()) else {
            return Ok(());
        };

        record.key = match std::mem::take(&mut record.key) {
            key if key.is_null() => Data::Null,
            key => self.key(key, &record.topic, &topic)?,
        };
        if !record.value.is_null() && is_envelope(&record.value) {
            let mut envelope = Object::open(std::mem::take(&mut record.value), PURPOSE)?;
            for row in envelope.members.iter_mut().filter(|it| matches!(&*it.field.name, "before" | "after"))
            {
                if let Shape::Record { fields, .. } = row.field.shape.required() {
                    row.set_shape(Shape::Record { name: format!("{topic}.Value"), fields: fields.clone() });
                }
            }
            record.value = Object { name: Some(format!("{topic}.Envelope")), ..envelope }.close();
        }
        record.topic = checked(topic)?;
        Ok(())
    }

    fn key(&self, key: Data, old_topic: &str, topic: &str) -> Result<Data, ConnectError> {
        let mut key = Object::open(key, PURPOSE)?;
        if !key.has_schema() {
            return Err(ConnectError::data(format!(
                "Only Struct objects supported for [{PURPOSE}], found: MAP"
            )));
        }

        if let Some(field) = &self.key_field {
            let table = self.key_value.apply(old_topic)?.unwrap_or_else(|| old_topic.to_owned());
            key.insert(Member::new(field, Shape::Text, Datum::Text(table)))?;
        }
        Ok(Object { name: Some(format!("{topic}.Key")), ..key }.close())
    }
}
