//! Opens the ports of `trial serve`, and prints their addresses.

use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener};

use anyhow::{Context, Result, anyhow};
use trial_commands::input;
use trial_commands::out::{complain, say};
use trial_monitoring::Monitored;
use trial_runner::{OutsideHost, Run};
use trial_scenarios::ports::{NamedListener, Place, PortPlan};
use trial_scenarios::{HttpService, Scenario};
use trial_serve::{
    BoundListener, BrokerListeners, Folder, Lifetime, ListenError, Server, Stop, Tls, file_relay,
};

use super::ServeArgs;

/// The server, and the addresses that it has besides the brokers'.
pub(super) struct Ports {
    pub server: Server,
    listeners: Vec<(NamedListener, BoundListener)>,
    control: Option<SocketAddr>,
    metrics: Vec<SocketAddr>,
    services: Vec<(HttpService, Vec<SocketAddr>)>,
}

impl Ports {
    /// Opens the ports of a Compose file's `plan`, and those that the flags or the scenario ask for beyond it.
    pub fn bind(args: &ServeArgs, run: &Run, mut plan: PortPlan) -> Result<Ports> {
        let bound = match plan.listeners.first() {
            Some(first) => {
                Server::without_ports(first.ports[0].advertised_host.clone(), BrokerListeners::of(run))
            }
            None => Server::bind_as(args.listen(), args.advertise.clone(), BrokerListeners::of(run)),
        };
        let is_advertised = matches!(bound, Err(ListenError::AdvertisedPorts { .. }));
        let mut server = bound.context(if is_advertised { "--advertise" } else { "--listen" })?;
        if let (Some(cert), Some(key)) = (&args.tls_cert, &args.tls_key) {
            server.enable_tls(Tls::open(cert, key, args.tls_client_ca.as_deref()).context("TLS")?);
        }

        server.stop_on_signals().context("cannot install the signal handler")?;
        server.limit_lifetime(Lifetime { total: args.exit_after, idle: args.exit_when_idle });
        if args.exit_with_stdin {
            stop_with_stdin(server.stop()).context("--exit-with-stdin")?;
        }

        let control =
            args.control().map(|address| server.control(address).context("--control")).transpose()?;
        let targets = run.scrape_targets().iter().map(|target| target.labels.clone()).collect();
        let metrics =
            args.metrics.map(|first| server.metrics(first, targets).context("--metrics")).transpose()?;

        let known = run.scenario.known_services.with_ports();
        for service in known.iter().filter(|it| args.flag(**it).is_some() || args.listen().port() == 0) {
            plan.services.retain(|port| port.service != service.name);
            plan.reserved.extend(args.flag(*service).map(|address| address.port()));
        }
        if let Some(ip) = args.bind {
            open_inner_ports(&mut plan, ip);
        }
        let planned = server.bind_plan(OutsideHost::Shared, &plan, &run.scenario).map_err(|error| match error {
            ListenError::Bind { .. } => anyhow!(
                "{error}; if the project's containers are up, stop them first. --listen 127.0.0.1:0 picks free ports"
            ),
            error => error.into(),
        })?;

        let mut services: Vec<(_, Vec<_>)> = Vec::new();
        for service in known {
            let own = planned.of_service(service.name);
            if !own.is_empty() {
                services.push((service, own));
                continue;
            }

            let taken = services.iter().flat_map(|(_, bound)| bound).map(SocketAddr::port);
            let taken = Vec::from_iter(taken.chain(plan.places().map(Place::port)));
            let bound = server.bind_service(
                OutsideHost::Shared,
                args.address_of(service, &taken),
                run.scenario.each_cluster().flat_map(|cluster| cluster.ports_of(service.name)).collect(),
            );
            services.push((service, bound.with_context(|| args.origin_of(service))?));
        }
        if let Some((path, relay)) = args.connect_files.as_deref().zip(file_relay(&run.scenario)) {
            let folder = Folder::open(path).with_context(|| format!("--connect-files {}", path.display()))?;
            server.share_files(folder, relay);
        }
        let listeners = plan.listeners.into_iter().zip(planned.listeners).collect();
        Ok(Ports { server, listeners, control, metrics: metrics.unwrap_or_default(), services })
    }

