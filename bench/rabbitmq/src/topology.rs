//! Maps a load's topics, partitions and groups to exchanges and queues.
//!
//! A topic becomes an exchange and each partition a quorum queue, with the partition number as routing key. A
//! queue delivers each message to one consumer and then deletes it, so each consumer group needs its own
//! queues. The exchange copies a message to one queue per group.

use trial_bench::load::Load;
use trial_node::Span;
use trial_sorted::Sort;

/// Limited because each quorum queue is a Raft group with its own log.
const QUEUES_MAX: u64 = 1_000;
const PRODUCERS_MAX: u64 = 2_000;
/// Size limit for a queue without consumers; it keeps the newest messages.
const UNREAD_BYTES: i64 = 64 << 20;
/// RabbitMQ deletes a queue after this long without a consumer, so even a killed benchmark leaves nothing
/// behind.
const IDLE_EXPIRY: Span = Span::from_secs(10 * 60);

/// A load that cannot run on RabbitMQ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnsupportedLoad {
    /// The load uses transactions.
    #[error("quorum queues do not support transactions; remove --transactions")]
    Transactions,
    /// The load needs too many queues.
    #[error(
        "this load needs {queues} quorum queues (one per partition and consumer group), but the limit is {QUEUES_MAX}; use fewer topics, partitions or groups"
    )]
    Queues {
        /// The number needed.
        queues: u64,
    },
    /// The load needs too many producers.
    #[error("this load needs {producers} producers, but the limit is {PRODUCERS_MAX}; use fewer")]
    Producers {
        /// The number needed.
        producers: u64,
    },
}

/// The exchanges and queues to create for a set of loads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topology {
    /// One exchange per topic, in load order.
    pub exchanges: Vec<Exchange>,
    /// All queues.
    pub queues: Vec<Queue>,
}

/// The equivalent of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exchange {
    /// Exchange name.
    pub name: String,
    /// Index of the load.
    pub load: usize,
    /// Number of routing keys, counting from `0`.
    pub partitions: u32,
}

/// The equivalent of a partition, for one consumer group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queue {
    /// Queue name.
    pub name: String,
    /// Index of the exchange that the queue is bound to.
    pub exchange: usize,
    /// The partition, which is the routing key of its messages.
    pub partition: u32,
    /// Number of replicas, if the cluster has enough nodes.
    pub replicas: u32,
    /// The queue's consumer, if any.
    pub reader: Option<QueueReader>,
}

/// A consumer of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueReader {
    /// Index of the group within the load.
    pub group: usize,
    /// Index among the consumers of all loads.
    pub consumer: usize,
}

impl Queue {
    /// Returns the queue's size limit, if any.
    pub fn bytes_max(&self) -> Option<i64> {
        self.reader.is_none().then_some(UNREAD_BYTES)
    }

    /// Returns how long the queue survives without a consumer. `planned` is the maximum duration of all runs
    /// together.
    pub fn expires(&self, planned: Span) -> Span {
        if self.reader.is_some() { IDLE_EXPIRY } else { planned + IDLE_EXPIRY }
    }
}

impl Topology {
    /// Builds the topology for `loads`. All names start with `prefix`.
    ///
    /// # Errors
    /// [`UnsupportedLoad`].
    pub fn of(loads: &[Load], prefix: &str) -> Result<Topology, UnsupportedLoad> {
        check(loads)?;

        let mut topology = Topology { exchanges: Vec::new(), queues: Vec::new() };
        let mut consumers = 0;
        for (index, load) in loads.iter().enumerate() {
            for topic in &load.topics {
                let exchange = topology.exchanges.len();
                let name = format!("{prefix}-topic-{exchange}");
                let mut queues_of = |group: Option<usize>, readers: usize| {
                    let queue = |partition: u32| Queue {
                        name: match group {
                            Some(group) => format!("{name}-group-{group}-partition-{partition}"),
                            None => format!("{name}-partition-{partition}"),
                        },
                        exchange,
                        partition,
                        replicas: topic.replication_factor,
                        reader: group.map(|group| QueueReader {
                            group,
                            consumer: consumers + partition as usize % readers,
                        }),
                    };
                    topology.queues.extend((0..topic.partitions).map(queue));
                    // As in Kafka, a consumer without a partition has nothing to do.
                    consumers += readers.min(topic.partitions as usize);
                };

                for (number, group) in load.groups.iter().enumerate() {
                    queues_of(Some(number), group.consumers.max(1) as usize);
                }
                if load.groups.is_empty() {
                    queues_of(None, 0);
                }
                topology.exchanges.push(Exchange { name, load: index, partitions: topic.partitions });
            }
        }
        Ok(topology)
    }

    /// Returns the number of consumers that have a queue.
    pub fn consumers(&self) -> usize {
        let readers = self.queues.iter().filter_map(|queue| queue.reader);
        readers.map(|reader| reader.consumer + 1).max().unwrap_or(0)
    }
}

