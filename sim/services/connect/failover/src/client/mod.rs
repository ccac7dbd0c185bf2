//! Runs a workload's clients in one cluster for as long as that cluster is the one in use.

mod lookup;
mod mover;
mod positioner;

use std::sync::Arc;

use trial_node::config::Value;
use trial_node::{Io, OpenError, Time};
use trial_sorted::SortedMap;
use trial_workloads::{
    App, ClientConfig, ClientContext, HostedClients, InvalidField, Steering, Workload, WorkloadConfig,
};

use self::mover::Mover;
use crate::directory::DirectoryAddress;
use crate::plan::{Plan, Route, Stay};
use crate::table::Offsets;

/// The part of a route that lies in one cluster.
#[derive(Clone, Debug)]
pub(crate) struct Residence {
    pub plan: Arc<Plan>,
    pub route: usize,
    pub cluster: usize,
    pub directory: Option<DirectoryAddress>,
}

impl Residence {
    fn route(&self) -> &Route {
        &self.plan.routes[self.route]
    }

    pub fn is_home(&self) -> bool {
        self.route().stays[0].cluster == self.cluster
    }

    /// Returns the workload to put into the cluster.
    pub fn workload(&self) -> Workload {
        let route = self.route();
        let first = route.stays.iter().find(|stay| stay.cluster == self.cluster).unwrap_or(&route.stays[0]);
        self.during(first, &route.workload).steered_by(Some(Arc::new(self.clone())))
    }

    /// Fits a workload to one stay.
    fn during(&self, stay: &Stay, workload: &Workload) -> Workload {
        let mut workload = workload.clone();
        if let (Workload::Consume(entry), [first, others @ ..]) = (&mut workload, &stay.topics[..]) {
            entry.topic.clone_from(first);
            entry.more_topics = others.to_vec();

            // Whoever sets a group's offsets also sees to the partitions for which there are none.
            let step = stay.step.map(|step| &self.plan.steps[step].entry);
            if step.is_some_and(|step| step.offsets != Offsets::Synced || step.catches_up()) {
                entry.config.insert("auto.offset.reset".to_owned(), Value::Text("earliest".to_owned()));
            }
        }
        workload
    }
}

impl Steering for Residence {
    fn client(
        &self,
        workload: &Workload,
        context: &ClientContext<'_>,
    ) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        let mut stays = SortedMap::new();
        for (index, stay) in self.route().stays.iter().enumerate() {
            if stay.cluster == self.cluster {
                stays.insert(index, self.during(stay, workload).client(context)?);
            }
        }
        Ok(Arc::new(MoverConfig { residence: self.clone(), stays, login: context.login.clone() }))
    }

    fn standby_hosts(&self) -> Option<&[String]> {
        (!self.is_home()).then(|| &self.route().hosts[&self.cluster][..])
    }

    fn moves_away(&self) -> bool {
        self.route().last_stay().cluster != self.cluster
    }
}

/// The configuration of a [`Mover`].
#[derive(Clone)]
struct MoverConfig {
    residence: Residence,
    /// The client of each stay in this cluster, by the stay's index. There is at least one.
    stays: SortedMap<usize, Arc<dyn WorkloadConfig>>,
    login: SortedMap<String, String>,
}

impl WorkloadConfig for MoverConfig {
    fn check(&self) -> Result<(), OpenError> {
        self.stays.values().try_for_each(|client| client.check())
    }

    fn clients(&self) -> HostedClients {
        self.stays.values().next().expect("a residence has a stay").clients()
    }

    fn open(
        &self,
        process: &ClientConfig,
        client: (u32, u32),
        from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        Ok(Box::new(Mover::new(self.clone(), process.clone(), client, from)))
    }
}
