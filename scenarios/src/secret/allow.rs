//! Keeps the values that Trial acts on, and hides all others.

use trial_connect::task::{self, TaskSettings};
use trial_connect::{ConnectDeployment, WorkerSettings};
use trial_connector::Properties;
use trial_sorted::SortedSet;
use trial_text::folded;

use super::{HIDDEN, Mask, find, is_jaas, parts, readers};
use crate::Scenario;

/// The part of Trial that a table of settings is meant for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    /// Brokers, with their topics and groups.
    Server,
    /// A producer or consumer.
    Client,
    /// A query or the ksqlDB port.
    Query,
    /// Connect's workers.
    Worker,
    /// A connector.
    Connector,
    /// A mirror.
    Mirror,
}

/// Decides which values of settings may be passed on. The default knows no user, database or connector class.
#[derive(Clone, Debug, Default)]
pub struct AllowList {
    /// Applies to the values that stay.
    pub(super) mask: Mask,
    users: SortedSet<String>,
    /// In lower case.
    databases: SortedSet<String>,
    /// The workers of each cluster that has any.
    workers: Vec<TaskSettings>,
}

impl AllowList {
    /// Returns the list for the settings of `scenario`, and for those that clients send to it.
    pub fn of(scenario: &Scenario, mask: Mask) -> AllowList {
        let clusters = || scenario.each_cluster();
        let workers = |cluster: &Scenario| Some(ConnectDeployment::of(cluster)?.worker_config(cluster).tasks);
        let file = scenario.file();
        let tables = crate::clusters::entries(&file, "table").iter();
        let databases = tables.map(|table| table.get("database").and_then(|it| it.as_str()));
        AllowList {
            mask,
            users: clusters().flat_map(|it| it.cluster.users.keys().cloned()).collect(),
            databases: databases.flatten().map(str::to_lowercase).collect(),
            workers: clusters().filter_map(workers).collect(),
        }
    }

    /// Returns the same names, each with the part of its value that `reader` acts on.
    pub fn table(&self, reader: Reader, config: &Properties) -> Properties {
        let keep = |is_read: &dyn Fn(&str, &str) -> bool| {
            let kept = |name: &str, value: &str| {
                let stays = is_harmless(name, value)
                    || is_read(name, value)
                    || readers::reservation(reader, config, name, value);
                if stays { self.used_part(name, value) } else { HIDDEN.to_owned() }
            };
            config.iter().map(|(name, value)| (name.clone(), kept(name, value))).collect()
        };

        match reader {
            Reader::Server => keep(&readers::server),
            Reader::Client => keep(&|name, _| readers::client(name)),
            Reader::Query => keep(&readers::query),
            Reader::Worker => {
                let validation = WorkerSettings::validate(config);
                keep(&|name, _| readers::connect(&validation, name))
            }
            Reader::Connector => {
                let mut validation = task::validate(config, &readers::without_plugins());
                for workers in &self.workers {
                    validation.merge(task::validate(config, workers));
                }
                keep(&|name, _| readers::connect(&validation, name))
            }
            Reader::Mirror => {
                let is_read = readers::mirror(config);
                keep(&|name, _| is_read(name))
            }
        }
    }

    /// Like [`AllowList::table`], for a setting whose meaning depends on no other.
    pub fn value(&self, reader: Reader, name: &str, value: &str) -> String {
        let alone = Properties::from([(name.to_owned(), value.to_owned())]);
        self.table(reader, &alone).into_values().collect()
    }

    /// Hides the secrets within a value that is read.
    pub(super) fn used_part(&self, name: &str, value: &str) -> String {
        // Hosted clusters use an API key as the user's name.
        let is_user = |name: &str| self.users.contains(name);
        let spelled = folded(name);
        let used = if is_jaas(name) && value.contains("LoginModule") {
            parts::login(value, &is_user)
        } else if spelled.contains("sasl") && spelled.ends_with("username") && !is_user(value) {
            HIDDEN.to_owned()
        } else if name == "query" {
            super::sql::without_comments(value)
        } else if ["url", "uri", "servers", "hostname"].iter().any(|ending| spelled.ends_with(ending))
            || (value.contains(['?', '@']) && !name.ends_with(".id"))
        {
            parts::address(value, &|word| self.databases.contains(&word.to_lowercase()))
        } else {
            value.to_owned()
        };
        self.mask.config(name, &used)
    }
}

/// Returns true for a switch, a time, a size, or a reference to a value that is kept elsewhere.
pub(super) fn is_harmless(name: &str, value: &str) -> bool {
    let is_measure =
        [".ms", ".bytes"].iter().any(|unit| name.ends_with(unit)) && value.parse::<i64>().is_ok();
    // In Spring's `${NAME:default}`, the second part is the value itself.
    let has_default = value.matches(':').count() == 1 && !value.starts_with("${env:");
    let is_reference = value.starts_with("${") && !has_default && find::is_placeholder(value);
    is_measure
        || is_reference
        || ["", "true", "false", "null"].iter().any(|it| value.eq_ignore_ascii_case(it))
}
