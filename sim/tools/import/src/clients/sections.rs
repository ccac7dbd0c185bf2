//! Tells apart the clients of one kind that share a settings file, such as `Producer` and `AuditProducer`.
//!
//! If their settings were merged, a safe section could hide one that loses records.

use trial_sorted::SortedSet;

use super::code::Source;

/// The parts of a key that belong to the section before them.
const INNER: [&str; 2] = ["properties.", "config."];

/// The prefixes of the clients' keys, in lower case.
pub(super) struct Sections(SortedSet<String>);

impl Sections {
    pub fn of<'a>(prefixes: impl Iterator<Item = &'a str>) -> Sections {
        let section = |prefix: &str| {
            let prefix = prefix.to_lowercase();
            let outer = INNER.iter().find_map(|it| prefix.strip_suffix(it).filter(|it| it.ends_with('.')));
            outer.unwrap_or(&prefix).to_owned()
        };
        Sections(prefixes.map(section).collect())
    }

    pub fn names(&self) -> Vec<&str> {
        self.0.iter().map(String::as_str).collect()
    }

    /// Returns `None` if a prefix is another section's. Of two settings that apply, that with the higher rank wins.
    pub fn rank(&self, section: &str, prefix: &str) -> Option<usize> {
        let prefix = prefix.to_lowercase();
        match self.0.iter().filter(|it| prefix.starts_with(*it)).max_by_key(|it| it.len()) {
            Some(owner) => section.starts_with(owner).then_some(owner.len() + 1),
            None => Some(0),
        }
    }

    /// Returns true if a key stands nearer to this section than to any other.
    pub fn is_nearest(&self, section: &str, key: &str) -> bool {
        let key = key.to_lowercase();
        let shared =
            |section: &str| section.split('.').zip(key.split('.')).take_while(|(a, b)| a == b).count();
        self.0.iter().all(|other| other == section || shared(other) < shared(section))
    }
}

/// Returns true if the code has a section's name, as in `GetSection("Kafka:Producer")`.
pub(super) fn is_named_by(section: &str, source: &Source) -> bool {
    let name = section.trim_end_matches('.');
    !name.is_empty() && source.tokens.iter().any(|it| it.text.replace(':', ".").eq_ignore_ascii_case(name))
}
