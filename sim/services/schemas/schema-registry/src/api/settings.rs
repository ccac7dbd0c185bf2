//! `/config` and `/mode`.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use trial_sorted::SortedMap;

use super::call::Call;
use super::{ApiError, Reply, delete, reply, write};
use crate::record::{ModeValue, Record};
use crate::settings::{Config, Level, Mode, Policy, named};
use crate::state::State;
use crate::subject::{DEFAULT_CONTEXT, GLOBAL_CONTEXT, Scope, Subject};

/// Configs that would change what is registered. Storing them without that effect would mislead.
const UNSUPPORTED: [&str; 6] = [
    "compatibilityGroup",
    "defaultMetadata",
    "overrideMetadata",
    "defaultRuleSet",
    "overrideRuleSet",
    "validateFields",
];

/// The response to `PUT /config`. The level has another name than in `GET`.
#[derive(Serialize)]
struct Updated {
    #[serde(flatten)]
    config: Config,
    #[serde(skip_serializing_if = "Option::is_none")]
    compatibility: Option<Level>,
}

/// The body of a `PUT`.
#[derive(Deserialize)]
struct Update(Map<String, Value>);

impl Update {
    /// Returns the new value of a field: `old` if the body lacks it, and `None` for `null`.
    fn field<T: DeserializeOwned>(&self, name: &str, old: Option<T>) -> Result<Option<T>, ApiError> {
        self.0.get(name).map_or(Ok(old), |value| Option::deserialize(value).map_err(ApiError::Body))
    }

    /// Like [`Update::field`], for one whose values have names.
    fn choice<T: Copy + Into<&'static str>>(
        &self,
        name: &str,
        old: Option<T>,
        all: &[T],
    ) -> Result<Result<Option<T>, String>, ApiError> {
        let text = self.field(name, old.map(|old| old.into().to_owned()))?;
        Ok(text.map(|text| named(&text, all)).transpose())
    }
}

/// Returns the mode, unless it forbids writes.
pub(super) fn writable(state: &State, scope: &Scope) -> Result<Mode, ApiError> {
    match state.mode(scope) {
        Mode::ReadOnly | Mode::ReadOnlyOverride => Err(ApiError::ReadOnly(scope.clone())),
        mode => Ok(mode),
    }
}

pub(super) fn config(call: &Call<'_>) -> Reply {
    match lacking(call, &call.state.configs) {
        _ if call.flag("defaultToGlobal") => reply(call.state.config(&call.scope())),
        Some(subject) => Err(ApiError::NoConfig(subject)),
        None => reply(call.state.own_config(&call.scope())),
    }
}

/// Changes the fields that the body has, and keeps the others.
pub(super) fn set_config(call: &Call<'_>) -> Reply {
    let scope = valid_scope(call)?;
    let update: Update = call.body()?;
    let old = call.state.configs.get(&scope).cloned().unwrap_or_default();
    let config = Config {
        alias: update.field("alias", old.alias)?.filter(|alias| !alias.is_empty()),
        normalize: update.field("normalize", old.normalize)?,
        validates: update.field("validateNewSchemas", old.validates)?,
        level: update.choice("compatibility", old.level, &Level::ALL)?.map_err(ApiError::InvalidLevel)?,
        // Confluent's registry takes an unknown policy for none.
        policy: update
            .choice("compatibilityPolicy", old.policy, &[Policy::Strict, Policy::Lenient])?
            .unwrap_or(None),
    };
    let config = config.known_to(call.state.release);

    let is_set = |name: &&str| {
        update.0.get(*name).is_some_and(|value| !value.is_null() && *value != false && *value != "")
    };
    if let Some(name) = UNSUPPORTED.into_iter().find(is_set) {
        return Err(ApiError::Unsupported(name));
    }
    writable(call.state, &scope)?;

    let updated = Updated { compatibility: config.level, config: Config { level: None, ..config.clone() } };
    write(vec![Record::Config(scope, Some(config))], updated)
}

