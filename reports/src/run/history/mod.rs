//! Exports the client history for external tools.

mod edn;
mod line;
mod ndjson;

pub use edn::history_edn;
pub use line::HistoryLine;
pub use ndjson::history_ndjson;
