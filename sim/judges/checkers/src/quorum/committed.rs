//! Checks that committed metadata is never changed or lost.

use trial_node::{NodeId, Offset, Time};
use trial_sorted::SortedMap;

use crate::model::{QuorumChange, QuorumModel, first_difference, show};
use crate::violation::Findings;
use crate::{Property, PropertyInfo, QuorumProperty};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::QuorumCommitted,
    about: "Committed metadata never changes: each node's log matches it below the high watermark, a new \
            leader has all of it, and no node truncates records it knew were committed.",
    source: "KIP-595; Raft (Ongaro 2014) §3.6",
};

#[derive(Clone, Default)]
pub(crate) struct QuorumCommitted {
    matched: SortedMap<NodeId, Offset>,
}

impl QuorumProperty for QuorumCommitted {
    fn changed(&mut self, at: Time, model: &QuorumModel, change: &QuorumChange<'_>, out: &mut Findings) {
        let now = change.now.view;
        let committed = change.committed;
        let matched = self.matched.entry(change.node).or_insert(Offset::ZERO);
        if change.starts_over {
            *matched = Offset::ZERO;
        }
        if let Some(cut) = change.truncated_to {
            // Only voters flush, so an observer may restart with less than it had.
            let was_unflushed = !change.was_up && model.observers.contains(&change.node);
            if cut < *matched && !was_unflushed {
                out.report(
                    at,
                    vec![format!(
                        "node {} truncated its log to {cut}, but everything below {matched} was committed \
                         there",
                        change.node
                    )],
                );
            }
            *matched = (*matched).min(cut);
        }

        let began = change.began_to_lead();
        let claimed = now.high_watermark.unwrap_or(Offset::ZERO);
        let to = if began { committed.end_as_of(now.epoch) } else { claimed.min(committed.end) };
        if to <= *matched {
            return;
        }

        let from = (*matched).max(now.log_start_offset);
        if let Some((here, there)) = first_difference(&change.now.batches, &committed.batches, from, to) {
            out.report(
                at,
                vec![
                    format!(
                        "node {} ({}, epoch {}, high watermark {claimed}) differs from the committed log \
                         below offset {to}",
                        change.node,
                        if now.is_leader { "leader" } else { "follower" },
                        now.epoch
                    ),
                    format!("its log has {}", show(here)),
                    format!("the committed log has {}", show(there)),
                ],
            );
        }
        *matched = to;
    }
}
