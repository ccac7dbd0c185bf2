//! The test as an HTTP client.

use serde_json::Value;
use trial_node::{ConnId, Input};
use trial_wire::http::{HeaderValue, HttpRequest, HttpResponse, header};

use crate::Rig;

impl Rig {
    /// Sends a [`request`], and returns the status and the body of the response.
    pub fn json(&mut self, host: &str, line: &str, body: Value) -> (u16, Value) {
        json_of(&self.http(host, request(line, body)))
    }

    /// Sends a request on a connection of its own, and returns the response.
    pub fn http(&mut self, host: &str, request: HttpRequest) -> HttpResponse {
        let conn = self.connect(host);
        self.send(conn, request);
        let response = self.receive(conn);
        self.hang_up(conn);
        response.unwrap_or_else(|| panic!("{host} hung up; its last halt: {:?}", self.halt(host)))
    }

    /// Sends a request without waiting.
    pub fn send(&mut self, conn: ConnId, request: HttpRequest) {
        self.world.outside_http_request(self.client, conn, request).expect("the request is valid HTTP");
    }

    /// Waits for the next response. Returns `None` if the connection ends first.
    pub fn receive(&mut self, conn: ConnId) -> Option<HttpResponse> {
        if let Input::HttpResponse { response, .. } = self.next_input(conn) { Some(*response) } else { None }
    }

    /// Returns true if [`Rig::receive`] would have to wait.
    pub fn is_silent(&self, conn: ConnId) -> bool {
        self.find_input(conn).is_none()
    }
}

/// Builds a request from a line such as `GET /topics`. Null stands for no body.
pub fn request(line: &str, body: Value) -> HttpRequest {
    let (method, target) = line.split_once(' ').expect("the line has a method and a target");
    let mut request = HttpRequest::new(method.parse().expect("the method is valid"), target, "");
    if !body.is_null() {
        request.body = body.to_string().into();
        request.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    }
    request
}

/// Returns a response's status and body. A body that is not JSON becomes a string.
pub fn json_of(response: &HttpResponse) -> (u16, Value) {
    let text = String::from_utf8_lossy(&response.body);
    (response.status.as_u16(), serde_json::from_str(&text).unwrap_or_else(|_| text.as_ref().into()))
}
