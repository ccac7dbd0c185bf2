//! Registers a schema, and finds one by its text.

use std::sync::Arc;

use serde::Deserialize;
use serde_json::json;
use trial_schema_formats::{Checks, Release, Schema, SchemaType};
use trial_sorted::Sort;

use super::call::{Call, Wanted};
use super::references::Parser;
use super::schemas::Described;
use super::{ApiError, Outcome, Registration, Reply, compatibility, delete, reply, settings, write};
use crate::content::Content;
use crate::record::Record;
use crate::settings::Mode;
use crate::state::{State, Version};
use crate::subject::{GLOBAL_CONTEXT, Subject, SubjectVersion};

#[derive(Deserialize)]
pub(super) struct SchemaBody {
    /// Read apart from the content, because a wrong name makes the schema invalid and not the body.
    #[serde(rename = "schemaType")]
    schema_type: Option<String>,
    #[serde(flatten)]
    content: Content,
    id: Option<i32>,
    version: Option<i32>,
}

impl SchemaBody {
    fn is_empty(&self) -> bool {
        self.content.schema.trim().is_empty()
    }

    fn content(&self) -> Result<Content, ApiError> {
        if self.is_empty() {
            return Err(ApiError::EmptySchema);
        }
        let name = self.schema_type.as_deref().unwrap_or(SchemaType::Avro.name());
        let schema_type = SchemaType::named(name).filter(|found| found.name() == name);
        let schema_type = schema_type.ok_or_else(|| ApiError::InvalidSchemaType(name.to_owned()))?;
        Ok(Content { schema_type, ..self.content.clone() })
    }

    /// A body without a schema gives the latest version other metadata or rules.
    fn fill_from(&mut self, latest: &Content) {
        self.schema_type = Some(latest.schema_type.name().to_owned());
        self.content.schema.clone_from(&latest.schema);
        self.content.references.clone_from(&latest.references);
    }

    /// Clients write −1 for no id.
    fn id(&self) -> Option<i32> {
        self.id.filter(|id| *id >= 0)
    }

    /// Clients write 0 or −1 for the next version.
    fn version(&self) -> Option<i32> {
        self.version.filter(|version| *version > 0)
    }
}

/// A valid schema from a request, in the form in which it would be stored.
pub(super) struct Candidate {
    pub content: Content,
    pub schema: Schema,
    /// The text as it was sent, if it can be our answer to `format=serialized`.
    descriptor: Option<String>,
}

impl Candidate {
    /// Parses the schema of a body. Unless it `is_new`, it has fewer checks, and may refer to deleted versions.
    pub fn new(
        call: &Call<'_>,
        subject: &Subject,
        body: &SchemaBody,
        is_new: bool,
    ) -> Result<Candidate, ApiError> {
        let config = call.state.config(&Some(subject.clone()));
        let is_new = is_new && config.validates != Some(false);
        let normalizes = call.flag("normalize") || config.normalize == Some(true);

        let mut content = body.content()?;
        for reference in &mut content.references {
            let target = Subject::parse(&reference.subject, &subject.context);
            let wanted =
                if reference.version == -1 { Wanted::Latest } else { Wanted::Number(reference.version) };
            let found = wanted.find(call.state, &target, !is_new);
            (reference.version, _) =
                found.ok_or_else(|| ApiError::MissingReference(target.at(reference.version)))?;
        }

        let release = call.state.release;
        let checks = Checks { release, is_strict: is_new && (normalizes || release > Release::V7_9) };
        let mut schema = Parser::new(call.state).content(checks, &subject.context, &content)?;
        let is_descriptor =
            content.schema_type == SchemaType::Protobuf && schema.serialized() == content.schema;
        let descriptor = is_descriptor.then(|| content.schema.clone());

        if normalizes {
            schema = schema.normalized();
            content.references.stable_sort();
            content.references.dedup();
        }
        schema.canonical().clone_into(&mut content.schema);
        Ok(Candidate { content, schema, descriptor })
    }

