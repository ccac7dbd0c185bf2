//! Forwards one connection, and springs the trap on it.

use std::mem;
use std::net::{Shutdown, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::BytesMut;
use rustix::event::{PollFd, Timespec, poll};
use rustix::io::Errno;

use crate::follow::{self, Follower, Request, Stage};
use crate::readdress::Route;
use crate::side::{Side, WINDOW};
use crate::state::{Activity, Shared, State};
use crate::trouble::Cause;
use crate::{Action, Address, Aim, Call, Protocol, Trap};

const UNAVAILABLE: &[u8] =
    b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
/// A database that has said nothing for this long probably waits for another protocol.
const SILENCE: Duration = Duration::from_secs(5);
const RECHECK_HELD: Timespec = Timespec { tv_sec: 0, tv_nsec: 2_000_000 };
const RECHECK: Timespec = Timespec { tv_sec: 0, tv_nsec: 200_000_000 };

/// Serves a connection to its end, on the caller's thread.
pub(crate) fn serve(id: u32, application: Arc<TcpStream>, (address, port): (&Address, u16), shared: &Shared) {
    let Some(mut link) = Link::open(id, application, (address, port), shared) else { return };
    while link.turn(shared) && link.wait() {}
}

pub(crate) struct Link {
    pub id: u32,
    protocol: Protocol,
    route: Route,
    follower: Box<dyn Follower>,
    pub application: Side,
    pub server: Side,
    mode: Mode,
    /// The trapped request, or its answer.
    withheld: BytesMut,
    unanswered_since: Option<Instant>,
    has_heard_server: bool,
    /// The calls after the login, if they are wanted. The last may lack some of its answer.
    pub calls: Option<Vec<Call>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Mode {
    Forwarding,
    /// The server has the trapped request, and its answer is being collected.
    Collecting(Trap),
    Holding(Trap),
    /// Only the last bytes for the application are left.
    Closing,
}

impl Link {
    /// Connects to the server. `port` is that of the proxy.
    pub fn open(
        id: u32,
        application: Arc<TcpStream>,
        (address, port): (&Address, u16),
        shared: &Shared,
    ) -> Option<Link> {
        let server = address.connect().map_err(|cause| shared.lock().note_cause(cause)).ok()?;
        Some(Link {
            id,
            protocol: address.protocol(),
            route: Route {
                server: address.clone(),
                server_ip: server.peer_addr().ok()?.ip(),
                proxy_port: port,
            },
            follower: follow::follower(address.protocol()),
            application: Side::new(application).ok()?,
            server: Side::new(Arc::new(server)).ok()?,
            mode: Mode::Forwarding,
            withheld: BytesMut::new(),
            unanswered_since: None,
            has_heard_server: false,
            calls: None,
        })
    }

    /// Returns true if only the server can move things on.
    pub fn awaits_server(&self) -> bool {
        let is_forwarding = matches!(self.mode, Mode::Forwarding | Mode::Collecting(_));
        let is_owed = is_forwarding && self.follower.is_waiting() && self.has_room();
        !self.server.has_ended && (is_owed || !self.server.output.is_empty())
    }

    pub fn is_holding(&self) -> bool {
        matches!(self.mode, Mode::Holding(_))
    }

    pub fn is_in_transaction(&self) -> bool {
        self.follower.is_in_transaction()
    }

    /// Lists the sockets with the events that it waits for.
    pub fn interests(&self) -> impl Iterator<Item = PollFd<'_>> {
        [self.application.interest(true), self.server.interest(self.has_room())].into_iter().flatten()
    }

    /// Moves all bytes that can move. Returns false when the connection is over.
    pub fn turn(&mut self, shared: &Shared) -> bool {
        // This comes before the read, so that a death before the release is always seen.
        let is_released = shared.lock().trapped != Some(self.id);
        let is_drained = self.application.read();
        if self.has_room() {
            self.server.read();
        }
        self.has_heard_server |= !self.server.input.is_empty();

        let mut state = shared.lock();
        if !state.open.contains_key(&self.id) {
            return false;
        }
        match self.mode {
            Mode::Holding(_) if self.application.has_ended => return false,
            Mode::Holding(trap) | Mode::Collecting(trap) if is_released && is_drained => {
                state.traffic += 1;
                self.resume(trap);
            }
            _ => {}
        }
        if let Err(cause) = self.forward(&mut state) {
            state.note_cause(cause);
            // The server's own error belongs in the application's log.
            self.application.output.unsplit(self.server.input.split());
            self.mode = Mode::Closing;
        }
        self.publish(&mut state);
        drop(state);

        self.server.write();
        self.application.write();
        self.pass_on_ends()
    }

    fn forward(&mut self, state: &mut State) -> Result<(), Cause> {
        // The application goes first, so that a probe which has already hung up is not taken to dislike the greeting.
        if self.application.has_ended && self.application.input.is_empty() && !self.follower.is_waiting() {
            match self.follower.stage() {
                Stage::DeniedTls => return Err(Cause::ApplicationDemandsTls),
                Stage::AskedForPassword => return Err(Cause::NoPublicKey),
                Stage::Opening | Stage::LoggingIn | Stage::Working => {}
            }
        }

        while matches!(self.mode, Mode::Forwarding | Mode::Collecting(_))
            && let Some(bytes) = self.response(state)?
        {
            state.traffic += 1;
            let target =
                if self.mode == Mode::Forwarding { &mut self.application.output } else { &mut self.withheld };
            target.unsplit(bytes);
        }
        if let Mode::Collecting(trap) = self.mode
            && (!self.follower.is_waiting() || (self.server.has_ended && !self.withheld.is_empty()))
        {
            self.strike(trap, state);
        }

        while self.mode == Mode::Forwarding
            && !self.server.has_ended
            && let Some(request) = self.follower.request(&mut self.application.input)?
        {
            state.traffic += 1;
            self.note_request(&request);
            match request {
                Request::Answered(bytes) => self.application.output.extend_from_slice(bytes),
                Request::Plain(bytes) => self.server.output.unsplit(bytes),
                Request::Write(aim, bytes) => self.write(aim, bytes, state),
            }
        }
        Ok(())
    }

    fn response(&mut self, state: &mut State) -> Result<Option<BytesMut>, Cause> {
        let is_head = self.follower.awaits_head();
        let Some(piece) = self.follower.response(&mut self.server.input)? else { return Ok(None) };

        if let Some(call) = self.calls.as_mut().and_then(|calls| calls.last_mut()) {
            // The fields of a head have the server's date.
            let essence = if is_head { first_line(&piece) } else { self.follower.essence(&piece) };
            call.answer.extend(essence);
        }
        Ok(Some(if is_head { self.route.response(piece, &mut state.redirects) } else { piece }))
    }

    /// A login has the server's challenge, and so differs in each run.
    fn note_request(&mut self, request: &Request) {
        let (Some(calls), Request::Plain(bytes) | Request::Write(_, bytes)) = (&mut self.calls, request)
        else {
            return;
        };
        let statement = match self.protocol {
            Protocol::Http => first_line(bytes),
            _ if self.follower.stage() == Stage::Working => self.follower.statement(),
            _ => return,
        };
        let statement = String::from_utf8_lossy(statement).into_owned();
        calls.push(Call { statement, request: bytes.to_vec(), answer: Vec::new() });
    }

    fn write(&mut self, aim: Aim, bytes: BytesMut, state: &mut State) {
        let bytes =
            if self.protocol == Protocol::Http { self.route.request(bytes, &state.redirects) } else { bytes };
        match state.count(aim, self.id) {
            None => self.server.output.unsplit(bytes),
            Some(trap) if trap.is_after => {
                self.server.output.unsplit(bytes);
                self.mode = Mode::Collecting(trap);
                // The rows of an upload get no answer.
                if !self.follower.is_waiting() {
                    self.strike(trap, state);
                }
            }
            Some(trap) => {
                self.withheld = bytes;
                self.strike(trap, state);
            }
        }
    }

    fn strike(&mut self, trap: Trap, state: &mut State) {
        if state.trapped != Some(self.id) {
            return self.resume(trap);
        }

        state.has_struck = true;
        self.mode = if trap.action == Action::Hold { Mode::Holding(trap) } else { Mode::Closing };
        if trap.action == Action::Fail && self.protocol == Protocol::Http {
            self.application.output.extend_from_slice(UNAVAILABLE);
        }
    }

    fn resume(&mut self, trap: Trap) {
        let receiver = if trap.is_after { &mut self.application } else { &mut self.server };
        receiver.output.unsplit(mem::take(&mut self.withheld));
        self.mode = Mode::Forwarding;
    }

    fn publish(&mut self, state: &mut State) {
        let is_waiting = self.follower.is_waiting() && !self.application.has_ended;
        let activity = match self.mode {
            Mode::Holding(_) => Activity::Held,
            Mode::Forwarding | Mode::Collecting(_) if is_waiting => Activity::Waiting,
            _ => Activity::Idle,
        };
        if let Some(connection) = state.open.get_mut(&self.id) {
            connection.activity = activity;
        }
        state.note_stage(self.follower.stage());
        state.reads_clock |= self.follower.reads_clock();

        if matches!(activity, Activity::Waiting) && !self.has_heard_server {
            let silence = self.unanswered_since.get_or_insert_with(Instant::now).elapsed();
            if self.server.has_ended || (self.protocol != Protocol::Http && silence > SILENCE) {
                state.note_cause(Cause::ForeignServer);
            }
        }
    }

    /// Tells each side when the other has ended. Returns false when the connection is over.
    fn pass_on_ends(&mut self) -> bool {
        if matches!(self.mode, Mode::Holding(_)) {
            return !self.application.has_ended;
        }
        if self.mode == Mode::Closing || self.server.has_ended {
            return !self.application.output.is_empty();
        }

        let has_more = !self.application.input.is_empty() && self.follower.is_waiting();
        if self.application.has_ended && !has_more && self.server.output.is_empty() {
            // Only an HTTP client may close its half and still want the answer.
            if self.protocol != Protocol::Http {
                return false;
            }
            drop(self.server.socket.shutdown(Shutdown::Write));
        }
        !self.application.is_broken
    }

    fn wait(&self) -> bool {
        let mut sources = Vec::from_iter(self.interests());
        let timeout = if self.is_holding() { &RECHECK_HELD } else { &RECHECK };
        matches!(poll(&mut sources, Some(timeout)), Ok(_) | Err(Errno::INTR))
    }

    fn has_room(&self) -> bool {
        self.application.output.len() < WINDOW
    }
}

fn first_line(bytes: &[u8]) -> &[u8] {
    bytes.split(|byte| *byte == b'\r').next().unwrap_or_default()
}
