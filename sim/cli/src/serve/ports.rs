//! Opens the ports of `trial serve`, and prints their addresses.

use std::io;
use std::net::SocketAddr;

use anyhow::{Context, Result};
use trial_runner::{OutsideHost, Run};
use trial_scenarios::{HttpService, Scenario};
use trial_server::{BrokerListeners, Folder, Lifetime, ListenError, Server, Stop, Tls, file_relay};

use super::ServeArgs;
use crate::input;
use crate::out::{complain, say};

/// The server, and the addresses that it has besides the brokers'.
pub(super) struct Ports {
    pub server: Server,
    control: Option<SocketAddr>,
    metrics: Vec<SocketAddr>,
    services: Vec<(HttpService, Vec<SocketAddr>)>,
}

impl Ports {
    pub fn bind(args: &ServeArgs, run: &Run) -> Result<Ports> {
        let bound = Server::bind_as(args.listen, args.advertise.clone(), BrokerListeners::of(run));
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

        let mut services: Vec<(_, Vec<_>)> = Vec::new();
        for service in run.scenario.known_services.with_ports() {
            let taken = Vec::from_iter(services.iter().flat_map(|(_, bound)| bound).map(SocketAddr::port));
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
        Ok(Ports { server, control, metrics: metrics.unwrap_or_default(), services })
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
        if !scenario.expect.alerts.is_empty() || !scenario.expect.alerts_silent.is_empty() {
            complain!("note: the alerts in [expect] are not checked here; use `trial run --alerts FILE`");
        }
        for (target, address) in run.scrape_targets().iter().zip(&self.metrics) {
            say!("metrics.{}=http://{address}/metrics", target.name);
        }

        let addresses =
            self.server.addresses().iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
        if addresses != advertised {
            say!("listeners={addresses}");
        }

        say!("{}: {}", scenario.name, scenario.about);
        if let Some(control) = self.control {
            say!("Open http://{control} in a browser to watch the cluster and break it.");
        }
        say!("Ctrl-C stops the cluster and writes the report.");
    }
}

/// Divides `addresses` among the clusters, which have `count` each. The first share has no prefix, so that a script
/// for one cluster finds it. With several clusters, every share also has one such as `A.`.
fn by_cluster<'a, T>(
    scenario: &Scenario,
    mut addresses: &'a [T],
    count: impl Fn(&Scenario) -> usize,
) -> Vec<(String, &'a [T])> {
    let mut shares = Vec::new();
    for cluster in scenario.each_cluster().filter(|cluster| count(cluster) > 0) {
        let (own, rest) = addresses.split_at(count(cluster));
        addresses = rest;
        if shares.is_empty() {
            shares.push((String::new(), own));
        }
        let name = cluster.cluster.name.as_ref().filter(|_| scenario.has_several_clusters());
        shares.extend(name.map(|name| (format!("{name}."), own)));
    }
    shares
}

/// Stops the server once standard input is closed or cannot be read.
fn stop_with_stdin(server: Stop) -> io::Result<()> {
    let wait = move || {
        io::copy(&mut io::stdin().lock(), &mut io::sink()).ok();
        server.stop();
    };
    std::thread::Builder::new().name("stdin".to_owned()).spawn(wait).map(drop)
}
