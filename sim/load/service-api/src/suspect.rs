//! The settings that a service offers to `trial why` as possible causes.
//!
//! To add a setting as a possible cause, nothing is needed if `Deployment::settings` lists its `SettingTable`, because
//! the parser makes that list. A known remedy goes into `Deployment::suspects`, and its chain of events into
//! `Findings::accounts`.

use trial_client::properties::{ClientKind, ReadSetting};
use trial_node::Property;
use trial_run_record::SettingEdit;
use trial_sorted::SortedMap;

/// A setting that may cause a harm. `trial why` names it only if the harm goes in runs with one of its remedies.
#[derive(Clone, Debug)]
pub struct ServiceSuspect {
    /// The setting with its present value, as `--set` takes them: `registry.eligible=2`.
    pub setting: String,
    /// Its effect, as a predicate in the past tense.
    pub effect: String,
    /// The properties for whose violations it is tried. It is also tried for any harm whose
    /// [`Mishandled`](trial_run_record::Mishandled) or [`Account`](trial_run_record::Account) names the same `setting`.
    pub properties: Vec<Property>,
    /// The ways to take it away, the mildest first.
    pub remedies: Vec<Remedy>,
}

/// A change that may prevent a harm.
#[derive(Clone, Debug)]
pub struct Remedy {
    /// The setting with its new value.
    pub setting: SettingEdit,
    /// Its cost, as a clause.
    pub price: &'static str,
}

/// All settings that one part reads, as its own parser lists them.
#[derive(Clone, Debug)]
pub struct SettingTable {
    /// The part, as a noun phrase: `connector orders`.
    pub owner: String,
    /// The start of each key for `--set`: `connector.orders.config.`.
    pub prefix: String,
    /// True for a Kafka client, whose timers leave a [`Decision`](trial_node::Decision) when they run out.
    pub is_client: bool,
    /// The settings.
    pub settings: Vec<ReadSetting>,
}

impl SettingTable {
    /// Describes a service's own settings.
    pub fn new(owner: &str, prefix: &str, settings: Vec<ReadSetting>) -> SettingTable {
        SettingTable { owner: owner.to_owned(), prefix: prefix.to_owned(), is_client: false, settings }
    }

    /// Describes a client of the same part, whose keys go on with `infix`.
    pub fn client(&self, kind: ClientKind, infix: &str, given: &SortedMap<String, String>) -> SettingTable {
        let prefix = format!("{}{infix}", self.prefix);
        SettingTable { owner: self.owner.clone(), prefix, is_client: true, settings: kind.settings(given) }
    }
}

/// A join in which each record of a stream looks up the row that a table has at that moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lookup {
    /// The stream's topic.
    pub stream: String,
    /// The table's topic.
    pub table: String,
}
