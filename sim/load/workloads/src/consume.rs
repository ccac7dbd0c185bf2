//! The consume workload: each client reads its share of a topic's partitions.
//!
//! `auto.offset.reset=by_duration:PT1H` starts at the first record of the last hour, or at the end if there is none.
//! The records that it skips are counted, as for `latest`.
//!
//! With `assign = true`, the timeline shows each refused commit, and the client reads on. Nothing fences such a client,
//! so `one-owner` and `stale-commit` leave it out, and `group-position` lets any commit in its group move the offset
//! back. `group.instance.id`, the session timeout and `max.poll.interval.ms` have no effect on it.

use std::any::Any;
use std::sync::Arc;

use serde::Deserialize;
use trial_client::consumer::{CommitId, ConsumerConfig, MembershipConfig};
use trial_client::timeout;
use trial_node::config::Value;
use trial_node::{ConnId, Input, Io, Now, Offset, OpenError, Span, Time};
use trial_sorted::SortedMap;
use trial_text::quantity;
use trial_wire::{StrBytes, TopicName};

use super::app::App;
use super::callback::RebalanceCallback;
use super::clients::ClientSet;
use super::config::{ClientConfig, HostedClients, Share, WorkloadConfig, consumer_config, number};
use super::kind::{ClientContext, ConsumerRole, InvalidField, Kind, topic_name, yes};
use super::namespace::Namespace;
use super::poison::{ErrorHandler, Poison};
use super::processing::{ProcessingTime, ProcessingTimeChange};
use super::schemas::{Deserializer, KeyAndValue, ReaderSchemas, SCHEMA_FORMATS, UserSchema, past_registry};
use super::source::{PollLoop, Signal, Source};
use super::view::ClientView;

/// Consumers that share a topic's partitions. Their hosts are `consume-0`, `consume-1`, and so on.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ConsumeEntry {
    /// The topic to read.
    pub topic: String,
    /// Further topics to read, such as the other copies in an aggregate cluster. It needs a `group`.
    #[serde(default)]
    pub more_topics: Vec<String>,
    /// The `group.id` to subscribe with. Without it, each client gets a fixed share of the partitions.
    pub group: Option<String>,
    /// Gives each client a fixed share of the partitions although it has a `group`, like Java's `assign`. The clients
    /// never join the group, and only fetch and commit its offsets.
    #[serde(default)]
    pub assign: bool,
    /// The clients.
    #[serde(default)]
    #[cfg_attr(feature = "schemars", schemars(flatten))]
    pub clients: ClientSet,
    /// The time spent on each record, during which the client neither polls nor commits.
    #[serde(default, with = "quantity::SpanText")]
    pub processing_time: Span,
    /// Later times per record, as in `[{ at = "30s", processing_time = "240ms" }]`.
    #[serde(default)]
    pub processing_time_changes: Vec<ProcessingTimeChange>,
    /// Subscribes with a rebalance listener that finishes work in progress.
    #[serde(default = "yes")]
    pub rebalance_listener: bool,
    /// The time for which that listener blocks, as in `{ revoked = "40s" }`.
    pub rebalance_callback: Option<RebalanceCallback>,
    /// Records that the application cannot process, as in `{ records = [100], handling = "crash" }`.
    pub poison: Option<Box<Poison>>,
    /// The reader's schema for the values: an Avro, Protobuf or JSON Schema file, or its text. By default, values are
    /// read as they were written. It needs a `[registry]`.
    pub schema: Option<UserSchema>,
    /// Like `schema`, for the keys.
    pub key_schema: Option<UserSchema>,
    /// True to decode the values with schemas from the registry, and false to decode nothing. By default, it decodes
    /// what has a schema here or in a produce workload of the topic.
    pub decode: Option<bool>,
    /// The parts that the topic's produce workloads write with a schema.
    #[serde(skip)]
    pub written_with_schemas: KeyAndValue<bool>,
    /// Kafka consumer configs.
    #[serde(default)]
    pub config: SortedMap<String, Value>,
}

