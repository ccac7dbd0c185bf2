//! The reads below `/subjects`.

use trial_sorted::SortedSet;

use super::call::{ANY_CONTEXT, Call};
use super::schemas::Described;
use super::{ApiError, Reply, reply};
use crate::state::Version;
use crate::subject::{Subject, SubjectVersion};

pub(super) fn list(call: &Call<'_>) -> Reply {
    let is_listed =
        |subject: &&Subject| is_selected(call, call.state.visible(subject, false).next().is_none());
    reply(call.page(call.subjects_with_prefix(ANY_CONTEXT).filter(is_listed)))
}

pub(super) fn versions(call: &Call<'_>) -> Reply {
    let subject = call.subject();
    if call.state.visible(&subject, call.flag("deleted") || call.flag("deletedOnly")).next().is_none() {
        return Err(ApiError::SubjectNotFound(subject));
    }
    if call.is_since_8() && call.flag("deletedAsNegative") {
        let signed =
            call.state.versions(&subject).map(|(number, it)| if it.deleted { -number } else { number });
        return reply(call.page(signed));
    }

    let versions = call.state.versions(&subject).filter(|(_, version)| is_selected(call, version.deleted));
    reply(call.page(versions.map(|(number, _)| number)))
}

pub(super) fn version(call: &Call<'_>) -> Reply {
    let (key, version) = find(call, call.flag("deleted"))?;
    reply(Described::version(call, key, version)?)
}

pub(super) fn text(call: &Call<'_>) -> Reply {
    let (key, version) = find(call, call.flag("deleted"))?;
    Ok(Described::version(call, key, version)?.into_text())
}

pub(super) fn referenced_by(call: &Call<'_>) -> Reply {
    let (key, _) = find(call, true)?;
    let referring = call.state.referring_to(&key, call.is_since_8() && call.flag("deleted"));
    reply(call.page(SortedSet::from_iter(referring.into_iter().map(|(_, id)| id))))
}

/// Finds the latest version whose metadata has each `key` with its `value`.
pub(super) fn with_metadata(call: &Call<'_>) -> Reply {
    let subject = call.subject();
    let has_all = |version: &Version| {
        let mut wanted = call.parameters("key").zip(call.parameters("value"));
        let metadata = version.content.metadata.as_ref();
        metadata.is_some_and(|metadata| wanted.all(|(key, value)| metadata["properties"][key] == value))
    };

    let versions = || call.state.visible(&subject, call.flag("deleted"));
    match versions().rfind(|(_, version)| has_all(version)) {
        Some((number, version)) => reply(Described::version(call, subject.at(number), version)?),
        None if versions().next().is_some() => Err(ApiError::SchemaNotFound(None)),
        None => Err(ApiError::SubjectNotFound(subject)),
    }
}

fn is_selected(call: &Call<'_>, is_deleted: bool) -> bool {
    if call.flag("deletedOnly") { is_deleted } else { call.flag("deleted") || !is_deleted }
}

fn find<'a>(call: &Call<'a>, with_deleted: bool) -> Result<(SubjectVersion, &'a Version), ApiError> {
    let named = call.subject();
    let wanted = call.wanted()?;
    let found = call.in_each_context(&named).into_iter().find_map(|subject| {
        let (number, version) = wanted.find(call.state, &subject, with_deleted)?;
        Some((subject.at(number), version))
    });
    found.ok_or_else(|| call.not_found(named, with_deleted))
}
