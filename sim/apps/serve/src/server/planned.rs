//! Opens the named listeners and the services' ports of a [`PortPlan`].

use std::net::{Ipv4Addr, SocketAddr};

use trial_node::Endpoint;
use trial_runner::OutsideHost;
use trial_scenarios::Scenario;
use trial_scenarios::ports::{NamedListener, Place, PortPlan};

use super::{BrokerSocket, Entrance, ListenError, Port, Server, bootstrap_servers, listen};
use crate::admission::Admission;
use crate::tls::Tls;

/// The addresses that a plan's ports have got, in its order.
#[derive(Clone, Debug, Default)]
pub struct BoundPlan {
    /// One for each of its listeners.
    pub listeners: Vec<BoundListener>,
    /// One for each port of a service, with the service's table.
    pub services: Vec<(&'static str, SocketAddr)>,
}

/// The addresses of a named listener.
#[derive(Clone, Debug)]
pub struct BoundListener {
    /// One for each of its ports.
    pub addresses: Vec<SocketAddr>,
    /// Those that it advertises, as a client's `bootstrap.servers`.
    pub bootstrap_servers: String,
}

impl BoundPlan {
    /// Lists the addresses of one service.
    pub fn of_service(&self, table: &str) -> Vec<SocketAddr> {
        self.services.iter().filter(|(service, _)| *service == table).map(|(_, address)| *address).collect()
    }
}

impl Server {
    /// Binds the ports of a plan that was made with `scenario`, for the clients of one host.
    ///
    /// # Errors
    /// [`ListenError`].
    pub fn bind_plan(
        &mut self,
        from: OutsideHost,
        plan: &PortPlan,
        scenario: &Scenario,
    ) -> Result<BoundPlan, ListenError> {
        let published = plan.places().filter(|place| matches!(place, Place::Published(_))).map(Place::port);
        let reserved = Vec::from_iter(published.chain(plan.reserved.iter().copied()));

        let mut bound = BoundPlan::default();
        for listener in &plan.listeners {
            let entrance = self.entrance(from, listener, &reserved)?;
            let addresses = entrance.iter().map(|it| it.port.address).collect();
            bound
                .listeners
                .push(BoundListener { addresses, bootstrap_servers: bootstrap_servers(&entrance) });
            self.entrances.push(entrance);
        }
        for planned in &plan.services {
            let to = scenario.ports_of(planned.service).swap_remove(planned.instance);
            let port = self.port(from, to, planned.place, &reserved)?;
            bound.services.push((planned.service, port.address));
            self.service_ports.push(port);
        }
        Ok(bound)
    }

    fn entrance(
        &self,
        from: OutsideHost,
        listener: &NamedListener,
        reserved: &[u16],
    ) -> Result<Entrance, ListenError> {
        let mut entrance = Entrance::new();
        for planned in &listener.ports {
            let tls = planned.tls.as_ref().map(Tls::of_stores).transpose();
            let tls = tls.map_err(|error| ListenError::Tls { listener: listener.name.clone(), error })?;
            let admission = match &planned.mechanisms[..] {
                [] => Admission::WithoutSasl,
                mechanisms => Admission::Sasl(mechanisms.into()),
            };

            let broker = planned.broker;
            let port =
                self.port(from, self.broker_listeners.brokers[broker].clone(), planned.place, reserved)?;
            let advertised_port = planned.advertised_port.unwrap_or(port.address.port());
            let advertised = Endpoint::new(planned.advertised_host.clone(), advertised_port);
            entrance.push(BrokerSocket { broker, port, advertised, tls, admission });
        }
        Ok(entrance)
    }

    fn port(
        &self,
        from: OutsideHost,
        to: Endpoint,
        place: Place,
        reserved: &[u16],
    ) -> Result<Port, ListenError> {
        let on_loopback = |port| listen(&self.runtime, SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let socket = match place {
            Place::Published(address) => listen(&self.runtime, address),
            Place::Internal(port) if reserved.contains(&port) => on_loopback(0),
            Place::Internal(port) => on_loopback(port).or_else(|_| on_loopback(0)),
        }?;
        Ok(Port { from, to, address: socket.local_addr().map_err(ListenError::Start)?, socket })
    }
}
