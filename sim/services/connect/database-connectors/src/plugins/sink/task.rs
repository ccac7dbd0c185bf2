//! A task of a JDBC sink. It writes each batch in one transaction.

use std::collections::VecDeque;
use std::task::Poll;

use trial_connect_api::{ConnectError, Context, Errant, Machine, PutResult, SinkRecord, SinkTask};
use trial_node::{ConnId, Input, Io, Now, Time};

use super::{Dialect, SinkSettings};
use crate::plugins::Vendor;
use crate::plugins::link::{Link, LinkError};
use crate::protocol::{Answer, Batch, Origin, Query, Refusal, Statement};
use crate::table::Catalog;

#[derive(Clone)]
pub(crate) struct WriteTask {
    settings: SinkSettings,
    link: Link,
    may_report: bool,
    /// Debezium's sink connects when it starts, and the others for their first batch.
    is_starting: bool,
    /// The failed attempts since the last batch that ended.
    retries: u32,
    /// The statements that are not committed yet, each with the index of its record.
    statements: VecDeque<(usize, Statement)>,
    /// Set while it writes the records of a failed batch one by one, to find those at fault.
    errants: Option<Vec<Errant>>,
    is_committing: bool,
    result: Option<PutResult>,
}

impl WriteTask {
    pub fn new(settings: SinkSettings, catalog: &Catalog, context: &Context) -> WriteTask {
        WriteTask {
            link: Link::new(&catalog.databases[settings.database], context, settings.attempts),
            may_report: context.reports_errant_records && settings.vendor == Vendor::Confluent,
            is_starting: settings.vendor == Vendor::Debezium,
            retries: 0,
            statements: VecDeque::new(),
            errants: None,
            is_committing: false,
            result: None,
            settings,
        }
    }

    /// Returns the number of statements in the next transaction.
    fn transaction_size(&self) -> usize {
        if self.errants.is_some() { 1 } else { self.statements.len() }
    }

    fn write(&mut self, now: Now, io: &mut Io<'_>) {
        if self.statements.is_empty() {
            self.retries = 0;
            self.result = Some(Ok(self.errants.take().unwrap_or_default()));
            return;
        }

        let statements =
            self.statements.iter().take(self.transaction_size()).map(|(_, it)| it.clone()).collect();
        self.is_committing = false;
        self.link.send(
            now,
            Query::Write(Batch { statements, creates_tables: self.settings.creates_tables }),
            io,
        );
    }

    fn receive(&mut self, now: Now, outcome: Result<Answer, LinkError>, io: &mut Io<'_>) {
        let is_jdbc = self.settings.dialect == Dialect::Jdbc;
        let (why, is_retriable) = match outcome {
            Ok(Answer::Refused(Refusal::Sql(why))) => (why, is_jdbc),
            Ok(Answer::Refused(Refusal::Table(why))) => (why, false),
            // `max.retries` covers only statements. Connecting has `connection.attempts`.
            Err(LinkError::Unreachable(why)) if is_jdbc => {
                self.result = Some(Err(ConnectError::fatal(why)));
                return;
            }
            Err(LinkError::Unreachable(why) | LinkError::Broken(why)) => (why, self.settings.reconnects),
            Ok(Answer::Busy) => return self.link.send(now, Query::Commit, io),
            Ok(_) if self.is_committing => {
                self.statements.drain(..self.transaction_size());
                return self.write(now, io);
            }
            Ok(_) => {
                self.is_committing = true;
                return self.link.send(now, Query::Commit, io);
            }
        };
        self.fail(now, why, is_retriable, io);
    }

    fn fail(&mut self, now: Now, why: String, is_retriable: bool, io: &mut Io<'_>) {
        if let Some(errants) = &mut self.errants {
            let error = ConnectError::of_class("java.sql.SQLException", why);
            errants.extend(self.statements.pop_front().map(|(index, _)| Errant { index, error }));
            self.write(now, io);
        } else if is_retriable && self.retries < self.settings.retries_max {
            self.retries += 1;
            self.result = Some(Err(ConnectError::retriable(why, self.settings.retry_backoff)));
        } else if self.may_report {
            self.errants = Some(Vec::new());
            self.write(now, io);
        } else {
            self.result = Some(Err(ConnectError::fatal(why)));
        }
    }
}

impl Machine for WriteTask {
    fn owns(&self, conn: ConnId) -> bool {
        self.link.owns(conn)
    }

    fn handle(&mut self, now: Now, input: Input, io: &mut Io<'_>) {
        self.link.handle(now, input, io);
        if !self.is_starting
            && let Some(outcome) = self.link.outcome()
        {
            self.receive(now, outcome, io);
        }
    }

    fn poll_timeout(&self) -> Option<Time> {
        self.link.poll_timeout()
    }

    fn stop(&mut self, _: Now, io: &mut Io<'_>) {
        self.link.close(io);
    }
}

impl SinkTask for WriteTask {
    fn start(&mut self, now: Now, io: &mut Io<'_>) -> Poll<Result<(), ConnectError>> {
        match self.link.outcome() {
            Some(Err(LinkError::Unreachable(why) | LinkError::Broken(why))) => {
                return Poll::Ready(Err(ConnectError::fatal(why)));
            }
            Some(Ok(_)) => self.is_starting = false,
            None if self.is_starting && self.link.is_idle() => self.link.send(now, Query::Ping, io),
            None => {}
        }
        if self.is_starting { Poll::Pending } else { Poll::Ready(Ok(())) }
    }

    fn put(&mut self, now: Now, records: &[SinkRecord], io: &mut Io<'_>) {
        self.statements.clear();
        self.errants = None;

        for (index, SinkRecord { origin, offset, record }) in records.iter().enumerate() {
            let origin = Origin {
                topic: origin.topic.as_str().to_owned(),
                partition: origin.partition,
                offset: offset.0,
            };
            match self.settings.statement(record, origin) {
                Ok(statement) => self.statements.extend(statement.map(|statement| (index, statement))),
                Err(error) => {
                    self.result = Some(Err(error));
                    return;
                }
            }
        }
        self.write(now, io);
    }

    fn put_result(&mut self) -> Poll<PutResult> {
        self.result.take().map_or(Poll::Pending, Poll::Ready)
    }
}
