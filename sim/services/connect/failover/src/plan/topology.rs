//! The topics of all clusters, and the copies that mirrors make of them.

use std::any::Any;
use std::sync::Arc;

use trial_mirror_maker::{Flow, MirrorDeployment, Mirrors};
use trial_service_api::{ScenarioView, Service};
use trial_sorted::{SortedMap, SortedSet};

/// The clusters of a scenario, and the ways in which records get from one to another.
#[derive(Debug, Default)]
pub(crate) struct Topology {
    /// The clusters' names. A single cluster may have an empty one.
    pub clusters: Vec<String>,
    /// The declared topics and all copies.
    topics: SortedSet<Place>,
    copies: SortedSet<TopicCopy>,
    /// The mirrors that copy records, by source and target.
    flows: SortedMap<(usize, usize), Arc<Flow>>,
}

/// A topic in a cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub cluster: usize,
    pub topic: String,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TopicCopy {
    source: Place,
    target: Place,
}

impl Topology {
    pub fn of(scenario: &dyn ScenarioView) -> Topology {
        let mut topology = Topology { clusters: scenario.clusters(), ..Topology::default() };
        if topology.clusters.is_empty() {
            topology.clusters.push(String::new());
        }

        for cluster in 0..topology.clusters.len() {
            let topics = topology.view(scenario, cluster).topics().into_iter();
            topology.topics.extend(topics.map(|topic| Place { cluster, topic: topic.name }));
        }
        for (_, deployment) in scenario.deployments(Mirrors::MANIFEST.table) {
            let mirror = (&*deployment as &dyn Any).downcast_ref::<MirrorDeployment>();
            for flow in mirror.iter().flat_map(|mirror| mirror.flows()) {
                let ends = topology.find(&flow.from).zip(topology.find(&flow.to));
                topology
                    .flows
                    .extend(ends.filter(|_| flow.settings.is_enabled).map(|ends| (ends, Arc::clone(flow))));
            }
        }

        // A record passes each cluster once, so longer chains are circles, which the mirrors refuse.
        for _ in 1..topology.clusters.len() {
            topology.copy_once_more();
        }
        topology
    }

    fn copy_once_more(&mut self) {
        for ((from, to), flow) in &self.flows {
            let settings = &flow.settings;
            let sources = self.topics.iter().filter(|it| it.cluster == *from && settings.copies(&it.topic));
            self.copies.extend(sources.map(|source| TopicCopy {
                source: source.clone(),
                target: Place { cluster: *to, topic: settings.remote_topic(&source.topic) },
            }));
        }
        self.topics.extend(self.copies.iter().map(|copy| copy.target.clone()));
    }

    /// Finds a cluster by its name in any letter case.
    pub fn find(&self, name: &str) -> Option<usize> {
        self.clusters.iter().position(|cluster| cluster.eq_ignore_ascii_case(name.trim()))
    }

    pub fn view<'a>(&self, scenario: &'a dyn ScenarioView, cluster: usize) -> &'a dyn ScenarioView {
        scenario.cluster(&self.clusters[cluster]).unwrap_or(scenario)
    }

    /// Names a cluster in a sentence.
    pub fn name(&self, cluster: usize) -> &str {
        Some(self.clusters[cluster].as_str()).filter(|name| !name.is_empty()).unwrap_or("the cluster")
    }

    pub fn has(&self, cluster: usize, topic: &str) -> bool {
        self.topics.contains(&Place { cluster, topic: topic.to_owned() })
    }

    /// Names the copy that a mirror makes of a topic.
    pub fn copy(&self, from: usize, topic: &str, to: usize) -> Option<&str> {
        let mut copies = self.copies.iter().filter(|it| it.source.is(from, topic));
        copies.find(|it| it.target.cluster == to).map(|it| it.target.topic.as_str())
    }

    /// Lists the topics in `to` that take the place of one in `from`: its namesake, its copy and its original.
    pub fn counterparts(&self, from: usize, topic: &str, to: usize) -> Vec<String> {
        let originals = self.copies.iter().filter(|it| it.target.is(from, topic) && it.source.cluster == to);
        let namesake = self.has(to, topic).then_some(topic);
        let all = namesake.into_iter().chain(self.copy(from, topic, to));
        all.chain(originals.map(|it| it.source.topic.as_str())).map(str::to_owned).collect()
    }

    /// Lists the topics in `to` that get the records of one in `from`, also by way of other clusters.
    pub fn destinations(&self, from: usize, topic: &str, to: usize) -> Vec<String> {
        let mut found = SortedSet::from([Place { cluster: from, topic: topic.to_owned() }]);
        for _ in 1..self.clusters.len() {
            let copies = self.copies.iter().filter(|copy| found.contains(&copy.source));
            found.extend(Vec::from_iter(copies.map(|copy| copy.target.clone())));
        }
        found.into_iter().filter(|it| it.cluster == to).map(|it| it.topic).collect()
    }

    /// Lists these topics of a cluster, and all topics whose records mirrors bring into them.
    pub fn origins(&self, cluster: usize, topics: &[String]) -> SortedSet<Place> {
        let mut found = SortedSet::from_iter(topics.iter().map(|it| Place { cluster, topic: it.clone() }));
        for _ in 1..self.clusters.len() {
            let copies = self.copies.iter().filter(|copy| found.contains(&copy.target));
            found.extend(Vec::from_iter(copies.map(|copy| copy.source.clone())));
        }
        found
    }

    pub fn mirror(&self, from: usize, to: usize) -> Option<&Flow> {
        self.flows.get(&(from, to)).map(|flow| &**flow)
    }

    /// Names the topic in `to` that has the checkpoints of the groups in `from`, if a mirror writes any.
    pub fn checkpoints(&self, from: usize, to: usize) -> Option<String> {
        let settings = &self.mirror(from, to)?.settings;
        settings.emit_checkpoints.map(|_| settings.checkpoints_topic())
    }
}

impl Place {
    pub fn is(&self, cluster: usize, topic: &str) -> bool {
        self.cluster == cluster && self.topic == topic
    }
}

#[cfg(test)]
impl Topology {
    /// Describes the clusters A and B, of which B has a copy of one topic.
    pub fn with_copy(topic: &str) -> Topology {
        let copy = TopicCopy {
            source: Place { cluster: 0, topic: topic.to_owned() },
            target: Place { cluster: 1, topic: format!("A.{topic}") },
        };
        Topology { clusters: vec!["A".into(), "B".into()], copies: [copy].into(), ..Topology::default() }
    }
}
