//! The names of the brokers' metrics under the exporter that a user runs.
//!
//! Samples are kept by [`Metric`](super::Metric). Each metric from JMX knows its MBean, and an [`Exporter`] turns the MBean's
//! attributes into names and labels when the samples are written.
//!
//! The names were compared with scrapes of Kafka 4.4.0 under the JMX exporter 0.20.0 and 1.0.1, and Strimzi's
//! reporter 0.4.0.
//!
//! A config's patterns do not see an attribute's actual number.
//! `metricCustomizers` are refused. A config applies to Connect's workers only if it mentions
//! `kafka.connect`.

mod beans;
mod connect;
mod file;
mod jmx;
mod presets;
mod requested;
#[cfg(test)]
mod tests;

use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use trial_java::WholePattern;
use trial_scenarios::corpus::read_text;
use trial_text::{folded, nearest};

pub(super) use beans::{Attribute, Role, is_of_jmx};
pub(super) use connect::metric_of_worker;
pub(crate) use requested::{Advice, Naming};

use jmx::JmxConfig;
use presets::RuleSet;

/// The exporters that have a name.
const PRESETS: [(&str, RuleSet); 6] = [
    ("strimzi", RuleSet::Strimzi),
    ("kafka-2_0_0", RuleSet::Kafka2),
    ("kafka-kraft-3_0_0", RuleSet::Kraft),
    ("confluent", RuleSet::Confluent),
    ("no-rules", RuleSet::NoRules),
    ("strimzi-reporter", RuleSet::Reporter),
];

/// An exporter that cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ExporterError {
    /// The text names neither an exporter nor a file.
    #[error("unknown exporter {name:?}; {hint}")]
    Unknown {
        /// The text as it was given.
        name: String,
        /// The nearest name, or all of them.
        hint: String,
    },
    /// An option after a comma is unknown or does not apply.
    #[error(
        "{0:?} does not apply here; the JMX exporter takes a version such as 0.20, and lowercase or mixed-case"
    )]
    Option(String),
    /// The exporter's config is unusable.
    #[error("{place}: {what}")]
    File {
        /// The file, with the line if there is one.
        place: String,
        /// The problem and how to fix it.
        what: String,
    },
}

/// The exporter inside each broker and controller, written as `NAME` or `FILE`, with options after commas.
#[derive(Clone, Debug)]
pub struct Exporter {
    /// The name or the file, as it was given.
    name: String,
    options: Vec<String>,
    file: Option<PathBuf>,
    source: Source,
    generation: Generation,
    lowercase: bool,
}

#[derive(Clone, Debug)]
enum Source {
    Preset(RuleSet),
    Config(JmxConfig),
    /// Strimzi's reporter with an allow list.
    Allowed(WholePattern),
}

/// The major version of the JMX exporter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Generation {
    Zero,
    One,
}

/// A series as an exporter shows it.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Named {
    pub name: String,
    pub labels: Vec<(String, String)>,
    pub is_counter: bool,
    pub value: Value,
}

/// The value of a series, given its attribute's.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Value {
    Times(f64),
    Fixed(f64),
}

impl FromStr for Exporter {
    type Err = ExporterError;

    fn from_str(text: &str) -> Result<Exporter, ExporterError> {
        // A file's name may have commas too.
        let mut ends = text.match_indices(',').map(|(end, _)| end).chain([text.len()]);
        let name = match ends.rfind(|end| Path::new(&text[..*end]).is_file()) {
            Some(end) => &text[..end],
            None => text.split(',').next().unwrap_or(text),
        };

        // A built-in name wins over a file of exactly that name, but not over `kafka-2_0_0.yml`.
        let is_preset = PRESETS.iter().any(|(known, _)| *known == name);
        if is_preset || !(Path::new(name).is_file() || name.contains('/')) {
            return Exporter::named(text);
        }
        Exporter::read(name)?.with(&text[name.len()..])
    }
}

impl fmt::Display for Exporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        self.options.iter().try_for_each(|option| write!(f, ",{option}"))
    }
}

impl Exporter {
    /// Returns a built-in exporter. Its name may be followed by options.
    ///
    /// # Errors
    /// [`ExporterError`] if the name or an option is unknown.
    pub fn named(text: &str) -> Result<Exporter, ExporterError> {
        let (name, options) = text.split_once(',').unwrap_or((text, ""));
        // People know the examples by their files' names.
        let stem = name.strip_suffix(".yml").filter(|stem| stem.ends_with("_0_0")).unwrap_or(name);
        let Some(&(name, rules)) = PRESETS.iter().find(|(known, _)| folded(known) == folded(stem)) else {
            let names = PRESETS.map(|(name, _)| name);
            let hint = match nearest(&name.to_lowercase(), names) {
                Some(near) => format!("did you mean {near}?"),
                None => {
                    format!("choose one of {}, or pass an existing file with --exporter", names.join(", "))
                }
            };
            return Err(ExporterError::Unknown { name: name.to_owned(), hint });
        };
        Exporter { name: name.to_owned(), ..Exporter::preset(rules, Generation::One) }.with(options)
    }

