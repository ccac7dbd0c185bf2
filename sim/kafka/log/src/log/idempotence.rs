//! Checks a leader's appends against producer state, and reports the faults of Kafka that defeat the checks.

use trial_node::{Disk, KafkaFault, ProducerEpoch, ProducerId};
use trial_wire::{Batch, Header};

use super::{AppendError, AppendOrigin, UnifiedLog};
use crate::producer_state::BatchMetadata;

impl UnifiedLog {
    /// Takes the known fault of Kafka that an append met, with a sentence of facts.
    #[inline]
    pub fn take_fault_met(&mut self) -> Option<(KafkaFault, String)> {
        self.fault_met.take().map(|met| *met)
    }

    /// Validates a batch against its producer's state. Returns the original if the batch is a retry.
    pub(super) fn check_producer(
        &mut self,
        disk: &mut dyn Disk,
        batch: &Batch,
        origin: AppendOrigin,
        now_ms: i64,
    ) -> Result<Option<BatchMetadata>, AppendError> {
        match origin {
            AppendOrigin::Client => self.check_sequence(disk, batch.header(), now_ms),
            AppendOrigin::Coordinator => self.producers.check(batch.header(), origin, &self.config),
            AppendOrigin::Marker { transaction_version } => {
                self.check_marker(batch, transaction_version).map(|()| None)
            }
            AppendOrigin::RaftLeader => Ok(None),
        }
    }

    fn check_sequence(
        &mut self,
        disk: &mut dyn Disk,
        header: &Header,
        now_ms: i64,
    ) -> Result<Option<BatchMetadata>, AppendError> {
        let Header { producer_id, base_sequence, .. } = *header;
        let checked = self.producers.check(header, AppendOrigin::Client, &self.config);
        match checked {
            Ok(None) if self.producers.is_unchecked(header, now_ms, &self.config) => {
                let what = format!(
                    "sequence {base_sequence} of producer {producer_id} was appended unchecked, because the \
                     producer had expired: by the broker's clock, its timestamps were older than \
                     producer.id.expiration.ms"
                );
                let fault = KafkaFault::ProducerForgotten;
                self.fault_met = self.config.behavior.has(fault).then(|| Box::new((fault, what)));
            }
            Err(AppendError::OutOfOrderSequence { .. }) => {
                let compacted_away = self.config.compact
                    && self.producers.is_earlier(header)
                    && self.find_original(disk, header)?.is_none();
                let fault = compacted_away.then_some(KafkaFault::CompactionDuplicates);
                let Some(fault) = fault.or_else(|| self.producers.missed_retry(header)) else {
                    return checked;
                };

                if !self.config.behavior.has(fault) {
                    return self.find_original(disk, header)?.map_or(checked, |original| Ok(Some(original)));
                }

                // A transactional producer aborts instead of writing the batch again.
                if !header.is_transactional() {
                    let why = match fault {
                        KafkaFault::ProducerForgotten => "the producer had expired by its timestamps",
                        KafkaFault::CompactionDuplicates => "compaction had removed that batch",
                        _ => "the producer snapshot held only its last batch",
                    };
                    let what = format!(
                        "producer {producer_id} retried sequence {base_sequence} and got \
                         OUT_OF_ORDER_SEQUENCE_NUMBER, because {why}"
                    );
                    self.fault_met = Some(Box::new((fault, what)));
                }
            }
            _ => {}
        }
        checked
    }

    /// Searches the log for the batch that `retry` repeats. A low sequence number is no proof that there is
    /// one, because a producer's first batch can be overtaken.
    fn find_original(
        &self,
        disk: &mut dyn Disk,
        retry: &Header,
    ) -> Result<Option<BatchMetadata>, AppendError> {
        let identity = |batch: &Header| {
            (batch.producer_id, batch.producer_epoch, batch.base_sequence, batch.last_offset_delta)
        };
        let mut original = None;
        self.for_each_header(disk, self.segments[0].base_offset(), |header, _| {
            if identity(header) == identity(retry) {
                original = Some(BatchMetadata::of(header));
            }
            Ok(())
        })
        .map_err(|error| self.unreadable(error))?;
        Ok(original)
    }

    fn check_marker(&mut self, marker: &Batch, transaction_version: i8) -> Result<(), AppendError> {
        let producer_id = ProducerId(marker.header().producer_id);
        let epoch = ProducerEpoch(marker.header().producer_epoch);
        // In version 2, an open transaction with the marker's epoch started after the one that the marker
        // ends (KIP-1228).
        let late = transaction_version >= 2 && self.producers.has_ongoing_transaction(producer_id, epoch);
        if late && !self.config.behavior.has(KafkaFault::LateMarker) {
            return Err(AppendError::InvalidProducerEpoch { producer_id, epoch, current: epoch });
        }
        self.producers.check_marker(marker)?;
        if late {
            let what = format!(
                "a delayed marker at offset {} ended the transaction that producer {producer_id} had open in \
                 epoch {epoch}",
                self.log_end_offset
            );
            self.fault_met = Some(Box::new((KafkaFault::LateMarker, what)));
        }
        Ok(())
    }
}
