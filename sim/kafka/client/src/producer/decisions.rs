//! Notes the producer's settings that decide a branch or a wait.

use trial_node::{Decision, DecisionEffect, DecisionPace, Io, Now, TopicPartition};
use trial_wire::ErrorCode;

use super::Producer;
use super::accumulator::{BatchId, Slot};

/// The paces of the notes that every record or batch could bring.
#[derive(Clone, Debug, Default)]
pub(super) struct Paces {
    acks: DecisionPace,
    blocked: DecisionPace,
    buffer: DecisionPace,
    size: DecisionPace,
}

impl Producer {
    /// Notes that the application has given up on a call after `max.block.ms`.
    pub fn note_blocked(&mut self, now: Now, io: &mut Io<'_>) {
        if self.paces.blocked.is_due(now.mono) {
            io.decided(Decision::timed_out("max.block.ms", self.config.max_block, now.mono));
        }
    }

    pub(super) fn note_full_buffer(&mut self, now: Now, io: &mut Io<'_>) {
        if self.paces.buffer.is_due(now.mono) {
            io.decided([Decision::refused("buffer.memory", self.config.buffer_memory, now.mono)]);
        }
    }

    pub(super) fn note_too_large(&mut self, now: Now, io: &mut Io<'_>, size: usize) {
        if !self.paces.size.is_due(now.mono) {
            return;
        }
        let limits = [
            ("max.request.size", self.config.max_request_size),
            ("buffer.memory", self.config.buffer_memory),
        ];
        for (setting, limit) in limits.into_iter().filter(|(_, limit)| size > *limit) {
            io.decided([Decision::refused(setting, limit, now.mono).at_least(size * 2)]);
        }
    }

    /// Notes an acknowledgement that did not wait for the followers.
    #[inline]
    pub(super) fn note_ack(&mut self, now: Now, io: &mut Io<'_>) {
        if self.config.acks != -1 && self.paces.acks.is_due(now.mono) {
            io.decided([Decision::allowed("acks", i32::from(self.config.acks), now.mono).instead("all")]);
        }
    }

    pub(super) fn note_retry(&self, now: Now, io: &mut Io<'_>, slot: Slot) {
        let in_flight = self.config.network.max_in_flight;
        if !self.config.idempotence {
            io.decided([Decision::allowed("enable.idempotence", false, now.mono).of(self.name_of(slot))]);
        }
        if !self.config.idempotence && in_flight > 1 {
            let overtaking = Decision::allowed("max.in.flight.requests.per.connection", in_flight, now.mono);
            io.decided([overtaking.instead(1).of(self.name_of(slot))]);
        }
    }

    /// Notes the limit that keeps a batch from being tried again after `error`, if it is one.
    pub(super) fn note_last_attempt(&self, now: Now, io: &mut Io<'_>, id: BatchId, error: ErrorCode) {
        let Some(batch) = self.accumulator.batch(id).filter(|_| error.is_retriable()) else { return };
        let decision = if batch.created + self.config.delivery_timeout <= now.mono {
            Decision::gave_up("delivery.timeout.ms", self.config.delivery_timeout, now.mono)
        } else if batch.attempts >= self.config.retries {
            let retries = self.config.retries.into();
            Decision::new(DecisionEffect::GaveUp, "retries", retries, now.mono).instead(i32::MAX)
        } else {
            return;
        };
        io.decided([decision.since(batch.created).of(self.name_of(batch.slot))]);
    }

    fn name_of(&self, slot: Slot) -> TopicPartition {
        let topic = self.network.metadata().topic(slot.topic).name.clone();
        TopicPartition { topic, partition: slot.partition as i32 }
    }
}
