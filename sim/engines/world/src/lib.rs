//! The deterministic simulator: runs nodes on simulated machines and a simulated network, in virtual time.
//!
//! Usage:
//! 1. [`World::new`] with a [`WorldConfig`]; [`Engine::add_host`] for each machine; [`World::set_link`] where links differ;
//! 2. [`HostControl::start`] the hosts;
//! 3. [`Engine::run_until`] an instant, with an [`Observer`] that sees every step; between two calls [`Engine::apply`] and
//!    [`Engine::heal`] faults, look at nodes, or [`Clone`] the world to come back to this instant.
//!
//! External clients join through [`World::add_outside`]. Real brokers join through [`servers`], and [`pushback`] reads
//! what a real cluster refuses or throttles.
//!
//! The same binary, configuration, seed and calls always give the same [`Engine::hash`]. Observers cannot
//! affect it.
//!
//! Each engine supplies a *platform*: the few primitives on which starts, crashes and faults are implemented
//! once.
//!
//! A *trigger* is the request that a fault waits for, and a *tap* watches a client's connections for it. When
//! a trigger fires, the world holds the client's host (`aim`) until the runner has injected the fault.
//!
//! Architecture invariant: a trigger that never fires does not change the run.

mod aim;
mod clock;
mod config;
mod cpu;
mod engine;
mod error;
mod faults;
mod host;
mod hosts;
mod lifecycle;
mod machine;
mod messages;
mod model;
mod net;
mod observer;
mod outside;
mod platform;
pub mod pushback;
mod queue;
pub mod servers;
mod sim;
mod step;
mod trace;
mod world;

pub use aim::{Aim, Firing};
pub use clock::WallClock;
pub use config::{
    CpuProfile, DiskProfile, HostSpec, Latency, LinkProfile, MachineProfile, RegionMap, Wire, WorldConfig,
};
pub use engine::{Abilities, Engine};
pub use error::{Unsendable, WorldError};
pub use faults::FaultError;
pub use host::HostCore;
pub use hosts::{ClusterId, HostRow, HostTable, Role, ServerRole};
pub use lifecycle::HostControl;
pub use machine::Work;
pub use model::{
    Allocations, Allowance, BrokerProcess, CodecLevels, Credits, DelayPoint, Delays, Device, FileSystem,
    Hardware, Logs, Model, ProcessModel, RealRecord, Resource, Stall, StallKind, StandIn, Usage, costs,
};
pub use net::{Obstruction, Resolver};
pub use observer::{Delivery, Ignore, Lifecycle, Observer, Step, StepFacts, StepInput};
pub use outside::Arrival;
pub use platform::{Exit, LinkFault, Platform};
pub use step::hash_notice;
pub use trace::{BatchHashing, Checkpoint, EventRecord, HashedKind, TraceHash};
pub use world::{Counters, HostId, HostState, RunEnd, World};
