//! The judge's copy of each database, and the queries that it has answered.

use trial_node::Time;
use trial_sorted::{SortedMap, SortedSet};

use crate::protocol::{Cursor, Origin};
use crate::row::Row;
use crate::server::{Attachment, Entry, Event, Server, Store};
use crate::table::Catalog;

#[derive(Clone, Debug)]
pub(super) struct SeenDatabase {
    pub store: Store,
    /// True once a disk fault has made its log differ from what it had committed.
    pub is_damaged: bool,
    /// By connector and table.
    pub polls: SortedMap<(String, usize), Polls>,
    /// By connector.
    pub streams: SortedMap<String, Stream>,
    /// The number of committed statements that each connector has made of each record.
    pub writes: SortedMap<String, SortedMap<Origin, u32>>,
    /// The connectors that have given up on a query.
    pub impatient: SortedSet<String>,
}

#[derive(Clone, Debug)]
pub(super) struct Polls {
    /// The cursor of the first query. Rows before it were not asked for.
    pub start: Cursor,
    /// The time and the last row of each answer that had any.
    pub answers: Vec<(Time, Row)>,
    /// The position of the log at the last query.
    pub position: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Stream {
    pub attachments: Vec<Attachment>,
    /// The position after which it first followed the log.
    pub start: Option<u64>,
    /// True if it followed the log on another connection than the last one that attached.
    pub had_two_readers: bool,
}

impl Stream {
    pub fn snapshots(&self) -> impl Iterator<Item = &Attachment> {
        self.attachments.iter().filter(|attachment| attachment.snapshot.is_some())
    }
}

impl SeenDatabase {
    pub fn new(catalog: &Catalog, database: usize) -> SeenDatabase {
        SeenDatabase {
            store: Store::new(catalog, database),
            is_damaged: false,
            polls: SortedMap::new(),
            streams: SortedMap::new(),
            writes: SortedMap::new(),
            impatient: SortedSet::new(),
        }
    }

    pub fn follow(&mut self, at: Time, server: &Server) {
        let logged = server.events.iter().filter(|event| matches!(event, Event::Logged(_))).count() as u64;
        self.is_damaged |= self.store.entries + logged != server.store.entries;
        if self.is_damaged {
            return;
        }

        for event in &server.events {
            match event {
                Event::Logged(entry) => self.apply(entry),
                Event::Selected { connector, table, after, last } => {
                    let new = Polls { start: *after, answers: Vec::new(), position: 0 };
                    let polls = self.polls.entry((connector.clone(), *table)).or_insert(new);
                    polls.answers.extend(last.map(|last| (at, last)));
                    polls.position = self.store.position();
                }
                Event::Attached { connector, attachment } => {
                    self.streams.entry(connector.clone()).or_default().attachments.push(*attachment);
                }
                Event::Followed { connector, after, conn } => {
                    let stream = self.streams.entry(connector.clone()).or_default();
                    stream.start.get_or_insert(*after);
                    stream.had_two_readers |=
                        stream.attachments.last().is_some_and(|last| last.conn != *conn);
                }
                Event::TimedOut { connector } => {
                    self.impatient.insert(connector.clone());
                }
            }
        }
    }

    fn apply(&mut self, entry: &Entry) {
        self.store.apply(entry);
        if let Entry::Written { session, batch, .. } = entry {
            let writes = self.writes.entry(session.connector.clone()).or_default();
            for statement in &batch.statements {
                *writes.entry(statement.origin.clone()).or_default() += 1;
            }
        }
    }
}
