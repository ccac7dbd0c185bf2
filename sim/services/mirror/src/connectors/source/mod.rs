//! `MirrorSourceConnector`: creates the copies of topics, keeps their configs and ACLs up to date, and shares
//! their partitions among its tasks.

mod acls;
mod syncs;
mod task;

use std::sync::Arc;

use trial_client::admin::{AdminCall, AlterConfig, ConfigTarget, NewTopic};
use trial_client::timeout;
use trial_connector::{ConnectError, Connector, FixedTasks, Properties};
use trial_node::Time;
use trial_sorted::SortedMap;
use trial_wire::messages::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use trial_wire::{ResponseKind, TopicName};

pub(crate) use self::task::CopyTask;
use super::scheduler::{Answers, Calls, Every, Jobs, OwnTopic, Rounds, Scheduled, task_configs};
use super::{Clients, topic_name};
use crate::{FlowSettings, Side};

const ASSIGNED_PARTITIONS: &str = "task.assigned.partitions";

/// The sources of a config's value in DescribeConfigs.
const STATIC_BROKER_CONFIG: i8 = 4;
const DEFAULT_CONFIG: i8 = 5;

/// Topics with their numbers of partitions.
type Topics = SortedMap<TopicName, i32>;

pub(super) fn connector(clients: &Clients<'_>, start: Time) -> Result<Box<dyn Connector>, ConnectError> {
    let settings = &clients.settings;
    if !settings.is_enabled {
        return Ok(FixedTasks::boxed(Vec::new()));
    }

    let own_topic = |side| OwnTopic::new(side, settings.offset_syncs_topic(), settings.offset_syncs_replicas);
    let rounds = Rounds::new(clients, &[Side::Source, Side::Target], "replication")?;
    Ok(Scheduled::boxed(
        start,
        rounds,
        settings.offset_syncs_on.map(own_topic),
        TopicJobs::new(Arc::clone(settings)),
    ))
}

#[derive(Clone)]
struct TopicJobs {
    settings: Arc<FlowSettings>,
    stage: Stage,
    /// The source's topics that are copied.
    known: Topics,
    /// The target's topics, as last listed or created.
    on_target: Topics,
    has_new_tasks: bool,
    refresh: Every,
    sync_acls: Every,
    sync_configs: Every,
}

/// The answers that are awaited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Unstarted,
    Idle,
    ListingTopics { is_first: bool },
    DescribingNewTopics,
    CreatingTopics,
    DescribingAcls,
    DescribingConfigs,
}

impl TopicJobs {
    fn new(settings: Arc<FlowSettings>) -> TopicJobs {
        TopicJobs {
            settings,
            stage: Stage::Unstarted,
            known: Topics::new(),
            on_target: Topics::new(),
            has_new_tasks: false,
            refresh: Every::default(),
            sync_acls: Every::default(),
            sync_configs: Every::default(),
        }
    }

    fn start_job(&mut self, now: Time) -> Option<(Stage, Calls)> {
        if self.sync_acls.fires(now) {
            return Some((Stage::DescribingAcls, vec![(Side::Source, acls::describe())]));
        }
        if self.sync_configs.fires(now) {
            return Some((Stage::DescribingConfigs, self.describe(|copy| copy.is_some())));
        }
        self.refresh.fires(now).then(|| (Stage::ListingTopics { is_first: false }, list_topics()))
    }

    fn topics_listed(&mut self, answers: Answers, is_first: bool) -> (Stage, Calls) {
        let lists = Vec::from_iter(answers.into_iter().filter_map(listed));
        let Ok([mut on_source, on_target]) = <[Topics; 2]>::try_from(lists) else {
            // A connector that starts while a cluster is away has no tasks until its next refresh.
            self.has_new_tasks |= is_first;
            return (Stage::Idle, Vec::new());
        };
        on_source.retain(|topic, _| self.settings.copies(topic));

        self.on_target = on_target;
        let is_whole = |(topic, count): (&TopicName, &i32)| self.copied_partitions(topic) >= Some(*count);
        if !is_first && on_source == self.known && on_source.iter().all(is_whole) {
            return (Stage::Idle, Vec::new());
        }
        self.known = on_source;
        (Stage::DescribingNewTopics, self.describe(|copy| copy.is_none()))
    }

    /// Asks for the configs of the known topics that are `wanted`, given the partitions of their copies.
    fn describe(&self, wanted: fn(Option<i32>) -> bool) -> Calls {
        let topics = self.known.keys().filter(|topic| wanted(self.copied_partitions(topic)));
        on(Side::Source, topics.cloned().map(ConfigTarget::Topic).collect(), AdminCall::DescribeConfigs)
    }

    fn create(&self, described: Vec<DescribeConfigsResult>) -> Calls {
        let new_topics = described.iter().filter_map(|topic| {
            let text = |change: AlterConfig| Some((change.name.to_string(), change.value?.to_string()));
            Some(NewTopic {
                name: self.copy_of(&topic.resource_name),
                partitions: *self.known.get(&TopicName(topic.resource_name.clone()))?,
                replication_factor: self.settings.replication_factor,
                assignments: Vec::new(),
                configs: self.target_configs(topic).filter_map(text).collect(),
            })
        });
        let grown = self
            .known
            .iter()
            .filter(|(topic, count)| self.copied_partitions(topic).is_some_and(|it| it < **count));
        let grown = grown.map(|(topic, count)| (self.copy_of(topic), *count));

        let mut calls = on(Side::Target, new_topics.collect(), AdminCall::CreateTopics);
        calls.extend(on(Side::Target, grown.collect(), AdminCall::CreatePartitions));
        calls
    }

