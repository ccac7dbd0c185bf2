//! Asks the `jsonschema` crate whether a value is valid.
//!
//! That crate has no limit on its work: 16 schemas that each apply all others keep it busy for longer than anyone
//! waits. So it gets only schemas whose cost is bounded, and the model judges the rest.

use std::error::Error;

use jsonschema::{Draft, Retrieve, Uri};
use serde_json::Value;
use trial_java::json::Json;

use super::{JsonSchema, Kind, Node, NodeId};

/// The most `$ref`s. The time to compile them grows faster than their number.
const REFS_MAX: usize = 500;
/// The most schemas that may apply one another to the same value.
const CHAIN_MAX: usize = 16;
/// The keywords whose targets the model cannot know.
const DYNAMIC: [&str; 2] = ["\"$dynamicRef\":", "\"$recursiveRef\":"];
/// The values of `contentEncoding` that the crate would check, although the keyword is a comment.
const ENCODINGS: [&str; 5] = ["base64", "base64url", "base32", "base32hex", "base16"];

/// A schema as the crate has compiled it.
pub(super) struct Compiled(jsonschema::Validator);

impl Compiled {
    /// Returns `None` if the schema is past the limits, or if the crate is stricter about it than a registry.
    pub fn new(schema: &JsonSchema) -> Option<Compiled> {
        let refs = schema.nodes.iter().filter(|node| matches!(node.kind, Kind::Ref(_))).count();
        if refs > REFS_MAX || !has_short_chains(&schema.nodes) {
            return None;
        }

        let document = static_document(&schema.document)?;
        let references =
            schema.references.iter().map(|(name, json)| Some((name.clone(), static_document(json)?)));
        let mut options = jsonschema::options()
            .with_retriever(References(references.collect::<Option<_>>()?))
            .should_validate_formats(false)
            .without_content_media_type_support("application/json");
        for encoding in ENCODINGS {
            options = options.without_content_encoding_support(encoding);
        }
        if document.get("$schema").is_none() {
            options = options.with_draft(Draft::Draft7);
        }
        options.build(&document).ok().map(Compiled)
    }

    /// Returns `None` for a value that `serde_json` cannot hold: one past 128 levels, or with a number such as 1e999.
    pub fn accepts(&self, value: &Json) -> Option<bool> {
        Some(self.0.is_valid(&serde_json::from_str(&value.to_string()).ok()?))
    }
}

fn static_document(json: &Json) -> Option<Value> {
    let text = json.to_string();
    serde_json::from_str(&text).ok().filter(|_| DYNAMIC.iter().all(|keyword| !text.contains(keyword)))
}

/// Returns false if schemas apply one another to the same value in a circle, or in too long a chain.
fn has_short_chains(nodes: &[Node]) -> bool {
    // After each round, this tells where a chain with that many steps starts.
    let mut starts_chain = vec![true; nodes.len()];
    for _ in 0..CHAIN_MAX {
        starts_chain =
            nodes.iter().map(|node| applied_by(node).into_iter().any(|id| starts_chain[id])).collect();
    }
    !starts_chain.contains(&true)
}

/// Lists the schemas that a node applies to its own value, and not to a part of it.
fn applied_by(node: &Node) -> Vec<NodeId> {
    match &node.kind {
        Kind::Ref(id) | Kind::Not(id) => vec![*id],
        Kind::Conditional(parts) => parts.iter().flatten().copied().collect(),
        Kind::Combination(combination) => combination.parts.clone(),
        Kind::Object(rules) => rules.dependent_schemas.values().copied().collect(),
        _ => Vec::new(),
    }
}

/// The schemas that were registered as references, by name. Nothing else is ever retrieved.
struct References(Vec<(String, Value)>);

impl Retrieve for References {
    fn retrieve(&self, uri: &Uri<String>) -> Result<Value, Box<dyn Error + Send + Sync>> {
        let is_meant = |name: &str| {
            uri.as_str().strip_suffix(name).is_some_and(|base| base.is_empty() || base.ends_with('/'))
        };
        let found = self.0.iter().filter(|(name, _)| is_meant(name)).max_by_key(|(name, _)| name.len());
        found.map(|(_, document)| document.clone()).ok_or_else(|| "there is no such reference".into())
    }
}
