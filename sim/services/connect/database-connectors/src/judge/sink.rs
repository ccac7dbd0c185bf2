//! Compares a sink's topics with what it has written, and its table with the source's.

use trial_node::{Offset, Time, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};

use super::logs::{Logs, Noted};
use super::record::{CopyFigures, SinkFigures};
use super::seen::SeenDatabase;
use super::source::{Delivered, Source};
use crate::protocol::{Action, Change, ChangeKind, Origin};
use crate::row::Revision;
use crate::server::TargetRow;
use crate::service::pipeline::Sink;

pub(super) type GroupOffsets = SortedMap<(String, TopicPartition), Offset>;

/// The judge's knowledge of one sink.
#[derive(Clone, Copy)]
pub(super) struct Destination<'a> {
    pub sink: &'a Sink,
    pub database: &'a SeenDatabase,
    pub logs: &'a Logs,
    pub offsets: &'a GroupOffsets,
}

/// The fate of the records in a sink's topics.
#[derive(Debug, Default)]
pub(super) struct Intake {
    pub figures: SinkFigures,
    /// The digests of the records in its dead letter queue.
    dead_letters: SortedSet<u64>,
    /// The records with a value that the group has passed, but that are neither written nor dead letters.
    pub skipped: Vec<(Origin, Noted)>,
}

/// A row that is wrong in the sink's table although the topic has its last change.
#[derive(Debug)]
pub(super) struct WrongRow<'a> {
    pub change: Change,
    /// The sink's row, unless it is missing.
    pub found: Option<&'a TargetRow>,
    /// The first record of the change, unless that is a tombstone.
    pub record: Option<(Time, Origin)>,
}

impl<'a> Destination<'a> {
    fn committed(self, topic: &str, partition: i32) -> i64 {
        let key = (self.sink.group.clone(), TopicPartition::new(topic.to_owned(), partition));
        self.offsets.get(&key).map_or(0, |offset| offset.0)
    }

    /// Finds a partition whose records the group has not all committed.
    pub fn unfinished(self) -> Option<TopicPartition> {
        let mut partitions = self.logs.partitions(|topic| self.sink.reads(topic));
        let behind =
            partitions.find(|(topic, index, log)| self.committed(topic, *index) < log.end_of_records);
        behind.map(|(topic, index, _)| TopicPartition::new(topic.to_owned(), index))
    }

    /// Lists the offsets below the group's position whose records it has not written, for each partition.
    pub fn passed_over(self) -> Vec<(TopicPartition, Vec<Offset>)> {
        let writes = self.database.writes.get(&self.sink.connector);
        let partitions =
            self.logs.partitions(|topic| self.sink.reads(topic)).map(|(topic, partition, log)| {
                let is_written = |offset: i64| {
                    let origin = Origin { topic: topic.to_owned(), partition, offset };
                    writes.is_some_and(|writes| writes.contains_key(&origin))
                };
                let committed = self.committed(topic, partition);
                let unwritten =
                    log.records.iter().map(|it| it.offset).filter(|it| *it < committed && !is_written(*it));
                let offsets = SortedSet::from_iter(unwritten.map(Offset));
                (TopicPartition::new(topic.to_owned(), partition), offsets.into_iter().collect())
            });
        partitions.collect()
    }

    pub fn intake(self) -> Intake {
        let mut intake = Intake::default();
        intake.figures.connector.clone_from(&self.sink.connector);
        let writes = self.database.writes.get(&self.sink.connector);
        let queue = self.sink.dead_letter_topic.iter().flat_map(|topic| self.logs.records(topic));
        intake.dead_letters.extend(queue.map(|(_, record)| record.digest));

        for (topic, partition, log) in self.logs.partitions(|topic| self.sink.reads(topic)) {
            let committed = self.committed(topic, partition);
            for record in &log.records {
                let origin = Origin { topic: topic.to_owned(), partition, offset: record.offset };
                match writes.and_then(|writes| writes.get(&origin)) {
                    Some(times) => {
                        intake.figures.written += 1;
                        intake.figures.written_again += u64::from(times - 1);
                    }
                    None if intake.dead_letters.contains(&record.digest) => intake.figures.dead_letters += 1,
                    None if record.offset >= committed => intake.figures.waiting += 1,
                    None if record.is_tombstone => {}
                    None => intake.skipped.push((origin, *record)),
                }
            }
        }

        intake.figures.skipped = intake.skipped.len() as u64;
        intake.figures.aborted = writes.map_or(0, SortedMap::len) as u64 - intake.figures.written;
        intake
    }

