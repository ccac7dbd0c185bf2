//! `expect.lag_max` and `expect.falls_behind`.

use serde::{Deserialize, Deserializer, de};
use toml::Value;
use trial_node::Span;
use trial_service_api::LagBound;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::{nearest, quantity};

use crate::Scenario;
use crate::check::{Basis, Problems};
use crate::text::meant;

/// The key for all groups that have no bound of their own.
const OTHERS: &str = "*";
/// The time between two samples, which cannot show a shorter wait.
const WAIT_MIN: Span = Span::from_secs(1);

/// The bounds on lag, by group.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "String", extend("type" = ["integer", "string", "object"])))]
pub struct LagBounds(SortedMap<String, LagBound>);

impl LagBounds {
    /// Returns true if no group has a bound.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the bound of a group.
    pub fn of(&self, group: &str) -> Option<LagBound> {
        self.0.get(group).or(self.0.get(OTHERS)).copied()
    }

    /// Lists the groups that have a bound of their own.
    pub fn named(&self) -> impl Iterator<Item = &String> {
        self.0.keys().filter(|group| *group != OTHERS)
    }

    fn add(&mut self, group: Option<&str>, value: &Value) -> Result<(), String> {
        let Some(table) = value.as_table().filter(|table| !table.is_empty()) else {
            self.0.insert(group.unwrap_or(OTHERS).to_owned(), bound(value)?);
            return Ok(());
        };
        // TOML makes tables of a name with dots and without quotes.
        table.iter().try_for_each(|(key, value)| {
            self.add(Some(&group.map_or(key.clone(), |start| format!("{start}.{key}"))), value)
        })
    }
}

impl<'de> Deserialize<'de> for LagBounds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<LagBounds, D::Error> {
        let mut bounds = LagBounds::default();
        bounds.add(None, &Value::deserialize(deserializer)?).map_err(de::Error::custom)?;
        Ok(bounds)
    }
}

fn bound(value: &Value) -> Result<LagBound, String> {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    // `5m` is five minutes, and `5M` five million.
    let count =
        quantity::parse_count(text.trim_end_matches("records").trim()).filter(|_| !text.ends_with('m'));
    match (count, quantity::parse_span(&text)) {
        (Some(records), _) => Ok(LagBound::Records(records)),
        (None, Ok(wait)) if wait >= WAIT_MIN => Ok(LagBound::WaitNs(wait.0)),
        (None, Ok(_)) => {
            Err("lag is sampled once a second; give at least \"1s\", or a number of records".to_owned())
        }
        (None, Err(_)) => {
            Err("write a number of records, a time such as \"30s\", or a table such as { billing = 200 }"
                .to_owned())
        }
    }
}

impl Scenario {
    pub(crate) fn check_lag_bounds(&self, problems: &mut Problems) {
        let expect = &self.expect;
        let known = Vec::from_iter(self.each_cluster().flat_map(Scenario::groups));
        let sorted = SortedSet::from_iter(known.iter().copied());
        let bounded = expect.lag_max.named().map(|group| ("lag_max", group));

        for (key, group) in bounded.chain(expect.falls_behind.iter().map(|group| ("falls_behind", group))) {
            if !sorted.contains(group.as_str()) {
                let hint = match nearest(group, known.iter().copied()) {
                    None if !known.is_empty() => format!("; the groups are {}", known.join(", ")),
                    near => meant(near),
                };
                problems.add_based_on(
                    Basis::Groups,
                    key,
                    format!("{key}: there is no group {group:?}{hint}"),
                );
            } else if expect.lag_max.of(group).is_none() {
                problems.add(key, format!("{key}: group {group:?} has no bound; set `lag_max`"));
            }
        }
    }
}
