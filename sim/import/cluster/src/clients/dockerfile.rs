//! Reads the variables and the command of the image that a Dockerfile builds.

use std::path::Path;

use trial_import_inputs::files;

use super::containers::{Launch, with_springs_placeholders};
use super::settings::{Setting, Settings};
use super::tree::small_text;
use crate::Place;

/// Reads the last stage. `arguments` replace the defaults of `ARG`.
pub(super) fn read(path: &Path, arguments: &[Setting]) -> Launch {
    let mut launch = Launch::default();
    let mut declared = Vec::new();
    for instruction in instructions(path) {
        match instruction.key.to_ascii_uppercase().as_str() {
            "FROM" => launch = Launch::default(),
            "ARG" => {
                let name = instruction.value.split('=').next().unwrap_or_default();
                declared.extend(assignments(&instruction));
                declared.extend(arguments.iter().filter(|it| it.key == name).cloned());
            }
            "ENV" => {
                let known = Settings::of([&declared[..], &launch.variables].concat());
                launch.variables.extend(assignments(&instruction).iter().map(|it| known.substituted(it)));
            }
            "ENTRYPOINT" => launch.entrypoint = vec![instruction],
            "CMD" => launch.command = vec![instruction],
            _ => {}
        }
    }
    launch
}

/// Lists the instructions, each with the rest of its lines.
fn instructions(path: &Path) -> Vec<Setting> {
    let mut all: Vec<Setting> = Vec::new();
    let mut goes_on = false;
    for (number, line) in (1..).zip(small_text(path).lines().map(str::trim)) {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }

        let text = with_springs_placeholders(line.trim_end_matches('\\'));
        match all.last_mut() {
            Some(last) if goes_on => last.value += &format!(" {text}"),
            _ => {
                let (key, value) = text.split_once(char::is_whitespace).unwrap_or((&text, ""));
                let place = Place::new(&files::shown(path), number);
                all.push(Setting { key: key.to_owned(), value: value.trim().to_owned(), place });
            }
        }
        goes_on = line.ends_with('\\');
    }
    all
}

/// Reads `A=1 B="2 3"`, or the older `A 1`.
fn assignments(instruction: &Setting) -> Vec<Setting> {
    let setting = |(key, value): (&str, &str)| Setting {
        key: key.to_owned(),
        value: value.trim().trim_matches(['"', '\'']).to_owned(),
        place: instruction.place.clone(),
    };
    if let Some(pair) =
        instruction.value.split_once(char::is_whitespace).filter(|(key, _)| !key.contains('='))
    {
        return vec![setting(pair)];
    }
    crate::compose::split(&instruction.value)
        .iter()
        .filter_map(|word| word.split_once('='))
        .map(setting)
        .collect()
}
