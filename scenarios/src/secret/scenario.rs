//! Takes the secrets out of a scenario.

use toml::{Table, Value};

use super::{AllowList, Mask, Reader};
use crate::Scenario;
use crate::change::ChangeError;
use crate::write::tables_mut;

impl Scenario {
    /// Returns the scenario as a simulated run uses and saves it. It has only the values that Trial acts on, and no
    /// secret but the passwords of its users.
    ///
    /// # Errors
    /// [`ChangeError::Invalid`] if the scenario is invalid without them.
    pub fn without_secrets(self) -> Result<Scenario, ChangeError> {
        let masked = self.masked_text(&self.mask());
        if masked == self.current_text() { Ok(self) } else { self.reread(&masked) }
    }

    /// Returns the mask that hides all secrets but the passwords of the scenario's users.
    pub fn mask(&self) -> Mask {
        Mask::keeping(self.each_cluster().flat_map(|it| it.cluster.users.values()))
    }

    /// Returns the scenario as a file with only the values that Trial acts on, and with `mask` applied to those.
    pub fn masked_text(&self, mask: &Mask) -> String {
        self.masked_file(mask).to_string()
    }

    /// Like [`Scenario::masked_text`], as a table.
    pub fn masked_file(&self, mask: &Mask) -> Table {
        let allowed = AllowList::of(self, mask.clone());
        let mut file = self.file();
        mask_entries(self, &mut file, mask);

        let scripts = Vec::from_iter(scripts_mut(&mut file).map(|script| text_of(script)));
        for (index, script) in scripts_mut(&mut file).enumerate() {
            rewrite(script, |text| allowed.sql(text, &scripts[index + 1..].concat()));
        }

        for (reader, config) in settings_mut(&mut file) {
            let given = config.iter().map(|(name, value)| (name.clone(), text_of(value))).collect();
            for (name, kept) in allowed.table(reader, &given) {
                rewrite(&mut config[&name], |_| kept.clone());
            }
        }
        file
    }

    /// Returns the text of a scenario that was saved before. An earlier release kept more values, and their bytes
    /// are part of its run, so only the evident secrets go.
    pub fn text_as_saved(&self) -> String {
        let mask = self.mask();
        let mut file = self.file();
        mask_entries(self, &mut file, &mask);
        for (name, value) in settings_mut(&mut file).into_iter().flat_map(|(_, config)| config) {
            rewrite(value, |text| mask.config(name, text));
        }
        for script in scripts_mut(&mut file) {
            rewrite(script, |text| AllowList::of(self, mask.clone()).sql(text, &self.source));
        }
        file.to_string()
    }
}

/// Lists all tables of settings. Those of a service that has no reader here keep only the values of clients.
fn settings_mut(file: &mut Table) -> Vec<(Reader, &mut Table)> {
    let mut tables = Vec::new();
    for (list, part) in file.iter_mut() {
        let entries = match part {
            Value::Array(entries) => entries.as_mut_slice(),
            one => std::slice::from_mut(one),
        };
        for (key, value) in entries.iter_mut().flat_map(children) {
            let reader = match (list.as_str(), key.as_str()) {
                (_, "topic_config") => {
                    tables.extend(
                        children(value).filter_map(|(_, it)| Some((Reader::Server, it.as_table_mut()?))),
                    );
                    continue;
                }
                ("cluster" | "topic" | "share_group", "config") | (_, "broker_config") => Reader::Server,
                ("query" | "ksql", "config") => Reader::Query,
                ("connect", "config") => Reader::Worker,
                ("connector", "config") => Reader::Connector,
                ("mirror", "config") => Reader::Mirror,
                (_, "config" | "producer" | "consumer") => Reader::Client,
                _ => continue,
            };
            tables.extend(value.as_table_mut().map(|table| (reader, table)));
        }
    }
    tables
}

fn scripts_mut(file: &mut Table) -> impl Iterator<Item = &mut Value> {
    let scripts = tables_mut(file, "query").filter_map(|entry| entry.get_mut("sql"));
    scripts.map(|sql| if sql.get("text").is_some() { &mut sql["text"] } else { sql })
}

/// Masks all but the settings and the SQL.
fn mask_entries(scenario: &Scenario, file: &mut Table, mask: &Mask) {
    if let Some(about) = file.get_mut("about") {
        rewrite(about, |text| mask.text(text));
    }
    for list in scenario.lists().chain(["cluster", "app"]) {
        tables_mut(file, list).for_each(|entry| mask_entry(entry, mask));
    }
}

fn mask_entry(entry: &mut Table, mask: &Mask) {
    for (key, value) in entry {
        match key.as_str() {
            "env" => mask_configs(value, mask),
            "users" => {
                for (_, password) in children(value) {
                    rewrite(password, |text| mask.config("password", text));
                }
            }
            "exec" | "heal" | "command" | "result" | "reset" => mask_command(value, mask),
            _ => {}
        }
    }
}

/// Masks a command for the shell, or a list of words.
fn mask_command(command: &mut Value, mask: &Mask) {
    let Value::Array(items) = command else { return rewrite(command, |script| mask.text(script)) };
    let words: Vec<String> = items.iter().map(text_of).collect();
    for (item, masked) in items.iter_mut().zip(mask.words(&words)) {
        rewrite(item, |_| masked.clone());
    }
}

pub(super) fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn mask_configs(configs: &mut Value, mask: &Mask) {
    for (name, value) in children(configs) {
        rewrite(value, |text| mask.config(name, text));
    }
}

fn children(table: &mut Value) -> impl Iterator<Item = (&String, &mut Value)> {
    table.as_table_mut().into_iter().flatten()
}

/// Masks a value as text, because a password may be a number. A value without a secret keeps its type.
fn rewrite(value: &mut Value, mask: impl Fn(&str) -> String) {
    let text = text_of(value);
    let masked = mask(&text);
    if masked != text {
        *value = masked.into();
    }
}
