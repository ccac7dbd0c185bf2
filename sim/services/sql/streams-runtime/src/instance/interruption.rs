//! Recovers from errors by dropping the active tasks, like Kafka Streams on a `TaskMigratedException`.

use trial_client::errors;
use trial_node::{Io, Now, TraceEvent};
use trial_streams_operators::TopicId;
use trial_wire::ErrorCode;

use super::rebalance::list;
use super::{ACCEPTED, ConsumerSession, Instance, Phase};
use crate::collector::{Collector, WriteError};

/// A reason why the active tasks cannot go on.
#[derive(Debug)]
pub(super) enum Interruption {
    /// Others may have the tasks by now. The instance joins again.
    Migrated(String),
    /// The instance stops.
    Fatal(String),
    /// A broker's error about a topic, or else about the group or the transaction.
    Refused(Option<TopicId>, ErrorCode),
}

impl From<WriteError> for Interruption {
    fn from(WriteError { topic, error }: WriteError) -> Interruption {
        Interruption::Refused(topic, error)
    }
}

/// Returns the fix for an error that would recur.
fn fix(error: ErrorCode) -> Option<&'static str> {
    Some(match error {
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
            "raise max.request.size and the topic's max.message.bytes"
        }
        ErrorCode::TopicAuthorizationFailed
        | ErrorCode::GroupAuthorizationFailed
        | ErrorCode::ClusterAuthorizationFailed
        | ErrorCode::TransactionalIdAuthorizationFailed => "check the ACLs",
        ErrorCode::InvalidRecord => "a compacted topic needs records with keys",
        ErrorCode::InvalidTimestamp => {
            "an input record has an event time that the topic does not accept: correct or filter out such records, \
             because a wider message.timestamp.after.max.ms would let them close windows early"
        }
        ErrorCode::InvalidTransactionTimeout => "lower transaction.timeout.ms",
        ErrorCode::InvalidSessionTimeout => "keep session.timeout.ms within the brokers' limits",
        ErrorCode::InconsistentGroupProtocol | ErrorCode::InvalidGroupId => "choose another application id",
        ErrorCode::GroupMaxSizeReached => "raise group.max.size",
        ErrorCode::UnsupportedVersion => "upgrade the brokers",
        _ => return None,
    })
}

impl Instance {
    pub(super) fn interrupt(&mut self, now: Now, io: &mut Io<'_>, interruption: Interruption) {
        let (reason, is_fatal) = match interruption {
            Interruption::Migrated(reason) => (reason, false),
            Interruption::Fatal(reason) => (reason, true),
            Interruption::Refused(topic, error) => {
                let place = topic.map(|topic| format!(" in topic {}", self.config.plan.topic(topic).name));
                let reason = format!("{}{}", errors::name(error), place.unwrap_or_default());
                self.refusal = self.refusal.or(fix(error).map(|_| error));
                fix(error).map_or((reason.clone(), false), |fix| (format!("{reason}; {fix}"), true))
            }
        };

        let lost =
            Vec::from_iter(self.tasks.extract_if(.., |_, local| local.tenure.is_some()).map(|(id, _)| id));
        for task in &lost {
            self.reader.unfollow(*task);
        }
        let what = format!("{} [{}]: {reason}", self.config.plan.application_id(), list(&lost));
        io.trace(TraceEvent::TasksLost { what });

        if is_fatal {
            self.failure.get_or_insert(reason);
            self.stopping = true;
        }

        self.emitted.clear();
        self.collector.producer.close(ErrorCode::ProducerFenced, io);
        self.collector = Collector::new(self.config.producer().expect(ACCEPTED));
        self.session = ConsumerSession {
            abort_by: now.mono + self.config.settings.producer.transaction_timeout,
            ..ConsumerSession::default()
        };

        self.consumer.close(now);
        self.consumer.revoked(now);
        self.phase = Phase::Leaving;
    }
}
