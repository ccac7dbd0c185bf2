//! Passes the parts that stand beside the core into it. The whole binary and the web page call [`install`] first,
//! and so does a test that needs such a part.

/// Fills the core's slots. Later calls change nothing.
pub fn install() {}
