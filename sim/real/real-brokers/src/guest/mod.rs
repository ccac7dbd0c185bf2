//! Makes a program a host of the world: a user's service, a worker of Connect, or MirrorMaker.
//!
//! It takes turns as the servers do. Each host that it may reach has a made-up address, whose ports are sockets in its
//! folder. So a connection tells its destination, and no message has to be rewritten.

mod program;

use std::ffi::OsString;
use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use mio::Token;
use trial_node::{ConnId, Endpoint, Input, Message, NodeId, Rng, Span, Time};
use trial_process::{
    Keeper, Launch, Line, Patience, Process, Scheduler, Service, SharedCore, TurnError, TurnFolder, Turns,
};
use trial_sockets::edge;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::frame::encode_response_frame;
use trial_wire::http::{HttpRequest, HttpResponse, header};
use trial_world::servers::{ServerError, Uplink};

pub(crate) use self::program::Program;
pub use self::program::ProgramPlan;
use crate::clock::{BOOT, MILLISECOND, TICK};
use crate::error::{BrokersError, Result};
use crate::sockets::{SocketEvent, Sockets};

/// The only owner of a guest's sockets.
const OWNER: NodeId = NodeId(0);
/// The library takes only 127.0.0.0/16 for the guest's own host.
const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 1, 0, 1);

/// The flags of a user's JVM, before its own.
const SERVICE_FLAGS: &str = concat!(
    // A compiler in the background would get no turn while a hot loop runs.
    "-XX:+IgnoreUnrecognizedVMOptions -Xbatch ",
    // These keep the machine out of the run, and choose the collector that has no threads to race with.
    "-XX:-UseContainerSupport -XX:+NeverActAsServerClassMachine ",
    // These make a start cheaper.
    "-XX:CompileThresholdScaling=10 -XX:+UnlockDiagnosticVMOptions -XX:ArchiveRelocationMode=0 ",
);

/// A host whose program takes turns. It outlasts its processes, which belong to the caller.
pub struct Guest {
    host: String,
    folder: TurnFolder,
    scheduler: Scheduler,
    core: SharedCore,
    sockets: Sockets,
    listeners: SortedMap<Token, Port>,
    /// The connections, each with its listener if the guest has opened it.
    connections: SortedMap<Token, (ConnId, Option<Token>)>,
    tokens: SortedMap<ConnId, Token>,
    turns: Option<Turns>,
    last_turn: Time,
    /// Draws the seed of each process.
    rng: Rng,
    /// See [`Guest::stall_threads`].
    stalls: (Span, u64),
}

/// A port of another host, as a socket in the guest's folder.
struct Port {
    to: Endpoint,
    name: String,
    is_closed: bool,
}

impl Guest {
    /// Each host has a second name with this ending, which no name server knows. A process outside the schedule that is given such
    /// a name cannot reach a real broker by mistake. `preload/turns/sockets.c` has it too.
    pub const DOMAIN: &str = ".trial.invalid";

    /// Keeps its sockets below `home`. It can reach these endpoints, and nothing else.
    pub fn new(
        host: &str,
        home: &Path,
        endpoints: &[Endpoint],
        seed: u64,
        patience: Patience,
    ) -> Result<Guest> {
        let folder = TurnFolder::open(home)?;
        let mut sockets = Sockets::new()?;
        sockets.add_folder(OWNER, TurnFolder::open(home)?);

        folder.add_host("localhost", Ipv4Addr::LOCALHOST)?;
        let names = SortedSet::from_iter(endpoints.iter().map(|it| it.host.as_str()));
        let mut listeners = SortedMap::new();
        for (name, address) in names.into_iter().zip(FIRST_ADDRESS..) {
            folder.add_host(name, address)?;
            folder.add_host(&format!("{name}{}", Guest::DOMAIN), address)?;
            for endpoint in endpoints.iter().filter(|it| it.host.as_str() == name) {
                let name = format!("{address}:{}", endpoint.port);
                listeners.insert(
                    sockets.listen_to(OWNER, &name)?,
                    Port { to: endpoint.clone(), name, is_closed: false },
                );
            }
        }

        Ok(Guest {
            host: host.to_owned(),
            folder,
            scheduler: Scheduler::create(home, patience)?,
            core: SharedCore::default(),
            sockets,
            listeners,
            connections: SortedMap::new(),
            tokens: SortedMap::new(),
            turns: None,
            last_turn: Time::ZERO,
            rng: Rng::named(seed, &format!("processes of {host}")),
            stalls: (Span::ZERO, 0),
        })
    }

