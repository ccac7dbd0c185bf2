//! The parts of a Compose project that only real clients need: ids, security and ports.

use std::net::{IpAddr, Ipv4Addr};

use toml::Table;
use trial_node::Span;
use trial_scenarios::Scenario;
use trial_scenarios::ports::{BrokerPort, NamedListener, Place, PortPlan, ServicePort};
use trial_scenarios::server_properties::Configs;
use trial_scenarios::write::{DraftSection, Entry};
use trial_sorted::{Sort, SortedSet};

use crate::description::settings_note;
use crate::layout::Layout;
use crate::write::Outline;
use crate::{ImportError, Replacement, ServeOptions};

/// The first id that ZooKeeper gives to a broker without one.
const FIRST_GENERATED_ID: i32 = 1001;
/// The listener that is added if none of the file's works on this machine.
const ADDED_LISTENER: &str = "TRIAL";

/// The way in which clients find a served cluster, and log in to it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Wiring {
    pub cluster_id: Option<String>,
    pub listeners: Vec<ListenerPort>,
    /// A note for each listener that cannot be opened.
    pub closed: SortedSet<String>,
    pub services: Vec<ServicePort>,
    /// The ports that the served containers publish.
    pub published: SortedSet<u16>,
    /// The ports that any others publish.
    pub reserved: Vec<u16>,
    /// `None` if the user has replaced the file's listeners.
    pub security: Option<Security>,
    /// Set if Trial runs among the project's other containers.
    pub replacement: Option<Replacement>,
}

/// A port of a listener, before its broker has a place in the scenario.
#[derive(Clone, Debug)]
pub(crate) struct ListenerPort {
    pub service: String,
    pub listener: String,
    pub port: BrokerPort,
}

/// The logins and ACLs of all listeners together.
#[derive(Clone, Debug, Default)]
pub(crate) struct Security {
    pub config: Configs,
    pub mechanisms: SortedSet<String>,
    /// As in `cluster.users`.
    pub users: Configs,
    /// Those of the first listener with PLAIN, to compare the others with.
    pub plain_users: Option<Configs>,
    pub acls: Vec<DraftSection>,
    /// The settings without which clients may get other rights than on the real brokers.
    pub not_obeyed: SortedSet<String>,
}

impl Wiring {
    /// Gives the nodes their ids and their security.
    pub fn apply_to(&self, layout: &mut Layout, options: &ServeOptions) {
        if let Some(Security { config, mechanisms, .. }) = self.security.clone() {
            let mechanisms = Vec::from_iter(mechanisms).join(",");
            layout.config.extend(config);
            layout
                .config
                .extend((!mechanisms.is_empty()).then(|| ("sasl.enabled.mechanisms".to_owned(), mechanisms)));
        }

        layout.keeps_ids = options.has_ids;
        let taken = SortedSet::from_iter(layout.nodes().filter_map(|node| node.id));
        let has_zookeeper = layout.controllers.iter().any(|node| node.name.is_empty());
        let mut free =
            (if has_zookeeper { FIRST_GENERATED_ID } else { 1 }..).filter(|id| !taken.contains(id));
        for node in layout.brokers.iter_mut().chain(&mut layout.controllers) {
            node.id = node.id.or_else(|| free.next());
        }
    }

