//! The things that Trial says beside a verdict, and the rule by which they keep a run from passing.

mod kinds;

use std::ops::Deref;

use serde::{Deserialize, Serialize};
use trial_sorted::{Sort, SortedSet};

pub use self::kinds::{Fate, ReservationKind};
use crate::{RunRecord, Verdict};

/// Something that Trial did not try, could not judge, or only points out. Its kind says what that does to the verdict.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Reservation {
    /// Its kind, as `--allow` names it. Later releases add kinds.
    #[cfg_attr(feature = "schemars", schemars(with = "String"))]
    pub kind: ReservationKind,
    /// One sentence without a full stop. It names settings, but has no value that could be a secret.
    pub what: String,
    /// The thing that it is about, where a run can have several of one kind. The JSON form leaves it out.
    #[serde(skip)]
    pub concern: Option<Concern>,
}

/// A stored reservation has no concern, and must still equal the one that it was written from.
impl PartialEq for Reservation {
    fn eq(&self, other: &Reservation) -> bool {
        self.kind == other.kind && self.what == other.what
    }
}

/// The thing that a reservation is about. A proof finds it again in a changed run, whose times and counts differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Concern {
    /// A fault that never struck.
    Fault {
        /// Its index in the run's fault schedule.
        entry: usize,
        /// Its first index among the faults of the timeline, which can move.
        span: usize,
    },
    /// The workload with this number.
    Workload(usize),
    /// The lag of the group or reader with this name.
    Lag(String),
    /// The poison records that this group skipped.
    Poison(String),
    /// The checks that need the final audit.
    Audit,
    /// The checks that need a run that has recovered.
    Recovery,
    /// A roll.
    Roll,
    /// An event or a harm that `[expect]` asks of a real run.
    Expected,
}

/// The reservations that the user accepts in a pass.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Tolerance {
    /// The kinds that `--allow` or `expect.allow` names.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub allowed: Vec<ReservationKind>,
    /// True with `--strict`, which also refuses the warnings that leave a pass standing.
    #[serde(default)]
    pub strict: bool,
}

/// The sentences of a run's notes. Only [`RunRecord::tell`] adds one, so none gets here without a kind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Remarks(pub(crate) Vec<String>);

impl Deref for Remarks {
    type Target = [String];

    fn deref(&self) -> &[String] {
        &self.0
    }
}

impl Remarks {
    pub(crate) fn is_absent(&self) -> bool {
        self.is_empty()
    }
}

impl RunRecord {
    /// Adds warnings and notes, each to the list that its fate calls for.
    pub fn tell(&mut self, all: impl IntoIterator<Item = Reservation>) {
        for reservation in all {
            match reservation.kind.fate() {
                Fate::Note => {
                    self.remarks.0.push(reservation.what);
                    self.remark_kinds.push(reservation.kind.name().to_owned());
                }
                Fate::Warning | Fate::Inconclusive => self.reservations.push(reservation),
            }
        }
    }
}

impl Tolerance {
    /// Returns true if this reservation makes a pass inconclusive.
    pub fn refuses(&self, reservation: &Reservation) -> bool {
        if self.allowed.contains(&reservation.kind) {
            return false;
        }

        match reservation.kind.fate() {
            Fate::Note => false,
            Fate::Warning => self.strict,
            Fate::Inconclusive => true,
        }
    }

    /// Gives the verdict. A failure was seen, so it stands whatever else was not tested.
    pub fn verdict(&self, has_failed: bool, reservations: &[Reservation]) -> Verdict {
        if has_failed {
            Verdict::Fail
        } else if reservations.iter().any(|reservation| self.refuses(reservation)) {
            Verdict::Inconclusive
        } else {
            Verdict::Pass
        }
    }

    /// Returns true if the user has said nothing.
    pub fn is_default(&self) -> bool {
        *self == Tolerance::default()
    }
}

impl Reservation {
    /// Names the thing that it is about.
    #[must_use]
    pub fn about(self, concern: Concern) -> Reservation {
        Reservation { concern: Some(concern), ..self }
    }

    /// Returns true if both have one kind and concern, whatever their words.
    pub fn is_like(&self, other: &Reservation) -> bool {
        let has_same_concern = match (&self.concern, &other.concern) {
            (Some(Concern::Fault { entry, .. }), Some(Concern::Fault { entry: other, .. })) => entry == other,
            (own, other) => own == other,
        };
        self.kind == other.kind && has_same_concern
    }

    /// Returns the index on the timeline of the fault that it is about.
    pub fn missed_fault(&self) -> Option<usize> {
        match self.concern {
            Some(Concern::Fault { span, .. }) => Some(span),
            _ => None,
        }
    }

    /// Says in whole sentences what is missing, what to do about it, and how to accept it.
    pub fn explained(&self) -> String {
        format!("{} {}", self.sentence(), self.kind.way_out())
    }

    /// Explains each of them, but gives the way out only once for each kind.
    pub fn explain_all<'a>(all: impl Iterator<Item = &'a Reservation>) -> Vec<String> {
        let mut all = Vec::from_iter(all);
        all.stable_sort_by_key(|reservation| reservation.kind);

        let mut lines = Vec::new();
        for alike in all.chunk_by(|a, b| a.kind == b.kind) {
            let (last, others) = alike.split_last().expect("a chunk is not empty");
            lines.extend(others.iter().map(|reservation| reservation.sentence()));
            lines.push(last.explained());
        }
        lines
    }

    /// Returns it as a sentence. That may start with the name of a topic, which a capital would change.
    pub fn sentence(&self) -> String {
        format!("{}.", self.what.trim_end_matches('.'))
    }

    /// Names the kinds, to continue a verdict. Returns `None` if there are none.
    pub fn in_words(all: &[Reservation]) -> Option<String> {
        let kinds = SortedSet::from_iter(all.iter().map(|reservation| reservation.kind));
        let names = Vec::from_iter(kinds.into_iter().map(ReservationKind::name));
        (!all.is_empty()).then(|| format!("with warnings: {}", names.join(", ")))
    }
}
