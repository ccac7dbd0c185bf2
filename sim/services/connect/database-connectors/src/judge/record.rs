//! The figures of tables and of the connectors that use them.

use serde::{Deserialize, Serialize};
use trial_run_record::layout::{Block, Section, Summary};
use trial_run_record::{Mishandling, Presentation, Work};
use trial_text::format::{count, counted};

/// The figures of a scenario's tables: first the tables, then the sources, then each sink with its copies.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct TablesRecord(pub Vec<Figures>);

/// The figures of one stage that the rows pass through.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Figures {
    /// A table that the database fills.
    Table(TableFigures),
    /// A table compared with the topic that a source writes it to.
    Source(SourceFigures),
    /// A sink's topics compared with the statements that it ran.
    Sink(SinkFigures),
    /// A table compared with a sink's copy of it.
    Copy(CopyFigures),
}

/// Counts the committed changes of a table.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct TableFigures {
    /// Its name.
    pub table: String,
    /// The rows at the end.
    pub rows: u64,
    /// The inserted rows, including those at the start.
    pub inserts: u64,
    /// The updates.
    pub updates: u64,
    /// The deleted rows.
    pub deletes: u64,
    /// The changes that were committed late.
    pub late: u64,
}

/// Counts a table's changes by their fate in a source connector.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct SourceFigures {
    /// The connector.
    pub connector: String,
    /// The table.
    pub table: String,
    /// The topic.
    pub topic: String,
    /// The changes that the topic has in committed records.
    pub delivered: u64,
    /// The records that repeat a delivered change.
    pub duplicates: u64,
    /// The changes that the topic lacks although the connector has moved past them.
    pub missed: u64,
    /// The rows whose last change the connector cannot see, such as a deletion when it polls.
    pub unseen: u64,
    /// The changes that the connector has not reached.
    pub waiting: u64,
}

/// Counts the records of a sink's topics by their fate.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct SinkFigures {
    /// The connector.
    pub connector: String,
    /// The committed records that the database has applied.
    pub written: u64,
    /// The times that it applied one of them again.
    pub written_again: u64,
    /// The records that it applied although Kafka had not committed them.
    pub aborted: u64,
    /// The records that are only in the dead letter queue.
    pub dead_letters: u64,
    /// The other records that the sink has passed, without tombstones.
    pub skipped: u64,
    /// The records that the sink has not reached.
    pub waiting: u64,
}

/// Counts the rows of a source's table by their state in a sink's.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct CopyFigures {
    /// The sink.
    pub connector: String,
    /// The source's table.
    pub table: String,
    /// The rows that the copy has in their last version.
    pub equal: u64,
    /// The rows that it lacks.
    pub missing: u64,
    /// The rows that it has only in an older version.
    pub stale: u64,
    /// The deleted rows that it still has.
    pub extra: u64,
    /// The rows that repeat a version, which a table without the source's key allows.
    pub repeated: u64,
}

/// Lists figures after commas, leaving out those that are 0.
fn if_any<const N: usize>(figures: [(u64, &str); N]) -> String {
    let shown = figures.into_iter().filter(|(figure, _)| *figure > 0);
    shown.map(|(figure, words)| format!(", {} {words}", count(figure))).collect()
}

impl Figures {
    /// Returns a label, and the figures in one line.
    fn in_words(&self) -> (&'static str, String) {
        match self {
            Figures::Table(it) => {
                let changes = [(it.updates, "updated"), (it.deletes, "deleted"), (it.late, "committed late")];
                let (rows, inserts) = (counted(it.rows, "row"), count(it.inserts));
                ("table", format!("{}: {rows}; {inserts} inserted{}", it.table, if_any(changes)))
            }
            Figures::Source(it) => {
                let (changes, missed) = (counted(it.delivered, "change"), count(it.missed));
                let duplicates = counted(it.duplicates, "duplicate");
                let rest = if_any([(it.unseen, "unseen"), (it.waiting, "waiting")]);
                (
                    "source",
                    format!(
                        "{}: {changes} of {} in {}, {missed} missed, {duplicates}{rest}",
                        it.connector, it.table, it.topic
                    ),
                )
            }
            Figures::Sink(it) => {
                let (records, again) = (counted(it.written, "record"), count(it.written_again));
                let rest = if_any([
                    (it.aborted, "aborted"),
                    (it.dead_letters, "in the dead letter queue"),
                    (it.skipped, "skipped"),
                    (it.waiting, "waiting"),
                ]);
                ("sink", format!("{}: {records} written, {again} again{rest}", it.connector))
            }
            Figures::Copy(it) => {
                let [missing, stale, extra] = [it.missing, it.stale, it.extra].map(count);
                let (equal, rest) = (counted(it.equal, "row"), if_any([(it.repeated, "repeated")]));
                let rows = format!("{equal} equal, {missing} missing, {stale} stale, {extra} extra{rest}");
                ("copy", format!("{} by {}: {rows}", it.table, it.connector))
            }
        }
    }
}

impl Presentation for TablesRecord {
    fn record_counts(&self) -> Vec<(u64, Mishandling, &'static str)> {
        let each = self.0.iter().flat_map(|figures| match figures {
            Figures::Source(it) => {
                vec![
                    (it.missed, Mishandling::Dropped, "missed by sources"),
                    (it.duplicates, Mishandling::Surplus, "duplicated by sources"),
                ]
            }
            Figures::Sink(it) => vec![(it.skipped, Mishandling::Dropped, "skipped by sinks")],
            Figures::Table(_) | Figures::Copy(_) => Vec::new(),
        });
        each.collect()
    }

    fn work(&self) -> Vec<Work> {
        let each = self.0.iter().flat_map(|figures| match figures {
            Figures::Table(it) => vec![Work::done(&it.table, it.inserts + it.updates + it.deletes)],
            Figures::Source(it) => vec![
                Work::done(&format!("{} from {}", it.connector, it.table), it.delivered),
                Work::Surplus { cluster: None, count: it.duplicates },
            ],
            Figures::Sink(it) => vec![Work::done(&format!("sink {}", it.connector), it.written)],
            Figures::Copy(_) => Vec::new(),
        });
        each.collect()
    }

    fn summarize(&self, summary: &mut Summary) {
        for (label, text) in self.0.iter().map(Figures::in_words) {
            summary.line(label, text);
        }
    }

    fn sections(&self) -> Vec<Section> {
        let lines = self.0.iter().map(Figures::in_words).map(|(label, text)| format!("{label} {text}"));
        let note = "These figures come from the database's log and the brokers' logs. A change is unseen if the \
                    connector's mode cannot see it. An extra row was deleted at the source.";
        let section =
            Section::new("tables", "Tables and topics", vec![Block::list(lines), Block::note(note)]);
        Vec::from_iter((!self.0.is_empty()).then_some(section))
    }
}