    /// Completes an outline whose first section is `[cluster]`.
    pub fn add_to(&self, outline: &mut Outline, layout: &Layout) {
        let mut entries = vec![Entry::value("trust_services", true)];
        if layout.keeps_ids {
            entries.push(Entry::value("node_ids", Vec::from_iter(layout.nodes().filter_map(|node| node.id))));
            entries.extend(self.cluster_id.iter().map(|id| Entry::text("id", id)));
        }
        let Security { mechanisms, users, acls, not_obeyed, .. } = self.security.clone().unwrap_or_default();
        if !mechanisms.is_empty() {
            let users = users.into_iter().map(|(name, password)| (name, password.into()));
            entries.push(Entry::value("users", Table::from_iter(users)));
        }
        outline.sections[0].extend(entries);

        // As in `trial serve` without a file: nothing is left to run at the end, and clients wait for each hop.
        outline.is_served = true;
        outline.duration = Span::from_secs(6);
        outline.sections.push(DraftSection::single("network", vec![Entry::text("latency", "10us")]));

        outline.not_obeyed.extend(not_obeyed);
        for acl in acls {
            let refusal = outline.try_section(acl).err();
            outline.not_obeyed.extend(refusal.is_some().then(|| "kafka-acls".to_owned()));
            outline.notes.extend(refusal.map(|why| format!("left out an ACL: {why}")));
        }
    }

    /// Returns the ports of the finished scenario.
    pub fn into_plan(
        mut self,
        layout: &Layout,
        scenario: &Scenario,
        options: &ServeOptions,
        notes: &mut Vec<String>,
    ) -> Result<PortPlan, ImportError> {
        if let Some((replacement, options)) = self.replacement.as_ref().zip(options.containers.as_ref()) {
            replacement.check(options)?;
            // Docker publishes the ports.
            self.published.clear();
        }

        let mut listeners = self.named_listeners(layout, notes);
        if let Some(host) = &options.advertised_host {
            for port in listeners.iter_mut().flat_map(|listener| &mut listener.ports) {
                (port.advertised_host, port.advertised_port) = (host.clone(), None);
            }
        }

        listeners.stable_sort_by_key(|listener| {
            let first = &listener.ports[0];
            let is_internal = matches!(first.place, Place::Internal(_));
            (is_internal, !works_here(listener), first.tls.is_some(), !first.mechanisms.is_empty())
        });
        match listeners.first() {
            None if options.has_listeners => {
                let why = format!("no listener can be opened; {}", Vec::from_iter(self.closed).join("; "));
                return Err(ImportError::new(
                    "the brokers",
                    why + "; --listen 127.0.0.1:9092 serves them without security",
                ));
            }
            _ if self.replacement.is_some() => {}
            Some(best) if matches!(best.ports[0].place, Place::Internal(_)) && options.bind.is_none() => {
                open_usual_ports(&mut listeners, options, notes);
            }
            Some(best) if !works_here(best) && options.advertised_host.is_none() => {
                listeners.insert(0, added_listener(best, notes));
            }
            _ => {}
        }
        notes.extend(self.closed);

        let runs = |port: &ServicePort| port.instance < scenario.ports_of(port.service).len();
        if let Some(port) = self.services.iter().find(|port| !runs(port) && self.replacement.is_some()) {
            notes.push(format!(
                "nothing answers for [{}]; `trial compose --brokers-only` keeps the real one",
                port.service
            ));
        }
        self.services.retain(runs);
        if scenario.is_secured() && !self.services.is_empty() {
            notes.push(
                "the brokers trust the other services, so their logins and ACLs are not checked".to_owned(),
            );
        }

        let mut plan =
            PortPlan { closed: Vec::new(), listeners, services: self.services, reserved: self.reserved };
        let is_open =
            |port: u16| plan.places().any(|it| matches!(it, Place::Published(at) if at.port() == port));
        plan.closed = self.published.into_iter().filter(|port| !is_open(*port)).collect();
        let closed = plan.closed.iter().filter(|_| options.has_listeners).map(u16::to_string);
        notes.extend(settings_note("published ports on which nothing listens here", &Vec::from_iter(closed)));
        Ok(plan)
    }

