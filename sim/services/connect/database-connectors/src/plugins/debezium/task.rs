//! The one task of a Debezium source. It attaches to the log, hands over a snapshot if it needs one, and follows.
//!
//! `scripts/conformance/debezium/tasks` compares what it does in outages with the real tasks.

use std::collections::VecDeque;

use trial_connect_api::{ConnectError, Context, Machine, SourceOffsets, SourceRecord, SourceTask};
use trial_node::{ConnId, Input, Io, Now, Span, Time};
use trial_workloads::conn_of;

use super::events::{CapturedTable, Moment, heartbeat};
use super::{Engine, LogSettings, SnapshotMode};
use crate::plugins::link::{Attempts, Link, LinkError};
use crate::protocol::{Answer, Attach, Change, Query, Snapshot};
use crate::row::Row;
use crate::table::Catalog;

const EXCEPTION: &str = "io.debezium.DebeziumException";

#[derive(Clone)]
pub(crate) struct LogTask {
    settings: LogSettings,
    link: Link,
    /// Waits for MySQL's shutdown. It gets no timer, so it never gives up.
    shutdown: Link,
    /// The position up to which it has received the log.
    position: Option<u64>,
    /// The position of the offset in Kafka.
    stored: Option<u64>,
    attached_at: Option<Time>,
    /// The rest of the snapshot, and the database's clock when it was taken.
    snapshot: VecDeque<(usize, Row)>,
    snapshot_ms: i64,
    /// The position of the last committed offset, which the slot gets with the next query.
    confirmed: Option<u64>,
    /// `None` once it has nothing more to do.
    next_at: Option<Time>,
    /// The restarts since the last change that it handed over.
    restarts: i64,
    heartbeat_at: Time,
}

impl LogTask {
    pub fn new(
        settings: LogSettings,
        catalog: &Catalog,
        context: &Context,
        offsets: &SourceOffsets,
    ) -> LogTask {
        let position = offsets.get(&settings.partition).and_then(|offset| settings.position_at(offset));
        let is_done = settings.snapshot_mode == SnapshotMode::InitialOnly && position.is_some();
        let link = Link::new(&catalog.databases[settings.database], context, Attempts::ONE);
        LogTask {
            shutdown: link.clone(),
            link,
            position,
            stored: position,
            attached_at: None,
            snapshot: VecDeque::new(),
            snapshot_ms: 0,
            confirmed: None,
            next_at: (!is_done).then_some(Time::ZERO),
            restarts: 0,
            heartbeat_at: Time::ZERO,
            settings,
        }
    }

    fn query(&self) -> Query {
        let LogSettings { slot, trusts_slot, batch_max, snapshot_mode, .. } = &self.settings;
        let tables = self.settings.tables.iter().map(|table| table.index).collect();
        if let (Some(_), Some(after)) = (self.attached_at, self.position) {
            return Query::Follow {
                tables,
                after,
                limit: *batch_max,
                confirmed: slot.clone().zip(self.confirmed),
            };
        }

        let snapshot = match (snapshot_mode, self.stored) {
            (SnapshotMode::NoData, _) => Snapshot::No,
            (SnapshotMode::Always, _) | (_, None) => Snapshot::Yes,
            (SnapshotMode::WhenNeeded, Some(_)) => Snapshot::IfLost,
            (SnapshotMode::Initial | SnapshotMode::InitialOnly, Some(_)) => Snapshot::No,
        };
        Query::Attach(Attach {
            tables,
            slot: slot.clone(),
            stored: self.stored,
            trusts_slot: *trusts_slot,
            snapshot,
        })
    }

    fn receive(
        &mut self,
        now: Now,
        answer: Answer,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        match answer {
            Answer::Attached { position, now_ms, snapshot } => {
                (self.position, self.attached_at) = (Some(position), Some(now.mono));
                (self.snapshot, self.snapshot_ms) = (snapshot.unwrap_or_default().into(), now_ms);
                self.next_at = (self.settings.snapshot_mode != SnapshotMode::InitialOnly).then_some(now.mono);
            }
            Answer::Changes { position, changes } => {
                let is_behind = changes.len() == self.settings.batch_max;
                self.next_at = Some(now.mono + if is_behind { Span::ZERO } else { self.settings.interval });
                self.position = Some(position);
                for change in &changes {
                    self.hand_over_change(now, change, records);
                }
                if !records.is_empty() {
                    self.restarts = 0;
                }
                self.hand_over_heartbeat(now, position, records);
            }
            _ if self.is_streaming_slot() && self.settings.snapshot_mode == SnapshotMode::WhenNeeded => {
                self.attached_at = None;
            }
            _ => {
                let why = "the connector's position in the log is no longer available on the server; \
                           snapshot.mode=when_needed would take a new snapshot";
                return Err(ConnectError::of_class(EXCEPTION, why));
            }
        }
        Ok(())
    }

    fn is_streaming_slot(&self) -> bool {
        self.settings.engine == Engine::Postgres && self.attached_at.is_some() && self.next_at.is_some()
    }

