//! Properties of the KRaft metadata quorum, checked after every event.

pub(crate) mod committed;
pub(crate) mod durable;
pub(crate) mod metadata_agreement;
pub(crate) mod monotonic;
pub(crate) mod one_leader;
pub(crate) mod own_epoch;
pub(crate) mod pre_vote;
pub(crate) mod resignation;

#[cfg(test)]
mod tests;