    /// Compares a source's table with the rows that the sink has made of it.
    ///
    /// # Errors
    /// The reason why they cannot be compared.
    pub fn compare(
        self,
        (source, topic): (Source<'_>, &str),
        delivered: &Delivered,
        intake: &Intake,
    ) -> Result<(CopyFigures, Vec<WrongRow<'a>>), &'static str> {
        let (route, store) = (source.route, &source.database.store);
        let [inserts, updates, deletes] = ChangeKind::ALL.map(|kind| self.sink.statements(route, kind));
        let has_revision = |value: &String| Revision::find(value.as_bytes()).is_some();
        if !inserts.iter().any(|statement| statement.values.values().any(has_revision)) {
            return Err("the sink does not write the column revision");
        }

        // The newest version counts, since a table without the source's key gets a row for each.
        let mut copy: SortedMap<i64, (u64, &TargetRow)> = SortedMap::new();
        let rows = self.database.store.targets.tables.values().flat_map(|target| target.rows.values());
        let mut figures = CopyFigures::default();
        let mut positions = SortedSet::new();
        for row in rows.filter(|row| row.connector == self.sink.connector && row.origin.topic == topic) {
            let revision =
                Revision::find(row.values.as_bytes()).filter(|revision| revision.table == route.table);
            let Some(change) = revision.and_then(|revision| store.change_at(revision.position)) else {
                continue;
            };
            figures.repeated += u64::from(!positions.insert(change.row.position));
            if copy.get(&change.row.id).is_none_or(|(position, _)| *position < change.row.position) {
                copy.insert(change.row.id, (change.row.position, row));
            }
        }

        // A dead letter excuses only its own change. A tombstone has no position, and stands for the deletion.
        let letters = self.logs.records(topic).filter(|(_, it)| intake.dead_letters.contains(&it.digest));
        let excused = SortedSet::from_iter(letters.filter_map(|(_, it)| {
            Some((delivered.id_of(it, route.table, store)?, it.revision.map(|revision| revision.position)))
        }));
        let changes = store.changes.iter().filter(|change| change.table == route.table);
        let last_changes = SortedMap::from_iter(changes.map(|change| (change.row.id, change)));

        let mut wrong = Vec::new();
        for (id, change) in last_changes {
            let found = copy.get(&id);
            let is_deleted = change.kind == ChangeKind::Delete;
            let (figure, is_meant_to_match) = match found {
                // A sink may also keep a deleted row and mark it.
                Some((position, _)) if *position == change.row.position => (&mut figures.equal, false),
                None if is_deleted => continue,
                None => (&mut figures.missing, self.sink.settings.action != Action::Update),
                Some(_) if is_deleted => (&mut figures.extra, !deletes.is_empty()),
                Some(_) => (&mut figures.stale, !updates.is_empty()),
            };
            *figure += 1;

            let is_excused = excused.contains(&(id, Some(change.row.position)))
                || (is_deleted && excused.contains(&(id, None)));
            if is_meant_to_match && delivered.has(change) && !is_excused {
                let record =
                    delivered.copies.get(&change.row.position).and_then(|copies| copies.first().cloned());
                wrong.push(WrongRow { change: *change, found: found.map(|(_, row)| *row), record });
            }
        }
        Ok((figures, wrong))
    }
}
