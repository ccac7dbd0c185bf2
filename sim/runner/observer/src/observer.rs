//! Hands each step of a run to the judges of its host's cluster, and stops the run when something needs it.

use std::ops::ControlFlow;

use trial_explain::Recorder;
use trial_node::{DiskError, HaltReason, Input, Signal, Time};
use trial_sorted::SortedMap;
use trial_wire::ApiKey;
use trial_world::pushback::Pushback;
use trial_world::{
    ClusterId, Delivery, HostId, HostRow, HostTable, Lifecycle, Observer, Role, Step, StepInput,
};

use crate::across::Across;
use crate::cluster::ClusterWatch;
use crate::member::Member;
use crate::{AppOrder, ProcessAction};

/// The observer of a run.
pub struct RunObserver {
    /// All hosts.
    pub hosts: HostTable,
    /// The judges of each cluster, by its id. There is at least one.
    pub clusters: Vec<ClusterWatch>,
    across: Option<Box<Across>>,
    /// Hosts that halted or failed to start, with the time and reason.
    pub halted: SortedMap<HostId, (Time, String)>,
    /// The failures of processes that nobody has been told of, if anybody wants to know.
    pub untold: Option<Vec<(HostId, String)>>,
    /// The changes to the application's hosts that its processes have yet to follow.
    pub app_orders: Vec<AppOrder>,
    /// Set if a judge failed to read a log.
    pub disk_error: Option<DiskError>,
    /// The APIs whose next message stops the run, for the nemesis.
    pub cues: Vec<ApiKey>,
    /// The host that received that message.
    pub cued: Option<HostId>,
    /// Set if the cluster is real.
    pub pushback: Option<Pushback>,
    /// False while somebody else ends the run when memory is spent.
    pub stops_at_budget: bool,
}

impl RunObserver {
    /// Creates the observer of these hosts.
    pub fn new(hosts: HostTable, clusters: Vec<ClusterWatch>) -> RunObserver {
        RunObserver {
            hosts,
            across: Across::new(&clusters),
            clusters,
            halted: SortedMap::new(),
            untold: None,
            app_orders: Vec::new(),
            disk_error: None,
            cues: Vec::new(),
            cued: None,
            pushback: None,
            stops_at_budget: true,
        }
    }

    /// Returns a copy that goes on by itself, unless a judge cannot be copied or has failed.
    pub fn copy(&self) -> Option<RunObserver> {
        if self.disk_error.is_some() || self.pushback.is_some() {
            return None;
        }
        Some(RunObserver {
            hosts: self.hosts.clone(),
            clusters: self.clusters.iter().map(ClusterWatch::copy).collect::<Option<_>>()?,
            across: self.across.clone(),
            halted: self.halted.clone(),
            untold: self.untold.clone(),
            app_orders: self.app_orders.clone(),
            disk_error: None,
            cues: self.cues.clone(),
            cued: self.cued,
            pushback: None,
            stops_at_budget: self.stops_at_budget,
        })
    }

    /// The judges of the first cluster. A run with only one has no others.
    pub fn first(&self) -> &ClusterWatch {
        self.of(ClusterId::FIRST)
    }

    /// Like [`RunObserver::first`], for telling them something.
    pub fn first_mut(&mut self) -> &mut ClusterWatch {
        self.of_mut(ClusterId::FIRST)
    }

    /// The judges of a cluster.
    pub fn of(&self, cluster: ClusterId) -> &ClusterWatch {
        &self.clusters[cluster.0 as usize]
    }

    /// Like [`RunObserver::of`], for telling them something.
    pub fn of_mut(&mut self, cluster: ClusterId) -> &mut ClusterWatch {
        &mut self.clusters[cluster.0 as usize]
    }

    /// Lists the clusters.
    pub fn cluster_ids(&self) -> impl Iterator<Item = ClusterId> + use<> {
        (0..self.clusters.len() as u32).map(ClusterId)
    }

    /// Lists the recorder of each cluster that has one.
    pub fn recorders(&mut self) -> impl Iterator<Item = &mut Recorder> {
        self.clusters.iter_mut().filter_map(|cluster| cluster.recorder.as_deref_mut())
    }

    /// Registers a host that joins mid-run.
    pub fn add_host(&mut self, row: HostRow) -> HostId {
        for recorder in self.recorders() {
            recorder.add_host(&row);
        }
        self.hosts.add(row)
    }

    /// Saves the recent trace lines for each violation that was found outside a step.
    pub fn keep_traces(&mut self) {
        for cluster in self.clusters.iter_mut() {
            cluster.keep_traces(&self.hosts);
        }
    }
}

impl Observer<Member> for RunObserver {
    fn step(&mut self, step: Step<'_, Member>) -> ControlFlow<()> {
        let facts = step.facts();
        let cluster = &mut self.clusters[self.hosts[step.host].cluster.0 as usize];
        let mut seen = cluster.step(&self.hosts, &facts, step.node, step.disk);
        if let (Some(across), Ok(())) = (&mut self.across, &seen) {
            seen = across.step((&self.hosts, &mut self.clusters), &facts, step.node, step.disk);
        }
        if let Err(error) = seen {
            self.disk_error.get_or_insert(error);
            return ControlFlow::Break(());
        }

        if let StepInput::Request(_, api) | StepInput::Response(_, api) = facts.input
            && self.cues.contains(&api)
        {
            self.cued = Some(facts.host);
            return ControlFlow::Break(());
        }
        if trial_memory_budget::is_spent() && self.stops_at_budget {
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }

    fn deliver(&mut self, delivery: Delivery<'_, Member>) {
        let row = &self.hosts[delivery.host];
        self.clusters[row.cluster.0 as usize].deliver(row, &delivery);
        if let (Role::App(instance), Input::Signal(Signal::Terminate)) = (row.role, delivery.input) {
            self.app_orders.push(AppOrder { at: delivery.at, instance, action: ProcessAction::Terminate });
        }
        if row.role == Role::Outside {
            for cluster in self.clusters.iter_mut() {
                cluster.outside_got(delivery.at, delivery.input);
            }
        }
        if let Some(pushback) = &mut self.pushback {
            pushback.note(delivery.input);
        }
    }

    fn lifecycle(&mut self, at: Time, host: HostId, event: &Lifecycle) {
        // Each cluster's report has a lane for every host.
        for cluster in self.clusters.iter_mut() {
            cluster.lifecycle(&self.hosts[host], at, host, event);
        }

        if let (Role::App(instance), Some(action)) = (self.hosts[host].role, ProcessAction::of(event)) {
            self.app_orders.push(AppOrder { at, instance, action });
        }

        let why = match event {
            Lifecycle::Halted(reason) => reason.to_string(),
            Lifecycle::OpenFailed(error) => format!("cannot start: {error}"),
            Lifecycle::Started => return drop(self.halted.remove(&host)),
            _ => return,
        };
        if let Some(untold) = &mut self.untold
            && *event != Lifecycle::Halted(HaltReason::Shutdown)
        {
            untold.push((host, why.clone()));
        }
        self.halted.insert(host, (at, why));
    }
}
