//! The services that real clients reach over HTTP.

use toml::Table;
use trial_node::Endpoint;
use trial_service_api::{HttpPort, ServiceKind};

use crate::{Scenario, Services};

/// A service whose port `trial serve` and `trial test` can open.
#[derive(Clone, Copy, Debug)]
pub struct HttpService {
    /// The name of its table, and of its flag if it has one.
    pub name: &'static str,
    /// Its port.
    pub port: HttpPort,
}

impl HttpService {
    /// Returns the entry that a flag adds to a scenario without the service.
    pub fn one_instance(self) -> Table {
        Table::from_iter(self.port.count_key.map(|key| (key.to_owned(), 1.into())))
    }
}

impl Services {
    /// Lists those that have a port.
    pub fn with_ports(&self) -> Vec<HttpService> {
        self.require_all();
        self.manifests().filter_map(|it| Some(HttpService { name: it.table, port: it.port? })).collect()
    }
}

impl Scenario {
    /// Lists the HTTP ports of its services that real clients may use.
    pub fn open_ports(&self) -> Vec<Endpoint> {
        self.services.iter().flat_map(|service| service.deployment.open_ports()).collect()
    }

    /// Lists the instances of the service with this table; none if the scenario lacks it.
    pub fn ports_of(&self, table: &str) -> Vec<Endpoint> {
        self.service(table).map(|service| service.deployment.open_ports()).unwrap_or_default()
    }

    /// Lists the instances of its schema registry, if it has one.
    pub fn registry_ports(&self) -> Vec<Endpoint> {
        let registry =
            self.services.iter().find(|it| matches!(it.manifest.kind, ServiceKind::SchemaRegistry));
        registry.map(|service| service.deployment.open_ports()).unwrap_or_default()
    }
}