    /// Returns true if it could be `stored` in one of the other forms that the registry serves.
    fn may_restate(&self, stored: &Content) -> bool {
        let may_serialize = self.descriptor.is_some() && self.content.references == stored.references;
        (may_serialize && self.content.agrees_with(stored)) || self.content.may_inline(stored)
    }

    fn restates(&self, stored: &Schema) -> bool {
        self.descriptor.as_deref() == Some(stored.serialized()) || self.schema.inlines(stored)
    }

    /// Finds the newest of a subject's `versions` that a client means by it.
    fn find<'a>(
        &self,
        state: &State,
        subject: &Subject,
        versions: impl DoubleEndedIterator<Item = (i32, &'a Version)>,
    ) -> Option<(i32, &'a Version)> {
        let mut similar = Vec::new();
        for (number, version) in versions.rev() {
            if self.content.means(&version.content) {
                return Some((number, version));
            }
            similar.extend(self.may_restate(&version.content).then_some((number, version)));
        }

        let mut parser = Parser::new(state);
        similar.into_iter().find(|(number, _)| {
            parser.version(subject.at(*number)).is_ok_and(|stored| self.restates(&stored))
        })
    }
}

/// `POST /subjects/{subject}`.
pub(super) fn look_up(call: &Call<'_>) -> Reply {
    let named = call.subject();
    let with_deleted = call.flag("deleted");
    let body: SchemaBody = call.body()?;

    for subject in call.in_each_context(&named) {
        let candidate = match Candidate::new(call, &subject, &body, false) {
            Ok(candidate) => candidate,
            Err(ApiError::EmptySchema) => break,
            Err(invalid) if subject == named => return Err(invalid),
            Err(_) => continue,
        };
        let versions = call.state.visible(&subject, with_deleted);
        if let Some((number, version)) = candidate.find(call.state, &subject, versions) {
            return reply(Described::version(call, subject.at(number), version)?);
        }
    }

    let has_versions = call.state.visible(&named, with_deleted).next().is_some();
    Err(if has_versions { ApiError::SchemaNotFound(None) } else { ApiError::SubjectNotFound(named) })
}

/// Answers a registration if the subject already has the schema.
pub(super) fn again(call: &Call<'_>) -> Option<Outcome> {
    let subject = call.subject();
    let body: SchemaBody = call.body().ok()?;
    let candidate = Candidate::new(call, &subject, &body, false).ok()?;

    let (number, version) = existing(call.state, &subject, &body, &candidate)?;
    acknowledge(call, Vec::new(), subject.at(number), version).ok()
}

/// `POST /subjects/{subject}/versions`.
pub(super) fn register(call: &Call<'_>) -> Reply {
    let state = call.state;
    let subject = call.subject();
    if subject.name.is_empty() || subject.context == GLOBAL_CONTEXT || !subject.is_valid() {
        return Err(ApiError::InvalidSubject(subject.to_string()));
    }

    let mut body: SchemaBody = call.body()?;
    let latest = state.visible(&subject, false).next_back().map(|(_, latest)| &latest.content);
    if let Some(latest) = latest.filter(|_| body.is_empty() && body.id().is_none()) {
        body.fill_from(latest);
    }
    let candidate = Candidate::new(call, &subject, &body, false)?;
    if let Some((number, version)) = existing(state, &subject, &body, &candidate) {
        return acknowledge(call, Vec::new(), subject.at(number), version);
    }

    let is_import = is_import(state, &subject, &body)?;
    let Candidate { mut content, schema, .. } =
        if is_import { candidate } else { Candidate::new(call, &subject, &body, true)? };
    if !is_import {
        let conflicts = compatibility::conflicts(state, &subject, &schema)?;
        if !conflicts.is_empty() {
            return Err(ApiError::Incompatible {
                level: compatibility::level(state, &subject),
                subject,
                conflicts,
            });
        }
        if let Some(latest) = latest {
            content.metadata = content.metadata.or_else(|| latest.metadata.clone());
            content.rule_set = content.rule_set.or_else(|| latest.rule_set.clone());
        }
    }

    let key = subject.at(version_number(state, &subject, body.version(), is_import)?);
    let id = id(state, &subject.context, body.id(), &content)?;
    let version = Version { id, deleted: false, guid: content.guid(), content: Arc::new(content) };
    acknowledge(call, records(state, &key, &version), key, &version)
}