    /// Groups the ports by listener. Where a broker has no port of its own, it gets a free one.
    fn named_listeners(&self, layout: &Layout, notes: &mut Vec<String>) -> Vec<NamedListener> {
        let mut listeners: Vec<NamedListener> = Vec::new();
        for ListenerPort { service, listener: name, port } in &self.listeners {
            let Some(broker) = layout.brokers.iter().position(|node| node.name == *service) else { continue };
            let port = BrokerPort { broker, ..port.clone() };
            match listeners.iter_mut().find(|known| known.name == *name) {
                Some(known) => known.ports.push(port),
                None => listeners.push(NamedListener { name: name.clone(), ports: vec![port] }),
            }
        }

        for NamedListener { name, ports } in &mut listeners {
            for broker in 0..layout.brokers.len() {
                if ports.iter().all(|port| port.broker != broker) {
                    let mut port = BrokerPort { broker, ..ports[0].for_this_machine(0) };
                    if let Some(replacement) =
                        self.replacement.as_ref().filter(|_| !ports[0].advertises_loopback())
                    {
                        port.place = Place::Published((Ipv4Addr::UNSPECIFIED, 0).into());
                        port.advertised_host.clone_from(&replacement.services[0].name);
                    }
                    ports.push(port);
                    notes.push(format!(
                        "{} has no port of its own for {name}, and gets a free one",
                        layout.host_at(broker)
                    ));
                }
            }
            ports.stable_sort_by_key(|port| port.broker);
        }
        listeners
    }
}

/// Returns true if each broker advertises an address of this machine at which it listens.
fn works_here(listener: &NamedListener) -> bool {
    listener.ports.iter().all(|port| {
        let ip: IpAddr = port.advertised_host.parse().unwrap_or(Ipv4Addr::LOCALHOST.into());
        let is_there = |place: Place| {
            let is_elsewhere =
                matches!(place, Place::Published(at) if at.ip() != ip && !at.ip().is_unspecified());
            !is_elsewhere && port.advertised_port.is_none_or(|number| number == place.port())
        };
        port.advertises_loopback()
            && listener.ports.iter().any(|it| it.broker == port.broker && is_there(it.place))
    })
}

/// Copies a listener for clients on this machine.
fn added_listener(model: &NamedListener, notes: &mut Vec<String>) -> NamedListener {
    let BrokerPort { advertised_host, advertised_port, place, .. } = &model.ports[0];
    let host = match place {
        Place::Published(at) if at.ip() != Ipv4Addr::LOCALHOST && !at.ip().is_unspecified() => {
            at.ip().to_string()
        }
        _ => "localhost".to_owned(),
    };
    notes.push(format!(
        "added the listener {ADDED_LISTENER}: {} advertises {advertised_host}:{}, which may not lead back to this \
         machine; `trial serve --advertise {host}` makes the file's own ports work",
        model.name,
        advertised_port.unwrap_or(place.port())
    ));

    on_usual_ports(model)
}

/// Serves a file that publishes no listener at the ports that `trial serve` has without a file.
fn open_usual_ports(listeners: &mut Vec<NamedListener>, options: &ServeOptions, notes: &mut Vec<String>) {
    listeners.stable_sort_by_key(|it| (it.ports[0].tls.is_some(), !it.ports[0].mechanisms.is_empty()));
    let simplest = &listeners[0];
    let is_usual = simplest.ports.iter().all(|port| port.place.port() == usual_port(port));
    if is_usual && (works_here(simplest) || options.advertised_host.is_some()) {
        return;
    }

    let mut added = on_usual_ports(simplest);
    if let Some(host) = &options.advertised_host {
        for port in &mut added.ports {
            port.advertised_host.clone_from(host);
        }
    }
    listeners.insert(0, added);
    notes.push(format!(
        "added the listener {ADDED_LISTENER}, since the file publishes none; for clients in the project's other \
         containers, see `trial compose --help`"
));
}

fn usual_port(port: &BrokerPort) -> u16 {
    9092 + port.broker as u16
}

fn on_usual_ports(model: &NamedListener) -> NamedListener {
    let mut ports = Vec::from_iter(model.ports.iter().map(|port| port.for_this_machine(usual_port(port))));
    ports.dedup_by_key(|port| port.broker);
    NamedListener { name: ADDED_LISTENER.to_owned(), ports }
}
