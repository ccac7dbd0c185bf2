//! The lines of a service, a resource or a file, in which a config is searched by its name.

use std::path::Path;

use trial_import_inputs::files::shown;
use trial_text::folded;
use trial_text::yaml::{Yaml, YamlValue};

use super::{Advice, Place};

/// The most lines of one part, in which YAML's aliases can multiply.
const LINES_MAX: usize = 20_000;

/// A line's number, the word that was searched for, and the next word.
pub(super) type Found<'a> = (usize, &'a str, &'a str);

/// A service, a resource or a whole file.
#[derive(Clone, Debug)]
pub(super) struct Part {
    pub file: String,
    /// The line at which a new config goes.
    home: usize,
    pub lines: Vec<(usize, String)>,
}

impl Part {
    pub fn of_text(path: &Path, text: &str) -> Part {
        let lines = (1..).zip(text.lines()).filter(|(_, line)| !line.trim_start().starts_with('#'));
        let lines = Vec::from_iter(lines.map(|(number, line)| (number, line.to_owned())));
        let home = lines.iter().find(|(_, line)| !line.trim().is_empty()).map_or(1, |(number, _)| *number);
        Part { file: shown(path), home, lines }
    }

    pub fn of_yaml(path: &Path, yaml: &Yaml, home: &Yaml) -> Part {
        let home = if home.is_set() { home.line } else { yaml.line };
        let mut part = Part { file: shown(path), home, lines: Vec::new() };
        part.add("", yaml);
        part
    }

    fn add(&mut self, name: &str, yaml: &Yaml) {
        match &yaml.content {
            _ if self.lines.len() > LINES_MAX => {}
            YamlValue::Nothing => {}
            YamlValue::Mapping(_) => yaml.fields().for_each(|(name, value)| self.add(name, value)),
            YamlValue::List(items) => items.iter().for_each(|item| self.add("", item)),
            YamlValue::Scalar { text, is_literal: true } => {
                self.lines.extend((yaml.line..).zip(text.lines().map(str::to_owned)))
            }
            YamlValue::Scalar { text, .. } => self.lines.push((yaml.line, format!("{name} {text}"))),
        }
    }

    /// Lists the lines that have a word for one of the names, with that word and the next.
    pub fn find<'a>(&'a self, names: &'a [&str]) -> impl Iterator<Item = Found<'a>> {
        self.lines.iter().filter_map(|(number, line)| {
            let mut words = words(line);
            let word = words.find(|word| {
                let word = folded(word);
                let bare = ["kafkacfg", "kafka"].iter().find_map(|it| word.strip_prefix(it)).unwrap_or(&word);
                names.iter().any(|name| folded(name) == bare)
            })?;
            Some((*number, word, words.next().unwrap_or_default()))
        })
    }

    pub fn change(&self, (line, word, old): Found<'_>, value: &str) -> Advice {
        // The next word may be a variable's name, and any other text may be a secret.
        let is_plain = old.parse::<i64>().is_ok() || ["true", "false"].contains(&old);
        let from = if is_plain { format!(" from {old}") } else { String::new() };
        Advice::at(&Place::new(&self.file, line), format!("change {word}{from} to {value}"))
    }

    pub fn place(&self) -> Place {
        Place::new(&self.file, self.home)
    }
}

pub(super) fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split(|it: char| !it.is_alphanumeric() && !"._-".contains(it)).filter(|word| !word.is_empty())
}
