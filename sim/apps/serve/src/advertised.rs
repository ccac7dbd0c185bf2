//! Rewrites simulated broker addresses in responses to the real addresses that clients connect to.

use std::fmt;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use trial_node::Endpoint;
use trial_sorted::SortedMap;
use trial_wire::message::for_each_address;
use trial_wire::{ResponseKind, StrBytes};

use crate::peers::BrokerListeners;
use crate::server::ListenError;

/// The longest name that DNS allows.
const NAME_MAX: usize = 253;

/// The address at which clients reach the first broker, if a proxy or a container stands in between.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdvertisedAddress {
    /// A name or an IP address. Only clients resolve it.
    pub host: String,
    /// The first broker's port, which the others follow. Without it, each advertises the port that it listens on.
    pub port: Option<u16>,
}

impl AdvertisedAddress {
    /// Returns the endpoint to advertise for each of the addresses that brokers listen on.
    pub(crate) fn endpoints(&self, bound: &[SocketAddr]) -> Result<Vec<Endpoint>, ListenError> {
        let ports: Vec<u16> = match self.port {
            Some(first) => (first..=u16::MAX).take(bound.len()).collect(),
            None => bound.iter().map(SocketAddr::port).collect(),
        };
        if ports.len() < bound.len() {
            return Err(ListenError::AdvertisedPorts { first: self.clone(), count: bound.len() });
        }

        let host = StrBytes::from_string(self.host.clone());
        Ok(ports.into_iter().map(|port| Endpoint { host: host.clone(), port }).collect())
    }
}

impl FromStr for AdvertisedAddress {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<AdvertisedAddress, &'static str> {
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if !text.ends_with(']') && text.parse::<Ipv6Addr>().is_err() => {
                (host, Some(port))
            }
            _ => (text, None),
        };
        let host = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);

        let is_name = (1..=NAME_MAX).contains(&host.len())
            && host.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
        match host.parse::<IpAddr>() {
            Ok(ip) if ip.is_unspecified() => {
                return Err(
                    "clients cannot connect to a wildcard address; give the name or address that they use",
                );
            }
            Err(_) if !is_name => {
                return Err("expected a name or an IP address, with or without a port, as in kafka:9092");
            }
            _ => {}
        }

        let number = |port: &str| port.parse().ok().filter(|&port| port != 0);
        let port = port.map(|port| number(port).ok_or("expected a port from 1 to 65535")).transpose()?;
        Ok(AdvertisedAddress { host: host.to_owned(), port })
    }
}

impl fmt::Display for AdvertisedAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port {
            Some(port) if self.host.contains(':') => write!(f, "[{}]:{port}", self.host),
            Some(port) => write!(f, "{}:{port}", self.host),
            None => f.write_str(&self.host),
        }
    }
}

/// Maps each broker's simulated host and port to its real address.
#[derive(Clone, Debug, Default)]
pub(crate) struct Advertised {
    addresses: SortedMap<(StrBytes, u16), (StrBytes, u16)>,
}

impl Advertised {
    /// `addresses` holds the brokers' indexes, each with its real address.
    pub(crate) fn new(broker_listeners: &BrokerListeners, addresses: &[(usize, Endpoint)]) -> Advertised {
        let mut known = SortedMap::new();
        for (index, address) in addresses {
            let broker = &broker_listeners.brokers[*index];
            for port in broker_listeners.other_ports.iter().chain([&broker.port]) {
                known.insert((broker.host.clone(), *port), (address.host.clone(), address.port));
            }
        }
        Advertised { addresses: known }
    }

    /// Replaces any simulated broker addresses in a response with the real ones.
    pub(crate) fn translate(&self, body: &mut ResponseKind) {
        for_each_address(body, |host, port| self.replace(host, port));
    }

    fn replace(&self, host: &mut StrBytes, port: &mut i32) {
        let Ok(old_port) = u16::try_from(*port) else { return };
        if let Some((new_host, new_port)) = self.addresses.get(&(host.clone(), old_port)) {
            (*host, *port) = (new_host.clone(), i32::from(*new_port));
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::messages::metadata_response::MetadataResponseBroker;
    use trial_wire::messages::{FindCoordinatorResponse, MetadataResponse};

    use super::*;

    fn advertised() -> Advertised {
        let brokers = [Endpoint::new("broker-1", 9092), Endpoint::new("broker-2", 9092)];
        let at = |port| Endpoint::new("127.0.0.1", port);
        Advertised::new(&BrokerListeners::open(brokers.to_vec()), &[(0, at(4001)), (1, at(4002))])
    }

    #[test]
    fn known_brokers_are_translated_and_others_left() {
        let broker = |host: &str, port| {
            MetadataResponseBroker::default()
                .with_host(StrBytes::from_string(host.to_owned()))
                .with_port(port)
        };
        let brokers = vec![broker("broker-2", 9092), broker("broker-1", 9093), broker("elsewhere", 9092)];
        let mut body = ResponseKind::Metadata(MetadataResponse::default().with_brokers(brokers));
        advertised().translate(&mut body);
        let brokers = vec![broker("127.0.0.1", 4002), broker("broker-1", 9093), broker("elsewhere", 9092)];
        assert_eq!(body, ResponseKind::Metadata(MetadataResponse::default().with_brokers(brokers)));
    }

    #[test]
    fn addresses_are_names_or_ips_with_or_without_a_port() {
        for (text, host, port) in [
            ("kafka", "kafka", None),
            ("my_kafka.test:19092", "my_kafka.test", Some(19_092)),
            ("127.0.0.1:1", "127.0.0.1", Some(1)),
            ("::1", "::1", None),
            ("[::1]", "::1", None),
            ("[::1]:9092", "::1", Some(9092)),
        ] {
            let address: AdvertisedAddress = text.parse().unwrap();
            assert_eq!((address.host.as_str(), address.port), (host, port));
            assert_eq!(address.to_string().parse(), Ok(address));
        }

        for (text, why) in [
            ("", "a name"),
            (":9092", "a name"),
            ("PLAINTEXT://kafka:9092", "a name"),
            ("a:1,b:2", "a name"),
            ("0.0.0.0:9092", "wildcard"),
            ("::", "wildcard"),
            ("kafka:", "a port from"),
            ("kafka:0", "a port from"),
            ("kafka:65536", "a port from"),
        ] {
            assert!(text.parse::<AdvertisedAddress>().unwrap_err().contains(why), "{text}");
        }
    }

    #[test]
    fn ports_follow_the_advertised_one_or_are_the_bound_ones() {
        let bound = [4001, 5000].map(|port| SocketAddr::from(([0, 0, 0, 0], port)));
        let endpoints = |text: &str| text.parse::<AdvertisedAddress>().unwrap().endpoints(&bound);
        let at = |ports: [u16; 2]| ports.map(|port| Endpoint::new("kafka", port));

        assert_eq!(endpoints("kafka").unwrap(), at([4001, 5000]));
        assert_eq!(endpoints("kafka:65534").unwrap(), at([65_534, 65_535]));
        assert!(matches!(endpoints("kafka:65535"), Err(ListenError::AdvertisedPorts { count: 2, .. })));
    }

    #[test]
    fn no_coordinator_stays_none() {
        let none = ResponseKind::FindCoordinator(FindCoordinatorResponse::default().with_port(-1));
        let mut body = none.clone();
        advertised().translate(&mut body);
        assert_eq!(body, none);
    }
}