impl ConsumeEntry {
    /// Tells which parts of its records it decodes.
    pub fn decodes(&self) -> KeyAndValue<bool> {
        let KeyAndValue { key, value } = self.written_with_schemas;
        KeyAndValue {
            key: self.decode != Some(false) && (key || self.key_schema.is_some()),
            value: self.decode.unwrap_or(value || self.schema.is_some()),
        }
    }

    fn check_assign(&self) -> Result<(), InvalidField> {
        let (needle, what) = if self.group.is_none() {
            ("assign", "needs a `group` for its offsets; without one, clients assign partitions anyway")
        } else if !self.more_topics.is_empty() {
            ("more_topics", "does not work with assign = true; write a workload for each topic")
        } else if self.rebalance_callback.is_some() {
            ("rebalance_callback", "is never called with assign = true; remove one of them")
        } else {
            return Ok(());
        };
        Err(InvalidField { needle, what: format!("{needle}: {what}") })
    }
}

impl Kind for ConsumeEntry {
    fn topics(&self) -> Vec<&str> {
        [&self.topic].into_iter().chain(&self.more_topics).map(String::as_str).collect()
    }

    fn processing_time(&self) -> ProcessingTime {
        ProcessingTime { initial: self.processing_time, changes: self.processing_time_changes.clone() }
    }

    fn poison(&self) -> Option<&Poison> {
        self.poison.as_deref()
    }

    fn rebalance_callback(&self) -> RebalanceCallback {
        self.rebalance_callback.unwrap_or_default()
    }

    fn consumer(&self) -> Option<ConsumerRole<'_>> {
        let assigns = self.assign || self.group.is_none();
        Some(ConsumerRole {
            config: &self.config,
            group: self.group.as_deref(),
            assigns,
            read_committed: false,
        })
    }

    fn check(&self) -> Result<(), InvalidField> {
        if self.decode == Some(false) && (self.schema.is_some() || self.key_schema.is_some()) {
            let what = "decode = false: leaves the reader's schema unused; remove one of them".to_owned();
            return Err(InvalidField { needle: "decode", what });
        }
        if self.decode == Some(true) {
            // It may have no schema to parse, and the formats must not be missed once the run has begun.
            SCHEMA_FORMATS.get();
        }
        if self.group.is_none() && !self.more_topics.is_empty() {
            let what = "more_topics: needs a `group`; add one, or write a workload for each topic".to_owned();
            return Err(InvalidField { needle: "more_topics", what });
        }
        if self.assign {
            self.check_assign()?;
        }
        self.rebalance_callback().check(self.rebalance_listener && self.group.is_some())?;
        self.poison().map_or(Ok(()), |poison| poison.check(self.group.is_some(), &self.topics()))
    }

    fn move_to(&mut self, namespace: &Namespace) {
        match &mut self.group {
            Some(group) => *group = namespace.id(group),
            None => namespace.begin_at_the_end(&self.topic, &mut self.config),
        }
        if let Some(topic) = self.poison.as_mut().and_then(|it| it.dead_letter_topic.as_mut()) {
            namespace.move_topic(topic);
        }
        namespace.move_topic(&mut self.topic);
        self.more_topics.iter_mut().for_each(|topic| namespace.move_topic(topic));
    }

    fn config(&self, context: &ClientContext<'_>) -> Result<Arc<dyn WorkloadConfig>, InvalidField> {
        Ok(Arc::new(ConsumeWorkload {
            topic: topic_name(&self.topic),
            more_topics: self.more_topics.iter().map(|topic| topic_name(topic)).collect(),
            poll_loop: PollLoop {
                assigns: self.assign,
                rebalance_listener: self.rebalance_listener,
                processing_time: self.processing_time(),
                callback: self.rebalance_callback(),
                poison: self
                    .poison()
                    .map(|it| Box::new(Poison { login: context.login.clone(), ..it.clone() })),
            },
            share: Share::one(context.first_consumer, context.client, self.clients.count),
            group: self.group.clone().map(StrBytes::from_string),
            schemas: (self.decodes() != KeyAndValue::default()).then(|| ReaderSchemas {
                registry: context.registry.clone(),
                decodes: self.decodes(),
                own: KeyAndValue { key: self.key_schema.clone(), value: self.schema.clone() },
            }),
            config: match self.group {
                Some(_) => context.member_properties(&self.config),
                None => context.properties(&self.config),
            },
        }))
    }
}

