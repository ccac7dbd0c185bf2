//! Runs real brokers as the servers of a world.
//!
//! ```text
//! broker process <-> relay <-> the world's network <-> relay <-> broker process
//!       ^                             ^
//!       '-- surveyor                  '-- clients
//! ```
//!
//! - [`Software`] says how to format and start a server: `kafka` knows that, and `other` reads it from a file.
//! - `relay` carries all traffic between the processes and the world, which applies the network's faults.
//! - `surveyor` asks the brokers for their state, past the world. `agenda` leaves out the questions whose answers are known.
//! - `clock` keeps the time. Kafka on Linux takes turns with the world, so its runs repeat and leave a [`Trail`].
//! - `template` makes the warm JVM that such servers are forked from.
//! - `shadow` rebuilds the state of such a server between its turns, for the checkers.
//! - `disk` breaks disks.
//! - A [`Guest`] is any other program on the same schedule and network.
//!
//! Architecture invariant: every listener binds 127.0.0.1 or is a Unix socket, and every process and file ends with Trial.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "real processes run in real time")]

mod agenda;
mod archive;
mod clock;
mod cluster;
mod disk;
mod election;
mod error;
mod exceptions;
mod formation;
mod guest;
mod kafka;
mod other;
mod output;
mod placement;
mod plan;
mod ports;
mod relay;
mod reuse;
mod scratch;
mod server;
mod shadow;
mod sockets;
mod surveyor;
mod template;
#[cfg(test)]
mod tests;
mod throttle;
mod trail;

pub use cluster::{Cluster, ClusterStatus};
pub use error::BrokersError;
pub use exceptions::Exception;
pub use guest::{Guest, ProgramPlan};
pub use kafka::Kafka;
pub use other::OtherBroker;
pub use placement::Placement;
pub use plan::{ClusterPlan, Launcher, ServerPlan, Software};
pub use reuse::NEXT_RUN;
pub use shadow::{BugDamage, RealBug};
pub use trail::{Parting, Trail};
pub use trial_kafka_jars::Parts;
pub use trial_process::{CAN_PRELOAD, Keeper};
pub use trial_world::servers::RealServers;
