//! Reads Kafka Connect's workers and connectors: Strimzi's resources, and the files that people give to Connect.
//!
//! The connectors are the scenario's only load. An import takes up to 50 connectors and 20 tables. Paused connectors
//! are left out, and so are file connectors, which run only under `trial serve`. With Strimzi's `autoRestart`, a failed
//! task restarts after two minutes. A note names every setting that was left out.

mod adapt;
mod tables;
mod write;

use trial_scenarios::server_properties::Configs;
use trial_service_api::ConfigFile;
use trial_text::yaml::Yaml;

use crate::ImportError;
use crate::documents::Document;
use crate::fields::{configs, count, scalar, switch};
use crate::kubernetes;

pub(crate) use write::{add_to, add_workers};

/// The most workers that a scenario can have.
const WORKERS_MAX: u32 = 20;
/// The parts of names by which a setting concerns logins or addresses.
const PRIVATE: [&str; 9] =
    ["auth", "bootstrap", "client.id", "host", "sasl.", "security.", "ssl.", "url", "user"];

/// The workers and connectors of all files.
#[derive(Clone, Default)]
pub(crate) struct ConnectSetup {
    pub workers: Vec<Workers>,
    pub connectors: Vec<Connector>,
    /// The names of the connectors that are paused or stopped.
    pub halted: Vec<String>,
}

/// A cluster of workers.
#[derive(Clone, Debug)]
pub(crate) struct Workers {
    /// The name of the resource or file.
    pub name: String,
    pub count: Option<u32>,
    pub config: Configs,
}

/// A connector with all its settings.
#[derive(Clone, Debug, Default)]
pub(crate) struct Connector {
    pub place: String,
    pub config: Configs,
    /// The `KafkaConnect` resource that runs it, if it names one.
    owner: Option<String>,
    /// True if an operator restarts it once it has failed.
    is_restarted: bool,
    /// The settings whose values have been replaced by the scenario's own addresses.
    replaced: Vec<&'static str>,
}

impl Connector {
    pub fn new(place: String, config: Configs) -> Connector {
        Connector { place, config, ..Connector::default() }
    }

    /// Returns true if it has all settings of `other`.
    pub fn includes(&self, other: &Connector) -> bool {
        other.config.iter().all(|(name, value)| self.config.get(name) == Some(value))
    }

    pub fn is_generator(&self) -> bool {
        ["Datagen", "Generator"].iter().any(|it| self.class().contains(it))
    }

    pub fn class(&self) -> &str {
        self.config.get("connector.class").map_or("", |class| class.trim())
    }

    pub fn name(&self) -> &str {
        self.config.get("name").map_or(self.class().rsplit('.').next().unwrap_or_default(), String::as_str)
    }

    /// Gives a setting another value, if it has one.
    fn replace(&mut self, name: &'static str, value: &str) {
        if let Some(old) = self.config.get_mut(name) {
            value.clone_into(old);
            self.replaced.push(name);
        }
    }
}

impl ConnectSetup {
    /// Takes a connector's JSON or properties, or a worker's properties. Returns false for any other text.
    pub fn add_file(&mut self, place: &str, text: &str) -> bool {
        let Ok(ConfigFile { config, .. }) = ConfigFile::parse(text) else { return false };
        let has = |name: &str| config.contains_key(name);

        if has("connector.class") {
            self.connectors.push(Connector::new(place.to_owned(), config));
        } else if has("key.converter") && (has("offset.storage.topic") || has("offset.storage.file.filename"))
        {
            self.workers.push(Workers { name: place.to_owned(), count: None, config });
        } else {
            return false;
        }
        true
    }

    /// Says why [`ConnectSetup::add_file`] has not taken JSON that is about a connector.
    pub fn refusal(text: &str) -> String {
        let misplaced =
            || "expected one connector, with connector.class at the top or in `config`".to_owned();
        ConfigFile::parse(text).err().unwrap_or_else(misplaced)
    }

    /// Takes a `KafkaConnect` or a `KafkaConnector`.
    pub fn add_resource(&mut self, resource: &Document) -> Result<(), ImportError> {
        let spec = resource.yaml.at(&["spec"]);
        let name = kubernetes::name(resource);

        if kubernetes::kind(resource) == "KafkaConnect" {
            let mut config = configs(&spec.at(&["config"]));
            for (field, setting) in [
                ("groupId", "group.id"),
                ("configStorageTopic", "config.storage.topic"),
                ("offsetStorageTopic", "offset.storage.topic"),
                ("statusStorageTopic", "status.storage.topic"),
            ] {
                config.extend(spec.at(&[field]).text().map(|value| (setting.to_owned(), value)));
            }
            self.workers.push(Workers { name, count: Some(strimzi_workers(resource)?), config });
        } else if let Some(mut config) = strimzi_config(&spec) {
            config.insert("name".to_owned(), name);
            config.extend(spec.at(&["class"]).text().map(|class| ("connector.class".to_owned(), class)));
            let owner = resource.yaml.at(&["metadata", "labels", "strimzi.io/cluster"]).text();
            self.connectors.push(Connector {
                place: resource.place(&spec),
                config,
                owner,
                is_restarted: switch(&spec.at(&["autoRestart", "enabled"])) == Some(true),
                replaced: Vec::new(),
            });
        } else {
            self.halted.push(name);
        }
        Ok(())
    }

    /// Returns the workers that run a connector, if the files tell.
    pub fn workers_of(&self, connector: &Connector) -> Option<&Workers> {
        match (&connector.owner, &self.workers[..]) {
            (None, [only]) => Some(only),
            (owner, all) => all.iter().find(|workers| owner.as_ref() == Some(&workers.name)),
        }
    }

    /// Names all its parts.
    pub fn names(&self) -> Vec<String> {
        let workers = self.workers.iter().map(|workers| workers.name.clone());
        workers.chain(self.connectors.iter().map(|connector| connector.name().to_owned())).collect()
    }
}

/// Returns the config of one of Strimzi's connectors, unless it is missing, paused or stopped.
pub(crate) fn strimzi_config(connector: &Yaml) -> Option<Configs> {
    let is_halted = connector.at(&["state"]).text().is_some_and(|state| state != "running")
        || switch(&connector.at(&["pause"])) == Some(true);
    if !connector.is_set() || is_halted {
        return None;
    }

    let mut config = configs(&connector.at(&["config"]));
    config.extend(scalar(&connector.at(&["tasksMax"])).map(|most| ("tasks.max".to_owned(), most)));
    Some(config)
}

/// Returns the number of a resource's workers. One that is scaled down to none gets one.
pub(crate) fn strimzi_workers(resource: &Document) -> Result<u32, ImportError> {
    let replicas = count(resource, &resource.yaml.at(&["spec"]), "replicas", 0..=1_000)?;
    Ok(replicas.unwrap_or(3).clamp(1, WORKERS_MAX))
}

/// Returns false for a setting that holds a secret, a login or an address, even if Trial acts on it.
pub(crate) fn may_be_copied(name: &str) -> bool {
    // The names of transforms, predicates and groups of topics are the user's own words.
    let named = [("transforms.", 2), ("predicates.", 2), ("topic.creation.", 3)];
    let own_words = named.iter().find(|(start, _)| name.starts_with(start)).map_or(0, |(_, words)| *words);
    let rest = name.splitn(own_words + 1, '.').last().unwrap_or(name);
    !trial_scenarios::secret::is_secret(name) && PRIVATE.iter().all(|part| !rest.contains(part))
}
