//! Asks the registry. A question without an answer ends the attempt, and the caller executes the statement again.
//!
//! A statement registers and deletes last, so that one with a mistake leaves the registry as it was.

use trial_schema_formats::Schema;
use trial_streams_operators::{Codec, Subject};

use super::Catalog;
use super::schemas::record_name;
use super::shapes::{Inference, fits};
use crate::error::{Mistake, Result, bail, ensure};
use crate::{SchemaAnswer, SchemaRequest, Source, StoredSchema};

impl Catalog {
    /// Answers the [`SqlError::request`](crate::SqlError::request) of a statement that is about to be executed again.
    pub fn answer(&mut self, request: SchemaRequest, answer: SchemaAnswer) {
        self.answers.push((request, answer));
    }

    /// Returns the latest schema of a subject with its id, unless there is none.
    pub(super) fn latest_schema(&self, subject: &str, at: usize) -> Result<Option<(Option<u32>, Schema)>> {
        let request = SchemaRequest::Latest { subject: subject.into() };
        Ok(match self.ask(request, &format!("look up the subject `{subject}`"), at)? {
            SchemaAnswer::Found { id, schema } => Some((*id, schema.0.clone())),
            _ => None,
        })
    }

    pub(super) fn schema_by_id(&self, id: u32, subject: String, at: usize) -> Result<Schema> {
        // The commands that 0.3.0 stored have their answers without a subject.
        let stored = SchemaRequest::ById { id, subject: String::new() };
        let is_stored = self.answers.iter().any(|(asked, _)| *asked == stored);
        let request = if is_stored { stored } else { SchemaRequest::ById { id, subject } };

        match self.ask(request, &format!("look up the schema with the id {id}"), at)? {
            SchemaAnswer::Found { schema, .. } => Ok(schema.0.clone()),
            _ => bail!(at, "the registry has no schema with the id {id}"),
        }
    }

    /// Registers the schemas of a declared source, but leaves subjects that exist to the topic's producers.
    pub(super) fn register_source(&self, source: &mut Source, at: usize) -> Result<()> {
        for (codec, is_pinned) in source.codecs_mut() {
            let Some(subject) = registry_subject(codec) else { continue };
            if is_pinned || self.latest_schema(&subject.name, at)?.is_none() {
                self.register_codec(codec, at)?;
            }
        }
        Ok(())
    }

    /// Registers the schemas that a query writes with.
    pub(super) fn register_sink(&self, sink: &mut Source, at: usize) -> Result<()> {
        sink.codecs_mut().into_iter().try_for_each(|(codec, _)| self.register_codec(codec, at))
    }

    /// Chooses the schemas for an `INSERT`: the latest of each subject if the columns fit it, or else their own.
    pub(super) fn choose_writers(&self, sink: &mut Source, at: usize) -> Result<()> {
        for ((codec, is_pinned), is_key) in sink.codecs_mut().into_iter().zip([true, false]) {
            let Some(own) = registry_subject(codec).filter(|_| !is_pinned) else { continue };
            let latest = self.latest_schema(&own.name, at)?;
            if let Some(subject) = latest.as_ref().and_then(|(id, schema)| fitting(codec, own, schema, *id)) {
                *codec = codec.clone().with_subject(subject);
                continue;
            }
            ensure!(
                !is_key || latest.is_none(),
                at,
                "the key columns do not fit the latest schema of `{}`, and another schema would send equal keys to other partitions; declare the source without key columns",
                own.name
            );
        }
        Ok(())
    }

    /// Registers the schemas of an `INSERT` that have no id yet.
    pub(super) fn register_writers(&self, sink: &mut Source, at: usize) -> Result<()> {
        let mut new = sink
            .codecs_mut()
            .into_iter()
            .filter(|(codec, _)| codec.subject().is_some_and(|it| it.id.is_none()));
        new.try_for_each(|(codec, _)| self.register_codec(codec, at))
    }

    pub(super) fn delete_subjects(&self, source: &Source, at: usize) -> Result<()> {
        for Subject { name, .. } in
            [&source.key_codec, &source.value_codec].into_iter().filter_map(registry_subject)
        {
            self.ask(
                SchemaRequest::Delete { subject: name.clone() },
                &format!("delete the subject `{name}`"),
                at,
            )?;
        }
        Ok(())
    }

    fn register_codec(&self, codec: &mut Codec, at: usize) -> Result<()> {
        let Some(mut subject) = registry_subject(codec).filter(|_| !self.is_explaining).cloned() else {
            return Ok(());
        };
        // A copy would need the subjects of the references. Readers need only the id.
        if subject.id.is_some() && !subject.schema().references().is_empty() {
            return Ok(());
        }

        let action = format!("register a schema for `{}`", subject.name);
        let request = SchemaRequest::Register {
            subject: subject.name.clone(),
            schema: StoredSchema(subject.schema().clone()),
        };
        match self.ask(request, &action, at)? {
            SchemaAnswer::Registered { id } => subject.id = subject.id.or(Some(*id)),
            SchemaAnswer::Later => {}
            _ => bail!(at, "cannot {action}: the registry did not give it an id"),
        }
        *codec = codec.clone().with_subject(subject);
        Ok(())
    }

    /// Returns the answer unless it is a refusal. `action` completes "cannot ...".
    fn ask(&self, request: SchemaRequest, action: &str, at: usize) -> Result<&SchemaAnswer> {
        let needs = "AVRO, PROTOBUF and JSON_SR need a schema registry";
        match self.answers.iter().rfind(|(asked, _)| *asked == request).map(|(_, answer)| answer) {
            None => Err(Mistake { request: Some(Box::new(request)), ..Mistake::new(at, needs.into()) }),
            Some(SchemaAnswer::NoRegistry(fix)) => bail!(at, "{needs}; {fix}"),
            Some(SchemaAnswer::Refused(why)) => bail!(at, "cannot {action}: {why}"),
            Some(answer) => Ok(answer),
        }
    }
}

impl Source {
    /// Returns the key's and the value's codec, and whether a schema id chose each.
    fn codecs_mut(&mut self) -> [(&mut Codec, bool); 2] {
        [(&mut self.key_codec, self.has_key_schema_id), (&mut self.value_codec, self.has_value_schema_id)]
    }
}

pub(super) fn registry_subject(codec: &Codec) -> Option<&Subject> {
    codec.subject().filter(|_| codec.format().uses_registry())
}

/// Describes a schema for writing, if it has a place for all that the codec writes.
fn fitting(codec: &Codec, own: &Subject, schema: &Schema, id: Option<u32>) -> Option<Subject> {
    let format = codec.format();
    if format.schema_type() != Some(schema.schema_type()) {
        return None;
    }
    let named = record_name(own).and_then(|name| Subject::new(own.name.clone(), schema, Some(name)).ok());
    let mut subject = named.or_else(|| Subject::new(own.name.clone(), schema, None).ok())?;
    subject.id = id;

    let ty = Inference { format, keeps_case: true }.type_of(subject.shape())?;
    fits(codec.written_type(), &ty).then_some(subject)
}
