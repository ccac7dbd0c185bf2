//! The figures behind a task's metrics.

use trial_node::Span;

/// A task's totals since it started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TaskFigures {
    /// The records that a source has read.
    pub records_polled: u64,
    /// The records of a source that Kafka has acknowledged.
    pub records_written: u64,
    /// The records that a source has read and not yet written, or that a sink has read and not yet committed.
    pub records_active: u64,
    /// The records that a sink has read from Kafka.
    pub records_read: u64,
    /// The records that a sink has put.
    pub records_sent: u64,
    /// The partitions that a sink has now.
    pub partitions: u64,
    /// The most records in one poll of a source, or in one put of a sink.
    pub batch_size_max: u64,
    /// The commits of offsets that succeeded.
    pub commits: u64,
    /// The commits that failed or timed out.
    pub commit_failures: u64,
    /// The time of the longest commit that succeeded.
    pub commit_time_max: Span,
    /// The transactions that an exactly-once source has committed.
    pub transactions: u64,
    /// The failed attempts at a record, retries included.
    pub record_failures: u64,
    /// The records that failed for good.
    pub record_errors: u64,
    /// The records that were skipped after an error.
    pub records_skipped: u64,
    /// The retries under `errors.retry.timeout`.
    pub retries: u64,
    /// The errors that `errors.log.enable` would have logged.
    pub errors_logged: u64,
    /// The records that were sent to the dead letter queue.
    pub dead_letter_requests: u64,
    /// Those of them that Kafka refused.
    pub dead_letter_failures: u64,
}

impl TaskFigures {
    pub(super) fn count_batch(&mut self, records: usize) {
        self.batch_size_max = self.batch_size_max.max(records as u64);
    }

    pub(super) fn count_commit(&mut self, time: Span) {
        self.commits += 1;
        self.commit_time_max = self.commit_time_max.max(time);
    }

    pub(super) fn count_put(&mut self, records: usize) {
        self.count_batch(records);
        self.records_sent += records as u64;
    }
}
