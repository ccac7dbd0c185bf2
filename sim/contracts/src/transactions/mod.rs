//! The rules for producers and transactions.
//!
//! [`machine`] and [`sequence`] state the rules of a coordinator and of a log. The other modules gather the facts, and
//! compare. An answer is judged only if its request was served on arrival, because only then is the state known that
//! it met. Every record of a transaction coordinator is judged.

mod calls;
mod expiry;
mod format;
mod ledger;
mod listings;
mod lookup;
mod machine;
mod markers;
mod sequence;
#[cfg(test)]
mod tests;
mod write;
mod writes;

use trial_broker::Broker;
use trial_broker::replica::TransactionsView;
use trial_node::view::BrokerView;
use trial_node::{ConnId, Effect, Input, LeaderEpoch, Message, NodeId, Now, Request, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::{RequestKind, ResponseKind};

use crate::{Breaches, Contract, Moment, Step};
use calls::{Calls, Issued};
use expiry::Expiry;
use ledger::{Ledger, Ledgers};
use lookup::{Fate, RequestId};
use markers::MarkerWrites;
use writes::Writes;

#[derive(Clone, Default)]
pub(crate) struct TransactionRules {
    brokers: SortedMap<NodeId, Watch>,
    issued: Issued,
}

/// All that is remembered about one broker's process.
#[derive(Clone, Default)]
struct Watch {
    /// The epoch in which each transaction coordinator was loaded.
    loaded: SortedMap<TopicIdPartition, LeaderEpoch>,
    ledgers: Ledgers,
    calls: Calls,
    writes: Writes,
    markers: MarkerWrites,
    expiry: Expiry,
    /// The listing that the present step serves.
    listing: Option<(RequestId, Box<RequestKind>)>,
}

impl Contract for TransactionRules {
    fn before(&mut self, moment: Moment, broker: &Broker, input: &Input) {
        let watch = self.brokers.entry(broker.node_id()).or_default();
        let scene = (broker, moment.now);
        match input {
            Input::Request { conn, request } => watch.arrive(scene, *conn, request),
            Input::Response { conn, response } => match &*response.body {
                ResponseKind::AddPartitionsToTxn(response) => watch.writes.verified(scene, *conn, response),
                ResponseKind::WriteTxnMarkers(response) => {
                    watch.ledgers.values_mut().for_each(|ledger| ledger.markers_answered(response));
                }
                _ => {}
            },
            Input::Timeout => {
                watch.ledgers.values_mut().for_each(|ledger| ledger.before_timeout(scene));
                watch.expiry.before_timeout(scene);
            }
            Input::Closed { conn, .. } => {
                watch.calls.closed(*conn);
                watch.writes.closed(*conn);
                watch.markers.closed(*conn);
            }
            _ => {}
        }
    }

    fn after(&mut self, step: &mut Step<'_>, out: &mut Breaches) {
        let Step { broker, effects, .. } = *step;
        let node = broker.node_id();
        if step.moment.is_none() || matches!(effects.last(), Some(Effect::Halt(_))) {
            self.brokers.remove(&node);
        }
        let (Some(watch), Some(moment)) = (self.brokers.get_mut(&node), step.moment) else { return };
        let scene = (broker, moment.now);
        let mut found = Breaches::new();

        watch.follow_coordinators(moment.now, step, &mut found);
        if moment.damaged {
            // A log may not say what was written, and a quorum may have forgotten the ids that it gave out.
            found.clear();
            self.issued.clear();
        }

        watch.check_sent_markers(scene, effects, &mut found);
        watch.calls.after(broker, effects, (&watch.ledgers, &mut self.issued), &mut found);
        watch.writes.after(broker, effects, &mut found);
        watch.markers.after(broker, effects, &mut found);
        watch.expiry.after(scene, &mut found);
        watch.check_listing(scene, effects, &mut found);
        if TransactionsView(broker).has_unsent_output() {
            found.push("a coordinator's answer or request was left for the next input".to_owned());
        }

        out.extend(found.into_iter().map(|breach| format!("on broker {node}, {breach}")));
    }

    fn down(&mut self, node: NodeId, _lost_power: bool) {
        self.brokers.remove(&node);
    }
}

impl Watch {
    fn arrive(&mut self, scene: (&Broker, Now), conn: ConnId, request: &Request) {
        let id = RequestId { conn, correlation_id: request.correlation_id };
        let is_at_once = || TransactionsView(scene.0).serves_at_once(conn);
        match &*request.body {
            RequestKind::Fetch(_) => {}
            RequestKind::Produce(_) | RequestKind::TxnOffsetCommit(_) => {
                self.writes.arrive(scene.0, conn, request)
            }
            RequestKind::WriteTxnMarkers(markers) if is_at_once() => {
                self.markers.arrive(scene.0, id, markers)
            }
            body if listings::is_listing(body) && is_at_once() => {
                self.listing = Some((id, request.body.clone()))
            }
            _ => self.calls.arrive(scene, &self.ledgers, conn, request),
        }
    }

    /// Loads, drops and updates the ledgers that the step has touched.
    fn follow_coordinators(&mut self, now: Now, step: &mut Step<'_>, out: &mut Breaches) {
        let broker = step.broker;
        for &tp in broker.changed_coordinators() {
            let loaded = TransactionsView(broker)
                .coordinator(tp)
                .and(broker.coordinator(tp))
                .map(|it| it.leader_epoch);
            if loaded == self.loaded.get(&tp).copied() {
                continue;
            }
            self.loaded.remove(&tp);
            self.ledgers.remove(&tp);
            if let Some(leader_epoch) = loaded {
                self.loaded.insert(tp, leader_epoch);
                self.ledgers.extend(Ledger::load(broker, step.disk, tp, out).map(|ledger| (tp, ledger)));
            }
        }

        self.ledgers.retain(|tp, ledger| {
            let is_changed =
                broker.changed_replicas().contains(tp) || broker.changed_coordinators().contains(tp);
            if !is_changed && !ledger.is_waking {
                return true;
            }
            let read_before = ledger.read_to;
            let is_followed = TransactionsView(broker).coordinator(*tp).is_some()
                && ledger.follow((broker, now), step.disk, &self.calls.unserved(), out).is_some();
            if is_followed {
                ledger.check_waits((broker, now), read_before, out);
            }
            is_followed
        });
    }

    fn check_sent_markers(&self, scene: (&Broker, Now), effects: &[Effect], out: &mut Breaches) {
        for effect in effects {
            let Effect::Send { message: Message::Request(request), .. } = effect else { continue };
            let RequestKind::WriteTxnMarkers(request) = &*request.body else { continue };
            for ledger in self.ledgers.values() {
                request.markers.iter().for_each(|marker| ledger.marker_sent(scene, marker, out));
            }
        }
    }

    fn check_listing(&mut self, scene: (&Broker, Now), effects: &[Effect], out: &mut Breaches) {
        let Some((id, request)) = self.listing.take() else { return };
        match id.fate(effects) {
            Fate::Answered(response) => listings::check(scene, &self.ledgers, (&request, response), out),
            Fate::Waits => out.push(format!("{request:?} got no answer, though it has nothing to wait for")),
            Fate::Closed => {}
        }
    }
}
