//! A chain, with the facts that tell it from other chains. Several checks often fail for one reason.

use std::ops::{Deref, DerefMut};

use trial_node::{LeaderEpoch, Offset, Pending, Time};
use trial_run_record::{Chain, ExpectationId, Mishandling, Subject};
use trial_sorted::SortedSet;

use crate::{PartitionIndex, RecordRange};

/// The result of an inquiry.
#[derive(Clone)]
pub(super) struct Finding {
    pub(super) chain: Chain,
    /// `None` for a chain that only tells a story.
    pub(super) damage: Option<Damage>,
    /// The topic or group that tells it from other troubles with the same damage.
    pub(super) place: Option<String>,
    /// The injections that its first sentence names.
    pub(super) injections: SortedSet<usize>,
    /// The part of the first sentence that follows the harm, if it starts with one.
    pub(super) guess: Option<String>,
}

/// The thing that a chain explains.
#[derive(Clone, PartialEq)]
pub(super) enum Damage {
    /// The records that the election for this epoch dropped.
    Lost(PartitionIndex, LeaderEpoch),
    NeverArrived(PartitionIndex),
    WrittenTwice(PartitionIndex, Offset),
    OutOfOrder(PartitionIndex, Offset),
    Failed(RecordRange),
    ReadTwice {
        group: String,
        partition: PartitionIndex,
        offset: Offset,
    },
    NoOutput {
        group: String,
        partition: PartitionIndex,
        offset: Offset,
    },
    AbortedRead {
        group: String,
        partition: PartitionIndex,
        offset: Offset,
    },
    Unread,
    Outage {
        name: String,
        partition: Option<PartitionIndex>,
        from: Time,
    },
    SlowWrite(PartitionIndex, Offset),
    Lag {
        group: String,
    },
    Mishandled {
        how: Mishandling,
        by: String,
    },
    Violation {
        property: String,
        pending: Option<Pending>,
    },
    /// A part of the guarantee, which several expectations may share.
    Broken {
        subject: Subject,
        found: Option<String>,
    },
    Symptom(ExpectationId),
}

impl Finding {
    /// Returns true if both explain the same damage by the same suspects.
    pub(super) fn is_same(&self, other: &Finding) -> bool {
        let suspects = |chain: &Chain| Vec::from_iter(chain.blames.iter().map(|blame| blame.suspect.clone()));
        self.has_damage_of(other)
            && self.place == other.place
            && self.injections == other.injections
            && suspects(self) == suspects(other)
    }

    pub(super) fn has_damage_of(&self, other: &Finding) -> bool {
        self.damage.is_some() && self.damage == other.damage
    }

    /// Gives the harm other words.
    pub(super) fn rename(&mut self, harm: &str) {
        self.chain.harm = crate::describe::printable(harm).into_owned();
        if let Some(guess) = &self.guess {
            self.chain.headline = format!("{}{guess}", self.chain.harm);
        }
    }
}

impl Deref for Finding {
    type Target = Chain;

    fn deref(&self) -> &Chain {
        &self.chain
    }
}

impl DerefMut for Finding {
    fn deref_mut(&mut self) -> &mut Chain {
        &mut self.chain
    }
}
