//! A handle for responding to a request later.

use trial_node::ConnId;

/// Identifies an inbound request so that it can be answered later. The response is dropped if the connection
/// has closed by then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token {
    /// The connection the request arrived on.
    pub conn: ConnId,
    /// The request's correlation id, echoed by the response.
    pub correlation_id: i32,
    /// The API version of both the request and its response.
    pub api_version: i16,
}
