//! Subjects, and the contexts that they live in.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The context of a subject that names none.
pub(crate) const DEFAULT_CONTEXT: &str = ".";
/// The context whose settings apply wherever there are no others. It holds no schemas.
pub(crate) const GLOBAL_CONTEXT: &str = ".__GLOBAL";

/// A subject, written `name` or `:.context:name`. Without a name, it stands for its whole context.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Subject {
    /// Starts with a dot.
    pub(crate) context: String,
    pub(crate) name: String,
}

/// The part of a registry to which a setting applies. `None` is the whole of it.
pub(crate) type Scope = Option<Subject>;

/// One version of a subject.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SubjectVersion {
    pub(crate) subject: Subject,
    pub(crate) version: i32,
}

impl Subject {
    /// Reads a subject, which belongs to `context` unless it names its own.
    pub(crate) fn parse(text: &str, context: &str) -> Subject {
        let (context, name) = match text.strip_prefix(':').filter(|rest| rest.starts_with('.')) {
            Some(qualified) => qualified.split_once(':').unwrap_or((qualified, "")),
            None => (context, text),
        };
        Subject { context: context.to_owned(), name: name.to_owned() }
    }

    pub(crate) fn is_in_default_context(&self) -> bool {
        self.context == DEFAULT_CONTEXT
    }

    /// Returns the scope of the settings of [`GLOBAL_CONTEXT`].
    pub(crate) fn global() -> Scope {
        Some(Subject::parse("", GLOBAL_CONTEXT))
    }

    /// Returns false for a name that is reserved or has control characters.
    pub(crate) fn is_valid(&self) -> bool {
        !matches!(self.name.as_str(), "__GLOBAL" | "__EMPTY") && !self.to_string().contains(char::is_control)
    }

    /// Returns the scope from which it inherits its settings. A named context inherits nothing from the default one.
    pub(crate) fn parent(&self) -> Scope {
        (!self.is_in_default_context()).then(|| Subject::parse("", &self.context))
    }

    pub(crate) fn is_within(&self, scope: &Scope) -> bool {
        scope
            .as_ref()
            .is_none_or(|scope| scope == self || scope.name.is_empty() && scope.context == self.context)
    }

    pub(crate) fn at(&self, version: i32) -> SubjectVersion {
        SubjectVersion { subject: self.clone(), version }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The name `:.a:b` in the default context must not turn into `b` in the context `.a`.
        if !self.is_in_default_context() || self.name.starts_with(":.") {
            write!(f, ":{}:", self.context)?;
        }
        f.write_str(&self.name)
    }
}

impl fmt::Display for SubjectVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "version {} of subject '{}'", self.version, self.subject)
    }
}

impl From<String> for Subject {
    fn from(text: String) -> Subject {
        Subject::parse(&text, DEFAULT_CONTEXT)
    }
}

impl From<Subject> for String {
    fn from(subject: Subject) -> String {
        subject.to_string()
    }
}