    /// Starts a user's command, and returns when its service waits for its first turn, or once `is_abandoned`.
    pub fn start_service(
        &mut self,
        keeper: &Keeper,
        mut launch: Launch,
        service: &Service,
        is_abandoned: &dyn Fn() -> bool,
    ) -> Result<Process> {
        const OPTIONS: &str = "JAVA_TOOL_OPTIONS";
        let mut options = OsString::from(SERVICE_FLAGS);
        options.extend(launch.variable(OPTIONS));
        launch.env.push((OPTIONS.into(), options));

        let seed = self.forget_process();
        let started =
            self.scheduler.start_service(keeper, (launch, service), &self.folder, seed, is_abandoned);
        self.adopt(started)
    }

    /// Lets some threads of a service stall for up to `longest`. `choice` picks those threads.
    pub fn stall_threads(&mut self, longest: Span, choice: u64) {
        self.stalls = (longest, choice);
    }

    /// Lets the process find each port closed that `is_closed` names. Otherwise a connection would succeed, and end at once.
    pub fn close_ports(&mut self, is_closed: &dyn Fn(&Endpoint) -> bool) -> Result<()> {
        for port in self.listeners.values_mut() {
            if is_closed(&port.to) == port.is_closed {
                continue;
            }

            // The kernel refuses a connection to a plain file.
            let (place, aside) =
                (self.folder.path(&port.name), self.folder.path(format!("closed-{}", port.name)));
            if port.is_closed {
                fs::rename(aside, place)?;
            } else {
                fs::rename(&place, aside)?;
                fs::write(place, [])?;
            }
            port.is_closed = !port.is_closed;
        }
        Ok(())
    }

    /// Returns the folder with its ports, for connections that do not go through the world.
    pub fn folder(&self) -> &TurnFolder {
        &self.folder
    }

    /// Gives its process a turn soon, because such a connection has changed.
    pub fn stir(&mut self) {
        self.sockets.stirred.push(OWNER);
    }

    /// Fails if a process of its command has met a limit of the scheduler.
    pub fn check_limits(&self) -> Result<()> {
        self.turns.iter().try_for_each(Turns::check_limits).map_err(|cause| self.failure(cause))
    }

    /// The time at which its process next needs to run. That may have passed.
    pub fn next_turn(&self) -> Time {
        let Some(turns) = &self.turns else { return Time::MAX };
        let has_news = !self.sockets.stirred.is_empty() || self.sockets.has_events();
        let wake_at = u64::try_from(turns.wake_at.as_nanos()).unwrap_or(u64::MAX).saturating_sub(BOOT);
        Time(if has_news { 0 } else { wake_at }.max(self.last_turn.0 + 1).next_multiple_of(TICK))
    }

    /// Lets the process run with a wall clock of `wall_ms`, and passes on what it has sent.
    pub fn take_turn(
        &mut self,
        process: &mut Process,
        now: Time,
        wall_ms: i64,
        uplink: &mut dyn Uplink,
        is_abandoned: &dyn Fn() -> bool,
    ) -> Result<()> {
        let Some(turns) = &mut self.turns else { return Ok(()) };
        self.last_turn = now;
        self.sockets.stirred.clear();

        let uptime = BOOT + now.0;
        let wall_offset_ms = wall_ms - (uptime / MILLISECOND).cast_signed();
        let (longest, choice) = self.stalls;
        (turns.stall_max, turns.starvation) = (Duration::from_nanos(longest.0), choice);
        self.core.admit(turns);
        turns.begin(Duration::from_nanos(uptime), wall_offset_ms.saturating_mul(MILLISECOND.cast_signed()));
        turns.finish_unless(process, is_abandoned).map_err(|cause| self.failure(cause))?;

        self.sockets.wait(Duration::ZERO)?;
        for (token, event) in self.sockets.take_events() {
            self.pass_on(token, event, uplink).map_err(|cause| self.uncarried(cause))?;
        }
        Ok(())
    }

    /// Hands the process what has reached its host.
    pub fn deliver(&mut self, input: Input) -> Result<()> {
        self.write(input).map_err(|cause| self.uncarried(cause))
    }

