//! Checks that all replicas' logs match below their high watermarks.

use trial_node::view::BatchView;
use trial_node::{Offset, Time};

use crate::cause::Scope;
use crate::model::{Change, ClusterModel, PerReplica, ReplicaState, first_difference, show};
use crate::violation::Findings;
use crate::{ClusterProperty, Property, PropertyInfo};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::LogMatching,
    about: "A replica has every record below its high watermark, and these match what every other replica \
            has or had.",
    source: "KIP-101; KAFKA-1211",
};

#[derive(Clone, Default)]
pub(crate) struct LogMatching {
    /// The offset up to which each replica has been verified.
    matched: PerReplica<Offset>,
}

impl ClusterProperty for LogMatching {
    fn changed(&mut self, at: Time, model: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
        let Change { before, now, committed, .. } = change;
        let ends = |head: &ReplicaState| (head.high_watermark, head.log_end_offset);
        if now.head.high_watermark > now.head.log_end_offset && ends(&now.head) != ends(before) {
            out.report_in(
                Scope::Replicas(change.name),
                at,
                vec![format!(
                    "broker {}'s replica of {} has high watermark {}, but its log ends at {}",
                    change.broker, change.name, now.head.high_watermark, now.head.log_end_offset
                )],
            );
        }

        let matched = self.matched.of(change);
        if let Some(cut) = change.truncated_to {
            *matched = (*matched).min(cut);
        }

        let to = now.head.high_watermark.min(now.head.log_end_offset).min(committed.end);
        if to <= *matched || change.compacted {
            return;
        }

        let from = (*matched).max(now.head.log_start_offset);
        let difference = committed.difference(&now.batches, from, to);
        if let Some((here, there)) = difference.or_else(|| unseen_difference(model, change, from, to)) {
            out.report_in(
                Scope::Replicas(change.name),
                at,
                vec![
                    format!(
                        "broker {}'s replica of {} differs below its high watermark {}",
                        change.broker, change.name, now.head.high_watermark
                    ),
                    format!("its log has {}", show(here)),
                    format!("the committed log has {}", show(there)),
                ],
            );
        }
        *matched = to;
    }
}

/// Compares the parts of `from..to` that the committed log lacks with the other replicas that still have them.
fn unseen_difference(
    model: &ClusterModel,
    change: &Change<'_>,
    from: Offset,
    to: Offset,
) -> Option<(Option<BatchView>, Option<BatchView>)> {
    change.committed.unseen.iter().find_map(|unseen| {
        let replicas = model.replicas(change.slot);
        replicas.holders().filter(|id| *id != change.broker).find_map(|id| {
            let other = replicas.get(id).filter(|other| other.head.up)?;
            let from = from.max(unseen.start).max(other.head.log_start_offset);
            let to = to.min(unseen.end).min(other.head.high_watermark).min(other.head.log_end_offset);
            first_difference(&change.now.batches, &other.batches, from, to)
        })
    })
}
