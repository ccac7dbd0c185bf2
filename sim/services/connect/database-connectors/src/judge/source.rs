//! Compares a table with its topic.

use trial_connect_api::SourceOffset;
use trial_node::Time;
use trial_sorted::{SortedMap, SortedSet};

use super::logs::{Logs, Noted};
use super::record::SourceFigures;
use super::seen::{Polls, SeenDatabase, Stream};
use crate::plugins::debezium::{LogSettings, SnapshotMode};
use crate::plugins::polling::Mode;
use crate::protocol::{Change, ChangeKind, Origin};
use crate::server::Store;
use crate::service::pipeline::{Reader, Route};

/// The judge's knowledge of one route.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
    pub route: &'a Route,
    pub database: &'a SeenDatabase,
    pub logs: &'a Logs,
}

/// The changes of a table that its topic has.
#[derive(Debug, Default)]
pub(super) struct Delivered {
    /// The copies of each change, by its position, with the time at which each was seen.
    pub copies: SortedMap<u64, Vec<(Time, Origin)>>,
    /// The rows of which it has any version.
    pub ids: SortedSet<i64>,
    /// The row that each hash of a key stands for.
    keys: SortedMap<u64, i64>,
    tombstoned: SortedSet<i64>,
}

/// The verdict on one route.
#[derive(Debug)]
pub(super) struct Comparison {
    pub figures: SourceFigures,
    /// The changes that the topic lacks although the connector has moved past them.
    pub missed: Vec<Change>,
    /// The changes that it has more than once without an excuse.
    pub repeated: Vec<Change>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Duty {
    Due,
    /// It decides a row's last state, but the connector's settings leave it out.
    Unseen,
    /// A later change takes its place.
    None,
}

impl Delivered {
    /// Finds the row that a record is about.
    pub fn id_of(&self, record: &Noted, table: usize, store: &Store) -> Option<i64> {
        match record.revision {
            Some(revision) if revision.table == table => Some(store.change_at(revision.position)?.row.id),
            Some(_) => None,
            None => self.keys.get(&record.key?).copied(),
        }
    }

    pub fn has(&self, change: &Change) -> bool {
        let is_tombstoned = change.kind == ChangeKind::Delete && self.tombstoned.contains(&change.row.id);
        is_tombstoned || self.copies.contains_key(&change.row.position)
    }
}

impl<'a> Source<'a> {
    pub fn polls(self) -> Option<&'a Polls> {
        self.database.polls.get(&(self.route.connector.clone(), self.route.table))
    }

