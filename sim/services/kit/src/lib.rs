//! The parts that services share.

pub mod wait;
