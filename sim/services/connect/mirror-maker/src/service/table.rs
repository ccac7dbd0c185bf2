//! The table `[[mirror]]`, and the expectations about it.

use serde::Deserialize;
use trial_node::Span;
use trial_node::config::Value;
use trial_run_record::promise::Terms;
use trial_run_record::{Expectation, ExpectationId, Subject};
use trial_sorted::SortedMap;
use trial_text::format::{counted, span};
use trial_text::quantity;

use crate::MirrorRecord;

/// MirrorMaker 2, which copies one cluster's topics and group offsets to another.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct MirrorTable {
    /// The name of the source cluster, which is also its alias.
    pub from: String,
    /// The name of the target cluster. The workers run beside it.
    pub to: String,
    /// True to run a second mirror with the same settings in the other direction.
    #[serde(default)]
    pub both_ways: bool,
    /// The number of workers, 1 to 20. From `A` to `B`, the hosts are `b-mirror-a-0`, and so on.
    #[serde(default = "one")]
    pub workers: u32,
    /// The time at which its connectors are created. Defaults to the start of the load.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub start: Option<Span>,
    /// The user to authenticate as, on each of the two clusters that has SASL.
    pub user: Option<String>,
    /// The settings of `mm2.properties` for this flow, without a prefix such as `A->B.`.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
    /// The promise for the path up to its copies, or `"none"`. By default the file's promise holds.
    pub promise: Option<Terms>,
}

fn one() -> u32 {
    1
}

/// Expected results for each mirror that `from` and `to` fit.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExpectedMirror {
    /// The source cluster. Defaults to any.
    pub from: Option<String>,
    /// The target cluster. Defaults to any.
    pub to: Option<String>,
    /// The minimum number of records that get a copy.
    pub copied_min: Option<u64>,
    /// The maximum number of copies beyond a record's first.
    pub duplicated_max: Option<u64>,
    /// The longest that a record may wait for its copy.
    #[serde(default, with = "quantity::OptionalSpanText")]
    pub lag_max: Option<Span>,
    /// The maximum number of records that wait for their copies at once.
    pub lag_records_max: Option<u64>,
    /// The minimum number of checkpoints.
    pub checkpoints_min: Option<u64>,
    /// The maximum number of records that a checkpoint would make its group read again in one partition.
    pub read_again_max: Option<u64>,
}

impl ExpectedMirror {
    pub(crate) fn fits(&self, from: &str, to: &str) -> bool {
        let fits =
            |wanted: &Option<String>, name| wanted.as_ref().is_none_or(|it| it.eq_ignore_ascii_case(name));
        fits(&self.from, from) && fits(&self.to, to)
    }

    /// Judges a flow's figures. A flow that `changes_records` has none, and misses every bound.
    pub(crate) fn judge(&self, record: &MirrorRecord, changes_records: bool) -> Vec<Expectation> {
        let unmeasured = "not measured (its transforms or converters change records)";
        let id = |key: &str, bound| {
            ExpectationId::key(&format!("mirrors.{key}")).of(&record.from).of(&record.to).bounded(bound)
        };
        let expect = |id, claim: String, met: bool, found: String| Expectation {
            id,
            what: format!("the mirror from {} to {} {claim}", record.from, record.to),
            met: met && !changes_records,
            found: if changes_records { unmeasured.to_owned() } else { found },
            subject: Subject::Other,
        };

        let counts = [
            ("copied_min", self.copied_min, true, record.total.copied, "copies", "record"),
            ("duplicated_max", self.duplicated_max, false, record.total.duplicates, "writes", "duplicate"),
            ("lag_records_max", self.lag_records_max, false, record.lag_records_max, "lags by", "record"),
            ("checkpoints_min", self.checkpoints_min, true, record.checkpoints(), "writes", "checkpoint"),
        ];
        let counts = counts.into_iter().filter_map(|(key, bound, is_lower, found, verb, noun)| {
            let (side, met) = if is_lower { ("least", found >= bound?) } else { ("most", found <= bound?) };
            Some(expect(
                id(key, bound?),
                format!("{verb} at {side} {}", counted(bound?, noun)),
                met,
                counted(found, noun),
            ))
        });

        let read_again = self.read_again_max.map(|max| {
            let claim = format!("would have a group read again at most {}", counted(max, "record"));
            let found = record.read_again_max();
            let id = id("read_again_max", max);
            match record.total.copied > 0 && record.checkpoints() == 0 {
                true => expect(id, claim, false, "not measured (it wrote no checkpoint)".to_owned()),
                false => expect(id, claim, found <= max, counted(found, "record")),
            }
        });

        let waited = record.total.lag_max_ns;
        let lag = self.lag_max.map(|max| {
            expect(
                id("lag_max", max.0),
                format!("lags by at most {}", max.in_words()),
                waited <= max.0,
                span(waited),
            )
        });
        counts.chain(read_again).chain(lag).collect()
    }
}
