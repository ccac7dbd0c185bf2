//! Keeps a consumer at a poison record until its error handler is done with it.

use trial_node::{ClientEvent, Io, Now, Span};

use super::Source;
use crate::poison::PoisonRecord;

impl Source {
    /// Returns a poison record of the last poll, once the good records are processed.
    pub fn next_poison(&self) -> Option<&PoisonRecord> {
        self.poisoned.first().filter(|_| self.processing.is_none())
    }

    pub fn time_per_record(&self, now: Now) -> Span {
        self.poll_loop.processing_time.at(now.mono)
    }

    /// Moves each partition back to its poison record. The history has none of the records from there on.
    pub(super) fn rewind_to_poison(&mut self) {
        for PoisonRecord { index, polled, .. } in &self.poisoned {
            self.consumer.seek(*index, polled.offset);
            if self.consumer.stores_on_poll() {
                self.consumer.store_offset(*index, polled.offset);
            }
        }
    }

    /// Leaves the poison records to the next poll.
    pub fn put_back_poison(&mut self) {
        self.poisoned.clear();
    }

    /// Counts the next poison record as read. Returns false if its partition was taken away or reset meanwhile.
    pub fn pass_poison(&mut self, io: &mut Io<'_>) -> bool {
        let PoisonRecord { index, polled, .. } = self.poisoned.remove(0);
        let is_next = self.consumer.position(index) == Some(polled.offset);
        if is_next {
            self.consumer.seek(index, polled.offset + 1);
            self.consumer.store_offset(index, polled.offset + 1);
            io.history(ClientEvent::Polled {
                consumer: self.number,
                tp: self.tp(index),
                records: vec![polled],
            });
        }
        is_next
    }

    /// Closes the consumer, as an exception that leaves the poll loop does, and restarts it after `delay`.
    pub fn crash(&mut self, now: Now, delay: Span) {
        self.epoch = None;
        self.settled = false;
        self.restart_at = Some(now.mono + delay);
        self.close(now);
    }
}
