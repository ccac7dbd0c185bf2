//! Connector classes, and the list of them that a worker has.

use std::fmt::Debug;
use std::sync::Arc;

use crate::class::{is_qualified, misspelled, simple_name};
use crate::{
    ConnectError, Connector, Context, Properties, SinkTask, SourceOffset, SourceOffsets, SourcePartition,
    SourceTask, Validation,
};

/// The direction of a connector.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectorType {
    /// It writes to Kafka.
    Source,
    /// It reads from Kafka.
    Sink,
}

impl ConnectorType {
    /// Returns its name in the REST API.
    pub fn name(self) -> &'static str {
        match self {
            ConnectorType::Source => "source",
            ConnectorType::Sink => "sink",
        }
    }
}

/// A connector class.
pub trait Plugin: Debug + Send + Sync {
    /// Returns the full name of the Java class.
    fn class(&self) -> &'static str;

    /// Returns the full names of other classes that it stands in for.
    fn aliases(&self) -> &'static [&'static str] {
        &[]
    }

    /// Returns the full name of its tasks' class, for `task.class`.
    fn task_class(&self) -> &'static str;

    /// Returns the release of the original that it follows, unless that is part of Kafka.
    fn version(&self) -> Option<&'static str> {
        None
    }

    /// Says whether it is a source or a sink.
    fn connector_type(&self) -> ConnectorType;

    /// Checks its own settings; see [`crate::Settings`]. The worker checks those that all connectors have.
    fn validate(&self, config: &Properties) -> Validation;

    /// Returns true if a source with this config can deliver exactly once, for `exactly.once.support=required`.
    fn supports_exactly_once(&self, _config: &Properties) -> bool {
        false
    }

    /// Returns true if its tasks set [`crate::SourceRecord::ends_transaction`].
    fn defines_transactions(&self, _config: &Properties) -> bool {
        false
    }

    /// Returns true for a source whose records lack the original's fields, so that its transforms cannot run.
    fn has_unknown_records(&self, _config: &Properties) -> bool {
        false
    }

    /// Checks a source's offsets before they are altered or reset: Java's `alterOffsets`. Returns true if it keeps
    /// no offsets elsewhere.
    fn check_offsets(
        &self,
        _offsets: &[(SourcePartition, Option<SourceOffset>)],
    ) -> Result<bool, ConnectError> {
        Ok(false)
    }

    /// Makes the connector.
    fn connector(&self, context: &Context, config: &Properties) -> Result<Box<dyn Connector>, ConnectError>;

    /// Makes a source's task. `config` is the connector's config with the task's on top, and `offsets` are those of
    /// the whole connector.
    fn source_task(
        &self,
        _context: &Context,
        _config: &Properties,
        _offsets: &SourceOffsets,
    ) -> Result<Box<dyn SourceTask>, ConnectError> {
        Err(ConnectError::fatal(format!("{} is not a source", self.class())))
    }

    /// Makes a sink's task. `config` is the connector's config with the task's on top.
    fn sink_task(&self, _context: &Context, _config: &Properties) -> Result<Box<dyn SinkTask>, ConnectError> {
        Err(ConnectError::fatal(format!("{} is not a sink", self.class())))
    }
}

/// The connector classes that a worker has.
#[derive(Clone, Debug, Default)]
pub struct Plugins {
    classes: Vec<Arc<dyn Plugin>>,
    stand_ins: Vec<Arc<dyn Plugin>>,
}

impl Plugins {
    /// Adds a class. It hides an earlier one of the same name.
    #[must_use]
    pub fn with(mut self, plugin: Arc<dyn Plugin>) -> Plugins {
        self.classes.retain(|other| other.class() != plugin.class());
        self.classes.push(plugin);
        self
    }

    /// Adds a source and a sink that run in place of all other classes.
    #[must_use]
    pub fn with_stand_ins(self, stand_ins: [Arc<dyn Plugin>; 2]) -> Plugins {
        Plugins { stand_ins: stand_ins.into(), ..self }
    }

    /// Finds the class that runs a config: the one that it names, or else a stand-in. A misspelled class gets none.
    pub fn of(&self, config: &Properties) -> Option<&Arc<dyn Plugin>> {
        let name = config.get("connector.class")?.trim();
        self.find(name).or_else(|| {
            let direction = direction_of(name, config).filter(|_| self.misspelled(name).is_none())?;
            self.stand_ins.iter().find(|plugin| plugin.connector_type() == direction)
        })
    }

    /// Finds the class that an unknown name was meant to be.
    pub fn misspelled(&self, name: &str) -> Option<&'static str> {
        let names = self.iter().flat_map(|plugin| [&[plugin.class()][..], plugin.aliases()].concat());
        misspelled(name.trim(), "Connector", names)
    }

    /// Finds a class by its full name, its simple name, or its simple name without `Connector`.
    pub fn find(&self, name: &str) -> Option<&Arc<dyn Plugin>> {
        let name = name.trim();
        let is_named = |class: &str| {
            let simple = simple_name(class);
            class == name || simple == name || simple.strip_suffix("Connector") == Some(name)
        };
        self.iter().find(|plugin| is_named(plugin.class()) || plugin.aliases().iter().copied().any(is_named))
    }

    /// Lists the classes.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<dyn Plugin>> {
        self.classes.iter()
    }
}

/// Tells a sink from a source by the name of its class, or else by its topics. Returns `None` if `name` is no class.
fn direction_of(name: &str, config: &Properties) -> Option<ConnectorType> {
    let simple = simple_name(name);
    let is_alias = simple.len() <= 200 && simple == name && simple.chars().all(char::is_alphanumeric);
    let has_topics = ["topics", "topics.regex"].iter().any(|setting| config.contains_key(*setting));
    match simple {
        _ if !is_alias && !is_qualified(name) => None,
        _ if simple.contains("Sink") => Some(ConnectorType::Sink),
        _ if simple.contains("Source") => Some(ConnectorType::Source),
        _ if is_alias && !simple.ends_with("Connector") => None,
        _ if has_topics => Some(ConnectorType::Sink),
        _ => Some(ConnectorType::Source),
    }
}

impl FromIterator<Arc<dyn Plugin>> for Plugins {
    fn from_iter<I: IntoIterator<Item = Arc<dyn Plugin>>>(plugins: I) -> Plugins {
        plugins.into_iter().fold(Plugins::default(), Plugins::with)
    }
}
