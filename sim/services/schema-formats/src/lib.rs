//! Avro, JSON Schema and Protobuf: their schemas as a registry treats them, and their records.
//!
//! [`Schema::parse`] checks a text, [`Schema::canonical`] gives the form that a registry stores, and
//! [`Schema::can_read`] says why one schema cannot read the records of another.
//!
//! A [`Codec`] writes records and makes up random values, and a [`Frame`] reads records. A [`Datum`] is a value in any
//! of the formats, and a [`Shape`] is its type.
//!
//! # Rules
//!
//! They are those of one [`Release`] of Confluent's registry, by default the newest.
//!
//! | format | canonical text | compatibility |
//! |---|---|---|
//! | Avro | that of Apache Avro 1.12 for Java | that of its `SchemaCompatibility` |
//! | JSON Schema | the document without white space | Confluent's registry |
//! | Protobuf | the file without comments, in Confluent's layout | Confluent's registry |
//!
//! # Limits
//!
//! - A schema and its references have at most 4 MiB, and there are at most 500 references.
//! - JSON is nested at most 200 levels deep, and Protobuf messages 31.
//! - A name has at most 512 bytes.
//! - A Protobuf file has at most 50,000 fields and enum values, and as many `extend` blocks. A type has at most 500
//!   reserved or extension ranges.
//! - A comparison lists at most 100 problems. After 2 million steps or 250 levels it ends with
//!   [`Problem::TooComplex`], so the schemas count as incompatible.
//! - A record has at most 250 levels and about a million values. A decimal has at most 1,000 digits on either side
//!   of the point.
//! - No file or URL is read. Protobuf's well-known files, `google/type` and Confluent's own are built in.
//!
//! # Differences from Confluent's registry
//!
//! - Problems have Confluent's codes but other sentences, and name fields, not positions. A changed `multipleOf`, an
//!   added dependency and `unevaluatedProperties` or `unevaluatedItems` share a code with their closest relatives.
//!   A property that is added to an open content model has the code of 7.9.
//! - Avro and JSON Schema may have comments and a byte order mark.
//! - A `$ref` that leads only to `$ref`s in a circle is refused. `$dynamicRef` is read as `$ref`.
//! - Protobuf is checked much as `protoc` does it: a missing import or a field number used twice is refused.
//!   Editions are not supported.
//! - A Protobuf option with braces is printed on one line, and each reserved range on its own. Descriptors in base64
//!   keep only Google's and Confluent's options.
//!
//! Avro is not read with the `apache-avro` crate, which loses the order of keys that a registry's text depends on.
//!
//! The `jsonschema` crate judges JSON values, after our validator has bounded the work.

mod avro;
mod calendar;
mod comparison;
mod datum;
mod decimal;
mod dice;
mod error;
mod infer;
mod json_schema;
mod protobuf;
mod record;
mod release;
mod schema;
mod shape;

pub use avro::AvroProblem;
pub use comparison::{Incompatibility, Problem};
pub use datum::Datum;
pub use error::{Limit, SchemaError};
pub use json_schema::{JsonProblem, Member};
pub use protobuf::{Nullable, ProtobufProblem};
pub use record::{Codec, Frame, KEY_SCHEMA_HEADER, RecordError, SchemaId, VALUE_SCHEMA_HEADER};
pub use release::{Checks, Release, Rules};
pub use schema::{Schema, SchemaType};
pub use shape::{Field, Shape, TimeUnit};
