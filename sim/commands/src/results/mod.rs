//! The results of a run: its report, its summary and the commands that lead on from it.

pub mod repeat;
pub mod report;
pub mod shrunk;
pub mod summary;
