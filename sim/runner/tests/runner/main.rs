//! Tests of the runner's seams, without the binary.

mod clusters;
mod counter;
mod services;
