//! Single message transforms and their predicates (KIP-66, KIP-585).
//!
//! These are the classes and their settings. Those marked `$` need `$Key` or `$Value` after their name.
//!
//! - `Cast$`: `spec`.
//! - `ExtractField$`: `field`, `field.syntax.version`.
//! - `Flatten$`: `delimiter`.
//! - `HeaderFrom$`: `fields`, `headers`, `operation`.
//! - `HoistField$`: `field`.
//! - `InsertField$`: `topic.field`, `partition.field`, `offset.field`, `timestamp.field`, `static.field`,
//!   `static.value`.
//! - `MaskField$`: `fields`, `replacement`.
//! - `ReplaceField$`: `include`, `exclude`, `renames`.
//! - `SetSchemaMetadata$`: `schema.name`; `schema.version` is accepted but not kept.
//! - `TimestampConverter$`: `target.type`, `field`, `format`, `unix.precision`.
//! - `ValueToKey`: `fields`.
//! - `InsertHeader`: `header`, `value.literal`.
//! - `DropHeaders`: `headers`.
//! - `RegexRouter`: `regex`, `replacement`.
//! - `TimestampRouter`: `topic.format`, `timestamp.format`.
//! - `Filter`: none; it drops the records that its predicate selects.
//! - `io.debezium.transforms.ExtractNewRecordState`: `delete.tombstone.handling.mode`, `add.fields`, `add.headers`,
//!   their `.prefix`, `route.by.field`.
//! - `io.debezium.transforms.ByLogicalTableRouter`: `topic.regex`, `topic.replacement`, `key.enforce.uniqueness`,
//!   `key.field.name`, `key.field.regex`, `key.field.replacement`.
//! - `io.debezium.transforms.outbox.EventRouter`: `table.field.event.id`, `.key`, `.payload`, `.timestamp` and
//!   `.schema.version`, `table.fields.additional.placement`, `table.field.additional.missing`,
//!   `table.expand.json.payload`, `table.json.payload.null.behavior`, `table.op.invalid.behavior`, `route.by.field`,
//!   `route.topic.regex`, `route.topic.replacement`, `route.tombstone.on.empty.payload`.
//!
//! Each transform also takes `predicate` and `negate`. Date patterns are in UTC and can use the letters `yMdEHhamsSXZ`.
//! `ExtractNewRecordState` ignores `delete.handling.mode` and `drop.tombstones`, as Debezium does since 3.2. The outbox
//! router does not keep a schema's version. It takes any 64-bit column as a timestamp, where Debezium needs one of its
//! own time types.

mod cast;
mod debezium;
mod expansion;
mod fields;
mod headers;
mod object;
mod outbox;
mod predicate;
mod routing;
mod structure;
mod table_router;
mod timestamp;

use std::fmt;
use std::sync::Arc;

use trial_node::Offset;
use trial_sorted::Sort;

pub use self::outbox::{OutboxColumns, Placement};
use self::predicate::Predicate;
use crate::class::{is_qualified, misspelled, simple_name};
use crate::{ConnectError, Data, Record, Settings};

/// The most transforms or predicates of one connector.
const MAX_ALIASES: usize = 100;

/// A configured transform. It gets a sink record's offset, and returns false to drop the record.
type Apply = Arc<dyn Fn(&mut Record, Option<Offset>) -> Result<bool, ConnectError> + Send + Sync>;

/// Reads a transform's settings.
type Reader = fn(&mut Settings<'_>, Side) -> Apply;

/// The part of a record that a transform changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Key,
    Value,
}

impl Side {
    fn of(self, record: &mut Record) -> &mut Data {
        match self {
            Side::Key => &mut record.key,
            Side::Value => &mut record.value,
        }
    }

    /// Makes a transform that replaces this part, unless it is null.
    fn replacing(self, change: impl Fn(Data) -> Result<Data, ConnectError> + Send + Sync + 'static) -> Apply {
        Arc::new(move |record, _| {
            let data = self.of(record);
            if !data.is_null() {
                *data = change(std::mem::take(data))?;
            }
            Ok(true)
        })
    }
}

