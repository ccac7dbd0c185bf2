//! Plans which containers of a project run Trial's image, while the others run as they are.
//!
//! One process simulates the whole cluster, in the container of one broker. Brokers often share a port number, which
//! one address can have only once. So each other service keeps its container, with its names, networks and published
//! ports, and relays its connections to a spare port of that process.
//!
//! The command that prints the override and the process in the container both make this plan, from the same files.
//!
//! During a fault, every broker but the first still accepts connections. Controllers and ZooKeeper stay up
//! and healthy, but open no port. The real ZooKeeper stays if another program names it or depends on it. The real
//! registry and REST proxy both stay if one of them uses HTTPS or authentication, or shares no network with the first
//! broker.
//!
//! Jobs run unchanged, except those with `--zookeeper` or `--add-scram`, whose topics, users and ACLs Trial creates
//! itself. If such a job uses a broker's image, the rest of its script does not run.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;

use trial_scenarios::ports::Place;
use trial_sorted::SortedSet;

use super::broker::Container;
use super::companions;
use super::variables::Usage;
use crate::description::Description;
use crate::documents::Document;
use crate::{ContainerOptions, ImportError};

/// The top-level field by which Trial knows its own override file.
pub const OVERRIDE_MARK: &str = "x-trial-override";
/// Below the ports that Linux gives to outgoing connections.
const FIRST_SPARE_PORT: u16 = 23_001;
const USUAL_CONTROL_PORT: u16 = 9021;
const LOOPBACK: &str = "127.0.0.1";

/// The changes that put Trial in place of a project's Kafka. It holds no variable's value.
#[derive(Clone, Debug, Default)]
pub struct Replacement {
    /// The services that get Trial's image. The first runs the cluster.
    pub services: Vec<ReplacedService>,
    /// A port for the control API that is free in the cluster's container.
    pub control_port: u16,
    /// The project's Compose files, in order.
    pub compose_files: Vec<PathBuf>,
    /// All files that the cluster's container must read.
    pub files: SortedSet<PathBuf>,
    /// The names of the variables that those files use.
    pub variables: SortedSet<String>,
    /// The active profiles.
    pub profiles: Vec<String>,
    /// The numbers that may be ports in the cluster's container.
    taken: SortedSet<u16>,
}

/// A service that gets Trial's image.
#[derive(Clone, Debug)]
pub struct ReplacedService {
    /// Its name in the project.
    pub name: String,
    /// The fields that its definitions have.
    pub fields: SortedSet<String>,
    /// Its new task.
    pub role: ServiceRole,
}

/// The task of a replaced service.
#[derive(Clone, Debug)]
pub enum ServiceRole {
    /// Runs the cluster.
    Cluster,
    /// Passes connections on to the cluster.
    Relay {
        /// The host at which it reaches the cluster.
        host: String,
        /// Its own addresses, each with the cluster's port.
        ports: Vec<(SocketAddr, u16)>,
        /// True if the cluster's service depends on it.
        starts_first: bool,
    },
    /// Stays up for the services that depend on it.
    Idle,
    /// Ends at once, since the cluster starts with what its script would create.
    Finished,
}

