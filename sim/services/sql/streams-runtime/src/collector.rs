//! Sends the records that tasks emit, inside a transaction under exactly-once.

use std::collections::VecDeque;

use trial_client::network::TopicSlot;
use trial_client::producer::{
    DeliveryReport, Producer, ProducerRecord, ProducerTransactionState, SendError, partition_for_key,
};
use trial_node::{Io, Now, RecordId};
use trial_sorted::SortedMap;
use trial_streams_operators::{Emitted, Plan, Route, TopicId, TopicKind};
use trial_wire::ErrorCode;

use crate::TaskId;
use crate::task::LocalTask;

#[derive(Clone, Debug)]
pub(crate) struct Collector {
    pub producer: Producer,
    /// Records that the producer has not accepted yet, each with its task's partition.
    waiting: VecDeque<(i32, Emitted)>,
    /// Numbers the records, because the producer stores consecutive tokens as one run.
    sent: u64,
}

/// An error after which the tasks' stores are ahead of their changelogs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WriteError {
    pub error: ErrorCode,
    /// `None` if the transaction failed as a whole.
    pub topic: Option<TopicId>,
}

impl Collector {
    /// Fences earlier producers of the instance, and aborts their transaction.
    pub fn new(mut producer: Producer) -> Collector {
        if producer.transaction_state().is_some() {
            producer.init_transactions();
        }
        Collector { producer, waiting: VecDeque::new(), sent: 0 }
    }

    /// Returns true if tasks may process records.
    pub fn has_room(&self) -> bool {
        use ProducerTransactionState::{InTransaction, Ready};
        self.waiting.is_empty()
            && matches!(self.producer.transaction_state(), None | Some(Ready | InTransaction))
    }

    pub fn is_flushed(&self) -> bool {
        self.has_room() && self.producer.is_idle() && !self.producer.has_deliveries()
    }

    pub fn begin_if_needed(&mut self) {
        if self.producer.transaction_state() == Some(ProducerTransactionState::Ready) {
            self.producer.begin_transaction();
        }
    }

    pub fn send(
        &mut self,
        now: Now,
        io: &mut Io<'_>,
        task: TaskId,
        records: &mut Vec<Emitted>,
    ) -> Result<(), WriteError> {
        self.waiting.extend(records.drain(..).map(|record| (task.partition, record)));
        self.send_waiting(now, io)
    }

    pub fn send_waiting(&mut self, now: Now, io: &mut Io<'_>) -> Result<(), WriteError> {
        if !self.waiting.is_empty() {
            self.begin_if_needed();
        }

        while let Some((own_partition, emitted)) = self.waiting.front() {
            let slot = TopicSlot(emitted.topic.0);
            let partition = match emitted.route() {
                Route::TaskPartition => Some(*own_partition),
                Route::Key(key) => self
                    .producer
                    .metadata()
                    .partition_count(slot)
                    .map(|count| partition_for_key(key, count) as i32),
                Route::Partition(partition) => Some(partition),
                Route::Any => None,
            };
            // A result is another record, so the checkers must not find its input's id in it.
            let headers =
                emitted.headers.iter().flat_map(|all| all.iter()).filter(|it| *it.name != *RecordId::HEADER);
            let headers = Vec::from_iter(
                headers.map(|it| (it.name.as_bytes(), it.value.as_deref().unwrap_or_default())),
            );
            let record = ProducerRecord {
                timestamp: emitted.timestamp,
                key: emitted.key.as_deref(),
                value: emitted.value.as_deref(),
                partition,
                headers: &headers,
                token: self.sent,
            };

            self.sent += 1;
            match self.producer.send(now, io, slot, &record) {
                Ok(()) => self.waiting.pop_front(),
                Err(SendError::NoMetadata | SendError::BufferFull) => break,
                Err(SendError::Failed(error)) => {
                    return Err(WriteError { error, topic: Some(emitted.topic) });
                }
            };
        }
        Ok(())
    }

    /// Moves the tasks' changelog positions past the acknowledged records.
    pub fn acknowledge(
        &mut self,
        plan: &Plan,
        tasks: &mut SortedMap<TaskId, LocalTask>,
    ) -> Result<(), WriteError> {
        for DeliveryReport { topic, partition, tokens, outcome, .. } in self.producer.deliveries() {
            let topic = TopicId(topic.0);
            let base = outcome.map_err(|failure| WriteError { error: failure.error, topic: Some(topic) })?;
            if let TopicKind::Changelog(store) = plan.topic(topic).kind
                && let Some(local) =
                    tasks.get_mut(&TaskId { sub_topology: plan.store(store).sub_topology, partition })
                && let Some(changelog) = local.changelogs.iter_mut().find(|it| it.store == store)
            {
                changelog.position = changelog.position.max(base + tokens.len() as i64);
            }
        }
        self.producer.transaction_failure().map_or(Ok(()), |error| Err(WriteError { error, topic: None }))
    }
}