    /// Has the next turn begin with SIGTERM.
    pub fn terminate(&mut self) {
        self.turns.iter_mut().for_each(Turns::terminate);
    }

    /// Takes the new output of its latest process.
    pub fn take_lines(&mut self) -> Result<Vec<Line>> {
        Ok(self.turns.as_mut().map(Turns::take_lines).transpose()?.unwrap_or_default())
    }

    fn start(&mut self, keeper: &Keeper, launch: &Launch) -> Result<Process> {
        let seed = self.forget_process();
        self.adopt(self.scheduler.start(keeper, launch, &self.folder, seed))
    }

    /// Returns the seed of the next process.
    fn forget_process(&mut self) -> u64 {
        // The world has closed the connections of the last process.
        self.connections.clear();
        self.tokens.clear();

        self.core.release();
        self.rng.next_u64()
    }

    fn adopt(&mut self, started: std::result::Result<(Process, Turns), TurnError>) -> Result<Process> {
        let (process, turns) = started.map_err(|cause| self.failure(cause))?;
        self.turns = Some(turns);
        Ok(process)
    }

    fn write(&mut self, input: Input) -> std::result::Result<(), ServerError> {
        let Guest { sockets, tokens, .. } = self;
        match input {
            Input::Accepted { conn, port } => {
                let token = sockets.connect(OWNER, port)?;
                self.join(token, conn, None);
            }
            Input::Response { conn, response: it } if let Some(token) = tokens.get(&conn) => {
                sockets
                    .send(*token, |out| {
                        encode_response_frame(it.correlation_id, it.api_version, &it.body, out)
                    })
                    .transpose()?;
            }
            Input::HttpRequest { conn, request } if let Some(token) = tokens.get(&conn) => {
                sockets.send(*token, |out| request.encode(out)).transpose()?;
            }
            Input::HttpResponse { conn, response } if let Some(token) = tokens.get(&conn) => {
                sockets.send(*token, |out| response.encode(out));
            }
            Input::Closed { conn, .. } if let Some(token) = tokens.remove(&conn) => {
                sockets.close(token);
                self.connections.remove(&token);
            }
            _ => {}
        }
        Ok(())
    }

    fn pass_on(
        &mut self,
        token: Token,
        event: SocketEvent,
        uplink: &mut dyn Uplink,
    ) -> std::result::Result<(), ServerError> {
        if let SocketEvent::Accepted(accepted) = event {
            match uplink.connect(&self.listeners[&token].to) {
                Some(conn) => self.join(accepted, conn, Some(token)),
                None => self.sockets.close(accepted),
            }
        }

        let Some(&(conn, listener)) = self.connections.get(&token) else { return Ok(()) };
        let to = listener.map(|it| &self.listeners[&it].to);
        match event {
            SocketEvent::Frame(frame) => {
                uplink.send(conn, to, Message::Request(edge::request(frame.clone())?), frame)?
            }
            SocketEvent::Http(frame) => uplink.send(conn, to, http_message(&frame, to.is_some())?, frame)?,
            SocketEvent::Closed => {
                self.connections.remove(&token);
                self.tokens.remove(&conn);
                uplink.close(conn);
            }
            SocketEvent::Accepted(_) => {}
        }
        Ok(())
    }

    fn join(&mut self, token: Token, conn: ConnId, listener: Option<Token>) {
        self.tokens.insert(conn, token);
        self.connections.insert(token, (conn, listener));
    }

    fn failure(&self, cause: TurnError) -> BrokersError {
        BrokersError::GuestTurn { host: self.host.clone(), cause }
    }

    fn uncarried(&self, cause: ServerError) -> BrokersError {
        BrokersError::Guest {
            host: self.host.clone(),
            what: format!("has a message that Trial cannot carry: {cause}"),
        }
    }
}

fn http_message(frame: &Bytes, is_request: bool) -> std::result::Result<Message, ServerError> {
    let is_chunked = |headers: &header::HeaderMap| headers.contains_key(header::TRANSFER_ENCODING);
    let message = match is_request {
        true => Some(HttpRequest::decode(frame)?)
            .filter(|it| !is_chunked(&it.headers))
            .map(Box::new)
            .map(Message::HttpRequest),
        false => Some(HttpResponse::decode(frame)?)
            .filter(|it| !is_chunked(&it.headers))
            .map(Box::new)
            .map(Message::HttpResponse),
    };
    Ok(message.ok_or("its body comes in chunks")?)
}
