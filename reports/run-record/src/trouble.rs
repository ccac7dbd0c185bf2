//! The things that can go wrong in a run, in a form that lets another run be searched for the same thing.

use serde::{Deserialize, Serialize};

use crate::OutageKind;

/// Something that went wrong. Times are in ns of simulated time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(tag = "is", rename_all = "kebab-case")]
pub enum Trouble {
    /// A checker's property did not hold.
    Violation {
        /// The property's name.
        property: String,
    },
    /// An expectation of the scenario was not met.
    Unmet {
        /// The expectation's `what`.
        what: String,
    },
    /// Acknowledged records are not in the log, or inputs of a pipeline have no output.
    Lost,
    /// Records are in the log more than once, or inputs of a pipeline have several outputs.
    Duplicated,
    /// Records are in the log behind later ones.
    OutOfOrder,
    /// A reader never got records, because they expired or it jumped past them.
    Unread,
    /// A group read records again.
    ReadAgain,
    /// Producers gave up on records.
    Failed,
    /// One of the run's outages.
    Outage {
        /// The kind of thing that was out.
        kind: OutageKind,
        /// The outage's `name`.
        name: String,
        /// The partition that was asked about, if only one was.
        partition: Option<String>,
        /// Its start.
        from_ns: u64,
        /// Its end, or that of the run.
        to_ns: u64,
    },
    /// Records waited, and no member of a group read any.
    Stall {
        /// The group's `name` in `groups`.
        group: String,
        /// Its start.
        from_ns: u64,
        /// Its end.
        to_ns: u64,
    },
    /// A group's lag went above its bound.
    Lag {
        /// The `group` of its entry in `lags`.
        group: String,
    },
    /// A write took long.
    SlowWrite {
        /// Its partition.
        partition: String,
        /// The time at which the application meant to send it.
        from_ns: u64,
        /// Its acknowledgement.
        to_ns: u64,
    },
    /// A service mishandled records.
    Mishandled {
        /// The way in which they were mishandled.
        how: Mishandling,
        /// The query or share group, as in `mishandled`.
        by: String,
    },
}

/// The places and times of a run's other troubles of one kind. They have chains of their own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct OtherTroubles {
    /// The topics and groups that only they touch, named as in `outages`.
    pub places: Vec<String>,
    /// The periods that only they touch: (from ns, to ns).
    pub periods: Vec<(u64, u64)>,
}

impl OtherTroubles {
    /// Returns true if there is no other trouble.
    pub fn is_empty(&self) -> bool {
        self.places.is_empty() && self.periods.is_empty()
    }
}

/// Records that a service dropped or made too many of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Mishandled {
    /// The way in which they were mishandled.
    pub how: Mishandling,
    /// The query or share group that did it, such as `query per_window`.
    pub by: String,
    /// The number of records.
    pub count: u64,
    /// The time by which the first of them was mishandled, in ns of simulated time.
    pub first_ns: u64,
    /// A clause about the first of them, or about how it happened.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub example: Option<String>,
    /// The error for which the service stopped for good, if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fatal_error: Option<String>,
    /// The input record that may be to blame.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub input: Option<SuspectInput>,
    /// The service's settings that may be to blame.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub settings: Vec<SuspectSetting>,
    /// The host that held a task from `from_ns` and lost it with uncommitted work. The task started again at `to_ns`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interrupted: Option<crate::ClientPeriod>,
}

/// An input record that a service suspects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct SuspectInput {
    /// Its partition, such as `orders-0`.
    pub partition: String,
    /// Its offset.
    pub offset: i64,
    /// The facts that set it apart, such as its key and event time.
    pub marks: String,
    /// Its effect, in words.
    pub effect: String,
}

/// A setting that a service suspects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct SuspectSetting {
    /// The setting, as `key=value`.
    pub setting: String,
    /// Its effect, in words that follow the setting.
    pub effect: String,
}

/// A service's own explanation of an entry in `violations`, which has the same `property` and `at_ns`.
/// `trial why` starts from it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Account {
    /// The property that was violated.
    pub property: String,
    /// The unmet expectation that it explains, in place of a violation. The JSON form leaves it out.
    #[serde(skip)]
    pub expectation: Option<crate::ExpectationId>,
    /// The time of the violation, in ns of simulated time.
    pub at_ns: u64,
    /// The events that led to it, as clauses.
    pub steps: Vec<crate::ChainStep>,
    /// The service's settings that may be to blame.
    pub settings: Vec<SuspectSetting>,
    /// The processes whose faults may be to blame, each with the period that counts.
    pub hindered: Vec<crate::ClientPeriod>,
}

impl Mishandled {
    /// Creates an entry that has no suspects yet.
    pub fn new(how: Mishandling, by: String, count: u64, first_ns: u64) -> Mishandled {
        Mishandled {
            how,
            by,
            count,
            first_ns,
            example: None,
            fatal_error: None,
            input: None,
            settings: Vec::new(),
            interrupted: None,
        }
    }
}

/// The ways in which records are mishandled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Mishandling {
    /// Dropped because their window had closed.
    Late,
    /// Dropped for another reason, such as a missing key.
    Dropped,
    /// Written beyond what the inputs call for.
    Surplus,
    /// Not processed because of an error.
    Failed,
    /// Delivered again, as by a share group.
    Repeated,
}

/// A single record that may be to blame, by its id in the history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct SuspectRecord {
    /// The host of its producer.
    pub host: String,
    /// The producer's number.
    pub producer: u32,
    /// The record's number within the producer.
    pub number: u64,
    /// The time at which it was sent, in ns of simulated time.
    pub sent_ns: u64,
    /// Its key, its place and what sets it apart, in words.
    pub what: String,
}

impl SuspectRecord {
    /// Names the record as `why --record` does.
    pub fn id(&self) -> String {
        format!("{}:{}", self.producer, self.number)
    }
}
