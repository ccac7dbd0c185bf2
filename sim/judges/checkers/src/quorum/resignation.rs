//! Checks that a quorum leader without a majority gives up, so that brokers look for the real one.

use trial_node::view::BrokerView;
use trial_node::{NodeId, Time};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{RequestKind, Uuid};

use crate::model::{QuorumChange, QuorumModel};
use crate::violation::Findings;
use crate::{Property, PropertyInfo, settings};

pub(crate) const INFO: PropertyInfo = PropertyInfo {
    property: Property::QuorumResignation,
    about: "A quorum leader that has been replaced stops writing within twice the \
            controller.quorum.fetch.timeout.ms if no voter fetches from it, and within four times if only a \
            minority does.",
    source: "KIP-595; Raft (Ongaro 2014) §6.2",
};

const METADATA_TOPIC_ID: Uuid = Uuid::from_u128(1);
/// Kafka waits for 1.5 timeouts; the rest is room for slow clocks.
const TIMEOUTS_MAX: u64 = 2;

#[derive(Clone, Default)]
pub(crate) struct Resignation {
    replaced: SortedMap<NodeId, Support>,
}

/// The fetches that a replaced leader has had since a write.
#[derive(Clone)]
struct Support {
    since: Time,
    fetchers: SortedSet<NodeId>,
}

impl Resignation {
    #[inline]
    pub(crate) fn received(&mut self, node: NodeId, request: &RequestKind) {
        if let Some(support) = self.replaced.get_mut(&node) {
            support.fetchers.extend(metadata_fetcher(request));
        }
    }

    pub(crate) fn changed(
        &mut self,
        at: Time,
        broker: &dyn BrokerView,
        model: &QuorumModel,
        change: &QuorumChange<'_>,
        out: &mut Findings,
    ) {
        let node = change.node;
        let now = change.now.view;
        if !now.is_leader || now.epoch == model.newest_epoch() {
            self.replaced.remove(&node);
            return;
        }
        if now.log_end_offset <= change.before.log_end_offset {
            return;
        }

        let anew = || Support { since: at, fetchers: SortedSet::new() };
        let support = self.replaced.entry(node).or_insert_with(anew);
        let followers = model.voters().filter(|voter| support.fetchers.contains(voter)).count();
        let voters = model.voters().count();
        if followers + 1 > voters / 2 {
            *support = anew();
            return;
        }

        // Together with fetches from before `since`, a minority's can restart Kafka's timer once.
        let timeouts = if followers == 0 { TIMEOUTS_MAX } else { 2 * TIMEOUTS_MAX };
        let since = support.since;
        let timeout = settings::quorum_fetch_timeout(broker);
        if timeout.is_some_and(|timeout| at.since(since) > timeout.times(timeouts)) {
            let what = format!(
                "node {node} still leads epoch {}, but only {followers} of {voters} voters have fetched from \
                 it since {}",
                now.epoch,
                since.in_words()
            );
            out.report(at, vec![what, format!("the quorum is in epoch {}", model.newest_epoch())]);
        }
    }
}

fn metadata_fetcher(request: &RequestKind) -> Option<NodeId> {
    match request {
        // The id moved in version 15; the unused field is -1.
        RequestKind::Fetch(fetch) if fetch.topics.iter().any(|topic| topic.topic_id == METADATA_TOPIC_ID) => {
            Some(NodeId(fetch.replica_id.0.max(fetch.replica_state.replica_id.0)))
        }
        RequestKind::FetchSnapshot(fetch) => Some(NodeId(fetch.replica_id.0)),
        _ => None,
    }
}
