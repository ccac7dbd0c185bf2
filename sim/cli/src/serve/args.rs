//! The arguments of `trial serve`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use trial_commands::flags::{self, LabelArgs, SessionFlags};
use trial_commands::input::Named;
use trial_import::{ContainerOptions, ImportOptions, ServeOptions};
use trial_runner::DataDir;
use trial_scenarios::HttpService;
use trial_schema_registry::RegistryVersion;
use trial_serve::{AdvertisedAddress, TimeScale};

use super::cluster::ClusterArgs;
use crate::project::ProjectArgs;

/// `trial serve`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial serve                                    three brokers at 127.0.0.1:9092, 9093 and 9094; topics are auto-created
  kcat -b 127.0.0.1:9092 -L                      list their metadata
  trial serve --brokers 1 --topic orders:6       one broker, and a topic with six partitions
  trial serve compose.yml                        the file's brokers, listeners and services, without Docker
  trial compose > compose.trial.yaml             an override file, for clients in the project's other containers
  trial serve leader-crash                       with the scenario's topics, load and faults, in real time
  trial serve --time-scale 0.1                   run ten times slower than real time
  trial serve --record session.trial             record all input, then: trial replay session.trial
  trial serve --exit-when-idle 5s                end 5 s after the last client has left
  trial serve --listen 0.0.0.0:9092 --advertise kafka    in a container that clients know as `kafka`
  trial serve --registry 127.0.0.1:8081          with a schema registry
  trial serve --all                              also with a REST proxy, Connect, ksqlDB's API and the live page
  trial serve --control 127.0.0.1:9021           enable the control API:
  curl 127.0.0.1:9021/state                      show the cluster's state
  curl 127.0.0.1:9021/fault -d '{\"power_off\": {\"leader_of\": \"orders-0\"}, \"for\": \"10s\"}'

