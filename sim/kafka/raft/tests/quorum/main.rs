//! Quorum tests. They check the exact effects of single transitions and run whole quorums under faults.

mod cluster;
mod disk;
mod follower;
mod leader;
mod log;
mod member;
mod snapshot;
mod state;
mod vote;
