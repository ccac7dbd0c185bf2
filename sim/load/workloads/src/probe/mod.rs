//! The probe: a client that walks through the protocol at random, with right requests and wrong ones.
//!
//! Ordinary clients never send most of what a broker must refuse. The probe does, on topics, groups and transactional ids
//! of its own. It judges nothing and writes no history: `trial-contracts` knows which answers were due.

mod controller;
mod groups;
mod lane;
mod partitions;
mod transactions;
mod walk;

use std::sync::Arc;

use serde::Deserialize;
use trial_client::network::{NetworkClient, NetworkConfig};
use trial_client::properties::Properties;
use trial_node::{ConnId, Input, Io, Now, OpenError, Span, Time};
use trial_sorted::{Sort, SortedMap};
use trial_wire::TopicName;

use super::app::App;
use super::clients::ClientSet;
use super::config::{ClientConfig, WorkloadConfig};
use super::kind::{ClientContext, InvalidField, Kind, topic_name};
use super::namespace::Namespace;
use super::node::conn_of;
use super::view::ClientView;
use lane::Lane;
use walk::Walk;

/// A client that tests Trial's own Kafka with right and wrong requests. It switches on the `-rules` checkers. Each key
/// names the topic for one area of the protocol, which no other workload may use. A run on a real cluster leaves it out.
/// A nemesis that varies `clients` runs it in a quarter of the seeds, unless it has `enabled = true`. Its host is `probe-0`.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ProbeEntry {
    /// The clients.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(flatten))]
    pub clients: ClientSet,
    /// The topic to write, read, search and shorten.
    pub partitions: Option<String>,
    /// The topic for idempotent and transactional writes.
    pub transactions: Option<String>,
    /// The topic to which the probe's groups subscribe.
    pub groups: Option<String>,
    /// The topic whose leaders and replicas are moved. Nobody may write to it, since its elections can be unclean.
    pub controller: Option<String>,
}

impl ProbeEntry {
    fn walks(&self) -> Vec<(&str, Box<dyn Walk>)> {
        let all: [(_, Box<dyn Walk>); 4] = [
            (&self.controller, Box::<controller::ControllerWalk>::default()),
            (&self.groups, Box::<groups::GroupWalk>::default()),
            (&self.partitions, Box::<partitions::PartitionWalk>::default()),
            (&self.transactions, Box::<transactions::TransactionWalk>::default()),
        ];
        all.into_iter().filter_map(|(topic, walk)| Some((topic.as_deref()?, walk))).collect()
    }
}

impl Kind for ProbeEntry {
    fn topics(&self) -> Vec<&str> {
        self.walks().into_iter().map(|(topic, _)| topic).collect()
    }

    fn check(&self) -> Result<(), InvalidField> {
        if self.clients.count > 1 {
            return Err(InvalidField {
                needle: "clients",
                what: "a probe is one client; leave out `clients`".into(),
            });
        }
        if self.walks().is_empty() {
            let what =
                "a probe needs a topic in `partitions`, `transactions`, `groups` or `controller`".into();
            return Err(InvalidField { needle: "probe", what });
        }

        let mut own =
            Vec::from_iter([&self.partitions, &self.transactions, &self.controller].into_iter().flatten());
        own.stable_sort();
        if own.windows(2).any(|pair| pair[0] == pair[1]) {
            let what = "`partitions`, `transactions` and `controller` each need a topic of their own".into();
            return Err(InvalidField { needle: "probe", what });
        }
        Ok(())
    }

    fn move_to(&mut self, namespace: &Namespace) {
        for topic in [&mut self.partitions, &mut self.transactions, &mut self.groups, &mut self.controller] {
            topic.iter_mut().for_each(|topic| namespace.move_topic(topic));
        }
    }

    fn config(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        let walks = self.walks().into_iter().map(|(topic, walk)| (topic_name(topic), walk)).collect();
        Ok(Arc::new(ProbeWorkload { walks, start_at: context.start_at, login: context.login.clone() }))
    }
}

struct ProbeWorkload {
    walks: Vec<(TopicName, Box<dyn Walk>)>,
    start_at: Time,
    login: SortedMap<String, String>,
}

impl ProbeWorkload {
    fn network(&self) -> Result<NetworkConfig, OpenError> {
        let mut network = NetworkConfig::read(&mut Properties::new(&self.login))?;
        // A walk should get far in a short run, whatever the faults.
        network.metadata_max_age = Span::from_secs(2);
        network.request_timeout = Span::from_secs(1);
        network.connection_setup.initial = Span::from_secs(1);
        network.connection_setup.max = Span::from_secs(1);
        Ok(network)
    }
}

impl WorkloadConfig for ProbeWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.network().map(drop)
    }

    fn open(
        &self,
        process: &ClientConfig,
        _client: (u32, u32),
        from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        let network =
            NetworkClient::new(self.network()?, process.client_id.clone(), process.bootstrap.clone());
        let from = from.max(self.start_at);

        let mut lanes = Vec::new();
        for (place, (topic, walk)) in self.walks.iter().enumerate() {
            let new = |number| Lane::new(number, network.clone(), topic, from);
            lanes.extend((0..walk.lanes()).map(|number| Running {
                walk: place,
                lane: new(number),
                wake: Some(from),
            }));
        }
        let walks = self.walks.iter().map(|(_, walk)| walk.clone()).collect();
        Ok(Box::new(Probe { walks, lanes, stop_at: process.stop_at, is_stopped: false }))
    }
}

#[derive(Clone)]
struct Probe {
    walks: Vec<Box<dyn Walk>>,
    lanes: Vec<Running>,
    stop_at: Option<Time>,
    is_stopped: bool,
}

#[derive(Clone, Debug)]
struct Running {
    /// The place of the lane's walk.
    walk: usize,
    lane: Lane,
    wake: Option<Time>,
}

impl App for Probe {
    fn owns(&self, conn: ConnId) -> bool {
        self.lanes.iter().any(|running| running.lane.owns(conn))
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.lanes.iter().filter_map(|running| running.wake).min()
    }

    fn step(&mut self, now: Now, mut input: Option<Input>, io: &mut Io<'_>) {
        let ending = self.stop_at.is_some_and(|at| at <= now.mono);
        for Running { walk, lane, wake } in &mut self.lanes {
            let own = input.take_if(|input| conn_of(input).is_some_and(|conn| lane.owns(conn)));
            if own.is_some() || wake.is_some_and(|at| at <= now.mono) {
                lane.step((now, ending), own, &mut *self.walks[*walk], io);
                *wake = lane.deadline();
            }
        }
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        self.lanes.iter().all(|running| running.lane.is_done())
    }

    /// A probe has nothing to flush. What it leaves open is for the brokers' timeouts.
    fn stop(&mut self, _now: Now) {
        self.is_stopped = true;
    }

    fn is_stopped(&self) -> bool {
        self.is_stopped
    }

    fn show(&self, _view: &mut ClientView) {}
}
