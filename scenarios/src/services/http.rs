//! The services that real clients reach over HTTP.

use toml::Table;
use trial_connect::ConnectFiles;
use trial_node::Endpoint;
use trial_service::Service;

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
    /// Kafka Connect's REST API.
    Connect,
}

impl HttpService {
    /// All of them, each after those that it may use.
    pub const ALL: [HttpService; 4] =
        [HttpService::Registry, HttpService::Rest, HttpService::Ksql, HttpService::Connect];

    /// Returns the name of its table in a scenario, and of its flag.
    pub fn name(self) -> &'static str {
        match self {
            HttpService::Registry => "registry",
            HttpService::Rest => "rest",
            HttpService::Ksql => "ksql",
            HttpService::Connect => "connect",
        }
    }

    /// Returns the entry that its flag adds to a scenario without it.
    pub fn one_instance(self) -> Table {
        let count = if self == HttpService::Connect { "workers" } else { "instances" };
        Table::from_iter([(count.to_owned(), 1.into())])
    }
}

impl Scenario {
    /// Lists the instances of a service; none if the scenario lacks it.
    pub fn ports_of(&self, service: HttpService) -> Vec<Endpoint> {
        self.ports_of_table(service.name())
    }

    /// Returns the relay at which file connectors leave their orders, if `--connect-files` has added it.
    pub fn file_relay(&self) -> Option<Endpoint> {
        self.ports_of_table(ConnectFiles::MANIFEST.table).pop()
    }

    fn ports_of_table(&self, table: &str) -> Vec<Endpoint> {
        let deployed = self.services.iter().find(|deployed| deployed.manifest.table == table);
        deployed.map(|deployed| deployed.deployment.open_ports()).unwrap_or_default()
    }
}
