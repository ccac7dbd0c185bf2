//! Parses schemas together with those that they refer to.

use trial_schema_formats::{Checks, Schema};
use trial_sorted::SortedMap;

use super::ApiError;
use crate::content::Content;
use crate::state::State;
use crate::subject::{Subject, SubjectVersion};

/// The longest chain of references. It also ends a circle, which an import can create.
const DEPTH_MAX: usize = 64;

/// Parses each stored version at most once, however many paths lead to it.
pub(super) struct Parser<'a> {
    state: &'a State,
    parsed: SortedMap<SubjectVersion, Schema>,
    depth: usize,
}

impl Parser<'_> {
    pub fn new(state: &State) -> Parser<'_> {
        Parser { state, parsed: SortedMap::new(), depth: 0 }
    }

    /// Parses a schema that belongs to `context`.
    pub fn content(&mut self, checks: Checks, context: &str, content: &Content) -> Result<Schema, ApiError> {
        let mut references = Vec::new();
        for reference in &content.references {
            let key = Subject::parse(&reference.subject, context).at(reference.version);
            references.push((reference.name.clone(), self.version(key)?));
        }
        Ok(Schema::parse_with(checks, content.schema_type, &content.schema, &references)?)
    }

    pub fn version(&mut self, key: SubjectVersion) -> Result<Schema, ApiError> {
        if let Some(schema) = self.parsed.get(&key) {
            return Ok(schema.clone());
        }
        let Some(version) = self.state.version(&key) else { return Err(ApiError::MissingReference(key)) };
        if self.depth > DEPTH_MAX {
            return Err(ApiError::DeepReferences(DEPTH_MAX));
        }

        self.depth += 1;
        let schema = self.content(Checks::STORED, &key.subject.context, &version.content);
        self.depth -= 1;
        schema.inspect(|schema| _ = self.parsed.insert(key, schema.clone()))
    }
}
