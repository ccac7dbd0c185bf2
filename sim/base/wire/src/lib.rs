//! The Kafka wire protocol.
//!
//! - [`messages`]: request and response types, generated from Kafka's definitions.
//! - [`message`]: encodes and decodes message bodies.
//! - [`frame`]: adds the headers and length prefixes used on sockets.
//! - [`batch`]: a zero-copy view and a builder for RecordBatch v2.
//! - [`control`]: control records.
//! - [`codec`]: compression codecs.
//! - [`primitive`]: the protocol's integers, strings and arrays, for use in other formats.
//! - [`api`]: the supported APIs and versions.
//! - [`refusal`]: error responses that brokers and injected faults share.
//! - [`older`]: the shapes that older brokers need.
//!
//! Architecture invariant: only this crate imports `trial_messages`. Its tests compare every message and
//! version with an independent codec.
//!
//! To add a version of Kafka, extend `KafkaVersion`; the compiler asks for its columns. Run `scripts/generate/messages`
//! and `scripts/generate/kafka-configs-table`, and list what is not modelled in `sim/operations/upgrade/src/limits.rs`.

pub mod api;
pub mod batch;
pub mod codec;
pub mod control;
mod double;
mod fields;
pub mod frame;
pub mod http;
mod kafka_version;
pub mod list_offsets;
pub mod message;
pub mod older;
pub mod primitive;
pub mod refusal;

pub use batch::{Batch, BatchBuilder, BatchError, Batches, Header, Record, RecordRef, Records};
pub use codec::{CodecError, CodecLevel, Compression};
pub use control::{ControlError, ControlRecord, ControlType};
pub use double::java_double;
pub use fields::Fields;
pub use kafka_version::{KafkaVersion, PerVersion, UnknownKafkaVersion};
pub use trial_messages as messages;
pub use trial_messages::{ApiKey, ErrorCode, RequestKind, ResponseKind, StrBytes, TopicName, VersionRange};
pub use uuid::Uuid;
