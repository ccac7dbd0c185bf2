//! Fails a run that loses acknowledged records, unless the user has accepted that.
//!
//! Kafka permits many losses, as with `acks=1` or a short retention, so no checker objects to them. A `promise` has its own
//! judge for them, and this module stands in wherever none applies.

use trial_node::Property;
use trial_run_record::{Demand, Expectation, RunRecord, Subject};
use trial_scenarios::Expect;
use trial_service_api::Loss;
use trial_text::format::counted;

use crate::promise::Promised;
use crate::view::ClusterView;

/// The properties whose violation is a loss in a log.
const OF_LOGS: [Property; 4] = [
    Property::LostWrite,
    Property::LeaderCompleteness,
    Property::CommittedRegression,
    Property::CommittedKept,
];

impl ClusterView<'_> {
    /// Returns the bounds on losses that the scenario implies. They are there even if they are met, because a proof
    /// looks for the same expectation in its reruns.
    pub(crate) fn bounds_on_losses(
        &self,
        record: &RunRecord,
        of_services: Vec<Loss>,
        promised: &Promised,
    ) -> Vec<Expectation> {
        let scenario = &self.watch.scenario;
        if scenario.accepts_loss() || promised.is_whole || record.stopped.is_some() {
            return Vec::new();
        }

        let mut losses = of_services;
        // `lost_max` has an expectation of its own for the logs.
        if scenario.expect.lost_max.is_none() && !demands_loss(&scenario.expect) {
            let count = unreported_in_logs(record, promised);
            losses.push(Loss { part: None, count, subject: Subject::Lost });
        }
        if !scenario.expect.allow.unread_records && !record.groups.is_empty() {
            let mut missed = self.watch.checkers.missed_records();
            missed.retain(|it| !promised.covers_reader(it.group, it.topic));
            let count = missed.iter().map(|it| it.count).sum();
            losses.push(Loss { part: None, count, subject: Subject::Missed });
        }

        let max = scenario.expect.lost_max.unwrap_or(0);
        losses.into_iter().map(|loss| bound(loss, max)).collect()
    }
}

/// Returns true if the scenario is written to show a loss.
fn demands_loss(expect: &Expect) -> bool {
    let is_demanded = |property: &Property| {
        expect.violations.iter().any(|name| name == property.name())
            || expect.shows.iter().any(|bug| bug.breaks().contains(property))
    };
    OF_LOGS.iter().any(is_demanded)
}

/// Counts the records that are gone from the logs, and that neither a promise nor a checker accounts for. An allowed
/// cause thus excuses what it takes from writers with `acks=all`, but hides no loss that weaker acks let happen.
fn unreported_in_logs(record: &RunRecord, promised: &Promised) -> u64 {
    let violations = record.violation_counts.iter().filter(|it| it.property == Property::LostWrite.name());
    let reported: u64 = violations.map(|it| it.count).sum();

    let mut covered = 0;
    for lost in &record.lost {
        let topic = lost.partition.rsplit_once('-').map_or(lost.partition.as_str(), |(topic, _)| topic);
        if promised.covers_log(topic) {
            covered += lost.count;
        }
    }
    record.lost_records.saturating_sub(reported.max(covered))
}

fn bound(Loss { part, count, subject }: Loss, max: u64) -> Expectation {
    let (who, scope) = match (&part, &subject) {
        (Some(part), _) => (format!("{part} loses"), part.as_str()),
        (None, Subject::Missed) => ("readers miss".to_owned(), "readers"),
        (None, _) => ("loses".to_owned(), "logs"),
    };

    Expectation {
        id: Demand::NoLoss.id().of(scope).bounded(max),
        what: format!("{who} at most {max} acknowledged records"),
        met: count <= max,
        found: counted(count, "record"),
        subject,
    }
}
