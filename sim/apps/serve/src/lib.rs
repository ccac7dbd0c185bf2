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
//!
//! All external clients share the host `outside`, which exists from the start. So a partition around a broker
//! cuts them off too.
//!
//! The cluster runs at full speed until the load starts, then follows the real clock. If it can't keep up,
//! simulated time falls behind; it never jumps. At the end, connections close and the rest of the scenario
//! runs at full speed.
//!
//! **Broker addresses are rewritten at the edge.** `advertised.rs` puts real addresses into the five
//! responses that tell clients where brokers are. Kafka would use a second listener with
//! `advertised.listeners`. But its ports would end up in broker configs, registrations, the metadata log and
//! therefore the trace hash. A session on different ports would be a different run, and could not be replayed
//! without its sockets.
//!
//! **Recent records are fetched without a copy.** A log chunk becomes the records of a Fetch response. Only its headers are
//! hashed, and it is written straight to the socket with the rest of the frame (`encode_response_frame_vectored` in
//! `sim/base/wire`, and the edge of `sim/real/sockets`). Only small chunks are merged first, into buffers recycled from
//! earlier reads (`sim/engines/disk/src/buffer_pool.rs`). Older records are read into such buffers from the temporary
//! file. `sendfile` cannot serve those: a socket would keep the file's pages, whose places are used again.
//!
//! **Any panic ends the session, even one caused by client input.** The decoder of requests checks each
//! length before it allocates, and it is fuzzed. Anything that gets through is a bug that should be visible,
//! and a cluster that has panicked can't safely continue. With `--record`, everything before the panic is
//! saved.
//!
//! **TLS terminates at the edge.** If the cluster has an authorizer, a client with a certificate is routed to
//! a broker port that trusts the first identity it is given. The server sends the certificate's subject
//! there, in two requests on the client's behalf. A named listener without SASL sends `ANONYMOUS` in the same way.
//!
//! **Persistent data is written twice.** With `--data-dir`, a broker still uses a `SimDisk`, so power loss,
//! costs and stalled syncs behave as usual. Every write and sync goes to a `FileDisk` first. After a
//! simulated power loss, the surviving data is written out again. The `SimDisk` reads older bytes back from
//! those files, as does that of the next session, whose brokers recover as after a crash.
//!
//! A *connection permit* is one of the slots that `max.connections` allows on a listener.

#![allow(clippy::disallowed_types, reason = "engines and servers may read the real clock; nodes may not")]

mod admission;
mod advertised;
mod clock;
mod cluster;
mod command;
mod control;
mod duplicates;
mod files;
mod hints;
mod http;
mod lifetime;
mod limits;
mod listener;
mod metrics;
mod names;
mod observer;
mod origin;
mod patterns;
mod peers;
mod principal_rules;
mod served;
mod server;
mod service_port;
mod shown;
mod socket;
mod stats;
mod subject;
mod tls;

pub mod session;

pub use advertised::AdvertisedAddress;
pub use clock::TimeScale;
pub use cluster::ServedCluster;
pub use command::{ControlCommand, FaultId};
pub use duplicates::{Reply, Strictness, TestCall, TestEnd};
pub use files::{Folder, file_relay};
pub use lifetime::Lifetime;
pub use limits::Limits;
pub use listener::ListenerState;
pub use metrics::{Scrape, TargetLabels};
pub use observer::{Duplicate, Sender, Sighting};
pub use peers::{BrokerListeners, CertificateLogin};
pub use served::ServedRun;
pub use server::{BoundListener, BoundPlan, ListenError, Server, Stop};
pub use shown::{Shown, Software};
pub use stats::ServerStats;
pub use tls::{Tls, TlsError};
