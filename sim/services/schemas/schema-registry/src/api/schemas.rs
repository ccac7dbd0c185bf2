//! `/schemas` and `/contexts`, and the form in which responses give a schema.

use std::borrow::Cow;

use serde::Serialize;
use serde_json::Value;
use trial_schema_formats::{Checks, SchemaType};
use trial_sorted::SortedSet;
use trial_wire::http::StatusCode;

use super::call::Call;
use super::references::Parser;
use super::{ApiError, Outcome, Reply, reply};
use crate::content::{Guid, Reference};
use crate::state::Version;
use crate::subject::{Subject, SubjectVersion};

/// The most schemas in one response (`schema.search.max.limit`).
const LISTED_MAX: usize = 1_000;

/// A schema in a response.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Described<'a> {
    #[serde(flatten)]
    key: Option<SubjectVersion>,
    #[serde(skip_serializing_if = "Option::is_none")]
    id: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    guid: Option<Guid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_type: Option<&'static str>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    references: Vec<Reference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    metadata: Option<&'a Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rule_set: Option<&'a Value>,
    schema: Cow<'a, str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    deleted: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_id: Option<i32>,
}

impl<'a> Described<'a> {
    pub fn version(
        call: &Call<'_>,
        key: SubjectVersion,
        version: &'a Version,
    ) -> Result<Described<'a>, ApiError> {
        let schema = Described::schema(call, &key.subject.context, version)?;
        let deleted = version.deleted && call.is_since_8();
        Ok(Described { key: Some(key), id: Some(version.id), deleted, ..schema })
    }

    /// Describes only the schema. Clients without a parser for `.proto` files ask for `format=serialized`.
    fn schema(call: &Call<'_>, context: &str, version: &'a Version) -> Result<Described<'a>, ApiError> {
        let content = &*version.content;
        let parsed = || Parser::new(call.state).content(Checks::STORED, context, content);
        let schema = match call.parameter("format").map(str::to_ascii_lowercase).as_deref() {
            Some("serialized") => Cow::Owned(parsed()?.serialized().to_owned()),
            Some("resolved") => Cow::Owned(parsed()?.resolved()),
            _ => Cow::Borrowed(content.schema.as_str()),
        };

        let mut references = content.references.clone();
        if call.is_since_8() && call.parameter("referenceFormat") == Some("qualified") {
            for reference in &mut references {
                reference.subject = Subject::parse(&reference.subject, context).to_string();
            }
        }

        let names_type = call.is_since_8() || content.schema_type != SchemaType::Avro;
        Ok(Described {
            key: None,
            id: None,
            guid: call.is_since_8().then_some(version.guid),
            schema_type: names_type.then_some(content.schema_type.name()),
            references,
            metadata: content.metadata.as_ref(),
            rule_set: content.rule_set.as_ref(),
            schema,
            deleted: false,
            max_id: None,
        })
    }

    /// Responds with the text alone.
    pub fn into_text(self) -> Outcome {
        Outcome::text(StatusCode::OK, self.schema.into_owned())
    }
}

pub(super) fn contexts(call: &Call<'_>) -> Reply {
    let prefix = call.parameter("contextPrefix").unwrap_or_default();
    reply(call.page(call.state.contexts.iter().filter(|context| context.starts_with(prefix))))
}

pub(super) fn types(_: &Call<'_>) -> Reply {
    reply(SchemaType::ALL.map(SchemaType::name))
}

pub(super) fn list(call: &Call<'_>) -> Reply {
    let found = call.subjects_with_prefix("").flat_map(|subject| {
        let versions = Vec::from_iter(call.state.visible(subject, call.flag("deleted")));
        let older = if call.flag("latestOnly") { versions.len().saturating_sub(1) } else { 0 };
        versions.into_iter().skip(older).map(|(number, version)| (subject.at(number), version))
    });
    let listed = call.page(found).into_iter().take(LISTED_MAX);
    let described = listed.map(|(key, version)| Described::version(call, key, version));
    reply(described.collect::<Result<Vec<_>, _>>()?)
}

pub(super) fn by_id(call: &Call<'_>) -> Reply {
    let (context, version) = find(call)?;
    let max_id = call.flag("fetchMaxId").then(|| call.state.highest_id(&context));
    reply(Described { max_id, ..Described::schema(call, &context, version)? })
}

pub(super) fn text(call: &Call<'_>) -> Reply {
    let (context, version) = find(call)?;
    Ok(Described::schema(call, &context, version)?.into_text())
}

pub(super) fn subjects(call: &Call<'_>) -> Reply {
    reply(call.page(SortedSet::from_iter(users(call)?.into_iter().map(|key| key.subject))))
}

pub(super) fn versions(call: &Call<'_>) -> Reply {
    reply(call.page(users(call)?))
}

pub(super) fn by_guid(call: &Call<'_>) -> Reply {
    let (context, version) = with_guid(call)?[0];
    reply(Described::schema(call, context, version)?)
}

pub(super) fn ids_of_guid(call: &Call<'_>) -> Reply {
    #[derive(Serialize)]
    struct ContextId<'a> {
        context: &'a str,
        id: i32,
    }
    reply(Vec::from_iter(
        with_guid(call)?.into_iter().map(|(context, version)| ContextId { context, id: version.id }),
    ))
}

/// Lists the contexts that have the schema of the path; at least one.
fn with_guid<'a>(call: &Call<'a>) -> Result<Vec<(&'a str, &'a Version)>, ApiError> {
    let state = call.state;
    let text = call.segment("{guid}").unwrap_or_default();

    let mut found = Vec::new();
    if let Some(guid) = Guid::parse(text) {
        for context in &state.contexts {
            found.extend(state.with_guid(context, guid).map(|version| (context.as_str(), version)));
        }
    }
    if found.is_empty() { Err(ApiError::SchemaNotFound(Some(text.to_owned()))) } else { Ok(found) }
}

fn users(call: &Call<'_>) -> Result<Vec<SubjectVersion>, ApiError> {
    let (context, version) = find(call)?;
    let is_visible =
        |key: &&SubjectVersion| call.flag("deleted") || call.state.version(key).is_some_and(|it| !it.deleted);
    Ok(call.state.users(&context, version.id).filter(is_visible).cloned().collect())
}

/// Finds the id of the path, and its context. The parameter `subject` only helps to choose that.
fn find<'a>(call: &Call<'a>) -> Result<(String, &'a Version), ApiError> {
    let text = call.segment("{id}").unwrap_or_default();
    let not_found = || ApiError::SchemaNotFound(Some(text.to_owned()));
    let id = text.parse().map_err(|_| not_found())?;

    let named = Subject::parse(call.parameter("subject").unwrap_or_default(), &call.context);
    let has_id =
        |subject: &Subject| call.state.users(&subject.context, id).any(|key| key.subject == *subject);
    let Subject { context, .. } = call.in_each_context(&named).into_iter().find(has_id).unwrap_or(named);

    let version = call.state.with_id(&context, id).ok_or_else(not_found)?;
    Ok((context, version))
}
