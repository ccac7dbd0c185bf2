//! A cluster at an address, in real time.

use std::ops::ControlFlow;

use trial_net::engine::Driver;
use trial_node::{Now, Time};
use trial_remote::{CLEANUP_PATIENCE, Needs, NewTopic, Remote, RemoteCluster};
use trial_world::{Engine, HostControl, HostId, HostSpec, Ignore, Lifecycle, MachineProfile, Observer, Step};

use super::Cluster;
use crate::Error;
use crate::console::{Access, CLIENT_ID, Console};

pub(crate) struct Real {
    driver: Driver<Console, Remote>,
    host: HostId,
    cluster: RemoteCluster,
}

impl Real {
    pub fn start(cluster: RemoteCluster, seed: u64) -> Result<Real, Error> {
        let address = cluster.address();
        let (mut driver, _) = cluster.engine(seed)?;
        let host = driver.add_host(HostSpec {
            name: CLIENT_ID.to_owned(),
            ports: Vec::new(),
            profile: MachineProfile::default(),
            config: Console::new(Access {
                bootstrap: address.bootstrap.clone(),
                login: address.security.client_configs(),
            })?,
        });
        driver.start(host, &mut Ignore);
        Ok(Real { driver, host, cluster })
    }
}

impl Cluster for Real {
    fn now(&self) -> Now {
        self.driver.clocks(self.host)
    }

    fn console(&self) -> &Console {
        self.driver.node(self.host).expect("the console never halts")
    }

    fn console_mut(&mut self) -> &mut Console {
        self.driver.node_mut(self.host).expect("the console never halts")
    }

    fn step(&mut self, until: Time) -> Result<(), Error> {
        Ok(self.driver.run_until(until, &mut OneStep).map(drop)?)
    }

    fn check(&mut self, needs: &Needs) -> Result<(), Error> {
        self.cluster.admin().check_services(needs)?;
        Ok(self.cluster.admin().check_topics(needs)?)
    }

    fn create_as_allowed(&mut self, topic: &trial_sql::NewTopic) -> Result<Option<Vec<String>>, Error> {
        let new = NewTopic {
            name: topic.name.clone(),
            partitions: topic.partitions.try_into().unwrap_or(i32::MAX),
            replication_factor: topic.replicas.map_or(-1, |replicas| replicas.try_into().unwrap_or(i16::MAX)),
            configs: topic.configs.clone().into_iter().collect(),
        };
        Ok(Some(self.cluster.admin().create_topics_as_allowed(&mut [new])?))
    }

    fn prepare_application(&mut self, group: &str, topics: &mut [NewTopic]) -> Result<Vec<String>, Error> {
        self.cluster.add_temporary_groups([group.to_owned()]);
        Ok(self.cluster.create_temporary_topics(topics)?)
    }

    fn clean_up(&mut self) -> Result<(), Error> {
        let left = Vec::from_iter(self.cluster.clean_up(CLEANUP_PATIENCE).iter().map(ToString::to_string));
        if left.is_empty() { Ok(()) } else { Err(Error::LeftBehind { left }) }
    }

    fn delete_groups(&mut self, groups: &[String]) -> Result<(), Error> {
        Ok(self.cluster.admin().delete_groups(groups)?)
    }
}

struct OneStep;

impl Observer<Console> for OneStep {
    fn step(&mut self, _: Step<'_, Console>) -> ControlFlow<()> {
        ControlFlow::Break(())
    }

    fn lifecycle(&mut self, _: Time, _: HostId, _: &Lifecycle) {}
}
