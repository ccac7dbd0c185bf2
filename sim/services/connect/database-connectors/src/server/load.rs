//! The transactions that change a database's tables at their rates.

use trial_node::{Now, Rng, Span, Time};
use trial_sorted::{SortedMap, SortedSet};

use super::ServerConfig;
use super::store::{Store, Times, Transaction};
use crate::protocol::ChangeKind;
use crate::table::Table;

/// The load ends when a database has this many changes, since all of them stay in memory.
pub(crate) const CHANGES_MAX: u64 = 1_000_000;

/// It is lost with the process, which rolls the open transactions back.
#[derive(Clone, Debug)]
pub(super) struct Load {
    clients: Vec<Client>,
    /// By the time of their commit, and a number that tells them apart.
    open: SortedMap<(Time, u64), Transaction>,
    begun: u64,
    /// The table and id of each row that an open transaction changes.
    locked: SortedSet<(usize, i64)>,
    /// The last id that each table's sequence has given.
    sequences: Vec<i64>,
    ends_at: Time,
}

/// Begins transactions of one kind on one table.
#[derive(Clone, Debug)]
struct Client {
    table: usize,
    kind: ChangeKind,
    period: Span,
    next_at: Time,
}

/// Reads the clock that a table's timestamps come from.
pub(super) fn clock_ms(table: &Table, store: &Store, now: Now) -> i64 {
    let origin_ms = store.origin_ms.filter(|_| table.steady_clock);
    origin_ms.map_or(now.wall_ms, |origin_ms| origin_ms + Span(now.mono.0).as_millis() as i64)
}

/// Makes a transaction that begins now, and commits at once unless its times are changed.
pub(super) fn transaction(
    (index, table): (usize, &Table),
    kind: ChangeKind,
    ids: Vec<i64>,
    store: &Store,
    now: Now,
) -> Transaction {
    let commit_ms = clock_ms(table, store, now);
    let timestamp_ms = commit_ms - commit_ms.rem_euclid(table.resolution_ms());
    Transaction {
        table: index,
        kind,
        ids,
        timestamp_ms,
        times: Times { began: now.mono, committed: now.mono, commit_ms },
    }
}

impl Load {
    pub fn new(config: &ServerConfig, now: Now) -> Load {
        let mut clients = Vec::new();
        for (index, table) in config.catalog.tables_of(config.database) {
            for (kind, rate) in ChangeKind::ALL.into_iter().zip(table.rates()) {
                let Some(rate) = rate else { continue };
                let period = Span(rate.per.times(table.transaction_size().into()).0 / rate.records);
                clients.push(Client { table: index, kind, period, next_at: config.load.start.max(now.mono) });
            }
        }

        Load {
            clients,
            open: SortedMap::new(),
            begun: 0,
            locked: SortedSet::new(),
            sequences: vec![0; config.catalog.tables.len()],
            ends_at: config.load.end,
        }
    }

    /// Returns when a transaction next begins or commits, or `None` once the load is over.
    pub fn next_at(&self) -> Option<Time> {
        let begins = self.clients.iter().map(|client| client.next_at).filter(|at| *at < self.ends_at);
        begins.chain(self.open.keys().next().map(|(at, _)| *at)).min()
    }

    /// Begins the transactions that are due. Clients that were held up do not catch up.
    pub fn begin(&mut self, now: Now, tables: &[Table], store: &Store, rng: &mut Rng) {
        if store.position() >= CHANGES_MAX || now.mono >= self.ends_at {
            self.clients.clear();
        }

        for index in 0..self.clients.len() {
            let Client { table, kind, period, next_at } = self.clients[index];
            if next_at > now.mono {
                continue;
            }
            self.clients[index].next_at =
                if next_at + period > now.mono { next_at } else { now.mono } + period;

            let definition = &tables[table];
            let ids = (0..definition.transaction_size()).map_while(|_| self.lock(table, kind, store, rng));
            let ids = Vec::from_iter(ids);
            if ids.is_empty() {
                continue;
            }

            let lateness = definition.lateness();
            let is_late =
                lateness > Span::ZERO && rng.chance(definition.late_percent.unwrap_or(10).into(), 100);
            let commit_at = now.mono + if is_late { Span(rng.between(1, lateness.0)) } else { Span::ZERO };
            self.begun += 1;
            self.open
                .insert((commit_at, self.begun), transaction((table, definition), kind, ids, store, now));
        }
    }

    /// Takes a transaction whose commit is due.
    pub fn commit(&mut self, now: Now, tables: &[Table], store: &Store) -> Option<Transaction> {
        let mut transaction = self.open.first_entry().filter(|first| first.key().0 <= now.mono)?.remove();
        for id in &transaction.ids {
            self.locked.remove(&(transaction.table, *id));
        }

        transaction.times.committed = now.mono;
        transaction.times.commit_ms = clock_ms(&tables[transaction.table], store, now);
        Some(transaction)
    }

    /// Picks a new id for an insert, or else locks a random row.
    fn lock(&mut self, table: usize, kind: ChangeKind, store: &Store, rng: &mut Rng) -> Option<i64> {
        let rows = &store.tables[table];
        if kind == ChangeKind::Insert {
            self.sequences[table] = self.sequences[table].max(rows.highest_id) + 1;
            return Some(self.sequences[table]);
        }

        let from = rng.between(0, rows.highest_id as u64) as i64;
        let ids = rows.by_id.range(from..).chain(rows.by_id.range(..from)).map(|(id, _)| *id);
        // A table whose rows are nearly all locked is not searched to its end.
        let id = ids.take(1_000).find(|id| !self.locked.contains(&(table, *id)))?;
        self.locked.insert((table, id));
        Some(id)
    }
}
