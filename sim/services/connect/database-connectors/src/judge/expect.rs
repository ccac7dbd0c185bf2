//! The list `[[expect.tables]]`.

use serde::Deserialize;
use trial_run_record::{Expectation, ExpectationId, Subject};
use trial_text::format::counted;

use super::record::{Figures, TablesRecord};

/// Expected results for the connectors that use tables. A bound is not met if its figure could not be counted.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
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
    pub duplicated_min: Option<u64>,
    /// The maximum number of a source's duplicates.
    pub duplicated_max: Option<u64>,
    /// The minimum number of records that a sink writes.
    pub written_min: Option<u64>,
    /// The minimum number of records that are only in a sink's dead letter queue.
    pub dead_letters_min: Option<u64>,
    /// The maximum number of records that are only in a sink's dead letter queue.
    pub dead_letters_max: Option<u64>,
    /// The maximum number of records that a sink skips.
    pub skipped_max: Option<u64>,
    /// The maximum number of rows that are missing, stale, extra or repeated in a sink's copy, for any reason.
    pub different_max: Option<u64>,
}

/// The connectors whose figures are missing, or miss a table.
#[derive(Default)]
pub(super) struct Uncounted {
    pub sources: Vec<String>,
    pub sinks: Vec<String>,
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
    pub(super) fn judge(&self, record: &TablesRecord, uncounted: &Uncounted) -> Vec<Expectation> {
        let bounds = [
            ("delivered_min", self.delivered_min, true, Figure::Delivered, "delivered change"),
            ("missed_max", self.missed_max, false, Figure::Missed, "missed change"),
            ("unseen_max", self.unseen_max, false, Figure::Unseen, "unseen change"),
            ("duplicated_min", self.duplicated_min, true, Figure::Duplicates, "duplicate"),
            ("duplicated_max", self.duplicated_max, false, Figure::Duplicates, "duplicate"),
            ("written_min", self.written_min, true, Figure::Written, "written record"),
            ("dead_letters_min", self.dead_letters_min, true, Figure::DeadLetters, "dead letter"),
            ("dead_letters_max", self.dead_letters_max, false, Figure::DeadLetters, "dead letter"),
            ("skipped_max", self.skipped_max, false, Figure::Skipped, "skipped record"),
            ("different_max", self.different_max, false, Figure::Different, "different row"),
        ];
        let subject =
            self.connector.as_ref().map_or("the connectors have".to_owned(), |name| format!("{name} has"));

        let expectations = bounds.into_iter().filter_map(|(key, bound, is_lower, figure, noun)| {
            let bound = bound?;
            let stages = record.0.iter().filter_map(|stage| figure.in_stage(stage));
            let own = stages.filter(|(name, _)| self.concerns(name));
            let sum = own.map(|(_, figure)| figure).reduce(|sum, figure| sum + figure);

            // A part of the sum can prove a lower bound, but no upper one.
            let found = sum.filter(|_| is_lower || !self.is_partial(figure, uncounted));
            let mut id = ExpectationId::key(&format!("tables.{key}")).bounded(bound);
            if let Some(connector) = &self.connector {
                id = id.of(connector);
            }
            Some(Expectation {
                id,
                what: format!(
                    "{subject} at {} {}",
                    if is_lower { "least" } else { "most" },
                    counted(bound, noun)
                ),
                met: found.is_some_and(|found| if is_lower { found >= bound } else { found <= bound }),
                found: found.map_or("not counted".to_owned(), |found| counted(found, noun)),
                subject: Subject::Other,
            })
        });
        expectations.collect()
    }

    fn concerns(&self, connector: &str) -> bool {
        self.connector.as_deref().is_none_or(|wanted| wanted == connector)
    }

    fn is_partial(&self, figure: Figure, uncounted: &Uncounted) -> bool {
        let any_own = |connectors: &[String]| connectors.iter().any(|name| self.concerns(name));
        match figure {
            Figure::Delivered | Figure::Missed | Figure::Unseen | Figure::Duplicates => {
                any_own(&uncounted.sources)
            }
            Figure::Written | Figure::DeadLetters | Figure::Skipped => any_own(&uncounted.sinks),
            Figure::Different => any_own(&uncounted.sinks) || !uncounted.sources.is_empty(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::SourceFigures;

    #[test]
    fn an_upper_bound_needs_the_figures_of_all_its_connectors() {
        let counted = SourceFigures { connector: "a".to_owned(), ..SourceFigures::default() };
        let record = TablesRecord(vec![Figures::Source(counted)]);
        let uncounted = Uncounted { sources: vec!["b".to_owned()], sinks: Vec::new() };

        for (connector, is_met) in [(None, false), (Some("a"), true), (Some("b"), false)] {
            let entry = serde_json::json!({ "connector": connector, "missed_max": 0 });
            let expected: ExpectedRows = serde_json::from_value(entry).unwrap();
            assert_eq!(expected.judge(&record, &uncounted)[0].met, is_met, "{connector:?}");
        }
    }
}
