//! Compares objects and arrays, whose content models say what unlisted members may hold.
//!
//! An open model allows anything there. So a reader cannot add a property to it: old records may already use the name
//! for another type. A closed model allows nothing there, so a reader cannot drop a property from it.

use fancy_regex::RegexBuilder;

use super::compatibility::Inclusion;
use super::{ArrayRules, Content, JsonProblem, Kind, Member, NodeId, ObjectRules, Others};
use crate::Release;
use crate::comparison::{Comparison, Reads, TooComplex};

/// The cost of compiling a pattern and of one match, in steps of a comparison.
const COMPILE_STEPS: usize = 10_000;
const MATCH_STEPS: usize = 20;

impl<'a> Inclusion<'a> {
    pub(super) fn objects(&mut self, ours: &'a ObjectRules, theirs: &'a ObjectRules) -> Reads {
        self.spend(ours.properties.len() + theirs.properties.len())?;
        let mut reads = true;

        for (name, &property) in &ours.properties {
            reads &= self.within(name, |c| c.property(name, property, ours, theirs))?;
        }
        for (name, &property) in
            theirs.properties.iter().filter(|(name, _)| !ours.properties.contains_key(*name))
        {
            let content = self.content_at(name, ours)?;
            reads &= self.within(name, |c| c.removed(Member::Property, content, property))?;
        }

        Ok(reads
            & self.dependencies(ours, theirs)?
            & self.others(Member::Property, ours.others, theirs.others)?)
    }

    pub(super) fn arrays(&mut self, ours: &ArrayRules, theirs: &ArrayRules) -> Reads {
        let mut reads = match (ours.items, theirs.items) {
            (Some(ours), Some(theirs)) => self.within("[]", |c| c.reads(ours, theirs))?,
            (Some(_), None) => self.fail(|| JsonProblem::KeywordAdded { keyword: "items" }),
            (None, _) => true,
        };
        if ours.is_unique && !theirs.is_unique {
            reads = self.fail(|| JsonProblem::KeywordAdded { keyword: "uniqueItems" });
        }

        for index in 0..ours.prefix.len().max(theirs.prefix.len()) {
            self.spend(1)?;
            reads &= self.within(&format!("[{index}]"), |c| {
                match (ours.prefix.get(index), theirs.prefix.get(index)) {
                    (Some(&item), Some(&written)) => c.reads(item, written),
                    (Some(&item), None) => c.added(Member::Item, item, c.compared(theirs.others).content()),
                    (None, _) => {
                        c.removed(Member::Item, c.compared(ours.others).content(), theirs.prefix[index])
                    }
                }
            })?;
        }
        Ok(reads & self.others(Member::Item, ours.others, theirs.others)?)
    }

    fn property(
        &mut self,
        name: &str,
        property: NodeId,
        ours: &ObjectRules,
        theirs: &'a ObjectRules,
    ) -> Reads {
        let is_needed = ours.required.contains(name) && !self.reader[property].has_default;

        if let Some(&written) = theirs.properties.get(name) {
            let may_lack = is_needed && !theirs.required.contains(name);
            let is_there = !may_lack || self.fail(|| JsonProblem::NowRequired { is_new: false });
            return Ok(is_there & self.reads(property, written)?);
        }

        let content = self.content_at(name, theirs)?;
        if content == Content::Open && !is_needed && self.is_lenient(Member::Property) {
            return Ok(true);
        }

        let may_lack = is_needed && content != Content::Open;
        let is_there = !may_lack || self.fail(|| JsonProblem::NowRequired { is_new: true });
        Ok(is_there & self.added(Member::Property, property, content)?)
    }

    fn added(&mut self, member: Member, ours: NodeId, theirs: Content) -> Reads {
        Ok(match theirs {
            Content::Closed => true,
            Content::Open => {
                matches!(self.reader[ours].kind, Kind::Anything)
                    || self.fail(|| JsonProblem::AddedToOpenModel { member })
            }
            Content::Typed(theirs) => {
                self.reads(ours, theirs)? || self.fail(|| JsonProblem::AddedNotCovered { member })
            }
        })
    }

