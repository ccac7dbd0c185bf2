//! Finds the ignored settings of clients and brokers that could have changed what a scenario delivers.

use trial_service::ScenarioView;
use trial_sorted::SortedSet;

use crate::Scenario;
use crate::server_properties::decides_delivery;

impl Scenario {
    /// Returns a sentence for each.
    pub(crate) fn unobeyed_settings(&self) -> impl Iterator<Item = String> {
        let of_steps = self.admin_steps().flat_map(|step| &step.broker_config);
        let of_brokers = self.cluster.config.iter().chain(of_steps);
        let of_brokers = of_brokers.filter(|(name, value)| decides_delivery(name, &value.text()));

        let names = SortedSet::from_iter(of_brokers.map(|(name, _)| name).chain(&self.not_obeyed));
        names
            .into_iter()
            .filter_map(|name| Some(format!("{name} was not obeyed: {}", self.consequence(name)?)))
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
            "enable.auto.offset.store" => Some("only a consume workload commits in the background"),
            "interceptor.classes" => Some("an interceptor can change or drop records"),
            "partitioner" => {
                // One hash is as good as another until two writers must agree on the partition of a key.
                let writers = self.workloads.iter().filter(|it| it.get_ref().producer().is_some()).count();
                let has_others = writers > 1 || self.inventories().any(|it| !it.topics.is_empty());
                has_others.then_some("Trial places keys by murmur2, as Java does, and librdkafka by CRC-32")
            }
            _ => Some("it can change what your system delivers"),
        }
    }
}
