//! `SET` and `UNSET`. The catalog keeps all settings, and obeys those that concern the compiler.

use trial_streams_operators::{COMPILER_SETTINGS, standard_setting_name};

use super::Catalog;
use super::formats::parse_format;
use crate::Statement;
use crate::error::{Result, ensure};
use crate::syntax::Name;

impl Catalog {
    /// Gives a setting a value that `SET` cannot change.
    ///
    /// # Errors
    /// The cause and the fix, if the setting concerns the compiler and the value is invalid.
    pub fn fix_setting(&mut self, name: &str, value: &str) -> std::result::Result<(), String> {
        let name = standard_setting_name(name);
        check(&name, &Name { text: value.into(), at: 0 }).map_err(|mistake| mistake.message)?;
        if COMPILER_SETTINGS.contains(&name.as_str()) {
            self.fixed_properties.insert(name, value.into());
        }
        Ok(())
    }

    pub(super) fn set(&mut self, name: String, value: Option<Name>) -> Result<Statement> {
        let standard = standard_setting_name(&name);
        value.iter().try_for_each(|value| check(&standard, value))?;

        // The last statement counts, however it spells the name.
        self.properties.retain(|known, _| standard_setting_name(known) != standard);
        let value = value.map(|value| value.text);
        self.properties.extend(value.clone().map(|value| (name.clone(), value)));
        Ok(Statement::Set { name, value })
    }

    /// Looks up one of the [`COMPILER_SETTINGS`].
    pub(super) fn setting(&self, standard_name: &str) -> Option<&str> {
        debug_assert!(COMPILER_SETTINGS.contains(&standard_name));
        let mut all = self.fixed_properties.iter().chain(&self.properties);
        all.find(|(name, _)| standard_setting_name(name) == standard_name).map(|(_, value)| value.trim())
    }
}

fn check(name: &str, value: &Name) -> Result<()> {
    let text = value.text.trim();
    match name {
        "ksql.functions.collect.list.limit" | "ksql.functions.collect.set.limit" => {
            ensure!(text.parse::<i32>().is_ok(), value.at, "the limit must be a whole number; -1 means none");
        }
        "ksql.persistence.wrap.single.values" => {
            ensure!(text.to_lowercase().parse::<bool>().is_ok(), value.at, "the value must be true or false");
        }
        "ksql.persistence.default.format.key" | "ksql.persistence.default.format.value" => {
            _ = parse_format(value)?
        }
        _ => {}
    }
    Ok(())
}
