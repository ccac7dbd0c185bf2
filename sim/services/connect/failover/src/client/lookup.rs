//! Asks the directory again and again where a client's topic or group lives.

use trial_node::{ConnId, Input, Io, Now, Span, Time};

use crate::directory::{DirectoryAddress, Listing, Query};

/// The time after which it gives up on a request.
const TIMEOUT: Span = Span::from_secs(3);

/// It has one request under way at most, and drops the connection with it, so no answer overtakes another.
#[derive(Clone, Debug)]
pub(super) struct Lookup {
    directory: DirectoryAddress,
    conn: Option<ConnId>,
    /// The last request.
    asked: Query,
    is_waiting: bool,
    wake_at: Time,
}

impl Lookup {
    pub fn new(directory: DirectoryAddress) -> Lookup {
        Lookup { directory, conn: None, asked: Query::default(), is_waiting: false, wake_at: Time::ZERO }
    }

    pub fn owns(&self, conn: ConnId) -> bool {
        self.conn == Some(conn)
    }

    pub fn poll_timeout(&self) -> Time {
        self.wake_at
    }

    /// Takes an input on its connection. Returns the directory's answer if that was one.
    pub fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Option<Listing> {
        match input {
            Input::Connected { conn } => io.http_request(conn, self.asked.to_request()),
            Input::HttpResponse { response, .. } => {
                self.rest(now);
                return Listing::from_response(&response);
            }
            Input::Closed { .. } => {
                self.conn = None;
                self.rest(now);
            }
            _ => {}
        }
        None
    }

    /// Asks when it is time to, and at once if the client has news.
    pub fn poll(&mut self, now: Now, query: Query, io: &mut Io<'_>) {
        let is_due = self.wake_at <= now.mono;
        if self.is_waiting && is_due {
            self.close(io);
        } else if self.is_waiting || (!is_due && query == self.asked) {
            return;
        }

        self.asked = query;
        self.is_waiting = true;
        self.wake_at = now.mono + TIMEOUT;
        match self.conn {
            Some(conn) => io.http_request(conn, query.to_request()),
            None => self.conn = Some(io.connect(self.directory.endpoint.clone())),
        }
    }

    pub fn close(&mut self, io: &mut Io<'_>) {
        if let Some(conn) = self.conn.take() {
            io.close(conn);
        }
    }

    fn rest(&mut self, now: Now) {
        self.is_waiting = false;
        self.wake_at = now.mono + self.directory.refresh;
    }
}
