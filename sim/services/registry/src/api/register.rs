//! Registers a schema, and finds one by its text.

use std::sync::Arc;

use serde::Deserialize;
use trial_formats::Schema;
use trial_sorted::Sort;

use super::call::{Call, Wanted};
use super::references::Parser;
use super::schemas::Described;
use super::{ApiError, Outcome, Registration, Reply, compatibility, reply, settings, write};
use crate::content::Content;
use crate::record::Record;
use crate::settings::Mode;
use crate::state::{State, Version};
use crate::subject::{Subject, SubjectVersion};

#[derive(Deserialize)]
pub(super) struct SchemaBody {
    #[serde(flatten)]
    pub content: Content,
    id: Option<i32>,
    version: Option<i32>,
}

impl SchemaBody {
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
}

impl Candidate {
    pub fn new(
        call: &Call<'_>,
        subject: &Subject,
        mut content: Content,
        with_deleted: bool,
    ) -> Result<Candidate, ApiError> {
        if content.schema.trim().is_empty() {
            return Err(ApiError::EmptySchema);
        }
        for reference in &mut content.references {
            let target = Subject::parse(&reference.subject, &subject.context);
            let wanted =
                if reference.version == -1 { Wanted::Latest } else { Wanted::Number(reference.version) };
            let found = wanted.find(call.state, &target, with_deleted);
            (reference.version, _) =
                found.ok_or_else(|| ApiError::MissingReference(target.at(reference.version)))?;
        }

        let mut schema = Parser::new(call.state).content(&subject.context, &content)?;
        if call.flag("normalize") || call.state.config(&Some(subject.clone())).normalize == Some(true) {
            schema = schema.normalized();
            content.references.stable_sort();
            content.references.dedup();
        }
        schema.canonical().clone_into(&mut content.schema);
        Ok(Candidate { content, schema })
    }

    /// Finds the newest of a subject's `versions` that a client means by it.
    fn find<'a>(
        &self,
        state: &State,
        subject: &Subject,
        versions: impl DoubleEndedIterator<Item = (i32, &'a Version)>,
    ) -> Option<(i32, &'a Version)> {
        let mut referring = Vec::new();
        for (number, version) in versions.rev() {
            if self.content.means(&version.content) {
                return Some((number, version));
            }
            referring.extend(self.content.may_inline(&version.content).then_some((number, version)));
        }

        let mut parser = Parser::new(state);
        referring.into_iter().find(|(number, _)| {
            parser.version(subject.at(*number)).is_ok_and(|stored| self.schema.inlines(&stored))
        })
    }
}

/// `POST /subjects/{subject}`.
pub(super) fn look_up(call: &Call<'_>) -> Reply {
    let named = call.subject();
    let with_deleted = call.flag("deleted");
    let body: SchemaBody = call.body()?;

    for subject in call.in_each_context(&named) {
        let candidate = match Candidate::new(call, &subject, body.content.clone(), true) {
            Ok(candidate) => candidate,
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
    let candidate = Candidate::new(call, &subject, body.content.clone(), false).ok()?;

    let (number, version) = existing(call.state, &subject, &body, &candidate)?;
    acknowledge(call, Vec::new(), subject.at(number), version).ok()
}

/// `POST /subjects/{subject}/versions`.
pub(super) fn register(call: &Call<'_>) -> Reply {
    let state = call.state;
    let subject = call.subject();
    if subject.name.is_empty() || subject.to_string().contains(char::is_control) {
        return Err(ApiError::InvalidSubject(subject.to_string()));
    }
    let body: SchemaBody = call.body()?;
    let candidate = Candidate::new(call, &subject, body.content.clone(), false)?;
    if let Some((number, version)) = existing(state, &subject, &body, &candidate) {
        return acknowledge(call, Vec::new(), subject.at(number), version);
    }

    let Candidate { mut content, schema } = candidate;
    let is_import = is_import(state, &subject, &body)?;
    if !is_import {
        let conflicts = compatibility::conflicts(state, &subject, &schema)?;
        if !conflicts.is_empty() {
            return Err(ApiError::Incompatible {
                level: compatibility::level(state, &subject),
                subject,
                conflicts,
            });
        }
        if let Some((_, latest)) = state.visible(&subject, false).next_back() {
            content.metadata = content.metadata.or_else(|| latest.content.metadata.clone());
            content.rule_set = content.rule_set.or_else(|| latest.content.rule_set.clone());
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
    match (settings::writable(state, &Some(subject.clone()))? == Mode::Import, body.id()) {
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
    records.extend(replaced.map(|(number, _)| Record::Schema(subject.at(number), None)));
    records
}

fn acknowledge(call: &Call<'_>, records: Vec<Record>, key: SubjectVersion, version: &Version) -> Reply {
    let outcome = write(records, Described::version(call, key.clone(), version)?)?;
    Ok(Outcome { registered: Some(Registration { key, id: version.id, guid: version.guid }), ..outcome })
}
