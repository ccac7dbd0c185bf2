//! The queueing model of a machine that runs a Kafka broker or client.
//!
//! A host with a [`Model`] pays for its messages on threads, cores, a network card and a disk. Latency is the
//! time spent in their queues. `docs/accuracy.md` describes the model and what it leaves out.
//!
//! - **Threads.** A request waits for its network thread, a handler and a core. As in Kafka, a connection
//!   carries on only after the response. `num.network.threads`, `num.io.threads` and `num.replica.fetchers`
//!   count as they are at the start.
//! - **CPU** goes by request, partition, batch, record, byte, codec and TLS (see `costs`). Idle partitions
//!   cost too: every fetch visits all of its session. The handler that appends also completes the parked
//!   fetches, one after the other. Appends to one partition take turns.
//! - **Garbage collection** pauses a broker for about 9 ms on eight cores and 30 ms on two, and longer with
//!   thousands of replicas or large fetch sessions, which the purgatory keeps alive. As pauses near G1's goal
//!   of 20 ms, the young generation shrinks and they come more often.
//! - **Network.** A card has credits for each direction, which come back while it carries less than its
//!   baseline. With `credits=spent`, it gathers only enough for 10 ms at its burst rate, and a benchmark that
//!   needs more than the baseline counts as overloaded. The receiver's socket buffer limits a connection,
//!   which matters between zones. A thread reads a large message while it arrives.
//! - **Disk.** Appends go to the page cache. They wait for new segment files, for too many dirty pages, and
//!   every 5 s for the journal. The journal waits for the run of write-back in progress, which grows with
//!   load and memory: on XFS up to 8 MiB on local disks and 32 MiB on volumes, on ext4 up to 0.8 s of the
//!   disk's time. A run passes a slower link to volumes at the volume's speed. An fsync blocks its handler or
//!   fetcher, and one in 500 stalls all others for about 10 ms. Each dirty log costs operations in
//!   write-back. A read of evicted records blocks its network thread.
//! - **Clients** cost what the Java clients cost. A producer has an application thread and a sender thread; a
//!   consumer has one thread. Both visit all of their partitions to build requests.
//!
//! A machine has these defaults:
//!
//! - A broker has its local disks, or else a volume as fast as the machine's link, which caps any volume. Its
//!   page cache is the memory less a heap of up to 6 GiB.
//! - Burst credits are spent; `credits = "full"` gives half an hour of them. Logs are full, so a slow disk
//!   holds up writers at once; with `logs = "empty"`, a fifth of the cache can get dirty first.
//! - Logs are on XFS. With `filesystem = "ext4"`, appends stall for hundreds of milliseconds during
//!   write-back.
//! - Racks are 550 µs apart, and each client has an m6i's processor and 25 Gbit/s.
//!
//! A short benchmark holds few stalls, so they are not left to the seed. The journal's commits sample the cycle of
//! write-back evenly, and the brokers take turns in collecting garbage. The mean delay is then right for any
//! `--duration` from 2 s on, but a short run has too few of the very longest stalls. A run of under 2 s has no commit.
//! `trial run` leaves stalls to chance.
//!
//! A codec's level scales its time by factors measured with its C library (see `levels`). Kafka batches more when it is
//! busy, so CPU use grows more slowly than load.

mod broker;
mod cargo;
mod channel;
mod client;
pub mod costs;
mod delays;
mod hardware;
mod heap;
mod job;
mod levels;
mod replicas;
mod sampled;
mod scheduler;
mod session;
mod stalls;
mod stand_in;
mod storage;
#[cfg(test)]
mod tests;
mod throttle;
mod unsent_fetches;
mod usage;
mod wiring;
mod write_back;

use trial_node::{Rng, Span};

use crate::config::Latency;
use broker::BrokerThreads;
use cargo::{Cargo, Scales};
use client::ClientThreads;

pub use delays::{DelayPoint, Delays};
pub use hardware::{
    Allowance, BrokerProcess, Credits, Device, FileSystem, Hardware, Logs, Model, ProcessModel,
};
pub use heap::Allocations;
pub use levels::CodecLevels;
pub use stalls::{Stall, StallKind};
pub use stand_in::{RealRecord, StandIn};
pub(crate) use throttle::Throttle;
pub use usage::{Resource, Usage};

/// The median of [`Latency::LongTail`], in percent of its mean.
const MEDIAN_PERCENT: u64 = 88;
/// Work up to this length varies as a whole. Longer work averages out, so only a part of the rest varies.
const SHORT_WORK: Span = Span::from_micros(100);
const VARYING_PERCENT: u64 = 30;

/// The threads of a modeled process.
#[derive(Clone, Debug)]
pub(crate) enum Threads {
    Broker(Box<BrokerThreads>),
    Client(Box<ClientThreads>),
}

impl Threads {
    pub(crate) fn new(model: Model, rng: Rng) -> Threads {
        match model.process {
            ProcessModel::Broker(process) => {
                Threads::Broker(Box::new(BrokerThreads::new(model, process, rng)))
            }
            ProcessModel::Client { in_flight_max, .. } => {
                Threads::Client(Box::new(ClientThreads::new(model, in_flight_max)))
            }
        }
    }
}

impl Model {
    fn scales(&self) -> Scales {
        let is_broker = matches!(self.process, ProcessModel::Broker(_));
        let levels = match self.process {
            ProcessModel::Client { levels, .. } => levels,
            ProcessModel::Broker(_) => CodecLevels::default(),
        };
        Scales { stand_in: self.stand_in.map(|run| run.record), levels, is_broker, cached_from_ms: i64::MIN }
    }

    /// The time that this machine needs for `cost`.
    fn cpu(&self, cost: Span) -> Span {
        Span(cost.times(self.hardware.cpu_percent.into()).0 / 100)
    }

    fn encryption(&self, cargo: &Cargo) -> Span {
        if self.tls { costs::TLS.of(cargo) } else { Span::ZERO }
    }
}

/// Draws the time of a piece of work.
fn vary(mean: Span, rng: &mut Rng) -> Span {
    let steady = mean.0.saturating_sub(SHORT_WORK.0) * (100 - VARYING_PERCENT) / 100;
    Span(steady) + Latency::LongTail { median: Span((mean.0 - steady) * MEDIAN_PERCENT / 100) }.draw(rng)
}

/// The size that a message of `bytes` would have with real records.
fn real_size(bytes: u32, cargo: &Cargo) -> u32 {
    (u64::from(bytes) + cargo.omitted_bytes).min(i32::MAX as u64) as u32
}
