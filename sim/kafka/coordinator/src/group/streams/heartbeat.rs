//! Handles StreamsGroupHeartbeat, by which members join, receive and acknowledge tasks, and leave.

use std::sync::Arc;

use trial_node::{KafkaFault, KafkaVersion, Span};
use trial_wire::messages::streams_group_heartbeat_response::{Status, TaskIds};
use trial_wire::messages::{
    StreamsGroupHeartbeatRequest as Request, StreamsGroupHeartbeatResponse as Response,
};
use trial_wire::{ErrorCode, StrBytes};

use super::config::rack_tags;
use super::endpoints::partitions_by_endpoint;
use super::membership::Sender;
use super::reconcile::Step;
use super::request::{self, Refusal, UNEXPECTED, refused};
use super::target::{Roster, Standing};
use super::topology::{ConfiguredTopology, StatusCode};
use super::{JOIN_EPOCH, Member, StreamsConfig, StreamsGroup, Timer};
use crate::CoordinatorRecord;
use crate::group::classic::Caller;
use crate::group::context::{AfterAppend, GroupContext};
use crate::group::coordinator::{Group, Groups};
use crate::group::record::{
    StreamsGroupEpoch, StreamsMemberMetadata, StreamsPart, Tasks, Topology, by_subtopology,
};
use crate::group::topic_hash::metadata_hash;

/// The first version whose clients understand [`StatusCode::MissingClientTags`].
const CLIENT_TAGS_VERSION: i16 = 1;
/// The defaults of two internal configs of Kafka 4.4, which it passes on to members.
const TASK_OFFSET_INTERVAL_MS: i32 = 60_000;
const ACCEPTABLE_RECOVERY_LAG: i64 = 10_000;

/// Handles a heartbeat. A join replaces an empty classic group, whose offsets stay.
pub(in crate::group) fn heartbeat(
    groups: &mut Groups,
    ctx: &mut GroupContext<'_, '_>,
    caller: Caller<'_>,
    body: Request,
) {
    let call = caller.call;
    let mut records = Vec::new();
    match decide(groups, ctx, caller, &body, &mut records) {
        Ok(response) if records.is_empty() => ctx.out.respond_once_committed(call, response),
        Ok(response) => ctx.out.append(records, AfterAppend::Respond { call, body: response.into() }),
        Err(Refusal { error, message }) => {
            let response = Response::default().with_error_code(error.code());
            ctx.out.respond(call, response.with_error_message(message.map(StrBytes::from_string)));
        }
    }
}

fn decide(
    groups: &mut Groups,
    ctx: &mut GroupContext<'_, '_>,
    caller: Caller<'_>,
    body: &Request,
    records: &mut Vec<CoordinatorRecord>,
) -> Result<Response, Refusal> {
    request::validate(body, ctx.config.behavior.kafka())?;
    let id = &body.group_id.0;
    let joins = body.member_epoch == JOIN_EPOCH;
    let config = StreamsConfig::of(ctx, id);

    match groups.get_mut(id) {
        Some(Group::Streams(group)) if body.member_epoch < JOIN_EPOCH => {
            group.note_shutdown(body);
            *records = group.leave(ctx, body)?;
            return Ok(Response::default()
                .with_member_id(body.member_id.clone())
                .with_member_epoch(body.member_epoch));
        }
        Some(Group::Streams(group)) => return Heartbeat { ctx, caller, body, config, records }.serve(group),
        Some(Group::Classic(group)) if joins && group.is_empty() => group.tombstones(records),
        Some(_) => return refused(ErrorCode::GroupIdNotFound, format!("Group {id} is not a streams group.")),
        None if joins => {}
        None => {
            let kind = if body.member_epoch < JOIN_EPOCH { "Group" } else { "Streams group" };
            return refused(ErrorCode::GroupIdNotFound, format!("{kind} {id} not found."));
        }
    }

    // Replaying the records makes the real group. As in Kafka, it knows nothing that is not in them.
    let response =
        Heartbeat { ctx, caller, body, config, records }.serve(&mut StreamsGroup::new(id.clone()))?;
    Ok(response.with_endpoint_information_epoch(0))
}

