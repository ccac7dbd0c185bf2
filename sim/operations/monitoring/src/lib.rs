//! Watches a cluster as its operators' monitoring would, and changes nothing.
//!
//! - [`prometheus`] has the metrics, under the names of the usual exporters.
//! - [`alerts`] evaluates alert rules on them.
//! - [`Monitored`] describes a served run for the live page and for a real Prometheus.
//! - [`PART`] passes all this into the runner.

pub mod alerts;
mod live;
pub mod prometheus;
mod run;
mod settings;

pub use live::LIVE_SAMPLING;
pub use run::Monitored;
pub use settings::PART;
