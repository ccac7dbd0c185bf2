//! Decides whether one Avro schema reads another, as Java's `SchemaCompatibility` does.

use indexmap::IndexMap;

use super::{AvroSchema, Field, Kind, Node, NodeId};
use crate::Incompatibility;
use crate::comparison::{Comparison, MAX_PROBLEMS, Progress, Reads, TooComplex};

/// A rule of Avro's schema resolution that two schemas break.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum AvroProblem {
    #[error("the reader's `{reader}` cannot read the writer's `{writer}`")]
    TypeMismatch { reader: String, writer: String },
    #[error("the reader calls the type `{reader}`, and has no alias for the writer's `{writer}`")]
    NameMismatch { reader: String, writer: String },
    #[error("the reader expects {reader} bytes, but the writer has {writer}")]
    FixedSizeMismatch { reader: usize, writer: usize },
    #[error("the reader's enum has no default, and lacks the writer's {}", symbols.join(", "))]
    MissingEnumSymbols { symbols: Vec<String> },
    #[error("the writer lacks this field, and the reader has no default for it")]
    MissingDefault,
    #[error("no branch of the reader's union can read the writer's `{writer}`")]
    MissingUnionBranch { writer: String },
    #[error("the reader's name and aliases match several of the writer's fields")]
    AmbiguousField,
}

impl AvroProblem {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            AvroProblem::TypeMismatch { .. } => "TYPE_MISMATCH",
            AvroProblem::NameMismatch { .. } | AvroProblem::AmbiguousField => "NAME_MISMATCH",
            AvroProblem::FixedSizeMismatch { .. } => "FIXED_SIZE_MISMATCH",
            AvroProblem::MissingEnumSymbols { .. } => "MISSING_ENUM_SYMBOLS",
            AvroProblem::MissingDefault => "READER_FIELD_MISSING_DEFAULT_VALUE",
            AvroProblem::MissingUnionBranch { .. } => "MISSING_UNION_BRANCH",
        }
    }
}

impl AvroSchema {
    pub fn can_read(&self, writer: &AvroSchema) -> Result<Vec<Incompatibility>, TooComplex> {
        let mut resolution = Resolution { reader: self, writer, progress: Progress::default() };
        resolution.progress.path.extend(self[self.root].name().map(|name| name.simple.as_str()));

        resolution.reads(self.root, writer.root)?;
        Ok(resolution.progress.found)
    }
}

struct Resolution<'a> {
    reader: &'a AvroSchema,
    writer: &'a AvroSchema,
    progress: Progress,
}

impl Comparison for Resolution<'_> {
    fn progress(&mut self) -> &mut Progress {
        &mut self.progress
    }

    fn compare(&mut self, reader_id: NodeId, writer_id: NodeId) -> Reads {
        let (reader, writer) = (&self.reader[reader_id], &self.writer[writer_id]);
        match (&reader.kind, &writer.kind) {
            (_, Kind::Union(branches)) => {
                branches.iter().try_fold(true, |all, &branch| Ok(self.reads(reader_id, branch)? && all))
            }
            (Kind::Union(branches), _) => self.union(branches, writer_id),
            (Kind::Primitive(ours), Kind::Primitive(theirs)) if ours.reads(*theirs) => Ok(true),
            (Kind::Array(ours), Kind::Array(theirs)) => self.within("[]", |c| c.reads(*ours, *theirs)),
            (Kind::Map(ours), Kind::Map(theirs)) => self.within("{}", |c| c.reads(*ours, *theirs)),
            (Kind::Record { fields: ours, .. }, Kind::Record { fields: theirs, .. }) => {
                Ok(self.name(reader, writer) & self.fields(ours, theirs)?)
            }
            (&Kind::Fixed(ours), &Kind::Fixed(theirs)) => {
                let problem = || AvroProblem::FixedSizeMismatch { reader: ours, writer: theirs };
                Ok(self.name(reader, writer) & (ours == theirs || self.fail(problem)))
            }
            (Kind::Enum { symbols: ours, default }, Kind::Enum { symbols: theirs, .. }) => {
                self.spend(theirs.len())?;
                let mut missing = theirs.difference(ours).peekable();
                let has_all = default.is_some() || missing.peek().is_none();
                let problem = || AvroProblem::MissingEnumSymbols {
                    symbols: missing.take(MAX_PROBLEMS).cloned().collect(),
                };
                Ok(self.name(reader, writer) & (has_all || self.fail(problem)))
            }
            _ => Ok(self.fail(|| AvroProblem::TypeMismatch {
                reader: reader.branch_name(),
                writer: writer.branch_name(),
            })),
        }
    }
}

impl Resolution<'_> {
    fn union(&mut self, branches: &[NodeId], writer_id: NodeId) -> Reads {
        let (reader, writer) = (self.reader, &self.writer[writer_id]);
        let mut closest = None;
        self.spend(branches.len().div_ceil(8))?;

        for &branch in branches.iter().filter(|&&branch| reader[branch].answers_to(writer)) {
            if self.would_read(branch, writer_id)? {
                return Ok(true);
            }
            if reader[branch].kind.keyword() == writer.kind.keyword() {
                closest = Some(branch);
            }
        }

        // Java stops at the union. The branch of the same type tells which field is at fault.
        self.fail(|| AvroProblem::MissingUnionBranch { writer: writer.branch_name() });
        if let Some(branch) = closest {
            self.explain(branch, writer_id)?;
        }
        Ok(false)
    }

    fn fields(&mut self, ours: &IndexMap<String, Field>, theirs: &IndexMap<String, Field>) -> Reads {
        let mut reads_all = true;
        for (name, field) in ours {
            self.spend(1 + field.aliases.len())?;
            let mut written = [name].into_iter().chain(&field.aliases).filter_map(|name| theirs.get(name));

            reads_all &= self.within(name, |c| match (written.next(), written.next()) {
                (Some(written), None) => c.reads(field.node, written.node),
                (Some(_), Some(_)) => Ok(c.fail(|| AvroProblem::AmbiguousField)),
                (None, _) => Ok(field.default.is_some() || c.fail(|| AvroProblem::MissingDefault)),
            })?;
        }
        Ok(reads_all)
    }

    fn name(&mut self, reader: &Node, writer: &Node) -> bool {
        reader.answers_to(writer)
            || self.fail(|| AvroProblem::NameMismatch {
                reader: reader.branch_name(),
                writer: writer.branch_name(),
            })
    }
}

impl Node {
    /// Tells whether the names allow this type to read `writer`. Namespaces count only in aliases.
    pub(super) fn answers_to(&self, writer: &Node) -> bool {
        match (&self.naming, writer.name()) {
            (Some(ours), Some(theirs)) => {
                // Java's checker never matches an alias such as `.Name` that leads out of a namespace.
                let can_alias = ours.name.space.is_empty() || !theirs.space.is_empty();
                ours.name.simple == theirs.simple || (can_alias && ours.aliases.contains(theirs))
            }
            (None, None) => true,
            _ => false,
        }
    }
}
