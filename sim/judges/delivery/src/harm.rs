//! The ways in which records can be harmed.

use trial_node::Promise;

use crate::{Entry, Place};

/// A kind of harm, from the gravest on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HarmKind {
    /// An expected output is missing.
    Lost,
    /// A request that was not accepted has some of its outputs, but not all.
    Partial,
    /// An output is there more often than expected.
    Twice,
    /// An output belongs to no committed input.
    Invented,
    /// An output, or a key's last value, differs from that of a run without faults.
    Changed,
    /// An output overtook that of an earlier input with the same key.
    OutOfOrder,
}

/// The harm to one input, output or key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Harm {
    /// The kind.
    pub kind: HarmKind,
    /// The evidence, in words.
    pub what: String,
    /// The record that shows it best: the input for a loss, and otherwise the output.
    pub place: Option<Place>,
    /// The input concerned, if it is known.
    pub input: Option<Entry>,
    /// The outputs concerned that are there.
    pub outputs: Vec<Entry>,
}

impl Harm {
    pub(crate) fn new(kind: HarmKind, what: String, input: Option<&Entry>, outputs: &[&Entry]) -> Harm {
        let telling = match kind {
            HarmKind::Lost => input,
            HarmKind::Twice => outputs.iter().rfind(|output| output.place.is_some()).copied(),
            _ => outputs.first().copied(),
        };
        Harm {
            kind,
            what,
            place: telling.and_then(|entry| entry.place.clone()),
            input: input.cloned(),
            outputs: outputs.iter().copied().cloned().collect(),
        }
    }
}

impl HarmKind {
    /// The name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            HarmKind::Lost => "lost",
            HarmKind::Partial => "partial",
            HarmKind::Twice => "twice",
            HarmKind::Invented => "invented",
            HarmKind::Changed => "changed",
            HarmKind::OutOfOrder => "out-of-order",
        }
    }

    /// Returns true if the promise rules this harm out.
    pub fn breaks(self, promise: Promise) -> bool {
        match self {
            HarmKind::Lost | HarmKind::Partial => promise != Promise::AtMostOnce,
            HarmKind::Twice => promise != Promise::AtLeastOnce,
            // A repeated or skipped input may change any later result.
            HarmKind::Changed => promise == Promise::ExactlyOnce,
            HarmKind::Invented | HarmKind::OutOfOrder => true,
        }
    }
}
