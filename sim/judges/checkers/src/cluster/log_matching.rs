//! Checks that all replicas' logs match below their high watermarks.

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
    fn changed(&mut self, at: Time, _: &ClusterModel, change: &Change<'_>, out: &mut Findings) {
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
        if let Some((here, there)) = first_difference(&now.batches, &committed.batches, from, to) {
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
