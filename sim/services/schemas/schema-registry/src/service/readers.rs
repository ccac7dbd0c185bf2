//! Checks that every reader can read every record, and else names the change that broke it.

use trial_node::Time;
use trial_schema_formats::{Schema, SchemaId};
use trial_serdes::{ParsedSchema, RecordPlace, SchemaEvent, Unreadable};
use trial_service_api::CauseScope;
use trial_sorted::SortedSet;
use trial_workloads::UserSchema;

use super::logs::{ClientLogs, LoggedEvent};
use super::promises::{Promise, Promises};
use super::properties::{Finding, UNREADABLE_RECORD, schemas_topic};
use super::table::RegistryTable;
use crate::Level;
use crate::subject::DEFAULT_CONTEXT;

/// The facts from which the readers are judged.
pub(super) struct Readers<'a> {
    pub table: &'a RegistryTable,
    pub promises: &'a Promises,
    pub logs: &'a ClientLogs,
    /// Returns true if the registry does not have this id at the end of the run.
    pub is_gone: &'a dyn Fn(SchemaId) -> bool,
}

/// A producer's first registration of a schema.
#[derive(Clone, Copy)]
struct Registered<'a> {
    at: Time,
    host: &'a str,
    producer: u32,
    subject: &'a str,
    id: SchemaId,
    schema: &'a UserSchema,
}

impl Registered<'_> {
    /// A registry may normalize what it stores.
    fn differs_from(&self, found: &Schema) -> bool {
        let own = self.schema.schema();
        own.canonical() != found.canonical() && own.normalized().canonical() != found.normalized().canonical()
    }
}