/// A heartbeat of a member that joins or stays.
struct Heartbeat<'a, 'c, 'e> {
    ctx: &'a mut GroupContext<'c, 'e>,
    caller: Caller<'a>,
    body: &'a Request,
    config: StreamsConfig,
    records: &'a mut Vec<CoordinatorRecord>,
}

impl Heartbeat<'_, '_, '_> {
    fn serve(&mut self, group: &mut StreamsGroup) -> Result<Response, Refusal> {
        let body = self.body;
        let id = &body.member_id;
        let sender = group.sender(self.ctx, body, self.records)?;
        let mut member = sender.member.clone();
        member.metadata = request::updated_metadata(&sender.member.metadata, self.caller, body)?;
        if member.metadata != sender.member.metadata {
            self.records.push(group.record(StreamsPart::Member(id, Some(member.metadata.clone()))));
        }

        let topology = self.topology(group)?;
        let configured = group.configured(self.ctx, &topology)?;
        self.validate_tasks(&configured)?;
        group.note_offsets(body)?;
        let fitted = (&*topology, &*configured);
        let epoch = self.group_epoch(
            group,
            self.concerns_assignor(&sender.member.metadata, &member.metadata),
            fitted,
        );

        let delay = self.delay(group, epoch.epoch);
        let (target_epoch, target) = match delay {
            Some(Delay::Initial) => (group.target_epoch.epoch, None),
            None if epoch.epoch > group.target_epoch.epoch => {
                let roster = self.roster(group, &sender, &member);
                (epoch.epoch, group.assign(self.ctx, &roster, fitted, &epoch, self.records).remove(id))
            }
            _ => (
                group.target_epoch.epoch,
                group.targets.get(sender.predecessor.as_ref().unwrap_or(id)).cloned(),
            ),
        };
        let owned = request::owned_tasks(body);
        self.reconcile(group, &mut member, (target_epoch, &target.unwrap_or_default()), owned.as_ref());
        self.ctx.schedule(group.timer(Timer::Session(id.clone())), self.config.session_timeout);
        group.note_shutdown(body);

        let mut response = self.response(&member);
        if self.tells_tasks(group, &sender.member, &member, owned.as_ref()) {
            add_tasks(&mut response, &member.assignment.assigned.tasks());
        }
        self.add_endpoints(&mut response, group, (&sender, &member), fitted)?;
        if !configured.missing.is_empty() {
            let backoff = self.config.heartbeat_interval.times(2);
            self.ctx.out.create_topics(self.caller.call, configured.missing.clone(), backoff);
        }
        Ok(response.with_status(Some(self.statuses(group, &member, fitted, delay))))
    }

    /// Returns the group's topology, which the first member sets for good.
    fn topology(&mut self, group: &StreamsGroup) -> Result<Arc<Topology>, Refusal> {
        match (&group.topology, self.body.topology.as_ref().map(request::topology).transpose()?) {
            (Some(known), Some(sent)) if sent.epoch >= known.epoch && sent != **known => {
                refused(ErrorCode::InvalidRequest, "Topology updates are not supported yet.")
            }
            (Some(known), _) => Ok(known.clone()),
            (None, Some(sent)) => {
                self.records.push(group.record(StreamsPart::Topology(Some(sent.clone()))));
                Ok(Arc::new(sent))
            }
            (None, None) => Err(UNEXPECTED),
        }
    }

    fn validate_tasks(&self, configured: &ConfiguredTopology) -> Result<(), Refusal> {
        let Some(counts) = configured.ready() else { return Ok(()) };
        let Request { active_tasks, standby_tasks, warmup_tasks, .. } = self.body;
        for tasks in [active_tasks, standby_tasks, warmup_tasks].into_iter().flatten().flatten() {
            let id = &tasks.subtopology_id;
            let Some(count) = counts.get(id) else {
                return refused(
                    ErrorCode::InvalidRequest,
                    format!("Subtopology {id} does not exist in the topology."),
                );
            };
            if let Some(task) = tasks.partitions.iter().find(|task| !(0..*count).contains(task)) {
                let message = format!(
                    "Task {task} for subtopology {id} is invalid. Number of tasks for this subtopology: {count}"
                );
                return refused(ErrorCode::InvalidRequest, message);
            }
        }
        Ok(())
    }

    /// Returns true if a member's change calls for a new assignment. A static member that only restarts does not.
    fn concerns_assignor(&self, old: &StreamsMemberMetadata, new: &StreamsMemberMetadata) -> bool {
        match self.body.instance_id {
            None => old != new,
            Some(_) => {
                (old.topology_epoch, &old.rack_id, &old.client_tags, &old.process_id)
                    != (new.topology_epoch, &new.rack_id, &new.client_tags, &new.process_id)
            }
        }
    }

    /// Raises the group epoch if the member, the topics or the settings have changed.
    fn group_epoch(
        &mut self,
        group: &StreamsGroup,
        member_changed: bool,
        (topology, configured): (&Topology, &ConfiguredTopology),
    ) -> StreamsGroupEpoch {
        let mut next = StreamsGroupEpoch {
            epoch: group.current.epoch,
            metadata_hash: configured.metadata_hash,
            validated_topology_epoch: configured.ready().map_or(-1, |_| topology.epoch),
            assignment_configs: self.config.for_assignor(&rack_tags(self.ctx, &group.id)),
        };
        if member_changed || next != group.current {
            next.epoch += 1;
            self.records.push(group.record(StreamsPart::Epoch(Some(next.clone()))));
        }
        next
    }

    /// Starts the initial delay in an empty group. Returns the reason why no target may be computed now.
    fn delay(&mut self, group: &StreamsGroup, epoch: i32) -> Option<Delay> {
        let StreamsConfig { initial_rebalance_delay, assignment_interval, .. } = self.config;
        let timer = group.timer(Timer::InitialDelay);
        if self.ctx.out.timers.is_set(&timer) {
            return Some(Delay::Initial);
        }
        if group.is_empty() && initial_rebalance_delay > Span::ZERO {
            self.ctx.schedule(timer, initial_rebalance_delay);
            return Some(Delay::Initial);
        }

        let last_ms = group.target_epoch.timestamp_ms;
        let next_ms = last_ms.saturating_add_unsigned(assignment_interval.as_millis());
        let is_early = last_ms != 0 && assignment_interval > Span::ZERO && self.ctx.env.now.wall_ms < next_ms;
        (is_early && epoch > group.target_epoch.epoch).then_some(Delay::Interval)
    }

    /// The members as they will be after this heartbeat.
    fn roster<'r>(&self, group: &'r StreamsGroup, sender: &Sender, member: &'r Member) -> Roster<'r>
    where
        Self: 'r,
    {
        let id = &self.body.member_id;
        let mut roster = group.roster();
        let before = roster.remove(sender.predecessor.as_ref().unwrap_or(id));
        roster.insert(id, Standing { member, target: before.and_then(|standing| standing.target) });
        roster
    }

    fn reconcile(
        &mut self,
        group: &StreamsGroup,
        member: &mut Member,
        target: (i32, &Tasks),
        owned: Option<&Tasks>,
    ) {
        let (target_epoch, target) = target;
        let converts_in_place = self.ctx.config.behavior.kafka() >= KafkaVersion::V4_4;
        let next = Step { group, member, target_epoch, target, owned, converts_in_place }.next_assignment();
        if next != member.assignment {
            let id = &self.body.member_id;
            self.records.push(group.record(StreamsPart::Assignment(id, Some(next.clone()))));
            member.assignment = next;
            group.expect_revocation(self.ctx, id, member);
        }
    }

    fn response(&self, member: &Member) -> Response {
        let response = Response::default()
            .with_member_id(self.body.member_id.clone())
            .with_member_epoch(member.assignment.epoch)
            .with_heartbeat_interval_ms(
                i32::try_from(self.config.heartbeat_interval.as_millis()).unwrap_or(i32::MAX),
            );
        if self.ctx.config.behavior.kafka() < KafkaVersion::V4_4 {
            return response;
        }
        response
            .with_task_offset_interval_ms(TASK_OFFSET_INTERVAL_MS)
            .with_acceptable_recovery_lag(ACCEPTABLE_RECOVERY_LAG)
    }

    /// Returns true if the response lists the member's tasks. Kafka lists them only when they change, so it never
    /// makes up for a response that was lost.
    fn tells_tasks(
        &mut self,
        group: &mut StreamsGroup,
        old: &Member,
        new: &Member,
        owned: Option<&Tasks>,
    ) -> bool {
        let is_news =
            self.body.member_epoch == JOIN_EPOCH || old.assignment.assigned != new.assignment.assigned;
        let is_mistaken = owned.map(|owned| *owned != new.assignment.assigned.tasks());
        if !self.ctx.config.behavior.has(KafkaFault::LostTaskAssignment) {
            return is_news || is_mistaken == Some(true);
        }

        // A member that got the response may still be acting on it, so it has one interval to say so. An epoch from
        // before a task was assigned shows at once that it did not, which matters if the coordinator moves meanwhile.
        let missed_task = old.assignment.assigned.active.iter().any(|(task, since)| {
            *since > self.body.member_epoch && owned.is_some_and(|owned| !owned.active.contains(task))
        });
        let patience = if missed_task { Span::ZERO } else { self.config.heartbeat_interval };
        let now = self.ctx.now();
        let since = &mut group.memory.reports.entry(self.body.member_id.clone()).or_default().mistaken_since;
        match is_mistaken {
            _ if is_news => *since = None,
            Some(is_mistaken) => *since = is_mistaken.then_some(since.unwrap_or(now)),
            None => {}
        }
        if since.take_if(|since| now.since(*since) >= patience).is_some() {
            let what = format!(
                "{} runs other tasks than group {} assigned to it, and the coordinator does not repeat the assignment",
                self.caller.client_id, group.id
            );
            self.ctx.out.trace(KafkaFault::LostTaskAssignment.met(None, what));
        }
        is_news
    }

    /// Adds the partitions behind all endpoints if the member's copy is out of date.
    fn add_endpoints(
        &mut self,
        response: &mut Response,
        group: &mut StreamsGroup,
        (sender, member): (&Sender, &Member),
        (topology, configured): (&Topology, &ConfiguredTopology),
    ) -> Result<(), Refusal> {
        let has_other_tasks = sender.member.assignment.assigned != member.assignment.assigned;
        let endpoint = &member.metadata.endpoint;
        if *endpoint != sender.member.metadata.endpoint || (has_other_tasks && endpoint.is_some()) {
            group.memory.endpoint_epoch = group.memory.endpoint_epoch.wrapping_add(1);
        }
        response.endpoint_information_epoch = group.memory.endpoint_epoch;
        if self.body.endpoint_information_epoch == group.memory.endpoint_epoch {
            return Ok(());
        }

        let members = self.roster(group, sender, member).into_values().map(|standing| standing.member);
        let entries = partitions_by_endpoint(members, topology, self.ctx.env.metadata);
        if let (None, Some((_, problem))) = (&configured.tasks, &configured.problem)
            && !entries.is_empty()
            && self.ctx.config.behavior.has(KafkaFault::EndpointHidesStatus)
        {
            let what = format!(
                "{} got the fatal UNKNOWN_SERVER_ERROR from group {} in place of the status: {problem}",
                self.caller.client_id, group.id
            );
            self.ctx.out.trace(KafkaFault::EndpointHidesStatus.met(None, what));
            return Err(UNEXPECTED);
        }
        response.partitions_by_user_endpoint = Some(entries);
        Ok(())
    }

    fn statuses(
        &self,
        group: &StreamsGroup,
        Member { metadata, .. }: &Member,
        (topology, configured): (&Topology, &ConfiguredTopology),
        delay: Option<Delay>,
    ) -> Vec<Status> {
        let stale = (metadata.topology_epoch < topology.epoch).then(|| {
            let (own, groups) = (metadata.topology_epoch, topology.epoch);
            let detail =
                format!("The member's topology epoch {own} is behind the group's topology epoch {groups}.");
            (StatusCode::StaleTopology, detail)
        });
        let delayed = delay.map(|delay| {
            let setting =
                if delay == Delay::Initial { "initial rebalance delay" } else { "assignment interval" };
            (StatusCode::AssignmentDelayed, format!("Assignment delayed due to the configured {setting}."))
        });
        let shutdown = group.memory.shutdown_by.as_ref().map(|id| {
            let detail = format!(
                "Streams group member {id} encountered a fatal error and requested a shutdown for the entire application."
            );
            (StatusCode::ShutdownApplication, detail)
        });

        let mut tags = rack_tags(self.ctx, &group.id);
        tags.retain(|tag| !metadata.client_tags.contains_key(tag.as_bytes()));
        let untagged = (self.caller.version >= CLIENT_TAGS_VERSION && !tags.is_empty()).then(|| {
            let detail = format!(
                "Missing required client tags for rack-aware standby assignment: [{}]. Configure them via \
                 'client.tag.<tagKey>' in your Streams config.",
                tags.join(", ")
            );
            (StatusCode::MissingClientTags, detail)
        });

        let statuses = [stale, delayed, configured.problem.clone(), shutdown, untagged].into_iter().flatten();
        statuses
            .map(|(code, detail)| {
                Status::default().with_status_code(code as i8).with_status_detail(detail.into())
            })
            .collect()
    }
}