Ctrl-C disconnects clients, finishes the scenario, runs the checks and writes the report. Press it again to quit immediately.
Exit codes: 0 pass, 1 a check failed, 2 inconclusive or bad input.")]
pub struct ServeArgs {
    /// A built-in scenario, a scenario file, or a Compose file or its folder. Defaults to an empty three-broker
    /// cluster. `demo` has an hour of light load, for the live page.
    pub scenario: Option<Named>,
    #[command(flatten)]
    pub cluster: ClusterArgs,
    /// Short for --listen 127.0.0.1:PORT.
    #[arg(long, value_name = "PORT", conflicts_with = "listen")]
    port: Option<u16>,
    /// Address of the first broker; the others use the following ports. Port 0 picks a free port for each.
    /// Replaces the listeners of a Compose file. [default: 127.0.0.1:9092]
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = address)]
    listen: Option<SocketAddr>,
    /// Open the ports of a Compose file at this address, such as 0.0.0.0, also those that it does not publish.
    /// [default: 127.0.0.1]
    #[arg(long, value_name = "ADDRESS")]
    pub bind: Option<IpAddr>,
    #[command(flatten)]
    project: ProjectArgs,
    /// Run in a container of the project, in place of these services. `trial compose` writes this flag.
    #[arg(long, hide = true, value_name = "SERVICES", requires = "scenario")]
    #[arg(conflicts_with_all = ["listen", "port", "bind", "advertise", "tls_cert", "registry", "rest"])]
    in_place_of: Option<String>,
    /// As in `trial compose`.
    #[arg(long, hide = true, requires = "in_place_of")]
    brokers_only: bool,
    /// Stand in for a test's broker, which an adapter describes on standard input.
    #[arg(long, hide = true, exclusive = true)]
    pub stand_in: bool,
    /// The name or address that brokers tell clients to connect to, behind a proxy or in a container. PORT is
    /// the first broker's, and the others follow; without it, each gives the port that it listens on.
    #[arg(long, value_name = "HOST[:PORT]")]
    pub advertise: Option<AdvertisedAddress>,
    /// End like Ctrl-C after this much real time, as in 10m.
    #[arg(long, visible_alias = "for", value_name = "TIME", value_parser = flags::real_time)]
    pub exit_after: Option<Duration>,
    /// End like Ctrl-C when no client has been connected for this much real time. Waits for the first client.
    #[arg(long, value_name = "TIME", value_parser = flags::real_time)]
    pub exit_when_idle: Option<Duration>,
    /// End like Ctrl-C when standard input closes, as a pipe does when the parent process dies.
    #[arg(long)]
    pub exit_with_stdin: bool,
    /// Serve the live page and the HTTP/JSON control API at this loopback address: GET /state, POST /fault,
    /// DELETE /fault/ID, POST /heal, POST /stop. Port 0 picks a free port.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = address)]
    control: Option<SocketAddr>,
    /// Run a schema registry at this address; more instances use the following ports. Port 0 picks a free port for
    /// each. A scenario with [registry] has one at 127.0.0.1:8081 by default.
    #[arg(long, visible_alias = "registry-listen", value_name = "ADDRESS:PORT", value_parser = address)]
    registry: Option<SocketAddr>,
    /// Follow this version of Confluent's registry, such as the tag of your image. Trial models 7.9.9 and 8.3.1, and
    /// takes the nearest for any other. Also runs a registry. [default: 8.3.1]
    #[arg(long, value_name = "VERSION")]
    pub registry_version: Option<RegistryVersion>,
    /// Run a REST proxy at this address, in the same way. A scenario with [rest] has one at 127.0.0.1:8082 by default.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = address)]
    rest: Option<SocketAddr>,
    /// Serve ksqlDB's REST API at this address. A scenario with [ksql] has it at 127.0.0.1:8088 by default.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = address)]
    ksql: Option<SocketAddr>,
    /// Run a worker of Kafka Connect with its REST API at this address; more workers use the following ports. A
    /// scenario with [connect] or [[connector]] has one at 127.0.0.1:8083 by default.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = address)]
    connect: Option<SocketAddr>,
    /// Let Connect's file connectors read and write below this folder, and nowhere else. Also runs a worker.
    #[arg(long, value_name = "DIR")]
    pub connect_files: Option<PathBuf>,
    /// Start everything on the usual ports: the registry (8081), the REST proxy (8082), Connect (8083) and ksqlDB's
    /// API (8088) at the address of --listen, and the live page at 127.0.0.1:9021.
    /// With port 0 in --listen, all ports are free ones.
    #[arg(long)]
    all: bool,
    /// Answer Prometheus: as kafka_exporter at this address, and as each broker's JMX exporter on the following
    /// ports. Port 0 picks a free port for each.
    #[arg(long, value_name = "ADDRESS:PORT", value_parser = address)]
    pub metrics: Option<SocketAddr>,
    #[command(flatten)]
    pub labels: LabelArgs,
    /// Record all external input to this file as it arrives, for `trial replay`.
    #[arg(long, value_name = "FILE")]
    pub record: Option<PathBuf>,
    /// Keep broker data across sessions in this folder, created if needed. The scenario must have no
    /// workloads.
    #[arg(long, value_name = "DIR", conflicts_with = "record")]
    pub data_dir: Option<PathBuf>,
    /// Enable TLS on every broker port, using the certificate chain in this PEM file.
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    pub tls_cert: Option<PathBuf>,
    /// The certificate's private key, in a PEM file.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub tls_key: Option<PathBuf>,
    /// Require client certificates signed by a CA in this PEM file. With an authorizer, the certificate's
    /// subject is the client's principal.
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    pub tls_client_ca: Option<PathBuf>,
    /// Simulated seconds per real second, from 0.001 to 1000.
    #[arg(long, default_value = "1", value_name = "X", value_parser = time_scale)]
    pub time_scale: TimeScale,
    /// Seed for all randomness in the cluster.
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = flags::seed, allow_negative_numbers = true)]
    pub seed: u64,
    #[command(flatten)]
    pub options: SessionFlags,
    #[command(flatten)]
    pub proof: trial_commands::flags::ProofArgs,
    /// Report folder, created if needed. [default: trial-report/SCENARIO-served-SEED]
    #[arg(long, value_name = "DIR")]
    pub report: Option<PathBuf>,
}

impl ServeArgs {
    pub(super) fn listen(&self) -> SocketAddr {
        self.listen.unwrap_or(SocketAddr::from((Ipv4Addr::LOCALHOST, self.port.unwrap_or(9092))))
    }

