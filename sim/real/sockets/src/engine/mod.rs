//! Runs a scenario's nodes over sockets. Every message is encoded, sent over a byte stream that may split it
//! anywhere, and decoded by the receiver.
//!
//! [`Driver`] implements [`trial_world::Engine`] on one of three fabrics:
//! - [`Turmoil`]: simulated sockets in virtual time, with 1 ms ticks. Deterministic for a given seed.
//! - [`Tcp`]: loopback sockets in real time. Not reproducible.
//! - `trial_remote_cluster::Remote`: connections to an external cluster, in real time.
//!
//! Each host has an async *kernel* that listens, connects, and reads and writes frames. The synchronous
//! driver owns the nodes, disks and clocks. It delivers one input at a time, calls the observer, then applies
//! the effects. Nodes therefore need no locks, and the observer sees every step.
//!
//! Disk latency is not modeled: disk operations are instant and effects apply immediately.
//!
//! To add a socket engine, write a `Fabric` and its `Stack` here. It also needs an `EngineKind` with its arm in
//! `sim/cli/parts/src/sockets.rs`, and a choice in `sim/runner/src/spec/options.rs`.

mod alarm;
mod driver;
pub mod fabric;
mod frames;
mod host;
pub mod kernel;
pub mod links;
pub mod outbound;
mod platform;
mod step;
mod tcp;
mod turmoil;

pub use driver::Driver;
pub use tcp::Tcp;
pub use turmoil::Turmoil;
