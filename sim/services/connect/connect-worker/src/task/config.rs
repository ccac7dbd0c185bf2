//! The settings that all connectors have, and the worker's defaults for them.
//!
//! They have Kafka's defaults and meanings. These points are easy to miss:
//!
//! - A class may be named without its package. A connector that makes more than `tasks.max` tasks fails, unless
//!   `tasks.max.enforce` is `false`.
//! - `value.converter.*` counts only beside `value.converter`.
//! - The wait between retries starts at 300 ms, and doubles up to `errors.retry.delay.max.ms`.
//! - `errors.log.enable` counts errors as logged, and lets a sink report single records. No log is written.
//! - `exactly.once.support=required` is refused unless both the workers and the class can deliver exactly once.
//! - A sink's `topics.regex` finds new topics every `metadata.max.age.ms`.
//! - A missing dead letter queue is created with one partition. Its default of 3 replicas fails the task on a smaller
//!   cluster.

use std::sync::Arc;

use trial_connect_api::{
    ConnectError, ConnectorType, Context, Converter, ConverterRole, Plugin, Plugins, Properties, Settings,
    TaskId, Transforms, WholePattern,
};
use trial_node::Span;

use super::clients::ClientProperties;
use super::topics::CreationGroups;

pub(super) const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
pub(super) const BOUNDARY: &str = "transaction.boundary";

/// Lists the topics that a sink's `topics` names.
pub fn topics_of(config: &Properties) -> Vec<String> {
    Settings::new(config).list("topics", "")
}

/// Returns a sink's dead letter queue, if it has one.
pub fn dead_letter_topic(config: &Properties) -> Option<String> {
    Settings::new(config).optional(DEAD_LETTER_TOPIC).map(str::to_owned)
}

/// `connector.client.config.override.policy` (KIP-458).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OverridePolicy {
    All,
    None,
    Principal,
}

/// The worker's settings for its tasks.
#[derive(Clone, Debug)]
pub(super) struct TaskDefaults {
    pub group: String,
    pub offsets_topic: String,
    pub flush_interval: Span,
    pub flush_timeout: Span,
    pub graceful_timeout: Span,
    pub is_exactly_once: bool,
    pub creates_topics: bool,
    pub override_policy: OverridePolicy,
    pub converters: [Converter; 3],
    pub clients: ClientProperties,
}

impl TaskDefaults {
    pub fn read(settings: &mut Settings<'_>) -> TaskDefaults {
        let support = [("disabled", false), ("preparing", false), ("enabled", true)];
        TaskDefaults {
            group: settings.text("group.id", "connect-cluster"),
            offsets_topic: settings.text("offset.storage.topic", "connect-offsets"),
            flush_interval: settings.millis("offset.flush.interval.ms", 60_000),
            flush_timeout: settings.millis("offset.flush.timeout.ms", 5_000),
            graceful_timeout: settings.millis("task.shutdown.graceful.timeout.ms", 5_000),
            is_exactly_once: settings.choice("exactly.once.source.support", &support),
            creates_topics: settings.flag("topic.creation.enable", true),
            override_policy: read_override_policy(settings),
            converters: ConverterRole::ALL
                .map(|role| Converter::read(settings, role).unwrap_or_else(|| Converter::default_for(role))),
            clients: ClientProperties::read(settings, ""),
        }
    }
}

fn read_override_policy(settings: &mut Settings<'_>) -> OverridePolicy {
    const NAME: &str = "connector.client.config.override.policy";
    let class = settings.text(NAME, "All");
    match class.rsplit('.').next().unwrap_or_default().trim_end_matches("ConnectorClientConfigOverridePolicy")
    {
        "All" => OverridePolicy::All,
        "None" => OverridePolicy::None,
        "Principal" => OverridePolicy::Principal,
        _ => {
            settings.invalid(NAME, "String must be one of: All, None, Principal");
            OverridePolicy::All
        }
    }
}

/// The settings `errors.*` of both kinds of connector (KIP-298).
#[derive(Clone, Copy, Debug)]
pub(super) struct ErrorPolicy {
    pub is_tolerant: bool,
    pub is_logged: bool,
    /// `None` retries for ever.
    pub retry_timeout: Option<Span>,
    pub retry_delay_max: Span,
}

impl ErrorPolicy {
    fn read(settings: &mut Settings<'_>) -> ErrorPolicy {
        let timeout_ms = settings.number("errors.retry.timeout", 0, i64::MIN..=i64::MAX);
        settings.flag("errors.log.include.messages", false);
        ErrorPolicy {
            is_tolerant: settings.choice("errors.tolerance", &[("none", false), ("all", true)]),
            is_logged: settings.flag("errors.log.enable", false),
            retry_timeout: u32::try_from(timeout_ms).ok().map(|ms| Span::from_millis(ms.into())),
            retry_delay_max: settings.millis("errors.retry.delay.max.ms", 60_000),
        }
    }
}

/// The settings of both kinds of connector.
#[derive(Clone, Debug)]
pub(super) struct CommonSettings {
    /// For keys, values and headers.
    pub converters: [Converter; 3],
    pub transforms: Transforms,
    pub errors: ErrorPolicy,
    pub overrides: ClientProperties,
}

impl CommonSettings {
    pub fn read(settings: &mut Settings<'_>, worker: &TaskDefaults) -> CommonSettings {
        // As in Kafka, `value.converter.*` counts only beside `value.converter`.
        let converters = ConverterRole::ALL.map(|role| {
            Converter::read(settings, role).unwrap_or_else(|| worker.converters[role as usize].clone())
        });
        CommonSettings {
            converters,
            transforms: Transforms::read(settings),
            errors: ErrorPolicy::read(settings),
            overrides: ClientProperties::read(settings, "override."),
        }
    }
}

