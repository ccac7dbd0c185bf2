//! Tries a fix with the faults moved in time and onto other roles, which a few other seeds seldom do.
//!
//! Only a fault on a `leader_of`, or one that stops a named broker, gets another role: the active controller or a
//! group's coordinator. An operator's steps are not moved, and neither are the faults of a session or of several
//! clusters.

use trial_faults::{Fault, Target};
use trial_node::{Span, TopicPartition};
use trial_run_record::{CutShort, FaultWeight, RunEdit, RunRecord};
use trial_scenarios::Scenario;
use trial_text::quantity::format_span;

use super::lab::{Draw, Lab, Outcome};
use super::suspect::edited_file;

/// It is no multiple of Kafka's usual intervals, so that faults meet heartbeats and commits in another phase.
const DELAY: Span = Span::from_millis(1_370);

/// The same faults, at another time or place.
pub(super) struct MovedFaults {
    pub(super) edit: RunEdit,
    /// A clause that can follow `unless`.
    pub(super) clause: String,
    /// Tells whether a run had the faults as they were meant.
    has_struck: fn(&RunRecord) -> bool,
}

pub(super) fn all(scenario: &Scenario, record: &RunRecord, faults: &[FaultWeight]) -> Vec<MovedFaults> {
    if scenario.has_several_clusters() {
        return Vec::new();
    }
    let of_named =
        faults.iter().filter(|it| it.mattered == Some(true)).find_map(|it| onto_roles(scenario, record, it));
    onto_controller(scenario, record)
        .into_iter()
        .chain(of_named.into_iter().flatten())
        .chain(later(scenario))
        .collect()
}

impl MovedFaults {
    /// Makes the run with a fix. It has no outcome if the two do not go together.
    pub(super) fn run(&self, lab: &mut Lab<'_>, fix: &RunEdit) -> Result<Outcome, CutShort> {
        let both = self.edit.and(fix);
        if fix.set.iter().any(|it| self.edit.sets(&it.key)) || edited_file(lab.scenario, &both).is_none() {
            return Ok(None);
        }
        Ok(lab.run_one(Draw::Own, &both)?.filter(|run| (self.has_struck)(run)))
    }
}

fn later(scenario: &Scenario) -> Option<MovedFaults> {
    let timed = (1_usize..)
        .zip(scenario.faults.iter().map(|it| it.get_ref()))
        .filter(|(_, fault)| fault.when.is_none());
    let edits = timed.map(|(number, fault)| {
        RunEdit::setting(&format!("fault.{number}.at"), format_span(fault.at + DELAY))
    });
    Some(MovedFaults {
        edit: edits.reduce(|all, one| all.and(&one))?,
        clause: format!("the faults come {} later", format_span(DELAY)),
        has_struck: |_| true,
    })
}

/// Aims a fault that stops one named broker at the active controller, and at the coordinator of the first group.
fn onto_roles(scenario: &Scenario, record: &RunRecord, fault: &FaultWeight) -> Option<Vec<MovedFaults>> {
    let number = fault.number;
    let index = scenario.removed_faults.index(number)?;
    let entry = scenario.faults.get(index)?.get_ref();
    let (key, host) = match &entry.fault {
        Fault::Kill(Target::Host(host)) => ("kill", host),
        Fault::PowerOff(Target::Host(host)) => ("power_off", host),
        Fault::Restart(Target::Host(host)) => ("restart", host),
        Fault::Pause(Target::Host(host)) => ("pause", host),
        _ => return None,
    };
    let cluster = &scenario.cluster;
    let is_broker = |name: &str| (0..cluster.nodes).any(|broker| cluster.host_name(broker) == name);
    let onto = |target: String, role: &str| MovedFaults {
        edit: RunEdit::setting(&format!("fault.{}.{key}", index + 1), target),
        clause: format!("fault {number} hits {role}"),
        has_struck: |_| true,
    };

    let controller = controller_at(record, entry.at.0).filter(|it| it != host && is_broker(it));
    let controller = controller.map(|_| onto("controller".to_owned(), "the active controller"));
    let coordinator = record.groups.iter().find_map(|it| it.group.as_deref()).map(|group| {
        onto(
            format!("{{ group_coordinator_of = {} }}", toml::Value::from(group)),
            &format!("the coordinator of group {group}"),
        )
    });
    (is_broker(host) && cluster.nodes > 1).then(|| controller.into_iter().chain(coordinator).collect())
}

/// Lets the active controller lead the partition whose leader fails first. Given assignments stay as they are.
fn onto_controller(scenario: &Scenario, record: &RunRecord) -> Option<MovedFaults> {
    let (at, partition) = scenario
        .faults
        .iter()
        .map(|it| it.get_ref())
        .find_map(|it| Some((it.at, led_partition(&it.fault)?)))?;
    let topic = scenario
        .topics
        .iter()
        .map(|it| it.get_ref())
        .find(|it| it.name == partition.topic.as_str() && it.assignments.is_empty())?;
    let cluster = &scenario.cluster;
    let controller =
        controller_at(record, at.0).filter(|_| !strikes_controller(record) && cluster.racks.is_empty())?;
    let first = (0..cluster.nodes).find(|broker| cluster.host_name(*broker) == controller)?;

    let start = first + cluster.nodes - partition.partition.unsigned_abs() % cluster.nodes;
    let row = |index: u32| {
        Vec::from_iter(
            (0..topic.replication_factor)
                .map(|replica| cluster.host_name((start + index + replica) % cluster.nodes)),
        )
    };
    let rows = toml::Value::from(Vec::from_iter((0..topic.partitions).map(row)));
    Some(MovedFaults {
        edit: RunEdit::setting(&format!("topic.{}.assignments", topic.name), rows),
        clause: "the leader that fails is also the active controller".to_owned(),
        has_struck: strikes_controller,
    })
}

fn led_partition(fault: &Fault<Target>) -> Option<TopicPartition> {
    let mut found = None;
    fault.for_each_target(&mut |target| {
        if let Target::LeaderOf(partition) = target {
            found = Some(partition.clone());
        }
    });
    found
}

fn controller_at(run: &RunRecord, at_ns: u64) -> Option<&str> {
    let mut lanes = run.timeline.lanes.iter();
    lanes
        .find(|lane| lane.controller.iter().any(|(from, to)| (*from..=*to).contains(&at_ns)))
        .map(|lane| lane.host.as_str())
}

fn strikes_controller(run: &RunRecord) -> bool {
    run.timeline
        .faults
        .iter()
        .any(|fault| fault.hosts.iter().any(|host| controller_at(run, fault.from_ns) == Some(host)))
}
