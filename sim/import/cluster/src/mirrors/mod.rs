//! Reads what MirrorMaker 2 copies, and between which clusters.
//!
//! - The load goes to the source of the first flow, or to the one in `--fail region=ALIAS`. Its topics are
//!   the imported ones that the flow copies. Without any, Trial makes up names that fit the flow's `topics`
//!   and `groups`.
//! - A setting counts only where MirrorMaker looks for it. A note names those that stand elsewhere, such as
//!   `A.sync.group.offsets.enabled`.
//! - With Strimzi, the target's `config` is that of the workers, and the source's counts only for logins. All
//!   three connectors get the client settings of the source connector.
//! - An empty `source.cluster.alias` with an empty separator, the old way to keep topics' names, becomes
//!   `IdentityReplicationPolicy`.
//! - The loss comes once the flow has found the groups and translated their offsets: after 13 minutes with
//!   MirrorMaker's defaults, if it syncs them. Clients move 30 s later. Groups have
//!   `auto.offset.reset=latest`, as in Kafka.

mod clusters;
mod connectors;
mod properties;
mod settings;
mod strimzi;
mod write;

use trial_scenarios::server_properties::Configs;
use trial_sorted::SortedSet;

use crate::ImportError;
use crate::connect::{ConnectSetup, Connector};
use crate::documents::Document;

pub(crate) use connectors::is_of_mirror;
pub(crate) use properties::is_of_mirror_maker;
pub(crate) use write::scenario;

/// The clusters and flows of all files.
#[derive(Clone, Debug, Default)]
pub(crate) struct Mirroring {
    /// In the order in which the flows name them.
    sites: Vec<Site>,
    flows: Vec<Flow>,
    pub notes: Vec<String>,
    /// The settings that were left out although they can change what is copied.
    not_obeyed: SortedSet<String>,
}

/// A cluster as MirrorMaker knows it.
#[derive(Clone, Debug)]
struct Site {
    alias: String,
    /// Its `bootstrap.servers`, which never reach the scenario.
    bootstrap: String,
}

/// The copying from one cluster to another.
#[derive(Clone, Debug)]
struct Flow {
    from: String,
    to: String,
    workers: u32,
    /// By the names that `[[mirror]]` takes.
    config: Configs,
}

impl Mirroring {
    /// Reads `mm2.properties` files with their names, `KafkaMirrorMaker2` resources, and MirrorMaker's connectors
    /// on a Connect cluster.
    pub fn read(
        files: &[(String, Configs)],
        resources: &[Document],
        connectors: &[Connector],
        connect: &ConnectSetup,
    ) -> Result<Mirroring, ImportError> {
        let mut mirroring = Mirroring::default();
        for (place, file) in files {
            properties::read(place, file, &mut mirroring)?;
        }
        for resource in resources {
            strimzi::read(resource, &mut mirroring)?;
        }
        connectors::read(connectors, connect, &mut mirroring)?;
        Ok(mirroring)
    }

    /// Names each flow, as in `A->B`.
    pub fn flow_names(&self) -> Vec<String> {
        self.flows.iter().map(Flow::name).collect()
    }

    /// Adds a flow with the settings that Trial acts on, and the clusters that are new.
    fn add(&mut self, place: &str, ends: [Site; 2], workers: u32, given: Configs) -> Result<(), ImportError> {
        let [from, to] = ends.map(|site| {
            let alias = site.alias.clone();
            if self.sites.iter().all(|known| known.alias != alias) {
                self.sites.push(site);
            }
            alias
        });
        let flow = Flow { from, to, workers, config: Configs::new() };
        if self.flow_names().contains(&flow.name()) {
            return Err(ImportError::new(
                place,
                format!("{} is defined twice; import one of them", flow.name()),
            ));
        }

        let config = settings::usable(given, self);
        self.flows.push(Flow { config, ..flow });
        Ok(())
    }
}

impl Flow {
    fn name(&self) -> String {
        format!("{}->{}", self.from, self.to)
    }
}
