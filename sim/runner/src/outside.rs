//! Connects external clients to a run. They have simulated hosts, and the caller drives their requests.

use trial_broker::BrokerConfig;
use trial_impact::RequestStats;
use trial_metadata::MetadataImage;
use trial_metadata::config::StaticConfig;
use trial_node::view::{BrokerView, LogRecordView};
use trial_node::{ConnId, Endpoint, Input, NodeId, Offset, Request, Swap, Time, TopicPartition};
use trial_observer::ClusterWatch;
use trial_run_record::{GivenError, OutsideTraffic};
use trial_scenarios::plan;
use trial_scenarios::properties;
use trial_wire::http::{HttpError, HttpRequest};
use trial_wire::message::MessageError;
use trial_world::{BatchHashing, ClusterId, Engine, Platform};

use crate::OutsideHost;
use crate::run::{AnyRun, Run, RunError};

/// The interface for external clients. Requires [`RunOptions::outside`](crate::RunOptions::outside).
impl Run {
    /// Returns the brokers' advertised endpoints, by cluster and then in node id order.
    pub fn bootstrap(&self) -> Vec<Endpoint> {
        self.scenario.each_cluster().flat_map(plan::bootstrap).collect()
    }

    /// Lists everything that external clients can connect to: the brokers, and then the services' ports. A session
    /// refers to them by their place in this list.
    pub fn destinations(&self) -> Vec<Endpoint> {
        let services = self.scenario.each_cluster().flat_map(|cluster| cluster.open_ports());
        self.bootstrap().into_iter().chain(services).collect()
    }

    /// Returns true if the host of `endpoint` has the process of a service or of a real broker, running or paused.
    pub fn has_service_at(&self, endpoint: &Endpoint) -> bool {
        let Some(host) = self.world.find(&endpoint.host) else { return false };
        let is_real = self.real.is_some();
        self.world
            .node(host)
            .map_or(is_real && self.cluster(self.watch.hosts[host].cluster).has_process(host), |node| {
                node.service().is_some()
            })
    }

    /// Returns true if clients use a separate listener with authentication or authorization.
    pub fn is_secured(&self) -> bool {
        BrokerConfig::is_secured(&properties(&self.scenario.cluster.config))
    }

    /// Returns the initial broker config.
    ///
    /// # Panics
    /// Never for a validated scenario.
    pub fn broker_config(&self) -> trial_metadata::config::BrokerConfig {
        let properties = properties(&self.scenario.cluster.config);
        let given = properties.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let given =
            StaticConfig::parse_for(self.scenario.behavior(), given).expect("the scenario was checked");
        trial_metadata::config::BrokerConfig::resolve(&given, &MetadataImage::default(), NodeId(0))
    }

    /// Returns true if the broker's machine has power and a network path to the clients on `from`.
    pub fn is_reachable(&self, from: OutsideHost, broker: &Endpoint) -> bool {
        let hosts = self.outside_host(from).zip(self.world.find(&broker.host));
        hosts.is_some_and(|(from, to)| self.world.is_reachable(from, to))
    }

    /// Returns a broker's current config, or `None` if its process is down.
    pub fn effective_config(&self, broker: &Endpoint) -> Option<&trial_metadata::BrokerConfig> {
        Some(self.world.node(self.world.find(&broker.host)?)?.broker()?.effective_config())
    }

    /// The end of the warm-up, by which the cluster has formed and its topics exist.
    pub fn warm(&self) -> Time {
        Time::ZERO + self.scenario.warmup
    }

    /// Returns true once the faults have healed and the scenario's clients have finished, or `settle` has passed.
    pub fn is_load_over(&self) -> bool {
        let mut clients = self.watch.hosts.all().filter_map(|(host, _)| self.world.node(host)?.client());
        let end = self.planned();
        end <= self.now()
            && (clients.all(|client| client.is_done()) || end + self.scenario.settle() <= self.now())
    }

    /// Keeps the older parts of the hosts' files, and of what the checkers know of them, in `swap` instead of memory.
    /// Call it after [`Run::keep_in`], before the run starts. Only with a data folder can it change the run, in the
    /// sizes of fetches.
    pub fn swap_to(&mut self, swap: Swap) {
        for (host, _) in self.watch.hosts.all() {
            self.world.core(host).disk.swap_to(swap.clone());
        }
    }

    /// Chooses how batches enter the trace hash. Call it before the run starts.
    pub fn hash_batches(&mut self, batches: BatchHashing) {
        self.world.hash_batches(batches);
    }

    /// Starts to collect the failures for [`Run::take_failures`].
    pub fn collect_failures(&mut self) {
        self.watch.untold = Some(Vec::new());
    }

