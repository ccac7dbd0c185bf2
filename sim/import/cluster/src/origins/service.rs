//! Words a change of a config in the form that the broker of a Compose service reads.
//!
//! - The images of Apache, Confluent, Debezium, Wurstmeister and Lenses read a `KAFKA_` variable.
//! - Bitnami's reads a `KAFKA_CFG_` variable, or the mounted `server.properties` if there is one.
//! - A command with `kafka-server-start` has its `--override`, the variable that this passes on, or the mounted file.
//!   Without any, the change is a new `--override`.
//! - `moeenz/docker-kafka-kraft` needs a mounted `server.properties`, since it reads only its `KRAFT_` variables.
//! - Any other image is assumed to read a `KAFKA_` variable, which makes a pass inconclusive.

use std::path::{Path, PathBuf};

use trial_import_inputs::files;
use trial_text::yaml::{Yaml, YamlValue};

use super::Advice;
use super::part::{Found, Part, words};

/// The way in which a new config reaches a container's broker.
#[derive(Clone, Debug)]
pub(crate) enum ConfigWay {
    /// The image's script turns variables into properties. For an unknown image, that `is_assumed`.
    Variables { prefix: &'static str, is_assumed: bool },
    /// The command runs `kafka-server-start` itself.
    Overrides,
    /// The broker reads only the file at this path in its container.
    File(String),
}

/// The sources from which a container's broker takes its configs.
#[derive(Clone, Debug)]
pub(crate) struct ServiceStart {
    pub way: ConfigWay,
    /// The user's properties, if they are mounted and no variable can replace them.
    pub file: Option<PathBuf>,
    /// The variables that do not set the config that they are named after.
    pub unread: Vec<String>,
    /// The configs that have an `--override`.
    pub overridden: Vec<String>,
    /// True if containers of its image cannot form a cluster.
    pub is_single: bool,
}

/// One definition of a service that runs a broker or a controller.
#[derive(Clone, Debug)]
pub(super) struct BrokerService {
    pub part: Part,
    start: ServiceStart,
    mounted: Option<Part>,
    /// The text between a variable and its value.
    separator: &'static str,
}

impl BrokerService {
    pub fn new(path: &Path, definition: &Yaml, start: ServiceStart) -> BrokerService {
        let fields: &[&str] = match start.way {
            ConfigWay::Variables { .. } => &["environment"],
            ConfigWay::Overrides => &["command", "entrypoint"],
            ConfigWay::File(_) => &["image"],
        };
        let home = fields.iter().map(|field| definition.at(&[field])).find(Yaml::is_set).unwrap_or_default();
        let is_list = matches!(definition.at(&["environment"]).content, YamlValue::List(_));

        let file = start.file.as_ref().filter(|file| files::exists(file));
        BrokerService {
            part: Part::of_yaml(path, definition, &home),
            mounted: file.and_then(|file| Some(Part::of_text(file, &files::read(file).ok()?))),
            separator: if is_list { "=" } else { ": " },
            start,
        }
    }

    /// Lists the lines that give the broker a config.
    pub fn find<'a>(&'a self, names: &'a [&str]) -> Vec<(&'a Part, Found<'a>)> {
        let is_read = |(_, word, _): &Found<'_>| self.start.unread.iter().all(|unread| unread != word);
        let own = self.part.find(names).filter(is_read);
        let mut found =
            Vec::from_iter(own.map(|found| (&self.part, self.variable(found.2).unwrap_or(found))));

        if found.is_empty()
            && !names.iter().any(|name| self.is_overridden(name))
            && let Some(file) = &self.mounted
        {
            found.extend(file.find(names).map(|found| (file, found)));
        }
        found
    }

    /// Says how to give the broker a config. `without` says what applies while it is not set.
    pub fn change(&self, name: &str, value: &str, without: &str) -> Vec<Advice> {
        let names = [name];
        let found = self.find(&names);
        if !found.is_empty() {
            return found.into_iter().map(|(part, found)| part.change(found, value)).collect();
        }

        let text = match (&self.start.way, &self.mounted) {
            _ if self.is_overridden(name) => {
                format!("change --override {name} to {value} in the script that starts the broker")
            }
            (_, Some(file)) => {
                return vec![Advice::at(&file.place(), format!("add {name}={value}; {without}"))];
            }
            (ConfigWay::Variables { prefix, is_assumed }, None) => {
                let variable = name.to_uppercase().replace('.', "_");
                let doubt = if *is_assumed { ", if the image reads such variables" } else { "" };
                format!("add {prefix}{variable}{}{value}{doubt}; {without}", self.separator)
            }
            (ConfigWay::Overrides, None) => {
                format!("add --override {name}={value} to kafka-server-start; {without}")
            }
            (ConfigWay::File(path), None) => {
                format!(
                    "set {name}={value} in a file mounted at {path}, since this broker ignores KAFKA_ variables; {without}"
                )
            }
        };
        vec![Advice::at(&self.part.place(), text)]
    }

    /// Returns the end of a sentence that asks for more brokers, where copies of the service would not do.
    pub fn how_to_add_brokers(&self) -> &'static str {
        match self.start.way {
            _ if self.start.is_single => "; this image runs only one, so take another, such as apache/kafka",
            ConfigWay::Overrides => "; give each its own id with --override",
            ConfigWay::File(_) => "; give each its own id in a file of its own",
            ConfigWay::Variables { .. } => "",
        }
    }

    fn is_overridden(&self, name: &str) -> bool {
        self.start.overridden.iter().any(|it| it == name)
    }

    /// Finds the line of a variable that a command passes on, as in `--override name=$${VARIABLE}`.
    fn variable(&self, name: &str) -> Option<Found<'_>> {
        if self.start.unread.iter().all(|it| it != name) {
            return None;
        }
        self.part.lines.iter().find_map(|(number, line)| {
            let mut words = words(line);
            let first = words.next().filter(|word| *word == name)?;
            Some((*number, first, words.next().unwrap_or_default()))
        })
    }
}
