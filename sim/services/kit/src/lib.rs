//! The parts that services share.

pub mod http;
pub mod log;
pub mod wait;
