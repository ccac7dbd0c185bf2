//! Reports what the clients of a project's tests show of themselves, for `trial campaign . -- COMMAND`.
//!
//! Many clients share a client id, so an adapter appends a tag to each. The tag is taken off here, before the broker or
//! any other watcher sees the request. Each fact is reported once and at once, since a test may kill its broker.
//!
//! No request has `auto.offset.reset`. It shows in the first Fetch of a group that has no offset: that goes to an end of the log
//! for which the client has asked. Some libraries always ask for both ends, and show nothing in an empty partition.

use serde::{Deserialize, Serialize};
use trial_node::{ConnId, Request, Response, TopicPartition};
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::messages::{FetchRequest, ListOffsetsResponse, OffsetFetchResponse};
use trial_wire::{RequestKind, ResponseKind, StrBytes, Uuid};

use crate::names::TopicNames;
use crate::shown::Shown;

/// Stands between a client's own id and its tag.
const TAG_MARK: &str = "~trial~";
/// The timestamps with which ListOffsets asks for the ends of a log.
const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

/// One line of an observation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Sighting {
    /// A request has shown a fact.
    Request(Sender, Shown),
    /// A consumer without an offset has begun to read.
    Start {
        /// The consumer.
        sender: Sender,
        /// Its group.
        group: String,
        /// False if it began at the end of the log.
        is_earliest: bool,
    },
    /// A test has shown a duplicate.
    Duplicate(Duplicate),
}

/// A record that the application wrote twice.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Duplicate {
    /// The test, the record and the cure, in words.
    pub what: String,
    /// True if a producer's retry wrote it, and false if a consumer got its input again.
    pub is_retry: bool,
}

/// A client, as far as its requests tell it from others.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Sender {
    /// An adapter has seen it built, and given it this tag.
    Tagged(String),
    /// It is one of the clients with this id.
    Named(String),
}

/// A partition in which a group has no offset.
struct Search {
    group: String,
    earliest: Option<i64>,
    latest: Option<i64>,
}

/// Watches all external clients of a cluster.
pub(crate) struct Observer {
    report: Box<dyn FnMut(&Sighting)>,
    reported: SortedSet<Sighting>,
    names: TopicNames,
    senders: SortedMap<ConnId, Sender>,
    searches: SortedMap<(Sender, TopicPartition), Search>,
    /// The timestamps of the ListOffsets requests that await their answers.
    asked: SortedMap<(ConnId, i32), Vec<(TopicPartition, i64)>>,
}

impl Observer {
    pub fn new(report: Box<dyn FnMut(&Sighting)>) -> Observer {
        Observer {
            report,
            reported: SortedSet::new(),
            names: TopicNames::default(),
            senders: SortedMap::new(),
            searches: SortedMap::new(),
            asked: SortedMap::new(),
        }
    }

    pub fn report(&mut self, sighting: Sighting) {
        if !self.reported.contains(&sighting) {
            (self.report)(&sighting);
            self.reported.insert(sighting);
        }
    }

    pub fn request(&mut self, conn: ConnId, request: &mut Request) {
        let id = request.client_id.as_str().to_owned();
        let sender = match id.split_once(TAG_MARK) {
            Some((own, tag)) => {
                request.client_id = StrBytes::from_string(own.to_owned());
                Sender::Tagged(tag.to_owned())
            }
            None => Sender::Named(id),
        };

        for shown in Shown::by(&request.body, &|name, id| self.names.topic(name, id).to_string()) {
            self.report(Sighting::Request(sender.clone(), shown));
        }
        match &*request.body {
            RequestKind::Fetch(fetch) => self.fetch(&sender, fetch),
            RequestKind::ListOffsets(list) => {
                let asked = self.asked.entry((conn, request.correlation_id)).or_default();
                for topic in &list.topics {
                    for it in &topic.partitions {
                        let partition = self.names.partition(&topic.name, Uuid::nil(), it.partition_index);
                        asked.push((partition, it.timestamp));
                    }
                }
            }
            _ => {}
        }
        self.senders.insert(conn, sender);
    }

    pub fn response(&mut self, conn: ConnId, response: &Response) {
        self.names.learn(&response.body);
        let Some(sender) = self.senders.get(&conn).cloned() else { return };
        match &*response.body {
            ResponseKind::OffsetFetch(fetched) => self.got_offsets(&sender, fetched),
            ResponseKind::ListOffsets(listed) => {
                let asked = self.asked.remove(&(conn, response.correlation_id)).unwrap_or_default();
                self.got_ends(&sender, &asked, listed);
            }
            _ => {}
        }
    }

    pub fn closed(&mut self, conn: ConnId) {
        self.senders.remove(&conn);
        self.asked.retain(|(own, _), _| *own != conn);
    }

    fn got_offsets(&mut self, sender: &Sender, response: &OffsetFetchResponse) {
        let mut offsets = Vec::new();
        for topic in &response.topics {
            for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                let partition = self.names.partition(&topic.name, Uuid::nil(), it.partition_index);
                offsets.push((self.only_group(sender, &partition), partition, it.committed_offset));
            }
        }
        for group in &response.groups {
            for topic in &group.topics {
                for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                    let partition = self.names.partition(&topic.name, topic.topic_id, it.partition_index);
                    offsets.push((Some(group.group_id.to_string()), partition, it.committed_offset));
                }
            }
        }

        for (group, partition, offset) in offsets {
            let key = (sender.clone(), partition);
            match group.filter(|_| offset < 0) {
                Some(group) => _ = self.searches.insert(key, Search { group, earliest: None, latest: None }),
                None => _ = self.searches.remove(&key),
            }
        }
    }

    /// Finds the group of an old OffsetFetch response, which does not name it.
    fn only_group(&self, sender: &Sender, partition: &TopicPartition) -> Option<String> {
        let mut groups = self.reported.iter().filter_map(|sighting| match sighting {
            Sighting::Request(own, Shown::AskedForOffsets { group, topic })
                if own == sender && topic == partition.topic.as_str() =>
            {
                Some(group)
            }
            _ => None,
        });
        groups.next().filter(|_| groups.next().is_none()).cloned()
    }

    fn got_ends(&mut self, sender: &Sender, asked: &[(TopicPartition, i64)], response: &ListOffsetsResponse) {
        for topic in &response.topics {
            for it in topic.partitions.iter().filter(|it| it.error_code == 0) {
                let partition = self.names.partition(&topic.name, Uuid::nil(), it.partition_index);
                let timestamp =
                    asked.iter().find(|(own, _)| *own == partition).map(|(_, timestamp)| *timestamp);
                let Some(search) = self.searches.get_mut(&(sender.clone(), partition)) else { continue };
                match timestamp {
                    Some(EARLIEST) => search.earliest = Some(it.offset),
                    Some(LATEST) => search.latest = Some(it.offset),
                    _ => {}
                }
            }
        }
    }

    fn fetch(&mut self, sender: &Sender, fetch: &FetchRequest) {
        for topic in &fetch.topics {
            for it in &topic.partitions {
                let partition = self.names.partition(&topic.topic, topic.topic_id, it.partition);
                let Some(search) = self.searches.remove(&(sender.clone(), partition)) else { continue };

                let is_earliest = search.earliest == Some(it.fetch_offset);
                let is_latest = search.latest == Some(it.fetch_offset);
                if is_earliest != is_latest {
                    self.report(Sighting::Start { sender: sender.clone(), group: search.group, is_earliest });
                }
            }
        }
    }
}