fn check(loads: &[Load]) -> Result<(), UnsupportedLoad> {
    if loads.iter().any(|load| load.transaction.is_some()) {
        return Err(UnsupportedLoad::Transactions);
    }
    let of = |load: &Load| {
        let partitions = load.topics.iter().map(|topic| u64::from(topic.partitions)).sum::<u64>();
        partitions * load.groups.len().max(1) as u64
    };
    let queues = loads.iter().map(of).sum();
    if queues > QUEUES_MAX {
        return Err(UnsupportedLoad::Queues { queues });
    }
    let producers = loads.iter().map(|load| u64::from(load.producers) * load.topics.len() as u64).sum();
    if producers > PRODUCERS_MAX {
        return Err(UnsupportedLoad::Producers { producers });
    }
    Ok(())
}

/// Lists the loads' settings that only apply to Kafka.
pub fn kafka_only_settings(loads: &[Load]) -> Vec<String> {
    let same = |(name, value): &(&String, &String)| {
        name.as_str() == "acks" && ["all", "-1"].contains(&value.as_str())
    };
    let configs = |load: &Load| {
        let topics = load.topics.iter().flat_map(|topic| &topic.config);
        let groups = load.groups.iter().flat_map(|group| &group.config);
        let all = topics.chain(&load.producer).chain(groups).filter(|config| !same(config));
        all.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>()
    };
    let mut left: Vec<String> = loads.iter().flat_map(configs).collect();
    left.stable_sort();
    left.dedup();
    left
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use trial_workloads::{Corpus, Keys, Pace};

    use super::*;
    use trial_bench::load::{BenchTopic, Group, Properties};

    fn load(partitions: u32, groups: &[u32]) -> Load {
        let config = Properties::new();
        let topic = BenchTopic {
            name: "orders".to_owned(),
            partitions,
            replication_factor: 3,
            config: config.clone(),
        };
        let group = |(n, consumers): (usize, &u32)| Group {
            id: Some(n.to_string()),
            consumers: *consumers,
            config: config.clone(),
            ..Group::default()
        };
        Load {
            name: "orders".to_owned(),
            topics: vec![topic],
            producers: 2,
            pace: Pace::Unlimited,
            keys: Keys::None,
            values: Corpus::new(vec![Bytes::from_static(b"x")]),
            producer: Properties::from([("acks".to_owned(), "all".to_owned())]),
            transaction: None,
            headers: Vec::new(),
            stands_for: None,
            groups: groups.iter().enumerate().map(group).collect(),
        }
    }

    type Reader<'a> = (&'a str, u32, Option<(usize, usize)>);

    fn readers(topology: &Topology) -> Vec<Reader<'_>> {
        let of = |queue: &Queue| queue.reader.map(|reader| (reader.group, reader.consumer));
        topology.queues.iter().map(|queue| (queue.name.as_str(), queue.partition, of(queue))).collect()
    }

    #[test]
    fn every_group_has_a_queue_for_each_partition() {
        let topology = Topology::of(&[load(3, &[2, 5])], "t").unwrap();
        assert_eq!(
            readers(&topology),
            [
                ("t-topic-0-group-0-partition-0", 0, Some((0, 0))),
                ("t-topic-0-group-0-partition-1", 1, Some((0, 1))),
                ("t-topic-0-group-0-partition-2", 2, Some((0, 0))),
                ("t-topic-0-group-1-partition-0", 0, Some((1, 2))),
                ("t-topic-0-group-1-partition-1", 1, Some((1, 3))),
                ("t-topic-0-group-1-partition-2", 2, Some((1, 4))),
            ]
        );
        assert_eq!(topology.consumers(), 5, "two of the second group have nothing to read");
        assert_eq!(topology.exchanges, [Exchange { name: "t-topic-0".to_owned(), load: 0, partitions: 3 }]);
        assert_eq!(topology.queues[0].bytes_max(), None);
    }

    #[test]
    fn unread_queues_are_bounded_and_outlive_the_runs() {
        let topology = Topology::of(&[load(1, &[]), load(1, &[1])], "t").unwrap();
        assert_eq!(
            readers(&topology),
            [("t-topic-0-partition-0", 0, None), ("t-topic-1-group-0-partition-0", 0, Some((0, 0)))]
        );
        let [unread, read] = &topology.queues[..] else { panic!("there are two queues") };
        assert_eq!((unread.bytes_max(), read.bytes_max()), (Some(UNREAD_BYTES), None));
        let hour = Span::from_secs(3_600);
        assert_eq!((unread.expires(hour), read.expires(hour)), (hour + IDLE_EXPIRY, IDLE_EXPIRY));
    }

    #[test]
    fn unsupported_features_are_rejected_or_listed() {
        let transactions = Load { transaction: Some(Span::from_secs(1)), ..load(1, &[]) };
        assert_eq!(Topology::of(&[transactions], "t"), Err(UnsupportedLoad::Transactions));
        let queues = Topology::of(&[load(400, &[1, 1, 1])], "t");
        assert_eq!(queues, Err(UnsupportedLoad::Queues { queues: 1_200 }));
        let producers = Topology::of(&[Load { producers: 2_001, ..load(1, &[]) }], "t");
        assert_eq!(producers, Err(UnsupportedLoad::Producers { producers: 2_001 }));
        let mut compressed = load(1, &[1]);
        compressed.producer.insert("compression.type".to_owned(), "lz4".to_owned());
        assert_eq!(kafka_only_settings(&[compressed.clone(), compressed]), ["compression.type=lz4"]);
    }
}
