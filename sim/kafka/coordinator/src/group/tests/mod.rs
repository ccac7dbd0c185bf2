//! Tests classic groups, offsets and protocol migration through the coordinator's public API.

mod driver;
mod membership;
mod migration;
mod offsets;
mod protocols;
mod random;
mod static_members;
