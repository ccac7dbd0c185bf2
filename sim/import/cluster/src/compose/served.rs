//! Collects the [`Wiring`] of a project that is to be served.

use trial_import_shell::is_known;
use trial_sorted::SortedSet;

use super::broker::Container;
use super::{Replacement, listeners, ports};
use crate::description::Description;
use crate::notes::Gap;
use crate::wiring::{Security, Wiring};
use crate::{ImportError, ServeOptions};

const CLUSTER_ID_VARIABLES: [&str; 3] = ["CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID"];

/// Gives a container with `network_mode: service:NAME` the ports that the other one publishes.
pub(super) fn share_ports(containers: &mut [Container]) {
    for index in 0..containers.len() {
        let Some((_, owner)) = containers[index].service.network_mode.split_once(':') else { continue };
        if let Some(owner) = containers.iter().find(|other| other.hosts().any(|host| host == owner)) {
            containers[index].service.ports = owner.service.ports.clone();
        }
    }
}

pub(super) fn add_wiring(
    servers: &[Container],
    others: &mut Vec<Container>,
    foreign: &[Container],
    options: &ServeOptions,
    cluster: &mut Description,
) -> Result<(), ImportError> {
    let reserved =
        others.iter().chain(foreign).flat_map(ports::mappings).flatten().map(|it| it.published).collect();
    let mut wiring =
        Wiring { reserved, security: options.has_listeners.then(Security::default), ..Wiring::default() };
    if let Some(containers) = &options.containers {
        wiring.replacement = Some(Replacement::new(servers, others, foreign, containers, cluster)?);
    }

    for server in servers {
        let id = CLUSTER_ID_VARIABLES.iter().find_map(|name| server.variable(name));
        if id.is_some_and(|id| !is_known(id)) {
            cluster.leave_out(Gap::Harmless, "only a run could tell its value", &["CLUSTER_ID".to_owned()]);
        }
        let id = id.filter(|id| is_known(id)).or(server.image().cluster_id());
        wiring.cluster_id = wiring.cluster_id.or(id.map(|id| id.trim_matches(['"', '\'']).to_owned()));

        let mut ports = Vec::new();
        for replica in cluster.nodes.iter_mut().filter(|node| node.name == server.service.name) {
            ports = listeners::take(server, replica, options, &mut wiring, cluster.notes.harmless())?;
        }
        wiring.listeners.extend(ports);
    }
    cluster.wiring = Some(wiring);
    Ok(())
}

/// Names the ports and the fields of the served containers that nothing has taken.
pub(super) fn note_unused(family: &[&Container], cluster: &mut Description) {
    let Some(wiring) = &mut cluster.wiring else { return };
    let mut fields = SortedSet::new();
    let mut has_data = false;
    for container in family {
        wiring.published.extend(
            ports::mappings(container).iter().flatten().map(|it| it.published).filter(|port| *port > 0),
        );
        fields.extend(container.service.unread.iter().cloned());
        let is_data =
            |path: &String| ["data", "logs", "kafka", "bitnami"].iter().any(|end| path.ends_with(end));
        has_data |= container.is_server() && container.service.volumes.keys().any(is_data);
    }

    let is_in_container = wiring.replacement.is_some();
    if !is_in_container {
        cluster.leave_out_settings(Gap::Harmless, "only containers have these", &Vec::from_iter(fields));
    }
    if has_data && is_in_container {
        // The container's mounts are read-only, so --data-dir could keep nothing.
        cluster.notes.harmless().push(
            "the brokers' volumes are not used, so the records are gone when the container stops".to_owned(),
        );
    } else if has_data {
        cluster.notes.harmless().push(
            "the brokers' volumes are not used; to keep data between sessions, use `trial serve --data-dir DIR`".to_owned(),
        );
    }
}
