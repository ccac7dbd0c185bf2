//! Flat settings that know their file and line, whatever format they came in.
//!
//! Names match as in Spring's relaxed binding: letter case, dots, dashes and underscores do not count. So a variable
//! such as `SPRING_KAFKA_PRODUCER_ACKS` overrides a property without further code.
//!
//! Placeholders such as `${ACKS:1}` are filled from the settings, the application's container and `.env` files, but
//! never from the user's shell. A placeholder's default counts as its value unless a file gives the variable a risky
//! one.

use std::path::Path;

use trial_import_inputs::files::{self, extension};
use trial_text::yaml::{Yaml, YamlValue};
use trial_text::{folded, properties};

use crate::documents::{Document, documents};
use crate::{ImportError, Place};

/// Stands for a value that cannot be followed.
pub(super) const UNKNOWN: &str = "${?}";
/// The most placeholders that one value may need. It ends cycles too.
const LOOKUPS_MAX: u32 = 50;
/// The most settings of one YAML document, in which aliases can multiply.
const SETTINGS_MAX: usize = 20_000;

/// A name with its value. The value may be a secret, so only those that a client understands may be shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Setting {
    /// The name as the user wrote it.
    pub key: String,
    pub value: String,
    pub place: Place,
}

impl Setting {
    /// Returns false if only the running application knows a part of the value.
    pub fn is_known(&self) -> bool {
        !self.value.contains(['$', '{', '@'])
    }

    pub fn number(&self) -> Option<u32> {
        self.value.parse().ok()
    }

    /// Splits a value at its commas.
    pub fn items(&self) -> Vec<String> {
        self.value.split(',').map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect()
    }
}

/// Settings in rising precedence.
#[derive(Clone, Debug, Default)]
pub(super) struct Settings {
    pub entries: Vec<Setting>,
    /// The variables that only placeholders see.
    pub variables: Vec<Setting>,
}

impl Settings {
    pub fn of(entries: Vec<Setting>) -> Settings {
        Settings { entries, variables: Vec::new() }
    }

    /// Returns the setting that wins, with its placeholders filled in.
    pub fn get(&self, key: &str) -> Option<Setting> {
        let key = folded(key);
        self.entries.iter().rfind(|it| folded(&it.key) == key).map(|it| self.resolved(it))
    }

    /// Returns a value that is known and not empty.
    pub fn text(&self, key: &str) -> Option<String> {
        self.get(key).filter(|it| it.is_known() && !it.value.is_empty()).map(|it| it.value)
    }

    /// Lists the settings below `prefix`, each with the rest of its name. That of a variable is written as a property's.
    pub fn under(&self, prefix: &str) -> Vec<(String, Setting)> {
        let below = |it: &Setting| {
            let rest = rest_after(&it.key, prefix)?;
            let name =
                if it.key.contains('.') { rest.to_owned() } else { rest.to_lowercase().replace('_', ".") };
            Some((name, self.resolved(it)))
        };
        self.entries.iter().filter_map(below).collect()
    }

    /// Lists the names that follow `prefix`, such as those of bindings.
    pub fn names_under(&self, prefix: &str) -> Vec<String> {
        let mut names: Vec<String> = Vec::new();
        for rest in self.entries.iter().filter_map(|it| rest_after(&it.key, prefix)) {
            let name = match rest.strip_prefix('"') {
                Some(quoted) => quoted.split_once('"'),
                None => rest.split_once('.'),
            };
            if let Some((name, _)) = name
                && names.iter().all(|known| folded(known) != folded(name))
            {
                names.push(name.to_owned());
            }
        }
        names
    }

    /// Returns the place of the first setting below any of the prefixes, which are tried in turn.
    pub fn first_place(&self, prefixes: &[&str]) -> Option<Place> {
        let first = |prefix| self.entries.iter().find(|it| rest_after(&it.key, prefix).is_some());
        prefixes.iter().find_map(|prefix| first(prefix)).map(|it| it.place.clone())
    }