    /// Returns a note if the real exporter would refuse one of the file's patterns.
    pub fn note(&self) -> Option<String> {
        let note_on = |pattern: &WholePattern| WholePattern::note_on(pattern.as_str());
        let note = match &self.source {
            Source::Preset(_) => None,
            Source::Config(config) => (1..).zip(&config.rules).find_map(|(number, rule)| {
                Some(format!("rule {number}: {}", note_on(rule.pattern.as_ref()?)?))
            }),
            Source::Allowed(pattern) => note_on(pattern).map(|note| format!("allowList: {note}")),
        };
        Some(format!("{}: {}", self.name, note?))
    }

    /// Returns the text that names the same exporter from any folder.
    pub fn argument(&self) -> String {
        let absolute = self.file.as_ref().and_then(|file| std::path::absolute(file).ok());
        let name = absolute.map_or_else(|| self.name.clone(), |file| file.display().to_string());
        [&[name], &self.options[..]].concat().join(",")
    }

    fn preset(rules: RuleSet, generation: Generation) -> Exporter {
        Exporter {
            name: String::new(),
            options: Vec::new(),
            file: None,
            source: Source::Preset(rules),
            generation,
            lowercase: rules != RuleSet::NoRules,
        }
    }

    fn read(name: &str) -> Result<Exporter, ExporterError> {
        let path = Path::new(name);
        let text = read_text(path)
            .map_err(|error| ExporterError::File { place: name.to_owned(), what: error.what })?;
        let (source, lowercase) = file::read(&text).map_err(|problem| ExporterError::File {
            place: problem.line.map_or(name.to_owned(), |line| format!("{name}:{line}")),
            what: problem.what,
        })?;
        Ok(Exporter {
            name: name.to_owned(),
            options: Vec::new(),
            file: Some(path.to_owned()),
            source,
            generation: Generation::One,
            lowercase,
        })
    }

    fn with(mut self, options: &str) -> Result<Exporter, ExporterError> {
        for option in options.split(',').map(str::trim).filter(|option| !option.is_empty()) {
            self.choose(option.to_owned())?;
        }
        Ok(self)
    }

    fn choose(&mut self, option: String) -> Result<(), ExporterError> {
        let is_jmx = !matches!(self.source, Source::Preset(RuleSet::Reporter) | Source::Allowed(_));
        let major = option.trim_start_matches('v').split('.').next();
        match (folded(&option).as_str(), major) {
            ("lowercase", _) if is_jmx => self.lowercase = true,
            ("mixedcase", _) if is_jmx => self.lowercase = false,
            (_, Some("0")) if is_jmx => self.generation = Generation::Zero,
            (_, Some("1")) if is_jmx => self.generation = Generation::One,
            _ => return Err(ExporterError::Option(option)),
        }
        self.options.push(option);
        Ok(())
    }

    /// Returns the series for an attribute, unless the exporter leaves it out.
    pub(super) fn name(&self, attribute: &Attribute) -> Option<Named> {
        let cased = |mut named: Named| {
            if self.lowercase {
                named.name.make_ascii_lowercase();
            }
            named
        };
        match &self.source {
            // Workers have an exporter of their own, about which the brokers' says nothing.
            Source::Config(config) if connect::is_of_worker(attribute.metric) && !config.knows_connect() => {
                RuleSet::Strimzi.name(attribute, self.generation)
            }
            Source::Allowed(_) if connect::is_of_worker(attribute.metric) => {
                RuleSet::Reporter.name(attribute, self.generation).map(cased)
            }
            Source::Preset(rules) => rules.name(attribute, self.generation).map(cased),
            Source::Config(config) => Some(self.generation.finish(cased(config.name(attribute)?))),
            Source::Allowed(allowed) => {
                // The list has the names without the endings that a metric's type adds.
                let word = if attribute.bean.is_empty() { &attribute.name } else { attribute.bean };
                let listed = safe_name(&[attribute.domain, attribute.kind, word].join("_")).to_lowercase();
                RuleSet::Reporter
                    .name(attribute, self.generation)
                    .map(cased)
                    .filter(|_| allowed.matches(&listed))
            }
        }
    }

    /// Returns true if series with the same name and labels get a label that tells them apart. Otherwise
    /// Prometheus keeps the first.
    pub(super) fn keeps_duplicates(&self) -> bool {
        self.generation == Generation::One
    }
}

impl Generation {
    /// Since 1.0, the JMX exporter lets a metric's type decide on the name's ending.
    fn finish(self, mut named: Named) -> Named {
        if self == Generation::One {
            let reserved = ["_total", "_created", "_bucket", "_info"];
            while let Some(stem) = reserved.iter().find_map(|ending| named.name.strip_suffix(ending)) {
                named.name = stem.to_owned();
            }
            named.name += if named.is_counter { "_total" } else { "" };
        }
        named
    }
}

impl Named {
    fn new<'a>(name: &str, labels: impl IntoIterator<Item = (&'a str, &'a str)>) -> Named {
        Named {
            name: safe_name(name),
            labels: labels.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            is_counter: false,
            value: Value::Times(1.0),
        }
    }
}

/// Replaces each run of characters that a name cannot have by an underscore.
fn safe_name(name: &str) -> String {
    let mut safe = String::from(if name.starts_with(|c: char| c.is_ascii_digit()) { "_" } else { "" });
    for c in name.chars() {
        if c.is_ascii_alphanumeric() || c == ':' {
            safe.push(c);
        } else if !safe.ends_with('_') {
            safe.push('_');
        }
    }
    safe
}