    fn retry(&mut self, now: Now, why: &str) -> Result<(), ConnectError> {
        let wait = self.settings.retry_wait;
        self.next_at = Some(now.mono + wait);

        match (self.settings.engine, self.attached_at) {
            // `errors.max.retries` does not count a start that fails.
            (Engine::Postgres, None) => {}
            // The task starts again from its stored offset, and so repeats the changes since then.
            (Engine::Postgres, Some(_)) => {
                if self.restarts == self.settings.retries_max {
                    return Err(ConnectError::of_class(EXCEPTION, format!("no retries are left: {why}")));
                }
                self.restarts += 1;
                self.attached_at = None;
            }
            (Engine::MySql, None) => {
                return Err(ConnectError::of_class(EXCEPTION, format!("the task could not start: {why}")));
            }
            // The binlog client's keep-alive thread connects again at its next turn, and goes on where it was.
            (Engine::MySql, Some(since)) => {
                self.next_at = Some(since + Span((now.mono.since(since).0 + 1).next_multiple_of(wait.0)));
            }
        }
        Ok(())
    }

    fn table(&self, index: usize) -> &CapturedTable {
        let table = self.settings.tables.iter().find(|table| table.index == index);
        table.expect("the database sends only the tables that were asked for")
    }

    fn hand_over_change(&self, now: Now, change: &Change, records: &mut Vec<SourceRecord>) {
        let offset = self.settings.offset(change.row.position, change.transaction, change.commit_ms, false);
        for record in self.table(change.table).changed(change, now.wall_ms) {
            records.push(SourceRecord::new(self.settings.partition.clone(), offset.clone(), record));
        }
    }

    fn hand_over_heartbeat(&mut self, now: Now, position: u64, records: &mut Vec<SourceRecord>) {
        let LogSettings { heartbeat_interval, heartbeat_topic, prefix, partition, .. } = &self.settings;
        if *heartbeat_interval == Span::ZERO || now.mono < self.heartbeat_at {
            return;
        }

        self.heartbeat_at = now.mono + *heartbeat_interval;
        let offset = self.settings.offset(position, 0, now.wall_ms, false);
        records.push(SourceRecord::new(
            partition.clone(),
            offset,
            heartbeat(heartbeat_topic, prefix, now.wall_ms),
        ));
    }

    fn hand_over_snapshot(&mut self, now: Now, records: &mut Vec<SourceRecord>) {
        let (position, at_ms) = (self.position.unwrap_or_default(), self.snapshot_ms);
        while records.len() < self.settings.batch_max
            && let Some((table, row)) = self.snapshot.pop_front()
        {
            let is_last = self.snapshot.is_empty();
            let moment =
                Moment { position, transaction: 0, at_ms, snapshot: if is_last { "last" } else { "true" } };
            let record = self.table(table).read(row, moment, now.wall_ms);

            let offset = self.settings.offset(position, 0, at_ms, !is_last);
            records.push(SourceRecord::new(self.settings.partition.clone(), offset, record));
        }
    }
}

impl Machine for LogTask {
    fn owns(&self, conn: ConnId) -> bool {
        self.link.owns(conn) || self.shutdown.owns(conn)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        match conn_of(&input) {
            Some(conn) if self.shutdown.owns(conn) => self.shutdown.handle(now, input, io),
            _ => self.link.handle(now, input, io),
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.link.poll_timeout()
    }

    fn stop(&mut self, _: Now, io: &mut Io<'_>) {
        self.link.close(io);
        self.shutdown.close(io);
    }
}

impl SourceTask for LogTask {
    fn take(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        // In 3.6.0, `MySqlErrorHandler` finds no error retriable, whatever `errors.max.retries` says.
        if let Some(Ok(_)) = self.shutdown.outcome() {
            return Err(ConnectError::of_class(
                EXCEPTION,
                "the database shut down and ended the stream of its log",
            ));
        }

        match self.link.outcome() {
            Some(Ok(answer)) => {
                self.receive(now, answer, records)?;
                if self.settings.engine == Engine::MySql && self.next_at.is_some() && self.shutdown.is_idle()
                {
                    self.shutdown.send(now, Query::AwaitShutdown, io);
                }
            }
            Some(Err(LinkError::Unreachable(why) | LinkError::Broken(why))) => {
                self.shutdown.close(io);
                self.retry(now, &why)?;
            }
            // A stream also breaks between two of our queries.
            None if self.is_streaming_slot() && self.link.is_closed() => {
                self.retry(now, "the connection to the database was lost")?;
            }
            None => {}
        }

        if !self.snapshot.is_empty() {
            self.hand_over_snapshot(now, records);
        } else if self.next_take().is_some_and(|at| at <= now.mono) {
            self.link.send(now, self.query(), io);
        }
        Ok(())
    }

    fn next_take(&self) -> Option<Time> {
        self.next_at.filter(|_| self.link.is_idle())
    }

    fn commit(&mut self, _: Now, committed: &SourceOffsets, _: &mut Io<'_>) {
        let Some(offset) = committed.get(&self.settings.partition) else { return };
        self.stored = self.settings.position_at(offset);
        self.confirmed = self.confirmed.max(self.stored);
    }

    fn finish(&mut self, now: Now, io: &mut Io<'_>) -> bool {
        if !self.settings.drops_slot {
            return true;
        }

        // Nothing is retried now, so the outcomes do not matter.
        self.link.outcome();
        if self.link.is_idle()
            && let Some(slot) = self.settings.slot.take()
        {
            self.link.send(now, Query::DropSlot(slot), io);
        }
        self.link.is_idle()
    }
}
