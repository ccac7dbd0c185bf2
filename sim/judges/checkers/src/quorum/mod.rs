//! Properties of the KRaft metadata quorum, checked after every event.

pub(crate) mod committed;
pub(crate) mod durable;
pub(crate) mod metadata_agreement;
pub(crate) mod monotonic;
pub(crate) mod one_leader;
pub(crate) mod own_epoch;

#[cfg(test)]
mod tests;