/// `transaction.boundary` (KIP-618).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Boundary {
    Poll,
    Interval,
    Connector,
}

/// The settings of sources.
#[derive(Clone, Debug)]
pub(super) struct SourceSettings {
    pub requires_exactly_once: bool,
    pub boundary: Boundary,
    pub boundary_interval: Span,
    pub creation: CreationGroups,
}

impl SourceSettings {
    pub fn read(settings: &mut Settings<'_>, worker: &TaskDefaults) -> SourceSettings {
        let boundaries =
            [("poll", Boundary::Poll), ("interval", Boundary::Interval), ("connector", Boundary::Connector)];
        SourceSettings {
            requires_exactly_once: settings
                .choice("exactly.once.support", &[("requested", false), ("required", true)]),
            boundary: settings.choice(BOUNDARY, &boundaries),
            boundary_interval: settings
                .millis("transaction.boundary.interval.ms", worker.flush_interval.as_millis()),
            creation: if worker.creates_topics { CreationGroups::read(settings) } else { Default::default() },
        }
    }
}

/// The settings of sinks.
#[derive(Clone, Debug)]
pub(super) struct SinkSettings {
    pub topics: Vec<String>,
    pub pattern: Option<WholePattern>,
    pub dead_letter_topic: Option<String>,
    pub dead_letter_replication: i16,
    pub has_context_headers: bool,
}

impl SinkSettings {
    pub fn read(settings: &mut Settings<'_>) -> SinkSettings {
        let sink = SinkSettings {
            topics: settings.list("topics", ""),
            pattern: settings.pattern("topics.regex"),
            dead_letter_topic: settings.optional(DEAD_LETTER_TOPIC).map(str::to_owned),
            dead_letter_replication: settings.number(
                "errors.deadletterqueue.topic.replication.factor",
                3,
                -1..=i16::MAX,
            ),
            has_context_headers: settings.flag("errors.deadletterqueue.context.headers.enable", false),
        };
        sink.check(settings);
        sink
    }

    fn check(&self, settings: &mut Settings<'_>) {
        let message = match (self.topics.is_empty(), settings.optional("topics.regex").is_none()) {
            (true, true) => Some("Must configure one of topics or topics.regex"),
            (false, false) => {
                Some("topics and topics.regex are mutually exclusive options, but both are set.")
            }
            _ => None,
        };
        if let Some(message) = message {
            settings.error("topics", message);
            settings.error("topics.regex", message);
        }

        // The sink would read its own dead letters for ever.
        let Some(queue) = &self.dead_letter_topic else { return };
        if self.topics.contains(queue) {
            settings.error(
                "topics",
                format!("The DLQ topic '{queue}' may not be included in the list of topics"),
            );
        }
        if self.pattern.as_ref().is_some_and(|pattern| pattern.matches(queue)) {
            settings
                .error("topics.regex", format!("The DLQ topic '{queue}' may not be matched by topics.regex"));
        }
    }
}

/// Finds the class that runs `config`, which `settings` reads.
pub(super) fn read_plugin(
    settings: &mut Settings<'_>,
    config: &Properties,
    plugins: &Plugins,
) -> Option<Arc<dyn Plugin>> {
    let class = settings.required("connector.class");
    let plugin = plugins.of(config).cloned();
    if plugin.is_none() && !class.is_empty() {
        settings.error("connector.class", unknown_class(class, plugins));
    }
    plugin
}

/// Refuses a class in Kafka's words.
pub(crate) fn unknown_class(class: &str, plugins: &Plugins) -> String {
    let available = Vec::from_iter(plugins.iter().map(|plugin| plugin.class()));
    let hint = plugins.misspelled(class).map(|meant| format!(". Did you mean {meant}?")).unwrap_or_default();
    format!(
        "Failed to find any class that implements Connector and which name matches {class:.200}, available \
         connectors are: {}{hint}",
        available.join(", ")
    )
}

/// All that a source or sink is made from.
#[derive(Clone, Debug)]
pub(super) struct Setup {
    pub id: TaskId,
    pub plugin: Arc<dyn Plugin>,
    pub context: Context,
    /// The connector's config with the task's on top.
    pub config: Properties,
    pub worker: TaskDefaults,
    pub common: CommonSettings,
}

impl Setup {
    pub fn new(
        id: TaskId,
        mut context: Context,
        config: Properties,
        worker: TaskDefaults,
        plugins: &Plugins,
    ) -> Result<Setup, ConnectError> {
        let plugin = Settings::parse(&config, |settings| read_plugin(settings, &config, plugins))?;
        let plugin = plugin.expect("a class that is not found is a mistake");
        let mut common = Settings::parse(&config, |settings| CommonSettings::read(settings, &worker))?;

        // A failure on a record that the original would never make says nothing.
        if plugin.has_unknown_records(&config) {
            common.transforms = Transforms::default();
            let [_, value, _] = &mut common.converters;
            if !value.takes_structs() {
                *value = Converter::default_for(ConverterRole::Value);
            }
        }

        let has_reporter = common.errors.is_logged || dead_letter_topic(&config).is_some();
        context.reports_errant_records = has_reporter && plugin.connector_type() == ConnectorType::Sink;
        Ok(Setup { id, plugin, context, config, worker, common })
    }
}
