//! Tests of the runner's seams, without the binary.

mod aimed;
mod branch;
mod clusters;
mod connect_api;
mod counter;
mod decisions;
mod disks;
mod failover;
mod fault_effects;
mod ksql;
mod loads;
mod mirror;
mod numbers;
mod registry;
mod rest;
mod schemas;
mod services;
mod share;
mod share_why;
mod small;
mod supervisor;
mod tables;
mod tasks;
mod tiered;
mod verdict;
mod workers;
