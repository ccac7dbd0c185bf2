//! Turns the restart policies of the brokers' services into a supervisor.

use trial_import_inputs::first_few;
use trial_scenarios::Supervisor;
use trial_text::quantity::parse_span;

use super::broker::Container;
use super::service::Service;
use crate::description::Description;

/// Gives the cluster a supervisor if all its servers have a restart policy.
pub(super) fn add_supervisor(servers: &[Container], cluster: &mut Description) {
    let services = || servers.iter().map(|server| &server.service);
    let Some(first) = services().find_map(supervisor) else { return };

    let without = services().filter(|service| supervisor(service).is_none());
    let without = Vec::from_iter(without.map(|service| service.name.clone()));
    if without.is_empty() {
        cluster.supervisor = Some(first);
    } else {
        cluster.notes.harmless().push(format!(
            "left out the restart policies, because there is none for {}; a `supervisor` in [cluster] restarts all \
             nodes",
            first_few(&without)
        ));
    }
}

/// Reads a service's policy. `deploy.restart_policy` wins over `restart`. A limit on the attempts is ignored.
fn supervisor(service: &Service) -> Option<Supervisor> {
    let policy =
        if service.restart_condition.is_empty() { &service.restart } else { &service.restart_condition };
    let restarts =
        ["always", "unless-stopped", "on-failure", "any"].iter().any(|name| policy.starts_with(name));
    restarts.then(|| parse_span(&service.restart_delay).map_or(Supervisor::DOCKER, Supervisor::steady))
}
