//! Reads the keywords of a JSON Schema, with errors that say where they are.

use std::rc::Rc;

use fancy_regex::{Error, Expr, ParseError};
use trial_java::json::Json;
use trial_sorted::SortedSet;

use super::resources::Scope;
use super::{BOUNDS, Bound};
use crate::SchemaError;

/// A path stops growing at this length, since each value below it would hold a copy.
const MAX_PATH: usize = 160;

/// A value in a document.
pub(super) struct Place<'a> {
    pub json: &'a Json,
    pub scope: Scope<'a>,
    /// A JSON pointer, for errors.
    pub path: Rc<str>,
}

impl<'a> Place<'a> {
    pub fn get(&self, keyword: &str) -> Option<Place<'a>> {
        self.json.as_object()?.get(keyword).map(|json| self.child(keyword, json))
    }

    pub fn has(&self, keyword: &str) -> bool {
        self.json.as_object().is_some_and(|object| object.contains_key(keyword))
    }

    /// Returns a keyword that older drafts ignore.
    pub fn get_modern(&self, keyword: &str) -> Option<Place<'a>> {
        self.get(keyword).filter(|_| self.scope.is_modern)
    }

    fn child(&self, step: &str, json: &'a Json) -> Place<'a> {
        let path = if self.path.len() < MAX_PATH {
            format!("{}/{step}", self.path).into()
        } else {
            self.path.clone()
        };
        Place { json, scope: self.scope.inside(json), path }
    }

    pub fn items(&self) -> Result<Vec<Place<'a>>, SchemaError> {
        let items = self.json.as_array().ok_or_else(|| self.expected("an array"))?;
        Ok(items.iter().enumerate().map(|(index, item)| self.child(&index.to_string(), item)).collect())
    }

    pub fn entries(&self) -> Result<Vec<(String, Place<'a>)>, SchemaError> {
        let object = self.json.as_object().ok_or_else(|| self.expected("an object"))?;
        Ok(object.iter().map(|(key, value)| (key.clone(), self.child(key, value))).collect())
    }

    pub fn text(&self) -> Result<&'a str, SchemaError> {
        self.json.as_str().ok_or_else(|| self.expected("a string"))
    }

    pub fn texts(&self) -> Result<SortedSet<String>, SchemaError> {
        self.items()?.iter().map(|item| item.text().map(str::to_owned)).collect()
    }

    pub fn number(&self) -> Result<f64, SchemaError> {
        self.json.as_number().ok_or_else(|| self.expected("a number"))
    }

    /// Reads a regular expression. Dialects differ, so only unclosed brackets are refused.
    pub fn pattern(&self) -> Result<String, SchemaError> {
        let pattern = self.text()?;
        match Expr::parse_tree(pattern) {
            Err(Error::ParseError(_, ParseError::UnclosedOpenParen | ParseError::InvalidClass))
                if pattern.matches(['(', '[']).count() > pattern.matches([')', ']']).count() =>
            {
                Err(self.expected("a regular expression whose brackets are closed"))
            }
            _ => Ok(pattern.to_owned()),
        }
    }

    pub fn bounds(&self, family: &str) -> Result<Vec<(&'static Bound, f64)>, SchemaError> {
        let mut bounds = Vec::new();
        for bound in BOUNDS.iter().filter(|bound| bound.family == family) {
            let is_about_contains = bound.keyword.ends_with("Contains");
            if is_about_contains && self.get_modern("contains").is_none() {
                continue;
            }

            match self.get(bound.keyword) {
                // Draft 4 has a flag here, which is not compared.
                Some(Place { json: Json::Bool(_), .. }) if bound.keyword.starts_with("exclusive") => {}
                Some(value) => bounds.push((bound, value.number()?)),
                None if is_about_contains && !bound.is_upper => bounds.push((bound, 1.0)),
                None => {}
            }
        }
        Ok(bounds)
    }

    pub fn expected(&self, what: &str) -> SchemaError {
        SchemaError::invalid(&self.path, format!("expected {what}"))
    }
}
