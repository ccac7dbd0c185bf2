//! The list `[[expect.tables]]`.

use serde::Deserialize;
use trial_reports::{Expectation, Subject};
use trial_text::format::counted;

use super::record::{Figures, TablesRecord};

/// Expected results for the connectors that use tables. A bound is not met if its figure could not be counted.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpectedRows {
    /// The connector. Defaults to all of them together.
    pub connector: Option<String>,
    /// The minimum number of changes that reach a source's topics.
    pub delivered_min: Option<u64>,
    /// The maximum number of changes that a source misses.
    pub missed_max: Option<u64>,
    /// The maximum number of rows whose last change a source cannot see.
    pub unseen_max: Option<u64>,
    /// The minimum number of a source's duplicates.
    pub duplicates_min: Option<u64>,
    /// The maximum number of a source's duplicates.
    pub duplicates_max: Option<u64>,
    /// The minimum number of records that a sink writes.
    pub written_min: Option<u64>,
    /// The minimum number of records that are only in a sink's dead letter queue.
    pub dead_letters_min: Option<u64>,
    /// The maximum number of those.
    pub dead_letters_max: Option<u64>,
    /// The maximum number of records that a sink skips.
    pub skipped_max: Option<u64>,
    /// The maximum number of rows that are missing, stale, extra or repeated in a sink's copy, for any reason.
    pub different_max: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Figure {
    Delivered,
    Missed,
    Unseen,
    Duplicates,
    Written,
    DeadLetters,
    Skipped,
    Different,
}

impl Figure {
    /// Returns the connector and the figure, if this stage has it.
    fn in_stage(self, stage: &Figures) -> Option<(&str, u64)> {
        Some(match (self, stage) {
            (Figure::Delivered, Figures::Source(it)) => (&it.connector, it.delivered),
            (Figure::Missed, Figures::Source(it)) => (&it.connector, it.missed),
            (Figure::Unseen, Figures::Source(it)) => (&it.connector, it.unseen),
            (Figure::Duplicates, Figures::Source(it)) => (&it.connector, it.duplicates),
            (Figure::Written, Figures::Sink(it)) => (&it.connector, it.written),
            (Figure::DeadLetters, Figures::Sink(it)) => (&it.connector, it.dead_letters),
            (Figure::Skipped, Figures::Sink(it)) => (&it.connector, it.skipped),
            (Figure::Different, Figures::Copy(it)) => {
                (&it.connector, it.missing + it.stale + it.extra + it.repeated)
            }
            _ => return None,
        })
    }
}

impl ExpectedRows {
    pub(super) fn judge(&self, record: &TablesRecord) -> Vec<Expectation> {
        let bounds = [
            (self.delivered_min, true, Figure::Delivered, "delivered change"),
            (self.missed_max, false, Figure::Missed, "missed change"),
            (self.unseen_max, false, Figure::Unseen, "unseen change"),
            (self.duplicates_min, true, Figure::Duplicates, "duplicate"),
            (self.duplicates_max, false, Figure::Duplicates, "duplicate"),
            (self.written_min, true, Figure::Written, "written record"),
            (self.dead_letters_min, true, Figure::DeadLetters, "dead letter"),
            (self.dead_letters_max, false, Figure::DeadLetters, "dead letter"),
            (self.skipped_max, false, Figure::Skipped, "skipped record"),
            (self.different_max, false, Figure::Different, "different row"),
        ];
        let subject =
            self.connector.as_ref().map_or("the connectors have".to_owned(), |name| format!("{name} has"));

        let expectations = bounds.into_iter().filter_map(|(bound, is_lower, figure, noun)| {
            let bound = bound?;
            let stages = record.0.iter().filter_map(|stage| figure.in_stage(stage));
            let own =
                stages.filter(|(name, _)| self.connector.as_deref().is_none_or(|wanted| wanted == *name));
            let found = own.map(|(_, figure)| figure).reduce(|sum, figure| sum + figure);
            Some(Expectation {
                what: format!(
                    "{subject} at {} {}",
                    if is_lower { "least" } else { "most" },
                    counted(bound, noun)
                ),
                met: found.is_some_and(|found| if is_lower { found >= bound } else { found <= bound }),
                found: found.map_or("no such figure".to_owned(), |found| counted(found, noun)),
                subject: Subject::Other,
            })
        });
        expectations.collect()
    }
}
