//! Stands in for a service that the program lacks.
//!
//! A stand-in knows the service's names. So a file without the service is read as usual, and the message for a
//! misspelt key has the same hints. Any use of the service calls [`trial_slot::missing`].

use std::sync::Arc;

use trial_service_api::Manifest;

use super::{AnyService, Services, Undeployed};
use crate::read::{ReadError, ServiceTables};

struct StandIn {
    manifest: Manifest,
    property_names: &'static [&'static str],
}

impl Services {
    /// Their name in the sentence "this needs ...".
    pub const PART: &str = "services";

    /// Adds a stand-in. Its manifest needs the service's `table`, `plural`, `kind`, `in_every_cluster` and `script`.
    #[must_use]
    pub fn with_stand_in(mut self, manifest: Manifest, property_names: &'static [&'static str]) -> Services {
        self.0.push(Arc::new(StandIn { manifest, property_names }));
        self
    }

    /// Calls [`trial_slot::missing`] if one of them is a stand-in, for a caller that needs more than their names.
    pub(crate) fn require_all(&self) {
        if self.0.iter().any(|service| service.is_stand_in()) {
            trial_slot::missing(Services::PART);
        }
    }
}

impl AnyService for StandIn {
    fn manifest(&self) -> Manifest {
        self.manifest
    }

    fn is_stand_in(&self) -> bool {
        true
    }

    fn property_names(&self) -> Vec<&'static str> {
        self.property_names.to_vec()
    }

    fn without_entries(self: Arc<Self>) -> Undeployed {
        trial_slot::missing(Services::PART)
    }

    fn read(self: Arc<Self>, file: &mut ServiceTables<'_>) -> Result<Option<Undeployed>, ReadError> {
        if file.has_entries(&[self.manifest.table]) || file.has_entries(&["expect", self.manifest.plural]) {
            trial_slot::missing(Services::PART);
        }
        Ok(None)
    }
}