fn existing<'a>(
    state: &'a State,
    subject: &Subject,
    body: &SchemaBody,
    candidate: &Candidate,
) -> Option<(i32, &'a Version)> {
    let versions = state.visible(subject, false).filter(|(number, version)| {
        body.id().is_none_or(|id| id == version.id) && body.version().is_none_or(|wanted| wanted == *number)
    });
    candidate.find(state, subject, versions)
}

fn is_import(state: &State, subject: &Subject, body: &SchemaBody) -> Result<bool, ApiError> {
    let mode = settings::writable(state, &Some(subject.clone()))?;
    match (matches!(mode, Mode::Import | Mode::Forward), body.id()) {
        (true, None) => Err(ApiError::Importing(subject.clone())),
        (false, Some(_)) => Err(ApiError::NotImporting(subject.clone())),
        (is_import, _) => Ok(is_import),
    }
}

/// The numbers of soft-deleted versions are not used again.
fn version_number(
    state: &State,
    subject: &Subject,
    given: Option<i32>,
    is_import: bool,
) -> Result<i32, ApiError> {
    if let Some(given) = given.filter(|_| is_import) {
        return Ok(given);
    }
    let last = state.versions(subject).next_back().map_or(0, |(number, _)| number);
    let next = last.checked_add(1).ok_or(ApiError::Exhausted("version"))?;
    match given {
        Some(given) if given != next => Err(ApiError::NotNextVersion { given, next }),
        _ => Ok(next),
    }
}

fn id(state: &State, context: &str, given: Option<i32>, content: &Content) -> Result<i32, ApiError> {
    let is_same = |version: &Version| *version.content == *content;
    match given {
        Some(id) if state.with_id(context, id).is_none_or(is_same) => Ok(id),
        Some(id) => Err(ApiError::IdTaken(id)),
        None => {
            let shared = state.with_guid(context, content.guid()).find(|version| is_same(version));
            shared
                .map(|version| version.id)
                .or(state.highest_id(context).checked_add(1))
                .ok_or(ApiError::Exhausted("id"))
        }
    }
}

fn records(state: &State, key: &SubjectVersion, new: &Version) -> Vec<Record> {
    let SubjectVersion { subject, version } = key;
    let mut records = Vec::new();
    if !state.contexts.contains(&subject.context) {
        records.push(Record::Context(subject.context.clone()));
    }

    records.push(Record::Schema(key.clone(), Some(new.clone())));

    // A schema that comes back replaces its soft-deleted versions. They go last, so that its id is always known.
    let replaced =
        state.versions(subject).filter(|(number, old)| old.deleted && old.id == new.id && number < version);
    let may_go = |old: &SubjectVersion| {
        state.release == Release::V7_9 || delete::unreferenced(state, old, true, None).is_ok()
    };
    records.extend(
        replaced.map(|(number, _)| subject.at(number)).filter(may_go).map(|old| Record::Schema(old, None)),
    );
    records
}

fn acknowledge(call: &Call<'_>, records: Vec<Record>, key: SubjectVersion, version: &Version) -> Reply {
    // 7.9 repeats only a schema that it may have changed.
    let has_extras = version.content.metadata.is_some() || version.content.rule_set.is_some();
    let outcome = match call.is_since_8() || (has_extras && !records.is_empty()) {
        true => write(records, Described::version(call, key.clone(), version)?)?,
        false => write(records, json!({ "id": version.id }))?,
    };
    Ok(Outcome { registered: Some(Registration { key, id: version.id, guid: version.guid }), ..outcome })
}