    pub fn stream(self) -> Option<&'a Stream> {
        self.database.streams.get(&self.route.connector)
    }

    fn changes(self) -> impl DoubleEndedIterator<Item = &'a Change> {
        self.database.store.changes.iter().filter(move |change| change.table == self.route.table)
    }

    fn stored_offset(self) -> Option<&'a SourceOffset> {
        self.logs.connect.offset(&self.route.connector, &self.route.partition)
    }

    pub fn delivered(self, topic: &str) -> Delivered {
        let mut delivered = Delivered::default();
        for (partition, record) in self.logs.records(topic) {
            let Some(revision) = record.revision.filter(|revision| revision.table == self.route.table) else {
                continue;
            };
            let Some(change) = self.database.store.change_at(revision.position) else { continue };

            let origin = Origin { topic: topic.to_owned(), partition, offset: record.offset };
            delivered.copies.entry(revision.position).or_default().push((record.at, origin));
            delivered.ids.insert(change.row.id);
            delivered.keys.extend(record.key.map(|key| (key, change.row.id)));
        }

        let tombstones = self.logs.records(topic).filter(|(_, record)| record.is_tombstone);
        let ids = tombstones.filter_map(|(_, record)| delivered.keys.get(&record.key?).copied());
        delivered.tombstoned = ids.collect();
        delivered
    }

    /// Returns true once no restart of the connector would read anything again or anew.
    pub fn is_finished(self) -> bool {
        let rows = &self.database.store.tables[self.route.table];
        let settings = match &self.route.reader {
            _ if !self.route.passes(ChangeKind::Insert) => return true,
            Reader::Log(settings) => return self.has_finished_log(settings),
            Reader::Polling(settings) => settings,
        };
        let Some(polls) = self.polls() else { return false };

        let mode = settings.mode;
        if mode == Mode::Bulk {
            let has_all = |topic: &String| {
                let delivered = self.delivered(topic);
                rows.by_id.values().all(|row| delivered.copies.contains_key(&row.position))
            };
            return polls.position == self.database.store.position() && self.route.topic.iter().all(has_all);
        }

        let last = match mode.has_timestamps() {
            true => rows.by_time.last().map(|(timestamp_ms, id)| mode.cursor(*timestamp_ms, *id)),
            false => rows.by_id.values().next_back().map(|row| mode.cursor_of(*row)),
        };
        last <= self.stored_offset().map(|offset| mode.cursor_at(offset)).max(Some(polls.start))
    }

    fn has_finished_log(self, settings: &LogSettings) -> bool {
        let Some(attachment) = self.stream().and_then(|stream| stream.attachments.last()) else {
            return false;
        };
        let stored = self.stored_offset().and_then(|offset| settings.position_at(offset));
        if attachment.snapshot > Some(0) && stored < Some(attachment.position) {
            return false;
        }

        let last =
            self.changes().rfind(|change| self.route.passes(change.kind)).map(|change| change.row.position);
        settings.snapshot_mode == SnapshotMode::InitialOnly || last <= stored.max(Some(attachment.position))
    }

    pub fn compare(self, topic: &str, table: &str, delivered: &Delivered) -> Comparison {
        let figures = SourceFigures {
            connector: self.route.connector.clone(),
            table: table.to_owned(),
            topic: topic.to_owned(),
            ..SourceFigures::default()
        };
        let mut comparison = Comparison { figures, missed: Vec::new(), repeated: Vec::new() };
        let (duty_of, is_passed) = (self.duties(delivered), self.passed());
        let may_repeat = self.repeats_up_to();

        for change in self.changes() {
            let copies = delivered.copies.get(&change.row.position).map_or(0, Vec::len) as u64;
            comparison.figures.duplicates += copies.saturating_sub(1);
            if copies > 1 && change.row.position > may_repeat {
                comparison.repeated.push(*change);
            }

            match duty_of(change) {
                _ if delivered.has(change) => comparison.figures.delivered += 1,
                Duty::Due if is_passed(change) => comparison.missed.push(*change),
                Duty::Due => comparison.figures.waiting += 1,
                Duty::Unseen => comparison.figures.unseen += 1,
                Duty::None => {}
            }
        }
        comparison.figures.missed = comparison.missed.len() as u64;
        comparison
    }

    /// Returns the last position that may come twice even under exactly-once. A second snapshot repeats rows.
    fn repeats_up_to(self) -> u64 {
        let later = self.stream().into_iter().flat_map(|stream| stream.snapshots().skip(1));
        later.map(|snapshot| snapshot.position).max().unwrap_or(0)
    }

    /// Returns a test for whether the connector will never read a change again.
    fn passed(self) -> impl Fn(&Change) -> bool {
        let is_finished = self.is_finished();
        let (cursor, position) = match (&self.route.reader, self.stored_offset()) {
            (Reader::Polling(it), Some(offset)) if it.mode != Mode::Bulk => {
                (Some((it.mode, it.mode.cursor_at(offset))), None)
            }
            (Reader::Log(settings), Some(offset)) => (None, settings.position_at(offset)),
            _ => (None, None),
        };
        move |change| {
            let is_before_cursor = cursor.is_some_and(|(mode, cursor)| mode.cursor_of(change.row) <= cursor);
            is_finished || is_before_cursor || Some(change.row.position) <= position
        }
    }

    fn duties(self, delivered: &'a Delivered) -> impl Fn(&Change) -> Duty {
        let stream = self.stream();
        let snapshot = stream.and_then(|stream| stream.snapshots().last()).map(|snapshot| snapshot.position);
        let start = snapshot.max(stream.and_then(|stream| stream.start)).unwrap_or(0);
        let first_cursor = self.polls().map(|polls| polls.start);

        let before_snapshot = self.changes().take_while(|change| Some(change.row.position) <= snapshot);
        let replaced =
            SortedSet::from_iter(before_snapshot.filter_map(|change| Some(change.before?.position)));

        move |change| {
            let Change { kind, row, .. } = *change;
            let live = self.database.store.tables[self.route.table].by_id.get(&row.id);
            let is_known = delivered.ids.contains(&row.id);
            let is_last = live == Some(&row) || (kind == ChangeKind::Delete && is_known);

            let is_due = match &self.route.reader {
                Reader::Polling(it) if it.mode == Mode::Incrementing => {
                    if !is_known && live.is_some() {
                        return if kind == ChangeKind::Insert { Duty::Due } else { Duty::None };
                    }
                    false
                }
                Reader::Polling(it) => live == Some(&row) && Some(it.mode.cursor_of(row)) > first_cursor,
                // A snapshot has no deleted rows, so it leaves those behind that the topic already had.
                Reader::Log(_) if row.position <= start && kind == ChangeKind::Delete => {
                    is_known && self.route.passes(kind)
                }
                Reader::Log(_) if row.position <= start => {
                    Some(row.position) <= snapshot && !replaced.contains(&row.position)
                }
                Reader::Log(it) => {
                    let is_traceable = kind != ChangeKind::Delete || is_known || self.route.marks_deletions();
                    it.snapshot_mode != SnapshotMode::InitialOnly && self.route.passes(kind) && is_traceable
                }
            };
            match (is_due, is_last) {
                (true, _) => Duty::Due,
                (false, true) => Duty::Unseen,
                (false, false) => Duty::None,
            }
        }
    }
}
