//! Decides whether one JSON Schema allows all values of another, by the cautious rules of Confluent's registry.

use fancy_regex::Regex;
use indexmap::IndexSet;
use trial_sorted::SortedMap;

use super::{JsonProblem, JsonSchema, Kind, Node, NodeId, ROOT};
use crate::comparison::{Comparison, Effort, MAX_PROBLEMS, Progress, Reads, TooComplex};
use crate::{Incompatibility, Release, Rules};

impl JsonSchema {
    pub fn can_read(&self, rules: Rules, writer: &JsonSchema) -> Result<Vec<Incompatibility>, TooComplex> {
        let mut inclusion = Inclusion::new(rules, self, writer, Effort::default());
        inclusion.settle(ROOT, ROOT)?;
        Ok(inclusion.progress.found)
    }
}

pub(super) struct Inclusion<'a> {
    pub rules: Rules,
    pub reader: &'a JsonSchema,
    pub writer: &'a JsonSchema,
    /// The compiled keys of `patternProperties`.
    pub patterns: SortedMap<&'a str, Option<Regex>>,
    progress: Progress,
}

impl Comparison for Inclusion<'_> {
    fn progress(&mut self) -> &mut Progress {
        &mut self.progress
    }

    fn compare(&mut self, reader_id: NodeId, writer_id: NodeId) -> Reads {
        let (reader_id, writer_id) = (self.reader.target(reader_id), self.writer.target(writer_id));
        let (reader, writer) = (&self.reader[reader_id], &self.writer[writer_id]);

        let reads = match (&reader.kind, &writer.kind) {
            (Kind::Anything, _) | (_, Kind::Nothing) => true,
            (Kind::Combination(ours), Kind::Combination(theirs)) => self.combinations(ours, theirs)?,
            (ours, theirs) if !ours.is_like(theirs) => {
                return Ok((reader.is_connect_bytes && writer.is_connect_bytes)
                    || self.unlike(reader_id, writer_id)?);
            }
            (Kind::Object(ours), Kind::Object(theirs)) => self.objects(ours, theirs)?,
            (Kind::Array(ours), Kind::Array(theirs)) => self.arrays(ours, theirs)?,
            (Kind::Enum(ours), Kind::Enum(theirs)) => self.values(ours, theirs)?,
            (&Kind::Not(ours), &Kind::Not(theirs)) => self.exclusions(ours, theirs)?,
            (ours, theirs) => self.scalars(ours, theirs),
        };
        Ok(reads & self.bounds(reader, writer))
    }
}

impl<'a> Inclusion<'a> {
    fn new(rules: Rules, reader: &'a JsonSchema, writer: &'a JsonSchema, effort: Effort) -> Inclusion<'a> {
        let mut progress = Progress::default();
        progress.effort = effort;
        Inclusion { rules, reader, writer, patterns: SortedMap::new(), progress }
    }

    /// Compares until no further pair fails. A pair may pass on the assumption that a recursive one around it does,
    /// and another alternative may still rely on that verdict after the assumption has proved wrong.
    fn settle(&mut self, reader: NodeId, writer: NodeId) -> Reads {
        let mut failures = 0;
        while self.reads(reader, writer)? {
            if std::mem::replace(&mut failures, self.progress.keep_failures()) == failures {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn scalars(&mut self, ours: &Kind, theirs: &Kind) -> bool {
        match (ours, theirs) {
            (Kind::Const(ours), Kind::Const(theirs)) if ours != theirs => self
                .fail(|| JsonProblem::ValuesRemoved { values: vec![theirs.clone()], has_new_values: true }),
            (Kind::String { pattern: Some(ours) }, Kind::String { pattern: theirs }) => {
                self.keyword("pattern", ours, theirs.as_ref(), |theirs| ours == theirs)
            }
            (
                &Kind::Number { is_integer, multiple_of: ours },
                &Kind::Number { is_integer: was_integer, multiple_of: theirs },
            ) => {
                let reads_type = !is_integer || was_integer || self.fail(|| JsonProblem::TypeNarrowed);
                reads_type
                    & ours.is_none_or(|ours| self.keyword("multipleOf", ours, theirs, |n| divides(ours, n)))
            }
            _ => true,
        }
    }

    fn bounds(&mut self, reader: &Node, writer: &Node) -> bool {
        let compares_all = self.rules.release >= Release::V8_3;
        let compared =
            reader.bounds.iter().filter(|(bound, _)| compares_all || !bound.keyword.ends_with("Contains"));
        compared.fold(true, |all, &(bound, ours)| {
            let is_wider = |theirs| if bound.is_upper { ours >= theirs } else { ours <= theirs };
            all & self.keyword(bound.keyword, ours, writer.bound(bound.keyword), is_wider)
        })
    }

    /// Checks a keyword that the reader has.
    fn keyword<T: ToString + Copy>(
        &mut self,
        keyword: &'static str,
        ours: T,
        theirs: Option<T>,
        reads: impl FnOnce(T) -> bool,
    ) -> bool {
        let Some(theirs) = theirs else { return self.fail(|| JsonProblem::KeywordAdded { keyword }) };
        reads(theirs)
            || self.fail(|| JsonProblem::KeywordChanged {
                keyword,
                reader: ours.to_string(),
                writer: theirs.to_string(),
            })
    }

    fn values(&mut self, ours: &IndexSet<String>, theirs: &IndexSet<String>) -> Reads {
        self.spend(theirs.len())?;
        Ok(theirs.is_subset(ours)
            || self.fail(|| JsonProblem::ValuesRemoved {
                values: theirs.difference(ours).take(MAX_PROBLEMS).cloned().collect(),
                has_new_values: !ours.is_subset(theirs),
            }))
    }

    /// Compares two `not`s, for which reader and writer change places.
    fn exclusions(&mut self, ours: NodeId, theirs: NodeId) -> Reads {
        let mut reversed = Inclusion::new(self.rules, self.writer, self.reader, self.progress.effort);
        let reads = reversed.settle(theirs, ours)?;
        self.progress.effort = reversed.progress.effort;
        Ok(reads || self.fail(|| JsonProblem::NotExtended))
    }
}

/// Allows for the rounding of decimal fractions such as 0.1.
fn divides(factor: f64, multiple: f64) -> bool {
    let ratio = multiple / factor;
    factor == multiple || (ratio - ratio.round()).abs() < ratio.abs() * 1e-14
}
