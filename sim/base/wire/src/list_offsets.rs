//! The timestamps with which ListOffsets asks for an end of a log.

/// The offset after the last record that the client may read.
pub const LATEST: i64 = -1;
/// The log start offset.
pub const EARLIEST: i64 = -2;