    /// Fills in the placeholders. A value that is another setting's is reported as that one, since a change goes there.
    pub fn resolved(&self, setting: &Setting) -> Setting {
        self.expand(setting, &mut { LOOKUPS_MAX })
    }

    /// Fills in the placeholders of a variable, as Docker does before the application sees it. A value that is
    /// another variable's remains a placeholder, so that a change can go there.
    pub fn substituted(&self, variable: &Setting) -> Setting {
        let resolved = self.resolved(variable);
        if resolved.key != variable.key && self.variables.iter().any(|it| it.key == resolved.key) {
            return variable.clone();
        }
        Setting { key: variable.key.clone(), ..resolved }
    }

    fn expand(&self, setting: &Setting, lookups: &mut u32) -> Setting {
        let mut value = String::new();
        let mut rest = setting.value.as_str();
        while let Some((before, inside, after)) = placeholder(rest) {
            let Some(left) = lookups.checked_sub(1) else { break };
            *lookups = left;

            let (name, default) = inside.split_once(':').map_or((inside, None), |(a, b)| (a, Some(b)));
            let name = folded(name);
            let mut known = self.variables.iter().chain(&self.entries);
            let found = known.rfind(|it| folded(&it.key) == name && *it != setting);
            let fallback = default.map(|it| Setting { value: it.trim().to_owned(), ..setting.clone() });
            let filled = found.or(fallback.as_ref()).map(|it| self.expand(it, lookups));

            match filled {
                Some(whole) if value.is_empty() && before.is_empty() && after.is_empty() => return whole,
                Some(part) => value.extend([before, &part.value]),
                None => value.extend([before, "${", inside, "}"]),
            }
            rest = after;
        }
        Setting { value: value + rest, ..setting.clone() }
    }
}

/// Splits a text around its first `${...}`.
fn placeholder(text: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = text.split_once("${")?;
    let mut depth = 1;
    let end = rest.find(|letter| {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        depth == 0
    })?;
    Some((before, &rest[..end], &rest[end + 1..]))
}

/// Returns what follows `prefix` and a separator in `key`.
pub(super) fn rest_after<'a>(key: &'a str, prefix: &str) -> Option<&'a str> {
    let mut rest = key;
    for wanted in prefix.chars().filter(|it| !".-_".contains(*it)) {
        rest = rest.trim_start_matches(['.', '-', '_', '"']);
        rest = rest.strip_prefix(|letter: char| letter.eq_ignore_ascii_case(&wanted))?;
    }

    // Only a variable separates its parts with underscores.
    let separator = if key.contains('.') { '.' } else { '_' };
    Some(rest.trim_start_matches('"').strip_prefix(separator)?.trim_start_matches(separator))
}

/// Reads the documents of a file in YAML, JSON, INI or Java's properties.
pub(super) fn parse(path: &Path, text: &str) -> Result<Vec<Vec<Setting>>, ImportError> {
    let file = files::shown(path);
    if !matches!(&*extension(path), "yaml" | "yml" | "json") {
        return of_properties(&file, text, extension(path) == "properties");
    }

    let flat = |document: Document| {
        let mut settings = Vec::new();
        flatten(&file, "", &document.yaml, &mut settings);
        match settings.get(SETTINGS_MAX) {
            Some(last) => Err(ImportError::new(
                &last.place,
                format!("has more than {SETTINGS_MAX} settings in one document"),
            )),
            None => Ok(settings),
        }
    };
    documents(path, &without_build_variables(text))?.into_iter().map(flat).collect()
}

/// Turns Maven's `@name@`, which is no YAML until the build has replaced it, into a placeholder.
fn without_build_variables(text: &str) -> String {
    let line = |line: &str| match line.split_once(": @").or_else(|| line.split_once("- @")) {
        Some((before, _)) if !before.contains(['"', '\'']) => {
            format!("{} ${{build}}\n", &line[..=before.len()])
        }
        _ => format!("{line}\n"),
    };
    text.lines().map(line).collect()
}

