//! Runs nodes on sockets.
//!
//! - [`engine`] drives a scenario's nodes over turmoil or loopback sockets.
//! - [`edge`] turns frames from a socket into requests.
//! - [`pushback`] reads refusals and throttles from responses. A browser has only this part.

#![allow(clippy::disallowed_types, reason = "engines and servers may read the real clock; nodes may not")]

#[cfg(not(target_family = "wasm"))]
pub mod edge;
#[cfg(not(target_family = "wasm"))]
pub mod engine;
pub mod pushback;
