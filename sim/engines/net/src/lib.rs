//! Runs nodes on sockets.
//!
//! - [`engine`] drives a scenario's nodes over turmoil or loopback sockets.
//! - [`edge`] turns frames from a socket into requests.
//! - [`pushback`] reads refusals and throttles from responses.

#![allow(clippy::disallowed_types, reason = "engines and servers may read the real clock; nodes may not")]

pub mod edge;
pub mod engine;
pub mod pushback;
