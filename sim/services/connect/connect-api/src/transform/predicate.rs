//! The conditions under which a transform applies.

use crate::{Record, Settings, WholePattern};

type Reader = fn(&mut Settings<'_>) -> Option<Predicate>;

pub(super) const CLASSES: [(&str, Reader); 3] = [
    ("org.apache.kafka.connect.transforms.predicates.HasHeaderKey", |settings| {
        Some(Predicate::HasHeader(settings.required("name").to_owned()))
    }),
    ("org.apache.kafka.connect.transforms.predicates.RecordIsTombstone", |_| Some(Predicate::IsTombstone)),
    ("org.apache.kafka.connect.transforms.predicates.TopicNameMatches", |settings| {
        settings.required("pattern");
        settings.pattern("pattern").map(Predicate::TopicMatches)
    }),
];

/// A question about a record.
#[derive(Clone, Debug)]
pub(super) enum Predicate {
    HasHeader(String),
    IsTombstone,
    TopicMatches(WholePattern),
}

impl Predicate {
    pub fn read(settings: &mut Settings<'_>) -> Option<Predicate> {
        let (_, read) = super::read_class(settings, "predicate", CLASSES.into_iter())?;
        read(settings)
    }

    pub fn test(&self, record: &Record) -> bool {
        match self {
            Predicate::HasHeader(name) => record.headers.iter().any(|header| header.name == name.as_bytes()),
            Predicate::IsTombstone => record.value.is_null(),
            Predicate::TopicMatches(pattern) => pattern.matches(&record.topic),
        }
    }
}
