//! Reads the offsets and sizes of an external cluster's logs. Reads no records and changes nothing.

use trial_node::{Offset, TopicPartition};
use trial_sorted::SortedMap;
use trial_wire::list_offsets::{EARLIEST, LATEST};
use trial_wire::messages::DescribeLogDirsRequest;

use crate::admin::ClusterAdmin;
use crate::connections::{Connections, answer};
use crate::error::ClusterError;

/// The extent of each partition's log.
pub type LogExtents = SortedMap<TopicPartition, LogExtent>;

/// The offsets and size of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogExtent {
    /// The log start offset.
    pub start: Offset,
    /// The high watermark.
    pub end: Offset,
    /// The size of the largest replica; 0 if this client may not see it.
    pub bytes: u64,
}

impl LogExtent {
    /// The number of offsets. A compacted log holds fewer records.
    pub fn records(&self) -> u64 {
        self.end.0.abs_diff(self.start.0)
    }
}

impl ClusterAdmin {
    /// Returns the extents of all topics that are not internal and have all their leaders.
    ///
    /// # Errors
    /// [`ClusterError`].
    pub fn log_extents(&mut self) -> Result<LogExtents, ClusterError> {
        let topics = self.info().topics.iter().filter(|topic| !topic.internal && topic.leaderless == 0);
        let topics: Vec<_> = topics.map(|topic| topic.name.clone()).collect();
        self.runtime.block_on(self.connections.log_extents(&topics))
    }
}

impl Connections {
    async fn log_extents(&mut self, topics: &[String]) -> Result<LogExtents, ClusterError> {
        let starts = self.list_offsets(topics, EARLIEST).await?;
        let mut extents = LogExtents::new();
        for (tp, end) in self.list_offsets(topics, LATEST).await? {
            let start = starts.get(&tp).copied().unwrap_or(end);
            extents.insert(tp, LogExtent { start, end, bytes: 0 });
        }
        for broker in self.brokers.keys().copied().collect::<Vec<_>>() {
            let request = DescribeLogDirsRequest::default().with_topics(None).into();
            let dirs = answer!(self.ask(broker, "read log sizes", &request).await?, DescribeLogDirs);
            for topic in dirs.results.iter().flat_map(|dir| &dir.topics) {
                for replica in &topic.partitions {
                    let tp = TopicPartition { topic: topic.name.clone(), partition: replica.partition_index };
                    let bytes = u64::try_from(replica.partition_size).unwrap_or(0);
                    extents.entry(tp).and_modify(|log| log.bytes = log.bytes.max(bytes));
                }
            }
        }
        Ok(extents)
    }
}
