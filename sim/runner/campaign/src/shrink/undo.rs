//! A change that takes a failure away, in a form that still applies after shrinking has dropped entries.

use toml::{Table, Value};
use trial_reports::{RunEdit, SettingEdit};
use trial_scenarios::write::tables;

use super::Case;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Undo {
    settings: Vec<Setting>,
    /// The rest of the change.
    edit: RunEdit,
}

#[derive(Clone, Debug, PartialEq)]
enum Setting {
    Plain(SettingEdit),
    /// `LIST.NUMBER.REST`, with the entry in place of its number.
    OfEntry {
        list: String,
        entry: Table,
        rest: SettingEdit,
    },
}

impl Undo {
    /// Keeps an edit of `case`. Returns `None` if it only takes faults out, which are kept by their kind.
    pub(super) fn of(edit: &RunEdit, case: &Case) -> Option<Undo> {
        let settings = Vec::from_iter(edit.set.iter().map(|it| Setting::read(it, &case.file)));
        let edit = RunEdit { fix_bugs: edit.fix_bugs.clone(), ..RunEdit::default() };
        (!settings.is_empty() || edit != RunEdit::default()).then_some(Undo { settings, edit })
    }

    /// Returns the same change for a smaller case, or `None` if that lacks what the change is about.
    pub(super) fn for_case(&self, case: &Case) -> Option<RunEdit> {
        let set = self.settings.iter().map(|setting| setting.write(&case.file)).collect::<Option<_>>()?;
        Some(RunEdit { set, ..self.edit.clone() })
    }
}

impl Setting {
    fn read(edit: &SettingEdit, file: &Table) -> Setting {
        let numbered = || {
            let (list, rest) = edit.key.split_once('.')?;
            let (number, rest) = rest.split_once('.')?;
            let entry = tables(file, list).nth(number.parse::<usize>().ok()?.checked_sub(1)?)?;
            let rest = SettingEdit::new(rest, &edit.value);
            Some(Setting::OfEntry { list: list.to_owned(), entry: entry.clone(), rest })
        };
        numbered().unwrap_or_else(|| Setting::Plain(edit.clone()))
    }

    /// Shrinking edits entries too, so the most similar one is taken. If that is another, the change will not take the
    /// failure away, and the smaller case is refused.
    fn write(&self, file: &Table) -> Option<SettingEdit> {
        let (list, entry, rest) = match self {
            Setting::Plain(edit) => return Some(edit.clone()),
            Setting::OfEntry { list, entry, rest } => (list, entry, rest),
        };

        let alike = tables(file, list).zip(1..).filter(|(other, _)| purpose(other) == purpose(entry));
        let differences =
            |other: &Table| entry.iter().filter(|(key, value)| other.get(*key) != Some(value)).count();
        let (_, number) = alike.min_by_key(|(other, _)| differences(other))?;
        Some(SettingEdit::new(format!("{list}.{number}.{}", rest.key), &rest.value))
    }
}

/// Returns what shrinking never changes in an entry: a workload's kind, a topic's name, or a step's operations.
fn purpose(entry: &Table) -> Vec<&str> {
    let name = ["kind", "name"].into_iter().find_map(|key| entry.get(key).and_then(Value::as_str));
    name.map_or_else(|| entry.keys().map(String::as_str).collect(), |name| vec![name])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_shrinking(setting: &str, before: &str, after: &str) -> Option<String> {
        let edit = SettingEdit::try_from(setting.to_owned()).unwrap();
        Setting::read(&edit, &before.parse().unwrap()).write(&after.parse().unwrap()).map(String::from)
    }

    #[test]
    fn a_setting_follows_its_entry_to_a_new_number() {
        let slow = "{ kind = 'consume', group = 'b', clients = 2 }";
        let before =
            format!("workload = [{{ kind = 'produce' }}, {{ kind = 'consume', group = 'a' }}, {slow}]");
        let after =
            "workload = [{ kind = 'consume', group = 'a' }, { kind = 'consume', group = 'b', clients = 1 }]";

        assert_eq!(
            after_shrinking("workload.3.enabled=false", &before, after).unwrap(),
            "workload.2.enabled=false"
        );
        assert_eq!(
            after_shrinking("min.insync.replicas=2", &before, after).unwrap(),
            "min.insync.replicas=2"
        );
    }

    #[test]
    fn another_kind_of_step_does_not_stand_in_for_one_that_was_dropped() {
        let before = "admin = [{ at = '1s', delete_topics = ['a'] }, { at = '1s', elect_unclean = ['a-0'] }]";
        let after = "admin = [{ at = '1s', elect_unclean = ['a-0'] }]";
        assert_eq!(after_shrinking("admin.1.enabled=false", before, after), None);
    }
}