impl Replacement {
    /// Plans the services, and leaves in `others` those whose settings or scripts Trial takes.
    pub(super) fn new(
        servers: &[Container],
        others: &mut Vec<Container>,
        foreign: &[Container],
        options: &ContainerOptions,
        cluster: &mut Description,
    ) -> Result<Replacement, ImportError> {
        let all = Vec::from_iter(servers.iter().chain(&*others).chain(foreign));
        let is_broker =
            |it: &&Container| cluster.nodes.iter().any(|node| node.is_broker && node.name == it.service.name);
        let main = servers.iter().filter(is_broker).min_by_key(|it| !it.service.profiles.is_empty());
        let main = main.ok_or_else(|| ImportError::new(&cluster.origin, "has controllers, but no broker"))?;

        let mut plan = Replacement::default();
        let neighbors = all.iter().filter(|it| route(it, main, &all).is_some_and(|host| host == LOOPBACK));
        plan.taken = neighbors.flat_map(|it| it.terms()).filter_map(|term| term.parse().ok()).collect();
        plan.control_port = plan.free_port(USUAL_CONTROL_PORT);
        plan.add(main, ServiceRole::Cluster);

        let earlier = dependencies(main, &all);
        let relay = |it: &Container| {
            let starts_first = earlier.contains(&it.service.name);
            Some(ServiceRole::Relay { host: route(it, main, &all)?, ports: Vec::new(), starts_first })
        };
        for server in servers.iter().filter(|it| it.service.name != main.service.name) {
            let role = if is_broker(&server) { relay(server) } else { Some(ServiceRole::Idle) };
            let what = || {
                format!("shares no network with {}, which is to run the cluster; add one", main.service.name)
            };
            plan.add(server, role.ok_or_else(|| ImportError::new(&server.service.name, what()))?);
        }

        // Trial's REST proxy cannot use a real registry, so it is all of them or none.
        let other_hosts = Vec::from_iter(foreign.iter().flat_map(Container::hosts));
        let served =
            others.iter().filter(|it| !options.brokers_only && companions::is_replaceable(it, &other_hosts));
        let served = served.map(|it| Some((it, relay(it).filter(|_| !companions::is_secured(it))?)));
        for (companion, role) in served.collect::<Option<Vec<_>>>().unwrap_or_default() {
            plan.add(companion, role);
        }

        let is_taken =
            |it: &Container| bypasses_brokers(it) && !foreign.iter().any(|other| it.mentions(other));
        for job in others.iter().filter(|it| is_taken(it) && it.image().is_kafka()) {
            let has_check = !job.service.health_check.is_empty();
            plan.add(job, if has_check { ServiceRole::Idle } else { ServiceRole::Finished });
        }
        plan.add_zookeeper(servers, &all, cluster.notes.harmless());

        for container in &all {
            plan.add_usage(&container.service.usage);
        }
        let kept = Vec::from_iter(all.iter().filter(|it| !plan.has(it)).map(|it| it.service.name.as_str()));
        cluster
            .notes
            .harmless()
            .extend((!kept.is_empty()).then(|| format!("these run as they are: {}", kept.join(", "))));

        // Any other job really runs, and would fail if its topics were there already.
        others.retain(|it| plan.has(it) || is_taken(it));
        Ok(plan)
    }

    /// Lists the services and their relayed ports. An override fits a project as long as this stays the same.
    pub fn signature(&self) -> String {
        let entries = self.services.iter().map(|ReplacedService { name, role, .. }| match role {
            ServiceRole::Relay { ports, .. } => {
                name.clone()
                    + &String::from_iter(ports.iter().map(|(own, spare)| format!(":{}={spare}", own.port())))
            }
            _ => name.clone(),
        });
        Vec::from_iter(entries).join(",")
    }

    /// Returns the place in the cluster's container to which a service's `own` address leads.
    pub(super) fn place(&mut self, service: &str, own: SocketAddr) -> Place {
        let spare = self.free_port(FIRST_SPARE_PORT);
        let role = self.services.iter_mut().find(|it| it.name == service).map(|it| &mut it.role);
        let Some(ServiceRole::Relay { host, ports, .. }) = role else { return Place::Published(own) };

        let known = ports.iter().find(|(address, _)| *address == own).map(|(_, port)| *port);
        if known.is_none() {
            ports.push((own, spare));
            self.taken.insert(spare);
        }
        let ip = if host == LOOPBACK { Ipv4Addr::LOCALHOST } else { Ipv4Addr::UNSPECIFIED };
        Place::Published((ip, known.unwrap_or(spare)).into())
    }

