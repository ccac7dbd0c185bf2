//! The settings of one flow, which its three connectors share.
//!
//! `checkpoints.topics` and `checkpoints.topics.exclude` are Trial's own, for the checkpoint connector's topic filter.

mod names;

use trial_connect_api::Settings;
use trial_java::WholePattern;
use trial_node::Span;

pub use self::names::{CHECKPOINT_FILTERS, ConfigUse, config_use, is_unobeyed};
pub(crate) use self::names::{is_own, unknown};
use crate::ReplicationPolicy;

const TOPICS_EXCLUDE: &str = r"mm2.*\.internal, .*\.replica, __.*";
const GROUPS_EXCLUDE: &str = "console-consumer-.*, connect-.*, __.*";
const CONFIGS_EXCLUDE: &str = r"(follower|leader)\.replication\.throttled\.replicas, message\.timestamp\.type,
    message\.timestamp\.difference\.max\.ms, unclean\.leader\.election\.enable, min\.insync\.replicas";

/// One of a flow's two clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// The one that is read.
    Source,
    /// The one that gets the copies.
    Target,
}

impl Side {
    /// Returns the word for it in configs.
    pub fn name(self) -> &'static str {
        match self {
            Side::Source => "source",
            Side::Target => "target",
        }
    }

    /// Reads a config that names a side. The first of `sides` is the default.
    fn read(given: &mut Settings<'_>, name: &str, sides: [Side; 2]) -> Side {
        given.choice(name, &sides.map(|side| (side.name(), side)))
    }
}

/// The settings of MirrorMaker's connectors, with the defaults of Kafka 4.1. An interval of `None` means never.
#[derive(Clone, Debug)]
pub struct FlowSettings {
    /// `source.cluster.alias`.
    pub source: String,
    /// `target.cluster.alias`.
    pub target: String,
    /// `enabled`. A flow that is not only sends heartbeats.
    pub is_enabled: bool,
    /// `replication.policy.*`.
    pub policy: ReplicationPolicy,
    /// `replication.factor`, for the copies.
    pub replication_factor: i16,
    /// `offset.lag.max`: the most records that are copied between two offset syncs.
    pub offset_lag_max: i64,
    /// The cluster that holds the offset syncs; `None` with `emit.offset-syncs.enabled=false`.
    pub offset_syncs_on: Option<Side>,
    /// `refresh.topics.*`.
    pub refresh_topics: Option<Span>,
    /// `refresh.groups.*`.
    pub refresh_groups: Option<Span>,
    /// `sync.topic.configs.*`.
    pub sync_topic_configs: Option<Span>,
    /// `sync.topic.acls.*`.
    pub sync_topic_acls: Option<Span>,
    /// `sync.group.offsets.*`.
    pub sync_group_offsets: Option<Span>,
    /// `emit.checkpoints.*`.
    pub emit_checkpoints: Option<Span>,
    /// `emit.heartbeats.*`.
    pub emit_heartbeats: Option<Span>,
    /// `offset-syncs.topic.replication.factor`.
    pub offset_syncs_replicas: i16,
    /// `checkpoints.topic.replication.factor`.
    pub checkpoints_replicas: i16,
    /// `heartbeats.topic.replication.factor`.
    pub heartbeats_replicas: i16,
    /// `use.defaults.from`: the cluster whose defaults hold for the configs that a topic does not set.
    pub defaults_from: Side,
    /// `tasks.max`, for each connector.
    pub tasks_max: usize,
    topics: Filter,
    groups: Filter,
    excluded_configs: Option<WholePattern>,
    copies_heartbeats: bool,
}

impl FlowSettings {
    /// Reads a connector's config, and notes its mistakes in `given`.
    pub fn read(given: &mut Settings<'_>) -> FlowSettings {
        let offset_syncs_on = Side::read(given, "offset-syncs.topic.location", [Side::Source, Side::Target]);
        FlowSettings {
            source: given.text("source.cluster.alias", "source"),
            target: given.text("target.cluster.alias", "target"),
            is_enabled: given.flag("enabled", true),
            policy: policy(given),
            replication_factor: replicas(given, "replication.factor", 2),
            offset_lag_max: given.number("offset.lag.max", 100, 0..=i64::MAX),
            offset_syncs_on: given.flag("emit.offset-syncs.enabled", true).then_some(offset_syncs_on),
            refresh_topics: interval(given, "refresh.topics", true, 600),
            refresh_groups: interval(given, "refresh.groups", true, 600),
            sync_topic_configs: interval(given, "sync.topic.configs", true, 600),
            sync_topic_acls: interval(given, "sync.topic.acls", true, 600),
            sync_group_offsets: interval(given, "sync.group.offsets", false, 60),
            emit_checkpoints: interval(given, "emit.checkpoints", true, 60),
            emit_heartbeats: interval(given, "emit.heartbeats", true, 1),
            offset_syncs_replicas: replicas(given, "offset-syncs.topic.replication.factor", 3),
            checkpoints_replicas: replicas(given, "checkpoints.topic.replication.factor", 3),
            heartbeats_replicas: replicas(given, "heartbeats.topic.replication.factor", 3),
            defaults_from: Side::read(given, "use.defaults.from", [Side::Target, Side::Source]),
            tasks_max: given.number("tasks.max", 1, 1..=i32::MAX as usize),
            topics: Filter::read(given, "topics", TOPICS_EXCLUDE),
            groups: Filter::read(given, "groups", GROUPS_EXCLUDE),
            excluded_configs: patterns(given, "config.properties.exclude", CONFIGS_EXCLUDE),
            copies_heartbeats: given.flag("heartbeats.replication.enabled", true),
        }
    }

