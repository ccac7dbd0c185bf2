//! Masks the connectors' configs that clients send to Connect's REST API.

use serde_json::Value;
use trial_connect_worker::{Connectors, secret};
use trial_scenarios::Scenario;
use trial_scenarios::secret::{AllowList, HIDDEN, Reader};
use trial_sorted::SortedMap;

use super::json::{hide, rewrite, text_of};

/// The configs to remember of one connector.
const CONFIGS_MAX: usize = 16;

type Config = SortedMap<String, String>;

/// The latest configs of each connector, newest first. They give a patch its meaning. The workers may have refused
/// any, so a value stays if it has an effect in one of them.
#[derive(Debug, Default)]
pub(super) struct SentConfigs(SortedMap<String, Vec<Config>>);

impl SentConfigs {
    pub fn of(scenario: &Scenario) -> SentConfigs {
        let declared = scenario.each_cluster().flat_map(|it| Connectors::of(it).declared().to_vec());
        SentConfigs(declared.map(|it| (it.name, vec![it.config])).collect())
    }

    /// Masks a whole config or a patch, also one that a worker will refuse.
    pub fn mask(&mut self, connector: &str, sent: &mut Value, is_patch: bool, allowed: &AllowList) {
        let Value::Object(members) = sent else { return hide(sent) };
        let known = self.0.entry(connector.trim().to_owned()).or_default();

        let mut configs = if is_patch && !known.is_empty() { known.clone() } else { vec![Config::new()] };
        for config in &mut configs {
            config.retain(|name, _| !members.contains_key(name));
            config.extend(members.iter().filter_map(|(name, value)| Some((name.clone(), text_of(value)?))));
        }

        let masked = Vec::from_iter(
            configs.iter().map(|config| allowed.table(Reader::Service(secret::connector), config)),
        );
        for (name, value) in members {
            let kept = masked.iter().filter_map(|config| config.get(name)).find(|kept| *kept != HIDDEN);
            rewrite(value, &|_| kept.map_or(HIDDEN, String::as_str).to_owned());
        }

        for config in configs.into_iter().rev() {
            known.retain(|other| *other != config);
            known.insert(0, config);
        }
        known.truncate(CONFIGS_MAX);
    }
}
