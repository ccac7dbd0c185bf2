//! Works out which clients each step moves, and what they read and write in each cluster.
//!
//! Clusters and steps are known by their indexes, in the order of the file.
//!
//! A step moves the producers, and the consumers that have a group. Other workloads and services stay where they are.
//! The new cluster needs no workloads, because each client gets a standby there, with a name such as
//! `b-standby-a-produce-0`.
//!
//! Producers write to the topic of the same name there. It must be a `[[topic]]`, unless `IdentityReplicationPolicy`
//! creates it. A group reads both that topic and the mirror's copy, such as `A.orders`.

mod build;
mod topology;

use trial_sorted::{SortedMap, SortedSet};
use trial_workloads::Workload;

pub(crate) use self::topology::Topology;
use crate::table::FailoverStep;

/// All steps of a scenario, and the way of each workload through them.
#[derive(Debug)]
pub(crate) struct Plan {
    pub topology: Topology,
    pub steps: Vec<Step>,
    pub routes: Vec<Route>,
}

/// A `[[failover]]` with the clients that it concerns.
#[derive(Debug)]
pub(crate) struct Step {
    pub entry: FailoverStep,
    pub from: usize,
    /// Equal to `from` if the clients stay.
    pub to: usize,
    /// The hosts of each topic's producers after the step.
    pub producers: SortedMap<String, Vec<String>>,
    pub groups: SortedMap<String, MovedGroup>,
    /// The hosts of the clients that no step can move, and that this one was meant to.
    pub left_behind: Vec<String>,
}

/// A group as one step moves it.
#[derive(Debug, Default)]
pub(crate) struct MovedGroup {
    pub topics_before: Vec<String>,
    pub topics_after: Vec<String>,
    /// The hosts of its consumers after the step.
    pub hosts: Vec<String>,
}

/// The way of one workload: a produce workload, or a consume workload with a group.
#[derive(Debug)]
pub(crate) struct Route {
    pub workload: Workload,
    /// Its place among the workloads of its own cluster.
    pub index: usize,
    /// Its hosts in each cluster that it uses.
    pub hosts: SortedMap<usize, Vec<String>>,
    /// The first is in its own cluster.
    pub stays: Vec<Stay>,
}

/// The time that a workload spends in one cluster.
#[derive(Debug)]
pub(crate) struct Stay {
    /// The step that begins it. The first has none.
    pub step: Option<usize>,
    pub cluster: usize,
    /// The topic that it writes, or those that it reads.
    pub topics: Vec<String>,
}

impl Plan {
    /// Lists `cluster` and those between which steps move a group from or to it. Elsewhere, its name is another group's.
    pub fn clusters_of_group(&self, group: &str, cluster: usize) -> SortedSet<usize> {
        let mut found = SortedSet::from([cluster]);
        for _ in 1..self.topology.clusters.len() {
            for step in self.steps.iter().filter(|step| step.groups.contains_key(group)) {
                if found.contains(&step.from) || found.contains(&step.to) {
                    found.extend([step.from, step.to]);
                }
            }
        }
        found
    }
}

impl Step {
    pub fn moves(&self) -> bool {
        self.from != self.to
    }

    /// Lists the topics in `from` that its producers write or its groups read.
    pub fn topics(&self) -> SortedSet<&str> {
        let read = self.groups.values().flat_map(|group| &group.topics_before);
        self.producers.keys().chain(read).map(String::as_str).collect()
    }
}

impl Route {
    /// Returns its group, unless it produces.
    pub fn group(&self) -> Option<&str> {
        self.workload.consumer()?.group
    }

    /// Returns the index of its stay once the first `steps` are done.
    pub fn stay_after(&self, steps: usize) -> usize {
        self.stays.iter().rposition(|stay| stay.step < Some(steps)).unwrap_or(0)
    }

    /// Returns the stay that a step ends, if the step moves it.
    pub fn stay_before(&self, step: usize) -> Option<&Stay> {
        self.stays.array_windows().find(|[_, next]| next.step == Some(step)).map(|[stay, _]| stay)
    }

    pub fn last_stay(&self) -> &Stay {
        self.stays.last().expect("a route begins with a stay")
    }
}