/// Lists Kafka's classes. Those before the semicolon exist for keys and for values.
macro_rules! kafka_classes {
    ($($sided:literal => $read_sided:path),*; $($whole:literal => $read_whole:path),*) => {
        &[
            $((concat!("org.apache.kafka.connect.transforms.", $sided, "$Key"), $read_sided as Reader),)*
            $((concat!("org.apache.kafka.connect.transforms.", $sided, "$Value"), $read_sided as Reader),)*
            $((concat!("org.apache.kafka.connect.transforms.", $whole), $read_whole as Reader),)*
        ]
    };
}

/// Trial has all of Kafka's transforms and predicates, so a real worker would lack any other class here too.
const KAFKA_PACKAGE: &str = "org.apache.kafka.connect.transforms.";

const KAFKA: &[(&str, Reader)] = kafka_classes!(
    "Cast" => cast::cast,
    "ExtractField" => structure::extract_field,
    "Flatten" => structure::flatten,
    "HeaderFrom" => headers::header_from,
    "HoistField" => structure::hoist_field,
    "InsertField" => fields::insert_field,
    "MaskField" => fields::mask_field,
    "ReplaceField" => fields::replace_field,
    "SetSchemaMetadata" => structure::set_schema_metadata,
    "TimestampConverter" => timestamp::timestamp_converter;
    "DropHeaders" => headers::drop_headers,
    "Filter" => routing::filter,
    "InsertHeader" => headers::insert_header,
    "RegexRouter" => routing::regex_router,
    "TimestampRouter" => routing::timestamp_router,
    "ValueToKey" => structure::value_to_key
);

const DEBEZIUM: &[(&str, Reader)] = &[
    ("io.debezium.transforms.ByLogicalTableRouter", table_router::by_logical_table_router),
    ("io.debezium.transforms.ExtractNewRecordState", debezium::extract_new_record_state),
    (outbox::CLASS, outbox::event_router),
];

/// The transforms of a connector, in order.
#[derive(Clone, Debug, Default)]
pub struct Transforms(Vec<Step>);

#[derive(Clone)]
struct Step {
    class: &'static str,
    apply: Apply,
    /// The predicate, and the result for which the transform applies.
    condition: Option<(Predicate, bool)>,
    /// True if an earlier transform is missing, so that the record may lack what this one needs.
    is_after_gap: bool,
    /// The field whose value decides the topic.
    routing_field: Option<String>,
    outbox: Option<OutboxColumns>,
}

impl fmt::Debug for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.class)
    }
}

impl Transforms {
    /// Lists the classes of all transforms.
    pub fn classes() -> impl Iterator<Item = &'static str> {
        KAFKA.iter().chain(DEBEZIUM).map(|(class, _)| *class)
    }

    /// Lists the classes of all predicates.
    pub fn predicate_classes() -> impl Iterator<Item = &'static str> {
        predicate::CLASSES.iter().map(|(class, _)| *class)
    }

    /// Reads `transforms` and `predicates`, with the settings below them.
    pub fn read(settings: &mut Settings<'_>) -> Transforms {
        let mut predicates = Vec::new();
        for alias in read_aliases(settings, "predicates") {
            let predicate = settings.within(&format!("predicates.{alias}."), Predicate::read);
            predicates.push((alias, predicate));
        }

        let mut steps = Vec::new();
        let mut is_after_gap = false;
        for alias in read_aliases(settings, "transforms") {
            match settings
                .within(&format!("transforms.{alias}."), |settings| read_step(settings, &predicates))
            {
                Some(step) => steps.push(Step { is_after_gap, ..step }),
                None => is_after_gap = true,
            }
        }
        Transforms(steps)
    }

    /// Lists the fields whose values decide a record's topic.
    pub fn routing_fields(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|step| step.routing_field.as_deref())
    }

    /// Returns the columns that its first outbox router reads, if it has one.
    pub fn outbox(&self) -> Option<&OutboxColumns> {
        self.0.iter().find_map(|step| step.outbox.as_ref())
    }

    /// Changes a record, which has an `offset` if a sink has read it. Returns false if the record is dropped.
    ///
    /// # Errors
    /// The class of the transform that failed, and its error. The record is then of no use.
    pub fn apply(
        &self,
        record: &mut Record,
        offset: Option<Offset>,
    ) -> Result<bool, (&'static str, ConnectError)> {
        for step in &self.0 {
            let applies =
                step.condition.as_ref().is_none_or(|(predicate, wanted)| predicate.test(record) == *wanted);
            if !applies {
                continue;
            }

            let before = step.is_after_gap.then(|| record.clone());
            match ((step.apply)(record, offset), before) {
                (Ok(true), _) => {}
                (Ok(false), _) => return Ok(false),
                (Err(_), Some(before)) => *record = before,
                (Err(error), None) => return Err((step.class, error)),
            }
        }
        Ok(true)
    }
}

