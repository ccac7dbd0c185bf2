//! Reads a broker's listeners: their ports, advertised addresses and protocols.

use std::cell::RefCell;
use std::net::{Ipv4Addr, SocketAddr};

use trial_scenarios::ports::{BrokerPort, Place};
use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedSet;

use super::broker::Container;
use super::{ports, security};
use crate::description::{Node, settings_note};
use crate::images::Maker;
use crate::wiring::{ListenerPort, Security, Wiring};
use crate::{ImportError, ServeOptions};

const PROTOCOLS: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
/// Parts of the names of the properties that concern listeners and security.
const SUBJECTS: [&str; 7] =
    ["advertised.", "authorizer.", "listener", "principal.", "sasl.", "security.", "ssl."];

/// A broker's container with its properties. It remembers which of them have been asked for.
pub(super) struct Broker<'a> {
    pub container: &'a Container,
    config: &'a Configs,
    /// True if Trial runs among the project's containers.
    is_in_container: bool,
    used: RefCell<SortedSet<String>>,
}

/// An entry of `listeners` or `advertised.listeners`.
struct Address<'a> {
    listener: String,
    host: &'a str,
    /// `None` if only a run could tell.
    port: Option<u16>,
}

/// Returns the ports of a server, and takes all that concerns them out of `config`.
pub(super) fn take(
    container: &Container,
    Node { config, is_broker, .. }: &mut Node,
    options: &ServeOptions,
    wiring: &mut Wiring,
    notes: &mut Vec<String>,
) -> Result<Vec<ListenerPort>, ImportError> {
    let Some(logins) = &mut wiring.security else { return Ok(Vec::new()) };
    let broker =
        Broker { container, config, is_in_container: options.containers.is_some(), used: RefCell::default() };
    let listeners = broker.listeners()?;
    let advertised = broker.addresses("advertised.listeners")?;
    let of_controllers = broker.get("controller.listener.names").unwrap_or("CONTROLLER").to_ascii_uppercase();
    security::add_authorizer(&broker, logins, notes);

    let mut ports = Vec::new();
    for own in listeners
        .iter()
        .filter(|it| *is_broker && !of_controllers.split(',').any(|name| name.trim() == it.listener))
    {
        let advertised = advertised.iter().find(|it| it.listener == own.listener);
        // A listener gets its relay even without its keys, which a job may yet make.
        let in_container =
            wiring.replacement.as_mut().map(|plan| plan.place(&container.service.name, broker.socket(own)));
        let mut port = match broker.port(own, advertised, logins, notes) {
            Ok(port) => port,
            Err(why) => {
                wiring.closed.insert(format!("left out the listener {}: {why}", own.listener));
                logins.not_obeyed.insert(format!("listener {}", own.listener));
                continue;
            }
        };

        let places = match in_container {
            Some(place) => {
                port.advertised_port = port.advertised_port.or(own.port);
                vec![place]
            }
            None => ports::published(container, own.port.unwrap_or_default(), options.bind)?,
        };
        let mut all = Vec::from_iter(places.into_iter().map(|place| BrokerPort { place, ..port.clone() }));
        all.extend(all.is_empty().then_some(BrokerPort { advertised_port: None, ..port }));
        let service = &container.service.name;
        ports.extend(all.into_iter().map(|port| ListenerPort {
            service: service.clone(),
            listener: own.listener.clone(),
            port,
        }));
    }

    let used = broker.used.into_inner();
    config.retain(|name, _| !used.contains(name));
    let unused = config.extract_if(.., |name, _| SUBJECTS.iter().any(|part| name.contains(part)));
    let unused = Vec::from_iter(unused.map(|(name, _)| name));
    logins.not_obeyed.extend(
        unused.iter().filter(|name| name.contains("principal.") || name.contains(".handler.")).cloned(),
    );
    notes.extend(settings_note(
        "for traffic between servers, which Trial trusts, or not implemented",
        &unused,
    ));
    Ok(ports)
}