/// A reason to put off the next target assignment.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Delay {
    Initial,
    Interval,
}

impl StreamsGroup {
    /// Fits the topology to the topics, unless they are as they were.
    fn configured(
        &mut self,
        ctx: &GroupContext<'_, '_>,
        topology: &Topology,
    ) -> Result<Arc<ConfiguredTopology>, Refusal> {
        let memory = &mut self.memory;
        if let Some(configured) = memory.configured.as_ref().filter(|_| !memory.topics_outdated) {
            return Ok(configured.clone());
        }

        let hash = metadata_hash(topology.required_topics(), ctx.env.metadata);
        let configured = match memory.configured.take().filter(|configured| configured.metadata_hash == hash)
        {
            Some(configured) => configured,
            None => Arc::new(topology.configure(ctx.env.metadata, hash)?),
        };
        memory.topics_outdated = false;
        Ok(memory.configured.insert(configured).clone())
    }

    fn note_offsets(&mut self, body: &Request) -> Result<(), Refusal> {
        let offsets = body.task_offsets.as_deref().map(request::task_offsets).transpose()?;
        let end_offsets = body.task_end_offsets.as_deref().map(request::task_offsets).transpose()?;
        if let Some(offsets) = offsets {
            self.memory.reports.entry(body.member_id.clone()).or_default().offsets = offsets;
        }
        if let Some(end_offsets) = end_offsets {
            self.memory.reports.entry(body.member_id.clone()).or_default().end_offsets = end_offsets;
        }
        Ok(())
    }

    fn note_shutdown(&mut self, body: &Request) {
        if body.shutdown_application {
            self.memory.shutdown_by.get_or_insert_with(|| body.member_id.clone());
        }
    }
}

fn add_tasks(response: &mut Response, tasks: &Tasks) {
    [response.active_tasks, response.standby_tasks] = [&tasks.active, &tasks.standby].map(|tasks| {
        let lists = by_subtopology(tasks).into_iter();
        Some(
            lists
                .map(|(id, partitions)| {
                    TaskIds::default().with_subtopology_id(id).with_partitions(partitions)
                })
                .collect(),
        )
    });
    response.warmup_tasks = Some(Vec::new());
}
