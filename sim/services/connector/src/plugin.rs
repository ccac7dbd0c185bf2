//! Connector classes, and the list of them that a worker has.

use std::fmt::Debug;
use std::sync::Arc;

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
pub struct Plugins(Vec<Arc<dyn Plugin>>);

impl Plugins {
    /// Adds a class. It hides an earlier one of the same name.
    #[must_use]
    pub fn with(mut self, plugin: Arc<dyn Plugin>) -> Plugins {
        self.0.retain(|other| other.class() != plugin.class());
        self.0.push(plugin);
        self
    }

    /// Finds a class by its full name, its simple name, or its simple name without `Connector`.
    pub fn find(&self, name: &str) -> Option<&Arc<dyn Plugin>> {
        let name = name.trim();
        let is_named = |class: &str| {
            let simple = class.rsplit('.').next().unwrap_or(class);
            class == name || simple == name || simple.strip_suffix("Connector") == Some(name)
        };
        self.0
            .iter()
            .find(|plugin| is_named(plugin.class()) || plugin.aliases().iter().copied().any(is_named))
    }

    /// Lists the classes.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<dyn Plugin>> {
        self.0.iter()
    }
}

impl FromIterator<Arc<dyn Plugin>> for Plugins {
    fn from_iter<I: IntoIterator<Item = Arc<dyn Plugin>>>(plugins: I) -> Plugins {
        plugins.into_iter().fold(Plugins::default(), Plugins::with)
    }
}