impl Broker<'_> {
    /// Returns a property that is not empty, and counts it as obeyed.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.used.borrow_mut().insert(name.to_owned());
        self.config.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns a property that is set for one listener.
    pub fn only_for(&self, listener: &str, name: &str) -> Option<&str> {
        self.get(&format!("listener.name.{}.{name}", listener.to_ascii_lowercase()))
    }

    /// Returns a listener's own property, or else the broker's.
    pub fn get_for(&self, listener: &str, name: &str) -> Option<&str> {
        let general = self.get(name);
        self.only_for(listener, name).or(general)
    }

    fn addresses(&self, property: &str) -> Result<Vec<Address<'_>>, ImportError> {
        let entries =
            self.get(property).unwrap_or_default().split(',').map(str::trim).filter(|it| !it.is_empty());
        let what = || format!("{property}: expected entries such as NAME://HOST:PORT, between commas");
        entries
            .map(|entry| Address::parse(entry).ok_or_else(|| self.container.service.error(&what())))
            .collect()
    }

    /// Returns `listeners`, or what the image puts in its place.
    fn listeners(&self) -> Result<Vec<Address<'_>>, ImportError> {
        let given = self.addresses("listeners")?;
        if !given.is_empty() {
            return Ok(given);
        }

        let advertised = self.addresses("advertised.listeners")?;
        let has_own_default = self.container.image().listens_on_9092()
            && advertised.iter().all(|it| it.listener == "PLAINTEXT");
        if !advertised.is_empty() && !has_own_default {
            return Ok(advertised);
        }

        let port = self.get("port").and_then(|port| port.parse().ok()).or(Some(9092));
        Ok(vec![Address { listener: "PLAINTEXT".to_owned(), host: "", port }])
    }

    /// Returns the address that a listener binds in its container.
    fn socket(&self, own: &Address) -> SocketAddr {
        let is_local = self.get("listeners").is_some() && matches!(own.host, "localhost" | "127.0.0.1");
        let ip = if is_local { Ipv4Addr::LOCALHOST } else { Ipv4Addr::UNSPECIFIED };
        (ip, own.port.unwrap_or_default()).into()
    }

    fn protocol(&self, listener: &str) -> Result<&'static str, String> {
        let map = self.get("listener.security.protocol.map");
        let mut pairs = map.unwrap_or_default().split(',').filter_map(|pair| pair.split_once(':'));
        let mapped = pairs.find(|(name, _)| name.trim().eq_ignore_ascii_case(listener));
        let named = mapped.map_or(listener, |(_, protocol)| protocol.trim());

        // Other images may have a map of their own.
        let is_known_image =
            matches!(self.container.image().maker(), Maker::Apache | Maker::Confluent | Maker::Wurstmeister);
        let may_be_plain =
            map.is_none() && !is_known_image && !listener.contains("SASL") && !listener.contains("SSL");
        let known = PROTOCOLS.into_iter().find(|protocol| protocol.eq_ignore_ascii_case(named));
        known.or(may_be_plain.then_some("PLAINTEXT")).ok_or_else(|| {
            "listener.security.protocol.map gives it no protocol, so a real broker would not start".to_owned()
        })
    }

    /// Describes a listener as an internal port, or says why it cannot be opened.
    fn port(
        &self,
        own: &Address,
        advertised: Option<&Address>,
        logins: &mut Security,
        notes: &mut Vec<String>,
    ) -> Result<BrokerPort, String> {
        let listener = &own.listener;
        let protocol = self.protocol(listener)?;
        let has_sasl = protocol.starts_with("SASL");
        let tls =
            protocol.ends_with("SSL").then(|| security::stores(self, listener, has_sasl)).transpose()?;
        let mechanisms =
            if has_sasl { security::add_logins(self, listener, logins, notes)? } else { Vec::new() };

        let (host, advertised_port) =
            match (advertised, self.get("advertised.host.name"), self.get("advertised.port")) {
                (Some(advertised), ..) => (advertised.host, advertised.port),
                (None, None, None) => (own.host, own.port),
                (None, host, port) => (host.unwrap_or(own.host), port.and_then(|port| port.parse().ok())),
            };
        let advertised_host = self.known_host(host).unwrap_or_else(|| {
            let is_inner = self.is_in_container
                && ports::published(self.container, own.port.unwrap_or_default(), None)
                    .is_ok_and(|it| it.is_empty());
            let host = if is_inner { &self.container.service.name } else { "localhost" };
            notes.push(format!(
                "{listener} advertises {host}, since only a run of the container could tell its host"
            ));
            host
        });

        let place = Place::Internal(advertised_port.or(own.port).unwrap_or_default());
        Ok(BrokerPort {
            broker: 0,
            place,
            advertised_host: advertised_host.to_owned(),
            advertised_port,
            tls,
            mechanisms,
        })
    }

    /// Without a host, Kafka advertises its machine's name, which Docker makes up unless the file gives one.
    fn known_host<'a>(&'a self, host: &'a str) -> Option<&'a str> {
        let image = self.container.image();
        let has_sample = image.maker() == Maker::Apache;
        let service = &self.container.service;
        let has_inner_name = self.is_in_container && service.network_mode.is_empty();
        let host = match host {
            "" if has_sample && !self.config.contains_key("listeners") => "localhost",
            "" | "0.0.0.0" if has_inner_name && service.hostname.is_empty() => &service.name,
            "" | "0.0.0.0" => &service.hostname,
            host => host,
        };
        let is_name = host.chars().all(|c| c.is_ascii_alphanumeric() || "-._:".contains(c));
        (is_name && (1..=253).contains(&host.len())).then_some(host)
    }
}

impl Address<'_> {
    fn parse(entry: &str) -> Option<Address<'_>> {
        let (listener, address) = entry.split_once("://")?;
        let (host, port) = address.rsplit_once(':')?;
        let is_placeholder = port.contains(['$', '{']);
        let port = if is_placeholder { None } else { Some(port.parse().ok()?) };
        Some(Address { listener: listener.to_ascii_uppercase(), host: host.trim_matches(['[', ']']), port })
    }
}
