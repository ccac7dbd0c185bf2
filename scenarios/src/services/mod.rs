//! The services that a scenario may use, and the ones that it deploys.

mod http;
mod placement;
mod stand_in;
mod view;

use std::fmt;
use std::sync::Arc;

use serde::Deserialize;
use toml::Spanned;
use trial_service_api::{
    Deployment, Inventory, Manifest, Problem, ScenarioView, Service, ServiceHost, ServiceKind,
};
use trial_sorted::Sort;

pub use self::http::HttpService;
use crate::read::{ReadError, ServiceTables};
use crate::{Scenario, Topic, plan};

/// The services that a scenario file can use.
#[derive(Clone, Default)]
pub struct Services(Vec<Arc<dyn AnyService>>);

impl Services {
    /// Adds a service, in place of any that has the same table.
    #[must_use]
    pub fn with<S: Service>(mut self, service: S) -> Services {
        self.0.retain(|other| other.manifest().table != S::MANIFEST.table);
        self.0.push(Arc::new(service));
        self
    }

    /// Lists their manifests.
    pub fn manifests(&self) -> impl Iterator<Item = Manifest> {
        self.0.iter().map(|service| service.manifest())
    }

    /// Lists the names of the properties that they check.
    pub(crate) fn own_property_names(&self) -> impl Iterator<Item = &'static str> {
        self.0.iter().flat_map(|service| service.property_names())
    }

    /// Reads the entries of each service that the file uses.
    pub(crate) fn entries(&self, file: &mut ServiceTables<'_>) -> Result<Vec<Undeployed>, ReadError> {
        self.0.iter().filter_map(|service| Arc::clone(service).read(file).transpose()).collect()
    }
}

impl fmt::Debug for Services {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.manifests().map(|manifest| manifest.table)).finish()
    }
}

/// A service that a scenario uses.
#[derive(Clone, Debug)]
pub struct DeployedService {
    /// Its names and fixed facts.
    pub manifest: Manifest,
    /// The scenario's entries.
    pub deployment: Arc<dyn Deployment>,
    /// The hosts, topics and names that they add.
    pub inventory: Inventory,
}

/// A service's entries that have been read. Deploying them takes the rest of the scenario.
pub(crate) struct Undeployed {
    manifest: Manifest,
    deploy: Box<Deploy>,
}

impl Undeployed {
    fn new<S: Service>(
        service: Arc<S>,
        entries: Vec<Spanned<S::Entry>>,
        expected: Vec<S::Expected>,
    ) -> Undeployed {
        let deploy = Box::new(move |scenario: &dyn ScenarioView| {
            let deployment: Arc<dyn Deployment> = service.deploy(entries, expected, scenario)?.into();
            Ok(DeployedService { manifest: S::MANIFEST, inventory: deployment.inventory(), deployment })
        });
        Undeployed { manifest: S::MANIFEST, deploy }
    }
}

/// The reason why a service was not deployed.
pub(crate) struct DeployError {
    pub table: &'static str,
    pub problem: Problem,
    /// False if clients and other services may build on it, as on a registry or on a link between clusters.
    pub is_contained: bool,
}

type Deploy = dyn FnOnce(&dyn ScenarioView) -> Result<DeployedService, Problem>;

/// A [`Service`] without the types of its entries.
trait AnyService: Send + Sync {
    fn manifest(&self) -> Manifest;
    fn is_stand_in(&self) -> bool;
    fn property_names(&self) -> Vec<&'static str>;
    fn without_entries(self: Arc<Self>) -> Undeployed;
    fn read(self: Arc<Self>, file: &mut ServiceTables<'_>) -> Result<Option<Undeployed>, ReadError>;
}

impl<S: Service> AnyService for S {
    fn manifest(&self) -> Manifest {
        S::MANIFEST
    }

    fn is_stand_in(&self) -> bool {
        false
    }

    fn property_names(&self) -> Vec<&'static str> {
        S::MANIFEST.properties.iter().map(|info| info.name()).collect()
    }

    fn without_entries(self: Arc<Self>) -> Undeployed {
        Undeployed::new(self, Vec::new(), Vec::new())
    }

    fn read(self: Arc<Self>, file: &mut ServiceTables<'_>) -> Result<Option<Undeployed>, ReadError> {
        let manifest = S::MANIFEST;
        let entries: Vec<Spanned<S::Entry>> =
            file.read(&manifest, &[manifest.table], |at| Vec::deserialize(at))?;
        let expected: Vec<S::Expected> =
            file.read(&manifest, &["expect", manifest.plural], |at| Vec::deserialize(at))?;
        if entries.is_empty() && expected.is_empty() {
            return Ok(None);
        }

        Ok(Some(Undeployed::new(self, entries, expected)))
    }
}

