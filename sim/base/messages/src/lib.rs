//! The messages of Kafka's protocol. Other crates reach them as `trial_wire::messages`.
//!
//! `scripts/generate/messages` writes one line per field into `generated`, and the macros of `declare` turn
//! those into types. Each message has a module with its structures, such as [`fetch_request`].

#[macro_use]
mod declare;
mod decode;
mod encode;
mod error_code;
mod errors;
mod field;
mod generated;
mod names;
mod shape;
mod shared_list;
mod tags;

pub use decode::{DecodeError, ELEMENTS_MAX, decode};
pub use encode::{EncodeError, encode};
pub use error_code::ErrorCode;
pub use errors::{ErrorSite, ErrorVisitor};
pub use field::Field;
pub use generated::apis::{ApiKey, RequestKind, ResponseKind};
pub use generated::records::*;
pub use generated::requests::*;
pub use generated::responses::*;
pub use names::{BrokerId, GroupId, ProducerId, StrBytes, TopicName, TransactionalId};
pub use shape::{Place, Shape};
pub use shared_list::SharedList;
pub use tags::UnknownTags;

/// The versions from `min` to `max`, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VersionRange {
    /// The oldest version.
    pub min: i16,
    /// The newest version.
    pub max: i16,
}

impl VersionRange {
    /// Returns true if the range has no version.
    pub fn is_empty(&self) -> bool {
        self.min > self.max
    }

    /// Returns true if `version` is in the range.
    #[inline]
    pub fn contains(&self, version: i16) -> bool {
        self.min <= version && version <= self.max
    }
}

impl std::fmt::Display for VersionRange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}..{}", self.min, self.max)
    }
}

/// The version in which a message is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Version {
    /// The number.
    pub number: i16,
    /// True if it has compact lengths and tagged fields (KIP-482).
    pub flexible: bool,
}
