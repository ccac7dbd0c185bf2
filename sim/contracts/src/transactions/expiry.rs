//! Checks that a broker forgets idle producers, and only those (KIP-854).

use trial_broker::Broker;
use trial_broker::replica::TransactionsView;
use trial_log::ProducerDescription;
use trial_node::{KafkaFault, Now, Offset, Time, TopicIdPartition};

use crate::Breaches;

/// The expiry checks of one broker.
#[derive(Clone, Default)]
pub(super) struct Expiry {
    /// The producers that the present step checks, each with the end of its log.
    checked: Vec<(TopicIdPartition, Offset, ProducerDescription)>,
}

impl Expiry {
    /// Notes the producers if a check is due.
    pub fn before_timeout(&mut self, (broker, now): (&Broker, Now)) {
        if TransactionsView(broker).next_producer_expiry().unwrap_or(Time::MAX) <= now.mono {
            for (tp, log) in TransactionsView(broker).logs() {
                log.producers(&mut |producer| self.checked.push((tp, log.log_end_offset(), producer)));
            }
        }
    }

    pub fn after(&mut self, (broker, now): (&Broker, Now), out: &mut Breaches) {
        for (tp, end, producer) in self.checked.drain(..) {
            let Some(log) = TransactionsView(broker).log(tp).filter(|log| log.log_end_offset() == end) else {
                continue;
            };
            let expiration_ms = broker.effective_config().producer_id_expiration.as_millis().cast_signed();
            let is_expired = has_expired(&producer, now.wall_ms, expiration_ms);
            let is_gone = log.producer_view(producer.producer_id).written.is_none();

            // Without this fault, an old timestamp is not enough.
            let may_stay = !log.config().behavior.has(KafkaFault::ProducerForgotten);
            if is_gone != is_expired && (is_gone || !may_stay) {
                out.push(format!(
                    "at {} ms, with producer.id.expiration.ms={expiration_ms}, {} {} {producer:?}",
                    now.wall_ms,
                    log.folder(),
                    if is_gone { "forgot" } else { "kept" }
                ));
            }
        }
    }
}

pub(super) fn has_expired(producer: &ProducerDescription, now_ms: i64, expiration_ms: i64) -> bool {
    producer.current_txn_first_offset.is_none()
        && now_ms.saturating_sub(producer.last_timestamp) >= expiration_ms
}
