//! An HTTP client outside the simulated world, for the tests of every service with a port.

use serde_json::Value;
use trial_node::{ConnId, Endpoint, Input, Span};
use trial_runner::{OutsideHost, Run, RunOptions};
use trial_scenarios::Scenario;
use trial_wire::http::{HttpRequest, HttpResponse};

/// Longer than the timeout of any service.
const PATIENCE: Span = Span::from_secs(100);
const TICK: Span = Span::from_millis(10);

pub struct HttpClient {
    pub run: Run,
    ports: Vec<Endpoint>,
    /// The responses that nobody has taken, in the order of their arrival.
    inbox: Vec<(ConnId, HttpResponse)>,
}

impl HttpClient {
    /// Runs a scenario to the end of its warm-up. `ports` are those of the service's instances.
    pub fn new(ports: Vec<Endpoint>, scenario: Scenario, options: RunOptions) -> HttpClient {
        let mut run = Run::new(scenario, options).unwrap();
        run.run_until(run.warm()).unwrap();
        HttpClient { run, ports, inbox: Vec::new() }
    }

    pub fn wait(&mut self, span: Span) {
        self.run.run_until(self.run.now() + span).unwrap();
    }

    pub fn connect(&mut self, instance: usize) -> ConnId {
        self.run.connect(OutsideHost::Shared, &self.ports[instance]).unwrap()
    }

    /// Sends a request on a new connection.
    pub fn send(&mut self, instance: usize, request: HttpRequest) -> ConnId {
        let conn = self.connect(instance);
        self.send_on(conn, request);
        conn
    }

    pub fn send_on(&mut self, conn: ConnId, request: HttpRequest) {
        self.run.http_request(conn, request).unwrap();
    }

    pub fn exchange(&mut self, conn: ConnId, request: HttpRequest) -> HttpResponse {
        self.send_on(conn, request);
        self.receive(conn)
    }

    pub fn receive(&mut self, conn: ConnId) -> HttpResponse {
        self.next_response(Some(conn))
    }

    /// Returns the next responses on any connection.
    pub fn responses(&mut self, count: usize) -> Vec<HttpResponse> {
        (0..count).map(|_| self.next_response(None)).collect()
    }

    fn next_response(&mut self, on: Option<ConnId>) -> HttpResponse {
        let deadline = self.run.now() + PATIENCE;
        loop {
            if let Some(place) = self.inbox.iter().position(|(conn, _)| on.is_none_or(|on| on == *conn)) {
                return self.inbox.remove(place).1;
            }
            assert!(self.run.now() < deadline, "no response");

            self.wait(TICK);
            for input in self.run.arrivals() {
                if let Input::HttpResponse { conn, response } = input {
                    self.inbox.push((conn, *response));
                }
            }
        }
    }
}

/// `line` has the method and the target.
pub fn request(line: &str, body: impl ToString) -> HttpRequest {
    let (method, target) = line.split_once(' ').unwrap();
    HttpRequest::new(method.parse().unwrap(), target, body.to_string())
}

/// Returns the status, and the body if that is JSON.
pub fn json_of(response: &HttpResponse) -> (u16, Value) {
    (response.status.as_u16(), serde_json::from_slice(&response.body).unwrap_or_default())
}
