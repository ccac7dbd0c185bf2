//! The profiles in `~/.aws/config` and `~/.aws/credentials`.

use std::path::PathBuf;

use trial_sorted::SortedMap;
use trial_text::decode_text;

use crate::certificates::read;
use crate::login::environment::Environment;

/// A profile's settings, by lowercase name.
pub(super) type Profile = SortedMap<String, String>;

/// Reads a profile from both files; the credentials file wins. Returns `None` if neither has it.
pub(super) fn load(name: &str, environment: &Environment) -> Result<Option<Profile>, String> {
    let home = environment.get("HOME").or(environment.get("USERPROFILE")).map(PathBuf::from);
    let files = [("AWS_CONFIG_FILE", "config", true), ("AWS_SHARED_CREDENTIALS_FILE", "credentials", false)];

    let mut found: Option<Profile> = None;
    for (variable, file, is_config) in files {
        let given = environment.get(variable);
        let path = match given.map(|path| (path, path.strip_prefix("~/"))) {
            Some((path, None)) => Some(PathBuf::from(path)),
            Some((_, Some(rest))) => home.as_ref().map(|home| home.join(rest)),
            None => home.as_ref().map(|home| home.join(".aws").join(file)),
        };
        let Some(path) = path.filter(|path| path.exists()) else { continue };

        if let Some(settings) = section(&decode_text(&read(&path)?), name, is_config) {
            found.get_or_insert_default().extend(settings);
        }
    }
    Ok(found)
}

/// Reads one profile. In the config file its header is `[profile NAME]`, or `[default]`.
fn section(text: &str, name: &str, is_config: bool) -> Option<Profile> {
    let mut found: Option<Profile> = None;
    let mut is_inside = false;
    let mut is_nested = false;
    for raw in text.lines() {
        let line = raw.trim();
        if let Some((header, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            is_inside = match header.split_whitespace().collect::<Vec<_>>()[..] {
                ["profile", named] => is_config && named == name,
                [named] => named == name && (!is_config || name == "default"),
                _ => false,
            };
            is_nested = false;
            if is_inside {
                found.get_or_insert_default();
            }
            continue;
        }

        // Indented lines below a name without a value are one service's own settings.
        if !is_inside || line.starts_with(['#', ';']) || (is_nested && raw.starts_with([' ', '\t'])) {
            continue;
        }
        let Some((key, value)) = line.split_once('=') else { continue };
        let comments = [" #", " ;", "\t#", "\t;"].iter().filter_map(|mark| value.find(mark));
        let value = value[..comments.min().unwrap_or(value.len())].trim();
        is_nested = value.is_empty();
        if !is_nested {
            found.get_or_insert_default().insert(key.trim().to_ascii_lowercase(), value.to_owned());
        }
    }
    found
}
