//! The properties that a scenario can select: those of the checkers, and those that services bring.

use trial_node::{Property, PropertyInfo};
use trial_workloads::Workload;

use crate::{CheckerSelection, Scenario, Services};

impl Services {
    /// Finds one of [`Services::properties`] by its exact name.
    pub fn property_named(&self, name: &str) -> Option<Property> {
        if self.own_property_names().any(|own| own == name) {
            self.require_all();
        }
        self.linked_properties().map(|info| info.property).find(|property| property.name() == name)
    }

    /// Lists the properties of Kafka, and then those of these services. Stand-ins cannot answer this.
    pub fn properties(&self) -> Vec<&'static PropertyInfo> {
        self.require_all();
        self.linked_properties().collect()
    }

    /// Lists the names of [`Services::properties`], which stand-ins know too.
    pub fn property_names(&self) -> Vec<&'static str> {
        trial_checkers::PROPERTIES.iter().map(PropertyInfo::name).chain(self.own_property_names()).collect()
    }

    /// Leaves out the properties of stand-ins. Only a deployed service can violate those, so no run misses them.
    fn linked_properties(&self) -> impl Iterator<Item = &'static PropertyInfo> {
        trial_checkers::PROPERTIES.iter().chain(self.manifests().flat_map(|service| service.properties))
    }
}

impl Scenario {
    /// Returns true if a probe runs, and with it the contracts.
    pub fn has_probe(&self) -> bool {
        self.enabled_workloads().any(|workload| matches!(workload, Workload::Probe(_)))
    }

    /// Returns true if the topic belongs to a probe, whether that runs or not.
    pub(crate) fn is_probed(&self, topic: &str) -> bool {
        self.probes().any(|probe| probe.topics().contains(&topic))
    }

    pub(crate) fn probes(&self) -> impl Iterator<Item = &Workload> {
        let all = self.workloads.iter().map(|workload| workload.get_ref());
        all.filter(|workload| matches!(workload, Workload::Probe(_)))
    }

    /// Lists the topics whose leaders and replicas a probe moves.
    pub fn shuffled_topics(&self) -> impl Iterator<Item = &str> {
        self.workloads.iter().filter_map(|workload| match workload.get_ref() {
            Workload::Probe(probe) => probe.controller.as_deref(),
            _ => None,
        })
    }

    /// Lists the selected properties for a report, without those that none of its services checks.
    pub fn checked_properties(&self) -> Vec<Property> {
        let manifests = || self.services.iter().map(|service| service.manifest);
        let own = trial_checkers::PROPERTIES.iter().chain(manifests().flat_map(|it| it.properties));
        let shared = manifests().flat_map(|it| it.shared_properties).copied();
        let checked = Vec::from_iter(own.map(|info| info.property).chain(shared));
        self.selected_properties().into_iter().filter(|property| checked.contains(property)).collect()
    }

    /// Lists the properties that `expect.checkers` selects. Their violations count, whichever service finds them.
    pub fn selected_properties(&self) -> Vec<Property> {
        let mut all = Vec::from_iter(self.known_services.linked_properties().map(|info| info.property));

        let has_contracts = self.has_probe();
        all.retain(|property| has_contracts || !trial_checkers::needs_probe(*property));
        all.retain(|property| {
            self.can_have_share_groups() || !trial_checkers::is_about_share_groups(*property)
        });
        match &self.expect.checkers {
            CheckerSelection::All => all,
            CheckerSelection::Named(names) => names
                .iter()
                .filter_map(|name| all.iter().copied().find(|property| property.name() == name))
                .collect(),
        }
    }
}
