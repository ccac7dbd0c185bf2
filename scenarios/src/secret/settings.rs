//! Takes the values without an effect out of `--set`.
//!
//! A key has many spellings and may reach several tables. So a value is hidden if the saved scenario is the same
//! without it.

use toml::{Table, Value};
use trial_service_api::ConfigFile;

use super::allow::is_harmless;
use super::scenario::text_of;
use super::{AllowList, HIDDEN};
use crate::{Scenario, Setting, UNSET};

/// A value of up to this length is not worth reading the scenario again.
const TRIVIAL_BYTES: usize = 3;

impl Scenario {
    /// Returns settings that make the same simulated run of this scenario, and have only the values that it needs.
    pub fn needed_of(&self, settings: &[Setting]) -> Vec<Setting> {
        let mut needed = settings.to_vec();
        let Ok(changed) = self.with_settings(settings) else { return needed };
        let saved = changed.masked_file(&changed.mask());
        let allowed = AllowList::of(&changed, changed.mask());

        for (index, setting) in settings.iter().enumerate() {
            let mut adopt = |text: String| {
                let mut tried = needed.clone();
                tried[index].text = text;
                let is_same = self.with_settings(&tried).is_ok_and(|it| it.masked_file(&it.mask()) == saved);
                if is_same {
                    needed = tried;
                }
                is_same
            };

            match setting.text.parse() {
                Ok(Value::Table(table)) => {
                    let is_nested = setting.key.ends_with(".node_config") || setting.key.ends_with(".roll");
                    allowed.reduce_each(if is_nested { table } else { flat(table) }, &mut |table| {
                        adopt(Value::Table(table.clone()).to_string())
                    });
                }
                _ if let Some(table) = pasted(setting) => {
                    allowed.reduce_each(table, &mut |table| adopt(lines(table)));
                }
                Ok(Value::String(text)) => _ = allowed.reduce(&setting.key, &text, &mut adopt),
                _ => _ = allowed.reduce(&setting.key, &setting.text, &mut adopt),
            }
        }
        needed
    }
}

impl Setting {
    /// Returns true if its value cannot be a secret.
    pub fn is_trivial(&self) -> bool {
        is_trivial(&self.key, &self.text)
    }
}

impl AllowList {
    /// Returns the least of a value that `adopt` accepts, unless all of it is needed.
    fn reduce(&self, name: &str, value: &str, adopt: &mut dyn FnMut(String) -> bool) -> Option<String> {
        if is_trivial(name, value) {
            return None;
        }
        let part = match self.script_at(name) {
            Some(script) => (script.mask)(value, "", self),
            None => self.used_part(name, value),
        };
        [HIDDEN.to_owned(), part].into_iter().find(|less| less != value && adopt(less.clone()))
    }

    fn reduce_each(&self, mut table: Table, adopt: &mut dyn FnMut(&Table) -> bool) {
        for (name, value) in table.clone() {
            if let Value::Table(inner) = value {
                self.reduce_each(flat(inner), &mut |less| {
                    let mut tried = table.clone();
                    tried.insert(name.clone(), less.clone().into());
                    let is_adopted = adopt(&tried);
                    if is_adopted {
                        table = tried;
                    }
                    is_adopted
                });
                continue;
            }

            let less = self.reduce(&name, &text_of(&value), &mut |less| {
                table.insert(name.clone(), less.into());
                adopt(&table)
            });
            table.insert(name, less.map_or(value, Value::String));
        }
    }
}

fn is_trivial(name: &str, value: &str) -> bool {
    value.len() <= TRIVIAL_BYTES || value == UNSET || is_harmless(name, value)
}

/// Reads the JSON or the lines that a setting gives for a whole table.
fn pasted(setting: &Setting) -> Option<Table> {
    let is_table = setting.holds_configs() && setting.text.contains(['=', ':']);
    let file = ConfigFile::parse(&setting.text).ok().filter(|_| is_table)?;
    Some(file.config.into_iter().map(|(name, value)| (name, value.into())).collect())
}

fn lines(table: &Table) -> String {
    let escaped = |value| text_of(value).replace('\\', "\\\\").replace('\n', "\\n");
    Vec::from_iter(table.iter().map(|(name, value)| format!("{name}={}", escaped(value)))).join("\n")
}

/// Undoes TOML's reading of dots in names.
fn flat(table: Table) -> Table {
    let mut joined = Table::new();
    for (name, value) in table {
        match value {
            Value::Table(inner) => {
                joined.extend(flat(inner).into_iter().map(|(end, it)| (format!("{name}.{end}"), it)))
            }
            value => _ = joined.insert(name, value),
        }
    }
    joined
}
