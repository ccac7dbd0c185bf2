//! Debezium's `ExtractNewRecordState`, which reduces a change event to its row.

use std::sync::Arc;

use trial_schema_formats::{Datum, Shape};
use trial_wire::TopicName;

use super::object::{Member, Object};
use super::{Apply, Side};
use crate::convert::java_text;
use crate::{ConnectError, Data, Header, Record, Settings};

const PURPOSE: &str = "extracting the new record state";

/// The record that the event of a deleted row becomes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Deletes {
    Drop,
    Tombstone,
    /// The old row with `__deleted`.
    Rewrite,
}

/// A field of the envelope or of its `source` that is added to the row or to the headers.
struct Addition {
    path: Vec<String>,
    name: String,
}

struct Extraction {
    deletes: Deletes,
    keeps_tombstones: bool,
    fields: Vec<Addition>,
    headers: Vec<Addition>,
    route_by: Option<String>,
}

pub(super) fn extract_new_record_state(settings: &mut Settings<'_>, _: Side) -> Apply {
    let (deletes, keeps_tombstones) = read_deletes(settings);
    let extraction = Extraction {
        deletes,
        keeps_tombstones,
        fields: read_additions(settings, "add.fields"),
        headers: read_additions(settings, "add.headers"),
        route_by: settings.optional("route.by.field").map(str::to_owned),
    };
    Arc::new(move |record, _| extraction.apply(record))
}

/// Tells a change event from a heartbeat or a schema change.
pub(super) fn is_envelope(value: &Data) -> bool {
    let shape = value.shape().map(|shape| shape.required());
    matches!(shape, Some(Shape::Record { name, .. }) if name.ends_with("Envelope"))
}

/// Returns the fate of deletions, and whether tombstones are kept.
fn read_deletes(settings: &mut Settings<'_>) -> (Deletes, bool) {
    const MODE: &str = "delete.tombstone.handling.mode";
    for old in ["delete.handling.mode", "drop.tombstones"] {
        if settings.optional(old).is_some() && settings.optional(MODE).is_none() {
            settings.caveat(old, format!("is ignored, as by Debezium since 3.2; set {MODE}"));
        }
    }

    let modes = [
        ("tombstone", (Deletes::Tombstone, false)),
        ("delete-to-tombstone", (Deletes::Tombstone, false)),
        ("drop", (Deletes::Drop, false)),
        ("rewrite", (Deletes::Rewrite, false)),
        ("rewrite-with-tombstone", (Deletes::Rewrite, true)),
    ];
    settings.choice(MODE, &modes)
}

/// Reads a list of `FIELD`, `STRUCT.FIELD` or either with `:NAME`.
fn read_additions(settings: &mut Settings<'_>, setting: &str) -> Vec<Addition> {
    let prefix = settings.text(&format!("{setting}.prefix"), "__");
    let addition = |item: &String| {
        let (path, name) = item.split_once(':').unwrap_or((item, item));
        Addition {
            path: path.split('.').map(str::to_owned).collect(),
            name: format!("{prefix}{}", name.replace('.', "_")),
        }
    };
    settings.list(setting, "").iter().map(addition).collect()
}

impl Extraction {
    fn apply(&self, record: &mut Record) -> Result<bool, ConnectError> {
        if record.value.is_null() {
            return Ok(self.keeps_tombstones);
        }
        if !is_envelope(&record.value) {
            return Ok(true);
        }

        let mut envelope = Object::open(std::mem::take(&mut record.value), PURPOSE)?;
        let mut take_row = |name| envelope.remove(name).filter(|row| row.value != Datum::Null);
        let (row, is_delete) = match (take_row("after"), take_row("before")) {
            (Some(after), _) => (after, false),
            (None, Some(before)) if self.deletes != Deletes::Drop => (before, true),
            // Also a truncation, which has no row.
            (None, _) => return Ok(false),
        };
        let mut row = Object::open(row.into_data(), PURPOSE)?;

        for addition in &self.headers {
            let value = addition.find(&envelope)?.into_data();
            record.headers.push(Header { name: addition.name.clone().into(), value });
        }
        if let Some(topic) = self.route_by.as_ref().and_then(|field| row.get(field)) {
            record.topic = TopicName(java_text(&topic.value, true).into());
        }
        if is_delete && self.deletes == Deletes::Tombstone {
            return Ok(true);
        }

        if self.deletes == Deletes::Rewrite {
            row.insert(Member::new("__deleted", Shape::Text.optional(), Datum::Text(is_delete.to_string())))?;
        }
        for addition in &self.fields {
            row.insert(addition.find(&envelope)?)?;
        }
        record.value = Object { is_optional: false, ..row }.close();
        Ok(true)
    }
}

impl Addition {
    /// Finds its value. A bare name is a field of the envelope, or else of `source`.
    fn find(&self, envelope: &Object) -> Result<Member, ConnectError> {
        let inside = |outer: &str, name: &str| {
            let outer: Data = envelope.get(outer)?.clone().into_data();
            Object::open(outer, PURPOSE).ok()?.remove(name)
        };
        let found = match &self.path[..] {
            [name] => envelope.get(name).cloned().or_else(|| inside("source", name)),
            [outer, name] => inside(outer, name),
            _ => None,
        };

        let found = found
            .ok_or_else(|| ConnectError::data(format!("Unexpected field name: {}", self.path.join("."))))?;
        Ok(Member::new(&self.name, found.field.shape.optional(), found.value))
    }
}
