//! Changes a scenario as if its file had been edited: `--set` and `--without-fault`.

mod assignments;
mod clusters;
mod set;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};
use toml::{Table, Value};
use trial_sorted::{SortedMap, SortedSet};

use crate::Scenario;
use crate::write::{document, section, tables_mut};
pub use set::{Setting, UNSET};

const WHERE_KEYS_ARE: &str = "`trial list --configs` has those of brokers and topics, and \
    docs/reference/scenarios.md#client-properties those of clients; or give a path such as topic.orders.partitions";

/// A change that does not fit the scenario.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// The text is not of the form `key=value`.
    #[error("expected KEY=VALUE, as in min.insync.replicas=2 or cluster.nodes=5")]
    Malformed,
    /// The key is neither a config nor a field.
    #[error(
        "{key} is neither a config nor a field; {}",
        nearest.map_or(WHERE_KEYS_ARE.to_owned(), |it| format!("did you mean {it}?"))
    )]
    UnknownKey {
        /// The key.
        key: String,
        /// The closest config.
        nearest: Option<&'static str>,
    },
    /// The key belongs to a part that the scenario lacks.
    #[error("the scenario has no {0} to set this for")]
    NoSuchPart(String),
    /// The changed scenario is invalid.
    #[error("{0}")]
    Invalid(String),
}

/// The faults that were taken out of a run. The others keep their numbers, which count from 1: first the
/// scenario's, then those injected by hand.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovedFaults {
    taken: SortedSet<usize>,
    /// The numbers beyond the scenario's own faults that have not come up yet.
    awaited: SortedSet<usize>,
}

impl RemovedFaults {
    /// Returns the number of the fault at an index of the changed plan.
    pub fn number(&self, index: usize) -> usize {
        self.taken.iter().fold(index + 1, |number, taken| number + usize::from(*taken <= number))
    }

    /// Returns the index of a fault in the changed plan, unless it was taken out.
    pub fn index(&self, number: usize) -> Option<usize> {
        number.checked_sub(1 + self.taken.range(..number).count()).filter(|_| !self.taken.contains(&number))
    }

    /// Returns true if the fault that would get this index is to be left out.
    pub fn take(&mut self, index: usize) -> bool {
        let number = self.number(index);
        self.awaited.remove(&number) && self.taken.insert(number)
    }

    /// A number that was to be taken out, but that no fault has had so far.
    pub fn unmatched(&self) -> Option<usize> {
        self.awaited.first().copied()
    }
}

impl Scenario {
    /// Returns the scenario's TOML for editing. It lacks `[[observed]]`, which is true only of the scenario as written.
    pub fn file(&self) -> Table {
        let mut file = self.whole_file();
        file.remove("observed");
        file
    }

    /// Returns the scenario's TOML, including what flags have fixed or allowed.
    pub(crate) fn whole_file(&self) -> Table {
        let mut file: Table = self.source.parse().expect("the scenario was parsed from this text");
        let fix_bugs: Vec<&str> = self.cluster.fix_bugs.iter().map(|fault| fault.name()).collect();
        let allow = self.expect.allow.names();
        for cluster in tables_mut(&mut file, "cluster") {
            cluster.extend((!fix_bugs.is_empty()).then(|| ("fix_bugs".to_owned(), fix_bugs.clone().into())));
            cluster.extend(self.cluster.bug.map(|bug| ("bug".to_owned(), bug.name().into())));
        }
        if !allow.is_empty() {
            section(&mut file, "expect").insert("allow".to_owned(), allow.into());
        }
        if let Some(path) = &self.machine.machines {
            section(&mut file, "machine")
                .insert("machines".to_owned(), path.to_string_lossy().as_ref().into());
        }
        file
    }

    /// Applies settings in order, and validates the result.
    ///
    /// # Errors
    /// [`ChangeError`].
    pub fn with_settings(&self, settings: &[Setting]) -> Result<Scenario, ChangeError> {
        let mut file = self.file();
        settings.iter().try_for_each(|setting| setting.apply_to_clusters(self, &mut file))?;
        for cluster in self.each_cluster() {
            cluster.edit_own_part(&mut file, |part| assignments::fit(cluster, part));
        }
        if settings.iter().any(Setting::is_unset) {
            set::remove_unset(&mut file);
        }
        self.reread(&document(&file))
    }

    /// Returns notes on the settings that have no effect or can be read in two ways.
    pub fn notes_on(&self, settings: &[Setting]) -> Vec<String> {
        let Ok(changed) = self.with_settings(settings) else { return Vec::new() };
        let known = self.notes();
        let mut notes: Vec<String> = changed.notes().into_iter().filter(|it| !known.contains(it)).collect();

        let gives = |settings: &[Setting], file: &Table| {
            self.with_settings(settings).is_ok_and(|scenario| scenario.file() == *file)
        };
        for (index, setting) in settings.iter().enumerate() {
            notes.extend(setting.overridden_default(self));
            notes.extend(setting.needs_machine(&changed));
            let earlier = &settings[..index];
            let later = &settings[index + 1..];
            let so_far = self.with_settings(&settings[..=index]).map(|scenario| scenario.file());
            let mattered = !so_far.is_ok_and(|file| gives(earlier, &file));
            if mattered && !later.contains(setting) && gives(&[earlier, later].concat(), &changed.file()) {
                notes.push(format!("{} has no effect, because a later --set overrides it", setting.key()));
            }
        }
        notes
    }

    /// Takes out the faults with these numbers; see [`RemovedFaults::unmatched`] for those that it lacks.
    ///
    /// # Errors
    /// [`ChangeError::Invalid`].
    pub fn without_faults(&self, numbers: &[usize]) -> Result<Scenario, ChangeError> {
        let mut file = self.file();
        let mut removed = self.removed_faults.clone();
        removed.awaited.extend(numbers.iter().filter(|number| !removed.taken.contains(number)));
        if let Some(Value::Array(faults)) = file.get_mut("fault") {
            for fault in std::mem::take(faults) {
                if !removed.take(faults.len()) {
                    faults.push(fault);
                }
            }
        }
        Ok(Scenario { removed_faults: removed, ..self.reread(&document(&file))? })
    }

    /// Replaces a nemesis by the scenario that it `drew` in one run, if there is one.
    #[must_use]
    pub fn pinned(&self, drew: Option<&str>) -> Scenario {
        drew.and_then(|text| self.reread(text).ok()).unwrap_or_else(|| self.clone())
    }

    /// Returns the scenario as a file, with every change that was made to it.
    pub fn current_text(&self) -> String {
        document(&self.whole_file())
    }

    /// Lists the values that the file gives in these tables, by their key for `--set`.
    pub fn values_in(&self, tables: &[&str]) -> SortedMap<String, String> {
        let file = self.file();
        let mut values = SortedMap::new();
        for name in tables {
            for (key, value) in file.get(*name).and_then(Value::as_table).unwrap_or(&Table::new()) {
                values.insert(
                    format!("{name}.{key}"),
                    value.as_str().map_or_else(|| value.to_string(), str::to_owned),
                );
            }
        }
        values
    }

    pub(crate) fn reread(&self, text: &str) -> Result<Scenario, ChangeError> {
        let read = self.read_edited(text).map_err(|error| ChangeError::Invalid(error.what))?;
        let variant = if read.all_variants().contains(&self.variant) { self.variant } else { read.variant };
        Ok(Scenario { variant, removed_faults: self.removed_faults.clone(), ..read })
    }
}
