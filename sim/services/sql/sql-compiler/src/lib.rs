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
//!
//! # Differences from ksqlDB
//!
//! `docs/services/sql.md` has those that matter most to users. These are the others, each with what Trial does:
//!
//! - `DECIMAL`: a result beyond the limit fails.
//! - time zones: UTC by default; `z` writes the IANA abbreviation, or an offset such as `GMT-05:00` where there is
//!   none, and reads about 35 common ones.
//! - `PARSE_DATE` before 1582: uses the Gregorian calendar, like the other functions; ksqlDB uses the Julian one.
//! - parsing a quarter without a month: gives the quarter's first day; ksqlDB ignores it.
//! - a repeated group that can be empty, as in `(a*)*`: may hold its last text where Java's is empty.
//! - tombstones with a `TIMESTAMP` column: keep the record's own timestamp.
//! - `SELECT *` with a join and `PARTITION BY`: leaves out the system columns.
//! - internal topics: use Trial's own encoding, so any format can be joined and aggregated, and a pull query keeps the
//!   nulls that Protobuf would lose.
//!
//! # Limits
//!
//! - a statement: 1 MiB, 3,000 operators and 20 joins.
//! - nesting in a statement: 40 levels.
//! - chained operations: 200.
//! - items in a list: 10,000.
//! - columns, or fields of a struct: 5,000.
//! - partitions: 10,000.
//! - digits of a `DECIMAL`: 38 if it is declared, and 200 if it is computed.
//! - the result of padding, `GENERATE_SERIES` or `REDUCE`: a length of 1 million.
//! - the result of `REPLACE`, `REGEXP_REPLACE`, `ARRAY_JOIN` or a clause's lambdas: 64 MiB.
//! - keys of `HISTOGRAM`: 1,000.
//! - columns of `CUBE_EXPLODE`: 16.
//! - a regular expression's backtracking: 10 million steps.
//! - the rows that a table function makes of one record: 256 MiB; a record that makes more has no rows.
//! - hopping windows per record: 100,000.
//! - nesting in a record: 200 levels.
//! - operators in a plan: 500.
//! - nested scripts: 8.
//! - a wait: 24 hours.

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
