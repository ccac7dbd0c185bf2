//! Looks up the topics, partitions, groups and ACLs that admin steps name. A file may have thousands of each.

use std::cell::OnceCell;

use trial_faults::parse_partition;
use trial_node::{Span, TopicPartition};
use trial_security::acl::Acl;
use trial_sorted::SortedMap;

use super::AdminEntry;
use crate::check::{Basis, KnownNames, Mistake, unknown_topic};
use crate::{Scenario, Topic};

/// What the admin steps of a scenario can refer to.
pub(crate) struct Subjects<'a> {
    pub scenario: &'a Scenario,
    /// The `[[topic]]` entries.
    pub declared: SortedMap<&'a str, &'a Topic>,
    /// The number of partitions that each declared or internal topic is created with.
    initial_partitions: SortedMap<String, u32>,
    /// The steps that create or grow each topic, whether they are enabled or not.
    resizing: SortedMap<&'a str, Vec<&'a AdminEntry>>,
    /// The first topic of each workload, by its consumer group.
    pub reads: SortedMap<&'a str, Vec<String>>,
    /// The time at which each ACL is first added. Disabled steps count, so that any can be left out.
    pub acls_from: SortedMap<Acl, Span>,
    names: OnceCell<KnownNames>,
}

impl<'a> Subjects<'a> {
    pub fn of(scenario: &'a Scenario) -> Subjects<'a> {
        let steps = || scenario.admin.iter().map(|step| step.get_ref());

        let mut initial_partitions = SortedMap::new();
        for (name, count) in scenario.partition_counts() {
            initial_partitions.entry(name).or_insert(count);
        }

        let mut resizing = SortedMap::<_, Vec<_>>::new();
        for step in steps() {
            for name in step.create_topics.iter().chain(step.add_partitions.keys()) {
                resizing.entry(name.as_str()).or_default().push(step);
            }
        }

        let mut reads = SortedMap::<_, Vec<_>>::new();
        for workload in scenario.workloads.iter().map(|workload| workload.get_ref()) {
            if let Some(group) = workload.consumer().and_then(|role| role.group) {
                reads.entry(group).or_default().push(workload.topics()[0].to_owned());
            }
        }

        let mut acls_from = SortedMap::new();
        let initial = scenario.acls.iter().map(|entry| (entry.get_ref(), Span::ZERO));
        for (entry, at) in
            initial.chain(steps().flat_map(|step| step.add_acls.iter().map(|entry| (entry, step.at))))
        {
            for acl in entry.acls().unwrap_or_default() {
                let from = acls_from.entry(acl).or_insert(at);
                *from = at.min(*from);
            }
        }

        let declared = scenario.topics_by_name();
        Subjects {
            scenario,
            declared,
            initial_partitions,
            resizing,
            reads,
            acls_from,
            names: OnceCell::new(),
        }
    }

    /// Returns the partitions that the topic called `name` has at time `at`, or else the partition of that name.
    pub fn partitions_at(&self, name: &str, at: Span) -> Vec<TopicPartition> {
        let Some(initial) = self.initial_partitions.get(name) else {
            let partition = parse_partition(name).ok();
            return Vec::from_iter(
                partition.filter(|tp| self.initial_partitions.contains_key(tp.topic.as_str())),
            );
        };

        let steps = || self.resizing.get(name).into_iter().flatten().filter(|step| step.at <= at);
        let creations = steps().filter(|step| step.create_topics.iter().any(|topic| topic == name));
        let created = creations.map(|step| step.at).max();
        let totals =
            steps().filter(|step| Some(step.at) >= created).filter_map(|step| step.add_partitions.get(name));
        // The bound keeps an absurd count, which is refused elsewhere, from filling the memory.
        let count = totals.copied().fold(*initial, u32::max).min(1_000_000);
        (0..count as i32).map(|index| TopicPartition::new(name.to_owned(), index)).collect()
    }

    /// Returns the error for a name that is neither a declared nor an internal topic.
    pub fn no_such_topic(&self, name: &str) -> Option<Mistake> {
        if self.initial_partitions.contains_key(name) {
            return None;
        }
        let what = unknown_topic(name, || self.initial_partitions.keys().map(String::as_str))?;
        Some(Mistake::based_on(Basis::Topics, name, what))
    }

    pub fn unknown_topic_or_partition(&self, name: &str) -> Option<Mistake> {
        match self.initial_partitions.contains_key(name) || parse_partition(name).is_err() {
            true => self.no_such_topic(name),
            false => self.unknown_partition(name),
        }
    }

    pub fn unknown_partition(&self, name: &str) -> Option<Mistake> {
        match parse_partition(name) {
            Ok(tp) => self.names.get_or_init(|| self.scenario.names()).unknown_partition(&tp),
            Err(what) => Some((name, what).into()),
        }
    }
}
