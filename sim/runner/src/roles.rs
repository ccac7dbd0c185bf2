//! Resolves fault targets such as `controller` and `leader_of` to hosts, using the brokers' own state.

use trial_faults::Roles;
use trial_node::{NodeId, TopicPartition};
use trial_sorted::SortedMap;
use trial_world::{Role, ServerRole};

use crate::view::ClusterView;

impl ClusterView<'_> {
    fn name_of(&self, node: NodeId) -> Option<String> {
        let hosts = &self.run.watch.hosts;
        Some(hosts[hosts.host_of(self.watch.id, node)?].name.clone())
    }

    fn names_of(&self, is_wanted: impl Fn(ServerRole) -> bool) -> Vec<String> {
        let wanted = self.servers().filter(|(_, server)| is_wanted(*server));
        wanted.map(|(host, _)| self.run.watch.hosts[host].name.clone()).collect()
    }

    /// Finds the leader of the internal topic partition that owns a group or transactional id.
    fn coordinator(&self, topic: &'static str, key: &str) -> Option<String> {
        let mut leaders = SortedMap::new();
        self.partitions(&mut |p| {
            if p.topic.as_str() == topic {
                leaders.insert(p.id.partition, p.leader);
            }
        });
        let count = i32::try_from(leaders.len()).ok().filter(|count| *count > 0)?;
        let partition = trial_coordinator::partition_for(key, count);
        leaders.get(&partition).and_then(|leader| self.name_of(*leader))
    }

    /// Returns a partition's leader and replicas according to the newest metadata.
    pub(crate) fn partition(&self, tp: &TopicPartition) -> Option<(NodeId, Vec<NodeId>)> {
        let mut found = None;
        self.partitions(&mut |p| {
            if p.topic == &tp.topic && p.id.partition == tp.partition {
                found = Some((p.leader, p.replicas.to_vec()));
            }
        });
        found
    }
}

impl Roles for ClusterView<'_> {
    fn is_host(&self, name: &str) -> bool {
        self.run.world.find(name).is_some()
    }

    fn brokers(&self) -> Vec<String> {
        self.names_of(|server| server.is_broker)
    }

    fn controllers(&self) -> Vec<String> {
        self.names_of(|server| server.is_voter)
    }

    fn rack(&self, name: &str) -> Vec<String> {
        let cluster = &self.watch.scenario.cluster;
        let in_rack = |server: &u32| cluster.rack(*server).is_some_and(|rack| rack == name);
        (0..cluster.servers()).filter(in_rack).map(|server| cluster.host_name(server)).collect()
    }

    fn region(&self, name: &str) -> Vec<String> {
        self.run.hosts_in(name)
    }

    fn cluster(&self, name: &str) -> Vec<String> {
        self.run.cluster_called(name).map_or(Vec::new(), |cluster| cluster.names_of(|_| true))
    }

    fn clients(&self) -> Vec<String> {
        // The operator is not part of the load.
        let clients = self.hosts().filter(|(_, row)| !matches!(row.role, Role::Server(_) | Role::Operator));
        clients.map(|(_, row)| row.name.clone()).collect()
    }

    fn instances_of(&self, tp: &TopicPartition) -> Vec<String> {
        self.services().flat_map(|(watcher, view)| watcher.hosts_reading(&view, tp)).collect()
    }

    fn controller(&self) -> Option<String> {
        self.name_of(self.active_controller()?)
    }

    fn group_coordinator_of(&self, group: &str) -> Option<String> {
        self.coordinator(trial_coordinator::CONSUMER_OFFSETS, group)
    }

    fn transaction_coordinator_of(&self, transactional_id: &str) -> Option<String> {
        self.coordinator(trial_coordinator::TRANSACTION_STATE, transactional_id)
    }

    fn share_coordinator_of(&self, group: &str, tp: &TopicPartition) -> Option<String> {
        let mut topic_id = None;
        self.partitions(&mut |p| {
            if p.topic == &tp.topic {
                topic_id = Some(p.id.topic_id);
            }
        });
        let key = trial_coordinator::share_key(group, topic_id?, tp.partition);
        self.coordinator(trial_coordinator::SHARE_GROUP_STATE, &key)
    }

    fn leader_of(&self, tp: &TopicPartition) -> Option<String> {
        self.partition(tp).and_then(|(leader, _)| self.name_of(leader))
    }

    fn followers_of(&self, tp: &TopicPartition) -> Vec<String> {
        let Some((leader, replicas)) = self.partition(tp) else { return Vec::new() };
        replicas.into_iter().filter(|r| *r != leader).filter_map(|r| self.name_of(r)).collect()
    }
}
