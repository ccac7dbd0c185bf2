//! The one task of a Debezium source. It attaches to the log, hands over a snapshot if it needs one, and follows.

use std::collections::VecDeque;

use trial_connector::{ConnectError, Context, Machine, SourceOffsets, SourceRecord, SourceTask};
use trial_node::{ConnId, Input, Io, Now, Span, Time};

use super::events::{CapturedTable, Moment};
use super::{LogSettings, SnapshotMode};
use crate::plugins::link::{Attempts, Link, LinkError};
use crate::protocol::{Answer, Attach, Change, Query, Snapshot};
use crate::row::Row;
use crate::table::Catalog;

const EXCEPTION: &str = "io.debezium.DebeziumException";

#[derive(Clone)]
pub(crate) struct LogTask {
    settings: LogSettings,
    link: Link,
    /// The position of its offset, or later that of the last change it has received.
    position: Option<u64>,
    is_attached: bool,
    /// The rest of the snapshot, and the database's clock when it was taken.
    snapshot: VecDeque<(usize, Row)>,
    snapshot_ms: i64,
    /// The position of the last committed offset, which the slot gets with the next query.
    confirmed: Option<u64>,
    /// `None` once it has nothing more to do.
    next_at: Option<Time>,
    failures: i64,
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
        LogTask {
            link: Link::new(&catalog.databases[settings.database], context, Attempts::ONE),
            position,
            is_attached: false,
            snapshot: VecDeque::new(),
            snapshot_ms: 0,
            confirmed: None,
            next_at: (!is_done).then_some(Time::ZERO),
            failures: 0,
            settings,
        }
    }

    fn query(&self) -> Query {
        let LogSettings { slot, trusts_slot, batch_max, snapshot_mode, .. } = &self.settings;
        let tables = self.settings.tables.iter().map(|table| table.index).collect();
        if let (true, Some(after)) = (self.is_attached, self.position) {
            return Query::Follow {
                tables,
                after,
                limit: *batch_max,
                confirmed: slot.clone().zip(self.confirmed),
            };
        }

        let snapshot = match (snapshot_mode, self.position) {
            (SnapshotMode::NoData, _) => Snapshot::No,
            (SnapshotMode::Always, _) | (_, None) => Snapshot::Yes,
            (SnapshotMode::WhenNeeded, Some(_)) => Snapshot::IfLost,
            (SnapshotMode::Initial | SnapshotMode::InitialOnly, Some(_)) => Snapshot::No,
        };
        Query::Attach(Attach {
            tables,
            slot: slot.clone(),
            stored: self.position,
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
        self.failures = 0;
        match answer {
            Answer::Attached { position, now_ms, snapshot } => {
                (self.position, self.is_attached) = (Some(position), true);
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
            }
            _ if self.is_attached && self.settings.snapshot_mode == SnapshotMode::WhenNeeded => {
                self.is_attached = false;
            }
            _ => {
                let why = "the connector's position in the log is no longer available on the server; \
                           snapshot.mode=when_needed would take a new snapshot";
                return Err(ConnectError::of_class(EXCEPTION, why));
            }
        }
        Ok(())
    }

    fn retry(&mut self, now: Now, error: LinkError) -> Result<(), ConnectError> {
        let (LinkError::Unreachable(why) | LinkError::Broken(why)) = error;
        self.failures += 1;
        self.next_at = Some(now.mono + self.settings.retry_wait);

        let is_over = (0..self.failures).contains(&self.settings.retries_max);
        if is_over {
            Err(ConnectError::of_class(EXCEPTION, format!("no retries are left: {why}")))
        } else {
            Ok(())
        }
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
        self.link.owns(conn)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.link.handle(now, input, io);
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.link.poll_timeout()
    }

    fn stop(&mut self, _: Now, io: &mut Io<'_>) {
        self.link.close(io);
    }
}

impl SourceTask for LogTask {
    fn take(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        match self.link.outcome() {
            Some(Ok(answer)) => self.receive(now, answer, records)?,
            Some(Err(error)) => self.retry(now, error)?,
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
        let position = committed.get(&self.settings.partition).and_then(|it| self.settings.position_at(it));
        self.confirmed = self.confirmed.max(position);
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
