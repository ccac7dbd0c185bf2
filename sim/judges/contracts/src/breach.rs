//! Broken rules.

use trial_node::Property;

/// A broken rule.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Breach {
    /// A sentence that says what was asked, what happened and what was due.
    pub what: String,
    /// Set if the rule has a name of its own. It is then reported under that name too.
    pub rule: Option<Property>,
}

impl From<String> for Breach {
    fn from(what: String) -> Breach {
        Breach { what, rule: None }
    }
}

/// The rules of one contract that a step broke.
#[derive(Default)]
pub(crate) struct Breaches(pub Vec<Breach>);

impl Breaches {
    pub fn push(&mut self, breach: impl Into<Breach>) {
        self.0.push(breach.into());
    }

    pub fn extend(&mut self, breaches: impl IntoIterator<Item = impl Into<Breach>>) {
        self.0.extend(breaches.into_iter().map(Into::into));
    }

    /// Starts each sentence with these words.
    pub fn prefix(&mut self, words: std::fmt::Arguments<'_>) {
        for breach in &mut self.0 {
            breach.what.insert_str(0, &words.to_string());
        }
    }
}