    fn removed(&mut self, member: Member, ours: Content, theirs: NodeId) -> Reads {
        Ok(match ours {
            Content::Open => true,
            Content::Closed => {
                matches!(self.writer[theirs].kind, Kind::Nothing)
                    || self.is_lenient(member)
                    || self.fail(|| JsonProblem::RemovedFromClosedModel { member })
            }
            Content::Typed(ours) => {
                self.reads(ours, theirs)? || self.fail(|| JsonProblem::RemovedNotCovered { member })
            }
        })
    }

    fn others(&mut self, member: Member, ours: Others, theirs: Others) -> Reads {
        let step = if member == Member::Property { "{}" } else { "[]" };
        let (ours, theirs) = (self.compared(ours), self.compared(theirs));
        let mut reads = true;

        for pair in [(ours.additional, theirs.additional), (ours.unevaluated, theirs.unevaluated)] {
            reads &= match pair {
                (Content::Open, _) | (_, Content::Closed) => true,
                (Content::Closed, _) | (_, Content::Open) if self.is_lenient(member) => true,
                (Content::Closed, _) => self.fail(|| JsonProblem::ModelClosed { member }),
                (Content::Typed(_), Content::Open) => self.fail(|| JsonProblem::ModelNarrowed { member }),
                (Content::Typed(ours), Content::Typed(theirs)) => {
                    self.within(step, |c| c.reads(ours, theirs))?
                }
            };
        }
        Ok(reads)
    }

    /// Leaves out the keywords that the release ignores.
    fn compared(&self, others: Others) -> Others {
        match self.rules.release {
            Release::V7_9 => Others { unevaluated: Content::Open, ..others },
            Release::V8_3 => others,
        }
    }

    fn is_lenient(&self, member: Member) -> bool {
        self.rules.is_lenient && member == Member::Property
    }

    fn dependencies(&mut self, ours: &ObjectRules, theirs: &ObjectRules) -> Reads {
        let mut reads = true;
        for (name, needed) in &ours.dependent_names {
            self.spend(1 + needed.len())?;
            let is_implied =
                theirs.dependent_names.get(name).map_or(needed.is_empty(), |all| needed.is_subset(all));
            reads &= is_implied || self.within(name, |c| c.fail(|| JsonProblem::DependencyAdded));
        }

        for (name, &schema) in &ours.dependent_schemas {
            self.spend(1)?;
            reads &= match theirs.dependent_schemas.get(name) {
                Some(&written) => self.reads(schema, written)?,
                None => self.within(name, |c| c.fail(|| JsonProblem::DependencyAdded)),
            };
        }
        Ok(reads)
    }

    /// Returns what `rules` allow for a property that they do not list.
    fn content_at(&mut self, name: &str, rules: &'a ObjectRules) -> Result<Content, TooComplex> {
        for (pattern, &schema) in &rules.patterns {
            if self.matches(pattern, name)? {
                return Ok(Content::Typed(schema));
            }
        }

        // With patterns a model no longer counts as open, even for a name that none of them matches.
        let content = self.compared(rules.others).content();
        Ok(if content == Content::Open && !rules.patterns.is_empty() { Content::Closed } else { content })
    }

    fn matches(&mut self, pattern: &'a str, name: &str) -> Reads {
        self.spend(if self.patterns.contains_key(pattern) { MATCH_STEPS } else { COMPILE_STEPS })?;
        let compile =
            || RegexBuilder::new(pattern).backtrack_limit(10_000).delegate_size_limit(1 << 20).build().ok();

        match self.patterns.entry(pattern).or_insert_with(compile) {
            Some(regex) => regex.is_match(name).map_err(|_| TooComplex),
            None => Ok(false),
        }
    }
}
