//! Tests of whole brokers, on the small in-memory cluster in `harness`.

mod admin;
mod apis;
mod chaos;
mod cluster;
mod coordinators;
mod harness;
mod log_dirs;
mod old_versions;
mod quotas;
mod security;
mod shares;
mod versions;
