//! Tests the simulator's delivery, timing and determinism through its public API.

mod determinism;
mod faults;
mod machine;
mod network;
mod outside;
mod probe;