    /// Notes what the import has read.
    pub(super) fn add_inputs<'a>(
        &mut self,
        files: &[Document],
        usage: &Usage,
        containers: impl Iterator<Item = &'a Container>,
    ) {
        self.compose_files = files.iter().map(|file| file.path.clone()).collect();
        self.compose_files.dedup();
        self.add_usage(usage);
        self.files.extend(containers.flat_map(|container| container.mounts.found.take()));
    }

    /// Refuses a plan that differs from the one of the override.
    pub(crate) fn check(&self, options: &ContainerOptions) -> Result<(), ImportError> {
        if options.signature.as_ref().is_some_and(|printed| *printed != self.signature()) {
            let what = "the project's Kafka services or their ports have changed; print it again with `trial compose`";
            return Err(ImportError::new("the override file", what));
        }
        Ok(())
    }

    fn add_usage(&mut self, usage: &Usage) {
        self.variables.extend(usage.variables.iter().filter(|name| !name.is_empty()).cloned());
        self.files.extend(usage.files.iter().cloned());
    }

    /// Replaces the brokers' ZooKeeper, unless another program may keep its own data there.
    fn add_zookeeper(&mut self, servers: &[Container], all: &[&Container], notes: &mut Vec<String>) {
        let uses = |user: &Container, it: &Container| {
            user.mentions(it) || user.service.depends_on.contains(&it.service.name)
        };
        let (mut ensemble, rest): (Vec<&Container>, Vec<_>) =
            all.iter().filter(|it| !self.has(it)).partition(|it| it.is_zookeeper());
        ensemble.retain(|it| servers.iter().any(|server| uses(server, it)));

        let mut users = rest.into_iter().filter(|it| !companions::is_companion(it));
        if let Some(user) = users.find(|user| ensemble.iter().any(|it| uses(user, it))) {
            let user = &user.service.name;
            return notes.push(format!(
                "ZooKeeper stays, since {user} may use it; it will know no brokers or topics"
            ));
        }
        for server in ensemble {
            self.add(server, ServiceRole::Idle);
        }
    }

    fn add(&mut self, container: &Container, role: ServiceRole) {
        if !self.has(container) {
            let service = &container.service;
            self.services.push(ReplacedService {
                name: service.name.clone(),
                fields: service.fields.clone(),
                role,
            });
        }
    }

    fn has(&self, container: &Container) -> bool {
        self.services.iter().any(|it| it.name == container.service.name)
    }

    fn free_port(&self, first: u16) -> u16 {
        (first..=u16::MAX).find(|port| !self.taken.contains(port)).unwrap_or(first)
    }
}

/// Returns true for a script that writes to ZooKeeper or to the brokers' disks, where Trial would not see it.
fn bypasses_brokers(container: &Container) -> bool {
    container.trace.calls.iter().flat_map(|call| &call.words).any(|word| {
        ["--zookeeper", "--add-scram", "zookeeper.connect="].iter().any(|start| word.starts_with(start))
    })
}

/// Returns the host at which one container reaches another.
fn route(from: &Container, to: &Container, all: &[&Container]) -> Option<String> {
    let [from, to] = [from, to].map(|container| {
        let owner = container.service.network_mode.split_once(':').map(|(_, owner)| owner);
        let owner = all.iter().find(|it| it.hosts().any(|host| Some(host.as_str()) == owner));
        &owner.copied().unwrap_or(container).service
    });
    if from.name == to.name || (from.network_mode == "host" && to.network_mode == "host") {
        return Some(LOOPBACK.to_owned());
    }

    let [ours, theirs] = [from, to].map(|service| match service.network_mode.as_str() {
        "" if service.networks.is_empty() => vec!["default".to_owned()],
        _ => service.networks.clone(),
    });
    ours.iter().any(|network| theirs.contains(network)).then(|| to.name.clone())
}

/// Names all services that Compose starts before this one.
fn dependencies(container: &Container, all: &[&Container]) -> SortedSet<String> {
    let mut found = SortedSet::new();
    let mut open = vec![container];
    while let Some(Container { service, .. }) = open.pop() {
        let named = service.depends_on.iter().chain(&service.links).filter_map(|it| it.split(':').next());
        for name in named.chain(service.network_mode.strip_prefix("service:")) {
            if found.insert(name.to_owned()) {
                open.extend(all.iter().find(|it| it.service.name == name));
            }
        }
    }
    found
}
