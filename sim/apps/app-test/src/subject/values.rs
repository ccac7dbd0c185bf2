//! Checks the settings of an application that can be judged one by one.

use trial_scenarios::{AppEntry, AppInput, Mistake};

use super::{ReadText, inputs, records};
use crate::{HttpTarget, SPEED_MAX};

/// Lists the numbers, the URL and the files that a test would refuse, each with its key.
pub fn wrong_values(app: &AppEntry, read: ReadText<'_>) -> Vec<Mistake> {
    let mut wrong = wrong_numbers(app);
    if let Some(Err(what)) = app.http.as_ref().map(|text| HttpTarget::parse(text, &app.headers)) {
        wrong.push(("http", what).into());
    }

    let mut described = app.tables.clone();
    described.extend(app.streams.iter().map(|it| app.completed(it)));
    if app.streams.is_empty() {
        described.push(app.completed(&AppInput::default()));
    }
    for it in described {
        if let Some(Err(obstacle)) = it.input.map(|file| records::read(&file, read, &|_| {})) {
            wrong.push(("input", obstacle.what).into());
        }
        for (key, file, message) in [("schema", it.schema, it.message), ("key_schema", it.key_schema, None)] {
            if let Some(Err(obstacle)) = file.map(|file| inputs::schema(key, &file, message.as_deref(), read))
            {
                wrong.push((key, obstacle.what).into());
            }
        }
    }
    wrong
}

pub(super) fn wrong_numbers(app: &AppEntry) -> Vec<Mistake> {
    let mut wrong = Vec::new();
    let mut add =
        |key: &str, rule: String| wrong.push(Mistake::from((key, format!("app: `{key}` must be {rule}"))));

    if app.hosts() > AppEntry::INSTANCES_MAX {
        add("instances", format!("from 1 to {}, in all [[app]] together", AppEntry::INSTANCES_MAX));
    }
    if app.speed.is_some_and(|speed| !(1..=SPEED_MAX).contains(&speed)) {
        add("speed", format!("from 1 to {SPEED_MAX}"));
    }
    if app.jobs == Some(0) {
        add("jobs", "at least 1".to_owned());
    }
    wrong
}
