//! Holds back the commit of a transaction until its rows are written. Sessions do not slow each other down.
//!
//! A table that the sink creates has the `row_time` of the database's first table with one.

use trial_node::{ConnId, Span, Time};
use trial_sorted::SortedMap;

use super::ServerConfig;
use crate::protocol::{Batch, Query, Request, Session};

/// The longest silence. A real driver waits for a slow database for ever, so the task must not take it for dead.
const HOLD_MAX: Span = Span::from_secs(10);

#[derive(Clone, Default)]
pub(super) struct SlowWrites {
    written_at: SortedMap<Session, Time>,
    held: Vec<HeldCommit>,
}

#[derive(Clone)]
pub(super) struct HeldCommit {
    pub conn: ConnId,
    pub request: Request,
    until: Time,
}

impl SlowWrites {
    pub fn begin(&mut self, now: Time, session: &Session, batch: &Batch, config: &ServerConfig) {
        let times =
            batch.statements.iter().filter_map(|it| config.catalog.write_time(config.database, &it.table));
        self.written_at.insert(session.clone(), times.fold(now, |at, time| at + time.at(at)));
    }

    /// Returns true if the request is a commit that has to wait.
    pub fn is_early(&self, now: Time, request: &Request) -> bool {
        matches!(request.query, Query::Commit)
            && self.written_at.get(&request.session).is_some_and(|at| now < *at)
    }

    pub fn hold(&mut self, now: Time, conn: ConnId, request: Request) {
        let until = self.written_at[&request.session].min(now + HOLD_MAX);
        self.held.push(HeldCommit { conn, request, until });
    }

    /// Drops the commit of a closed connection, which rolls its transaction back.
    pub fn closed(&mut self, conn: ConnId) {
        self.held.retain(|held| held.conn != conn);
    }

    pub fn next_at(&self) -> Option<Time> {
        self.held.iter().map(|held| held.until).min()
    }

    pub fn take_due(&mut self, now: Time) -> Option<HeldCommit> {
        let index = self.held.iter().position(|held| held.until <= now)?;
        Some(self.held.remove(index))
    }
}
