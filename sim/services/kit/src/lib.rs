//! The parts that services share.

pub mod follow;
pub mod http;
pub mod log;
pub mod wait;
