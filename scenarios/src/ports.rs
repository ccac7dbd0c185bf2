//! The real ports through which clients reach a scenario's brokers and services, as a Compose file gives them.
//!
//! They travel beside the scenario and are never saved: a run does not depend on them, and they hold private keys.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

/// The ports of a deployment.
#[derive(Clone, Debug, Default)]
pub struct PortPlan {
    /// The brokers' listeners. The first suits a client on this machine best.
    pub listeners: Vec<NamedListener>,
    /// The ports of the services' instances.
    pub services: Vec<ServicePort>,
    /// The published ports on which nothing listens.
    pub closed: Vec<u16>,
    /// The ports that other programs need. Internal ports keep clear of them.
    pub reserved: Vec<u16>,
}

/// A listener of the brokers. A client that comes through it is told its addresses.
#[derive(Clone, Debug)]
pub struct NamedListener {
    /// Its name, in upper case.
    pub name: String,
    /// At least one. A broker has several if its port is published more than once.
    pub ports: Vec<BrokerPort>,
}

/// One port of a listener.
#[derive(Clone, Debug)]
pub struct BrokerPort {
    /// The broker's index in the scenario.
    pub broker: usize,
    /// The port's place.
    pub place: Place,
    /// The host that the broker advertises.
    pub advertised_host: String,
    /// The port that it advertises. Defaults to the one that it listens on.
    pub advertised_port: Option<u16>,
    /// The keys, if it speaks TLS.
    pub tls: Option<TlsStores>,
    /// The SASL mechanisms. Without any, clients do not log in.
    pub mechanisms: Vec<String>,
}

/// The port of one instance of a service.
#[derive(Clone, Debug)]
pub struct ServicePort {
    /// The service's table.
    pub service: &'static str,
    /// The instance's index.
    pub instance: usize,
    /// The port's place.
    pub place: Place,
}

/// The address of a port. Port 0 stands for a free one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// Clients rely on this address.
    Published(SocketAddr),
    /// Only other containers would reach this port. It opens on 127.0.0.1, and moves if its number is taken.
    Internal(u16),
}

/// The contents of a listener's stores, as JKS, PKCS#12 or PEM.
#[derive(Clone, Default)]
pub struct TlsStores {
    /// The broker's key and certificates.
    pub keystore: Vec<u8>,
    /// `ssl.keystore.password`.
    pub keystore_password: Option<String>,
    /// `ssl.key.password`.
    pub key_password: Option<String>,
    /// The authorities of clients' certificates, if clients are asked for one.
    pub truststore: Option<Vec<u8>>,
    /// `ssl.truststore.password`.
    pub truststore_password: Option<String>,
    /// True for `ssl.client.auth=required`.
    pub requires_certificate: bool,
    /// `ssl.principal.mapping.rules`.
    pub principal_rules: Option<String>,
}

impl fmt::Debug for TlsStores {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TlsStores")
    }
}

impl PortPlan {
    /// Lists the places of the listeners' ports, and then of the services'.
    pub fn places(&self) -> impl Iterator<Item = Place> {
        let of_brokers = self.listeners.iter().flat_map(|listener| &listener.ports).map(|port| port.place);
        of_brokers.chain(self.services.iter().map(|port| port.place))
    }

    /// Returns the same listeners and services on free ports of 127.0.0.1, which the brokers advertise.
    #[must_use]
    pub fn on_free_ports(&self) -> PortPlan {
        let mut plan = self.clone();
        for port in plan.listeners.iter_mut().flat_map(|listener| &mut listener.ports) {
            *port = port.for_this_machine(0);
        }
        for port in &mut plan.services {
            port.place = Place::Internal(0);
        }
        plan
    }
}

impl Place {
    /// Returns the number of the port.
    pub fn port(self) -> u16 {
        match self {
            Place::Published(address) => address.port(),
            Place::Internal(port) => port,
        }
    }
}

impl BrokerPort {
    /// Returns the `security.protocol` that its clients need.
    pub fn protocol(&self) -> &'static str {
        match (self.mechanisms.is_empty(), self.tls.is_none()) {
            (true, true) => "PLAINTEXT",
            (true, false) => "SSL",
            (false, true) => "SASL_PLAINTEXT",
            (false, false) => "SASL_SSL",
        }
    }

    /// Returns a port with the same security that clients on this machine can use.
    #[must_use]
    pub fn for_this_machine(&self, number: u16) -> BrokerPort {
        // A certificate is usually made out to the name.
        let needs_name = self.tls.is_some() && self.advertised_host != "127.0.0.1";
        let advertised_host = if needs_name { "localhost" } else { "127.0.0.1" }.to_owned();
        BrokerPort { place: Place::Internal(number), advertised_host, advertised_port: None, ..self.clone() }
    }

    /// Returns true if the advertised host is the client's own machine.
    pub fn advertises_loopback(&self) -> bool {
        let host = &self.advertised_host;
        host.eq_ignore_ascii_case("localhost") || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }
}
