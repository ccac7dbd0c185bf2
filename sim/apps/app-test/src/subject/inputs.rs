//! Reads the records and the schemas of each input.

use std::path::Path;

use trial_scenarios::{AppEntry, AppInput, Scenario, read_schema};
use trial_workloads::{ProduceEntry, UserSchema};

use super::{ReadText, id_source, records};
use crate::input::{KEYS, producers};
use crate::{HttpTarget, IdSource, Input, InputSource, Obstacle, Route};

/// Returns [`TestPlan::inputs`](crate::TestPlan::inputs).
pub(super) fn read(
    app: &AppEntry,
    scenario: Option<&Scenario>,
    read: ReadText<'_>,
    note: &dyn Fn(&str),
) -> Result<Vec<Input>, Obstacle> {
    let http = app
        .http
        .as_ref()
        .map(|text| HttpTarget::parse(text, &app.headers))
        .transpose()
        .map_err(Obstacle::new)?;
    let requests = http.map(Route::Http).or(app.send.clone().map(Route::Command));

    let mut described =
        Vec::from_iter(app.tables.iter().map(|it| (Route::Table(it.topic.clone()), it.clone())));
    described.extend(app.streams.iter().map(|it| (Route::Stream(it.topic.clone()), app.completed(it))));
    described.extend(requests.map(|route| (route, app.completed(&AppInput::default()))));

    let input = |(route, it): (Route, AppInput)| {
        // A table has one row for each key of the generated streams.
        let count = if matches!(route, Route::Table(_)) { KEYS } else { crate::RECORDS };
        let source = match &it.input {
            Some(file) => InputSource::Given(records::read(file, read, note)?),
            None => InputSource::Generated(it.records.unwrap_or(count)),
        };

        let key_schema = it.key_schema.as_deref().map(|file| schema("--key-schema", file, None, read));
        let value_schema =
            it.schema.as_deref().map(|file| schema("--schema", file, it.message.as_deref(), read));
        let lent = producers(scenario, &it.topic).next().map(ProduceEntry::first_schemas).unwrap_or_default();
        Ok(Input {
            route,
            source,
            key_schema: key_schema.transpose()?.or(lent.key),
            value_schema: value_schema.transpose()?.or(lent.value),
            id: it.id.map_or_else(|| id_source(app), IdSource::Field),
        })
    };
    described.into_iter().map(input).collect()
}

pub(super) fn schema(
    flag: &str,
    file: &Path,
    message: Option<&str>,
    read: ReadText<'_>,
) -> Result<UserSchema, Obstacle> {
    read(file)
        .map_err(|why| format!("{} cannot be read: {why}", file.display()))
        .and_then(|text| read_schema(file, text, message))
        .map_err(|why| Obstacle::new(format!("{flag}: {why}")))
}
