//! The server behind `trial serve`: connects real clients to a simulated cluster.
//!
//! Each broker of a [`ServedCluster`] gets a TCP listener, and so can a service. Call [`Server::bind`], then [`Server::run`].
//! [`ServedRun`] makes a cluster of a scenario's run.
//!
//! One thread owns the cluster and keeps its clock in step with the real one. Each socket has a reading and a
//! writing task, which reach that thread through channels.
//!
//! Architecture invariant: only requests reach the cluster, never ports or addresses. The same requests at
//! the same virtual times therefore give the same run.

#![allow(clippy::disallowed_types, reason = "engines and servers may read the real clock; nodes may not")]

mod advertised;
mod clock;
mod cluster;
mod command;
mod control;
mod files;
mod hints;
mod http;
mod lifetime;
mod limits;
mod listener;
mod metrics;
mod origin;
mod outgoing;
mod peers;
mod served;
mod server;
mod service_port;
mod socket;
mod stats;
mod subject;
mod tls;

pub mod session;

pub use advertised::AdvertisedAddress;
pub use clock::TimeScale;
pub use cluster::ServedCluster;
pub use command::{ControlCommand, FaultId};
pub use files::{Folder, file_relay};
pub use lifetime::Lifetime;
pub use limits::Limits;
pub use listener::ListenerState;
pub use metrics::{Scrape, TargetLabels};
pub use peers::{BrokerListeners, CertificateLogin};
pub use served::ServedRun;
pub use server::{ListenError, Server, Stop};
pub use stats::ServerStats;
pub use tls::{Tls, TlsError};
