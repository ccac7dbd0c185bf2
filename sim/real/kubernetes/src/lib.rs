//! Runs the parts of a campaign or a benchmark as an Indexed Job, through the user's own `kubectl`.
//!
//! Kubernetes places, restarts and counts the pods. This crate writes the manifests ([`JobSpec`]), follows the
//! pods ([`Job`]), says why they do not get on, and cleans up. It knows nothing of their work.
//!
//! - **Work goes in** as a ConfigMap, and the user's [`Files`] as a Secret, since any of them may hold a login.
//! - **Results come back** as lines of the pods' [`log`]s, so no volume is shared. Logs are cut and deleted, so a
//!   campaign's [`keeper`] holds a copy.
//! - **Pods need nobody to follow them,** and never call the API server. The same manifests can therefore be applied
//!   by hand, and the results collected later.
//! - **The Job owns the other objects** and has a time to live, so all go even if this process is killed.

#![allow(clippy::disallowed_types, reason = "pods run in real time")]

pub mod dns;
mod error;
mod files;
mod job;
pub mod keeper;
mod kubectl;
pub mod log;
mod manifest;
mod obstacle;
mod tail;
mod watch;

pub use error::KubernetesError;
pub use files::Files;
pub use job::Job;
pub use kubectl::Kubectl;
pub use manifest::{Coupling, JobSpec, TASK_FILE};
pub use obstacle::Obstacle;
pub use watch::JobListener;