    /// Says how to read a Compose file.
    pub(super) fn import_options(&self) -> ImportOptions {
        let serve = ServeOptions {
            bind: self.bind,
            advertised_host: self.advertise.as_ref().map(|it| it.host.clone()),
            has_listeners: self.replacer_of_listeners().is_none(),
            // Earlier versions gave every cluster their own ids, and its data is tied to them.
            has_ids: !self.data_dir.as_deref().is_some_and(DataDir::has_default_ids),
            containers: self.in_place_of.is_some().then(|| ContainerOptions {
                brokers_only: self.brokers_only,
                signature: self.in_place_of.clone(),
            }),
        };
        self.project.options(Some(serve))
    }

    /// Names the flag that describes a listener in place of a Compose file's.
    pub(super) fn replacer_of_listeners(&self) -> Option<&'static str> {
        let has_port = self.advertise.as_ref().is_some_and(|it| it.port.is_some());
        let flags = [
            ("--listen", self.listen.is_some()),
            ("--port", self.port.is_some()),
            ("--tls-cert", self.tls_cert.is_some()),
            ("--advertise with a port", has_port),
        ];
        flags.into_iter().find_map(|(flag, is_given)| is_given.then_some(flag))
    }

    /// Returns the address of the control API, if it is wanted.
    pub(super) fn control(&self) -> Option<SocketAddr> {
        self.control.or(self.all.then(|| self.usual(Ipv4Addr::LOCALHOST.into(), 9021)))
    }

    pub(super) fn asks_for(&self, service: HttpService) -> bool {
        (self.all && service.port.count_key.is_some()) || self.names(service)
    }

    /// Returns true if a flag other than `--all` asks for the service.
    pub(super) fn names(&self, service: HttpService) -> bool {
        self.flag(service).is_some() || (service.name == "connect" && self.connect_files.is_some())
    }

    /// Returns the address of a service's first instance, given the ports that other services have `taken`.
    pub(super) fn address_of(&self, service: HttpService, taken: &[u16]) -> SocketAddr {
        let mut port = service.port.usual;
        // A second REST proxy has Connect's usual port.
        while taken.contains(&port) {
            port += 1;
        }
        // These ports have no login, so a scenario alone never opens them to other machines.
        let ip = if self.all { self.listen().ip() } else { Ipv4Addr::LOCALHOST.into() };
        self.flag(service).unwrap_or(self.usual(ip, port))
    }

    /// Names the place at which a user can change the service's address.
    pub(super) fn origin_of(&self, service: HttpService) -> String {
        let name = service.name;
        if self.flags().iter().any(|(flag, _)| *flag == name) {
            format!("--{name}")
        } else {
            format!("[{name}] (port 0 in --listen picks free ports)")
        }
    }

    fn flags(&self) -> [(&str, Option<SocketAddr>); 4] {
        [("registry", self.registry), ("rest", self.rest), ("ksql", self.ksql), ("connect", self.connect)]
    }

    /// Returns the address that the service's own flag gives. A service needs no flag: its table opens its port.
    pub(super) fn flag(&self, service: HttpService) -> Option<SocketAddr> {
        self.flags().into_iter().find(|(name, _)| *name == service.name)?.1
    }

    /// A caller that leaves the brokers' ports to chance wants no fixed port at all.
    fn usual(&self, ip: IpAddr, port: u16) -> SocketAddr {
        SocketAddr::new(ip, if self.listen().port() == 0 { 0 } else { port })
    }
}

fn address(text: &str) -> Result<SocketAddr, String> {
    text.parse().map_err(|_| "expected an IP address and a port, as in 127.0.0.1:9092".to_owned())
}

/// Parses `--time-scale`: virtual seconds per real second, from 0.001 to 1000.
fn time_scale(text: &str) -> Result<TimeScale, String> {
    let wrong = || "expected virtual seconds per real second, from 0.001 to 1000".to_owned();
    let scale: f64 = text.parse().map_err(|_| wrong())?;
    let thousandths = (scale * 1000.0).round();
    if (1.0..=1_000_000.0).contains(&thousandths) { Ok(TimeScale(thousandths as u32)) } else { Err(wrong()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_scales_have_three_decimals_and_limits() {
        assert_eq!(time_scale("1"), Ok(TimeScale(1000)));
        assert_eq!(time_scale("0.05"), Ok(TimeScale(50)));
        for wrong in ["0", "-1", "fast", "NaN", "1e9"] {
            assert!(time_scale(wrong).is_err(), "{wrong}");
        }
    }
}
