//! Soft and hard deletion. A soft-deleted schema keeps its id, so that old records stay readable.

use trial_schema_formats::Release;
use trial_wire::http::StatusCode;

use super::call::{Call, context_named};
use super::{ApiError, Outcome, Reply, settings, write};
use crate::record::Record;
use crate::state::{State, Version};
use crate::subject::{Subject, SubjectVersion};

pub(super) fn version(call: &Call<'_>) -> Reply {
    let state = call.state;
    let subject = call.subject();
    let is_permanent = call.flag("permanent");
    let found = call.wanted()?.find(state, &subject, true);
    let (number, version) = found.ok_or_else(|| call.not_found(subject.clone(), true))?;

    let key = subject.at(number);
    if version.deleted && !is_permanent {
        return Err(ApiError::VersionSoftDeleted(key));
    }
    settings::writable(state, &Some(subject.clone()))?;
    unreferenced(state, &key, is_permanent, None)?;
    if !version.deleted && is_permanent {
        return Err(ApiError::VersionNotSoftDeleted(key));
    }

    let kept = (!is_permanent).then(|| Version { deleted: true, ..version.clone() });
    let mut records = vec![Record::Schema(key, kept)];
    if is_permanent && state.versions(&subject).count() == 1 {
        records.extend(forget_settings(state, subject));
    }
    write(records, number)
}

pub(super) fn subject(call: &Call<'_>) -> Reply {
    let state = call.state;
    let subject = call.subject();
    let is_permanent = call.flag("permanent");
    let numbers = Vec::from_iter(state.visible(&subject, is_permanent).map(|(number, _)| number));
    let Some(&last) = numbers.last() else {
        let exists = state.versions(&subject).next().is_some();
        return Err(if exists {
            ApiError::SubjectSoftDeleted(subject)
        } else {
            ApiError::SubjectNotFound(subject)
        });
    };

    settings::writable(state, &Some(subject.clone()))?;
    let leaving = call.is_since_8().then_some(&subject);
    numbers.iter().try_for_each(|number| unreferenced(state, &subject.at(*number), is_permanent, leaving))?;
    if !is_permanent {
        return write(vec![Record::DeleteSubject(subject.at(last))], numbers);
    }

    if state.visible(&subject, false).next().is_some() {
        return Err(ApiError::SubjectNotSoftDeleted(subject));
    }

    // The newest goes first, so that a write that fails halfway leaves no version without its references.
    let tombstones = numbers.iter().rev().map(|number| Record::Schema(subject.at(*number), None));
    write(tombstones.chain(forget_settings(state, subject.clone())).collect(), numbers)
}

pub(super) fn context(call: &Call<'_>) -> Reply {
    let context = context_named(call.segment("{context}").unwrap_or_default());
    if call.state.subjects().any(|subject| subject.context == context) {
        return Err(ApiError::ContextNotEmpty(context));
    }
    let records = vec![Record::DeleteContext(context)];
    Ok(Outcome { records, ..Outcome::text(StatusCode::NO_CONTENT, String::new()) })
}

/// Checks that no version needs `target`, apart from those of a subject that is `leaving` with it. In 8.3, a
/// soft-deleted one also prevents a permanent deletion.
pub(super) fn unreferenced(
    state: &State,
    target: &SubjectVersion,
    is_permanent: bool,
    leaving: Option<&Subject>,
) -> Result<(), ApiError> {
    let referring = state.referring_to(target, is_permanent && state.release > Release::V7_9);
    let ids = referring.into_iter().filter(|(subject, _)| Some(*subject) != leaving).map(|(_, id)| id);
    ids.min().map_or(Ok(()), |by| Err(ApiError::Referenced { target: target.clone(), by }))
}

/// A subject's own settings go when its last version is deleted for good.
fn forget_settings(state: &State, subject: Subject) -> impl Iterator<Item = Record> {
    let scope = Some(subject);
    let mode = state.modes.contains_key(&scope).then(|| Record::Mode(scope.clone(), None));
    let config = state.configs.contains_key(&scope).then_some(Record::Config(scope, None));
    mode.into_iter().chain(config)
}
