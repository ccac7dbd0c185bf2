//! Checks the decision to add a replica to the ISR, before it can do harm.

use trial_node::view::BrokerView;
use trial_node::{LeaderEpoch, NodeId, Time, TopicIdPartition};

use crate::cause::Scope;
use crate::model::{Admission, ClusterModel};
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::IsrAdmission,
    about: "A replica joins the ISR only if it has every committed record, including those that the current \
            leader does not yet know to be committed.",
    source: "KIP-497, KIP-903; KAFKA-7128",
};

pub(crate) fn check(at: Time, model: &ClusterModel, admission: Admission, out: &mut Findings) {
    let Admission { slot, replica, leader_epoch } = admission;
    let Some((tp, committed)) = model.intact(slot) else { return };
    let needs = committed.end_as_of(leader_epoch);
    if let Some(end) = model.falls_short(slot, replica, needs, leader_epoch).filter(|_| needs.0 > 0) {
        let what = format!(
            "broker {replica} joined the ISR of {tp} in epoch {leader_epoch}; its log ends at {end}, and records \
             are committed up to offset {needs}"
        );
        out.report_in(Scope::Replicas(tp), at, vec![what]);
    }
}

/// Checks a follower that its leader has just decided to add, against the leader's own high watermark.
pub(crate) fn check_joining(
    at: Time,
    model: &ClusterModel,
    broker: &dyn BrokerView,
    id: TopicIdPartition,
    out: &mut Findings,
) {
    let Some((joining, leader)) = broker.joining_isr(id).zip(broker.replica(id)) else { return };
    let Some((slot, (tp, _))) = model.slot(id).and_then(|slot| Some((slot, model.intact(slot)?))) else {
        return;
    };

    let needs = leader.high_watermark;
    if let Some(end) = model.falls_short(slot, joining, needs, leader.leader_epoch).filter(|_| needs.0 > 0) {
        let what = format!(
            "broker {joining} was proposed for the ISR of {tp} in epoch {}; its log ends at {end}, and the \
             leader's high watermark is {needs}",
            leader.leader_epoch
        );
        out.report_in(Scope::Replicas(tp), at, vec![what]);
    }
}

/// Checks a leader's proposal. By the time that it takes effect, a follower that was behind has usually caught up.
pub(crate) fn check_proposal(
    at: Time,
    model: &ClusterModel,
    (id, epoch): (TopicIdPartition, LeaderEpoch),
    members: impl Iterator<Item = NodeId>,
    out: &mut Findings,
) {
    let Some(slot) = model.slot(id) else { return };
    let isr = model.decided_isr(slot, epoch);
    let Some((tp, committed)) = model.intact(slot).filter(|_| !isr.is_empty()) else { return };
    // The request may be a retry from before this epoch's latest commits.
    let needs = committed.end_as_of(LeaderEpoch(epoch.0 - 1));
    for replica in members.filter(|member| needs.0 > 0 && !isr.contains(member)) {
        if let Some(end) = model.falls_short(slot, replica, needs, epoch) {
            let what = format!(
                "broker {replica} was proposed for the ISR of {tp} in epoch {epoch}; its log ends at {end}, and \
                 records are committed up to offset {needs}"
            );
            out.report_in(Scope::Replicas(tp), at, vec![what]);
        }
    }
}
