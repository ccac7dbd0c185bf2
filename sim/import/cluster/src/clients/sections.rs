//! Tells apart the clients of one kind that share a settings file, such as `Producer` and `AuditProducer`.
//!
//! If their settings were merged, a safe section could hide one that loses records.
//!
//! A section such as `DEFAULT` or `Common` holds
//! the defaults of the others. So does a section of consumers without a `group.id`, if another has one and the code
//! sets none.

use trial_sorted::SortedSet;
use trial_text::folded;

use super::Given;

/// The parts of a key that belong to the section before them.
const INNER: [&str; 2] = ["properties.", "config."];
/// The words in the name of a section that the clients share.
const SHARED: [&str; 4] = ["default", "common", "shared", "global"];
/// A section whose name has only these words is no particular client's either.
const GENERAL: [&str; 7] =
    ["kafka", "client", "configuration", "config", "settings", "options", "properties"];

/// The prefixes of the clients' keys, in lower case.
pub(super) struct Sections(SortedSet<String>);

impl Sections {
    /// Finds the clients among the prefixes of `telling`, the settings that show one. The other prefixes hold defaults.
    /// A consumer needs a `group.id`, unless the code gives it one.
    pub fn of(telling: &[&(String, Given)], has_group_in_code: bool) -> Sections {
        let having = |names: &[&str]| {
            let found = telling.iter().filter(|(_, it)| names.iter().any(|name| folded(&it.name) == *name));
            SortedSet::from_iter(found.map(|(prefix, _)| section_of(prefix)))
        };
        let (with_group, with_acks) = (having(&["groupid"]), having(&["acks", "requestrequiredacks"]));
        let mut all = SortedSet::from_iter(telling.iter().map(|(prefix, _)| section_of(prefix)));
        all.retain(|it| !is_general(it));
        if !with_group.is_empty() && !has_group_in_code {
            all.retain(|it| with_group.contains(it));
        }

        // A section with its own acks may be a client with one special case below it. With more, it holds their defaults.
        let is_client = |section: &&String| {
            let below = all.iter().filter(|other| other != section && other.starts_with(*section)).count();
            below == 0 || with_group.contains(*section) || (below == 1 && with_acks.contains(*section))
        };
        Sections(all.iter().filter(is_client).cloned().collect())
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

fn section_of(prefix: &str) -> String {
    let prefix = prefix.to_lowercase();
    let outer = INNER.iter().find_map(|it| prefix.strip_suffix(it).filter(|it| it.ends_with('.')));
    outer.unwrap_or(&prefix).to_owned()
}

fn is_general(section: &str) -> bool {
    let name = folded(section.trim_end_matches('.').rsplit('.').next().unwrap_or_default());
    SHARED.iter().any(|word| name.contains(word))
        || GENERAL.iter().fold(name, |rest, word| rest.replace(word, "")).is_empty()
}
