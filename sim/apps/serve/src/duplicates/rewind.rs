//! Makes a consumer read some offsets again.
//!
//! Its next Fetch gets OFFSET_OUT_OF_RANGE, and the ListOffsets of its reset gets the offset to go back to. Every client with an
//! `auto.offset.reset` obeys within a poll, and sees the same offsets as the first time. Removing it from its group would
//! take a heartbeat of up to 3 s, and a rebalance that a test might notice.

use std::ops::Range;

use trial_node::{ConnId, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::ErrorCode;
use trial_wire::messages::fetch_response::PartitionData;

use super::story::Input;

/// The partitions that consumers are to read again.
#[derive(Default)]
pub(super) struct Rewinds(SortedMap<(ConnId, TopicPartition), Rewind>);

struct Rewind {
    /// Some clients ask for offsets on another connection.
    client_id: String,
    offsets: Range<i64>,
    stage: Stage,
}

#[derive(Clone, Copy, PartialEq)]
enum Stage {
    /// The consumer does not know yet.
    Planned,
    /// It looks for a new position.
    Resetting,
    /// It fetches the offsets.
    Reading,
}

impl Rewinds {
    pub fn begin(&mut self, client_id: &str, input: &SortedMap<TopicPartition, Input>) {
        for (partition, Input { conn, offsets }) in input {
            let rewind =
                Rewind { client_id: client_id.to_owned(), offsets: offsets.clone(), stage: Stage::Planned };
            self.0.insert((*conn, partition.clone()), rewind);
        }
    }

    /// Returns true until the consumer has got all its offsets again.
    pub fn is_pending(&self) -> bool {
        self.0.values().any(|it| !it.offsets.is_empty())
    }

    /// Gives up. A consumer that has lost its position must get it back, or it would go to the start or the end of the log.
    pub fn cancel(&mut self) {
        self.0.retain(|_, rewind| rewind.stage == Stage::Resetting);
        self.0.values_mut().for_each(|rewind| rewind.offsets.start = rewind.offsets.end);
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.0.retain(|(own, _), _| *own != conn);
    }

    pub fn fetching(&mut self, key: &(ConnId, TopicPartition), offset: i64) {
        let Some(rewind) = self.0.get_mut(key).filter(|it| it.stage == Stage::Resetting) else { return };
        if offset == rewind.offsets.start {
            rewind.stage = Stage::Reading;
            self.0.retain(|own, rewind| own != key || !rewind.offsets.is_empty());
        }
    }

    /// Takes a partition of a Fetch response whose records end at `end`. Returns true if those are delivered again.
    pub fn fetched(
        &mut self,
        key: &(ConnId, TopicPartition),
        data: &mut PartitionData,
        end: Option<i64>,
    ) -> bool {
        let Some(rewind) = self.0.get_mut(key) else { return false };
        if rewind.stage != Stage::Reading {
            rewind.stage = Stage::Resetting;
            data.error_code = ErrorCode::OffsetOutOfRange.code();
            // librdkafka goes to the log's start that it knows from this response, without asking.
            data.log_start_offset = rewind.offsets.start;
            data.records = Some(Default::default());
            return false;
        }

        if end >= Some(rewind.offsets.end) {
            self.0.remove(key);
        }
        end.is_some()
    }

    /// Returns the answer for a client's ListOffsets, if that may be its reset.
    pub fn offset_for(&self, client_id: &str, partition: &TopicPartition) -> Option<i64> {
        let mut resetting =
            self.0.iter().filter(|(_, it)| it.stage == Stage::Resetting && it.client_id == client_id);
        resetting.find(|((_, own), _)| own == partition).map(|(_, rewind)| rewind.offsets.start)
    }
}
