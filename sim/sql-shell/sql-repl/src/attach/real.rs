//! A cluster at an address, in real time.

use std::ops::ControlFlow;

use crate::{
    Access, Backend, CLIENT_ID, Executor, NewTopic, PromptError, PromptOptions, SqlSession, Uses,
    executor_config,
};
use trial_node::{Now, RunMark, Time};
use trial_remote_cluster::{CLEANUP_PATIENCE, Needs, Remote, RemoteCluster, TopicSpec};
use trial_sockets::engine::Driver;
use trial_sql_compiler::Catalog;
use trial_world::{Engine, HostControl, HostId, HostSpec, Ignore, Lifecycle, MachineProfile, Observer, Step};

/// Opens a session on a real cluster.
///
/// # Errors
/// If its clients cannot be set up.
pub fn connect(cluster: RemoteCluster, options: PromptOptions) -> Result<SqlSession, PromptError> {
    let mut catalog = Catalog::default();
    catalog.set_service_id(trial_remote_cluster::prefix(RunMark(options.seed)));
    let cluster = Real::start(cluster, options.seed)?;
    Ok(SqlSession::new(Box::new(cluster), catalog, options))
}

struct Real {
    driver: Driver<Executor, Remote>,
    host: HostId,
    cluster: RemoteCluster,
}

impl Real {
    fn start(cluster: RemoteCluster, seed: u64) -> Result<Real, PromptError> {
        let address = cluster.address();
        let (mut driver, _) = cluster.address().engine(seed).map_err(PromptError::backend)?;
        let host = driver.add_host(HostSpec {
            name: CLIENT_ID.to_owned(),
            ports: Vec::new(),
            profile: MachineProfile::default(),
            config: Executor::new(executor_config(Access {
                bootstrap: address.bootstrap.clone(),
                registry: address.registry_ports(),
                login: address.security.client_configs(),
            }))?,
        });
        driver.start(host, &mut Ignore);
        Ok(Real { driver, host, cluster })
    }
}

impl Backend for Real {
    fn now(&self) -> Now {
        self.driver.clocks(self.host)
    }

    fn executor(&self) -> &Executor {
        self.driver.node(self.host).expect("the executor never halts")
    }

    fn executor_mut(&mut self) -> &mut Executor {
        self.driver.node_mut(self.host).expect("the executor never halts")
    }

    fn step(&mut self, until: Time) -> Result<(), PromptError> {
        self.driver.run_until(until, &mut OneStep).map(drop).map_err(PromptError::backend)
    }

    fn check_memory(&self) -> Result<(), PromptError> {
        super::check_memory()
    }

    fn check(&mut self, uses: &Uses) -> Result<(), PromptError> {
        let Uses { read, groups, transactional_ids } = uses.clone();
        let needs = Needs { read, groups, transactional_ids, ..Needs::default() };
        self.cluster.admin().check_services(&needs).map_err(PromptError::backend)?;
        self.cluster.admin().check_topics(&needs).map_err(PromptError::backend)
    }

    fn create_as_allowed(&mut self, topic: &NewTopic) -> Result<Option<Vec<String>>, PromptError> {
        self.cluster
            .admin()
            .create_topics_as_allowed(&mut [spec_of(topic)])
            .map(Some)
            .map_err(PromptError::backend)
    }

    fn prepare_application(&mut self, group: &str, topics: &[NewTopic]) -> Result<Vec<String>, PromptError> {
        self.cluster.add_temporary_groups([group.to_owned()]);
        self.cluster
            .create_temporary_topics(&mut Vec::from_iter(topics.iter().map(spec_of)))
            .map_err(PromptError::backend)
    }

    fn clean_up(&mut self) -> Result<(), PromptError> {
        let left = Vec::from_iter(self.cluster.clean_up(CLEANUP_PATIENCE).iter().map(ToString::to_string));
        if left.is_empty() { Ok(()) } else { Err(PromptError::LeftBehind { left }) }
    }

    fn delete_groups(&mut self, groups: &[String]) -> Result<(), PromptError> {
        self.cluster.admin().delete_groups(groups).map_err(PromptError::backend)
    }
}

fn spec_of(topic: &NewTopic) -> TopicSpec {
    TopicSpec {
        name: topic.name.to_string(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        configs: topic.configs.clone().into_iter().collect(),
    }
}

struct OneStep;

impl Observer<Executor> for OneStep {
    fn step(&mut self, _: Step<'_, Executor>) -> ControlFlow<()> {
        ControlFlow::Break(())
    }

    fn lifecycle(&mut self, _: Time, _: HostId, _: &Lifecycle) {}
}
