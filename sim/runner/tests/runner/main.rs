//! Tests of the runner's seams, without the binary.

mod aimed;
mod branches;
mod clusters;
mod decisions;
mod disks;
mod errors;
mod fault_effects;
mod groups;
mod growth;
mod incidents;
mod loads;
mod reruns;
mod rooms;
mod settings;
mod share;
mod share_why;
mod small;
mod supervisor;
mod survive;
mod verdict;