pub(super) fn delete_config(call: &Call<'_>) -> Reply {
    if let Some(subject) = lacking(call, &call.state.configs) {
        return Err(ApiError::SubjectNotFound(subject));
    }
    writable(call.state, &call.scope())?;
    write(vec![Record::Config(call.scope(), None)], call.state.own_config(&call.scope()))
}

pub(super) fn mode(call: &Call<'_>) -> Reply {
    let mode = if call.flag("defaultToGlobal") { Ok(call.state.mode(&call.scope())) } else { own_mode(call) };
    reply(ModeValue { mode: mode.map_err(ApiError::NoMode)? })
}

/// Sets the mode, or removes it if the body has `null`.
pub(super) fn set_mode(call: &Call<'_>) -> Reply {
    let scope = valid_scope(call)?;
    let name = call.body::<Update>()?.field("mode", Some(String::new()))?;
    let mode = name.clone().map(Mode::try_from).transpose().map_err(ApiError::InvalidMode)?;
    if mode == Some(Mode::Forward) && scope != Subject::global() {
        return Err(ApiError::InvalidMode(format!("only the context :{GLOBAL_CONTEXT}: can have FORWARD")));
    }

    let begins_import = mode == Some(Mode::Import) && call.state.mode(&scope) != Mode::Import;
    let mut records =
        if begins_import && !call.flag("force") { clear(call.state, &scope)? } else { Vec::new() };
    records.push(Record::Mode(scope, mode));
    write(records, json!({ "mode": name }))
}

/// With `recursive=true`, the subjects of a context lose their modes too.
pub(super) fn delete_mode(call: &Call<'_>) -> Reply {
    let scope = call.scope();
    let is_recursive = call.flag("recursive");
    let response = match own_mode(call) {
        Ok(mode) => json!({ "mode": mode }),
        Err(_) if is_recursive => json!({}),
        Err(subject) => return Err(ApiError::SubjectNotFound(subject)),
    };

    let whole = scope.clone().or(Some(Subject::parse("", DEFAULT_CONTEXT)));
    let is_inside =
        |inner: &&Scope| is_recursive && **inner != scope && inner.iter().any(|it| it.is_within(&whole));
    let scopes = [&scope].into_iter().chain(call.state.modes.keys().filter(is_inside));
    write(scopes.map(|scope| Record::Mode(scope.clone(), None)).collect(), response)
}

/// Returns the mode that the scope of the path has of its own, or else its subject.
fn own_mode(call: &Call<'_>) -> Result<Mode, Subject> {
    let own = call.state.overriding_mode().or(call.state.modes.get(&call.scope()).copied());
    own.map_or_else(|| lacking(call, &call.state.modes).map_or(Ok(Mode::ReadWrite), Err), Ok)
}

fn valid_scope(call: &Call<'_>) -> Result<Scope, ApiError> {
    match call.scope() {
        Some(subject) if !subject.is_valid() => Err(ApiError::InvalidSubject(subject.to_string())),
        scope => Ok(scope),
    }
}

/// Returns the subject of the path if it has no setting of its own.
fn lacking<T>(call: &Call<'_>, settings: &SortedMap<Scope, T>) -> Option<Subject> {
    call.segment("{subject}")?;
    let scope = call.scope();
    if settings.contains_key(&scope) || scope == Subject::global() { None } else { scope }
}

/// Makes room for an import. All versions must be soft-deleted already.
fn clear(state: &State, scope: &Scope) -> Result<Vec<Record>, ApiError> {
    let inside = || state.all().filter(|(key, _)| key.subject.is_within(scope));
    if let Some((key, _)) = inside().find(|(_, version)| !version.deleted) {
        return Err(ApiError::NotEmpty(key.subject));
    }

    let mut records = Vec::new();
    for (key, _) in inside() {
        delete::unreferenced(state, &key, true, None)?;
        records.push(Record::Schema(key, None));
    }
    records.push(Record::ClearSubject(scope.clone()));
    Ok(records)
}
