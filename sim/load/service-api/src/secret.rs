//! The part that a service plays in keeping secrets out of saved scenarios and sessions.
//!
//! Any setting may be a secret, so a value is saved only if the code that reads it acts on it.

use std::sync::LazyLock;

use regex::{Captures, Regex};
use trial_sorted::SortedMap;

use crate::ScenarioView;

/// The text that takes the place of a secret.
pub const HIDDEN: &str = "(hidden)";

/// A comment, a quoted text, a word or a sign. The first two may lack their end.
pub static SQL_TOKEN: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"--.*|/\*(?s:.*?)(?:\*/|$)|'(?:[^']|'')*'?|"[^"]*"?|`[^`]*`?|[A-Za-z0-9_.${}]+|[^ \t\r\n]"#)
        .expect("the pattern is valid")
});

/// Names the settings of a table without whose values a run would differ, if only in its reservations.
pub type SettingsReader = fn(&SortedMap<String, String>, &dyn Secrets) -> Vec<String>;

/// The field of a service's entries that holds a script.
#[derive(Clone, Copy, Debug)]
pub struct Script {
    /// Its key.
    pub field: &'static str,
    /// Hides the values that have no effect. `others` has the scripts that may use its variables too.
    pub mask: fn(script: &str, others: &str, secrets: &dyn Secrets) -> String,
}

/// The rules for secrets that do not depend on a service.
pub trait Secrets {
    /// Returns true if a broker acts on a config of its own, of a topic or of a group.
    fn server_reads(&self, name: &str, value: &str) -> bool;
    /// Returns true if any kind of client acts on a property.
    fn client_reads(&self, name: &str) -> bool;
    /// Lists the clusters of the scenario, if there is one.
    fn clusters(&self) -> Vec<&dyn ScenarioView>;
    /// Returns the part of a single setting's value that `reader` acts on.
    fn kept(&self, reader: SettingsReader, name: &str, value: &str) -> String;
    /// Hides the evident secrets in a value that has to stay.
    fn masked(&self, name: &str, value: &str) -> String;
}

/// Lists the names of the settings for which `is_needed` holds.
pub fn needed(config: &SortedMap<String, String>, is_needed: &dyn Fn(&str, &str) -> bool) -> Vec<String> {
    config.iter().filter(|(name, value)| is_needed(name, value)).map(|(name, _)| name.clone()).collect()
}

/// Masks the value of a variable, which has an effect only if `script`, in upper case, refers to it.
pub fn variable(name: &str, value: &str, script: &str, secrets: &dyn Secrets) -> String {
    let is_used = script.contains(&format!("${{{}}}", name.to_uppercase()));
    if is_used { secrets.masked(name, value) } else { HIDDEN.to_owned() }
}

/// Drops the comments of SQL. Keeps the lines and columns of all that remains, which messages give.
pub fn without_comments(script: &str) -> String {
    let blanked = SQL_TOKEN.replace_all(script, |token: &Captures<'_>| match &token[0] {
        line if line.starts_with("--") => String::new(),
        block if block.starts_with("/*") && block.ends_with("*/") => block.replace(|c| c != '\n', " "),
        unfinished if unfinished.starts_with("/*") => "/*".to_owned(),
        other => other.to_owned(),
    });
    blanked.into_owned()
}
