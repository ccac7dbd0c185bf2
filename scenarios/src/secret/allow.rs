//! Keeps the values that Trial acts on, and hides all others.

use trial_service_api::ScenarioView;
use trial_service_api::secret::{Script, Secrets, SettingsReader, needed, without_comments};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::folded;

use super::{HIDDEN, Mask, find, is_jaas, parts, readers};
use crate::Scenario;
use crate::server_properties::decides_delivery;

type Properties = SortedMap<String, String>;

/// The part of Trial that a table of settings is meant for.
#[derive(Clone, Copy, Debug)]
pub enum Reader {
    /// Brokers, with their topics and groups.
    Server,
    /// A producer or consumer.
    Client,
    /// A service.
    Service(SettingsReader),
}

/// Decides which values of settings may be passed on. The default knows no user and no deployed service.
#[derive(Clone, Debug, Default)]
pub struct AllowList {
    /// Applies to the values that stay.
    mask: Mask,
    users: SortedSet<String>,
    /// In lower case.
    names_in_urls: SortedSet<String>,
    scenario: Option<Box<Scenario>>,
}

impl AllowList {
    /// Returns the list for the settings of `scenario`, and for those that clients send to it.
    pub fn of(scenario: &Scenario, mask: Mask) -> AllowList {
        let clusters = || scenario.each_cluster();
        let names = clusters().flat_map(Scenario::inventories).flat_map(|it| &it.names_in_urls);
        AllowList {
            mask,
            users: clusters().flat_map(|it| it.cluster.user_names()).map(str::to_owned).collect(),
            names_in_urls: names.map(|name| name.to_lowercase()).collect(),
            scenario: Some(Box::new(scenario.clone())),
        }
    }

    /// Returns the same names, each with the part of its value that `reader` acts on.
    pub fn table(&self, reader: Reader, config: &Properties) -> Properties {
        let needed = match reader {
            // A value also stays if a run would get other reservations without it.
            Reader::Server => needed(config, &|name, value| {
                readers::server(name, value)
                    || decides_delivery(name, value) != decides_delivery(name, HIDDEN)
            }),
            Reader::Client => needed(config, &|name, _| readers::client(name)),
            Reader::Service(read) => read(config, self),
        };

        let kept = config.iter().map(|(name, value)| {
            let stays = is_harmless(name, value) || needed.contains(name);
            (name.clone(), if stays { self.used_part(name, value) } else { HIDDEN.to_owned() })
        });
        kept.collect()
    }

    /// Finds the script that the key of a `--set` ends with.
    pub(super) fn script_at(&self, key: &str) -> Option<Script> {
        self.scenario.as_ref()?.scripts().map(|(_, script)| script).find(|script| key.ends_with(script.field))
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
            without_comments(value)
        } else if ["url", "uri", "servers", "hostname"].iter().any(|ending| spelled.ends_with(ending))
            || (value.contains(['?', '@']) && !name.ends_with(".id"))
        {
            parts::address(value, &|word| self.names_in_urls.contains(&word.to_lowercase()))
        } else {
            value.to_owned()
        };
        self.mask.config(name, &used)
    }
}

impl Secrets for AllowList {
    fn server_reads(&self, name: &str, value: &str) -> bool {
        readers::server(name, value)
    }

    fn client_reads(&self, name: &str) -> bool {
        readers::client(name)
    }

    fn clusters(&self) -> Vec<&dyn ScenarioView> {
        self.scenario
            .iter()
            .flat_map(|it| it.each_cluster())
            .map(|cluster| cluster as &dyn ScenarioView)
            .collect()
    }

    fn kept(&self, reader: SettingsReader, name: &str, value: &str) -> String {
        self.value(Reader::Service(reader), name, value)
    }

    fn masked(&self, name: &str, value: &str) -> String {
        self.mask.config(name, value)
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