/// Reads a topic as a consumer group or by manual assignment. With manual assignment, client `i` of `n` reads
/// the partitions where `partition mod n = i`.
#[derive(Clone, Debug)]
pub struct ConsumeWorkload {
    /// The topic to read. It may be created later.
    pub topic: TopicName,
    /// The other topics that a group subscribes to.
    pub more_topics: Vec<TopicName>,
    /// The consumers that this process hosts.
    pub share: Share,
    /// The way each client uses its consumer.
    pub poll_loop: PollLoop,
    /// The `group.id` to subscribe with. Without it, partitions are assigned manually.
    pub group: Option<StrBytes>,
    /// Set if the clients decode their records.
    pub schemas: Option<ReaderSchemas>,
    /// Kafka consumer configs. `auto.offset.reset` defaults to `earliest`, and `-<client>` is appended to any
    /// `group.instance.id`. With `enable.auto.commit` off, group members commit manually every
    /// `auto.commit.interval.ms` and on revocation, or after each poll if they have no listener.
    pub config: SortedMap<String, String>,
}

impl WorkloadConfig for ConsumeWorkload {
    fn check(&self) -> Result<(), OpenError> {
        self.consumer_config(0).map(drop)
    }

    fn clients(&self) -> HostedClients {
        HostedClients::consumers(self.share)
    }

    fn open(
        &self,
        process: &ClientConfig,
        client: (u32, u32),
        from: Time,
        _io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError> {
        let deserializer =
            self.schemas.as_ref().map(|it| SCHEMA_FORMATS.get().deserializer(it, process.mark, from));
        Ok(Box::new(Reader { deserializer, ..Reader::new(process, self, client)? }))
    }
}

impl ConsumeWorkload {
    /// Builds the config for client `index`.
    pub(super) fn consumer_config(&self, index: u32) -> Result<ConsumerConfig, OpenError> {
        self.share.check()?;
        let mut config = self.config.clone();
        if let Some(group) = &self.group {
            config.insert("group.id".to_owned(), group.to_string());
            number(&mut config, "group.instance.id", index);
        }
        let mut config = consumer_config(config)?;

        // Only librdkafka has an offset store, so naming it asks for that library's way to commit.
        if let Some(group) = config.group.as_mut().filter(|it| it.auto_commit && it.auto_store.is_some()) {
            group.commits_in_background = true;
            if self.poll_loop.processing_time.longest() == Span::ZERO {
                // A record is processed in the moment of its poll, so both ways to store are the same.
                group.auto_store = Some(true);
            } else if !self.config.contains_key("max.poll.records") {
                config.max_poll_records = 1;
            }
        }
        Ok(config)
    }
}

#[derive(Clone)]
pub(super) struct Reader {
    source: Source,
    role: Role,
    /// Set if the reader assigns partitions to itself.
    own_share: Option<OwnShare>,
    deserializer: Option<Box<dyn Deserializer>>,
    error_handler: Option<Box<ErrorHandler>>,
    /// SIGTERM was received.
    closing: bool,
}

/// A manual assignment, as consumer `index` out of `of`.
#[derive(Clone, Copy, Debug)]
struct OwnShare {
    index: u32,
    of: u32,
    /// The number of partitions discovered so far.
    seen: usize,
}

/// The place where a reader keeps its offsets.
#[derive(Clone, Debug)]
enum Role {
    /// It has no group, and commits nothing.
    Standalone,
    /// It commits to a group. `manual` is set if `enable.auto.commit` is off.
    Member { manual: Option<Box<Committer>> },
}

/// Commits offsets manually, like an application that processes each record immediately.
#[derive(Clone, Debug)]
struct Committer {
    config: MembershipConfig,
    /// The time of the next commit.
    at: Option<Time>,
    /// The commit in progress.
    under_way: Option<CommitId>,
    /// A revocation is waiting for the commit.
    revoking: bool,
    /// Without a listener: the positions after the last poll, which must be committed before the next.
    polled: Option<Vec<(usize, Offset)>>,
}

impl Committer {
    fn new(config: MembershipConfig) -> Committer {
        Committer { config, at: None, under_way: None, revoking: false, polled: None }
    }

