//! The reasons why a pass shows less than the scenario asked for.

use serde::{Deserialize, Serialize};

/// Something that a run was asked to try, but did not try or could not judge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reservation {
    /// Its kind.
    pub kind: ReservationKind,
    /// One sentence without a full stop. It names settings, but has no value that could be a secret.
    pub what: String,
}

/// The kinds of [`Reservation`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReservationKind {
    /// The engine left out a written fault or admin step.
    FaultSkipped,
    /// A written fault found no target, or its request never came.
    FaultMissed,
    /// A setting that decides what is delivered was not obeyed.
    SettingIgnored,
    /// A documented difference from the original could change the result of an expectation.
    KnownDifference,
    /// A check could not be made.
    NotJudged,
}

impl ReservationKind {
    /// Creates a reservation of this kind.
    pub fn because(self, what: String) -> Reservation {
        Reservation { kind: self, what }
    }
}
