//! Shows a step to the judges of other clusters than its host's.

use trial_disk::SimDisk;
use trial_node::{ConnId, DiskError, Effect, Message};
use trial_service_api::WatchedStep;
use trial_sorted::SortedMap;
use trial_world::{ClusterId, HostId, HostTable, Role, StepFacts, StepInput};

use super::ClusterWatch;
use crate::cluster::show_step;
use crate::member::Member;

/// The watchers that follow all clusters, and the connections between clusters.
#[derive(Clone)]
pub(super) struct Across {
    /// The name of each cluster, or an empty one.
    names: Vec<String>,
    /// The cluster and the index of each watcher that follows all.
    followers: Vec<(usize, usize)>,
    /// The cluster at the other end of a service's connection, if it is not the service's own.
    foreign: SortedMap<(HostId, ConnId), ClusterId>,
}

impl Across {
    /// Returns `None` if there is only one cluster.
    pub(super) fn new(clusters: &[ClusterWatch]) -> Option<Box<Across>> {
        let mut followers = Vec::new();
        for (cluster, watch) in clusters.iter().enumerate() {
            let following = watch.services.iter().enumerate().filter(|(_, it)| it.follows_all_clusters());
            followers.extend(following.map(|(service, _)| (cluster, service)));
        }

        let names = clusters.iter().map(|watch| watch.scenario.cluster.name.clone().unwrap_or_default());
        (clusters.len() > 1)
            .then(|| Box::new(Across { names: names.collect(), followers, foreign: SortedMap::new() }))
    }

    /// Sees a step after the judges of its own cluster have.
    pub(super) fn step(
        &mut self,
        (table, clusters): (&HostTable, &mut [ClusterWatch]),
        step: &StepFacts<'_>,
        node: &Member,
        disk: &mut SimDisk,
    ) -> Result<(), DiskError> {
        let row = &table[step.host];
        let own = row.cluster.0 as usize;
        if matches!(row.role, Role::Service(_)) {
            self.route_requests(table, clusters, step);
        }

        let other_cluster = Some(self.names[own].as_str());
        let step = WatchedStep { at: step.at, host: &row.name, other_cluster, effects: step.effects };
        for (cluster, service) in self.followers.iter().filter(|(cluster, _)| *cluster != own) {
            show_step(&mut *clusters[*cluster].services[*service], &step, (row.role, node), disk)?;
        }
        Ok(())
    }

    /// Tells each request of a service to the checkers of the cluster that gets it. Producer ids and topics repeat
    /// between clusters, so the wrong ones would draw false conclusions.
    fn route_requests(&mut self, table: &HostTable, clusters: &mut [ClusterWatch], step: &StepFacts<'_>) {
        let row = &table[step.host];
        let Role::Service(index) = row.role else { return };
        let is_outside = clusters[row.cluster.0 as usize].writes_for_outside_clients(index);
        match step.input {
            StepInput::Open => self.foreign.retain(|(host, _), _| *host != step.host),
            StepInput::Closed(conn, _) => _ = self.foreign.remove(&(step.host, conn)),
            _ => {}
        }

        for effect in step.effects {
            match effect {
                Effect::Connect { conn, to, .. } => {
                    let peer = table.all().find(|(_, peer)| peer.name == to.host.as_str());
                    let cluster = peer.map(|(_, peer)| peer.cluster).filter(|it| *it != row.cluster);
                    self.foreign.extend(cluster.map(|cluster| ((step.host, *conn), cluster)));
                }
                Effect::Close { conn } => _ = self.foreign.remove(&(step.host, *conn)),
                Effect::Send { conn, message: Message::Request(request) } => {
                    let cluster = self.foreign.get(&(step.host, *conn)).unwrap_or(&row.cluster);
                    clusters[cluster.0 as usize].service_request(step.host, &request.body, is_outside);
                }
                _ => {}
            }
        }
    }
}
