//! Says where workers and connectors may have acted otherwise than the real ones.

use trial_connect_api::{Properties, Validation, WholePattern, has_placeholder, is_harmless};
use trial_service_api::{Inventory, Reservation, ReservationKind, ScenarioView};
use trial_sorted::SortedSet;

use super::ConnectDeployment;
use crate::ExactlyOnce;
use crate::secret::HISTORY_TOPIC;
use crate::watch::ConnectRecord;

/// Lists the reservations on the parts of `owner` that Trial does not model.
pub(super) fn gaps(owner: &str, validation: &Validation) -> Vec<Reservation> {
    let gaps = SortedSet::from_iter(&validation.gaps);
    gaps.into_iter().map(|gap| ReservationKind::NotJudged.because(format!("{owner}: {gap}"))).collect()
}

/// Adds the notes and reservations on the settings of `owner` that are not obeyed.
pub(super) fn add_unobeyed(
    inventory: &mut Inventory,
    owner: &str,
    validation: &Validation,
    config: &Properties,
) {
    let listed = |what: &str, names: &[&str]| {
        (!names.is_empty()).then(|| format!("{owner}: {what}: {}", names.join(", ")))
    };
    let left_out = validation.left_out(config);
    let idle = listed("these settings have no effect here", &left_out);
    inventory.notes.extend(idle.map(|what| ReservationKind::NoEffect.because(what)));
    let caveats = validation.caveats.iter().map(|caveat| format!("{owner}: {caveat}"));
    inventory.notes.extend(caveats.map(|what| ReservationKind::SettingIgnored.because(what)));
    for (name, value) in config.iter().filter(|(name, _)| !left_out.contains(&name.as_str())) {
        inventory.notes.extend(
            WholePattern::note_on(value)
                .map(|note| ReservationKind::Reading.because(format!("{owner}: {name}: {note}"))),
        );
    }
    inventory.reservations.extend(gaps(owner, validation));

    // Any address leads to a simulated database, so a placeholder in one does no harm.
    let is_unresolved = |name: &str, value: &str| {
        has_placeholder(value) && !matches!(name, "connection.url" | "database.hostname")
    };
    let unobeyed =
        config.iter().filter(|(name, value)| left_out.contains(&name.as_str()) || is_unresolved(name, value));
    let deciding =
        Vec::from_iter(unobeyed.map(|(name, _)| name.as_str()).filter(|name| !is_harmless(name, config)));

    let sentences = listed("these settings can decide what is delivered, but are not supported", &deciding);
    inventory.reservations.extend(sentences.map(|what| ReservationKind::SettingIgnored.because(what)));
}

/// Debezium fails at a restart if its schema history is incomplete, and Trial writes none. That matters only for a
/// topic of the scenario, since the one that Debezium creates keeps everything.
pub(super) fn expiring_history(
    connector: &str,
    config: &Properties,
    scenario: &dyn ScenarioView,
) -> Option<Reservation> {
    let name = HISTORY_TOPIC.iter().find_map(|key| config.get(*key))?.trim();
    let topic = scenario.topics().into_iter().find(|topic| topic.name == name)?;

    let value = |key: &str| {
        topic.config.get(key).map(|it| it.text()).or_else(|| scenario.broker_config(&format!("log.{key}")))
    };
    let keeps_all = value("retention.ms").is_some_and(|it| it == "-1")
        && value("retention.bytes").is_none_or(|it| it == "-1")
        && value("cleanup.policy").is_none_or(|it| it == "delete");
    (!keeps_all).then(|| {
        ReservationKind::SettingIgnored.because(format!(
            "connector {connector}: Trial writes no schema history, and Debezium cannot restart once {name} has lost a part \
             of it; give that topic retention.ms=-1, retention.bytes=-1 and cleanup.policy=delete"
        ))
    })
}

impl ConnectDeployment {
    /// Lists the documented differences from Kafka's workers that touch a bound of this run.
    pub(super) fn known_differences(&self, record: &ConnectRecord) -> Vec<Reservation> {
        let bounds = &self.connectors.expected;
        let has_lost_coordinator = record.coordinator_losses > 0;
        let has_moved_task = record.workers > 1 && record.connectors.iter().any(|it| it.longest_down_ns > 0);
        let fences = self.settings.exactly_once == ExactlyOnce::Enabled;

        let differences = [
            (
                has_lost_coordinator && bounds.iter().any(|it| it.twice_max.is_some()),
                "twice_max: a worker without a coordinator stopped its tasks, which Kafka's does not always do",
            ),
            (
                has_lost_coordinator && self.expected.iter().any(|it| it.rebalances_max.is_some()),
                "rebalances_max: a worker that cannot read its configs stays in the group, where Kafka's leaves",
            ),
            (
                fences && has_moved_task && bounds.iter().any(|it| it.failures_max.is_some()),
                "failures_max: a new exactly-once task waits for a leader that is away, where Kafka's fails",
            ),
        ];
        let met = differences.into_iter().filter(|(is_met, _)| *is_met);
        met.map(|(_, what)| ReservationKind::KnownDifference.because(what.to_owned())).collect()
    }
}
