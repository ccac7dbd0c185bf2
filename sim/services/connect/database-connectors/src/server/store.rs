//! The committed state of a database. It changes only by [`Store::apply`].

use serde::{Deserialize, Serialize};
use trial_node::Time;
use trial_sorted::{SortedMap, SortedSet};

use super::targets::Targets;
use crate::protocol::{Batch, Change, ChangeKind, Session};
use crate::row::Row;
use crate::table::Catalog;

/// A record of the write-ahead log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Entry {
    /// The first entry. A steady clock shows `origin_ms` at the start of the run.
    Created {
        origin_ms: i64,
    },
    Changed(Transaction),
    Written {
        session: Session,
        at: Time,
        batch: Batch,
    },
    /// Creates, moves or drops a replication slot.
    Slot {
        name: String,
        position: Option<u64>,
    },
}

/// A transaction of the load. It does the same to each of its rows.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Transaction {
    pub table: usize,
    pub kind: ChangeKind,
    pub ids: Vec<i64>,
    pub timestamp_ms: i64,
    pub times: Times,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Times {
    pub began: Time,
    pub committed: Time,
    /// The table's clock at the commit.
    pub commit_ms: i64,
}

#[derive(Clone, Debug)]
pub(crate) struct Store {
    /// The number of entries that were applied.
    pub entries: u64,
    pub origin_ms: Option<i64>,
    /// By the index in the catalog. Those of sinks and of other databases stay empty.
    pub tables: Vec<Rows>,
    /// The change at position N has the index N - 1.
    pub changes: Vec<Change>,
    pub transactions: Vec<Times>,
    pub slots: SortedMap<String, u64>,
    pub targets: Targets,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Rows {
    pub by_id: SortedMap<i64, Row>,
    /// The timestamp and id of each row.
    pub by_time: SortedSet<(i64, i64)>,
    pub highest_id: i64,
}

impl Store {
    pub fn new(catalog: &Catalog, database: usize) -> Store {
        Store {
            entries: 0,
            origin_ms: None,
            tables: vec![Rows::default(); catalog.tables.len()],
            changes: Vec::new(),
            transactions: Vec::new(),
            slots: SortedMap::new(),
            targets: Targets::new(catalog, database),
        }
    }

    /// Returns the position of the last change.
    pub fn position(&self) -> u64 {
        self.changes.len() as u64
    }

    pub fn change_at(&self, position: u64) -> Option<&Change> {
        self.changes.get(position.checked_sub(1)? as usize)
    }

    pub fn changes_after(&self, position: u64) -> &[Change] {
        self.changes.get(position as usize..).unwrap_or_default()
    }

    pub fn times(&self, change: &Change) -> Times {
        self.transactions[change.transaction]
    }

    pub fn apply(&mut self, entry: &Entry) {
        self.entries += 1;
        match entry {
            Entry::Created { origin_ms } => self.origin_ms = Some(*origin_ms),
            Entry::Changed(transaction) => self.change(transaction),
            Entry::Written { session, at, batch } => self.targets.apply(&session.connector, *at, batch),
            Entry::Slot { name, position: Some(position) } => {
                self.slots.insert(name.clone(), *position);
            }
            Entry::Slot { name, position: None } => {
                self.slots.remove(name);
            }
        }
    }

    fn change(&mut self, &Transaction { table, kind, ref ids, timestamp_ms, times }: &Transaction) {
        let transaction = self.transactions.len();
        self.transactions.push(times);

        let rows = &mut self.tables[table];
        for &id in ids {
            let row = Row { id, timestamp_ms, position: self.changes.len() as u64 + 1 };
            let before = rows.by_id.remove(&id);
            if let Some(before) = before {
                rows.by_time.remove(&(before.timestamp_ms, id));
            }
            if kind != ChangeKind::Delete {
                rows.by_id.insert(id, row);
                rows.by_time.insert((timestamp_ms, id));
            }
            rows.highest_id = rows.highest_id.max(id);
            self.changes.push(Change { table, kind, row, before, transaction, commit_ms: times.commit_ms });
        }
    }
}
