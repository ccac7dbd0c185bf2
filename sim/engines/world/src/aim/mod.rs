//! Fires the faults that are aimed at a request, at the host of the client that sends it.
//!
//! The caller taps the clients' hosts before they start, and arms triggers at any time. When one fires, its host
//! is held with the message in hand and the run stops. The caller takes the [`Firing`], injects whatever it likes,
//! and releases the host. A tap on which nothing fires leaves no mark on the run.

mod answer;
mod read;
mod tap;
mod triggers;

pub(crate) use tap::{Sending, Tap};
pub(crate) use triggers::Triggers;
pub use triggers::{Aim, Firing};
