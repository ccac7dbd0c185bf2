//! Opens the ports through which one instance reaches the brokers and the services.
//!
//! Each instance has its own, since a port tells whose request arrives, and tries run side by side. The ports of a
//! Compose file are therefore not opened, but lead to these.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

use trial_node::Endpoint;
use trial_process::PortRoutes;
use trial_real_brokers::Guest;
use trial_runner::OutsideHost;
use trial_scenarios::ports::{Place, PortPlan};
use trial_scenarios::{HttpService, Scenario};
use trial_serve::Server;

use crate::Obstacle;

/// An instance's way to the cluster.
pub(super) struct Access {
    pub bootstrap: String,
    /// The scenario's services, each with its URLs.
    pub services: Vec<(HttpService, String)>,
    /// All ports that lead to the cluster.
    pub ports: Vec<u16>,
    pub routes: Option<PortRoutes>,
}

impl Access {
    /// An instance that takes turns uses the hosts' names, which only the scheduler knows.
    pub fn by_name(scenario: &Scenario, hosts: &[Endpoint]) -> Access {
        let list = |scheme: &str, endpoints: Vec<Endpoint>| {
            let address =
                |to: &Endpoint| format!("{scheme}{}{}:{}", to.host.as_str(), Guest::DOMAIN, to.port);
            Vec::from_iter(endpoints.iter().map(address)).join(",")
        };
        let services = scenario
            .known_services
            .with_ports()
            .into_iter()
            .map(|it| (it, list("http://", scenario.ports_of(it.name))));
        Access {
            bootstrap: list("", trial_scenarios::plan::bootstrap(scenario)),
            services: services.filter(|(_, urls)| !urls.is_empty()).collect(),
            ports: hosts.iter().map(|host| host.port).collect(),
            routes: None,
        }
    }

    pub fn open(
        server: &mut Server,
        from: OutsideHost,
        scenario: &Scenario,
        plan: &PortPlan,
        scratch: &Path,
    ) -> Result<Access, Obstacle> {
        let bound = server.bind_plan(from, &plan.on_free_ports(), scenario).map_err(Obstacle::new)?;
        let of_brokers = bound.listeners.iter().flat_map(|listener| &listener.addresses);
        let of_services = bound.services.iter().map(|(_, address)| address);
        let mut ports = Vec::from_iter(of_brokers.chain(of_services).map(SocketAddr::port));

        let published = plan.places().zip(&ports).filter(|(place, _)| matches!(place, Place::Published(_)));
        // The user's real containers may be up, and must get nothing from a test.
        let closed = plan.closed.iter().map(|port| (*port, PortRoutes::REFUSED));
        let routes = Vec::from_iter(published.map(|(place, own)| (place.port(), *own)).chain(closed));
        let routes = PortRoutes::create(scratch, &routes).map_err(Obstacle::new)?;

        let bootstrap = match bound.listeners.first() {
            Some(listener) => listener.bootstrap_servers.clone(),
            None => {
                let addresses = server.bind_for(from).map_err(Obstacle::new)?;
                ports.extend(addresses.iter().map(SocketAddr::port));
                Vec::from_iter(addresses.iter().map(SocketAddr::to_string)).join(",")
            }
        };

        let mut services = Vec::new();
        for service in scenario.known_services.with_ports() {
            let mut addresses = bound.of_service(service.name);
            if addresses.is_empty() {
                let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
                addresses = server
                    .bind_service(from, any_port, scenario.ports_of(service.name))
                    .map_err(Obstacle::new)?;
                ports.extend(addresses.iter().map(SocketAddr::port));
            }
            services.extend((!addresses.is_empty()).then(|| (service, server.urls(&addresses))));
        }
        Ok(Access { bootstrap, services, ports, routes })
    }
}
