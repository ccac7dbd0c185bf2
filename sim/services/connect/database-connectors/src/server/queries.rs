//! Answers the queries of connectors.

use std::ops::Bound::{Excluded, Unbounded};

use trial_node::{ConnId, Disk, DiskError, Now};

use super::load::clock_ms;
use super::{Attachment, Entry, Event, Server};
use crate::protocol::{Answer, Attach, Cursor, Order, Query, Refusal, Request, Session, Snapshot};

impl Server {
    pub(super) fn answer(
        &mut self,
        now: Now,
        conn: ConnId,
        Request { session, query, has_timed_out }: Request,
        disk: &mut dyn Disk,
    ) -> Result<Answer, DiskError> {
        if has_timed_out {
            self.events.push(Event::TimedOut { connector: session.connector.clone() });
        }

        match query {
            Query::Ping | Query::AwaitShutdown => Ok(Answer::Done),
            Query::Select { table, order, after } => {
                Ok(self.select(now, session.connector, table, order, after))
            }
            Query::Attach(attach) => self.attach(now, conn, session.connector, &attach, disk),
            Query::Follow { tables, after, limit, confirmed } => {
                if let Some((name, position)) = confirmed
                    && self.store.slots.get(&name).is_some_and(|old| *old < position)
                {
                    self.log(Entry::Slot { name, position: Some(position) }, disk)?;
                }
                self.events.push(Event::Followed { connector: session.connector, after, conn });
                Ok(self.follow(now, &tables, after, limit))
            }
            Query::DropSlot(name) => {
                self.log(Entry::Slot { name, position: None }, disk).map(|()| Answer::Done)
            }
            Query::Write(batch) => {
                self.slow_writes.begin(now.mono, &session, &batch, &self.config);
                self.staged.insert(session, (conn, batch));
                Ok(Answer::Done)
            }
            Query::Commit => self.commit(now, conn, session, disk),
        }
    }

    fn select(
        &mut self,
        now: Now,
        connector: String,
        table: usize,
        order: Order,
        after: Option<Cursor>,
    ) -> Answer {
        let now_ms = clock_ms(&self.config.catalog.tables[table], &self.store, now);
        let after = after.unwrap_or(Cursor { timestamp_ms: now_ms, id: -1 });

        let all = &self.store.tables[table];
        let rows: Vec<_> = match order {
            Order::Id => all.by_id.range((Excluded(after.id), Unbounded)).map(|(_, row)| *row).collect(),
            Order::Timestamp { delay_ms } => {
                let later = all.by_time.range((Excluded((after.timestamp_ms, after.id)), Unbounded));
                let old_enough = later.take_while(|(timestamp_ms, _)| *timestamp_ms < now_ms - delay_ms);
                old_enough.map(|(_, id)| all.by_id[id]).collect()
            }
        };
        self.events.push(Event::Selected { connector, table, after, last: rows.last().copied() });
        Answer::Rows { after, rows }
    }

    fn attach(
        &mut self,
        now: Now,
        conn: ConnId,
        connector: String,
        attach: &Attach,
        disk: &mut dyn Disk,
    ) -> Result<Answer, DiskError> {
        let end = self.store.position();
        let slot = attach.slot.as_ref().map(|name| self.store.slots.get(name).copied());
        let has_lost_slot = attach.stored.is_some() && slot == Some(None);
        let resume_at = match slot {
            Some(None) => end,
            _ => attach.stored.max(slot.flatten()).unwrap_or(end),
        };

        let is_lost = (has_lost_slot && !attach.trusts_slot) || self.is_lost(now, &attach.tables, resume_at);
        let takes_snapshot = match attach.snapshot {
            Snapshot::No if is_lost => return Ok(Answer::Refused(Refusal::PositionLost)),
            Snapshot::No => false,
            Snapshot::Yes => true,
            Snapshot::IfLost => is_lost,
        };
        if let (Some(name), Some(None)) = (&attach.slot, slot) {
            self.log(Entry::Slot { name: name.clone(), position: Some(end) }, disk)?;
        }

        let rows_of = |&table: &usize| self.store.tables[table].by_id.values().map(move |row| (table, *row));
        let snapshot = takes_snapshot.then(|| Vec::from_iter(attach.tables.iter().flat_map(rows_of)));
        let position = if takes_snapshot { end } else { resume_at };

        let attachment = Attachment {
            at: now.mono,
            conn,
            position,
            snapshot: snapshot.as_ref().map(Vec::len),
            stored: attach.stored,
            has_lost_slot,
        };
        self.events.push(Event::Attached { connector, attachment });
        Ok(Answer::Attached { position, now_ms: now.wall_ms, snapshot })
    }

    fn follow(&self, now: Now, tables: &[usize], after: u64, limit: usize) -> Answer {
        if self.is_lost(now, tables, after) {
            return Answer::Refused(Refusal::PositionLost);
        }

        let wanted = self.store.changes_after(after).iter().filter(|change| tables.contains(&change.table));
        let changes = Vec::from_iter(wanted.take(limit).copied());
        let last = changes.last().filter(|_| changes.len() == limit);
        Answer::Changes { position: last.map_or(self.store.position(), |last| last.row.position), changes }
    }

    /// Returns true if the log lacks the position or the next change. All tables share the log, so the changes of a
    /// busy table push out the position of a quiet one.
    fn is_lost(&self, now: Now, tables: &[usize], position: u64) -> bool {
        let retention = tables.iter().filter_map(|table| self.config.catalog.log_retention(*table)).min();
        let next = self.store.changes_after(position).first();
        let expiry =
            next.zip(retention).map(|(next, retention)| self.store.times(next).committed + retention);
        position > self.store.position() || expiry.is_some_and(|at| at < now.mono)
    }

    fn commit(
        &mut self,
        now: Now,
        conn: ConnId,
        session: Session,
        disk: &mut dyn Disk,
    ) -> Result<Answer, DiskError> {
        let is_own = self.staged.get(&session).is_some_and(|(owner, _)| *owner == conn);
        let Some((_, batch)) = is_own.then(|| self.staged.remove(&session)).flatten() else {
            return Ok(Answer::Refused(Refusal::Sql("another session has ended the transaction".to_owned())));
        };

        match self.store.targets.check(&batch) {
            Ok(()) => self.log(Entry::Written { session, at: now.mono, batch }, disk).map(|()| Answer::Done),
            Err(refusal) => Ok(Answer::Refused(refusal)),
        }
    }
}