    /// Prints the addresses, and the notes on the scenario as it was `written`.
    pub fn announce(&self, run: &Run, scenario: &Scenario, written: &Scenario) {
        let advertised = self.server.bootstrap_servers();
        let brokers = Vec::from_iter(advertised.split(','));
        for (prefix, own) in by_cluster(scenario, &brokers, |cluster| cluster.cluster.nodes as usize) {
            say!("{prefix}bootstrap.servers={}", own.join(","));
        }
        if let Some(control) = self.control {
            say!("control=http://{control}");
        }
        for (service, addresses) in self.services.iter().filter(|(_, addresses)| !addresses.is_empty()) {
            let name = if service.name == "registry" { "schema.registry" } else { service.name };
            for (prefix, own) in
                by_cluster(scenario, addresses, |cluster| cluster.ports_of(service.name).len())
            {
                say!("{prefix}{name}.url={}", self.server.urls(own));
            }
        }

        input::print_notes(&scenario.name, written);
        for (target, address) in run.scrape_targets().iter().zip(&self.metrics) {
            say!("metrics.{}=http://{address}/metrics", target.name);
        }

        let addresses = joined(&self.server.addresses());
        if addresses != advertised && self.listeners.is_empty() {
            say!("listeners={addresses}");
        }
        for (NamedListener { name, ports }, BoundListener { addresses, bootstrap_servers }) in &self.listeners
        {
            let security = format!("{} {}", ports[0].protocol(), ports[0].mechanisms.join(","));
            say!(
                "listener {name} ({}) is at {}, and advertises {bootstrap_servers}",
                security.trim(),
                joined(addresses)
            );
        }

        let separator = if scenario.about.is_empty() { "" } else { ": " };
        say!("{}{separator}{}", scenario.name, scenario.about);
        if let Some(control) = self.control {
            say!("Open http://{control} in a browser to watch the cluster and break it.");
        }
        say!("Ctrl-C stops the cluster and writes the report.");
    }
}

/// Opens at `ip` the ports that only a project's containers would reach. One whose number is taken gets a free one.
fn open_inner_ports(plan: &mut PortPlan, ip: IpAddr) {
    let published = plan.places().filter(|place| matches!(place, Place::Published(_))).map(Place::port);
    let mut taken = Vec::from_iter(published.chain(plan.reserved.iter().copied()));
    let known = taken.len();

    let of_brokers = plan.listeners.iter_mut().flat_map(|listener| &mut listener.ports);
    let of_brokers = of_brokers.filter(|port| !port.advertises_loopback()).map(|port| &mut port.place);
    for place in of_brokers.chain(plan.services.iter_mut().map(|port| &mut port.place)) {
        let Place::Internal(number) = *place else { continue };
        let is_free = !taken.contains(&number) && TcpListener::bind((ip, number)).is_ok();
        *place = Place::Published(SocketAddr::new(ip, if is_free { number } else { 0 }));
        taken.push(number);
    }

    if taken.len() > known && !ip.is_loopback() {
        complain!(
            "note: --bind also opens the ports that the file does not publish, to anyone who can reach {ip}"
        );
    }
}

fn joined(addresses: &[SocketAddr]) -> String {
    Vec::from_iter(addresses.iter().map(SocketAddr::to_string)).join(",")
}

/// Divides `addresses` among the clusters, which have `count` each. The first share has no prefix, so that a script
/// for one cluster finds it. With several clusters, every share also has one such as `A.`.
fn by_cluster<'a, T>(
    scenario: &Scenario,
    mut addresses: &'a [T],
    count: impl Fn(&Scenario) -> usize,
) -> Vec<(String, &'a [T])> {
    if !scenario.has_several_clusters() {
        return vec![(String::new(), addresses)];
    }

    let mut shares = Vec::new();
    for cluster in scenario.each_cluster().filter(|cluster| count(cluster) > 0) {
        let (own, rest) = addresses.split_at(count(cluster));
        addresses = rest;
        if shares.is_empty() {
            shares.push((String::new(), own));
        }
        let name = cluster.cluster.name.as_ref();
        shares.extend(name.map(|name| (format!("{name}."), own)));
    }
    shares
}

/// Stops the server once standard input is closed or cannot be read.
pub(super) fn stop_with_stdin(server: Stop) -> io::Result<()> {
    let wait = move || {
        io::copy(&mut io::stdin().lock(), &mut io::sink()).ok();
        server.stop();
    };
    std::thread::Builder::new().name("stdin".to_owned()).spawn(wait).map(drop)
}
