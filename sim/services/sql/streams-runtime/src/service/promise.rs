//! Describes queries to a campaign that tests a promise.

use trial_run_record::SettingEdit;
use trial_service_api::{Actor, SafeguardKind, ScenarioView};
use trial_wire::ApiKey;

use super::{Application, QueryEntry};

pub(super) fn actors(query: &QueryEntry, scenario: &dyn ScenarioView) -> Vec<Actor> {
    let actor = |Application { settings, .. }: &Application| {
        let at_least_once =
            SettingEdit::new(format!("query.{}.processing.guarantee", query.name), "at_least_once");
        Actor {
            hosts: query.servers().collect(),
            promise: query.promise,
            start: query.start.unwrap_or(scenario.warmup()),
            writes: true,
            commit: Some(if settings.exactly_once { ApiKey::EndTxn } else { ApiKey::OffsetCommit }),
            commit_interval: settings.commit_interval,
            safeguards: Vec::from_iter(
                settings.exactly_once.then(|| SafeguardKind::Transaction.removed_by(at_least_once)),
            ),
            ..Actor::default()
        }
    };
    query.program.applications.iter().map(actor).collect()
}
