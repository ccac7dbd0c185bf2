//! Streamed HTTP bodies between real clients and nodes, which see only whole ones.
//!
//! The server's edge cuts a stream into whole messages on one simulated connection, one at a time. So faults hit a
//! stream, and a recording replays it, like any other request.

use trial_wire::http::{HeaderName, HeaderValue, HttpRequest, HttpResponse, Method};

/// The field of a response that goes on. The edge sends `GET` with its value as the target, and passes on the body of
/// that answer, which may have the field again. If the client leaves, the connection closes.
pub const MORE: HeaderName = HeaderName::from_static("trial-more");

/// The field of a request whose body goes on in the next request, which has the same method and target. A piece holds
/// whole JSON values; anything else ends the last piece. An answer whose status is not 2xx ends the exchange.
pub const PIECE: HeaderName = HeaderName::from_static("trial-piece");

/// Keeps a response open. `target` is the path at which the node hands out the rest.
pub fn continue_at(response: &mut HttpResponse, target: &'static str) {
    response.headers.insert(MORE, HeaderValue::from_static(target));
}

/// Returns true if another piece of the request's body follows.
pub fn goes_on(request: &HttpRequest) -> bool {
    request.headers.contains_key(PIECE)
}

/// Returns true for the routes whose bodies come in pieces: ksqlDB's inserts, and produce in v3 of the REST proxy.
pub fn comes_in_pieces(method: &Method, path: &str) -> bool {
    let segments = Vec::from_iter(path.split('/').filter(|segment| !segment.is_empty()));
    method == Method::POST
        && matches!(segments[..], ["inserts-stream"] | ["v3", "clusters", _, "topics", _, "records"])
}
