//! Puts the workloads that services steer into their clusters.

use toml::Spanned;

use crate::Scenario;

impl Scenario {
    /// Replaces each steered workload, and adds its standbys. Those come last, so the file's workloads keep their
    /// indexes. A mistake in a standby is reported at its original.
    pub(super) fn place_workloads(clusters: &mut [Scenario]) {
        let services = clusters.iter().flat_map(|cluster| &cluster.services);
        let placed = Vec::from_iter(services.flat_map(|service| service.inventory.workloads.clone()));

        for placed in placed {
            let find = |name: &str| clusters.iter().position(|it| it.cluster.is_called(name));
            let Some((home, cluster)) = find(&placed.home).zip(find(&placed.cluster)) else { continue };
            let workload = Spanned::new(clusters[home].workloads[placed.index].span(), placed.workload);
            if cluster == home {
                clusters[home].workloads[placed.index] = workload;
            } else {
                clusters[cluster].workloads.push(workload);
            }
        }
    }
}
