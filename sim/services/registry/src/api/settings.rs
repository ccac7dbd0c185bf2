//! `/config` and `/mode`.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use trial_sorted::SortedMap;

use super::call::Call;
use super::{ApiError, Reply, delete, reply, write};
use crate::record::{ModeValue, Record};
use crate::settings::{Config, Level, Mode};
use crate::state::State;
use crate::subject::{Scope, Subject};

/// Configs that would change what is registered. Storing them without that effect would mislead.
const UNSUPPORTED: [&str; 6] = [
    "compatibilityGroup",
    "defaultMetadata",
    "overrideMetadata",
    "defaultRuleSet",
    "overrideRuleSet",
    "validateFields",
];

/// The body of `PUT /config` and of its response. The level has another name than in `GET`.
#[derive(Serialize, Deserialize)]
struct ConfigUpdate {
    #[serde(skip_serializing_if = "Option::is_none")]
    alias: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    normalize: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    compatibility: Option<String>,
    #[serde(flatten, skip_serializing)]
    others: SortedMap<String, Value>,
}

#[derive(Deserialize)]
struct ModeUpdate {
    #[serde(default)]
    mode: String,
}

/// Returns the mode, unless it forbids writes.
pub(super) fn writable(state: &State, scope: &Scope) -> Result<Mode, ApiError> {
    match state.mode(scope) {
        Mode::ReadOnly | Mode::ReadOnlyOverride => Err(ApiError::ReadOnly(scope.clone())),
        mode => Ok(mode),
    }
}

pub(super) fn config(call: &Call<'_>) -> Reply {
    match lacking(call, &call.state.configs).filter(|_| !call.flag("defaultToGlobal")) {
        Some(subject) => Err(ApiError::NoConfig(subject)),
        None => reply(call.state.config(&call.scope())),
    }
}

/// Changes the fields that the body has, and keeps the others.
pub(super) fn set_config(call: &Call<'_>) -> Reply {
    let scope = call.scope();
    let update: ConfigUpdate = call.body()?;
    let level =
        update.compatibility.clone().map(Level::try_from).transpose().map_err(ApiError::InvalidLevel)?;
    let is_set = |name: &&str| {
        update.others.get(*name).is_some_and(|value| !value.is_null() && *value != false && *value != "")
    };
    if let Some(name) = UNSUPPORTED.into_iter().find(is_set) {
        return Err(ApiError::Unsupported(name));
    }
    writable(call.state, &scope)?;

    let old = call.state.configs.get(&scope).cloned().unwrap_or_default();
    let config = Config {
        alias: update.alias.clone().or(old.alias).filter(|alias| !alias.is_empty()),
        normalize: update.normalize.or(old.normalize),
        level: level.or(old.level),
    };
    let compatibility = level.map(|level| level.to_string());
    write(vec![Record::Config(scope, Some(config))], ConfigUpdate { compatibility, ..update })
}

pub(super) fn delete_config(call: &Call<'_>) -> Reply {
    if let Some(subject) = lacking(call, &call.state.configs) {
        return Err(ApiError::SubjectNotFound(subject));
    }
    writable(call.state, &call.scope())?;
    write(vec![Record::Config(call.scope(), None)], call.state.config(&call.scope()))
}

pub(super) fn mode(call: &Call<'_>) -> Reply {
    match lacking(call, &call.state.modes).filter(|_| !call.flag("defaultToGlobal")) {
        Some(subject) => Err(ApiError::NoMode(subject)),
        None => reply(ModeValue { mode: call.state.mode(&call.scope()) }),
    }
}

pub(super) fn set_mode(call: &Call<'_>) -> Reply {
    let scope = call.scope();
    let mode = Mode::try_from(call.body::<ModeUpdate>()?.mode).map_err(ApiError::InvalidMode)?;

    let begins_import = mode == Mode::Import && call.state.mode(&scope) != Mode::Import;
    let mut records =
        if begins_import && !call.flag("force") { clear(call.state, &scope)? } else { Vec::new() };
    records.push(Record::Mode(scope, Some(mode)));
    write(records, ModeValue { mode })
}

pub(super) fn delete_mode(call: &Call<'_>) -> Reply {
    if let Some(subject) = lacking(call, &call.state.modes) {
        return Err(ApiError::SubjectNotFound(subject));
    }
    write(vec![Record::Mode(call.scope(), None)], ModeValue { mode: call.state.mode(&call.scope()) })
}

/// Returns the subject of the path if it has no setting of its own.
fn lacking<T>(call: &Call<'_>, settings: &SortedMap<Scope, T>) -> Option<Subject> {
    call.segment("{subject}")?;
    let scope = call.scope();
    if settings.contains_key(&scope) { None } else { scope }
}

/// Makes room for an import. All versions must be soft-deleted already.
fn clear(state: &State, scope: &Scope) -> Result<Vec<Record>, ApiError> {
    let mut records = Vec::new();
    for (key, version) in state.all().filter(|(key, _)| key.subject.is_within(scope)) {
        if !version.deleted {
            return Err(ApiError::NotEmpty(key.subject));
        }
        delete::unreferenced(state, &key)?;
        records.push(Record::Schema(key, None));
    }
    records.push(Record::ClearSubject(scope.clone()));
    Ok(records)
}
