//! A database host.

mod load;
mod queries;
mod slow_writes;
mod store;
mod targets;
#[cfg(test)]
pub(crate) mod tests;
mod wal;

use std::ops::Range;
use std::sync::Arc;

use trial_node::{ConnId, Disk, DiskError, HaltReason, Input, Io, Node, Now, OpenError, Signal, Span, Time};
use trial_sorted::SortedMap;
use trial_wire::http::{HttpResponse, StatusCode};

pub(crate) use self::load::CHANGES_MAX;
use self::load::Load;
use self::slow_writes::{HeldCommit, SlowWrites};
pub(crate) use self::store::{Entry, Store};
pub(crate) use self::targets::{TargetRow, taken};
use self::wal::Wal;
use crate::protocol::{Answer, Batch, ChangeKind, Cursor, Query, Request, Session};
use crate::row::Row;
use crate::table::Catalog;

#[derive(Clone, Debug)]
pub(crate) struct ServerConfig {
    pub catalog: Arc<Catalog>,
    /// Its index in the catalog.
    pub database: usize,
    /// The time in which transactions begin.
    pub load: Range<Time>,
}

/// It answers only after its log is synced, so no crash takes back what a connector has seen.
#[derive(Clone)]
pub(crate) struct Server {
    pub config: ServerConfig,
    pub store: Store,
    /// The events of the last step.
    pub events: Vec<Event>,
    wal: Wal,
    load: Load,
    /// The open transaction of each sink task. With only one, a write that was given up cannot overtake later ones.
    staged: SortedMap<Session, (ConnId, Batch)>,
    slow_writes: SlowWrites,
    /// The connections that wait to hear of a shutdown.
    listeners: Vec<ConnId>,
    is_set_up: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum Event {
    Logged(Entry),
    /// `last` is the last row of the answer.
    Selected {
        connector: String,
        table: usize,
        after: Cursor,
        last: Option<Row>,
    },
    Attached {
        connector: String,
        attachment: Attachment,
    },
    Followed {
        connector: String,
        after: u64,
        conn: ConnId,
    },
    TimedOut {
        connector: String,
    },
}

/// The start of a connector's reading of the log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Attachment {
    pub at: Time,
    pub conn: ConnId,
    pub position: u64,
    /// The number of rows in its snapshot, if it took one.
    pub snapshot: Option<usize>,
    /// The offset that the connector came with.
    pub stored: Option<u64>,
    /// True if it had an offset, but its slot was gone.
    pub has_lost_slot: bool,
}

impl Node for Server {
    type Config = ServerConfig;

    fn open(config: ServerConfig, io: &mut Io<'_>, now: Now) -> Result<Server, OpenError> {
        let mut store = Store::new(&config.catalog, config.database);
        let wal = Wal::recover(io.disk, &mut store)?;
        let load = Load::new(&config, now);
        Ok(Server {
            config,
            store,
            events: Vec::new(),
            wal,
            load,
            staged: SortedMap::new(),
            slow_writes: SlowWrites::default(),
            listeners: Vec::new(),
            is_set_up: false,
        })
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.events.clear();
        if let Err(error) = self.step(now, input, io) {
            io.halt(HaltReason::Fatal(error.to_string()));
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        let load = if self.is_set_up { self.load.next_at() } else { Some(Time::ZERO) };
        load.into_iter().chain(self.slow_writes.next_at()).min()
    }
}

impl Server {
    /// Returns true while transactions are open or still to begin.
    pub fn is_loading(&self) -> bool {
        !self.is_set_up || self.load.next_at().is_some()
    }

    fn step(&mut self, now: Now, input: Input, io: &mut Io<'_>) -> Result<(), DiskError> {
        // Commits come first, so that a pause makes no transaction later than `late_by` for a reader.
        self.set_up(now, io.disk)?;
        self.load.begin(now, &self.config.catalog.tables, &self.store, io.rng);
        while let Some(transaction) = self.load.commit(now, &self.config.catalog.tables, &self.store) {
            self.log(Entry::Changed(transaction), io.disk)?;
        }

        match input {
            Input::Signal(Signal::Terminate) => {
                for &conn in &self.listeners {
                    io.http_respond(conn, response(&Answer::Done));
                }
                io.halt(HaltReason::Shutdown);
            }
            Input::Closed { conn, .. } => {
                self.listeners.retain(|other| *other != conn);
                self.slow_writes.closed(conn);
            }
            Input::Timeout => self.answer_held(now, io)?,
            Input::HttpRequest { conn, request } => match serde_json::from_slice(&request.body) {
                Ok(Request { query: Query::AwaitShutdown, .. }) => self.listeners.push(conn),
                Ok(request) if self.slow_writes.is_early(now.mono, &request) => {
                    self.slow_writes.hold(now.mono, conn, request)
                }
                Ok(request) => {
                    let answer = self.answer(now, conn, request, io.disk)?;
                    io.http_respond(conn, response(&answer));
                }
                Err(_) => io.http_respond(conn, HttpResponse::new(StatusCode::BAD_REQUEST, "")),
            },
            _ => {}
        }
        Ok(())
    }

    fn answer_held(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), DiskError> {
        while let Some(HeldCommit { conn, request, .. }) = self.slow_writes.take_due(now.mono) {
            let answer = match self.slow_writes.is_early(now.mono, &request) {
                true => Answer::Busy,
                false => self.answer(now, conn, request, io.disk)?,
            };
            io.http_respond(conn, response(&answer));
        }
        Ok(())
    }

    /// Fills the tables at the first start.
    fn set_up(&mut self, now: Now, disk: &mut dyn Disk) -> Result<(), DiskError> {
        if std::mem::replace(&mut self.is_set_up, true) || self.store.origin_ms.is_some() {
            return Ok(());
        }
        self.log(Entry::Created { origin_ms: now.wall_ms - Span(now.mono.0).as_millis() as i64 }, disk)?;

        let catalog = Arc::clone(&self.config.catalog);
        for (index, table) in catalog.tables_of(self.config.database).filter(|(_, table)| table.rows > 0) {
            let ids = (1..=i64::from(table.rows)).collect();
            let filling = load::transaction((index, table), ChangeKind::Insert, ids, &self.store, now);
            self.log(Entry::Changed(filling), disk)?;
        }
        Ok(())
    }

    fn log(&mut self, entry: Entry, disk: &mut dyn Disk) -> Result<(), DiskError> {
        self.wal.append(disk, &entry)?;
        self.store.apply(&entry);
        self.events.push(Event::Logged(entry));
        Ok(())
    }
}

fn response(answer: &Answer) -> HttpResponse {
    HttpResponse::new(StatusCode::OK, serde_json::to_vec(answer).expect("an answer has no maps"))
}
