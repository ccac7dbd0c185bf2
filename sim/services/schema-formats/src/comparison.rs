//! The result of comparing two schemas, and the walk over pairs of types that finds it.

use std::fmt;

use trial_sorted::SortedMap;

use crate::error::place;
use crate::{AvroProblem, JsonProblem, Limit, ProtobufProblem, SchemaType};

/// One reason why a reader's schema cannot read a writer's records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    /// The field at fault, such as `Order.items[].price`; empty for the schema as a whole.
    pub path: String,
    /// The broken rule.
    pub problem: Problem,
}

impl Incompatibility {
    /// Returns the `errorType` that Confluent's registry gives this problem, such as `TYPE_MISMATCH`.
    pub fn code(&self) -> &'static str {
        match &self.problem {
            Problem::OtherFormat { .. } => "SCHEMA_TYPE_CHANGED",
            Problem::TooComplex => "TOO_COMPLEX",
            Problem::Avro(problem) => problem.code(),
            Problem::Json(problem) => problem.code(),
            Problem::Protobuf(problem) => problem.code(),
        }
    }
}

impl fmt::Display for Incompatibility {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", place(&self.path), self.problem)
    }
}

/// A rule of compatibility that two schemas break.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// The schemas are in different formats.
    #[error("the reader uses {reader} and the writer {writer}")]
    OtherFormat {
        /// The reader's format.
        reader: SchemaType,
        /// The writer's format.
        writer: SchemaType,
    },
    /// Trial gave up the comparison.
    #[error("comparing the schemas takes more than {MAX_STEPS} steps or {MAX_DEPTH} levels")]
    TooComplex,
    /// A rule of Avro.
    #[error(transparent)]
    Avro(#[from] AvroProblem),
    /// A rule of Confluent's registry for JSON Schema.
    #[error(transparent)]
    Json(#[from] JsonProblem),
    /// A rule of Confluent's registry for Protobuf.
    #[error(transparent)]
    Protobuf(#[from] ProtobufProblem),
}

pub(crate) const MAX_STEPS: usize = 2_000_000;

/// Names and `$ref`s can chain types more deeply than their text is nested.
pub(crate) const MAX_DEPTH: usize = 250;

/// A comparison reports no more problems than this.
pub(crate) const MAX_PROBLEMS: usize = 100;

/// The comparison is past its bounds.
pub(crate) struct TooComplex;

impl From<TooComplex> for Incompatibility {
    fn from(_: TooComplex) -> Incompatibility {
        Incompatibility { path: String::new(), problem: Problem::TooComplex }
    }
}

/// Counts the work of one comparison.
#[derive(Clone, Copy, Default)]
pub(crate) struct Effort {
    steps: usize,
    depth: usize,
}

impl Effort {
    pub fn spend(&mut self, steps: usize) -> Result<(), TooComplex> {
        self.steps += steps;
        if self.steps > MAX_STEPS || self.depth > MAX_DEPTH { Err(TooComplex) } else { Ok(()) }
    }

    pub fn descend(&mut self) -> Result<(), TooComplex> {
        self.depth += 1;
        self.spend(1)
    }

    pub fn ascend(&mut self) {
        self.depth -= 1;
    }
}

/// Tells whether one type reads another.
pub(crate) type Reads = Result<bool, TooComplex>;

#[derive(Clone, Copy, PartialEq)]
enum Verdict {
    /// Also stands for a pair that is still being compared, which ends recursion.
    Reads,
    Fails,
    FailsUnreported,
}

/// The state of a [`Comparison`].
#[derive(Default)]
pub(crate) struct Progress {
    pub effort: Effort,
    pub path: String,
    pub found: Vec<Incompatibility>,
    verdicts: SortedMap<(usize, usize), Verdict>,
    /// Set while alternatives are tried, whose failures are no problems yet.
    is_trying: bool,
}

impl Progress {
    /// Forgets the pairs that passed, and returns the number of those that failed.
    pub fn keep_failures(&mut self) -> usize {
        self.verdicts.retain(|_, verdict| *verdict != Verdict::Reads);
        self.verdicts.len()
    }
}

/// Walks two schemas whose types are numbered, and compares each pair of types once.
pub(crate) trait Comparison: Sized {
    fn progress(&mut self) -> &mut Progress;

    /// Applies the format's rules to one pair, and calls [`Comparison::reads`] for the types inside.
    fn compare(&mut self, reader: usize, writer: usize) -> Reads;

    fn reads(&mut self, reader: usize, writer: usize) -> Reads {
        let progress = self.progress();
        match progress.verdicts.get(&(reader, writer)) {
            Some(Verdict::Reads) => return Ok(true),
            Some(Verdict::FailsUnreported) if !progress.is_trying => {}
            Some(_) => return Ok(false),
            None => {}
        }

        progress.effort.descend()?;
        progress.verdicts.insert((reader, writer), Verdict::Reads);
        let reads = self.compare(reader, writer)?;

        let progress = self.progress();
        progress.effort.ascend();
        if !reads {
            let verdict = if progress.is_trying { Verdict::FailsUnreported } else { Verdict::Fails };
            progress.verdicts.insert((reader, writer), verdict);
        }
        Ok(reads)
    }

    /// Compares a pair without reporting its problems.
    fn would_read(&mut self, reader: usize, writer: usize) -> Reads {
        self.spend(1)?;
        let was_trying = std::mem::replace(&mut self.progress().is_trying, true);
        let reads = self.reads(reader, writer);
        self.progress().is_trying = was_trying;
        reads
    }

    /// Compares a pair that has already failed, to report the field at fault.
    fn explain(&mut self, reader: usize, writer: usize) -> Result<(), TooComplex> {
        if self.progress().is_trying { Ok(()) } else { self.reads(reader, writer).map(drop) }
    }

    /// Runs `compare` one step further down the path. A step is a field's name, or starts with a bracket.
    fn within<T>(&mut self, step: &str, compare: impl FnOnce(&mut Self) -> T) -> T {
        let path = &mut self.progress().path;
        let length = path.len();
        if length > 0 && !step.starts_with(['[', '{']) {
            path.push('.');
        }
        path.push_str(&step[..step.floor_char_boundary(Limit::Name.max())]);

        let result = compare(self);
        self.progress().path.truncate(length);
        result
    }

    /// Notes a problem, and returns false.
    fn fail<P: Into<Problem>>(&mut self, problem: impl FnOnce() -> P) -> bool {
        let progress = self.progress();
        if !progress.is_trying && progress.found.len() < MAX_PROBLEMS {
            progress.found.push(Incompatibility { path: progress.path.clone(), problem: problem().into() });
        }
        false
    }

    fn spend(&mut self, steps: usize) -> Result<(), TooComplex> {
        self.progress().effort.spend(steps)
    }
}
