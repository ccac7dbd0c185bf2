//! `MirrorHeartbeatConnector`: writes a record to the target's topic `heartbeats` at a fixed interval.

use serde_json::json;
use trial_connect_api::{
    ConnectError, Connector, Machine, Properties, SourcePartition, SourceRecord, SourceTask,
};
use trial_node::{Io, Now, Span, Time};
use trial_wire::TopicName;

use super::scheduler::{Admins, Job, Jobs, OwnTopic, Scheduled};
use super::{Clients, own_record, topic_name};
use crate::policy::HEARTBEATS;
use crate::{FlowSettings, Heartbeat, Side};

pub(super) fn connector(clients: &Clients<'_>, start: Time) -> Result<Box<dyn Connector>, ConnectError> {
    let settings = &clients.settings;
    let topic = OwnTopic::new(Side::Target, HEARTBEATS, settings.heartbeats_replicas);
    let tasks = Vec::from_iter(settings.emit_heartbeats.map(|_| Properties::new()));
    let jobs = OneTask { tasks: Some(tasks), has_topic: false };
    Ok(Scheduled::boxed(start, Admins::new(clients, &[Side::Target], "heartbeats")?, Some(topic), jobs))
}

/// Starts the task after the first attempt to create its topic.
#[derive(Clone)]
struct OneTask {
    tasks: Option<Vec<Properties>>,
    has_topic: bool,
}

impl Jobs for OneTask {
    fn next_job(&mut self, _: Time) -> Option<Job<Self>> {
        self.has_topic = true;
        None
    }

    fn due(&self) -> Option<Time> {
        None
    }

    fn task_configs(&mut self) -> Option<Vec<Properties>> {
        self.tasks.take_if(|_| self.has_topic)
    }
}

#[derive(Clone)]
pub(super) struct HeartbeatTask {
    heartbeat: Heartbeat,
    origin: SourcePartition,
    topic: TopicName,
    interval: Option<Span>,
    next: Option<Time>,
}

impl HeartbeatTask {
    pub fn new(FlowSettings { source, target, emit_heartbeats, .. }: &FlowSettings) -> HeartbeatTask {
        HeartbeatTask {
            heartbeat: Heartbeat { source: source.clone(), target: target.clone(), timestamp_ms: 0 },
            origin: SourcePartition::new(
                &json!({ "sourceClusterAlias": source, "targetClusterAlias": target }),
            ),
            topic: topic_name(HEARTBEATS),
            interval: *emit_heartbeats,
            next: None,
        }
    }
}

impl Machine for HeartbeatTask {}

impl SourceTask for HeartbeatTask {
    fn take(
        &mut self,
        now: Now,
        _: &mut Io<'_>,
        records: &mut Vec<SourceRecord>,
    ) -> Result<(), ConnectError> {
        if self.next.take_if(|next| *next <= now.mono).is_some() {
            self.heartbeat.timestamp_ms = now.wall_ms;
            let content = [self.heartbeat.key(), self.heartbeat.value()];
            records.push(own_record(self.origin.clone(), &self.topic, content, now.wall_ms));
        }
        self.next = self.next.or(self.interval.map(|interval| now.mono + interval));
        Ok(())
    }

    fn next_take(&self) -> Option<Time> {
        self.next
    }
}
