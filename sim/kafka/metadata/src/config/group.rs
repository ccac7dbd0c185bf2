//! Group configs (`GroupConfig` in Kafka's source; KIP-848, KIP-932, KIP-1071).

use trial_node::{KafkaVersion, NodeId, Span};
use trial_text::quantity::parse_span;
use trial_wire::{StrBytes, TopicName};

use super::parse::ConfigKind::{Bool, Int, OneOf, Text, Words};
use super::parse::ConfigLink::{Broker, TopicOnly};
use super::parse::{ConfigDef, FromConfig};
use super::resolve::Layers;
use super::validate::number;
use super::{ConfigScope, StaticConfig, configs};
use crate::image::MetadataImage;
use crate::record::ConfigResource;

const OFFSET_RESET: &str = "share.auto.offset.reset";
const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

configs! {
    /// All supported group configs. The first word names the type of group that each applies to.
    table GROUP_CONFIGS;

    #[doc = "the least time between two assignments (KIP-1263), in milliseconds."]
    "consumer.assignment.interval.ms" = "1000", Int(0, i32::MAX), Broker("group.consumer.assignment.interval.ms");
    #[doc = "how often members send heartbeats, in milliseconds."]
    "consumer.heartbeat.interval.ms" = "5000", Int(1, i32::MAX), Broker("group.consumer.heartbeat.interval.ms");
    #[doc = "how long a member may be silent before it is thrown out, in milliseconds."]
    "consumer.session.timeout.ms" = "45000", Int(1, i32::MAX), Broker("group.consumer.session.timeout.ms");
    #[doc = "whether a dead letter has the key and value of its record."]
    "errors.deadletterqueue.copy.record.enable" = "false", Bool, TopicOnly;
    #[doc = "the topic for a share group's rejected and exhausted records (KIP-1191); empty for none."]
    "errors.deadletterqueue.topic.name" = "", Text, TopicOnly;
    #[doc = "the least time between two assignments (KIP-1263), in milliseconds."]
    "share.assignment.interval.ms" = "1000", Int(0, i32::MAX), Broker("group.share.assignment.interval.ms");
    #[doc = "where a share group starts in a partition: earliest, latest or by_duration:PT1H."]
    "share.auto.offset.reset" = "latest", Text, TopicOnly;
    #[doc = "how often a record is delivered before the group gives up."]
    "share.delivery.count.limit" = "5", Int(2, i32::MAX), Broker("group.share.delivery.count.limit");
    #[doc = "how often members send heartbeats, in milliseconds."]
    "share.heartbeat.interval.ms" = "5000", Int(1, i32::MAX), Broker("group.share.heartbeat.interval.ms");
    #[doc = "whether a share group gets the records of open and aborted transactions."]
    "share.isolation.level" = "read_uncommitted", OneOf(&["read_committed", "read_uncommitted"]), TopicOnly;
    #[doc = "the most records of a partition in flight."]
    "share.partition.max.record.locks" = "2000", Int(100, i32::MAX), Broker("group.share.partition.max.record.locks");
    #[doc = "how long a member may hold a record, in milliseconds."]
    "share.record.lock.duration.ms" = "30000", Int(1000, i32::MAX), Broker("group.share.record.lock.duration.ms");
    #[doc = "whether members may renew their locks (KIP-1222)."]
    "share.renew.acknowledge.enable" = "true", Bool, TopicOnly;
    #[doc = "how long a member may be silent before it is removed, in milliseconds."]
    "share.session.timeout.ms" = "45000", Int(1, i32::MAX), Broker("group.share.session.timeout.ms");
    #[doc = "the least time between two assignments (KIP-1263), in milliseconds."]
    "streams.assignment.interval.ms" = "1000", Int(0, i32::MAX), Broker("group.streams.assignment.interval.ms");
    #[doc = "how often members send heartbeats, in milliseconds."]
    "streams.heartbeat.interval.ms" = "5000", Int(1, i32::MAX), Broker("group.streams.heartbeat.interval.ms");
    #[doc = "how long the first assignment waits for more members, in milliseconds."]
    "streams.initial.rebalance.delay.ms" = "3000", Int(0, i32::MAX), Broker("group.streams.initial.rebalance.delay.ms");
    #[doc = "the number of standby replicas of each stateful task."]
    "streams.num.standby.replicas" = "0", Int(0, i32::MAX), Broker("group.streams.num.standby.replicas");
    #[doc = "the client tags that members are expected to have."]
    "streams.rack.aware.assignment.tags" = "", Words, Broker("group.streams.rack.aware.assignment.tags");
    #[doc = "how long a member may be silent before it is removed, in milliseconds."]
    "streams.session.timeout.ms" = "45000", Int(1, i32::MAX), Broker("group.streams.session.timeout.ms");
}

/// The effective configs of a share group, as far as the leaders of its partitions need them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareGroupConfig {
    /// `share.record.lock.duration.ms`.
    pub record_lock_duration: Span,
    /// `share.delivery.count.limit`.
    pub delivery_count_limit: i32,
    /// `share.partition.max.record.locks`.
    pub partition_max_record_locks: i32,
    /// `share.renew.acknowledge.enable`.
    pub renew_acknowledge_enable: bool,
    /// True if `share.isolation.level` is `read_committed`.
    pub read_committed: bool,
    /// `share.auto.offset.reset`.
    pub auto_offset_reset: ShareOffsetReset,
    /// `errors.deadletterqueue.topic.name`.
    pub dlq_topic: Option<TopicName>,
    /// `errors.deadletterqueue.copy.record.enable`.
    pub dlq_copy_record: bool,
}

