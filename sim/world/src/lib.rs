//! The deterministic simulator: runs nodes on simulated machines and a simulated network, in virtual time.
//!
//! 1. Create a world with [`World::new`] and a [`WorldConfig`]. Add machines with [`World::add_host`], and
//!    override individual links with [`World::set_link`].
//! 2. Start each host with [`World::start`].
//! 3. Advance time with [`World::run_until`], passing an [`Observer`] that sees every step. Between calls you
//!    can inject and heal faults ([`World::apply`], [`World::heal`]), inspect nodes, or [`Clone`] the world
//!    as a snapshot.
//!
//! External clients join through [`World::add_outside`].
//!
//! The same binary, configuration, seed and calls always give the same [`World::hash`]. Observers cannot
//! affect it.

mod clock;
mod config;
mod cpu;
mod engine;
mod error;
mod faults;
mod lifecycle;
mod machine;
mod messages;
mod net;
mod observer;
mod outside;
mod queue;
mod sim;
mod step;
mod trace;
mod world;

pub use clock::WallClock;
pub use config::{
    CpuProfile, DiskProfile, HostSpec, Latency, LinkProfile, MachineProfile, Wire, WorldConfig,
};
pub use engine::Engine;
pub use error::WorldError;
pub use faults::FaultError;
pub use machine::Work;
pub use observer::{Ignore, Lifecycle, Observer, Step, StepInput};
pub use outside::Arrival;
pub use step::hash_notice;
pub use trace::{
    Checkpoint, Divergence, EventRecord, Kind, TraceHash, diff_checkpoints, diff_events, put_text,
};
pub use world::{Counters, HostId, HostState, RunEnd, World};
