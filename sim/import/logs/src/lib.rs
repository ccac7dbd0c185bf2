//! Reads the text of any log, and recognizes the errors of Kafka's clients and brokers in it.
//!
//! ```text
//! file: whole lines, whatever the compression and encoding
//!    -> lines: without colours and escapes
//!    -> entries: each line with its stack trace
//!    -> table: its errors, by the words in `errors.toml`; names, family: whose they are
//!    -> tally: their numbers, and which of them are trouble
//! ```
//!
//! `trial import` and `trial why` both read logs with these steps.

pub mod entries;
pub mod family;
pub mod file;
pub mod lines;
pub mod names;
pub mod table;
pub mod tally;
