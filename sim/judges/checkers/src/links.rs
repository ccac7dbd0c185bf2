//! Learns which topics, groups and transactional ids each client uses, and so what its work depends on.
//!
//! A client names its topics in Metadata requests and its ids in FindCoordinator requests. That is the same for
//! workloads, services and real clients, and costs nothing per record.

use trial_coordinator::{CONSUMER_OFFSETS, SHARE_GROUP_STATE, TRANSACTION_STATE, partition_for};
use trial_node::TopicPartition;
use trial_sorted::{SortedMap, SortedSet};
use trial_wire::{RequestKind, StrBytes, TopicName};

/// The key types of FindCoordinator.
const GROUP_KEY: i8 = 0;
const TRANSACTION_KEY: i8 = 1;

/// Something that a violation involves. A known cause explains the violation only if it touched such a part.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// A partition, and the coordinators that decide its transactions.
    Partition(TopicPartition),
    /// The same for a pipeline's input, where a record that was written twice is just two inputs.
    Input(TopicPartition),
    /// The same for all partitions of a topic.
    Topic(TopicName),
    /// The coordinators of the groups that read a partition.
    Readers(TopicPartition),
    /// Everything that the transactional producers of a partition use.
    Transactions(TopicPartition),
    /// The coordinators of a group and of its members' transactions.
    Commits(String),
    /// Everything that the members of a group use.
    Group(String),
    /// Everything that the producers with a transactional id use.
    TransactionalId(String),
    /// Everything that the client on a host uses.
    Host(u32),
    /// The coordinators of the groups of the client on a host, and the topics of the services that it calls.
    Membership(u32),
}

/// The names that the client on one host has used.
#[derive(Clone, Debug, Default)]
struct Usage {
    topics: SortedSet<TopicName>,
    groups: SortedSet<StrBytes>,
    transactional_ids: SortedSet<StrBytes>,
    is_in_share_group: bool,
    /// The hosts of services that it has connected to, such as a schema registry.
    services: SortedSet<u32>,
}

/// The links between the clients of one cluster and the partitions that they depend on.
#[derive(Clone, Debug, Default)]
pub struct Links {
    hosts: SortedMap<u32, Usage>,
    /// The number of partitions of each coordinator's topic.
    partition_counts: SortedMap<TopicName, i32>,
}

/// The partitions and coordinators that some parts depend on.
#[derive(Default)]
pub(crate) struct Footprint<'a> {
    partitions: Vec<&'a TopicPartition>,
    pub(crate) topics: SortedSet<&'a TopicName>,
    pub(crate) groups: SortedSet<&'a str>,
    pub(crate) transactional_ids: SortedSet<&'a str>,
    has_share_group: bool,
}

impl<'a> Footprint<'a> {
    pub(crate) fn has(&self, tp: &TopicPartition) -> bool {
        self.partitions.contains(&tp) || self.topics.contains(&&tp.topic)
    }

    pub(crate) fn has_some_of(&self, topic: &TopicName) -> bool {
        self.partitions.iter().any(|tp| tp.topic == *topic) || self.topics.contains(&topic)
    }

    fn add_groups(&mut self, usage: &'a Usage) {
        self.groups.extend(usage.groups.iter().map(StrBytes::as_str));
        self.has_share_group |= usage.is_in_share_group;
    }

    fn add_transactions(&mut self, usage: &'a Usage) {
        self.transactional_ids.extend(usage.transactional_ids.iter().map(StrBytes::as_str));
    }
}

impl Links {
    /// Sees a request that the client on `host` sends to this cluster.
    pub fn requested(&mut self, host: u32, request: &RequestKind) {
        match request {
            RequestKind::Metadata(request) => {
                let names = request.topics.iter().flatten().filter_map(|topic| topic.name.clone());
                self.usage(host).topics.extend(names);
            }
            RequestKind::FindCoordinator(request) => {
                let keys = request.coordinator_keys.iter().chain([&request.key]);
                let keys = keys.filter(|key| !key.is_empty()).cloned();
                match request.key_type {
                    GROUP_KEY => self.usage(host).groups.extend(keys),
                    TRANSACTION_KEY => self.usage(host).transactional_ids.extend(keys),
                    _ => {}
                }
            }
            // A probe does not look its coordinators up.
            RequestKind::InitProducerId(request) => {
                let id = request.transactional_id.as_ref().map(|id| id.0.clone());
                self.usage(host).transactional_ids.extend(id.filter(|id| !id.is_empty()));
            }
            RequestKind::ShareGroupHeartbeat(_) => self.usage(host).is_in_share_group = true,
            _ => {}
        }
    }

    /// Records that the client on `host` connects to a host of a service.
    pub fn connected(&mut self, host: u32, service: u32) {
        self.usage(host).services.insert(service);
    }

    /// Lists a host of a service. If it uses no topic itself, like a database, its callers follow.
    pub fn agents(&self, service: u32) -> impl Iterator<Item = u32> {
        let is_passive = self.hosts.get(&service).is_none_or(|usage| usage.topics.is_empty());
        let candidates = is_passive.then(|| self.hosts.iter()).into_iter().flatten();
        let callers = candidates.filter(move |(_, usage)| usage.services.contains(&service));
        [service].into_iter().chain(callers.map(|(host, _)| *host))
    }

    /// Returns true if the client on `host` reads or writes the topic.
    pub fn uses(&self, host: u32, topic: &TopicName) -> bool {
        self.hosts.get(&host).is_some_and(|usage| usage.topics.contains(topic))
    }