    /// Returns the alias of one of its clusters.
    pub fn alias(&self, side: Side) -> &str {
        if side == Side::Source { &self.source } else { &self.target }
    }

    /// Returns true if `topics` and `topics.exclude` let a topic through, which is all that checkpoints ask.
    pub(crate) fn admits(&self, topic: &str) -> bool {
        self.topics.admits(topic)
    }

    /// Returns true if the flow copies a topic of its source.
    pub fn copies(&self, topic: &str) -> bool {
        let policy = &self.policy;
        let is_wanted = self.topics.admits(topic) || (self.copies_heartbeats && policy.is_heartbeats(topic));
        self.is_enabled
            && is_wanted
            && !policy.is_internal(topic)
            && !policy.came_through(topic, &self.target)
    }

    /// Returns true if the flow writes checkpoints for a group of its source.
    pub fn copies_group(&self, group: &str) -> bool {
        self.is_enabled && self.emit_checkpoints.is_some() && self.groups.admits(group)
    }

    /// Returns true if the flow copies a topic config.
    pub fn copies_config(&self, name: &str) -> bool {
        !matches(&self.excluded_configs, name)
    }

    /// Names the copy of a topic of the source.
    pub fn remote_topic(&self, topic: &str) -> String {
        self.policy.remote_topic(&self.source, topic)
    }

    /// Names the topic of the source that a topic of the target would be the copy of.
    pub fn source_topic<'a>(&self, copy: &'a str) -> Option<&'a str> {
        let without_alias =
            copy.strip_prefix(&self.source).and_then(|rest| rest.strip_prefix(&self.policy.separator));
        without_alias.into_iter().chain([copy]).find(|topic| self.remote_topic(topic) == copy)
    }

    /// Names the topic on the target that holds the checkpoints.
    pub fn checkpoints_topic(&self) -> String {
        self.policy.checkpoints_topic(&self.source)
    }

    /// Names the topic of the offset syncs.
    pub fn offset_syncs_topic(&self) -> String {
        let is_on_target = self.offset_syncs_on == Some(Side::Target);
        self.policy.offset_syncs_topic(if is_on_target { &self.source } else { &self.target })
    }
}

/// Lets a name through if one list of patterns has it and the other does not.
#[derive(Clone, Debug)]
struct Filter {
    include: Option<WholePattern>,
    exclude: Option<WholePattern>,
}

impl Filter {
    fn read(given: &mut Settings<'_>, name: &str, excluded: &str) -> Filter {
        Filter {
            include: patterns(given, name, ".*"),
            exclude: patterns(given, &format!("{name}.exclude"), excluded),
        }
    }

    fn admits(&self, name: &str) -> bool {
        matches(&self.include, name) && !matches(&self.exclude, name)
    }
}

/// Reads regular expressions with commas between them. An empty list matches nothing.
fn patterns(given: &mut Settings<'_>, name: &str, default: &str) -> Option<WholePattern> {
    let list = Some(given.list(name, default)).filter(|list| !list.is_empty())?;
    WholePattern::new(&list.join("|"))
        .map_err(|why| given.invalid(name, format!("Invalid regex: {why}; .* matches any name")))
        .ok()
}

fn matches(pattern: &Option<WholePattern>, name: &str) -> bool {
    pattern.as_ref().is_some_and(|pattern| pattern.matches(name))
}

