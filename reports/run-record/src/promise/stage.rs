//! The account that each writer, service and reader gives of its records.

use serde::{Deserialize, Serialize};
use trial_node::Property;
use trial_text::format::counted;

use super::{HarmKind, Terms};
use crate::{SettingEdit, Subject};

/// One step on the way of records, at the end of a run. Topics link the stages.
#[derive(Clone, Debug, Default)]
pub struct Stage {
    /// A noun phrase in the singular, such as `group billing`. A service may have one stage for each of its topics.
    pub name: String,
    /// Its own promise, if it has one.
    pub promise: Option<Terms>,
    /// The topics that it reads.
    pub reads: Vec<String>,
    /// The cluster of those topics, unless it is the stage's own.
    pub reads_from: Option<String>,
    /// The topics that it writes.
    pub writes: Vec<String>,
    /// The topic for the records that it gives up on, which may stay empty.
    pub dead_letters: Option<String>,
    /// The records or rows that it delivered.
    pub delivered: u64,
    /// The harm that began here.
    pub damage: Vec<Damage>,
    /// The inputs that were deleted before it got them. The runner adds them to `damage`, with the topics' settings.
    pub expired: u64,
    /// The setting that lets it see aborted records, if it has one.
    pub reads_uncommitted: Option<Weakness>,
    /// True if it makes its records itself.
    pub is_origin: bool,
    /// True if it aborts transactions and does not write their records again.
    pub drops_aborted: bool,
    /// True if a repeated input changes nothing, as with an upsert.
    pub merges_repeats: bool,
    /// True if a repeated input changes its later results, as with a sum.
    pub adds_up: bool,
    /// True if it is judged by the records that it can see, however often it reads them.
    pub only_reads: bool,
    /// Its consumer group, whose lag the runner adds to `waits`.
    pub group: Option<String>,
    /// The periods in which a record waited for it: (from, to), in ns.
    pub waits: Vec<(u64, u64)>,
    /// The reason why its records could not be followed, as a clause.
    pub unjudged: Option<&'static str>,
}

/// Records that one stage harmed in one way.
#[derive(Clone, Debug)]
pub struct Damage {
    /// The way.
    pub kind: HarmKind,
    /// A predicate, such as `skipped 3 records`.
    pub what: String,
    /// The figure from which `trial why` starts.
    pub subject: Subject,
    /// The settings that may be to blame.
    pub weaknesses: Vec<Weakness>,
    /// The checker that reports the same records, whatever the promise.
    pub property: Option<Property>,
}

/// A setting that may break a promise. `trial why` names it only if the harm goes in runs with its fix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Weakness {
    /// The setting, as `key=value`.
    pub setting: String,
    /// Its effect, in words that follow the setting.
    pub effect: String,
    /// The fix, as values of `--set` that must be given together.
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    #[serde(rename = "cure")]
    pub fix: Vec<SettingEdit>,
}

impl Stage {
    /// Returns the name of the stage in which producers write to a topic.
    pub fn name_of_topic(topic: &str) -> String {
        format!("topic {topic}")
    }

    /// Notes that it harmed `count` records, unless that is zero. In `what`, `{}` stands for them.
    pub fn harmed(&mut self, kind: HarmKind, count: u64, what: &str) -> Option<&mut Damage> {
        if count == 0 {
            return None;
        }
        self.damage.push(Damage {
            kind,
            what: what.replace("{}", &counted(count, "record")),
            subject: Subject::Promise,
            weaknesses: Vec::new(),
            property: None,
        });
        self.damage.last_mut()
    }

    /// Like [`Stage::harmed`], for records that the checker of `property` reports too.
    pub fn violated(&mut self, property: Property, kind: HarmKind, count: u64, what: &str) {
        if let Some(damage) = self.harmed(kind, count, what) {
            damage.property = Some(property);
        }
    }
}

impl Weakness {
    /// Describes a `setting` that is fixed by a `better` value. `prefix` leads `--set` to its table.
    pub fn new(prefix: &str, (name, value): (&str, &str), better: &str, effect: &str) -> Weakness {
        Weakness {
            setting: format!("{name}={value}"),
            effect: effect.to_owned(),
            fix: vec![SettingEdit::new(format!("{prefix}{name}"), better)],
        }
    }

    /// Describes the isolation level `name` at `read_uncommitted`.
    pub fn uncommitted(prefix: &str, name: &str) -> Weakness {
        Weakness::new(prefix, (name, "read_uncommitted"), "read_committed", "let aborted records through")
    }

    /// Describes the reset policy `name` at a `value` that skips records.
    pub fn skipping(prefix: &str, name: &str, value: &str) -> Weakness {
        Weakness::new(prefix, (name, value), "earliest", "made a reader without an offset skip ahead")
    }
}