fn flatten(file: &str, key: &str, yaml: &Yaml, settings: &mut Vec<Setting>) {
    if settings.len() > SETTINGS_MAX {
        return;
    }

    let joined = |name: &str| if key.is_empty() { name.to_owned() } else { format!("{key}.{name}") };
    match &yaml.content {
        YamlValue::Nothing => {}
        YamlValue::Mapping(_) => {
            for (name, value) in yaml.fields() {
                flatten(file, &joined(&without_brackets(name)), value, settings);
            }
        }
        YamlValue::List(items) if items.iter().any(|item| item.text().is_none()) => {
            for (index, item) in items.iter().enumerate() {
                flatten(file, &joined(&index.to_string()), item, settings);
            }
        }
        YamlValue::Scalar { .. } | YamlValue::List(_) => {
            let value = yaml.texts().join(",").trim().to_owned();
            settings.push(Setting { key: key.to_owned(), value, place: Place::new(file, yaml.line) });
        }
    }
}

/// Rewrites Spring's `properties[linger.ms]` as `properties.linger.ms`.
fn without_brackets(key: &str) -> String {
    key.replace(".[", ".").replace('[', ".").replace(']', "").trim_start_matches('.').to_owned()
}

/// Reads properties. Outside Java's own files, a `[section]` prefixes the names below it, and quotes do not count.
fn of_properties(file: &str, text: &str, is_javas: bool) -> Result<Vec<Vec<Setting>>, ImportError> {
    let entries = properties::parse(text.as_bytes())
        .map_err(|error| ImportError::new(Place::new(file, error.line), error.what))?;
    let breaks = text.lines().zip(1..).filter(|(line, _)| ["#---", "!---"].contains(&line.trim_end()));
    let breaks: Vec<usize> = breaks.map(|(_, number)| number).collect();

    let mut documents = vec![Vec::new(); breaks.len() + 1];
    let mut section = String::new();
    for properties::Entry { line, key, value } in entries {
        if let Some(name) = key.strip_prefix('[') {
            section = format!("{}.", name.trim_end_matches(']'));
            continue;
        }
        if key.starts_with(';') {
            continue;
        }

        let mut value = value.trim();
        if !is_javas {
            value = value.split(" #").next().unwrap_or_default().split(" ;").next().unwrap_or_default();
            value = value.trim().trim_matches(['"', '\'']);
        }
        let key = format!("{section}{}", without_brackets(&key));
        let setting = Setting { key, value: value.to_owned(), place: Place::new(file, line) };
        documents[breaks.partition_point(|at| *at < line)].push(setting);
    }
    Ok(documents)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(text: &str) -> Settings {
        Settings::of(parse(Path::new("a.properties"), text).unwrap().concat())
    }

    #[test]
    fn a_placeholder_leads_to_the_line_that_gives_its_value() {
        let settings =
            settings("a=${B:${c.d:x}}\nc.d=1\ne=pre-${none:}${a}\nloop=${loop2}${loop2}\nloop2=${loop}");

        assert_eq!(settings.get("a").map(|it| (it.value, it.place.line)), Some(("1".to_owned(), 2)));
        assert_eq!(settings.get("e").map(|it| (it.value, it.place.line)), Some(("pre-1".to_owned(), 3)));
        assert!(!settings.get("loop").unwrap().is_known());
    }

    #[test]
    fn a_prefix_ends_at_a_separator() {
        assert_eq!(
            rest_after("SPRING_KAFKA_PRODUCER_BATCH_SIZE", "spring.kafka.producer"),
            Some("BATCH_SIZE")
        );
        assert_eq!(rest_after("in.\"a.b\".topic", "in.a.b"), Some("topic"));
        assert_eq!(rest_after("in.orders-2.topic", "in.orders"), None);
        assert_eq!(rest_after("in.orders_2.topic", "in.orders"), None);
    }
}
