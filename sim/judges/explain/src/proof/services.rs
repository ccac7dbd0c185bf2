//! Proposes the settings that a scenario's services and the stages of its promise suspect.

use trial_run_record::{Chain, RunEdit, RunRecord, SettingEdit, Subject};
use trial_scenarios::Scenario;

use super::suspect::{Change, Standing, Suspect};

pub(super) fn suspects(scenario: &Scenario, chain: &Chain) -> Vec<Suspect> {
    let services = scenario.each_cluster().flat_map(|cluster| &cluster.services);
    let offered = services.flat_map(|service| service.deployment.suspects());
    let suspects = offered.filter_map(|offered| {
        let blame = super::blame_of(chain, &offered.setting);
        let is_relevant =
            offered.properties.iter().any(|it| chain.explains.iter().any(|name| name == it.name()));
        let standing =
            if blame.is_some() { Standing::Linked } else { is_relevant.then_some(Standing::Noted)? };

        let changes = offered.remedies.iter().map(|remedy| {
            let edit = RunEdit { set: vec![remedy.setting.clone()], ..RunEdit::default() };
            let phrase = phrase(&offered.setting, &edit.set);
            Change::set(edit, phrase).costing(remedy.price)
        });
        let clause = blame.unwrap_or_else(|| format!("{} {}", offered.setting, offered.effect));
        Some(Suspect::setting(&offered.setting, clause, standing, changes.collect()))
    });
    suspects.collect()
}

pub(super) fn weaknesses(record: &RunRecord, chain: &Chain) -> Vec<Suspect> {
    let explained = record.expectations.iter().filter(|it| chain.expectations.contains(&it.id));
    let of_deletions = explained.flat_map(|it| match &it.subject {
        Subject::MissedDeletions { weaknesses, .. } => &weaknesses[..],
        _ => &[],
    });
    let weaknesses = record.promise.iter().flat_map(|promise| &promise.weaknesses).chain(of_deletions);
    let suspects = weaknesses.clone().map(|weakness| {
        let clause = super::blame_of(chain, &weakness.setting)
            .unwrap_or_else(|| format!("{} {}", weakness.setting, weakness.effect));
        let edit = RunEdit { set: weakness.fix.clone(), ..RunEdit::default() };
        // If several clients have this setting, only the whole key tells which one is meant.
        let is_alone = weaknesses.clone().filter(|it| it.setting == weakness.setting).count() == 1;
        let change = Change::set(edit, phrase(if is_alone { &weakness.setting } else { "" }, &weakness.fix));
        Suspect::setting(&weakness.setting, clause, Standing::Linked, vec![change])
    });
    suspects.collect()
}

/// Describes the edits that replace `setting` by Kafka's names, without the path that leads `--set` to their table.
fn phrase(setting: &str, edits: &[SettingEdit]) -> String {
    let name = setting.split_once('=').map(|(name, _)| name);
    let path = edits.iter().find_map(|edit| edit.key.strip_suffix(name?)).filter(|path| path.ends_with('.'));
    let settings = edits.iter().map(|edit| {
        let whole = edit.to_string();
        whole.strip_prefix(path.unwrap_or_default()).unwrap_or(&whole).to_owned()
    });
    crate::list(settings)
}
