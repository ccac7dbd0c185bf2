//! `[registry]` beside a real cluster, whose own registry takes its place.

use std::sync::Arc;

use trial_service_api::RealRegistry;

use super::RegistryDeployment;
use super::properties::UNREADABLE_RECORD;

impl RegistryDeployment {
    pub(super) fn beside_a_real_cluster(&self) -> RealRegistry {
        let RegistryDeployment { from, entry, expected } = self;
        let mut expected = expected.clone();

        let mut skipped = Vec::from_iter((entry.clients > 0).then_some("registry.clients"));
        skipped.extend(entry.version.is_some().then_some("registry.version"));
        for expected in &mut expected {
            skipped.extend(expected.registered_min.take().map(|_| "expect.registry.registered_min"));
            skipped.extend(expected.failed_max.take().map(|_| "expect.registry.failed_max"));
            skipped.extend(expected.elections_min.take().map(|_| "expect.registry.elections_min"));
        }

        let deployment = Arc::new(RegistryDeployment { from: *from, entry: entry.clone(), expected });
        RealRegistry { deployment, property: UNREADABLE_RECORD, level: entry.compatibility.into(), skipped }
    }
}
