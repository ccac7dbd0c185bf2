//! Decides whether one Protobuf schema reads another, by the rules of Confluent's registry.
//!
//! Messages are paired by name and fields by number. Enums may change freely. A field that enters or leaves a oneof, or
//! whose oneof is renamed, counts as removed and added, so its type is not compared.

use std::collections::VecDeque;

use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor, OneofDescriptor, Syntax};
use trial_sorted::{SortedMap, SortedSet};

use super::ProtobufSchema;
use crate::Incompatibility;
use crate::comparison::{Effort, MAX_PROBLEMS, TooComplex};

/// A rule for Protobuf that two schemas break.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ProtobufProblem {
    #[error("the reader's package is `{reader}`, and the writer's is `{writer}`")]
    PackageChanged { reader: String, writer: String },
    #[error("the reader lacks this message")]
    MessageRemoved,
    #[error("the reader's `{reader}` cannot read the writer's `{writer}`")]
    KindChanged { reader: String, writer: String },
    #[error("the reader's `{reader}` is encoded differently from the writer's `{writer}`")]
    EncodingChanged { reader: String, writer: String },
    #[error("the reader expects the message `{reader}`, but the writer has `{writer}`")]
    MessageTypeChanged { reader: String, writer: String },
    #[error("this number is `{reader}` for the reader, and `{writer}` for the writer")]
    LabelChanged { reader: &'static str, writer: &'static str },
    #[error("the reader requires this field, and the writer lacks it")]
    RequiredFieldAdded,
    #[error("the writer requires this field, and the reader lacks it")]
    RequiredFieldRemoved,
    #[error("the reader's oneof `{oneof}` lacks this member of the writer's")]
    OneofFieldRemoved { oneof: String },
    #[error("the reader's oneof holds several fields that the writer can set together")]
    FieldsMovedToOneof,
    #[error("the reader's oneof gains a field that the writer can set together with its other members")]
    FieldMovedToExistingOneof,
}

impl ProtobufProblem {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            Self::PackageChanged { .. } => "PACKAGE_CHANGED",
            Self::MessageRemoved => "MESSAGE_REMOVED",
            Self::KindChanged { .. } => "FIELD_KIND_CHANGED",
            Self::EncodingChanged { .. } => "FIELD_SCALAR_KIND_CHANGED",
            Self::MessageTypeChanged { .. } => "FIELD_NAMED_TYPE_CHANGED",
            Self::LabelChanged { .. } => "FIELD_NUMERIC_LABEL_CHANGED",
            Self::RequiredFieldAdded => "REQUIRED_FIELD_ADDED",
            Self::RequiredFieldRemoved => "REQUIRED_FIELD_REMOVED",
            Self::OneofFieldRemoved { .. } => "ONEOF_FIELD_REMOVED",
            Self::FieldsMovedToOneof => "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
            Self::FieldMovedToExistingOneof => "FIELD_MOVED_TO_EXISTING_ONEOF",
        }
    }
}

impl ProtobufSchema {
    pub fn can_read(&self, writer: &ProtobufSchema) -> Result<Vec<Incompatibility>, TooComplex> {
        let (ours, theirs) = (&self.linked, &writer.linked);
        let mut pairing = Pairing::default();
        if ours.package_name() != theirs.package_name() {
            let (reader, writer) = (ours.package_name().to_owned(), theirs.package_name().to_owned());
            pairing.fail(String::new(), ProtobufProblem::PackageChanged { reader, writer });
        }
        pairing.pair_by_name(ours.messages(), theirs.messages());

        let mut effort = Effort::default();
        while let Some((ours, theirs)) = pairing.waiting.pop_front() {
            effort.spend(1 + ours.fields().len() + theirs.fields().len())?;
            pairing.messages(&ours, &theirs);
        }
        Ok(pairing.found)
    }
}

/// The pairs of a reader's and a writer's message that must agree.
#[derive(Default)]
struct Pairing {
    waiting: VecDeque<(MessageDescriptor, MessageDescriptor)>,
    seen: SortedSet<(String, String)>,
    found: Vec<Incompatibility>,
}

impl Pairing {
    fn pair_by_name(
        &mut self,
        ours: impl Iterator<Item = MessageDescriptor>,
        theirs: impl Iterator<Item = MessageDescriptor>,
    ) {
        let ours: SortedMap<_, _> = ours.map(|message| (message.name().to_owned(), message)).collect();
        for written in theirs.filter(|message| !message.is_map_entry()) {
            match ours.get(written.name()) {
                Some(message) => self.pair(message.clone(), written),
                None => self.fail(local_name(&written).to_owned(), ProtobufProblem::MessageRemoved),
            }
        }
    }

    fn pair(&mut self, ours: MessageDescriptor, theirs: MessageDescriptor) {
        if self.seen.insert((ours.full_name().to_owned(), theirs.full_name().to_owned())) {
            self.waiting.push_back((ours, theirs));
        }
    }

    fn messages(&mut self, ours: &MessageDescriptor, theirs: &MessageDescriptor) {
        let path = |name: &str| format!("{}.{name}", local_name(ours));
        let is_required = |field: &FieldDescriptor| field.cardinality() == Cardinality::Required;

        for field in ours.fields() {
            let problem = match counterpart(&field, theirs) {
                Some(written) => self.types(&field, &written).or_else(|| labels(&field, &written)),
                None => is_required(&field).then_some(ProtobufProblem::RequiredFieldAdded),
            };
            if let Some(problem) = problem {
                self.fail(path(field.name()), problem);
            }
        }
        for written in
            theirs.fields().filter(|field| is_required(field) && ours.get_field(field.number()).is_none())
        {
            self.fail(path(written.name()), ProtobufProblem::RequiredFieldRemoved);
        }

        self.oneofs(ours, theirs);
        self.pair_by_name(ours.child_messages(), theirs.child_messages());
    }