impl Scenario {
    /// Deploys the services of each cluster: the registry first, so that the others find it, and each service in all
    /// clusters before the next. A cluster's list keeps the order of [`Services`], which is that of the hosts.
    pub(crate) fn deploy_all(clusters: &mut [Scenario], services: Vec<Vec<Undeployed>>) -> Vec<DeployError> {
        let tables = Vec::from_iter(clusters[0].known_services.manifests().map(|service| service.table));
        let rank = |table: &str| tables.iter().position(|known| *known == table);
        let mut turns = Vec::new();
        for (index, services) in services.into_iter().enumerate() {
            turns.extend(services.into_iter().map(|service| (index, service)));
        }
        turns.stable_sort_by_key(|(_, service)| {
            (!matches!(service.manifest.kind, ServiceKind::SchemaRegistry), rank(service.manifest.table))
        });

        let mut failed = Vec::new();
        for (index, service) in turns {
            Scenario::acquaint(clusters);
            let Err(error) = clusters[index].deploy(service) else { continue };
            let is_contained = error.is_contained;
            failed.push(error);
            if !is_contained {
                return failed;
            }
        }
        Scenario::place_workloads(clusters);
        for cluster in clusters.iter_mut() {
            if let Err(error) = cluster.deploy_implied() {
                failed.push(error);
            }
            cluster.services.stable_sort_by_key(|service| rank(service.manifest.table));
        }
        failed
    }

    /// Deploys the services that the cluster needs although the file has no table for them.
    fn deploy_implied(&mut self) -> Result<(), DeployError> {
        for service in self.known_services.0.clone() {
            if let Manifest { table, kind: ServiceKind::Implied { is_needed }, .. } = service.manifest()
                && self.service(table).is_none()
                && is_needed(self)
            {
                self.deploy(service.without_entries())?;
            }
        }
        Ok(())
    }

    fn service(&self, table: &str) -> Option<&DeployedService> {
        self.services.iter().find(|service| service.manifest.table == table)
    }

    /// Deploys a service, and adds the topics that it asks for.
    fn deploy(&mut self, service: Undeployed) -> Result<(), DeployError> {
        let Manifest { table, kind, .. } = service.manifest;
        let is_contained = !self.has_several_clusters() && !matches!(kind, ServiceKind::SchemaRegistry);
        let service =
            (service.deploy)(self).map_err(|problem| DeployError { table, problem, is_contained })?;

        for topic in &service.inventory.topics {
            let trial_service_api::ScenarioTopic { name, partitions, replication_factor, config } =
                topic.get_ref().clone();
            let own = Topic { name, partitions, replication_factor, assignments: Vec::new(), config };
            self.topics.push(Spanned::new(topic.span(), own));
        }
        self.services.push(service);
        Ok(())
    }

    /// Finds a host of `service` whose name another host has too.
    pub(crate) fn taken_host(&self, service: &DeployedService) -> Option<Problem> {
        let all =
            self.hosts_are_known().then(|| Vec::from_iter(self.each_cluster().flat_map(plan::host_names)))?;
        let is_taken = |host: &&ServiceHost| all.iter().filter(|name| **name == host.name).count() > 1;
        let name = &service.inventory.hosts.iter().find(is_taken)?.name;

        let table = service.manifest.table;
        let is_foreign = plan::host_names(self).iter().filter(|own| *own == name).count() == 1;
        let what = if is_foreign {
            format!(
                "another cluster has a host {name} too; give each [[{table}]] a name of its own, or keep one"
            )
        } else {
            format!("there is another host {name}; give each [[{table}]] a name of its own")
        };
        let from = self.source.find(&format!("[[{table}]]")).unwrap_or(0);
        Some(Problem::new(from, format!("\"{name}\""), what))
    }

    /// Lists the hosts of its services.
    pub(crate) fn service_hosts(&self) -> impl Iterator<Item = &ServiceHost> {
        self.inventories().flat_map(|inventory| &inventory.hosts)
    }

    /// Lists what each of its services adds to it.
    pub(crate) fn inventories(&self) -> impl Iterator<Item = &Inventory> + Clone {
        self.services.iter().map(|service| &service.inventory)
    }
}
