//! Takes the secrets out of a scenario.

use toml::{Table, Value};

use super::Mask;
use crate::Scenario;
use crate::change::ChangeError;

impl Scenario {
    /// Returns the scenario as a simulated run uses and saves it. No secret but the password of one of its users
    /// can matter there, so the others are hidden.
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

    /// Returns the scenario as a file without comments, and with `mask` applied to its secrets.
    pub fn masked_text(&self, mask: &Mask) -> String {
        self.masked_file(mask).to_string()
    }

    /// Like [`Scenario::masked_text`], as a table.
    pub fn masked_file(&self, mask: &Mask) -> Table {
        let mut file = self.file();
        if let Some(about) = file.get_mut("about") {
            rewrite(about, |text| mask.text(text));
        }

        let can_hold_secrets =
            |name: &str| matches!(name, "cluster" | "app") || self.lists().any(|list| list == name);
        for (_, part) in file.iter_mut().filter(|(name, _)| can_hold_secrets(name)) {
            let entries = match part {
                Value::Array(entries) => entries.as_mut_slice(),
                one => std::slice::from_mut(one),
            };
            for entry in entries.iter_mut().filter_map(Value::as_table_mut) {
                mask_entry(entry, mask);
            }
        }
        file
    }
}

fn mask_entry(entry: &mut Table, mask: &Mask) {
    for (key, value) in entry {
        match key.as_str() {
            "config" | "producer" | "consumer" | "broker_config" | "env" => mask_configs(value, mask),
            "topic_config" => {
                for (_, configs) in children(value) {
                    mask_configs(configs, mask);
                }
            }
            "users" => {
                for (_, password) in children(value) {
                    rewrite(password, |text| mask.config("password", text));
                }
            }
            "sql" => {
                let script = if value.get("text").is_some() { &mut value["text"] } else { value };
                rewrite(script, |script| mask.sql(script));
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

fn text_of(value: &Value) -> String {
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
