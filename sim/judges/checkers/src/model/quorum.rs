//! Models the metadata quorum for the checkers.

use trial_log::PagedList;
use trial_node::view::{BatchView, BrokerView, QuorumView};
use trial_node::{Disk, DiskError, LeaderEpoch, NodeId, Offset};
use trial_sorted::SortedMap;

use super::{Batches, Committed};

/// A node's last known quorum state.
#[derive(Clone, Debug, Default)]
pub(crate) struct QuorumNode {
    pub(crate) view: QuorumView,
    pub(crate) recovery_point: Offset,
    pub(crate) batches: Batches,
    pub(crate) up: bool,
    /// True from the loss of a file of the metadata log until the node starts again.
    files_lost: bool,
    /// The node's state before it started without those files, kept until its log catches up.
    pub(crate) forgotten: Option<QuorumView>,
}

/// The metadata quorum: every node's log and the committed prefix.
#[derive(Clone, Debug, Default)]
pub(crate) struct QuorumModel {
    nodes: SortedMap<NodeId, QuorumNode>,
    pub(crate) observers: trial_sorted::SortedSet<NodeId>,
    committed: Committed,
}

/// The result of [`QuorumModel::update`], from which a [`QuorumChange`] is built.
#[derive(Debug)]
pub(crate) struct QuorumUpdate {
    node: NodeId,
    before: QuorumView,
    was_up: bool,
    starts_over: bool,
    truncated_to: Option<Offset>,
}

/// A change to one node's quorum state.
#[derive(Debug)]
pub(crate) struct QuorumChange<'a> {
    pub(crate) node: NodeId,
    pub(crate) before: QuorumView,
    /// True if the node has not restarted since `before`.
    pub(crate) was_up: bool,
    /// True if the node has restarted without some of its files. It cannot know its epoch, vote and log.
    pub(crate) starts_over: bool,
    pub(crate) now: &'a QuorumNode,
    pub(crate) truncated_to: Option<Offset>,
    pub(crate) committed: &'a Committed,
}

impl QuorumChange<'_> {
    /// Returns true if the node has just become the leader, or now leads a different epoch.
    pub(crate) fn began_to_lead(&self) -> bool {
        let now = self.now.view;
        now.is_leader && !(self.was_up && self.before.is_leader && self.before.epoch == now.epoch)
    }
}

impl QuorumUpdate {
    pub(crate) fn borrow<'a>(&self, model: &'a QuorumModel) -> QuorumChange<'a> {
        QuorumChange {
            node: self.node,
            before: self.before,
            was_up: self.was_up,
            starts_over: self.starts_over,
            now: &model.nodes[&self.node],
            truncated_to: self.truncated_to,
            committed: &model.committed,
        }
    }
}

impl QuorumModel {
    pub(crate) fn voters(&self) -> impl Iterator<Item = &NodeId> {
        self.nodes.keys().filter(|node| !self.observers.contains(node))
    }

    /// Refreshes a node's quorum state from its broker.
    pub(crate) fn update(
        &mut self,
        broker: &dyn BrokerView,
        disk: &mut dyn Disk,
    ) -> Result<QuorumUpdate, DiskError> {
        let node = broker.node_id();
        let view = broker.quorum();
        let known = self.nodes.entry(node).or_default();
        let before = known.view;
        let was_up = known.up;
        let truncated_to = if !was_up
            || view.truncations != before.truncations
            || view.log_end_offset < before.log_end_offset
        {
            let mut fresh = PagedList::new(disk.swap());
            broker.quorum_batches(disk, view.log_start_offset, &mut |b| fresh.push(b))?;
            let (_, cut) = known.batches.replace(view.log_start_offset, false, fresh);
            cut
        } else {
            if view.log_end_offset > before.log_end_offset {
                let batches = &mut known.batches.0;
                broker.quorum_batches(disk, before.log_end_offset, &mut |b| batches.push(b))?;
            }
            None
        };
        let starts_over = !was_up && std::mem::take(&mut known.files_lost);
        known.forgotten = match starts_over {
            true => known.forgotten.filter(|had| had.log_end_offset > before.log_end_offset).or(Some(before)),
            false => known.forgotten.filter(|had| view.log_end_offset < had.log_end_offset),
        };
        known.view = view;
        known.recovery_point = broker.quorum_recovery_point();
        known.up = true;
        Ok(QuorumUpdate { node, before, was_up, starts_over, truncated_to })
    }

    /// Extends the committed prefix to the node's high watermark. Call this after the properties have checked
    /// the change.
    pub(crate) fn commit(&mut self, change: &QuorumUpdate) {
        let node = &self.nodes[&change.node];
        let claimed = node.view.high_watermark.unwrap_or(Offset::ZERO);
        let claimed = claimed.min(node.batches.end(node.view.log_start_offset));
        if claimed > self.committed.end {
            self.committed.extend(&node.batches, claimed, node.view.epoch);
        }
    }

    /// Records that a file of a node's metadata log is gone.
    pub(crate) fn destroy(&mut self, node: NodeId) {
        if let Some(node) = self.nodes.get_mut(&node) {
            node.files_lost = true;
        }
    }

    /// Lists the voters that started without their files and have not caught up, each with its state before.
    pub(crate) fn forgetful_voters(&self) -> impl Iterator<Item = (NodeId, QuorumView)> {
        self.voters().filter_map(|voter| Some((*voter, self.nodes[voter].forgotten?)))
    }

    pub(crate) fn last_batch(&self, node: NodeId) -> Option<&BatchView> {
        self.nodes.get(&node)?.batches.0.last()
    }

    pub(crate) fn newest_epoch(&self) -> LeaderEpoch {
        self.nodes.values().map(|node| node.view.epoch).max().unwrap_or_default()
    }

    pub(crate) fn down(&mut self, node: NodeId) {
        if let Some(node) = self.nodes.get_mut(&node) {
            node.up = false;
        }
    }
}
