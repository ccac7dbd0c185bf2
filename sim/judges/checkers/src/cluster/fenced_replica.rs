//! Checks that the controller does not rely on a broker that it has fenced.

use trial_node::view::BrokerView;
use trial_node::{NodeId, Time, TopicIdPartition, TopicPartition};

use crate::cause::Scope;
use crate::violation::Findings;
use crate::{Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::FencedReplica,
    about: "A fenced broker is not in the ISR of a partition that has a leader.",
    source: "KIP-631; KIP-841",
};

/// Checks all partitions, or `only` some.
pub(crate) fn check(
    at: Time,
    broker: &dyn BrokerView,
    only: Option<&[TopicIdPartition]>,
    out: &mut Findings,
) {
    let fenced = broker.fenced_brokers();
    if fenced.is_empty() {
        return;
    }
    broker.partitions_among(only, &mut |p| {
        if let Some(member) = p.isr.iter().find(|id| p.leader != NodeId::NONE && fenced.contains(id)) {
            let tp = TopicPartition { topic: p.topic.clone(), partition: p.id.partition };
            let what =
                format!("broker {member} is fenced, but in the ISR of {tp}, which broker {} leads", p.leader);
            out.report_in(Scope::Replicas(&tp), at, vec![what]);
        }
    });
}
