//! Tests an allowed cause by a rerun, where the checkers cannot date the harm.
//!
//! A wrong result or a stall shows only at the end of a run. A cause that touched the same topics then matches it,
//! even if the harm is older.
//!
//! So before `run` and `campaign` accept an allowed cause for such harm, they repeat the run without that cause: with
//! kills in place of power cuts, undamaged disks, clean elections and Kafka's bugs fixed. If the same check still
//! fails, so does the run.

use trial_explain::Detail;
use trial_faults::Fault;
use trial_node::{KafkaFault, Property, Time};
use trial_run_record::{ReservationKind, RunRecord, ViolationRecord};
use trial_scenarios::Scenario;

use crate::PreparedRun;

impl PreparedRun {
    /// Fails a `record` of this run that passed, if a violation that a cause excused also occurs without that cause.
    pub(crate) fn check_excuses(mut self, record: &mut RunRecord, progress: &mut dyn FnMut(Time, Time)) {
        let Scenario { expect, duration, .. } = &self.scenario;
        let is_undated = |it: &&ViolationRecord| {
            let is_allowed =
                expect.allow.causes.iter().any(|cause| Some(cause.name()) == it.cause.as_deref());
            // A lost write goes to the very loss that took its offset.
            is_allowed && it.at_ns >= duration.0 && it.kafka_property() != Some(Property::LostWrite)
        };
        let doubted =
            Vec::from_iter(record.violations.iter().filter(is_undated).map(|it| it.property.clone()));
        if doubted.is_empty() {
            return;
        }

        self.scenario = without_causes(&self.scenario, record);
        self.options.detail = Detail::default();
        self.options.monitoring = None;
        let Ok(fixed) = self.run_once(progress) else { return };

        let mut left = fixed.record.violations.iter().filter(|it| !it.expected && it.cause.is_none());
        if let Some(ViolationRecord { property, .. }) = left.find(|it| doubted.contains(&it.property)) {
            record.tell([ReservationKind::Explanation.because(format!(
                "no known cause excuses {property}: it also fails in a rerun without those causes"
            ))]);
            withdraw(record, property);
            record.decide();
        }
    }
}

/// Returns the scenario with the faults of `record`, in forms that lose no data and meet none of its bugs.
fn without_causes(scenario: &Scenario, record: &RunRecord) -> Scenario {
    let pinned = scenario.pinned(record.drawn_scenario.as_deref());
    let clean =
        "unclean.leader.election.enable=false".parse().and_then(|setting| pinned.with_settings(&[setting]));
    let has_healed =
        pinned.faults.iter().all(|it| it.get_ref().lasts.is_some() || it.get_ref().fault.is_instant());

    // A partition may need an unclean election to get over a broker that never returns.
    let mut fixed = if has_healed { clean.unwrap_or(pinned) } else { pinned };
    fixed
        .cluster
        .fix_bugs
        .extend(record.causes.iter().filter_map(|cause| cause.name.parse::<KafkaFault>().ok()));
    fixed.faults.retain(|entry| !matches!(entry.get_ref().fault, Fault::Disk { .. }));
    for entry in fixed.faults.iter_mut().map(|entry| entry.get_mut()) {
        if let Fault::PowerOff(on) = &entry.fault {
            entry.fault = Fault::Kill(on.clone());
        }
    }
    fixed
}

fn withdraw(record: &mut RunRecord, property: &str) {
    for violation in record.violations.iter_mut().filter(|it| it.property == property) {
        (violation.expected, violation.cause) = (false, None);
    }
    for count in record.violation_counts.iter_mut().filter(|it| it.property == property) {
        let excused_by = count.cause.take();
        for cause in record.causes.iter_mut().filter(|it| Some(&it.name) == excused_by.as_ref()) {
            cause.violations = cause.violations.saturating_sub(count.count);
        }
    }
    record.clusters.iter_mut().for_each(|cluster| withdraw(&mut cluster.record, property));
}
