//! The environment variables that a login may read.

use trial_sorted::SortedMap;

/// A copy of the environment, so that tests can supply their own.
#[derive(Clone, Default)]
pub(crate) struct Environment(SortedMap<String, String>);

impl Environment {
    /// Copies this process's variables, except those that are not Unicode.
    pub fn of_process() -> Environment {
        let all = std::env::vars_os();
        all.filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok())).collect()
    }

    /// A variable's value. An empty one counts as unset.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }
}

impl FromIterator<(String, String)> for Environment {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(variables: I) -> Environment {
        Environment(variables.into_iter().collect())
    }
}