    /// Schedules a commit after a poll that returned records.
    fn schedule(&mut self, now: Now, source: &Source) {
        if source.has_listener() {
            self.at.get_or_insert(now.mono + self.config.auto_commit_interval);
        } else {
            self.at = Some(now.mono);
            self.polled = Some(source.positions());
        }
    }
}

impl Reader {
    pub fn new(
        process: &ClientConfig,
        plan: &ConsumeWorkload,
        (index, number): (u32, u32),
    ) -> Result<Reader, OpenError> {
        let config = plan.consumer_config(index)?;
        let role = match &config.group {
            None => Role::Standalone,
            Some(group) => {
                let config = Some(group.clone()).filter(|group| !group.auto_commit);
                let manual = config.map(|config| Box::new(Committer::new(config)));
                Role::Member { manual }
            }
        };

        let assigns = config.group.is_none() || plan.poll_loop.assigns;
        let own_share = assigns.then_some(OwnShare { index, of: plan.share.of, seen: 0 });

        let mut source = Source::new(process, config, plan.poll_loop.clone(), number, &plan.topic)?;
        if !plan.more_topics.is_empty() {
            source.subscribe(&[std::slice::from_ref(&plan.topic), &plan.more_topics].concat());
        }
        let error_handler = plan
            .poll_loop
            .poison
            .as_ref()
            .map(|it| ErrorHandler::new(process, it).map(Box::new))
            .transpose()?;
        Ok(Reader { source, role, own_share, error_handler, deserializer: None, closing: false })
    }

    /// Reports batches instead of records; see [`Source::measure`].
    pub fn measure(&mut self, decode: bool) {
        self.source.measure(decode);
    }
}

impl App for Reader {
    fn owns(&self, conn: ConnId) -> bool {
        self.source.owns(conn)
            || self.deserializer.as_ref().is_some_and(|it| it.owns(conn))
            || self.error_handler.as_ref().is_some_and(|it| it.owns(conn))
    }

    fn poll_timeout(&self) -> Option<Time> {
        let commit = match &self.role {
            Role::Member { manual: Some(committer) } if committer.under_way.is_none() => committer.at,
            _ => None,
        };
        let registry = self.deserializer.as_ref().and_then(|it| it.poll_timeout());
        timeout::first([
            self.source.poll_timeout(),
            registry,
            self.error_handler.as_ref().and_then(|it| it.poll_timeout()),
            commit.filter(|_| !self.source.is_processing()),
        ])
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        let was_processing = self.source.is_processing();
        let mut input = past_registry(self.deserializer.as_deref_mut(), now, input, io);
        if let Some(handler) = &mut self.error_handler {
            input = handler.offer(now, input, io);
        }
        self.source.step(now, input, io);
        if let Some(deserializer) = &mut self.deserializer {
            deserializer.fetch(now.mono);
        }
        if !self.closing && self.source.restart_if_closed(io) {
            self.start_over();
        }
        if let Some(OwnShare { index, of, seen }) = &mut self.own_share {
            self.source.assign(now, |partition| partition as u32 % *of == *index, seen);
        }
        self.report(now, io);
        self.handle_poison(now, io);
        if was_processing {
            self.commit_if_due(now);
        }
        while self.may_poll() && self.read(now, io) > 0 {
            if let Role::Member { manual: Some(committer) } = &mut self.role {
                committer.schedule(now, &self.source);
            }
        }
        self.handle_poison(now, io);
        self.commit_if_due(now);
        self.report(now, io);
        self.source.poll(now, io);
        self.report(now, io);
        if let Some(deserializer) = &mut self.deserializer {
            deserializer.poll(now, io);
        }
    }

    fn is_done(&self, _after_stop: bool) -> bool {
        true
    }

