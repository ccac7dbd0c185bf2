//! Recognizes an EndTxn request that arrives during its producer's next transaction (KAFKA-17754).
//!
//! Under transaction version 1, the coordinator cannot tell which transaction the request means. An observer
//! can: the request has an earlier number, and comes over a connection that the client has since replaced. Some
//! clients number the requests of each connection from zero, so the number alone proves nothing.

use trial_node::{ConnId, NodeId, Request};
use trial_sorted::SortedMap;
use trial_wire::RequestKind;

#[derive(Clone, Default)]
pub(crate) struct LateEndTxn {
    /// Each producer's latest addition to a transaction.
    added: SortedMap<i64, Arrival>,
}

#[derive(Clone)]
struct Arrival {
    broker: NodeId,
    epoch: i16,
    conn: ConnId,
    correlation_id: i32,
}

impl LateEndTxn {
    /// Follows the requests that reach brokers. Returns the transactional id if this one is late.
    #[inline]
    pub(crate) fn received(&mut self, broker: NodeId, conn: ConnId, request: &Request) -> Option<String> {
        let correlation_id = request.correlation_id;
        let (producer, epoch) = match &*request.body {
            // Brokers fill in `transactions` instead.
            RequestKind::AddPartitionsToTxn(add) if add.transactions.is_empty() => {
                (add.v3_and_below_producer_id, add.v3_and_below_producer_epoch)
            }
            RequestKind::AddOffsetsToTxn(add) => (add.producer_id, add.producer_epoch),
            RequestKind::EndTxn(end) => {
                let added = self.added.get(&end.producer_id.0)?;
                let is_late = (added.broker, added.epoch) == (broker, end.producer_epoch)
                    && conn < added.conn
                    && correlation_id < added.correlation_id;
                return is_late.then(|| end.transactional_id.as_str().to_owned());
            }
            _ => return None,
        };
        self.added.insert(producer.0, Arrival { broker, epoch, conn, correlation_id });
        None
    }
}

#[cfg(test)]
mod tests {
    use trial_wire::messages::{AddOffsetsToTxnRequest, EndTxnRequest};

    use super::*;

    #[test]
    fn only_an_overtaken_request_of_the_same_epoch_is_late() {
        let mut requests = LateEndTxn::default();
        let mut is_late = |broker, conn, correlation_id, body| {
            let request =
                Request { correlation_id, api_version: 3, client_id: "a".into(), body: Box::new(body) };
            requests.received(NodeId(broker), ConnId(conn), &request).is_some()
        };
        let end = |epoch| RequestKind::EndTxn(EndTxnRequest::default().with_producer_epoch(epoch));
        assert!(!is_late(1, 8, 5, RequestKind::AddOffsetsToTxn(AddOffsetsToTxnRequest::default())));
        assert!(is_late(1, 7, 4, end(0)));
        assert!(!is_late(1, 7, 4, end(1)), "another epoch");
        assert!(!is_late(1, 7, 6, end(0)), "a later request");
        assert!(!is_late(1, 9, 0, end(0)), "a new connection that counts from zero");
        assert!(!is_late(2, 7, 4, end(0)), "a former coordinator");
    }
}
