//! Words the errors of single records as Kafka does (KIP-467). Producers show them to the application.

use trial_log::{RecordFault, RejectedRecord};
use trial_node::TopicPartition;
use trial_wire::ErrorCode;

use super::produce::Rejection;

/// Returns the rejection of a batch because of some of its records.
pub(super) fn rejection(code: ErrorCode, tp: &TopicPartition, errors: &[RejectedRecord]) -> Rejection {
    let message = |error: &RejectedRecord| match error.fault {
        RecordFault::NoKey => {
            format!("Compacted topic cannot accept message without key in topic partition {tp}")
        }
        RecordFault::Timestamp { timestamp, earliest, latest } => format!(
            "Timestamp {timestamp} of message with offset {} is out of range. The timestamp should be within \
             [{earliest}, {latest}]",
            error.index
        ),
    };
    let records: Vec<_> = errors.iter().map(|error| (error.index, message(error))).collect();

    let cause = if code == ErrorCode::InvalidTimestamp {
        "invalid timestamp".to_owned()
    } else {
        let show = |(index, message): &(i32, String)| {
            format!("RecordError(batchIndex={index}, message='{message}')")
        };
        let first: Vec<_> = records.iter().take(3).map(show).collect();
        format!(
            "{} record errors in total, and only showing the first three errors at most: [{}]",
            records.len(),
            first.join(", ")
        )
    };

    Rejection {
        records,
        ..Rejection::new(code, format!("One or more records have been rejected due to {cause}"))
    }
}