    /// Returns the host and the reason of each process that has died or failed to start since the last call.
    pub fn take_failures(&mut self) -> Vec<(String, String)> {
        let untold = self.watch.untold.iter_mut().flat_map(std::mem::take);
        untold.map(|(host, why)| (self.world.name(host).to_owned(), why)).collect()
    }

    /// Starts to collect the errors for [`Run::take_errors`].
    pub fn collect_errors(&mut self) {
        for cluster in &mut self.watch.clusters {
            cluster.errors.untold = Some(Vec::new());
        }
    }

    /// Returns the errors that brokers have given real clients for the first time, except routine ones.
    pub fn take_errors(&mut self) -> Vec<GivenError> {
        let untold = self.watch.clusters.iter_mut().filter_map(|cluster| cluster.errors.untold.as_mut());
        untold.flat_map(std::mem::take).collect()
    }

    /// The current simulated time.
    pub fn now(&self) -> Time {
        self.world.now()
    }

    /// The time of the next event or fault, assuming no external input.
    pub fn next_event(&self) -> Option<Time> {
        let fault = self.moments.front().map(|moment| moment.at);
        self.world
            .next_event()
            .into_iter()
            .chain(fault)
            .chain(self.next_aimed_heal())
            .chain(self.next_restart())
            .chain(self.next_roll())
            .chain(self.next_draw())
            .min()
    }

    /// Runs events and faults up to and including `until`. The first call starts the hosts.
    ///
    /// # Errors
    /// [`RunError`] if the run cannot continue.
    pub fn run_until(&mut self, until: Time) -> Result<(), RunError> {
        self.begin();
        self.run_nemesis(until, &mut |_| ())?;
        if self.world.is_interrupted() && self.now() == until {
            // Outside input must not get between the events of one instant.
            self.advance_once(until, &mut |_| ())?;
        }

        while let Some(moment) = self.moments.front().copied().filter(|moment| moment.at <= until) {
            self.moments.pop_front();
            self.pass(moment, &mut |_| ())?;
        }
        self.advance(until, &mut |_| ())
    }

    /// Opens an external client connection. Returns `None` while a fault keeps its host down.
    pub fn connect(&mut self, from: OutsideHost, to: &Endpoint) -> Option<ConnId> {
        let host = self.outside_host(from)?;
        let conn = self.world.outside_connect(host, to)?;
        self.traffic.connected();
        let cluster = self.world.find(&to.host).map(|peer| self.watch.hosts[peer].cluster);
        self.outside_conns.extend(cluster.filter(|it| *it != ClusterId::FIRST).map(|it| (conn, it)));

        // `trial test` accounts for the records of an application by itself.
        let server = self.world.find(&to.host).and_then(|peer| self.watch.hosts[peer].server());
        if let Some(server) = server
            && self.scenario.app().is_none()
        {
            self.watch_of(conn).checkers.outside_connected(conn, server.node);
        }
        if let Some(recorder) = self.watch_of(conn).full_recorder() {
            recorder.connect(host, conn, to);
        }
        Some(conn)
    }

    /// Sends an external client's request, or drops it if the connection is closed.
    ///
    /// # Errors
    /// [`MessageError`] if the request cannot be encoded in its API version.
    pub fn request(&mut self, conn: ConnId, request: Request) -> Result<(), MessageError> {
        let Some(host) = self.outside_host(OutsideHost::of(conn)) else { return Ok(()) };
        let requested = RequestStats::new(self.world.now(), &request);
        let now = self.now();
        let watch = self.watch_of(conn);
        watch.outside_request(host, &request.body);
        watch.checkers.outside_requested(now, conn, &request.body);
        watch.impact.outside_requested(now, conn, &request.body);
        if let Some(recorder) = watch.full_recorder() {
            recorder.request(now, host, conn, &request);
        }
        self.world.outside_request(host, conn, request)?;
        // Count the request only after the world has accepted it.
        self.traffic.request(conn, requested);
        self.serve_firings();
        Ok(())
    }

    /// Like [`Run::request`], for a service's port.
    ///
    /// # Errors
    /// [`HttpError`] if the request cannot be encoded.
    pub fn http_request(&mut self, conn: ConnId, request: HttpRequest) -> Result<(), HttpError> {
        let Some(host) = self.outside_host(OutsideHost::of(conn)) else { return Ok(()) };
        self.traffic.http_request();
        self.world.outside_http_request(host, conn, request)
    }

