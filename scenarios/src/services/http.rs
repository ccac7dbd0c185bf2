//! The services that real clients reach over HTTP.

use trial_node::Endpoint;

use crate::Scenario;

/// A service whose port `trial serve` and `trial test` can open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HttpService {
    /// The schema registry.
    Registry,
    /// The REST proxy.
    Rest,
    /// ksqlDB's REST API.
    Ksql,
}

impl HttpService {
    /// All of them, each after those that it may use.
    pub const ALL: [HttpService; 3] = [HttpService::Registry, HttpService::Rest, HttpService::Ksql];

    /// Returns the name of its table in a scenario, and of its flag.
    pub fn name(self) -> &'static str {
        match self {
            HttpService::Registry => "registry",
            HttpService::Rest => "rest",
            HttpService::Ksql => "ksql",
        }
    }
}

impl Scenario {
    /// Lists the instances of a service; none if the scenario lacks it.
    pub fn ports_of(&self, service: HttpService) -> Vec<Endpoint> {
        let deployed = self.services.iter().find(|deployed| deployed.manifest.table == service.name());
        deployed.map(|deployed| deployed.deployment.open_ports()).unwrap_or_default()
    }
}