impl Readers<'_> {
    /// Returns one finding for each id that a consumer could not read, and each schema that it tried that with.
    pub fn findings(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        // The ids whose schemas are gone or wrong. Whatever else goes wrong with them follows from that.
        let mut broken = SortedSet::new();
        let mut reported = SortedSet::new();

        for logged in &self.logs.events {
            match &logged.event {
                SchemaEvent::Denied { place, id, reason } if (self.is_gone)(*id) && broken.insert(*id) => {
                    let what = format!("{} got no schema for the id {id} of {place}: {reason}", logged.host);
                    findings.push(self.without_schema(logged.at, what, place, *id));
                }
                SchemaEvent::Resolved { place, id, schema }
                    if self.is_other(place, *id, schema) && broken.insert(*id) =>
                {
                    let what = format!(
                        "{} got another schema for the id {id} than {place} was written with",
                        logged.host
                    );
                    findings.push(self.without_schema(logged.at, what, place, *id));
                }
                SchemaEvent::Unreadable(unreadable) => {
                    let id = unreadable.writer.as_ref().map(|(id, _)| *id);
                    let reader = unreadable.reader.as_ref().map(|reader| reader.schema().canonical());
                    if id.is_none_or(|id| !broken.contains(&id)) && reported.insert((id, reader)) {
                        findings.push(self.unreadable(logged, unreadable));
                    }
                }
                _ => {}
            }
        }
        findings
    }

    fn registrations(&self) -> impl Iterator<Item = Registered<'_>> {
        self.logs.events.iter().filter_map(|LoggedEvent { at, host, event }| match event {
            SchemaEvent::Registered { producer, subject, id, schema } => {
                Some(Registered { at: *at, host, producer: *producer, subject, id: (*id).into(), schema })
            }
            _ => None,
        })
    }

    /// Lists the registrations from which a record's producer has its id.
    fn sources(&self, place: &RecordPlace, id: SchemaId) -> impl Iterator<Item = Registered<'_>> {
        let producer = place.producer;
        self.registrations().filter(move |it| Some(it.producer) == producer && it.id == id)
    }

    /// Returns true if a record's producer meant another schema by its id.
    fn is_other(&self, place: &RecordPlace, id: SchemaId, found: &Schema) -> bool {
        self.sources(place, id).next().is_some()
            && self.sources(place, id).all(|source| source.differs_from(found))
    }

    /// Describes a record whose id the registry has lost, or given to another schema.
    fn without_schema(&self, at: Time, what: String, place: &RecordPlace, id: SchemaId) -> Finding {
        let mut finding = Finding::new(UNREADABLE_RECORD, at);
        finding.tell(at, what);

        if let Some(source) = self.sources(place, id).next() {
            let Registered { host, subject, schema, .. } = source;
            finding.tell(source.at, format!("{host} got that id for {} under {subject}", schema.name()));
            self.promises.tell_of_rivals(source.at, self.table, &mut finding);
        }
        for promise in self.versions_with(id) {
            finding.tell(promise.at, format!("the registry gave that id to {}", promise.registration.key));
        }
        finding
    }

    fn unreadable(&self, logged: &LoggedEvent, unreadable: &Unreadable) -> Finding {
        let LoggedEvent { at, host, .. } = logged;
        let Unreadable { place, writer, reader, reason } = unreadable;
        let with = reader.as_ref().map_or(String::new(), |reader| format!(" with {}", reader.name()));
        let what = format!("{host} could not read {place}{with}: {reason}");

        // One producer can have had the same id for two of its schemas.
        if let Some((id, schema)) = writer
            && self.registrations().any(|it| it.id == *id && it.differs_from(schema))
        {
            return self.without_schema(*at, what, place, *id);
        }

        let mut finding = Finding::new(UNREADABLE_RECORD, *at);
        finding.violation.causes = CauseScope::Nowhere;
        finding.tell(*at, what);
        if let Some(((id, writer), reader)) = writer.as_ref().zip(reader.as_ref()) {
            self.name_the_change(&mut finding, place, (*id, writer), reader);
        }
        finding
    }

    /// Adds the later of the writer's and the reader's version, and the reason why the registry took it.
    fn name_the_change(
        &self,
        finding: &mut Finding,
        place: &RecordPlace,
        (id, writer): (SchemaId, &Schema),
        reader: &UserSchema,
    ) {
        let own_subject = trial_registry_client::subject_of(&place.tp.topic, place.is_key);
        let written = self.versions_with(id).min_by_key(|it| it.registration.key.subject.name != own_subject);
        let Some(written) = written else {
            // Only the producer can tell what a real cluster's registry did.
            if let Some(Registered { at, host, subject, schema, .. }) =
                self.registrations().find(|it| it.id == id)
            {
                finding.tell(
                    at,
                    format!("{host} registered {} under {subject}, and got the id {id}", schema.name()),
                );
            }
            return;
        };

        let subject = &written.registration.key.subject;
        let is_readers = |it: &&Promise| {
            let has_text =
                it.content.as_ref().is_some_and(|content| content.schema == reader.schema().canonical());
            it.registration.key.subject == *subject && has_text
        };
        let Some(own) = self.promises.all().find(is_readers) else {
            finding.tell(written.at, self.registration_of(written));
            return finding.add(
                written.at,
                format!("{} is no version of {subject}, so no level protects it", reader.name()),
            );
        };

        let is_reader_newer = own.at > written.at;
        let (old, new) = if is_reader_newer { (written, own) } else { (own, written) };
        finding.tell(new.at, self.registration_of(new));

        let level = new.level;
        let is_next = new.registration.key.version.abs_diff(old.registration.key.version) <= 1;
        let old_version = old.registration.key.version;
        if let Some(gap) = gap_in(level, is_reader_newer, is_next) {
            let victim = if is_reader_newer { "record" } else { "reader" };
            finding
                .add(new.at, format!("the {victim} has version {old_version}, and the level {level} {gap}"));
            if level == self.table.compatibility {
                finding.blame(self.table.lax_level());
            }
        } else if reader.schema().can_read(writer).is_empty() {
            finding.add(
                new.at,
                format!("by the rules of {}, every level lets such a change through", writer.schema_type()),
            );
        } else {
            finding.add(
                new.at,
                format!(
                    "the level {level} forbids that, so the registry did not have version {old_version} then"
                ),
            );
            finding.violation.causes = schemas_topic();
            self.promises.tell_of_rivals(new.at, self.table, finding);
        }
    }

    fn versions_with(&self, id: SchemaId) -> impl Iterator<Item = &Promise> {
        self.promises.all().filter(move |Promise { registration, .. }| {
            SchemaId::from(registration.id.cast_unsigned()) == id
                && registration.key.subject.context == DEFAULT_CONTEXT
        })
    }

    /// Says who registered a version, as a clause.
    fn registration_of(&self, promise: &Promise) -> String {
        let key = &promise.registration.key;
        let id = promise.registration.id.cast_unsigned();
        match self.registrations().find(|it| it.id == id.into() && it.subject == key.subject.name) {
            Some(Registered { host, schema, .. }) => {
                format!("{host} registered {} as {key} (id {id})", schema.name())
            }
            None => format!("a client registered {key} (id {id})"),
        }
    }
}

/// Says what a level fails to check, as a predicate. `is_next` means that no version lies between the two.
fn gap_in(level: Level, is_reader_newer: bool, is_next: bool) -> Option<&'static str> {
    match level {
        Level::None => Some("checks nothing"),
        _ if is_reader_newer && !level.is_backward() => {
            Some("does not ask that new readers can read old records")
        }
        _ if !is_reader_newer && !level.is_forward() => {
            Some("does not ask that old readers can read new records")
        }
        _ if !is_next && !level.is_transitive() => Some("compares a new version only with the latest"),
        _ => None,
    }
}
