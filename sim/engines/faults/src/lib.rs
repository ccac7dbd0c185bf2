//! Describes faults as data: what fails, on which hosts, when and for how long.
//!
//! - [`Fault`] is a single failure. In a plan it refers to a [`Target`]: a host name, or a role such as "the
//!   leader of orders-0". On injection the target is resolved to [`Hosts`].
//! - [`FaultPlan`] is a schedule of faults, written as a scenario's `[[fault]]` tables. Injected faults are
//!   saved in the same format, so a replay hits the same hosts even if roles have moved.
//! - A [`Trigger`] aims a fault at a client's request instead of a time.
//! - [`Nemesis`] draws random faults from a seed.
//!
//! This crate injects nothing itself; an engine applies each [`ResolvedFault`].
//!
//! An *attack* is the faults that the nemesis draws for one host, and a *cue* is a message that it waits for.

mod address;
mod aim;
mod disk;
mod fault;
mod nemesis;
mod plan;
mod syntax;
mod target;
#[cfg(feature = "schemars")]
mod target_form;
mod words;

pub use address::{AddressFault, DnsFailure, IdleTimeout, WrongListener};
pub use aim::{AIMED_APIS, Point, RequestFault, Trigger, error_in, error_name, possible_errors};
pub use fault::{Commands, Fault, Leadership, Links, ResolvedFault};
pub use nemesis::{Attack, LASTS_MIN, Nemesis, NemesisConfig, aim_ends};
pub use plan::{FaultAction, FaultEntry, FaultPlan, FaultPlanError, Moment, Repeats};
pub use syntax::FaultKind;
pub use target::{Hosts, ResolveError, Roles, Target, parse_partition};
pub use trial_disk::{DiskFault, DiskPart, FailingOps};
pub use words::Victims;
