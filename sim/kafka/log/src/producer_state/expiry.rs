//! Expires idle producers (KIP-854).
//!
//! Kafka takes a producer's last record timestamp for the time of its last write. So it also expires active
//! producers, if their timestamps are old or the broker's clock is ahead.

use trial_node::{KafkaFault, ProducerId, Time};
use trial_wire::Header;

use super::{ProducerStateEntry, ProducerStateManager};
use crate::config::LogConfig;

/// The default `delivery.timeout.ms`. If a retry is younger than this and its producer has expired, the cause
/// is a short `producer.id.expiration.ms`, not a clock.
const DELIVERY_TIMEOUT_MS: i64 = 120_000;

impl ProducerStateManager {
    /// Removes producers that have no open transaction and whose last timestamp is older than
    /// `producer.id.expiration.ms`, along with verifications of that age. `mono` is `None` while the log is
    /// being opened, when nothing is known about who is active. Returns true if a producer was removed.
    pub(crate) fn remove_expired(&mut self, now_ms: i64, mono: Option<Time>, config: &LogConfig) -> bool {
        let known = self.producers.len();
        let expiration_ms = config.producer_id_expiration_ms;
        let oldest = now_ms.saturating_sub(expiration_ms);
        let is_idle = |entry: &mut ProducerStateEntry| {
            let idle = mono.map(|now| now.since(*entry.idle_since.get_or_insert(now)));
            idle.is_some_and(|idle| idle.as_millis() >= expiration_ms.unsigned_abs())
        };
        self.forgotten.retain(|_, entry| !is_idle(entry));
        self.producers.retain(|producer_id, entry| {
            let is_idle = is_idle(entry);
            if entry.current_txn_first_offset.is_some() || entry.last_timestamp > oldest {
                return true;
            }
            if !config.behavior.has(KafkaFault::ProducerForgotten) {
                return !is_idle;
            }
            if !is_idle && is_implausibly_old(entry.last_timestamp, now_ms, config) {
                self.forgotten.insert(*producer_id, entry.clone());
            }
            false
        });
        self.verifications.expire(oldest);
        self.producers.len() < known
    }

    /// Returns true if a client's batch escapes the sequence check because its producer expired while active.
    pub(crate) fn is_unchecked(&self, header: &Header, now_ms: i64, config: &LogConfig) -> bool {
        let producer_id = ProducerId(header.producer_id);
        let suspect = match self.forgotten.get(&producer_id) {
            Some(entry) => !entry.is_next(header),
            // An earlier process of this broker may have expired the producer.
            None => header.base_sequence != 0 && is_implausibly_old(header.max_timestamp, now_ms, config),
        };
        suspect && !self.producers.contains_key(&producer_id)
    }
}

/// Returns true if a timestamp has expired and is also too old for a batch that is still being retried.
fn is_implausibly_old(timestamp: i64, now_ms: i64, config: &LogConfig) -> bool {
    now_ms.saturating_sub(timestamp) >= config.producer_id_expiration_ms.max(DELIVERY_TIMEOUT_MS)
}
