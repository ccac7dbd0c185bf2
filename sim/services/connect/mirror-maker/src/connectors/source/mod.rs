//! `MirrorSourceConnector`: creates the copies of topics, keeps their configs and ACLs up to date, and shares
//! their partitions among its tasks.

mod acls;
mod syncs;
mod task;

use std::sync::Arc;
use std::task::{Poll, ready};

use trial_client::admin::{AdminCall, AlterConfig, ConfigTarget, NewTopic};
use trial_client::timeout;
use trial_connect_api::{ConnectError, Connector, FixedTasks, Properties};
use trial_kit::wait::{Answer, Ask};
use trial_node::{Now, Time};
use trial_sorted::SortedMap;
use trial_wire::messages::describe_configs_response::{DescribeConfigsResourceResult, DescribeConfigsResult};
use trial_wire::{ResponseKind, TopicName};

pub(crate) use self::task::CopyTask;
use super::scheduler::{Admins, Every, Job, Jobs, OwnTopic, Scheduled, task_configs};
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

    let own_topic =
        |side| OwnTopic::new(side, &settings.offset_syncs_topic(), settings.offset_syncs_replicas);
    let admins = Admins::new(clients, &[Side::Source, Side::Target], "replication")?;
    Ok(Scheduled::boxed(
        start,
        admins,
        settings.offset_syncs_on.map(own_topic),
        TopicJobs::new(Arc::clone(settings)),
    ))
}

#[derive(Clone)]
struct TopicJobs {
    settings: Arc<FlowSettings>,
    is_started: bool,
    /// The source's topics that are copied.
    known: Topics,
    /// The target's topics, as last listed or created.
    on_target: Topics,
    has_new_tasks: bool,
    refresh: Every,
    sync_acls: Every,
    sync_configs: Every,
}

impl TopicJobs {
    fn new(settings: Arc<FlowSettings>) -> TopicJobs {
        TopicJobs {
            settings,
            is_started: false,
            known: Topics::new(),
            on_target: Topics::new(),
            has_new_tasks: false,
            refresh: Every::default(),
            sync_acls: Every::default(),
            sync_configs: Every::default(),
        }
    }

    fn start(&mut self, now: Now, admins: &mut Admins) -> Poll<()> {
        ready!(self.refresh(now, admins));
        // A connector that starts while a cluster is away has no tasks until its next refresh.
        self.has_new_tasks = true;
        Poll::Ready(())
    }

    /// Finds the topics to copy, and creates the topics and partitions that the target lacks.
    fn refresh(&mut self, now: Now, admins: &mut Admins) -> Poll<()> {
        let [source, target] = [Side::Source, Side::Target].map(|side| list(&mut admins.on(now, side)));
        let (Ok(mut found), Ok(on_target)) = (ready!(source), ready!(target)) else { return Poll::Ready(()) };
        found.retain(|topic, _| self.settings.copies(topic));
        self.on_target = on_target;

        let mut missing = Vec::new();
        let mut grown = Vec::new();
        for (topic, &count) in &found {
            match self.copied_partitions(topic) {
                None => missing.push(ConfigTarget::Topic(topic.clone())),
                Some(copied) if copied < count => grown.push((self.copy_of(topic), count)),
                Some(_) => {}
            }
        }
        if found == self.known && missing.is_empty() && grown.is_empty() {
            return Poll::Ready(());
        }

        let mut source = admins.on(now, Side::Source);
        let described = ready!(source.configs(missing)).unwrap_or_default();
        let new = described.iter().filter_map(|topic| self.new_copy(topic, &found)).collect();
        ready!(self.create(&mut admins.on(now, Side::Target), new, grown));

        self.known = found;
        self.has_new_tasks = true;
        Poll::Ready(())
    }

    fn create(&mut self, target: &mut Ask<'_>, new: Vec<NewTopic>, grown: Vec<(TopicName, i32)>) -> Poll<()> {
        let creation = (!new.is_empty()).then_some(AdminCall::CreateTopics(new));
        let growth = (!grown.is_empty()).then_some(AdminCall::CreatePartitions(grown));
        for call in creation.iter().chain(&growth) {
            target.start(call);
        }

        for call in growth.iter().chain(&creation) {
            // A topic that the target refuses does not hold up the others.
            if let Ok(ResponseKind::CreateTopics(response)) = ready!(target.call(call)) {
                let created = response.topics.iter().filter(|topic| topic.error_code == 0);
                self.on_target.extend(created.map(|topic| (topic.name.clone(), topic.num_partitions)));
            }
        }
        Poll::Ready(())
    }

    fn sync_configs(&mut self, now: Now, admins: &mut Admins) -> Poll<()> {
        let copied = self.known.keys().filter(|topic| self.copied_partitions(topic).is_some());
        let mut source = admins.on(now, Side::Source);
        let described = ready!(source.configs(copied.cloned().map(ConfigTarget::Topic).collect()));

        let changes = Vec::from_iter(described.unwrap_or_default().iter().map(|topic| {
            (ConfigTarget::Topic(self.copy_of(&topic.resource_name)), self.target_configs(topic).collect())
        }));
        if !changes.is_empty() {
            admins.on(now, Side::Target).start(&AdminCall::AlterConfigs(changes));
        }
        Poll::Ready(())
    }

    fn new_copy(&self, topic: &DescribeConfigsResult, on_source: &Topics) -> Option<NewTopic> {
        let text = |change: AlterConfig| Some((change.name.to_string(), change.value?.to_string()));
        Some(NewTopic {
            name: self.copy_of(&topic.resource_name),
            partitions: *on_source.get(&TopicName(topic.resource_name.clone()))?,
            replication_factor: self.settings.replication_factor,
            assignments: Vec::new(),
            configs: self.target_configs(topic).filter_map(text).collect(),
        })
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
    fn next_job(&mut self, now: Time) -> Option<Job<Self>> {
        if !std::mem::replace(&mut self.is_started, true) {
            self.refresh = Every::after(now, self.settings.refresh_topics);
            self.sync_acls = Every::from(now, self.settings.sync_topic_acls);
            self.sync_configs = Every::from(now, self.settings.sync_topic_configs);
            Some(Self::start)
        } else if self.sync_acls.fires(now) {
            Some(|jobs, now, admins| acls::sync(&jobs.settings, now, admins))
        } else if self.sync_configs.fires(now) {
            Some(Self::sync_configs)
        } else {
            self.refresh.fires(now).then_some(Self::refresh)
        }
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

fn list(ask: &mut Ask<'_>) -> Answer<Topics> {
    ask.topics()
        .map_ok(|topics| topics.all.into_iter().map(|it| (it.name, it.partitions.len() as i32)).collect())
}