    /// Lists the hosts whose own work a part is.
    pub fn owners(&self, part: &Part) -> Vec<u32> {
        let owns = |usage: &Usage| match part {
            Part::Group(group) | Part::Commits(group) => usage.groups.iter().any(|it| it.as_str() == group),
            Part::TransactionalId(id) => usage.transactional_ids.iter().any(|it| it.as_str() == id),
            Part::Transactions(tp) => !usage.transactional_ids.is_empty() && self.is_user(usage, tp),
            _ => false,
        };
        match part {
            Part::Host(host) | Part::Membership(host) => vec![*host],
            _ => self.hosts.iter().filter(|(_, usage)| owns(usage)).map(|(host, _)| *host).collect(),
        }
    }

    /// Adds the clients that should have filled the empty topics of `parts`, and so on upstream.
    pub fn with_suppliers(&self, mut parts: Vec<Part>, is_empty: &dyn Fn(&TopicName) -> bool) -> Vec<Part> {
        loop {
            let empty = Vec::from_iter(self.footprint(&parts).topics.into_iter().filter(|it| is_empty(it)));
            let users = self.hosts.keys().filter(|host| empty.iter().any(|topic| self.uses(**host, topic)));
            let new = Vec::from_iter(users.map(|host| Part::Host(*host)).filter(|it| !parts.contains(it)));
            if new.is_empty() {
                return parts;
            }
            parts.extend(new);
        }
    }

    /// Returns the group whose work these parts are, if there is one.
    pub(crate) fn group_of<'a>(&'a self, parts: &'a [Part]) -> Option<&'a str> {
        parts.iter().find_map(|part| match part {
            Part::Group(group) | Part::Commits(group) => Some(group.as_str()),
            Part::Host(host) | Part::Membership(host) => {
                self.hosts.get(host).filter(|it| it.groups.len() == 1)?.groups.first().map(StrBytes::as_str)
            }
            _ => None,
        })
    }

    /// Sees a partition get a leader.
    pub(crate) fn led(&mut self, tp: &TopicPartition) {
        if trial_coordinator::is_internal(tp.topic.as_str()) {
            let count = self.partition_counts.entry(tp.topic.clone()).or_default();
            *count = (tp.partition + 1).max(*count);
        }
    }

    pub(crate) fn footprint<'a>(&'a self, parts: &'a [Part]) -> Footprint<'a> {
        let mut footprint = Footprint::default();
        for part in parts {
            let owners = self.owners(part).into_iter().filter_map(|host| self.hosts.get(&host));
            match part {
                Part::Partition(tp) | Part::Input(tp) => footprint.partitions.push(tp),
                Part::Topic(topic) => _ = footprint.topics.insert(topic),
                Part::Readers(tp) => {
                    let users = self.hosts.values().filter(|usage| self.is_user(usage, tp));
                    users.for_each(|usage| footprint.add_groups(usage));
                }
                Part::Membership(_) => {
                    for usage in owners {
                        footprint.add_groups(usage);
                        footprint
                            .topics
                            .extend(self.services_of(usage).flat_map(|service| service.topics.iter()));
                    }
                }
                Part::Commits(_) => owners.for_each(|usage| footprint.add_transactions(usage)),
                Part::Transactions(_) | Part::Group(_) | Part::TransactionalId(_) | Part::Host(_) => {
                    for usage in owners.flat_map(|usage| self.services_of(usage).chain([usage])) {
                        footprint.topics.extend(usage.topics.iter());
                        footprint.add_groups(usage);
                        footprint.add_transactions(usage);
                    }
                }
            }
            match part {
                Part::Group(group) | Part::Commits(group) => _ = footprint.groups.insert(group),
                Part::TransactionalId(id) => _ = footprint.transactional_ids.insert(id),
                _ => {}
            }
        }

        // A transaction that hangs, or ends wrongly, affects everyone who uses its partitions.
        for usage in self.hosts.values() {
            if usage.topics.iter().any(|topic| footprint.topics.contains(&topic))
                || footprint.partitions.iter().any(|tp| self.is_user(usage, tp))
            {
                footprint.add_transactions(usage);
            }
        }
        footprint
    }

    /// Returns true if `origin` is in the footprint, or holds the state of one of its coordinators.
    pub(crate) fn reaches(&self, origin: &TopicPartition, footprint: &Footprint<'_>) -> bool {
        footprint.has(origin)
            || match origin.topic.as_str() {
                CONSUMER_OFFSETS => footprint.groups.iter().any(|group| self.lives_in(group, origin)),
                TRANSACTION_STATE => footprint.transactional_ids.iter().any(|id| self.lives_in(id, origin)),
                SHARE_GROUP_STATE => footprint.has_share_group,
                _ => false,
            }
    }

    fn services_of<'a>(&'a self, usage: &'a Usage) -> impl Iterator<Item = &'a Usage> {
        usage.services.iter().filter_map(|host| self.hosts.get(host))
    }

    fn is_user(&self, usage: &Usage, tp: &TopicPartition) -> bool {
        match tp.topic.as_str() {
            CONSUMER_OFFSETS => usage.groups.iter().any(|group| self.lives_in(group, tp)),
            _ => usage.topics.contains(&tp.topic),
        }
    }

    fn lives_in(&self, key: &str, tp: &TopicPartition) -> bool {
        self.partition_counts.get(&tp.topic).is_none_or(|count| partition_for(key, *count) == tp.partition)
    }

    fn usage(&mut self, host: u32) -> &mut Usage {
        self.hosts.entry(host).or_default()
    }
}
