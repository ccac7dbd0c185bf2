//! The parts that all readers of logs share.

pub(crate) mod file;
pub(crate) mod lines;
