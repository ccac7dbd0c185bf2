//! Takes the secrets out of a scenario.

use toml::{Table, Value};
use trial_service_api::secret::Script;

use super::{AllowList, Mask, Reader};
use crate::Scenario;
use crate::change::ChangeError;
use crate::write::document;
use crate::write::tables_mut;

impl Scenario {
    /// Returns the scenario as a simulated run uses and saves it. It has only the values that Trial acts on, and no
    /// secret but the passwords of its users.
    ///
    /// # Errors
    /// [`ChangeError::Invalid`] if the scenario is invalid without them.
    pub fn without_secrets(self) -> Result<Scenario, ChangeError> {
        let file = self.whole_file();
        let masked = self.masked(file.clone(), &self.mask());
        if masked == file { Ok(self) } else { self.reread(&document(&masked)) }
    }

    /// Returns the mask that hides all secrets but the passwords of the scenario's users.
    pub fn mask(&self) -> Mask {
        Mask::keeping(self.each_cluster().flat_map(|it| it.cluster.users.values()))
    }

    /// Returns the scenario as a file with only the values that Trial acts on, and with `mask` applied to those.
    pub fn masked_text(&self, mask: &Mask) -> String {
        document(&self.masked_file(mask))
    }

    /// Like [`Scenario::masked_text`], as a table.
    pub fn masked_file(&self, mask: &Mask) -> Table {
        self.masked(self.whole_file(), mask)
    }

    fn masked(&self, mut file: Table, mask: &Mask) -> Table {
        let allowed = AllowList::of(self, mask.clone());
        mask_entries(self, &mut file, mask);

        for (table, script) in self.scripts() {
            let texts = Vec::from_iter(scripts_mut(&mut file, table, script).map(|value| text_of(value)));
            for (index, value) in scripts_mut(&mut file, table, script).enumerate() {
                rewrite(value, |text| (script.mask)(text, &texts[index + 1..].concat(), &allowed));
            }
        }

        for (reader, config) in settings_mut(self, &mut file) {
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
        let mut file = self.whole_file();
        mask_entries(self, &mut file, &mask);
        for (name, value) in settings_mut(self, &mut file).into_iter().flat_map(|(_, config)| config) {
            rewrite(value, |text| mask.config(name, text));
        }

        for (table, script) in self.scripts() {
            for value in scripts_mut(&mut file, table, script) {
                rewrite(value, |text| (script.mask)(text, &self.source, &AllowList::of(self, mask.clone())));
            }
        }
        document(&file)
    }

    /// Lists the tables whose entries hold a script.
    pub(super) fn scripts(&self) -> impl Iterator<Item = (&'static str, Script)> {
        self.known_services.manifests().filter_map(|service| Some((service.table, service.script?)))
    }
}

/// Lists all tables of settings. Those of a service that has no reader keep only the values of clients.
fn settings_mut<'a>(scenario: &Scenario, file: &'a mut Table) -> Vec<(Reader, &'a mut Table)> {
    let mut tables = Vec::new();
    for (list, part) in file.iter_mut() {
        let of_service =
            scenario.known_services.manifests().find(|it| it.table == list).and_then(|it| it.reader);
        let entries = match part {
            Value::Array(entries) => entries.as_mut_slice(),
            one => std::slice::from_mut(one),
        };
        for (key, value) in entries.iter_mut().flat_map(children) {
            let reader = match (list.as_str(), key.as_str()) {
                (_, "topic_config" | "node_config" | "roll") => {
                    tables.extend(
                        children(value).filter_map(|(_, it)| Some((Reader::Server, it.as_table_mut()?))),
                    );
                    continue;
                }
                ("cluster" | "topic" | "share_group", "config") | (_, "broker_config") => Reader::Server,
                (_, "config") => of_service.map_or(Reader::Client, Reader::Service),
                (_, "producer" | "consumer") => Reader::Client,
                _ => continue,
            };
            tables.extend(value.as_table_mut().map(|table| (reader, table)));
        }
    }
    tables
}

fn scripts_mut<'a>(
    file: &'a mut Table,
    table: &'static str,
    script: Script,
) -> impl Iterator<Item = &'a mut Value> {
    let fields = tables_mut(file, table).filter_map(move |entry| entry.get_mut(script.field));
    fields.map(|field| if field.get("text").is_some() { &mut field["text"] } else { field })
}

/// Masks all but the settings and the scripts.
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
            "database" => rewrite(value, |url| mask.address(url)),
            "proxy" => children(value).for_each(|(_, url)| rewrite(url, |url| mask.address(url))),
            "users" | "header" => {
                for (_, password) in children(value) {
                    rewrite(password, |text| mask.config("password", text));
                }
            }
            "exec" | "heal" | "command" | "result" | "reset" | "cleanup" | "send" | "http" => {
                mask_command(value, mask)
            }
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
