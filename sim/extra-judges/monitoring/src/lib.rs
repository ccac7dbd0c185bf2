//! Watches a cluster as its operators' monitoring would, and changes nothing.
//!
//! - [`prometheus`] has the metrics, under the names of the usual exporters.
//! - [`alerts`] evaluates alert rules on them.
//! - [`live`] describes the cluster for the live page.

pub mod alerts;
pub mod live;
pub mod prometheus;
