//! A scenario's client of the proxy, which reads a topic through a consumer instance.

use serde::Deserialize;
use serde_json::{Value, json};
use trial_node::{
    ConnId, Disk, DiskError, Endpoint, HaltReason, Input, Io, Node, Now, OpenError, Signal, Span, Time,
};
use trial_sorted::SortedMap;
use trial_wire::http::{HeaderValue, HttpRequest, HttpResponse, Method, StatusCode, header};

use super::GROUP;
use super::table::OnFailure;
use crate::http::V2;

/// The time after which it gives up on a request.
const TIMEOUT: Span = Span::from_secs(3);
/// The pause after a failure.
const BACKOFF: Span = Span::from_millis(500);
/// Has one byte for each instance that it has named.
const FILE: &str = "instances";

#[derive(Clone, Debug)]
pub(super) struct ClientConfig {
    pub host: String,
    pub proxy: Endpoint,
    pub topic: String,
    pub auto_commit: bool,
    pub on_failure: OnFailure,
    pub start_at: Time,
}

/// It never uses the name of an instance twice. A late read of the old one would take records from the new one.
#[derive(Clone)]
pub(super) struct Client {
    pub config: ClientConfig,
    /// The end of the read that ended in the last step, with the name of its instance.
    pub read: Option<(String, Read)>,
    number: u64,
    task: Task,
    conn: Option<ConnId>,
    is_waiting: bool,
    wake_at: Time,
}

#[derive(Clone, Debug)]
pub(super) enum Read {
    Received(Vec<Place>),
    Failed,
}

#[derive(Clone, Copy, Debug, Deserialize)]
pub(super) struct Place {
    pub partition: i32,
    pub offset: i64,
}

/// The request that is due or under way.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Task {
    Create,
    Subscribe,
    Read,
    /// The last offset that it has received of each partition.
    Commit(SortedMap<i32, i64>),
    Delete,
}

impl Node for Client {
    type Config = ClientConfig;

    fn open(config: ClientConfig, io: &mut Io<'_>, _: Now) -> Result<Client, OpenError> {
        // A crash is one more way to lose a response.
        let (number, task) = match count_instances(io.disk, 0)? {
            0 => (count_instances(io.disk, 1)?, Task::Create),
            number => (number, after_failed_read(config.on_failure)),
        };
        Ok(Client {
            read: None,
            number,
            task,
            conn: None,
            is_waiting: false,
            wake_at: config.start_at,
            config,
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.read = None;
        match input {
            Input::Signal(Signal::Terminate) => io.halt(HaltReason::Shutdown),
            Input::Timeout if now.mono < self.wake_at => {}
            Input::Timeout if self.is_waiting => self.fail(now, io),
            Input::Timeout => self.send(now, io),
            Input::Connected { conn } if self.conn == Some(conn) => io.http_request(conn, self.request()),
            Input::HttpResponse { conn, response } if self.conn == Some(conn) => {
                self.follow(now, &response, io)
            }
            Input::Closed { conn, .. } if self.conn == Some(conn) => {
                self.conn = None;
                self.fail(now, io);
            }
            _ => {}
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        Some(self.wake_at)
    }
}

impl Client {
    fn instance(&self) -> String {
        format!("{}.{}", self.config.host, self.number)
    }

    fn send(&mut self, now: Now, io: &mut Io<'_>) {
        self.is_waiting = true;
        self.wake_at = now.mono + TIMEOUT;
        match self.conn {
            Some(conn) => io.http_request(conn, self.request()),
            None => self.conn = Some(io.connect(self.config.proxy.clone())),
        }
    }

    fn request(&self) -> HttpRequest {
        let (name, ClientConfig { topic, auto_commit, .. }) = (self.instance(), &self.config);
        let below = |tail| format!("/instances/{name}{tail}");
        let (method, path, body) = match &self.task {
            Task::Create => {
                let body = json!({ "name": name, "auto.offset.reset": "earliest", "auto.commit.enable": auto_commit });
                (Method::POST, String::new(), Some(body))
            }
            Task::Subscribe => (Method::POST, below("/subscription"), Some(json!({ "topics": [topic] }))),
            Task::Read => (Method::GET, below("/records"), None),
            Task::Commit(last) => {
                let named =
                    |(partition, offset)| json!({ "topic": topic, "partition": partition, "offset": offset });
                (
                    Method::POST,
                    below("/offsets"),
                    Some(json!({ "offsets": Value::from_iter(last.iter().map(named)) })),
                )
            }
            Task::Delete => (Method::DELETE, below(""), None),
        };

        let body = body.map(|body| body.to_string()).unwrap_or_default();
        let mut request = HttpRequest::new(method, format!("/consumers/{GROUP}{path}"), body);
        request.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(V2));
        request
    }

    fn follow(&mut self, now: Now, response: &HttpResponse, io: &mut Io<'_>) {
        self.task = match (&self.task, response.status) {
            (Task::Delete, StatusCode::NO_CONTENT) | (_, StatusCode::NOT_FOUND) => {
                match count_instances(io.disk, 1) {
                    Ok(number) => self.number = number,
                    Err(error) => return io.halt(HaltReason::Fatal(error.to_string())),
                }
                Task::Create
            }
            // A conflict comes from its own earlier try.
            (Task::Create, StatusCode::OK | StatusCode::CONFLICT) => Task::Subscribe,
            // A later commit makes up for one that was refused.
            (Task::Subscribe, StatusCode::NO_CONTENT) | (Task::Commit(_), _) => Task::Read,
            (Task::Read, StatusCode::OK) => match serde_json::from_slice(&response.body) {
                Ok(records) => self.receive(records),
                Err(_) => return self.fail(now, io),
            },
            _ => return self.fail(now, io),
        };
        self.send(now, io);
    }

    fn receive(&mut self, records: Vec<Place>) -> Task {
        let last = SortedMap::from_iter(records.iter().map(|record| (record.partition, record.offset)));
        self.read = Some((self.instance(), Read::Received(records)));
        if self.config.auto_commit || last.is_empty() { Task::Read } else { Task::Commit(last) }
    }

    fn fail(&mut self, now: Now, io: &mut Io<'_>) {
        if let Some(conn) = self.conn.take() {
            io.close(conn);
        }
        self.is_waiting = false;
        self.wake_at = now.mono + BACKOFF;

        match self.task {
            Task::Read => {
                self.read = Some((self.instance(), Read::Failed));
                self.task = after_failed_read(self.config.on_failure);
            }
            Task::Commit(_) => self.task = Task::Read,
            Task::Create | Task::Subscribe | Task::Delete => {}
        }
    }
}

fn after_failed_read(on_failure: OnFailure) -> Task {
    match on_failure {
        OnFailure::Retry => Task::Read,
        OnFailure::NewInstance => Task::Delete,
    }
}

/// Durably adds `more` to the number of instances that it has named, and returns that number.
fn count_instances(disk: &mut dyn Disk, more: usize) -> Result<u64, DiskError> {
    let file = disk.open(FILE, true)?;
    if more > 0 {
        disk.append(file, &[vec![0; more].into()])?;
        disk.sync(file)?;
        disk.sync_folder("")?;
    }
    let count = disk.len(file);
    disk.close(file);
    Ok(count)
}
