//! Simulates TCP as an application sees it, over links with latency, bandwidth limits and partitions.

mod addresses;
mod conn;
mod latency;
mod link;
mod nic;
mod regions;
mod setup;
#[cfg(test)]
mod tests;
mod transport;

pub(crate) use addresses::Addresses;
pub use addresses::{Obstruction, Resolver};
pub(crate) use conn::{ConnTable, EndState, Network, Segment, SegmentKind};
use link::{Link, LinkTable};
pub(crate) use nic::Nic;
pub(crate) use regions::Regions;
