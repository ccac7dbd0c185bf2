//! Exports the client history for external tools.

mod edn;
mod ndjson;

pub use edn::history_edn;
pub use ndjson::history_ndjson;
