//! A task of the JDBC source. It queries its tables in turn, and hands each result over in batches.

use std::collections::VecDeque;

use trial_connect_api::{ConnectError, Context, Machine, SourceOffsets, SourceRecord, SourceTask};
use trial_node::{ConnId, Input, Io, Now, Time};

use super::{Mode, PollSettings};
use crate::plugins::link::{Link, LinkError};
use crate::protocol::{Answer, Cursor, Order, Query};
use crate::row::Row;
use crate::table::Catalog;

#[derive(Clone)]
pub(crate) struct PollTask {
    settings: PollSettings,
    link: Link,
    /// One for each of `settings.tables`.
    progress: Vec<Progress>,
    /// The index of the table that was queried last.
    current: usize,
    /// The rest of its result.
    rows: VecDeque<Row>,
    failures: i64,
}

#[derive(Clone, Debug)]
struct Progress {
    cursor: Option<Cursor>,
    next_at: Time,
}

impl PollTask {
    pub fn new(
        settings: PollSettings,
        catalog: &Catalog,
        context: &Context,
        offsets: &SourceOffsets,
    ) -> PollTask {
        let mode = settings.mode;
        let initial = settings.initial_ms.map(|initial_ms| mode.cursor(initial_ms, -1));
        let progress = settings.tables.iter().map(|table| {
            let stored = offsets.get(&table.partition).filter(|_| mode != Mode::Bulk);
            Progress { cursor: stored.map(|offset| mode.cursor_at(offset)).or(initial), next_at: Time::ZERO }
        });

        PollTask {
            link: Link::new(&catalog.databases[settings.database], context, settings.attempts),
            progress: progress.collect(),
            current: 0,
            rows: VecDeque::new(),
            failures: 0,
            settings,
        }
    }

    fn receive(&mut self, now: Now, outcome: Result<Answer, LinkError>) -> Result<(), ConnectError> {
        let progress = &mut self.progress[self.current];
        progress.next_at = now.mono + self.settings.interval;

        let why = match outcome {
            Ok(Answer::Rows { after, rows }) => {
                progress.cursor = Some(after);
                (self.rows, self.failures) = (rows.into(), 0);
                return Ok(());
            }
            Ok(_) => "the database refused the query".to_owned(),
            Err(LinkError::Broken(why)) => why,
            Err(LinkError::Unreachable(why)) => return Err(ConnectError::fatal(why)),
        };

        self.failures += 1;
        let is_over = (1..=self.failures).contains(&self.settings.query_attempts);
        if is_over { Err(ConnectError::fatal(format!("no query retries are left: {why}"))) } else { Ok(()) }
    }

    fn hand_over(&mut self, now: Now, records: &mut Vec<SourceRecord>) {
        let PollSettings { mode, holds_offsets_back, batch_max, interval, .. } = self.settings;
        let table = &self.settings.tables[self.current];
        let progress = &mut self.progress[self.current];

        while records.len() < batch_max
            && let Some(row) = self.rows.pop_front()
        {
            let own = mode.cursor_of(row);
            let is_shared = self.rows.front().is_some_and(|next| mode.cursor_of(*next) == own);
            if mode != Mode::Bulk && !(holds_offsets_back && is_shared) {
                progress.cursor = Some(own);
            }
            let offset = mode.offset(progress.cursor.unwrap_or(own));
            records.push(SourceRecord::new(table.partition.clone(), offset, table.record(row)));
        }
        progress.next_at = now.mono + interval;
    }

    fn query(&mut self, now: Now, io: &mut Io<'_>) {
        let first = self.progress.iter().enumerate().min_by_key(|(_, progress)| progress.next_at);
        let Some((index, progress)) = first.filter(|(_, progress)| progress.next_at <= now.mono) else {
            return;
        };

        let order = match self.settings.mode.has_timestamps() {
            true => Order::Timestamp { delay_ms: self.settings.delay.as_millis() as i64 },
            false => Order::Id,
        };
        let query = Query::Select { table: self.settings.tables[index].index, order, after: progress.cursor };
        self.current = index;
        self.link.send(now, query, io);
    }
}

impl Machine for PollTask {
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

impl SourceTask for PollTask {
    fn take(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        if let Some(outcome) = self.link.outcome() {
            self.receive(now, outcome)?;
        }

        if !self.rows.is_empty() {
            self.hand_over(now, records);
        } else if self.link.is_idle() {
            self.query(now, io);
        }
        Ok(())
    }

    fn next_take(&self) -> Option<Time> {
        self.progress.iter().map(|progress| progress.next_at).min().filter(|_| self.link.is_idle())
    }
}