/// The place at which a share group starts to read a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShareOffsetReset {
    /// The end.
    Latest,
    /// The start.
    Earliest,
    /// The first record that is at most this old (KIP-1106).
    ByDuration(Span),
}

impl ShareOffsetReset {
    fn parse(text: &str) -> Option<ShareOffsetReset> {
        Some(match text.trim() {
            "latest" => ShareOffsetReset::Latest,
            "earliest" => ShareOffsetReset::Earliest,
            text => {
                // Kafka knows only ISO 8601.
                let age = text.strip_prefix("by_duration:").filter(|age| age.starts_with(['P', 'p']))?;
                ShareOffsetReset::ByDuration(parse_span(age).ok()?)
            }
        })
    }
}

impl ShareGroupConfig {
    /// The effective configs of `group` on broker `node`.
    pub fn resolve(
        static_config: &StaticConfig,
        image: &MetadataImage,
        node: NodeId,
        group: &StrBytes,
    ) -> ShareGroupConfig {
        let layers =
            Layers::new(static_config, image, node, image.config(&ConfigResource::Group(group.clone())));
        let text = |name: &str| {
            layers.effective(ConfigDef::find(GROUP_CONFIGS, name).expect("it is in the table")).trim()
        };
        // The broker's limits may have changed since the group's value was accepted.
        let limited = |name: &str| {
            let [min, max] = limits(name).map(|limit| number(&layers, ConfigScope::Broker, &limit));
            let value = i64::from_config(text(name)).max(min.unwrap_or(0)).min(max.unwrap_or(i64::MAX));
            i32::try_from(value).unwrap_or(i32::MAX)
        };

        let dlq_topic = Some(text(DEAD_LETTER_TOPIC)).filter(|name| !name.is_empty());
        ShareGroupConfig {
            record_lock_duration: Span::from_millis(
                limited("share.record.lock.duration.ms").unsigned_abs().into(),
            ),
            delivery_count_limit: limited("share.delivery.count.limit"),
            partition_max_record_locks: limited("share.partition.max.record.locks"),
            renew_acknowledge_enable: bool::from_config(text("share.renew.acknowledge.enable")),
            read_committed: text("share.isolation.level") == "read_committed",
            auto_offset_reset: ShareOffsetReset::parse(text(OFFSET_RESET))
                .unwrap_or(ShareOffsetReset::Latest),
            dlq_topic: dlq_topic.map(|name| TopicName(name.to_owned().into())),
            dlq_copy_record: bool::from_config(text("errors.deadletterqueue.copy.record.enable")),
        }
    }
}

/// Checks changes to a group's configs. The error is Kafka's sentence.
pub(super) fn check(after: &Layers<'_>, changes: &[(&str, &str)]) -> Result<(), String> {
    let kafka = after.kafka();
    for (name, value) in changes {
        let key = ConfigScope::Group.keys(kafka).get(name);
        let key = key.ok_or_else(|| format!("Unknown group config name: {name}"))?;
        key.check(value)?;
        if *name == OFFSET_RESET && kafka >= KafkaVersion::V4_2 && ShareOffsetReset::parse(value).is_none() {
            let why = format!(
                "Invalid value `{value}` for configuration {name}. The value must be either 'earliest', 'latest' \
                 or of the format 'by_duration:<PnDTnHnMn.nS>'."
            );
            return Err(key.invalid(value, &why));
        }
        if *name == DEAD_LETTER_TOPIC && value.trim().starts_with("__") {
            return Err(format!("{name}: DLQ topic name must not start with '__'"));
        }
    }

    let of_group = |name: &str| number(after, ConfigScope::Group, name);
    for (name, _) in changes {
        let (Some(value), Some((protocol, _))) = (of_group(name), name.split_once('.')) else { continue };
        check_limits(after, name, value)?;
        let session = format!("{protocol}.session.timeout.ms");
        let heartbeat = format!("{protocol}.heartbeat.interval.ms");
        if of_group(&session) <= of_group(&heartbeat) {
            return Err(format!("{session} must be greater than {heartbeat}"));
        }
    }
    Ok(())
}

fn check_limits(layers: &Layers<'_>, name: &str, value: i64) -> Result<(), String> {
    let names = limits(name);
    let numbers = names.each_ref().map(|limit| number(layers, ConfigScope::Broker, limit));
    // Kafka 4.4 gives the limits, and earlier versions their names.
    let gives_numbers = layers.kafka() >= KafkaVersion::V4_4;
    let shown = |limit: i64, name: &str| if gives_numbers { limit.to_string() } else { name.to_owned() };

    match numbers {
        [Some(min), Some(max)] if gives_numbers && !(min..=max).contains(&value) => {
            Err(format!("{name} must be in the range {min} to {max} inclusive."))
        }
        [Some(min), _] if value < min => {
            Err(format!("{name} must be greater than or equal to {}", shown(min, &names[0])))
        }
        [_, Some(max)] if value > max => {
            Err(format!("{name} must be less than or equal to {}", shown(max, &names[1])))
        }
        _ => Ok(()),
    }
}

/// Returns the names that the broker's lower and upper limit of a group config have, if they exist.
pub(super) fn limits(name: &str) -> [String; 2] {
    let (protocol, rest) = name.split_once('.').unwrap_or_default();
    ["min", "max"].map(|end| format!("group.{protocol}.{end}.{}", rest.trim_start_matches("num.")))
}
