//! Keeps a sink's consumer subscribed to `topics`, or to the topics that match `topics.regex`.

use trial_client::consumer::Consumer;
use trial_connect_api::{Settings, WholePattern};
use trial_node::{Now, Span, Time};
use trial_sorted::Sort;
use trial_wire::TopicName;

use crate::task::config::{Setup, SinkSettings};
use crate::task::topics::{self, TopicAdmin};

/// The topics of a sink.
#[derive(Clone, Debug)]
pub(super) struct Subscription {
    topics: Vec<TopicName>,
    pattern: Option<WholePattern>,
    /// `metadata.max.age.ms`, after which a pattern finds new topics.
    list_interval: Span,
    /// The time to list the topics again; `None` while it waits for a list.
    list_at: Option<Time>,
    has_listed: bool,
    allows_creation: bool,
    /// The version of the metadata in which it last looked for missing topics.
    metadata_version: Option<u64>,
}

impl Subscription {
    pub fn new(setup: &Setup, sink: &SinkSettings) -> Subscription {
        let properties = setup.consumer_properties();
        let mut consumer = Settings::new(&properties);
        Subscription {
            topics: sink.topics.iter().map(|name| TopicName(name.clone().into())).collect(),
            pattern: sink.pattern.clone(),
            list_interval: consumer.millis("metadata.max.age.ms", 300_000).max(Span::from_millis(100)),
            list_at: sink.pattern.as_ref().map(|_| Time::ZERO),
            has_listed: false,
            allows_creation: consumer.flag("allow.auto.create.topics", true),
            metadata_version: None,
        }
    }

    pub fn advance(&mut self, now: Now, consumer: &mut Consumer, admin: &mut TopicAdmin) {
        let Some(pattern) = &self.pattern else { return self.keep_named(now, consumer, admin) };
        if self.list_at.take_if(|at| *at <= now.mono).is_some() {
            admin.list(now);
        }

        let Some(mut listed) = admin.take_listed() else { return };
        self.list_at = Some(now.mono + self.list_interval);
        self.has_listed = true;
        listed.retain(|name| pattern.matches(name));
        listed.stable_sort();
        if !listed.is_empty() && listed != self.topics {
            consumer.subscribe(&listed);
            self.topics = listed;
        }
    }

    fn keep_named(&mut self, now: Now, consumer: &mut Consumer, admin: &mut TopicAdmin) {
        if self.metadata_version.is_none() {
            consumer.subscribe(&self.topics);
        }

        let metadata = consumer.metadata();
        if self.metadata_version.replace(metadata.version()) != Some(metadata.version())
            && self.allows_creation
        {
            for name in &self.topics {
                if metadata.slot_by_name(name).is_some_and(|slot| topics::is_missing(metadata, slot)) {
                    admin.auto_create(now, name);
                }
            }
        }
    }

    /// Returns true if a pattern has matched no topic so far.
    pub fn is_empty(&self) -> bool {
        self.has_listed && self.topics.is_empty()
    }

    pub fn poll_timeout(&self) -> Option<Time> {
        self.list_at
    }
}
