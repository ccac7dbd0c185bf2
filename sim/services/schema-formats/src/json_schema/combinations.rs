//! Compares `allOf`, `anyOf` and `oneOf`.

use trial_sorted::SortedSet;

use super::compatibility::Inclusion;
use super::{Combination, Combinator, JsonProblem, Kind, NodeId};
use crate::comparison::{Comparison, Reads};

impl Inclusion<'_> {
    /// Compares schemas of different kinds. The reader may have added alternatives, or dropped conditions.
    pub(super) fn unlike(&mut self, reader: NodeId, writer: NodeId) -> Reads {
        let (ours, theirs) = (self.reader.kind(reader), self.writer.kind(writer));
        let candidates: Vec<(NodeId, NodeId)> = match (ours, theirs) {
            (Kind::Combination(ours), _) if ours.is_single() || ours.combinator != Combinator::All => {
                ours.parts.iter().map(|&part| (part, writer)).collect()
            }
            (_, Kind::Combination(theirs)) if theirs.is_single() || theirs.combinator == Combinator::All => {
                theirs.parts.iter().map(|&part| (reader, part)).collect()
            }
            _ => Vec::new(),
        };

        self.spend(candidates.len() / 8)?;
        for &(reader, writer) in &candidates {
            if self.would_read(reader, writer)? {
                return Ok(true);
            }
        }

        self.fail(|| JsonProblem::TypeChanged { reader: ours.name(), writer: theirs.name() });
        self.explain_closest(candidates.into_iter())
    }

    pub(super) fn combinations(&mut self, ours: &Combination, theirs: &Combination) -> Reads {
        let combinator = ours.combinator.keyword();
        if !ours.may_replace(theirs) {
            let writer = theirs.combinator.keyword();
            return Ok(self.fail(|| JsonProblem::CombinatorChanged { reader: combinator, writer }));
        }

        let mut reads = true;
        if ours.parts.len() > theirs.parts.len() && ours.combinator == Combinator::All {
            reads = self.fail(|| JsonProblem::ConditionsAdded);
        }
        if ours.parts.len() < theirs.parts.len() && theirs.combinator != Combinator::All {
            reads = self.fail(|| JsonProblem::AlternativesRemoved);
        }

        // Each part of the shorter list needs a partner of its own.
        let mut matching =
            Matching { ours: &ours.parts, theirs: &theirs.parts, partners: vec![None; ours.parts.len()] };
        let mut unmatched = Vec::new();
        for (written, part) in theirs.parts.iter().enumerate() {
            if !matching.place(written, &mut SortedSet::new(), self)? {
                unmatched.push(*part);
            }
        }
        if unmatched.len() <= theirs.parts.len().saturating_sub(ours.parts.len()) {
            return Ok(reads);
        }

        self.fail(|| JsonProblem::PartsChanged { combinator });
        let free = ours.parts.iter().zip(&matching.partners).filter(|(_, partner)| partner.is_none());
        self.explain_closest(
            free.flat_map(|(&part, _)| unmatched.iter().map(move |&written| (part, written))),
        )
    }

    /// Reports why the first pair of the same kind fails, and returns false.
    fn explain_closest(&mut self, mut pairs: impl Iterator<Item = (NodeId, NodeId)>) -> Reads {
        let closest = pairs.find(|&(ours, theirs)| self.reader.kind(ours).is_like(self.writer.kind(theirs)));
        if let Some((ours, theirs)) = closest {
            self.explain(ours, theirs)?;
        }
        Ok(false)
    }
}

impl Combination {
    fn is_single(&self) -> bool {
        self.parts.len() == 1
    }

    fn may_replace(&self, theirs: &Combination) -> bool {
        match (self.combinator, theirs.combinator) {
            (ours, theirs) if ours == theirs => true,
            (Combinator::Any, _) => true,
            (Combinator::One, _) if theirs.is_single() => true,
            (_, Combinator::All) => self.is_single(),
            _ => self.is_single() && theirs.is_single(),
        }
    }
}

/// A maximum matching between the parts of two combinations, found by augmenting paths.
struct Matching<'a> {
    ours: &'a [NodeId],
    theirs: &'a [NodeId],
    /// For each of the reader's parts, the index of the writer's part that it reads.
    partners: Vec<Option<usize>>,
}

impl Matching<'_> {
    /// Finds a partner for the writer's part `written`, and moves others to make room.
    fn place(&mut self, written: usize, visited: &mut SortedSet<usize>, inclusion: &mut Inclusion) -> Reads {
        // Parts mostly keep their position, so the search starts there.
        let count = self.ours.len();
        let candidates = (0..count).map(|offset| (written + offset) % count);

        for index in candidates.clone() {
            inclusion.spend(1)?;
            if self.partners[index].is_none()
                && inclusion.would_read(self.ours[index], self.theirs[written])?
            {
                self.partners[index] = Some(written);
                return Ok(true);
            }
        }

        for index in candidates {
            let Some(rival) = self.partners[index] else { continue };
            if !inclusion.would_read(self.ours[index], self.theirs[written])? || !visited.insert(index) {
                continue;
            }

            inclusion.progress().effort.descend()?;
            let has_moved = self.place(rival, visited, inclusion)?;
            inclusion.progress().effort.ascend();
            if has_moved {
                self.partners[index] = Some(written);
                return Ok(true);
            }
        }
        Ok(false)
    }
}