fn read_aliases(settings: &mut Settings<'_>, name: &str) -> Vec<String> {
    let aliases = settings.list(name, "");
    if aliases.len() > MAX_ALIASES {
        settings.invalid(name, format!("Trial takes at most {MAX_ALIASES}"));
        return Vec::new();
    }
    if aliases.iter().enumerate().any(|(index, alias)| aliases[..index].contains(alias)) {
        settings.invalid(name, "Duplicate alias provided.");
    }
    aliases
}

fn read_step(settings: &mut Settings<'_>, predicates: &[(String, Option<Predicate>)]) -> Option<Step> {
    let (class, read) = read_class(settings, "transform", KAFKA.iter().chain(DEBEZIUM).copied())?;
    let apply = read(settings, if class.ends_with("$Key") { Side::Key } else { Side::Value });
    let outbox = (class == outbox::CLASS).then(|| OutboxColumns::read(settings));
    let routing_field = match &outbox {
        Some(columns) => Some(columns.route.clone()),
        None if class.ends_with("NewRecordState") => settings.optional("route.by.field").map(str::to_owned),
        None => None,
    };
    let step = Step { class, apply, condition: None, is_after_gap: false, routing_field, outbox };

    let is_negated = settings.flag("negate", false);
    let Some(alias) = settings.optional("predicate") else {
        if settings.optional("negate").is_some() {
            settings.error("negate", "`negate` needs a `predicate` beside it");
        }
        return Some(step);
    };

    let Some((_, predicate)) = predicates.iter().find(|(known, _)| known == alias) else {
        settings.invalid("predicate", "`predicates` does not list it");
        return None;
    };
    Some(Step { condition: Some((predicate.clone()?, !is_negated)), ..step })
}

/// Finds the class that `type` names, in full or without its package. Another vendor's class is a gap, and any
/// other unknown name is a mistake.
fn read_class<T>(
    settings: &mut Settings<'_>,
    kind: &str,
    classes: impl Iterator<Item = (&'static str, T)> + Clone,
) -> Option<(&'static str, T)> {
    let name = settings.required("type");
    let is_named = |class: &str, name: &str| class == name || simple_name(class) == name;
    let found = classes.clone().find(|(class, _)| is_named(class, name));
    if found.is_some() || name.is_empty() {
        return found;
    }

    let why = if classes.clone().any(|(class, _)| is_named(class, &format!("{name}$Value"))) {
        format!("This class is abstract and cannot be instantiated. Did you mean {name}$Key or {name}$Value?")
    } else if let Some(class) = misspelled(name, "$Value", classes.clone().map(|(class, _)| class)) {
        format!("Class {name:.200} could not be found. Did you mean {class}?")
    } else if is_qualified(name) && !name.starts_with(KAFKA_PACKAGE) {
        let skipped = if kind == "transform" { "it is" } else { "the transforms that use it are" };
        settings.gap(format!(
            "Trial has no {kind} {name}, so {skipped} skipped, as is any later transform that fails; their effect \
             on records was not judged"
        ));
        return None;
    } else {
        let known = classes.filter(|(class, _)| !class.ends_with("$Key"));
        let mut known: Vec<_> =
            known.map(|(class, _)| simple_name(class).trim_end_matches("$Value")).collect();
        known.stable_sort();
        format!("Class {name:.200} could not be found. Trial has {}", known.join(", "))
    };
    settings.invalid("type", why);
    None
}
