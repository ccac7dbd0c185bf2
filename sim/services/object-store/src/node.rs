//! The store's process. An object is a file, and is durable before its request is answered.
//!
//! | request | effect |
//! |---|---|
//! | `PUT /KEY?position=N` | appends the body to an object of N bytes, which is new if N is 0 |
//! | `GET /KEY` | returns the object, or the part in the header `range: bytes=FIRST-LAST` |
//! | `DELETE /KEY` | removes the object, if it exists |

use bytes::Bytes;
use trial_kit::http::Target;
use trial_node::{
    ConnId, Disk, DiskError, FileId, HaltReason, Input, Io, Node, Now, OpenError, Signal, Span, Time, path_in,
};
use trial_sorted::SortedMap;
use trial_wire::http::{HttpRequest, HttpResponse, Method, StatusCode, header};

use crate::outline::Outline;

/// The number of names in a key: a topic, a partition and a file.
const KEY_DEPTH: usize = 3;

/// The time that a request takes. Requests do not hold each other up.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Speed {
    pub latency: Span,
    pub bytes_per_s: u64,
}

/// Something that the last step did.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Event {
    /// It started with these objects.
    Opened(Vec<(String, Outline)>),
    Put {
        key: String,
        part: Bytes,
    },
    Got {
        bytes: usize,
    },
    Deleted {
        key: String,
    },
}

#[derive(Clone)]
pub(crate) struct Store {
    speed: Speed,
    /// The responses that are under way. A broker has one request at a time on each connection.
    responses: SortedMap<(Time, ConnId), HttpResponse>,
    pub event: Option<Event>,
}

impl Node for Store {
    type Config = Speed;

    fn open(speed: Speed, io: &mut Io<'_>, _: Now) -> Result<Store, OpenError> {
        let mut keys = vec![String::new()];
        for _ in 0..KEY_DEPTH {
            for folder in std::mem::take(&mut keys) {
                keys.extend(io.disk.list(&folder)?.iter().map(|name| path_in(&folder, name)));
            }
        }

        let mut objects = Vec::new();
        for key in keys {
            let outline = with_file(io.disk, &key, false, |disk, file| {
                Outline::read(disk.len(file), |position, len| disk.read(file, position, len))
            })?;
            objects.push((key, outline));
        }
        Ok(Store { speed, responses: SortedMap::new(), event: Some(Event::Opened(objects)) })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.event = None;
        match input {
            Input::HttpRequest { conn, request } => {
                let response = self.serve(io.disk, &request).unwrap_or_else(|error| match error {
                    DiskError::NotFound { .. } => empty(StatusCode::NOT_FOUND),
                    DiskError::PastEnd { .. } => empty(StatusCode::RANGE_NOT_SATISFIABLE),
                    DiskError::Failed { .. } | DiskError::Corrupt { .. } => {
                        empty(StatusCode::INTERNAL_SERVER_ERROR)
                    }
                });
                let bytes = (request.body.len() + response.body.len()) as u64;
                let transfer = Span(Span::from_secs(bytes).0 / self.speed.bytes_per_s);
                self.responses.insert((now.mono + self.speed.latency + transfer, conn), response);
            }
            Input::Closed { conn, .. } => self.responses.retain(|(_, other), _| *other != conn),
            Input::Signal(Signal::Terminate) => return io.halt(HaltReason::Shutdown),
            _ => {}
        }

        while let Some(due) = self.responses.first_entry().filter(|first| first.key().0 <= now.mono) {
            let ((_, conn), response) = due.remove_entry();
            io.http_respond(conn, response);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.responses.keys().next().map(|(at, _)| *at)
    }
}

impl Store {
    fn serve(&mut self, disk: &mut dyn Disk, request: &HttpRequest) -> Result<HttpResponse, DiskError> {
        let target = Target::new(&request.target);
        let is_name = |name: &String| !name.contains('/') && name != "." && name != "..";
        if target.segments.len() != KEY_DEPTH || !target.segments.iter().all(is_name) {
            return Ok(empty(StatusCode::BAD_REQUEST));
        }
        let key = target.segments.join("/");

        match request.method {
            Method::PUT => {
                let position = target.parameters("position").next().and_then(|text| text.parse().ok());
                self.put(disk, key, position.unwrap_or(0), &request.body)
            }
            Method::GET => {
                let body = with_file(disk, &key, false, |disk, file| {
                    let (position, len) = range(request).unwrap_or((0, disk.len(file)));
                    disk.read(file, position, len)
                })?;
                self.event = Some(Event::Got { bytes: body.len() });
                Ok(HttpResponse::new(StatusCode::OK, body))
            }
            Method::DELETE => {
                match disk.remove(&key) {
                    Err(DiskError::NotFound { .. }) => {}
                    removed => removed.and_then(|()| sync_folders(disk, &key))?,
                }
                self.event = Some(Event::Deleted { key });
                Ok(empty(StatusCode::NO_CONTENT))
            }
            _ => Ok(empty(StatusCode::METHOD_NOT_ALLOWED)),
        }
    }

    fn put(
        &mut self,
        disk: &mut dyn Disk,
        key: String,
        position: u64,
        part: &Bytes,
    ) -> Result<HttpResponse, DiskError> {
        let is_appended = with_file(disk, &key, position == 0, |disk, file| {
            if disk.len(file) != position {
                return Ok(false);
            }
            disk.append(file, std::slice::from_ref(part))?;
            disk.sync(file).map(|()| true)
        })?;
        if !is_appended {
            return Ok(empty(StatusCode::CONFLICT));
        }

        sync_folders(disk, &key)?;
        self.event = Some(Event::Put { key, part: part.clone() });
        Ok(empty(StatusCode::OK))
    }
}

fn empty(status: StatusCode) -> HttpResponse {
    HttpResponse::new(status, Bytes::new())
}

/// Reads the position and the length from a request's `range`.
fn range(request: &HttpRequest) -> Option<(u64, u64)> {
    let text = request.headers.get(header::RANGE)?.to_str().ok()?;
    let (first, last) = text.strip_prefix("bytes=")?.split_once('-')?;
    let (first, last): (u32, u32) = (first.parse().ok()?, last.parse().ok()?);
    Some((first.into(), u64::from(last.checked_sub(first)?) + 1))
}

fn with_file<T>(
    disk: &mut dyn Disk,
    key: &str,
    create: bool,
    act: impl FnOnce(&mut dyn Disk, FileId) -> Result<T, DiskError>,
) -> Result<T, DiskError> {
    let file = disk.open(key, create)?;
    let result = act(disk, file);
    disk.close(file);
    result
}

/// Syncs every folder above `key`, since any of them may be new.
fn sync_folders(disk: &mut dyn Disk, key: &str) -> Result<(), DiskError> {
    key.rmatch_indices('/')
        .map(|(end, _)| &key[..end])
        .chain([""])
        .try_for_each(|folder| disk.sync_folder(folder))
}
