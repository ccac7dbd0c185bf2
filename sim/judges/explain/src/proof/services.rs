//! Proposes the settings that a scenario's services and the stages of its promise suspect.

use trial_run_record::{Chain, RunEdit, RunRecord, SuspectKind};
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
            Change::new(edit, format!("with {}", remedy.setting)).costing(remedy.price)
        });
        let clause = blame.unwrap_or_else(|| format!("{} {}", offered.setting, offered.effect));
        Some(Suspect::new(SuspectKind::Setting, &offered.setting, clause, standing, changes.collect()))
    });
    suspects.collect()
}

pub(super) fn weaknesses(record: &RunRecord, chain: &Chain) -> Vec<Suspect> {
    let weaknesses = record.promise.iter().flat_map(|promise| &promise.weaknesses);
    let suspects = weaknesses.map(|weakness| {
        let clause = super::blame_of(chain, &weakness.setting)
            .unwrap_or_else(|| format!("{} {}", weakness.setting, weakness.effect));
        let edit = RunEdit { set: weakness.cure.clone(), ..RunEdit::default() };
        let settings = Vec::from_iter(weakness.cure.iter().map(ToString::to_string));
        let change = Change::new(edit, format!("with {}", settings.join(" and ")));
        Suspect::new(SuspectKind::Setting, &weakness.setting, clause, Standing::Linked, vec![change])
    });
    suspects.collect()
}
