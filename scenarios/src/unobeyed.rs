//! Finds the ignored settings of clients and brokers that could have changed what a scenario delivers.

use trial_node::Span;
use trial_node::config::Value;
use trial_service_api::ScenarioView;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::folded;
use trial_workloads::Workload;

use crate::Scenario;
use crate::server_properties::decides_delivery;
use crate::tables::cluster::number;

pub(crate) const STORE: &str = "enable.auto.offset.store";
/// Stands in `unsupported` for a consumer that is librdkafka's. Few of them spell out [`STORE`].
pub(crate) const BACKGROUND_COMMIT: &str = "librdkafka's auto commit";
/// Stands in `unsupported` before the name of a broker's image that an import does not know.
pub const START_SCRIPT_OF: &str = "the start script of ";

/// Returns true for the common properties of a consumer that Java does not have.
pub(crate) fn is_only_librdkafkas(name: &str) -> bool {
    let starts = "auto.commit.enable enable.partition.eof fetch.error. fetch.message. fetch.wait. \
        metadata.broker.list queued. sasl.mechanisms socket.keepalive. socket.timeout. statistics.";
    starts.split(' ').any(|start| folded(name).starts_with(&folded(start)))
}

impl Scenario {
    /// Returns a sentence for each.
    pub(crate) fn unobeyed_settings(&self) -> impl Iterator<Item = String> {
        let of_steps = self.admin_steps().flat_map(|step| &step.broker_config);
        let of_brokers = self.cluster.config.iter().chain(of_steps).chain(self.node_configs().flatten());
        let of_brokers = of_brokers.filter(|(name, value)| decides_delivery(name, &value.text()));

        let names = SortedSet::from_iter(of_brokers.map(|(name, _)| name).chain(&self.not_obeyed));
        let named = names
            .into_iter()
            .filter_map(|name| Some(format!("{name} is not supported: {}", self.consequence(name)?)));

        let overruns = self.slow_committers().any(|(each, config)| {
            let limit = Span::from_millis(number(config, "max.poll.interval.ms").unwrap_or(300_000));
            each > limit && config.get(STORE).is_some_and(|it| it.text() == "true")
        });
        named.chain(overruns.then(|| format!("{STORE} is supported only until max.poll.interval.ms runs out; a record then counts as processed")))
    }

    /// Lists the consumers that commit automatically and take time for a record, with that time and their configs.
    fn slow_committers(&self) -> impl Iterator<Item = (Span, &SortedMap<String, Value>)> {
        self.enabled_workloads().filter(|it| matches!(it, Workload::Consume(_))).filter_map(|workload| {
            let config = workload.consumer().filter(|it| it.group.is_some())?.config;
            let commits = config.get("enable.auto.commit").is_none_or(|it| it.text() == "true");
            let each = workload.processing_time().longest();
            (commits && each > Span::ZERO).then_some((each, config))
        })
    }

    /// Says how a run differs without a setting, unless the scenario has nothing that it would act on.
    fn consequence(&self, name: &str) -> Option<&'static str> {
        match name {
            "allow.auto.create.topics" => {
                let creates = self.broker_config("auto.create.topics.enable").is_none_or(|it| it == "true");
                let deletes = self.admin_steps().any(|step| !step.delete_topics.is_empty());
                (creates && deletes).then_some("Trial's consumers do not create a deleted topic again")
            }
            "auto.register.schemas" => {
                (!self.schema_registry().is_empty()).then_some("Trial's producers register their schemas")
            }
            BACKGROUND_COMMIT => self.slow_committers().any(|(_, config)| !config.contains_key(STORE)).then_some(
                "it can commit a record that is not yet processed; set enable.auto.offset.store to simulate that",
            ),
            STORE => Some("only a consume workload commits in the background"),
            "offsets.topic.replication.factor" => Some(
                "yours is above the number of brokers, so a group on real Kafka gets no record; lower it",
            ),
            "interceptor.classes" => Some("an interceptor can change or drop records"),
            _ if name.starts_with(START_SCRIPT_OF) => Some(
                "Trial assumed that the image turns KAFKA_ variables into configs; check that, or your broker may ignore them",
            ),
            _ => Some("it can change what your system delivers"),
        }
    }
}