    fn oneofs(&mut self, ours: &MessageDescriptor, theirs: &MessageDescriptor) {
        let path = |name: &str| format!("{}.{name}", local_name(ours));
        let mut names = SortedSet::new();
        for oneof in ours.oneofs().filter(is_declared) {
            if let Some(problem) = newly_exclusive(&oneof, theirs) {
                self.fail(path(oneof.name()), problem);
            }
            names.insert(oneof.name().to_owned());
        }

        for oneof in theirs.oneofs().filter(|oneof| is_declared(oneof) && names.contains(oneof.name())) {
            for field in oneof.fields().filter(|field| counterpart(field, ours).is_none()) {
                self.fail(
                    path(field.name()),
                    ProtobufProblem::OneofFieldRemoved { oneof: oneof.name().to_owned() },
                );
            }
        }
    }

    fn types(&mut self, ours: &FieldDescriptor, theirs: &FieldDescriptor) -> Option<ProtobufProblem> {
        let names = || (type_name(&ours.kind()), type_name(&theirs.kind()));
        match (ours.kind(), theirs.kind()) {
            (Kind::Message(ours), Kind::Message(theirs)) if ours.is_map_entry() == theirs.is_map_entry() => {
                self.message_types(ours, theirs)
            }
            (Kind::Message(_), _) | (_, Kind::Message(_)) => {
                let (reader, writer) = names();
                Some(ProtobufProblem::KindChanged { reader, writer })
            }
            (ours, theirs) if encoding(&ours) != encoding(&theirs) => {
                let (reader, writer) = names();
                Some(ProtobufProblem::EncodingChanged { reader, writer })
            }
            _ => None,
        }
    }

    fn message_types(
        &mut self,
        ours: MessageDescriptor,
        theirs: MessageDescriptor,
    ) -> Option<ProtobufProblem> {
        if ours.is_map_entry() {
            let keys = self.types(&ours.map_entry_key_field(), &theirs.map_entry_key_field());
            return keys
                .or_else(|| self.types(&ours.map_entry_value_field(), &theirs.map_entry_value_field()));
        }

        if local_name(&ours) != local_name(&theirs) {
            let (reader, writer) = (ours.full_name().to_owned(), theirs.full_name().to_owned());
            return Some(ProtobufProblem::MessageTypeChanged { reader, writer });
        }
        self.pair(ours, theirs);
        None
    }

    fn fail(&mut self, path: String, problem: ProtobufProblem) {
        if self.found.len() < MAX_PROBLEMS {
            self.found.push(Incompatibility { path, problem: problem.into() });
        }
    }
}

/// Finds the field of `other` that has the same number, and is in the same oneof or likewise in none.
fn counterpart(field: &FieldDescriptor, other: &MessageDescriptor) -> Option<FieldDescriptor> {
    other.get_field(field.number()).filter(|found| oneof_name(found) == oneof_name(field))
}

fn oneof_name(field: &FieldDescriptor) -> Option<String> {
    field.containing_oneof().filter(is_declared).map(|oneof| oneof.name().to_owned())
}

/// Checks that a field which enters the reader's `oneof` is the only one there that the writer has.
fn newly_exclusive(oneof: &OneofDescriptor, writer: &MessageDescriptor) -> Option<ProtobufProblem> {
    let written = Vec::from_iter(oneof.fields().filter_map(|field| writer.get_field(field.number())));
    match written.iter().filter(|field| oneof_name(field).is_none()).count() {
        0 => None,
        1 => (written.len() > 1).then_some(ProtobufProblem::FieldMovedToExistingOneof),
        _ => Some(ProtobufProblem::FieldsMovedToOneof),
    }
}

/// Tells a written `oneof` from one that stands for `optional` in proto3.
fn is_declared(oneof: &OneofDescriptor) -> bool {
    !oneof.is_synthetic()
}

/// Compares the labels of numbers, which are packed when repeated. Only labels that are written out count.
fn labels(ours: &FieldDescriptor, theirs: &FieldDescriptor) -> Option<ProtobufProblem> {
    let (reader, writer) = (label(ours)?, label(theirs)?);
    let is_number = !matches!(ours.kind(), Kind::String | Kind::Bytes | Kind::Message(_));
    (is_number && reader != writer).then_some(ProtobufProblem::LabelChanged { reader, writer })
}

fn label(field: &FieldDescriptor) -> Option<&'static str> {
    match (field.cardinality(), field.containing_oneof()) {
        (Cardinality::Repeated, _) => Some("repeated"),
        (Cardinality::Required, _) => Some("required"),
        (Cardinality::Optional, Some(oneof)) => oneof.is_synthetic().then_some("optional"),
        (Cardinality::Optional, None) => {
            (field.parent_file().syntax() == Syntax::Proto2).then_some("optional")
        }
    }
}

/// Returns one type for all scalars that can read each other.
fn encoding(kind: &Kind) -> Kind {
    match kind {
        Kind::Int32 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => Kind::Int64,
        Kind::Sint32 => Kind::Sint64,
        Kind::Sfixed32 => Kind::Fixed32,
        Kind::Sfixed64 => Kind::Fixed64,
        Kind::String => Kind::Bytes,
        other => other.clone(),
    }
}

fn type_name(kind: &Kind) -> String {
    match kind {
        Kind::Message(message) if message.is_map_entry() => "map".to_owned(),
        // The library prints kinds as a .proto file names them.
        other => format!("{other:?}"),
    }
}

/// Returns the name without the package.
fn local_name(message: &MessageDescriptor) -> &str {
    message.full_name()[message.package_name().len()..].trim_start_matches('.')
}
