//! Connects the parts of a load, on threads or on several machines.
//!
//! The process of the first part is the leader. It owns the topics, and its [`PartLinks`] carry the orders of a
//! [`Conductor`](trial_bench::session::Conductor). Each other process is a [`Follower`], which plans the same
//! benchmark from its own flags and has its own login. Only names, rates and figures cross the network.
//!
//! Orders do not travel through Kafka, because a benchmark overloads it on purpose.
//!
//! Everything but `--queue` and RabbitMQ can be split. Producers are dealt out in turn, and each consumer runs beside a
//! producer of its topic. Above four parts, the default is one producer, one consumer and three partitions for each.
//! The load stops when it has used four fifths of the brokers' free disk space, if they report it.
//!
//! End-to-end latency covers the records that one part both wrote and read, so clocks need not agree. A note names a
//! clock that is over 100 ms off. A slow cluster cannot be told from a network that slows all parts alike.
//!
//! If a part is lost, the leader waits for its successor and repeats the current run, except with `--backlog`. The
//! groups may first need 45 s to drop its consumers. If the leader is lost, a Job starts over and deletes the old
//! topics and groups, whose names begin with the Job's. Parts that the user started end, and a killed leader leaves its
//! `trial-bench-` topics behind.

#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "parts are threads that wait in real time"
)]

mod conductor;
mod follower;
mod leader;
mod link;
mod orders;
#[cfg(test)]
mod tests;

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use trial_bench::load::Load;
use trial_bench::session::Timing;
use trial_remote_cluster::RemoteCluster;
use trial_scenarios::secret::is_secret;
use trial_text::format::listed;

pub use conductor::{Conductor, Parts};
pub use follower::Follower;
pub(crate) use follower::waiting_ns;
pub use leader::PartLinks;
pub use orders::{Order, PartReport, Tick};

/// The time between two tries to find the other side.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The place at which the processes of one benchmark find each other.
#[derive(Clone, Debug)]
pub struct Rendezvous {
    /// The leader's `HOST:PORT`.
    pub address: String,
    /// The number of parts.
    pub parts: u32,
    /// The [`fingerprint`] of this process's plan.
    pub fingerprint: u64,
    /// The longest wait for the other side.
    pub timeout: Duration,
}

/// The reason why parts cannot work together.
#[derive(Debug, thiserror::Error)]
pub enum SplitError {
    /// The leader cannot open its port.
    #[error("--leader: part 1 cannot listen on {0}: {1}; give an address of its machine, with a free port")]
    Listen(String, io::Error),
    /// These parts did not reach the leader in time.
    #[error("{} did not join within {:?}; check that all parts run with the same flags and files, and that no firewall or NetworkPolicy blocks {}", named_parts(.0), .1.timeout, .1.address)]
    Missing(Vec<usize>, Rendezvous),
    /// A follower did not reach the leader in time.
    #[error("part 1 did not answer at {} within {:?}: {}; check that it runs, that no firewall or NetworkPolicy blocks the port, and that no two parts have the same number", .0.address, .0.timeout, .1)]
    Unreachable(Rendezvous, io::Error),
    /// The fingerprints differ.
    #[error(
        "part 1 runs another benchmark; give all parts the same flags, files, client configs and version of trial"
    )]
    OtherBenchmark,
    /// The leader went away before the end.
    #[error("part 1 has stopped early, or the connection to it broke; see its output")]
    LeaderLost,
    /// This process was told to stop.
    #[error("interrupted")]
    Interrupted,
    /// The system has no thread to give.
    #[error("cannot start a part: {0}; try fewer with --parts")]
    Thread(io::Error),
}

/// A follower's first line. The leader answers with the prefix of its names, or with `null` to refuse. The follower
/// then sends its [`wall_ms`].
#[derive(Serialize, Deserialize)]
struct Hello {
    index: u32,
    parts: u32,
    fingerprint: u64,
}

/// A leader's later lines.
#[derive(Serialize, Deserialize)]
enum Call {
    Order(Order),
    /// The benchmark is over, and no other leader will take it up.
    Dismiss,
}

/// Digests the choices that all parts must agree on. Take it before the loads get their names and logins.
pub fn fingerprint(loads: &[Load], timing: Timing, topic: Option<&str>, cluster: &RemoteCluster) -> u64 {
    let cluster_id = &cluster.info().cluster_id;
    let mut text = format!("{} {timing:?} {topic:?} {cluster_id:?}", env!("CARGO_PKG_VERSION"));
    for load in loads {
        let Load { pace, keys, transaction, .. } = load;
        text += &format!("{pace:?} {keys:?} {transaction:?} {}", load.mean_value_bytes());
    }
    // Each machine may have its own name, rack and login.
    for (name, value) in &cluster.address().client_configs {
        if !name.starts_with("client.") && !is_secret(name) {
            text += &format!("{name}={value}");
        }
    }

    // These are without secrets.
    text += &format!("{:?}", trial_bench::settings::of(loads, &Default::default(), None));
    BuildHasherDefault::<DefaultHasher>::new().hash_one(text)
}

/// Names parts by their indexes: `parts 2 and 3`.
pub(crate) fn named_parts(indexes: &[usize]) -> String {
    let numbers = Vec::from_iter(indexes.iter().map(|index| (index + 1).to_string()));
    format!("{} {}", if numbers.len() == 1 { "part" } else { "parts" }, listed(&numbers, 8))
}

fn wall_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as u64
}