    fn topics_created(&mut self, answers: Answers) {
        for answer in answers {
            let Some(ResponseKind::CreateTopics(response)) = answer else { continue };
            let created = response.topics.into_iter().filter(|topic| topic.error_code == 0);
            self.on_target.extend(created.map(|topic| (topic.name, topic.num_partitions)));
        }
        self.has_new_tasks = true;
    }

    fn alter(&self, described: Vec<DescribeConfigsResult>) -> Calls {
        let changes = described.iter().map(|topic| {
            (ConfigTarget::Topic(self.copy_of(&topic.resource_name)), self.target_configs(topic).collect())
        });
        on(Side::Target, changes.collect(), AdminCall::AlterConfigs)
    }

    /// Lists the configs of a topic's copy. Those without a value follow the target's default.
    fn target_configs(&self, topic: &DescribeConfigsResult) -> impl Iterator<Item = AlterConfig> {
        let is_copied = |config: &&DescribeConfigsResourceResult| {
            let is_fixed =
                config.read_only || config.is_sensitive || config.config_source == STATIC_BROKER_CONFIG;
            !is_fixed && self.settings.copies_config(&config.name)
        };
        topic.configs.iter().filter(is_copied).map(|config| {
            let is_set =
                config.config_source != DEFAULT_CONFIG || self.settings.defaults_from == Side::Source;
            AlterConfig { name: config.name.clone(), value: config.value.clone().filter(|_| is_set) }
        })
    }

    fn copy_of(&self, topic: &str) -> TopicName {
        topic_name(self.settings.remote_topic(topic))
    }

    fn copied_partitions(&self, topic: &str) -> Option<i32> {
        self.on_target.get(&self.copy_of(topic)).copied()
    }
}

impl Jobs for TopicJobs {
    fn next_calls(&mut self, now: Time, answers: Answers) -> Option<Calls> {
        let (stage, calls) = match self.stage {
            Stage::Unstarted => {
                self.refresh = Every::after(now, self.settings.refresh_topics);
                self.sync_acls = Every::from(now, self.settings.sync_topic_acls);
                self.sync_configs = Every::from(now, self.settings.sync_topic_configs);
                (Stage::ListingTopics { is_first: true }, list_topics())
            }
            Stage::Idle => self.start_job(now)?,
            Stage::ListingTopics { is_first } => self.topics_listed(answers, is_first),
            Stage::DescribingNewTopics => (Stage::CreatingTopics, self.create(described(answers))),
            Stage::CreatingTopics => {
                self.topics_created(answers);
                (Stage::Idle, Vec::new())
            }
            Stage::DescribingAcls => (Stage::Idle, acls::create(&self.settings, answers)),
            Stage::DescribingConfigs => (Stage::Idle, self.alter(described(answers))),
        };
        self.stage = stage;
        Some(calls)
    }

    fn due(&self) -> Option<Time> {
        timeout::first([self.refresh.next, self.sync_acls.next, self.sync_configs.next])
    }

    fn task_configs(&mut self) -> Option<Vec<Properties>> {
        if !std::mem::take(&mut self.has_new_tasks) {
            return None;
        }

        let names = |(topic, count): (&TopicName, &i32)| {
            Vec::from_iter((0..*count).map(|it| format!("{}-{it}", topic.as_str())))
        };
        let partitions = Vec::from_iter(self.known.iter().flat_map(names));
        let tasks = self.settings.tasks_max.min(partitions.len());
        let shares = (0..tasks).map(|task| partitions.iter().skip(task).step_by(tasks).cloned().collect());
        Some(task_configs(ASSIGNED_PARTITIONS, shares))
    }
}

/// Makes one call for all `items`, if there are any.
fn on<T>(side: Side, items: Vec<T>, call: impl FnOnce(Vec<T>) -> AdminCall) -> Calls {
    Vec::from_iter((!items.is_empty()).then(|| (side, call(items))))
}

fn list_topics() -> Calls {
    vec![(Side::Source, AdminCall::ListTopics(None)), (Side::Target, AdminCall::ListTopics(None))]
}

fn listed(answer: Option<ResponseKind>) -> Option<Topics> {
    let ResponseKind::Metadata(response) = answer? else { return None };
    let topics = response.topics.into_iter().filter(|topic| !topic.partitions.is_empty());
    Some(topics.filter_map(|topic| Some((topic.name?, topic.partitions.len() as i32))).collect())
}

/// Returns the configs of all topics that were asked for. An error for one fails the job for all, as in Kafka.
fn described(mut answers: Answers) -> Vec<DescribeConfigsResult> {
    match answers.pop().flatten() {
        Some(ResponseKind::DescribeConfigs(it)) if it.results.iter().all(|topic| topic.error_code == 0) => {
            it.results
        }
        _ => Vec::new(),
    }
}