    /// Closes an external client connection.
    pub fn close(&mut self, conn: ConnId) {
        let Some(host) = self.outside_host(OutsideHost::of(conn)) else { return };
        self.world.outside_close(host, conn);
        self.traffic.closed(conn);
        let now = self.now();
        self.watch_of(conn).outside_closed(now, conn);
        if let Some(recorder) = self.watch_of(conn).full_recorder() {
            recorder.close(now, host, conn);
        }
        self.outside_conns.remove(&conn);
    }

    /// The judges of the cluster at the other end of an external client's connection.
    fn watch_of(&mut self, conn: ConnId) -> &mut ClusterWatch {
        self.watch.of_mut(self.outside_conns.get(&conn).copied().unwrap_or(ClusterId::FIRST))
    }

    /// The number of bytes sent on `conn` that the broker has not read yet.
    pub fn unread(&self, conn: ConnId) -> u64 {
        self.outside_host(OutsideHost::of(conn)).map_or(0, |host| self.world.outside_unread(host, conn))
    }

    /// Drains the inputs delivered to external clients, in arrival order.
    pub fn arrivals(&mut self) -> Vec<Input> {
        let arrivals = self.world.arrivals_at(&|host| self.outside.contains(&host));
        for arrival in &arrivals {
            self.traffic.arrived(arrival.at, &arrival.input);
            if let Input::Closed { conn, .. } = &arrival.input {
                self.outside_conns.remove(conn);
            }
        }
        arrivals.into_iter().map(|arrival| arrival.input).collect()
    }

    /// Counts the acknowledged records of external clients that the clusters have lost so far.
    pub fn lost_so_far(&mut self) -> u64 {
        let now = self.now();
        self.watch.clusters.iter_mut().map(|cluster| cluster.checkers.outside_lost_so_far(now)).sum()
    }

    /// Returns the offset of the first record from `from` on that `matches`, in the log of a partition's leader in the first cluster.
    pub fn find_record(
        &mut self,
        tp: &TopicPartition,
        from: Offset,
        matches: &dyn Fn(&LogRecordView<'_>) -> bool,
    ) -> Option<Offset> {
        let mut leader = None;
        for (host, broker) in self.first_cluster().running() {
            broker.hosted(&mut |partition, replica| {
                if replica.leader && *partition.topic == tp.topic && partition.id.partition == tp.partition {
                    leader = Some((host, partition.id));
                }
            });
        }

        let (host, id) = leader?;
        let (node, disk) = self.world.node_and_disk(host);
        let mut found = None;
        let mut look = |record: LogRecordView<'_>| {
            if found.is_none() && matches(&record) {
                found = Some(record.offset);
            }
        };
        node?.broker()?.records(disk, id, from, &mut look).ok()?;
        found
    }

    /// Returns the event count, time and trace hash at a checkpoint, if the run has reached it.
    pub fn checkpoint(&self, index: usize) -> Option<(u64, Time, u128)> {
        self.world.checkpoints().get(index).map(|c| (c.event, c.at, c.hash))
    }
}

impl AnyRun {
    /// Counts what external clients have done so far.
    pub(crate) fn outside_traffic(&self) -> OutsideTraffic {
        let mut traffic = self.traffic.record();
        for own in self.watch.clusters.iter().map(|cluster| cluster.outside.transactions()) {
            traffic.transactions.committed += own.committed;
            traffic.transactions.aborted += own.aborted;
            traffic.transactions.open += own.open;
        }
        traffic
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::RequestKind;
    use trial_wire::messages::MetadataRequest;

    use super::*;
    use crate::{ReadScenario, RunOptions};
    use trial_scenarios::{BARE, Scenario};

    #[test]
    fn a_request_that_its_version_cannot_express_is_not_counted() {
        let scenario = Scenario::to_serve("serve.toml", BARE).expect("valid input");
        let options = RunOptions { outside: Some(0), ..RunOptions::default() };
        let mut run = Run::new(scenario, options).expect("there is no corpus to fail");
        run.run_until(run.warm()).expect("the cluster forms");
        let conn =
            run.connect(OutsideHost::Shared, &run.bootstrap()[0]).expect("nothing keeps the host down");
        // This flag requires version 4 or later.
        let body = MetadataRequest::default().with_topics(None).with_allow_auto_topic_creation(false);
        let request = |api_version| Request {
            correlation_id: 1,
            api_version,
            client_id: Default::default(),
            body: Box::new(RequestKind::Metadata(body.clone())),
        };
        run.request(conn, request(3)).expect_err("the operation fails");
        run.request(conn, request(4)).expect("the operation succeeds");
        assert_eq!(run.traffic.record().requests, 1);
    }
}
