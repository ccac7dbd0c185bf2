//! A request, taken apart.

use serde::de::DeserializeOwned;
use trial_kit::http::{Target, without_byte_order_mark};
use trial_schema_formats::Release;
use trial_wire::http::HttpRequest;

use super::ApiError;
use crate::state::{State, Version};
use crate::subject::{DEFAULT_CONTEXT, Scope, Subject};

/// In place of a context in `subjectPrefix`, it matches all of them.
pub(super) const ANY_CONTEXT: &str = ":*:";

/// Reads a context in a path, which may be written `name`, `.name` or `:.name:`.
pub(super) fn context_named(name: &str) -> String {
    let name = name.trim_matches(':').trim_start_matches('.').split(':').next().unwrap_or_default();
    format!("{DEFAULT_CONTEXT}{name}")
}

/// A request, and the state from which to answer it.
pub(super) struct Call<'a> {
    pub state: &'a State,
    /// The context of a path that starts with `/contexts/NAME`, or else the default one.
    pub context: String,
    pub target: Target,
    body: &'a [u8],
}

/// A version as a path names it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    Latest,
    Number(i32),
}

impl<'a> Call<'a> {
    pub fn new(state: &'a State, request: &'a HttpRequest) -> Call<'a> {
        let mut target = Target::new(&request.target);

        let mut context = DEFAULT_CONTEXT.to_owned();
        if let [first, name, _, ..] = target.segments.as_slice()
            && first == "contexts"
        {
            context = context_named(name);
            target.segments.drain(..2);
        }

        Call { state, context, target, body: &request.body }
    }

    /// Returns true unless the registry follows a release from before 8.0.
    pub fn is_since_8(&self) -> bool {
        self.state.release > Release::V7_9
    }

    /// Returns the segment in the place of `placeholder`, if the route has that.
    pub fn segment(&self, placeholder: &str) -> Option<&str> {
        self.target.segment(placeholder)
    }

    pub fn parameters(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.target.parameters(name)
    }

    pub fn parameter(&self, name: &'static str) -> Option<&str> {
        self.parameters(name).next()
    }

    pub fn flag(&self, name: &'static str) -> bool {
        self.parameter(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub fn body<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        serde_json::from_slice(without_byte_order_mark(self.body)).map_err(ApiError::Body)
    }

    /// Applies `offset` and `limit`.
    pub fn page<T>(&self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let number = |name| self.parameter(name)?.parse().ok();
        let limit = number("limit").filter(|limit| *limit > 0);
        items.into_iter().skip(number("offset").unwrap_or(0)).take(limit.unwrap_or(usize::MAX)).collect()
    }

    /// Returns the subject of the path, or the one for which it is an alias.
    pub fn subject(&self) -> Subject {
        let named = self.named_subject();
        let alias = self.state.configs.get(&Some(named.clone())).and_then(|config| config.alias.as_deref());
        alias.map(|alias| Subject::parse(alias, &named.context)).unwrap_or(named)
    }

    /// Returns the scope of a setting.
    pub fn scope(&self) -> Scope {
        Some(self.named_subject())
            .filter(|subject| !subject.name.is_empty() || !subject.is_in_default_context())
    }

    fn named_subject(&self) -> Subject {
        Subject::parse(self.segment("{subject}").unwrap_or_default(), &self.context)
    }

    /// Lists `subject`, and then its namesakes in other contexts if it is in the default one. Clients that know
    /// nothing of contexts find their schemas this way.
    pub fn in_each_context(&self, subject: &Subject) -> Vec<Subject> {
        if !subject.is_in_default_context() || subject.name.is_empty() {
            return vec![subject.clone()];
        }
        self.state
            .contexts
            .iter()
            .map(|context| Subject { context: context.clone(), ..subject.clone() })
            .collect()
    }

    /// Lists the subjects that `subjectPrefix` selects. `default` applies to a path without a context.
    pub fn subjects_with_prefix(&self, default: &'static str) -> impl Iterator<Item = &'a Subject> + use<'a> {
        let default = if self.context == DEFAULT_CONTEXT { default } else { "" };
        let text = self.parameter("subjectPrefix").unwrap_or(default);
        let is_anywhere = text.starts_with(ANY_CONTEXT);
        let prefix = Subject::parse(text.trim_start_matches(ANY_CONTEXT), &self.context);

        let subjects = self.state.subjects();
        subjects.filter(move |it| {
            (is_anywhere || it.context == prefix.context) && it.name.starts_with(&prefix.name)
        })
    }

    pub fn wanted(&self) -> Result<Wanted, ApiError> {
        let text = self.segment("{version}").unwrap_or_default().trim();
        match text.parse() {
            Ok(number @ 1..) => Ok(Wanted::Number(number)),
            Ok(-1) => Ok(Wanted::Latest),
            _ if text.eq_ignore_ascii_case("latest") => Ok(Wanted::Latest),
            _ => Err(ApiError::InvalidVersion(text.to_owned())),
        }
    }

    /// Explains why the version of the path was not found.
    pub fn not_found(&self, subject: Subject, with_deleted: bool) -> ApiError {
        match self.state.visible(&subject, with_deleted).next() {
            Some(_) => ApiError::VersionNotFound(self.segment("{version}").unwrap_or_default().to_owned()),
            None => ApiError::SubjectNotFound(subject),
        }
    }
}

impl Wanted {
    /// Finds the version. The latest is never a deleted one.
    pub fn find<'a>(
        self,
        state: &'a State,
        subject: &Subject,
        with_deleted: bool,
    ) -> Option<(i32, &'a Version)> {
        state
            .visible(subject, with_deleted && self != Wanted::Latest)
            .rfind(|(number, _)| self == Wanted::Latest || self == Wanted::Number(*number))
    }
}
