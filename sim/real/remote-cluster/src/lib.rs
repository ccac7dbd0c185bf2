//! Access to an external Kafka cluster.
//!
//! - [`RemoteCluster`] is a command's way to a cluster: its temporary topics and groups, and their [`Cleanup`].
//! - [`Remote`] is the fabric on which a [`Driver`](trial_sockets::engine::Driver) runs Trial's clients against it.
//! - [`bootstrap`] and [`ClientProperties`] parse standard Kafka connection settings.
//! - [`RemoteRegistry`] carries the requests of nodes and commands to the cluster's schema registry.
//! - [`ClusterAdmin`] sends blocking admin requests.
//! - [`Needs`] is what a run requires of the cluster, and [`Pushback`] what the cluster refused or throttled.
//! - [`Survey`] holds the configs, quotas and groups that [`ClusterAdmin::survey`] reads.
//! - [`Downloader`] fetches files over HTTP, with the same rules of trust.
//! - [`ClusterError`] and [`ConnectError`] explain failures to the user.
//!
//! Architecture invariant: a real cluster's settings never count as a failed check. `needs` probes them
//! before a run, and `Pushback` watches during it.
//!
//! Architecture invariant: no token and no registry's login reaches a node; see `login` and `registry`.

#![allow(clippy::disallowed_types, reason = "engines and servers may read the real clock; nodes may not")]

mod address;
mod admin;
mod api;
mod bootstrap;
mod certificates;
mod channel;
mod cleanup;
mod cluster;
mod configs;
mod connect;
mod connections;
mod download;
mod error;
mod extents;
mod fabric;
mod groups;
mod login;
mod needs;
mod offsets;
mod policy;
mod registry;
mod security;
mod software;
mod space;
pub mod store;
mod survey;
mod tls;
mod topics;
mod trust;

pub use address::ClusterAddress;
pub use admin::{BrokerInfo, ClusterAdmin, ClusterInfo, LogDir, TopicInfo, TopicSpec};
pub use api::{ApiAccess, HttpApi};
pub use bootstrap::bootstrap;
pub use cleanup::{Cleanup, Leftover};
pub use cluster::{CLEANUP_PATIENCE, RemoteCluster, prefix};
pub use download::{BasicLogin, Downloader, HttpHeader, HttpProxy};
pub use error::{ClusterError, ConnectError, ConnectFailure};
pub use extents::{LogExtent, LogExtents};
pub use fabric::Remote;
pub use login::http::Url;
pub use needs::Needs;
pub use registry::{RegistryError, RemoteRegistry, without_logins};
pub use security::{ClientProperties, ClientProperty, PropertiesError, RegistrySettings, Security};
pub use software::Software;
pub use space::{BrokerSpace, FreeSpace};
pub use survey::{GroupInfo, QuotaInfo, Survey};
pub use tls::ClientTls;
pub use trial_world::pushback::{Pushback, Refusal, Throttles};
