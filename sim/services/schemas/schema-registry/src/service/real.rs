//! `[registry]` beside a real cluster, whose own registry takes its place.

use std::any::Any;
use std::sync::Arc;

use trial_node::Property;
use trial_service_api::Deployment;

use super::RegistryDeployment;
use super::properties::UNREADABLE_RECORD;
use crate::Level;

/// The parts of `[registry]` that apply to someone else's registry.
#[derive(Debug)]
pub struct RealRegistry {
    /// The deployment whose watcher judges the workloads. None of its hosts is to be started.
    pub deployment: Arc<dyn Deployment>,
    /// The level of compatibility for the run's subjects.
    pub level: Level,
    /// The settings and expectations that were left out.
    pub skipped: Vec<&'static str>,
}

impl RealRegistry {
    /// The only property that needs no look at an instance.
    pub const PROPERTY: Property = UNREADABLE_RECORD;

    /// Returns `None` for the deployment of another service.
    pub fn of(deployment: &dyn Deployment) -> Option<RealRegistry> {
        let RegistryDeployment { from, entry, expected } =
            (deployment as &dyn Any).downcast_ref::<RegistryDeployment>()?;
        let mut expected = expected.clone();

        let mut skipped = Vec::from_iter((entry.clients > 0).then_some("registry.clients"));
        skipped.extend(entry.version.is_some().then_some("registry.version"));
        for expected in &mut expected {
            skipped.extend(expected.registered_min.take().map(|_| "expect.registry.registered_min"));
            skipped.extend(expected.failed_max.take().map(|_| "expect.registry.failed_max"));
            skipped.extend(expected.elections_min.take().map(|_| "expect.registry.elections_min"));
        }

        let deployment = Arc::new(RegistryDeployment { from: *from, entry: entry.clone(), expected });
        Some(RealRegistry { deployment, level: entry.compatibility, skipped })
    }
}
