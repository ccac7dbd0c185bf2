//! The mechanisms, as their files describe them.

use std::sync::LazyLock;

use serde::Deserialize;
use toml::Table;
use trial_sorted::SortedMap;

const FILES: [&str; 8] = [
    include_str!("../mechanisms/groups.toml"),
    include_str!("../mechanisms/offsets.toml"),
    include_str!("../mechanisms/connections.toml"),
    include_str!("../mechanisms/producers.toml"),
    include_str!("../mechanisms/transactions.toml"),
    include_str!("../mechanisms/requests.toml"),
    include_str!("../mechanisms/brokers.toml"),
    include_str!("../mechanisms/security.toml"),
];

/// A way in which errors come about. The README beside its file explains the keys.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mechanism {
    /// Its name.
    pub id: String,
    /// The ids of the errors that it gives, each with a weight from 1 (a rare cause of that error) to 9 (the usual one).
    pub errors: SortedMap<String, u32>,
    pub(crate) cause: String,
    pub(crate) check: String,
    pub(crate) fix: String,
    #[serde(default)]
    pub(crate) needs: Vec<String>,
    #[serde(default)]
    pub(crate) runs_if: Vec<String>,
    #[serde(default)]
    pub(crate) likely: Vec<String>,
    #[serde(default)]
    pub(crate) clues: Vec<String>,
    /// The ids of the errors that exclude it.
    #[serde(default)]
    pub against: Vec<String>,
    /// The library whose users it concerns, if it is only one.
    pub client: Option<String>,
    #[serde(default)]
    pub(crate) assume: Parts,
    #[serde(default)]
    pub(crate) shorten: Parts,
    pub(crate) stand_in: Option<String>,
    /// The keys of its scenario. Without them the simulator cannot run it.
    pub run: Option<Table>,
    /// The values for `--set` that end the errors.
    #[serde(default)]
    pub cure: Vec<String>,
}

/// Settings for each part of a setup.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Parts {
    pub brokers: Option<u32>,
    pub broker: Table,
    pub topic: Table,
    pub producer: Table,
    pub consumer: Table,
}

#[derive(Deserialize)]
struct File {
    mechanism: Vec<Mechanism>,
}

/// Lists all mechanisms.
pub fn mechanisms() -> &'static [Mechanism] {
    static ALL: LazyLock<Vec<Mechanism>> = LazyLock::new(|| {
        let read = |text: &&str| toml::from_str::<File>(text).expect("a test reads the mechanisms").mechanism;
        FILES.iter().flat_map(read).collect()
    });
    &ALL
}

/// Lists the phrases to look for in the input, because they make some mechanism likelier.
pub fn clues() -> Vec<&'static str> {
    mechanisms().iter().flat_map(|it| &it.clues).map(String::as_str).collect()
}
