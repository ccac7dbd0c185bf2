//! The record of `trial test`, and its forms for the terminal, the browser and CI servers.

mod record;

pub use record::*;
