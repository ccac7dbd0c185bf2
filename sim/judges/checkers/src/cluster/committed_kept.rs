//! Checks that a replica does not drop committed records, even if others still have them.

use trial_node::Time;

use crate::cause::Scope;
use crate::model::{Change, ClusterModel, ReplicaChanges};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::CommittedKept,
    about: "An in-sync replica never truncates committed records. A restart loses only those that were not \
            flushed before a power failure, and the replica is then no longer eligible to lead.",
    source: "KIP-101; KIP-966",
};

#[derive(Clone, Default)]
pub(crate) struct CommittedKept;

impl ClusterProperty for CommittedKept {
    fn concerns(&self) -> ReplicaChanges {
        ReplicaChanges::LOG
    }

    fn changed(&mut self, at: Time, model: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        let had = change.before.log_end_offset;
        let has = change.now.head.log_end_offset;
        if has >= had || change.diverged {
            return;
        }
        let needs = change.committed.end_as_of(change.now.head.leader_epoch);
        if has < needs
            && let Some(circumstance) = unexcused(model, change)
        {
            let Change { broker, name, .. } = change;
            let what = format!("broker {broker} cut {name} from offset {had} to {has} {circumstance}");
            let evidence = vec![what, format!("records are committed up to offset {needs}")];
            out.report_in(Scope::Replicas(name), at, evidence);
        }
    }
}

/// Says why the replica had to keep the committed records that it dropped, if it had to.
fn unexcused(model: &ClusterModel, change: &Change<'_>) -> Option<&'static str> {
    let before = change.before;
    let now = &change.now.head;
    let isr = model.decided_isr(change.slot, now.leader_epoch);
    // Without eligible leader replicas, the last member stays in the ISR whatever it has lost.
    if isr.len() > 1 && isr.contains(&change.broker) {
        return Some("while it was in the ISR");
    }
    if model.decided_elr(change.slot, now.leader_epoch).contains(&change.broker) {
        return Some("while it was an eligible leader replica");
    }
    let durable = match before.before_power_loss {
        Some(_) => before.high_watermark.min(before.flushed_before_power_loss),
        None => before.high_watermark,
    };
    // An empty log may be a new replica, on a broker that the partition left earlier.
    let is_recovered = !before.up && now.log_end_offset > now.log_start_offset;
    (is_recovered && now.log_end_offset < durable).then_some("in a restart, although its disk had more")
}
