//! A cluster at an address, in real time.

use std::ops::ControlFlow;

use trial_net::engine::Driver;
use trial_node::{Endpoint, Now, Time};
use trial_remote::{ClusterAdmin, ClusterError, Needs, NewTopic, Remote, Security};
use trial_world::{
    Engine, HostControl, HostId, HostSpec, Ignore, Lifecycle, MachineProfile, Observer, Step, WorldConfig,
};

use super::Cluster;
use crate::Error;
use crate::console::{Access, CLIENT_ID, Console};

pub(crate) struct Real {
    driver: Driver<Console, Remote>,
    host: HostId,
    admin: ClusterAdmin,
}

impl Real {
    pub fn connect(
        bootstrap: Vec<Endpoint>,
        security: &Security,
        seed: u64,
        wall_ms: i64,
    ) -> Result<Real, Error> {
        let fabric = Remote::new(security).map_err(|error| ClusterError::Io(error.to_string()))?;
        let admin = ClusterAdmin::connect(&bootstrap, security)?;
        let mut driver =
            Driver::new(&WorldConfig { wall_start_ms: wall_ms, ..WorldConfig::new(seed) }, fabric);
        let host = driver.add_host(HostSpec {
            name: CLIENT_ID.to_owned(),
            ports: Vec::new(),
            profile: MachineProfile::default(),
            config: Console::new(Access { bootstrap, login: security.client_configs() })?,
        });
        driver.start(host, &mut Ignore);
        Ok(Real { driver, host, admin })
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
        self.admin.check_services(needs)?;
        Ok(self.admin.check_topics(needs)?)
    }

    fn create_as_allowed(&mut self, topic: &trial_sql::NewTopic) -> Result<Option<Vec<String>>, Error> {
        let new = NewTopic {
            name: topic.name.clone(),
            partitions: topic.partitions.try_into().unwrap_or(i32::MAX),
            replication_factor: topic.replicas.map_or(-1, |replicas| replicas.try_into().unwrap_or(i16::MAX)),
            configs: topic.configs.clone().into_iter().collect(),
        };
        Ok(Some(self.admin.create_topics_as_allowed(&mut [new])?))
    }

    fn delete_groups(&mut self, groups: &[String]) -> Result<(), Error> {
        Ok(self.admin.delete_groups(groups)?)
    }
}

struct OneStep;

impl Observer<Console> for OneStep {
    fn step(&mut self, _: Step<'_, Console>) -> ControlFlow<()> {
        ControlFlow::Break(())
    }

    fn lifecycle(&mut self, _: Time, _: HostId, _: &Lifecycle) {}
}