    fn stop(&mut self, now: Now) {
        self.closing = true;
        self.deserializer.iter_mut().for_each(|deserializer| deserializer.close());
        if matches!(self.role, Role::Member { .. }) {
            self.source.close(now);
        }
    }

    fn is_stopped(&self) -> bool {
        matches!(self.role, Role::Standalone) || self.source.is_closed()
    }

    fn show(&self, view: &mut ClientView) {
        let uncommitted = match &self.role {
            Role::Member { manual: Some(committer) } => committer.at.is_some() || committer.revoking,
            _ => false,
        };
        let mut own = self.source.view(uncommitted);
        if let Some(OwnShare { index, seen: 0, .. }) = self.own_share {
            own.awaited = Some(self.source.partition(index as i32));
            // It waits for its topic, and not for its group.
            own.group = None;
        }
        view.poison.extend(self.error_handler.as_ref().and_then(|it| it.last_failure.clone()));
        view.busy.extend(self.source.busy());
        view.consumers.push(own);
    }

    fn schema_log(&self) -> Option<&dyn Any> {
        self.deserializer.as_ref().map(|deserializer| deserializer.log())
    }
}

impl Reader {
    /// Forgets what belonged to the consumer before its restart.
    fn start_over(&mut self) {
        if let Role::Member { manual: Some(committer) } = &mut self.role {
            **committer = Committer::new(committer.config.clone());
        }
        if let Some(share) = &mut self.own_share {
            share.seen = 0;
        }
    }

    fn may_poll(&self) -> bool {
        let must_commit =
            matches!(&self.role, Role::Member { manual: Some(committer) } if committer.polled.is_some());
        !self.closing && !must_commit && self.deserializer.as_ref().is_none_or(|it| !it.is_blocked())
    }

    /// Polls once, and returns the number of records.
    fn read(&mut self, now: Now, io: &mut Io<'_>) -> usize {
        let Some(deserializer) = &mut self.deserializer else { return self.source.read_all(now, io) };
        let records = self.source.read(now, io, &mut |_, _, tp, record| deserializer.take(tp, record));
        deserializer.fetch(now.mono);
        records
    }

    fn handle_poison(&mut self, now: Now, io: &mut Io<'_>) {
        if let Some(handler) = &mut self.error_handler
            && handler.advance(now, &mut self.source, io)
            && let Role::Member { manual: Some(committer) } = &mut self.role
        {
            committer.schedule(now, &self.source);
        }
    }

    fn commit_if_due(&mut self, now: Now) {
        if let Role::Member { manual: Some(committer) } = &mut self.role
            && committer.under_way.is_none()
            && !self.source.is_processing()
            && committer.at.take_if(|at| *at <= now.mono).is_some()
        {
            let offsets = committer.polled.clone().unwrap_or_else(|| self.source.positions());
            committer.under_way = Some(self.source.commit(now, &offsets));
        }
    }

    fn report(&mut self, now: Now, io: &mut Io<'_>) {
        for signal in self.source.report(now, io) {
            match (signal, &mut self.role) {
                (Signal::Revoking, Role::Member { manual: Some(committer) }) => {
                    committer.revoking = true;
                    if committer.under_way.is_none() && committer.at.take().is_some() {
                        committer.under_way = Some(self.source.commit(now, &self.source.positions()));
                    }
                }
                (Signal::Revoking, _) => self.source.revoked(now, io),
                (Signal::Committed(commit, _), Role::Member { manual: Some(committer) })
                    if committer.under_way == Some(commit) =>
                {
                    committer.under_way = None;
                    committer.polled = None;
                }
                (Signal::Failed(_), Role::Member { manual: Some(committer) })
                    if self.source.awaits_restart() =>
                {
                    **committer = Committer::new(committer.config.clone());
                }
                (Signal::Lost(_) | Signal::Committed(..) | Signal::Failed(_), _) => {}
            }
        }

        if let Role::Member { manual: Some(committer) } = &mut self.role
            && committer.revoking
            && committer.under_way.is_none()
        {
            committer.revoking = false;
            self.source.revoked(now, io);
        }
    }
}
