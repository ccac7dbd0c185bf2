//! The file source and the file sink.
//!
//! Nodes do no I/O, so a task sends each [`FileOrder`] to a relay on a host of its own. The server behind `trial serve`
//! fetches the orders from there as an outside client, carries them out, and returns the results. A recorded session
//! thus holds all that was read, and replays without the files.
//!
//! The source supports the settings `file`, `topic` and `batch.size`, and the sink supports `file` and `topics`. `file`
//! must be a regular file within the folder, with no symbolic link on its path. A line can be up to 8 MiB long, and the
//! sink creates no folders.

mod order;
mod relay;
mod sink;
mod source;

use std::sync::Arc;

use trial_connect_api::{
    ConnectError, Connector, ConnectorType, Context, FixedTasks, Plugin, Properties, Settings, SinkTask,
    SourceOffset, SourceOffsets, SourcePartition, SourceTask, Validation,
};
use trial_node::Endpoint;
use trial_service_api::{ScenarioView, Service};

pub(crate) use self::order::FileClient;
pub use self::order::{FileOrder, READ_MAX};
pub use self::relay::ConnectFiles;
use self::sink::FileSink;
use self::source::{FileSource, SourceSettings};

/// Returns both file connectors. Their configs are valid only if the scenario has the relay.
pub fn file_plugins(scenario: &dyn ScenarioView) -> [Arc<dyn Plugin>; 2] {
    let relay = relay(scenario);
    [ConnectorType::Sink, ConnectorType::Source]
        .map(|direction| Arc::new(FilePlugin { direction, relay: relay.clone() }) as _)
}

/// Returns the address of the scenario's relay, if it has one.
pub(crate) fn relay(scenario: &dyn ScenarioView) -> Option<Endpoint> {
    let deployments = scenario.deployments(ConnectFiles::MANIFEST.table);
    deployments.first().and_then(|(_, files)| files.open_ports().pop())
}

#[derive(Debug)]
struct FilePlugin {
    direction: ConnectorType,
    relay: Option<Endpoint>,
}

/// A file, and the way to it.
#[derive(Clone, Debug)]
pub(crate) struct File {
    pub name: String,
    pub relay: Endpoint,
}

impl FilePlugin {
    /// Reads `file`. Only the server can tell where a path leads, so it checks that for each order.
    fn file(&self, settings: &mut Settings<'_>) -> File {
        let name = settings.required("file");
        if name.split('/').any(|part| part == "..") {
            settings.invalid(
                "file",
                "the path must stay below the folder of --connect-files, so it cannot have `..`",
            );
        }
        if self.relay.is_none() {
            settings
                .error("file", "File connectors need a folder: run `trial serve` with --connect-files DIR");
        }
        File { name: name.to_owned(), relay: self.relay.clone().unwrap_or_else(|| Endpoint::new("", 0)) }
    }
}

impl Plugin for FilePlugin {
    fn class(&self) -> &'static str {
        match self.direction {
            ConnectorType::Source => "org.apache.kafka.connect.file.FileStreamSourceConnector",
            ConnectorType::Sink => "org.apache.kafka.connect.file.FileStreamSinkConnector",
        }
    }

    fn task_class(&self) -> &'static str {
        match self.direction {
            ConnectorType::Source => "org.apache.kafka.connect.file.FileStreamSourceTask",
            ConnectorType::Sink => "org.apache.kafka.connect.file.FileStreamSinkTask",
        }
    }

    fn connector_type(&self) -> ConnectorType {
        self.direction
    }

    fn validate(&self, config: &Properties) -> Validation {
        Settings::validate(config, |settings| {
            self.file(settings);
            if self.direction == ConnectorType::Source {
                SourceSettings::read(settings);
            }
        })
    }

    fn supports_exactly_once(&self, _: &Properties) -> bool {
        true
    }

    fn check_offsets(
        &self,
        offsets: &[(SourcePartition, Option<SourceOffset>)],
    ) -> Result<bool, ConnectError> {
        let mut kept = offsets.iter().filter_map(|(partition, offset)| Some((partition, offset.as_ref()?)));
        kept.try_for_each(|(partition, offset)| source::check_offset(partition, offset)).map(|()| true)
    }

    fn connector(&self, _: &Context, config: &Properties) -> Result<Box<dyn Connector>, ConnectError> {
        let tasks = match self.direction {
            ConnectorType::Source => 1,
            ConnectorType::Sink => {
                Settings::parse(config, |settings| settings.number("tasks.max", 1, 1..=1000))?
            }
        };
        // A real worker that takes over gives its tasks nothing but these configs.
        Ok(FixedTasks::boxed(vec![config.clone(); tasks]))
    }

    fn source_task(
        &self,
        _: &Context,
        config: &Properties,
        offsets: &SourceOffsets,
    ) -> Result<Box<dyn SourceTask>, ConnectError> {
        let (file, settings) = Settings::parse(config, |it| (self.file(it), SourceSettings::read(it)))?;
        Ok(Box::new(FileSource::new(file, settings, offsets)?))
    }

    fn sink_task(&self, _: &Context, config: &Properties) -> Result<Box<dyn SinkTask>, ConnectError> {
        Ok(Box::new(FileSink::new(Settings::parse(config, |settings| self.file(settings))?)))
    }
}
