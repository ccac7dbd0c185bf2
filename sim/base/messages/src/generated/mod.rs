//! The output of `scripts/generate/messages`. Only this file is written by hand.

pub(crate) mod apis;
pub(crate) mod records;
pub(crate) mod requests;
pub(crate) mod responses;
