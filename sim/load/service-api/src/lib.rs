//! The interface between a scenario's run and a service that runs beside its cluster.
//!
//! A service is one crate and one line in the list in `trial_parts`. It has three stages:
//!
//! 1. [`Service`] names its table in the scenario file, and turns the entries into a [`Deployment`].
//! 2. The [`Deployment`] checks them, declares its hosts and topics, and gives each host a [`Process`].
//! 3. Its [`Watcher`] follows one run. It says what is still pending, and at the end what it found.
//!
//! A service knows neither the runner nor an engine. It sees a scenario through [`ScenarioView`] and a run through
//! [`RunView`]. `docs/dev/services.md` walks through a small one.

mod actor;
mod config_file;
mod deployment;
mod exporter;
mod lag;
mod manifest;
mod member;
mod original;
mod process;
mod scenario;
pub mod secret;
pub mod stream;
mod suspect;
mod tiered;
mod watcher;

use serde::de::DeserializeOwned;
pub use toml::Spanned;
pub use trial_client::properties::{ClientKind, ReadSetting};
pub use trial_run_record::{LagBound, Reservation, ReservationKind};
pub use trial_workloads::{NamedFile, UserSchema};

pub use actor::{Actor, Safeguard, SafeguardKind};
pub use config_file::ConfigFile;
pub use deployment::{Deployment, Inventory, PlacedWorkload, RealRegistry, ScenarioTopic, ServiceHost};
pub use exporter::{JmxExporter, ReadBeans, Reading, ReadingValue};
pub use lag::{GroupProgress, Processors};
pub use manifest::{ConfigNames, HttpPort, Manifest, ServiceKind};
pub use member::{GroupMember, MemberConfig, MemberProtocol};
pub use original::{Original, OriginalEvent};
pub use process::{Process, ServiceConfig, ServiceNode};
pub use scenario::{Problem, ScenarioView};
pub use suspect::{Lookup, Remedy, ServiceSuspect, SettingTable};
pub use tiered::{REMOTE_STORAGE_ENABLE, uses_tiered_storage};
pub use watcher::{
    CauseScope, Findings, LogEnds, Loss, PassedOver, RunView, RunningProcess, ServiceViolation, WatchOptions,
    WatchedStep, Watcher, out_of_service,
};

/// Something that scenarios can run beside their cluster.
pub trait Service: Send + Sync + 'static {
    /// One entry of its table. It is read as leniently as the rest of the file; unknown fields are refused.
    type Entry: DeserializeOwned;
    /// One entry of its list under `[expect]`.
    type Expected: DeserializeOwned;

    /// Its names, and the facts that do not depend on a scenario.
    const MANIFEST: Manifest;

    /// Prepares the entries of one cluster. It is called only if the cluster has any, or expectations about them.
    ///
    /// # Errors
    /// A problem that leaves its hosts or topics unknown, so that the rest of the file cannot be checked. All
    /// others are for [`Deployment::check`].
    fn deploy(
        &self,
        entries: Vec<Spanned<Self::Entry>>,
        expected: Vec<Self::Expected>,
        scenario: &dyn ScenarioView,
    ) -> Result<Box<dyn Deployment>, Problem>;
}