fn policy(given: &mut Settings<'_>) -> ReplicationPolicy {
    const CLASS: &str = "replication.policy.class";
    const SEPARATOR: &str = "replication.policy.separator";

    let class = given.text(CLASS, "org.apache.kafka.connect.mirror.DefaultReplicationPolicy");
    let keeps_names = class.rsplit('.').next() == Some("IdentityReplicationPolicy");
    if !keeps_names && class.rsplit('.').next() != Some("DefaultReplicationPolicy") {
        given.invalid(CLASS, "Trial has DefaultReplicationPolicy and IdentityReplicationPolicy");
    }

    let mut separator = given.text(SEPARATOR, ".");
    if separator.is_empty() || !separator.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it)) {
        let why =
            format!("it must fit into a topic's name; to keep names, set {CLASS}=IdentityReplicationPolicy");
        given.invalid(SEPARATOR, why);
        separator = ".".to_owned();
    }

    let separates_internal_topics = given.flag("replication.policy.internal.topic.separator.enabled", true);
    ReplicationPolicy { keeps_names, separator, separates_internal_topics }
}

/// Reads `JOB.enabled` and `JOB.interval.seconds`. A negative interval means never.
fn interval(given: &mut Settings<'_>, job: &str, is_on: bool, seconds: i32) -> Option<Span> {
    let is_on = given.flag(&format!("{job}.enabled"), is_on);
    let name = format!("{job}.interval.seconds");
    let seconds = given.number(&name, seconds, i32::MIN..=i32::MAX);
    if seconds == 0 {
        given.invalid(&name, "Value must be at least 1, or -1 for never");
    }
    (is_on && seconds > 0).then(|| Span::from_secs(seconds as u64))
}

fn replicas(given: &mut Settings<'_>, name: &str, default: i16) -> i16 {
    let replicas = given.number(name, default, -1..=i16::MAX);
    if replicas == 0 {
        given.invalid(name, "Value must be at least 1, or -1 for the brokers' default");
    }
    replicas
}

#[cfg(test)]
pub(crate) mod tests {
    use trial_connect_api::ConnectError;

    use super::*;

    /// Reads the settings of a flow from A to B.
    pub fn settings(given: &[(&str, &str)]) -> Result<FlowSettings, ConnectError> {
        let aliases = [("source.cluster.alias", "A"), ("target.cluster.alias", "B")];
        let all = aliases.iter().chain(given).map(|(name, value)| (name.to_string(), value.to_string()));
        Settings::parse(&all.collect(), FlowSettings::read)
    }

    #[test]
    fn by_default_all_is_copied_but_internal_topics_and_the_targets_own() {
        let flow = settings(&[]).unwrap();
        for topic in ["orders", "C.orders", "heartbeats", "app.internal"] {
            assert!(flow.copies(topic), "{topic}");
        }
        for topic in ["B.orders", "C.B.orders", "__consumer_offsets", "C.checkpoints.internal", "t.replica"] {
            assert!(!flow.copies(topic), "{topic}");
        }
        assert!(flow.copies_group("billing") && !flow.copies_group("connect-sink"));
        assert!(flow.copies_config("retention.ms") && !flow.copies_config("min.insync.replicas"));
        assert_eq!((flow.refresh_topics, flow.sync_group_offsets), (Some(Span::from_secs(600)), None));
    }

    #[test]
    fn a_pattern_must_match_the_whole_name_and_heartbeats_pass_anyway() {
        let flow = settings(&[("topics", "orders , (?!pay-test)pay.*")]).unwrap();
        let copied = ["orders", "orders2", "payments", "pay-test", "heartbeats"].map(|it| flow.copies(it));
        assert_eq!(copied, [true, false, true, false, true]);
    }

    #[test]
    fn patterns_have_javas_answers() {
        // As in MirrorMaker, a comma ends a pattern.
        for case in trial_java::answers::patterns_in_configs().filter(|case| !case.pattern.contains(',')) {
            let given = [("topics".to_owned(), case.pattern.to_owned())].into();
            let filter = Settings::parse(&given, |given| Filter::read(given, "topics", ""));
            assert_eq!(filter.ok().map(|filter| filter.admits(case.topic)), case.matches, "{case:?}");
        }
    }

    #[test]
    fn a_wrong_value_is_refused_with_its_name() {
        let wrong = [
            ("topics", "*"),
            ("emit.heartbeats.interval.seconds", "0"),
            ("replication.policy.separator", ""),
            ("replication.policy.class", "com.example.Policy"),
            ("sync.group.offsets.enabled", "yes"),
        ];
        for (name, value) in wrong {
            assert!(settings(&[(name, value)]).unwrap_err().message.contains(name), "{name}");
        }
    }

    #[test]
    fn each_name_has_its_reader() {
        let names = ["topics", "offset.storage.topic", "consumer.client.rack", "isolation.level", "topcis"];
        let expected = [
            ConfigUse::Connector,
            ConfigUse::Worker,
            ConfigUse::Client,
            ConfigUse::NoEffect,
            ConfigUse::Unknown,
        ];
        assert_eq!(names.map(config_use), expected);
    }
}
