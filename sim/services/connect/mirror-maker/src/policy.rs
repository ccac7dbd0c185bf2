//! The names of copied topics, and of MirrorMaker's own.

/// The topic to which the heartbeat connector writes.
pub(crate) const HEARTBEATS: &str = "heartbeats";

/// `replication.policy.class` with its settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicationPolicy {
    /// True for `IdentityReplicationPolicy`, under which only heartbeats get a new name.
    pub keeps_names: bool,
    /// `replication.policy.separator`. It is never empty.
    pub separator: String,
    /// `replication.policy.internal.topic.separator.enabled`.
    pub separates_internal_topics: bool,
}

impl Default for ReplicationPolicy {
    fn default() -> ReplicationPolicy {
        ReplicationPolicy { keeps_names: false, separator: ".".to_owned(), separates_internal_topics: true }
    }
}

impl ReplicationPolicy {
    /// Names the copy of a topic of the cluster `source`.
    pub fn remote_topic(&self, source: &str, topic: &str) -> String {
        match self.renames(topic) {
            true => format!("{source}{}{topic}", self.separator),
            false => topic.to_owned(),
        }
    }

    /// Returns the cluster that a topic's name says it was copied from.
    pub fn source_of<'a>(&self, topic: &'a str) -> Option<&'a str> {
        self.split(topic).map(|(source, _)| source)
    }

    /// Returns the name that a copy has on that cluster.
    pub fn upstream_topic<'a>(&self, topic: &'a str) -> Option<&'a str> {
        self.split(topic).map(|(_, upstream)| upstream)
    }

    /// Returns a topic's name without the aliases of all clusters that it came through.
    pub fn original_topic<'a>(&self, topic: &'a str) -> &'a str {
        self.names_upstream(topic).last().unwrap_or(topic)
    }

    /// Names the topic on the target that holds the checkpoints of the cluster `source`.
    pub fn checkpoints_topic(&self, source: &str) -> String {
        format!("{source}{}", self.checkpoints_suffix())
    }

    /// Names the topic of offset syncs, given the alias of the cluster that does not hold it.
    pub fn offset_syncs_topic(&self, other: &str) -> String {
        let separator = self.internal_separator();
        format!("mm2-offset-syncs{separator}{other}{separator}internal")
    }

    /// Returns true if a topic's name says that its records have been on `cluster`.
    pub(crate) fn came_through(&self, topic: &str, cluster: &str) -> bool {
        self.names_upstream(topic).any(|name| self.source_of(name) == Some(cluster))
    }

    pub(crate) fn is_heartbeats(&self, topic: &str) -> bool {
        self.original_topic(topic) == HEARTBEATS
    }

    /// Returns true for the topics of Kafka and of MirrorMaker, which no filter lets through.
    pub(crate) fn is_internal(&self, topic: &str) -> bool {
        let suffix = format!("{}internal", self.internal_separator());
        topic.starts_with("__")
            || topic.starts_with('.')
            || (topic.starts_with("mm2") && topic.ends_with(&suffix))
            || topic.ends_with(&self.checkpoints_suffix())
    }

    fn names_upstream<'a>(&self, topic: &'a str) -> impl Iterator<Item = &'a str> {
        std::iter::successors(Some(topic), |name| self.upstream_topic(name))
    }

    fn renames(&self, topic: &str) -> bool {
        !self.keeps_names || topic.ends_with(HEARTBEATS)
    }

    fn split<'a>(&self, topic: &'a str) -> Option<(&'a str, &'a str)> {
        // Java drops empty parts at the end, so `orders.` has no source.
        let has_name = |(_, rest): &(&str, &str)| !rest.trim_end_matches(&self.separator).is_empty();
        topic.split_once(&self.separator).filter(|parts| self.renames(topic) && has_name(parts))
    }

    fn internal_separator(&self) -> &str {
        if self.separates_internal_topics { &self.separator } else { "." }
    }

    fn checkpoints_suffix(&self) -> String {
        let separator = self.internal_separator();
        format!("{separator}checkpoints{separator}internal")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_lists_the_clusters_that_a_topic_came_through() {
        let policy = ReplicationPolicy::default();
        let copy = policy.remote_topic("B", &policy.remote_topic("A", "orders"));
        assert_eq!(copy, "B.A.orders");
        assert_eq!((policy.source_of(&copy), policy.upstream_topic(&copy)), (Some("B"), Some("A.orders")));
        assert_eq!(policy.original_topic(&copy), "orders");
        assert_eq!(["A", "B", "orders"].map(|it| policy.came_through(&copy, it)), [true, true, false]);
        assert_eq!(policy.source_of("orders.."), None);
    }

    #[test]
    fn the_identity_policy_renames_only_heartbeats() {
        let policy = ReplicationPolicy { keeps_names: true, ..ReplicationPolicy::default() };
        assert_eq!(policy.remote_topic("A", "B.orders"), "B.orders");
        assert!(!policy.came_through("B.orders", "B"));
        assert_eq!(policy.remote_topic("A", "heartbeats"), "A.heartbeats");
        assert!(policy.came_through("B.heartbeats", "B"));
    }

    #[test]
    fn internal_topics_follow_the_separator_unless_told_not_to() {
        let mut policy = ReplicationPolicy { separator: "_".to_owned(), ..ReplicationPolicy::default() };
        assert_eq!(policy.offset_syncs_topic("B"), "mm2-offset-syncs_B_internal");
        assert!(policy.is_internal("A_checkpoints_internal") && !policy.is_internal("orders_internal"));

        policy.separates_internal_topics = false;
        assert_eq!(policy.checkpoints_topic("A"), "A.checkpoints.internal");
    }
}
