//! One module for each table of a scenario file, with its fields and its checks.
//!
//! To add a field of a scenario, put it in its table here, with its checks. The module `read` accepts its other
//! spellings.

pub(crate) mod acl;
pub mod admin;
pub(crate) mod app;
pub(crate) mod cluster;
pub(crate) mod expect;
pub(crate) mod fault;
pub(crate) mod lag;
pub(crate) mod machine;
pub(crate) mod nemesis;
pub(crate) mod network;
pub(crate) mod observed;
pub(crate) mod region;
pub(crate) mod share_group;
pub(crate) mod symptom;
pub(crate) mod topic;
pub(crate) mod variants;
pub(crate) mod workload;
