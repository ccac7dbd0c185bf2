//! Tests Trial's clients against a cluster over real sockets.

use std::net::TcpListener;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use trial_client::NewTopic;
use trial_node::{ClientEvent, Effect, Endpoint, RunMark, Span, Time};
use trial_remote_cluster::{ClientProperties, ClusterAdmin, ConnectFailure, Remote, Security};
use trial_sockets::engine::Driver;
use trial_sorted::SortedMap;
use trial_wire::{StrBytes, TopicName};
use trial_workloads::{
    ClientConfig, ClientNode, ConsumeWorkload, Corpus, Keys, ProduceWorkload, Rate, SetupWorkload, Share,
    WorkloadConfig,
};
use trial_world::{
    Engine, HostControl, HostId, HostSpec, Lifecycle, MachineProfile, Observer, Platform, RunEnd, Step,
    WorldConfig, WorldError,
};

use super::TestServer;
use super::inspect::{TlsOptions, secured};

/// Counts client events and stops the run once `wanted` records have been read.
#[derive(Default)]
struct Seen {
    wanted: usize,
    acked: usize,
    read: usize,
}

impl Observer<ClientNode> for Seen {
    fn step(&mut self, step: Step<'_, ClientNode>) -> ControlFlow<()> {
        for effect in step.effects {
            match effect {
                Effect::History(ClientEvent::SendAcked { sequences, .. }) => self.acked += sequences.len(),
                Effect::History(ClientEvent::Polled { records, .. }) => self.read += records.len(),
                _ => {}
            }
        }
        if self.wanted > 0 && self.read >= self.wanted {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    }

    fn lifecycle(&mut self, _at: Time, _host: HostId, event: &Lifecycle) {
        assert_eq!(event, &Lifecycle::Started);
    }
}

fn client(bootstrap: Vec<Endpoint>, workloads: Vec<Arc<dyn WorkloadConfig>>) -> HostSpec<ClientConfig> {
    let client_id = StrBytes::from_static_str("load");
    let config = ClientConfig {
        behavior: trial_node::Behavior::default(),
        client_id,
        bootstrap,
        workloads,
        stop_at: None,
        mark: RunMark(7),
    };
    HostSpec { name: "load-0".to_owned(), ports: vec![], profile: MachineProfile::default(), config }
}

fn driver(spec: HostSpec<ClientConfig>, security: &Security) -> Driver<ClientNode, Remote> {
    let remote = Remote::new(security).expect("the runtime starts");
    let mut driver = Driver::new(&WorldConfig::new(1), remote);
    let host = driver.add_host(spec);
    driver.start(host, &mut Seen::default());
    driver
}

fn run(driver: &mut Driver<ClientNode, Remote>, seen: &mut Seen, for_ms: u64) -> Result<RunEnd, WorldError> {
    let until = driver.now() + Span::from_millis(for_ms);
    driver.run_until(until, seen)
}

#[test]
fn clients_produce_and_consume() {
    let server = TestServer::start();
    write_and_read(&server, &Security::default());
    server.end();
}

#[test]
fn clients_produce_and_consume_with_tls_and_sasl() {
    let folder = tempfile::tempdir().expect("a folder for the test");
    let (server, trusting) = secured(folder.path(), TlsOptions { login: true, ..TlsOptions::default() });
    let login =
        "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=root\nsasl.password=secret\n";
    let properties = ClientProperties::parse(Path::new("client"), format!("{trusting}{login}").as_bytes());
    write_and_read(&server, &properties.expect("the data is complete").security);
    server.end();
}

#[test]
fn groups_with_dead_members_can_be_deleted() {
    let server = TestServer::start();
    let names = ["classic", "consumer"];
    for protocol in names {
        let config = SortedMap::from([("group.protocol".to_owned(), protocol.to_owned())]);
        let mut driver =
            driver(load(&server, &SortedMap::new(), Some(protocol), config), &Security::default());
        let mut seen = Seen { wanted: 1, ..Seen::default() };
        assert_eq!(run(&mut driver, &mut seen, 120_000), Ok(RunEnd::Stopped));
        // Dropping the driver kills the consumer without leaving the group.
    }
    let to = Endpoint::new("127.0.0.1", server.addresses[0].port());
    let mut admin = ClusterAdmin::connect(&[to], &Security::default()).expect("it is a cluster");
    assert_eq!(admin.groups(), Ok(names.map(str::to_owned).to_vec()));
    assert_eq!(admin.delete_groups(&names.map(str::to_owned)), Ok(()));
    assert_eq!(admin.groups(), Ok(vec![]));
    server.end();
}

/// A client that creates a topic, produces to it and consumes from it.
fn load(
    server: &TestServer,
    config: &SortedMap<String, String>,
    group: Option<&'static str>,
    consumer: SortedMap<String, String>,
) -> HostSpec<ClientConfig> {
    let bootstrap = server.addresses.iter().map(|at| Endpoint::new(at.ip().to_string(), at.port())).collect();
    let topic = TopicName(StrBytes::from_static_str("orders"));
    let share = Share::whole(0, 1);
    let new = NewTopic {
        name: topic.clone(),
        partitions: 3,
        replication_factor: 3,
        assignments: vec![],
        configs: SortedMap::new(),
    };
    let produce = ProduceWorkload {
        schemas: None,
        skipped: Default::default(),
        records_per_producer: None,
        tombstone_percent: 0,
        topic: topic.clone(),
        share,
        rate: Rate::per_second(2000),
        rate_changes: Vec::new(),
        start_at: Time::ZERO,
        keys: Keys::Unique,
        records: None,
        corpus: Corpus::new(vec![Bytes::from_static(&[b'x'; 2000])]),
        config: config.clone(),
    };
    let workloads: Vec<Arc<dyn WorkloadConfig>> = vec![
        Arc::new(SetupWorkload {
            brokers: 3,
            topics: vec![new],
            group_configs: SortedMap::new(),
            first_calls: Vec::new(),
            config: config.clone(),
        }),
        Arc::new(produce),
        Arc::new(ConsumeWorkload {
            more_topics: Vec::new(),
            schemas: None,
            poll_loop: Default::default(),
            topic,
            share,
            group: group.map(StrBytes::from_static_str),
            config: consumer,
        }),
    ];
    client(bootstrap, workloads)
}

fn write_and_read(server: &TestServer, security: &Security) {
    let config = security.client_configs();
    let mut driver = driver(load(server, &config, None, config.clone()), security);
    let mut seen = Seen { wanted: 500, ..Seen::default() };
    let end = run(&mut driver, &mut seen, 120_000);
    assert_eq!(
        end,
        Ok(RunEnd::Stopped),
        "{} acked, {} read, {:?}",
        seen.acked,
        seen.read,
        driver.fabric().take_errors()
    );
    // A record can be read before its acknowledgement arrives.
    assert!(seen.acked > 0 && seen.read >= 500, "{} {}", seen.acked, seen.read);
    assert_eq!(driver.fabric().take_errors(), []);
    let counters = driver.counters();
    assert!(counters.events >= counters.steps && counters.bytes > 1_000_000, "{counters:?}");
    assert_eq!(driver.hash(), 1, "it stays what it is without any event: the seed");
}

#[test]
fn connection_errors_are_recorded() {
    let closed =
        TcpListener::bind("127.0.0.1:0").expect("a port is free").local_addr().expect("it has one").port();
    let setup = SetupWorkload {
        brokers: 1,
        topics: vec![],
        group_configs: SortedMap::new(),
        first_calls: Vec::new(),
        config: SortedMap::new(),
    };
    let to = Endpoint::new("127.0.0.1", closed);
    let mut driver = driver(client(vec![to.clone()], vec![Arc::new(setup)]), &Security::default());
    let error = loop {
        assert_eq!(run(&mut driver, &mut Seen::default(), 10), Ok(RunEnd::Reached));
        if let Some(first) = driver.fabric().take_errors().into_iter().next() {
            break first;
        }
    };
    assert_eq!((&error.to, &error.cause), (&to, &ConnectFailure::Refused));
}
