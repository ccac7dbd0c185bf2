//! Compiles SQL, as ksqlDB writes it, into plans.
//!
//! A [`Catalog`] knows the streams, tables and queries. It turns each statement into a [`Statement`], which the
//! caller carries out; nothing here does I/O. Text passes through `syntax` (a tree), `bind` (names and types)
//! and `planner` (calls to the builder of `trial_streams_operators`). The plan's functions evaluate `expr`.
//!
//! ```
//! let mut catalog = trial_sql_compiler::Catalog::default();
//! catalog.execute_script(
//!     "CREATE STREAM posts (tag STRING) WITH (KAFKA_TOPIC='posts', VALUE_FORMAT='JSON', PARTITIONS=3);
//!      CREATE TABLE tags AS SELECT tag, COUNT(*) AS uses FROM posts GROUP BY tag;",
//! )?;
//! assert_eq!(catalog.source("TAGS").unwrap().schema.to_string(), "TAG STRING KEY, USES BIGINT");
//! # Ok::<(), trial_sql_compiler::SqlError>(())
//! ```
//!
//! A statement that needs a schema fails with a `SchemaRequest`. The caller fetches the schema and executes
//! the statement again.

mod bind;
mod catalog;
mod error;
mod expr;
mod functions;
mod planner;
mod record_text;
mod registry;
mod row;
mod script;
mod statement;
mod syntax;

pub use catalog::{Assertion, Catalog, ExpectedRow, HeaderColumn, Outline, is_with_property};
pub use error::SqlError;
pub use planner::{FinalResults, PullQuery, Ranking};
pub use record_text::{key_text, text_framing, value_text};
pub use registry::{SchemaAnswer, SchemaRequest, StoredSchema};
pub use row::{Row, unmatched};
pub use script::{StatementText, is_complete, split};
pub use statement::{
    Caveat, Insert, KeyColumns, Listing, Print, PushQuery, Query, Source, SourceKind, Statement,
    StatementTopic,
};
